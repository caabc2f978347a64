import BinlogInput
import Common
import Glibc

/// Writes SQL that undoes transactions, one statement for each row.
struct SQLOutput: SharedOutput, ~Copyable {
    private static let bufferBytes = 2 << 20
    /// The rows of shorter events are written in their order and then reversed. The rows of longer events are read one by one.
    private static let maxBufferedEventBytes = 1 << 20

    /// The output of a thread's statements, and the error if it could not be written while a statement was being created.
    private final class Destination {
        let file: SQLFile
        let queue: WorkQueue
        var number = 0
        private(set) var error: ToolError?
        /// Whether there is an error. This is checked for every event, and copying the error would take long.
        private(set) var hasFailed = false

        init(_ file: SQLFile, _ queue: WorkQueue) {
            self.file = file
            self.queue = queue
        }

        func write(_ bytes: RawSpan) {
            guard !hasFailed else { return }
            do throws(ToolError) {
                try queue.awaitTurn(of: number)
                try file.append(bytes)
            } catch {
                self.error = error
                hasFailed = true
            }
        }
    }

    private let destination: Destination
    private var sink = ByteSink(capacity: bufferBytes)
    private var writer = ValueWriter()
    private var eventStatements = ByteSink(capacity: eventStatementsBytes)
    private static let eventStatementsBytes = 256 << 10
    private var rowEnds: [Int] = []
    private let rows = BackwardRows()
    private var tables = UndoTableCache(comparesAll: false)
    private var isInTransaction = false
    /// The rows of the open transaction.
    private var rowCount: UInt64 = 0
    /// The last time in a comment, in seconds since 1970, and its text.
    private var time: (seconds: UInt64, text: [UInt8]) = (.max, [])
    private var checksForeignKeys = false
    /// Whether the session has the SQL mode NO_BACKSLASH_ESCAPES: a backslash in quotes is an ordinary character.
    private var hasNoBackslashEscapes = false
    private var foreignKeys: ForeignKeyChecks
    private var zone: SessionZone
    private let givesNewKeys: Bool
    private let stopsOnMissingRow: Bool

    /// See ``Plan/keepsLaterRows``, and the properties of ``UndoEngine``.
    struct Settings {
        var keepsLaterRows: Bool
        var givesNewKeys: Bool
        var stopsOnMissingRow: Bool
        var writerZone: WriterZone
    }

    /// - Parameter queue: Gives each thread its turn to write to the file.
    init(_ file: SQLFile, _ queue: WorkQueue, _ settings: Settings) {
        givesNewKeys = settings.givesNewKeys
        stopsOnMissingRow = settings.stopsOnMissingRow
        zone = SessionZone(writers: settings.writerZone)
        foreignKeys = ForeignKeyChecks(keepsLaterRows: settings.keepsLaterRows)
        let destination = Destination(file, queue)
        self.destination = destination
        sink.drain = { destination.write($0) }
    }

    // MARK: - Statements and transactions

    mutating func begin(_ number: Int) { destination.number = number }

    mutating func enter(_ format: FileFormat) {
        foreignKeys.isMariaDB = format.isMariaDB
        tables.removeAll()
    }

    static var takesTables: Bool { false }
    mutating func beginStatement() {}
    mutating func addTable(_ event: RawSpan, id: UInt64, checksum: ChecksumAlgorithm) {}
    mutating func endStatement() {}

    mutating func makeRoom() throws(ToolError) {
        if destination.hasFailed, let error = destination.error { throw error }
    }

