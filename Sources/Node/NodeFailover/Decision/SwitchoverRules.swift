import Common
import LogFormat
import MySQLClient

/// The rules for the first half of a switchover, while the old primary responds. They make it read-only, and wait until the log and a
/// target have all its transactions. Then Kingbus stops acknowledging it. If the promotion stalls, the switchover reverts.
struct SwitchoverRules: ServerRuleList {
    static let rules: [Rule<Self>] = [
        Rule("wait for the old primary's task") { $0.decision.waitForTask(of: $0.name) },
        Rule("abort the switchover", \.abort),
        Rule("wait for the hook before-change") { $0.view.waitsForHook ? .wait(for: "the hook 'before-change'") : nil },
        Rule("wait for a target of the switchover", \.waitForTarget),
        Rule("stop the old primary's named channels", \.stopImports),
        Rule("drain the proxies") { $0.view.waitsForProxies && !$0.facts.isSuperReadOnly ? waitForProxies : nil },
        Rule("make the old primary read-only") { $0.facts.isSuperReadOnly ? nil : $0.perform(.makeReadOnly) },
        Rule("wait for the old primary's last transactions", \.waitForLog),
        Rule("wait for a target to catch up", \.waitForCatchUp),
        Rule("stop acknowledging the old primary", \.stopAcknowledging),
    ]

    /// See ``ProxyDrain``.
    static let waitForProxies = FailoverDecision.Action.wait(for: "the proxies to pause their write connections")

    let decision: FailoverDecision
    let primary: PrimaryStep
    let server: RegisteredServer
    let facts: ObservedServer

    /// If the operator has named a server, only that one can be the next primary.
    private var wanted: [RegisteredServer] {
        view.settings.servers.filter { $0.name != name && decision.isWanted($0, for: primary.target) }
    }

    /// The ``wanted`` servers that can be promoted now, the best one first.
    private var targets: [String] { decision.ordered(wanted.filter { decision.reasonNotToSwitch(to: $0) == nil }) }

    /// Writers have waited too long, or a task has failed, for example because a long statement keeps the primary from becoming read-only.
    /// A switchover that another leader began may be old, so it is aborted, too. The operator can request it again.
    private var abort: Action? {
        // In a move to the other region, about twenty round trips to the old primary come first.
        let timeout = FailoverDecision.switchoverTimeout * (decision.isFarFromVotes(name) ? 2 : 1)
        let isInTime = view.isOwnStep && view.stepAge < timeout
        return isInTime && !record.isBackingOff ? nil : decision.abortSwitchover(at: name, facts)
    }

    /// A backup has begun at the target since the request, or its replication has stopped. The primary is not made read-only meanwhile.
    private var waitForTarget: Action? {
        guard targets.isEmpty else { return nil }
        let reason = wanted.count == 1 ? decision.reasonNotToSwitch(to: wanted[0]) : decision.obstacleToPromotion(nil)
        let subject = primary.target.isEmpty ? FailoverDecision.anyCandidate : "\(primary.target), which cannot be promoted now"
        return .wait(for: subject + (reason.map { " (\($0))" } ?? ""))
    }

    /// The log accepts no transactions of a former primary. Any transaction that the log still lacks would become errant.
    private var waitForLog: Action? { facts.executed.isSubset(of: view.log) ? nil : .wait(for: "the last transactions of \(name)") }

    /// While the target lags, the switchover can still be aborted at once.
    private var waitForCatchUp: Action? {
        targets.contains(where: decision.hasCaughtUp) ? nil : .wait(for: "\(targets.joined(separator: " or ")) to catch up")
    }

    /// An operator may have disabled a scheduled event just before, so the list of enabled events in the log is updated first.
    private var stopAcknowledging: Action? {
        decision.recordEvents() ?? .change(.stopAcknowledging(.request, respondedAt: view.respondedAt))
    }
}
