import NIOCore
import NodeUpstream

/// Judges whether a clean shutdown of the primary may have lost commits. During a shutdown, MySQL confirms the commits that wait for an ACK
/// as soon as no binlog dump is connected. They are safe only if the leader had received the whole binlog by then.
extension FailoverReport.Shutdown {
    /// MySQL kills a dump eight seconds after its client sessions, even if the dump has not sent everything. A dump that still delivered
    /// events this long into the shutdown may have lagged too much to finish.
    private static let drainTime = TimeAmount.seconds(5)

    /// What one node has seen of a shutdown of the primary; nil if nothing.
    /// - Parameter reportedAt: when the server reported that it is shutting down; nil if it has not. A dump that ended cleanly, together
    ///   with a closed port, also shows a shutdown.
    init?(reportedAt: NIODeadline?, dump: Upstream.Status, isPortClosed: Bool, hasSlowCommits: Bool, now: NIODeadline) {
        let hasEndedCleanly = dump.isDumpBroken && dump.isDrained
        guard let time = reportedAt ?? (hasEndedCleanly && isPortClosed ? dump.lastArrival : nil) else { return nil }
        // An idle dump alone proves nothing. A dump is also idle if the network has failed, which the closed port rules out, or while a
        // slow commit waits for the primary's disk.
        let isIdle = dump.isDrained && isPortClosed && !hasSlowCommits
        let hasKeptUp = dump.lastArrival < time + Self.drainTime
        self.init(ageSeconds: Double((now - time).nanoseconds) / 1e9, isAcknowledged: hasKeptUp && (hasEndedCleanly || isIdle))
    }
}
