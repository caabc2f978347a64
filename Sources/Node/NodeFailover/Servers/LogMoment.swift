import Common
import LogFormat
import NodeBase
import NodeConsensus

/// This node's cluster log at the time of a poll. ``ServerProgress`` compares the server's GTIDs with it to find lag and stalls.
struct LogMoment: Sendable {
    /// A log that was complete less than this many seconds ago is current. The members report once a second.
    static let currentSeconds = 3.0

    /// The transactions that every server must get.
    var required: GTIDSet
    /// The last applied entry. It also grows during a large transaction.
    var index: UInt64 = 0
    /// See ``CommittedLog/Snapshot/eventBytes``.
    var eventBytes: UInt64 = 0
    /// Whether this node's log has all that the cluster had a moment ago.
    var isCurrent = true
    var isLeader = true
    /// Whether the cluster is configured to read the primary's binlog; false after `upstream stop`.
    var isStarted = true
    /// See ``FailoverSettings/awaitsClaim``.
    var awaitsClaim = false
    /// Returns the time since the first of some transactions was committed, in seconds; nil if that is not known. It may wait for the disk.
    var ageOfFirst: @Sendable (GTIDSet) -> UInt64? = { _ in 0 }
    /// Returns the `server_id` in the events of the first of some transactions; nil if that is not known. It may wait for the disk.
    var serverIDOfFirst: @Sendable (GTIDSet) -> UInt32? = { _ in nil }

    /// See ``ObservedServer/isUnattended``.
    var isUnattended: Bool { !isStarted || !isCurrent || awaitsClaim }
}

/// The node's functions that give failover two times: how far this node's log lags behind the cluster, and when a transaction committed.
package struct LogTimes: Sendable {
    /// When a transaction was committed, in microseconds since 1970, and the `server_id` in its events.
    package typealias Commit = (time: UInt64, serverID: UInt32)

    /// How long a poll waits for a search in the log, in milliseconds. If this node's disk hangs, the server must not look unreachable.
    private static let searchTimeout: UInt64 = 200

    /// Returns the time since the log last had all that a quorum had, in seconds.
    let ageSeconds: @Sendable () -> Double
    private let firstCommit: @Sendable (GTIDSet, _ until: MonotonicTime) async -> Commit?

    /// - Parameter firstCommit: returns the commit of the first of some transactions; nil if that is not found before the deadline.
    package init(
        ageSeconds: @escaping @Sendable () -> Double, firstCommit: @escaping @Sendable (GTIDSet, _ until: MonotonicTime) async -> Commit?
    ) {
        self.ageSeconds = ageSeconds
        self.firstCommit = firstCommit
    }

    func moment(of snapshot: CommittedLog.Snapshot, isLeader: Bool) -> LogMoment {
        let state = snapshot.state
        return LogMoment(
            required: state.requiredOfServers, index: state.index, eventBytes: snapshot.eventBytes,
            isCurrent: ageSeconds() < LogMoment.currentSeconds, isLeader: isLeader, isStarted: state.settings.upstream.isStarted,
            awaitsClaim: state.settings.failover.awaitsClaim,
            ageOfFirst: { gtids in
                guard let time = search(gtids)?.time else { return nil }
                let now = UnixTime.milliseconds
                return (now - min(now, time / 1000)) / 1000
            }, serverIDOfFirst: { search($0)?.serverID })
    }

    private func search(_ gtids: GTIDSet) -> Commit? {
        let waiter = Waiter<Commit?>()
        let deadline = MonotonicTime.inMilliseconds(Self.searchTimeout)
        Task { waiter.deliver(await firstCommit(gtids, deadline)) }
        return waiter.wait(until: deadline) ?? nil
    }
}

extension LogState {
    /// The GTIDs that every server must get: the log's, except those that the cluster never got, or whose loss an operator has accepted.
    package var requiredOfServers: GTIDSet { executed.subtracting(lost).subtracting(settings.upstream.acceptedLoss) }
}