    /// Writes a comment for the person who reviews the script. The rows are read before their GTID, so it follows them.
    mutating func name(_ event: RawSpan, _ header: EventHeader, checksum: ChecksumAlgorithm) throws(CodecError) {
        guard rowCount > 0 else { return }
        var seconds = UInt64(header.timestamp)
        sink.append("-- undone above: ")
        sink.append(decimal: rowCount)
        sink.append(exchange(&rowCount, with: 0) == 1 ? " row of " : " rows of ")
        if header.type == .mariaDBGTID {
            let gtid = try MariaDBGTIDEvent(decoding: event, checksum: checksum).gtid
            sink.append(decimal: UInt64(gtid.domain))
            sink.append("-")
            sink.append(decimal: UInt64(gtid.server))
            sink.append("-")
            sink.append(decimal: gtid.sequence)
        } else {
            let group = try GTIDEvent(decoding: event, checksum: checksum)
            if let gtid = group.gtid { sink.append(gtid) } else { sink.append("a transaction") }
            seconds = header.commitTime(recorded: group.commitTime) / 1_000_000
        }
        if seconds != time.seconds {
            var text = ByteSink(capacity: 64)
            text.append(secondsSince1970: seconds)
            time = (seconds, Array(" at \(text.string) UTC\n".utf8))
        }
        sink.append(contentsOf: time.text)
    }

    mutating func endTransaction() {
        if isInTransaction { sink.append("COMMIT;\n") }
        (isInTransaction, rowCount) = (false, 0)
    }

    mutating func finish() throws(ToolError) {
        endTransaction()
        // The statements of the next thread need the settings that the beginning of the script makes.
        setForeignKeyChecks(false)
        setSQLMode(hasNoBackslashEscapes: false)
        setTimeZoneToUTC()
        destination.write(sink.bytes)
        sink.removeAll()
        try makeRoom()
    }

    // MARK: - Rows

    mutating func undo(
        _ event: RawSpan, _ header: EventHeader, _ plan: (event: RowsEvent, plan: RowPlan)
    ) throws(CodecError) {
        let (changes, rowPlan) = plan
        if !isInTransaction { sink.append("BEGIN;\n") }
        isInTransaction = true
        setForeignKeyChecks(foreignKeys.areMade(for: changes))
        let table = tables.table(plan)
        setSQLMode(hasNoBackslashEscapes: table.needsPlainBackslashes)
        let newKey = givesNewKeys ? UndoTable.integerKey(of: table.map) : nil
        if table.zoned == nil { setTimeZoneToUTC() }
        if table.zoned != nil || stopsOnMissingRow || table.isFoundByShiftedTime {
            return try undoWithChecks(event, plan, table, newKey: newKey)
        }
        if event.byteCount > Self.maxBufferedEventBytes { return try undoUnbuffered(event, plan, table, newKey: newKey) }
        eventStatements.removeAll()
        if !rowEnds.isEmpty { rowEnds.removeAll(keepingCapacity: true) }
        var rows = try RowReader(event, event: changes, plan: rowPlan)
        while try rows.next() {
            Self.write(rows, table, newKey: newKey, &writer, into: &eventStatements)
            rowEnds.append(eventStatements.count)
        }
        rowCount += UInt64(rowEnds.count)
        for index in rowEnds.indices.reversed() {
            let start = index == 0 ? 0 : rowEnds[index - 1]
            sink.append(UnsafeRawBufferPointer(rebasing: eventStatements.unsafeBytes[start..<rowEnds[index]]).bytes)
        }
        eventStatements.removeAll(keeping: Self.bufferBytes)
    }

    /// Writes the rows of a long event directly to the output, so that only the event is in memory.
    private mutating func undoUnbuffered(
        _ event: RawSpan, _ plan: (event: RowsEvent, plan: RowPlan), _ table: UndoTable, newKey: Int?
    ) throws(CodecError) {
        try rows.forEach(of: event, plan) { row in
            rowCount += 1
            Self.write(row, table, newKey: newKey, &writer, into: &sink)
        }
    }

    /// Writes each row with the statements that it needs before and after it.
    private mutating func undoWithChecks(
        _ event: RawSpan, _ plan: (event: RowsEvent, plan: RowPlan), _ table: UndoTable, newKey: Int?
    ) throws(CodecError) {
        try rows.forEach(of: event, plan) { row in
            rowCount += 1
            guard Self.needsStatement(row, table) else { return }
            if let zoned = table.zoned, zone.appendSetting(for: row, zoned, into: &sink) {
                sink.append(";\n")
                OffsetStop.append(for: row, table, in: zone, &writer, into: &sink)
            }
            Self.write(row, table, newKey: newKey, &writer, into: &sink)
            if stopsOnMissingRow || table.isFoundByShiftedTime, row.event.hasAfter { appendStopOnMissingRow(row, table) }
            table.zoned?.appendCheck(of: row, &writer, into: &sink)
        }
    }

