import Common

/// The server's side of a login: how replicas and tools log in to Kingbus's MySQL port.
///
/// It does no IO. Send the first payload from ``greet()``, give each payload of the client to ``receive(_:lookup:)``, and perform the action
/// that it returns. The error for a wrong password is the same as for an unknown user, and takes the same work.
///
/// A ``PasswordVerifier`` can check every scramble. So caching_sha2_password always ends on its fast path, whether the password is right or
/// wrong. The full path is for clients that ask for it instead of sending a scramble, and for all clients if the configuration says so.
public struct ServerHandshake: Sendable {
    /// The settings that all connections of a server share.
    public struct Configuration: Sendable {
        /// The version in the greeting. Replicas and tools use it to decide what they can ask for.
        public var serverVersion: String
        public var offersTLS: Bool
        /// Whether clients without TLS are refused, with error 3159.
        public var requiresTLS: Bool
        /// Whether clients without a certificate are refused, with error 1045. The TLS layer has to ask for certificates and verify them.
        public var requiresCertificate: Bool
        /// The only plugin that is accepted. Clients with another one are asked to switch. Nil accepts all plugins.
        public var requiredPlugin: AuthPlugin?
        /// Whether all clients of caching_sha2_password are asked for the password itself, as by a mysqld that has not cached the account.
        public var asksForPassword: Bool
        /// The keys for clients that send their password without TLS.
        public var keyPair: ServerKeyPair
        /// Whether clients may send several statements in one query. The owner of the connection must then answer each.
        package var offersSeveralStatements = false

        /// Checked in place of the verifiers that a user does not have.
        let decoy: PasswordVerifier

        /// - Throws: ``CryptoError`` if libcrypto cannot make random bytes.
        public init(
            serverVersion: String, offersTLS: Bool, requiresTLS: Bool = false, requiresCertificate: Bool = false,
            requiredPlugin: AuthPlugin? = nil, asksForPassword: Bool = false, keyPair: ServerKeyPair = ServerKeyPair()
        ) throws(CryptoError) {
            self.serverVersion = serverVersion
            self.offersTLS = offersTLS
            self.requiresTLS = requiresTLS
            self.requiresCertificate = requiresCertificate
            self.requiredPlugin = requiredPlugin
            self.asksForPassword = asksForPassword
            self.keyPair = keyPair
            decoy = PasswordVerifier(SecretBytes(try Nonce.random().bytes))
        }
    }

    public enum State: Hashable, Sendable {
        case idle
        case awaitingResponse
        case awaitingTLS
        /// The client was asked to use this plugin.
        case awaitingScramble(AuthPlugin)
        /// The client was asked for its password. It may ask for the public key first.
        case awaitingPassword
        /// The client has the public key.
        case awaitingEncryptedPassword
        case done
        case failed
    }

    /// What the owner of the connection does next. Each payload is one packet, numbered from the last received one on.
    public enum Action: Hashable, Sendable {
        case send([UInt8])
        /// Begin TLS with the bytes after this packet, and then call ``ServerHandshake/tlsEstablished(hasCertificate:)``.
        case startTLS
        /// Send these payloads. From now on the client may send commands.
        case accept([[UInt8]])
        /// Send this payload, which contains the error, and close the connection.
        case reject([UInt8], ErrorPacket)
    }

    public private(set) var state = State.idle
    /// The capabilities of both sides. Complete once the client has answered.
    public private(set) var capabilities: CapabilityFlags = []
    /// Known once the client has answered. Verified only after `.accept`.
    public private(set) var user = ""
    /// Whether a password was checked, right or wrong.
    public private(set) var hasCheckedPassword = false
    /// Whether the client used another password than the user's newest one.
    public private(set) var usedOldPassword = false
    /// The default database that the client asked for, or empty.
    public private(set) var database = ""
    /// How packets are compressed after those of `.accept`, in both directions; nil if they are not.
    public private(set) var compression: PacketCompression?
    /// The client's description of itself.
    public private(set) var attributes: [HandshakeResponse.Attribute] = []

    /// The plugin that MariaDB's clients name if they do not know the greeting's. They know mysql_native_password.
    private static let mariaDBDummyPlugin = "dummy_fallback_auth"

    private let configuration: Configuration
    private let connectionID: UInt32
    private let nonce: Nonce
    private let host: String
    private var isSecure: Bool
    private var hasCertificate = false
    /// The verifiers of the user's own passwords, then decoys.
    private var verifiers: [PasswordVerifier] = []
    private var ownVerifierCount = 0
    private var clientCapabilities: CapabilityFlags = []

