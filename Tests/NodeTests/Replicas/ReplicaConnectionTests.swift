import Common
import Foundation
import LogFormat
import LogStore
import MySQLWire
import NIOCore
import NIOEmbedded
import NIOSSL
import Synchronization
import Testing

@testable import NodeConsensus
@testable import NodeServing

@Suite struct ReplicaConnectionTests {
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

    private func dumping() throws -> PortClient {
        let client = try PortClient(service)
        #expect(client.logIn())
        _ = client.ask(RecordedSessions.announcement)
        let events = try #require(client.ask(RecordedSessions.dump()))
        #expect(events.map { $0.bytes[5] } == [4, 15, 35, 33, 2, 30, 16])
        #expect(events.map(\.sequence) == [1, 2, 3, 4, 5, 6, 7])
        return client
    }

    @Test func `a login leaves its mark in the registry, and its end removes it`() throws {
        let client = try PortClient(service)
        #expect((service.openCount, service.registry.count) == (1, 0))
        #expect(client.logIn())
        #expect(service.registry.connections.map(\.user) == ["repl"])
        client.close()
        #expect((service.openCount, service.registry.count) == (0, 0))
        #expect(client.connection == nil)
    }

    @Test func `a prepared statement is executed with its values, and is gone once it was closed`() throws {
        let client = try PortClient(service)
        #expect(client.logIn())
        let prepared = try #require(client.ask(.statementPrepare(Array("SELECT GTID_SUBSET(?, ?) AS s, ? AS n".utf8))))
        // The answer, three parameters and, without CLIENT_DEPRECATE_EOF, their end.
        #expect(prepared[0].bytes[..<9] == [0, 1, 0, 0, 0, 0, 0, 3, 0])
        let set = Array("\(SourceFile.set("1-3"))".utf8)
        var values: [UInt8] = []
        values.append(lengthEncoded: set)
        values.append(lengthEncoded: set)
        // No cursor, once; the third value is NULL; types follow: text, text, NULL.
        let first: [UInt8] = [0, 1, 0, 0, 0, 0b100, 1, 253, 0, 253, 0, 6, 0]
        for head in [first, [0, 1, 0, 0, 0, 0b100, 0]] {
            let rows = try #require(client.ask(.statementExecute(1, head + values)))
            // The first column has the third bit of the map of NULLs; a number has eight bytes.
            #expect(rows[rows.count - 2].bytes == [0, 0b1000, 1, 0, 0, 0, 0, 0, 0, 0])
        }
        #expect(client.ask(.statementClose(1)) == [])
        let answer = try #require(client.ask(.statementExecute(1, first + values))?.first).bytes
        #expect(try ErrorPacket(decoding: answer.span.bytes).code.rawValue == 1243)
        client.close()
    }

    @Test func `every binlog file is listed, and a KILL QUERY leaves an idle connection open`() throws {
        let client = try PortClient(service)
        #expect(client.logIn())
        let rows = try #require(client.ask(.query(Array("SHOW BINARY LOGS".utf8))))
        let name: [UInt8] = [8] + Array("b.000001".utf8)
        #expect(rows.contains { $0.bytes.starts(with: name) })
        let id = service.registry.connections[0].id
        #expect(client.ask(.query(Array("KILL QUERY \(id)".utf8)))?.first?.bytes.first == OKPacket.header)
        #expect(client.isOpen)
        client.close()
    }

    @Test func `the executed set is answered once this node has caught up, and later commands wait`() throws {
        let waiting = Waiting()
        service.setCatchUp { completion in waiting.completions.withLock { $0.append(completion) } }
        let client = try PortClient(service)
        #expect(client.logIn())
        // The client gets an answer even if the node could not ask the other members.
        for (number, isCaughtUp) in [(2, true), (3, false)] as [(UInt64, Bool)] {
            #expect(client.ask(.query(Array("SHOW MASTER STATUS".utf8))) == [])
            #expect(client.ask(.ping) == [])
            var file = SourceFile("b.000001")
            file.position = fixture.state.position
            try fixture.append(file.transaction(number))
            waiting.completions.withLock { $0.removeFirst() }(isCaughtUp)
            let answer = try #require(payloads(of: client.output()))
            let status = try #require(answer.dropLast(2).last).bytes
            #expect(String(decoding: status, as: UTF8.self).hasSuffix("\(SourceFile.set("1-\(number)"))"))
            #expect(answer.last?.sequence == 1 && answer.last?.bytes.first == OKPacket.header)
        }
        #expect(waiting.completions.withLock { $0.isEmpty })
        client.close()
    }

