import ClusterAPI
import HTTPTypes

/// What Kingbus changes at a MySQL server when it takes it over, or gives it back.
package protocol HandoverBackend: Sendable {
    func prepareServer(_ name: String, _ preparation: ServerPreparation) async throws(AdminError) -> HandoverAnswer
    func giveBack(_ name: String, _ leaving: ServerLeaving) async throws(AdminError) -> HandoverAnswer
}

extension AdminRoutes {
    static func handover(_ node: any HandoverBackend) -> [AdminRoute] {
        [
            AdminRoute(
                method: .post, path: "/v1/servers/{name}/prepare",
                summary: "Installs the plugins at a MySQL server, and lets a replica read from the nodes, so that it can be registered.",
                body: ServerPreparation.self, answer: .json(HandoverAnswer.self)
            ) { (request) async throws(AdminError) in
                try .json(try await node.prepareServer(request["name"], try JSONBody.decode(ServerPreparation.self, from: request.body)))
            },
            AdminRoute(
                method: .post, path: "/v1/servers/{name}/leave",
                summary: "Takes back what Kingbus has changed at a MySQL server, and removes it from the list.", body: ServerLeaving.self,
                answer: .json(HandoverAnswer.self)
            ) { (request) async throws(AdminError) in
                try .json(try await node.giveBack(request["name"], try JSONBody.decode(ServerLeaving.self, from: request.body)))
            },
        ]
    }
}
