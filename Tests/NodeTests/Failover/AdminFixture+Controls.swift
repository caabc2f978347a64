import ClusterAPI
import NodeAdmin

/// The settings of failover, the maintenance and the history of the made-up node.
extension AdminFixture: ControlsBackend {
    func failoverSettingsAnswer() -> FailoverSettingsAnswer { AdminSamples.failoverSettings }

    func setFailoverSettings(_ change: FailoverSettingsChange) -> FailoverSettingsAnswer {
        let stuck = change.stuckAfter.map { $0.amount.map { "\($0.seconds)" } ?? "never" } ?? "as before"
        note("detect after \(change.detectAfter?.seconds ?? 0), stuck after \(stuck)")
        return AdminSamples.failoverSettings
    }

    func maintenanceAnswer() -> MaintenanceListAnswer { AdminSamples.maintenance }

    func beginMaintenance(_ request: MaintenanceRequest) -> MaintenanceListAnswer {
        note("maintain \(request.server ?? "all") for \(request.duration.seconds) s: \(request.reason)")
        return AdminSamples.maintenance
    }

    func endMaintenance(_ end: MaintenanceEnd) -> MaintenanceListAnswer {
        note("end the maintenance of \(end.server ?? "all")")
        return AdminSamples.maintenance
    }

    func beginBypass(_ request: BypassRequest) -> BypassAnswer { BypassAnswer() }

    func endBypass() -> BypassAnswer { BypassAnswer() }

    func testHook(_ request: HookTestRequest) -> HookTestAnswer { HookTestAnswer(node: "n1", timeoutSeconds: 10, required: false) }

    func historyAnswer() -> HistoryAnswer { AdminSamples.history }
}
