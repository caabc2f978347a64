import Common
import Glibc
import Synchronization

/// Kills a process group shortly before a disk is full. MySQL would wait there forever, and other programs may need the same disk.
final class SpaceMonitor {
    /// So many bytes stay free.
    static let reservedBytes: UInt64 = 32 << 20

    private final class Flags: Sendable {
        let isEnded = Atomic(false)
        let hasKilled = Atomic(false)
    }

    private let flags = Flags()
    private var thread: WorkerThread?

    /// - Parameter group: it must exist until ``end()``.
    init(of path: String, killing group: pid_t) {
        thread = WorkerThread { [flags] in
            while !flags.isEnded.load(ordering: .relaxed) {
                if ScratchFolder.freeBytes(at: path) < Self.reservedBytes {
                    flags.hasKilled.store(true, ordering: .sequentiallyConsistent)
                    kill(-group, SIGKILL)
                    return
                }
                usleep(20_000)
            }
        }
    }

    var hasKilled: Bool { flags.hasKilled.load(ordering: .sequentiallyConsistent) }

    func end() {
        flags.isEnded.store(true, ordering: .relaxed)
        thread.take()?.join()
    }
}
