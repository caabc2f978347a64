import BinlogInput
import Common

extension EventHeader {
    /// Whether it is a row event that ends its statement, or the event that ends a transaction.
    ///
    /// - Parameter head: The event's beginning.
    func endsStatement(_ head: RawSpan, _ layout: EventLayout, _ checksum: ChecksumAlgorithm) -> Bool {
        guard let rowsType else { return endsTransaction(head, checksum) }
        let flagsOffset = layout.rowFlagsOffset(rowsType)
        guard head.byteCount > flagsOffset else { return false }
        return RowsEvent.Flags(rawValue: UInt16(head.byte(at: flagsOffset))).contains(.statementEnd)
    }

    /// Whether it ends a transaction of rows (XID or COMMIT), or the rows of an XA transaction (XA PREPARE).
    ///
    /// - Parameter head: The event's beginning.
    func endsTransaction(_ head: RawSpan, _ checksum: ChecksumAlgorithm) -> Bool {
        guard type == .query else { return type == .xid || type == .xaPrepare }
        guard let query = try? QueryEvent(decoding: head, checksum: checksum), !query.query.spells("BEGIN") else { return false }
        if query.query.spells("COMMIT") { return true }
        let words = StatementWords(query.query)
        return words.first == "COMMIT" || words.first == "XA" && words[1] == "COMMIT"
    }
}
