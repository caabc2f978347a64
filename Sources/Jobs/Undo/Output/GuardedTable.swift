import BinlogInput
import Common

/// Writes statements that change a row only if it still has the values that they replace.
final class GuardedTable {
    let table: UndoTable
    let rule: ForeignKeyGuards.Rule
    /// Whether there is a ``ForeignKeyGuards/Rule/keyUpdates``.
    let hasKeyUpdates: Bool
    /// See ``ForeignKeyGuards/Rule/childCheck``.
    let childCheck: [UInt8]?
    /// Whether one DELETE may name several rows. Their key must consist of integers, for which each server looks up each row in the index.
    @exclusivity(unchecked) private(set) var deletesSeveralRows: Bool = false

    /// A column that an UPDATE may have to set.
    private struct Assignment {
        let column: Int
        /// Its places in the row images; -1 if the after image does not have it.
        let before: Int
        let after: Int
        let changesByItself: Bool
        let isJSON: Bool
        /// Whether it is a stamp if ``ScriptVariable/isStamp(_:of:)`` says so.
        let mayBeStamp: Bool
        /// Whether the last row has changed it.
        var isChanged = false
    }

    /// See ``GuardedColumns``.
    private let keyComparisons: [GuardedColumns.Comparison]
    private let checksumLabels: ColumnLabels
    private let delicateColumns: [Int]
    /// Whether a column can have values for which ``needsLenientMode(_:)`` is true.
    var hasDelicateColumns: Bool { !delicateColumns.isEmpty }
    /// The columns that the script's UPDATEs may have to set; nil if that is not known.
    private let changedColumns: Set<String>?
    private let migration: TableMigration?
    /// See ``conditionsOnAddedColumns(_:)``.
    @exclusivity(unchecked) private var addedConditions: [UInt8] = []
    /// For a column that may have ON UPDATE CURRENT_TIMESTAMP: the variable that is true if it has. It is empty for other columns.
    @exclusivity(unchecked) private var stampVariables: [[UInt8]] = []
    /// Whether the properties for undoing an INSERT and an UPDATE were made. All events of a plan have the same columns.
    @exclusivity(unchecked) private var isPrepared = (forInserts: false, forUpdates: false)
    /// Whether each value of an inserted row is compared by its label in ``UndoTable/comparedLabels`` alone.
    @exclusivity(unchecked) private var hasPlainImage = false
    /// The key's column and its place in the after image, if the key is one integer.
    @exclusivity(unchecked) private var integerKey: (column: Int, place: Int)?
    var hasOneIntegerKey: Bool { integerKey != nil }
    /// It is not an array, because counting references and checking uniqueness took a large part of the time for a row.
    @exclusivity(unchecked) private var assignments = UnsafeMutableBufferPointer<Assignment>.allocate(capacity: 0)
    private var documents = ByteSink(capacity: 0)

    /// - Parameter migration: The one that has made the table's rows; nil if there is none.
    init(_ table: UndoTable, _ guards: ScriptGuards, _ migration: TableMigration?) {
        let (name, columns) = (TableName(table.map), table.columns.guarded)
        self.table = table
        rule = guards.foreignKeys.rules[name] ?? ForeignKeyGuards.Rule()
        changedColumns = guards.survey.tables[name]?.changedColumns
        self.migration = migration
        hasKeyUpdates = rule.keyUpdates != nil
        childCheck = rule.childCheck.map { Array($0.utf8) }
        (keyComparisons, checksumLabels, delicateColumns) = (columns.comparisons, columns.checksumLabels, columns.delicateColumns)
    }

    deinit { assignments.deallocate() }

