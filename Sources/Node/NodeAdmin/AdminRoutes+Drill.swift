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
            .read(API.drill, "The recoverable time range, as verified by restore drills.", node.drillAnswer),
            .change(API.recordDrill, "Records the result of a restore drill.", body: node.recordDrill),
            .change(API.forgetDrills, "Clears all drills and their interval. The log is no longer kept for a backup.", node.forgetDrills),
            .change(API.forgetSelection, "Clears the drills of one selection of tables.", name: node.forgetSelection),
            .change(API.holdLog, "Retains the cluster log since a backup for ten minutes, for a running recovery.", body: node.holdLog),
            .change(API.endHold, "Stops retaining the cluster log for a recovery.", name: node.endHold),
        ]
    }
}
