/// The writes that are not durable yet, and the messages that must not be sent before them.
///
/// The caller gets a message only when it may be sent, so the caller cannot send it too early.
struct WritePipeline: Sendable {
    private struct InFlight: Sendable {
        let id: UInt64
        let truncateFrom: LogIndex?
        let installsSnapshot: Bool
        let lastIndex: LogIndex?
        let byteCount: Int
        let issuedTick: Int
        var messages: [Message]
    }

    /// The log is durable up to here, and no write in flight removes any of these entries.
    private(set) var durableIndex: LogIndex
    /// The index of the last entry in a write that the caller has got.
    private var handedIndex: LogIndex
    private var handedHardState: HardState
    /// The first of the entries that are on disk, or in a write in flight, but no longer belong to the log. The next write removes them.
    private var truncation: LogIndex?
    /// Whether the next write replaces the log on disk with a new one.
    private var installsSnapshot = false
    private var inFlight: [InFlight] = []
    /// Messages that wait until the next write is durable.
    private var held: [Message] = []
    private var lastID: UInt64 = 0
    /// Ticks since the start.
    private var ticks = 0
    /// The tick at which the oldest write in flight became the oldest.
    private var oldestSince = 0

    init(durableIndex: LogIndex, hardState: HardState) {
        self.durableIndex = durableIndex
        handedIndex = durableIndex
        handedHardState = hardState
    }

    /// Keeps `message` until everything decided so far is durable.
    mutating func hold(_ message: Message) {
        // If one write releases two acknowledgements for the same leader, the one with the higher index is enough.
        if case .appendAccepted(let index) = message.body, let last = held.last, case .appendAccepted(let earlier) = last.body,
            last.to == message.to, last.term == message.term
        {
            guard index > earlier else { return }
            held.removeLast()
        }
        held.append(message)
    }

    /// The log was truncated from `index` on.
    mutating func truncate(from index: LogIndex) {
        durableIndex = min(durableIndex, index - 1)
        guard index <= handedIndex else { return }
        truncation = min(truncation ?? index, index)
        handedIndex = index - 1
    }

    /// The log was replaced by one that begins after `index`. None of its entries is durable yet.
    mutating func installSnapshot(after index: LogIndex) {
        durableIndex = 0
        handedIndex = index
        installsSnapshot = true
    }

    /// The next write; nil if the disk already has everything.
    mutating func issue(hardState: HardState, log: TermRuns, sizes: EntrySizes, noOpIndex: LogIndex?) -> Write? {
        let firstIndex = handedIndex + 1
        guard hardState != handedHardState || firstIndex <= log.lastIndex || truncation != nil else { return nil }
        var entries: [Entry] = []
        if firstIndex <= log.lastIndex {
            entries.reserveCapacity(Int(log.lastIndex - handedIndex))
            for index in firstIndex...log.lastIndex {
                guard let term = log.term(at: index) else { preconditionFailure("an entry was purged before it was written") }
                entries.append(Entry(term: term, byteCount: sizes[index]))
            }
        }
        lastID += 1
        let write = Write(
            id: lastID, hardState: hardState == handedHardState ? nil : hardState, truncateFrom: truncation,
            installsSnapshot: installsSnapshot,
            firstIndex: firstIndex, entries: entries, noOpIndex: noOpIndex.flatMap { $0 >= firstIndex && $0 <= log.lastIndex ? $0 : nil })
        if inFlight.isEmpty { oldestSince = ticks }
        inFlight.append(
            InFlight(
                id: lastID, truncateFrom: truncation, installsSnapshot: installsSnapshot, lastIndex: write.lastIndex,
                byteCount: entries.reduce(0) { $0 + $1.byteCount }, issuedTick: ticks, messages: held))
        held.removeAll()
        handedIndex = log.lastIndex
        handedHardState = hardState
        truncation = nil
        installsSnapshot = false
        return write
    }

    /// Makes the held messages wait for the last write in flight. If there is none, everything that they wait for is durable, and they are returned.
    mutating func releaseUnattached() -> [Message] {
        guard !held.isEmpty else { return [] }
        defer { held.removeAll() }
        guard !inFlight.isEmpty else { return held }
        inFlight[inFlight.count - 1].messages += held
        return []
    }

    /// Every write up to `id` is durable; returns the messages that waited for them.
    mutating func complete(through id: UInt64) -> [Message] {
        precondition(id <= lastID, "the disk reports a write that was never handed out")
        var messages: [Message] = []
        while let write = inFlight.first, write.id <= id {
            inFlight.removeFirst()
            oldestSince = ticks
            messages = messages.isEmpty ? write.messages : messages + write.messages
            if let lastIndex = write.lastIndex { durableIndex = max(durableIndex, survivingIndex(upTo: lastIndex)) }
        }
        return messages
    }

    mutating func tick() { ticks += 1 }

    /// How many ticks the disk has worked on the oldest write in flight; 0 if there is none.
    var waitingTicks: Int { inFlight.isEmpty ? 0 : ticks - oldestSince }

    /// Ticks since the caller got the write with the entry at `index`; nil if the entry is durable, or in no write yet.
    func age(of index: LogIndex) -> Int? {
        guard index > durableIndex else { return nil }
        return inFlight.first { $0.lastIndex.map { $0 >= index } ?? false }.map { ticks - $0.issuedTick }
    }

    /// Whether the disk takes too long for the current write.
    ///
    /// - Parameters:
    ///   - ticks: how long a small write may take.
    ///   - bytesPerRound: the time limit grows by `ticks` for each so many bytes in flight, because a large write also takes long on a good disk. The
    ///     bytes of all writes count: the disk may carry out a small write together with a large one after it, and complete both at once.
    func isStalled(after ticks: Int, bytesPerRound: Int) -> Bool {
        guard !inFlight.isEmpty else { return false }
        return waitingTicks / ticks > inFlight.reduce(0) { $0 + $1.byteCount } / bytesPerRound
    }

    /// The last index, at most `index`, that no later write removes from the disk.
    ///
    /// It would not be enough to compare index and term with the log. An entry can be written, replaced, and added again while the write that
    /// replaced it is still in flight. The first write then completes for an entry that is in the log, but is about to be overwritten on disk.
    private func survivingIndex(upTo index: LogIndex) -> LogIndex {
        if installsSnapshot || inFlight.contains(where: \.installsSnapshot) { return 0 }
        var index = index
        for later in inFlight { if let first = later.truncateFrom { index = min(index, first - 1) } }
        if let truncation { index = min(index, truncation - 1) }
        return index
    }
}
