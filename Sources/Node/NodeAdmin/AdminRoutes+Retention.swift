import ClusterAPI

/// How much of the log is kept, and for how long.
package protocol RetentionBackend: Sendable {
    func retentionAnswer() async -> RetentionAnswer
    func setRetention(_ change: RetentionChange) async throws(AdminError) -> RetentionAnswer
    func purge(_ request: PurgeRequest) async throws(AdminError) -> PurgeAnswer
}

extension AdminRoutes {
    static func retention(_ node: any RetentionBackend) -> [AdminRoute] {
        [
            .read(API.retention, "The retention limits and the segment size of the cluster log.", node.retentionAnswer),
            .change(API.setRetention, "Sets the retention limits or the segment size of the cluster log.", body: node.setRetention),
            .change(API.purge, "Purges the oldest segments on all nodes, or reports which would be purged.", body: node.purge),
        ]
    }
}
