import Common
import Synchronization

/// Writes on their way to the append thread: any thread puts them in, and one takes them in groups.
final class AppendQueue: @unchecked Sendable {  // The monitor guards what changes.
    enum Wake {
        case writes([LogWrite])
        /// No write came in the given time.
        case idle
        /// The queue is closed and empty.
        case closed
    }

    /// A group for one sync ends when it has this many bytes: a quarter of what a leader has in flight. If one sync took all of that, the disk
    /// would have nothing to do for a round trip after each sync.
    static let groupBytes: UInt64 = 4 << 20

    /// After the work for idle times, only a commit without a write makes more. That is checked after this many milliseconds.
    private static let restMilliseconds: UInt64 = 1000

    private let monitor = Monitor()
    private var writes: [LogWrite] = []
    private var isClosed = false
    /// Whether there may be work for idle times.
    private var hasIdleWork = true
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

    /// Notes that there is work for idle times, although nothing was written.
    func noteIdleWork() {
        monitor.locked { hasIdleWork = true }
        monitor.changed()
    }

    func close() {
        monitor.locked { isClosed = true }
        monitor.changed()
    }

    /// Takes the oldest writes.
    ///
    /// - Parameters:
    ///   - limit: bytes of payload, more than 0. The write that reaches them is the last one.
    ///   - idleMilliseconds: how long to wait for the first one.
    func take(upTo limit: UInt64 = groupBytes, idleMilliseconds: UInt64) -> Wake {
        monitor.locked {
            if idleMilliseconds > 0, writes.isEmpty, !isClosed {
                let isResting = !hasIdleWork
                let deadline = MonotonicTime.inMilliseconds(isResting ? max(idleMilliseconds, Self.restMilliseconds) : idleMilliseconds)
                while writes.isEmpty, !isClosed, !(isResting && hasIdleWork), monitor.wait(until: deadline) {}
            }
            hasIdleWork = !writes.isEmpty
            guard !writes.isEmpty else { return isClosed ? .closed : .idle }
            var (count, total) = (0, UInt64(0))
            while count < writes.count, total < limit { (count, total) = (count + 1, total + writes[count].byteCount) }
            guard count < writes.count else { return .writes(exchange(&writes, with: [])) }
            var group = writes
            writes = Array(group[count...])
            group.removeLast(writes.count)
            return .writes(group)
        }
    }

    /// Subtracts the writes' bytes from ``byteCount``.
    func finished(_ writes: [LogWrite]) {
        bytes.subtract(writes.reduce(0) { $0 + $1.byteCount }, ordering: .relaxed)
    }
}
