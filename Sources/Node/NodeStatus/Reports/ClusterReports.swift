import Common
import LogFormat
import NIOCore
import NodeBase
import NodeConsensus
import Raft
import Synchronization

/// The last report of each member. Any thread may use it.
package final class ClusterReports: Sendable {
    /// A member that has not reported for this time counts as unreachable.
    package static let maxSilence = TimeAmount.seconds(3)
    /// Older reports are deleted. Their senders may not be members any more.
    private static let maxAge = TimeAmount.hours(1)
    /// For a node that is more reports behind than this, the log's age is too high.
    private static let maxEarlierReports = 16
    /// The reports that have waited during a pause arrive within this time.
    private static let maxDrainTime = TimeAmount.milliseconds(900)
    /// Members report once a second. After this time a report is late.
    private static let maxInterval = TimeAmount.milliseconds(1800)
    private static let steadyTime = TimeAmount.seconds(5)

    package struct Heard: Sendable {
        package var report: ClusterReport
        package var at: NIODeadline
        /// Whether the process that sent the report still runs, as far as is known: its connections have not been closed since.
        var isConnected = true
        /// Since when its reports have come without a pause; nil for a long time.
        var since: NIODeadline?
        /// When its first report after the last pause came.
        var resumedAt: NIODeadline?
        /// When the last report came that was late.
        var lateAt: NIODeadline?
        /// Whether its reports had not become steady again before they paused for that one.
        var wasLateBefore = false
        /// Its earlier reports, oldest first, from the last one whose entries this node has applied.
        var earlier: [(appliedIndex: UInt64, at: NIODeadline)] = []

        func isFresh(_ now: NIODeadline) -> Bool { now - at <= ClusterReports.maxSilence }

        /// False for some seconds after a late report, and so all the time while the link flaps.
        func isSteady(_ now: NIODeadline) -> Bool { lateAt.map { now - $0 >= ClusterReports.steadyTime } ?? true }

        /// One late report is usual on a busy machine, so it does not count.
        func isFlapping(_ now: NIODeadline) -> Bool { wasLateBefore && !isSteady(now) }

        /// Whether the report may have waited in a socket, while this node was paused or cut off. Then it is older than it looks.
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

    private let reports = Mutex<[MemberID: Heard]>([:])

    package init() {}

    /// Stores a member's report. Bytes that are not a report, or are another member's, are ignored.
    ///
    /// - Parameter applied: the last entry that this node has applied.
    /// - Returns: the report, if it was stored.
    @discardableResult
    package func take(_ bytes: [UInt8], from member: MemberID, applied: UInt64 = 0, at now: NIODeadline = .now()) -> ClusterReport? {
        guard let report = ClusterReport(decoding: bytes), MemberID(name: report.name, incarnation: report.incarnation) == member else {
            return nil
        }
        reports.withLock { reports in
            reports = reports.filter { now - $0.value.at <= Self.maxAge }
            let last = reports[member]
            var (lateAt, wasLateBefore) = (last?.lateAt, last?.wasLateBefore ?? false)
            if let last, now - last.at > Self.maxInterval { (lateAt, wasLateBefore) = (now, !last.isSteady(last.at)) }
            let resumedAt = last?.isFresh(now) == false ? now : last?.resumedAt
            reports[member] = Heard(
                report: report, at: now, since: last?.isFresh(now) == true ? last?.since : now, resumedAt: resumedAt, lateAt: lateAt,
                wasLateBefore: wasLateBefore, earlier: last?.history(with: applied) ?? [])
        }
        return report
    }

    package var all: [MemberID: Heard] { reports.withLock { $0 } }

    /// The time since a node's log last had all that a majority of the voters had, in seconds. A change of the primary needs a majority, so the node
    /// knows of each one before that.
    ///
    /// - Parameter hasLeader: a node that has just started has no reports yet. It counts as current if it knows a leader.
    package func ageSeconds(at node: MemberID, in membership: Membership, applied: UInt64, hasLeader: Bool, now: NIODeadline = .now())
        -> Double
    {
        let reports = all
        let ages = membership.members.filter { $0.role != .learner }.map { member -> Double in
            guard memberID(member) != node else { return 0 }
            guard let heard = reports[memberID(member)] else { return hasLeader && reports.isEmpty ? 0 : .infinity }
            return heard.lastMatch(with: applied).map { Double((now - $0).nanoseconds) / 1e9 } ?? .infinity
        }
        return ages.isEmpty ? 0 : ages.sorted()[ages.count / 2]
    }

    /// The median of the clocks of this node and the reachable members, in seconds since 1970. With one wrong clock, the leader would purge too
    /// much, which cannot be undone.
    package var medianClock: UInt64 {
        let clocks = (all.values.filter { $0.isFresh(.now()) }.map(\.report.clock) + [UnixTime.now.seconds]).sorted()
        return clocks[(clocks.count - 1) / 2]
    }

    /// A connection with the member was closed. The member may come back with another release.
    package func connectionClosed(with member: MemberID) { reports.withLock { $0[member]?.isConnected = false } }

    /// The feature levels that the reachable members have reported, for the leader of `term`.
    package func levelSupport(term: UInt64, leader: MemberID, at now: NIODeadline = .now()) -> LevelSupport {
        var support = LevelSupport(term: term, leader: leader)
        for (member, heard) in all where heard.isConnected && heard.isFresh(now) {
            support.note(heard.report.supportedLevel, of: member, in: heard.report.term)
        }
        return support
    }
}
