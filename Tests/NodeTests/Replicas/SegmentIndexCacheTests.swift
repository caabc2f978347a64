import Common
import LogFormat
import LogStore
import MySQLWire
import NIOCore
import TestSupport
import Testing

@testable import NodeBase
@testable import NodeConsensus
@testable import NodeServing

/// What a node reads after its start, and what it answers, with and without index files.
@Suite struct SegmentIndexCacheTests {
    /// What may have happened to the index files.
    enum Flaw: CaseIterable { case missing, older, flipped, cut, empty, swapped }

    private let disk = SimulatedFileSystem()
    private let fixture: LogFixture
    /// Where each stored event begins and ends.
    private var places: [UpstreamPosition] = []
    private var lastNumber: UInt64 = 0

    /// Segments with a ROTATE, a file that ends without one, a transaction in chunks, an abort, and a second upstream.
    init() throws {
        fixture = try LogFixture(fileSystem: disk)
        var file = try begin("b.000001", beginsSegment: true)
        try append(2, to: &file)
        try store([file.rotate(to: "b.000002")])
        try fixture.change { _ in }
        file = try begin("b.000002")
        try fixture.change { _ in }
        lastNumber += 1
        let run = file.transaction(lastNumber, rowBytes: [1000, 1000])
        try store(Array(run[..<3]), chunk: .begin)
        try store(Array(run[3...]), chunk: .end)
        try append(1, to: &file)
        var aborted = file
        try fixture.append(Array(aborted.transaction(lastNumber + 1)[..<3]), chunk: .begin)
        try fixture.abort()
        try append(2, to: &file)
        try fixture.change { _ in }
        file = try begin("b.000003")
        try fixture.roll()
        try append(1, to: &file)
        try fixture.change { $0.featureLevel = .two }
        file = try begin("b.000001", beginsSegment: true)
        try append(8, to: &file, rowBytes: 10_000)
        try fixture.roll()
        try append(1, to: &file)
    }

    private mutating func store(_ events: [SourceEvent], chunk: Chunk = .whole, beginsSegment: Bool = false) throws {
        let bytes = events.flatMap(\.bytes)
        try fixture.append(
            Batch(
                chunk: chunk, file: events[0].file, position: events[0].position, payload: .bytes(bytes),
                newFormat: beginsSegment ? bytes : nil, beginsEpoch: beginsSegment))
        var names = ServedNames(fixture.state)
        for event in events {
            let name = names.name(of: event.file)
            places += [event.position, event.position + UInt64(event.bytes.count)].map { UpstreamPosition(file: name, offset: $0) }
        }
    }

    private mutating func begin(_ name: String, beginsSegment: Bool = false) throws -> SourceFile {
        var file = SourceFile(name)
        try store([file.format()], beginsSegment: beginsSegment)
        _ = file.previousGTIDs(fixture.state.executed)
        return file
    }

    private mutating func append(_ count: Int, to file: inout SourceFile, rowBytes: Int = 100) throws {
        for _ in 0..<count {
            lastNumber += 1
            try store(file.transaction(lastNumber, rowBytes: [rowBytes]))
        }
    }

    private var closed: [Segment] { fixture.log.catalog.segments().dropLast() }

    private func indexPath(_ segment: Segment) -> String {
        segment.path.replacing("/segments/", with: "/index/").replacing(".binlog", with: ".index")
    }

    /// Writes each file that is not sound or is older, with a mark before each transaction.
    private func writeFiles(of log: Log) throws {
        let indexes = SegmentIndexCache(files: log.indexFiles, catalog: log.catalog, markDistance: 1)
        for segment in log.catalog.segments().dropLast() {
            while try indexes.advance(segment, through: fixture.state, needsParts: true) == nil {}
        }
    }

    /// Starts a node with a copy of the disk.
    private func restart() throws -> (service: MySQLService, log: Log, disk: SimulatedFileSystem) {
        let copy = disk.copy()
        let log = try Log.open(directory: fixture.directory, fileSystem: copy, options: LogOptions(name: "n1"))
        copy.resetReadBytes()
        return (try PortClient.service(fixture, restarted: log), log, copy)
    }

    private func list(_ service: MySQLService) throws -> [[UInt8]] {
        let client = try PortClient(service)
        defer { client.close() }
        #expect(client.logIn())
        return try #require(client.ask(.query(Array("SHOW BINARY LOGS".utf8)))).map(\.bytes)
    }

    /// The first packets of a dump, or its error.
    private func dump(from start: ReplicaRequest.Start, at place: UpstreamPosition? = nil, _ service: MySQLService) throws -> [UInt8] {
        let request = ReplicaRequest(
            start: start, firstPlace: place, serverID: 0, isNonBlocking: true, wantsHeartbeatV2: true, announcedChecksum: .crc32,
            heartbeatNanoseconds: nil, replicaUUID: "")
        do {
            let stream = try ReplicaStream(request, catalog: service.catalog, committed: service.committed, files: service.files)
            var buffer = ByteBuffer()
            #expect(try stream.fill(&buffer) == .caughtUp)
            return Array(buffer.readableBytesView)
        } catch let failure as DumpFailure { return Array("\(failure)".utf8) }
    }

