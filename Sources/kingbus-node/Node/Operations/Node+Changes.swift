import ClusterAPI
import Common
import HTTPTypes
import Log
import NIOCore
import Raft

/// Changes that clients send to any node: a follower passes them on to the leader, and the leader commits them.
extension Node {
    /// Shorter than the time that kingbus-ctl waits for an answer.
    private static let forwardTimeout = TimeAmount.seconds(6)
    /// Longer than an election, and than a busy node needs to hear from the leader again.
    private static let leaderTimeout = Duration.seconds(3)
    private static let pollInterval = Duration.milliseconds(20)

    /// Passes a change on to the leader.
    ///
    /// - Returns: the leader's answer; nil if this node is the leader.
    /// - Throws: 503 if there is no leader, 504 if it does not answer in time, 413 if the change is too large to be passed on.
    func forward(_ change: ForwardedChange) async throws(AdminError) -> AdminAnswer? {
        guard !isRemoved else {
            // With this code, clients ask the next node.
            throw AdminError(
                .serviceUnavailable, code: "no_leader", message: "\(identity.name) was removed from the cluster, and cannot make changes",
                hint: "Send the change to a member.")
        }
        var change = change
        let role = await roleWithLeader()
        if role.isLeader { return nil }
        guard let leader = role.leader else {
            throw AdminError(
                .serviceUnavailable, code: "no_leader", message: "there is no leader that could make the change",
                hint: "Try again in a moment. GET /v1/status says which nodes are reachable.")
        }
        change.origin?.node = identity.name
        // A leader of an older release refuses what it does not know.
        if reports.all[leader]?.report.takesOrigin != true { change.origin = nil }
        let members = committed.snapshot.state.membership
        let name = role.leaderName.map { "the leader '\($0)'" } ?? "the leader"
        let request = change.encoded()
        let answer: AdminAnswer
        do {
            answer = try ForwardedAnswer.decode(try await peers.request(request, of: leader, timeout: Self.forwardTimeout))
        } catch let error as PeerError where error.code == .timeout {
            throw AdminError(
                .gatewayTimeout, code: "leader_timeout", message: "\(name) has not answered in time",
                hint: "The change may still be made. Check that before you repeat it.")
        } catch let error as PeerError where error.code == .overload && request.count > PeerFrame.maxRequestBytes {
            throw AdminError(
                .contentTooLarge, code: "body_too_large",
                message: "the change is too large to be passed on to \(name): \(error.message)", hint: "Send it to the leader.")
        } catch {
            // A leader that removes itself may stop before its answer arrives.
            if let answer = await answerToRemoval(change, from: members) { return try answer.get() }
            throw AdminError(
                .serviceUnavailable, code: "leader_unreachable", message: "\(name) cannot be reached: \(error)",
                hint: "A new leader will be elected. Check whether the change was made, and try again in a moment.")
        }
        // This node knows the path of the request. If the leader does not know it, the leader runs an older release.
        let failure = (try? JSON.decode(ErrorAnswer.self, from: Array(buffer: answer.body)))?.error
        let isOlder = reports.all[leader].map { $0.report.supportedLevel < .supported } ?? false
        if let failure, answer.status == .badRequest, isOlder {
            let hint = "\(name) runs an older release, which may not know this: upgrade it, or make an upgraded node the leader"
            throw AdminError(
                .badRequest, code: failure.code, message: failure.message,
                hint: failure.hint.isEmpty ? hint : "\(failure.hint); \(hint)")
        }
        guard failure?.code != AdminError.notFound.code else {
            throw AdminError(
                .conflict, code: "leader_too_old", message: "\(name) runs an older release, which cannot make this change",
                hint: "Upgrade it, or make an upgraded node the leader: kingbus-ctl leader transfer NAME.")
        }
        return answer
    }

