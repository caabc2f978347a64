import Common
import LogFormat

/// How far automatic retention may go, so that it does not pass the proved backup without an alert beforehand.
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
        guard let needed = parts.firstNeeded(by: drill), needed < wanted else {
            record.heldSince = nil
            return
        }
        record.heldSince = drill.heldSince ?? now
        if !isDiskFull, now < drill.heldUntil ?? .max { count = needed }
    }
}

extension [LogPart] {
    /// The place of the first segment that the proved backup needs. Nil if there is no such backup, or if it needs earlier segments, too.
    package func firstNeeded(by drill: DrillRecord) -> Int? {
        guard let backup = drill.passed?.backupGTIDs else { return nil }
        return prefix { $0.executedBefore.isSubset(of: backup) }.indices.last
    }
}
