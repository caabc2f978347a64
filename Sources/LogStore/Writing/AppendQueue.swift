import Common
import Synchronization

/// Writes on their way to the append thread: any thread puts them in, and one takes all that there are.
final class AppendQueue: @unchecked Sendable {  // The monitor guards what changes.
    enum Wake {
        case writes([LogWrite])
        /// No write came in the given time.
        case idle
        /// The queue is closed and empty.
        case closed
    }

    private let monitor = Monitor()
    private var writes: [LogWrite] = []
    private var isClosed = false
    private let bytes = Atomic<UInt64>(0)

    /// Bytes of payload that were put in and are not yet durable.
    var byteCount: UInt64 { bytes.load(ordering: .relaxed) }

    /// Whether there is no write to take.
    var isEmpty: Bool { monitor.locked { writes.isEmpty } }

    func put(_ write: LogWrite) {
        bytes.add(write.byteCount, ordering: .relaxed)
        monitor.locked {
            precondition(!isClosed, "the log is stopped")
            writes.append(write)
        }
        monitor.changed()
    }

    func close() {
        monitor.locked { isClosed = true }
        monitor.changed()
    }

    /// Takes all writes.
    ///
    /// - Parameter idleMilliseconds: how long to wait for the first one.
    func take(idleMilliseconds: UInt64) -> Wake {
        monitor.locked {
            if idleMilliseconds > 0, writes.isEmpty, !isClosed {
                let deadline = MonotonicTime.inMilliseconds(idleMilliseconds)
                while writes.isEmpty, !isClosed, monitor.wait(until: deadline) {}
            }
            if !writes.isEmpty {
                defer { writes = [] }
                return .writes(writes)
            }
            return isClosed ? .closed : .idle
        }
    }

    /// Subtracts the writes' bytes from ``byteCount``.
    func finished(_ writes: [LogWrite]) {
        bytes.subtract(writes.reduce(0) { $0 + $1.byteCount }, ordering: .relaxed)
    }
}
