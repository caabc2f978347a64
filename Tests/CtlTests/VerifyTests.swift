import ClusterAPI
import Common
import Testing

@testable import kingbus_ctl

@Suite struct VerifyTests {
    /// Nodes at `http://NAME:1`, each with its own log.
    private struct Cluster: Sendable {
        var applied: [String: UInt64] = ["n1": 9, "n2": 7, "n3": 8]
        /// The first entry in which a node's log differs from the others'.
        var differsFrom: [String: UInt64] = [:]
        var purgedBelow: [String: UInt64] = [:]
        var silent: Set<String> = []
        /// Addresses of nodes that cannot be reached at the one that the cluster knows.
        var moved: [String: String] = [:]

        func answer(_ path: String, _ endpoint: String) throws(ToolError) -> AdminClient.Answer {
            guard let name = moved[endpoint] ?? applied.keys.first(where: { "http://\($0):1" == endpoint }), !silent.contains(name),
                moved[endpoint] != nil || !moved.values.contains(name)
            else { throw ToolError(.unreachable, "\(endpoint) (Connection refused)") }
            guard path != "/v1/status" else {
                let last = applied[name] ?? 0
                return try AdminClient.Answer(
                    StatusAnswer(
                        node: name, leader: "n1", appliedIndex: last, executed: "u:1-\(last)",
                        members: applied.keys.sorted().map { ($0, "\($0):1") }), from: endpoint)
            }
            let index = UInt64(path.split(separator: "/").last ?? "") ?? 0
            guard index >= purgedBelow[name] ?? 1 else { throw ToolError(.failure, "\(endpoint): entry \(index) is purged here") }
            let isOwn = index >= differsFrom[name] ?? .max
            return try AdminClient.Answer(
                EntryAnswer(index: index, term: 3, kind: .events, chain: "\(isOwn ? name : "all")\(index)", payloadChecksum: 1),
                from: endpoint)
        }
    }

    private func verify(_ cluster: Cluster, endpoints: [String] = ["http://n1:1"]) async throws -> Agreement {
        try await ClusterVerification(endpoints: endpoints) { path, endpoint throws(ToolError) in try cluster.answer(path, endpoint) }
            .run()
    }

    @Test("nodes that agree are compared at the last entry that all have applied")
    func agree() async throws {
        let agreement = try await verify(Cluster())
        #expect(agreement.outcome == .success)
        #expect(
            agreement.text == """
                NODE  ADMIN        APPLIED  CHAIN AT 7
                n1    http://n1:1  9        all7
                n2    http://n2:1  7        all7
                n3    http://n3:1  8        all7

                n1, n2, n3 agree up to entry 7: u:1-7

                """)
    }

    @Test("the first entry that differs is found, and which nodes have the same log", arguments: [1, 2, 4, 6, 7])
    func differ(first: UInt64) async throws {
        let agreement = try await verify(Cluster(differsFrom: ["n3": first]))
        #expect(agreement.outcome == .different)
        #expect(agreement.difference == Agreement.Difference(index: first, isFirst: true))
        #expect(agreement.text.hasSuffix("\nthe logs differ from entry \(first) onward: n1, n2 | n3\n"))
    }

    @Test("entries that not all nodes have applied are not compared")
    func differLater() async throws {
        #expect(try await verify(Cluster(differsFrom: ["n3": 8])).outcome == .success)
    }

    @Test("the result says if an earlier difference may be purged")
    func purged() async throws {
        let agreement = try await verify(Cluster(differsFrom: ["n3": 2], purgedBelow: ["n1": 5]))
        #expect(agreement.difference == Agreement.Difference(index: 5, isFirst: false))
        #expect(agreement.text.contains("entry 5 onward, or from an earlier entry that was purged: n1, n2 | n3"))
        #expect(
            try await verify(Cluster(differsFrom: ["n3": 6], purgedBelow: ["n1": 3])).difference
                == Agreement.Difference(index: 6, isFirst: true))
    }

    @Test("a member that does not answer is named, and the others are compared")
    func silent() async throws {
        let agreement = try await verify(Cluster(silent: ["n1"]), endpoints: ["http://n1:1", "http://n2:1"])
        #expect(agreement.outcome == .degraded)
        #expect(agreement.index == 7)
        #expect(agreement.text.hasSuffix("\nn2, n3 agree up to entry 7: u:1-7\nnot compared: n1\n"))
        #expect(agreement.nodes.first?.problem == "http://n1:1 (Connection refused)")
    }

    @Test("a member that has not applied anything does not prevent the comparison")
    func empty() async throws {
        let agreement = try await verify(Cluster(applied: ["n1": 9, "n2": 7, "n3": 0]))
        #expect(agreement.outcome == .degraded)
        #expect(agreement.text.hasSuffix("\nn1, n2 agree up to entry 7: u:1-7\nnot compared: n3\n"))
    }

    @Test("a member that does not answer at its known address is tried at those of --admin")
    func moved() async throws {
        let agreement = try await verify(
            Cluster(moved: ["http://proxy:3": "n3"]), endpoints: ["http://n1:1", "http://n2:1", "http://proxy:3"])
        #expect(agreement.outcome == .success)
        #expect(agreement.nodes.map(\.admin) == ["http://n1:1", "http://n2:1", "http://proxy:3"])
    }

    @Test("it is an error if no node answers")
    func nobody() async throws {
        let error = await #expect(throws: ToolError.self) { try await verify(Cluster(silent: ["n1", "n2", "n3"])) }
        #expect(error?.code == .unreachable)
    }

    @Test("a difference determines the exit code even if a member does not answer")
    func both() async throws {
        let agreement = try await verify(
            Cluster(applied: ["n1": 9, "n2": 7, "n3": 8, "n4": 9], differsFrom: ["n2": 3], silent: ["n4"]))
        #expect(agreement.outcome == .different)
    }

    @Test("the result as JSON has keys like those of the API")
    func json() async throws {
        let text = String(decoding: try JSON.encode(try await verify(Cluster(differsFrom: ["n3": 2])).json), as: UTF8.self)
        #expect(text.contains(#"{"agree":false,"difference":{"index":2,"is_first":true},"gtid_set":"u:1-7","index":7,"nodes":[{"admin":"#))
        #expect(text.contains(#""problem":null"#))
    }
}

