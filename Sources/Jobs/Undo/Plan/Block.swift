import Common

/// Consecutive events of an input that are to be undone. The input is read backwards, one block at a time.
struct Block: Sendable {
    /// An event that is read apart from its block.
    typealias Event = (input: PlannedInput?, offset: UInt64, length: Int)

    /// The relay log in which a transaction continues; nil for the input of the work unit.
    var input: PlannedInput?
    var offset: UInt64
    var length: Int
    /// The TABLE_MAP events of a statement that began before the block and continues in it; empty if there is none.
    var tables: [Event] = []

    /// Whether the block begins inside a statement.
    var beginsInStatement: Bool { !tables.isEmpty }
}

/// Blocks in the order of the input.
struct BlockList: Sendable {
    /// Small enough to stay in the processor's cache.
    static let defaultBlockBytes = 256 << 10

    private let blockBytes: Int
    /// All blocks except the last.
    private var closed: [Block] = []
    /// The last block, which may grow. If there is none, its length is 0.
    private var open = Block(offset: 0, length: 0)
    /// Bytes of all blocks.
    private(set) var byteCount = 0
    /// Bytes of the largest event after decompression.
    private(set) var largestEvent = 0
    /// The bytes of the last events that were skipped, because they only hold headers of log entries: see ``StoredHeader``.
    private var passed: Range<UInt64> = 0..<0
    /// The TABLE_MAP events of the open statement.
    private var openTables: [Block.Event] = []
    /// The ``Block/input`` of the next events.
    var input: PlannedInput?

    /// - Parameter blockBytes: The limit for a block, unless it has a single larger event.
    init(blockBytes: Int = defaultBlockBytes) { self.blockBytes = blockBytes }

    var blocks: [Block] { open.length > 0 ? closed + [open] : [] }

    /// A state of the list that can be restored.
    struct Mark: Sendable {
        fileprivate var closedCount = 0
        fileprivate var open = Block(offset: 0, length: 0)
        fileprivate var byteCount = 0
    }

    /// The state now, between two transactions.
    var mark: Mark { Mark(closedCount: closed.count, open: open, byteCount: byteCount) }

    /// Removes everything that was added after a state.
    mutating func truncate(to mark: Mark) {
        closed.removeLast(closed.count - mark.closedCount)
        open = mark.open
        byteCount = mark.byteCount
        openTables.removeAll()
    }

    /// Notes the size of an event that was decompressed from the last event.
    mutating func noteExpanded(_ byteCount: Int) { largestEvent = max(largestEvent, byteCount) }

    /// Notes an event that only holds the header of a log entry. A block may continue after it.
    mutating func pass(_ header: EventHeader, at offset: UInt64) {
        passed = (passed.upperBound == offset ? passed.lowerBound : offset)..<offset + UInt64(header.eventLength)
    }

    /// Takes all events of the next wanted transaction at once, if they follow the last block and fit into it.
    ///
    /// - Returns: false if the events must be taken one by one.
    mutating func takeWhole(byteCount length: Int, largestEvent largest: Int, at offset: UInt64) -> Bool {
        guard open.offset + UInt64(open.length) == offset, open.input === input, open.length + length <= blockBytes else { return false }
        open.length += length
        byteCount += length
        largestEvent = max(largestEvent, largest)
        if !openTables.isEmpty { openTables.removeAll(keepingCapacity: true) }
        return true
    }

    /// Takes the next wanted event.
    mutating func take(_ header: EventHeader, at offset: UInt64, endsStatement: Bool) {
        let length = Int(header.eventLength)
        byteCount += length
        largestEvent = max(largestEvent, length)
        let end = open.offset + UInt64(open.length)
        let isNext = end == offset || end == passed.lowerBound && passed.upperBound == offset
        if isNext, open.input === input, offset + UInt64(length) - open.offset <= blockBytes {
            open.length = Int(offset - open.offset) + length
        } else {
            if open.length > 0 { closed.append(open) }
            open = Block(input: input, offset: offset, length: length, tables: openTables)
        }
        if endsStatement {
            if !openTables.isEmpty { openTables.removeAll(keepingCapacity: true) }
        } else if header.type == .tableMap {
            openTables.append((input, offset, length))
        }
    }
}
