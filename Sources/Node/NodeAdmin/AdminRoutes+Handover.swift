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
                "Prepares a MySQL server for registration: installs the plugins, and points a replica to the nodes.",
                nameAndBody: node.prepareServer),
            .change(
                API.leaveServer, "Reverts Kingbus's changes on a MySQL server, and unregisters the server.",
                nameAndBody: node.giveBack),
        ]
    }
}
