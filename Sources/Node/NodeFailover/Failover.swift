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
import Synchronization

/// Chooses the primary among the registered MySQL servers, and makes former primaries rejoin as replicas. Each node has one `Failover`.
/// Every node polls the servers and reports what it sees, but only the leader changes servers on its own initiative.
///
/// This type connects the parts, and is their interface for the rest of the node:
///
/// - ``ServerMonitor`` polls each server on a thread of its own.
/// - ``DecisionLoop`` has one thread. It lets ``FailoverDecision`` choose the next action from what ``FailoverEnvironment`` observes.
/// - ``StepWriter`` commits an action that is an entry of the cluster log, and ``TaskRunner`` runs an action that changes a server.
/// - ``HookDriver`` runs the operator's `--failover-hook` around a primary change.
/// - ``FailoverReporter`` builds the report for the other members.
/// - ``FlowControl`` slows the writers while the best candidate lags, and ``ProxyDrain`` pauses them before a switchover.
///
/// The extensions serve the requests of operators and proxies. Any thread may call this type.
package final class Failover: Sendable {
    package let monitor: ServerMonitor
    package let flowControl: FlowControl
    /// Serves an operator's test of the hook; nil without `--failover-hook`.
    package let hookTrial: HookTrial?
    let environment: FailoverEnvironment
    private let logTimes: LogTimes
    private let misplacedWriters: MisplacedWriters
    private let reporter: FailoverReporter
    private let decisions: DecisionLoop

    package var proxyDrain: ProxyDrain { decisions.proxyDrain }
    var consensus: Consensus { environment.consensus }

    /// `sealer` decrypts the stored passwords. Replicas connect to this node at `address`. For `caFile`, see ``NodeLogin/caFile``.
    package init(
        consensus: Consensus, upstream: Upstream, sealer: Sealer, times: LogTimes, address: HostPort?, caFile: String? = nil,
        hook: FailoverHook?, logger: Logger
    ) {
        monitor = ServerMonitor(logger: logger) { times.moment(of: consensus.committed.snapshot, isLeader: consensus.currentRole.isLeader) }
        let tools = ServerTools(
            directory: Self.absolute(consensus.log.surplusDirectory), node: consensus.log.recovered.identity.name, logger: logger,
            clusterID: consensus.committed.snapshot.state.clusterID, encryption: consensus.log.encryption)
        logTimes = times
        misplacedWriters = MisplacedWriters(logger: logger)
        hookTrial = hook.map { HookTrial($0, logger: logger) }
        flowControl = FlowControl(upstream: upstream, monitor: monitor)
        environment = FailoverEnvironment(
            consensus: consensus, upstream: upstream, monitor: monitor, sealer: sealer, tools: tools, address: address, caFile: caFile)
        reporter = FailoverReporter(environment: environment, flowControl: flowControl)
        decisions = DecisionLoop(environment: environment, reporter: reporter, flowControl: flowControl, hook: hook)
    }

    /// The absolute path of a directory that exists. Messages show this path, and a relative one would be useless on another host.
    private static func absolute(_ path: String) -> String {
        guard let resolved = realpath(path, nil) else { return path }
        defer { free(resolved) }
        return String(cString: resolved)
    }

    /// Starts the polling and the decision loop. `cluster` returns what the members report. On any thread, `onResponse` is called if a
    /// server's response has changed, and `onChange` if the other members must get the changed ``report`` at once.
    package func start(
        cluster: @escaping @Sendable () -> any PrimaryWitnesses, onResponse: @escaping @Sendable () -> Void,
        onChange: @escaping @Sendable () -> Void
    ) {
        environment.setWitnesses(cluster)
        reporter.setSender(onChange)
        settingsChanged(environment.settings)
        monitor.onChange { [weak self] in
            guard let self else { return }
            environment.recordGenerations(in: monitor.responses)
            onResponse()
            reporter.sendIfUrgent()
            if consensus.currentRole.isLeader { wake() }
        }
        // A broken dump is the first sign of a crash. The monitor would notice the crash only at its next poll, up to a second later.
        environment.upstream.onConnectionBroken { [weak self] in
            if let primary = self?.environment.primaryName { self?.monitor.pollNow(primary) }
            self?.wake()
        }
        monitor.onLogin { [weak self] in self?.inspectAsLeader($0, over: $1, $2) }
        decisions.start()
    }

    /// On the leader, uses one of the monitor's regular logins to a server, which saves another connection: it kills the sessions that
    /// try to write to a replica, and finds out why a replica lags.
    private func inspectAsLeader(_ name: String, over connection: MySQLConnection, _ facts: ObservedServer) {
        let role = consensus.currentRole
        let settings = environment.settings
        guard role.isLeader else { return }
        if MisplacedWriters.shouldBeKilled(at: name, facts, settings: settings, now: UnixTime.now.seconds) {
            let isCurrent = consensus.validityCheck(term: role.term, epoch: settings.primary?.epoch)
            misplacedWriters.killSessions(at: name, over: connection, isCurrent: isCurrent)
        }
        guard let response = monitor.responses[name] else { return }
        reporter.lagCauses.examine(name, response, over: connection, logger: environment.logger)
    }

    /// Returns once the decision loop, all tasks and the hook have stopped. The next leader repeats a task that was interrupted.
    package func stop() {
        decisions.signal.stop()
        hookTrial?.stop()
        monitor.stop()
        decisions.join()
        decisions.tasks.interruptAll()
        decisions.signal.wait(while: { decisions.tasks.isRunningAny || hookTrial?.isRunning == true })
    }

    /// Makes the decision loop decide again now. Call this if this node's role has changed, or if another member reports something new.
    package func wake() { decisions.signal.wake() }

    /// Passes the committed settings to the monitor, and wakes the decision loop.
    package func settingsChanged(_ settings: FailoverSettings) {
        monitor.setServers(settings.servers.compactMap(environment.target))
        monitor.setPolicy(settings.policy)
        monitor.setPrimary(settings.openPrimary?.name)
        wake()
    }

    /// What this node reports to the other members.
    package var report: FailoverReport { reporter.report }

    /// Call this with each ``report`` that goes to the other members, so that the next important change of it follows at once.
    package func markSent(_ report: FailoverReport?) { reporter.markSent(report) }

    /// The input of the failover rules, for the status and for an operator's request. Of all that the leader remembers about the servers,
    /// it has only the ``ServerRecord/Evidence``, by which the rules judge the candidates.
    package func view() -> FailoverDecision.View {
        var view = FailoverDecision.View(environment.observe())
        for (name, evidence) in decisions.summary.evidence { view[name].evidence = evidence }
        return view
    }

    /// What this node can report to a load balancer about a server now.
    package func healthCheck(of name: String) -> HealthCheck {
        // Read the responses before the log. Otherwise a transaction that arrives in between would look errant.
        let responses = monitor.responses
        let state = consensus.committed.snapshot.state
        var check = HealthCheck(
            settings: state.settings.failover, log: state.executed, response: responses[name], now: UnixTime.now.seconds)
        check.logAgeSeconds = logTimes.ageSeconds()
        check.allFacts = responses.mapValues(\.facts)
        check.late = monitor.late
        check.accounts = monitor.accounts
        return check
    }

    /// The replication source and the TLS settings that the registered replicas should have.
    package var wantedChannel: WantedChannel { environment.wantedChannel }

    /// Whether commits on the primary wait for an ACK, or will as soon as the cluster has caught up. That is assumed for each registered
    /// primary that has responded to this node. The nodes need their standby connections before the commits begin to wait.
    package var areACKsExpected: Bool { environment.primaryName.flatMap(monitor.lastResponse) != nil }

    /// Whether SHOW REPLICAS on the primary lacks this node, so that the leader must register there again. All nodes use one
    /// `server_id`, and the standby connection of a 0.8.0 follower replaces the leader's row.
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
        return environment.settings.servers.filter { $0.priority > 0 && unreachable.contains($0.name) }.map(\.name)
    }

    /// Whether a leadership transfer would interrupt a primary change, a task on a server, or the hook. The loop starts the last
    /// task of a promotion before it clears `isChanging`, so that flag is read first.
    package var isBusy: Bool { decisions.summary.isChanging || decisions.tasks.isRunningAny }

    /// Commits a step that an operator has requested, such as the start of a switchover.
    /// - Parameter change: returns false if the step no longer fits the settings. It is called twice, first on a trial copy.
    /// - Throws: ``ClusterSettings/LevelError`` if some members cannot read the step.
    package func request(_ change: @escaping @Sendable (inout ClusterSettings) -> Bool) async throws -> Consensus.Outcome {
        let outcome = try await decisions.writer.commitRequested(change)
        wake()
        return outcome
    }

    /// Lets the primary change of an epoch continue although its required hook fails. Only this leader's memory has the permission. If the
    /// leader changes before the hook's failure is in the cluster log, the operator must repeat the request.
    package func waiveHook(in epoch: UInt64) {
        decisions.waivedEpoch.withLock { $0 = epoch }
        wake()
    }
}
