import BinlogInput
import Common

/// The parts of the SQL for repeating row changes that are the same for all rows of a table. They are made once for a TABLE_MAP.
final class RedoTable {
    /// The parts that are the same for all tables with the same columns, apart from the name in ``parts``.
    struct Columns {
        fileprivate let parts: TableSQL
        fileprivate let comparisons: [ColumnComparison]
        fileprivate let closesCondition: [Bool]
        fileprivate let isGenerated: [Bool]

        init(_ map: TableMapEvent) {
            comparisons = map.columns.map { ColumnComparison($0) }
            parts = TableSQL(map, comparisons)
            closesCondition = comparisons.map { !$0.ending(isKey: false).isEmpty }
            isGenerated = map.columns.map { $0.isGenerated || $0.isHidden }
        }
    }

    private let map: TableMapEvent
    private let parts: TableSQL
    /// Whether the binlog names all columns.
    private let isNamed: Bool

    /// The beginning of the statement that sets a MariaDB sequence; nil for other tables. A sequence is a table with one row, and a
    /// statement can only set the whole row.
    let setValueHead: [UInt8]?

    let updateHead: [UInt8]
    let deleteHead: [UInt8]
    let values: ColumnLabels
    let assignments: ColumnLabels
    /// See ``TableSQL/needsPlainBackslashes``.
    var needsPlainBackslashes: Bool { parts.needsPlainBackslashes }
    /// Whether a condition on a column ends with a parenthesis.
    let closesCondition: [Bool]
    let changesByItself: [Bool]
    /// Whether a column is generated or hidden, so that a statement must not give it a value. Only a schema shows generated ones.
    let isGenerated: [Bool]
    let hasGenerated: Bool
    /// Nil if the table does not depend on the time zone.
    let zoned: ZonedTable?
    /// The JSON columns that statements write or compare.
    private let jsonColumns: [Int]
    private var hasReportedZone = false
    /// The last round of ``TriggerMarks`` that has had the table, and a bit for each kind of change in it.
    var marked: (round: Int, kinds: Int) = (0, 0)
    /// Integer columns for which the binlog does not say whether they are unsigned.
    private let unsignedUnknown: [Int]

    // Made for the images of the last event.
    private var beforeColumns: [UInt8] = []
    private var afterColumns: [UInt8] = []
    private(set) var insertHead: [UInt8] = []
    /// The place of each column in the before image; -1 if the image does not have it.
    private(set) var beforeIndices: [Int] = []
    /// The values of the before image by which a row is found.
    private(set) var conditionIndices: [Int] = []
    private(set) var conditionLabels: ColumnLabels

    init(_ map: TableMapEvent, _ columns: Columns) {
        var parts = columns.parts
        parts.setName(of: map)
        self.map = map
        self.parts = parts
        isNamed = map.columns.allSatisfy { $0.name != nil }
        setValueHead = SequenceTable.matches(map) == true ? Array("DO SETVAL(".utf8) + parts.name + Array(", ".utf8) : nil
        updateHead = parts.updateHead
        deleteHead = parts.deleteHead
        values = parts.values
        assignments = parts.assignments
        changesByItself = parts.changesByItself
        conditionLabels = parts.conditions.whole
        (closesCondition, isGenerated) = (columns.closesCondition, columns.isGenerated)
        zoned = ZonedTable(map, parts, columns.comparisons, isUndone: false)
        jsonColumns = map.columns.indices.filter { map.columns[$0].type == .json && !map.columns[$0].isGenerated }
        hasGenerated = isGenerated.contains(true)
        unsignedUnknown = map.columns.indices.filter { map.columns[$0].isUnsigned == nil && map.columns[$0].type.isInteger }
    }

    /// The name of a column, for expressions that change a part of its value.
    func columnName(_ column: Int) -> String? { isNamed ? String(decoding: parts.columnNames[column], as: UTF8.self) : nil }

