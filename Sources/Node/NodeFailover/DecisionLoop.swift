import Common
import LogFormat
import Logging
import MySQLClient
import NIOCore
import NodeConsensus
import NodeUpstream
import Synchronization

/// The thread on which the leader decides about failover. In each round, it observes the servers and the cluster, lets ``FailoverDecision``
/// choose one action, and passes the action to the ``StepWriter`` or the ``TaskRunner``. On a follower, it only waits for leadership.
/// Events wake the thread through the ``WakeSignal``. It also wakes by itself, because some rules wait for time to pass.
final class DecisionLoop: @unchecked Sendable {  // Only the thread uses the variables, except `thread`, which `start` and `join` use.
    /// What other threads may read about the last decision.
    struct Summary {
        /// Whether the leader needs a new primary, and has no candidate.
        var lacksCandidate = false
        /// By the server's name. With it, the status and an operator's request judge the candidates as the leader does.
        var evidence: [String: ServerRecord.Evidence] = [:]
        /// Whether a primary change is in progress, or the hook runs.
        var isChanging = false
    }

    /// The longest pause between two decisions.
    private static let intervalMilliseconds: UInt64 = 250
    /// The longest pause on a follower, and on a leader while no rule waits for time to pass.
    private static let quietIntervalMilliseconds: UInt64 = 1000

    let signal = WakeSignal()
    let proxyDrain = ProxyDrain()
    let writer: StepWriter
    let tasks: TaskRunner
    /// See ``Failover/waiveHook(in:)``.
    let waivedEpoch = Mutex<UInt64?>(nil)
    private let environment: FailoverEnvironment
    private let reporter: FailoverReporter
    private let flowControl: FlowControl
    private let published = Mutex(Summary())

    private var thread: WorkerThread?
    private var hooks: HookDriver
    private var memory = FailoverMemory()
    /// The term to which ``memory`` belongs; nil if this node does not lead.
    private var memoryTerm: UInt64?
    /// Whether the last round had nothing to wait for.
    private var isQuiet = false
    private var wasPrimaryUnreachable = false
    private var wasDumpSuspect = false

    init(environment: FailoverEnvironment, reporter: FailoverReporter, flowControl: FlowControl, hook: FailoverHook?) {
        self.environment = environment
        self.reporter = reporter
        self.flowControl = flowControl
        writer = StepWriter(consensus: environment.consensus, logger: environment.logger)
        tasks = TaskRunner(environment: environment, reporter: reporter, signal: signal)
        let runner = hook.map { HookRunner($0, logger: environment.logger) }
        hooks = HookDriver(schedule: HookSchedule(for: hook), runner: runner, writer: writer, reporter: reporter, signal: signal)
    }

    var summary: Summary { published.withLock { $0 } }

    func start() { thread = WorkerThread { [self] in run() } }

    /// Waits until the thread has exited, and then kills the hook's programs. Call this after ``WakeSignal/stop()``.
    func join() {
        thread?.join()
        thread = nil
        hooks.reset()
    }

    private func run() {
        while signal.sleep(atMostMilliseconds: isQuiet ? Self.quietIntervalMilliseconds : Self.intervalMilliseconds) {
            let role = environment.consensus.currentRole
            let term = role.isLeader ? role.term : nil
            if term != memoryTerm { reset(for: term) }
            isQuiet = !role.isLeader && role.leader != nil
            guard let term else { continue }
            while decide(in: term) || hooks.reconcile(in: term) {}
            let step = environment.settings.primary?.step ?? .open
            let isChanging = step != .open || hooks.isRunning
            isQuiet = isQuiet && !isChanging && hooks.schedule.wanted.isEmpty
            published.withLock { $0.isChanging = isChanging }
        }
    }

    /// Stops and forgets all that belongs to the last term. Another node may have led since, so the old memory proves nothing.
    private func reset(for term: UInt64?) {
        memory = FailoverMemory()
        memoryTerm = term
        hooks.reset()
        tasks.interruptAll()
        environment.monitor.setFastPolling(false)
        flowControl.end()
        proxyDrain.end()
        reporter.resetStatus()
        published.withLock { $0 = Summary(isChanging: $0.isChanging) }
    }

