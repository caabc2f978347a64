/// Measures how long the oldest entry that is not archived has been visible. Entries have no time of their own that a client could not set.
struct ArchiveLag {
    private static let maxSamples = 256

    /// The entries up to `index` became visible at `time` or later, oldest first.
    private var samples: [(index: UInt64, time: UInt64)] = []
    /// Until a leader has seen how far the pieces of the former one reach, no entry counts as older than this: the time when it began to lead.
    private var earliest: UInt64?

    mutating func follow() { earliest = nil }

    /// - Parameter knowsArchive: whether the leader has compared the store with its log.
    mutating func lead(knowsArchive: Bool, at now: UInt64) { earliest = knowsArchive ? 0 : earliest ?? now }

    /// - Parameter now: milliseconds of uptime.
    mutating func note(visibleIndex: UInt64, archivedIndex: UInt64, at now: UInt64) {
        samples.removeAll { $0.index <= archivedIndex }
        guard visibleIndex > samples.last?.index ?? archivedIndex else { return }
        if samples.count == Self.maxSamples {
            // Two samples become one with the earlier time, so the lag is never too small.
            samples = stride(from: 0, to: samples.count, by: 2).map { (samples[$0 + 1].index, samples[$0].time) }
        }
        samples.append((visibleIndex, now))
    }

    func milliseconds(after archivedIndex: UInt64, at now: UInt64) -> UInt64 {
        samples.first { $0.index > archivedIndex }.map { now - min(max($0.time, earliest ?? now), now) } ?? 0
    }
}
