import Common
import MySQLClient
import NIOCore
import NodeUpstream

/// What a series of answers shows about a server and a single one cannot: whether it catches up, and whether its commits end. It is a value
/// without a clock.
///
/// `Seconds_Behind_Source` does not show this. It is 0 while a replica gets nothing, or drops what it gets.
package struct ServerProgress: Hashable, Sendable {
    /// The time for which something must last before it counts, in seconds.
    package static let stuckSeconds: UInt64 = 5
    /// Servers are asked once a second. After a longer pause, the answer before says nothing about the lag.
    private static let maxPause = TimeAmount.milliseconds(1900)

    /// The age of the oldest transaction of the log that it lacks, in seconds. It is 0 if that was committed after the answer before.
    package private(set) var behindSeconds: UInt64 = 0
    /// For how long it has applied none of the transactions that it lacked first, in seconds.
    package private(set) var stalledSeconds: UInt64 = 0
    /// Transactions that it has left out, although it has applied later ones. If it got them now, they would overwrite newer rows.
    private(set) var gap = GTIDSet()
    /// Transactions of the log whose GTIDs it has lost while clients could write there, as by RESET BINARY LOGS AND GTIDS. It may still have their
    /// rows, and use the GTIDs again. They are removed when a copy of the data or a person puts them into `gtid_purged`.
    package private(set) var forgotten: GTIDSet = GTIDSet()
    /// For how long it has lacked transactions, and has had none to apply and received none from the same source, in seconds.
    private(set) var starvedSeconds: UInt64 = 0
    /// For how long a commit has been under way, while none has ended and neither the binary log nor the cluster's log has grown, in seconds.
    private(set) var commitSeconds: UInt64 = 0
    /// For how long commits have waited for an ACK while none has ended, in seconds. Unlike ``commitSeconds``, it goes on while the log grows.
    package private(set) var awaitingSeconds: UInt64 = 0
    /// For how long a commit has waited for the server itself while no other one has ended, in seconds. A full or hanging disk looks like this,
    /// and so does the sync of a very large transaction. Time in which commits wait for an ACK or a lock, or the binary log grows, does not count.
    package private(set) var diskSeconds: UInt64 = 0
    /// For how long a global read lock, or a backup lock at a read-only server, has been held, in seconds.
    private(set) var lockSeconds: UInt64 = 0
    private(set) var syncs = SyncProgress()
    package private(set) var catchUp: CatchUp = CatchUp()
    private(set) var usualRate: UsualRate = UsualRate()
    /// Nil unless it is the primary, and flow control has asked for them; see ``FlowRule/closelyPolled``.
    var sessions: SessionCounts?

    /// False if ``behindSeconds`` may be too low, because the node's log was old or could not be searched.
    private var isBehindKnown = true
    /// The last lag that was found, in seconds.
    private var foundAge: UInt64?
    private var foundAgeAt = NIODeadline.uptimeNanoseconds(0)
    /// The log at the last answer; nil if that log was not current.
    private var lastRequired: GTIDSet?
    private var lastAnswerAt = NIODeadline.uptimeNanoseconds(0)
    private var logIndex: UInt64 = 0
    /// The channel as it has been since ``starvedSince``; nil if the server does not starve.
    private var starvedChannel: ReplicationChannel?
    private var starvedSince = NIODeadline.uptimeNanoseconds(0)
    /// What the log had when the server was last seen to have everything that it had before.
    private var goal = GTIDSet()
    private var goalSetAt = NIODeadline.uptimeNanoseconds(0)
    private var missingCount: UInt64 = 0
    private var advancedAt = NIODeadline.uptimeNanoseconds(0)
    /// The transactions that were under way in all answers since ``ownedSince``.
    private var owned = GTIDSet()
    private var ownedSince = NIODeadline.uptimeNanoseconds(0)
    private var awaitingSince: NIODeadline?
    private var lockedSince: NIODeadline?
    /// The sessions that were in a commit in all answers since ``slowSince``, and what the server had committed then.
    private var slowCommits: Set<UInt64> = []
    private var slowSince = NIODeadline.uptimeNanoseconds(0)
    private var executed = GTIDSet()
    private var binlogBytes: UInt64 = 0
    /// Its `server_uuid` and `gtid_executed` in the last answer.
    private var lastUUID = ""
    private var lastExecuted = GTIDSet()
    /// Its own transactions in the log that the last answer did not show, although it accepted writes.
    private var lastUnknown = GTIDSet()

    package init() {}

    /// Takes in the next answer.
    mutating func take(_ facts: ObservedServer, log: LogMoment, at now: NIODeadline) {
        takeLag(facts, log, at: now)
        takeCommits(facts, log, at: now)
        takeLoss(facts, log)
        syncs.take(facts, at: now)
        let (missing, count) = (log.required.subtracting(facts.executed).count, log.required.count)
        catchUp.take(missing: missing, of: count, bytes: log.eventBytes, at: now)
        if facts.isReplicating, log.isCurrent { usualRate.record(missing: missing, of: count, at: now) } else { usualRate.interrupt() }
    }

    /// The catch-up time; nil if it is not known, or could be far off.
    ///
    /// - Parameter isThrottled: whether flow control delays commits. A change of the write rate is then no sign of another load.
    package func reliableCatchUpSeconds(isThrottled: Bool) -> Double? {
        guard catchUp.isAtLimit else { return catchUp.hasNewBacklog && !isThrottled ? nil : catchUp.seconds }
        // It works on transactions that are heavier than the usual ones. Nobody knows how many of those are left.
        let isSlowerThanUsual = catchUp.lowCommitsPerSecond ?? 0 < usualRate.commitsPerSecond
        let mayBeTooHigh = isSlowerThanUsual || catchUp.hasMixedBacklog && !isThrottled
        // Any failover takes about a second, so a smaller error does not matter.
        return catchUp.seconds.flatMap { mayBeTooHigh && $0 > 1 ? nil : $0 }
    }

    private mutating func takeLoss(_ facts: ObservedServer, _ log: LogMoment) {
        let own = facts.isReadOnly ? GTIDSet() : log.required.committed(at: facts.serverUUID)
        let unknown = own.subtracting(facts.executed).subtracting(facts.owned)
        defer { (lastUUID, lastExecuted, lastUnknown) = (facts.serverUUID, facts.executed, unknown) }
        guard facts.serverUUID == lastUUID, !facts.isReplicating else { return forgotten = GTIDSet() }
        // A server that has lost transactions in a crash starts read-only, and can get them back.
        if !facts.isYetToBeOpened { forgotten.formUnion(lastExecuted.subtracting(facts.executed)) }
        // This node may have started after the reset. One answer is not enough, because the log may be newer.
        forgotten.formUnion(unknown.intersection(lastUnknown))
        forgotten = forgotten.intersection(log.required).subtracting(facts.purged)
    }

    private mutating func takeLag(_ facts: ObservedServer, _ log: LogMoment, at now: NIODeadline) {
        func seconds(since time: NIODeadline) -> UInt64 { now.wholeSeconds(since: time) }
        let required = log.required
        // In the meantime, a person may have accepted the loss of some transactions.
        var missing = goal.intersection(required).subtracting(facts.executed)
        if missing.isEmpty {
            (goal, goalSetAt, advancedAt) = (required, now, now)
            missing = required.subtracting(facts.executed)
        }
        if missing.count != missingCount { (missingCount, advancedAt) = (missing.count, now) }
        (behindSeconds, stalledSeconds) = (seconds(since: goalSetAt), seconds(since: advancedAt))
        // Parallel appliers leave a gap for as long as one of them works on a transaction.
        let isIdle = facts.channel?.lagSeconds.map { $0 <= 1 } == true && facts.owned.intersection(missing).isEmpty
        // The log gets a replica's own GTIDs after the replica has them.
        let hasLater = !facts.executed.intersection(required).isSubset(of: goal.union(required.committed(at: facts.serverUUID)))
        gap = stalledSeconds >= Self.stuckSeconds && isIdle && hasLater ? missing : gap.intersection(missing)

        let keepsUp = now - lastAnswerAt <= Self.maxPause && lastRequired?.isSubset(of: facts.executed) == true
        let found = missing.isEmpty || keepsUp ? 0 : log.ageOfFirst(required.subtracting(facts.executed))
        if let found { (foundAge, foundAgeAt) = (found, now) }
        // One slow search must not take a replica out of the load balancer. Its lag cannot grow faster than the time.
        let age = foundAge.flatMap { seconds(since: foundAgeAt) < Self.stuckSeconds ? $0 + seconds(since: foundAgeAt) : nil }
        (behindSeconds, isBehindKnown) = (max(behindSeconds, age ?? 0), log.isCurrent && age != nil)
        (lastRequired, lastAnswerAt) = (log.isCurrent ? required : nil, now)

        let channel = missing.isEmpty || !facts.owned.isEmpty || facts.channel?.lagSeconds ?? 0 > 0 ? nil : facts.channel
        if channel == nil || channel?.source != starvedChannel?.source || channel?.receivedPosition != starvedChannel?.receivedPosition {
            (starvedChannel, starvedSince) = (channel, now)
        }
        starvedSeconds = seconds(since: starvedSince)
    }

    private mutating func takeCommits(_ facts: ObservedServer, _ log: LogMoment, at now: NIODeadline) {
        func seconds(since time: NIODeadline) -> UInt64 { now.wholeSeconds(since: time) }
        let hasAdvanced = facts.executed != executed || facts.binlogBytes > binlogBytes
        // A session that has set gtid_next owns its GTID long before it commits.
        let committing = facts.isAwaitingACK || !facts.slowCommits.isEmpty ? facts.owned : GTIDSet()
        owned = hasAdvanced || log.index != logIndex ? GTIDSet() : owned.intersection(committing)
        if owned.isEmpty { (owned, ownedSince, logIndex) = (committing, now, log.index) }
        commitSeconds = seconds(since: ownedSince)
        awaitingSince = facts.isAwaitingACK && facts.executed == lastExecuted ? awaitingSince ?? now : nil
        awaitingSeconds = awaitingSince.map(seconds) ?? 0
        slowCommits = hasAdvanced ? [] : slowCommits.intersection(facts.slowCommits)
        if slowCommits.isEmpty {
            (slowCommits, slowSince, executed, binlogBytes) = (facts.slowCommits, now, facts.executed, facts.binlogBytes)
        }
        diskSeconds = seconds(since: slowSince)
        lockedSince = facts.hasLock ? lockedSince ?? now : nil
        lockSeconds = lockedSince.map(seconds) ?? 0
    }

    /// How old the server's data is, in seconds; nil if that is not known.
    ///
    /// - Parameter log: every committed transaction.
    package func lagSeconds(of facts: ObservedServer, behind log: GTIDSet) -> UInt64? {
        log.isSubset(of: facts.executed) ? 0 : isBehindKnown ? facts.channel?.lagSeconds.map { max($0, behindSeconds) } : nil
    }

    /// Whether ``diskSeconds`` is long enough to count.
    package var waitsForDisk: Bool { diskSeconds >= Self.stuckSeconds }

    /// Why the commits of clients do not end there, as a clause; nil if they do.
    package var reasonForWaiting: String? {
        if waitsForDisk { return "no commit has completed for \(diskSeconds) s, although none is waiting for an ACK or a lock" }
        if commitSeconds >= Self.stuckSeconds { return "a commit has been blocked for \(commitSeconds) s" }
        return lockSeconds >= Self.stuckSeconds ? "a global read lock has been held for \(lockSeconds) s" : nil
    }
}

extension NIODeadline {
    /// Questions are exactly a second apart, and answers take different times. Without the allowance, five of them would often span 4.999 seconds,
    /// and a stall would need a sixth.
    fileprivate func wholeSeconds(since time: NIODeadline) -> UInt64 {
        UInt64(Swift.max(0, (self - time + .milliseconds(50)).nanoseconds) / 1_000_000_000)
    }
}
