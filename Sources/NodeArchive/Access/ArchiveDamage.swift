import Archive
import LogFormat
import Synchronization

/// The archived segments that this node could not use. Each is remembered until it was read without an error, or is purged. Any thread may use it.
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

    /// The oldest one among the recorded segments. A reader may also have missed a segment because it was purged.
    func first(in settings: ArchiveSettings) -> (index: UInt64, error: ArchiveError)? {
        let recorded = settings.floor..<settings.archivedBelow
        return errors.withLock { $0.filter { recorded.contains($0.key) }.min { $0.key < $1.key } }.map { ($0.key, $0.value) }
    }

    func forget(_ index: UInt64) { errors.withLock { $0[index] = nil } }
}
