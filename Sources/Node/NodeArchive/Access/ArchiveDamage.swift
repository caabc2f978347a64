import Archive
import LogFormat
import Synchronization

/// The archived segments that this node could not use. Each is remembered until it was read without an error, is purged, or is
/// in a hole that the leader has noted. Any thread may use it.
package final class ArchiveDamage: Sendable {
    private static let maxSegments = 64

    /// By the segments' first indexes.
    private let errors = Mutex<[UInt64: ArchiveError]>([:])

    /// Remembers an error, if it says that a closed segment is missing or cannot be used. Other errors are ignored.
    package func note(_ error: ArchiveError) {
        let path = error.object.split(separator: "/").suffix(2)
        guard error.isDamage, path.first == "segments", let index = path.last.flatMap({ UInt64($0.prefix(while: \.isNumber)) }) else {
            return
        }
        errors.withLock { errors in
            errors[index] = error
            // Retention removes the oldest segments, so the newest ones stay damaged longest.
            if errors.count > Self.maxSegments, let oldest = errors.keys.min() { errors[oldest] = nil }
        }
    }

    /// Oldest first. A reader may also have missed a segment because it was purged.
    func suspects(in settings: ArchiveSettings) -> [(index: UInt64, error: ArchiveError)] {
        errors.withLock { errors in
            errors = errors.filter { !settings.findings.covers($0.key..<$0.key + 1) }
            return errors.filter { settings.isUnnoted($0.key) }.sorted { $0.key < $1.key }.map { ($0.key, $0.value) }
        }
    }

    func forget(_ index: UInt64) { errors.withLock { $0[index] = nil } }
}

extension ArchiveSettings {
    /// Whether the segment is recorded, and in no hole.
    func isUnnoted(_ index: UInt64) -> Bool { (floor..<archivedBelow).contains(index) && !findings.covers(index..<index + 1) }
}
