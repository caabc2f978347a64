import Common
import MySQLWire
import NIOCore
import NIOEmbedded
import Testing

@testable import NodeUpstream

/// A connection to an upstream that agrees to compress.
@Suite struct CompressedUpstreamTests {
    private let fixture: LogFixture
    private let channel = EmbeddedChannel()
    private let connection: UpstreamConnection
    private let capabilities = CapabilityFlags.supported

    init() throws {
        let fixture = try LogFixture()
        self.fixture = fixture
        let ours = UpstreamPreparation.Ours(
            executed: GTIDSet(), isFirstContact: true, startSet: nil, serverID: 77, serverUUID: SourceID(high: 1, low: 2),
            heartbeatNanoseconds: 5_000_000_000)
        connection = UpstreamConnection(
            target: try MySQLURL(parsing: "mysql://repl@db1?ssl-mode=disabled&compression=zstd"), password: SecretBytes([]), ours: ours
        ) { _ in fixture.assemblerStart() }
        try channel.pipeline.syncOperations.addHandler(connection)
        channel.connect(to: try SocketAddress(ipAddress: "10.0.0.9", port: 3306), promise: nil)
    }

    private func output() throws -> [UInt8] {
        channel.embeddedEventLoop.run()
        return try channel.readOutbound(as: ByteBuffer.self).map { Array($0.readableBytesView) } ?? []
    }

    private func send(_ payload: [UInt8], _ sequence: UInt8) throws {
        var writer = PacketWriter(sequence: sequence)
        writer.append(payload)
        try channel.writeInbound(ByteBuffer(bytes: writer.bytes))
    }

    /// What an empty server answers to a statement; nil for OK.
    private func answer(to statement: String) -> ResultSet? {
        let row: [String]
        if statement.contains("@@GLOBAL.version") {
            row = ["9.7.4", "1", "\(SourceFile.source)", "ON", "1", "CRC32", ""]
        } else if statement.hasPrefix("SELECT COUNT") {
            row = ["0"]
        } else if statement.hasPrefix("SELECT") {
            row = [""]
        } else {
            return statement.hasPrefix("SHOW") ? ResultSet(columns: [.text("a"), .text("b")]) : nil
        }
        return ResultSet(columns: row.map { .text($0) }, rows: [row.map { Array($0.utf8) }])
    }

    @Test func `commands and events travel compressed, and the packets in them may have any number`() throws {
        let greeting = HandshakeV10(
            serverVersion: "9.7.4", connectionID: 1, nonce: try Nonce(Array(repeating: 7, count: 20)),
            capabilities: capabilities.union(.compression), plugin: AuthPlugin.cachingSHA2.rawValue)
        try send(greeting.encoded(), 0)
        let login = Array(try output().dropFirst(PacketFraming.headerByteCount))
        let response = try HandshakeResponse(decoding: login.span.bytes)
        #expect(response.capabilities.intersection(.compression) == .zstdCompression)
        #expect(response.zstdLevel == PacketCompression.defaultZstdLevel)
        try send(OKPacket().encoded(for: capabilities), 2)

        let server = PacketCompressor(PacketCompression(.zstd))
        func next() throws -> ClientCommand {
            let packed = try output()
            #expect(packed.count > 7 && packed[3] == 0)
            server.feed(packed.span.bytes)
            let payload = Array(try #require(try server.next()).dropFirst(PacketFraming.headerByteCount))
            return try ClientCommand(decoding: payload.span.bytes)
        }
        var questions = 0
        while true {
            let command = try next()
            if case .binlogDumpGTID = command { break }
            questions += 1
            var writer = PacketWriter(sequence: 1)
            if case .query(let text) = command, let result = answer(to: String(decoding: text, as: UTF8.self)) {
                writer.append(result, capabilities: capabilities)
            } else {
                writer.append(OKPacket().encoded(for: capabilities))
            }
            let packets = writer.bytes
            try channel.writeInbound(ByteBuffer(bytes: server.pack(packets.span.bytes)))
        }
        #expect(questions > 5)

        var file = SourceFile("b.000001")
        let head = [file.format(), file.previousGTIDs(GTIDSet())]
        let events = [SourceStream.artificialRotate("b.000001")] + (head + file.transaction(1)).map(\.bytes)
        server.isStreaming = true
        // MySQL compresses each event into a packet of its own, and restarts the sequence numbers each time.
        let packed = events.flatMap { event in
            let packets = SourceStream.packets([event])
            return server.pack(packets.span.bytes)
        }
        for piece in [packed.prefix(100), packed.dropFirst(100)] { try channel.writeInbound(ByteBuffer(bytes: piece)) }
        #expect(connection.progress.transactions == 1)
        #expect(connection.nextBatch(eager: true) != nil)
        channel.close(promise: nil)
        channel.embeddedEventLoop.run()
    }
}
