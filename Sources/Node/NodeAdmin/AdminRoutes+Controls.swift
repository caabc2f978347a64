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
            .read(API.failoverSettings, "When a primary is replaced automatically.", node.failoverSettingsAnswer),
            .change(API.setFailoverSettings, "Changes the settings of failover that are named.", body: node.setFailoverSettings),
            .change(API.testHook, "Runs the hook of the node that answers, with the event test.", body: node.testHook).local,
            .read(API.maintenance, "The servers that Kingbus leaves alone for a time.", node.maintenanceAnswer),
            .change(
                API.beginMaintenance, "Begins the maintenance of a server or of the cluster, or gives it another end.",
                body: node.beginMaintenance),
            .change(API.endMaintenance, "Ends the maintenance of a server or of the cluster.", body: node.endMaintenance),
            .change(API.beginBypass, "Lets the primary commit without the cluster. It needs no leader.", body: node.beginBypass).local,
            .change(API.endBypass, "Lets a bypass end as soon as the cluster has caught up.", node.endBypass),
            AdminRoute.json(
                API.history, "The last changes of the primary, the servers, the members and the upstream.",
                query: [.init(name: "limit", summary: "Only this many of the newest events.", type: "integer")]
            ) { (request) async throws(AdminError) in
                let text = request.query["limit"]
                let limit = text.flatMap { UInt64($0) }
                guard limit != nil || text == nil else { throw .badRequest("\"limit\" is not a whole number, or is negative") }
                return HistoryAnswer(events: await node.historyAnswer().events.suffix(Int(clamping: limit ?? .max)))
            },
        ]
    }
}
