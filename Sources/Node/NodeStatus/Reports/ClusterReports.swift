import LogFormat
import NIOCore
import NodeBase
import NodeConsensus
import Raft
import Synchronization

/// The last ``ClusterReport`` that this node has received from each other member. Any thread may use it. The arrival times are kept, too.
/// They show whether a member is reachable, whether its link flaps, and how current this node's log is.
package final class ClusterReports: Sendable {
    /// A member that has not reported for this time counts as unreachable.
    package static let reportTimeout = TimeAmount.seconds(3)
    /// Older reports are deleted. Their senders may not be members any more.
    private static let maxAge = TimeAmount.hours(1)
    /// Limits ``Received/earlier``. If this node's log lags by more reports, its age is overestimated.
    private static let maxEarlierReports = 16
    /// After a pause, the reports that were queued in a socket arrive within this time.
    private static let maxDrainTime = TimeAmount.milliseconds(900)
    /// Members report once a second. After this time a report is late.
    private static let maxInterval = TimeAmount.milliseconds(1800)
    /// A member counts as steady again this long after its last late report.
    private static let steadyTime = TimeAmount.seconds(5)

    /// A member's last report, and the timing of its reports. A *pause* is a time in which the member counted as unreachable.
    package struct Received: Sendable {
        package var report: ClusterReport
        package var at: NIODeadline
        /// Whether the process that sent the report still runs, as far as is known: its connections have not been closed since.
        var isConnected = true
        /// Since when the member's reports have arrived without a pause. Nil counts as long ago.
        var since: NIODeadline?
        /// When the first report after the last pause arrived; nil if there was no pause.
        var resumedAt: NIODeadline?
        /// When the last late report arrived.
        var lateAt: NIODeadline?
        /// Whether the member had not become steady after an earlier late report, when the delay of the last late report began.
        var wasLateBefore = false
        /// The member's earlier reports, oldest first. The list begins with the last report whose entries this node has applied.
        var earlier: [(appliedIndex: UInt64, at: NIODeadline)] = []

        func isFresh(_ now: NIODeadline) -> Bool { now - at <= ClusterReports.reportTimeout }

        /// False for some seconds after a late report, and so all the time while the link flaps.
        func isSteady(_ now: NIODeadline) -> Bool { lateAt.map { now - $0 >= ClusterReports.steadyTime } ?? true }

        /// Whether reports are late repeatedly. One late report is usual on a busy host, so it does not count.
        func isFlapping(_ now: NIODeadline) -> Bool { wasLateBefore && !isSteady(now) }

        /// Whether the report may have waited in a socket, while this node was paused or partitioned. Such a report is older than its
        /// arrival time.
        private var isDelayed: Bool { resumedAt.map { at - $0 < ClusterReports.maxDrainTime } ?? false }

        /// The last time at which the member had no entry after `applied`; nil if none is known.
        fileprivate func lastMatch(with applied: UInt64) -> NIODeadline? {
            report.appliedIndex <= applied && !isDelayed ? at : earlier.last { $0.appliedIndex <= applied }?.at
        }

        /// The value of ``earlier`` for the next report.
        fileprivate func history(with applied: UInt64) -> [(appliedIndex: UInt64, at: NIODeadline)] {
            let all = isDelayed ? earlier : earlier + [(report.appliedIndex, at)]
            let kept = all[(all.lastIndex { $0.appliedIndex <= applied } ?? 0)...]
            return Array(kept.prefix(1) + kept.dropFirst().suffix(ClusterReports.maxEarlierReports))
        }
    }

    private let reports = Mutex<[MemberID: Received]>([:])

    package init() {}

    /// Stores and returns a member's report. Bytes that are not a report, or are another member's, are ignored.
    /// - Parameter applied: the last entry that this node has applied.
    @discardableResult
    package func record(_ bytes: [UInt8], from member: MemberID, applied: UInt64 = 0, at now: NIODeadline = .now()) -> ClusterReport? {
        guard let report = ClusterReport(decoding: bytes), MemberID(name: report.name, incarnation: report.incarnation) == member else {
            return nil
        }
        reports.withLock { reports in
            reports = reports.filter { now - $0.value.at <= Self.maxAge }
            let last = reports[member]
            let wasFresh = last?.isFresh(now)
            var next = Received(
                report: report, at: now, since: wasFresh == true ? last?.since : now, resumedAt: wasFresh == false ? now : last?.resumedAt,
                lateAt: last?.lateAt, wasLateBefore: last?.wasLateBefore ?? false, earlier: last?.history(with: applied) ?? [])
            if let last, now - last.at > Self.maxInterval {
                next.lateAt = now
                next.wasLateBefore = !last.isSteady(last.at)
            }
            reports[member] = next
        }
        return report
    }

    package var all: [MemberID: Received] { reports.withLock { $0 } }

    /// How out of date this node's log may be: the seconds since it last had every entry that a quorum of the voters had applied.
    /// A failover needs a quorum, so this node knows of every failover before that time.
    /// - Parameter hasLeader: a node that has just started has no reports yet. It counts as current if it knows a leader.
    package func ageSeconds(at node: MemberID, in membership: Membership, applied: UInt64, hasLeader: Bool, now: NIODeadline = .now())
        -> Double
    {
        let reports = all
        let ages = membership.voters.map { member -> Double in
            guard memberID(member) != node else { return 0 }
            guard let received = reports[memberID(member)] else { return hasLeader && reports.isEmpty ? 0 : .infinity }
            return received.lastMatch(with: applied).map { Double((now - $0).nanoseconds) / 1e9 } ?? .infinity
        }
        return ages.isEmpty ? 0 : ages.sorted()[ages.count / 2]
    }

    /// The median of the clocks of this node and the reachable members, in seconds since 1970. If the leader used only its own clock and
    /// that were wrong, it could purge too much, which cannot be reverted.
    package var medianClock: UInt64 {
        let clocks = (all.values.filter { $0.isFresh(.now()) }.map(\.report.clock) + [UnixTime.now.seconds]).sorted()
        return clocks[(clocks.count - 1) / 2]
    }

    /// Records a closed connection with the member. It may return with another release, so its last feature level no longer counts.
    package func connectionClosed(with member: MemberID) { reports.withLock { $0[member]?.isConnected = false } }

    /// The feature levels that the reachable members have reported, for the leader of `term`.
    package func levelSupport(term: UInt64, leader: MemberID, at now: NIODeadline = .now()) -> LevelSupport {
        var support = LevelSupport(term: term, leader: leader)
        for (member, received) in all where received.isConnected && received.isFresh(now) {
            support.record(received.report.supportedLevel, of: member, in: received.report.term)
        }
        return support
    }
}
