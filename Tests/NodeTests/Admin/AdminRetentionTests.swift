import ClusterAPI
import Hummingbird
import Testing

@Suite struct AdminRetentionTests {
    private static let set = "3e11fa47-71ca-11e1-9e33-c80aa9429562:1-5"

    @Test func `a purge has one goal, and its amounts may be numbers or texts`() async throws {
        let fixture = AdminFixture()
        for body in [
            #"{"to_gtid_set":"\#(Self.set)","dry_run":true}"#, #"{"keep_bytes":4096}"#, #"{"keep_bytes":"1KiB","dry_run":false}"#,
            #"{"keep_age":90}"#, #"{"keep_age":"2h","keep_bytes":null}"#,
        ] {
            let reply = try await fixture.change(.post, "/v1/purge", body)
            #expect(try reply.decoded(as: PurgeAnswer.self) == AdminSamples.purge, "\(body)")
        }
        #expect(
            fixture.changed == [
                "plan purge to \(Self.set)", "purge to 4096 bytes", "purge to 1024 bytes", "purge to 90 s", "purge to 7200 s",
            ])
    }

    @Test(arguments: [
        ("{}", #"the body must have one of "to_gtid_set", "keep_bytes" and "keep_age""#),
        (#"{"dry_run":true}"#, #"the body must have one of "to_gtid_set", "keep_bytes" and "keep_age""#),
        (#"{"keep_bytes":1,"keep_age":1}"#, #"the body must have one of "to_gtid_set", "keep_bytes" and "keep_age""#),
        (#"{"keep_bytes":-1}"#, #""keep_bytes" must be a non-negative integer"#),
        (#"{"keep_bytes":"many"}"#, #""keep_bytes" must be a non-negative integer"#),
        (#"{"keep_age":1.5}"#, #""keep_age" must be a non-negative integer"#),
        (#"{"keep_size":1}"#, #"the body has the unknown key "keep_size""#),
        (#"{"keep_bytes":1,"dry_run":1}"#, #""dry_run" must be true or false"#),
    ])
    func `a purge request with a mistake is refused`(_ body: String, _ problem: String) async throws {
        let fixture = AdminFixture()
        #expect(try await fixture.change(.post, "/v1/purge", body).failure == "400 bad_request: \(problem)")
        #expect(fixture.changed.isEmpty)
    }

    @Test func `the error for a wrong GTID set names the key`() async throws {
        let failure = try await AdminFixture().change(.post, "/v1/purge", #"{"to_gtid_set":"x:1"}"#).failure
        #expect(failure?.hasPrefix(#"400 bad_request: "to_gtid_set" is not a GTID set: "#) == true, "\(failure ?? "")")
    }

    @Test func `a limit that is not given stays, and null removes it`() async throws {
        let fixture = AdminFixture()
        #expect(try await fixture.ask(.get, "/v1/retention").text == "{\"retain_age\":null,\"retain_bytes\":4096,\"segment_size\":null}\n")
        for body in [#"{"retain_bytes":"1GiB"}"#, #"{"retain_age":"7d","retain_bytes":null}"#, #"{"segment_size":"2MiB"}"#] {
            #expect(try await fixture.change(.put, "/v1/retention", body).decoded(as: RetentionAnswer.self) == AdminSamples.retention)
        }
        #expect(
            fixture.changed == [
                "retain 1073741824 bytes, kept s", "retain none bytes, 604800 s", "retain kept bytes, kept s, 2097152 in a file",
            ])
    }

    @Test func `users are added and removed, and their passwords changed`() async throws {
        let fixture = AdminFixture()
        #expect(
            try await fixture.ask(.get, "/v1/users").text == """
                {"refuses_readers":false,\
                "server_user":{"definitions":false,"name":"repl","old_password_until":"2026-01-31T10:20:30Z","replicas":2},\
                "users":[{"definitions":false,"name":"repl","old_password_until":"2026-01-31T10:20:30Z","replicas":2},\
                {"definitions":true,"name":"cdc","old_password_until":null,"replicas":0}],"warning":"w"}

                """)
        for (method, body) in [
            (.post, #"{"name":"cdc","password":"p"}"#), (.put, #"{"name":"cdc","password":"q"}"#),
            (.put, #"{"name":"cdc","password":"r","keep_old":"1d"}"#), (.delete, #"{"name":"c/d"}"#),
        ] as [(HTTPRequest.Method, String)] {
            let answer = try await fixture.change(method, "/v1/users", body)
            #expect(try answer.decoded(as: UsersAnswer.self) == AdminSamples.users)
        }
        // Without a body, it needs no type.
        #expect(try await fixture.ask(.delete, "/v1/users/c%2Fd").status == 200)
        #expect(try await fixture.change(.put, "/v1/users/c%2Fd/definitions", #"{"enabled":true}"#).status == 200)
        #expect(try await fixture.change(.put, "/v1/users/cdc/definitions", "{}").status == 400)
        #expect(
            fixture.changed == [
                "add the user cdc with p", "set cdc to q", "set cdc to r, keep the old one for 86400 s", "remove the user c/d",
                "remove the user c/d", "set the definitions of c/d to true",
            ])
        let failure = try await fixture.change(.put, "/v1/users", #"{"name":"cdc","password":5}"#).failure
        #expect(failure == #"400 bad_request: "password" must be a string"#)
    }

    @Test func `consumers are added, and removed by body or path`() async throws {
        let fixture = AdminFixture()
        #expect(try await fixture.ask(.get, "/v1/consumers").decoded(as: ConsumersAnswer.self) == AdminSamples.consumers)
        for body in [#"{"name":"cdc"}"#, #"{"name":"cdc","hold_bytes":77,"expand_compressed":true}"#] {
            #expect(try await fixture.change(.post, "/v1/consumers", body).decoded(as: ConsumersAnswer.self) == AdminSamples.consumers)
        }
        #expect(try await fixture.change(.delete, "/v1/consumers", #"{"name":"c/d"}"#).status == 200)
        #expect(try await fixture.change(.delete, "/v1/consumers/c%2Fd").status == 200)
        #expect(fixture.changed == ["hold for cdc", "hold 77 for cdc, expanded", "hold no more for c/d", "hold no more for c/d"])
        #expect(try await fixture.change(.delete, "/v1/consumers").failure == "400 bad_request: the body is empty")
    }
}
