import ClusterAPI
import LogFormat
import NIOCore
import NodeConsensus
import Synchronization

/// A connection to a semi-synchronous primary that is logged in and can begin to dump at any time.
///
/// Every node has one. While a `CREATE USER` or `GRANT` waits for its ACK at the primary, nobody can log in there, and clients that wait for their
/// commits can have taken all connections. A new leader that had to log in first could then never acknowledge. Other servers let a leader in, so
/// that they need no such connection.
///
/// The leader's dump comes first: a full server has only one spare connection, and the dump's ACKs free the others.
package final class Standby: @unchecked Sendable {  // It is used on the upstream's loop only.
    /// Pauses after failures. Servers lock accounts after some wrong passwords in a row.
    private static let firstPause = TimeAmount.seconds(5)
    private static let maxPause = TimeAmount.hours(1)
    /// The same for a registered primary. Its monitor tries that often anyway, and the status is not healthy without a standby.
    private static let maxRegisteredPause = TimeAmount.seconds(20)
    /// A node that has used or lost its connection needs a moment for the next one. It is reported after this time.
    private static let graceTime = TimeAmount.seconds(5)
    /// The pause between two connections that are made only for SHOW REPLICAS. A node's monitor asks for that every five seconds.
    private static let listingPause = TimeAmount.seconds(12)

    /// For how many checks a connection is kept while the leader finds the server full. A leader that cannot pull transfers leadership to a node with such a
    /// connection. If that has not happened by then, this connection may be what the leader lacks.
    private static let maxChecksWhileFull = 12

    /// What a node knows about the cluster's dump.
    package struct Situation: Sendable {
        package enum Leader: Sendable {
            case pulls
            /// It is about to connect to the server.
            case connects
            /// The server has no free connection for it.
            case findsServerFull
            /// There is no leader, or it fails for a reason that another node may not have.
            case fails
        }

        /// Whether commits at the primary wait for an ACK of the cluster; nil if that is not known, because no leader pulls at the moment.
        var isAwaited: Bool?
        var leader: Leader
        /// Whether this node pulls, and SHOW REPLICAS at the primary does not name it.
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
    /// The checks at which the leader has found the server full since it last pulled.
    private var checksWhileFull = 0
    private var isWanted = false
    private var task: RepeatedTask?
    private var ready: Ready?
    /// The connection that is being made.
    private var attempt: UpstreamConnection?
    /// Whether ``ready`` is to be replaced as soon as there is a new connection.
    private var isOutdated = false
    private var madeAt = NIODeadline.uptimeNanoseconds(0)
    /// When the node last had a connection or needed none; nil if it has needed one since its start.
    private var soundAt: NIODeadline?
    /// Why the last attempt has failed.
    private var failure: String?
    private var failures = 0
    private var notBefore = NIODeadline.uptimeNanoseconds(0)

    struct Ready {
        var handler: UpstreamConnection
        var context: ChannelHandlerContext
        /// Its place among the candidates.
        var candidate: Int
    }

    /// Begins at once. Call this on the upstream's event loop.
    ///
    /// - Parameter interval: the time between two checks whether the connection exists and the server answers.
    init(for upstream: Upstream, every interval: TimeAmount, situation: @escaping @Sendable () -> Situation) {
        upstream.loop.preconditionInEventLoop()
        self.upstream = upstream
        self.situation = situation
        upstream.shared.withLock { $0.standbyProblem = Self.notYet }
        task = upstream.loop.scheduleRepeatedTask(initialDelay: .zero, delay: interval) { [weak self] _ in self?.keep() }
    }

    private static let notYet = "the node has not logged in yet"

    deinit { task?.cancel() }

    /// Whether the node could pull from the primary now.
    private var isReady: Bool { ready?.handler.isReady ?? false }

    /// Returns the connection if it leads to `candidate` and the server still answers. It then belongs to the caller.
    func take(for candidate: Int) -> Ready? {
        upstream.loop.preconditionInEventLoop()
        guard let ready, ready.candidate == candidate, ready.handler.isReady else { return nil }
        self.ready = nil
        return ready
    }

    /// Closes the connection, and forgets earlier failures.
    func end() {
        upstream.loop.preconditionInEventLoop()
        if let ready { ready.handler.leave(ready.context) }
        (ready, isOutdated) = (nil, false)
        settingsChanged(isRenewed: false)
    }

    /// Keeps the connection, and forgets earlier failures.
    ///
    /// - Parameter isRenewed: whether the URL has changed, so that a new connection must replace this one.
    func settingsChanged(isRenewed: Bool) {
        upstream.loop.preconditionInEventLoop()
        // An attempt at a silent machine must not delay the connection to the next primary.
        (attempt, failures, failure, notBefore) = (nil, 0, nil, .uptimeNanoseconds(0))
        isOutdated = isOutdated || isRenewed
    }

    /// Connects if there is no connection to the server in use.
    private func keep() {
        upstream.loop.preconditionInEventLoop()
        defer { publish() }
        let (situation, settings) = (situation(), upstream.settings)
        take(situation)
        if situation.isAwaited == false || settings.urls.isEmpty || upstream.isBetweenPrimaries || soundAt != nil && !isWanted {
            soundAt = .now()
        }
        // A stopped upstream keeps it, because commits wait until it is started again.
        guard isWanted, !upstream.isBetweenPrimaries, !settings.urls.isEmpty else {
            end()
            return upstream.renewDump()
        }
        if leader == .findsServerFull, checksWhileFull > Self.maxChecksWhileFull { return end() }
        let candidate = upstream.connection?.candidate ?? settings.candidate ?? 0
        if ready != nil, ready?.candidate != candidate { end() }
        if let ready {
            ready.handler.ping(ready.context)
            guard isOutdated || situation.isUnlisted && .now() - madeAt > Self.listingPause else { return }
        }
        guard mayConnect, attempt == nil, .now() >= notBefore, let target = try? upstream.makeTarget(candidate) else { return }
        connect(to: candidate, at: target)
    }

    private func publish() {
        if ready != nil { soundAt = .now() }
        let problem = soundAt.map { .now() - $0 < Self.graceTime } == true ? nil : failure ?? Self.notYet
        upstream.shared.withLock { ($0.hasStandby, $0.standbyProblem) = (isReady, problem) }
    }

    private func take(_ situation: Situation) {
        isWanted = situation.isAwaited ?? isWanted
        // The leader has just logged in, so the cause of this node's failures is probably gone, too.
        if situation.leader == .pulls, leader != .pulls { (failures, notBefore, checksWhileFull) = (0, .uptimeNanoseconds(0), 0) }
        if situation.leader == .findsServerFull { checksWhileFull += 1 }
        leader = situation.leader
    }

    /// A leader that fails makes its own attempts. Another node connects then, so that it can take over.
    private var mayConnect: Bool { leader == .pulls || leader == .fails && upstream.status.state == .stopped }

    private func connect(to candidate: Int, at target: Upstream.Target) {
        let upstream = upstream
        var ours = upstream.ours(upstream.committed.snapshot.state)
        // All nodes have one server_id, and so one row in SHOW REPLICAS. A follower would take it from the leader, and remove it when it stops.
        ours.registersStandby = upstream.status.state == .running
        let handler = upstream.makeHandler(target, ours, for: .standby) { _ in
            // No answer of a server can cause this call: a connection with this purpose never begins a dump by itself.
            preconditionFailure("a standby is told what to dump when it begins")
        }
        attempt = handler
        let id = ObjectIdentifier(handler)
        handler.onReady = { [weak self, unowned handler] context in
            var target = target
            target.address = context.remoteAddress
            upstream.compare(handler.preparation.comparable, handler.facts, at: target) { [weak self] comparison in
                guard let self, comparison.failure == nil, attempt === handler, handler.isReady else {
                    handler.leave(context)
                    self?.failed(id, comparison.failure)
                    return
                }
                end()
                ready = Ready(handler: handler, context: context, candidate: candidate)
                handler.onEnd = { [weak self] _ in
                    guard self?.ready?.handler === handler else { return }
                    self?.ready = nil
                    upstream.reportCut()
                }
                madeAt = .now()
                publish()
                upstream.renewDump()
            }
        }
        handler.onEnd = { [weak self] in self?.failed(id, $0) }
        upstream.open(handler, to: target) { [weak self] in
            if case .failure(let failure) = $0 { self?.failed(id, failure, hasTriedToLogIn: false) }
        }
    }

    /// - Parameter hasTriedToLogIn: false if the server could not be reached. Then the node must be ready soon after it is back.
    private func failed(_ id: ObjectIdentifier, _ failure: UpstreamFailure?, hasTriedToLogIn: Bool = true) {
        upstream.loop.preconditionInEventLoop()
        guard attempt.map(ObjectIdentifier.init) == id else { return }
        (attempt, self.failure) = (nil, failure?.message)
        if hasTriedToLogIn { failures += 1 }
        let isRegistered = upstream.committed.snapshot.state.settings.failover.primary != nil
        let maxPause = isRegistered ? Self.maxRegisteredPause : Self.maxPause
        notBefore = .now() + CandidateChoice.delay(after: max(failures, 1), from: Self.firstPause, upTo: maxPause)
    }
}

extension Standby.Situation.Leader {
    /// - Parameters:
    ///   - state: the upstream's state, as the leader reports it.
    ///   - alerts: the codes of the leader's alerts. They are not made while it pulls, because this runs on the loop of the commits.
    package init(_ state: UpstreamState, alerts: @autoclosure () -> [String]) {
        let failures = state == .running ? [] : alerts().filter { $0.hasPrefix(UpstreamFailure.alertPrefix) }
        self =
            switch state {
            case .running: .pulls
            case _ where failures.contains(AlertCode.upstreamTooManyConnections.rawValue): .findsServerFull
            case .connecting where failures.isEmpty: .connects
            default: .fails
            }
    }
}
