import Common
import LogFormat
import LogStore
import NIOCore
import Testing

@testable import NodeBase
@testable import NodeConsensus
@testable import NodeServing

/// Dumps that begin at places that earlier dumps have passed.
@Suite struct DumpCheckpointTests {
    private let fixture: LogFixture
    private let places: [UpstreamPosition]
    /// A dump has left a checkpoint before each entry.
    private let files: BinlogFiles

    /// The first file has transactions 1 to 3, the last one in chunks. The second file has 4 to 6.
    init() throws {
        fixture = try LogFixture()
        files = BinlogFiles(fixture.log, checkpoints: DumpCheckpoints(distance: 1))
        var first = SourceFile("b.000001")
        var stored = [first.format()]
        try fixture.append(stored)
        _ = first.previousGTIDs(GTIDSet())
        for number: UInt64 in 1...2 {
            let events = first.transaction(number)
            try fixture.append(events)
            stored += events
        }
        let run = first.transaction(3, rowBytes: [1000, 1000])
        try fixture.append(Array(run[..<3]), chunk: .begin)
        try fixture.append(Array(run[3...]), chunk: .end)
        let rotate = first.rotate(to: "b.000002")
        try fixture.append([rotate])
        var second = SourceFile("b.000002")
        let format = second.format()
        try fixture.append(Batch(chunk: .whole, file: format.file, position: 4, payload: .bytes(format.bytes)))
        stored += run + [rotate, format]
        _ = second.previousGTIDs(SourceFile.set("1-3"))
        for number: UInt64 in 4...6 {
            let events = second.transaction(number)
            try fixture.append(events)
            stored += events
        }
        places = stored.map { UpstreamPosition(file: $0.file, offset: $0.position) }
        _ = try events(.gtids(GTIDSet()), files)
    }

    private func events(_ start: ReplicaRequest.Start, firstPlace: UpstreamPosition? = nil, _ files: BinlogFiles) throws -> [[UInt8]] {
        let request = ReplicaRequest(
            start: start, firstPlace: firstPlace, serverID: 0, isNonBlocking: true, wantsHeartbeatV2: true, announcedChecksum: .crc32,
            heartbeatNanoseconds: nil, replicaUUID: "")
        let stream = try ReplicaStream(request, catalog: fixture.log.catalog, committed: fixture.committed, files: files)
        var buffer = ByteBuffer()
        #expect(try stream.fill(&buffer) == .caughtUp)
        return try #require(payloads(of: Array(buffer.readableBytesView))).map { Array($0.bytes.dropFirst()) }
    }

    @Test(arguments: ["", "1", "2", "1-2", "1-3", "1-4", "1-5", "1-6", "1:3:5", "2-6"])
    func `a consumer by GTID gets the same from a checkpoint`(held: String) throws {
        let set = SourceFile.set(held)
        #expect(try events(.gtids(set), files) == events(.gtids(set), BinlogFiles(fixture.log)))
    }

    @Test func `a consumer by position gets the same from a checkpoint`() throws {
        for place in places {
            #expect(try events(.position(place), files) == events(.position(place), BinlogFiles(fixture.log)))
            let set = SourceFile.set("2:5")
            #expect(try events(.gtids(set), firstPlace: place, files) == events(.gtids(set), firstPlace: place, BinlogFiles(fixture.log)))
        }
    }

    @Test func `the last checkpoint before what a consumer lacks is taken`() throws {
        let segment = try #require(fixture.log.catalog.segments().last)
        for held in ["1", "1-2", "1-3", "1-4", "1-5"] {
            let set = SourceFile.set(held)
            #expect(files.checkpoints.last(in: segment, holding: set)?.executed == set)
        }
        for place in places {
            let found = try files.find(place, in: [segment], fixture.committed.snapshot, canWait: false)
            let checkpoint = try #require(files.checkpoints.last(before: found))
            #expect(checkpoint.position.file == place.file && checkpoint.position.offset <= place.offset)
        }
    }

    @Test func `checkpoints keep their distance, and the newest ones stay`() throws {
        let segment = try #require(fixture.log.catalog.segments().last)
        let checkpoints = DumpCheckpoints(distance: 100)
        var checkpoint = DumpCheckpoint(segment.startState, in: segment, at: 1000)
        for offset: UInt64 in [1000, 1050, 1099, 1100, 950] {
            checkpoint.offset = offset
            checkpoint.index = offset
            checkpoints.note(checkpoint)
        }
        #expect(checkpoints.last(in: segment, holding: fixture.state.executed)?.offset == 1100)
        for offset: UInt64 in stride(from: 2000, to: 9000, by: 100) {
            checkpoint.offset = offset
            checkpoint.index = offset
            checkpoints.note(checkpoint)
        }
        let place = BinlogFiles.Place(segment: segment, firstIndex: 1100, position: UpstreamPosition(file: [], offset: 4))
        #expect(checkpoints.last(before: place) == nil)
        #expect(checkpoints.last(in: segment, holding: fixture.state.executed)?.offset == 8900)
    }
}
