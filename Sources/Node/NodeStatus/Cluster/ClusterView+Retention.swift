import ClusterAPI
import HTTPTypes
import LogFormat
import NodeAdmin
import NodeConsensus
import NodeResources
import Raft

/// The input for the leader's purge: who still needs segments on any node, and whether the members' disks are, or will be, too full.
extension ClusterView {
    /// The members outside the standby region. Neither the disks there nor the link may decide what the voters purge.
    private var nearMembers: [Member] {
        let standby = regions.standby(in: membership)
        return membership.members.filter { !standby.contains($0) }
    }

    private var nearReports: [ClusterReport] {
        let standby = regions.standby(in: membership).map(\.name)
        return freshReports.filter { !standby.contains($0.name) }
    }

    /// The known readers, consumers and members that need a part of the log. Throws if a member to which this node is `connected` has not
    /// reported recently what its readers need.
    package func logHolders(connected: Set<MemberID>, _ consumers: [ClusterSettings.Consumer]) throws(AdminError) -> [LogHolder] {
        if let unreported = nearMembers.first(where: { !isReachable($0) && connected.contains(memberID($0)) }) {
            throw AdminError(
                .serviceUnavailable, code: .needsUnknown,
                message: "member '\(unreported.name)' has not reported in the last few seconds which binlogs its replicas still need",
                hint: "Try again in a moment.")
        }
        // If a disk is low, keep nothing for readers and lagging members. They must not prevent the cluster from storing new events.
        let maxBytes = nearReports.contains { $0.needs.isDiskLow } ? 0 : LogHolder.defaultMaxBytes
        var holders: [LogHolder] = []
        for report in freshReports {
            holders += report.needs.readers.map { LogHolder(kind: .reader, name: report.name, neededIndex: $0, maxBytes: maxBytes) }
            // The leader often knows a newer position of a member's log than the member's last report.
            let lastIndex = max(report.appliedIndex, own.matches[report.name] ?? 0)
            holders.append(LogHolder(kind: .member, name: report.name, neededIndex: min(lastIndex, .max - 1) + 1, maxBytes: maxBytes))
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
        nearReports.map { report in
            let wanted = min(report.diskMinimumBytes, .max / 2) * 2
            return wanted - min(wanted, report.diskFreeBytes)
        }.max() ?? 0
    }

    /// The room for the cluster log on the smallest disk of the reachable members. Nil while the release of one does not report it.
    package var smallestRoom: LogRoom? {
        let rooms = freshReports.map(\.logRoomBytes)
        return rooms.contains(nil) ? nil : rooms.compactMap(\.self).min().map(LogRoom.init(byteCount:))
    }

    /// The alert if no operator has decided on a retention limit, and a full disk would block commits. A rolling upgrade waits for a
    /// healthy status after each node, so the alert begins only after the last node is upgraded.
    func retentionAlerts(_ settings: ClusterSettings) -> [AlertAnswer] {
        // With an archive, the nodes purge archived segments when a disk is nearly full.
        guard settings.retainBytes == nil, settings.retainAge == nil, settings.archive == nil,
            settings.failover.primary != nil || upstream.semiSync, let room = smallestRoom
        else { return [] }
        return [
            AlertAnswer(
                code: .diskTooSmall, subject: AlertSubject.cluster,
                message: "the cluster log has no retention limit, and the smallest disk has room for \(ByteAmount.text(room.byteCount)); "
                    + "when the disks are full, all commits block",
                hint: "\(room.advice) To keep the whole log on purpose, run kingbus-ctl retention set --retain-bytes none.")
        ]
    }
}

extension LogRoom {
    /// The command that sets a limit which fits, as a sentence.
    var advice: String { "Run kingbus-ctl retention set --retain-bytes \(safeLimit >> 20)MiB." }
}
