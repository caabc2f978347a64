import Common

/// What drills have shown about the backups of the primary. A drill restores a backup and rolls it forward. The record's size is bounded.
package struct DrillRecord: Hashable, Sendable {
    /// A drill that has passed.
    package struct Passed: Hashable, Sendable {
        /// When it was reported: seconds since 1970.
        package var time: UInt64
        package var backup: String
        /// The transactions that the backup has. All others must come from the log.
        package var backupGTIDs: GTIDSet
        /// When the backup was made: seconds since 1970. Nil if that is not known.
        package var backupTime: UInt64?
        /// How long the restore took.
        package var seconds: UInt64
        /// Whether the restored rows were compared with those of a running server.
        package var isCompared: Bool
        /// The tables that were left out on purpose, for people; empty if there are none.
        package var excluded: String = ""

        package init(time: UInt64, backup: String, backupGTIDs: GTIDSet, backupTime: UInt64?, seconds: UInt64, isCompared: Bool) {
            (self.time, self.backup, self.backupGTIDs) = (time, backup, backupGTIDs)
            (self.backupTime, self.seconds, self.isCompared) = (backupTime, seconds, isCompared)
        }
    }

    /// A drill that has failed.
    package struct Failed: Hashable, Sendable {
        /// When it was reported: seconds since 1970.
        package var time: UInt64
        package var backup: String
        package var reason: String

        package init(time: UInt64, backup: String, reason: String) { (self.time, self.backup, self.reason) = (time, backup, reason) }
    }

    /// The drills of one selection of tables. Many sites have a backup for each database, and one must not hide the failure of another.
    package struct Selection: Hashable, Sendable {
        /// A backup that was proved before the last one, and that the window still needs.
        struct Earlier: Hashable, Sendable {
            var backup: String
            /// Seconds since 1970.
            var time: UInt64
            /// Those transactions of the last proved backup that it lacks. Its own set can be long.
            var lacking: GTIDSet
        }

        /// A window keeps about so many earlier backups, however often drills run.
        private static let earlierCount: UInt64 = 16

        /// `*` for all tables, or their names. It is empty for reports that name no selection, as those of release 0.6.0.
        package let name: String
        /// The last drill that has passed.
        package var passed: Passed?
        /// The last drill, if it has failed.
        package var failed: Failed?
        /// The time from one drill to the next; nil if none is expected.
        package var everySeconds: UInt64?
        /// How far back the data must be recoverable; nil for only from the last proved backup on.
        package var windowSeconds: UInt64?
        /// How old the last proved backup may be; nil for the default.
        package var maxAgeSeconds: UInt64?
        /// The oldest first.
        var earlier: [Earlier] = []

        package init(name: String) { self.name = name }

        /// The proved backups for which the log is kept, the oldest first.
        package var backups: [ProvedBackup] {
            guard let passed else { return [] }
            return earlier.map { ProvedBackup(name: $0.backup, time: $0.time, gtids: passed.backupGTIDs.subtracting($0.lacking)) }
                + [ProvedBackup(name: passed.backup, time: passed.backupTime, gtids: passed.backupGTIDs)]
        }

        fileprivate mutating func note(_ drill: Passed) {
            var kept: [Earlier] = []
            for older in backups where older.gtids != drill.backupGTIDs && older.gtids.isSubset(of: drill.backupGTIDs) {
                guard let windowSeconds, let time = older.time ?? passed?.time,
                    kept.last.map({ time - min(time, $0.time) > windowSeconds / Self.earlierCount }) ?? true
                else { continue }
                kept.append(Earlier(backup: older.name, time: time, lacking: drill.backupGTIDs.subtracting(older.gtids)))
            }
            (passed, failed, earlier) = (drill, nil, kept)
        }

        /// A backup is needed until the next one is older than the window.
        fileprivate mutating func forgetBackups(notNeededAt now: UInt64) {
            let start = now - min(now, windowSeconds ?? 0)
            let nextTimes = earlier.dropFirst().map(\.time) + [passed.map { $0.backupTime ?? $0.time } ?? 0]
            earlier = zip(earlier, nextTimes).filter { $1 > start }.map(\.0)
        }
    }

    /// A backup that a drill has proved.
    package struct ProvedBackup: Hashable, Sendable {
        package let name: String
        /// When it was made: seconds since 1970. Nil if that is not known.
        package let time: UInt64?
        package let gtids: GTIDSet
    }

    package static let maxNameBytes: Int = 256
    package static let maxReasonBytes: Int = 1000
    package static let maxSelections: Int = 256
    /// The most bytes of the encoded record. Nearly all of them are GTID sets.
    package static let maxBytes: Int = 1 << 20
    /// How long retention exceeds its limits for a proved backup. An alert that begins on Friday is seen before this time ends.
    package static let maxHoldSeconds: UInt64 = 3 * 86_400

    /// In the order of their names.
    package private(set) var selections: [Selection] = []
    /// Since when retention would purge transactions that a proved backup lacks: seconds since 1970. Nil while it would not.
    package var heldSince: UInt64?

    package init() {}

    /// The selection with a name. One without any record is not stored.
    package subscript(name: String) -> Selection {
        get { selections.first { $0.name == name } ?? Selection(name: name) }
        set {
            precondition(newValue.name == name)
            selections.removeAll { $0.name == name }
            guard newValue != Selection(name: name) else { return }
            selections.insert(newValue, at: selections.count { $0.name < name })
        }
    }

    /// The proved backups of all selections for which the log is kept.
    package var backups: [ProvedBackup] { selections.flatMap(\.backups) }

    /// The one of them that needs the most of the log.
    package var oldestBackup: ProvedBackup? { backups.min { $0.gtids.count < $1.gtids.count } }

    /// When retention stops to keep the log for the proved backups: seconds since 1970. Nil if it keeps nothing for them.
    package var heldUntil: UInt64? { heldSince.map { min($0, .max - Self.maxHoldSeconds) + Self.maxHoldSeconds } }

    /// Notes a drill that has passed.
    package mutating func note(_ drill: Passed, of selection: String = "") {
        change { record in
            record[selection].note(drill)
            record[selection].forgetBackups(notNeededAt: drill.time)
        }
    }

    /// Forgets the earlier backups that no window needs any more.
    ///
    /// - Parameter now: seconds since 1970.
    package mutating func forgetBackups(notNeededAt now: UInt64) {
        change { record in for index in record.selections.indices { record.selections[index].forgetBackups(notNeededAt: now) } }
    }

    /// Forgets all drills of a selection.
    package mutating func forget(_ selection: String) { change { $0[selection] = Selection(name: selection) } }

    /// A hold goes on as long as the oldest backup is the same. Otherwise a daily drill would prolong it forever.
    private mutating func change(_ body: (inout DrillRecord) -> Void) {
        let oldest = oldestBackup?.gtids
        body(&self)
        if oldestBackup?.gtids != oldest { heldSince = nil }
    }
}

extension ClusterSettings {
    /// Whether the archive begins early enough for the last proved backups. Then its retention keeps the log for them, and not that of the
    /// nodes.
    package var isBackupInArchive: Bool {
        let proved = drill.selections.compactMap(\.passed)
        guard let archive, !proved.isEmpty else { return false }
        return proved.allSatisfy { archive.purged.isSubset(of: $0.backupGTIDs) }
    }
}
