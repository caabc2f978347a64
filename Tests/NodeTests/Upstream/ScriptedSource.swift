import Common
import MySQLWire
import NIOCore
import NIOPosix
import Synchronization

/// A MySQL server as far as an upstream connection sees it: a value without IO.
struct ScriptedSource: Sendable {
    /// Whether it lets nobody in.
    var refusesLogins = false
    /// Whether it takes connections and sends nothing, like a process that is stopped.
    var isFrozen = false
    /// How many connections it has; it refuses further ones with error 1040.
    var maxConnections = Int.max
    /// The commits that wait for an ACK although it has no semi-synchronous replica; nil if it has no semi-synchronous replication.
    var waitingCommits: Int?
    var serverID = "1"
    var serverUUID = SourceFile.source.description
    var gtidMode = "ON"
    var rowImage = "FULL"
    /// GTID sets as text.
    var executed = ""
    var purged = ""
    /// The `server_uuid` of the server that it receives transactions from; nil if it replicates from none.
    var replicatesFrom: String?
    /// What a dump sends: whole events.
    var dump = [SourceStream.artificialRotate("b.000001"), SourceStream.heartbeat("b.000001", position: 4)]

    private static let version = "8.4.3"
    private var parser = PacketParser(nextSequence: 1)
    private(set) var isLoggedIn = false

    /// What the server sends first.
    func greeting() throws -> [UInt8] {
        let greeting = HandshakeV10(
            serverVersion: Self.version, connectionID: 42, nonce: try Nonce(Array(repeating: 7, count: 20)), capabilities: .supported,
            plugin: "caching_sha2_password")
        return packets(from: 0) { $0.append(greeting.encoded()) }
    }

    /// What a full server sends instead.
    func refusal() -> [UInt8] { packets(from: 0) { $0.append(ErrorPacket(.tooManyConnections, "Too many connections").encoded(for: [])) } }

    /// Takes in what the client sent, and returns what the server answers.
    mutating func answer(_ received: [UInt8]) throws -> [UInt8] {
        parser.feed(received.span.bytes)
        var answer: [UInt8] = []
        while let range = try parser.next() {
            let payload = parser.payload(range).array
            parser.nextSequence = 0
            if isLoggedIn {
                answer += self.answer(try ClientCommand(decoding: payload.span.bytes))
            } else if refusesLogins {
                answer += packets(from: 2) { $0.append(ErrorPacket(.accessDenied, "Access denied").encoded(for: .supported)) }
            } else {
                isLoggedIn = true
                answer += packets(from: 2) { $0.append(OKPacket().encoded(for: .supported)) }
            }
        }
        return answer
    }

    private func packets(from sequence: UInt8, _ body: (inout PacketWriter) -> Void) -> [UInt8] {
        var writer = PacketWriter(sequence: sequence)
        body(&writer)
        return writer.bytes
    }

    private func answer(_ command: ClientCommand) -> [UInt8] {
        switch command {
        case .quit: return []
        case .binlogDumpGTID: return SourceStream.packets(dump)
        case .query(let text):
            guard let result = result(of: String(decoding: text, as: UTF8.self)) else { break }
            return packets(from: 1) { $0.append(result, capabilities: .supported) }
        default: break
        }
        return packets(from: 1) { $0.append(OKPacket().encoded(for: .supported)) }
    }

    /// The answer to a question; nil for a statement that has none.
    func result(of statement: String) -> ResultSet? {
        let rows: [[String]]
        if statement.contains("@@GLOBAL.gtid_mode") {
            rows = [[Self.version, serverID, serverUUID, gtidMode, "1", "CRC32", purged]]
        } else if statement == "SHOW REPLICA STATUS" {
            let channels = replicatesFrom.map { [[Array("Yes".utf8), Array($0.utf8)]] } ?? []
            return ResultSet(columns: [.text("Replica_IO_Running"), .text("Source_UUID")], rows: channels)
        } else if statement.hasPrefix("SHOW GLOBAL VARIABLES") {
            rows =
                [["server_uuid", serverUUID], ["binlog_row_image", rowImage]]
                + (waitingCommits == nil ? [] : [["rpl_semi_sync_source_enabled", "ON"], ["rpl_semi_sync_source_timeout", "4294967295"]])
        } else if statement.hasPrefix("SHOW GLOBAL STATUS"), let waitingCommits {
            rows = [["Rpl_semi_sync_source_clients", "0"], ["Rpl_semi_sync_source_wait_sessions", "\(waitingCommits)"]]
        } else if statement == "SELECT @@GLOBAL.server_uuid" {
            rows = [[serverUUID]]
        } else if statement.contains("gtid_owned") {
            rows = [[""]]
        } else if statement.contains("gtid_executed") {
            rows = [[executed]]
        } else {
            return nil
        }
        return ResultSet(columns: rows[0].map { _ in .text("value") }, rows: rows.map { $0.map { Array($0.utf8) } })
    }
}

