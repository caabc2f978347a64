import Glibc
import LogFormat
import Logging
import NIOCore
import NodeBase
import NodeConsensus
import Synchronization

/// Commits the steps of failover to the cluster log, and writes a line about each of the leader's steps to the node's log.
/// A step is a change of the cluster's settings, such as "db1 is no longer acknowledged" or "db2 was chosen". The leader commits a step
/// before it acts on it, so that the next leader can continue from there. A step is decided on another thread than the event loop of
/// consensus, and the settings may change in between. So each step is checked again on the event loop, and rejected if it no longer fits.
final class StepWriter: Sendable {
    private struct Outdated: Error {}

    /// For tests only: the node exits as soon as it has committed this step as the leader.
    private static let lastStep = getenv("KINGBUS_TEST_LAST_STEP").map { String(cString: $0) }

    let consensus: Consensus
    private let logger: Logger
    private let proposed = Mutex<(step: PrimaryStep, term: UInt64)?>(nil)

    init(consensus: Consensus, logger: Logger) {
        self.consensus = consensus
        self.logger = logger
    }

    /// The last step of a primary change that this node has proposed as the leader of this term; nil if there is none.
    func ownStep(in term: UInt64) -> PrimaryStep? { proposed.withLock { $0?.term == term ? $0?.step : nil } }

    /// Commits a step that the leader has decided, and returns whether that has succeeded. This blocks the calling thread.
    /// - Parameter event: for the history, in addition to the events that follow from the changed settings.
    func commit(_ change: FailoverDecision.Change, event: HistoryEvent?, epoch: UInt64, term: UInt64) -> Bool {
        let now = UnixTime.now.seconds
        let isCommitted = commit(term: term) { settings in
            if let event { settings.addEvent(event) }
            return change.apply(to: &settings, epoch: epoch, at: now)
        } onError: { [logger] error in
            logger.error("failed to store a failover step in the cluster log: \(error)")
        }
        guard isCommitted else { return false }
        log(change, epoch: epoch)
        exitInTest(after: change.stepName)
        return true
    }

    /// Commits any change of the settings, and returns whether that has succeeded. This blocks the calling thread.
    /// - Parameter change: returns false if it no longer fits the settings. It is called twice, first on a trial copy.
    func commit(
        term: UInt64, _ change: @escaping @Sendable (inout ClusterSettings) -> Bool,
        onError: @escaping @Sendable (any Error) -> Void = { _ in }
    ) -> Bool {
        let outcome: Consensus.Outcome? = consensus.waitForResult { [self] completion in
            do { try propose(term: term, completion: completion, change) } catch {
                onError(error)
                completion(.rejected)
            }
        }
        return if case .committed = outcome { true } else { false }
    }

    /// Commits a step that an operator has requested.
    func commitRequested(_ change: @escaping @Sendable (inout ClusterSettings) -> Bool) async throws -> Consensus.Outcome {
        let promise = consensus.makeOutcomePromise()
        consensus.loop.execute { [self, origin = ChangeOrigin.current] in
            ChangeOrigin.$current.withValue(origin) {
                do { try propose(term: consensus.term, completion: { promise.succeed($0) }, change) } catch { promise.fail(error) }
            }
        }
        let outcome = try await promise.futureResult.get()
        if case .committed = outcome, let step = consensus.committed.snapshot.state.settings.failover.primary?.step {
            exitInTest(after: "\(step)")
        }
        return outcome
    }

    private func propose(
        term: UInt64, completion: @escaping @Sendable (Consensus.Outcome) -> Void, _ change: (inout ClusterSettings) -> Bool
    ) throws {
        consensus.loop.preconditionInEventLoop()
        guard consensus.term == term else { return completion(.rejected) }
        func apply(_ settings: inout ClusterSettings) throws {
            let last = settings.failover.primary
            let awaitedClaim = settings.failover.awaitsClaim
            guard change(&settings) else { throw Outdated() }
            if awaitedClaim, !settings.failover.awaitsClaim {
                let signature = consensus.generations.signature(for: settings.failover.generation)
                settings.failover.recovery?.signature = signature
            }
            guard let step = settings.failover.primary, step != last else { return }
            proposed.withLock { $0 = (step, term) }
        }
        // The change is first tried on a copy, to find out whether it stops the replication from the primary.
        var trial = consensus.latestState.settings
        let wasStarted = trial.upstream.isStarted
        do {
            guard change(&trial) else { throw Outdated() }
            if wasStarted, !trial.upstream.isStarted {
                // Events that the former primary has sent, and that are not in the log yet, must not be stored after this entry.
                try consensus.changeUpstream({ settings, _ in try apply(&settings) }, completion: completion)
            } else {
                try consensus.changeSettings(apply, completion: completion)
            }
        } catch is Outdated { completion(.rejected) }
    }

    private func exitInTest(after step: String) {
        if step == Self.lastStep { NodeFailure().end("a test stops the node after step \(step)") }
    }

