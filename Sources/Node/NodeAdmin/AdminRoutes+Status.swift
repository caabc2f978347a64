import ClusterAPI

/// The state of the cluster, as this node sees it.
package protocol StatusBackend: Sendable {
    func statusAnswer() async -> StatusAnswer
    func replicasAnswer() async -> ReplicasAnswer
    /// - Parameter time: seconds since 1970. Only later samples are wanted.
    func samplesAnswer(after time: UInt64) async -> SamplesAnswer
}

extension AdminRoutes {
    static func status(_ node: any StatusBackend) -> [AdminRoute] {
        [
            .read(API.status, "The state of the cluster, as this node sees it.", node.statusAnswer),
            .read(API.replicas, "The connected replicas.", node.replicasAnswer),
            AdminRoute.json(
                API.samples, "The load and lag that this node has measured in the last hour.",
                query: [.init(name: "after", summary: "Only samples after this time, in seconds since 1970.", type: "integer")]
            ) { (request) async throws(AdminError) in
                guard let time = UInt64(request.query["after"] ?? "0") else {
                    throw .badRequest("\"after\" must be a time in whole seconds since 1970")
                }
                return await node.samplesAnswer(after: time)
            },
        ]
    }
}
