/// What a node reports to the other members about the archive. New fields must be optional, as in ``ClusterReport``.
struct ArchiveReport: Codable, Hashable, Sendable {
    /// What the leader knows about its work.
    struct Writer: Codable, Hashable, Sendable {
        /// Whether it has seen that the objects in the store are from this cluster's log.
        var hasCompared: Bool
        /// Why its last step failed; nil if that succeeded.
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
    }

    /// The timeline that the node's settings name. After a change, the report is about another archive.
    var timeline: String
    /// Nil until the node has tried to read the store.
    var reachesStore: Bool?
    /// Why it does not reach the store.
    var failure: String?
    /// Which object the node could not use, and why.
    var damage: String?
    /// Only from the leader.
    var writer: Writer?
}
