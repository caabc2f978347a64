import BinlogInput
import BinlogReader
import Common

/// The events of a transaction in one file.
struct TransactionPart {
    let input: PlannedInput
    let events: Range<UInt64>
}

/// The open transaction, after a relay log has ended inside of it.
struct SplitState {
    /// For the next file.
    var transaction: FileWalk.SplitTransaction
    /// Its parts in the files that were read. These files stay open until it ends.
    var parts: [TransactionPart] = []
    /// The offset at which it continues in the current file; nil before its first event there.
    var resumedAt: UInt64?
}

/// Transactions that a replica has divided between relay logs: see ``RelayLogState``.
extension Preflight {
    /// Where the events of the open transaction are.
    ///
    /// - Parameter end: an offset in `input`, which is the current file.
    func parts(upTo end: UInt64, of input: PlannedInput) -> [TransactionPart] {
        guard let split else { return [TransactionPart(input: input, events: planner.transaction.begin..<end)] }
        return split.parts + (split.resumedAt.map { [TransactionPart(input: input, events: $0..<end)] } ?? [])
    }

    /// Keeps the open transaction at the end of a relay log.
    mutating func suspend(_ transaction: FileWalk.SplitTransaction, at end: UInt64, of input: PlannedInput) {
        let parts = parts(upTo: end, of: input)
        if parts.last?.input === input { input.retain() }
        split = SplitState(transaction: transaction, parts: parts)
    }

    /// Continues the open transaction in the current file.
    mutating func resume(at offset: UInt64, of input: PlannedInput) {
        guard split != nil, split?.resumedAt == nil else { return }
        split?.resumedAt = offset
        planner.list.blocks.input = input
    }

    /// Ends the open transaction, which has begun in an earlier file.
    mutating func endSplit() {
        planner.list.endUnit()
        planner.tables.removeAll()
        for part in split?.parts ?? [] { part.input.release() }
        split = nil
    }

    /// Ends a transaction that has begun in an earlier file, and whose rest is not in the inputs.
    ///
    /// - Parameter next: the transaction that begins instead; nil if none does.
    mutating func abandonSplit(before next: TransactionHead?) {
        guard let split else { return }
        if let name = next?.name, name == split.transaction.head?.name {
            // After a new connection, MySQL asks for the whole transaction again.
            planner.forgetTransaction()
            planner.undone.blocked.removeAll()
        } else if !planner.transaction.isKept {
            planner.block(
                at: planner.transaction.begin, split.parts[0].input,
                "the file ends inside the transaction, which may not have been committed; add the relay logs in which it continues")
        }
        endSplit()
    }

    /// Takes an event of a transaction whose beginning is not in the inputs.
    mutating func takeRest(_ header: EventHeader, _ walk: inout FileWalk, _ input: PlannedInput) {
        guard !hasTakenRest, walk.reader.offset >= start else { return }
        hasTakenRest = true
        begin(TransactionHead(header), &walk, input)
        planner.block(
            at: walk.reader.offset, input,
            "the relay log starts inside a transaction; add the previous relay log, or select only later transactions with --gtid "
                + "or --start-position")
    }
}
