import ClusterAPI

/// The servers that the binlog is read from.
package protocol UpstreamBackend: Sendable {
    func upstreamAnswer() async -> UpstreamAnswer
    func setUpstream(_ change: UpstreamChange) async throws(AdminError) -> UpstreamAnswer
    func switchUpstream(_ change: UpstreamSwitch) async throws(AdminError) -> UpstreamAnswer
    func startUpstream() async throws(AdminError) -> UpstreamAnswer
    func stopUpstream() async throws(AdminError) -> UpstreamAnswer
    func setAcknowledging(_ change: AcknowledgeChange) async throws(AdminError) -> UpstreamAnswer
    func skipTransactions(_ skip: UpstreamSkip) async throws(AdminError) -> UpstreamAnswer
}

extension AdminRoutes {
    static func upstream(_ node: any UpstreamBackend) -> [AdminRoute] {
        [
            .read(API.upstream, "The servers that the binlog is read from.", node.upstreamAnswer),
            .change(
                API.setUpstream,
                "Sets the servers that the binlog is read from. If one is in use and no new one can be, this needs force.",
                body: node.setUpstream),
            .change(
                API.switchUpstream,
                "Reads from another server. If its transactions differ from the log's, this needs force.", body: node.switchUpstream),
            .change(API.startUpstream, "Starts reading from the upstream.", node.startUpstream),
            .change(API.stopUpstream, "Stops reading from the upstream.", node.stopUpstream),
            .change(
                API.setAcknowledging, "Decides whether the cluster acknowledges commits, or only listens.",
                body: node.setAcknowledging),
            .change(API.skipTransactions, "Continues without transactions that the upstream has purged.", body: node.skipTransactions),
        ]
    }
}