    /// - Parameters:
    ///   - configuration: the server's.
    ///   - connectionID: the connection's number, shown to the client.
    ///   - nonce: a new one for each connection.
    ///   - host: the client's address, for messages.
    ///   - isSecure: whether the connection is private without TLS, like a Unix socket.
    public init(_ configuration: Configuration, connectionID: UInt32, nonce: Nonce, host: String, isSecure: Bool = false) {
        self.configuration = configuration
        self.connectionID = connectionID
        self.nonce = nonce
        self.host = host
        self.isSecure = isSecure
    }

    /// The greeting, which is the connection's first payload.
    public mutating func greet() -> Action {
        guard state == .idle else { return reject(.badHandshake, "Bad handshake") }
        state = .awaitingResponse
        let greeting = HandshakeV10(
            serverVersion: configuration.serverVersion, connectionID: connectionID, nonce: nonce, capabilities: offeredCapabilities,
            plugin: greetingPlugin.rawValue)
        return .send(greeting.encoded())
    }

    private var greetingPlugin: AuthPlugin { configuration.requiredPlugin ?? .cachingSHA2 }

    private var offeredCapabilities: CapabilityFlags {
        var offered = CapabilityFlags.supported.union(.compression)
        if configuration.offersSeveralStatements { offered.formUnion([.multiStatements, .multiResults]) }
        return configuration.offersTLS && !isSecure ? offered.union(.ssl) : offered
    }

    /// TLS was established. The client's response follows inside it.
    ///
    /// - Parameter hasCertificate: whether the client has shown a certificate that was verified.
    public mutating func tlsEstablished(hasCertificate: Bool = false) {
        guard state == .awaitingTLS else { return }
        isSecure = true
        self.hasCertificate = hasCertificate
        state = .awaitingResponse
    }

    /// Takes a payload from the client.
    ///
    /// - Parameters:
    ///   - payload: one whole payload.
    ///   - lookup: returns the verifiers of all passwords that a user may log in with, the newest first; none for an unknown user. It is
    ///     called at most once in a login.
    public mutating func receive(_ payload: RawSpan, lookup: (String) -> [PasswordVerifier]) -> Action {
        switch state {
        case .awaitingResponse: receiveResponse(payload, lookup: lookup)
        case .awaitingScramble(let plugin): verify(payload, plugin)
        case .awaitingPassword: receivePassword(payload)
        case .awaitingEncryptedPassword: verify(encrypted: payload)
        case .idle, .awaitingTLS, .done, .failed: reject(.badHandshake, "Bad handshake")
        }
    }

    /// The number of passwords that are always checked, so that the time does not show how many a user has.
    private static let minVerifiers = 2

    private mutating func receiveResponse(_ payload: RawSpan, lookup: (String) -> [PasswordVerifier]) -> Action {
        let response: HandshakeResponse
        do {
            if let request = try tlsRequest(payload) {
                clientCapabilities = request.capabilities
                state = .awaitingTLS
                return .startTLS
            }
            response = try HandshakeResponse(decoding: payload)
        } catch {
            guard error.code == .unsupported else { return reject(.badHandshake, "Bad handshake") }
            return reject(
                .unsupportedAuthentication,
                "Client does not support authentication protocol requested by server; consider upgrading MySQL client")
        }
        clientCapabilities = response.capabilities
        capabilities = response.capabilities.intersection(offeredCapabilities)
        if configuration.requiresTLS, !isSecure {
            return reject(
                .secureTransportRequired, "Connections using insecure transport are prohibited while --require_secure_transport=ON.")
        }
        user = response.user
        database = response.database
        attributes = response.attributes
        compression = PacketCompression(capabilities, zstdLevel: response.zstdLevel)
        if compression?.algorithm == .zstd, !PacketCompression.zstdLevels.contains(response.zstdLevel) {
            return reject(.wrongCompressionLevel, "Invalid zstd compression level for algorithm 'zstd'.")
        }
        if configuration.requiresCertificate, !hasCertificate {
            let message = "Access denied for \(account): this server requires a client certificate"
            return reject(ErrorPacket(code: .accessDenied, sqlState: HandshakeFailure.missingCertificateState, message: message))
        }
        verifiers = lookup(user)
        ownVerifierCount = verifiers.count
        while verifiers.count < Self.minVerifiers { verifiers.append(configuration.decoy) }
        return authenticate(response)
    }

    /// The request to begin TLS; nil if the payload is something else, or TLS is not offered or established already.
    private func tlsRequest(_ payload: RawSpan) throws(CodecError) -> HandshakeResponse.SSLRequest? {
        var reader = ByteReader(payload)
        guard offeredCapabilities.contains(.ssl), try HandshakeResponse.SSLRequest(reading: &reader).capabilities.contains(.ssl) else {
            return nil
        }
        return try HandshakeResponse.SSLRequest(decoding: payload)
    }

