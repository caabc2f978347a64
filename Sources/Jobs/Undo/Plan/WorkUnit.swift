import Common

/// Whole transactions of an input that are wanted and have one format. The last one may continue in other relay logs. One thread undoes a
/// work unit.
final class WorkUnit: Sendable {
    /// A work unit that has at least this number of blocks ends with the current transaction.
    static let wantedBlockCount = 4
    /// Events of more bytes count as large. If their rows are small, their SQL is many times as long.
    private static let largeEventBytes = 256 << 10

    let input: PlannedInput
    let format: FileFormat
    let blocks: [Block]
    /// The size of all events.
    let byteCount: Int
    /// Whether only one thread at a time may have its events in memory.
    let hasLargeEvents: Bool

    init(of input: PlannedInput, format: FileFormat, _ list: BlockList) {
        self.input = input
        self.format = format
        blocks = list.blocks
        byteCount = list.byteCount
        hasLargeEvents = list.largestEvent > Self.largeEventBytes
    }
}

/// Collects what is to be undone in work units, and passes on each one as soon as it is complete.
struct WorkUnitList {
    private(set) var units: [WorkUnit] = []
    /// The wanted events of the open work unit.
    var blocks: BlockList
    /// See ``Plan/keptUnits``.
    private(set) var keptUnits: [WorkUnit] = []
    var keptBlocks: BlockList
    /// The input and the format of the open work unit; nil if there is none.
    private var source: (input: PlannedInput, format: FileFormat)?
    let blockBytes: Int
    private let hand: (WorkUnit) -> Void

    /// - Parameter hand: takes each work unit.
    init(blockBytes: Int, hand: @escaping (WorkUnit) -> Void) {
        self.blockBytes = blockBytes
        self.hand = hand
        keptBlocks = BlockList(blockBytes: blockBytes)
        blocks = BlockList(blockBytes: blockBytes)
    }

    /// Begins a transaction. It is in a new work unit if the open one is long enough, or has another input or format.
    mutating func beginTransaction(of input: PlannedInput, _ format: FileFormat) {
        if let source {
            let isSame = source.input === input && source.format === format
            if isSame, blocks.input == nil, blocks.byteCount < WorkUnit.wantedBlockCount * blockBytes { return }
            endUnit()
        }
        source = (input, format)
    }

    /// Ends the open work unit after a transaction.
    mutating func endUnit() {
        defer { source = nil }
        blocks.input = nil
        if let source, keptBlocks.byteCount > 0 {
            keptUnits.append(Self.unit(of: source, keptBlocks))
            keptBlocks = BlockList(blockBytes: blockBytes)
        }
        guard let source, blocks.byteCount > 0 else { return }
        let unit = Self.unit(of: source, blocks)
        units.append(unit)
        hand(unit)
        blocks = BlockList(blockBytes: blockBytes)
    }

    private static func unit(of source: (input: PlannedInput, format: FileFormat), _ blocks: BlockList) -> WorkUnit {
        let unit = WorkUnit(of: source.input, format: source.format, blocks)
        source.input.retain()
        for block in unit.blocks { block.input?.retain() }
        return unit
    }

    /// Takes the next event of a transaction that is kept.
    mutating func keep(_ header: EventHeader, at offset: UInt64, endsStatement: Bool) {
        keptBlocks.input = blocks.input
        keptBlocks.take(header, at: offset, endsStatement: endsStatement)
    }
}
