import Common
import LogFormat
import LogStore
import TestSupport
import Testing

@testable import Archive

@Suite struct TimelineTests {
    private static let later = TimelineID(beganAt: SampleArchive.id.beganAt + 10, random: 0)
    private let sample: SampleArchive

    init() throws { sample = try SampleArchive() }

    private func set(_ numbers: String) throws -> GTIDSet { try GTIDSet(parsing: "\(SourceID.sample):\(numbers)") }

    private func begin(at file: Int, of log: SampleHistory, ancestors: [Timeline.Start]) throws -> Timeline {
        sample.store.with { $0.now += 10 }
        let timeline = Timeline(id: Self.later, clusterID: log.state.clusterID, firstIndex: log.firstIndex(file), ancestors: ancestors)
        try sample.archive.write(timeline)
        return timeline
    }

    private func chosenEnd() throws -> OpenEnd { try ArchiveCatalog(sample.archive, timeline: sample.archive.chooseTimeline()).openEnd() }

    @Test func `the highest generation is chosen, although a replaced cluster writes later and begins a later timeline`() throws {
        let generation = Generation(after: .first, at: 9, random: 1)
        let claimed = Timeline(id: Self.later, clusterID: sample.timeline.clusterID, firstIndex: 1, ancestors: [], generation: generation)
        try sample.archive.write(claimed)
        sample.store.with { $0.now += 10 }
        _ = try sample.write(SampleHistory(segments: 3))
        #expect(try sample.archive.chooseTimeline() == claimed)
        let last = TimelineID(beganAt: Self.later.beganAt + 1, random: 0)
        try sample.archive.write(Timeline(id: last, clusterID: claimed.clusterID, firstIndex: 1, ancestors: []))
        #expect(try sample.archive.chooseTimeline() == claimed)
        #expect(try chosenEnd().hiddenTransactions().map(\.timeline) == [SampleArchive.id])
    }

    /// Stores the closed segments, and then an entry that records all of them, as a piece.
    private func record(_ log: inout SampleHistory) throws -> [SegmentName] {
        let names = try sample.write(log)
        var settings = log.state.settings
        settings.featureLevel = .five
        settings.archive = ArchiveSettings(url: "", timeline: .init(id: "\(SampleArchive.id)", firstIndex: 1), purged: GTIDSet())
        settings.archive?.archivedBelow = log.state.segment.firstIndex
        settings.archive?.segmentCount = UInt64(names.count)
        settings.archive?.byteCount = try sample.catalog.list().reduce(0) { $0 + $1.byteCount }
        try log.append(.settings, settings.encoded())
        try sample.writePiece(log, from: 0)
        return names
    }

    @Test func `a new timeline hides the end of its ancestor until it has the same transactions`() throws {
        var log = try SampleHistory(segments: 3)
        try log.transaction()
        try sample.write(log)
        try sample.writePiece(log, from: 0)
        _ = try begin(at: 2, of: log, ancestors: sample.timeline.lineage)
        #expect(try chosenEnd().hiddenTransactions() == [HiddenTransactions(timeline: SampleArchive.id, gtids: .success(set("3-4")))])
        try sample.write(log, 2..<3, in: Self.later)
        #expect(try chosenEnd().hiddenTransactions().map(\.gtids) == [.success(set("4"))])
        try sample.writePiece(log, from: 0, in: Self.later)
        #expect(try chosenEnd().hiddenTransactions().isEmpty)
    }

    @Test func `a timeline without ancestors hides the earlier transactions from a reader that wants them`() throws {
        let log = try SampleHistory(segments: 6)
        let names = try sample.write(log, 0..<3)
        _ = try begin(at: 2, of: log, ancestors: [])
        try sample.write(log, 2..<6, in: Self.later)
        #expect(try chosenEnd().hiddenTransactions().isEmpty)
        #expect(try chosenEnd().hiddenTransactions(earlier: set("1-2")).map(\.gtids) == [.success(set("1-2"))])
        // The leader needs proof, and a tool only looks for signs.
        sample.store.with { $0.objects[names[2].key]?.bytes = [] }
        #expect(try chosenEnd().hiddenTransactions().isEmpty)
        let hidden = try KeptTransactions(through: log.state).hidden(of: [SampleArchive.id], in: sample.archive)
        #expect(hidden.first?.description.contains(names[2].key) == true)
    }

    @Test func `a repair of an ancestor is not the work of another cluster`() throws {
        let log = try SampleHistory(segments: 4)
        try sample.write(log, 0..<2)
        let timeline = try begin(at: 2, of: log, ancestors: sample.timeline.lineage)
        try sample.write(log, 2..<4, in: Self.later)
        sample.store.with { $0.now += 10 }
        try sample.write(log, 1..<2)
        try sample.archive.write(sample.timeline)
        #expect(try sample.archive.chooseTimeline() == timeline)
    }

    @Test(arguments: [nil, [1, 2]] as [[UInt8]?]) func `timelines are read without their descriptions`(file: [UInt8]?) throws {
        let log = try SampleHistory(segments: 4)
        try sample.write(log, 0..<3)
        let timeline = try begin(at: 2, of: log, ancestors: sample.timeline.lineage)
        try sample.write(log, 2..<4, in: Self.later)
        for id in [SampleArchive.id, Self.later] { sample.store[id.fileKey] = file }
        #expect(try sample.archive.chooseTimeline() == timeline)
    }

    @Test(arguments: [nil, 0, 2] as [Int?]) func `a cluster that takes an archive over still counts a missing segment`(lost: Int?) throws {
        var log = try SampleHistory(segments: 4)
        let names = try record(&log)
        if let lost { try sample.archive.delete(names[lost]) }
        let end = try chosenEnd()
        let found = try end.catalog.takeOver(before: log.starts[4], endingWith: log.state)
        let recorded = try #require(log.state.settings.archive)
        #expect(found.isAsRecorded == (lost == nil) && found.settings.floor == 1 && found.settings.purged.isEmpty)
        #expect((found.settings.segmentCount, found.settings.byteCount) == (recorded.segmentCount, recorded.byteCount))
        #expect(try end.missingBeginning()?.reason.hasSuffix("\(set("1"))") == (lost == 0 ? true : nil))
    }

    @Test func `the pieces after a damaged segment can be opened alone`() throws {
        var log = try SampleHistory(segments: 3)
        sample.store[try record(&log)[2].key] = []
        #expect(failure { try sample.catalog.openEnd() } == .damaged)
        #expect(try sample.catalog.openEndAfterHole()?.state() == log.state)
    }
}
