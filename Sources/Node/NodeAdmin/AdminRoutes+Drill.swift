import ClusterAPI

/// What drills have proved about the backups of the primary.
package protocol DrillBackend: Sendable {
    func drillAnswer() async -> DrillAnswer
    func recordDrill(_ report: DrillReport) async throws(AdminError) -> DrillAnswer
    func forgetDrills() async throws(AdminError) -> DrillAnswer
}

extension AdminRoutes {
    static func drill(_ node: any DrillBackend) -> [AdminRoute] {
        [
            .read(API.drill, "From when to when the data can be recovered, as drills have proved.", node.drillAnswer),
            .change(API.recordDrill, "Records the result of a drill.", body: node.recordDrill),
            .change(API.forgetDrills, "Forgets all drills and their interval. The log is no longer kept for a backup.", node.forgetDrills),
        ]
    }
}
