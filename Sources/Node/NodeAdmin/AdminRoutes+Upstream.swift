import ClusterAPI
import HTTPTypes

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
            .read("/v1/upstream", "The servers that the binlog is read from.", node.upstreamAnswer),
            .change(
                .put, "/v1/upstream",
                "Sets the servers that the binlog is read from. If one is in use and no new one can be, this needs force.",
                body: node.setUpstream),
            .change(
                .post, "/v1/upstream/switch",
                "Reads from another server. If its transactions differ from the log's, this needs force.", body: node.switchUpstream),
            .change(.post, "/v1/upstream/start", "Starts reading from the upstream.", node.startUpstream),
            .change(.post, "/v1/upstream/stop", "Stops reading from the upstream.", node.stopUpstream),
            .change(
                .put, "/v1/upstream/acknowledge", "Decides whether the cluster acknowledges commits, or only listens.",
                body: node.setAcknowledging),
            .change(
                .post, "/v1/upstream/skip", "Continues without transactions that the upstream has purged.", body: node.skipTransactions),
        ]
    }
}
