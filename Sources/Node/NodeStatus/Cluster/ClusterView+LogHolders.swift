import ClusterAPI
import HTTPTypes
import LogFormat
import NodeAdmin
import NodeConsensus
import Raft

/// What the leader must know before it purges segments: who still needs them on any node, and whether a member's disk is nearly full.
extension ClusterView {
    /// The known readers, consumers and members that need a part of the log.
    ///
    /// - Parameters:
    ///   - connected: members that this node is connected to.
    ///   - consumers: the consumers in the cluster's settings.
    /// - Throws: ``AdminError`` if a connected member has not reported recently what its readers need.
    package func logHolders(connected: Set<MemberID>, _ consumers: [ClusterSettings.Consumer]) throws(AdminError) -> [LogHolder] {
        let unreported = membership.members.first { !isReachable($0) && connected.contains(memberID($0)) }
        if let unreported {
            throw AdminError(
                .serviceUnavailable, code: .needsUnknown,
                message: "member '\(unreported.name)' has not reported in the last few seconds which binlogs its replicas still need",
                hint: "Try again in a moment.")
        }
        // If a disk is nearly full, keep nothing for connected readers and members that lag. They must not prevent the cluster from storing
        // new events.
        let maxBytes = freshReports.contains { $0.needs.isDiskLow } ? 0 : LogHolder.defaultMaxBytes
        var holders: [LogHolder] = []
        for report in freshReports {
            holders += report.needs.readers.map { LogHolder(kind: .reader, name: report.name, neededIndex: $0, maxBytes: maxBytes) }
            // The leader often knows a newer position of a member's log than the member's last report.
            let held = max(report.appliedIndex, own.matches[report.name] ?? 0)
            holders.append(LogHolder(kind: .member, name: report.name, neededIndex: min(held, .max - 1) + 1, maxBytes: maxBytes))
        }
        let places = consumerPlaces
        return holders
            + consumers.map {
                LogHolder(kind: .consumer, name: $0.name, neededIndex: places[$0.name] ?? $0.neededIndex, maxBytes: $0.holdBytes)
            }
    }

    /// The readers and consumers that need a part of the archive. See ``logHolders(connected:_:)``.
    package func archiveHolders(connected: Set<MemberID>, _ consumers: [ClusterSettings.Consumer]) throws(AdminError) -> [LogHolder] {
        let readers = freshReports.flatMap { report in
            (report.needs.archiveReaders ?? []).map {
                LogHolder(kind: .reader, name: report.name, neededIndex: $0, maxBytes: LogHolder.defaultMaxBytes)
            }
        }
        return try logHolders(connected: connected, consumers).filter { $0.kind != .member } + readers
    }

    /// For each named consumer that is connected to any member, the first segment that it needs, by its first index.
    package var consumerPlaces: [String: UInt64] {
        freshReports.reduce(into: [:]) { places, report in places.merge(report.needs.consumers) { min($0, $1) } }
    }

    /// How many bytes must be freed so that each member has twice its `--min-free`. A disk with less is *nearly full*, and `--when-full
    /// purge` then purges unarchived segments.
    package var lackingBytes: UInt64 {
        freshReports.map { report in
            let wanted = min(report.diskMinimumBytes, .max / 2) * 2
            return wanted - min(wanted, report.diskFreeBytes)
        }.max() ?? 0
    }

    /// The report of this node, and the recent reports of other members.
    var freshReports: [ClusterReport] {
        [own] + membership.members.compactMap { member in received[memberID(member)].flatMap { $0.isFresh(now) ? $0.report : nil } }
    }
}
