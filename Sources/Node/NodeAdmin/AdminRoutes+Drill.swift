import ClusterAPI

/// For which backups of the primary the log is kept: those that drills have proved, and those of running recoveries.
package protocol DrillBackend: Sendable {
    func drillAnswer() async -> DrillAnswer
    func recordDrill(_ report: DrillReport) async throws(AdminError) -> DrillAnswer
    func forgetDrills() async throws(AdminError) -> DrillAnswer
    func forgetSelection(_ name: String) async throws(AdminError) -> DrillAnswer
    func holdLog(_ request: HoldRequest) async throws(AdminError) -> HoldAnswer
    func endHold(_ name: String) async throws(AdminError) -> HoldAnswer
}

extension AdminRoutes {
    static func drill(_ node: any DrillBackend) -> [AdminRoute] {
        [
            .read(API.drill, "From when to when the data can be recovered, as drills have proved.", node.drillAnswer),
            .change(API.recordDrill, "Records the result of a drill.", body: node.recordDrill),
            .change(API.forgetDrills, "Forgets all drills and their interval. The log is no longer kept for a backup.", node.forgetDrills),
            .change(API.forgetSelection, "Forgets the drills of one selection of tables.", name: node.forgetSelection),
            .change(API.holdLog, "Keeps the log after a backup for ten minutes, for a recovery that runs.", body: node.holdLog),
            .change(API.endHold, "Ends the hold of a recovery.", name: node.endHold),
        ]
    }
}