    /// The conditions that columns which were added after an INSERT still have their first values. Each has ` AND ` before it.
    ///
    /// It prepares ``table`` for another event.
    private func conditionsOnAddedColumns(_ migration: TableMigration) throws(CodecError) -> [UInt8] {
        var conditions = ByteSink(capacity: 256)
        for (column, source) in migration.sources.enumerated() where table.isNamed[column] {
            let name = String(decoding: table.names[column], as: UTF8.self)
            switch source {
            case .added(.null): conditions.append(utf8: " AND \(name) IS NULL")
            case .added(.byDefault): conditions.append(utf8: " AND \(name)<=>DEFAULT(\(name))")
            case .added(.expression(let text)): conditions.append(utf8: " AND \(name)<=>\(text)")
            default: break
            }
        }
        if let (bytes, event, plan) = try migration.addedValues() {
            table.prepare(for: event)
            var writer = ValueWriter()
            var row = try RowReader(bytes.span.bytes, event: event, plan: plan)
            while try row.next() {
                for index in 0..<row.afterCount { compare(row.after(index), of: row, mayBeStamp: false, &writer, into: &conditions) }
            }
        }
        return conditions.bytes.array
    }

    /// Prepares it and its ``table`` for the rows of an event.
    @inline(__always)
    func prepare(for event: RowsEvent) throws(CodecError) {
        table.prepare(for: event)
        if event.action == .insert, !isPrepared.forInserts { try prepareForInserts(like: event) }
        if event.action.kind == .update, !isPrepared.forUpdates { prepareForUpdates() }
    }

    private func findKey() {
        let key = table.isFoundByKey ? table.conditionColumns : []
        let hasIntegerKey =
            !key.isEmpty && key.allSatisfy { [.tiny, .short, .int24, .long, .longLong].contains(table.map.columns[$0].type) }
        deletesSeveralRows = hasIntegerKey
        integerKey = hasIntegerKey && key.count == 1 && table.afterIndices[key[0]] >= 0 ? (key[0], table.afterIndices[key[0]]) : nil
    }

    private func prepareForInserts(like event: RowsEvent) throws(CodecError) {
        isPrepared.forInserts = true
        if let migration {
            addedConditions = try conditionsOnAddedColumns(migration)
            table.prepare(for: event)
        }
        findKey()
        hasPlainImage =
            deletesSeveralRows && addedConditions.isEmpty
            && keyComparisons.indices.allSatisfy {
                table.afterIndices[$0] < 0 || table.conditionColumns.contains($0) || [.plain, .string].contains(keyComparisons[$0])
            }
    }

    private func prepareForUpdates() {
        isPrepared.forUpdates = true
        findKey()
        let (map, name) = (table.map, TableName(table.map))
        stampVariables = map.columns.enumerated().map { index, column in
            guard table.changesByItself[index], !map.primaryKey.contains(where: { $0.column == index }), let columnName = column.name
            else { return [] }
            return Array(ScriptVariable.isStamp(columnName, of: name).utf8)
        }
        let columns = table.isNamed.indices.filter { column in
            guard table.isNamed[column], table.beforeIndices[column] >= 0 else { return false }
            return table.changesByItself[column] || table.map.columns[column].name.flatMap { changedColumns?.contains($0) } ?? true
        }
        assignments.deallocate()
        assignments = .allocate(capacity: columns.count)
        for (index, column) in columns.enumerated() {
            let assignment = Assignment(
                column: column, before: table.beforeIndices[column], after: table.afterIndices[column],
                changesByItself: table.changesByItself[column], isJSON: keyComparisons[column] == .json,
                mayBeStamp: table.isFoundByKey && !stampVariables[column].isEmpty)
            assignments.initializeElement(at: index, to: assignment)
        }
    }

    /// The value of foreign_key_checks for undoing an event; nil to leave it to ``ForeignKeyChecks``.
    func foreignKeyChecks(for event: RowsEvent) -> ForeignKeyGuards.Checks? {
        event.action == .insert ? rule.ofInserts : event.action == .delete ? rule.ofDeletes : rule.ofUpdates
    }