    private mutating func appendStopOnMissingRow(_ row: borrowing RowReader, _ table: UndoTable) {
        sink.append(contentsOf: ScriptStop.head)
        sink.append("ROW_COUNT()<1")
        // ROW_COUNT does not count a row that already had its old values. Only a key can find such a row.
        if row.event.hasBefore, table.isFoundByKey {
            sink.append(" AND NOT EXISTS(SELECT 1 FROM ")
            sink.append(contentsOf: table.quotedName)
            sink.append(" WHERE ")
            Self.writeCondition(row, table, &writer, into: &sink)
            sink.append(")")
        }
        sink.append(contentsOf: table.missingRowStop)
    }

    private mutating func setTimeZoneToUTC() {
        if let setting = zone.setting(isWriters: false) { sink.append(utf8: "\(setting);\n") }
    }

    private mutating func setForeignKeyChecks(_ isOn: Bool) {
        guard isOn != checksForeignKeys else { return }
        checksForeignKeys = isOn
        sink.append(isOn ? "SET @@SESSION.foreign_key_checks=1;\n" : "SET @@SESSION.foreign_key_checks=0;\n")
    }

    private mutating func setSQLMode(hasNoBackslashEscapes: Bool) {
        guard hasNoBackslashEscapes != self.hasNoBackslashEscapes else { return }
        self.hasNoBackslashEscapes = hasNoBackslashEscapes
        sink.append(utf8: RowSession.setSQLMode(hasPlainBackslashes: hasNoBackslashEscapes))
    }

    /// Appends the statement that undoes a row's change; none for an update that changed nothing.
    ///
    /// - Parameter newKey: The column that gets a new value from AUTO_INCREMENT if a row is inserted; nil for none. It is set to NULL,
    ///   because the server refuses that if the column is not AUTO_INCREMENT. If the column were left out, the server might store 0.
    static func write(
        _ rows: borrowing RowReader, _ table: UndoTable, newKey: Int? = nil, _ writer: inout ValueWriter, into sink: inout ByteSink
    ) {
        switch rows.event.action {
        case .delete:
            sink.append(contentsOf: table.insertPrefix)
            writeValues(rows, table, newKey: newKey, &writer, into: &sink)
            sink.append(");\n")
        case .insert:
            sink.append(contentsOf: table.deleteHead)
            writeCondition(rows, table, &writer, into: &sink)
            sink.append(" LIMIT 1;\n")
        case .update, .partialUpdate:
            guard writeAssignments(rows, table, &writer, into: &sink) else { return }
            sink.append(" WHERE ")
            writeCondition(rows, table, &writer, into: &sink)
            sink.append(" LIMIT 1;\n")
        }
    }

    /// Appends the values of a deleted row, with commas between them.
    @inline(__always)
    static func writeValues(
        _ rows: borrowing RowReader, _ table: UndoTable, newKey: Int?, _ writer: inout ValueWriter, into sink: inout ByteSink
    ) {
        var isFirst = true
        for index in 0..<rows.beforeCount {
            let value = rows.before(index)
            guard table.isNamed[value.columnIndex] else { continue }
            table.values.append(value.columnIndex, isFirst: isFirst, to: &sink)
            if value.columnIndex == newKey { sink.append("NULL") } else { writer.write(value, as: .sql, into: &sink) }
            isFirst = false
        }
    }

    /// Whether ``write(_:_:newKey:_:into:)`` appends a statement.
    @inline(__always)
    static func needsStatement(_ rows: borrowing RowReader, _ table: UndoTable) -> Bool {
        guard rows.event.hasBefore, rows.event.hasAfter else { return true }
        for index in 0..<rows.afterCount {
            let value = rows.after(index)
            if table.isNamed[value.columnIndex], !value.isSame(as: rows.before(table.beforeIndices[value.columnIndex])) { return true }
        }
        return false
    }

