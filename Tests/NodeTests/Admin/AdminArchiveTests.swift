import ClusterAPI
import Hummingbird
import NodeArchive
import Testing

@testable import NodeAdmin
@testable import NodeOperations

@Suite struct AdminArchiveTests {
    @Test func `each change of the archive reaches the node with its parameters`() async throws {
        let fixture = AdminFixture()
        let requests: [(HTTPRequest.Method, String, String)] = [
            (.put, "/v1/archive", #"{"url":"file:///a","interval":"1m","retain_age":null,"when_full":"purge"}"#),
            (.post, "/v1/archive/resume", "{}"), (.post, "/v1/archive/resume", #"{"force":true}"#), (.delete, "/v1/archive", "{}"),
            (.post, "/v1/archive/verify", "{}"), (.post, "/v1/archive/accept", #"{"first_index":7}"#),
        ]
        for (method, path, body) in requests {
            #expect(try await fixture.change(method, path, body).decoded(as: ArchiveAnswer.self) == AdminSamples.archive, "\(path)")
        }
        let plan = try await fixture.change(.post, "/v1/archive/purge", #"{"keep_age":"2d","dry_run":true}"#)
        #expect(try plan.decoded(as: PurgeAnswer.self) == AdminSamples.purge)
        #expect(
            fixture.changed == [
                "archive file:///a each 60 s, no age limit, purge", "resume archive", "resume archive by force", "archive off",
                "verify archive", "accept hole 7", "plan purge of archive to age(172800)",
            ])
    }

    @Test func `a misspelt key is refused, and the answer does not repeat the secrets`() async throws {
        let reply = try await AdminFixture().change(.put, "/v1/archive", #"{"secret_key":"hidden-1","keys":["hidden-2"]}"#)
        #expect(reply.failure?.hasPrefix("400 bad_request: the body has the unknown key \"secret_key\"") == true)
        #expect(!reply.text.contains("hidden"))
    }

    @Test(arguments: [
        (#"{"url":"s3://id:hidden@logs/shop"}"#, "must not contain credentials"), (#"{"secret_access_key":"hidden"}"#, "require both"),
        (#"{"access_key_id":"id","secret_access_key":"hidden\n"}"#, "printable"),
        (#"{"keys":["hidden"]}"#, "line 1 is not an age-keygen key"),
        (#"{"keys":[]}"#, "no key"), (#"{"when_full":"hidden"}"#, "must be"),
    ])
    func `a wrong value is refused with its cause, and is not repeated`(body: String, cause: String) throws {
        let change = try JSON.decode(ArchiveChange.self, from: Array(body.utf8))
        let error = try #require(throws: AdminError.self) { try ArchiveOrder(change) }
        #expect(error.code == "bad_request" && error.message.contains(cause) && !error.message.contains("hidden"), "\(error)")
    }

    @Test func `null removes a limit, and what is left out stays`() throws {
        let body = #"{"retain_age":null,"interval":18446744073709551615}"#
        let order = try ArchiveOrder(try JSON.decode(ArchiveChange.self, from: Array(body.utf8)))
        #expect(order.retainAge == .some(nil) && order.retainBytes == .none)
        #expect(order.intervalMilliseconds.map(ArchiveOrder.intervalMilliseconds.contains) == false)
    }

    @Test func `a purge of the archive has one goal`() async throws {
        let failure = try await AdminFixture().change(.post, "/v1/archive/purge", #"{"keep_age":1,"keep_bytes":1}"#).failure
        #expect(failure?.hasPrefix("400 bad_request: the body must have one of") == true)
    }
}
