import LogFormat
import NodeArchive
import NodeConsensus

/// The part of a ``ClusterReport`` about the archive: whether the node can read the store, and the leader's progress in writing to it.
/// ``ArchiveOverview`` derives the status from it. New fields must be optional, because members may run different releases.
struct ReportedArchive: Codable, Hashable, Sendable {
    /// The state of the leader's uploads.
    struct Writer: Codable, Hashable, Sendable {
        /// Whether the leader has verified that the objects in the store are from this cluster's log.
        var hasCompared: Bool
        /// Why the leader's last step failed; nil if it succeeded.
        var failure: String?
        /// Nil if it is not known, or too long for a report.
        var archivedGTIDSet: String?
        /// How long the oldest transaction that is not known to be archived has waited.
        var lagSeconds: Double
        var pendingBytes: UInt64
        /// The time of the oldest archived transaction, in seconds since 1970.
        var oldestTime: UInt64?
        /// How fast the log has grown since the first segment that is not archived began; nil if that is not known.
        var bytesPerSecond: Double?
        /// The conflicting object that made the leader pause the archive.
        var conflict: String?
        /// The transactions that the log never had, and those of accepted gaps. Nil if the report is too long.
        var lostGTIDSet: String?
        /// The seconds since the leader last checked all archived segments; nil if it has not yet.
        var checkAgeSeconds: UInt64?
        /// Whether the store has refused to delete purged segments.
        var isDeletionDenied: Bool?
    }

    /// The timeline in the node's settings. If the receiver's settings have another timeline, this report is about another archive.
    var timeline: String
    /// Nil until the node has tried to read the store.
    var reachesStore: Bool?
    /// Why the node cannot reach the store.
    var failure: String?
    /// Which object the node could not use, and why.
    var damage: String?
    /// The first index of the damaged object's segment, so that the leader can check the object, too.
    var damagedIndex: UInt64?
    /// The public keys of the node's encryption keys, as `age1…`.
    var publicKeys: [String]?
    var accessKeyID: String?
    /// Only from the leader.
    var writer: Writer?
}

extension ReportedArchive {
    /// `now` is in seconds since 1970.
    init(_ report: ArchiveReport, _ settings: ArchiveSettings, unarchived: [LogPart], at now: UInt64) {
        self.init(
            timeline: settings.timeline.id, reachesStore: report.reachesStore, failure: report.accessFailure?.message,
            damage: report.damage, damagedIndex: report.damagedIndex, publicKeys: report.publicKeys, accessKeyID: report.accessKeyID)
        guard let writing = report.writing else { return }
        let pending = unarchived.drop { $0.beganAt == 0 }
        let seconds = pending.first.map { now - min(now, $0.beganAt) } ?? 0
        writer = Writer(
            hasCompared: writing.isCompared, failure: writing.failure?.message, archivedGTIDSet: writing.archivedGTIDs.map { "\($0)" },
            lagSeconds: writing.lagSeconds, pendingBytes: writing.pendingBytes, oldestTime: writing.oldestTime,
            bytesPerSecond: seconds == 0 ? nil : pending.reduce(0) { $0 + Double($1.byteCount) } / Double(seconds),
            conflict: writing.conflict, lostGTIDSet: "\(writing.lostGTIDs)", checkAgeSeconds: writing.checkAgeSeconds,
            isDeletionDenied: writing.isDeletionDenied)
    }
}
