import LogFormat
import MySQLClient

/// The first list of the ``FailoverDecision``. Its first seven rules also apply during maintenance. The others end a maintenance, or limit
/// what Kingbus does during one. If no rule applies, ``StepRules`` decide.
struct ClusterRules: RuleList {
    static let rules: [Rule<Self>] = [
        Rule("kill the session of an earlier task", \.killEarlierTask),
        Rule("track durability", \.decision.trackDurability),
        Rule("track what may have cost a server rows", \.decision.trackRows),
        Rule("track the named channels", \.decision.trackImports),
        Rule("continue the reset of a binlog", \.decision.continueReset),
        Rule("check for transactions that were rolled back elsewhere", \.decision.checkCovers),
        Rule("continue a move to the other region", \.decision.continueMove),
        Rule("track which users log in", \.decision.trackLogins),
        Rule("end an expired maintenance", \.endMaintenance),
        Rule("hold a replica during maintenance", \.holdInMaintenance),
        Rule("resume the maintenance after a primary change", \.resumeMaintenance),
        Rule("change no server during maintenance", \.limitInMaintenance),
    ]

    /// For how long Kingbus tries to enable scheduled events after a primary change during maintenance, in seconds.
    private static let enableEventsSeconds: UInt64 = 60

    let decision: FailoverDecision

    /// Nil during a failover or switchover. Maintenance never stops a primary change that has begun.
    private var primary: PrimaryStep? { view.settings.primary.flatMap { $0.step == .open ? $0 : nil } }

    /// A former leader was paused in the middle of a task, and its session still holds the ``TaskLock``. Its next statement could change
    /// the server at any time, so the session is killed. Maintenance allows this, because the session is Kingbus's own. A session that
    /// carries out an operator's request is not killed; it ends by itself.
    private var killEarlierTask: Action? {
        view.names { $0.unsettledFacts != nil && $0.isReady && !$0.isRequested }.min().map { .perform(.killEarlierTask, on: $0) }
    }

    /// An operator has forgotten to end a maintenance. Without this, automatic failover would stay off.
    private var endMaintenance: Action? {
        guard primary != nil, view.settings.maintenance.contains(where: { $0.until <= view.now }) else { return nil }
        return .change(.endMaintenance)
    }

    /// A replica skips transactions during maintenance, and an operator removes the cause before the maintenance ends. Nothing shows the
    /// damage later. So a replica is held even during maintenance; a hold changes nothing at the server.
    private var holdInMaintenance: Action? {
        guard primary != nil else { return nil }
        for server in view.settings.servers where view[server.name].state == .replica {
            guard view.maintenance(of: server.name) ?? view.clusterMaintenance != nil, let facts = decision.observed(server.name),
                !decision.awaitsComparison(server, facts)
            else { continue }
            let action = ReplicaRules(decision: decision, server: server, facts: facts).action
            if case .change(.standing(.held, _, _, _, _)) = action { return action }
        }
        return nil
    }

    /// An operator has switched over during maintenance of the cluster, which suspends the maintenance. It resumes once the new primary is
    /// writable and has its settings. The condition must not include steps that can fail permanently: while the maintenance is suspended,
    /// Kingbus would make the primary writable again after a restart.
    private var resumeMaintenance: Action? {
        guard let primary, let maintenance = view.clusterMaintenance, maintenance.epoch < primary.epoch else { return nil }
        // A server that was promoted by hand is writable at once, and gets its settings later.
        guard let new = decision.changeable(primary.server), view[primary.server].task == nil else { return nil }
        return !new.isYetToBeMadeWritable && new.waitsForACK && new.startsSafely ? .change(.resumeMaintenance) : nil
    }

    /// An operator restarts servers or changes their settings during maintenance of the cluster, and Kingbus must not interfere. It still
    /// fences a former primary, whose clients would wait forever.
    private var limitInMaintenance: Action? {
        guard let primary, let maintenance = view.clusterMaintenance, maintenance.epoch >= primary.epoch else { return nil }
        switch decision.nextWithoutMaintenance {
        case .perform, .change(.standing):
            return decision.fenceFormerPrimary ?? finishChange(to: primary, during: maintenance) ?? .wait(for: "maintenance to end")
        default: return nil
        }
    }

    /// Finishes a primary change that happened during this maintenance: the former primary rejoins, and scheduled events are enabled.
    private func finishChange(to primary: PrimaryStep, during maintenance: Maintenance) -> Action? {
        guard maintenance.since <= primary.since else { return nil }
        if let former = view.settings[primary.former], former.standing != .member, let action = decision.reconcileReplicas() {
            return action
        }
        return view.now < primary.since + Self.enableEventsSeconds ? decision.reconcileEvents() : nil
    }
}
