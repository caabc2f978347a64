import BinlogInput
import Common

/// `--thread`. MySQL names the thread of a transaction in its first statement, also in a compressed or an XA transaction. MariaDB names it
/// in the GTID event since 11.5, and before that only in statements. A replica of MySQL loses the thread of a BEGIN.
extension Planner {
    /// Keeps the transaction if the event is the first one with its thread, and `--thread` does not name that.
    mutating func takeThread(_ header: EventHeader, _ head: RawSpan, _ checksum: ChecksumAlgorithm) throws(CodecError) {
        guard !transaction.hasThread, !transaction.isKept || transaction.isMissed else { return }
        let thread: UInt64? =
            switch header.type {
            case .query: UInt64(try QueryEvent(decoding: head, checksum: checksum).threadID)
            case .mariaDBGTID: try MariaDBGTIDEvent(decoding: head, checksum: checksum).threadID
            default: nil
            }
        guard let thread else { return }
        transaction.hasThread = true
        if transaction.isReplicated, header.type == .query {
            transaction.hasLostThread = try QueryEvent(decoding: head, checksum: checksum).query.spells("BEGIN")
        }
        if transaction.hasLostThread || options.rows.wants(thread: thread) {
            if !transaction.isKept { list.keptBlocks.cut(to: transaction.keptList) }
        } else {
            (transaction.isKept, transaction.isMissed) = (true, false)
            list.blocks.cut(to: transaction.list)
        }
    }

    /// Refuses selected rows whose thread is not known.
    mutating func checkThread(at offset: UInt64, _ input: PlannedInput) {
        if exchange(&transaction.hasLostThread, with: false) { block(at: offset, input, RowFilter.replicatedThread) }
        guard !transaction.hasThread else { return }
        transaction.hasThread = true
        block(at: offset, input, RowFilter.unknownThread)
    }
}