    /// Finds what the statement for a row must set.
    ///
    /// - Returns: Whether the row needs a statement. One that changes no byte would count as a conflict.
    @inline(__always)
    func findChanges(_ row: borrowing RowReader, _ writer: inout ValueWriter) -> Bool {
        guard row.event.hasBefore, row.event.hasAfter else { return true }
        var hasChange = false
        let assignments = assignments
        for index in assignments.indices {
            let assignment = assignments[index]
            let isChanged = assignment.after >= 0 && !row.after(assignment.after).isSame(as: row.before(assignment.before))
            assignments[index].isChanged = isChanged
            if isChanged, !assignment.isJSON { hasChange = true }
        }
        if hasChange { return true }
        for assignment in assignments where assignment.isChanged && !isSameDocument(assignment, of: row, &writer) { return true }
        return false
    }

    /// Whether two JSON values differ only in their encoding, as an empty value and `null` do.
    private func isSameDocument(_ assignment: Assignment, of row: borrowing RowReader, _ writer: inout ValueWriter) -> Bool {
        defer { documents.removeAll(keeping: 4096) }
        writer.write(row.before(assignment.before), as: .sql, into: &documents)
        let middle = documents.count
        writer.write(row.after(assignment.after), as: .sql, into: &documents)
        let texts = documents.unsafeBytes
        return texts.count == 2 * middle && texts[..<middle].elementsEqual(texts[middle...])
            && (try? row.after(assignment.after).isExactInSQL()) == true
    }

    /// Appends the statement that undoes a row's change, up to the part that ``StatementChain/endWrite(isInsert:rowCount:in:)`` adds.
    ///
    /// - Precondition: ``findChanges(_:_:)`` has just returned true for the row.
    /// - Parameter newKey: See ``SQLOutput/write(_:_:newKey:_:into:)``.
    func write(_ row: borrowing RowReader, newKey: Int?, _ writer: inout ValueWriter, into sink: inout ByteSink) {
        switch row.event.action {
        case .delete:
            beginInsert(table.images, in: &sink)
            writeValues(row, newKey: newKey, &writer, into: &sink)
        case .insert:
            sink.append(contentsOf: table.deleteHead)
            writeCondition(row, &writer, into: &sink)
        case .update, .partialUpdate:
            writeAssignments(row, &writer, into: &sink)
            sink.append(" WHERE ")
            writeCondition(row, &writer, into: &sink)
        }
    }

    /// Appends the INSERT for one row, up to its values.
    @inline(__always)
    func beginInsert(_ images: UndoColumns.Images, in sink: inout ByteSink) {
        sink.append(contentsOf: table.insertHead)
        sink.append(contentsOf: images.insertedNames)
        sink.append("SELECT ")
    }

    /// Appends the values of a deleted row, with commas between them.
    @inline(__always)
    func writeValues(_ row: borrowing RowReader, newKey: Int?, _ writer: inout ValueWriter, into sink: inout ByteSink) {
        if !table.columns.filled.values.isEmpty { sink.append(contentsOf: table.columns.filled.values) }
        SQLOutput.writeValues(row, table, newKey: newKey, &writer, into: &sink)
    }

    /// Appends the key of an inserted row, if ``hasOneIntegerKey`` is true.
    @inline(__always)
    func writeIntegerKey(_ row: borrowing RowReader, _ writer: inout ValueWriter, into sink: inout ByteSink) {
        if let (_, place) = integerKey { writer.write(row.after(place), as: .sql, into: &sink) }
    }

    /// Appends the condition that finds an inserted or updated row, unless it was changed since.
    ///
    /// - Precondition: ``findChanges(_:_:)`` has just returned true for the row.
    private func writeCondition(_ row: borrowing RowReader, _ writer: inout ValueWriter, into sink: inout ByteSink) {
        guard row.event.hasBefore else { return writeCondition(ofInserted: row, &writer, into: &sink) }
        guard writeKey(row, &writer, into: &sink) else { return }
        for assignment in assignments where assignment.isChanged {
            compare(row.after(assignment.after), of: row, mayBeStamp: assignment.mayBeStamp, &writer, into: &sink)
        }
    }

