import ClusterAPI
import Common
import Hummingbird
import NIOCore
import Synchronization
import TestSupport
import Testing

@testable import NodeAdmin
@testable import NodeBase

@Suite struct AdminForwardingTests {
    private static let changes: [(HTTPRequest.Method, String, String)] = [
        (.put, "/v1/upstream", #"{"urls":["mysql://r@a"]}"#), (.post, "/v1/upstream/start", "{}"), (.post, "/v1/upstream/stop", "{}"),
        (.post, "/v1/members", #"{"name":"n4","peer":"kb4:7707"}"#), (.delete, "/v1/members/n%204", "{}"),
        (.post, "/v1/members/n4/promote", "{}"), (.post, "/v1/purge", #"{"keep_bytes":1}"#), (.put, "/v1/retention", #"{"retain_age":1}"#),
        (.post, "/v1/consumers", #"{"name":"cdc"}"#), (.delete, "/v1/consumers/cdc", "{}"),
        (.post, "/v1/users", #"{"name":"cdc","password":"p"}"#), (.put, "/v1/users", #"{"name":"cdc","password":"p","keep_old":"1d"}"#),
        (.delete, "/v1/users/cdc", "{}"),
        (.put, "/v1/archive", #"{"url":"file:///a"}"#), (.delete, "/v1/archive", "{}"), (.post, "/v1/archive/resume", "{}"),
        (.post, "/v1/archive/purge", #"{"keep_bytes":1}"#), (.post, "/v1/archive/verify", "{}"),
        (.post, "/v1/archive/accept", #"{"first_index":7}"#),
        (.put, "/v1/drill", #"{"passed":false,"backup":"b","reason":"r"}"#), (.delete, "/v1/drill", "{}"),
        (.delete, "/v1/drill/shop", "{}"), (.put, "/v1/holds", #"{"name":"r","gtid_set":""}"#), (.delete, "/v1/holds/r", "{}"),
    ]

    @Test(.enabled(if: runsAllTests))
    func `every change goes to the leader, and the client gets the leader's answer`() async throws {
        for (method, path, body) in Self.changes {
            let leader = AdminFixture()
            let follower = AdminFixture()
            let changes = Mutex<[ForwardedChange]>([])
            follower.follow { change in
                changes.withLock { $0.append(change) }
                return AdminAnswer(status: .conflict, contentType: AdminAnswer.jsonType, body: ByteBuffer(string: "as it is"))
            }
            let reply = try await follower.change(method, path, body)
            #expect(reply.status == 409)
            #expect(reply.text == "as it is")
            #expect(reply.headers[.cacheControl] == "no-store")
            #expect(follower.changed.isEmpty)
            // The leader carries it out like a change from a client.
            let change = try #require(changes.withLock { $0.first })
            let answer = await AdminRouter.perform(try ForwardedChange(decoding: change.encoded()), by: leader.routes)
            let direct = AdminFixture()
            let directReply = try await direct.change(method, path, body)
            #expect(answer.status == .ok, "\(path)")
            #expect(String(buffer: answer.body) == directReply.text)
            #expect(leader.changed == direct.changed && leader.changed.count == 1)
        }
    }

    @Test func `the leader learns where a change comes from, if the other node says so`() async throws {
        let follower = AdminFixture()
        let changes = Mutex<[ForwardedChange]>([])
        follower.follow { change in
            changes.withLock { $0.append(change) }
            return .text("ok")
        }
        let headers: HTTPFields = [
            .authorization: "Bearer full-secret", .from: "ann\u{1b}@pc7" + String(repeating: "x", count: 200),
        ]
        _ = try await follower.ask(
            .delete, "/v1/users/cdc", headers: headers, tokens: AdminTokens(full: AdminFixture.fullToken, read: AdminFixture.readToken))
        var change = try #require(changes.withLock { $0.first })
        change.origin?.node = "n2"
        let leader = AdminFixture()
        _ = await AdminRouter.perform(try ForwardedChange(decoding: change.encoded()), by: leader.routes)
        let origin = try #require(leader.origins.first)
        #expect((origin.request, origin.token, origin.node) == ("DELETE /v1/users/cdc", .full, "n2"))
        #expect(origin.user?.hasPrefix("ann") == true && origin.user?.contains("\u{1b}") == false)
        #expect(origin.user?.utf8.count ?? .max <= 96)
        // Without an origin, the leader records only the request.
        change.origin = nil
        #expect(String(decoding: change.encoded(), as: UTF8.self) == "change DELETE /v1/users/cdc\n")
        _ = await AdminRouter.perform(try ForwardedChange(decoding: change.encoded()), by: leader.routes)
        #expect(leader.origins.last == ChangeOrigin(request: "DELETE /v1/users/cdc"))
    }

    @Test func `a change from another node is not passed on again`() async throws {
        let fixture = AdminFixture()
        fixture.follow { _ throws(AdminError) in throw .internalError }
        let change = ForwardedChange(method: .post, path: "/v1/upstream/stop", body: ByteBuffer())
        #expect(await AdminRouter.perform(change, by: fixture.routes).status == .ok)
        #expect(fixture.changed == ["stop"])
    }

    @Test func `every node answers requests that change nothing`() async throws {
        let fixture = AdminFixture()
        fixture.follow { _ throws(AdminError) in throw .internalError }
        let paths = [
            "/v1/status", "/v1/members", "/v1/upstream", "/v1/segments", "/v1/entries/42", "/v1/retention", "/v1/consumers", "/metrics",
            "/healthz", "/readyz",
        ]
        for path in paths {
            #expect(try await fixture.ask(.get, path).status == 200, "\(path)")
        }
    }

    @Test func `without a leader, the node that received a change refuses it`() async throws {
        let fixture = AdminFixture()
        fixture.follow { _ throws(AdminError) in
            throw AdminError(.serviceUnavailable, code: .noLeader, message: "there is no leader")
        }
        #expect(try await fixture.change(.post, "/v1/upstream/stop").failure == "503 no_leader: there is no leader")
    }

    @Test func `a change without the right token does not reach the leader`() async throws {
        let fixture = AdminFixture()
        let asked = Mutex(0)
        fixture.follow { _ in
            asked.withLock { $0 += 1 }
            return nil
        }
        let tokens = AdminTokens(full: AdminFixture.fullToken, read: AdminFixture.readToken)
        for authorization in ["", "Bearer wrong", "Bearer read-secret"] {
            let reply = try await fixture.ask(
                .post, "/v1/upstream/stop", headers: [.authorization: authorization, .contentType: "application/json"], tokens: tokens)
            #expect(reply.status == 401 || reply.status == 403)
        }
        #expect(asked.withLock { $0 } == 0)
    }

    @Test func `the leader refuses unknown paths, and requests that are not changes`() async throws {
        let backend = AdminFixture()
        for (method, path) in [(HTTPRequest.Method.post, "/nowhere"), (.get, "/v1/status"), (.put, "/v1/members"), (.delete, "/")] {
            let answer = await AdminRouter.perform(ForwardedChange(method: method, path: path, body: ByteBuffer()), by: backend.routes)
            #expect(answer.status == .notFound)
        }
        let large = ByteBuffer(repeating: 0x20, count: AdminLimits.maxBodyBytes + 1)
        let answer = await AdminRouter.perform(ForwardedChange(method: .put, path: "/v1/upstream", body: large), by: backend.routes)
        #expect(answer.status == .contentTooLarge)
    }

    @Test(arguments: [
        "", "\n", "change\n", "change PUT\n", "change PUT /x", "change PUT x\n", "change P U /x\n", "CHANGE PUT /x\n",
        "change P\u{7f}T /x\n",
        "change PUT /" + String(repeating: "x", count: 9000) + "\n",
    ])
    func `other bytes are not accepted as a change`(_ text: String) {
        #expect(throws: CodecError.self) { try ForwardedChange(decoding: Array(text.utf8)) }
    }

    @Test(arguments: ["", "200", "\n", "99\n{}", "600\n{}", "abc\n{}", "-200\n{}", "20000000000000000000\n{}"])
    func `other bytes are not accepted as an answer`(_ text: String) {
        #expect(throws: CodecError.self) { try ForwardedAnswer.decode(Array(text.utf8)) }
    }

    @Test func `an answer may contain any bytes`() throws {
        let body = ByteBuffer(bytes: [UInt8](0...255))
        let answer = AdminAnswer(status: .serviceUnavailable, contentType: AdminAnswer.jsonType, body: body)
        #expect(try ForwardedAnswer.decode(ForwardedAnswer.encode(answer)) == answer)
    }
}
