import BinlogReader
import Common

/// A transaction of the usual form: a GTID event, BEGIN unless MariaDB wrote it, tables and rows, and an XID.
package struct PlainTransaction {
    /// The size of the GTID event.
    fileprivate var openingByteCount: Int
    /// The GTID in that event, if MariaDB wrote it.
    fileprivate var mariaDBGTID: MariaDBGTID?
    package fileprivate(set) var eventCount: Int
    /// The size of all events.
    package fileprivate(set) var byteCount = 0
    /// The range of the TABLE_MAP and row events in these bytes.
    package fileprivate(set) var changes = 0..<0
    /// The time from its first event to its last.
    package fileprivate(set) var seconds: UInt32 = 0
}

/// Transactions that are completely in the reader's buffer are found by the headers of their events. This is several times as fast as
/// reading event by event.
extension FileWalk {
    /// The transaction that begins here. Nil if there is none, or if it does not have the usual form, is not completely in the buffer, or
    /// has more than `maxBytes`: in these cases, its events must be read one by one, which also finds errors in them.
    package func plainTransaction(maxBytes: Int) -> PlainTransaction? {
        guard eventCount > 0, !isInTransaction, !isBehindEntry else { return nil }
        return plainTransactionAhead(maxBytes: maxBytes)
    }

    /// As ``plainTransaction(maxBytes:)``, also inside an entry. The reader must be between two transactions.
    func plainTransactionAhead(maxBytes: Int) -> PlainTransaction? {
        let checksum = reader.checksum
        let bytes = reader.ahead
        guard let first = bytes.event(at: 0, checksum) else { return nil }
        var transaction = PlainTransaction(openingByteCount: first.byteCount, eventCount: 1)
        var start = first.byteCount
        var earliest = first.timestamp
        if first.type.opensGroup {
            guard let begin = bytes.event(at: start, checksum), begin.type == .query,
                Self.isBegin(bytes.extracting(start..<start + begin.byteCount), checksum)
            else { return nil }
            if begin.timestamp < earliest, begin.timestamp > 0 { earliest = begin.timestamp }
            transaction.eventCount = 2
            start += begin.byteCount
        } else {
            guard first.type == .mariaDBGTID, let gtid = MariaDBGTID(beginningRows: bytes.extracting(0..<start), checksum) else {
                return nil
            }
            transaction.mariaDBGTID = gtid
        }
        var end = start
        while end <= maxBytes, let event = bytes.event(at: end, checksum) {
            transaction.eventCount += 1
            if event.timestamp < earliest, event.timestamp > 0 { earliest = event.timestamp }
            if event.type == .xid {
                transaction.changes = start..<end
                transaction.byteCount = end + event.byteCount
                transaction.seconds = event.timestamp > earliest ? event.timestamp - earliest : 0
                return transaction
            }
            guard
                event.type == .tableMap || RowsEvent.action(of: event.type) != nil || event.type == .rowsQuery
                    || event.type == .annotateRows
            else { return nil }
            end += event.byteCount
        }
        return nil
    }

    /// What the first event of a transaction says about it. Nil if it is damaged: then the events must be read one by one.
    package func head(of transaction: PlainTransaction) -> TransactionHead? {
        let event = reader.ahead.extracting(0..<transaction.openingByteCount)
        guard let header = try? EventHeader(decoding: event) else { return nil }
        if let gtid = transaction.mariaDBGTID { return TransactionHead(header, mariaDBGTID: gtid) }
        guard let group = try? GTIDEvent(decoding: event, checksum: reader.checksum) else { return nil }
        return TransactionHead(header, group)
    }

    /// Whether a QUERY event is a BEGIN.
    private static func isBegin(_ event: RawSpan, _ checksum: ChecksumAlgorithm) -> Bool {
        do { return try QueryEvent(decoding: event, checksum: checksum).query.spells("BEGIN") } catch { return false }
    }

    /// Whether the checksums of a transaction's events are correct.
    package func isIntact(_ transaction: PlainTransaction) -> Bool {
        guard reader.checksum == .crc32 else { return true }
        let bytes = reader.ahead
        var start = 0
        while start < transaction.byteCount, let event = bytes.event(at: start, .crc32) {
            let end = start + event.byteCount
            guard (try? verifyChecksum(event: bytes.extracting(start..<end))) != nil else { return false }
            start = end
        }
        return true
    }

    /// Moves to the end of the transaction.
    package mutating func finish(_ transaction: PlainTransaction) throws(ToolError) {
        try reader.pass(ahead: transaction.byteCount)
        eventCount += transaction.eventCount
        relay.passTransaction()
        endTransaction()
    }

    /// Moves to the end of the transaction, and appends the range `kept` of its bytes to `sink`.
    package mutating func finish(_ transaction: PlainTransaction, keeping kept: Range<Int>, into sink: inout ByteSink) throws(ToolError) {
        sink.append(reader.ahead.extracting(kept))
        try finish(transaction)
    }
}

extension MariaDBGTID {
    /// The GTID of an event that also stands for the BEGIN of a transaction that is not an XA transaction; nil for other events.
    fileprivate init?(beginningRows event: RawSpan, _ checksum: ChecksumAlgorithm) {
        do {
            let group = try MariaDBGTIDEvent(decoding: event, checksum: checksum)
            guard group.flags.isDisjoint(with: [.standalone, .preparedXA]) else { return nil }
            self = group.gtid
        } catch { return nil }
    }
}

extension RawSpan {
    /// The main fields of the header of the event at `offset`; nil if the event is not complete.
    @inline(__always)
    fileprivate func event(at offset: Int, _ checksum: ChecksumAlgorithm) -> (type: EventType, timestamp: UInt32, byteCount: Int)? {
        guard byteCount - offset >= EventHeader.byteCount else { return nil }
        let length = UInt32(
            littleEndian: unsafeLoadUnaligned(fromUncheckedByteOffset: offset + EventHeader.eventLengthOffset, as: UInt32.self))
        guard Int(length) >= EventHeader.byteCount + checksum.byteCount, Int(length) <= byteCount - offset else { return nil }
        return (
            EventType(rawValue: unsafeLoad(fromUncheckedByteOffset: offset + EventHeader.typeOffset, as: UInt8.self)),
            UInt32(littleEndian: unsafeLoadUnaligned(fromUncheckedByteOffset: offset, as: UInt32.self)), Int(length)
        )
    }
}
