import ClusterAPI

/// Named consumers: readers for which the log is kept while they are disconnected.
package protocol ConsumersBackend: Sendable {
    func consumersAnswer() async -> ConsumersAnswer
    func addConsumer(_ addition: ConsumerAddition) async throws(AdminError) -> ConsumersAnswer
    func removeConsumer(_ name: String) async throws(AdminError) -> ConsumersAnswer
}

extension AdminRoutes {
    static func consumers(_ node: any ConsumersBackend) -> [AdminRoute] {
        [
            .read(API.consumers, "The binlog clients for which the log is retained while they are disconnected.", node.consumersAnswer),
            .change(API.addConsumer, "Retains the log for a binlog client, or changes how much is retained.", body: node.addConsumer),
            .change(
                API.removeConsumerByBody, "Stops retaining the cluster log for a binlog client.",
                body: { (removal: ConsumerRemoval) async throws(AdminError) in try await node.removeConsumer(removal.name) }),
            .change(API.removeConsumer, "Stops retaining the cluster log for a binlog client.", name: node.removeConsumer),
        ]
    }
}
