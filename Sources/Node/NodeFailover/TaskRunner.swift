import Common
import LogFormat
import Logging
import MySQLClient
import NIOCore
import NodeConsensus
import NodeUpstream
import Synchronization

/// Runs the tasks that the leader has decided for MySQL servers, such as fencing a former primary or making the new one writable.
/// Each task has a thread of its own, so that a slow server never delays the decisions about another server. A task that ends wakes the
/// ``DecisionLoop``, which then collects the outcome.
final class TaskRunner: Sendable {
    private struct EndedTask {
        var task: ServerTask
        var server: String
        var outcome: ServerTask.Outcome
        var term: UInt64
        var endedAt = NIODeadline.now()
    }

    private struct State {
        var running: [ObjectIdentifier: Stopper] = [:]
        var ended: [EndedTask] = []
    }

    private let environment: FailoverEnvironment
    private let reporter: FailoverReporter
    private let signal: WakeSignal
    private let state = Mutex(State())
    private var logger: Logger { environment.logger }

    init(environment: FailoverEnvironment, reporter: FailoverReporter, signal: WakeSignal) {
        self.environment = environment
        self.reporter = reporter
        self.signal = signal
    }

    var isRunningAny: Bool { state.withLock { !$0.running.isEmpty } }

    /// Interrupts all tasks, and does not wait for them. The next leader repeats them.
    func interruptAll() { for stopper in state.withLock({ Array($0.running.values) }) { stopper.stop() } }

    /// Starts a task that was decided from `view`, and records the start in the leader's memory.
    /// - Returns: false if the server is no longer registered, or its password cannot be decrypted.
    func start(
        _ task: ServerTask, on name: String, view: FailoverDecision.View, epoch: UInt64, term: UInt64, memory: inout FailoverMemory
    ) -> Bool {
        guard let server = view.settings[name], var target = environment.target(server) else { return false }
        if case .replicate = task { target.required = memory.goal(of: name, required: view.required) }
        target.respondedAt = server.answeredAt
        if let facts = view[name].facts {
            target.bypassID = facts.bypass?.record.id ?? 0
            target.isReceiving = facts.channel?.isReceiving == true
            let clusterUUID = "\(environment.consensus.committed.snapshot.state.serverUUID)"
            target.hasOtherSource = !["", clusterUUID].contains(facts.channel?.sourceUUID ?? "")
        }
        target.isCurrent = validityCheck(of: task, on: name, epoch: epoch, term: term)
        target.login = environment.nodeLogin(of: server.name)
        target.reserve = environment.monitor.reserve(at: name)
        // The writers wait for this task.
        target.avoidsLogin = task == .makeReadOnly && FailoverDecision(view).isFarFromVotes(name)
        target.tools.stopper = Stopper()
        if case .replicate = task {
            let others = view.settings.servers.filter { $0.name != name && $0.standing == .member && view[$0.name].facts?.channel != nil }
            target.peers = others.compactMap(environment.target)
            for index in target.peers.indices { target.peers[index].tools = target.tools }
        }
        memory.recordTaskStart(task, for: task.owner(at: name))
        run(task, at: target, term: term)
        return true
    }

    /// The check by which a running task finds out whether it may still change its server.
    private func validityCheck(of task: ServerTask, on name: String, epoch: UInt64, term: UInt64) -> @Sendable () -> Bool {
        let isDecisionValid = environment.consensus.validityCheck(term: term, epoch: epoch)
        return { [environment] in
            guard isDecisionValid() else { return false }
            // This task kills the session that holds the `TaskLock`. Since the decision, an operator's request may have acquired that lock.
            if task == .killEarlierTask { return !environment.isRequestRunning(at: name) }
            // A server that is being removed gets its former settings back. A late task must not apply those of Kingbus again.
            return environment.settings[name]?.isLeaving == false
        }
    }

    private func run(_ task: ServerTask, at target: ServerTarget, term: UInt64) {
        let id = ObjectIdentifier(target.tools.stopper)
        state.withLock { $0.running[id] = target.tools.stopper }
        WorkerThread { [self] in
            let ended = EndedTask(task: task, server: target.name, outcome: task.perform(at: target), term: term)
            state.withLock { state in
                state.running[id] = nil
                state.ended.append(ended)
            }
            signal.wake()
        }.detach()
    }

    /// Records the outcomes of the tasks that have ended in the leader's memory, and reports them. Outcomes from other terms are dropped.
    func collectOutcomes(of term: UInt64, into memory: inout FailoverMemory) {
        for ended in state.withLock({ exchange(&$0.ended, with: []) }) where ended.term == term {
            let name = ended.task.owner(at: ended.server)
            memory.recordTaskEnd(for: name, with: ended.outcome, at: ended.endedAt)
            environment.monitor.pollNow(name)
            switch ended.outcome.failure {
            case let failure?: reportFailure(failure, of: ended.task, for: name)
            case nil: handleSuccess(of: ended.task, for: name)
            }
        }
    }

    private func reportFailure(_ failure: ServerTaskError, of task: ServerTask, for name: String) {
        // An outdated task shows nothing about the server, so the status keeps the failure of the task before it.
        guard !failure.isOutdated else { return }
        // A failure that needs an operator makes the server held, and the cluster log then has the reason.
        let problem = failure.needsOperator ? nil : failure.reason
        reporter.updateStatus { $0.recordTaskEnd(at: name, failure: problem, isDenied: failure.isDenied, at: .now()) }
        logger.warning("\(name): \(failure.reason)", metadata: ["task": "\(task.name)"])
    }

    private func handleSuccess(of task: ServerTask, for name: String) {
        // This task only cleans up after an earlier one, whose failure must stay in the status.
        guard task != .killEarlierTask else { return }
        reporter.updateStatus { $0.recordTaskEnd(at: name, failure: nil, at: .now()) }
        if task.isRestoring { logger.notice("\(name): applied the settings that Kingbus requires", metadata: ["goal": "\(task.goal)"]) }
        if task == .disableImports { logger.warning("\(name): disabled its named replication channels, because it is not the primary") }
        if task == .renewLogin { logger.notice("\(name) now uses the current replication password") }
        if case .installPlugin = task {
            logger.notice("\(name) has the semi-sync plugin again")
            // Only a login shows the plugin's variables, and a dump that began without the plugin cannot acknowledge commits.
            environment.monitor.logInNow(name)
            environment.upstream.checkServerInUse()
        }
        if case .refetchRelayLog = task { logger.notice("\(name) could not read its relay log and is fetching those transactions again") }
        if case .restartApplier = task { logger.notice("\(name): restarted its applier after a deadlock or a lock wait timeout") }
        if case .receive(let address) = task { logger.notice("\(name) now replicates from the node at \(address)") }
        // `Upstream` may have refused the server because it was still a replica. Let it connect again at once.
        if [.stopReplication, .killBackupAndStopReplication, .makeWritable].contains(task) { environment.upstream.tryAgain() }
        // These tasks enable semi-sync. The status shows that only after `Upstream` has checked the server.
        if [.makeWritable, .restoreSemiSync, .restorePrimary].contains(task) { environment.upstream.checkServerInUse() }
    }
}
