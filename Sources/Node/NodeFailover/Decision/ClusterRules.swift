import LogFormat
import MySQLClient

/// The rules that come before all others. Most of them limit what Kingbus does during maintenance.
struct ClusterRules: RuleList {
    static let rules: [Rule<Self>] = [
        Rule("kill the session of an earlier task", \.endEarlierTask),
        Rule("track durability", \.decision.trackDurability),
        Rule("continue the reset of a binlog", \.decision.continueReset),
        Rule("check for transactions that were rolled back elsewhere", \.decision.checkCovers),
        Rule("end an expired maintenance", \.endMaintenance),
        Rule("hold a replica during maintenance", \.holdInMaintenance),
        Rule("resume the maintenance after a change", \.resumeMaintenance),
        Rule("change no server during maintenance", \.limitInMaintenance),
    ]

    /// For how long after a change during maintenance Kingbus tries to enable scheduled events, in seconds.
    private static let eventSeconds: UInt64 = 60

    let decision: FailoverDecision

    /// Nil while the primary changes. Maintenance never stops a change that has begun.
    private var primary: PrimaryStep? { view.settings.primary.flatMap { $0.step == .open ? $0 : nil } }

    /// A former leader was paused in the middle of a task, and its session still holds the ``TaskLock``. Its next statement could change the
    /// server at any time. Maintenance allows this, because the session is Kingbus's own. That of an operator's request ends by itself.
    private var endEarlierTask: Action? {
        view.names { $0.unsettledFacts != nil && $0.isReady && !$0.isRequested }.min().map { .perform(.endEarlierTask, on: $0) }
    }

    /// An operator has forgotten to end a maintenance. Without this, automatic failover would stay off.
    private var endMaintenance: Action? {
        guard primary != nil, view.settings.maintenance.contains(where: { $0.until <= view.now }) else { return nil }
        return .change(.endMaintenance)
    }

    /// An operator sets a replication filter during maintenance, and removes it before the end. The replica then lacks rows, and nothing shows
    /// that later. Holding it changes nothing at the server.
    private var holdInMaintenance: Action? {
        guard primary != nil else { return nil }
        for server in view.settings.servers where view[server.name].state == .replica {
            guard view.maintenance(of: server.name) ?? view.maintenance(of: "") != nil, let facts = decision.observed(server.name)
            else { continue }
            let action = ReplicaRules(decision: decision, server: server, facts: facts).action
            if case .change(.standing(.held, _, _, _, _)) = action { return action }
        }
        return nil
    }

    /// An operator has switched over during maintenance of the cluster. The maintenance holds again once the new primary is writable and has
    /// its settings. This must not depend on steps that can fail for good: until then, Kingbus would open the server again after a restart.
    private var resumeMaintenance: Action? {
        guard let primary, let maintenance = view.maintenance(of: ""), maintenance.epoch < primary.epoch else { return nil }
        // A server that was promoted by hand is writable at once, and gets its settings later.
        guard let new = decision.changeable(primary.server), view[primary.server].task == nil else { return nil }
        return !new.isYetToBeOpened && new.waitsForACK && new.startsClosed ? .change(.resumeMaintenance) : nil
    }

    /// An operator restarts servers or changes their settings during maintenance of the cluster, and Kingbus must not interfere. It still
    /// fences a former primary, whose clients would wait forever.
    private var limitInMaintenance: Action? {
        guard let primary, let maintenance = view.maintenance(of: ""), maintenance.epoch >= primary.epoch else { return nil }
        switch decision.wanted {
        case .perform, .change(.standing):
            return decision.fenceFormerPrimary ?? finishChange(to: primary, during: maintenance) ?? .wait(for: "maintenance to end")
        default: return nil
        }
    }

    /// What is left of a change during the maintenance: the former primary rejoins, and events are enabled. Nil if there is nothing to do.
    private func finishChange(to primary: PrimaryStep, during maintenance: Maintenance) -> Action? {
        guard maintenance.since <= primary.since else { return nil }
        if let former = view.settings[primary.former], former.standing != .member, let action = decision.reconcileReplicas() {
            return action
        }
        return view.now < primary.since + Self.eventSeconds ? decision.reconcileEvents() : nil
    }
}
