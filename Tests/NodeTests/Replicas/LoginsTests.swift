import ArgumentParser
import Common
import Foundation
import MySQLClient
import MySQLWire
import NIOCore
import NIOEmbedded
import NIOPosix
import Synchronization
import Testing

@testable import NodeBase
@testable import NodeServing
@testable import kingbus_node

/// Which clients can log in to the MySQL port, and how long they wait after wrong passwords.
@Suite struct LoginsTests {
    private static let start = NIODeadline.uptimeNanoseconds(1_000_000_000_000)

    private func verifier(_ password: String) -> PasswordVerifier { PasswordVerifier(SecretBytes(password.utf8)) }

    private func address(_ text: String) throws -> SocketAddress { try SocketAddress(ipAddress: text, port: 4000) }

    /// The answer to a login with a password; empty if there is none yet.
    private func logIn(_ client: PortClient, with password: String) throws -> [UInt8] {
        let scramble = AuthPlugin.cachingSHA2.scramble(SecretBytes(password.utf8), nonce: client.nonce)
        return try #require(client.ask(client.response(.cachingSHA2, scramble))).last?.bytes ?? []
    }

    @Test func `an old password works until the clock reaches its end, and connections stay open`() throws {
        let clock = Mutex<UInt64>(100)
        let old = Account(password: verifier("new"), oldPassword: (verifier("old"), 200))
        let logins = Logins(accounts: [PortClient.user: old], allowsAnyone: false, clock: { clock.withLock { $0 } })
        let service = try PortClient.service(try LogFixture(), logins: logins)
        let clients = try (0..<2).map { _ in try PortClient(service) }
        for (client, password) in zip(clients, ["old", "new"]) { #expect(try logIn(client, with: password).first == OKPacket.header) }

        clock.withLock { $0 = 200 }
        let late = try PortClient(service)
        #expect(try logIn(late, with: "old").first == ErrorPacket.header)
        #expect(clients.allSatisfy(\.isOpen) && clients[0].ask(.ping)?.first?.bytes.first == OKPacket.header)
        logins.setAccounts(["other": old])
        #expect(clients[0].ask(.ping)?.first?.bytes.first == OKPacket.header)
        for client in clients { client.close() }
    }

    @Test func `without users, either everyone can log in or nobody`() {
        for allowsAnyone in [true, false] {
            let logins = Logins(accounts: [:], allowsAnyone: allowsAnyone)
            #expect(logins.verifiers(for: "any").count == (allowsAnyone ? 1 : 0))
            logins.setAccounts(["repl": Account(password: verifier("p"))])
            #expect(logins.verifiers(for: "any").isEmpty && logins.verifiers(for: "repl").count == 1)
        }
    }

    @Test func `after many wrong passwords, right and wrong ones have to wait alike, and nobody is locked out`() throws {
        let service = try PortClient.service(try LogFixture())
        for _ in 0..<FailedLogins.maxFast {
            #expect(try logIn(PortClient(service), with: "wrong").first == ErrorPacket.header)
        }
        for (password, header) in [("wrong", ErrorPacket.header), ("secret", OKPacket.header)] {
            let client = try PortClient(service)
            #expect(try logIn(client, with: password) == [])
            // A command that the client sends before the answer has to wait, too.
            client.send([1, 0, 0, 0, 0x0e])
            client.channel.embeddedEventLoop.advanceTime(by: FailedLogins.delay - .milliseconds(1))
            #expect(client.output() == [])
            client.channel.embeddedEventLoop.advanceTime(by: .milliseconds(1))
            let answer = try #require(payloads(of: client.output()))
            #expect(answer.contains { $0.bytes.first == header && $0.sequence >= 2 })
            #expect(client.isOpen == (password == "secret"))
            #expect(answer.count == (password == "secret" ? 3 : 1))
            client.close()
        }
    }

    @Test func `only logins as the same user from the same address are slow, until there was no wrong password for a minute`() throws {
        let logins = Logins(accounts: [:], allowsAnyone: false)
        func delay(_ user: String, _ text: String, isRight: Bool = true, after time: TimeAmount = .zero) throws -> TimeAmount {
            logins.delay(as: user, from: try address(text), isRight: isRight, at: Self.start + time)
        }
        for address in ["10.0.0.9", "2001:db8::1"] {
            for _ in 0..<FailedLogins.maxFast { #expect(try delay("repl", address, isRight: false) == .zero) }
            #expect(try delay("repl", address) == FailedLogins.delay)
            #expect(try delay("cdc", address) == .zero)
        }
        #expect(try delay("repl", "10.0.0.8") == .zero && delay("repl", "2001:db8:0:1::1") == .zero)
        // An address in the same IPv6 network, and the same IPv4 address as a port for both versions of IP reports it.
        #expect(try delay("repl", "2001:db8::2:3") == FailedLogins.delay && delay("repl", "::ffff:10.0.0.9") == FailedLogins.delay)
        #expect(try delay("repl", "10.0.0.9", after: FailedLogins.maxAge) == FailedLogins.delay)
        #expect(try delay("repl", "10.0.0.9", after: FailedLogins.maxAge + .seconds(1)) == .zero)
    }

    @Test func `wrong passwords under endless names do not use endless memory`() throws {
        var failed = FailedLogins()
        for number in 0..<3 * FailedLogins.maxCount {
            _ = failed.delay(as: "u\(number)", from: nil, isRight: false, at: Self.start + .milliseconds(Int64(number)))
        }
        #expect(failed.failures.count == FailedLogins.maxCount)
    }

    // MARK: - Client certificates

    /// A port that requires certificates of ``PeerCertificates/authority``, and a folder with the clients' files.
    private func withPort(_ body: (_ port: UInt16, _ folder: String, MySQLService) async throws -> Void) async throws {
        let folder = FileManager.default.temporaryDirectory.appending(path: "kingbus-logins-\(UInt32.random(in: .min ... .max))").path
        try FileManager.default.createDirectory(atPath: folder, withIntermediateDirectories: false)
        defer { try? FileManager.default.removeItem(atPath: folder) }
        for (name, text) in [
            ("ca", PeerCertificates.authority), ("own-cert", PeerCertificates.certificate), ("own-key", PeerCertificates.key),
            ("foreign-cert", PeerCertificates.foreignCertificate), ("foreign-key", PeerCertificates.foreignKey),
        ] {
            try text.write(toFile: "\(folder)/\(name)", atomically: false, encoding: .utf8)
        }
        let command = try #require(try KingbusNode.parseAsRoot(["--mysql-tls-ca", "\(folder)/ca"]) as? KingbusNode)
        let configuration = try NodeConfiguration(command)
        #expect(configuration.mysqlRequiresTLS)
        let service = try PortClient.service(try LogFixture(), tls: try configuration.mysqlContext(), requiresCertificate: true)
        let port = try await MySQLPort.open(
            on: HostPort(host: "127.0.0.1", port: 0), group: MultiThreadedEventLoopGroup.singleton, phase: Reloadable(.opening))
        port.serve(service)
        try await body(try #require(port.number), folder, service)
        await port.close()
    }

    @Test(.timeLimit(.minutes(5))) func `with an authority for clients, only clients with its certificate can log in`() async throws {
        try await withPort { port, folder, service in
            func logIn(_ options: String) async throws -> ClientError? {
                let url = try MySQLURL(parsing: "mysql://\(PortClient.user)@127.0.0.1:\(port)?ssl-mode=\(options)")
                return try await NIOThreadPool.singleton.runIfActive {
                    do throws(ClientError) {
                        _ = try MySQLClient.MySQLConnection(to: url, password: PortClient.password)
                        return nil
                    } catch { return error }
                }
            }
            func files(_ name: String) -> String { "required&ssl-cert=\(folder)/\(name)-cert&ssl-key=\(folder)/\(name)-key" }
            #expect(try await logIn(files("own")) == nil)
            #expect(try await logIn("required")?.needsCertificate == true)
            #expect(try await logIn("disabled")?.description.contains("insecure transport") == true)
            #expect(try await logIn(files("foreign")) != nil)
            while !service.refusals.all().contains(where: { $0.reason.contains("--mysql-tls-ca") }) {
                try await Task.sleep(for: .milliseconds(10))
            }
        }
    }

    @Test func `a file without certificates is named`() throws {
        let command = try #require(try KingbusNode.parseAsRoot(["--mysql-tls-ca", "/dev/null"]) as? KingbusNode)
        let error = #expect(throws: NodeError.self) { try NodeConfiguration(command).mysqlContext() }
        #expect(error?.description.hasPrefix("--mysql-tls-ca /dev/null ") == true)
    }
}
