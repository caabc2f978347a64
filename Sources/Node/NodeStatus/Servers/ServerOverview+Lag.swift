import ClusterAPI
import LogFormat
import NodeFailover

/// How long a failover would take, and what flow control costs the writers.
extension ServerOverview {
    /// Flow control is meant for peaks. After this time the replicas are too slow for the usual load, in seconds.
    private static let longThrottlingSeconds: UInt64 = 60
    /// A sudden peak exceeds the target for less than this, in seconds.
    private static let overshootSeconds: UInt64 = 10

    /// See ``FailoverDecision/expectedFailover(choosing:measured:)``.
    var expectedFailover: (server: String, seconds: Double)? {
        guard settings.openPrimary != nil, let firstChoice else { return nil }
        let throttling = cluster.failover.throttling.flatMap { $0.server == firstChoice && $0.delayMilliseconds > 0 ? $0 : nil }
        return decision.expectedFailover(choosing: firstChoice, measured: throttling?.catchUpSeconds)
    }

    /// See ``ServersAnswer/failoverSeconds``.
    var failoverSeconds: Double? { expectedFailover.map { ($0.seconds * 10).rounded() / 10 } }

    /// See ``ServersAnswer/commitDelaySeconds``.
    var commitDelaySeconds: Double { Double(cluster.failover.throttling?.delayMilliseconds ?? 0) / 1000 }

    /// What the leader has seen at a replica that lags; nil if nothing.
    func lagCause(at name: String) -> LagCause? { cluster.failover.lagCauses?[name] }

    var flowControl: AlertAnswer? {
        guard let throttling = cluster.failover.throttling, let target = settings.policy.targetLagSeconds else { return nil }
        guard throttling.secondsAboveTarget >= Self.overshootSeconds || throttling.seconds >= Self.longThrottlingSeconds else { return nil }
        let (name, cause) = (throttling.server, lagCause(at: throttling.server))
        let isAbove = throttling.catchUpSeconds > Double(target)
        let delay = throttling.delayMilliseconds > 0 ? "currently by \(throttling.delayMilliseconds) ms" : "intermittently"
        let result = isAbove ? "but \(name) still needs more than the target of \(target) s to catch up" : "so that \(name) can keep up"
        return AlertAnswer(
            code: .flowControl, subject: AlertSubject.cluster,
            message: "flow control has delayed commits for \(throttling.seconds) s, \(delay), \(result)"
                + (cause.map { ": \($0.text)" } ?? ""),
            hint: (cause?.hint ?? "Check the load and the disk of \(name).")
                + " If you accept a longer failover, run kingbus-ctl failover settings --target-lag never.")
    }
}
