import Common
import Glibc

/// Collects consecutive rows that guarded SQL inserts into one table or deletes from it, and writes them in few statements.
///
/// A client waits for each statement. A statement for many rows changes them in the order of single statements, and the next statement
/// checks its row count. So the same transactions are committed.
struct RowBatch: ~Copyable {
    /// Up to so many rows are written in the forms that are easiest to read. In that of a DELETE, a server tests each row that it finds
    /// against all conditions.
    private static let maxSimpleRows = 20
    /// A server compares each row with the keys of a CASE one after the other.
    private static let maxCases = 250
    /// The text of the rows in one statement. It is far below each default of `max_allowed_packet`.
    static let maxBytes: Int = 64 << 10
    /// An INSERT of many rows needs so many statements.
    private static let statementsPerInsert = 4

    private struct Row {
        /// The places in ``RowBatch/text`` of its key, and of its values or its condition.
        let key: Range<Int>
        let text: Range<Int>
        let beginsEvent: Bool
    }

    /// The table of the rows; nil if there are none.
    private var table: GuardedTable?
    /// The table's parts for these rows. The table itself may be prepared for the next event already.
    private var images: UndoColumns.Images?
    private var isInsert = false
    private var rows: [Row] = []
    private var text = ByteSink(capacity: maxBytes)
    private var isEventNew = false

    /// Whether the rows of an event can be added to a batch. This is only true of some INSERTs and DELETEs.
    @inline(__always)
    static func takes(_ action: RowsEvent.Action, of table: GuardedTable) -> Bool {
        guard table.table.zoned == nil else { return false }
        return action == .insert ? table.deletesSeveralRows : action == .delete && !table.table.needsPlainBackslashes
    }

    /// Appends the text of a row for ``add(_:keyByteCount:of:_:_:in:)``, and returns the length of the key at its beginning.
    @inline(__always)
    static func write(
        _ row: borrowing RowReader, of table: GuardedTable, newKey: Int?, _ writer: inout ValueWriter, into sink: inout ByteSink
    ) -> Int {
        guard row.event.action == .insert else {
            table.writeValues(row, newKey: newKey, &writer, into: &sink)
            return 0
        }
        let start = sink.count
        table.writeIntegerKey(row, &writer, into: &sink)
        let keyByteCount = sink.count - start
        table.writeCondition(ofInserted: row, &writer, into: &sink)
        return keyByteCount
    }

    /// Whether the rows of an event may follow those in the batch.
    @inline(__always)
    func isContinued(by action: RowsEvent.Action, of table: GuardedTable?) -> Bool {
        self.table === table && action == (isInsert ? .delete : .insert)
    }

    /// Must be called before the rows of each event.
    mutating func beginEvent() { isEventNew = true }

    /// Adds the row that is undone next. A batch that is full is written first.
    @inline(__always)
    mutating func add(
        _ row: UnsafeRawBufferPointer, keyByteCount: Int, of table: GuardedTable, _ action: RowsEvent.Action,
        _ session: inout ScriptSession, in sink: inout ByteSink
    ) {
        let maxRows = action == .delete ? Int.max : table.hasOneIntegerKey ? Self.maxCases : Self.maxSimpleRows
        if rows.count == maxRows || text.count + row.count > Self.maxBytes { flush(isFull: true, &session, in: &sink) }
        if rows.isEmpty { (self.table, images, isInsert) = (table, table.table.images, action == .delete) }
        let (start, middle) = (text.count, text.count + keyByteCount)
        text.append(row)
        rows.append(Row(key: start..<middle, text: middle..<text.count, beginsEvent: exchange(&isEventNew, with: false)))
    }

    /// Writes the statements for the rows. It must be called before anything else is written.
    @inline(__always)
    mutating func flush(isFull: Bool = false, _ session: inout ScriptSession, in sink: inout ByteSink) {
        guard let table = table.take(), let images else { return }
        let isLarge = rows.count > Self.maxSimpleRows
        if isInsert, isLarge || isFull && rows.count > Self.statementsPerInsert {
            insertAll(into: table, images, &session, in: &sink)
        } else if isInsert {
            insertEach(into: table, images, &session, in: &sink)
        } else if isLarge {
            deleteAll(from: table, images, &session, in: &sink)
        } else {
            deleteByEvent(from: table, &session, in: &sink)
        }
        rows.removeAll(keepingCapacity: true)
        text.removeAll(keeping: Self.maxBytes)
    }