    private mutating func authenticate(_ response: HandshakeResponse) -> Action {
        // A client that does not name a plugin is older than plugins. At that time there was only this one.
        let named = capabilities.contains(.pluginAuth) ? AuthPlugin(rawValue: response.plugin) : .nativePassword
        if let named, configuration.requiredPlugin ?? named == named, !isDummy(response) {
            return verify(response.authResponse.span.bytes, named)
        }
        guard capabilities.contains(.pluginAuth) else {
            return reject(
                .unsupportedAuthentication,
                "Client does not support authentication protocol requested by server; consider upgrading MySQL client")
        }
        let isMariaDB = response.plugin == Self.mariaDBDummyPlugin
        let plugin = configuration.requiredPlugin ?? named ?? (isMariaDB ? .nativePassword : .cachingSHA2)
        state = .awaitingScramble(plugin)
        return .send(AuthSwitchRequest(plugin: plugin.rawValue, nonce: nonce).encoded())
    }

    /// Whether the client waits for a request to send a scramble. If the greeting names another plugin than the client's first choice, the
    /// client sends an empty response, whatever its password is (`run_plugin_auth` in MySQL's `sql-common/client.cc`).
    private func isDummy(_ response: HandshakeResponse) -> Bool {
        capabilities.contains(.pluginAuth) && response.authResponse.isEmpty && response.plugin != greetingPlugin.rawValue
    }

    /// Checks the response of a client that uses `plugin`.
    private mutating func verify(_ scramble: RawSpan, _ plugin: AuthPlugin) -> Action {
        // Clients send nothing or one zero byte for an empty password.
        if scramble.byteCount == 0 || (scramble.byteCount == 1 && scramble.byte(at: 0) == 0) {
            return conclude(verifiers.firstIndex(where: \.isEmptyPassword), usedPassword: false)
        }
        if plugin == .cachingSHA2 {
            if scramble.byteCount == 1, scramble.byte(at: 0) == CachingSHA2Message.requestPublicKey, !isSecure { return sendPublicKey() }
            if configuration.asksForPassword || scramble.byteCount != plugin.digestByteCount {
                state = .awaitingPassword
                return .send(AuthMoreData([CachingSHA2Message.performFullAuthentication]).encoded())
            }
        }
        var match: Int?
        for (index, verifier) in verifiers.enumerated() where verifier.accepts(scramble: scramble, plugin: plugin, nonce: nonce) {
            match = match ?? index
        }
        return conclude(match, usedPassword: true, onFastPath: plugin == .cachingSHA2)
    }

    private mutating func receivePassword(_ payload: RawSpan) -> Action {
        if isSecure {
            guard let password = SecretBytes(payload).withoutTerminator() else { return reject(.badHandshake, "Bad handshake") }
            return conclude(verifiers.firstIndex { $0.accepts(password: password) }, usedPassword: !password.isEmpty)
        }
        if payload.byteCount == 1, payload.byte(at: 0) == CachingSHA2Message.requestPublicKey { return sendPublicKey() }
        // A client that has the key in its configuration does not ask for it.
        return verify(encrypted: payload)
    }

    private mutating func sendPublicKey() -> Action {
        guard let pair = try? configuration.keyPair.pair() else { return reject(.unknown, "The server failed to generate an RSA key pair") }
        state = .awaitingEncryptedPassword
        return .send(AuthMoreData(pair.publicKeyPEM).encoded())
    }

    private mutating func verify(encrypted payload: RawSpan) -> Action {
        guard let password = try? configuration.keyPair.pair().decrypt(payload, nonce: nonce) else {
            return conclude(nil, usedPassword: true)
        }
        return conclude(verifiers.firstIndex { $0.accepts(password: password) }, usedPassword: !password.isEmpty)
    }

    /// - Parameter match: the place of the verifier that accepts the client's password; nil if none does.
    private mutating func conclude(_ match: Int?, usedPassword: Bool, onFastPath: Bool = false) -> Action {
        hasCheckedPassword = true
        guard let match, match < ownVerifierCount else {
            return reject(.accessDenied, "Access denied for \(account) (using password: \(usedPassword ? "YES" : "NO"))")
        }
        usedOldPassword = match > 0
        state = .done
        let ok = OKPacket().encoded(for: capabilities)
        return .accept(onFastPath ? [AuthMoreData([CachingSHA2Message.fastAuthSuccess]).encoded(), ok] : [ok])
    }

    /// The user as in MySQL's messages.
    private var account: String { "user '\(user.prefix(96))'@'\(host)'" }

    private mutating func reject(_ code: ErrorCode, _ message: String) -> Action { reject(ErrorPacket(code, message)) }

    private mutating func reject(_ packet: ErrorPacket) -> Action {
        state = .failed
        return .reject(packet.encoded(for: clientCapabilities), packet)
    }
}
