import Common
import LogFormat
import MySQLClient
import MySQLWire
import NIOCore

/// The part of ``FailoverMemory`` for one server: its running task, the pauses after earlier tasks, and what those tasks have found. Before
/// each decision, most properties are copied to the ``ServerRecord``, which documents them.
struct ServerMemory: Sendable {
    /// The pause after a failed task, before the same server is changed again.
    static let backoff = TimeAmount.seconds(2)

    /// For how long a node counts among the ``ServerRecord/triedSources``.
    private static let sourcePause: TimeAmount = .seconds(60)

    private(set) var task: ServerTask?
    var hasFailed = false
    private var failedOpenings: Int = 0
    /// When the server was last changed. The response to an earlier poll is outdated.
    var changedAt = NIODeadline.uptimeNanoseconds(0)
    private var isMoveIncomplete = false
    private var triedSources: [HostPort: NIODeadline] = [:]
    /// Whether the I/O thread was found stopped although no task had touched it.
    private var isStoppedByOperator = false
    private var retryTime: NIODeadline?
    /// When a task that ``ServerTask/isOptional`` last ended.
    private var optionalTaskEndedAt: NIODeadline?
    private var goal: GTIDSet?
    private var evidence = ServerRecord.Evidence()
    private var crashCheck: ServerRecord.CrashCheck?
    /// Its standing at the last decision, and when its last task began; nil if it was not registered.
    private var standing: RegisteredServer.Standing?
    private var standingAtTask: RegisteredServer.Standing?

    mutating func beginEpoch() {
        hasFailed = false
        failedOpenings = 0
        goal = nil
    }

    /// Forgets the evidence that is no longer valid in the server's new standing, which is nil if it is not registered.
    mutating func updateStanding(_ new: RegisteredServer.Standing?, isInMaintenance: Bool, at now: NIODeadline) {
        // An operator has run `servers rejoin`. A response from before the operator's repair would get the server held again.
        if standing == .held, new == .fenced { changedAt = now }
        if standing != nil, new != standing {
            // The proof that transactions are expendable lasts only through the stages of one rejoin. A replica may lose transactions and
            // reuse their GTIDs, and so may a held server that is re-cloned.
            let isRejoining = ![.member, .held, nil].contains(new)
            evidence = ServerRecord.Evidence(expendable: isRejoining ? evidence.expendable : GTIDSet())
        }
        standing = new
        // A replica may be re-cloned during its maintenance. It is examined again afterwards.
        if new == .member, isInMaintenance { evidence = ServerRecord.Evidence() }
    }

    /// Adds this memory to the server's record, whose facts come from `response`. Marks the facts as outdated or unsettled if the rules
    /// must not rely on them. `start` is when this node began to lead.
    mutating func fillIn(
        _ record: inout ServerRecord, with response: ServerMonitor.Response?, notBefore start: NIODeadline, at now: NIODeadline
    ) {
        if let facts = record.facts {
            if let response, response.queriedAt > max(start, changedAt) {
                // While a task runs, its own session holds the lock, unless it is the task that kills the holder.
                if response.hasTask, task == nil || task == .killEarlierTask { record.response = .unsettled(facts) }
            } else {
                record.response = .outdated
            }
        }
        trackIOThread(record, hasTask: response?.hasTask == true)
        record.task = task
        record.hasFailed = hasFailed
        if let facts = record.facts, !facts.isReadOnly, facts.waitsForACK { failedOpenings = 0 }
        record.failedOpenings = failedOpenings
        record.isMoveIncomplete = isMoveIncomplete
        triedSources = triedSources.filter { now - $0.value < Self.sourcePause }
        record.triedSources = Set(triedSources.keys)
        record.isBackingOff = retryTime.map { $0 > now } ?? false
        record.justRanOptionalTask = optionalTaskEndedAt.map { now - $0 < Self.backoff } ?? false
        record.evidence = evidence
        record.crashCheck = crashCheck
    }

    /// Finds out whether Kingbus or an operator has stopped the I/O thread. Only in the first case may Kingbus start it.
    private mutating func trackIOThread(_ record: ServerRecord, hasTask: Bool) {
        // The session of an earlier task may be killed after it has stopped the I/O thread to change the source.
        if record.unsettledFacts?.channel?.isApplying == true, !isStoppedByOperator { isMoveIncomplete = true }
        guard let facts = record.facts else { return }
        let isReceiving = facts.channel?.isReceiving == true
        if task == nil { isStoppedByOperator = !isReceiving && !isMoveIncomplete }
        if isReceiving, !hasTask { isMoveIncomplete = false }
    }

    /// The transactions that a former primary must have before clients can read from it again: those `required` at the first attempt. If
    /// the set grew with the log, a server with a small constant lag would never accept clients.
    mutating func goal(required: GTIDSet) -> GTIDSet {
        // In the meantime, an operator may have accepted the loss of some transactions.
        let new = goal?.intersection(required) ?? required
        goal = new
        return new
    }

    mutating func recordTaskStart(_ task: ServerTask) {
        self.task = task
        standingAtTask = standing
    }

    /// Records the outcome of the running task, and starts the pause before the next one. `isChosen`: the server is to be promoted.
    mutating func recordTaskEnd(with outcome: ServerTask.Outcome, isChosen: Bool, at now: NIODeadline) {
        guard let task = task.take() else { return }
        let isFailure = outcome.failure != nil
        changedAt = now
        guard outcome.failure?.isOutdated != true else { return }
        switch task {
        // A failure to enable events starts no backoff, because a backoff at the primary would abort a switchover.
        case .enableEvents: return
        case .receive(let node): (isMoveIncomplete, triedSources[node]) = (isFailure, now)
        case .findCrash where !isFailure: crashCheck = ServerRecord.CrashCheck(task: task, hasCrashed: outcome.hasCrashed)
        case .replicate where !isFailure: goal = nil
        default: break
        }
        if task.opensPrimary { failedOpenings = isFailure ? failedOpenings + 1 : 0 }
        if task.isOptional {
            optionalTaskEndedAt = now
        } else if isFailure || task != .killEarlierTask {
            retryTime = isFailure ? now + Self.backoff : nil
        }
        if isFailure, isChosen, ![.killLockHolders, .goOffline, .markGeneration].contains(task) { hasFailed = true }
        // The result no longer applies if an operator has removed the server or let it rejoin while the task ran.
        if standingAtTask == standing { recordEvidence(from: outcome, of: task) }
    }

    private mutating func recordEvidence(from outcome: ServerTask.Outcome, of task: ServerTask) {
        // The server must be held even if no copy can be made. Its own binlog then remains, and a rollback saves the transactions again.
        if case .saveAbandoned(let gtids) = task { return (evidence.savedGTIDs, evidence.saved) = (gtids, outcome.saved) }
        evidence.expendable.formUnion(outcome.expendable)
        if let failure = outcome.failure {
            if case .installPlugin(let run) = task, failure.refusal != nil { evidence.runWithoutPlugin = run }
            if case .restartApplier(let executed) = task, failure.refusal != nil { evidence.refusedRestart = executed }
            guard failure.needsOperator else { return }
            evidence.reasonToHold = failure.reason
            evidence.holdCause = failure.holdCause
            return
        }
        switch task {
        case .rollBack(let errant): evidence.rolledBack = errant
        case .skip(let gtids): evidence.skipped.formUnion(gtids)
        case .findHarmless(let gtids):
            evidence.inspected.formUnion(gtids)
            evidence.harmless.formUnion(outcome.harmless)
        case .resetBinlog: evidence.isReset = true
        case .refetchRelayLog(let run): evidence.refetchedRun = run
        default: break
        }
    }
}
