import TestSupport

@testable import Common

/// A log of DDL statements, for tests of what is known of its tables.
struct SchemaLog {
    var history: TableHistory
    /// The last statement's place.
    private(set) var order: UInt64 = 0

    /// - Parameter today: CREATE TABLE statements in the database `d`.
    init(today: String = "", foldsTableNames: Bool = false) throws {
        history = TableHistory(today: try TableSchema.tables(parsing: Array("USE d; \(today)".utf8)), foldsTableNames: foldsTableNames)
    }

    /// A log of a server that may not have said whether it ignores letter case.
    init(today: String = "", ignoresCase: Bool?, isCopied: Bool? = nil) throws {
        let tables = try TableSchema.tables(parsing: Array("USE d; \(today)".utf8))
        history = TableHistory(today: tables, ignoresCase: ignoresCase, expectsCopies: isCopied == true) { _, table in
            table == "t" ? isCopied : nil
        }
    }

    /// Adds statements. `rows x` stands for a TABLE_MAP of the table `x`.
    mutating func add(all texts: [String]) {
        for text in texts {
            if text.hasPrefix("rows ") { history.addRows(database: "d", table: String(text.dropFirst("rows ".count))) } else { add(text) }
        }
    }

    /// Adds a statement, and returns its place in the log.
    @discardableResult
    mutating func add(_ text: String, threadID: UInt32 = 1, isMariaDB: Bool = false) -> UInt64 {
        order += 1
        let statement = TableStatement(text, TableStatement.Session(database: "d", threadID: threadID, isMariaDB: isMariaDB))
        if let statement { history.add(statement, at: order, place: "#\(order)") }
        let bytes = Array(text.utf8)
        if let trigger = CopyTrigger(bytes.span.bytes, in: TableStatement.Session(database: "d")) { history.add(trigger) }
        return order
    }

    /// The columns that a table had at a place: names, and labels of ENUM and SET if they are known; or why that is not known.
    func columns(of map: TableMapEvent, at order: UInt64) -> String {
        var map = map
        do { try history.complete(&map, at: order) } catch { return "\(error)" }
        return map.columns.map { column in
            let labels = column.labels.map { String(decoding: $0, as: UTF8.self) }.joined(separator: "|")
            return (column.name ?? "?") + (labels.isEmpty ? "" : "(\(labels))")
        }.joined(separator: ", ")
    }

    /// What became of the table of an event.
    func fate(of map: TableMapEvent, at order: UInt64) -> String {
        switch history.fate(of: map, at: order) {
        case .unknown(let gap): return "unknown: \(gap)"
        case .dropped(let statement, let recreation):
            return "dropped by \(statement.place)" + (recreation.map { ", recreated by \($0.place)" } ?? "")
        case .replaced(let statement): return "replaced by \(statement.place)"
        case .exists(let today):
            let fates = today.fates.map { fate in
                switch fate {
                case .dropped(let statement): return "dropped by \(statement.place)"
                case .kept(let column):
                    let changes = column.changes.map { "\($0.aspect) \($0.statement?.place ?? "unseen")" }
                    return ([column.name] + changes).joined(separator: " ")
                }
            }
            let emptied = today.emptiedBy.map { ", emptied by \($0.place)" } ?? ""
            return "\(today.table)\(emptied): " + fates.joined(separator: "; ")
        }
    }
}

extension TableStatement {
    init?(_ text: String, _ session: Session = Session(database: "d")) {
        let bytes = Array(text.utf8)
        self.init(bytes.span.bytes, in: session)
    }
}

extension TableMapEvent {
    /// The event that maps a table of the database `d`.
    ///
    /// - Parameters:
    ///   - columns: As in CREATE TABLE. Columns without a character set use utf8mb4.
    ///   - isFull: Whether binlog_row_metadata is FULL.
    static func mapping(_ table: String, _ columns: String, isFull: Bool = false) throws -> TableMapEvent {
        let tables = try TableSchema.tables(parsing: Array("CREATE TABLE t (\(columns)) DEFAULT CHARSET=utf8mb4".utf8))
        var map = try TableMapEvent(decoding: RowScript.tableMap([]).span.bytes, checksum: .crc32)
        map.table = table
        map.columns = tables[0].columns.map { TableMapEvent.Column($0, isFull: isFull) }
        return map
    }
}

extension TableMapEvent.Column {
    /// The column as a server maps it.
    init(_ schema: ColumnSchema, isFull: Bool = false) {
        let length = schema.numbers.first ?? 0
        let bytes = length * (schema.charset?.characterBytes ?? 1)
        let (type, metadata): (ColumnType, Int) =
            switch schema.type {
            case "tinyint": (.tiny, 0)
            case "smallint": (.short, 0)
            case "mediumint": (.int24, 0)
            case "bigint": (.longLong, 0)
            case "float": (.float, 4)
            case "double": (.double, 8)
            case "decimal": (.newDecimal, length << 8 | schema.numbers[1])
            case "bit": (.bit, length)
            case "year": (.year, 0)
            case "date": (.date, 0)
            case "time": (.time2, length)
            case "datetime": (.dateTime2, length)
            case "timestamp": (.timestamp2, length)
            case "char", "binary": (.string, bytes)
            case "varchar", "varbinary": (.varchar, bytes)
            case "tinytext", "tinyblob": (.blob, 1)
            case "text", "blob": (.blob, 2)
            case "mediumtext", "mediumblob": (.blob, 3)
            case "longtext", "longblob": (.blob, 4)
            case "json": (.json, 4)
            case "point", "geometry": (.geometry, 4)
            case "enum": (.enumeration, schema.labels.count < 256 ? 1 : 2)
            case "set": (.set, schema.labels.count > 32 ? 8 : (schema.labels.count + 7) / 8)
            default: (.long, 0)
            }
        self.init(type: type, metadata: metadata, isNullable: true)
        if type.hasSign { isUnsigned = schema.isUnsigned }
        if type.hasCollation { collation = (schema.holdsText ? schema.charset : .binary)?.someCollation }
        if type == .geometry { geometryType = schema.type == "point" ? 1 : 0 }
        guard isFull else { return }
        name = schema.name
        labels = schema.labels.map { Array($0.utf8) }
        if !labels.isEmpty { collation = schema.charset?.someCollation }
        isVisible = schema.isVisible
    }
}
