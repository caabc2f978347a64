import ClusterAPI
import Common
import Log
import Logging
import NIOCore
import Raft
import Synchronization

extension Repair {
    convenience init(_ start: NodeStart, _ committed: CommittedLog, _ diskGuard: DiskGuard, _ logger: Logger) throws(LogError) {
        let peers = start.peers
        try self.init(
            log: start.log, committed: committed, logger: logger,
            hasRoom: { diskGuard.space.hasRoom(for: $0) },
            source: {
                let local = peers.currentLocal
                let others = committed.snapshot.state.membership.members.filter {
                    $0.name != local.name || $0.incarnation != local.incarnation
                }
                return SegmentSource(local: local, tls: peers.tls, members: others, logger: logger)
            })
    }
}

/// The effect of a damaged log file on the node's role in the cluster.
extension Node {
    /// The pause between two attempts to transfer leadership because of damage. If the other member cannot be elected, proposals are refused for an
    /// election timeout without any use.
    private static let handOverPause = TimeAmount.seconds(10)

    /// Whether no other member could lead.
    var isOnlyVoter: Bool {
        let voters = committed.snapshot.state.membership.members.filter { $0.role != .learner }
        return voters.allSatisfy { memberID($0) == memberID(identity) }
    }

    /// Stops this node from voting and leading while its log is damaged, if the voters with an intact log are a majority.
    ///
    /// If they are not a majority, no leader could be elected without this node. Its vote is still safe then: only closed files with committed
    /// entries are damaged, and the end of its log is intact. Call this again and again, on the consensus loop.
    func judgeVote() {
        guard !repair.status.damaged.isEmpty else { return consensus.setMayVote(true) }
        let voters = committed.snapshot.state.membership.members.filter { $0.role != .learner }
        let view = clusterView()
        let sound = voters.filter { memberID($0) != memberID(identity) && view.isSound($0) }
        let isSpared = 2 * sound.count > voters.count
        consensus.setMayVote(!isSpared)
        guard isSpared, consensus.currentRole.isLeader, !consensus.isTransferring,
            let target = sound.first(where: consensus.hasCaughtUp),
            nextHandOver.withLock({ next in
                guard .now() >= next else { return false }
                next = .now() + Self.handOverPause
                return true
            })
        else { return }
        logger.notice("leadership goes to \(target.name): a file of this node's log is damaged")
        // This fails if this node no longer leads. Then nothing has to be transferred.
        try? consensus.transferLeadership(to: memberID(target)) { _ in }
    }
}
