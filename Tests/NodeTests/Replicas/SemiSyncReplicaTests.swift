import Common
import LogStore
import MySQLWire
import NIOCore
import TestSupport
import Testing

@testable import NodeBase
@testable import NodeServing
@testable import NodeUpstream

/// Semi-synchronous dumps. The assembler of the upstream connection reads them: it is the other side of the same protocol.
@Suite struct SemiSyncReplicaTests {
    private let fixture: LogFixture
    private let replica: LogFixture
    private var file = SourceFile("b.000001")

    init() throws {
        fixture = try LogFixture()
        replica = try LogFixture()
        try fixture.append([file.format()])
        _ = file.previousGTIDs(GTIDSet())
    }

    private func stream(held: String = "", isNonBlocking: Bool = false) throws -> ReplicaStream {
        let request = ReplicaRequest(
            start: .gtids(SourceFile.set(held)), serverID: 2, isNonBlocking: isNonBlocking, wantsHeartbeatV2: true,
            announcedChecksum: .crc32, isSemiSync: true, replicaUUID: "")
        return try ReplicaStream(request, catalog: fixture.log.catalog, committed: fixture.committed, files: BinlogFiles(fixture.log))
    }

    /// Lets the assembler receive what the stream has.
    ///
    /// - Returns: the ACKs that it was asked for.
    private func pass(_ stream: ReplicaStream, to assembler: inout DumpAssembler) throws -> [UnacknowledgedTransactions.Request] {
        var requests: [UnacknowledgedTransactions.Request] = []
        var progress = ReplicaStream.Progress.more
        while progress == .more {
            var buffer = ByteBuffer()
            progress = try stream.fill(&buffer)
            let before = assembler.awaitedEnd
            try buffer.withUnsafeReadableBytes { try assembler.receive(RawSpan(_unsafeBytes: $0)) }
            #expect((assembler.awaitedEnd != before) == (stream.requestedACK != nil))
            guard let request = stream.requestedACK else { continue }
            requests.append(request)
            // The buffer ends with the event that requests the ACK. This event ends a transaction.
            #expect(assembler.awaitedEnd == request.end && assembler.position == request.end)
            #expect(!assembler.builder.isInTransaction && assembler.transactions == request.transactions)
            #expect(assembler.lastTransaction?.gtid == request.gtid)
        }
        return requests
    }

    /// With the event's header, its checksum and the three bytes before it, the last two sizes fill one packet and two packets exactly.
    @Test(
        .enabled(if: runsAllTests),
        arguments: [[100], [200_000], [300_000, 5], [300_000], [PacketFraming.maxPacketPayloadBytes - 26], [2 * (1 << 24) - 28]])
    mutating func `every event is received, and the last transaction is to be acknowledged`(rowBytes: [Int]) throws {
        try fixture.append(file.transaction(1))
        try fixture.append(file.transaction(2, rowBytes: rowBytes))
        let stream = try stream()
        var assembler = DumpAssembler(replica.assemblerStart(), isSemiSync: true)
        let first = try pass(stream, to: &assembler)
        #expect(first.last?.end == UpstreamPosition(file: file.name, offset: file.position))
        #expect(assembler.transactions == 2)
        // The sequence numbers restart after each request.
        for number: UInt64 in 3...5 {
            try fixture.append(file.transaction(number))
            #expect(try pass(stream, to: &assembler).map(\.gtid) == [SourceFile.gtid(number)])
            var beat = ByteBuffer()
            try stream.writeHeartbeat(into: &beat)
            try beat.withUnsafeReadableBytes { try assembler.receive(RawSpan(_unsafeBytes: $0)) }
        }
        #expect(assembler.heartbeats == 3)
    }

