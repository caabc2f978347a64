import ClusterAPI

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
            .read(API.servers, "The MySQL servers among which the cluster chooses the primary.", node.serversAnswer),
            .change(
                API.addServer, "Registers a MySQL server, or changes the address, password, priority or zone of one.",
                body: node.addServer),
            .change(
                API.removeServerByBody, "Removes a MySQL server from the list.",
                body: { (removal: ServerRemoval) async throws(AdminError) in try await node.removeServer(removal.name) }),
            .change(API.removeServer, "Removes a MySQL server from the list.", name: node.removeServer),
            .change(
                API.rejoinServer, "Lets a held server replicate again, or accepts a suspect one.",
                name: node.rejoinServer),
            .change(
                API.trimServer, "Answers what can be cut from the binary log of a former primary that has crashed and is not started yet.",
                nameAndBody: node.trimServer),
        ]
    }
}
