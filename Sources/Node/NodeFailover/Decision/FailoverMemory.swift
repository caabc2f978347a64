import Common
import LogFormat
import MySQLClient
import NIOCore

/// What a leader remembers from one decision to the next. It can be lost: the next leader begins with an empty one. A proof that is lost with it
/// makes a server wait for a person.
struct FailoverMemory: Sendable {
    /// The pause after a failed task, before the same server is changed again.
    static let backoff = TimeAmount.seconds(2)
    /// The pause between two attempts to enable events. The primary's answers show them only every five seconds.
    private static let eventsBackoff = TimeAmount.seconds(10)

    /// When this node began to lead. Earlier answers do not count, because they may be older than its log.
    private var beganAt: NIODeadline?
    private var epoch: UInt64 = 0
    private var step: PrimaryStep?
    private var stepSeenAt = NIODeadline.uptimeNanoseconds(0)
    /// Whether the primary was read-only for a planned change at the last decision.
    private var wasLeaving = false
    /// When this leader closed the primary in a planned change; nil if the last change was another one, or a person has redirected it.
    private var plannedAt: NIODeadline?
    /// See ``FailoverDecision/View/unmoved``.
    private var unmoved: Set<String> = []
    /// The replicas whose receiver was stopped when no task had touched it.
    private var stoppedByPerson: Set<String> = []
    private var bypassProgress = BypassProgress()
    /// See ``FailoverDecision/View/leavingWait``.
    private var leavingWait = ""
    /// Candidates that failed in this epoch.
    private var failed: Set<String> = []
    /// When each server was last changed.
    private var changedAt: [String: NIODeadline] = [:]
    private var retryTimes: [String: NIODeadline] = [:]
    private var eventsRetryTime = NIODeadline.uptimeNanoseconds(0)
    /// When a task that ``ServerTask/isOptional`` last ended at each server.
    private var restoredAt: [String: NIODeadline] = [:]
    /// The transactions that each former primary must have before clients can read from it again.
    private var goals: [String: GTIDSet] = [:]
    /// The task that is under way for each server.
    private var running: [String: ServerTask] = [:]
    private var evidence: [String: FailoverDecision.Evidence] = [:]
    private var crashChecks: [String: FailoverDecision.CrashCheck] = [:]
    /// The standing of each server at the last decision, and when its last task began.
    private var standings: [String: RegisteredServer.Standing] = [:]
    private var standingsAtTask: [String: RegisteredServer.Standing] = [:]

    /// Adds what is remembered to a view.
    ///
    /// - Parameter answers: the answers from which the view's facts come. An answer does not count if the server was asked before its last change.
    mutating func complete(_ view: inout FailoverDecision.View, with answers: [String: ServerMonitor.Answer], at now: NIODeadline) {
        guard let step = view.settings.primary else { return }
        if epoch != step.epoch {
            (epoch, failed, goals) = (step.epoch, [], [:])
            // It may have crashed since its last answer. If it counted as fenced, its binary log could neither be cut nor serve as a proof.
            changedAt[step.former] = now
        }
        if self.step != step {
            // A person may want a candidate again that has failed.
            if step.target != self.step?.target { failed.remove(step.target) }
            if step.epoch != self.step?.epoch {
                plannedAt = wasLeaving && step.cause == .request ? now : nil
            } else if step.step == .leaving || step.step != .open && step.target != self.step?.target {
                plannedAt = nil
            }
            (self.step, stepSeenAt, leavingWait) = (step, now, "")
        }
        let beganAt = beganAt ?? now
        self.beganAt = beganAt
        // A person has let it rejoin. An answer from before that person's repair would hold it again.
        for server in view.settings.servers where server.standing == .fenced && standings[server.name] == .held {
            changedAt[server.name] = now
        }
        forgetOutdatedEvidence(view.settings)
        // A replica may get a new copy of the data during its maintenance. It is examined again afterwards.
        for server in view.settings.servers where server.standing == .member && view.maintenance(of: server.name) != nil {
            evidence[server.name] = nil
        }
        let answering = Set(view.facts.keys)
        view.facts = view.facts.filter { name, _ in answers[name].map { $0.askedAt > max(beganAt, changedAt[name] ?? beganAt) } ?? false }
        // While a task runs, the holder is its own session.
        view.unsettled = view.facts.filter { name, _ in
            answers[name]?.hasTask == true && running[name] ?? .endEarlierTask == .endEarlierTask
        }
        view.facts = view.facts.filter { view.unsettled[$0.key] == nil }
        // That session may be ended between two statements that change the source.
        unmoved.formUnion(view.unsettled.filter { $0.value.channel?.isApplying == true && !stoppedByPerson.contains($0.key) }.keys)
        for (name, facts) in view.facts where running[name] == nil {
            if facts.channel?.isReceiving == true || unmoved.contains(name) {
                stoppedByPerson.remove(name)
            } else {
                stoppedByPerson.insert(name)
            }
        }
        wasLeaving = step.step == .leaving && view.facts[step.server]?.isSuperReadOnly == true
        view.plannedAge = plannedAt.map { Double((now - $0).nanoseconds) / 1e9 }
        unmoved = unmoved.filter { view.facts[$0]?.channel?.isReceiving != true || answers[$0]?.hasTask == true }
        view.unmoved = unmoved
        view.outdated = answering.subtracting(view.facts.keys)
        view.stepAge = Double((now - stepSeenAt).nanoseconds) / 1e9
        view.failed = failed
        view.backingOff = Set(retryTimes.filter { $0.value > now }.keys)
        view.restored = Set(restoredAt.filter { now - $0.value < Self.backoff }.keys)
        view.running = running
        view.areEventsBackingOff = eventsRetryTime > now
        (view.evidence, view.crashChecks) = (evidence, crashChecks)
        bypassProgress.take(view, answers, at: now)
        (view.bypassProgress, view.leavingWait) = (bypassProgress, leavingWait)
    }

