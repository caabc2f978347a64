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
            AdminRoute(
                method: .get, path: "/v1/servers/{name}/errant", summary: "The transactions that only this server has.",
                answer: .json(ErrantAnswer.self)
            ) { (request) async throws(AdminError) in try .json(try await node.errantAnswer(of: request["name"])) },
            AdminRoute(
                method: .post, path: "/v1/servers/{name}/errant",
                summary: "Commits empty transactions at the primary, with the GTIDs that only this server has.", body: CoverRequest.self,
                answer: .json(CoverAnswer.self)
            ) { (request) async throws(AdminError) in
                let cover = request.body.readableBytes == 0 ? CoverRequest() : try JSONBody.decode(CoverRequest.self, from: request.body)
                return try .json(try await node.coverErrant(of: request["name"], cover))
            },
            AdminRoute(
                method: .post, path: "/v1/servers/{name}/adopt",
                summary: "Closes the primary, and begins to go on with this server, which a person has promoted by hand.",
                success: .accepted,
                answer: .json(FailoverAnswer.self)
            ) { (request) async throws(AdminError) in
                try JSONBody.requireNoParameters(request.body)
                return try .json(try await node.adoptServer(request["name"]), status: .accepted)
            },
        ]
    }
}