    /// Appends the beginning of an UPDATE that sets only changed columns, because some cannot be set, such as generated ones. Returns false
    /// and appends nothing if nothing has changed.
    private static func writeAssignments(
        _ rows: borrowing RowReader, _ table: UndoTable, _ writer: inout ValueWriter, into sink: inout ByteSink
    ) -> Bool {
        guard needsStatement(rows, table) else { return false }
        sink.append(contentsOf: table.updatePrefix)
        var isFirst = true
        for index in 0..<rows.beforeCount {
            let value = rows.before(index)
            let column = value.columnIndex
            guard table.isNamed[column] else { continue }
            let after = table.afterIndices[column]
            let isChanged = after >= 0 && !rows.after(after).isSame(as: value)
            guard isChanged || table.changesByItself[column] else { continue }
            table.assignments.append(column, isFirst: isFirst, to: &sink)
            // `c`=`c` stops ON UPDATE CURRENT_TIMESTAMP. The logged value would also erase a time that was written later.
            if isChanged { writer.write(value, as: .sql, into: &sink) } else { sink.append(contentsOf: table.names[column]) }
            isFirst = false
        }
        return true
    }

    /// Appends the condition that finds the row as it is after the change.
    static func writeCondition(
        _ rows: borrowing RowReader, _ table: UndoTable, _ writer: inout ValueWriter, into sink: inout ByteSink
    ) {
        writeCondition(on: table.conditionColumns, table.conditionLabels, isFirst: true, rows, table, &writer, into: &sink)
        writeCondition(on: table.comparedColumns, table.comparedLabels, isFirst: false, rows, table, &writer, into: &sink)
    }

    /// Appends conditions on some columns.
    ///
    /// - Parameters:
    ///   - isFirst: Whether there is no condition before them.
    ///   - isBefore: Whether to compare with the values before the change, and not with those after it.
    static func writeCondition(
        on columns: [Int], _ labels: ColumnLabels, isFirst: Bool, before isBefore: Bool = false, _ rows: borrowing RowReader,
        _ table: UndoTable, _ writer: inout ValueWriter, into sink: inout ByteSink
    ) {
        var isFirst = isFirst
        for column in columns where !table.comparesAll || isExact(column, before: isBefore, rows, table) {
            let isSpecial = table.hasSpecialCondition[column]
            if isSpecial, isBeyondFloat(column, before: isBefore, rows, table) {
                table.floatLabels.append(column, isFirst: isFirst, to: &sink)
            } else {
                labels.append(column, isFirst: isFirst, to: &sink)
            }
            isFirst = false
            write(column, before: isBefore, rows, table, &writer, into: &sink)
            if isSpecial { sink.append(contentsOf: table.ending(column, labels)) }
        }
        if isFirst { sink.append("1") }
    }

    /// Whether a column is a FLOAT with a value that MySQL does not find by comparing it: see ``FloatLimit``.
    private static func isBeyondFloat(
        _ column: Int, before isBefore: Bool, _ rows: borrowing RowReader, _ table: UndoTable
    ) -> Bool {
        let after = table.afterIndices[column]
        if after >= 0, !isBefore { return FloatLimit.isBeyond(rows.after(after), table.wholeDigits[column]) }
        return FloatLimit.isBeyond(rows.before(table.beforeIndices[column]), table.wholeDigits[column])
    }

    /// Whether SQL can create the row's value in a column. It cannot create JSON with values of some types.
    private static func isExact(_ column: Int, before isBefore: Bool, _ rows: borrowing RowReader, _ table: UndoTable) -> Bool {
        guard table.map.columns[column].type == .json else { return true }
        let after = table.afterIndices[column]
        if after >= 0, !isBefore { return (try? rows.after(after).isExactInSQL()) ?? false }
        return (try? rows.before(table.beforeIndices[column]).isExactInSQL()) ?? false
    }

    /// Appends the value of a column after the change, or before it.
    static func write(
        _ column: Int, before isBefore: Bool = false, _ rows: borrowing RowReader, _ table: UndoTable, _ writer: inout ValueWriter,
        into sink: inout ByteSink
    ) {
        let after = table.afterIndices[column]
        if after >= 0, !isBefore {
            writer.write(rows.after(after), as: .sql, into: &sink)
        } else {
            writer.write(rows.before(table.beforeIndices[column]), as: .sql, into: &sink)
        }
    }
}
