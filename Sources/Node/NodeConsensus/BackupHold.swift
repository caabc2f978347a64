import Common
import LogFormat

/// How far automatic retention may go, so that it does not pass a proved backup without an alert beforehand.
///
/// If the limits demand a segment that the backup needs, the record gets the time, which raises the alert. The segment stays until a newer backup
/// is proved, ``DrillRecord/maxHoldSeconds`` have passed, or a disk is nearly full.
package struct BackupHold: Hashable, Sendable {
    /// How many of the first segments may be purged.
    package private(set) var count: Int
    /// What the cluster's record must become.
    package private(set) var record: DrillRecord

    /// - Parameters:
    ///   - parts: the beginning of the log or of the archive.
    ///   - wanted: how many of them exceed the limits.
    ///   - now: seconds since 1970.
    package init(_ drill: DrillRecord, of parts: [LogPart], purging wanted: Int, at now: UInt64, isDiskFull: Bool) {
        (count, record) = (wanted, drill)
        record.forgetBackups(notNeededAt: now)
        guard let needed = parts.firstNeeded(by: record)?.place, needed < wanted else {
            record.heldSince = nil
            return
        }
        if !isDiskFull, now < record.heldUntil ?? .max { count = needed }
        record.heldSince = record.heldSince ?? now
    }
}

extension [LogPart] {
    /// The first segment that a proved backup needs, and that backup's name. Backups that also need earlier segments do not count.
    package func firstNeeded(by drill: DrillRecord) -> (place: Int, backup: String)? {
        drill.backups.compactMap { backup in
            prefix { $0.executedBefore.isSubset(of: backup.gtids) }.indices.last.map { (place: $0, backup: backup.name) }
        }.min { $0.place < $1.place }
    }
}