    @Test mutating func `a transaction that is one large event is to be acknowledged`() throws {
        try fixture.append([file.gtid(1), file.event(.transactionPayload, [UInt8](repeating: 1, count: 600_000))])
        try fixture.append([file.gtid(2), file.query("CREATE TABLE t (a INT) -- " + String(repeating: "a", count: 600_000))])
        var assembler = DumpAssembler(replica.assemblerStart(), isSemiSync: true)
        #expect(try pass(stream(), to: &assembler).map(\.transactions) == [1, 2])
    }

    @Test mutating func `the last transaction of a file is to be acknowledged before the file ends`() throws {
        try fixture.append(file.transaction(1) + [file.rotate(to: "b.000002")])
        var assembler = DumpAssembler(replica.assemblerStart(), isSemiSync: true)
        #expect(try pass(stream(), to: &assembler).map(\.transactions) == [1])
        #expect(assembler.position == UpstreamPosition(file: Array("b.000002".utf8), offset: 4))
    }

    @Test mutating func `what the replica has already moves its position after the last ACK`() throws {
        for number: UInt64 in 1...3 { try fixture.append(file.transaction(number)) }
        let stream = try stream(held: "2-3")
        var assembler = DumpAssembler(replica.assemblerStart(), isSemiSync: true)
        #expect(try pass(stream, to: &assembler).map(\.transactions) == [1])
        #expect(assembler.position.offset == file.position)
    }

    @Test mutating func `a replica that is far behind is asked for few ACKs`() throws {
        let count: UInt64 = 4000
        for number in 1...count / 10 {
            try fixture.append((number * 10 - 9...number * 10).flatMap { file.transaction($0, rowBytes: [1000]) })
        }
        var assembler = DumpAssembler(replica.assemblerStart(), isSemiSync: true)
        let requests = try pass(stream(), to: &assembler)
        #expect(requests.last?.transactions == count)
        #expect(requests.count > 5 && requests.count < 3 * Int(file.position) / ReplicaStream.fillBytes)
    }

    @Test mutating func `with small buffers, events of all sizes are received and acknowledged`() throws {
        let sizes = [100, 59_000, 61_400, 62_000, 130_000, 255_000, 270_000]
        for (number, size) in zip(UInt64(1)..., sizes) { try fixture.append(file.transaction(number, rowBytes: [size, 1000, size])) }
        let stream = try stream()
        stream.writer.fillBytes = ReplicaStream.smallFillBytes
        var assembler = DumpAssembler(replica.assemblerStart(), isSemiSync: true)
        let last = try pass(stream, to: &assembler).last
        #expect(last?.transactions == UInt64(sizes.count) && last?.end == UpstreamPosition(file: file.name, offset: file.position))
    }

    @Test mutating func `a reader that does not wait for more is asked for no ACK`() throws {
        try fixture.append(file.transaction(1))
        var assembler = DumpAssembler(replica.assemblerStart(), isSemiSync: true)
        #expect(try pass(stream(isNonBlocking: true), to: &assembler).isEmpty)
        #expect(assembler.transactions == 1)
    }

    // MARK: - Connections

