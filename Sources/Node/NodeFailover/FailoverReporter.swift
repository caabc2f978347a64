import Common
import LogFormat
import MySQLClient
import NIOCore
import NodeConsensus
import NodeUpstream
import Synchronization

/// Builds the ``FailoverReport`` that this node sends to the other members, and decides when a report cannot wait for the regular interval.
/// The leader needs the followers' reports to judge whether the primary has failed. The followers need the leader's report to show what a
/// primary change waits for, and which tasks have failed. Any thread may call this type.
final class FailoverReporter: Sendable {
    private struct State {
        var status = FailoverStatus()
        /// The ``FailoverReport/urgentPart`` that the members have received, or are about to receive.
        var sent: FailoverReport?
        var send: @Sendable () -> Void = {}
    }

    let lagCauses = LagCauses()
    private let flowControl: FlowControl
    private let environment: FailoverEnvironment
    private let state = Mutex(State())

    init(environment: FailoverEnvironment, flowControl: FlowControl) {
        self.environment = environment
        self.flowControl = flowControl
    }

    var report: FailoverReport {
        let status = state.withLock { $0.status }
        let monitor = environment.monitor
        var report = FailoverReport(
            silent: monitor.unreachable.sorted(), waitsFor: status.waitsFor, problems: status.problems,
            quietSeconds: monitor.secondsSinceContact, primary: primaryReport, denied: status.denied, refusing: monitor.refusing.sorted())
        if case let hosts = monitor.silentHosts, !hosts.isEmpty { report.silentHosts = hosts }
        if environment.consensus.currentRole.isLeader {
            report.digests = monitor.digests
            report.throttling = flowControl.report
            report.lagCauses = lagCauses.current
            report.missedTarget = flowControl.missedTarget
        }
        return report
    }

    private var primaryReport: FailoverReport.Primary? {
        let monitor = environment.monitor
        // Read the response before the log. Otherwise a transaction that arrives in between would look errant.
        guard let name = environment.primaryName, let (response, isRecent) = monitor.lastResponse(of: name) else { return nil }
        let log = environment.consensus.committed.snapshot.state
        guard let server = log.settings.failover.openPrimary, server.name == name else { return nil }
        return FailoverReport.Primary(
            name: server.name, ageSeconds: Double((NIODeadline.now() - response.queriedAt).nanoseconds) / 1e9,
            lossRisk: server.reasonToLeaveAlone(response.facts) ?? response.facts.weaknesses.first,
            unstored: "\(response.facts.executed.subtracting(log.executed))",
            isWritable: isRecent && server.reasonNotToWrite(response) == nil, answeredAt: response.facts.time,
            shutdown: .init(
                reportedAt: monitor.shutdownTime(of: name), dump: environment.upstream.status, isPortClosed: monitor.isPortClosed(at: name),
                hasSlowCommits: !response.facts.slowCommits.isEmpty, now: .now()))
    }

    /// Changes what the leader reports about its work. If the report differs after the change, the other members get it at once.
    func updateStatus(_ change: (inout FailoverStatus) -> Void) {
        let hasChanged = state.withLock { state in
            let old = state.status
            change(&state.status)
            return state.status.waitsFor != old.waitsFor || state.status.problems != old.problems
        }
        if hasChanged { sendNow() }
    }

    /// Forgets the status without sending a report.
    func resetStatus() { state.withLock { $0.status = FailoverStatus() } }

    /// - Parameter send: makes the node send its report to the other members. It is called on any thread.
    func setSender(_ send: @escaping @Sendable () -> Void) { state.withLock { $0.send = send } }

    func sendNow() { state.withLock { $0.send }() }

    /// Call this after a server's response has changed.
    func sendIfUrgent() {
        let urgent = report.urgentPart
        // After a crash of the primary, the leader needs this node's last response from the primary before it decides.
        let mayHaveCrashed = environment.primaryName.map(environment.monitor.isPortClosed) == true
        if state.withLock({ exchange(&$0.sent, with: urgent) }) != urgent || mayHaveCrashed { sendNow() }
    }

    func markSent(_ report: FailoverReport?) { state.withLock { $0.sent = report?.urgentPart } }
}