@Suite struct MembersTests {
    @Test("members are shown as a table, without the last reports of those that are gone")
    func table() throws {
        let members = try JSON.decode(
            MembersAnswer.self,
            from: Array(
                """
                {"members":[{"name":"n1","role":"learner","reachable":false,"match_index":3,"applied_index":4,"peer":"p","disk_free_bytes":9}],
                 "feature_level":8}
                """.utf8))
        #expect(members.role(of: "n1") == .learner)
        #expect(
            MemberTable.text(members.members) == """
                MEMBER  ROLE     REACHABLE  MATCH  APPLIED  PEER  MYSQL  ADMIN  FREE  VERSION
                n1      learner  no         -      -        p     -      -      -     -

                """)
    }

    @Test(
        "one line shows the versions in use, and which members hold back the feature level",
        arguments: [
            (["0.9.0", "0.9.0"], 9, "0.9.0, feature level 9"),
            (["0.9.0", "0.8.0"], 8, "mixed (0.8.0, 0.9.0), feature level 8, held back by n2"),
            (["0.9.0", nil], 8, "0.9.0, feature level 8, held back by n2"),
            (["0.9.0", "0.9.0"], 8, "0.9.0, feature level 8"),
        ])
    func releases(versions: [String?], level: UInt64, line: String) throws {
        let members = versions.enumerated().map { number, version in
            let known = version.map { #","version":"\#($0)","feature_level":\#($0 == "0.8.0" ? 8 : 9)"# } ?? ""
            return #"{"name":"n\#(number + 1)","role":"follower","reachable":true,"peer":"p"\#(known)}"#
        }
        let json = #"{"members":[\#(members.joined(separator: ","))],"feature_level":\#(level)}"#
        let answer = try JSON.decode(MembersAnswer.self, from: Array(json.utf8))
        #expect(Releases.text(answer.members, featureLevel: answer.featureLevel) == line)
    }

    @Test("special characters of a name are encoded in a path")
    func pathPart() {
        #expect(API.removeUser("n-1._~").path == "/v1/users/n-1._~")
        #expect(API.removeUser("a/b?c%d é").path == "/v1/users/a%2Fb%3Fc%25d%20%C3%A9")
    }

    @Test("a problem that is also an alert is listed once")
    func complaints() throws {
        let alert = #"{"code":"member_unreachable","subject":"n1","message":"member n1 is not reachable: nothing was heard","hint":"h"}"#
        #expect(
            try SampleStatus.status(SampleStatus.json(reachable: false, alerts: alert)).complaints.map(\.hint) == ["h"])
    }
}
