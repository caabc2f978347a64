import Common
import LogFormat
import MySQLClient

/// Decides what the leader does next with the registered MySQL servers: a failover, a switchover, a rejoin, or a repair of their settings.
/// ``Failover`` builds a ``View`` from the cluster log and the last polls, carries out the ``next`` action, and decides again.
///
/// The first rule that applies gives the action; see ``RuleList``. ``RecoveryRules`` come first, then ``ClusterRules``,
/// and then ``StepRules``.
///
/// Everything that must survive a leader change is in ``FailoverSettings``, which is part of the cluster log. So a new leader makes the
/// same decision, and repeats at most one task at each server.
package struct FailoverDecision {
    enum Action: Hashable, Sendable {
        /// There is nothing to do. For its meaning as the result of a rule, see ``RuleList``.
        case idle
        /// The text completes "waiting for …".
        case wait(for: String)
        case change(Change)
        case perform(ServerTask, on: String)
    }

    let view: View
    /// Nil unless the caller wants to know which rules apply.
    let trace: RuleTrace?

    package init(_ view: View) { self.init(view, trace: nil) }

    init(_ view: View, trace: RuleTrace?) {
        self.view = view
        self.trace = trace
    }

    var next: Action {
        let action = RecoveryRules(decision: self).action ?? ClusterRules(decision: self).action ?? nextWithoutMaintenance
        return action == .idle ? coverAbandoned ?? .idle : action
    }

    /// What ``next`` would be without maintenance of the cluster.
    var nextWithoutMaintenance: Action {
        guard let primary = view.settings.primary else { return .wait(for: "a registered server") }
        return StepRules(decision: self, primary: primary).action ?? .idle
    }

    /// The current facts of a server. Nil if it has no current response, or if Kingbus must not manage it, for example because another
    /// server responds at its address. Maintenance does not hide the facts: Kingbus must still see that a server is writable.
    func observed(_ name: String) -> ObservedServer? {
        view[name].facts.flatMap { view.settings[name]?.reasonToLeaveAlone($0) == nil ? $0 : nil }
    }

    /// The ``observed(_:)`` facts of a server that Kingbus may change or choose: it is neither in maintenance nor being detached.
    package func changeable(_ name: String) -> ObservedServer? { view.isLeftAlone(name) ? nil : observed(name) }

    static let anyCandidate = "a server that can be promoted"

    /// Whether a new primary is needed, and this node knows no candidate. Another node may reach one, and should then become the leader.
    var lacksCandidate: Bool {
        guard view.hasAuthority else { return false }
        // After a task, a server has no facts until its next poll. That is no reason for a leader change.
        guard view.servers.values.allSatisfy({ !$0.awaitsResponse || $0.isBackingOff }) else { return false }
        guard view.settings.openPrimary != nil else { return view.settings.primary != nil && candidates(besides: []).isEmpty }
        return view.isPrimaryOverdue && reasonNotToReplace == nil && automaticCandidates.isEmpty
    }

    var waitForAdopted: Action? {
        let role = view.settings.isInheriting ? "was named after the recovery" : "was promoted manually"
        return adopted.map { .wait(for: "\($0), which \(role), or for an operator to specify another server") }
    }

    func waitForTask(of name: String) -> Action? { view[name].task.map { .wait(for: "\(name) to \($0.goal)") } }

    /// Whether the primary responds, but its commits have waited for a full or hanging disk for the time of `--stuck-after`. This counts
    /// even while an earlier task holds the ``TaskLock`` there. The failover is as safe as that of an unreachable primary.
    package var isPrimaryStuck: Bool {
        guard let limit = view.settings.policy.stuckSeconds, let name = view.settings.openPrimary?.name else { return false }
        return (changeable(name) != nil || view[name].unsettledFacts != nil) && view[name].progress.diskSeconds >= limit
    }

    /// The first step of a failover; nil if the primary must not be replaced, or if there is no candidate. The limits of automatic failover
    /// do not apply if an operator has requested the change.
    func replacePrimary(because cause: PrimaryStep.Cause, hasCrashed: Bool = false) -> Action? {
        let isAutomatic = cause != .request
        guard (isAutomatic ? reasonNotToReplace : obstacleToPromotion(nil)) == nil else { return nil }
        guard !(isAutomatic ? automaticCandidates : candidates(besides: primaryName)).isEmpty else { return nil }
        let symptom: PrimaryStep.Symptom? = hasCrashed ? .crash : cause == .silence && view.isPrimaryHostSilent ? .silentHost : nil
        return .change(.stopAcknowledging(cause, lossRisk: view.lossRisk, respondedAt: view.respondedAt, symptom: symptom))
    }

    /// Why only an operator may replace the primary; nil if automatic failover is allowed, even if there is no candidate.
    package var reasonNotToReplace: String? {
        if !view.hasAuthority { return view.isReplaced ? "the cluster was replaced" : "the recovery has not ended" }
        if !view.settings.isAutomatic { return "automatic failover is disabled" }
        if let maintenance = view.settings.maintenanceOfPrimary(at: view.now) { return "\(maintenance.subject) is in maintenance" }
        guard view.settings.mayChangeAutomatically(at: view.now) else {
            return "\(view.settings.policy.limitReached), so an operator must decide"
        }
        if let obstacle = obstacleToPromotion(nil) { return "\(obstacle), so an operator must decide" }
        return reasonOfLoss
    }

    /// Why only `failover --force` may replace the primary while it is unreachable; nil if no commit can be lost.
    package var reasonOfLoss: String? {
        view.lossRisk.map { "commits that it confirmed to clients could be lost (\($0)), so an operator must decide" }
    }

    /// The name in ``PrimaryStep/server``, as a set that callers can exclude from the candidates. It is empty if no server is registered.
    package var primaryName: Set<String> { Set([view.settings.primary?.server].compactMap(\.self)) }

    /// The writable replicas, which clients could use as a second primary. Two kinds of servers are left out:
    /// - A former primary, because its commits block without an ACK, and Kingbus fences it.
    /// - A server with priority 0 that still replicates, such as a reporting server with its own tables.
    func writableServers(besides excluded: Set<String>) -> [String] {
        view.settings.servers.filter { server in
            guard !excluded.contains(server.name), [.member, .held].contains(server.standing),
                let facts = observed(server.name) ?? view[server.name].unsettledFacts
            else { return false }
            return !facts.isReadOnly && (server.priority > 0 || !facts.isReplicating)
        }
        .map(\.name)
    }

    /// Whether an operator seems to have promoted a replica manually: it is writable, and has stopped replicating or has errant
    /// transactions that may change data. Clients may use it as their primary, so Kingbus must not make it read-only.
    package func isPromotedByHand(_ name: String) -> Bool {
        guard let facts = observed(name), !facts.isReadOnly else { return false }
        return !facts.isReplicating || !facts.executed.subtracting(view.log).isSubset(of: view[name].evidence.harmless)
    }

    /// Whether an operator has promoted this server manually, and has named it as the next primary.
    func isAdoptedTarget(_ name: String) -> Bool { name == view.settings.primary?.target && isPromotedByHand(name) }

    private func staysWritable(_ name: String) -> Bool { isPromotedByHand(name) || view.isLeftAlone(name) }

    /// The writable replicas that have commits which the cluster does not have.
    var serversWithClients: [String] { writableServers(besides: []).filter { observed($0)?.executed.isSubset(of: view.log) != true } }

    /// Why this server, or any server if `name` is nil, could not be made writable: Kingbus must leave another server writable. Callers
    /// check this before Kingbus stops acknowledging the primary, because the cluster would otherwise be left without a primary.
    package func obstacleToPromotion(_ name: String?) -> String? {
        writableServers(besides: primaryName).first { $0 != name && staysWritable($0) }.map { "\($0) is writable" }
    }

    /// The next step that must precede making a server writable; nil if no other replica is writable. This prevents two primaries.
    func makeOthersReadOnly(besides name: String) -> Action? {
        // A switchover that reverts to the former primary only restores the state of a few seconds ago. So it does not wait for a server
        // that stays writable, unless clients have committed on another server.
        let isReverting = name == fallbackPrimary && serversWithClients.allSatisfy { $0 == name }
        guard let other = writableServers(besides: [name]).first(where: { !isReverting || !staysWritable($0) }) else { return nil }
        guard staysWritable(other) || view[other].isBackingOff else {
            return waitForTask(of: other) ?? .perform(.makeReadOnly, on: other)
        }
        return reconcileReplicas() ?? .wait(for: "\(other) to become read-only")
    }
}

extension FailoverPolicy {
    package var limitReached: String {
        maxPerHour == 1 ? "a primary was replaced within the last hour" : "the primary was replaced \(maxPerHour) times within an hour"
    }
}

extension FailoverDecision.Action {
    /// Completes "waiting for …" in the status; empty if there is nothing to wait for.
    var waitsFor: String {
        switch self {
        case .wait(let reason): reason
        case .idle, .change: ""
        case .perform(let task, let name): "\(name) to \(task.goal)"
        }
    }
}