    /// Notes the action of a decision.
    mutating func decided(_ action: FailoverDecision.Action) {
        guard let step, step.step == .leaving, action != .perform(.open, on: step.server), running[step.server] != .open,
            case let reason = action.waitsFor, !reason.isEmpty, reason != step.server
        else { return }
        leavingWait = reason
    }

    private mutating func forgetOutdatedEvidence(_ settings: FailoverSettings) {
        let current = Dictionary(settings.servers.map { ($0.name, $0.standing) }) { first, _ in first }
        for (name, last) in standings where current[name] != last {
            // A member may lose transactions and use their GTIDs again, and so may a server that gets a new copy of the data.
            let isOnItsWay = ![.member, .held, nil].contains(current[name])
            evidence[name] = isOnItsWay ? evidence[name].map { FailoverDecision.Evidence(expendable: $0.expendable) } : nil
        }
        standings = current
    }

    /// The transactions that a former primary must have before clients can read from it again. They are set at the first attempt. If the set grew
    /// with the log, a server with a small constant lag would never accept clients.
    ///
    /// - Parameter required: the transactions that the next primary must have now.
    mutating func goal(of name: String, required: GTIDSet) -> GTIDSet {
        // In the meantime, a person may have accepted the loss of some transactions.
        let goal = goals[name]?.intersection(required) ?? required
        goals[name] = goal
        return goal
    }

    /// Notes that a task has begun.
    ///
    /// - Parameter name: the server for which it is done; see ``ServerTask/owner(at:)``.
    mutating func began(_ task: ServerTask, for name: String) { (running[name], standingsAtTask[name]) = (task, standings[name]) }

    /// Notes that the task for a server has ended.
    mutating func ended(for name: String, with outcome: ServerTask.Outcome, at now: NIODeadline) {
        guard let task = running.removeValue(forKey: name) else { return }
        let hasFailed = outcome.failure != nil
        changedAt[name] = now
        guard outcome.failure?.isOutdated != true else { return }
        if case .receive = task { if hasFailed { unmoved.insert(name) } else { unmoved.remove(name) } }
        // Its failure must not keep a person from changing the primary.
        if case .enableEvents = task { return eventsRetryTime = now + Self.eventsBackoff }
        if !hasFailed, case .findCrash = task { crashChecks[name] = .init(task: task, hasCrashed: outcome.hasCrashed) }
        if !hasFailed, case .replicate = task { goals[name] = nil }
        if task.isOptional {
            restoredAt[name] = now
        } else if hasFailed || task != .endEarlierTask {
            retryTimes[name] = hasFailed ? now + Self.backoff : nil
        }
        if hasFailed, task != .endLocks, step?.server == name, step?.step == .chosen { failed.insert(name) }
        // A person may have removed the server or let it rejoin in the meantime.
        guard standingsAtTask[name] == standings[name] else { return }
        evidence[name, default: .init()].expendable.formUnion(outcome.expendable)
        if let failure = outcome.failure, failure.needsPerson {
            evidence[name]?.reasonToHold = failure.reason
            evidence[name]?.holdCause = failure.holdCause
        }
        if !hasFailed, case .undo(let surplus) = task { evidence[name]?.undone = surplus }
        if !hasFailed, case .skip(let gtids) = task { evidence[name]?.skipped.formUnion(gtids) }
        if !hasFailed, case .refetchRelayLog(let run) = task { evidence[name]?.refetchedRun = run }
    }
}
