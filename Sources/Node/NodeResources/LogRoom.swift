import LogFormat

/// The size to which the cluster log can grow on a disk before `--min-free` stops it.
package struct LogRoom: Hashable, Sendable {
    /// A log is purged in whole segments, so a limit must be several segments large.
    private static let minSegmentCount: UInt64 = 4

    package var byteCount: UInt64

    package init(byteCount: UInt64) { self.byteCount = byteCount }

    /// - Parameter storedBytes: the present size of the log.
    package init(_ space: DiskGuard.Space, storedBytes: UInt64 = 0) {
        let total = storedBytes + space.freeBytes
        byteCount = total - min(total, space.minimumBytes)
    }

    /// Three quarters, in whole MiB. The rest is for the newest segment, for readers that lag, and for other files on the disk.
    package var safeLimit: UInt64 { max((byteCount / 4 * 3) >> 20, Self.minSegmentCount * (ClusterSettings.minSegmentSize >> 20)) << 20 }

    /// The largest segments with which the log stays near ``safeLimit``.
    package var safeSegmentSize: UInt64 { ((safeLimit / Self.minSegmentCount) >> 20) << 20 }
}
