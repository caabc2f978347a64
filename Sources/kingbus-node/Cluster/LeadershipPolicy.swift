import LogFormat
import LogStore
import Logging
import NIOCore
import NodeConsensus
import NodeFailover
import NodeStatus
import NodeUpstream
import Synchronization

/// Decides when this node gives up leadership by itself: for a member that is better placed, because it cannot read from the primary or reach
/// the next one, or because its log is damaged.
final class LeadershipPolicy: Sendable {
    /// The pause between two attempts to transfer leadership because of damage. If the other member cannot be elected, proposals are refused for an
    /// election timeout without any use.
    private static let handOverPause = TimeAmount.seconds(10)

    private let identity: MemberIdentity
    private let consensus: Consensus
    private let upstream: Upstream
    private let failover: Failover
    private let repair: Repair
    private let observer: ClusterObserver
    private let logger: Logger
    private let leaderPreference = Mutex(LeaderPreference())
    /// The earliest time for the next transfer of leadership because of a damaged log file.
    private let nextHandOver = Mutex(NIODeadline.distantPast)
    private let stalledLeaderTimer = Mutex(StalledLeaderTimer(at: .now()))

    init(
        identity: MemberIdentity, consensus: Consensus, upstream: Upstream, failover: Failover, repair: Repair, observer: ClusterObserver,
        logger: Logger
    ) {
        self.identity = identity
        self.consensus = consensus
        self.upstream = upstream
        self.failover = failover
        self.repair = repair
        self.observer = observer
        self.logger = logger
    }

    /// Transfers leadership to ``ClusterView/preferredLeader(primaryZone:)``, once its log is complete.
    func preferLeader(_ view: ClusterView) {
        let role = consensus.currentRole
        guard role.isLeader, !failover.isBusy, leaderPreference.withLock({ $0.isDue(inTerm: role.term, at: .now()) }),
            let target = view.preferredLeader(
                primaryZone: consensus.committed.snapshot.state.settings.failover.openPrimary?.zone ?? "")
        else { return }
        consensus.loop.execute { [consensus, upstream, logger] in
            guard consensus.hasCaughtUp(target) else { return }
            logger.info(
                "transferring leadership to a node with a higher priority, or better connectivity to the MySQL servers",
                metadata: ["node": "\(target.name)"])
            // This fails if the node no longer leads. The new leader then decides.
            upstream.prepareTransfer { try? consensus.transferLeadership(to: memberID(target)) { _ in } }
        }
    }

    /// Lets the votes go to the other region, if its nodes could lead: nothing would bring the votes back from a node that cannot. Unless a
    /// switchover waits, the running tasks end first, because one of them may be making the new primary writable. Call this on the loop.
    func prepareLossOfVote(_ proceed: @escaping @Sendable () -> Void) {
        let (settings, members) = (consensus.latestState.settings.failover, consensus.latestState.membership)
        guard settings.regions.move != nil || !failover.isBusy, !upstream.status.isWaking, let region = settings.regionToVote(in: members),
            observer.clusterView().reasonNotToMoveVotes(to: region, for: settings.regions.move?.server ?? settings.primary?.server) == nil
        else { return }
        upstream.prepareTransfer(proceed)
    }

    /// Transfers leadership if this node cannot pull from a semi-synchronous primary, because of the network or a full disk, and another one can. The
    /// same holds if only another node reaches a server that could become the next primary.
    func leaveIfIsolated() {
        let (isLeader, status) = (consensus.currentRole.isLeader, upstream.status)
        let (silentPrimary, missed) = (failover.unreachablePrimary, failover.unreachableCandidates)
        let executed = consensus.committed.snapshot.state.executed
        let successors = stalledLeaderTimer.withLock {
            $0.successors(
                isLeader: isLeader, isUnreachable: silentPrimary != nil, lacksCandidate: !missed.isEmpty, status, executed: executed,
                at: .now()
            ) {
                let view = observer.clusterView()
                return missed.isEmpty ? silentPrimary.map(view.voters) ?? view.votersWithStandby : missed.flatMap(view.voters)
            }
        }
        guard !successors.isEmpty else { return }
        consensus.loop.execute { [self] in
            guard let target = successors.first(where: consensus.hasCaughtUp) else {
                // Try again soon, and not only after the pause that follows a transfer.
                return stalledLeaderTimer.withLock { $0 = StalledLeaderTimer(at: .now()) }
            }
            logger.notice(
                "transferring leadership to a node that can read from the primary, or can reach a failover candidate",
                metadata: ["node": "\(target.name)"])
            // This fails if the node no longer leads. The new leader then decides.
            try? consensus.transferLeadership(to: memberID(target)) { _ in }
        }
    }

    /// Stops this node from voting and leading while its log is damaged, if the voters with an intact log are a majority.
    ///
    /// If they are not a majority, no leader could be elected without this node. Its vote is still safe then: only closed files with committed
    /// entries are damaged, and the end of its log is intact. Call this again and again, on the consensus loop.
    func updateMayVote() {
        guard !repair.status.damaged.isEmpty else { return consensus.setMayVote(true) }
        let voters = consensus.committed.snapshot.state.membership.members.filter { $0.role != .learner }
        let view = observer.clusterView()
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
        logger.notice("transferring leadership to \(target.name): a log segment on this node is damaged")
        // This fails if this node no longer leads. Then nothing has to be transferred.
        try? consensus.transferLeadership(to: memberID(target)) { _ in }
    }
}
