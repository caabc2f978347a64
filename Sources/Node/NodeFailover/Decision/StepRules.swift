import LogFormat
import MySQLClient

/// The main list of the ``FailoverDecision``; the first rule that applies wins. It takes a failover or switchover through the steps that
/// the cluster log stores in ``PrimaryStep``, and manages the other servers in between.
///
///     open ── failover ──────────────────▶ closed ──▶ chosen ──▶ open
///       └──── switchover ──▶ leaving ──────▶┘
///
/// - `open`: there is a current primary, and Kingbus acknowledges its commits.
/// - `leaving`: a switchover makes the primary read-only, and waits for a replica to catch up.
/// - `closed`: Kingbus has stopped acknowledging the former primary, so the log no longer grows.
/// - `chosen`: a candidate catches up, and is prepared for its promotion.
struct StepRules: RuleList {
    static let rules: [Rule<Self>] = [
        Rule("follow a bypass", \.followBypass),
        Rule("wait for a poll of the named server", \.waitForNamed),
        // open
        Rule("replace a primary that cannot commit", \.replaceStuck),
        Rule("replace an unreachable primary", \.replaceUnreachable),
        Rule("replace a crashed primary", \.replaceCrashed),
        Rule("reconcile the primary", \.reconcilePrimary),
        // leaving
        Rule("switch over", \.switchOver),
        Rule("switch over without the primary", \.switchOverWithoutPrimary),
        // closed and chosen
        Rule("revert to the former primary", \.revert),
        Rule("choose the best candidate", \.choose),
        Rule("prepare the chosen server", \.prepare),
        // open and closed
        Rule("reconcile the other servers") { $0.decision.reconcileReplicas() },
        Rule("reconcile the scheduled events") { $0.decision.reconcileEvents() },
        Rule("wait for a task", \.waitForTask),
        Rule("wait for a candidate", \.waitForCandidate),
    ]

    let decision: FailoverDecision
    let primary: PrimaryStep

    /// Nil if the server of this step has no current response, or if Kingbus must leave it alone.
    private var facts: ObservedServer? { decision.changeable(primary.server) }

    /// An operator has started a bypass, in which the primary commits without waiting for the cluster.
    private var followBypass: Action? { view.bypasses.isEmpty ? nil : BypassRules(decision: decision, primary: primary).action }

    /// An operator has named the next primary, and may have promoted it manually, so that it has clients. After any task there, its last
    /// response is outdated. Without this rule it would count as unreachable, and another server could be chosen.
    private var waitForNamed: Action? {
        view.settings.openPrimary == nil && view[primary.target].awaitsResponse ? .wait(for: primary.target) : nil
    }

    /// The primary responds, but its disk is full or hangs.
    private var replaceStuck: Action? { primary.step == .open && decision.isPrimaryStuck ? decision.replacePrimary(because: .stuck) : nil }

    /// The primary's host has lost its power or its network.
    private var replaceUnreachable: Action? {
        primary.step == .open && facts == nil && view.isPrimaryOverdue ? decision.replacePrimary(because: .silence) : nil
    }

    /// The primary's host refuses connections, so the leader need not wait for the timeout. There are two more conditions:
    /// - The dump has ended. A clean shutdown closes the port while clients still commit.
    /// - A candidate has caught up. Otherwise a restart of the primary may be faster.
    private var replaceCrashed: Action? {
        guard primary.step == .open, facts == nil, !view.isPrimaryOverdue else { return nil }
        guard view.isPrimaryRefusing, view.isDumpBroken, view.settings.policy.crashMilliseconds != nil else { return nil }
        guard decision.preferred(among: decision.automaticCandidates).contains(where: decision.hasCaughtUp) else { return nil }
        return decision.replacePrimary(because: .silence, hasCrashed: true)
    }

    private var reconcilePrimary: Action? {
        guard primary.step == .open, let server = view.settings[primary.server], let facts else { return nil }
        return PrimaryRules(decision: decision, server: server, facts: facts).action
    }

