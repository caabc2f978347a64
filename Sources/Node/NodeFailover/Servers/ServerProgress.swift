import Common
import MySQLClient
import NIOCore

/// What a series of polls shows about a server, and a single poll cannot: whether a replica catches up, whether a primary's commits finish,
/// and whether the server has lost GTIDs. The ``ServerPoller`` records each poll, with its time. Failover rules, alerts and load balancer
/// checks read the results. "The log" is the cluster log. `Seconds_Behind_Source` cannot replace this, because it is 0 while a replica
/// receives nothing, or discards what it receives.
package struct ServerProgress: Hashable, Sendable {
    /// How long a stall or a wait must last before it counts, in seconds.
    package static let stuckSeconds: UInt64 = 5
    /// Servers are polled once a second. After a longer pause than this, the previous poll does not show whether the server keeps up.
    private static let maxPause = TimeAmount.milliseconds(1900)

    /// The age of the log's oldest transaction that the server lacks, in seconds. It is 0 if that was committed after the previous poll.
    package private(set) var behindSeconds: UInt64 = 0
    /// For how long the server has applied none of its oldest missing transactions, in seconds.
    package private(set) var stalledSeconds: UInt64 = 0
    /// Transactions that the server has skipped, although it has applied later ones. Applying them now would overwrite newer rows.
    private(set) var gap = GTIDSet()
    /// Whether a node has ended the server's dump, and the next transaction carries the server's own `server_id`.
    package private(set) var wouldSkipNext: Bool = false
    /// Transactions of the log whose GTIDs the server has lost while clients could write to it, as by RESET BINARY LOGS AND GTIDS. It may
    /// still have their rows, and assign the GTIDs again. They leave this set when a clone or an operator adds them to `gtid_purged`.
    package private(set) var forgotten: GTIDSet = GTIDSet()
    /// For how long the server has lacked transactions while it had nothing to apply, and its source sent nothing, in seconds.
    private(set) var starvedSeconds: UInt64 = 0
    /// For how long a commit has been in progress while none has finished, and neither the binlog nor the log has grown, in seconds.
    private(set) var commitSeconds: UInt64 = 0
    /// For how long commits have waited for an ACK while none has finished, in seconds. This keeps counting while the log grows.
    package private(set) var awaitingSeconds: UInt64 = 0
    /// For how long a commit has waited for the server itself while no other has finished, in seconds: a full or hung disk, or the fsync
    /// of a very large transaction. Time does not count while commits wait for an ACK or a lock, or while the binlog grows.
    package private(set) var diskSeconds: UInt64 = 0
    /// For how long a global read lock, or a backup lock at a read-only server, has been held, in seconds.
    private(set) var lockSeconds: UInt64 = 0
    private(set) var syncs = SyncProgress()
    package private(set) var catchUp: CatchUp = CatchUp()
    private(set) var usualRate: UsualRate = UsualRate()
    /// Nil unless the server is the primary, and flow control needs the counts; see ``FlowRule/closelyPolled``.
    var sessions: SessionCounts?

    /// False if ``behindSeconds`` may be too low, because the node's log was old or could not be searched.
    private var isBehindKnown = true
    /// The lag from the last successful search in the log, in seconds.
    private var foundAge: UInt64?
    private var foundAgeAt = NIODeadline.uptimeNanoseconds(0)
    /// The log's transactions at the last poll; nil if this node's log was not current.
    private var lastRequired: GTIDSet?
    private var lastPollAt = NIODeadline.uptimeNanoseconds(0)
    private var logIndex: UInt64 = 0
    /// The channel as it has been since ``starvedSince``; nil if the server does not starve.
    private var starvedChannel: ReplicationChannel?
    private var starvedSince = NIODeadline.uptimeNanoseconds(0)
    /// The transactions that the server must apply next. Once it has them all, the goal becomes the log's present content.
    private var goal = GTIDSet()
    private var goalSetAt = NIODeadline.uptimeNanoseconds(0)
    private var missingCount: UInt64 = 0
    private var advancedAt = NIODeadline.uptimeNanoseconds(0)
    /// The transactions that were under way at all polls since ``ownedSince``.
    private var owned = GTIDSet()
    private var ownedSince = NIODeadline.uptimeNanoseconds(0)
    private var awaitingSince: NIODeadline?
    private var lockedSince: NIODeadline?
    /// The sessions that were in a commit at all polls since ``slowSince``.
    private var slowCommits: Set<UInt64> = []
    private var slowSince = NIODeadline.uptimeNanoseconds(0)
    /// The server's `gtid_executed` and binlog size at ``slowSince``. While no commit is slow, that is the last poll.
    private var executedAtSlowStart = GTIDSet()
    private var binlogBytesAtSlowStart: UInt64 = 0
    /// The server's `server_uuid` and `gtid_executed` at the last poll.
    private var lastUUID = ""
    private var lastExecuted = GTIDSet()
    /// The server's own transactions that the log had at the last poll, but the writable server did not.
    private var lastUnknown = GTIDSet()

    package init() {}

    mutating func record(_ facts: ObservedServer, log: LogMoment, at now: NIODeadline) {
        updateLag(facts, log, at: now)
        updateCommitWaits(facts, log, at: now)
        updateForgotten(facts, log)
        lastUUID = facts.serverUUID
        lastExecuted = facts.executed
        syncs.record(facts, at: now)
        let lacking = log.required.subtracting(facts.executed)
        wouldSkipNext = facts.channel?.isRefusedDump == true && !lacking.isEmpty && log.serverIDOfFirst(lacking) == facts.serverID
        let missing = lacking.count
        let count = log.required.count
        catchUp.record(missing: missing, of: count, bytes: log.eventBytes, at: now)
        if facts.isReplicating, log.isCurrent { usualRate.record(missing: missing, of: count, at: now) } else { usualRate.interrupt() }
    }

    /// The time that the replica needs for its backlog; nil if it is unknown, or could be far off. It can be far off if the backlog was
    /// written at another rate than the measured transactions, which suggests a lighter or heavier load. While flow control delays
    /// commits (`isThrottled`), a changed write rate suggests nothing.
    package func reliableCatchUpSeconds(isThrottled: Bool) -> Double? {
        guard catchUp.isAtLimit else { return catchUp.hasNewBacklog && !isThrottled ? nil : catchUp.seconds }
        // A replica that applies as fast as it can, but fewer transactions than usual, works on heavy ones. How many are left is unknown.
        let isSlowerThanUsual = catchUp.lowCommitsPerSecond ?? 0 < usualRate.commitsPerSecond
        let mayBeTooHigh = isSlowerThanUsual || catchUp.hasMixedBacklog && !isThrottled
        // Any failover takes about a second, so a smaller error does not matter.
        return catchUp.seconds.flatMap { mayBeTooHigh && $0 > 1 ? nil : $0 }
    }

    private mutating func updateForgotten(_ facts: ObservedServer, _ log: LogMoment) {
        let own = facts.isReadOnly ? GTIDSet() : log.required.committed(at: facts.serverUUID)
        let unknown = own.subtracting(facts.executed).subtracting(facts.owned)
        defer { lastUnknown = unknown }
        guard facts.serverUUID == lastUUID, !facts.isReplicating else { return forgotten = GTIDSet() }
        // Only GTIDs that vanish from a running primary count. After a crash, the server starts read-only, and can recover what it lost.
        if !facts.isYetToBeMadeWritable { forgotten.formUnion(lastExecuted.subtracting(facts.executed)) }
        // If this node started after the reset, it never saw the GTIDs vanish. It then finds them as the server's own transactions that
        // only the log has. Two polls must agree, because the log may be newer than one response.
        forgotten.formUnion(unknown.intersection(lastUnknown))
        forgotten = forgotten.intersection(log.required).subtracting(facts.purged)
    }

    /// Updates ``behindSeconds``, ``stalledSeconds``, ``gap`` and ``starvedSeconds``.
    private mutating func updateLag(_ facts: ObservedServer, _ log: LogMoment, at now: NIODeadline) {
        let required = log.required
        // In the meantime, an operator may have accepted the loss of some transactions.
        var missing = goal.intersection(required).subtracting(facts.executed)
        if missing.isEmpty {
            goal = required
            goalSetAt = now
            advancedAt = now
            missing = required.subtracting(facts.executed)
        }
        if missing.count != missingCount {
            missingCount = missing.count
            advancedAt = now
        }
        behindSeconds = now.wholeSeconds(since: goalSetAt)
        stalledSeconds = now.wholeSeconds(since: advancedAt)
        // A gap counts only if the applier is idle, because parallel appliers leave one for as long as a worker applies a transaction.
        let isIdle = facts.channel?.lagSeconds.map { $0 <= 1 } == true && facts.owned.intersection(missing).isEmpty
        // Whether the server has transactions from after the goal. Its own do not count: it had them before they reached the log.
        let hasLater = !facts.executed.intersection(required).isSubset(of: goal.union(required.committed(at: facts.serverUUID)))
        gap = stalledSeconds >= Self.stuckSeconds && isIdle && hasLater ? missing : gap.intersection(missing)

        let keepsUp = now - lastPollAt <= Self.maxPause && lastRequired?.isSubset(of: facts.executed) == true
        let found = missing.isEmpty || keepsUp ? 0 : log.ageOfFirst(required.subtracting(facts.executed))
        if let found {
            foundAge = found
            foundAgeAt = now
        }
        // If the search in the log timed out, use the last result plus the time since then, because lag cannot grow faster than time. One
        // slow search must not remove a replica from the load balancer.
        let elapsed = now.wholeSeconds(since: foundAgeAt)
        let age = foundAge.flatMap { elapsed < Self.stuckSeconds ? $0 + elapsed : nil }
        behindSeconds = max(behindSeconds, age ?? 0)
        isBehindKnown = log.isCurrent && age != nil
        lastRequired = log.isCurrent ? required : nil
        lastPollAt = now

        let hasNothingToApply = facts.owned.isEmpty && facts.channel?.lagSeconds ?? 0 == 0
        let channel = !missing.isEmpty && hasNothingToApply ? facts.channel : nil
        if channel == nil || channel?.source != starvedChannel?.source || channel?.receivedPosition != starvedChannel?.receivedPosition {
            starvedChannel = channel
            starvedSince = now
        }
        starvedSeconds = now.wholeSeconds(since: starvedSince)
    }

    /// Updates ``commitSeconds``, ``awaitingSeconds``, ``diskSeconds`` and ``lockSeconds``.
    private mutating func updateCommitWaits(_ facts: ObservedServer, _ log: LogMoment, at now: NIODeadline) {
        let hasAdvanced = facts.executed != executedAtSlowStart || facts.binlogBytes > binlogBytesAtSlowStart
        // gtid_owned alone does not prove a commit: a session that has set gtid_next owns its GTID long before it commits.
        let committing = facts.isAwaitingACK || !facts.slowCommits.isEmpty ? facts.owned : GTIDSet()
        owned = hasAdvanced || log.index != logIndex ? GTIDSet() : owned.intersection(committing)
        if owned.isEmpty {
            owned = committing
            ownedSince = now
            logIndex = log.index
        }
        commitSeconds = now.wholeSeconds(since: ownedSince)
        awaitingSince = facts.isAwaitingACK && facts.executed == lastExecuted ? awaitingSince ?? now : nil
        awaitingSeconds = awaitingSince.map(now.wholeSeconds) ?? 0
        slowCommits = hasAdvanced ? [] : slowCommits.intersection(facts.slowCommits)
        if slowCommits.isEmpty {
            slowCommits = facts.slowCommits
            slowSince = now
            executedAtSlowStart = facts.executed
            binlogBytesAtSlowStart = facts.binlogBytes
        }
        diskSeconds = now.wholeSeconds(since: slowSince)
        lockedSince = facts.hasLock ? lockedSince ?? now : nil
        lockSeconds = lockedSince.map(now.wholeSeconds) ?? 0
    }

    /// How old the server's data is, in seconds; nil if that is not known. `log` has every committed transaction.
    package func lagSeconds(of facts: ObservedServer, behind log: GTIDSet) -> UInt64? {
        log.isSubset(of: facts.executed) ? 0 : isBehindKnown ? facts.channel?.lagSeconds.map { max($0, behindSeconds) } : nil
    }

    /// Whether ``diskSeconds`` is long enough to count.
    package var waitsForDisk: Bool { diskSeconds >= Self.stuckSeconds }

    /// Why commits do not finish on the server, as a clause; nil if they do.
    package var reasonForWaiting: String? {
        if waitsForDisk { return "no commit has completed for \(diskSeconds) s, although none is waiting for an ACK or a lock" }
        if commitSeconds >= Self.stuckSeconds { return "a commit has been blocked for \(commitSeconds) s" }
        return lockSeconds >= Self.stuckSeconds ? "a global read lock has been held for \(lockSeconds) s" : nil
    }
}

extension NIODeadline {
    /// The elapsed seconds, rounded down after adding 50 ms. Polls are exactly a second apart, but response times vary. Without the
    /// allowance, five polls would often span 4.999 seconds, and a stall would be detected only by the sixth.
    fileprivate func wholeSeconds(since time: NIODeadline) -> UInt64 {
        UInt64(Swift.max(0, (self - time + .milliseconds(50)).nanoseconds) / 1_000_000_000)
    }
}
