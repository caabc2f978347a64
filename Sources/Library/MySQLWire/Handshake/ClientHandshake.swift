import Common

/// The client's side of a login, from the greeting to the OK packet: how Kingbus and its tools log in to a MySQL server.
///
/// It does no IO. Give each payload that arrives to ``receive(_:)``, and perform the action that it returns:
///
///     switch handshake.receive(payload) {
///     case .send(let payload): write(payload)
///     case .sendSecret(let payload): payload.withBytes { write($0) }
///     case .startTLS(let request): write(request); installTLS()   // then handshake.tlsEstablished()
///     case .wait: break
///     case .done: break   // logged in, with handshake.capabilities
///     case .fail(let failure): close()
///     }
///
/// The client sends a hash of the password and the server's nonce. If the server asks for the password itself, the client sends it through
/// TLS, or encrypted with the server's RSA key. caching_sha2_password asks at the first login after the server's start, and sha256_password
/// always.
///
/// If the server has another ``Issuer`` than the known one, the client completes the login as an unknown user without a password, because
/// MySQL blocks a host that aborts too many handshakes.
public struct ClientHandshake: Sendable {
    /// Whether to encrypt the connection. The TLS layer decides whether the server's certificate is checked.
    public enum TLSMode: Hashable, Sendable {
        case disabled
        /// Encrypt the connection if the server offers TLS.
        case preferred
        /// If the server does not offer TLS, the login fails.
        case required
    }

    /// The user, and the settings of the connection.
    public struct Configuration: Sendable {
        public var user: String
        public var password: SecretBytes
        /// The default database; none if empty.
        public var database: String
        public var tlsMode: TLSMode
        public var collation: UInt8
        /// The description of the connection that the server shows.
        public var attributes: [HandshakeResponse.Attribute]
        /// The longest payload that this side accepts. The client sends this limit to the server.
        public var maxPacketBytes: UInt32
        /// The algorithm that compresses packets after the login. If the server offers only the other algorithm, the connection uses that
        /// one.
        public var compression: PacketCompression.Algorithm?
        /// Whether an UPDATE counts all rows that it finds, and not only those that it changes.
        public var countsFoundRows = false
        /// Whether a server that does not offer TLS leads to ``ClientHandshake/withholdPassword()``.
        package var withholdsPasswordWithoutTLS: Bool = false

        public init(
            user: String, password: SecretBytes, database: String = "", tlsMode: TLSMode = .preferred,
            collation: UInt8 = CollationNumber.utf8mb4, attributes: [HandshakeResponse.Attribute] = [], maxPacketBytes: UInt32 = 1 << 30
        ) {
            self.user = user
            self.password = password
            self.database = database
            self.tlsMode = tlsMode
            self.collation = collation
            self.attributes = attributes
            self.maxPacketBytes = maxPacketBytes
        }
    }

    public enum State: Hashable, Sendable {
        case awaitingGreeting
        case awaitingTLS
        /// A scramble was sent.
        case awaitingVerdict
        /// The server's RSA key was asked for.
        case awaitingPublicKey
        /// The server has everything that it needs, and accepts or refuses.
        case awaitingFinalVerdict
        case done
        case failed
    }

    /// What the owner of the connection does next. Each payload is one packet, numbered from the last received one on.
    public enum Action: Equatable, Sendable {
        case send([UInt8])
        /// Like `send`, for a payload with a password. Its memory is overwritten after the last use.
        case sendSecret(SecretBytes)
        /// Send this payload, begin TLS, and then call ``ClientHandshake/tlsEstablished()``.
        case startTLS([UInt8])
        /// Wait for the next payload.
        case wait
        case done
        case fail(HandshakeFailure)
    }

    public private(set) var state = State.awaitingGreeting
    /// The capabilities of both sides. Complete after the greeting.
    public private(set) var capabilities: CapabilityFlags = []
    /// How packets are compressed after the login, in both directions; nil if they are not.
    public var compression: PacketCompression? { PacketCompression(capabilities, zstdLevel: PacketCompression.defaultZstdLevel) }
    /// Known after the greeting.
    public private(set) var serverVersion = ""
    /// The connection's number on the server; known after the greeting.
    public private(set) var connectionID: UInt32 = 0

    /// Whether the login goes on without the user and the password. Its result is a failure, whatever the server responds.
    package private(set) var isWithholding: Bool = false

