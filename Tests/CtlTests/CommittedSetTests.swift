import ClusterAPI
import Common
import Testing

@testable import kingbus_ctl

@Suite struct CommittedSetTests {
    private static let source = "00000000-0000-0001-0000-000000000002"

    private struct Node {
        var name: String
        var leader: String?
        var term: UInt64 = 3
        var commit: UInt64 = 9
        var applied: UInt64 = 9
        var executed = "\(CommittedSetTests.source):1-5"
        /// The term of the last entry that it has committed.
        var entryTerm: UInt64 = 3
        var cluster = "c"
        /// Its address, if that is not its name.
        var address: String?
        var isReachable = true
    }

    private static func ask(_ nodes: [Node], named: [String] = ["n1"], voters: [String] = ["n1", "n2", "n3"]) async throws(ToolError)
        -> CommittedSet
    {
        return try await CommittedSet.ask(named.map { "http://\($0)" }, timeout: .milliseconds(150)) {
            path, endpoint async throws(ToolError) in
            guard let node = nodes.first(where: { "http://\($0.address ?? $0.name)" == endpoint && $0.isReachable }) else {
                throw ToolError(.unreachable, endpoint)
            }
            guard path == "/v1/status" else {
                guard path == "/v1/entries/\(node.commit)" else { throw ToolError(.failure, path) }
                return try AdminClient.Answer(
                    EntryAnswer(index: node.commit, term: node.entryTerm, kind: .noop, chain: "", payloadChecksum: 0), from: endpoint)
            }
            return try AdminClient.Answer(
                StatusAnswer(
                    node: node.name, cluster: node.cluster, leader: node.leader, term: node.term, commitIndex: node.commit,
                    appliedIndex: node.applied, executed: node.executed, members: voters.map { ($0, $0) }), from: endpoint)
        }
    }

    private static let healthy = [
        Node(name: "n1", leader: "n2", executed: "\(source):1-2"), Node(name: "n2", leader: "n2"), Node(name: "n3", leader: "n2"),
    ]

    @Test func `the set is the leader's, whichever node is asked first`() async throws {
        let found = try await Self.ask(Self.healthy)
        #expect(found.gtidSet.description == "\(Self.source):1-5" && found.leader == "n2" && found.term == 3 && found.index == 9)
    }

    @Test func `one of three nodes may be unreachable`() async throws {
        var nodes = Self.healthy
        nodes[2].isReachable = false
        #expect(try await Self.ask(nodes).leader == "n2")
    }

    @Test func `the answer of a leader without a majority is not accepted`() async {
        var nodes = Self.healthy
        nodes[0].isReachable = false
        nodes[2].isReachable = false
        await #expect { try await Self.ask(nodes, named: ["n2"]) } throws: { ($0 as? ToolError)?.code == .unreachable }
    }

    @Test func `the answer of a leader is not accepted if others know a later term`() async {
        var nodes = Self.healthy
        nodes[0].term = 4
        nodes[0].leader = nil
        nodes[2].term = 4
        nodes[2].leader = nil
        await #expect { try await Self.ask(nodes) } throws: { ($0 as? ToolError)?.code == .unreachable }
    }

    @Test func `a new leader must have committed and applied an entry of its own term`() async {
        for change in [{ (node: inout Node) in node.entryTerm = 2 }, { $0.applied = 8 }] {
            var nodes = Self.healthy
            change(&nodes[1])
            await #expect { try await Self.ask(nodes) } throws: { ($0 as? ToolError)?.code == .timedOut }
        }
    }

    @Test func `nodes of two clusters are refused`() async {
        var nodes = Self.healthy
        nodes[2].cluster = "d"
        await #expect { try await Self.ask(nodes, named: ["n1", "n3"]) } throws: { ($0 as? ToolError)?.code == .usage }
    }

    @Test func `nodes of two clusters are refused even if they have the same name`() async {
        for term: UInt64 in [2, 4] {
            let nodes = Self.healthy + [Node(name: "n1", leader: "n1", term: term, cluster: "d", address: "other")]
            await #expect { try await Self.ask(nodes, named: ["n1", "other"]) } throws: { ($0 as? ToolError)?.code == .usage }
        }
    }

    @Test func `a node of another cluster at a member's address does not replace the member's own answer`() async throws {
        var nodes = Self.healthy
        nodes[2] = Node(name: "n2", leader: "n2", cluster: "d", address: "n3")
        #expect(try await Self.ask(nodes).leader == "n2")
    }
}