    private var switchOver: Action? {
        guard primary.step == .leaving, let server = view.settings[primary.server], let facts else { return nil }
        return SwitchoverRules(decision: decision, primary: primary, server: server, facts: facts).action
    }

    /// The primary becomes unreachable during a switchover. The switchover continues only if no confirmed commit can be lost; an operator
    /// accepts a loss with `failover --force`.
    ///
    /// If the hook `before-change` has not allowed the switchover yet, the operator's request does not count. The primary is then replaced
    /// only under the conditions of an automatic failover.
    ///
    /// While it cannot be replaced, the other servers are reconciled, because the only candidate may be a former primary that has yet to
    /// rejoin. During maintenance of the cluster, a former primary is only fenced.
    private var switchOverWithoutPrimary: Action? {
        guard primary.step == .leaving else { return nil }
        let isDue = view.waitsForHook ? view.isPrimaryOverdue : view.isPrimaryUnreachable && view.lossRisk == nil
        if isDue, let action = decision.replacePrimary(because: view.waitsForHook ? .silence : .request) { return action }
        guard view.isPrimaryUnreachable else { return .wait(for: primary.server) }
        return (view.clusterMaintenance == nil ? decision.reconcileReplicas() : decision.fenceFormerPrimary) ?? .wait(for: primary.server)
    }

    /// Kingbus has stopped acknowledging a healthy primary for a switchover, and the promotion then makes no progress, for example because
    /// the chosen server has failed. Writers must not wait for that server, so the former primary is chosen again. If it is not a candidate
    /// yet, it is fenced first. The rule does not apply if clients have committed on a replica.
    private var revert: Action? {
        guard primary.step != .open, let name = decision.fallbackPrimary, let former = view.settings[name] else { return nil }
        guard !view[name].hasFailed, !view.waitsForHook, isOnlyWaiting, decision.serversWithClients.isEmpty else { return nil }
        // A chosen server that accepts writes may have clients.
        if primary.step == .chosen, primary.server == name || decision.isPromotedByHand(primary.server) { return nil }
        return decision.reasonNotToChoose(former) == nil ? .change(.choose(name)) : decision.fenceFormerPrimary
    }

    /// Whether the other rules could only wait now.
    private var isOnlyWaiting: Bool {
        switch choose ?? prepare ?? decision.reconcileReplicas() {
        case nil, .wait: true
        default: false
        }
    }

    /// The log no longer accepts transactions of the former primary, so the candidates can be compared. If a task has failed at each
    /// candidate, they are all tried again. A former primary can be a candidate, too.
    private var choose: Action? {
        guard primary.step == .closed else { return nil }
        let best = decision.candidates(besides: decision.failedCandidates).first ?? decision.candidates(besides: []).first
        return best.map { waitForCompleteServer(insteadOf: $0) ?? .change(.choose($0)) }
    }

    /// The best candidate's rows differ, and another server is no candidate only because its poll is due, as after a leader change.
    private func waitForCompleteServer(insteadOf best: String) -> Action? {
        guard decision.differs(best), best != primary.target, view.stepAge < ChoiceRules.timeout else { return nil }
        let due = view.settings.servers.first { server in
            server.standing == .member && server.priority > 0 && view[server.name].awaitsResponse && !decision.differs(server.name)
        }
        return due.map { .wait(for: $0.name) }
    }

    private var prepare: Action? { primary.step == .chosen ? ChoiceRules(decision, primary).action : nil }

    /// Shows a running task, such as a rollback, in the status.
    private var waitForTask: Action? { primary.step == .open ? view.names { $0.task != nil }.min().flatMap(decision.waitForTask) : nil }

    /// A primary is needed, and no server can become it. The other nodes show this text.
    private var waitForCandidate: Action? {
        guard primary.step == .open else { return decision.waitForAdopted ?? .wait(for: FailoverDecision.anyCandidate) }
        guard decision.lacksCandidate else { return nil }
        guard !decision.candidates(besides: decision.primaryName).isEmpty else { return .wait(for: FailoverDecision.anyCandidate) }
        return .wait(for: "a server in zone \(decision.primaryZone) to replace the failed primary (other zones need a manual failover)")
    }
}
