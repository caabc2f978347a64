/// A value that a team has chosen for its site. Without one, the default of Kingbus or MySQL applies.
enum Tuning: Equatable, Sendable {
    case detectAfter(seconds: Int)
    /// A duration, or `never`.
    case targetLag(String)
    case manualFailover
    /// On all servers.
    case maxConnections(Int)
}

extension LifePlan {
    /// How long the primary may be unreachable before an automatic failover begins.
    var detectionTime: Duration {
        for case .detectAfter(let seconds) in tunings { return .seconds(seconds) }
        return .seconds(3)
    }

    var hasManualFailover: Bool { tunings.contains(.manualFailover) }

    var maxConnections: Int {
        for case .maxConnections(let count) in tunings { return count }
        return 151
    }

    /// The lines of the cluster configuration file for failover and flow control.
    var failoverLines: [String] {
        var failover = ["mode: \(hasManualFailover ? "manual" : "auto")", "max-per-hour: 60"]
        for case .detectAfter(let seconds) in tunings { failover.append("detect-after: \(seconds)s") }
        var lines = ["failover: {\(failover.joined(separator: ", "))}"]
        for case .targetLag(let lag) in tunings { lines.append("target-lag: \(lag)") }
        return lines
    }
}
