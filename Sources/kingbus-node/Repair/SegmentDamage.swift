/// A segment that is known to be damaged and has not been replaced yet.
struct SegmentDamage: Hashable, Sendable {
    /// The index of the segment entry that the segment begins with.
    var firstIndex: UInt64
    var path: String
    /// The damage; nil if an earlier run of the process found it and this run has not checked the file yet.
    var reason: String?
    /// Why it has not been replaced yet; nil before the first attempt has failed.
    var obstacle: String?
}
