import Common
import LogFormat
import LogStore
import MySQLWire
import NIOCore
import NIOEmbedded
import Testing

@testable import NodeServing

/// Clients of the MySQL port that asked for compression.
@Suite struct CompressedConnectionTests {
    private let fixture: LogFixture
    private let service: MySQLService

    init() throws {
        fixture = try LogFixture()
        var file = SourceFile("b.000001")
        try fixture.append([file.format()])
        _ = file.previousGTIDs(GTIDSet())
        try fixture.append(file.transaction(1))
        service = try PortClient.service(fixture)
    }

    /// The numbers of compressed packets.
    private func numbers(_ bytes: [UInt8]) -> [UInt8] {
        var (numbers, offset): ([UInt8], Int) = ([], 0)
        while offset + 7 <= bytes.count {
            numbers.append(bytes[offset + 3])
            offset += 7 + (Int(bytes[offset]) | Int(bytes[offset + 1]) << 8 | Int(bytes[offset + 2]) << 16)
        }
        return offset == bytes.count ? numbers : []
    }

    private func command(_ command: ClientCommand) -> [UInt8] {
        var writer = PacketWriter(sequence: 0)
        writer.append(command.encoded())
        return writer.bytes
    }

    @Test(arguments: PacketCompression.Algorithm.allCases) func `answers and dumps are the same as without compression`(
        algorithm: PacketCompression.Algorithm
    ) throws {
        let clients = [try PortClient(service), try PortClient(service, compression: algorithm)]
        for client in clients { #expect(client.logIn()) }
        let statements = ["SELECT 1", "SHOW VARIABLES LIKE 'gtid%'", "SELECT '\(String(repeating: "a", count: 5000))'", "SELECT @@nothing"]
        for command in statements.map({ ClientCommand.query(Array($0.utf8)) }) + [.ping, RecordedSessions.announcement] {
            let answers = clients.map { $0.ask(command) }
            #expect(answers[0] != nil && answers[0] == answers[1])
        }
        for _ in 0..<2 {
            let events = clients.map { $0.ask(RecordedSessions.dump(flags: [.nonBlocking])) }
            #expect(events[0]?.isEmpty == false && events[0] == events[1])
        }
        for client in clients { client.close() }
    }

    @Test func `packets are numbered from the command on, through a dump and past the pings in it`() throws {
        let client = try PortClient(service, compression: .zstd)
        #expect(client.logIn())
        for _ in 0..<2 {
            client.send(command(.ping))
            #expect(numbers(client.received()) == [1])
        }
        client.send(command(RecordedSessions.announcement))
        _ = client.received()
        client.send(command(RecordedSessions.dump()))
        let first = numbers(client.received())
        #expect(first.first == 1)
        client.send(command(.ping))
        var file = SourceFile("b.000001")
        file.position = fixture.state.position
        try fixture.append(file.transaction(2))
        #expect(numbers(client.received()).first == first.last.map { $0 + 1 })
        client.close()
    }

    /// The numbers that replicas of MySQL 8.0.26 and newer expect after an ACK, and those that older ones and MariaDB's expect.
    @Test(arguments: [("rpl_semi_sync_replica", 0), ("rpl_semi_sync_slave", 1)] as [(String, UInt8)])
    func `packets are numbered again after one that asks a semi-synchronous replica for an ACK`(variable: String, first: UInt8) throws {
        let client = try PortClient(service, compression: .zstd)
        #expect(client.logIn())
        for statement in [RecordedSessions.announcement, .query(Array("SET @\(variable) = 1".utf8))] { client.send(command(statement)) }
        _ = client.received()
        client.send(command(RecordedSessions.dump()))
        #expect(numbers(client.received()) == [1])
        var ack = PacketWriter(sequence: 0)
        ack.append(SemiSyncACK(file: fixture.state.file, position: fixture.state.position).encoded())
        client.send(ack.bytes)
        #expect(service.registry.connections[0].receivedTransactions == 1)
        var file = SourceFile("b.000001")
        file.position = fixture.state.position
        for number: UInt64 in 2...3 {
            try fixture.append(file.transaction(number))
            #expect(numbers(client.received()) == [first])
        }
        client.close()
    }

    @Test func `a command that comes with the login is answered`() throws {
        let client = try PortClient(service, compression: .zlib)
        var login = PacketWriter(sequence: 1)
        login.append(client.response(.cachingSHA2))
        let compressor = PacketCompressor(PacketCompression(.zlib))
        client.send(
            login.bytes + compressor.pack(commands: command(.ping).span.bytes) + compressor.pack(commands: command(.quit).span.bytes))
        let answer = client.received()
        let ok = try #require(payloads(of: Array(answer.dropLast(7 + 11))))
        #expect(ok.map(\.sequence) == [2, 3] && ok.last?.bytes.first == OKPacket.header)
        compressor.feed(Array(answer.suffix(7 + 11)).span.bytes)
        #expect(try compressor.next() == [7, 0, 0, 1] + OKPacket().encoded(for: .supported))
        #expect(!client.isOpen)
    }

    @Test func `a client that sends plain packets all the same is turned away`() throws {
        let client = try PortClient(service, compression: .zstd)
        #expect(client.logIn())
        let plain = command(.query(Array("SELECT 1".utf8)))
        _ = try? client.channel.writeInbound(ByteBuffer(bytes: plain + plain))
        #expect(!client.isOpen)
        client.close()
        #expect(service.openCount == 0)
    }

    @Test func `commands wait compressed while their answers cannot be sent`() throws {
        let client = try PortClient(service, compression: .zlib)
        #expect(client.logIn())
        client.channel.isWritable = false
        client.channel.pipeline.fireChannelWritabilityChanged()
        client.send((0..<300).flatMap { _ in command(.ping) })
        #expect(client.received() == [])
        client.channel.isWritable = true
        client.channel.pipeline.fireChannelWritabilityChanged()
        #expect(numbers(client.received()) == [UInt8](repeating: 1, count: 300))
        client.close()
    }
}