    /// The list of files, and the dumps from all places and from shortly after them.
    private func answers(_ service: MySQLService) throws -> [[UInt8]] {
        var answers = try list(service)
        for place in places {
            for distance: UInt64 in [0, 1, 23] {
                answers.append(try dump(from: .position(UpstreamPosition(file: place.file, offset: place.offset + distance)), service))
            }
            answers.append(try dump(from: .gtids(SourceFile.set("1-2:5")), at: place, service))
        }
        return answers
    }

    @Test func `a restarted node lists the files and serves a position without reading a closed segment`() throws {
        let plain = try restart().service
        let place = places[places.count - 8]
        try writeFiles(of: fixture.log)
        let (service, _, disk) = try restart()
        #expect(try list(service) == list(plain))
        #expect(try dump(from: .position(place), service) == dump(from: .position(place), plain))
        #expect(closed.count == 5 && closed.allSatisfy { disk.readBytes(of: $0.path) == 0 })
    }

    @Test func `a dump from a position in a closed segment reads it only from the last mark before that position`() throws {
        try writeFiles(of: fixture.log)
        let (service, _, disk) = try restart()
        // The last transaction of eight.
        #expect(try dump(from: .position(places[places.count - 16]), service).count > 10_000)
        #expect(closed.dropLast().allSatisfy { disk.readBytes(of: $0.path) == 0 })
        let segment = try #require(closed.last)
        #expect((10_000..<segment.byteCount / 4).contains(disk.readBytes(of: segment.path)))
    }

    @Test(.timeLimit(.minutes(5))) mutating func `the index file of a large segment is read on another thread`() async throws {
        var file = try begin("b.000002")
        try append(3, to: &file, rowBytes: Int(BinlogFiles.maxReadBytes) / 2)
        try fixture.roll()
        try writeFiles(of: fixture.log)
        let (service, _, disk) = try restart()
        let (files, segments, snapshot) = (service.files, service.segments, fixture.committed.snapshot)
        #expect(files.mustReadLong(segments, snapshot))
        await withCheckedContinuation { done in files.readAll(segments, snapshot) { done.resume() } }
        #expect(!files.mustReadLong(segments, snapshot) && files.files(in: segments, snapshot).last?.byteCount == file.position)
        #expect(closed.allSatisfy { disk.readBytes(of: $0.path) == 0 })
    }

    @Test(.enabled(if: runsAllTests))
    func `index files change no answer`() throws {
        let expected = try answers(restart().service)
        try writeFiles(of: fixture.log)
        let differences = zip(try answers(restart().service), expected).enumerated().filter { $1.0 != $1.1 }.map(\.offset)
        #expect(differences.isEmpty)
    }

    @Test(.enabled(if: runsAllTests), arguments: Flaw.allCases) func `a file with a flaw changes no answer, and is written again`(
        flaw: Flaw
    ) throws {
        let expected = try answers(restart().service)
        try writeFiles(of: fixture.log)
        let paths = closed.map(indexPath)
        let sound = paths.map(disk.contents)
        for (number, path) in paths.enumerated() {
            switch flaw {
            case .missing: disk.remove(path)
            case .older:
                let bytes = sound[number]
                var index = try SegmentIndex(decoding: bytes.span.bytes)
                index.parts = nil
                try fixture.log.indexFiles.write(index)
            case .flipped: disk.alter(path) { $0[$0.count - 20] ^= 1 }
            case .cut: disk.alter(path) { $0.removeLast(30) }
            case .empty: disk.alter(path) { $0 = [] }
            case .swapped: disk.alter(path) { $0 = sound[(number + 1) % sound.count] }
            }
        }
        let (service, log, disk) = try restart()
        let isSame = try answers(service) == expected
        #expect(isSame)
        try writeFiles(of: log)
        #expect(paths.map(disk.contents) == sound)
    }

    @Test(arguments: SimulatedFileSystem.Survival.allCases)
    func `a crash while the files are written is harmless`(survival: SimulatedFileSystem.Survival) throws {
        let expected = try list(restart().service)
        let (_, whole, written) = try restart()
        let before = written.operations
        try writeFiles(of: whole)
        for count in 1...written.operations - before {
            let (_, dying, disk) = try restart()
            disk.die(afterOperations: count)
            try? writeFiles(of: dying)
            disk.crash(survival)
            let log = try Log.open(directory: fixture.directory, fileSystem: disk, options: LogOptions(name: "n1"))
            #expect(try list(PortClient.service(fixture, restarted: log)) == expected)
            try writeFiles(of: log)
            #expect(closed.map(indexPath).allSatisfy { disk.contents($0) == written.contents($0) })
        }
    }

    @Test func `a file is not used before the node has applied the end of its segment`() throws {
        try writeFiles(of: fixture.log)
        let indexes = SegmentIndexCache(files: fixture.log.indexFiles, catalog: fixture.log.catalog)
        let segment = try #require(closed.last)
        #expect(try indexes.readParts(of: segment, through: segment.firstIndex + 2).map(\.last.index) == [segment.firstIndex + 2])
    }

    @Test func `the parts of purged segments leave the memory`() throws {
        let indexes = SegmentIndexCache(files: nil, catalog: fixture.log.catalog)
        let (segment, visible) = (closed[1], fixture.state.index)
        #expect(try indexes.readParts(of: segment, through: visible).count == 2)
        fixture.purgeAllButLastSegment()
        indexes.removePurged()
        #expect(indexes.knownParts(of: segment, through: visible).parts.isEmpty)
    }
}