    /// Makes one decision, and carries it out. Returns whether the next decision can be made at once.
    private func decide(in term: UInt64) -> Bool {
        tasks.collectOutcomes(of: term, into: &memory)
        let view = leaderView(in: term)
        guard !signal.isStopped else { return false }
        flowControl.update(FailoverDecision(view))
        guard let epoch = view.settings.primary?.epoch else {
            reporter.resetStatus()
            isQuiet = true
            return false
        }
        // After a crash of the primary, the candidates' responses must show soon whether they have caught up.
        let mayHaveCrashed = view.isDumpBroken && view.drainSeconds != nil && !view.isPrimaryUnreachable
        let isChanging = view.settings.primary?.step != .open || view.settings.regions.move != nil
        environment.monitor.setFastPolling(isChanging || view.allFacts.isEmpty || mayHaveCrashed)
        reconnectIfPrimaryIsBack(view)
        checkPrimaryIfDumpIsSuspect(view)
        let trace = RuleTrace()
        let decision = FailoverDecision(view, trace: trace)
        let action = decision.next
        publish(action, lacksCandidate: decision.lacksCandidate, view: view)
        if case .wait = action { return false }
        guard action != .idle else { return false }
        // A new leader may not have applied all committed entries yet, and any transaction of a server may look errant to it. Once a quorum
        // has confirmed the leadership, they are applied. So the decision is made again, and counts only if it leads to the same action.
        guard environment.consensus.isConfirmedLeader(in: term) else { return false }
        let latest = leaderView(in: term)
        guard FailoverDecision(latest).next == action else { return true }
        environment.logger.debug("decided the next step", metadata: ["rule": "\(trace.rules(of: action).first ?? "")"])
        switch action {
        case .idle, .wait: return false
        case .change(let change): return commit(change, view: latest, epoch: epoch, term: term)
        case .perform(let task, let name): return tasks.start(task, on: name, view: latest, epoch: epoch, term: term, memory: &memory)
        }
    }

    /// What this node sees now, together with what it remembers as the leader.
    private func leaderView(in term: UInt64) -> FailoverDecision.View {
        let observation = environment.observe()
        hooks.schedule.waivedEpoch = waivedEpoch.withLock { $0 }
        var view = memory.view(of: observation, ownStep: writer.ownStep(in: term), hooks: &hooks.schedule, at: .now())
        view.waitsForProxies = proxyDrain.isAwaited(at: .now())
        return view
    }

    /// Passes a decision to the leader's memory, the proxies, the other threads and the other members.
    private func publish(_ action: FailoverDecision.Action, lacksCandidate: Bool, view: FailoverDecision.View) {
        memory.recordDecision(action)
        if proxyDrain.update(after: action, in: view, at: .now()) { reporter.sendNow() }
        isQuiet = action == .idle && view.isQuiet
        published.withLock {
            $0 = Summary(lacksCandidate: lacksCandidate, evidence: view.servers.mapValues(\.evidence), isChanging: $0.isChanging)
        }
        reporter.updateStatus { status in
            status.keep(only: view.settings.servers.map(\.name))
            status.recordDecision(action, at: .now())
        }
    }

    private func commit(_ change: FailoverDecision.Change, view: FailoverDecision.View, epoch: UInt64, term: UInt64) -> Bool {
        guard writer.commit(change, event: FailoverDecision(view).event(for: change), epoch: epoch, term: term) else { return false }
        // Once a former primary has rejoined, the failures of its earlier tasks no longer matter.
        if case .standing(.member, let name, _, _, _) = change {
            reporter.updateStatus { $0.recordTaskEnd(at: name, failure: nil, at: .now()) }
        }
        return true
    }

    /// Lets ``Upstream`` connect at once when an unreachable primary responds again. Otherwise commits would wait while ``Upstream`` pauses
    /// between two attempts, or hangs in an attempt whose packets were lost.
    private func reconnectIfPrimaryIsBack(_ view: FailoverDecision.View) {
        let isUnreachable = environment.unreachablePrimary != nil
        let wasUnreachable = exchange(&wasPrimaryUnreachable, with: isUnreachable)
        if wasUnreachable, !isUnreachable, !view.isReadingBinlog { environment.upstream.tryAgain() }
    }

    /// Lets ``Upstream`` check the primary at once if the binlog dump seems to run, but the primary's transactions do not arrive. The
    /// regular check may be a minute away.
    private func checkPrimaryIfDumpIsSuspect(_ view: FailoverDecision.View) {
        guard let name = view.settings.openPrimary?.name, let facts = view[name].facts else { return }
        let areCommitsStalled = facts.isAwaitingACK && view[name].progress.commitSeconds >= ServerProgress.stuckSeconds
        let hasUnstoredCommits = facts.waitsForACK && !facts.executed.isSubset(of: view.log)
        let isSuspect = view.isReadingBinlog && (areCommitsStalled || hasUnstoredCommits)
        if !exchange(&wasDumpSuspect, with: isSuspect), isSuspect { environment.upstream.checkServerInUse() }
    }
}

extension FailoverDecision.View {
    /// Whether no rule waits for time to pass: all servers respond, commits complete, and no task runs or is to be repeated.
    fileprivate var isQuiet: Bool {
        guard isReadingBinlog, !isDumpBroken, !areEventsBackingOff, settings.regions.move == nil else { return false }
        return settings.servers.allSatisfy { server in
            let record = self[server.name]
            guard let facts = record.facts, record.isReady, !record.justRanOptionalTask else { return false }
            return !facts.isAwaitingACK && facts.slowCommits.isEmpty && !facts.isLocked && facts.bypass == nil
                && record.progress.starvedSeconds == 0 && record.progress.stalledSeconds == 0
        }
    }
}
