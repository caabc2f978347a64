import ClusterAPI
import HTTPTypes
import NIOCore

/// Servers with transactions of their own.
package protocol ErrantBackend: Sendable {
    func errantAnswer(of name: String) async throws(AdminError) -> ErrantAnswer
    func coverErrant(of name: String, _ request: CoverRequest) async throws(AdminError) -> CoverAnswer
    func adoptServer(_ name: String) async throws(AdminError) -> FailoverAnswer
}

extension AdminRoutes {
    static func errant(_ node: any ErrantBackend) -> [AdminRoute] {
        [
            AdminRoute.json(
                API.errant.template, "The errant transactions of this server."
            ) { (request) async throws(AdminError) in try await node.errantAnswer(of: request["name"]) },
            AdminRoute.json(
                API.coverErrant.template, "Injects empty transactions on the primary for this server's errant GTIDs."
            ) { (request) async throws(AdminError) in
                let cover = request.body.readableBytes == 0 ? CoverRequest() : try JSONBody.decode(CoverRequest.self, from: request.body)
                return try await node.coverErrant(of: request["name"], cover)
            },
            AdminRoute.json(
                API.adoptServer.template, "Stops acknowledging the current primary, and starts adopting this manually promoted server.",
                success: .accepted
            ) { (request) async throws(AdminError) in
                try JSONBody.requireNoParameters(request.body)
                return try await node.adoptServer(request["name"])
            },
        ]
    }
}
