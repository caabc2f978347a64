import LogFormat
import NIOCore
import NodeUpstream
import Synchronization

/// Slows the primary's writers while the best candidate for promotion lags too much, so that a failover or switchover stays short.
/// ``FlowRule`` computes the allowed commit rate. This type runs the rule on the leader, and passes the rate to ``Upstream``, which delays
/// its semi-sync ACKs accordingly. All state is in memory, so a new leader starts without a limit. Any thread may call it.
package final class FlowControl: Sendable {
    private struct State {
        var isLimited = false
        var switchover: (server: String, until: NIODeadline)?
        var rule: FlowRule = FlowRule()
    }

    /// `kingbus-ctl switchover` repeats its request within this time. If the command is interrupted, the limit for it expires.
    private static let switchoverTime = TimeAmount.seconds(1)

    private let upstream: Upstream
    private let monitor: ServerMonitor
    private let state = Mutex(State())

    init(upstream: Upstream, monitor: ServerMonitor) {
        self.upstream = upstream
        self.monitor = monitor
    }

    /// Nil if no ACK was delayed in the last seconds.
    var report: FailoverReport.Throttling? {
        let delay = upstream.status.ackDelay(at: .now())
        return state.withLock { $0.rule.period.report(delay: delay, at: .now()) }
    }

    /// Nil unless the best candidate exceeds the target lag.
    var missedTarget: MissedTarget? { state.withLock { $0.rule.excess.report } }

    /// Limits the writers for the next second to a rate at which the target of a switchover catches up.
    package func prepareSwitchover(to server: String) {
        let last = state.withLock { exchange(&$0.switchover, with: (server, .now() + Self.switchoverTime)) }
        let isNewRequest = last?.server != server || last?.until ?? .distantPast < .now()
        if isNewRequest { monitor.pollNow(server) }
    }

    /// Computes and applies the limit. The decision loop calls this after each poll.
    func update(_ decision: FailoverDecision) {
        let now = NIODeadline.now()
        // No ACK may be delayed while the primary shuts down. MySQL kills the binlog dump a few seconds into a shutdown, and confirms the
        // commits that still wait, even if the cluster has not received them.
        guard decision.view.settings.openPrimary.flatMap({ monitor.shutdownTime(of: $0.name) }) == nil else { return end() }
        let delay = upstream.status.ackDelay(at: now)
        let rule = state.withLock { state in
            let wanted = state.switchover.flatMap { now < $0.until ? $0.server : nil }
            state.rule.update(decision, switchingTo: wanted, delay: delay, at: now)
            return state.rule
        }
        apply(rule.limit, polling: rule.closelyPolled)
    }

    /// Sends the held ACKs, and delays no further ones.
    func end() {
        state.withLock { $0.rule = FlowRule() }
        apply(nil, polling: [])
    }

    private func apply(_ limit: ACKPacer.Limit?, polling servers: Set<String>) {
        monitor.pollClosely(servers)
        let wasLimited = state.withLock { exchange(&$0.isLimited, with: limit != nil) }
        if wasLimited || limit != nil { upstream.limitCommits(to: limit) }
    }
}
