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

        package init(isAwaited: Bool? = nil, leader: Leader) {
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
        self.upstream = upstream
        self.situation = situation
        task = upstream.loop.scheduleRepeatedTask(initialDelay: .zero, delay: interval) { [weak self] _ in self?.keep() }
    }

    deinit { task?.cancel() }

    /// Whether the node could pull from the primary now.
    var isReady: Bool { ready?.handler.isReady ?? false }

    /// Returns the connection if it leads to `candidate` and the server still answers. It then belongs to the caller.
    func take(for candidate: Int) -> Ready? {
        guard let ready, ready.candidate == candidate, ready.handler.isReady else { return nil }
        self.ready = nil
        return ready
    }

    /// Closes the connection, and forgets earlier failures.
    func end() {
        if let ready { ready.handler.leave(ready.context) }
        // An attempt at a silent machine must not delay the connection to the next primary.
        (ready, attempt) = (nil, nil)
        failures = 0
        notBefore = .uptimeNanoseconds(0)
    }

    /// Connects if there is no connection to the server in use.
    private func keep() {
        defer { upstream.shared.withLock { $0.hasStandby = isReady } }
        take(situation())
        let settings = upstream.settings
        guard isWanted, settings.isStarted, !settings.urls.isEmpty else { return end() }
        if leader == .findsServerFull, checksWhileFull > Self.maxChecksWhileFull { return end() }
        let candidate = upstream.connection?.candidate ?? settings.candidate ?? 0
        if let ready {
            if ready.candidate == candidate { return ready.handler.ping(ready.context) }
            end()
        }
        guard mayConnect, attempt == nil, .now() >= notBefore, let target = try? upstream.makeTarget(candidate) else { return }
        connect(to: candidate, at: target)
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
        let handler = upstream.makeHandler(target, upstream.ours(upstream.committed.snapshot.state), for: .standby) { _ in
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
                    self?.failed(id)
                    return
                }
                end()
                ready = Ready(handler: handler, context: context, candidate: candidate)
                handler.onEnd = { [weak self] _ in if self?.ready?.handler === handler { self?.ready = nil } }
            }
        }
        handler.onEnd = { [weak self] _ in self?.failed(id) }
        upstream.open(handler, to: target) { [weak self] in if case .failure = $0 { self?.failed(id, hasTriedToLogIn: false) } }
    }

    /// - Parameter hasTriedToLogIn: false if the server could not be reached. Then the node must be ready soon after it is back.
    private func failed(_ id: ObjectIdentifier, hasTriedToLogIn: Bool = true) {
        guard attempt.map(ObjectIdentifier.init) == id else { return }
        attempt = nil
        if hasTriedToLogIn { failures += 1 }
        notBefore = .now() + CandidateChoice.delay(after: max(failures, 1), from: Self.firstPause, upTo: Self.maxPause)
    }
}

extension Standby.Situation.Leader {
    /// - Parameters:
    ///   - state: the upstream's state, as the leader reports it.
    ///   - alerts: the codes of the leader's alerts.
    package init(_ state: UpstreamState, alerts: [String]) {
        let failures = alerts.filter { $0.hasPrefix(UpstreamFailure.alertPrefix) }
        self =
            switch state {
            case .running: .pulls
            case _ where failures.contains(AlertCode.upstreamTooManyConnections.rawValue): .findsServerFull
            case .connecting where failures.isEmpty: .connects
            default: .fails
            }
    }
}
