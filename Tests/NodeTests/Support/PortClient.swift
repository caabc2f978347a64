import Common
import LogStore
import Logging
import MySQLWire
import NIOCore
import NIOEmbedded
import NIOSSL

@testable import NodeBase
@testable import NodeServing
@testable import kingbus_node

/// A client of the MySQL port whose connection is the real handler, without a socket.
final class PortClient {
    static let user = "repl"
    static let password = SecretBytes(Array("secret".utf8))
    private static let keyPair = try! RSAKeyPair()
    private static let tls = try! NIOSSLContext(configuration: SelfSignedCertificate.serverConfiguration())

    let channel: EmbeddedChannel
    private(set) weak var connection: ReplicaConnection?
    private(set) var greeting: HandshakeV10?
    /// The sequence number of the next packet of a login.
    private(set) var sequence: UInt8 = 0
    private let user: String
    /// The compression that the login asks for. It begins after the login.
    private let compression: PacketCompression.Algorithm?
    private var compressor: PacketCompressor?
    /// The payloads of the greeting, before it was decoded.
    private(set) var first: [ReceivedPayload] = []

    /// - Parameter log: the fixture's log after a restart. Then the service uses index files.
    static func service(
        _ fixture: LogFixture, restarted log: Log? = nil, requiredPlugin: AuthPlugin? = nil, asksForPassword: Bool = false,
        logins: Logins = Logins(accounts: [user: Account(password: PasswordVerifier(password))], allowsAnyone: false),
        tls: NIOSSLContext = tls, requiresCertificate: Bool = false, budget: ServingBudget = ServingBudget(),
        workers: DumpWorkers = .onCaller, upstream: UpstreamBoundary = .absent
    ) throws -> MySQLService {
        var handshake = try ServerHandshake.Configuration(
            serverVersion: "8.4.0-kingbus", offersTLS: true, requiresTLS: requiresCertificate, requiresCertificate: requiresCertificate,
            requiredPlugin: requiredPlugin, asksForPassword: asksForPassword, keyPair: ServerKeyPair(keyPair))
        handshake.offersSeveralStatements = true
        return MySQLService(
            handshake: handshake, committed: fixture.committed, catalog: (log ?? fixture.log).catalog, tls: tls, hostname: "n1",
            port: 3307, logins: logins, budget: budget, indexFiles: log?.indexFiles, workers: workers,
            findBoundary: { $1(upstream) }, logger: Logger(label: "test", factory: { _ in SwiftLogNoOpLogHandler() }))
    }

    init(
        _ service: MySQLService, before: (any ChannelHandler & Sendable)? = nil, compression: PacketCompression.Algorithm? = nil,
        user: String = PortClient.user, loop: EmbeddedEventLoop = EmbeddedEventLoop()
    ) throws {
        self.user = user
        self.compression = compression
        let connection = try ReplicaConnection(service: service)
        self.connection = connection
        channel = EmbeddedChannel(loop: loop)
        if let before { try channel.pipeline.syncOperations.addHandler(before) }
        try channel.pipeline.syncOperations.addHandler(connection)
        channel.connect(to: try SocketAddress(ipAddress: "10.0.0.9", port: 4000), promise: nil)
        first = payloads(of: output()) ?? []
        if let payload = first.first { greeting = try? HandshakeV10(decoding: payload.bytes.span.bytes) }
        sequence = 1
    }

    var isOpen: Bool { channel.isActive }

    /// Everything that was sent since the last call, without compression.
    func output() -> [UInt8] {
        let bytes = received()
        guard let compressor else { return bytes }
        compressor.feed(bytes.span.bytes)
        var plain: [UInt8] = []
        while let next = try? compressor.next() { plain += next }
        return plain
    }

    /// Everything that was sent since the last call, as it was sent.
    func received() -> [UInt8] {
        channel.embeddedEventLoop.run()
        var bytes: [UInt8] = []
        while let buffer = try? channel.readOutbound(as: ByteBuffer.self) { bytes += buffer.readableBytesView }
        return bytes
    }

    func send(_ bytes: [UInt8]) {
        guard channel.isActive else { return }
        _ = try? channel.writeInbound(ByteBuffer(bytes: compressor?.pack(commands: bytes.span.bytes) ?? bytes))
    }

    /// Sends a payload in packets of its own, and returns the payloads of the answer; nil if the answer does not consist of whole packets.
    func ask(_ payload: [UInt8], sequence: UInt8? = nil) -> [ReceivedPayload]? {
        var writer = PacketWriter(sequence: sequence ?? self.sequence)
        writer.append(payload)
        send(writer.bytes)
        let answer = payloads(of: output())
        self.sequence = (answer?.last?.sequence ?? writer.sequence) &+ 1
        return answer
    }

    func ask(_ command: ClientCommand) -> [ReceivedPayload]? { ask(command.encoded(), sequence: 0) }

    // MARK: - Login

    var nonce: Nonce { try! Nonce(greeting?.nonce ?? []) }

    func response(_ plugin: AuthPlugin?, _ authResponse: [UInt8]? = nil) -> [UInt8] {
        HandshakeResponse(
            capabilities: CapabilityFlags.supported.union(compression?.capability ?? []), maxPacketBytes: 1 << 24, collation: 45,
            user: user,
            authResponse: authResponse ?? plugin?.scramble(Self.password, nonce: nonce) ?? [], database: "",
            plugin: plugin?.rawValue ?? "dialog", attributes: [.init(name: "_client_name", value: "libmysql")],
            zstdLevel: PacketCompression.defaultZstdLevel
        ).encoded()
    }

    var encryptedPassword: [UInt8] {
        (try? RSAPublicKey(pem: Self.keyPair.publicKeyPEM).encrypt(Self.password, nonce: nonce)) ?? []
    }

    static let tlsRequest = HandshakeResponse.SSLRequest(
        capabilities: .supported.union(.ssl), maxPacketBytes: 1 << 24, collation: 45
    ).encoded()

    /// Logs in by the fast path, and returns whether it succeeded. After wrong passwords of other clients, this takes longer.
    func logIn() -> Bool {
        var answer = ask(response(.cachingSHA2))
        if answer?.isEmpty == true {
            channel.embeddedEventLoop.advanceTime(by: FailedLogins.delay)
            answer = payloads(of: output())
        }
        compressor = compression.map { PacketCompressor(PacketCompression($0)) }
        return answer?.last?.bytes.first == OKPacket.header
    }

    /// Ends the connection from this side.
    func close() {
        channel.close(promise: nil)
        // TLS waits some seconds for the other side to close, too.
        channel.embeddedEventLoop.advanceTime(by: .seconds(10))
    }
}

extension DumpWorkers {
    /// An embedded event loop must not be used by other threads.
    static let onCaller = DumpWorkers { $0() }
}

extension MySQLService {
    /// The number of open connections, logged in or not.
    var openCount: Int { budget.connections.count }
}
