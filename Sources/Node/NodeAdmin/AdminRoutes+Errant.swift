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
                API.errant.template, "The transactions that only this server has."
            ) { (request) async throws(AdminError) in try await node.errantAnswer(of: request["name"]) },
            AdminRoute.json(
                API.coverErrant.template, "Commits empty transactions at the primary, with the GTIDs that only this server has."
            ) { (request) async throws(AdminError) in
                let cover = request.body.readableBytes == 0 ? CoverRequest() : try JSONBody.decode(CoverRequest.self, from: request.body)
                return try await node.coverErrant(of: request["name"], cover)
            },
            AdminRoute.json(
                API.adoptServer.template, "Closes the primary, and begins to go on with this server, which a person has promoted by hand.",
                success: .accepted
            ) { (request) async throws(AdminError) in
                try JSONBody.requireNoParameters(request.body)
                return try await node.adoptServer(request["name"])
            },
        ]
    }
}
