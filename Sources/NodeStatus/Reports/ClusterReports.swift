import Common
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

    package struct Heard: Sendable {
        package var report: ClusterReport
        package var at: NIODeadline
        /// Whether the process that sent the report still runs, as far as is known: its connections have not been closed since.
        var isConnected = true

        func isFresh(_ now: NIODeadline) -> Bool { now - at <= ClusterReports.maxSilence }
    }

    private let reports = Mutex<[MemberID: Heard]>([:])

    /// Stores a member's report. Bytes that are not a report, or are another member's, are ignored.
    ///
    /// - Returns: the report, if it was stored.
    @discardableResult
    package func take(_ bytes: [UInt8], from member: MemberID, at now: NIODeadline = .now()) -> ClusterReport? {
        guard let report = ClusterReport(decoding: bytes), MemberID(name: report.name, incarnation: report.incarnation) == member else {
            return nil
        }
        reports.withLock { reports in
            reports = reports.filter { now - $0.value.at <= Self.maxAge }
            reports[member] = Heard(report: report, at: now)
        }
        return report
    }

    package var all: [MemberID: Heard] { reports.withLock { $0 } }

    /// The median of the clocks of this node and the reachable members, in seconds since 1970. With one wrong clock, the leader would purge too
    /// much, which cannot be undone.
    package var medianClock: UInt64 {
        let clocks = (all.values.filter { $0.isFresh(.now()) }.compactMap(\.report.clock) + [UnixTime.now.seconds]).sorted()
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
