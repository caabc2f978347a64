import Synchronization

/// Counts the writes that the log's thread has made durable, until the event loop reports them to `Raft`. Waking the loop
/// costs more than that work, so the thread wakes it only if `Raft` waits for these writes.
final class CompletedWrites: Sendable {
    private let completed = Atomic<Int>(0)
    private let isAwaited = Atomic<Bool>(true)

    /// The number of writes that were not drained yet.
    var count: Int { completed.load(ordering: .sequentiallyConsistent) }

    /// For the log's thread. Returns whether the loop must be woken.
    func add(_ count: Int) -> Bool {
        completed.add(count, ordering: .sequentiallyConsistent)
        return isAwaited.load(ordering: .sequentiallyConsistent)
    }

    /// Returns ``count``, and resets it to 0.
    func drain() -> Int { completed.exchange(0, ordering: .sequentiallyConsistent) }

    /// For the loop, before it sleeps. Returns whether the loop must drain the writes now, because nobody will wake it for them.
    /// Each thread first stores and then loads, so at least one of them sees what the other has done.
    func setAwaited(_ awaited: Bool) -> Bool {
        isAwaited.store(awaited, ordering: .sequentiallyConsistent)
        return awaited && count > 0
    }
}
