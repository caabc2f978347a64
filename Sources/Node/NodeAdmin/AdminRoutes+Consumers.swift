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
            .read(API.consumers, "The readers for which the log is kept while they are disconnected.", node.consumersAnswer),
            .change(API.addConsumer, "Keeps the log for a reader, or changes how much of it.", body: node.addConsumer),
            .change(
                API.removeConsumerByBody, "Stops keeping the log for a reader.",
                body: { (removal: ConsumerRemoval) async throws(AdminError) in try await node.removeConsumer(removal.name) }),
            .change(API.removeConsumer, "Stops keeping the log for a reader.", name: node.removeConsumer),
        ]
    }
}
