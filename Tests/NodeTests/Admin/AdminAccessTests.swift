import Common
import Hummingbird
import HummingbirdTesting
import Logging
import Synchronization
import TestSupport
import Testing

@testable import NodeAdmin
@testable import NodeBase

@Suite struct AdminAccessTests {
    private let both = AdminTokens(full: AdminFixture.fullToken, read: AdminFixture.readToken)

    @Test(
        .enabled(if: runsAllTests),
        arguments: [
            "", "Bearer", "Bearer ", "full-secret", "Basic full-secret", "Bearer full-secre", "Bearer full-secrets",
            "Bearer full-secretfull-secret",
            "Bearer Full-Secret", "Bearer full-secret x",
        ])
    func `only the probes are answered without the right token`(_ authorization: String) async throws {
        let fixture = AdminFixture()
        for path in ["/v1/status", "/metrics", "/v1/openapi.json", "/nowhere"] {
            let reply = try await fixture.ask(.get, path, headers: [.authorization: authorization], tokens: both)
            #expect(reply.status == 401, "\(path)")
            #expect(reply.failure?.hasPrefix("401 unauthorized: ") == true)
            #expect(reply.headers[.wwwAuthenticate] == "Bearer realm=\"kingbus\"")
        }
        #expect(try await fixture.ask(.get, "/healthz", headers: [.authorization: authorization], tokens: both).status == 200)
        #expect(try await fixture.ask(.get, "/readyz", tokens: both).status == 200)
    }

    @Test func `the full token allows everything, and the read token no changes`() async throws {
        let fixture = AdminFixture()
        for token in ["Bearer full-secret", "bearer  read-secret"] {
            #expect(try await fixture.ask(.get, "/v1/status", headers: [.authorization: token], tokens: both).status == 200)
            #expect(try await fixture.ask(.head, "/v1/status", headers: [.authorization: token], tokens: both).status == 200)
        }
        let read = try await fixture.ask(
            .post, "/v1/upstream/stop", headers: [.authorization: "Bearer read-secret", .contentType: "application/json"], tokens: both)
        #expect(read.failure == "403 read_only_token: this token is read-only")
        #expect(fixture.changed.isEmpty)
        let full = try await fixture.ask(
            .post, "/v1/upstream/stop", headers: [.authorization: "Bearer full-secret", .contentType: "application/json"], tokens: both)
        #expect(full.status == 200)
        #expect(fixture.changed == ["stop"])
    }

    @Test func `a change with a wrong token or the read token is logged, without the token`() async throws {
        let lines = Mutex<[String]>([])
        let logger = Logger(label: "test") { _ in LineKeeper(showsDetails: true) { line in lines.withLock { $0.append(line) } } }
        let server = AdminServer(listen: HostPort(host: "127.0.0.1", port: 0), tokens: both, routes: AdminFixture().routes, logger: logger)
        try await server.application().test(.router) { client in
            for token in ["wrong-secret", "read-secret"] {
                let headers: HTTPFields = [.authorization: "Bearer \(token)", .from: "ann"]
                _ = try await client.execute(uri: "/v1/upstream/stop", method: .post, headers: headers)
                _ = try await client.execute(uri: "/v1/status", method: .get, headers: headers)
            }
        }
        let details = #" by=unknown request="POST /v1/upstream/stop" user=ann"#
        #expect(
            lines.withLock { $0 }.filter { $0.hasPrefix("change") } == [
                "change refused: the token is not valid for this node" + details, "change refused: this token is read-only" + details,
            ])
    }

    @Test func `refused changes cannot flood the log, and those that were left out are counted`() {
        let lines = Mutex<[String]>([])
        let logger = Logger(label: "test") { _ in LineKeeper(showsDetails: true) { line in lines.withLock { $0.append(line) } } }
        let (refused, origin, start) = (RefusedChanges(logger: logger), ChangeOrigin(request: "PUT /"), ContinuousClock.now)
        for _ in 0..<100 { refused.note(origin, reason: "no", at: start) }
        refused.note(origin, reason: "no", at: start + .seconds(60))
        let logged = lines.withLock { $0 }
        #expect(logged.count == RefusedChanges.maxLinesPerMinute + 1 && logged.last?.contains(" not_logged=90 ") == true)
    }

    @Test func `if there is only a read token, no change is allowed`() async throws {
        let tokens = AdminTokens(read: AdminFixture.readToken)
        let fixture = AdminFixture()
        #expect(try await fixture.ask(.post, "/v1/upstream/stop", tokens: tokens).status == 401)
        let reply = try await fixture.ask(.post, "/v1/upstream/stop", headers: [.authorization: "Bearer read-secret"], tokens: tokens)
        #expect(reply.status == 403)
    }

    @Test func `a token that no header can contain is refused`() {
        for text in ["", " ", "a b", "a\n", "ä"] {
            #expect(AdminToken(text.utf8) == nil, "\(text)")
        }
    }

    @Test(arguments: [
        ("localhost", true), ("LocalHost:8707", true), ("127.0.0.1:8707", true), ("127.255.0.9", true), ("[::1]:8707", true),
        ("127.0.0.1.example.com", false), ("127.example.com:8707", false), ("localhost.example.com", false), ("example.com", false),
        ("10.0.0.1:8707", false), ("127.0.0.256", false), ("127.0.0", false), ("", false), ("localhost:x", false), ("::1", false),
    ])
    func `only a loopback name or address is accepted as the host`(_ host: String, _ expected: Bool) {
        #expect(AccessMiddleware.isLoopback(host: host) == expected)
    }

    @Test func `the host name is checked only on loopback and without a token`() {
        let loopback = HostPort(host: "127.0.0.1", port: 8707)
        #expect(AccessMiddleware(tokens: Reloadable(AdminTokens()), listen: loopback, logger: AdminFixture.logger).needsLoopbackHost)
        #expect(!AccessMiddleware(tokens: Reloadable(both), listen: loopback, logger: AdminFixture.logger).needsLoopbackHost)
        #expect(
            !AccessMiddleware(
                tokens: Reloadable(AdminTokens()), listen: HostPort(host: "10.0.0.1", port: 8707), logger: AdminFixture.logger
            ).needsLoopbackHost)
    }
}