    @Test func `a statement that needs one thing after the other gets them all`() throws {
        service.setSource { SourceFacts(host: "db1", port: 3306, isRunning: true, isConnecting: false, error: "") }
        let client = try PortClient(service)
        #expect(client.logIn())
        for condition in ["@@gtid_executed = ''", "@@gtid_executed <> ''"] {
            let answer = try #require(client.ask(.query(Array("SHOW REPLICA STATUS WHERE \(condition)".utf8))))
            #expect(answer.last?.bytes.first == OKPacket.header || answer.last?.bytes.first == EOFPacket.header)
        }
        client.close()
    }

    @Test func `a login may name any schema, for the upstream may have it`() throws {
        let client = try PortClient(service)
        let response = HandshakeResponse(
            capabilities: .supported, maxPacketBytes: 1 << 24, collation: 45, user: PortClient.user,
            authResponse: AuthPlugin.cachingSHA2.scramble(PortClient.password, nonce: client.nonce), database: "shop",
            plugin: AuthPlugin.cachingSHA2.rawValue, attributes: [])
        #expect(client.ask(response.encoded())?.last?.bytes.first == OKPacket.header)
        let rows = try #require(client.ask(.query(Array("SELECT DATABASE()".utf8))))
        #expect(rows.contains { $0.bytes == [4] + Array("shop".utf8) })
        client.close()
    }

    @Test func `a reader of a dump that takes nothing for net_write_timeout is disconnected`() throws {
        let socket = FullSocket()
        let client = try PortClient(service, before: socket)
        #expect(client.logIn())
        _ = client.ask(RecordedSessions.announcement)
        _ = client.ask(.query(Array("SET net_write_timeout = 100".utf8)))
        let loop = client.channel.embeddedEventLoop
        socket.isFull = true
        #expect(client.ask(RecordedSessions.dump()) == [])
        loop.advanceTime(by: .seconds(99))
        #expect(client.isOpen)
        // The reader takes data again, and then stops again.
        socket.isFull = false
        client.channel.flush()
        #expect(!client.output().isEmpty)
        loop.advanceTime(by: .seconds(1000))
        #expect(client.isOpen)
        socket.isFull = true
        var file = SourceFile("b.000001")
        file.position = fixture.state.position
        try fixture.append(file.transaction(2))
        loop.run()
        loop.advanceTime(by: .seconds(75))
        #expect(client.isOpen)
        loop.advanceTime(by: .seconds(50))
        #expect(!client.isOpen)
        #expect(service.openCount == 0)
        #expect(service.refusals.all().map(\.reason) == ["it has not read any data for 100 s (net_write_timeout)"])
    }

    @Test func `a node that is cut off sends replicas on that have everything, but not so often that they give up`() throws {
        let client = try PortClient(service)
        #expect(client.logIn())
        _ = client.ask(RecordedSessions.announcement)
        _ = client.ask(.query(Array("SET @replica_uuid = '3e11fa47-71ca-11e1-9e33-c80aa9429562'".utf8)))
        service.setIsolated(true)
        for _ in 0..<8 {
            let answer = try #require(client.ask(RecordedSessions.dump(fixture.state.executed))?.first?.bytes)
            #expect(try ErrorPacket(decoding: answer.span.bytes).code == .serverShutdown)
        }
        #expect(client.ask(RecordedSessions.dump(fixture.state.executed))?.first?.bytes.first == OKPacket.header)
        client.close()
        // A replica that lacks transactions gets its dump.
        let other = try dumping()
        other.close()
    }

