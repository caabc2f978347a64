import ClusterAPI
import HTTPTypes
import LogFormat
import LogStore
import Logging
import NIOCore
import NodeAdmin
import NodeBase
import NodeConsensus
import NodeStatus
import NodeUpstream
import Raft

/// Transfers of leadership. Only the leader does this.
extension MembersAPI {
    package func transferLeadership(_ transfer: LeaderTransfer) async throws(AdminError) -> LeaderAnswer {
        let view = observer.clusterView()
        if let name = transfer.to { try MemberChange.checkIsNotStandby(name, in: view.membership, view.regions) }
        let target = try MemberChange.successor(transfer.to, in: view.membership, leader: identity.name, isReachable: view.isReachable)
        guard target?.name != identity.name else { return try LeaderAnswer(own: identity.name, role: consensus.currentRole) }
        let promise = consensus.loop.makePromise(of: Consensus.TransferOutcome.self)
        upstream.prepareTransfer { [consensus] in
            do throws(ProposalError) {
                try consensus.transferLeadership(to: target.map(memberID)) { promise.succeed($0) }
            } catch {
                promise.fail(error)
            }
        }
        let outcome: Consensus.TransferOutcome
        do { outcome = try await promise.futureResult.get() } catch let error as ProposalError {
            guard error == .notAVoter else { throw AdminError(error) }
            throw MemberChange.noSuccessor
        } catch {
            throw .unexpected(error, logger)
        }
        switch outcome {
        case .done(let leader, let term):
            let member = view.membership.members.first { memberID($0) == leader }
            let name = member?.name ?? "\(leader)"
            logger.change("leader", from: identity.name, to: "\(name), term \(term)")
            return LeaderAnswer(leader: name, term: term)
        case .reverted:
            throw AdminError(
                .gatewayTimeout, code: .transferFailed,
                message: "\(target.map { "'\($0.name)' did not take" } ?? "no other member took") over in time; "
                    + "'\(identity.name)' is still the leader",
                hint: "kingbus-ctl members list shows which members are reachable and up to date.")
        case .unknown: throw .leadershipMoved
        }
    }
}

extension LeaderAnswer {
    /// The answer if this node is meant to become the leader and is the leader already.
    ///
    /// - Throws: ``AdminError/leadershipMoved`` if it no longer leads.
    init(own name: String, role: Consensus.Role) throws(AdminError) {
        guard role.isLeader else { throw .leadershipMoved }
        self.init(leader: name, term: role.term)
    }
}
