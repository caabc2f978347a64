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
            .read(API.retention, "How much of the log is kept, for how long, and the size of its files.", node.retentionAnswer),
            .change(API.setRetention, "Sets how much of the log is kept, for how long, or the size of its files.", body: node.setRetention),
            .change(API.purge, "Purges the oldest segments on all nodes, or answers which it would purge.", body: node.purge),
        ]
    }
}
