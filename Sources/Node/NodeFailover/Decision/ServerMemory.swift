import Common
import LogFormat
import MySQLClient
import NIOCore

/// The part of ``FailoverMemory`` about one server. Most of it goes into the properties of the same names in its ``ServerRecord``.
struct ServerMemory: Sendable {
    /// The pause after a failed task, before the same server is changed again.
    static let backoff = TimeAmount.seconds(2)

    private(set) var task: ServerTask?
    var hasFailed = false
    /// When it was last changed. An answer does not count if the server was asked before that.
    var changedAt = NIODeadline.uptimeNanoseconds(0)
    private var isUnmoved = false
    /// Whether its receiver was stopped when no task had touched it.
    private var isStoppedByPerson = false
    private var retryTime: NIODeadline?
    /// When a task that ``ServerTask/isOptional`` last ended.
    private var restoredAt: NIODeadline?
    private var goal: GTIDSet?
    private var evidence = ServerRecord.Evidence()
    private var crashCheck: ServerRecord.CrashCheck?
    /// Its standing at the last decision, and when its last task began; nil if it was not registered.
    private var standing: RegisteredServer.Standing?
    private var standingAtTask: RegisteredServer.Standing?

    mutating func beginEpoch() { (hasFailed, goal) = (false, nil) }

    /// Forgets what no longer holds in the server's present standing, which is nil if it is not registered.
    mutating func follow(_ new: RegisteredServer.Standing?, isInMaintenance: Bool, at now: NIODeadline) {
        // A person has let it rejoin. An answer from before that person's repair would hold it again.
        if standing == .held, new == .fenced { changedAt = now }
        if standing != nil, new != standing {
            // A member may lose transactions and use their GTIDs again, and so may a server that gets a new copy of the data.
            let isOnItsWay = ![.member, .held, nil].contains(new)
            evidence = ServerRecord.Evidence(expendable: isOnItsWay ? evidence.expendable : GTIDSet())
        }
        standing = new
        // A replica may get a new copy of the data during its maintenance. It is examined again afterwards.
        if new == .member, isInMaintenance { evidence = ServerRecord.Evidence() }
    }

    /// - Parameters:
    ///   - answer: the one from which the record's facts come.
    ///   - start: when this node began to lead.
    mutating func complete(
        _ record: inout ServerRecord, with answer: ServerMonitor.Answer?, notBefore start: NIODeadline, at now: NIODeadline
    ) {
        if let facts = record.facts {
            if let answer, answer.askedAt > max(start, changedAt) {
                // While a task runs, the holder of the lock is its own session.
                if answer.hasTask, task == nil || task == .endEarlierTask { record.answer = .unsettled(facts) }
            } else {
                record.answer = .outdated
            }
        }
        followReceiver(record, hasTask: answer?.hasTask == true)
        record.task = task
        record.hasFailed = hasFailed
        record.isUnmoved = isUnmoved
        record.isBackingOff = retryTime.map { $0 > now } ?? false
        record.wasRestored = restoredAt.map { now - $0 < Self.backoff } ?? false
        record.evidence = evidence
        record.crashCheck = crashCheck
    }

    /// Finds out whether Kingbus or a person has stopped the receiver. Only in the first case may Kingbus start it.
    private mutating func followReceiver(_ record: ServerRecord, hasTask: Bool) {
        // The session of an earlier task may be ended between two statements that change the source.
        if record.unsettledFacts?.channel?.isApplying == true, !isStoppedByPerson { isUnmoved = true }
        guard let facts = record.facts else { return }
        let isReceiving = facts.channel?.isReceiving == true
        if task == nil { isStoppedByPerson = !isReceiving && !isUnmoved }
        if isReceiving, !hasTask { isUnmoved = false }
    }

    /// The transactions that a former primary must have before clients can read from it again. They are set at the first attempt. If the set grew
    /// with the log, a server with a small constant lag would never accept clients.
    ///
    /// - Parameter required: the transactions that the next primary must have now.
    mutating func goal(required: GTIDSet) -> GTIDSet {
        // In the meantime, a person may have accepted the loss of some transactions.
        let new = goal?.intersection(required) ?? required
        goal = new
        return new
    }

    mutating func began(_ task: ServerTask) { (self.task, standingAtTask) = (task, standing) }

    /// - Parameter isChosen: whether the server is to become the primary.
    mutating func ended(with outcome: ServerTask.Outcome, isChosen: Bool, at now: NIODeadline) {
        guard let task = task.take() else { return }
        let isFailure = outcome.failure != nil
        changedAt = now
        guard outcome.failure?.isOutdated != true else { return }
        switch task {
        // Its failure must not keep a person from changing the primary.
        case .enableEvents: return
        case .receive: isUnmoved = isFailure
        case .findCrash where !isFailure: crashCheck = ServerRecord.CrashCheck(task: task, hasCrashed: outcome.hasCrashed)
        case .replicate where !isFailure: goal = nil
        default: break
        }
        if task.isOptional {
            restoredAt = now
        } else if isFailure || task != .endEarlierTask {
            retryTime = isFailure ? now + Self.backoff : nil
        }
        if isFailure, isChosen, task != .endLocks, task != .goOffline { hasFailed = true }
        // A person may have removed the server or let it rejoin in the meantime.
        if standingAtTask == standing { takeEvidence(from: outcome, of: task) }
    }

    private mutating func takeEvidence(from outcome: ServerTask.Outcome, of task: ServerTask) {
        evidence.expendable.formUnion(outcome.expendable)
        if let failure = outcome.failure {
            if failure.needsPerson { (evidence.reasonToHold, evidence.holdCause) = (failure.reason, failure.holdCause) }
            return
        }
        switch task {
        case .undo(let surplus): evidence.undone = surplus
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
