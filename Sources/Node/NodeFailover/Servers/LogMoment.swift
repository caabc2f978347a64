import Common
import LogFormat
import NodeBase
import NodeConsensus

/// This node's log at the time of a server's answer.
struct LogMoment: Sendable {
    /// A log that was complete less than this many seconds ago is current. The members report once a second.
    static let currentSeconds = 3.0

    /// The transactions that every server must get.
    var required: GTIDSet
    /// The last applied entry. It also grows during a large transaction.
    var index: UInt64 = 0
    /// See ``CommittedLog/Snapshot/eventBytes``.
    var eventBytes: UInt64 = 0
    /// Whether it has all that the cluster had a moment ago.
    var isCurrent = true
    /// Whether this node leads.
    var isLeader = true
    /// Whether the cluster is meant to pull.
    var isStarted = true
    /// Returns the time since the first of some transactions was committed, in seconds; nil if that is not known. It may wait for the disk.
    var ageOfFirst: @Sendable (GTIDSet) -> UInt64? = { _ in 0 }

    /// See ``ObservedServer/isUnattended``.
    var isUnattended: Bool { !isStarted || !isCurrent }
}

/// How old this node's log is, and when its transactions were committed.
package struct LogTimes: Sendable {
    /// A server's answer waits this long for a search in the log, in milliseconds. A disk that hangs must not make the server look silent.
    private static let searchTimeout: UInt64 = 200

    /// Returns the time since the log last had all that a majority had, in seconds.
    let ageSeconds: @Sendable () -> Double
    private let firstCommit: @Sendable (GTIDSet, _ until: MonotonicTime) async -> UInt64?

    /// - Parameter firstCommit: returns when the first of some transactions was committed, in microseconds since 1970; nil if that is not found
    ///   before the deadline.
    package init(
        ageSeconds: @escaping @Sendable () -> Double, firstCommit: @escaping @Sendable (GTIDSet, _ until: MonotonicTime) async -> UInt64?
    ) {
        self.ageSeconds = ageSeconds
        self.firstCommit = firstCommit
    }

    func moment(of snapshot: CommittedLog.Snapshot, isLeader: Bool) -> LogMoment {
        let state = snapshot.state
        return LogMoment(
            required: state.requiredOfServers, index: state.index, eventBytes: snapshot.eventBytes,
            isCurrent: ageSeconds() < LogMoment.currentSeconds, isLeader: isLeader, isStarted: state.settings.upstream.isStarted
        ) { gtids in
            let (waiter, deadline) = (Waiter<UInt64?>(), MonotonicTime.inMilliseconds(Self.searchTimeout))
            Task { waiter.answer(await firstCommit(gtids, deadline)) }
            guard case let time?? = waiter.wait(until: deadline) else { return nil }
            let now = UnixTime.milliseconds
            return (now - min(now, time / 1000)) / 1000
        }
    }
}

extension LogState {
    /// The transactions that every server must get. This leaves out those that the cluster never got, and those whose loss a person has accepted.
    var requiredOfServers: GTIDSet { executed.subtracting(lost).subtracting(settings.upstream.acceptedLoss) }
}
