import LogFormat
import MySQLClient
import NIOCore
import Synchronization

/// Lets each `kingbus-ctl proxy` pause its writers before a switchover makes the primary read-only. Applications survive a wait, and often
/// a lost connection, but many ignore error 1290 (read-only).
/// The proxies poll the nodes. The leader's response has the ``request`` to drain, and a proxy's next poll confirms the request's number.
/// Safety never depends on a drain: the leader continues after ``timeout``, and all state is in memory. Any thread may call this type.
package final class ProxyDrain: Sendable {
    /// The leader's request to the proxies to pause their writers.
    package struct Request: Hashable, Sendable {
        /// It is not 0, and differs for each switchover.
        package var number: UInt64
        /// Whether the proxies must close the connections with a paused request; see ``ProxyDrain/lockTime``.
        package var closesPaused: Bool = false
    }

    private struct State {
        /// The last poll of each proxy that can drain, by its name: the drain that it has completed, and the time.
        var proxies: [String: (drained: UInt64, at: NIODeadline)] = [:]
        var request: Request?
        var beganAt = NIODeadline.distantPast
    }

    /// The longest time for which a switchover waits for the proxies. A proxy needs at most 0.55 seconds.
    static let timeout = TimeAmount.seconds(1)
    /// If the primary is not read-only after this time, a running statement may be waiting for a row lock of a paused connection.
    static let lockTime = TimeAmount.milliseconds(500)
    /// A proxy polls each node every two seconds. After this time without a poll, a switchover no longer waits for it.
    private static let proxyExpiry = TimeAmount.seconds(4)
    private static let maxProxies = 1024

    private let state = Mutex(State())

    /// Nil unless this node leads, and a switchover has come this far.
    package var request: Request? { state.withLock { $0.request } }

    /// Records a proxy's poll of this node, and returns whether a switchover may be able to continue now.
    /// - Parameter drained: the number of the last drain that the proxy has completed; nil if it cannot drain, or stops.
    package func recordPoll(_ proxy: String, drained: UInt64?, at now: NIODeadline = .now()) -> Bool {
        state.withLock { state in
            if state.proxies.count >= Self.maxProxies { state.proxies = state.proxies.filter { now - $0.value.at < Self.proxyExpiry } }
            guard state.proxies.count < Self.maxProxies || state.proxies[proxy] != nil else { return false }
            state.proxies[proxy] = drained.map { ($0, now) }
            return state.request != nil
        }
    }

    /// Whether a switchover must wait for a proxy before it makes the primary read-only.
    func isAwaited(at now: NIODeadline) -> Bool {
        state.withLock { state in
            guard state.request == nil || now - state.beganAt < Self.timeout else { return false }
            return state.proxies.values.contains { now - $0.at < Self.proxyExpiry && $0.drained != state.request?.number }
        }
    }

    /// Starts, escalates or ends the drain after a decision of the leader. Returns whether ``request`` has changed.
    func update(after action: FailoverDecision.Action, in view: FailoverDecision.View, at now: NIODeadline) -> Bool {
        state.withLock { state in
            let before = state.request
            guard let step = view.settings.primary, step.step == .leaving, !Self.lacksTarget(step, view) else {
                state.request = nil
                return before != nil
            }
            if before == nil, action == SwitchoverRules.waitForProxies {
                state.request = Request(number: .random(in: 1...UInt64(UInt32.max)))
                state.beganAt = now
            } else if before != nil, now - state.beganAt >= Self.lockTime, view[step.server].facts?.isSuperReadOnly == false {
                state.request?.closesPaused = true
            }
            return state.request != before
        }
    }

    /// Whether the primary is still writable, and the switchover waits for a promotable server. Writers are not paused for that wait.
    private static func lacksTarget(_ step: PrimaryStep, _ view: FailoverDecision.View) -> Bool {
        guard view[step.server].facts?.isReadOnly == false, view[step.server].task == nil else { return false }
        return FailoverDecision(view).switchoverTarget(named: step.target.isEmpty ? nil : step.target) == nil
    }

    /// Ends the drain, because the leader has changed.
    func end() { state.withLock { $0.request = nil } }
}
