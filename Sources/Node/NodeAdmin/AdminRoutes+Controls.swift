import ClusterAPI

/// What a person decides about failovers, and what has happened.
package protocol ControlsBackend: Sendable {
    func failoverSettingsAnswer() async -> FailoverSettingsAnswer
    func setFailoverSettings(_ change: FailoverSettingsChange) async throws(AdminError) -> FailoverSettingsAnswer
    func maintenanceAnswer() async -> MaintenanceListAnswer
    func beginMaintenance(_ request: MaintenanceRequest) async throws(AdminError) -> MaintenanceListAnswer
    func endMaintenance(_ end: MaintenanceEnd) async throws(AdminError) -> MaintenanceListAnswer
    func beginBypass(_ request: BypassRequest) async throws(AdminError) -> BypassAnswer
    func endBypass() async throws(AdminError) -> BypassAnswer
    func testHook(_ request: HookTestRequest) async -> HookTestAnswer
    func historyAnswer() async -> HistoryAnswer
}

extension AdminRoutes {
    static func controls(_ node: any ControlsBackend) -> [AdminRoute] {
        [
            .read(API.failoverSettings, "The automatic failover settings.", node.failoverSettingsAnswer),
            .change(API.setFailoverSettings, "Changes the specified failover settings.", body: node.setFailoverSettings),
            .change(API.testHook, "Runs this node's failover hook with a test event.", body: node.testHook).local,
            .read(API.maintenance, "The active maintenance windows.", node.maintenanceAnswer),
            .change(
                API.beginMaintenance, "Starts maintenance for a server or the cluster, or changes its end time.",
                body: node.beginMaintenance),
            .change(API.endMaintenance, "Ends maintenance for a server or the cluster.", body: node.endMaintenance),
            .change(API.beginBypass, "Lets the primary commit without the cluster. Works without a leader.", body: node.beginBypass).local,
            .change(API.endBypass, "Ends a bypass as soon as the cluster has caught up.", node.endBypass),
            AdminRoute.json(
                API.history, "Recent changes to the primary, the servers, the members and the upstream.",
                query: [.init(name: "limit", summary: "Return only this many of the newest events.", type: "integer")]
            ) { (request) async throws(AdminError) in
                let text = request.query["limit"]
                let limit = text.flatMap { UInt64($0) }
                guard limit != nil || text == nil else { throw .badRequest("\"limit\" must be a non-negative integer") }
                return HistoryAnswer(events: await node.historyAnswer().events.suffix(Int(clamping: limit ?? .max)))
            },
        ]
    }
}
