import ClusterAPI
import LogFormat
import NodeFailover

/// How long a failover would take, and the alert about flow control. With `--target-lag`, the leader delays its ACKs to slow the primary's
/// commits, so that a failover candidate can catch up within the target. The figures come from the leader's report.
extension ServerOverview {
    /// Flow control is meant for peaks. If it lasts this long, the replicas are too slow for the usual load.
    private static let longThrottlingSeconds: UInt64 = 60
    /// A sudden peak may exceed the target lag for this long without an alert.
    private static let overshootSeconds: UInt64 = 10

    /// The server that would take over if the primary crashed now, and the write downtime; nil if that cannot be estimated.
    var expectedFailover: (server: String, seconds: Double)? {
        guard settings.openPrimary != nil, let firstChoice else { return nil }
        let throttling = cluster.failover.throttling.flatMap { $0.server == firstChoice && $0.delayMilliseconds > 0 ? $0 : nil }
        return decision.expectedFailover(choosing: firstChoice, measured: throttling?.catchUpSeconds)
    }

    var failoverSeconds: Double? { expectedFailover.map { ($0.seconds * 10).rounded() / 10 } }

    /// The delay that flow control adds to a commit now.
    var commitDelaySeconds: Double { Double(cluster.failover.throttling?.delayMilliseconds ?? 0) / 1000 }

    /// Why a replica lags; nil if the leader has found no cause.
    package func lagCause(at name: String) -> LagCause? { cluster.failover.lagCauses?[name] }

    /// The alert if the candidate has exceeded the target lag for too long, or if commits have been delayed for too long.
    var flowControlAlert: AlertAnswer? {
        guard let target = settings.policy.targetLagSeconds else { return nil }
        let missed = cluster.failover.missedTarget.flatMap { $0.seconds >= Self.overshootSeconds ? $0 : nil }
        if let missed, let clause = missed.reason.whyNotThrottlingMore {
            // The hint of the lag's cause is about all writers, so it would blame those that only queue after heavy transactions.
            return flowAlert(
                "\(missed.server) has exceeded the target lag of \(target) s for \(missed.seconds) s, and \(clause)", about: missed.server,
                hint: "Look for a batch job or another heavy writer, and slow it down. If there is none, check the load and the disk of "
                    + "\(missed.server).")
        }
        // Flow control does all that it can, but the candidate stays above the target, or the throttling does not end.
        guard let throttling = cluster.failover.throttling,
            missed != nil || throttling.secondsAboveTarget >= Self.overshootSeconds || throttling.seconds >= Self.longThrottlingSeconds
        else { return nil }
        let name = throttling.server
        let isAbove = missed != nil || throttling.catchUpSeconds > Double(target)
        let delay = throttling.delayMilliseconds > 0 ? "currently by \(throttling.delayMilliseconds) ms" : "intermittently"
        let result = isAbove ? "but \(name) still needs more than the target of \(target) s to catch up" : "so that \(name) can keep up"
        return flowAlert(
            "flow control has delayed commits for \(throttling.seconds) s, \(delay), \(result)", about: name,
            hint: lagCause(at: name)?.hint ?? "Check the load and the disk of \(name).")
    }

    private func flowAlert(_ message: String, about name: String, hint: String) -> AlertAnswer {
        AlertAnswer(
            code: .flowControl, subject: AlertSubject.cluster,
            message: message + (lagCause(at: name).map { "; \(name) lags because \($0.text)" } ?? ""),
            hint: hint + " If you accept a longer failover, run kingbus-ctl failover settings --target-lag never.")
    }
}

extension MissedTarget.Reason {
    /// Why flow control does not delay commits any further, as a clause; nil if it does all that it can.
    fileprivate var whyNotThrottlingMore: String? {
        switch self {
        case .overload: nil
        case .usualTraffic: "flow control does not slow commits below their usual rate"
        case .noGain: "flow control does not delay commits, because the backlog comes from earlier transactions"
        case .pileUp: "flow control is paused, because connections or row lock waits rose on the primary while it delayed commits"
        }
    }
}
