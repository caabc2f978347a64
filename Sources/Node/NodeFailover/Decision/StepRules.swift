import Common
import LogFormat
import MySQLClient

/// The course of a change of the primary. The log has its step:
///
///     open ── failover ──────────────────▶ closed ──▶ chosen ──▶ open
///       └──── switchover ──▶ leaving ──────▶┘
struct StepRules: RuleList {
    static let rules: [Rule<Self>] = [
        Rule("follow a bypass", \.followBypass),
        Rule("wait for a poll of the named server", \.waitForNamed),
        // open
        Rule("replace a stalled primary", \.replaceStuck),
        Rule("replace an unreachable primary", \.replaceSilent),
        Rule("replace a crashed primary", \.replaceCrashed),
        Rule("tend the primary", \.tendPrimary),
        // leaving
        Rule("switch over", \.switchOver),
        Rule("switch over without the primary", \.switchOverInSilence),
        // closed and chosen
        Rule("go back to the former primary", \.goBack),
        Rule("choose the best candidate", \.choose),
        Rule("prepare the chosen server", \.prepare),
        // open and closed
        Rule("tend the other servers") { $0.decision.reconcileReplicas() },
        Rule("keep the scheduled events") { $0.decision.reconcileEvents() },
        Rule("wait for a task", \.waitForTask),
        Rule("wait for a candidate", \.waitForCandidate),
    ]

    let decision: FailoverDecision
    let primary: PrimaryStep

    private var facts: ObservedServer? { decision.changeable(primary.server) }

    /// An operator has let the primary commit without the cluster.
    private var followBypass: Action? { view.bypasses.isEmpty ? nil : BypassRules(decision: decision, primary: primary).action }

    /// An operator has named a server, and a task has just ended there. The server may have clients already, so it must not look as if it
    /// were gone.
    private var waitForNamed: Action? {
        view.settings.openPrimary == nil && view[primary.target].awaitsAnswer ? .wait(for: primary.target) : nil
    }

    /// The primary responds, but its disk is full or hangs.
    private var replaceStuck: Action? { primary.step == .open && decision.isPrimaryStuck ? decision.replace(because: .stuck) : nil }

    /// The primary's host has lost its power or its network.
    private var replaceSilent: Action? {
        primary.step == .open && facts == nil && view.isPrimaryOverdue ? decision.replace(because: .silence) : nil
    }

    /// The primary's host refuses connections, so the leader need not wait for the timeout. There are two more conditions:
    /// - The dump has ended. A clean shutdown closes the port while clients still commit.
    /// - A candidate has caught up. Otherwise a restart of the primary may be faster.
    private var replaceCrashed: Action? {
        guard primary.step == .open, facts == nil, !view.isPrimaryOverdue else { return nil }
        guard view.isPrimaryRefusing, view.isDumpCut, view.settings.policy.crashMilliseconds != nil else { return nil }
        guard decision.automaticCandidates.contains(where: decision.hasEverything) else { return nil }
        return decision.replace(because: .silence, hasCrashed: true)
    }

    private var tendPrimary: Action? {
        guard primary.step == .open, let server = view.settings[primary.server], let facts else { return nil }
        return PrimaryRules(decision: decision, server: server, facts: facts).action
    }

    private var switchOver: Action? {
        guard primary.step == .leaving, let server = view.settings[primary.server], let facts else { return nil }
        return SwitchoverRules(decision: decision, primary: primary, server: server, facts: facts).action
    }

    /// The primary fails during a switchover. If the hook has not allowed the switchover, only the rules of an automatic failover can replace
    /// it. Only an operator who adds `--force` accepts a loss.
    private var switchOverInSilence: Action? {
        guard primary.step == .leaving else { return nil }
        let isDue = view.waitsForHook ? view.isPrimaryOverdue : view.isPrimarySilent && view.lossRisk == nil
        return (isDue ? decision.replace(because: view.waitsForHook ? .silence : .request) : nil) ?? .wait(for: primary.server)
    }

    /// A switchover has closed a sound primary, and the chosen server then fails. Writers must not wait for it, so the former primary returns.
    private var goBack: Action? {
        guard primary.step != .open, let name = decision.wayBack, let former = view.settings[name] else { return nil }
        guard !view[name].hasFailed, !view.waitsForHook, isOnlyWaiting, decision.serversWithClients.isEmpty else { return nil }
        // A chosen server that accepts writes may have clients.
        if primary.step == .chosen, primary.server == name || decision.isPromotedByHand(primary.server) { return nil }
        return decision.reasonNotToChoose(former) == nil ? .change(.choose(name)) : decision.fenceFormerPrimary
    }

    private var isOnlyWaiting: Bool {
        switch choose ?? prepare ?? decision.reconcileReplicas() {
        case nil, .wait: true
        default: false
        }
    }

    /// The log no longer accepts transactions of the former primary. If all candidates have failed, they are tried again. If no other server
    /// is left, a former primary may become the primary again.
    private var choose: Action? {
        guard primary.step == .closed else { return nil }
        let best = decision.candidates(besides: decision.failedCandidates).first ?? decision.candidates(besides: []).first
        return best.map { .change(.choose($0)) }
    }

    private var prepare: Action? { primary.step == .chosen ? ChoiceRules(decision, primary).action : nil }

    private var waitForTask: Action? {
        primary.step == .open ? view.names { $0.task != nil }.min().flatMap(decision.waitForTask) : nil
    }

    /// A primary is needed, and no server can become it. The other nodes show this text.
    private var waitForCandidate: Action? {
        guard primary.step == .open else { return decision.waitForAdopted ?? .wait(for: FailoverDecision.anyCandidate) }
        guard decision.lacksCandidate else { return nil }
        guard !decision.candidates(besides: decision.primaryName).isEmpty else { return .wait(for: FailoverDecision.anyCandidate) }
        return .wait(for: "a server in zone \(decision.primaryZone) to replace the failed primary (other zones need a manual failover)")
    }
}
