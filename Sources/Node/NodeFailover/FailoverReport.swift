import NIOCore
import NodeUpstream

/// What one node knows about the registered MySQL servers. The members exchange it as JSON, so the property names are peer protocol.
/// The leader combines the reports to judge whether the primary has failed, and whether a failover could lose confirmed commits. The parts
/// that are marked "from a leader" let each follower show the leader's work in its status.
package struct FailoverReport: Codable, Hashable, Sendable {
    /// What the primary's last response to the node shows.
    package struct Primary: Codable, Hashable, Sendable {
        package var name: String
        /// The age of the response.
        package var ageSeconds: Double
        /// Why the primary may have confirmed commits without the cluster's ACK; nil if there is no reason.
        package var lossRisk: String?
        /// The GTID set that the primary had executed, and the node's log lacks. On a follower, this may only mean that the log lags.
        package var unstored: String
        /// Whether the response is recent, and shows that clients can commit there.
        package var isWritable: Bool
        /// The time of the response, in seconds since 1970 by the server's clock.
        package var answeredAt: UInt64?
        /// Nil unless the node has seen the primary shut down since that response.
        package var shutdown: Shutdown?

        private enum CodingKeys: String, CodingKey {
            case name, ageSeconds, unstored, isWritable, answeredAt, shutdown
            /// Members of release 0.8.0 read this key.
            case lossRisk = "doubt"
        }
    }

    /// A clean shutdown of the primary. MySQL confirms its waiting commits to the clients as soon as no dump is connected.
    package struct Shutdown: Codable, Hashable, Sendable {
        /// How long ago the node saw the shutdown.
        package var ageSeconds: Double
        /// Whether the node kept reading the binlog during the shutdown, and has processed all of it. On the leader, this means that the
        /// cluster has acknowledged every confirmed commit. A follower's value does not count.
        package var isAcknowledged: Bool

        package static let risk: String = "it was shut down while the cluster could not acknowledge its commits"
    }

    /// A period in which flow control delays the ACKs, to slow the primary's writers until a candidate for promotion catches up.
    package struct Throttling: Codable, Hashable, Sendable {
        /// The candidate that sets the rate.
        package var server: String
        /// The mean delay of the last ACKs, at most 100 ms. It is 0 in a pause of a few seconds, as while the server is stalled.
        package var delayMilliseconds: UInt64
        /// The server's catch-up time at the last delayed ACK.
        package var catchUpSeconds: Double
        /// For how long ACKs have been delayed, and for how long of that the server has exceeded the target lag.
        package var seconds: UInt64
        package var secondsAboveTarget: UInt64
    }

    /// The names of the servers that the node cannot reach.
    package var silent: [String]
    /// The names of the servers whose hosts have refused the node's connections for ``FailoverPolicy/crashMilliseconds``.
    package var refusing: [String]
    /// See ``ServerMonitor/silentHosts``. These servers are in ``silent``, too. Release 0.8.0 does not report it.
    package var silentHosts: [String: Double]?
    /// From a leader: what the primary change waits for; empty if nothing has to be done.
    package var waitsFor: String
    /// From a leader: why the last task failed, by the server's name.
    package var problems: [String: String]
    /// From a leader: the servers whose problem is a missing privilege.
    package var denied: [String]
    /// The time since the node's last contact with each server, in seconds.
    package var quietSeconds: [String: Double]
    /// Nil if the primary has never responded to the node.
    package var primary: Primary?
    /// From a leader: a hash of each server's rarely changing facts. A follower with the same hash polls with fewer queries.
    package var digests: [String: UInt32]?
    /// From a leader: nil unless it delays ACKs.
    package var throttling: Throttling?
    /// From a leader: nil unless the best candidate exceeds the target lag. Release 0.8.0 does not report it.
    package var missedTarget: MissedTarget?
    /// From a leader: why a replica lags, by the server's name.
    package var lagCauses: [String: LagCause]?

    package init(
        silent: [String] = [], waitsFor: String = "", problems: [String: String] = [:], quietSeconds: [String: Double] = [:],
        primary: Primary? = nil, denied: [String] = [], refusing: [String] = []
    ) {
        self.silent = silent
        self.refusing = refusing
        self.waitsFor = waitsFor
        self.problems = problems
        self.quietSeconds = quietSeconds
        self.primary = primary
        self.denied = denied
    }

    /// The report without what changes with each poll or commit. If this part changes, the node sends its report at once.
    var urgentPart: FailoverReport {
        var report = self
        report.quietSeconds = [:]
        report.silentHosts = nil
        report.throttling = nil
        report.missedTarget = nil
        report.primary?.ageSeconds = 0
        report.primary?.shutdown?.ageSeconds = 0
        report.primary?.unstored = ""
        report.primary?.answeredAt = nil
        return report
    }

    /// Whether the last task on a server has failed for a missing privilege.
    package func isDenied(at server: String) -> Bool { denied.contains(server) }
}

extension ThrottlingPeriod {
    /// This period as the leader reports it; nil if no ACK was delayed in the last seconds.
    func report(delay: TimeAmount, at now: NIODeadline) -> FailoverReport.Throttling? {
        guard let times, isActive(at: now) else { return nil }
        func seconds(since time: NIODeadline) -> UInt64 { UInt64(clamping: (times.last - time).nanoseconds / 1_000_000_000) }
        return FailoverReport.Throttling(
            server: server, delayMilliseconds: UInt64(clamping: (delay.nanoseconds + 999_999) / 1_000_000),
            catchUpSeconds: catchUpSeconds, seconds: seconds(since: times.first), secondsAboveTarget: aboveTargetSince.map(seconds) ?? 0)
    }
}

/// Judges whether a clean shutdown of the primary may have lost commits. During a shutdown, MySQL confirms the commits that wait for an ACK
/// as soon as no binlog dump is connected. They are safe only if the leader had received the whole binlog by then.
extension FailoverReport.Shutdown {
    /// MySQL kills a dump eight seconds after its client sessions, even if the dump has not sent everything. A dump that still delivered
    /// events this long into the shutdown may have lagged too much to finish.
    private static let drainTime = TimeAmount.seconds(5)

    /// What one node has seen of a shutdown of the primary; nil if nothing.
    /// - Parameter reportedAt: when the server reported that it is shutting down; nil if it has not. A dump that ended cleanly, together
    ///   with a closed port, also shows a shutdown.
    init?(reportedAt: NIODeadline?, dump: Upstream.Status, isPortClosed: Bool, hasSlowCommits: Bool, now: NIODeadline) {
        let hasEndedCleanly = dump.isDumpBroken && dump.isDrained
        guard let time = reportedAt ?? (hasEndedCleanly && isPortClosed ? dump.lastArrival : nil) else { return nil }
        // An idle dump alone proves nothing. A dump is also idle if the network has failed, which the closed port rules out, or while a
        // slow commit waits for the primary's disk.
        let isIdle = dump.isDrained && isPortClosed && !hasSlowCommits
        let hasKeptUp = dump.lastArrival < time + Self.drainTime
        self.init(ageSeconds: Double((now - time).nanoseconds) / 1e9, isAcknowledged: hasKeptUp && (hasEndedCleanly || isIdle))
    }
}
