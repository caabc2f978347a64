import BinlogInput
import Common

/// Text about a table that is printed often, and whether the table is selected: made once for a TABLE_MAP.
final class TablePrinting {
    let isWanted: Bool
    /// Whether a condition names a column, but the names of the columns are not known.
    let lacksNames: Bool
    /// Counts the rows; nil if they are not counted.
    let counts: TableCounts?
    /// `database.table`, for a line of text.
    let textName: [UInt8]
    let texts: ColumnTexts
    /// See ``ColumnTexts``.
    let names: [String]
    let textLabels: ColumnLabels
    let jsonLabels: ColumnLabels
    /// `"database":"…","table":"…"`.
    let jsonName: [UInt8]
    /// `"database","table",`.
    private(set) lazy var csvName: [UInt8] = Printer.csvCells([name.database, name.table])
    /// For SQL output; nil for other output.
    let sql: RedoTable?
    /// The rows that are selected; nil for none.
    let condition: TableCondition?
    /// Whether a column has the type JSON. Its `null` is not SQL's NULL.
    let hasJSON: Bool
    let name: TableName
    /// The columns of the primary key; empty if it has none, or if that is not known.
    let key: [Int]
    /// For each column, whether it is masked in the current row; empty if none is.
    @exclusivity(unchecked) var hidden: [Bool] = []
    /// The columns that are masked in all rows, if ``DerivedValues`` may add others; else empty.
    var redacted: [Bool] = []
    /// A name of `--rewrite-db` that may be a misspelling of its database. Only for SQL output.
    var misspeltRule: String?
    /// Whether ``Redaction/recordRows()`` must be called before its rows are printed.
    var awaitsRedaction: Bool = false
    /// Its last name in the log, under which the keys of its rows are remembered.
    var lastName: TableName
    /// The foreign keys by which its changes reach selected tables. Each is removed when it was reported.
    var cascades: [Cascade] = []
    /// Whether the schema or the binlog's flag shows that the table has children. Otherwise ``cascades`` are only possible.
    var isKnownParent: Bool = true
    private var hasReportedUnknownSigns = false

    struct Cascade {
        let isOnDelete: Bool
        /// The columns whose UPDATE is passed on.
        let columns: [Int]
        let note: String
    }

    func hides(_ column: Int) -> Bool { !hidden.isEmpty && hidden[column] }

    /// - Parameter rows: The rows that are selected.
    init(_ map: TableMapEvent, _ texts: ColumnTexts, _ rows: WantedRows, counts: TableCounts?, isForSQL: Bool) {
        textName = Array(map.printedName.utf8)
        name = TableName(database: map.database, table: map.table)
        (lastName, key) = (name, map.keyColumns)
        (self.counts, self.texts) = (counts, texts)
        (names, textLabels, jsonLabels) = (texts.names, texts.textLabels, texts.jsonLabels)
        var sink = ByteSink(capacity: 64)
        sink.append("\"database\":")
        sink.append(jsonString: map.database)
        sink.append(",\"table\":")
        sink.append(jsonString: map.table)
        jsonName = sink.bytes.array
        if case .matching(let found) = rows { condition = found } else { condition = nil }
        isWanted = condition != nil
        lacksNames = if case .undecidable = rows { true } else { false }
        hasJSON = map.columns.contains { $0.type == .json }
        sql = isForSQL && isWanted ? texts.redoTable(for: map) : nil
    }

    /// Reports that negative numbers of the table may be large unsigned numbers.
    func reportUnknownSigns(_ notices: WarnOnce) {
        if hasReportedUnknownSigns { return }
        hasReportedUnknownSigns = true
        let name = String(decoding: textName, as: UTF8.self)
        notices.logLine(
            about: "the signs of \(name)",
            "\(name): the binlog does not record which integer columns are unsigned; for negative numbers, if_unsigned shows "
                + "the unsigned value; add --schema to determine which value is correct")
    }
}

extension TableMapEvent {
    /// The columns of the primary key. For a table that was altered since, only today's key is known.
    fileprivate var keyColumns: [Int] {
        guard primaryKey.isEmpty, case .exists(let today)? = fate, today.rekeyedBy == nil, let names = today.primaryKey else {
            return primaryKey.map(\.column)
        }
        let columns = names.compactMap { name in today.columns.first { $0.name.lowercased() == name.lowercased() }?.origin }
        return columns.count == names.count ? columns : []
    }

    /// `database.table`, for a line of text.
    var printedName: String { "\(database).\(table)".onOneLine }
}
