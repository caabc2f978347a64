import ClusterAPI
import Common
import NIOCore
import Testing

@testable import NodeStatus

@Suite struct RefusedReaderTests {
    private func reader(_ node: String, address: String, serverID: UInt32?, second: Int) -> RefusedReader {
        RefusedReader(
            node: node, user: "repl", address: address, host: nil, serverID: serverID, serverUUID: nil, first: "2026-01-31T10:20:00Z",
            last: "2026-01-31T10:20:0\(second)Z", count: 1, code: 1053, reason: "r")
    }

    @Test func `the refusals of all nodes are listed, without readers that another node serves`() throws {
        // This node serves a replica with server_id 2 at 127.0.0.1.
        var own = ClusterFixture.report("n1", replicas: 1)
        own.refused = [reader("n1", address: "10.0.0.9", serverID: nil, second: 1)]
        var other = ClusterFixture.report("n2")
        other.refused = [
            reader("n2", address: "127.0.0.1", serverID: 2, second: 3), reader("n2", address: "10.0.0.9", serverID: 2, second: 2),
        ]
        // A report that was too long for its refused readers.
        let old = ClusterFixture.report("n3")
        #expect(old.refused == nil)
        let heard = try [other, old].map { (try #require(ClusterReport(decoding: $0.encoded())), TimeAmount.seconds(1)) }
        let view = ClusterFixture.view(own: own, leader: "n2", heard: heard.map { (report: $0.0, ago: $0.1) })
        #expect(view.refused.map(\.last) == ["2026-01-31T10:20:02Z", "2026-01-31T10:20:01Z"])
        #expect(view.refused.map(\.node) == ["n2", "n1"])
    }

    @Test(arguments: [(2, true), (0, false)] as [(UInt32, Bool)])
    func `a refused tool and a served one are not taken for the same if both have server_id 0`(serverID: UInt32, isSame: Bool)
        throws
    {
        var replica = try #require(ClusterFixture.report("n1", replicas: 1).replicas.first)
        replica.serverID = serverID
        #expect(reader("n2", address: "127.0.0.1", serverID: serverID, second: 1).isSame(as: replica) == isSame)
    }
}