    private var configuration: Configuration
    private var isSecure: Bool
    package private(set) var plugin: AuthPlugin = .cachingSHA2
    private var nonce: Nonce?
    private var hasSwitched = false
    private var offeredCompression: CapabilityFlags = []

    /// - Parameters:
    ///   - configuration: the user, and the settings of the connection.
    ///   - isSecure: whether the connection is private without TLS, like a Unix socket.
    public init(_ configuration: Configuration, isSecure: Bool = false) {
        self.configuration = configuration
        self.isSecure = isSecure
    }

    /// Takes a payload from the server.
    public mutating func receive(_ payload: RawSpan) -> Action {
        do {
            return try react(to: payload)
        } catch {
            state = .failed
            return .fail(error)
        }
    }

    /// TLS was established. Continues the login inside it.
    public mutating func tlsEstablished() -> Action {
        guard state == .awaitingTLS, let nonce else {
            state = .failed
            return .fail(HandshakeFailure(.unexpected, "TLS was established without a request"))
        }
        isSecure = true
        return respond(nonce)
    }

    /// Completes the login as a user that does not exist, without a password. Call this before ``tlsEstablished()``.
    ///
    /// Closing the connection instead would count toward `max_connect_errors`, and MySQL would still block this host after an operator has
    /// accepted the server. The real user could be locked for its failed logins.
    package mutating func withholdPassword() {
        (configuration.user, configuration.password, isWithholding) = ("kingbus_unknown_issuer", SecretBytes([]), true)
    }

    private mutating func react(to payload: RawSpan) throws(HandshakeFailure) -> Action {
        let first = payload.byteCount > 0 ? payload.byte(at: 0) : nil
        if first == ErrorPacket.header, state != .done, state != .failed {
            let packet = try decode { () throws(CodecError) in try ErrorPacket(decoding: payload) }
            // The greeting does not show whether uncompressed packets are allowed, too (protocol_compression_algorithms).
            if packet.code == .wrongCompressionAlgorithm, compression == nil, !offeredCompression.isEmpty {
                throw HandshakeFailure(.compressionRequired, "the server refuses connections without compression")
            }
            var failure = HandshakeFailure(packet)
            // An editor does not show a space at the end of a password file, and the server only reports that access is denied.
            let isPadded = configuration.password.withBytes { bytes in " \t".utf8.contains { $0 == bytes.first || $0 == bytes.last } }
            if packet.code == .accessDenied, isPadded { failure.reason += "; the password begins or ends with a space" }
            throw failure
        }
        switch (state, first) {
        case (.awaitingGreeting, _):
            return try greet(try decode { () throws(CodecError) in try HandshakeV10(decoding: payload) })
        case (.awaitingVerdict, OKPacket.header), (.awaitingFinalVerdict, OKPacket.header):
            _ = try decode { () throws(CodecError) in try OKPacket(decoding: payload, capabilities: capabilities) }
            guard !isWithholding else { throw HandshakeFailure(.unexpected, "the server accepted a login without a password") }
            state = .done
            return .done
        case (.awaitingVerdict, AuthSwitchRequest.header) where !hasSwitched:
            return try switchPlugin(try decode { () throws(CodecError) in try AuthSwitchRequest(decoding: payload) })
        case (.awaitingVerdict, AuthMoreData.header) where plugin == .cachingSHA2:
            return try continueCachingSHA2(try decode { () throws(CodecError) in try AuthMoreData(decoding: payload) })
        case (.awaitingPublicKey, AuthMoreData.header):
            return try sendEncrypted(try decode { () throws(CodecError) in try AuthMoreData(decoding: payload) })
        default:
            let packet = first.map { "a packet that begins with 0x" + String($0, radix: 16) } ?? "an empty packet"
            throw HandshakeFailure(.unexpected, "the server unexpectedly sent \(packet) during login")
        }
    }

    private func decode<Packet>(_ body: () throws(CodecError) -> Packet) throws(HandshakeFailure) -> Packet {
        do { return try body() } catch { throw HandshakeFailure(error) }
    }

