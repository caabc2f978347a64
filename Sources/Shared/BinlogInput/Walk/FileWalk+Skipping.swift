import BinlogReader
import Common
import LogFormat
import LogStore

/// The marks of a segment's ``SegmentIndex`` that a walk has not passed yet.
struct RemainingMarks {
    let index: SegmentIndex
    /// The number of the next mark.
    var next = 0
}

/// Skipping the parts of a segment that a tool does not need.
extension FileWalk {
    /// Moves past ordinary marks without reading them, if one begins at the end of the current entry.
    ///
    /// - Parameter skips: asked for each mark in turn, until it returns false. The mark is skipped if it returns true.
    /// - Throws: ``ToolError`` if the file is shorter than its index.
    package mutating func skipMarks(_ skips: (SegmentIndex.Mark) -> Bool) throws(ToolError) {
        guard reader.offset >= nextMarkOffset, isAtEntryEnd, var remaining = marks.take() else { return }
        let (all, offset) = (remaining.index.marks, reader.offset)
        while remaining.next < all.count, all[remaining.next].place.offset < offset { remaining.next += 1 }
        let first = remaining.next
        // The chain shows that the file has the entries from which the index was made.
        if first < all.count, all[first].place.offset == offset, all[first].place.chain == entry?.header.chain, !isInTransaction {
            // The last entry that may be shown is always read, so that the walk finds its end there.
            while remaining.next < all.count, all[remaining.next].isOrdinary,
                remaining.index.end(ofMark: remaining.next).index <= bounds?.visible ?? .max, skips(all[remaining.next])
            {
                remaining.next += 1
            }
            if remaining.next > first {
                try reader.skip(toMark: remaining.next, of: remaining.index)
                progress.last = remaining.index.end(ofMark: remaining.next - 1).index - 1
                noteEntryEnd()
            }
            remaining.next += 1
        }
        guard remaining.next < all.count else { return nextMarkOffset = .max }
        (marks, nextMarkOffset) = (remaining, all[remaining.next].place.offset)
    }

    /// Moves past the plain transactions of a segment that a filter does not select, as far as they are in the reader's buffer. This is
    /// for parts without an index, and is several times as fast as reading event by event. Nothing is verified afterwards.
    ///
    /// - Parameter skipped: gets each of these transactions.
    mutating func skipPlainTransactions(notSelectedBy filter: TransactionFilter, skipped: (TransactionHead) -> Void) throws(ToolError) {
        guard isBehindEntry, !isInTransaction, !isUncommitted else { return }
        while true {
            if payloadLeft == 0 { guard reader.offset < nextMarkOffset, try enterWholeEntry() else { return } }
            guard let plain = plainTransactionAhead(maxBytes: Int(payloadLeft)), plain.byteCount <= payloadLeft, let head = head(of: plain),
                !filter.wants(head)
            else { return }
            skipped(head)
            try finish(plain)
            payloadLeft -= UInt64(plain.byteCount)
            if payloadLeft == 0 { noteEntryEnd() }
        }
    }

    /// Begins the next entry if its header is in the buffer, it has whole transactions, and a later entry may be shown.
    private mutating func enterWholeEntry() throws(ToolError) -> Bool {
        guard progress.last &+ 1 < bounds?.visible ?? .max, reader.ahead.byteCount >= StoredHeader.maxByteCount,
            let next = try? StoredHeader(
                decoding: reader.ahead, serverID: entry?.serverID, checksum: reader.checksum, sharing: entry?.header),
            next.header.index == progress.last &+ 1, next.header.kind == .events, next.header.chunk == .whole, next.header.payloadLength > 0
        else { return false }
        try reader.pass(ahead: next.byteCount)
        eventCount += 1
        enter(next)
        return true
    }
}

extension SegmentIndexFiles {
    /// The index of a closed segment; nil if its file is missing, damaged or of another log.
    ///
    /// - Parameter next: the segment after it; nil if it is the last one, which has no index.
    func index(before next: StoredLog.SegmentFile?) -> SegmentIndex? {
        next.flatMap { StoredLog.startState(ofSegment: $0.path) }.flatMap(index(ofSegmentBefore:))
    }
}