    /// Appends the condition that finds an inserted row, unless it was changed since.
    func writeCondition(ofInserted row: borrowing RowReader, _ writer: inout ValueWriter, into sink: inout ByteSink) {
        if hasPlainImage, row.afterRange.count < 2 * ValueChecksum.minBytes {
            return writer.write(after: row, as: .sql, labels: table.comparedLabels, into: &sink)
        }
        if writeKey(row, &writer, into: &sink) {
            for index in 0..<row.afterCount { compare(row.after(index), of: row, mayBeStamp: false, &writer, into: &sink) }
        }
        sink.append(contentsOf: addedConditions)
    }

    /// Appends the condition on a row's key, or on all its columns.
    ///
    /// - Returns: Whether it is on the key.
    @inline(__always)
    private func writeKey(_ row: borrowing RowReader, _ writer: inout ValueWriter, into sink: inout ByteSink) -> Bool {
        guard let (column, place) = integerKey else {
            SQLOutput.writeKeyCondition(row, table, &writer, into: &sink)
            return table.isFoundByKey
        }
        table.comparedLabels.append(column, isFirst: true, to: &sink)
        writer.write(row.after(place), as: .sql, into: &sink)
        return true
    }

    /// Appends a query that finds a row if the server has stored its strings, labels and floating-point numbers as the statement gave them.
    /// It appends nothing if the statement has none.
    ///
    /// - Precondition: ``findChanges(_:_:)`` has just returned true for the row.
    func writeQuery(forRestored row: borrowing RowReader, newKey: Int?, _ writer: inout ValueWriter, into sink: inout ByteSink) {
        let restored = row.event.hasAfter ? assignments.filter(\.isChanged).map(\.column) : Array(table.isNamed.indices)
        let compared = restored.filter { column in
            let definition = table.map.columns[column]
            return keyComparisons[column] != .none && table.beforeIndices[column] >= 0
                && ([.enumeration, .set, .float, .double, .string].contains(definition.type) || ValueChecksum.applies(to: definition))
        }
        guard !compared.isEmpty else { return }
        sink.append("SELECT 1 FROM ")
        sink.append(contentsOf: table.quotedName)
        sink.append(" WHERE ")
        let key = table.isFoundByKey && newKey == nil ? table.conditionColumns : []
        SQLOutput.writeCondition(on: key, table.conditionLabels, isFirst: true, before: true, row, table, &writer, into: &sink)
        SQLOutput.writeCondition(on: compared, table.comparedLabels, isFirst: false, before: true, row, table, &writer, into: &sink)
    }

    private func writeAssignments(_ row: borrowing RowReader, _ writer: inout ValueWriter, into sink: inout ByteSink) {
        table.appendUpdatePrefix(to: &sink)
        var isFirst = true
        for assignment in assignments where assignment.isChanged || assignment.changesByItself {
            let column = assignment.column
            table.assignments.append(column, isFirst: exchange(&isFirst, with: false), to: &sink)
            guard assignment.isChanged else {
                // `c`=`c` stops ON UPDATE CURRENT_TIMESTAMP.
                sink.append(contentsOf: table.names[column])
                continue
            }
            guard assignment.mayBeStamp else {
                writer.write(row.before(assignment.before), as: .sql, into: &sink)
                continue
            }
            // A later change of another column has its own time, which is kept with it.
            sink.append("IF(")
            appendEquality(row.after(assignment.after), of: row, &writer, into: &sink)
            sink.append(",")
            writer.write(row.before(assignment.before), as: .sql, into: &sink)
            sink.append(",")
            sink.append(contentsOf: table.names[column])
            sink.append(")")
        }
    }

