import Common
import Glibc
import LogFormat
import LogStore
import Logging
import MySQLClient
import NIOCore
import NodeBase
import NodeConsensus
import NodeUpstream

/// Chooses the primary among the registered MySQL servers, and makes former primaries rejoin as replicas. Each node has one `Failover`.
/// Every node polls the servers and reports what it sees, but only the leader changes anything.
///
/// This type connects the parts, and is their interface for the rest of the node:
///
/// - ``ServerMonitor`` polls each server on a thread of its own.
/// - ``DecisionLoop`` has one thread. It lets ``FailoverDecision`` choose the next action from what ``FailoverEnvironment`` observes.
/// - ``StepWriter`` commits an action that is an entry of the cluster log, and ``TaskRunner`` runs an action that changes a server.
/// - ``HookDriver`` runs the operator's `--failover-hook` around a primary change.
/// - ``FailoverReporter`` builds the report for the other members.
///
/// The extensions serve the requests of operators and proxies. Any thread may call this type.
package final class Failover: Sendable {
    /// Polls the servers, and keeps their last responses.
    package let monitor: ServerMonitor
    package let flowControl: FlowControl
    package let proxyDrain: ProxyDrain = ProxyDrain()
    /// Nil without `--failover-hook`.
    package let hookTrial: HookTrial?
    let consensus: Consensus
    let environment: FailoverEnvironment
    let lagCauses = LagCauses()
    private let times: LogTimes
    private let logger: Logger
    private let signal = WakeSignal()
    private let reporter: FailoverReporter
    private let writer: StepWriter
    private let tasks: TaskRunner
    private let decisions: DecisionLoop

    /// - Parameters:
    ///   - address: the address at which replicas connect to this node.
    ///   - caFile: the file from which MySQL servers may be able to read the CA of the nodes; nil if there is none.
    ///   - hook: the program that the leader runs around a primary change.
    package init(
        consensus: Consensus, upstream: Upstream, sealer: Sealer, times: LogTimes, address: HostPort?, caFile: String? = nil,
        hook: FailoverHook?, logger: Logger
    ) {
        let monitor = ServerMonitor(logger: logger) {
            times.moment(of: consensus.committed.snapshot, isLeader: consensus.currentRole.isLeader)
        }
        let tools = ServerTools(
            directory: Self.absolute(consensus.log.directory) + "/surplus", node: consensus.log.recovered.identity.name, logger: logger)
        self.consensus = consensus
        self.times = times
        self.logger = logger
        self.monitor = monitor
        hookTrial = hook.map { HookTrial($0, logger: logger) }
        flowControl = FlowControl(upstream: upstream, monitor: monitor)
        environment = FailoverEnvironment(
            consensus: consensus, upstream: upstream, monitor: monitor, sealer: sealer, tools: tools, address: address, caFile: caFile)
        reporter = FailoverReporter(environment: environment, flowControl: flowControl, lagCauses: lagCauses)
        writer = StepWriter(consensus: consensus, logger: logger)
        tasks = TaskRunner(environment: environment, reporter: reporter, signal: signal, logger: logger)
        decisions = DecisionLoop(
            environment: environment, writer: writer, tasks: tasks,
            hooks: HookDriver(hook: hook, consensus: consensus, writer: writer, reporter: reporter, signal: signal, logger: logger),
            reporter: reporter, flowControl: flowControl, proxyDrain: proxyDrain, signal: signal, logger: logger)
    }

    /// The absolute path of a directory that exists. Messages show this path, and a relative one would be useless on another host.
    private static func absolute(_ path: String) -> String {
        guard let resolved = realpath(path, nil) else { return path }
        defer { free(resolved) }
        return String(cString: resolved)
    }

    // MARK: - Start and stop

    /// Starts the polling and the decision loop.
    ///
    /// - Parameters:
    ///   - cluster: returns what the members report.
    ///   - onResponse: called on any thread if a server's response differs from its last one.
    ///   - onChange: called on any thread if ``report`` has changed in a way that the other members must know at once.
    package func start(
        cluster: @escaping @Sendable () -> any PrimaryWitnesses, onResponse: @escaping @Sendable () -> Void,
        onChange: @escaping @Sendable () -> Void
    ) {
        environment.setWitnesses(cluster)
        reporter.setSender(onChange)
        settingsChanged(consensus.committed.snapshot.state.settings.failover)
        monitor.onChange { [weak self] in
            guard let self else { return }
            onResponse()
            reporter.sendIfUrgent()
            if consensus.currentRole.isLeader { wake() }
        }
        // A broken dump is the first sign of a crash. The monitor would notice the crash only at its next poll, up to a second later.
        environment.upstream.onConnectionBroken { [weak self] in
            if let primary = self?.environment.primaryName { self?.monitor.pollNow(primary) }
            self?.wake()
        }
        examineAtLogins(logger: logger)
        decisions.start()
    }

    /// Returns once the decision loop, all tasks and the hook have stopped. The next leader repeats a task that was interrupted.
    package func stop() {
        signal.stop()
        hookTrial?.stop()
        monitor.stop()
        decisions.join()
        tasks.interruptAll()
        signal.wait(while: { tasks.isRunningAny || hookTrial?.isRunning == true })
    }

    /// Makes the decision loop decide again now. Call this if this node's role has changed, or if another member reports something new.
    package func wake() { signal.wake() }

    /// Passes the committed settings to the monitor, and wakes the decision loop.
    package func settingsChanged(_ settings: FailoverSettings) {
        monitor.setServers(settings.servers.compactMap(environment.target))
        monitor.setPrimary(settings.openPrimary?.name)
        monitor.setCrashTime(settings.policy.crashMilliseconds.map { .milliseconds(Int64($0)) })
        wake()
    }

    // MARK: - What this node knows

    /// What this node reports to the other members.
    package var report: FailoverReport { reporter.report }

    /// Call this with each ``report`` that goes to the other members, so that the next important change of it follows at once.
    package func markSent(_ report: FailoverReport?) { reporter.markSent(report) }

    /// The current view, for the status and for an operator's request. Of the leader's ``FailoverMemory``, it has only the evidence.
    package func view() -> FailoverDecision.View {
        var view = FailoverDecision.View(environment.observe())
        for (name, evidence) in decisions.summary.evidence { view[name].evidence = evidence }
        return view
    }

    /// What this node can report to a load balancer about a server now.
    package func healthCheck(of name: String) -> HealthCheck {
        // Read the responses before the log and its age, so that the responses do not look older than they are.
        let responses = monitor.responses
        let state = consensus.committed.snapshot.state
        var check = HealthCheck(
            settings: state.settings.failover, log: state.executed, response: responses[name], now: UnixTime.now.seconds)
        check.logAgeSeconds = times.ageSeconds()
        check.allFacts = responses.mapValues(\.facts)
        return check
    }

    /// The replication source and the TLS settings that the registered replicas should have.
    package var wantedChannel: WantedChannel { environment.wantedChannel }

    /// Whether commits on the primary wait for an ACK, or will as soon as the cluster has caught up. That is assumed for each registered
    /// primary that has responded to this node. The nodes need their standby connections before the commits begin to wait.
    package var areACKsExpected: Bool { environment.primaryName.flatMap(monitor.lastResponse) != nil }

    /// Whether SHOW REPLICAS on the primary lacks this node. The standby connection of a 0.8.0 follower replaces the leader's row.
    package var isUnlisted: Bool {
        guard let readers = environment.primaryName.flatMap({ monitor.responses[$0] })?.facts.readers else { return false }
        let serverID = consensus.committed.snapshot.state.serverID
        let address = environment.address
        return !readers.contains {
            $0.serverID == serverID && $0.port == address?.port ?? 0 && ($0.host.isEmpty || $0.host == address?.host)
        }
    }

    /// The name of the primary if this node cannot reach it; otherwise nil.
    package var unreachablePrimary: String? { environment.unreachablePrimary }

    /// The promotable servers that this leader cannot reach, while it needs a new primary and has no candidate. Another node may reach one
    /// of them, and should lead then.
    package var unreachableCandidates: [String] {
        guard decisions.summary.lacksCandidate else { return [] }
        let unreachable = monitor.unreachable
        let servers = consensus.committed.snapshot.state.settings.failover.servers
        return servers.filter { $0.priority > 0 && unreachable.contains($0.name) }.map(\.name)
    }

    /// Whether a leadership transfer would interrupt a primary change, a task on a server, or the hook.
    package var isBusy: Bool { tasks.isRunningAny || decisions.summary.isChanging }

    // MARK: - Steps that an operator requests

    /// Commits a step that an operator has requested, such as the start of a switchover.
    ///
    /// - Parameter change: returns false if the step no longer fits the settings. It is called twice.
    /// - Throws: ``ClusterSettings/LevelError`` if some members cannot read the step.
    package func request(_ change: @escaping @Sendable (inout ClusterSettings) -> Bool) async throws -> Consensus.Outcome {
        let outcome = try await writer.commitRequested(change)
        wake()
        return outcome
    }

    /// Lets the primary change of an epoch continue although its required hook fails. Only this leader's memory has the permission. If the
    /// leader changes before the hook's failure is in the cluster log, the operator must repeat the request.
    package func waiveHook(in epoch: UInt64) {
        decisions.waiveHook(in: epoch)
        wake()
    }
}
