import Bypass
import ClusterAPI
import Common
import HTTPTypes
import LogFormat
import NodeAdmin
import NodeBase
import NodeConsensus
import NodeFailover
import NodeStatus

extension ControlsAPI {
    func beginBypass(_ request: BypassRequest) async throws(AdminError) -> BypassAnswer {
        let (seconds, reason) = (request.duration?.seconds ?? 0, request.reason ?? "")
        guard seconds <= Maintenance.maxSeconds else { throw .badRequest("\"duration\" must be at most 7 days") }
        guard reason.utf8.count <= Maintenance.maxReasonBytes else {
            throw .badRequest("\"reason\" must have at most \(Maintenance.maxReasonBytes) bytes")
        }
        guard committed.snapshot.state.settings.failover.primary != nil else { throw .noServers }
        if let alert = replacement() {
            throw AdminError(.conflict, code: .bypassRefused, message: alert.message, hint: AlertAnswer.replacedBypassHint)
        }
        let author = TerminalText.escaped(ChangeOrigin.current?.author ?? "", upTo: HistoryEvent.maxWordBytes)
        do throws(BypassRefusal) {
            let plan = try await failover.bypass(isForced: request.force == true) { (run, plan) throws(BypassRefusal) in
                guard request.server ?? plan.primary == plan.primary else { throw .changed("the primary") }
                if request.dryRun != true { try run.perform(plan, seconds: seconds, reason: reason, author: author) }
            }
            var answer = BypassAnswer()
            (answer.server, answer.changes, answer.warnings) = (plan.primary, plan.changes, plan.warnings)
            return answer
        } catch {
            throw AdminError(
                .conflict, code: error.kind == .unsafe ? .bypassRefused : .serverUnreachable, message: error.message, hint: error.hint)
        }
    }

    func endBypass() async throws(AdminError) -> BypassAnswer {
        guard let primary = committed.snapshot.state.settings.failover.primary else { throw .noServers }
        await failover.awaitNewResponse(of: primary.server)
        let view = failover.view()
        guard let newest = view.bypasses.last else { return BypassAnswer() }
        if let maintenance = view.settings.maintenanceOfPrimary(at: view.now) {
            throw AdminError(
                .conflict, code: .maintenanceExists,
                message: "\(maintenance.subject) is in maintenance, so Kingbus makes no changes on the primary",
                hint: "End it first with kingbus-ctl maintenance off\(maintenance.server.isEmpty ? "" : " \(maintenance.server)").")
        }
        let ending = view.bypasses.map { $0.at(.ending) }
        let name = FailoverDecision(view).server(of: newest)?.name ?? primary.server
        try await proposer.change { settings in
            settings.record(bypasses: ending)
            guard newest.step != .ending else { return }
            settings.addEvent(HistoryEvent(.bypass, "ending the bypass on \(name), active \(newest.summary)", subject: name))
        }
        var answer = BypassAnswer()
        (answer.server, answer.changes) = (name, ["\(name): re-enable semi-sync once the cluster has caught up"])
        return answer
    }
}