    /// Appends ` AND ` and the condition that a row which was found by its key has a value of the after image.
    @inline(__always)
    private func compare(
        _ value: borrowing RowValue, of row: borrowing RowReader, mayBeStamp: Bool, _ writer: inout ValueWriter, into sink: inout ByteSink
    ) {
        let column = value.columnIndex
        let comparison = keyComparisons[column]
        guard comparison != .none else { return }
        if comparison == .string, case let bytes = value.raw, bytes.count >= ValueChecksum.minBytes {
            checksumLabels.append(column, isFirst: false, to: &sink)
            return sink.append(decimal: UInt64(ValueChecksum.checksum(of: bytes)))
        }
        if comparison == .plain || comparison == .string, !mayBeStamp {
            table.comparedLabels.append(column, isFirst: false, to: &sink)
            return writer.write(value, as: .sql, into: &sink)
        }
        sink.append(mayBeStamp ? " AND (" : " AND ")
        appendEquality(value, of: row, &writer, into: &sink)
        guard mayBeStamp else { return }
        sink.append(" OR ")
        sink.append(contentsOf: stampVariables[column])
        sink.append(")")
    }

    private func appendEquality(
        _ value: borrowing RowValue, of row: borrowing RowReader, _ writer: inout ValueWriter, into sink: inout ByteSink
    ) {
        let column = value.columnIndex
        if keyComparisons[column] == .json, (try? value.isExactInSQL()) != true {
            // SQL cannot create the types of some values in the document, but it can create their text.
            sink.append("CAST(CAST(")
            sink.append(contentsOf: table.names[column])
            sink.append(" AS CHAR) AS JSON)<=>CAST(CAST(")
            writer.write(value, as: .sql, into: &sink)
            return sink.append(" AS CHAR) AS JSON)")
        }
        let isShifted = keyComparisons[column] == .shiftedTime
        if isShifted { sink.append("(") }
        SQLOutput.writeCondition(on: column, table.comparedLabels, isFirst: true, before: false, row, table, &writer, into: &sink)
        guard isShifted else { return }
        sink.append(" OR UNIX_TIMESTAMP(")
        sink.append(contentsOf: table.names[column])
        sink.append(") DIV 1+3600<=>")
        sink.append(decimal: value.secondsSince1970 ?? 0)
        sink.append(")")
    }

    /// Whether an update has changed the row's primary key.
    func changesKey(_ row: borrowing RowReader) -> Bool {
        for column in table.conditionColumns where table.isFoundByKey && table.afterIndices[column] >= 0 {
            if !row.after(table.afterIndices[column]).isSame(as: row.before(table.beforeIndices[column])) { return true }
        }
        return false
    }

    /// Whether the statement writes a value that a column can have, but that strict mode refuses.
    func needsLenientMode(_ row: borrowing RowReader) -> Bool {
        for column in delicateColumns where table.beforeIndices[column] >= 0 {
            let value = row.before(table.beforeIndices[column])
            let isDelicate =
                switch value.kind {
                case _ where value.isNull: false
                case .enumeration: value.integer == 0
                case .float: FloatLimit.isBeyond(value, table.wholeDigits[value.columnIndex])
                // ALTER TABLE gives these to existing rows if the new column is NOT NULL.
                case .json, .geometry: value.raw.isEmpty
                default: false
                }
            guard isDelicate else { continue }
            let after = table.afterIndices[value.columnIndex]
            if !row.event.hasAfter || after >= 0 && !row.after(after).isSame(as: value) { return true }
        }
        return false
    }
}

/// The ``GuardedTable`` of each table that is in use.
struct GuardedTables {
    /// The migration that has made the next rows; nil if there is none.
    var migration: TableMigration?
    private let guards: ScriptGuards
    private var maker = UndoTableMaker(comparesAll: false)
    private var known = PlanCache<GuardedTable>()

    init(_ guards: ScriptGuards) { self.guards = guards }

    mutating func removeAll() { known.removeAll() }

    /// The table of an event, prepared for its rows.
    mutating func table(_ plan: (event: RowsEvent, plan: RowPlan)) throws(CodecError) -> GuardedTable {
        let table = known.value(for: plan.plan) { GuardedTable(maker.table(plan.plan.table, for: plan.event), guards, migration) }
        try table.prepare(for: plan.event)
        return table
    }
}
