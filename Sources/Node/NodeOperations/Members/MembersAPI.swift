import ClusterAPI
import Common
import HTTPTypes
import LogFormat
import LogStore
import Logging
import NIOCore
import NodeAdmin
import NodeBase
import NodeConsensus
import NodePeers
import NodeStatus
import NodeUpstream
import Raft

/// Changes of the members. Only the leader makes them.
package struct MembersAPI: MembersBackend {
    let identity: MemberIdentity
    let consensus: Consensus
    let peers: Peers
    let upstream: Upstream
    let observer: ClusterObserver
    let logger: Logger

    package init(
        identity: MemberIdentity, consensus: Consensus, peers: Peers, upstream: Upstream, observer: ClusterObserver, logger: Logger
    ) {
        (self.identity, self.consensus, self.peers) = (identity, consensus, peers)
        (self.upstream, self.observer, self.logger) = (upstream, observer, logger)
    }

    private var committed: CommittedLog { consensus.committed }

    private static let maxNameBytes = 255

    package func membersAnswer() -> MembersAnswer { observer.clusterView().membersAnswer }

    package func addMember(_ addition: MemberAddition) async throws(AdminError) -> MembersAnswer {
        guard (1...Self.maxNameBytes).contains(addition.name.utf8.count) else {
            throw .badRequest("a member name must be 1 to \(Self.maxNameBytes) bytes long")
        }
        guard let address = HostPort(parsing: addition.peer, defaultPort: MemberAddition.defaultPort) else {
            throw .badRequest("peer is not a valid address", hint: "Specify it as host:7707.")
        }
        try committed.snapshot.state.settings.failover.regions.checkIsListed(addition.name)
        var hello = try await ask(addition.name, at: address)
        let rejoins = addition.rejoin == true && hello.name == addition.name
        if rejoins {
            let view = observer.clusterView()
            try await changeMembership { [hello] membership, _ throws(AdminError) in
                try MemberChange.removingPredecessor(of: hello, at: "\(address)", from: membership, isReachable: view.isReachable)
            }
        }
        if hello.clusterID != nil { hello = try await admitIfReplaced(addition.name, hello, at: address) }
        try await changeMembership { [hello] membership, consensus throws(AdminError) in
            // A node that is refused for its log gives that log up. So its removal must be committed.
            if rejoins, hello.clusterID != nil, consensus.committed.snapshot.state.membership != membership {
                throw AdminError(ProposalError.changeInProgress)
            }
            // A node with the log of another cluster has refused to answer.
            let next = try MemberChange.adding(addition.name, hello, at: "\(address)", to: membership)
            try membership.checkGrowth(to: next)
            return next
        }
        if hello.clusterID == nil {
            try await awaitBeginning(of: MemberID(name: hello.name, incarnation: hello.incarnation), addition.name)
        }
        return membersAnswer()
    }

    package func removeMember(_ name: String) async throws(AdminError) -> MembersAnswer {
        let view = observer.clusterView()
        let own = memberID(identity)
        try await changeMembership { membership, consensus throws(AdminError) in
            try MemberChange.removing(
                name, from: membership, isReachable: view.isReachable, hasCaughtUp: { memberID($0) == own || consensus.hasCaughtUp($0) })
        }
        return membersAnswer()
    }

    package func promoteMember(_ name: String) async throws(AdminError) -> MembersAnswer {
        try await changeMembership { membership, consensus throws(AdminError) in
            try MemberChange.checkIsNotStandby(name, in: membership, consensus.latestState.settings.failover.regions)
            return try MemberChange.promoting(name, in: membership, hasCaughtUp: consensus.hasCaughtUp)
        }
        return membersAnswer()
    }

    // MARK: - New members

    /// A node that refuses the log's first entry reports that within this time.
    private static let firstEntryTimeout = Duration.seconds(2)

    /// Waits until a new, empty member has stored the log's first entry. A release that is too old cannot read it.
    ///
    /// - Throws: the member's reason to refuse the entry. It stays a member, and gets the entry again and again.
    private func awaitBeginning(of member: MemberID, _ name: String) async throws(AdminError) {
        let end = ContinuousClock.now + Self.firstEntryTimeout
        while !peers.reachable.contains(member), .now < end, !Task.isCancelled {
            if let refusal = peers.refusals.first(where: { $0.name == name && $0.code == PeerError.Code.notFounded.rawValue }) {
                throw AdminError(
                    .conflict, code: .nodeRefused, message: "'\(name)' was added, but rejects the cluster log: \(refusal.message)",
                    hint: committed.snapshot.state.settings.featureLevel.beginningHint)
            }
            try? await Task.sleep(for: .milliseconds(20))
        }
    }

    /// The node that has passed the request on waits for six seconds.
    private static let restartTimeout: Duration = .seconds(2)

    /// Lets a node of the cluster from before a recovery set its log aside, and waits until it has restarted.
    ///
    /// - Returns: the hello of the empty node; the same hello if the node is not a replaced one.
    private func admitIfReplaced(_ name: String, _ hello: PeerHello, at address: HostPort) async throws(AdminError) -> PeerHello {
        let state = committed.snapshot.state
        let isMember = state.membership.members.contains { $0.name == hello.name && $0.incarnation == hello.incarnation }
        guard state.settings.failover.recovery != nil, !isMember else { return hello }
        // With `not_empty`, a node with --rejoin would give up its log, although its cluster still has authority.
        guard !state.settings.failover.awaitsClaim else {
            throw AdminError(
                .conflict, code: .nodeRefused, message: "'\(name)' belongs to the old cluster, and the recovery has not replaced that yet",
                hint: "kingbus-ctl status shows what the recovery waits for.")
        }
        // The node must not give up its log for a change that is refused afterwards.
        var empty = hello
        empty.clusterID = nil
        try state.membership.checkGrowth(to: try MemberChange.adding(name, empty, at: "\(address)", to: state.membership))
        let restarting = AdminError(
            .conflict, code: .changeInProgress, message: "'\(name)' is setting the log of the replaced cluster aside",
            hint: "Repeat the request in a moment.")
        guard let answer = try? await peers.call(address, with: observer.formerMemberCall(admits: true)) else { throw restarting }
        if let obstacle = answer.response?.obstacle {
            throw AdminError(.conflict, code: .nodeRefused, message: "'\(name)' cannot be added: \(obstacle)", hint: "")
        }
        guard answer.response?.isReturning == true else { return answer.hello }
        let end = ContinuousClock.now + Self.restartTimeout
        while .now < end, (try? await Task.sleep(for: .milliseconds(100))) != nil {
            if let restarted = try? await peers.probe(address, expecting: nil), restarted.clusterID == nil { return restarted }
        }
        throw restarting
    }

    /// Asks a node that is about to become a member for its identity.
    private func ask(_ name: String, at address: HostPort) async throws(AdminError) -> PeerHello {
        do {
            // The node that has passed the request on waits for six seconds. The lookup continues, so a second request has its answer.
            return try await peers.probe(address, expecting: nil, lookupTimeout: .seconds(3))
        } catch let error as PeerError {
            switch error.code {
            case .unreachable, .timeout, .foreign, .overload:
                throw AdminError(
                    .serviceUnavailable, code: .nodeUnreachable, message: "'\(name)' does not respond at \(address): \(error.message)",
                    hint: "Start kingbus-node --name \(name) on that host with an empty data directory. "
                        + "If you start it with --join, it adds itself to the cluster.")
            default:
                throw AdminError(
                    .conflict, code: .nodeRefused, message: "'\(name)' at \(address) cannot be added: \(error.message)",
                    hint: "It must have an empty data directory, and run the same release as this node.")
            }
        } catch {
            throw .unexpected(error, logger)
        }
    }

    // MARK: - Committing a change

    /// Ends a change that would change nothing.
    private struct Unchanged: Error {}

    /// After each election timeout the leader counts again which members follow it. For a moment no member has caught up then.
    private static let catchUpTimeout = Duration.seconds(1)

    /// Changes the membership, and returns once the change is committed.
    ///
    /// - Parameter change: gets the latest membership, and returns the next one or nil if nothing changes. It is called on the consensus
    ///   loop, and more than once while a member has not caught up.
    private func changeMembership(
        _ change: @escaping @Sendable (Membership, Consensus) throws(AdminError) -> Membership?
    ) async throws(AdminError) {
        let end = ContinuousClock.now + Self.catchUpTimeout
        while true {
            do throws(AdminError) { return try await tryToChangeMembership(change) } catch {
                guard error.has(.notCaughtUp), .now < end, !Task.isCancelled else { throw error }
            }
            try? await Task.sleep(for: .milliseconds(50))
        }
    }

    private func tryToChangeMembership(
        _ change: @escaping @Sendable (Membership, Consensus) throws(AdminError) -> Membership?
    ) async throws(AdminError) {
        let promise = consensus.makeOutcomePromise()
        consensus.loop.execute { [consensus, origin = ChangeOrigin.current] in
            ChangeOrigin.$current.withValue(origin) {
                do {
                    try consensus.changeMembership({ membership in
                        guard let next = try change(membership, consensus) else {
                            // The same change was proposed before. While it is not committed, it may still be lost.
                            guard consensus.committed.snapshot.state.membership == membership else { throw ProposalError.changeInProgress }
                            throw Unchanged()
                        }
                        membership = next
                    }) { promise.succeed($0) }
                } catch {
                    promise.fail(error)
                }
            }
        }
        do {
            try AdminError.check(try await promise.futureResult.get())
        } catch let error as AdminError {
            throw error
        } catch let error as ProposalError {
            throw AdminError(error)
        } catch is Unchanged {
            return
        } catch {
            throw .unexpected(error, logger)
        }
    }
}

extension Membership {
    /// - Parameter next: nil if nothing changes.
    /// - Throws: 409 if a member is added and there are ``maxMembers`` already.
    func checkGrowth(to next: Membership?) throws(AdminError) {
        guard let next, next.members.count > members.count, members.count >= Self.maxMembers else { return }
        throw AdminError(
            .conflict, code: .tooManyMembers,
            message: "the cluster already has \(members.count) members, and the maximum is \(Self.maxMembers)",
            hint: "Remove one first: kingbus-ctl members remove NAME.")
    }
}
