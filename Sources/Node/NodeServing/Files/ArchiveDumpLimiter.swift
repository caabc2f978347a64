import NIOCore
import Synchronization

/// Limits the dumps that read the archive. Each has a thread, and some MB of objects in memory.
final class ArchiveDumpLimiter: Sendable {
    /// The right to read the archive. It is given back when it is released.
    final class Permit: Sendable {
        private let limiter: ArchiveDumpLimiter

        fileprivate init(_ limiter: ArchiveDumpLimiter) { self.limiter = limiter }

        deinit { limiter.taken.withLock { $0 -= 1 } }
    }

    static let maxDumps = 8
    /// How long a dump waits for a permit, or for data of the store. A replica gives up after 60 seconds without a packet.
    static let waitTimeout = TimeAmount.seconds(30)

    private let taken = Mutex(0)

    /// The number of dumps that read the archive now.
    var count: Int { taken.withLock { $0 } }

    /// - Returns: nil if all permits are taken.
    func take() -> Permit? {
        taken.withLock { taken in
            guard taken < Self.maxDumps else { return nil }
            taken += 1
            return Permit(self)
        }
    }
}
