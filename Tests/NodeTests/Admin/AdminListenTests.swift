import Common
import Hummingbird
import HummingbirdTesting
import Logging
import NIOCore
import NIOPosix
import NIOSSL
import Testing

@testable import NodeAdmin
@testable import NodeBase

@Suite struct AdminListenTests {
    @Test func `a request with a foreign host name is refused, but a probe is not`() async throws {
        // Use an address: a name may also mean ::1.
        try await AdminFixture().server().whileRunning { bound in
            let port = Int(bound.port)
            let raw = TestClient(host: bound.host, port: port, configuration: .init())
            raw.connect()
            for (host, path, status) in [
                ("evil.example:\(port)", "/v1/status", 403), ("127.0.0.1:\(port)", "/v1/status", 200), ("evil.example", "/healthz", 200),
            ] {
                let response = try await raw.execute(.init(path, method: .get, authority: host))
                #expect(response.status.code == status, "\(host) \(path)")
                if status == 403 { #expect(response.body.map { String(buffer: $0).contains("foreign_host") } == true) }
            }
            try await raw.shutdown()
        }
    }

    @Test(arguments: ["HTTP/1.0\r\n", "HTTP/1.1\r\nHost: localhost\r\nConnection: Close\r\n"])
    func `a request that does not keep its connection is answered, and the connection ends`(rest: String) async throws {
        try await AdminFixture().server().whileRunning { bound in
            let answer = try await NIOThreadPool.singleton.runIfActive {
                let connection = try BlockingConnection(port: bound.port)
                connection.send(Array("GET /healthz \(rest)\r\n".utf8))
                return connection.receive()
            }
            #expect(answer.map { String(decoding: $0, as: UTF8.self).hasSuffix("ok\n") } == true)
        }
    }

    @Test func `a client that waits before it sends its body is asked to continue`() async throws {
        try await AdminFixture().server().whileRunning { bound in
            let answers = try await NIOThreadPool.singleton.runIfActive {
                let connection = try BlockingConnection(port: bound.port)
                let headers = "Host: localhost\r\nContent-Type: application/json\r\nContent-Length: 2\r\nExpect: 100-continue\r\n"
                connection.send(Array("POST /v1/users HTTP/1.1\r\n\(headers)\r\n".utf8))
                let interim = connection.receive { $0.suffix(4).elementsEqual("\r\n\r\n".utf8) }
                connection.send(Array("{}".utf8))
                return [interim, connection.receive { $0.count >= 12 }].map { String(decoding: $0?.prefix(12) ?? [], as: UTF8.self) }
            }
            #expect(answers == ["HTTP/1.1 100", "HTTP/1.1 400"])
        }
    }

    private func tls(_ certificate: String, _ key: String) throws -> TLSConfiguration {
        TLSConfiguration.makeServerConfiguration(
            certificateChain: try NIOSSLCertificate.fromPEMBytes(Array(certificate.utf8)).map { .certificate($0) },
            privateKey: .privateKey(try NIOSSLPrivateKey(bytes: Array(key.utf8), format: .pem)))
    }

    @Test func `with a certificate, the server uses TLS`() async throws {
        let certificates = try NIOSSLCertificate.fromPEMBytes(Array(AdminCertificate.certificate.utf8))
        // This one is replaced while the server runs.
        let first = try tls(PeerCertificates.certificate, PeerCertificates.key)
        let server = AdminServer(
            listen: HostPort(host: "127.0.0.1", port: 0), tls: first, routes: AdminFixture().routes, logger: AdminFixture.logger)
        try await server.whileRunning { bound in
            server.certificate.set(try tls(AdminCertificate.certificate, AdminCertificate.key))
            var trust = TLSConfiguration.makeClientConfiguration()
            trust.trustRoots = .certificates(certificates)
            let client = TestClient(
                host: bound.host, port: Int(bound.port), configuration: .init(tlsConfiguration: trust, serverName: "localhost"))
            client.connect()
            let response = try await client.execute(.init("/healthz", method: .get, authority: "localhost"))
            #expect(response.body.map { String(buffer: $0) } == "ok\n")
            try await client.shutdown()
        }
    }

    @Test func `the error for a certificate with another's key names the options`() async throws {
        var tls = TLSConfiguration.makeServerConfiguration(
            certificateChain: [], privateKey: .privateKey(try NIOSSLPrivateKey(bytes: Array(AdminCertificate.key.utf8), format: .pem)))
        tls.certificateChain = try NIOSSLCertificate.fromPEMBytes(Array(AdminCertificate.foreignCertificate.utf8)).map { .certificate($0) }
        let server = AdminServer(
            listen: HostPort(host: "127.0.0.1", port: 0), tls: tls, routes: AdminFixture().routes, logger: AdminFixture.logger)
        let error = await #expect(throws: NodeError.self) { try await server.run() }
        #expect(error?.description.hasPrefix("the admin API cannot listen on 127.0.0.1:0: TLS: ") == true)
        #expect(error?.description.hasSuffix("; check --admin-tls-cert and --admin-tls-key") == true)
    }

    @Test func `the error for an address that is in use names the option that changes it`() async throws {
        try await AdminFixture().server().whileRunning { bound in
            #expect(bound.port != 0)
            let error = await #expect(throws: NodeError.self) { try await AdminFixture().server(listen: bound).run() }
            #expect(
                error?.description
                    == "the admin API cannot listen on \(bound): the address is already in use; "
                    + "stop the program that uses it, or choose another address with --admin-listen")
        }
    }

    @Test func `the errors for an address of another machine and for an unknown name differ`() async throws {
        let elsewhere = HostPort(host: "192.0.2.1", port: 0)
        let foreign = await #expect(throws: NodeError.self) { try await AdminFixture().server(listen: elsewhere).run() }
        #expect(foreign?.description.contains("192.0.2.1:0: the address does not belong to this host") == true)
        let nowhere = HostPort(host: "no-such-host.invalid", port: 0)
        let unknown = await #expect(throws: NodeError.self) { try await AdminFixture().server(listen: nowhere).run() }
        #expect(unknown?.description.contains("no-such-host.invalid:0: the host name cannot be resolved") == true)
    }
}
