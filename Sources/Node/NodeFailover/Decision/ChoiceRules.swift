import Common
import LogFormat
import MySQLClient

/// The rules for the step of a failover or switchover in which the log names a candidate that is not promoted yet. ``StepRules`` call them,
/// even if that server does not respond. They decide whether to choose another server; if not, ``PromotionRules`` take over.
struct ChoiceRules: RuleList {
    static let rules: [Rule<Self>] = [
        Rule("keep a chosen server that has clients", \.keepWithClients),
        Rule("choose the adopted server", \.chooseAdopted),
        Rule("choose the named server", \.chooseNamed),
        Rule("wait for a poll of the chosen server", \.waitForResponse),
        Rule("choose another server after a failure", \.chooseAfterFailure),
        Rule("promote the chosen server", \.promote),
        Rule("examine the chosen server's errant transactions", \.examine),
        Rule("let a chosen former primary rejoin", \.rejoin),
        Rule("wait for the chosen server", \.wait),
    ]

    /// A chosen server that does not respond or catch up for this long may be replaced by another candidate, in seconds.
    static let timeout = 3.0

    let decision: FailoverDecision
    private let primary: PrimaryStep
    /// The other candidates that have not failed, the best one first.
    private let others: [String]
    /// Whether the chosen server can still be promoted. Somebody may have changed the server or its priority since it was chosen.
    private let isUsable: Bool

    init(_ decision: FailoverDecision, _ primary: PrimaryStep) {
        self.decision = decision
        self.primary = primary
        others = decision.candidates(besides: decision.failedCandidates.union([primary.server]))
        isUsable = decision.view.settings[primary.server].map { decision.reasonNotToPromote($0) == nil } ?? false
    }

    private var name: String { primary.server }
    private var record: ServerRecord { view[name] }
    private var facts: ObservedServer? { decision.changeable(name) }
    /// Whether the first poll after a successful task is still due. The facts are then missing, but that is no sign of a failure.
    private var isResponseDue: Bool { record.awaitsResponse && !record.hasFailed }

    /// Whether the server cannot be promoted now, or a task has failed there. A failed task does not count at an adopted server, which an
    /// operator has promoted manually. That server has clients, and the failure may be older than the adoption, so the task is retried.
    private var isUnfit: Bool { !isUsable || record.hasFailed && !decision.isAdoptedTarget(name) }

    /// An impatient operator has made the chosen server writable, and clients have committed there. These errant transactions prevent its
    /// promotion. But choosing another server would disconnect those clients, so Kingbus waits for the operator.
    private var keepWithClients: Action? {
        guard !isUsable, view.settings[name]?.standing == .member, decision.isPromotedByHand(name), let facts,
            !facts.executed.isSubset(of: view.log)
        else { return nil }
        return decision.reconcileReplicas() ?? .wait(for: "\(name) to become read-only")
    }

    /// An operator has promoted another server by hand, and has run `servers adopt`. No other server may be promoted then.
    private var chooseAdopted: Action? {
        guard let adopted = decision.adopted, adopted != name else { return nil }
        return others.isEmpty ? decision.reconcileReplicas() ?? decision.waitForAdopted : .change(.choose(adopted))
    }

    /// An operator has named another candidate since the choice. Kingbus changes to the named server if the chosen server lags, or if the
    /// named server was promoted manually. A former primary to which a switchover reverts is not replaced for its lag.
    private var chooseNamed: Action? {
        guard others.first == primary.target, decision.changeable(primary.target)?.isLocked == false else { return nil }
        let isLagging = !decision.hasCaughtUp(name) && name != decision.fallbackPrimary && !isResponseDue
        return isLagging || decision.isPromotedByHand(primary.target) ? .change(.choose(primary.target)) : nil
    }

    /// The server may look unfit only for lack of a current response: a task has just ended there, or a new leader has not polled it yet.
    private var waitForResponse: Action? {
        let mayStillRespond = facts == nil && !record.hasFailed && view.stepAge < Self.timeout
        return isUnfit && (isResponseDue || mayStillRespond) ? .wait(for: name) : nil
    }

    /// The chosen server has crashed, too, or cannot stop its replication. If only a task has failed, it is repeated for a while
    /// before a server whose rows differ is chosen.
    private var chooseAfterFailure: Action? {
        guard isUnfit else { return nil }
        let substitutes = isUsable || record.awaitsResponse ? decision.substitutes(for: name, among: others) : others
        return substitutes.first.map { .change(.choose($0)) }
    }

    private var promote: Action? {
        guard isUsable, !record.isBackingOff, let server = view.settings[name], let facts else { return nil }
        return PromotionRules(decision: decision, primary: primary, server: server, facts: facts, others: others).action
    }

    /// A cron job's FLUSH has left harmless errant transactions at the chosen server. A new leader has to examine them again.
    private var examine: Action? { view.settings[name].flatMap(decision.examineErrantTransactions) }

    /// The chosen server is a former primary, and has gained an errant transaction or lost a transaction since it was chosen. No other
    /// candidate is left, so the rules for a rejoin repair it. The same holds for a replica that turns out to be a restored copy.
    private var rejoin: Action? {
        guard let server = view.settings[name], record.task == nil, let facts,
            server.standing != .member || decision.isRestored(server, facts), !decision.awaitsComparison(server, facts)
        else { return nil }
        return ServerRules(decision: decision, server: server, facts: facts).action
    }

    /// No server can be promoted now. The others are still reconciled, because a former primary can become a candidate once it is fenced.
    private var wait: Action? {
        decision.reconcileReplicas() ?? decision.waitForAdopted ?? .wait(for: "\(name), or another server that can be promoted")
    }
}