    /// The answer that the leader would have given, if the change removed a member and that member is gone now.
    private func answerToRemoval(_ change: ForwardedChange, from before: Membership) async -> Result<AdminAnswer, AdminError>? {
        guard change.method == .delete, let name = AdminPath("/v1/members/{name}").parameters(in: change.path)?["name"],
            before.members.contains(where: { $0.name == name })
        else { return nil }
        let deadline = ContinuousClock.now + Self.leaderTimeout
        while committed.snapshot.state.membership.members.contains(where: { $0.name == name }) {
            guard .now < deadline, !Task.isCancelled else { return nil }
            try? await Task.sleep(for: Self.pollInterval)
        }
        let answer = membersAnswer()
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

    /// Carries out a change that another node has passed on to this one as the leader.
    func perform(_ request: [UInt8]) async -> [UInt8] {
        let answer: AdminAnswer
        do throws(CodecError) {
            answer = await AdminRouter.perform(try ForwardedChange(decoding: request), backend: self)
        } catch {
            answer = .error(
                .badRequest("a node's request cannot be read: \(error.reason)", hint: "run the same release of kingbus-node on all members")
            )
        }
        return ForwardedAnswer.encode(answer)
    }

    /// Changes the cluster's settings, and returns once the change is committed.
    func change(_ body: @escaping @Sendable (inout ClusterSettings) throws -> Void) async throws(AdminError) {
        try await propose { try $0.changeSettings(body, completion: $1) }
    }

    /// Proposes a change of the cluster's settings on the loop of consensus, and returns once the change is committed.
    func propose(
        _ change: @escaping @Sendable (Consensus, @escaping @Sendable (Consensus.Outcome) -> Void) throws -> Void
    ) async throws(AdminError) {
        var error = await tryToPropose(change)
        if let level = (error as? ClusterSettings.LevelError)?.level, await waitForLevel(level) { error = await tryToPropose(change) }
        switch error {
        case nil: return
        case let error as AdminError: throw error
        case let error as ClusterSettings.LevelError: throw AdminError(error, clusterView().obstacles(to: error.level))
        case let error as SetupError: throw .notEncrypted(error)
        case let error?: throw AdminError.unexpected(error, logger)
        }
    }

    /// Waits until the cluster has a feature level, if all members support it. The leader raises it within a second or two after the last member
    /// has reported that, also in a new cluster.
    ///
    /// - Returns: whether the cluster has it.
    func waitForLevel(_ level: FeatureLevel) async -> Bool {
        let deadline = ContinuousClock.now + Self.leaderTimeout
        while committed.snapshot.state.settings.featureLevel < level {
            guard clusterView().obstacles(to: level).isEmpty, .now < deadline, !Task.isCancelled else { return false }
            try? await Task.sleep(for: Self.pollInterval)
        }
        return true
    }

    private func tryToPropose(
        _ change: @escaping @Sendable (Consensus, @escaping @Sendable (Consensus.Outcome) -> Void) throws -> Void
    ) async -> (any Error)? {
        let promise = consensus.makeOutcomePromise()
        consensus.loop.execute { [consensus, origin = ChangeOrigin.current] in
            ChangeOrigin.$current.withValue(origin) {
                do { try change(consensus) { promise.succeed($0) } } catch { promise.fail(error) }
            }
        }
        do {
            try AdminError.check(try await promise.futureResult.get())
            return nil
        } catch {
            return error
        }
    }
}

extension AdminError {
    static let leadershipMoved = AdminError(
        .serviceUnavailable, code: "no_leader", message: "this node is no longer the leader",
        hint: "Check whether the change was made, and try again in a moment.")

    static let undecided = AdminError(
        .serviceUnavailable, code: "undecided", message: "no majority has stored the change in time; it may still be made, or be lost",
        hint: "kingbus-ctl status shows which members are reachable. Check whether the change was made before you try again.")

    /// Throws unless a change is committed.
    static func check(_ outcome: Consensus.Outcome) throws(AdminError) {
        switch outcome {
        case .committed: return
        case .rejected: throw .leadershipMoved
        case .unknown: throw .undecided
        }
    }

    /// Why the log does not accept a change now.
    init(_ error: ProposalError) {
        switch error {
        case .changeInProgress:
            self = AdminError(
                .conflict, code: "change_in_progress", message: "another change of the members is in progress",
                hint: "Try again in a moment."
            )
        case .notLeader, .isTransferring: self = .leadershipMoved
        case .illegalConfiguration, .notAVoter:
            self = AdminError(
                .conflict, code: "illegal_change", message: "this change would leave no member that votes",
                hint: "Add another member first, and wait until it votes.")
        }
    }

    /// A setting that not all members can read.
    ///
    /// - Parameter obstacles: see ``ClusterView/obstacles(to:)``. If it is empty, the feature level is about to rise.
    init(_ error: ClusterSettings.LevelError, _ obstacles: [String]) {
        self.init(
            .conflict, code: "members_too_old", message: "\(([error.description] + obstacles).joined(separator: "; "))",
            hint: obstacles.isEmpty
                ? "All members support it now. Try again in a second." : "Upgrade or start these members one at a time, and try again.")
    }
}
