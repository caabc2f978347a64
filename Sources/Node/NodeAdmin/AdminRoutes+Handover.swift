import ClusterAPI

/// What Kingbus changes at a MySQL server when it takes it over, or gives it back.
package protocol HandoverBackend: Sendable {
    func prepareServer(_ name: String, _ preparation: ServerPreparation) async throws(AdminError) -> HandoverAnswer
    func giveBack(_ name: String, _ leaving: ServerLeaving) async throws(AdminError) -> HandoverAnswer
}

extension AdminRoutes {
    static func handover(_ node: any HandoverBackend) -> [AdminRoute] {
        [
            .change(
                API.prepareServer,
                "Installs the plugins at a MySQL server, and lets a replica read from the nodes, so that it can be registered.",
                nameAndBody: node.prepareServer),
            .change(
                API.leaveServer, "Takes back what Kingbus has changed at a MySQL server, and removes it from the list.",
                nameAndBody: node.giveBack),
        ]
    }
}
