import ClusterAPI
import HTTPTypes
import LogFormat
import Logging
import NIOCore
import NodeAdmin
import NodeBase
import NodeConsensus
import NodeFailover
import NodeStatus
import Raft

/// Changes the cluster's settings on the leader, and waits until the change is committed. Any thread may use it.
package struct SettingsProposer: Sendable {
    /// Longer than the leader needs to hear from all members and to raise the feature level.
    private static let levelTimeout = Duration.seconds(3)
    private static let pollInterval = Duration.milliseconds(20)

    private let consensus: Consensus
    private let observer: ClusterObserver
    private let logger: Logger

    package init(consensus: Consensus, observer: ClusterObserver, logger: Logger) {
        self.consensus = consensus
        self.observer = observer
        self.logger = logger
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
        if let error { throw adminError(error) }
    }

    /// Writes a step of a failover, and returns once it is committed.
    ///
    /// - Parameter change: returns false if the step no longer fits.
    func commitStep(of failover: Failover, _ change: @escaping @Sendable (inout ClusterSettings) -> Bool) async throws(AdminError) {
        let outcome: Consensus.Outcome
        do { outcome = try await failover.request(change) } catch let error as ClusterSettings.LevelError {
            throw AdminError(error, observer.clusterView().obstacles(to: error.level))
        } catch { throw .unexpected(error, logger) }
        if case .rejected = outcome, consensus.currentRole.isLeader {
            throw AdminError(
                .conflict, code: .changeInProgress, message: "the servers have changed in the meantime",
                hint: "Check kingbus-ctl servers list, and try again.")
        }
        try AdminError.check(outcome)
    }

    /// Why a change of the settings has failed, for the client.
    func adminError(_ error: any Error) -> AdminError {
        switch error {
        case let error as AdminError: error
        case let error as ClusterSettings.LevelError: AdminError(error, observer.clusterView().obstacles(to: error.level))
        case let error as NodeError: .notEncrypted(error)
        default: AdminError.unexpected(error, logger)
        }
    }

    /// Waits until the cluster has a feature level, if all members support it. The leader raises it within a second or two after the last member
    /// has reported that.
    ///
    /// - Returns: whether the cluster has it.
    private func waitForLevel(_ level: FeatureLevel) async -> Bool {
        let deadline = ContinuousClock.now + Self.levelTimeout
        while consensus.committed.snapshot.state.settings.featureLevel < level {
            guard observer.clusterView().obstacles(to: level).isEmpty, .now < deadline, !Task.isCancelled else { return false }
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
        .serviceUnavailable, code: .noLeader, message: "this node is no longer the leader",
        hint: "Check whether the change was made, and try again in a moment.")

    static let undecided = AdminError(
        .serviceUnavailable, code: .undecided, message: "no quorum stored the change in time; it may still be applied, or it may be lost",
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
                .conflict, code: .changeInProgress, message: "another membership change is in progress",
                hint: "Try again in a moment."
            )
        case .notLeader, .isTransferring: self = .leadershipMoved
        case .illegalConfiguration, .notAVoter:
            self = AdminError(
                .conflict, code: .illegalChange, message: "this change would leave the cluster without a voting member",
                hint: "Add another member first, and wait until it becomes a voter.")
        }
    }

    /// A setting that not all members can read.
    ///
    /// - Parameter obstacles: see ``ClusterView/obstacles(to:)``. If it is empty, the feature level is about to rise.
    init(_ error: ClusterSettings.LevelError, _ obstacles: [String]) {
        self.init(
            .conflict, code: .membersTooOld, message: "\(([error.description] + obstacles).joined(separator: "; "))",
            hint: obstacles.isEmpty
                ? "All members support it now. Try again in a second." : "Upgrade or start these members one at a time, and try again.")
    }
}
