import Common
import LogFormat
import LogStore
import TestSupport
import Testing

@testable import Archive

@Suite struct CatalogTests {
    /// The ends of the segments that a reader passes, from the first one on.
    private func ends(_ catalog: ArchiveCatalog) throws -> [LogState] {
        var ends: [LogState] = []
        var next = try catalog.firstSegment()
        while let current = next {
            ends.append(current.end)
            next = try catalog.segment(after: current.end)
        }
        return ends
    }

    /// The first index of the segment in which a reader begins that has the entries up to `index`.
    private func start(_ catalog: ArchiveCatalog, having index: UInt64) throws -> UInt64? {
        try catalog.lastSegment { $0.index <= index }?.name.firstIndex
    }

    @Test func `a reader gets the recorded segments, and other objects do not matter`() throws {
        let (sample, log) = (try SampleArchive(), try SampleHistory(segments: 6))
        let names = try sample.write(log)
        for key in ["notes.txt", "old/a", SampleArchive.id.segmentsPrefix + "0", names[2].key + ".tmp", names[3].key + "/a"] {
            sample.store[key] = [1]
        }
        #expect(try sample.archive.chooseTimeline() == sample.timeline)
        #expect(try ends(sample.catalog) == Array(log.starts[1...]))
        let recorded = try sample.recorded(1..<4, of: log)
        #expect(try ends(recorded) == Array(log.starts[2...4]) && recorded.list().map(\.name) == Array(names[1..<4]))
        #expect(try (0...12).map { try start(recorded, having: $0) } == [nil, nil, 3, 3, 5, 5, 7, 7, 7, 7, 7, 7, 7])
        #expect(try recorded.name(of: log.contents(2)) == names[2])
        #expect(try ends(sample.recorded(2..<2, of: log)).isEmpty && start(sample.recorded(2..<2, of: log), having: 9) == nil)
    }

