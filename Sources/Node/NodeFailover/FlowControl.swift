import LogFormat
import NIOCore
import NodeUpstream
import Synchronization

/// Carries out the ``FlowRule`` at the leader. All of its state is in memory. Any thread may call it.
package final class FlowControl: Sendable {
    private struct State {
        var isLimited = false
        var switchover: (server: String, until: NIODeadline)?
        var rule: FlowRule = FlowRule()
    }

    /// The client repeats its request within this time. If it has ended, the writers get their speed back.
    private static let switchoverTime = TimeAmount.seconds(1)

    private let upstream: Upstream
    private let watch: ServerMonitor
    private let state = Mutex(State())

    init(upstream: Upstream, watch: ServerMonitor) { (self.upstream, self.watch) = (upstream, watch) }

    /// Nil if no ACK was delayed in the last seconds.
    var report: FailoverReport.Throttling? {
        let delay = upstream.status.ackDelay(at: .now())
        return state.withLock { $0.rule.period.report(delay: delay, at: .now()) }
    }

    /// Nil unless the best candidate exceeds the target lag.
    var missedTarget: MissedTarget? { state.withLock { $0.rule.excess.report } }

    /// Lets this server set the writers' rate for the next second, so that it catches up.
    package func prepareSwitchover(to server: String) {
        let last = state.withLock { exchange(&$0.switchover, with: (server, .now() + Self.switchoverTime)) }
        if last?.server != server || last?.until ?? .distantPast < .now() { watch.ask(server) }
    }

    /// Call this after each poll.
    func update(_ decision: FailoverDecision) {
        let now = NIODeadline.now()
        // MySQL ends its dump a few seconds into a shutdown, and confirms the commits that still wait.
        guard decision.view.settings.openPrimary.flatMap({ watch.shutdownTime(of: $0.name) }) == nil else { return end() }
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
        watch.pollClosely(servers)
        let wasLimited = state.withLock { exchange(&$0.isLimited, with: limit != nil) }
        if wasLimited || limit != nil { upstream.limitCommits(to: limit) }
    }
}
