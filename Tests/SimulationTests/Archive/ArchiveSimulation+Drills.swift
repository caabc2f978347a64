import Common
import LogFormat
import TestSupport

@testable import NodeConsensus

/// A job that proves backups, and the rule that retention does not pass such a backup without an alert beforehand.
extension ArchiveSimulation {
    /// The most seconds by which a clock is ahead in a run with drills.
    private static let maxSkew: UInt64 = 100

    /// Other runs have clocks that are years ahead, which end a hold early.
    var hasDrills: Bool { seed % 3 == 1 }

    func drill(_ leader: ArchiveCluster.Process, of cluster: ArchiveCluster) throws {
        // Nobody reacts to the alert.
        if leader.state.settings.drill.heldSince != nil, perThousand(30) { uptime += DrillRecord.maxHoldSeconds * 1000 }
        guard perThousand(30), cluster.processes.contains(where: { $0 === leader }) else {
            return
        }
        let drill = DrillRecord.Passed(
            time: time, backup: "b", backupGTIDs: leader.state.executed, backupTime: nil, seconds: 1, isCompared: true)
        count("drills", cluster.name)
        // Two jobs prove different tables, and one of them has a window.
        let selection = perThousand(500) ? "shop.*" : "crm.*"
        try leader.consensus.changeSettings(
            { settings in
                if selection == "shop.*" { settings.drill[selection].windowSeconds = 3600 }
                settings.drill.note(drill, of: selection)
            }, completion: { _ in })
        try cluster.settle()
    }

    /// Checks one committed entry. A purge that a person has asked for counts as forced.
    func checkHold(_ settings: ClusterSettings, after former: ClusterSettings, of cluster: ArchiveCluster) throws {
        if settings.drill.heldSince != nil, former.drill.heldSince == nil { count("holds for a backup", cluster.name) }
        guard former.isBackupInArchive, !settings.isBackupInArchive, settings.drill == former.drill, let archive = settings.archive,
            archive.timeline == former.archive?.timeline, archive.floor > cluster.record.askedFloor
        else { return }
        // A restore only notes what the lost cluster has purged since the restored entry.
        guard cluster.record.restoredIndex != cluster.record.chains.count + 1 else { return }
        guard let until = former.drill.heldUntil, until <= time + Self.maxSkew else {
            throw Violation("\(cluster.name) purges what the proved backup needs, and its alert has not lasted long enough")
        }
        count("ended holds", cluster.name)
    }
}
