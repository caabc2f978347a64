import ClusterAPI
import LogFormat
import LogStore
import Logging
import NIOCore
import NodeConsensus
import NodePeers
import NodeServing
import NodeStatus
import Raft
import Synchronization

/// Watches this node's place in the cluster: whether it was removed or is cut off, and whether other members have moved.
final class MembershipMonitor: Sendable {
    private static let checkTimeout = TimeAmount.seconds(1)
    /// How long a member must be reachable at another address only. The network to its known address may be broken for a moment.
    private static let movedTime = TimeAmount.seconds(10)
    /// The shortest time for which replicas stay connected to a node without a leader. It is longer than an election.
    private static let leaderlessTimeout = TimeAmount.seconds(5)

    private let identity: MemberIdentity
    private let consensus: Consensus
    private let peers: Peers
    private let mysql: MySQLService
    private let electionTimeout: TimeAmount
    private let logger: Logger
    /// The last time at which this node led or knew a leader.
    private let leaderSeen = Mutex(NIODeadline.now())
    /// See ``isRemoved``.
    private let isRemovalConfirmed = Mutex(false)

    init(identity: MemberIdentity, consensus: Consensus, peers: Peers, mysql: MySQLService, electionTimeout: TimeAmount, logger: Logger) {
        self.identity = identity
        self.consensus = consensus
        self.peers = peers
        self.mysql = mysql
        self.electionTimeout = electionTimeout
        self.logger = logger
    }

    /// Whether another node has confirmed that this one was removed, and this node has no leader.
    var isRemoved: Bool { !consensus.hasLeader && isRemovalConfirmed.withLock { $0 } }

    /// Asks the other nodes whether this one is still a member, if it has no leader.
    func checkMembership() {
        // A leader only sends to members.
        guard !consensus.hasLeader else { return isRemovalConfirmed.withLock { $0 = false } }
        guard !isRemoved, consensus.generations.replacement == nil else { return }
        for peer in peers.reachable {
            Task {
                guard let bytes = try? await peers.request(MembershipCheck.request, of: peer, timeout: Self.checkTimeout),
                    let answer = MembershipCheck(decoding: bytes),
                    let own = try? await consensus.loop.submit({ [self] in consensus.membership(of: memberID(identity)) }).get(),
                    own.isRemoved(by: answer), !consensus.hasLeader
                else { return }
                noteRemoval()
            }
        }
    }

    /// Answers a node that asks whether it is still a member. The answer is empty if this node is stopping.
    func answerMembership(of member: MemberID) async -> [UInt8] {
        let answer = consensus.loop.flatSubmit { [consensus] in
            let known = consensus.membership(of: member)
            guard !known.isMember, consensus.leader != nil else { return consensus.loop.makeSucceededFuture(known) }
            let promise = consensus.loop.makePromise(of: MembershipCheck.self)
            consensus.catchUp(timeout: 1) { isCurrent in
                var check = consensus.membership(of: member)
                check.isCurrent = isCurrent
                promise.succeed(check)
            }
            return promise.futureResult
        }
        return (try? await answer.get())?.encoded() ?? []
    }

    private func noteRemoval() {
        let isNew = isRemovalConfirmed.withLock { isConfirmed in
            defer { isConfirmed = true }
            return !isConfirmed
        }
        let alert = AlertAnswer(removed: identity.name)
        if isNew { logger.warning("\(alert.message)", metadata: ["hint": "\(alert.hint)"]) }
    }

    /// Disconnects replicas that have everything if there has been no leader for some time. This node may be cut off from a majority that has
    /// new transactions. The replicas reconnect at once, and are refused until they try the next of their sources. A removed node does not wait
    /// for a leader.
    func disconnectReplicasIfIsolated(_ view: ClusterView) {
        if consensus.hasLeader { leaderSeen.withLock { $0 = .now() } }
        let isRemoved = isRemoved
        let sendsAway = isRemoved || isIsolated && !view.keepsReadersWithoutLeader
        mysql.setIsolated(sendsAway)
        if sendsAway { mysql.registry.closeWaitingDumps(after: isRemoved ? .zero : maxSilence) }
    }

    /// Whether there has been no leader for a long time, or this node was removed.
    var isIsolated: Bool { isRemoved || !consensus.hasLeader && .now() - leaderSeen.withLock { $0 } >= maxSilence }

    private var maxSilence: TimeAmount { max(Self.leaderlessTimeout, electionTimeout * 3) }

    /// Stores the new addresses of members that have moved. Otherwise, no node would know them after a restart of all nodes.
    func noteMovedMembers() {
        let moved = peers.moved.filter { .now() - $0.since >= Self.movedTime }
        guard !moved.isEmpty, consensus.currentRole.isLeader else { return }
        consensus.loop.execute { [consensus] in
            // This fails while another change is in progress. The next attempt follows in a second.
            try? consensus.changeMembership({ membership in
                let before = membership
                for place in membership.members.indices {
                    guard let found = moved.first(where: { $0.id == memberID(membership.members[place]) }) else { continue }
                    membership.members[place].peerAddress = "\(found.address)"
                }
                guard membership != before else { throw Unchanged() }
            }) { _ in }
        }
    }

    /// Ends a change that would change nothing.
    private struct Unchanged: Error {}
}

extension Consensus {
    /// What this node's log says about a node's membership. Call this on the loop.
    fileprivate func membership(of member: MemberID) -> MembershipCheck {
        let applied = committed.snapshot.state
        return MembershipCheck(
            isAppliedMember: applied.membership.members.contains { memberID($0) == member }, isLatestMember: name(of: member) != nil,
            appliedIndex: applied.index)
    }
}
