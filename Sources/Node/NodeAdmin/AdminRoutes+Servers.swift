import ClusterAPI
import HTTPTypes

/// The registered MySQL servers.
package protocol ServersBackend: Sendable {
    func serversAnswer() async -> ServersAnswer
    func addServer(_ addition: ServerAddition) async throws(AdminError) -> ServersAnswer
    func removeServer(_ name: String) async throws(AdminError) -> ServersAnswer
    func rejoinServer(_ name: String) async throws(AdminError) -> ServersAnswer
    func trimServer(_ name: String, _ content: BinlogContent) async throws(AdminError) -> TrimAnswer
}

extension AdminRoutes {
    static func servers(_ node: any ServersBackend) -> [AdminRoute] {
        [
            .read("/v1/servers", "The MySQL servers among which the cluster chooses the primary.", node.serversAnswer),
            .change(
                .post, "/v1/servers", "Registers a MySQL server, or changes the address, password, priority or zone of one.",
                body: node.addServer),
            .change(
                .delete, "/v1/servers", "Removes a MySQL server from the list.",
                body: { (removal: ServerRemoval) async throws(AdminError) in try await node.removeServer(removal.name) }),
            .change(.delete, "/v1/servers/{name}", "Removes a MySQL server from the list.", name: node.removeServer),
            .change(
                .post, "/v1/servers/{name}/rejoin", "Lets a held server replicate again: a former primary or a replica.",
                name: node.rejoinServer),
            AdminRoute(
                method: .post, path: "/v1/servers/{name}/trim",
                summary: "Answers what can be cut from the binary log of a former primary that has crashed and is not started yet.",
                body: BinlogContent.self, answer: .json(TrimAnswer.self)
            ) { (request) async throws(AdminError) in
                try .json(try await node.trimServer(request["name"], try JSONBody.decode(BinlogContent.self, from: request.body)))
            },
        ]
    }
}
