import LogFormat
import LogStore
import NIOCore

/// The entries that are appended and not applied yet, with the completions of the proposals among them.
struct UnappliedTail {
    typealias Completion = @Sendable (Consensus.Outcome) -> Void

    private var items: CircularBuffer<(entry: LogEntry, completion: Completion?)> = []
    /// Index of the first entry here, or of the next one if there is none.
    private(set) var firstIndex: UInt64

    init(firstIndex: UInt64) { self.firstIndex = firstIndex }

    var nextIndex: UInt64 { firstIndex + UInt64(items.count) }
    /// The entry at `index`; nil if it is not here.
    subscript(index: UInt64) -> LogEntry? {
        guard index >= firstIndex, index < nextIndex else { return nil }
        return items[offset: Int(index - firstIndex)].entry
    }

    var first: LogEntry? { items.first?.entry }

    mutating func append(_ entry: LogEntry, completion: Completion?) {
        precondition(entry.header.index == nextIndex, "an entry does not follow the tail")
        items.append((entry, completion))
    }

    /// Removes the first entry, which is applied, and returns its completion.
    mutating func removeFirst() -> Completion? {
        firstIndex += 1
        return items.removeFirst().completion
    }

    /// Returns all completions, and removes them so that none is called twice. The entries stay.
    mutating func removeCompletions() -> [Completion] {
        items.indices.compactMap { items[$0].completion.take() }
    }

    /// Removes the entries after `index`, and returns their completions.
    mutating func truncate(after index: UInt64) -> [Completion] {
        var removed: [Completion] = []
        while nextIndex > index + 1, let last = items.popLast() { if let completion = last.completion { removed.append(completion) } }
        if items.isEmpty { firstIndex = min(firstIndex, index + 1) }
        return removed
    }
}
