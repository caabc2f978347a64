import ClusterAPI
import HTTPTypes
import NIOCore

/// The change of the primary among the registered servers.
package protocol FailoverBackend: Sendable {
    /// - Parameter epoch: waits up to ``AdminLimits/maxWait`` for a primary with a later one, or for a new address; nil answers at once.
    func primaryAnswer(after epoch: UInt64?) async -> PrimaryAnswer
    func changePrimary(_ request: FailoverRequest) async throws(AdminError) -> FailoverAnswer
    func setFailover(_ change: FailoverChange) async throws(AdminError) -> ServersAnswer
}

extension AdminRoutes {
    static func failover(_ node: any FailoverBackend) -> [AdminRoute] {
        [
            AdminRoute.json(
                API.primary, "The server that clients write to.",
                query: [
                    .init(
                        name: "after", summary: "Waits up to 30 seconds for a primary with a higher epoch than this, or a new address.",
                        type: "integer")
                ]
            ) { (request) async throws(AdminError) in
                let text = request.query["after"]
                let epoch = text.flatMap { UInt64($0) }
                guard epoch != nil || text == nil else { throw .badRequest("\"after\" must be an epoch (a non-negative integer)") }
                return await node.primaryAnswer(after: epoch)
            },
            AdminRoute.json(
                API.changePrimary,
                "Starts a switchover or failover to the specified server, or to the best candidate. With dry_run, nothing is changed.",
                success: .accepted
            ) { (request) async throws(AdminError) in
                let body = request.body
                let change = body.readableBytes == 0 ? FailoverRequest() : try JSONBody.decode(FailoverRequest.self, from: body)
                return try await node.changePrimary(change)
            },
            .change(
                API.setFailover, "Enables or disables automatic failover.",
                body: node.setFailover),
        ]
    }
}
