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
        transaction.thread = thread
        if transaction.isReplicated, header.type == .query, try QueryEvent(decoding: head, checksum: checksum).query.spells("BEGIN") {
            transaction.thread = nil
        }
        if transaction.thread == nil || options.rows.wants(thread: thread) {
            if !transaction.isKept { list.keptBlocks.truncate(to: transaction.keptList) }
        } else {
            (transaction.isKept, transaction.isMissed) = (true, false)
            list.blocks.truncate(to: transaction.list)
        }
    }

    /// Refuses the first selected rows of a transaction if their thread is not known, or if its number stands for two connections.
    mutating func checkThread(of header: EventHeader, at offset: UInt64, _ input: PlannedInput) {
        guard !exchange(&transaction.isThreadChecked, with: true) else { return }
        transaction.hasThread = true
        guard let thread = transaction.thread else {
            return block(
                at: offset, input, transaction.isReplicated ? RowFilter.replicatedThread : RowFilter.unknownThread, isOfThread: true)
        }
        let scope = format.starts.scope(of: header)
        guard let first = threadScopes[thread] else { return threadScopes[thread] = scope }
        guard first != scope else { return }
        let which =
            first.serverID == scope.serverID
            ? "before and after a restart or a primary change; add --since or --until"
            : "on the servers \(first.serverID) and \(scope.serverID); add --server-id"
        block(at: offset, input, "--thread \(thread) selects two connections, \(which)", isOfThread: true)
    }
}
