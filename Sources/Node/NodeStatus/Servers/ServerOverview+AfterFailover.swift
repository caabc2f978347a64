import ClusterAPI
import Common
import LogFormat
import MySQLClient
import NodeBase
import NodeFailover

/// Alerts about Kingbus's work after a failover or switchover: enabling scheduled events on the new primary, and running the hook.
extension ServerOverview {
    /// How long a failed hook raises an alert. The alert must expire, because Kingbus cannot see when an operator has done the hook's work.
    private static let hookAlertSeconds: UInt64 = 3600

    /// The alert if scheduled events that ran on a former primary do not run on this primary.
    func stoppedEventsAlert(_ server: RegisteredServer, _ facts: ObservedServer) -> ServerAlert? {
        guard case let events = decision.stoppedEvents, !events.isEmpty else { return nil }
        let grant = grantForEvents(facts).map { "Run on the primary: \($0). " } ?? ""
        let isEnabling = settings.policy.enablesEvents
        return ServerAlert(
            code: .eventsDisabled,
            predicate: "is the primary, but scheduled events that ran on a former primary are disabled: \(events.brief)"
                + (isEnabling ? failureSuffix(at: server) : ""),
            hint: grant + (isEnabling ? "Kingbus is trying to enable them. " : "Run kingbus-ctl failover settings --enable-events. ")
                + "Or enable each event on the primary with ALTER DEFINER = … EVENT … ENABLE, and switch its event scheduler on. "
                + "Disable unneeded events with ALTER EVENT.")
    }

    /// Warns before a failover that Kingbus could not enable the scheduled events on this server. A cluster without scheduled events does
    /// not need these privileges.
    func eventPrivilegesAlert(_ server: RegisteredServer, _ facts: ObservedServer) -> ServerAlert? {
        guard settings.policy.enablesEvents, !settings.scheduledEvents.names.isEmpty, role(of: server) == .primary,
            let grant = grantForEvents(facts)
        else { return nil }
        return ServerAlert(
            code: .eventsDisabled, predicate: "does not grant the Kingbus account the privileges to see and enable all scheduled events",
            hint: "Run on the primary: \(grant). "
                + "Or leave the events to an operator with kingbus-ctl failover settings --no-enable-events.")
    }

    /// The statement that lets Kingbus see events, and enable them with their definers; nil if it can. The statement replicates. MySQL 8.0
    /// does not know SET_ANY_DEFINER, and 8.4 does not know SET_USER_ID, so either would stop the applier of the other release. All
    /// releases know SUPER.
    private func grantForEvents(_ facts: ObservedServer) -> String? {
        guard let grants = facts.grants else { return nil }
        if ["SUPER", "SET_ANY_DEFINER", "SET_USER_ID"].contains(where: { grants.has($0) }) { return grants.statement(for: ["EVENT"]) }
        return grants.statement(for: ["EVENT", doAllServersRun(atLeast: ServerVersion(8, 2, 0)) ? "SET_ANY_DEFINER" : "SUPER"])
    }

    /// An alert for each hook that has failed recently, unless the hook has run again for the same kind of event.
    var hookAlerts: [AlertAnswer] {
        var last: [[String]: HistoryEvent] = [:]
        // A failed `closed` hook is only logged or, if required, is repeated. An event with a cause is a primary change, and replaces
        // the earlier ones of its kind for all servers. Other events replace only those of the same server.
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