    @Test(.enabled(if: runsAllTests), arguments: 0..<8, [false, true])
    func `a missing or damaged segment is never passed, and the others are found`(lost: Int, isDamaged: Bool) throws {
        let (sample, log) = (try SampleArchive(), try SampleHistory(segments: 8))
        sample.store[try sample.write(log)[lost].key] = isDamaged ? [1, 2, 3] : nil
        let (catalog, code) = (try sample.recorded(0..<8, of: log), isDamaged ? ArchiveError.Code.damaged : .missing)
        #expect(failure { try ends(catalog) } == code)
        for file in 0..<8 {
            let time = (SampleHistory.firstTime + UInt64(file) + 1) * 1_000_000
            if file == lost {
                #expect(failure { try start(catalog, having: log.firstIndex(file)) } == code)
                #expect(failure { try catalog.firstSegment(reaching: time) } == code)
            } else {
                #expect(try start(catalog, having: log.firstIndex(file)) == log.firstIndex(file))
                if file != lost + 1 { #expect(try catalog.firstSegment(reaching: time)?.name.firstIndex == log.firstIndex(file)) }
            }
        }
    }

    @Test func `the first segment that reaches a time is found among times that are not in order`() throws {
        var log = try SampleHistory()
        for time in [10, 30, 20, 40] as [UInt64] {
            try log.transaction(time: time)
            try log.roll()
        }
        let sample = try SampleArchive()
        try sample.write(log)
        let found = try [0, 10, 15, 20, 35, 41].map { try sample.catalog.firstSegment(reaching: $0 * 1_000_000)?.name.firstIndex }
        #expect(found == [1, 1, 3, 3, 7, nil])
        #expect(try sample.catalog.firstSegment(reaching: 15_000_000, from: 5)?.name.firstIndex == 5)
        #expect(try sample.recorded(0..<4, of: log).firstSegment(reaching: 41_000_000) == nil)
    }

    @Test func `a segment without transactions does not hide a missing one before it`() throws {
        var log = try SampleHistory()
        for time in [10, 20, nil, 30, nil] as [UInt64?] {
            if let time { try log.transaction(time: time) }
            try log.roll()
        }
        let sample = try SampleArchive()
        let names = try sample.write(log)
        let catalog = try sample.recorded(0..<5, of: log)
        #expect(try [25, 31].map { try catalog.firstSegment(reaching: $0 * 1_000_000)?.name } == [names[3], nil])
        for lost in [3, 1] {
            try sample.archive.delete(names[lost])
            #expect(failure { try catalog.firstSegment(reaching: 25_000_000) } == .missing)
            try sample.write(log)
        }
    }

    @Test(.enabled(if: runsAllTests))
    func `a search among thousands of segments needs few requests`() throws {
        let (sample, log) = (try SampleArchive(), try SampleHistory(segments: 2100))
        let names = try sample.write(log)
        for catalog in [sample.catalog, try sample.recorded(0..<2100, of: log)] {
            for file in [0, 998, 999, 1500, 2099] {
                sample.store.with { $0.listings = 0 }
                var found: UInt64?
                let reads = try sample.store.reads { found = try start(catalog, having: log.firstIndex(file)) }
                #expect(found == log.firstIndex(file))
                #expect(reads.count <= 16 && sample.store.with { $0.listings } <= 16)
            }
        }
        var listed: [SegmentName] = []
        try sample.catalog.forEach {
            listed.append($0.name)
            return true
        }
        #expect(try listed == names && sample.catalog.lastName() == names.last)
    }

    @Test(arguments: [1, 2]) func `of two histories in a timeline, readers follow the one that goes on`(transactions: Int) throws {
        var log = try SampleHistory(segments: 2)
        var other = log
        for _ in 0..<transactions { try other.transaction(rowBytes: 200) }
        try other.roll()
        try log.add(segments: 1)
        let sample = try SampleArchive()
        try sample.write(log)
        let foreign = try sample.write(other)[2]
        #expect(problem { try ends(sample.catalog) }.map { $0.code == .ambiguous && $0.description.contains(foreign.key) } == true)
        var recorded = try sample.recorded(0..<3, of: log)
        recorded.following = log.starts[3]
        #expect(try ends(recorded) == Array(log.starts[1...]))
        try sample.writePiece(log, from: 0)
        #expect(try sample.catalog.openEnd().lastSegment?.end == log.starts[3])

        try log.add(segments: 4)
        try other.add(segments: 1)
        try sample.write(log)
        try sample.write(other)
        #expect(try ends(sample.catalog) == Array(log.starts[1...]))
        for file in 0..<7 { #expect(try sample.catalog.lastSegment { $0.index <= log.firstIndex(file) }?.end == log.starts[file + 1]) }
    }

    @Test func `a segment of another history does not fill a hole`() throws {
        let (sample, log) = (try SampleArchive(), try SampleHistory(segments: 3))
        var other = try SampleHistory()
        try other.add(segments: 3, rowBytes: 200)
        try sample.archive.delete(sample.write(log)[1])
        try sample.write(other, 1..<2)
        #expect(failure { try ends(sample.catalog) } == .missing)
        #expect(failure { try sample.catalog.name(of: log.contents(1)) } == .missing)
    }

    @Test func `of a plain and an encrypted copy, the one that can be read is taken`() throws {
        let (sample, log) = (try SampleArchive(), try SampleHistory(segments: 1))
        let plain = try sample.write(log)[0]
        let keyed = ArchiveStore(store: sample.store, keys: try .random())
        _ = try ObjectWriter(keyed, timeline: SampleArchive.id).writeSegment(log.segment(0), contents: log.contents(0))
        #expect(try ends(sample.catalog) == [log.starts[1]])
        sample.store[plain.key] = []
        #expect(try ends(ArchiveCatalog(keyed, timeline: sample.timeline)) == [log.starts[1]])
    }

    @Test func `the newest timeline is read with its ancestors, unless another one was written after it began`() throws {
        let sample = try SampleArchive()
        var log = try SampleHistory(segments: 2)
        var abandoned = log
        try abandoned.add(segments: 2, rowBytes: 200)
        try log.add(segments: 2)
        try sample.write(abandoned)
        sample.store.with { $0.now = 10 }
        let id = TimelineID(beganAt: SampleArchive.id.beganAt + 10, random: 0)
        let timeline = Timeline(id: id, clusterID: log.state.clusterID, firstIndex: log.firstIndex(2), ancestors: sample.timeline.lineage)
        try sample.archive.write(timeline)
        try sample.write(log, 2..<4, in: id)
        #expect(try sample.archive.chooseTimeline() == timeline)
        #expect(try ends(ArchiveCatalog(sample.archive, timeline: timeline)) == Array(log.starts[1...]))

        sample.store.with { $0.now = 11 }
        try sample.writePiece(abandoned, from: 0)
        let error = try #require(problem { try sample.archive.chooseTimeline() })
        #expect(error.code == .ambiguous && error.description.hasSuffix("\(SampleArchive.id), \(id)"))
    }

    @Test func `the URL can name a timeline`() throws {
        let sample = try SampleArchive(url: "s3://bucket/prefix?timeline=\(SampleArchive.id)")
        try sample.archive.write(
            Timeline(id: TimelineID(beganAt: .max, random: 0), clusterID: .init(high: 1, low: 2), firstIndex: 1, ancestors: []))
        #expect(try sample.archive.chooseTimeline() == sample.timeline)
        sample.store[SampleArchive.id.fileKey] = nil
        #expect(failure { try sample.archive.chooseTimeline() } == .ambiguous)
        #expect(failure { try ArchiveStore(store: MemoryStore(), keys: .none).chooseTimeline() } == .missing)
    }
}
