import ClusterAPI
import LogFormat
import NodeResources

/// Whether the retention limits keep the members' disks from filling.
extension ClusterView {
    /// The room for the cluster log on the smallest disk of the reachable members. Nil while one of them runs a release that does not
    /// report it.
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
