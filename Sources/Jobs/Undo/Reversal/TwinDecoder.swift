import BinlogInput
import Common

/// Decodes the events of statements, and keeps each table both with and without ``TableMapEvent/hasReferencedFlag``.
///
/// MySQL sets that flag for a whole statement. So a table with foreign keys has both forms by turns, under one id. A ``RowDecoder`` keeps
/// only the last form, and would make new plans each time.
struct TwinDecoder {
    /// `TM_REFERRED_FK_DB_F`. It only chooses the decoder.
    private static let referencedFlag: UInt16 = 1 << 1

    private var plain: RowDecoder
    private var flagged: RowDecoder
    private let layout: EventLayout
    /// The tables that have the flag in the current statement.
    private var flaggedIDs = TableIDs()

    /// - Parameter earlier: The decoder of the last file. It must not be used again.
    init(_ format: FormatDescriptionEvent, after earlier: TwinDecoder? = nil) {
        plain = RowDecoder(format: format, namesLabels: true)
        flagged = RowDecoder(format: format, namesLabels: true)
        layout = EventLayout(format)
        guard let earlier else { return }
        _ = plain.inheritColumns(from: earlier.plain)
        _ = flagged.inheritColumns(from: earlier.flagged)
    }

    /// Must be called before the TABLE_MAP events of each statement.
    mutating func beginStatement() { flaggedIDs.removeAll() }

    /// Takes a TABLE_MAP of the statement.
    ///
    /// - Returns: A number for the table in this form, and whether it is known. Otherwise ``addTable(_:checksum:adjust:)`` must follow.
    @inline(__always)
    mutating func find(_ event: RawSpan, checksum: ChecksumAlgorithm) throws(CodecError) -> (key: UInt64, isKnown: Bool) {
        var reader = ByteReader(event.extracting(droppingFirst: EventHeader.byteCount))
        let id = try reader.integer(byteCount: layout.tableIDByteCount(.tableMap))
        guard try reader.uint16() & Self.referencedFlag != 0 else {
            return (id << 1, try plain.knownTable(event, checksum: checksum) != nil)
        }
        flaggedIDs.insert(id)
        return (id << 1 | 1, try flagged.knownTable(event, checksum: checksum) != nil)
    }

    /// See ``RowDecoder/addTable(_:checksum:adjust:)``.
    mutating func addTable(_ event: RawSpan, checksum: ChecksumAlgorithm, adjust: (inout TableMapEvent) -> Void) throws(CodecError)
        -> TableMapEvent
    {
        if try find(event, checksum: checksum).key & 1 == 0 { return try plain.addTable(event, checksum: checksum, adjust: adjust) }
        return try flagged.addTable(event, checksum: checksum, adjust: adjust)
    }

    /// See ``RowDecoder/head(of:checksum:)``.
    @inline(__always)
    mutating func head(of event: RawSpan, _ type: EventType, checksum: ChecksumAlgorithm) throws(CodecError) -> RowsHead? {
        if flaggedIDs.count > 0, let id = layout.tableID(of: event, type), flaggedIDs.contains(id) {
            return try flagged.head(of: event, checksum: checksum)
        }
        return try plain.head(of: event, checksum: checksum)
    }
}
