import Common
import LogFormat
import MySQLClient

/// The rules that decide whether the chosen server stays chosen. It may not respond.
struct ChoiceRules: RuleList {
    static let rules: [Rule<Self>] = [
        Rule("keep a chosen server that has clients", \.keepWithClients),
        Rule("choose the adopted server", \.chooseAdopted),
        Rule("choose the named server", \.chooseNamed),
        Rule("wait for a poll of the chosen server", \.waitForAnswer),
        Rule("choose another server after a failure", \.chooseAfterFailure),
        Rule("promote the chosen server", \.promote),
        Rule("examine the chosen server's own transactions", \.examine),
        Rule("let a chosen former primary rejoin", \.rejoin),
        Rule("wait for the chosen server", \.wait),
    ]

    /// A chosen server that does not respond or catch up for this long is given up, in seconds.
    static let timeout = 3.0

    let decision: FailoverDecision
    private let primary: PrimaryStep
    /// The other candidates that have not failed, the best one first.
    private let others: [String]
    /// Whether it could still become the primary. Somebody may have changed it, or its priority, since it was chosen.
    private let isUsable: Bool

    init(_ decision: FailoverDecision, _ primary: PrimaryStep) {
        self.decision = decision
        self.primary = primary
        others = decision.candidates(besides: decision.failedCandidates.union([primary.server]))
        isUsable = decision.view.settings[primary.server].map { decision.reasonNotToOpen($0) == nil } ?? false
    }

    private var name: String { primary.server }
    private var record: ServerRecord { view[name] }
    private var facts: ObservedServer? { decision.changeable(name) }
    /// Whether its response after a task is on its way. That it is missing says nothing against the server.
    private var isAsked: Bool { record.awaitsAnswer && !record.hasFailed }

    /// An adopted server has clients, so a task that failed there is tried again. It may only be one from before the adoption.
    private var isGivenUp: Bool {
        let isAdopted = name == primary.target && decision.isPromotedByHand(name)
        return !isUsable || record.hasFailed && !isAdopted
    }

    /// An impatient operator has made the chosen server writable, and clients have committed there. Choosing another server would make it a
    /// former primary, and end their writes.
    private var keepWithClients: Action? {
        guard !isUsable, view.settings[name]?.standing == .member, decision.isPromotedByHand(name), let facts,
            !facts.executed.isSubset(of: view.log)
        else { return nil }
        return decision.reconcileReplicas() ?? .wait(for: "\(name) to become read-only")
    }

    /// An operator has promoted another server by hand, and has run `failover adopt`. No other server may be promoted then.
    private var chooseAdopted: Action? {
        guard let adopted = decision.adopted, adopted != name else { return nil }
        return others.isEmpty ? decision.reconcileReplicas() ?? decision.waitForAdopted : .change(.choose(adopted))
    }

    /// The chosen server lags, and an operator has named another one meanwhile.
    private var chooseNamed: Action? {
        guard others.first == primary.target, decision.changeable(primary.target)?.isLocked == false else { return nil }
        let isLagging = !decision.hasEverything(name) && name != decision.wayBack && !isAsked
        return isLagging || decision.isPromotedByHand(primary.target) ? .change(.choose(primary.target)) : nil
    }

    /// A task has just ended, or a new leader has not polled the server yet.
    private var waitForAnswer: Action? {
        let mayAnswer = facts == nil && !record.hasFailed && view.stepAge < Self.timeout
        return isGivenUp && (isAsked || mayAnswer) ? .wait(for: name) : nil
    }

    /// The chosen server has crashed, too, or cannot stop its replication.
    private var chooseAfterFailure: Action? { isGivenUp ? others.first.map { .change(.choose($0)) } : nil }

    private var promote: Action? {
        guard isUsable, !record.isBackingOff, let server = view.settings[name], let facts else { return nil }
        return PromotionRules(decision: decision, primary: primary, server: server, facts: facts, others: others).action
    }

    /// Cron has run FLUSH at the chosen server. A new leader does not know that the last one has found these transactions harmless.
    private var examine: Action? { view.settings[name].flatMap(decision.examineOwnTransactions) }

    /// A former primary is the last server, and has got an errant transaction or lost one since it was chosen.
    private var rejoin: Action? {
        guard let server = view.settings[name], server.standing != .member, record.task == nil, let facts else { return nil }
        return ServerRules(decision: decision, server: server, facts: facts).action
    }

    /// No other server can become the primary at the moment. A former primary may, once it is fenced.
    private var wait: Action? {
        decision.reconcileReplicas() ?? decision.waitForAdopted ?? .wait(for: "\(name), or another server that can be promoted")
    }
}
