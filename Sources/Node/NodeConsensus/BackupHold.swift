import Common
import LogFormat

/// Limits automatic retention, so that it does not purge the log after the last verified backup without an alert beforehand.
///
/// A point-in-time recovery needs a backup and all transactions since. If the retention limits demand a segment with such transactions,
/// ``DrillRecord/heldSince`` is set, which raises the alert. The segment stays until a restore drill verifies a newer
/// backup, ``DrillRecord/maxHoldSeconds`` have passed, or a disk is nearly full.
package struct BackupHold: Hashable, Sendable {
    /// How many of the first segments may be purged.
    package private(set) var count: Int
    /// The cluster's drill record, updated for this purge. The caller stores it.
    package private(set) var record: DrillRecord

    /// `parts` is the beginning of the log or of the archive, of which `wanted` exceed the limits. `now` is in seconds since 1970.
    package init(_ drill: DrillRecord, of parts: [LogPart], purging wanted: Int, at now: UInt64, isDiskFull: Bool) {
        count = wanted
        record = drill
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
    /// The first segment that a verified backup needs, and that backup's name. Backups that also need earlier segments do not count.
    package func firstNeeded(by drill: DrillRecord) -> (place: Int, backup: String)? {
        drill.backups.compactMap { backup in
            prefix { $0.executedBefore.isSubset(of: backup.gtids) }.indices.last.map { (place: $0, backup: backup.name) }
        }.min { $0.place < $1.place }
    }
}
