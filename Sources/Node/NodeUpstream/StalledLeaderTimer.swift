import Common
import LogFormat
import NIOCore

/// Decides when a leader that cannot pull transfers leadership.
///
/// Clients of a semi-synchronous primary wait until a leader pulls. Without this, they would wait for as long as the leader does not reach
/// the primary, or its disk is full.
package struct StalledLeaderTimer: Sendable {
    /// How long a leader may fail to pull. Most failures end sooner.
    private static let timeout = TimeAmount.seconds(5)
    /// The pause after a transfer. It may have failed, and the log accepts nothing during a transfer. It also keeps nodes that cannot pull
    /// from passing leadership back and forth. So it ends early only if the transfer has helped: the log has got a whole transaction since.
    private static let pause = TimeAmount.seconds(30)

    /// When this node last pulled or did not have to, or the end of the pause.
    private var lastPull: NIODeadline
    /// Whether this node has stopped leading since its last transfer.
    private var hasFollowed = false
    private var executedAtTransfer = GTIDSet()

    package init(at now: NIODeadline) { lastPull = now }

    /// The members that should lead instead of this node; empty if it should not transfer leadership now.
    ///
    /// - Parameters:
    ///   - isSilent: whether the primary has given this node no sign of life for some seconds. The dump may not have noticed that yet.
    ///   - lacksCandidate: whether a primary is needed, and this node reaches no server that can become it.
    ///   - executed: the committed transactions of the log.
    ///   - pullers: returns the members that could pull. It is called only if this node has failed for too long.
    package mutating func successors(
        isLeader: Bool, isSilent: Bool, lacksCandidate: Bool = false, _ status: Upstream.Status, executed: GTIDSet, at now: NIODeadline,
        pullers: () -> [Member]
    ) -> [Member] {
        if !isLeader { hasFollowed = true }
        if lastPull > now, hasFollowed, executed != executedAtTransfer { lastPull = now }
        let isCutOff = lacksCandidate || isSilent && status.state != .stopped
        guard isLeader, isCutOff || status.state == .connecting || status.fullDisks.contains(.own) else {
            lastPull = max(lastPull, now)
            return []
        }
        guard now - lastPull > (isCutOff ? .zero : Self.timeout) else { return [] }
        let pullers = pullers()
        if !pullers.isEmpty { (lastPull, hasFollowed, executedAtTransfer) = (now + Self.pause, false, executed) }
        return pullers
    }
}
