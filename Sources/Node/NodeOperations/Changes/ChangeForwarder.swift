import ClusterAPI
import HTTPTypes
import LogFormat
import LogStore
import NIOCore
import NodeAdmin
import NodeBase
import NodeConsensus
import NodePeers
import NodeStatus

/// Changes that clients send to any node: a follower passes them on to the leader, which commits them.
struct ChangeForwarder: LeaderBackend {
    let identity: MemberIdentity
    let consensus: Consensus
    let peers: Peers
    let observer: ClusterObserver

    private var committed: CommittedLog { consensus.committed }

    /// Shorter than the time that kingbus-ctl waits for an answer.
    private static let forwardTimeout = TimeAmount.seconds(6)
    /// Longer than an election, and than a busy node needs to hear from the leader again.
    private static let leaderTimeout = Duration.seconds(3)
    private static let pollInterval = Duration.milliseconds(20)

    var hasLeader: Bool { consensus.hasLeader }

    /// Passes a change on to the leader.
    ///
    /// - Returns: the leader's answer; nil if this node is the leader.
    /// - Throws: 503 if there is no leader, 504 if it does not answer in time, 413 if the change is too large to be passed on.
    func forward(_ change: ForwardedChange) async throws(AdminError) -> AdminAnswer? {
        // With the code `no_leader`, clients ask the next node.
        if let alert = observer.replacement {
            throw AdminError(.serviceUnavailable, code: .noLeader, message: alert.message, hint: alert.hint)
        }
        guard !observer.isRemoved() else {
            throw AdminError(
                .serviceUnavailable, code: .noLeader, message: "\(identity.name) was removed from the cluster, and cannot make changes",
                hint: "Send the change to a member.")
        }
        var change = change
        let role = await roleWithLeader()
        if role.isLeader { return nil }
        guard let leader = role.leader else {
            throw AdminError(
                .serviceUnavailable, code: .noLeader, message: "the cluster has no leader to make the change",
                hint: "Try again in a moment. GET /v1/status shows which nodes are reachable.")
        }
        change.origin?.node = identity.name
        let members = committed.snapshot.state.membership
        let name = role.leaderName.map { "the leader '\($0)'" } ?? "the leader"
        let request = change.encoded()
        let answer: AdminAnswer
        do {
            answer = try ForwardedAnswer.decode(try await peers.request(request, of: leader, timeout: Self.forwardTimeout))
        } catch let error as PeerError where error.code == .timeout {
            throw AdminError(
                .gatewayTimeout, code: .leaderTimeout, message: "\(name) did not respond in time",
                hint: "The change may still be applied. Check before you retry.")
        } catch let error as PeerError where error.code == .overload && request.count > PeerFrame.maxRequestBytes {
            throw AdminError(
                .contentTooLarge, code: .bodyTooLarge,
                message: "the change is too large to forward to \(name): \(error.message)", hint: "Send it directly to the leader.")
        } catch {
            // A leader that removes itself may stop before its answer arrives.
            if let answer = await answerToRemoval(change, from: members) { return try answer.get() }
            throw AdminError(
                .serviceUnavailable, code: .leaderUnreachable, message: "\(name) cannot be reached: \(error)",
                hint: "Check whether the change was made, and try again in a moment. If this persists, check the leader and the network.")
        }
        // This node knows the path of the request. If the leader does not know it, the leader runs an older release.
        let failure = (try? JSON.decode(ErrorAnswer.self, from: Array(buffer: answer.body)))?.error
        let isOlder = observer.reports.all[leader].map { $0.report.supportedLevel < .supported } ?? false
        if let failure, answer.status == .badRequest, isOlder {
            let hint = "\(name) runs an older release, which may not support this: upgrade it, or make an upgraded node the leader"
            throw AdminError(
                .badRequest, relayedCode: failure.code, message: failure.message,
                hint: failure.hint.isEmpty ? hint : "\(failure.hint); \(hint)")
        }
        guard failure?.code != APIErrorCode.notFound.rawValue else {
            throw AdminError(
                .conflict, code: .leaderTooOld, message: "\(name) runs an older release, which cannot make this change",
                hint: "Upgrade it, or make an upgraded node the leader: kingbus-ctl leader transfer NAME.")
        }
        return answer
    }

    /// The answer that the leader would have given, if the change removed a member and that member is gone now.
    private func answerToRemoval(_ change: ForwardedChange, from before: Membership) async -> Result<AdminAnswer, AdminError>? {
        guard change.method == .delete, let name = AdminPath(API.removeMember.template.path).parameters(in: change.path)?["name"],
            before.members.contains(where: { $0.name == name })
        else { return nil }
        let deadline = ContinuousClock.now + Self.leaderTimeout
        while committed.snapshot.state.membership.members.contains(where: { $0.name == name }) {
            guard .now < deadline, !Task.isCancelled else { return nil }
            try? await Task.sleep(for: Self.pollInterval)
        }
        let answer = observer.clusterView().membersAnswer
        do throws(AdminError) { return .success(try .json(answer)) } catch { return .failure(error) }
    }

    /// This node's role, once there is a leader that can be reached or the time for that is over.
    private func roleWithLeader() async -> Consensus.Role {
        let deadline = ContinuousClock.now + Self.leaderTimeout
        while true {
            let role = consensus.currentRole
            // A leader that has just died stays the leader until another one is elected.
            let isReachable = role.leader.map(peers.reachable.contains) ?? false
            guard !role.isLeader, !isReachable, .now < deadline, !Task.isCancelled else { return role }
            try? await Task.sleep(for: Self.pollInterval)
        }
    }
}
