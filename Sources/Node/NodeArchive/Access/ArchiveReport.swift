import Common
import LogFormat

/// What a node knows about the archive beyond the settings, for status, alerts and metrics.
package struct ArchiveReport: Hashable, Sendable {
    /// What only the leader knows.
    package struct Writing: Hashable, Sendable {
        /// False until the leader has found that all objects in the store are from its log, and while the archive is paused.
        package var isCompared: Bool = false
        /// The last entry that the archive has.
        package var archivedIndex: UInt64 = 0
        /// The transactions up to that entry, together with those before the archive's first segment, and without those of holes and those
        /// that the log has skipped. Nil if the transactions of a hole are not known.
        package var archivedGTIDs: GTIDSet?
        /// The transactions up to that entry that the log never had, and those of accepted holes.
        package var lostGTIDs: GTIDSet = GTIDSet()
        /// How long the oldest visible entry that is not archived has waited, as far as this node has seen.
        package var lagSeconds: Double = 0
        /// The size of the log after ``archivedIndex``.
        package var pendingBytes: UInt64 = 0
        /// The oldest failure of work that has not succeeded since.
        package var failure: ArchiveFailure?
        /// The earliest commit time in the first segment: seconds since 1970. Nil if it is not known.
        package var oldestTime: UInt64?
        /// The object because of which this leader has paused the archive.
        package var conflict: String?
        /// The seconds since it has checked all recorded segments; nil if it has not yet.
        package var checkAgeSeconds: UInt64?
        /// Whether the store has refused to delete purged segments.
        package var isDeletionDenied: Bool = false
    }

    /// Nil unless this node leads a cluster that has an archive.
    package var writing: Writing?
    /// Whether this node's last check of the store has succeeded; nil before the first one, and without an archive.
    package var reachesStore: Bool?
    /// Why it has not.
    package var accessFailure: ArchiveFailure?
    /// A recorded segment that is missing or cannot be read, as this node has found, and that is not noted in the log: a phrase that names the object.
    package var damage: String?
    /// That segment's first index.
    package var damagedIndex: UInt64?
    /// Of the cluster's keys, as `age1…`. The first one encrypts.
    package var publicKeys: [String] = []
    /// The id of the key with which the node last reached the store; nil for a folder.
    package var accessKeyID: String?
}

extension ArchiveReport.Writing {
    /// - Parameter end: the state after ``archivedIndex``, if the node has it.
    mutating func setGTIDs(at end: LogState?, _ settings: ArchiveSettings) {
        let (holes, lost) = (settings.holes, end?.lost ?? GTIDSet())
        let stored = end.map { $0.executed.subtracting($0.skipped) } ?? settings.purged
        lostGTIDs = holes.filter(\.isAccepted).compactMap(\.gtids).reduce(lost) { $0.union($1) }
        let archived = holes.compactMap(\.gtids).reduce(stored) { $0.subtracting($1) }
        // This also holds for an accepted hole: any transaction could be in it.
        archivedGTIDs = holes.allSatisfy { $0.gtids != nil } ? archived : nil
    }
}

/// Work that has failed, and has not succeeded since.
package struct ArchiveFailure: Hashable, Sendable {
    /// The last error.
    package var message: String
    /// When it first failed: seconds since 1970.
    package var since: UInt64
    /// How often it has failed.
    package var count: Int

    private static let firstPauseMilliseconds: UInt64 = 500
    private static let maxPauseMilliseconds: UInt64 = 20_000

    /// - Parameter last: the failure before this one, if there was no success in between.
    init(_ error: any Error, after last: ArchiveFailure?, at time: UInt64) {
        (message, since, count) = ("\(error)", last?.since ?? time, (last?.count ?? 0) + 1)
    }

    /// The pause before the next attempt. It doubles with each failure.
    var pauseMilliseconds: UInt64 { min(Self.firstPauseMilliseconds << min(count - 1, 16), Self.maxPauseMilliseconds) }
}