    @Test func `a tool that is to try again loses its connection, and gets no error`() throws {
        let command = RecordedSessions.dump(fixture.state.executed, flags: .throughGTID)
        let (running, refused) = (try PortClient(service), try PortClient(service))
        _ = try running.dump(command)
        service.setIsolated(true)
        let answer = try refused.dump(command, after: ["SET @slave_uuid = '3e11fa47-71ca-11e1-9e33-c80aa9429562'"])
        #expect(answer.error == nil && refused.isOpen)
        refused.channel.embeddedEventLoop.advanceTime(by: ReplicaConnection.closeDelay)
        running.connection?.dump?.end(with: .gap)
        for client in [running, refused] { #expect(client.output().isEmpty && !client.isOpen) }
        #expect(service.refusals.all().map(\.code) == [1053, 1053])
    }

    @Test func `every command's answer is numbered from one`() throws {
        let client = try PortClient(service)
        #expect(client.logIn())
        for _ in 0..<3 {
            #expect(client.ask(.ping)?.map(\.sequence) == [1])
            #expect(client.ask(.query(Array("SELECT 1".utf8)))?.map(\.sequence) == [1, 2, 3, 4])
            #expect(client.ask(.query(Array("SELECT @@nothing".utf8)))?.map(\.sequence) == [1])
        }
        client.close()
    }

    @Test func `pings while a dump runs are passed over, and a quit ends it`() throws {
        let client = try dumping()
        for _ in 0..<3 { #expect(client.ask(.ping) == []) }
        #expect(client.isOpen && service.registry.connections[0].isDumping)
        #expect(fixture.committed.readerCount == 1)
        #expect(client.ask(.quit) == [])
        #expect(!client.isOpen)
        #expect(fixture.committed.readerCount == 0 && service.registry.count == 0)
    }

    @Test func `a waiting dump gets what is committed later`() throws {
        let client = try dumping()
        var file = SourceFile("b.000001")
        file.position = fixture.state.position
        try fixture.append(file.transaction(2))
        let events = payloads(of: client.output())
        #expect(events?.map { $0.bytes[5] } == [33, 2, 30, 16])
        #expect(events?.map(\.sequence) == [8, 9, 10, 11])
        client.close()
    }

    @Test func `a dump sends everything before a damaged entry, and then ends without an error`() throws {
        var file = SourceFile("b.000001")
        file.position = fixture.state.position
        try fixture.append(file.transaction(2))
        try fixture.append(file.transaction(3))
        let segment = try #require(fixture.log.catalog.segments().last)
        var bytes = try Data(contentsOf: URL(filePath: segment.path))
        bytes[Int(segment.byteCount) - 1] ^= 0x10
        try bytes.write(to: URL(filePath: segment.path), options: [])
        let client = try PortClient(service)
        #expect(client.logIn())
        _ = client.ask(RecordedSessions.announcement)
        let events = try #require(client.ask(RecordedSessions.dump()))
        #expect(events.map { $0.bytes[5] } == [4, 15, 35, 33, 2, 30, 16, 33, 2, 30, 16])
        #expect(!client.isOpen)
        #expect(fixture.committed.readerCount == 0 && service.registry.count == 0)
    }

    @Test func `a dump that need not wait ends with EOF, and the connection takes commands again`() throws {
        let client = try PortClient(service)
        #expect(client.logIn())
        _ = client.ask(RecordedSessions.announcement)
        for _ in 0..<2 {
            let events = try #require(client.ask(RecordedSessions.dump(flags: [.nonBlocking])))
            #expect(events.last?.bytes.first == EOFPacket.header)
            #expect(client.ask(.ping)?.map(\.sequence) == [1])
        }
        #expect(fixture.committed.readerCount == 0)
        client.close()
    }

    @Test func `a dump that the node's stop cuts short is not ended with EOF`() throws {
        var file = SourceFile("b.000001")
        file.position = fixture.state.position
        for number: UInt64 in 2...5 { try fixture.append(file.transaction(number, rowBytes: [200_000])) }
        let client = try PortClient(service, before: StallAfterLargeWrite())
        #expect(client.logIn())
        _ = client.ask(RecordedSessions.announcement)
        var command = PacketWriter(sequence: 0)
        command.append(RecordedSessions.dump(flags: [.nonBlocking]).encoded())
        client.send(command.bytes)
        var sent = client.output()
        #expect(!sent.isEmpty && client.isOpen && !client.channel.isWritable)

        service.registry.closeAll()
        sent += client.output()
        client.channel.isWritable = true
        client.channel.pipeline.fireChannelWritabilityChanged()
        sent += client.output()

        let events = try #require(payloads(of: sent))
        #expect(events.count { $0.bytes[5] == EventType.xid.rawValue } < 5)
        #expect(events.allSatisfy { $0.bytes.first == OKPacket.header } && events.last?.bytes[5] == EventType.xid.rawValue)
        #expect(!client.isOpen)
    }

    @Test(arguments: ["'4e11fa47-71ca-11e1-9e33-c80aa9429562'", "NULL"])
    func `a second dump with the same identity ends the first one with MySQL's error`(uuid: String) throws {
        let uuid = ClientCommand.query(Array("SET @replica_uuid = \(uuid)".utf8))
        var clients: [PortClient] = []
        for _ in 0..<2 {
            let client = try PortClient(service)
            #expect(client.logIn())
            _ = client.ask(RecordedSessions.announcement)
            _ = client.ask(uuid)
            _ = client.ask(RecordedSessions.dump())
            clients.append(client)
        }
        let last = try #require(payloads(of: clients[0].output())?.last).bytes
        let error = try ErrorPacket(decoding: last.span.bytes)
        #expect(error.code == .fatalErrorReadingBinlog)
        #expect(error.message.hasPrefix("A replica with the same server_uuid/server_id as this replica has connected to the source"))
        #expect(clients.map(\.isOpen) == [false, true])
        clients[1].close()
        #expect(service.openCount == 0)
    }

    @Test func `a dump that waits for a position that does not exist ends with MySQL's error`() throws {
        let client = try PortClient(service)
        #expect(client.logIn())
        _ = client.ask(RecordedSessions.announcement)
        let first = try #require(client.ask(RecordedSessions.dump(file: "b.000001", position: 100_000)))
        #expect(first.map { $0.bytes[5] } == [4, 15])
        client.channel.embeddedEventLoop.advanceTime(by: ReplicaDump.startTimeout)
        let last = try #require(payloads(of: client.output())?.last).bytes
        #expect(try ErrorPacket(decoding: last.span.bytes).message.hasSuffix("position > file size"))
        #expect(!client.isOpen)
    }

    @Test func `a client that reads no answers is not read from`() throws {
        let reads = ReadCounter()
        let client = try PortClient(service, before: reads)
        #expect(client.logIn())
        var pings = PacketWriter(sequence: 0)
        pings.append(ClientCommand.ping.encoded())
        let flood = (0..<500).flatMap { _ in pings.bytes }

        client.channel.isWritable = false
        client.channel.pipeline.fireChannelWritabilityChanged()
        client.send(flood)
        #expect(client.output() == [])
        let before = reads.count
        client.channel.read()
        #expect(reads.count == before)

        client.channel.isWritable = true
        client.channel.pipeline.fireChannelWritabilityChanged()
        #expect(payloads(of: client.output())?.count == 500)
        #expect(reads.count == before + 1)
        client.channel.read()
        #expect(reads.count == before + 2)
        client.close()
    }

    @Test func `a quit ends a dump whose reader has stalled`() throws {
        let client = try dumping()
        client.channel.isWritable = false
        client.channel.pipeline.fireChannelWritabilityChanged()
        _ = client.ask(.quit)
        #expect(!client.isOpen)
    }

    @Test func `only its own user can kill a connection`() throws {
        let client = try PortClient(service)
        #expect(client.logIn())
        var killed: [UInt32] = []
        for (id, user) in [(4242, PortClient.user), (4243, "other")] as [(UInt32, String)] {
            service.registry.add(
                ReplicaRegistry.Connection(id: id, user: user, address: "10.0.0.8:1", database: nil, since: .now()), close: { _ in })
            let answer = try #require(client.ask(.processKill(id))?.first).bytes
            if answer.first == OKPacket.header {
                killed.append(id)
            } else {
                #expect(try ErrorPacket(decoding: answer.span.bytes).code == .killDenied)
            }
            service.registry.remove(id)
        }
        #expect(killed == [4242])
        client.close()
    }

    @Test func `a login that takes too long is ended`() throws {
        let client = try PortClient(service)
        client.channel.embeddedEventLoop.advanceTime(by: ReplicaConnection.loginTimeout)
        #expect(!client.isOpen)
        #expect(service.openCount == 0)
        let other = try PortClient(service)
        #expect(other.logIn())
        other.channel.embeddedEventLoop.advanceTime(by: ReplicaConnection.loginTimeout)
        #expect(other.isOpen)
        other.close()
    }

    @Test func `a client that has only TLS 1.1 is listed as refused, with the option that lets it in`() throws {
        var configuration = TLSConfiguration.makeClientConfiguration()
        configuration.certificateVerification = .none
        configuration.minimumTLSVersion = .tlsv1
        configuration.maximumTLSVersion = .tlsv11
        let tls = EmbeddedChannel(
            handler: try NIOSSLClientHandler(context: NIOSSLContext(configuration: configuration), serverHostname: nil))
        tls.connect(to: try SocketAddress(ipAddress: "10.0.0.1", port: 1), promise: nil)
        tls.embeddedEventLoop.run()
        let client = try PortClient(service)
        var request = PacketWriter(sequence: 1)
        request.append(PortClient.tlsRequest)
        client.send(request.bytes)
        client.send(Array(try #require(try tls.readOutbound(as: ByteBuffer.self)).readableBytesView))
        #expect(service.refusals.all().map { $0.reason.contains("--ssl-mode=disabled") } == [true])
        tls.close(promise: nil)
        tls.embeddedEventLoop.advanceTime(by: .seconds(10))
    }

    @Test(arguments: [false, true]) func `TLS begins with bytes that came after the request`(inOneRead: Bool) throws {
        var configuration = TLSConfiguration.makeClientConfiguration()
        configuration.certificateVerification = .none
        let tls = EmbeddedChannel(
            handler: try NIOSSLClientHandler(context: NIOSSLContext(configuration: configuration), serverHostname: nil))
        tls.connect(to: try SocketAddress(ipAddress: "10.0.0.1", port: 1), promise: nil)
        func fromTLS() throws -> [UInt8] {
            tls.embeddedEventLoop.run()
            var bytes: [UInt8] = []
            while let buffer = try tls.readOutbound(as: ByteBuffer.self) { bytes += buffer.readableBytesView }
            return bytes
        }
        let client = try PortClient(service)
        var request = PacketWriter(sequence: 1)
        request.append(PortClient.tlsRequest)
        let hello = try fromTLS()
        if inOneRead {
            client.send(request.bytes + hello)
        } else {
            client.send(request.bytes)
            client.send(hello)
        }
        func shuttle() throws {
            for _ in 0..<6 {
                let down = client.output()
                if !down.isEmpty { try tls.writeInbound(ByteBuffer(bytes: down)) }
                let up = try fromTLS()
                if !up.isEmpty { client.send(up) }
            }
        }
        try shuttle()
        var login = PacketWriter(sequence: 2)
        login.append(client.response(.cachingSHA2))
        try tls.writeOutbound(ByteBuffer(bytes: login.bytes))
        client.send(try fromTLS())
        try shuttle()
        var plain: [UInt8] = []
        while let buffer = try tls.readInbound(as: ByteBuffer.self) { plain += buffer.readableBytesView }
        let answer = try #require(payloads(of: plain))
        #expect(answer.map(\.sequence) == [3, 4])
        #expect(answer.last?.bytes.first == OKPacket.header)
        client.close()
        tls.close(promise: nil)
        tls.embeddedEventLoop.advanceTime(by: .seconds(10))
    }
}

/// A socket that is full after the first large write.
private final class StallAfterLargeWrite: ChannelOutboundHandler, @unchecked Sendable {  // Used on one thread.
    typealias OutboundIn = ByteBuffer
    private var hasStalled = false

    func write(context: ChannelHandlerContext, data: NIOAny, promise: EventLoopPromise<Void>?) {
        let isLarge = unwrapOutboundIn(data).readableBytes > 50_000
        context.write(data, promise: promise)
        guard isLarge, !hasStalled, let channel = context.channel as? EmbeddedChannel else { return }
        hasStalled = true
        channel.isWritable = false
        context.fireChannelWritabilityChanged()
    }
}

/// The requests for what the cluster has committed that are not answered yet.
private final class Waiting: Sendable {
    let completions = Mutex<[@Sendable (Bool) -> Void]>([])
}

/// A socket that takes what is written only while it is not full.
private final class FullSocket: ChannelOutboundHandler, @unchecked Sendable {  // Used on one thread.
    typealias OutboundIn = ByteBuffer
    var isFull = false

    func flush(context: ChannelHandlerContext) { if !isFull { context.flush() } }
}

/// Counts the reads that reach the channel.
private final class ReadCounter: ChannelOutboundHandler, @unchecked Sendable {  // Used on one thread.
    typealias OutboundIn = ByteBuffer
    private(set) var count = 0

    func read(context: ChannelHandlerContext) {
        count += 1
        context.read()
    }
}
