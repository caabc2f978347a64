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
                "Sets the servers that the binlog is read from. Requires force if a server is in use and none of the new ones is usable.",
                body: node.setUpstream),
            .change(
                API.switchUpstream,
                "Switches to another upstream. Requires force if its transactions differ from the log's.", body: node.switchUpstream),
            .change(API.startUpstream, "Starts reading from the upstream.", node.startUpstream),
            .change(API.stopUpstream, "Stops reading from the upstream.", node.stopUpstream),
            .change(
                API.setAcknowledging, "Sets whether the cluster sends semi-sync ACKs, or only listens.",
                body: node.setAcknowledging),
            .change(API.skipTransactions, "Skips transactions that the upstream has purged.", body: node.skipTransactions),
        ]
    }
}
