import ClusterAPI
import Foundation
import Hummingbird
import Testing

@testable import NodeAdmin

/// The HTTP API of the registered MySQL servers.
@Suite struct ServerRoutesTests {
    @Test func `servers are added, removed, and let back`() async throws {
        let fixture = AdminFixture()
        let url = #""url":"mysql://k@db2""#
        #expect(try await fixture.change(.post, "/v1/servers", #"{"name":"db2",\#(url),"password":"p","priority":0}"#).status == 200)
        #expect(try await fixture.change(.post, "/v1/servers", #"{"name":"db2",\#(url)}"#).status == 200)
        #expect(try await fixture.change(.delete, "/v1/servers/db2").status == 200)
        #expect(try await fixture.change(.delete, "/v1/servers", #"{"name":"db3"}"#).status == 200)
        #expect(try await fixture.change(.delete, "/v1/servers/db1").failure == "409 is_primary: 'db1' is the primary")
        #expect(try await fixture.ask(.post, "/v1/servers/db1/rejoin").status == 200)
        #expect(try await fixture.change(.post, "/v1/servers/db2/rejoin", #"{"row_findings":["a"]}"#).status == 200)
        let trim = try await fixture.change(.post, "/v1/servers/db1/trim", #"{"gtid_set":"a:5","earlier_gtid_set":"a:1-4"}"#)
        #expect(trim.text == "{\"answered_at\":null,\"gtid_set\":\"a:5\"}\n")
        #expect(
            fixture.changed == [
                "add db2 at mysql://k@db2 with p, 0", "add db2 at mysql://k@db2 with the old password, 100", "remove db2", "remove db3",
                "rejoin db1", "rejoin db2 with a", "trim db1 to a:5 after a:1-4",
            ])
    }

    @Test func `errant transactions are covered, and a server is adopted`() async throws {
        let fixture = AdminFixture()
        #expect(try await fixture.ask(.post, "/v1/servers/db2/errant").status == 200)
        #expect(try await fixture.change(.post, "/v1/servers/db2/errant", #"{"gtid_set":"u2:1","force":true}"#).status == 200)
        #expect(try await fixture.ask(.post, "/v1/servers/db2/adopt").status == 202)
        #expect(fixture.changed == ["cover all of db2", "cover u2:1 of db2 by force", "adopt db2"])
    }

    @Test func `a request for another primary is accepted before it is done, and needs no body`() async throws {
        let fixture = AdminFixture()
        let reply = try await fixture.change(.post, "/v1/failover", #"{"to":"db2","force":true,"epoch":7}"#)
        #expect(reply.status == 202 && reply.text == "{\"epoch\":7}\n")
        #expect(try await fixture.ask(.post, "/v1/failover").status == 202)
        #expect(try await fixture.change(.put, "/v1/failover", #"{"automatic":true}"#).status == 200)
        #expect(fixture.changed == ["fail over to db2 by force", "fail over to any", "automatic: true"])
    }

    @Test func `the primary is asked for with the epoch after which it is news`() async throws {
        let fixture = AdminFixture()
        #expect(
            try await fixture.ask(.get, "/v1/primary").text == """
                {"address":"db1:3306","cluster":"c1","epoch":4,"server":"db1","step":"open"}

                """)
        #expect(try await fixture.ask(.get, "/v1/primary?after=8").decoded(as: PrimaryAnswer.self).epoch == 9)
    }

    @Test func `a proxy's query reaches the node as it was sent`() async throws {
        let sender = RoutingQuery.Sender(name: "app&1:6446", run: 7, sequence: 8, isStopping: true)
        let path = API.routing(RoutingQuery(after: "t", epoch: 4, index: 90, sender: sender)).path
        let answer = try await AdminFixture().ask(.get, path).decoded(as: RoutingAnswer.self)
        #expect(answer.tag == "t 4 app&1:6446 7 8 stopping" && answer.index == 90)
    }

    @Test(arguments: [
        ("/v1/routing?epoch=-1", #""epoch" must be an integer >= 0"#), ("/v1/routing?proxy=a", #""proxy" requires "run" and "sequence""#),
        ("/v1/routing?proxy=a%1Bb&run=1&sequence=1", #""proxy" must be a name of at most 128 visible ASCII characters"#),
        ("/v1/primary?after=-1", #""after" must be an epoch (a non-negative integer)"#),
        ("/v1/primary?after=", #""after" must be an epoch (a non-negative integer)"#),
        ("/v1/primary?since=3", #"the query parameter "since" is unknown"#),
        ("/v1/servers/db2/replica?maxlag=5", #"the query parameter "maxlag" is unknown"#),
        ("/v1/servers/db2/replica?max_lag=x", #""max_lag" must be seconds, or a duration like 1m"#),
    ])
    func `a wrong query parameter is refused`(path: String, problem: String) async throws {
        #expect(try await AdminFixture().ask(.get, path).failure == "400 bad_request: \(problem)")
    }

    @Test func `paths without query parameters ignore them`() async throws {
        #expect(try await AdminFixture().ask(.get, "/v1/status?x=1").status == 200)
    }

    @Test func `load balancers need no token, and get a short text`() async throws {
        let fixture = AdminFixture()
        let tokens = AdminTokens(full: AdminFixture.fullToken)
        for (path, status, text) in [
            ("db1/primary", 200, "ok\n"), ("db2/primary", 503, "it is not the primary\n"), ("db2/replica", 200, "ok\n"),
            ("db2/replica?max_lag=5", 200, "ok\n"), ("db2/replica?max_lag=4", 503, "it is 5 s behind\n"),
            ("db2/replica?max_lag=1m", 200, "ok\n"),
        ] {
            let reply = try await fixture.ask(.get, "/v1/servers/\(path)", tokens: tokens)
            #expect(reply.status == status && reply.text == text, "\(path)")
        }
        for path in ["/v1/servers", "/v1/primary", "/v1/servers/db1", "/v1/servers/db1/primary/x"] {
            #expect(try await fixture.ask(.get, path, tokens: tokens).status == 401, "\(path)")
        }
    }

    @Test func `the description has the query parameters`() async throws {
        let text = try await AdminFixture().ask(.get, "/v1/openapi.json").text
        let document = try #require(try JSONSerialization.jsonObject(with: Data(text.utf8)) as? [String: Any])
        let path = try #require((document["paths"] as? [String: [String: Any]])?["/v1/servers/{name}/replica"]?["get"] as? [String: Any])
        let parameters = try #require(path["parameters"] as? [[String: Any]])
        #expect(parameters.map { $0["in"] as? String } == ["path", "query", "query"])
        #expect(parameters.map { $0["name"] as? String } == ["name", "max_lag", "region"])
        #expect(parameters.map { $0["required"] as? Bool } == [true, false, false])
    }
}
