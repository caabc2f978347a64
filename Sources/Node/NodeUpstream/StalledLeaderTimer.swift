import Common
import LogFormat
import NIOCore

/// Decides when a leader that cannot replicate from the primary transfers leadership to another node. The node calls it periodically.
///
/// Clients of a semi-sync primary wait until a leader stores and acknowledges their commits. Without a transfer, they would wait for as
/// long as the leader cannot reach the primary, or its disk is full.
package struct StalledLeaderTimer: Sendable {
    /// How long a leader may fail to replicate. Most failures end sooner.
    private static let timeout = TimeAmount.seconds(5)
    /// The pause after a transfer. The transfer may have failed, and the log accepts nothing during each attempt. The pause also keeps
    /// nodes that cannot replicate from passing leadership back and forth. So it ends early only if the transfer has helped: another node
    /// has led, and the log has got a whole transaction since.
    private static let pause = TimeAmount.seconds(30)

    /// When this node last replicated or did not have to. After a transfer, it is the end of the pause, and so in the future.
    private var healthyAt: NIODeadline
    /// Whether this node has stopped leading since its last transfer.
    private var hasFollowed = false
    private var executedAtTransfer = GTIDSet()

    package init(at now: NIODeadline) { healthyAt = now }

    /// The members that should lead instead of this node; empty if it should not transfer leadership now.
    ///
    /// - Parameters:
    ///   - isUnreachable: whether this node has had no contact with the primary for some seconds. The dump may not have noticed that yet.
    ///   - lacksCandidate: whether a primary is needed, and this node reaches no server that can become it.
    ///   - alternatives: returns the members that could replicate. It is called only if this node has failed for too long.
    package mutating func successors(
        isLeader: Bool, isUnreachable: Bool, lacksCandidate: Bool = false, _ status: Upstream.Status, executed: GTIDSet,
        at now: NIODeadline, alternatives: () -> [Member]
    ) -> [Member] {
        if !isLeader { hasFollowed = true }
        if healthyAt > now, hasFollowed, executed != executedAtTransfer { healthyAt = now }
        let isIsolated = lacksCandidate || isUnreachable && status.state != .stopped
        guard isLeader, isIsolated || status.state == .connecting || status.fullDisks.contains(.own) else {
            healthyAt = max(healthyAt, now)
            return []
        }
        guard now - healthyAt > (isIsolated ? .zero : Self.timeout) else { return [] }
        let members = alternatives()
        if !members.isEmpty {
            healthyAt = now + Self.pause
            hasFollowed = false
            executedAtTransfer = executed
        }
        return members
    }
}
