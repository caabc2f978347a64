import ClusterAPI

/// The setting `regions`, and the way on after the loss of one.
package protocol RegionsBackend: Sendable {
    func setRegions(_ settings: RegionSettings) async throws(AdminError) -> RegionSettings
    /// This needs no leader.
    func recover(_ request: RecoveryRequest) async throws(AdminError) -> RecoveryAnswer
}

extension AdminRoutes {
    static func regions(_ node: any RegionsBackend) -> [AdminRoute] {
        [
            .change(API.setRegions, "Replaces the setting regions.", body: node.setRegions),
            AdminRoute.change(
                API.recover, "Lets this node's region continue after the other one is lost. It is not forwarded to the leader.",
                body: node.recover
            ).local,
        ]
    }
}