    private func log(_ change: FailoverDecision.Change, epoch: UInt64) {
        let metadata: Logger.Metadata = ["epoch": "\(consensus.committed.snapshot.state.settings.failover.primary?.epoch ?? epoch)"]
        switch change {
        case .beginSwitchover: logger.notice("this region has the votes, so the switchover begins", metadata: metadata)
        case .endMove(let reason): logger.warning("the move to the other region was given up because \(reason)", metadata: metadata)
        case .abortSwitchover: logger.notice("the switchover was aborted; the primary is unchanged", metadata: metadata)
        case .endMaintenance: logger.notice("a maintenance window has expired", metadata: metadata)
        case .resumeMaintenance: logger.notice("the primary change is complete, and maintenance continues", metadata: metadata)
        case .unbar: logger.notice("the primary has recovered its lost transactions", metadata: metadata)
        case .stopAcknowledging(let cause, _, _, _, _):
            logger.notice("Kingbus no longer acknowledges commits from the primary: \(cause.text)", metadata: metadata)
        case .choose(let name): logger.notice("\(name) was chosen for promotion", metadata: metadata)
        case .promote(let name): logger.notice("\(name) is the primary", metadata: metadata)
        case .events(let events): logger.info("recorded \(events.names.count) scheduled events for the next primary", metadata: metadata)
        case .usersSeen(let users): logger.info("recorded \(users.count) users with an optional authentication plugin", metadata: metadata)
        case .imports(let channels): logger.info("recorded \(channels.count) named replication channels", metadata: metadata)
        case .bypasses(let bypasses):
            logger.warning("a bypass has \(bypasses.allSatisfy { $0.step == .ended } ? "ended" : "started")", metadata: metadata)
        case .durability(let name, _, .suspect): logger.error("\(name) is suspect: \(Durability.suspicion)", metadata: metadata)
        case .durability(let name, _, .synced): logger.notice("\(name) has durable settings", metadata: metadata)
        case .durability(let name, _, .unsynced):
            logger.warning("\(name) has non-durable settings, so a crash makes it suspect (it may be missing rows)", metadata: metadata)
        case .filtered(let name): logger.warning("\(name) is not used: \(RowRecord.filterClause)", metadata: metadata)
        case .discardComparison(let name): logger.info("the rows of \(name) must be compared again", metadata: metadata)
        case .beginReset(let name, _): logger.warning("the binlog of \(name) will be reset", metadata: metadata)
        case .endReset(let name): logger.notice("\(name) can be promoted again", metadata: metadata)
        case .checked(let gtids, let name): logger.info("\(name) has no changes of the rolled-back \(gtids.brief)", metadata: metadata)
        case .signOfLife(let clause): logger.warning("the cluster from before the recovery is running: \(clause)", metadata: metadata)
        case .claim(let name, _, _, _): logger.notice("the recovered cluster has claimed its generation for \(name)", metadata: metadata)
        case .inherit: logger.notice("the recovered log has all transactions of the primary", metadata: metadata)
        case .compared(let name, _): logger.info("\(name) has no transactions that the recovered cluster lacks", metadata: metadata)
        case .abandon(let transactions, _, _): logger.error("\(transactions.summary)", metadata: metadata)
        case .standing(.held, let name, _, let reason, _):
            logger.error("\(name) is held until an operator acts: \(reason)", metadata: metadata)
        case .standing(let standing, let name, _, _, _): logger.notice("the former primary \(name) \(standing.text)", metadata: metadata)
        }
    }
}

extension FailoverDecision.Change {
    /// The name by which a test selects this step in `KINGBUS_TEST_LAST_STEP`.
    fileprivate var stepName: String {
        switch self {
        case .beginSwitchover: "\(PrimaryStep.Step.leaving)"
        case .endMove: "stayed"
        case .abortSwitchover, .promote: "\(PrimaryStep.Step.open)"
        case .endMaintenance, .resumeMaintenance: "maintenance"
        case .unbar: "trusted"
        case .events: "events"
        case .usersSeen: "logins"
        case .imports: "imports"
        case .durability: "durability"
        case .filtered, .discardComparison: "rows"
        case .bypasses: "bypass"
        case .beginReset: "resetting"
        case .endReset: "reset"
        case .checked: "checked"
        case .signOfLife: "watched"
        case .claim: "claimed"
        case .inherit: "inherited"
        case .compared: "compared"
        case .abandon: "abandoned"
        case .stopAcknowledging: "\(PrimaryStep.Step.closed)"
        case .choose: "\(PrimaryStep.Step.chosen)"
        case .standing(let standing, _, _, _, _): "\(standing)"
        }
    }
}

extension RegisteredServer.Standing {
    /// Completes "the former primary db1 …".
    fileprivate var text: String {
        switch self {
        case .member: "has rejoined as a replica"
        case .left: "is not fenced yet"
        case .fenced: "is fenced"
        case .undoing: "is rolling back its errant transactions"
        case .undone: "has rolled back its errant transactions"
        case .held: "is held until an operator acts"
        }
    }
}