    private func bytes(_ range: Range<Int>) -> UnsafeRawBufferPointer { UnsafeRawBufferPointer(rebasing: text.unsafeBytes[range]) }

    // MARK: - INSERT

    private func insertEach(into table: GuardedTable, _ images: UndoColumns.Images, _ session: inout ScriptSession, in sink: inout ByteSink)
    {
        for row in rows {
            table.beginInsert(images, in: &sink)
            sink.append(bytes(row.text))
            session.endWrite(isInsert: true, in: &sink)
        }
    }

    /// VALUES cannot have a condition, so the statement is prepared from a string. A UNION of SELECTs could have one, but it would convert
    /// the values of a column to one type and character set.
    private func insertAll(into table: GuardedTable, _ images: UndoColumns.Images, _ session: inout ScriptSession, in sink: inout ByteSink)
    {
        session.writePrepared(rowCount: rows.count, in: &sink) { sink in
            (table.table.insertHead + images.insertedNames).withUnsafeBytes { Self.appendEscaped($0, to: &sink) }
            sink.append("VALUES")
            for (index, row) in rows.enumerated() {
                if index == 0 { sink.append("\n  (") } else { sink.append(",\n  (") }
                Self.appendEscaped(bytes(row.text), to: &sink)
                sink.append(")")
            }
        }
    }

    /// Appends a part of a string in double quotes.
    private static func appendEscaped(_ bytes: UnsafeRawBufferPointer, to sink: inout ByteSink) {
        let (quote, backslash) = (UInt8(ascii: "\""), UInt8(ascii: "\\"))
        guard let start = bytes.baseAddress else { return }
        if memchr(start, Int32(quote), bytes.count) == nil, memchr(start, Int32(backslash), bytes.count) == nil {
            return sink.append(bytes)
        }
        _ = sink.append(capacity: 2 * bytes.count) { space in
            var count = 0
            for byte in bytes {
                (space[count], space[count + 1]) = (byte, byte)
                count += byte == quote || byte == backslash ? 2 : 1
            }
            return count
        }
    }

    // MARK: - DELETE

    /// Writes one statement for the rows of each event, which it names in the order of the binlog.
    private func deleteByEvent(from table: GuardedTable, _ session: inout ScriptSession, in sink: inout ByteSink) {
        var start = 0
        for end in 1...rows.count where end == rows.count || rows[end].beginsEvent {
            sink.append(contentsOf: table.table.deleteHead)
            if end - start > 1 { sink.append("(") }
            for index in (start..<end).reversed() {
                sink.append(bytes(rows[index].text))
                if index > start { sink.append("\n  OR ") }
            }
            if end - start > 1 { sink.append(")") }
            session.endWrite(isInsert: false, rowCount: end - start, in: &sink)
            start = end
        }
    }

    /// The list lets the server use the index, and the CASE tests each row against its own condition only. The order matters to triggers
    /// and to foreign keys within the table.
    private func deleteAll(from table: GuardedTable, _ images: UndoColumns.Images, _ session: inout ScriptSession, in sink: inout ByteSink)
    {
        let key = table.table.names[images.conditionColumns[0]]
        func appendKeys(to sink: inout ByteSink) {
            for (index, row) in rows.enumerated() {
                if index > 0 { sink.append(",") }
                sink.append(bytes(row.key))
            }
            sink.append(")")
        }
        sink.append(contentsOf: table.table.deleteHead)
        sink.append(contentsOf: key)
        sink.append(" IN (")
        appendKeys(to: &sink)
        sink.append(" AND CASE ")
        sink.append(contentsOf: key)
        for row in rows {
            sink.append("\n  WHEN ")
            sink.append(bytes(row.key))
            sink.append(" THEN ")
            sink.append(bytes(row.text))
        }
        sink.append("\n  END")
        session.endDelete(rowCount: rows.count, in: &sink) { sink in
            sink.append("FIELD(")
            sink.append(contentsOf: key)
            sink.append(",")
            appendKeys(to: &sink)
        }
    }
}
