import ClusterAPI
import Common

extension StatusAnswer {
    /// A status for tests of requests to several nodes.
    ///
    /// - Parameter members: names, with the admin address of each.
    init(
        node: String, cluster: String = "c", leader: String?, term: UInt64 = 3, commitIndex: UInt64 = 9, appliedIndex: UInt64,
        executed: String, members: [(name: String, admin: String)]
    ) {
        self.init(
            version: "1", featureLevel: 2, clusterID: cluster, node: node, leader: leader, term: term, commitIndex: commitIndex,
            appliedIndex: appliedIndex, serverID: 1, serverUUID: nil, executedGTIDSet: executed, purgedGTIDSet: "", alerts: [],
            members: members.map {
                MemberStatus(
                    name: $0.name, role: .follower, reachable: true, matchIndex: nil, appliedIndex: nil, peer: "", mysql: nil,
                    admin: $0.admin,
                    diskFreeBytes: nil, version: nil, featureLevel: nil)
            },
            upstream: UpstreamStatusAnswer(
                state: .stopped, host: nil, port: nil, reason: nil, semiSync: false, missingGTIDSet: "", errantGTIDSet: "", lagBytes: nil,
                lagSeconds: nil), replicas: [], refused: [])
    }
}

extension AdminClient.Answer {
    init(_ value: some Encodable, from endpoint: String) throws(ToolError) {
        self.init(endpoint: endpoint, body: try JSON.encode(value))
    }
}