/// Serves a scripted source on a port of this machine.
final class SourcePort: Sendable {
    private final class Conversation: ChannelInboundHandler {
        typealias InboundIn = ByteBuffer
        typealias OutboundOut = ByteBuffer
        private var source: ScriptedSource

        private let box: Box

        init(_ box: Box) {
            self.box = box
            source = box.source.withLock { $0 }
        }

        func channelActive(context: ChannelHandlerContext) {
            let open = box.counts.withLock { counts in
                counts.made += 1
                counts.open += 1
                return counts.open
            }
            guard open <= source.maxConnections else {
                send(context) { $0.refusal() }
                return context.close(promise: nil)
            }
            guard source.isFrozen else { return send(context) { try $0.greeting() } }
            let bound = NIOLoopBound((self, context), eventLoop: context.eventLoop)
            box.frozen.withLock { [loop = context.eventLoop] in
                $0.append { loop.execute { bound.value.0.send(bound.value.1) { try $0.greeting() } } }
            }
        }

        func channelInactive(context: ChannelHandlerContext) {
            box.counts.withLock { counts in
                counts.open -= 1
                if !source.isLoggedIn { counts.withoutLogin += 1 }
            }
        }

        func channelRead(context: ChannelHandlerContext, data: NIOAny) {
            let received = Array(unwrapInboundIn(data).readableBytesView)
            send(context) { try $0.answer(received) }
        }

        private func send(_ context: ChannelHandlerContext, _ body: (inout ScriptedSource) throws -> [UInt8]) {
            guard let bytes = try? body(&source) else { return context.close(promise: nil) }
            context.writeAndFlush(wrapOutboundOut(ByteBuffer(bytes: bytes)), promise: nil)
        }
    }

    private final class Box: Sendable {
        let source: Mutex<ScriptedSource>
        let counts = Mutex((made: 0, open: 0, withoutLogin: 0))
        /// Sends the greeting on each connection that was made while the server was frozen.
        let frozen = Mutex<[@Sendable () -> Void]>([])
        init(_ source: ScriptedSource) { self.source = Mutex(source) }
    }

    private let box: Box
    private let channel: any Channel

    init(_ source: ScriptedSource) async throws {
        let box = Box(source)
        self.box = box
        channel = try await ServerBootstrap(group: MultiThreadedEventLoopGroup.singleton)
            .childChannelInitializer { channel in
                channel.eventLoop.makeCompletedFuture {
                    try channel.pipeline.syncOperations.addHandler(Conversation(box))
                }
            }
            .bind(host: "127.0.0.1", port: 0).get()
    }

    var url: String { "mysql://r@127.0.0.1:\(channel.localAddress?.port ?? 0)" }

    /// How many connections were made.
    var connectionCount: Int { box.counts.withLock { $0.made } }
    var openCount: Int { box.counts.withLock { $0.open } }
    /// How many connections have ended without a login.
    var endedWithoutLogin: Int { box.counts.withLock { $0.withoutLogin } }

    /// Lets a frozen server continue.
    func wake() {
        change { $0.isFrozen = false }
        for greet in box.frozen.withLock({ $0 }) { greet() }
    }

    /// Changes how the server behaves on connections that are made from now on.
    func change(_ body: (inout ScriptedSource) -> Void) { box.source.withLock { body(&$0) } }

    func close() async throws { try await channel.close() }
}
