import ClusterAPI
import Common
import LogFormat
import MySQLClient
import NodeBase
import NodeFailover

/// Alerts about what should happen around a change of the primary: the replacement of one that cannot commit, scheduled events, and the hook.
extension ServerOverview {
    /// How long the failure of a hook is an alert, in seconds. Nothing shows when a person has done its work.
    private static let hookAlertSeconds: UInt64 = 3600

    /// What to do about a primary whose commits wait for its disk.
    var stuckHint: String {
        let check = "Unless this is one very large transaction, check whether the primary's disk is full or hung"
        guard let limit = settings.policy.stuckSeconds else {
            return "\(check), or fail over with kingbus-ctl failover --force. "
                + "To fail over automatically in this case, set kingbus-ctl failover settings --stuck-after."
        }
        let reason =
            decision.reasonNotToReplace ?? (decision.automaticCandidates.isEmpty ? Self.noCandidate(decision) : nil)
        return reason.map { "\(check). Kingbus will not fail over: \($0)." } ?? "Kingbus fails over once this has lasted \(limit) s."
    }

    func stoppedEvents(_ server: RegisteredServer, _ facts: ObservedServer) -> ServerAlert? {
        guard case let events = decision.stoppedEvents, !events.isEmpty else { return nil }
        let grant = grantForEvents(facts).map { "Run on the primary: \($0). " } ?? ""
        let isEnabling = settings.policy.enablesEvents
        return ServerAlert(
            code: .eventsDisabled,
            predicate: "is the primary, but scheduled events that ran on a former primary are disabled: \(events.brief)"
                + (isEnabling ? failure(at: server) : ""),
            hint: grant + (isEnabling ? "Kingbus is trying to enable them. " : "Run kingbus-ctl failover settings --enable-events. ")
                + "Or enable each event on the primary with ALTER DEFINER = … EVENT … ENABLE, and switch its event scheduler on. "
                + "Disable unneeded events with ALTER EVENT.")
    }

    /// Shows before a failover that the scheduled events would stop. A site without events needs no privilege for them.
    func eventPrivileges(_ server: RegisteredServer, _ facts: ObservedServer) -> ServerAlert? {
        guard settings.policy.enablesEvents, !settings.scheduledEvents.names.isEmpty, role(of: server) == .primary,
            let grant = grantForEvents(facts)
        else { return nil }
        return ServerAlert(
            code: .eventsDisabled, predicate: "does not grant the Kingbus account the privileges to see and enable all scheduled events",
            hint: "Run on the primary: \(grant). "
                + "Or leave the events to an operator with kingbus-ctl failover settings --no-enable-events.")
    }

    /// The statement that lets Kingbus see events, and enable them with their definers; nil if it can.
    ///
    /// The statement replicates. MySQL 8.0 does not know SET_ANY_DEFINER, and 8.4 does not know SET_USER_ID, so either would stop the
    /// applier of the other release. All releases know SUPER.
    private func grantForEvents(_ facts: ObservedServer) -> String? {
        guard let grants = facts.grants else { return nil }
        guard !["SUPER", "SET_ANY_DEFINER", "SET_USER_ID"].contains(where: { grants.has($0) }) else {
            return grants.statement(for: ["EVENT"])
        }
        let hasOldServer = view.allFacts.values.contains { $0.release < ServerVersion(8, 2, 0) }
        return grants.statement(for: ["EVENT", hasOldServer ? "SUPER" : "SET_ANY_DEFINER"])
    }

    /// The hooks that have failed lately, unless the same event has succeeded since.
    var hookAlerts: [AlertAnswer] {
        var last: [[String]: HistoryEvent] = [:]
        // A failover goes on after the hook for `closed`, whatever its result.
        for event in history.events where event.kind.hasHook && event.kind != .closed && event.hook != .due {
            last[[event.kind.rawValue, event.cause == nil ? event.subject : ""]] = event
        }
        return last.values.sorted { $0.number < $1.number }.compactMap { event in
            guard case .failed(let failure) = event.hook, event.time / 1000 + Self.hookAlertSeconds > view.now else { return nil }
            return AlertAnswer(
                code: .hookFailed, subject: event.subject,
                message: "the hook for the event '\(event.kind.rawValue)' of \(event.subject) at \(UnixTime.text(event.time / 1000)) "
                    + failure,
                hint: "Perform the hook's actions manually. Its output is in the log of the node that was the leader at the time.")
        }
    }
}