    private func dumping(_ service: MySQLService, variable: String) throws -> (client: PortClient, events: [ReceivedPayload]) {
        let client = try PortClient(service)
        #expect(client.logIn())
        _ = client.ask(RecordedSessions.announcement)
        _ = client.ask(.query(Array("SET @\(variable) = 1".utf8)))
        return (client, try #require(client.ask(RecordedSessions.dump())))
    }

    private func ack(_ offset: UInt64, file: String = "b.000001") -> [UInt8] {
        SemiSyncACK(file: Array(file.utf8), position: offset).encoded()
    }

    @Test(arguments: ["rpl_semi_sync_replica", "rpl_semi_sync_slave"])
    mutating func `an ACK counts, and a wrong one neither counts nor ends the dump`(variable: String) throws {
        try fixture.append(file.transaction(1))
        let service = try PortClient.service(fixture)
        let (client, events) = try dumping(service, variable: variable)
        #expect(events.map { Array($0.bytes[..<3]) } == Array(repeating: [0, 0xef, 0], count: 6) + [[0, 0xef, 1]])
        var connection: ReplicaRegistry.Connection { service.registry.connections[0] }
        #expect(connection.isSemiSync && connection.owesACK && connection.receivedTransactions == 0)
        for wrong in [ack(file.position - 1), ack(file.position, file: "b.000002"), [0xef], [0xef, 1, 2], []] {
            #expect(client.ask(wrong, sequence: 0) == [])
        }
        #expect(client.ask(ack(4), sequence: 7) == [])
        #expect(client.isOpen && connection.owesACK && connection.acknowledgedGTID == nil)

        #expect(client.ask(ack(file.position), sequence: 0) == [])
        #expect(!connection.owesACK && connection.receivedTransactions == 1 && connection.acknowledgedGTID == SourceFile.gtid(1))
        try fixture.append(file.transaction(2))
        #expect(payloads(of: client.output())?.map(\.sequence) == [1, 2, 3, 4])
        #expect(connection.owesACK && connection.receivedTransactions == 1 && connection.sentTransactions == 2)
        client.close()
    }

    @Test mutating func `other clients get events without the two bytes, and are not asked`() throws {
        try fixture.append(file.transaction(1))
        let service = try PortClient.service(fixture)
        let (client, events) = try dumping(service, variable: "rpl_semi_sync")
        #expect(events.map { $0.bytes[5] } == [4, 15, 35, 33, 2, 30, 16])
        #expect(!service.registry.connections[0].isSemiSync && service.registry.connections[0].receivedTransactions == 1)
        client.close()
    }

    // MARK: - ACKs

    /// The positions for which ACKs were requested, an ACK, and the number of transactions that it acknowledges.
    @Test(
        arguments: [
            ([("b.1", 10), ("b.1", 20)], ("b.1", 9), nil), ([("b.1", 10), ("b.1", 20)], ("b.1", 10), 1),
            ([("b.1", 10), ("b.1", 20)], ("b.1", 19), 1), ([("b.1", 10), ("b.1", 20)], ("b.1", .max), 2),
            ([("b.1", 10), ("b.2", 5)], ("b.1", 99), 1), ([("b.1", 10), ("b.2", 5)], ("b.2", 5), 2),
            ([("b.1", 10), ("b.2", 5)], ("b.3", 5), nil), ([], ("b.1", 10), nil),
        ] as [([(String, UInt64)], (String, UInt64), UInt64?)])
    func `an ACK covers everything that was asked for up to its position`(
        asked: [(String, UInt64)], ack: (String, UInt64), acknowledged: UInt64?
    ) {
        var transactions = UnacknowledgedTransactions()
        for (place, (file, offset)) in asked.enumerated() { transactions.append(request(file, offset, transactions: UInt64(place) + 1)) }
        #expect(transactions.take(SemiSyncACK(file: Array(ack.0.utf8), position: ack.1))?.transactions == acknowledged)
        #expect(transactions.isEmpty == (acknowledged ?? 0 == asked.count))
    }

    @Test func `a replica that never sends an ACK takes little memory`() {
        var transactions = UnacknowledgedTransactions()
        let count = UInt64(UnacknowledgedTransactions.maxCount)
        for number in 1...3 * count { transactions.append(request("b.1", number, transactions: number)) }
        // An ACK for a request that was dropped counts for the last request before it.
        #expect(transactions.take(SemiSyncACK(file: Array("b.1".utf8), position: 2 * count))?.transactions == count - 1)
        #expect(transactions.take(SemiSyncACK(file: Array("b.1".utf8), position: 3 * count))?.transactions == 3 * count)
        #expect(transactions.isEmpty)
    }

    private func request(_ file: String, _ offset: UInt64, transactions: UInt64) -> UnacknowledgedTransactions.Request {
        UnacknowledgedTransactions.Request(
            end: UpstreamPosition(file: Array(file.utf8), offset: offset), gtid: nil, transactions: transactions, segmentIndex: 1)
    }
}
