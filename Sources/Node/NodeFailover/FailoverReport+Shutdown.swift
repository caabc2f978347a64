import NIOCore
import NodeUpstream

extension FailoverReport.Shutdown {
    /// MySQL ends a dump eight seconds after its clients, wherever it stands. One that still brought events after this time may have been behind.
    private static let drainTime = TimeAmount.seconds(5)

    /// What one node has seen of a shutdown of the primary; nil if nothing.
    ///
    /// - Parameters:
    ///   - reportedAt: when the server has answered that it shuts down; nil if it has not.
    ///   - hasSlowCommits: by its last answer.
    init?(reportedAt: NIODeadline?, dump: Upstream.Status, isPortClosed: Bool, hasSlowCommits: Bool, now: NIODeadline) {
        let hasEnded = dump.isCut && dump.isDrained
        guard let time = reportedAt ?? (hasEnded && isPortClosed ? dump.lastArrival : nil) else { return nil }
        // A dump is also idle if its link has failed, or while a commit waits for the disk.
        let isIdle = dump.isDrained && isPortClosed && !hasSlowCommits
        let hasKeptUp = dump.lastArrival < time + Self.drainTime
        self.init(ageSeconds: Double((now - time).nanoseconds) / 1e9, isAcknowledged: hasKeptUp && (hasEnded || isIdle))
    }
}
