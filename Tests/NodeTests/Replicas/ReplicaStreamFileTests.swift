import Common
import LogFormat
import LogStore
import MySQLWire
import NIOCore
import Testing

@testable import NodeBase
@testable import NodeConsensus
@testable import NodeServing

/// Copies of the upstream's files that a reader makes.
@Suite struct ReplicaStreamFileTests {
    private let fixture: LogFixture

    /// The first file has transaction 1. The second and the third file have no transaction.
    init() throws {
        fixture = try LogFixture()
        var first = SourceFile("b.000001")
        try fixture.append([first.format()])
        _ = first.previousGTIDs(GTIDSet())
        try fixture.append(first.transaction(1))
        try fixture.append([first.rotate(to: "b.000002")])
        var second = try begin("b.000002", behind: "1")
        try fixture.append([second.rotate(to: "b.000003")])
        _ = try begin("b.000003", behind: "1")
    }

    private func begin(_ name: String, behind set: String) throws -> SourceFile {
        var file = SourceFile(name)
        let format = file.format()
        try fixture.append(Batch(chunk: .whole, file: format.file, position: 4, payload: .bytes(format.bytes)))
        _ = file.previousGTIDs(SourceFile.set(set))
        return file
    }

    private func stream(file: String) throws -> ReplicaStream {
        let start = ReplicaRequest.Start.position(UpstreamPosition(file: Array(file.utf8), offset: 4))
        let request = ReplicaRequest(
            start: start, serverID: 2, isNonBlocking: false, wantsHeartbeatV2: true, announcedChecksum: .crc32, heartbeatNanoseconds: nil,
            replicaUUID: "")
        return try ReplicaStream(request, catalog: fixture.log.catalog, committed: fixture.committed, files: BinlogFiles(fixture.log))
    }

    /// A dump by GTID that names a file.
    private func stream(held: String, file: String, _ offset: UInt64 = 4) throws -> ReplicaStream {
        let request = ReplicaRequest(
            start: .gtids(SourceFile.set(held)), firstPlace: UpstreamPosition(file: Array(file.utf8), offset: offset), serverID: 0,
            isNonBlocking: true, wantsHeartbeatV2: true, announcedChecksum: .crc32, heartbeatNanoseconds: nil, replicaUUID: "")
        return try ReplicaStream(request, catalog: fixture.log.catalog, committed: fixture.committed, files: BinlogFiles(fixture.log))
    }

    private func events(_ stream: ReplicaStream) throws -> [[UInt8]] {
        var buffer = ByteBuffer()
        #expect(try stream.fill(&buffer) == .caughtUp)
        let received = try #require(payloads(of: Array(buffer.readableBytesView)))
        return received.map { Array($0.bytes.dropFirst()) }
    }

    private func types(_ events: [[UInt8]]) -> [EventType] { events.map { EventType(rawValue: $0[4]) } }

    @Test func `a file without a transaction has its PREVIOUS_GTIDS, be it in the middle or the newest`() throws {
        let all = try events(try stream(file: "b.000001"))
        #expect(
            types(all) == [.rotate, .formatDescription, .previousGTIDs, .gtid, .query, .writeRows, .xid, .rotate]
                + [.rotate, .formatDescription, .previousGTIDs, .rotate] + [.rotate, .formatDescription, .previousGTIDs])
    }

    @Test func `a dump by GTID that names a file begins with it and leaves out what is held`() throws {
        let second: [EventType] = [.rotate, .formatDescription, .previousGTIDs, .rotate]
        let third = Array(second[..<3])
        for held in ["", "1", "1-9"] {
            #expect(try types(events(try stream(held: held, file: "b.000002"))) == second + third)
            #expect(try types(events(try stream(held: held, file: "b.000003"))) == third)
        }
        let transactions: [String: [EventType]] = ["": [.gtid, .query, .writeRows, .xid, .rotate], "1": [.heartbeatV2, .rotate]]
        for (held, expected) in transactions {
            let received = try types(events(try stream(held: held, file: "b.000001")))
            #expect(received == third + expected + second + third)
        }
        let failure = #expect(throws: DumpFailure.self) { try self.stream(held: "1", file: "b.000009") }
        #expect(failure?.packet.message.hasPrefix("Could not find first log file name") == true)
    }

    @Test func `the first event of the newest file has only one PREVIOUS_GTIDS before it`() throws {
        let stream = try stream(file: "b.000003")
        #expect(try types(events(stream)) == [.rotate, .formatDescription, .previousGTIDs])
        var file = SourceFile("b.000003")
        _ = file.format()
        _ = file.previousGTIDs(SourceFile.set("1"))
        try fixture.append(file.transaction(2))
        #expect(try types(events(stream)) == [.gtid, .query, .writeRows, .xid])
    }

    @Test(arguments: ["b.000002", "b.000003"])
    func `PREVIOUS_GTIDS know the files before the one that was asked for`(file: String) throws {
        let event = try #require(try events(try stream(file: file)).first { $0[4] == EventType.previousGTIDs.rawValue })
        #expect(try PreviousGTIDsEvent(decoding: event.span.bytes, checksum: .crc32).gtidSet() == SourceFile.set("1"))
    }
}
