import Common
import Testing

@testable import MySQLWire

/// State, input → action, state.
@Suite struct ServerHandshakeTests {
    private func response(
        user: String = "repl", plugin: String = AuthPlugin.cachingSHA2.rawValue, authResponse: [UInt8]? = nil,
        capabilities: CapabilityFlags = CapabilityFlags.supported.subtracting(.connectWithDatabase)
    ) -> [UInt8] {
        let scramble = AuthPlugin(rawValue: plugin)?.scramble(Fixture.password, nonce: Fixture.nonce)
        return HandshakeResponse(
            capabilities: capabilities, maxPacketBytes: 1 << 24, collation: 45, user: user, authResponse: authResponse ?? scramble ?? [],
            database: "", plugin: plugin, attributes: []
        ).encoded()
    }

    private func greeted(_ configuration: ServerHandshake.Configuration = Fixture.serverConfiguration()) -> ServerHandshake {
        var server = Fixture.server(configuration)
        _ = server.greet()
        return server
    }

    @Test("the greeting shows version, connection and nonce, and offers TLS only where there is some", arguments: [false, true])
    func greeting(offersTLS: Bool) throws {
        var server = Fixture.server(Fixture.serverConfiguration(offersTLS: offersTLS))
        guard case .send(let payload) = server.greet() else { return #expect(Bool(false)) }
        let greeting = try HandshakeV10(decoding: payload.span.bytes)
        #expect(greeting.serverVersion == "9.7.4")
        #expect(greeting.connectionID == 7)
        #expect(greeting.nonce == Fixture.nonce.bytes)
        #expect(greeting.plugin == "caching_sha2_password")
        #expect(greeting.capabilities.contains(.ssl) == offersTLS)
        #expect(server.state == .awaitingResponse)
    }

    @Test("several statements in a query are offered only on request", arguments: [false, true])
    func severalStatements(isRequested: Bool) throws {
        var configuration = Fixture.serverConfiguration()
        if isRequested { configuration.offersSeveralStatements = true }
        var server = Fixture.server(configuration)
        guard case .send(let payload) = server.greet() else { return #expect(Bool(false)) }
        let greeting = try HandshakeV10(decoding: payload.span.bytes)
        #expect(greeting.capabilities.contains(.multiStatements) == isRequested)
        #expect(greeting.capabilities.contains(.multiResults) == isRequested)
    }

    @Test("a client of MySQL 5.5 without plugins is taken at its native scramble, and turned away where another is required")
    func noPlugins() {
        let capabilities: CapabilityFlags = [.protocol41, .secureConnection]
        let payload = response(plugin: AuthPlugin.nativePassword.rawValue, capabilities: capabilities)
        var server = greeted()
        guard case .accept = server.receive(payload) else { return #expect(Bool(false)) }
        server = greeted(Fixture.serverConfiguration(requiredPlugin: .cachingSHA2))
        guard case .reject(_, let error) = server.receive(payload) else { return #expect(Bool(false)) }
        #expect(error.code == .unsupportedAuthentication)
    }

    @Test func `a client of both algorithms gets zlib, and a level that zstd does not have is refused`() {
        var server = greeted()
        guard
            case .accept = server.receive(
                response(capabilities: [.protocol41, .secureConnection, .pluginAuth, .compress, .zstdCompression]))
        else { return #expect(Bool(false)) }
        #expect(server.compression == PacketCompression(.zlib))
        server = greeted()
        let level0 = response(capabilities: [.protocol41, .secureConnection, .pluginAuth, .zstdCompression])
        guard case .reject(_, let error) = server.receive(level0) else { return #expect(Bool(false)) }
        #expect(error == ErrorPacket(.wrongCompressionLevel, "Invalid zstd compression level for algorithm 'zstd'."))
    }

    @Test("a client from before 4.1 is told so")
    func protocol40() {
        var server = greeted()
        guard case .reject(let payload, let error) = server.receive([0x05, 0x00, 0xff, 0xff, 0xff, 0x61, 0x00]) else {
            return #expect(Bool(false))
        }
        #expect(error.code == .unsupportedAuthentication)
        #expect(payload.starts(with: [0xff, 0xe3, 0x04, UInt8(ascii: "C")]))
    }

    @Test("an unknown plugin is answered with a request to switch, with the same nonce")
    func unknownPlugin() throws {
        var server = greeted()
        guard case .send(let payload) = server.receive(response(plugin: "sha256_password")) else { return #expect(Bool(false)) }
        let request = try AuthSwitchRequest(decoding: payload.span.bytes)
        #expect(request.plugin == "caching_sha2_password")
        #expect(request.nonce == Fixture.nonce.bytes)
        guard case .accept = server.receive(AuthPlugin.cachingSHA2.scramble(Fixture.password, nonce: Fixture.nonce)) else {
            return #expect(Bool(false))
        }
        #expect(server.state == .done)
    }

    @Test(
        "a client that names another plugin than the greeting and sends nothing is asked for that plugin's scramble",
        arguments: ["mysql_native_password", "dummy_fallback_auth"])
    func dummyResponse(plugin: String) throws {
        for (scramble, isRight) in [(AuthPlugin.nativePassword.scramble(Fixture.password, nonce: Fixture.nonce), true), ([], false)] {
            var server = greeted()
            guard case .send(let payload) = server.receive(response(plugin: plugin, authResponse: [])) else { return #expect(Bool(false)) }
            let request = try AuthSwitchRequest(decoding: payload.span.bytes)
            #expect(request.plugin == "mysql_native_password")
            #expect(request.nonce == Fixture.nonce.bytes)
            if case .accept = server.receive(scramble) { #expect(isRight) } else { #expect(!isRight) }
        }
    }

    @Test("a server that is open to everybody takes any password, by every plugin and on both paths", arguments: ["", "an old one"])
    func acceptsAll(password: String) throws {
        let secret = SecretBytes(Array(password.utf8))
        for plugin in AuthPlugin.allCases {
            var server = greeted()
            let scramble = plugin.scramble(secret, nonce: Fixture.nonce)
            let payload = response(user: "anyone", plugin: plugin.rawValue, authResponse: scramble)
            var action = server.receive(payload.span.bytes) { _ in [.acceptingAll] }
            // The dummy response of a client whose first choice is another plugin.
            if case .send = action { action = server.receive(scramble) }
            guard case .accept = action else { return #expect(Bool(false), "\(plugin)") }
        }
        var server = greeted(Fixture.serverConfiguration(asksForPassword: true))
        let payload = response()
        guard case .send = server.receive(payload.span.bytes, lookup: { _ in [.acceptingAll] }) else { return #expect(Bool(false)) }
        let key = try RSAPublicKey(pem: Fixture.keyPair.publicKeyPEM)
        guard case .accept = server.receive(try key.encrypt(secret, nonce: Fixture.nonce)) else { return #expect(Bool(false)) }
    }

    @Test("a client may ask for the public key in place of a scramble")
    func insistsOnFullPath() throws {
        var server = greeted()
        let first = server.receive(response(authResponse: [CachingSHA2Message.requestPublicKey]))
        guard case .send(let payload) = first else { return #expect(Bool(false)) }
        #expect(server.state == .awaitingEncryptedPassword)
        let key = try RSAPublicKey(pem: try AuthMoreData(decoding: payload.span.bytes).data)
        guard case .accept(let packets) = server.receive(try key.encrypt(Fixture.password, nonce: Fixture.nonce)) else {
            return #expect(Bool(false))
        }
        #expect(packets.count == 1)
    }

    @Test("a scramble of another length leads to the full path, where a client that has the key need not ask for it")
    func knownKey() throws {
        var server = greeted()
        #expect(server.receive(response(authResponse: [1, 2, 3])) == .send([AuthMoreData.header, 0x04]))
        let key = try RSAPublicKey(pem: Fixture.keyPair.publicKeyPEM)
        guard case .accept = server.receive(try key.encrypt(Fixture.password, nonce: Fixture.nonce)) else { return #expect(Bool(false)) }
    }

    @Test("without TLS a password in the clear is never accepted")
    func clearPassword() {
        var server = greeted(Fixture.serverConfiguration(asksForPassword: true))
        _ = server.receive(response())
        guard case .reject(_, let error) = server.receive(Array("secret".utf8) + [0]) else { return #expect(Bool(false)) }
        #expect(error.code == .accessDenied)
    }

    @Test("a password inside TLS must end with a zero byte")
    func unterminatedPassword() {
        var server = Fixture.server(Fixture.serverConfiguration(asksForPassword: true), isSecure: true)
        _ = server.greet()
        _ = server.receive(response())
        guard case .reject(_, let error) = server.receive(Array("secret".utf8)) else { return #expect(Bool(false)) }
        #expect(error.code == .badHandshake)
    }

    @Test("a request for TLS is a bad handshake where none is on offer, where a login follows in the same packet, and a second time")
    func badTLSRequests() {
        let request = HandshakeResponse.SSLRequest(
            capabilities: CapabilityFlags.supported.union(.ssl), maxPacketBytes: 1, collation: 45
        ).encoded()
        var server = greeted()
        guard case .reject(_, let first) = server.receive(request) else { return #expect(Bool(false)) }
        #expect(first.code == .badHandshake)

        let offering = Fixture.serverConfiguration(offersTLS: true)
        server = greeted(offering)
        let leaking = response(capabilities: [.protocol41, .secureConnection, .ssl])
        guard case .reject(_, let second) = server.receive(leaking) else { return #expect(Bool(false)) }
        #expect(second.code == .badHandshake)

        server = greeted(offering)
        #expect(server.receive(request) == .startTLS)
        server.tlsEstablished()
        guard case .reject(_, let third) = server.receive(request) else { return #expect(Bool(false)) }
        #expect(third.code == .badHandshake)
    }

    @Test("a payload before the greeting, before TLS stands, or after the end is a bad handshake")
    func outOfPlace() {
        var server = Fixture.server(Fixture.serverConfiguration(offersTLS: true))
        guard case .reject = server.receive(response()) else { return #expect(Bool(false)) }
        server = greeted()
        _ = server.receive(response())
        #expect(server.state == .done)
        guard case .reject = server.receive(response()) else { return #expect(Bool(false)) }
        #expect(server.state == .failed)
        guard case .reject = server.receive(response()) else { return #expect(Bool(false)) }
    }

    @Test("users are looked up once in a login, whatever its path")
    func oneLookup() {
        var server = greeted()
        var names: [String] = []
        func lookup(_ name: String) -> [PasswordVerifier] {
            names.append(name)
            return Fixture.users(name)
        }
        let scramble = AuthPlugin.cachingSHA2.scramble(Fixture.password, nonce: Fixture.nonce)
        _ = server.receive(response(plugin: "dialog").span.bytes, lookup: lookup)
        _ = server.receive(scramble.span.bytes, lookup: lookup)
        #expect(server.state == .done)
        #expect(names == ["repl"])
    }

    @Test("a user with two passwords can log in with both, by every plugin and on both paths, and the server knows which one it was")
    func twoPasswords() throws {
        let passwords = ["new", "old", "another"].map { SecretBytes($0.utf8) }
        let verifiers = passwords.prefix(2).map(PasswordVerifier.init)
        for (index, password) in passwords.enumerated() {
            var servers: [ServerHandshake] = []
            for plugin in AuthPlugin.allCases {
                var server = greeted(Fixture.serverConfiguration(requiredPlugin: plugin))
                let scramble = plugin.scramble(password, nonce: Fixture.nonce)
                _ = server.receive(response(plugin: plugin.rawValue, authResponse: scramble).span.bytes) { _ in verifiers }
                servers.append(server)
            }
            var asking = greeted(Fixture.serverConfiguration(asksForPassword: true))
            _ = asking.receive(response().span.bytes) { _ in verifiers }
            #expect(!asking.hasCheckedPassword)
            _ = asking.receive(try RSAPublicKey(pem: Fixture.keyPair.publicKeyPEM).encrypt(password, nonce: Fixture.nonce))
            for server in servers + [asking] {
                #expect(server.hasCheckedPassword && server.state == (index < 2 ? .done : .failed))
                #expect(server.usedOldPassword == (index == 1))
            }
        }
    }

    @Test("if client certificates are required, a client without one is refused before its password is checked", arguments: [true, false])
    func certificate(hasCertificate: Bool) {
        var server = greeted(Fixture.serverConfiguration(offersTLS: true, requiresTLS: true, requiresCertificate: true))
        let request = HandshakeResponse.SSLRequest(capabilities: CapabilityFlags.supported.union(.ssl), maxPacketBytes: 1, collation: 45)
        #expect(server.receive(request.encoded()) == .startTLS)
        server.tlsEstablished(hasCertificate: hasCertificate)
        switch server.receive(response()) {
        case .accept: #expect(hasCertificate)
        case .reject(_, let error):
            #expect(!hasCertificate && !server.hasCheckedPassword)
            #expect(error.message == "Access denied for user 'repl'@'10.0.0.9': this server requires a client certificate")
            #expect(error.code == .accessDenied && error.sqlState == "28K01")
        default: Issue.record("the login did not end")
        }
    }

    @Test func `a client knows of a missing certificate by the state`() {
        #expect(HandshakeFailure(ErrorPacket(code: .accessDenied, sqlState: "28K01", message: "another wording")).needsCertificate)
        #expect(!HandshakeFailure(ErrorPacket(.accessDenied, "Access denied for user 'repl'@'10.0.0.9'")).needsCertificate)
    }

    @Test("a truncated response is a bad handshake at every length")
    func truncated() {
        let payload = response()
        for count in 0..<payload.count {
            var server = greeted()
            guard case .reject(_, let error) = server.receive(Array(payload.prefix(count))) else {
                Issue.record("\(count) bytes were accepted")
                continue
            }
            #expect(error.code == .badHandshake)
        }
    }

    @Test("an endless user name is cut in the message")
    func longName() {
        var server = greeted()
        guard case .reject(let payload, _) = server.receive(response(user: String(repeating: "é", count: 5_000))) else {
            return #expect(Bool(false))
        }
        #expect(payload.count < 300)
    }
}
