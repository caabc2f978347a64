import BinlogInput
import Common

/// Makes BINLOG statements that undo the change of one row each. Unlike INSERT, UPDATE and DELETE, they fire no triggers.
///
/// The server finds the row by its key alone. So the caller must compare the other columns before.
final class RowEventStatement {
    private var reversal = RowsReversal()
    private var layout = EventLayout(FormatDescriptionEvent(serverVersion: "", postHeaderLengths: [], checksum: nil))
    /// The TABLE_MAP events of the current statement by the ids of their tables, without checksums.
    private var tables: [UInt64: [UInt8]] = [:]
    /// The original event with only one of its rows.
    private var single = ByteSink(capacity: 1 << 10)
    private var events = ByteSink(capacity: 1 << 10)
    private static let keptBytes = 1 << 20

    /// The statements that a session needs before the first row, outside of a transaction. They announce events without checksums.
    static func preamble(_ format: FileFormat) -> [String] {
        var description = format.description
        description.created = 0
        description.checksum = ChecksumAlgorithm.none
        var event: [UInt8] = []
        description.encode(in: EventEnvelope(serverID: format.serverID, position: .startingAt(4), checksum: .crc32), into: &event)
        var statement = ByteSink(capacity: 1 << 10)
        append(event.span.bytes, to: &statement)
        // After a FORMAT_DESCRIPTION, a session treats transactions without a GTID as anonymous.
        return [statement.string, "SET @@SESSION.gtid_next='AUTOMATIC'"]
    }

    func enter(_ format: FileFormat) { layout = format.layout }

    func beginStatement() { tables.removeAll(keepingCapacity: true) }

    func addTable(_ event: RawSpan, id: UInt64, checksum: ChecksumAlgorithm) {
        var bytes = event.extracting(0..<event.byteCount - checksum.byteCount).array
        let length = UInt32(bytes.count)
        bytes.withUnsafeMutableBytes {
            $0.storeBytes(of: length.littleEndian, toByteOffset: EventHeader.eventLengthOffset, as: UInt32.self)
        }
        tables[id] = bytes
    }

    /// Appends the statement for a row.
    ///
    /// - Parameter row: the bytes of the row in the event.
    /// - Throws: ``CodecError`` if the row does not fit its table, or the table was not added.
    func append(
        row: Range<Int>, of event: RawSpan, _ header: EventHeader, _ plan: (event: RowsEvent, plan: RowPlan), into statement: inout ByteSink
    ) throws(CodecError) {
        guard let table = tables[plan.plan.table.tableID] else {
            throw CodecError(.invalid, at: 0, "the TABLE_MAP of a row event is missing")
        }
        single.removeAll(keeping: Self.keptBytes)
        single.append(event.extracting(0..<plan.event.rows.lowerBound))
        single.append(event.extracting(row))
        var one = plan
        one.event.rows = plan.event.rows.lowerBound..<single.count
        events.removeAll(keeping: Self.keptBytes)
        events.append(contentsOf: table)
        try reversal.append(single.unsafeBytes.bytes, header, one, layout: layout, checksum: .none, into: &events)
        let flags = table.count + layout.rowFlagsOffset(header.type)
        events.overwrite(flags..<flags + 1) { $0[0] |= UInt8(RowsEvent.Flags.statementEnd.rawValue) }
        Self.append(events.unsafeBytes.bytes, to: &statement)
    }

    private static func append(_ events: RawSpan, to statement: inout ByteSink) {
        statement.append("BINLOG '")
        statement.append(base64: events)
        statement.append("'")
    }
}