    private mutating func greet(_ greeting: HandshakeV10) throws(HandshakeFailure) -> Action {
        serverVersion = greeting.serverVersion
        connectionID = greeting.connectionID
        guard greeting.capabilities.contains(.protocol41) else {
            throw HandshakeFailure(.unsupported, "the server uses the pre-4.1 MySQL protocol")
        }
        capabilities = greeting.capabilities.intersection(
            configuration.countsFoundRows ? CapabilityFlags.supported.union(.foundRows) : .supported)
        if configuration.database.isEmpty { capabilities.remove(.connectWithDatabase) }
        offeredCompression = greeting.capabilities.intersection(.compression)
        if let wanted = configuration.compression?.capability {
            capabilities.formUnion(offeredCompression.contains(wanted) ? wanted : offeredCompression)
        }
        // The server's default is only a proposal. If it is unknown, use ours. The server then asks to switch.
        plugin = AuthPlugin(rawValue: greeting.plugin) ?? (greeting.plugin.isEmpty ? .nativePassword : .cachingSHA2)
        let nonce = try decode { () throws(CodecError) in try Nonce(greeting.nonce) }
        self.nonce = nonce
        let serverHasTLS = greeting.capabilities.contains(.ssl)
        if isSecure || configuration.tlsMode == .disabled || (configuration.tlsMode == .preferred && !serverHasTLS) {
            if configuration.withholdsPasswordWithoutTLS { withholdPassword() }
            return respond(nonce)
        }
        guard serverHasTLS else {
            throw HandshakeFailure(.tlsUnavailable, "TLS is required, but the server does not offer it")
        }
        capabilities.insert(.ssl)
        state = .awaitingTLS
        let request = HandshakeResponse.SSLRequest(
            capabilities: capabilities, maxPacketBytes: configuration.maxPacketBytes, collation: configuration.collation)
        return .startTLS(request.encoded())
    }

    private mutating func respond(_ nonce: Nonce) -> Action {
        state = .awaitingVerdict
        let response = HandshakeResponse(
            capabilities: capabilities, maxPacketBytes: configuration.maxPacketBytes, collation: configuration.collation,
            user: configuration.user, authResponse: plugin.scramble(configuration.password, nonce: nonce),
            database: configuration.database, plugin: plugin.rawValue, attributes: configuration.attributes,
            zstdLevel: PacketCompression.defaultZstdLevel)
        return .send(response.encoded())
    }

    private mutating func switchPlugin(_ request: AuthSwitchRequest) throws(HandshakeFailure) -> Action {
        let plugin = AuthPlugin(rawValue: request.plugin)
        guard plugin != nil || request.plugin == Self.sha256Plugin else {
            throw HandshakeFailure(
                .unsupported, "the server requests the unsupported authentication plugin '\(request.plugin)'")
        }
        let nonce = try decode { () throws(CodecError) in try Nonce(request.nonce) }
        self.nonce = nonce
        hasSwitched = true
        guard let plugin else { return sendPassword(requestingKeyBy: Self.sha256KeyRequest) }
        self.plugin = plugin
        return .send(plugin.scramble(configuration.password, nonce: nonce))
    }

    /// A plugin of MySQL 5.6 to 8.4 that always asks for the password itself. Servers that have it as their default ask clients of other
    /// plugins to switch.
    private static let sha256Plugin = "sha256_password"
    /// `request_public_key` of `sha256_password_auth_client` in MySQL's `sql-common/client_authentication.cc`.
    private static let sha256KeyRequest: UInt8 = 0x01

    /// Sends the password itself, or asks for the key to encrypt it with.
    private mutating func sendPassword(requestingKeyBy request: UInt8) -> Action {
        // An empty password needs no encryption.
        guard !isSecure, !configuration.password.isEmpty else {
            state = .awaitingFinalVerdict
            return .sendSecret(configuration.password.zeroTerminated())
        }
        state = .awaitingPublicKey
        return .send([request])
    }

    private mutating func continueCachingSHA2(_ message: AuthMoreData) throws(HandshakeFailure) -> Action {
        switch message.data {
        case [CachingSHA2Message.fastAuthSuccess]:
            state = .awaitingFinalVerdict
            return .wait
        case [CachingSHA2Message.performFullAuthentication]: return sendPassword(requestingKeyBy: CachingSHA2Message.requestPublicKey)
        default:
            throw HandshakeFailure(.unexpected, "the server sent an unknown caching_sha2_password message")
        }
    }

    private mutating func sendEncrypted(_ message: AuthMoreData) throws(HandshakeFailure) -> Action {
        guard let nonce else { throw HandshakeFailure(.unexpected, "the server sent a key before its greeting") }
        do {
            let encrypted = try RSAPublicKey(pem: message.data).encrypt(configuration.password, nonce: nonce)
            state = .awaitingFinalVerdict
            return .send(encrypted)
        } catch {
            throw HandshakeFailure(.encryption, error.description)
        }
    }
}
