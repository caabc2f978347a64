import ClusterAPI
import LogFormat
import NIOCore
import NodeConsensus
import Synchronization

/// Keeps the node's standby connection: an idle connection to a semi-sync primary that is logged in, and can begin a binlog dump at once.
///
/// Every node has one, for the case that it becomes the leader. While a `CREATE USER` or `GRANT` waits for its ACK at the primary, nobody
/// can log in there. Clients that wait for their commits can also occupy all connections. A new leader that had to log in first could then
/// never send the ACK. A server without semi-sync has neither problem, so it gets no standby connection.
///
/// The leader's dump has priority: a full server has only one spare connection, and the dump's ACKs free the others.
package final class Standby: @unchecked Sendable {  // It is used on the upstream's loop only.
    /// Pauses after failures. Servers lock accounts after some wrong passwords in a row.
    private static let firstPause = TimeAmount.seconds(5)
    private static let maxPause = TimeAmount.hours(1)
    /// The longest pause at a registered primary. The primary's monitor logs in that often anyway, and the status is not healthy without a
    /// standby connection.
    private static let maxRegisteredPause = TimeAmount.seconds(20)
    /// A node that has used or lost its connection needs a moment for the next one. The lack is reported only after this time.
    private static let graceTime = TimeAmount.seconds(5)
    /// The pause between two connections that are made only to appear in SHOW REPLICAS again, which a node queries every five seconds.
    private static let listingPause = TimeAmount.seconds(12)
    /// For how many checks the connection is kept while the leader finds no free connection at the server. Such a leader transfers
    /// leadership to a node that has a standby connection. If that has not happened by then, this node closes its connection, so that the
    /// leader can use the slot.
    private static let maxChecksWhileFull = 12

    /// What a node knows about the leader's dump.
    package struct Situation: Sendable {
        package enum Leader: Sendable {
            case replicates
            /// The leader is about to connect to the server.
            case connects
            /// The server has no free connection for the leader.
            case findsServerFull
            /// There is no leader, or it fails for a reason that another node may not have.
            case fails
        }

        /// Whether commits at the primary wait for an ACK of the cluster; nil if that is not known, because no leader replicates.
        var isAwaited: Bool?
        var leader: Leader
        /// Whether this node replicates, but SHOW REPLICAS at the primary does not name it.
        var isUnlisted: Bool

        package init(isAwaited: Bool? = nil, leader: Leader, isUnlisted: Bool = false) {
            self.isUnlisted = isUnlisted
            self.isAwaited = isAwaited
            self.leader = leader
        }
    }

    private unowned let upstream: Upstream
    private let situation: @Sendable () -> Situation
    private var leader = Situation.Leader.connects
    /// The checks at which the leader has found the server full since it last replicated.
    private var checksWhileFull = 0
    private var isWanted = false
    private var task: RepeatedTask?
    private var ready: Ready?
    /// The connection that is being made.
    private var attempt: UpstreamConnection?
    /// Whether ``ready`` is to be replaced as soon as there is a new connection.
    private var isOutdated = false
    private var madeAt = NIODeadline.uptimeNanoseconds(0)
    /// When the node last had a connection or needed none; nil if it has needed one in vain since its start.
    private var healthyAt: NIODeadline?
    /// Why the last attempt has failed.
    private var failure: String?
    private var failures = 0
    private var notBefore = NIODeadline.uptimeNanoseconds(0)

    struct Ready {
        var handler: UpstreamConnection
        var context: ChannelHandlerContext
        /// The server's index in the upstream's list of candidates.
        var candidate: Int
    }

    /// Begins at once, and checks at each `interval` whether the connection exists and the server responds.
    init(for upstream: Upstream, every interval: TimeAmount, situation: @escaping @Sendable () -> Situation) {
        upstream.loop.preconditionInEventLoop()
        self.upstream = upstream
        self.situation = situation
        upstream.shared.withLock { $0.standbyProblem = Self.notYet }
        task = upstream.loop.scheduleRepeatedTask(initialDelay: .zero, delay: interval) { [weak self] _ in self?.reconcile() }
    }

    private static let notYet = "the node has not logged in yet"

    deinit { task?.cancel() }

    /// Returns the connection if it leads to `candidate` and the server still responds. It then belongs to the caller.
    func acquire(for candidate: Int) -> Ready? {
        upstream.loop.preconditionInEventLoop()
        guard let ready, ready.candidate == candidate, ready.handler.isReady else { return nil }
        self.ready = nil
        return ready
    }

    /// Closes the connection, and forgets earlier failures.
    func end() {
        upstream.loop.preconditionInEventLoop()
        if let ready { ready.handler.closeQuietly(ready.context) }
        ready = nil
        isOutdated = false
        settingsChanged(isRenewed: false)
    }

    /// Keeps the connection, and forgets earlier failures. If the URL `isRenewed`, a new connection must replace this one.
    func settingsChanged(isRenewed: Bool) {
        upstream.loop.preconditionInEventLoop()
        // Abandon the running attempt: one at an unreachable host must not delay the connection to the next primary.
        attempt = nil
        failures = 0
        failure = nil
        notBefore = .uptimeNanoseconds(0)
        isOutdated = isOutdated || isRenewed
    }

    /// The periodic check: opens, pings, renews or closes the connection, as the situation requires.
    private func reconcile() {
        upstream.loop.preconditionInEventLoop()
        defer { publish() }
        let situation = situation()
        let settings = upstream.settings
        apply(situation)
        // No connection is needed, so its lack is not a problem. After the node's start, an unknown need does not count as no need.
        let hasPrimary = !settings.urls.isEmpty && !upstream.isBetweenPrimaries && upstream.consensus.hasAuthority
        if situation.isAwaited == false || !hasPrimary || healthyAt != nil && !isWanted { healthyAt = .now() }
        // `upstream stop` does not close the connection, because commits wait until the upstream is started again.
        guard isWanted, hasPrimary else {
            end()
            return upstream.renewDump()
        }
        if leader == .findsServerFull, checksWhileFull > Self.maxChecksWhileFull { return end() }
        let candidate = upstream.connection?.candidate ?? settings.candidate ?? 0
        if ready != nil, ready?.candidate != candidate { end() }
        if let ready {
            ready.handler.ping(ready.context)
            // Replace a working connection only if its URL is outdated, or if the leader must register again to appear in SHOW REPLICAS.
            guard isOutdated || situation.isUnlisted && .now() - madeAt > Self.listingPause else { return }
        }
        guard mayConnect, attempt == nil, .now() >= notBefore, let target = try? upstream.makeTarget(candidate) else { return }
        connect(to: candidate, at: target)
    }

    private func publish() {
        if ready != nil { healthyAt = .now() }
        let problem = healthyAt.map { .now() - $0 < Self.graceTime } == true ? nil : failure ?? Self.notYet
        upstream.shared.withLock {
            $0.hasStandby = ready?.handler.isReady ?? false
            $0.standbyProblem = problem
        }
    }

    private func apply(_ situation: Situation) {
        isWanted = situation.isAwaited ?? isWanted
        // The leader has just logged in, so the cause of this node's failures is probably gone, too.
        if situation.leader == .replicates, leader != .replicates {
            failures = 0
            notBefore = .uptimeNanoseconds(0)
            checksWhileFull = 0
        }
        if situation.leader == .findsServerFull { checksWhileFull += 1 }
        leader = situation.leader
    }

    /// Whether a new login cannot get in the way of the leader's. A leader that fails makes its own attempts, and needs no second
    /// connection. A follower, whose own upstream is `stopped`, connects then, so that it can become the leader instead.
    private var mayConnect: Bool { leader == .replicates || leader == .fails && upstream.status.state == .stopped }

    private func connect(to candidate: Int, at target: Upstream.Target) {
        let upstream = upstream
        var ours = upstream.ours(upstream.committed.snapshot.state)
        // All nodes have one server_id, and so one row in SHOW REPLICAS. Only the leader registers: a follower would overwrite the row, and
        // remove it when it stops.
        ours.registersStandby = upstream.status.state == .running
        let handler = upstream.makeHandler(target, ours, for: .standby) { _ in
            // No response of a server can cause this call: a connection with this purpose never begins a dump by itself.
            preconditionFailure("a standby is told what to dump when it begins")
        }
        attempt = handler
        let id = ObjectIdentifier(handler)
        handler.onReady = { [weak self, unowned handler] context in
            // Compare the histories now. When the dump begins, the server may accept no login for a comparison.
            upstream.compare(handler.preparation.comparable, handler.facts, at: target.pinned(to: context)) { [weak self] comparison in
                guard let self, comparison.failure == nil, attempt === handler, handler.isReady else {
                    handler.closeQuietly(context)
                    self?.recordFailure(id, comparison.failure)
                    return
                }
                end()
                ready = Ready(handler: handler, context: context, candidate: candidate)
                handler.onEnd = { [weak self] _ in
                    guard self?.ready?.handler === handler else { return }
                    self?.ready = nil
                    upstream.reportBrokenConnection()
                }
                madeAt = .now()
                publish()
                upstream.renewDump()
            }
        }
        handler.onEnd = { [weak self] in self?.recordFailure(id, $0) }
        upstream.open(handler, to: target) { [weak self] in
            if case .failure(let failure) = $0 { self?.recordFailure(id, failure, hasTriedToLogIn: false) }
        }
    }

    /// The pause does not grow if the server could not be reached for a login, so that the node is ready soon after the server is back.
    private func recordFailure(_ id: ObjectIdentifier, _ failure: UpstreamFailure?, hasTriedToLogIn: Bool = true) {
        upstream.loop.preconditionInEventLoop()
        guard attempt.map(ObjectIdentifier.init) == id else { return }
        attempt = nil
        self.failure = failure?.message
        if hasTriedToLogIn { failures += 1 }
        let isRegistered = upstream.committed.snapshot.state.settings.failover.primary != nil
        let maxPause = isRegistered ? Self.maxRegisteredPause : Self.maxPause
        notBefore = .now() + CandidateChoice.delay(after: max(failures, 1), from: Self.firstPause, upTo: maxPause)
    }
}

extension Standby.Situation.Leader {
    /// From the upstream's state and the codes of the alerts that the leader reports. The alerts are not computed while the leader
    /// replicates, because this runs on the event loop that handles commits.
    package init(_ state: UpstreamState, alerts: @autoclosure () -> [String]) {
        let failures = state == .running ? [] : alerts().filter { $0.hasPrefix(UpstreamFailure.alertPrefix) }
        self =
            switch state {
            case .running: .replicates
            case _ where failures.contains(AlertCode.upstreamTooManyConnections.rawValue): .findsServerFull
            case .connecting where failures.isEmpty: .connects
            default: .fails
            }
    }
}
