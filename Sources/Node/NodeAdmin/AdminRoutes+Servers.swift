import ClusterAPI
import NIOCore

/// The registered MySQL servers.
package protocol ServersBackend: Sendable {
    func serversAnswer() async -> ServersAnswer
    func addServer(_ addition: ServerAddition) async throws(AdminError) -> ServersAnswer
    func removeServer(_ name: String) async throws(AdminError) -> ServersAnswer
    func rejoinServer(_ name: String, _ acceptance: ServerAcceptance) async throws(AdminError) -> ServersAnswer
    func trimServer(_ name: String, _ content: BinlogContent) async throws(AdminError) -> TrimAnswer
}

extension AdminRoutes {
    static func servers(_ node: any ServersBackend) -> [AdminRoute] {
        [
            .read(API.servers, "The registered MySQL servers, from which the cluster chooses the primary.", node.serversAnswer),
            .change(
                API.addServer, "Registers a MySQL server, or changes its address, password, priority or zone.",
                body: node.addServer),
            .change(
                API.removeServerByBody, "Unregisters a MySQL server.",
                body: { (removal: ServerRemoval) async throws(AdminError) in try await node.removeServer(removal.name) }),
            .change(API.removeServer, "Unregisters a MySQL server.", name: node.removeServer),
            .json(
                API.rejoinServer.template, "Lets a server held for an operator replicate again, or accepts one that may be missing rows."
            ) { (request) async throws(AdminError) in
                let body = request.body
                let acceptance = body.readableBytes == 0 ? ServerAcceptance() : try JSONBody.decode(ServerAcceptance.self, from: body)
                return try await node.rejoinServer(request["name"], acceptance)
            },
            .change(
                API.trimServer, "Reports what can be trimmed from the binlog of a crashed former primary before it is restarted.",
                nameAndBody: node.trimServer),
        ]
    }
}