    /// Prepares the parts that depend on which columns the images of an event have.
    ///
    /// - Throws: `unsupported` if the rows cannot be written without the names of the columns.
    func prepare(for event: RowsEvent) throws(CodecError) {
        if !isNamed, event.action != .insert || !event.hasAllColumns {
            throw unknown("its column names, which are required except to insert full rows")
        }
        guard event.beforeColumns != beforeColumns || event.afterColumns != afterColumns else { return }
        beforeColumns = event.beforeColumns
        afterColumns = event.afterColumns
        insertHead = parts.insertHead
        if isNamed {
            let columns = map.columns.indices.filter { event.afterColumns[bit: $0] && !isGenerated[$0] }.map { parts.columnNames[$0] }
            insertHead += Array(" (".utf8) + columns.joined(separator: Array(", ".utf8)) + [UInt8(ascii: ")")]
        }
        insertHead += Array(" VALUES (".utf8)
        var count = 0
        beforeIndices = map.columns.indices.map { index in
            guard event.beforeColumns[bit: index] else { return -1 }
            defer { count += 1 }
            return count
        }
        guard count > 0 || event.action == .insert else { throw unknown("any column of the changed rows") }
        let key = map.primaryKey.map { beforeIndices[$0.column] }
        let isFoundByKey = !key.isEmpty && !key.contains(-1)
        conditionIndices =
            isFoundByKey ? key : map.columns.indices.filter { beforeIndices[$0] >= 0 && !isGenerated[$0] }.map { beforeIndices[$0] }
        conditionLabels = isFoundByKey ? parts.conditions.key : parts.conditions.whole
    }

    /// - Throws: `unsupported` if a value of the row may be negative or large, and the binlog does not say which.
    func checkSigns(_ rows: borrowing RowReader) throws(CodecError) {
        for column in unsignedUnknown {
            guard let index = rows.afterIndex(of: column), let value = rows.after(index).integer else { continue }
            if Int64(bitPattern: value) < 0 { throw unknown("whether its column \(column + 1) is unsigned") }
        }
    }

    /// Reports that the time zone of the table's writers is not known.
    func reportZone(_ notices: WarnOnce) {
        guard !hasReportedZone else { return }
        hasReportedZone = true
        notices.logLine(
            about: "the time zone of \(map.printedName)",
            "\(map.printedName): a generated column, index or CHECK constraint depends on the time zone in which the rows were written; "
                + "using the server's default (override it with --writer-time-zone)")
    }

    /// - Throws: `unsupported` if the statement for a row writes or compares JSON that SQL cannot create exactly.
    func checkJSON(_ rows: borrowing RowReader) throws(CodecError) {
        for column in jsonColumns {
            let before = rows.event.hasBefore ? beforeIndices[column] : -1
            var isExact = before < 0 || !conditionIndices.contains(before) || (try? rows.before(before).isExactInSQL()) != false
            let after = rows.event.hasAfter ? rows.afterIndex(of: column) : nil
            if isExact, let after, before < 0 || !rows.after(after).isSame(as: rows.before(before)) {
                isExact = (try? rows.after(after).isExactInSQL()) != false
            }
            guard !isExact else { continue }
            throw CodecError(
                .unsupported, at: 0,
                "\(map.printedName): a JSON value contains a binary string or a TIMESTAMP, which SQL cannot write exactly; exclude its "
                    + "transaction, or apply it with mysqlbinlog")
        }
    }

    private func unknown(_ what: String) -> CodecError {
        CodecError(
            .unsupported, at: 0,
            "\(String(decoding: parts.name, as: UTF8.self)): the binlog does not record \(what); a server with "
                + "binlog_row_metadata=FULL logs this information, and --schema can supply it")
    }
}

extension RowsEvent {
    fileprivate var hasAllColumns: Bool { (0..<columnCount).allSatisfy { afterColumns[bit: $0] } }
}
