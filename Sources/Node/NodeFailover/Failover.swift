import Common
import Glibc
import LogFormat
import LogStore
import Logging
import MySQLClient
import MySQLWire
import NIOCore
import NodeBase
import NodeConsensus
import NodeUpstream

/// Chooses the primary among the registered MySQL servers, and brings former ones back. Each node watches the servers; only the leader changes
/// anything.
///
/// ``FailoverDecision`` decides on one thread, which also writes the steps to the log. Each task has a thread of its own, so that a slow server never
/// delays the decisions about another one.
package final class Failover: @unchecked Sendable {  // `monitor` protects `shared`; only the thread uses `memory`.
    private struct Shared {
        var isStopped = false
        var isWoken = false
        /// The step that this node has written as the leader of a term.
        var ownStep: (step: PrimaryStep, term: UInt64)?
        var status = FailoverStatus()
        /// See ``Failover/missedCandidates``.
        var lacksCandidate = false
        /// That of the last decision, so that the status and a person's request judge the candidates as the leader does.
        var evidence: [String: ServerRecord.Evidence] = [:]
        /// Whether a change of the primary is under way, or the hook runs.
        var isChanging = false
        /// What ends each task that runs.
        var tasks: [ObjectIdentifier: Stopper] = [:]
        var endedTasks: [EndedTask] = []
        var requested = RequestedChanges()
        /// See ``HookSchedule/waivedEpoch``.
        var waivedEpoch: UInt64?
        /// The ``FailoverReport/news`` that the members have got, or are about to get.
        var news: FailoverReport?
    }

    private struct EndedTask {
        var task: ServerTask
        /// The server at which it ran.
        var server: String
        var outcome: ServerTask.Outcome
        var term: UInt64
        var endedAt = NIODeadline.now()
    }

    /// The longest pause between two decisions, in milliseconds.
    private static let interval: UInt64 = 250
    /// The same at a follower, and while nothing waits for time to pass. Each event wakes the thread.
    private static let quietInterval: UInt64 = 1000

    let consensus: Consensus
    private let committed: CommittedLog
    private let upstream: Upstream
    private let sealer: Sealer
    private let times: LogTimes
    /// Asks the servers for their state, and keeps the last answers.
    package let watch: ServerMonitor
    package let flowControl: FlowControl
    package let proxyDrain: ProxyDrain = ProxyDrain()
    let lagCauses = LagCauses()
    private let tools: ServerTools
    /// The address at which replicas connect to this node.
    private let address: HostPort?
    /// See ``NodeLogin/authority``.
    private let authority: String?
    private var cluster: (@Sendable () -> any PrimaryWitnesses)?
    private var onChange: @Sendable () -> Void = {}
    private let logger: Logger
    private let monitor = Monitor()
    private var shared = Shared()
    private var memory = FailoverMemory()
    /// Nil without `--failover-hook`. Like ``memory`` and ``hooks``, it belongs to the thread.
    private let hookRunner: HookRunner?
    private var hooks: HookSchedule
    /// Nil without `--failover-hook`.
    package let hookTrial: HookTrial?
    /// The term to which ``memory`` belongs; nil if this node does not lead.
    private var memoryTerm: UInt64?
    /// Whether the last decision had nothing to wait for.
    private var isQuiet = false
    private var wasPrimarySilent = false
    private var wasDumpSuspect = false
    private var thread: WorkerThread?

    /// - Parameters:
    ///   - authority: the file from which MySQL servers may be able to read the CA of the nodes; nil if there is none.
    ///   - hook: the program that the leader runs around a change of the primary.
    package init(
        consensus: Consensus, upstream: Upstream, sealer: Sealer, times: LogTimes, address: HostPort?, authority: String? = nil,
        hook: FailoverHook?, logger: Logger
    ) {
        self.times = times
        hookRunner = hook.map { HookRunner($0, logger: logger) }
        hookTrial = hook.map { HookTrial($0, logger: logger) }
        hooks = HookSchedule(for: hook)
        self.consensus = consensus
        committed = consensus.committed
        self.upstream = upstream
        self.sealer = sealer
        (self.address, self.authority) = (address, authority)
        self.logger = logger
        watch = ServerMonitor(logger: logger) {
            times.moment(of: consensus.committed.snapshot, isLeader: consensus.currentRole.isLeader)
        }
        flowControl = FlowControl(upstream: upstream, watch: watch)
        tools = ServerTools(
            folder: Self.absolute(consensus.log.directory) + "/surplus", node: consensus.log.recovered.identity.name, logger: logger)
    }

    /// The absolute path of a folder that exists. Messages show this path, and a relative one would be useless on another machine.
    private static func absolute(_ path: String) -> String {
        guard let resolved = realpath(path, nil) else { return path }
        defer { free(resolved) }
        return String(cString: resolved)
    }

    /// What this node reports to the others.
    package var report: FailoverReport {
        let status = monitor.locked { shared.status }
        var report = FailoverReport(
            silent: watch.silent.sorted(), waitsFor: status.waitsFor, problems: status.problems, quietSeconds: watch.quietSeconds,
            primary: primaryReport, denied: status.denied, refusing: watch.refusing.sorted())
        if consensus.currentRole.isLeader {
            (report.digests, report.throttling, report.lagCauses) = (watch.digests, flowControl.report, lagCauses.current)
            report.missedTarget = flowControl.missedTarget
        }
        return report
    }

    /// Notes a ``report`` that goes to the other members, so that the next change of it follows at once.
    package func noteSent(_ report: FailoverReport?) { monitor.locked { shared.news = report?.news } }

    private var primaryReport: FailoverReport.Primary? {
        // Read the answer before the log. Otherwise a transaction that arrives in between would look like a surplus.
        guard let name = openPrimary, let (answer, isRecent) = watch.lastAnswer(of: name) else { return nil }
        let state = committed.snapshot.state
        guard let server = state.settings.failover.openPrimary, server.name == name else { return nil }
        return FailoverReport.Primary(
            name: server.name, ageSeconds: Double((NIODeadline.now() - answer.askedAt).nanoseconds) / 1e9,
            lossRisk: server.reasonToLeaveAlone(answer.facts) ?? answer.facts.weaknesses.first,
            unstored: "\(answer.facts.executed.subtracting(state.executed))",
            isWritable: isRecent && server.reasonNotToWrite(answer) == nil, answeredAt: answer.facts.time,
            shutdown: .init(
                reportedAt: watch.shutdownTime(of: name), dump: upstream.status, isPortClosed: watch.isPortClosed(at: name),
                hasSlowCommits: !answer.facts.slowCommits.isEmpty, now: .now()))
    }

    private var openPrimary: String? { committed.snapshot.state.settings.failover.openPrimary?.name }

    /// Whether commits at the primary wait for an ACK, or will as soon as the cluster has caught up. The nodes need their connections before that.
    package var isAwaited: Bool { openPrimary.flatMap(watch.lastAnswer) != nil }

    /// Whether SHOW REPLICAS at the primary lacks this node. The standby of a follower before release 0.9.0 takes the cluster's row.
    package var isUnlisted: Bool {
        guard let readers = openPrimary.flatMap({ watch.answers[$0] })?.facts.readers else { return false }
        let serverID = committed.snapshot.state.serverID
        return !readers.contains {
            $0.serverID == serverID && $0.port == address?.port ?? 0 && ($0.host.isEmpty || $0.host == address?.host)
        }
    }

    /// The name of the primary if it gives this node no sign of life; otherwise nil.
    package var silentPrimary: String? { openPrimary.flatMap { watch.silent.contains($0) ? $0 : nil } }

    /// The servers that this leader does not reach and that may be able to become the primary, while it needs one and has none.
    package var missedCandidates: [String] {
        guard monitor.locked({ shared.lacksCandidate }) else { return [] }
        let silent = watch.silent
        return committed.snapshot.state.settings.failover.servers.filter { $0.priority > 0 && silent.contains($0.name) }.map(\.name)
    }

    /// Whether a transfer of the leadership would interrupt a change of the primary, a task at a server, or the hook.
    package var isBusy: Bool { monitor.locked { shared.isChanging || !shared.tasks.isEmpty } }

    /// What this node can tell a load balancer about a server now.
    package func healthCheck(of name: String) -> HealthCheck {
        // Take the answers first, so that they do not look older than they are.
        let answers = watch.answers
        let state = committed.snapshot.state
        var check = HealthCheck(settings: state.settings.failover, log: state.executed, answer: answers[name], now: UnixTime.now.seconds)
        (check.logAgeSeconds, check.allFacts) = (times.ageSeconds(), answers.mapValues(\.facts))
        return check
    }

    /// - Parameters:
    ///   - cluster: returns what the members report.
    ///   - onAnswer: called on any thread if a server's answer differs from its last one.
    ///   - onChange: called on any thread if ``report`` has changed in a way that the other members must know at once.
    package func start(
        cluster: @escaping @Sendable () -> any PrimaryWitnesses, onAnswer: @escaping @Sendable () -> Void,
        onChange: @escaping @Sendable () -> Void
    ) {
        self.cluster = cluster
        self.onChange = onChange
        settingsChanged(committed.snapshot.state.settings.failover)
        watch.onChange { [weak self] in
            guard let self else { return }
            onAnswer()
            let news = report.news
            // After a crash, the leader needs this node's last answer of the primary before it decides.
            let mayHaveCrashed = openPrimary.map(watch.isPortClosed) == true
            if monitor.locked({ exchange(&shared.news, with: news) }) != news || mayHaveCrashed { onChange() }
            if consensus.currentRole.isLeader { wake() }
        }
        // The connections of the monitor are idle for most of a second, and would notice a crash only then.
        upstream.onConnectionCut { [weak self] in
            if let primary = self?.openPrimary { self?.watch.ask(primary) }
            self?.wake()
        }
        examineAtLogins(logger: logger)
        thread = WorkerThread { [self] in run() }
    }

    /// Returns once the thread has ended. A task at a server is interrupted, and the next leader repeats it.
    package func stop() {
        monitor.locked {
            shared.isStopped = true
            monitor.changed()
        }
        hookTrial?.stop()
        watch.stop()
        thread?.join()
        thread = nil
        hookRunner?.keep(only: [])
        stopTasks()
        monitor.locked {
            while !shared.tasks.isEmpty || hookTrial?.isRunning == true { _ = monitor.wait(until: .inMilliseconds(Self.interval)) }
        }
    }

    /// The cluster's settings or this node's role have changed, or a server has answered this node or another one differently.
    package func wake() {
        monitor.locked {
            shared.isWoken = true
            monitor.changed()
        }
    }

    package func settingsChanged(_ settings: FailoverSettings) {
        watch.setServers(settings.servers.compactMap(target))
        watch.setPrimary(settings.openPrimary?.name)
        watch.setCrashTime(settings.policy.crashMilliseconds.map { .milliseconds(Int64($0)) })
        wake()
    }

    /// Nil if the password cannot be decrypted. The status of the secret reports that.
    func target(_ server: RegisteredServer) -> ServerTarget? {
        guard let url = try? MySQLURL(parsing: server.url) else { return nil }
        var target = ServerTarget(name: server.name, url: url, password: SecretBytes([]), tools: tools, serverUUID: server.serverUUID)
        guard !server.sealedPassword.isEmpty else { return target }
        guard let password = try? sealer.open(server.sealedPassword, label: Sealer.serverPasswordLabel) else { return nil }
        target.password = SecretBytes(password)
        return target
    }

    /// Nil if the cluster has no login for its servers yet, or knows no node's address.
    func nodeLogin() -> NodeLogin? {
        let settings = committed.snapshot.state.settings
        guard let password = sealer.serverLogin(settings), let sources = cluster?().sources, !sources.serving.isEmpty else { return nil }
        // Each server that is added begins at the next node.
        let first = settings.failover.servers.count % sources.serving.count
        let nodes = sources.serving[first...] + sources.serving[..<first] + sources.lost.sorted { "\($0)" < "\($1)" }
        let usual = watch.lastAnswers.sorted { $0.key < $1.key }.compactMap { $0.value.facts.channel?.tls.withoutNodeAuthority }.filter(
            \.isOn)
        return NodeLogin(
            nodes: nodes.reduce(into: []) { if !$0.contains($1) { $0.append($1) } }, password: SecretBytes(password.utf8),
            staleSource: settings.formerSettings.last(where: \.wasPrimary)?.channel?.source, wanted: wantedChannel,
            usualTLS: usual.max { $0.link.isWeaker(than: $1.link) }, authority: authority)
    }

    package var wantedChannel: WantedChannel {
        var wanted = WantedChannel()
        (wanted.nodes, wanted.tls) = (cluster?().sources.all ?? [], committed.snapshot.state.settings.tls.ofReplicas)
        return wanted
    }

    /// Notes that a person's request begins or ends to change a server.
    func noteRequest(at name: String, isRunning: Bool) {
        monitor.locked {
            if isRunning { shared.requested.begin(at: name) } else { shared.requested.end(at: name, .now()) }
        }
        watch.ask(name)
    }

    // MARK: - The thread

    private func run() {
        while true {
            let isStopped = monitor.locked {
                let deadline = MonotonicTime.inMilliseconds(isQuiet ? Self.quietInterval : Self.interval)
                while !shared.isWoken, !shared.isStopped, monitor.wait(until: deadline) {}
                shared.isWoken = false
                return shared.isStopped
            }
            if isStopped { return }
            let role = consensus.currentRole
            let term = role.isLeader ? role.term : nil
            if term != memoryTerm {
                (memory, memoryTerm) = (FailoverMemory(), term)
                hooks = HookSchedule(for: hookRunner?.hook)
                hookRunner?.keep(only: [])
                stopTasks()
                watch.hurry(false)
                flowControl.end()
                proxyDrain.end()
                monitor.locked { (shared.status, shared.lacksCandidate, shared.evidence) = (FailoverStatus(), false, [:]) }
            }
            isQuiet = !role.isLeader && role.leader != nil
            guard role.isLeader else { continue }
            // One decision often allows the next at once.
            while decide(in: role.term) || tendHooks(in: role.term) {}
            let step = committed.snapshot.state.settings.failover.primary?.step ?? .open
            let isChanging = step != .open || hooks.wanted.contains { hookRunner?.isRunning($0) == true }
            isQuiet = isQuiet && !isChanging && hooks.wanted.isEmpty
            monitor.locked { shared.isChanging = isChanging }
        }
    }

    /// Carries out one decision.
    ///
    /// - Returns: whether the next decision can be made at once.
    private func decide(in term: UInt64) -> Bool {
        for ended in monitor.locked({ exchange(&shared.endedTasks, with: []) }) where ended.term == term { take(ended) }
        let view = viewWithMemory(in: term)
        guard !monitor.locked({ shared.isStopped }) else { return false }
        flowControl.update(FailoverDecision(view))
        guard let epoch = view.settings.primary?.epoch else {
            monitor.locked { shared.status = FailoverStatus() }
            isQuiet = true
            return false
        }
        // After a crash, the candidates' answers must show soon whether they have caught up.
        let mayHaveCrashed = view.isDumpCut && view.drainSeconds != nil && !view.isPrimarySilent
        watch.hurry(view.settings.primary?.step != .open || view.allFacts.isEmpty || mayHaveCrashed)
        wakeUpstream(view)
        checkDump(view)
        let trace = RuleTrace()
        let decision = FailoverDecision(view, trace: trace)
        let (action, lacksCandidate) = (decision.next, decision.lacksCandidate)
        memory.decided(action)
        if proxyDrain.update(after: action, in: view, at: .now()) { onChange() }
        isQuiet = action == .idle && view.isQuiet
        monitor.locked { (shared.lacksCandidate, shared.evidence) = (lacksCandidate, view.servers.mapValues(\.evidence)) }
        note {
            $0.keep(only: view.settings.servers.map(\.name))
            $0.decided(action, at: .now())
        }
        if case .wait = action { return false }
        guard action != .idle else { return false }
        // After this check, a new leader has applied everything that was committed. Before it, any transaction of a server may look like a surplus.
        guard isLeader(in: term) else { return false }
        let latest = viewWithMemory(in: term)
        guard FailoverDecision(latest).next == action else { return true }
        logger.debug("decided the next step", metadata: ["rule": "\(trace.rules(of: action).first ?? "")"])
        switch action {
        case .idle, .wait: return false
        case .change(let change): return record(change, FailoverDecision(latest).event(for: change), epoch: epoch, term: term)
        case .perform(let task, let name): return perform(task, at: name, seeing: latest, epoch: epoch, term: term)
        }
    }

    /// - Returns: false if the server is not registered any more, or its password cannot be decrypted.
    private func perform(_ task: ServerTask, at name: String, seeing view: FailoverDecision.View, epoch: UInt64, term: UInt64) -> Bool {
        guard let server = view.settings[name], var target = target(server) else { return false }
        if case .replicate = task { target.required = memory.goal(of: name, required: view.required) }
        target.answeredAt = server.answeredAt
        if let facts = view[name].facts {
            (target.bypassID, target.isReceiving) = (facts.bypass?.record.id ?? 0, facts.channel?.isReceiving == true)
        }
        let isCurrent = confirmation(term: term, epoch: epoch)
        // A late task must not set again what was taken back.
        let isLeaving: @Sendable () -> Bool = { [committed] in committed.snapshot.state.settings.failover[name]?.isLeaving != false }
        // A person's request may have taken the lock since this decision.
        let isRequested: @Sendable () -> Bool = { [self] in monitor.locked { shared.requested.isRunning(at: name) } }
        target.isCurrent = { isCurrent() && !(task == .endEarlierTask ? isRequested() : isLeaving()) }
        (target.login, target.reserve) = (nodeLogin(), watch.reserve(at: name))
        begin(task, at: target, term: term)
        return true
    }

    /// Lets ``Upstream`` try again when the primary is back. It may be in a pause, or in an attempt whose packets were lost.
    private func wakeUpstream(_ view: FailoverDecision.View) {
        let isSilent = silentPrimary != nil
        if exchange(&wasPrimarySilent, with: isSilent), !isSilent, !view.isPulling { upstream.tryAgain() }
    }

    /// Lets ``Upstream`` check the primary at once if its transactions do not arrive. The regular check may be a minute away.
    private func checkDump(_ view: FailoverDecision.View) {
        guard let name = view.settings.openPrimary?.name, let facts = view[name].facts else { return }
        let isStalled = facts.isAwaitingACK && view[name].progress.commitSeconds >= ServerProgress.stuckSeconds
        let isSuspect = view.isPulling && (isStalled || facts.waitsForACK && !facts.executed.isSubset(of: view.log))
        if !exchange(&wasDumpSuspect, with: isSuspect), isSuspect { upstream.checkServerInUse() }
    }

    /// Changes the status of this node. If its report differs after that, the other members get it at once.
    private func note(_ change: (inout FailoverStatus) -> Void) {
        let isNews = monitor.locked {
            let old = shared.status
            change(&shared.status)
            return shared.status.waitsFor != old.waitsFor || shared.status.problems != old.problems
        }
        if isNews { onChange() }
    }

    /// The current view. It has only the evidence of ``FailoverMemory``, which belongs to the thread. Any thread may call this function.
    package func view() -> FailoverDecision.View {
        var view = FailoverDecision.View(observe())
        for (name, evidence) in monitor.locked({ shared.evidence }) { view[name].evidence = evidence }
        return view
    }

    private func viewWithMemory(in term: UInt64) -> FailoverDecision.View {
        let seen = observe()
        let (ownStep, waivedEpoch) = monitor.locked { (shared.ownStep, shared.waivedEpoch) }
        hooks.waivedEpoch = waivedEpoch
        var view = memory.view(of: seen, ownStep: ownStep?.term == term ? ownStep?.step : nil, hooks: &hooks, at: .now())
        view.waitsForProxies = proxyDrain.isAwaited(at: .now())
        return view
    }

    private func observe() -> FailoverObservation {
        let answers = watch.answers
        let snapshot = committed.snapshot
        let (state, pull) = (snapshot.state, upstream.status)
        let requested = monitor.locked { shared.requested.servers(in: answers) }
        let dump = FailoverObservation.Dump(
            isPulling: pull.state == .running && pull.fullDisks.isEmpty, isCut: pull.isCut,
            quietSeconds: Double((.now() - pull.lastArrival).nanoseconds) / 1e9)
        let primary = state.settings.failover.primary?.server
        return FailoverObservation(
            settings: state.settings, log: state.executed, required: state.requiredOfServers, purged: snapshot.purged, answers: answers,
            lastAnswers: watch.lastAnswers, formerReaders: watch.formerReaders.mapValues { $0.besides(state) },
            refusingLogins: Set(watch.loginFailures.keys), requested: requested, witnesses: primary == nil ? nil : cluster?(), dump: dump,
            isPortClosed: primary.map(watch.isPortClosed) ?? false, bypasses: [], address: address, now: UnixTime.now.seconds)
    }

    /// Whether a majority still follows this node. Without this check, a former leader that was suspended for a while could change a server.
    private func isLeader(in term: UInt64) -> Bool {
        wait { [consensus] answer in consensus.loop.execute { consensus.confirmLeadership(term: term, completion: answer) } } ?? false
    }

    /// The value of ``ServerTarget/isCurrent`` for a task that was decided in a term and an epoch.
    func confirmation(term: UInt64, epoch: UInt64?) -> @Sendable () -> Bool {
        { [self] in isLeader(in: term) && committed.snapshot.state.settings.failover.primary?.epoch == epoch }
    }

    // MARK: - The hook

    /// Lets the change of an epoch go on although its required hook fails. If the leader changes before it has noted that failure in the log,
    /// the person has to ask again.
    package func waiveHook(in epoch: UInt64) {
        monitor.locked { shared.waivedEpoch = epoch }
        wake()
    }

    /// Starts and ends calls of the hook, and writes their results to the log.
    ///
    /// - Returns: whether the next decision can be made at once.
    private func tendHooks(in term: UInt64) -> Bool {
        guard !monitor.locked({ shared.isStopped }) else { return false }
        let ended = hookRunner?.takeEnded() ?? []
        for (call, failure) in ended { hooks.ended(call, failure: failure, at: .now()) }
        let (hooks, now) = (hooks, UnixTime.now.seconds)
        var trial = committed.snapshot.state.settings
        if hooks.record(in: &trial, at: now) {
            // The command that asked for the change shows the problems of the primary.
            if let reason = hooks.cancellation, let name = trial.failover.openPrimary?.name {
                note { $0.ended(at: name, failure: reason, at: .now()) }
            }
            let outcome: Consensus.Outcome? = wait { [self] answer in
                consensus.loop.execute { [self] in
                    do { try propose(term: term, completion: answer) { hooks.record(in: &$0, at: now) } } catch { answer(.rejected) }
                }
            }
            guard case .committed = outcome else { return false }
            return true
        }
        guard let hookRunner, ended.isEmpty else { return !ended.isEmpty }
        hookRunner.keep(only: hooks.wanted)
        let new = hooks.wanted.filter { !hookRunner.isRunning($0) }
        if !new.isEmpty, isLeader(in: term) { for call in new { hookRunner.start(call) { [weak self] in self?.wake() } } }
        return false
    }

    // MARK: - Steps in the log

    /// - Parameter event: for the history, in addition to those that the settings show.
    /// - Returns: whether the step is committed.
    private func record(_ change: FailoverDecision.Change, _ event: HistoryEvent?, epoch: UInt64, term: UInt64) -> Bool {
        let now = UnixTime.now.seconds
        let outcome: Consensus.Outcome? = wait { [self] answer in
            consensus.loop.execute { [self] in
                do {
                    try propose(term: term, completion: answer) { settings in
                        if let event { settings.note(event) }
                        return change.apply(to: &settings, epoch: epoch, at: now)
                    }
                } catch {
                    logger.error("failed to store a failover step in the cluster log: \(error)")
                    answer(.rejected)
                }
            }
        }
        guard case .committed = outcome else { return false }
        log(change, epoch)
        endInTest(after: change.step)
        return true
    }

    /// For tests only: the node exits as soon as it has committed this step as the leader.
    private static let lastStep = getenv("KINGBUS_TEST_LAST_STEP").map { String(cString: $0) }

    private func endInTest(after step: String) {
        if step == Self.lastStep { NodeFailure().end("a test stops the node after step \(step)") }
    }

    /// Writes a step that a person has requested.
    ///
    /// - Parameter change: returns false if it no longer fits.
    /// - Throws: ``ClusterSettings/LevelError`` if some members cannot read it.
    package func request(_ change: @escaping @Sendable (inout ClusterSettings) -> Bool) async throws -> Consensus.Outcome {
        let promise = consensus.makeOutcomePromise()
        consensus.loop.execute { [self, origin = ChangeOrigin.current] in
            ChangeOrigin.$current.withValue(origin) {
                do { try propose(term: consensus.term, completion: { promise.succeed($0) }, change) } catch { promise.fail(error) }
            }
        }
        let outcome = try await promise.futureResult.get()
        if case .committed = outcome, let step = committed.snapshot.state.settings.failover.primary?.step { endInTest(after: "\(step)") }
        wake()
        return outcome
    }

    private struct Outdated: Error {}

    /// Writes a step if it still fits. Call this on the event loop of consensus.
    private func propose(
        term: UInt64, completion: @escaping @Sendable (Consensus.Outcome) -> Void, _ change: (inout ClusterSettings) -> Bool
    ) throws {
        guard consensus.term == term else { return completion(.rejected) }
        func apply(_ settings: inout ClusterSettings) throws {
            let last = settings.failover.primary
            guard change(&settings) else { throw Outdated() }
            guard let step = settings.failover.primary, step != last else { return }
            monitor.locked { shared.ownStep = (step, term) }
        }
        var next = consensus.latestState.settings
        let wasStarted = next.upstream.isStarted
        do {
            guard change(&next) else { throw Outdated() }
            if wasStarted, !next.upstream.isStarted {
                // Events that the closed primary has sent, and that are not in the log yet, must not be stored after this entry.
                try consensus.changeUpstream({ settings, _ in try apply(&settings) }, completion: completion)
            } else {
                try consensus.changeSettings(apply, completion: completion)
            }
        } catch is Outdated { completion(.rejected) }
    }

    private func log(_ change: FailoverDecision.Change, _ epoch: UInt64) {
        let metadata: Logger.Metadata = ["epoch": "\(committed.snapshot.state.settings.failover.primary?.epoch ?? epoch)"]
        switch change {
        case .keep: logger.notice("the switchover was aborted; the primary is unchanged", metadata: metadata)
        case .endMaintenance: logger.notice("a maintenance window has expired", metadata: metadata)
        case .resumeMaintenance: logger.notice("the primary change is complete, and maintenance continues", metadata: metadata)
        case .trust: logger.notice("the primary has recovered its lost transactions", metadata: metadata)
        case .close(let cause, _, _, _, _):
            logger.notice("Kingbus no longer acknowledges commits from the primary: \(cause.text)", metadata: metadata)
        case .choose(let name): logger.notice("\(name) was chosen for promotion", metadata: metadata)
        case .open(let name): logger.notice("\(name) is the primary", metadata: metadata)
        case .events(let events): logger.info("recorded \(events.names.count) scheduled events for the next primary", metadata: metadata)
        case .bypasses(let bypasses):
            logger.warning("a bypass has \(bypasses.allSatisfy { $0.step == .ended } ? "ended" : "started")", metadata: metadata)
        case .durability(let name, _, .suspect): logger.error("\(name) is suspect: \(Durability.suspicion)", metadata: metadata)
        case .durability(let name, _, .synced): logger.notice("\(name) has durable settings", metadata: metadata)
        case .durability(let name, _, .unsynced):
            logger.warning("\(name) has non-durable settings, so a crash makes it suspect (it may be missing rows)", metadata: metadata)
        case .beginReset(let name, _): logger.warning("the binlog of \(name) will be reset", metadata: metadata)
        case .endReset(let name): logger.notice("\(name) can be promoted again", metadata: metadata)
        case .checked(let gtids, let name): logger.info("\(name) has no changes of the rolled-back \(gtids.brief)", metadata: metadata)
        case .standing(.held, let name, _, let reason, _):
            logger.error("\(name) is held until an operator acts: \(reason)", metadata: metadata)
        case .standing(let standing, let name, _, _, _):
            // Earlier failures at this server no longer matter.
            if standing == .member { note { $0.ended(at: name, failure: nil, at: .now()) } }
            logger.notice("the former primary \(name) \(standing.text)", metadata: metadata)
        }
    }

    // MARK: - Tasks at servers

    private func begin(_ task: ServerTask, at server: ServerTarget, term: UInt64) {
        var target = server
        target.tools.stopper = Stopper()
        let id = ObjectIdentifier(target.tools.stopper)
        memory.began(task, for: task.owner(at: target.name))
        monitor.locked { shared.tasks[id] = target.tools.stopper }
        WorkerThread { [self, target] in
            let ended = EndedTask(task: task, server: target.name, outcome: task.perform(at: target), term: term)
            monitor.locked {
                shared.tasks[id] = nil
                shared.endedTasks.append(ended)
                shared.isWoken = true
                monitor.changed()
            }
        }.detach()
    }

    /// Interrupts all tasks. The next leader repeats them.
    private func stopTasks() { for stopper in monitor.locked({ Array(shared.tasks.values) }) { stopper.stop() } }

    private func take(_ ended: EndedTask) {
        let (name, failure) = (ended.task.owner(at: ended.server), ended.outcome.failure)
        memory.ended(for: name, with: ended.outcome, at: ended.endedAt)
        watch.ask(name)
        // The failure of the task before is still the news.
        guard failure?.isOutdated != true, failure != nil || ended.task != .endEarlierTask else { return }
        // A server that is held has the reason in the log.
        note {
            $0.ended(
                at: name, failure: failure?.needsPerson == true ? nil : failure?.reason, isDenied: failure?.isDenied == true, at: .now())
        }
        if let failure { return logger.warning("\(name): \(failure.reason)", metadata: ["task": "\(ended.task.name)"]) }
        if ended.task.isRestoring {
            logger.notice("\(name): applied the settings that Kingbus requires", metadata: ["goal": "\(ended.task.goal)"])
        }
        if ended.task == .renewLogin { logger.notice("\(name) now uses the current replication password") }
        if case .refetchRelayLog = ended.task {
            logger.notice("\(name) could not read its relay log and is fetching those transactions again")
        }
        if case .receive(let address) = ended.task { logger.notice("\(name) now replicates from the node at \(address)") }
        // Try to pull from the server at once: ``Upstream`` may have refused it because it still replicated.
        if [.endReplication, .endBackupAndReplication, .open].contains(ended.task) { upstream.tryAgain() }
        // These tasks switch semi-synchronous replication on. The status shows that only after ``Upstream`` has seen it.
        if [.open, .restoreWaiting, .restorePrimary].contains(ended.task) { upstream.checkServerInUse() }
    }

    /// Waits for an answer from another thread.
    ///
    /// - Returns: nil after ten seconds.
    private func wait<Answer: Sendable>(for ask: (@escaping @Sendable (Answer) -> Void) -> Void) -> Answer? {
        let waiter = Waiter<Answer>()
        ask { waiter.answer($0) }
        return waiter.wait(until: .inMilliseconds(10_000))
    }
}

extension FailoverDecision.View {
    /// Whether all servers answer, commits end, and no task runs or is to be repeated.
    fileprivate var isQuiet: Bool {
        guard isPulling, !isDumpCut, !areEventsBackingOff else { return false }
        return settings.servers.allSatisfy { server in
            let record = self[server.name]
            guard let facts = record.facts, record.isReady, !record.wasRestored else { return false }
            return !facts.isAwaitingACK && facts.slowCommits.isEmpty && !facts.isLocked && facts.bypass == nil
                && record.progress.starvedSeconds == 0 && record.progress.stalledSeconds == 0
        }
    }
}

extension FailoverDecision.Change {
    /// The name of the step that it writes.
    fileprivate var step: String {
        switch self {
        case .keep, .open: "\(PrimaryStep.Step.open)"
        case .endMaintenance, .resumeMaintenance: "maintenance"
        case .trust: "trusted"
        case .events: "events"
        case .durability: "durability"
        case .bypasses: "bypass"
        case .beginReset: "resetting"
        case .endReset: "reset"
        case .checked: "checked"
        case .close: "\(PrimaryStep.Step.closed)"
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
