import Synchronization

/// Counts the writes that the log's thread has made durable, until the event loop takes them. Waking the loop costs more than its work, so this
/// happens only if the loop waits for them.
final class CompletedWrites: Sendable {
    private let completed = Atomic<Int>(0)
    private let isAwaited = Atomic<Bool>(true)

    /// The number of writes that were not taken yet.
    var count: Int { completed.load(ordering: .sequentiallyConsistent) }

    /// For the log's thread.
    ///
    /// - Returns: whether the loop must be woken.
    func add(_ count: Int) -> Bool {
        completed.add(count, ordering: .sequentiallyConsistent)
        return isAwaited.load(ordering: .sequentiallyConsistent)
    }

    func take() -> Int { completed.exchange(0, ordering: .sequentiallyConsistent) }

    /// For the loop, before it sleeps. Each thread first stores and then loads, so at least one of them sees what the other has done.
    ///
    /// - Returns: whether the loop must take writes now, because nobody will wake it for them.
    func setAwaited(_ awaited: Bool) -> Bool {
        isAwaited.store(awaited, ordering: .sequentiallyConsistent)
        return awaited && count > 0
    }
}
