import NIOCore

/// What a node knows about the registered MySQL servers.
package struct FailoverReport: Codable, Hashable, Sendable {
    /// What the primary's last answer to the node shows.
    package struct Primary: Codable, Hashable, Sendable {
        package var name: String
        /// How old the answer is.
        package var ageSeconds: Double
        /// Why its commits may not have waited for the cluster; nil if there is no reason.
        package var lossRisk: String?
        /// The GTID set that it had executed and the node's log lacks. The log of a follower may only be behind.
        package var unstored: String
        /// Whether the answer is recent, and shows that clients can commit there.
        package var isWritable: Bool
        /// The time of the answer, in seconds since 1970 by the server's clock.
        package var answeredAt: UInt64?
        /// Nil unless it has reported a shutdown to the node since that answer.
        package var shutdown: Shutdown?

        private enum CodingKeys: String, CodingKey {
            case name, ageSeconds, unstored, isWritable, answeredAt, shutdown
            /// Members of release 0.8.0 read this key.
            case lossRisk = "doubt"
        }
    }

    /// A clean shutdown of the primary. MySQL confirms its waiting commits to the clients as soon as no dump is connected.
    package struct Shutdown: Codable, Hashable, Sendable {
        /// How long ago the node has seen it.
        package var ageSeconds: Double
        /// Whether the node has read the primary's binlog through it, and has taken all that it got. It counts only if the node leads.
        package var isAcknowledged: Bool

        package static let risk: String = "it was shut down while the cluster could not acknowledge its commits"
    }

    /// Flow control delays the ACKs.
    package struct Throttling: Codable, Hashable, Sendable {
        /// The candidate that sets the rate.
        package var server: String
        /// The mean of the last ACKs, up to 100. It is 0 in a gap of a few seconds, as while the server is stalled.
        package var delayMilliseconds: UInt64
        /// The server's catch-up time at the last delayed ACK.
        package var catchUpSeconds: Double
        /// For how long ACKs have been delayed, and for how long of that the server has exceeded the target lag.
        package var seconds: UInt64
        package var secondsAboveTarget: UInt64
    }

    /// The names of the servers that give it no sign of life.
    package var silent: [String]
    /// The names of the servers whose machines have refused its connections for ``FailoverPolicy/crashMilliseconds``.
    package var refusing: [String]?
    /// From a leader: what the change of the primary waits for; empty if nothing has to be done.
    package var waitsFor: String
    /// From a leader: what could not be done, by the server's name.
    package var problems: [String: String]
    /// From a leader: the servers whose problem is a missing privilege.
    package var denied: [String]
    /// How long ago each server gave the node its last sign of life, in seconds.
    package var quietSeconds: [String: Double]?
    /// Nil if the primary has never answered the node.
    package var primary: Primary?
    /// From a leader: see ``LeaderDigest``.
    package var digests: [String: UInt32]?
    /// From a leader: nil unless it delays ACKs.
    package var throttling: Throttling?
    /// From a leader: nil unless the best candidate exceeds the target lag. Release 0.8.0 does not report it.
    package var missedTarget: MissedTarget?
    /// From a leader: by the server's name.
    package var lagCauses: [String: LagCause]?

    package init(
        silent: [String] = [], waitsFor: String = "", problems: [String: String] = [:], quietSeconds: [String: Double]? = nil,
        primary: Primary? = nil, denied: [String] = [], refusing: [String]? = nil
    ) {
        self.silent = silent
        self.refusing = refusing
        self.waitsFor = waitsFor
        self.problems = problems
        self.quietSeconds = quietSeconds
        self.primary = primary
        self.denied = denied
    }

    /// The report without what changes with each answer or commit. If this part changes, the members must not wait for the next regular report.
    var news: FailoverReport {
        var report = self
        report.quietSeconds = nil
        (report.throttling, report.missedTarget) = (nil, nil)
        report.primary?.ageSeconds = 0
        report.primary?.shutdown?.ageSeconds = 0
        report.primary?.unstored = ""
        report.primary?.answeredAt = nil
        return report
    }

    /// Whether the last task at a server has failed for a missing privilege.
    package func isDenied(at server: String) -> Bool { denied.contains(server) }
}

extension ThrottlingPeriod {
    /// Nil if no ACK was delayed in the last seconds.
    func report(delay: TimeAmount, at now: NIODeadline) -> FailoverReport.Throttling? {
        guard let times, isActive(at: now) else { return nil }
        func seconds(since time: NIODeadline) -> UInt64 { UInt64(clamping: (times.last - time).nanoseconds / 1_000_000_000) }
        return FailoverReport.Throttling(
            server: server, delayMilliseconds: UInt64(clamping: (delay.nanoseconds + 999_999) / 1_000_000),
            catchUpSeconds: catchUpSeconds, seconds: seconds(since: times.first), secondsAboveTarget: aboveTargetSince.map(seconds) ?? 0)
    }
}
