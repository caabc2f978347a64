import Common
import Job
import MySQLClient
import MySQLWire

/// The definition of a table, as far as it is needed to copy and to compare its rows.
struct TableShape {
    struct Column: Hashable {
        /// How a value gets from one server to another without loss.
        enum Kind: Hashable {
            /// Its text is exact.
            case number
            /// Its own text has only six digits, or a fixed number of decimals.
            case float
            /// BIT, ENUM and SET: labels can be alike, or be numbers.
            case numbered
            case time
            case json
            /// The stored bytes.
            case bytes
        }

        let name: String
        let kind: Kind
        /// Whether it is a FLOAT.
        let isShortFloat: Bool

        /// - Parameter type: as `SHOW COLUMNS` prints it.
        init(name: String, type: String) {
            self.name = name
            isShortFloat = type.hasPrefix("float")
            kind =
                switch type.prefix(while: \.isLetter) {
                case "tinyint", "smallint", "mediumint", "int", "bigint", "decimal": .number
                case "float", "double": .float
                case "bit", "enum", "set": .numbered
                case "date", "time", "datetime", "timestamp", "year": .time
                case "json": .json
                default: .bytes
                }
        }

        var quoted: String { SQLText.identifier(name) }

        /// The expression that reads it for a copy.
        var copied: String { kind == .float ? "\(quoted) + 0e0" : kind == .numbered ? "CAST(\(quoted) AS UNSIGNED)" : quoted }

        /// An expression that has the same text in the table and in its copy. In JSON, the DECIMAL 2.50 becomes the double 2.5.
        var compared: String { kind == .float ? copied : kind == .json ? "CAST(CAST(\(quoted) AS CHAR) AS JSON)" : quoted }

        /// How it enters a checksum.
        var form: RowChecksum.Form { kind == .number ? .number : kind == .float ? .floatingPoint : kind == .time ? .printed : .long }

        /// The condition that it has the same value in the restored row `r` as a column of the same type in the row `p`.
        func isSame(as present: String) -> String {
            let values = ["p.\(SQLText.identifier(present))", "r.\(quoted)"]
            return values.map { kind == .json ? "CAST(CAST(\($0) AS CHAR) AS JSON)" : "CAST(\($0) AS BINARY)" }.joined(separator: " <=> ")
        }
    }

    /// The number of rows and a sum over all stored values, in any order of the rows.
    struct Checksum: Hashable {
        let rows: UInt64
        let sum: String
    }

    /// The character sets that have characters which utf8mb3 lacks.
    static let wideCharsets: [String] = ["utf8mb4", "utf16", "utf16le", "utf32", "gb18030"]

    let name: TableName
    /// Without generated columns.
    let columns: [Column]
    /// The clauses of its foreign keys, from `CONSTRAINT` on.
    let foreignKeys: [String]
    /// Whether a generated value or an index may depend on the session's time zone.
    let dependsOnZone: Bool
    /// `SHOW CREATE TABLE` after the table's name, without foreign keys.
    private let body: [UInt8]

    init(of name: TableName, in session: MySQLSession) throws(ToolError) {
        self.name = name
        let all = try session.rows("SHOW COLUMNS FROM \(name.quoted)")
        columns = all.filter { !Self.isGenerated($0) }.map { Column(name: $0[0], type: $0[1]) }
        // A default value may have bytes that are not UTF-8.
        let text = try session.query("SHOW CREATE TABLE \(name.quoted)").rows.first?.last.flatMap(\.self) ?? []
        let header = "CREATE TABLE \(SQLText.identifier(name.table))".utf8.count
        var (lines, keys) = ([[UInt8]](), [String]())
        for line in text.dropFirst(header).split(separator: UInt8(ascii: "\n")) {
            let clause = /\s\s(CONSTRAINT `(?:[^`]|``)*` FOREIGN KEY .*?),?/
            let key = String(decoding: line, as: UTF8.self).wholeMatch(of: clause.matchingSemantics(.unicodeScalar))
            if let key { keys.append(String(key.1)) } else { lines.append(Array(line)) }
        }
        if let end = lines.firstIndex(where: { $0.first == UInt8(ascii: ")") }), end > 0, lines[end - 1].last == UInt8(ascii: ",") {
            lines[end - 1].removeLast()
        }
        body = Array(lines.joined(separator: [UInt8(ascii: "\n")]))
        foreignKeys = keys
        let hasExpression = columns.count < all.count || String(decoding: body, as: UTF8.self).contains(/KEY `[^\n]*[(,]\(/)
        dependsOnZone = hasExpression && all.contains { $0[1].hasPrefix("timestamp") }
    }

    /// - Parameter column: a row of `SHOW COLUMNS`.
    static func isGenerated(_ column: [String]) -> Bool {
        column[5].contains("VIRTUAL GENERATED") || column[5].contains("STORED GENERATED")
    }

    /// The definitions of its columns, indexes and checks, each with its name. A column's begins with that name.
    var parts: [(name: String, isColumn: Bool, text: String)] {
        String(decoding: body, as: UTF8.self).split(separator: "\n").dropFirst().prefix { $0.hasPrefix("  ") }.compactMap { line in
            let text = String(line.dropFirst(2).dropLast(line.hasSuffix(",") ? 1 : 0))
            var reader = SQLReader(Array(text.utf8))
            guard !reader.take("PRIMARY") else { return ("PRIMARY", false, text) }
            let isColumn = reader.word == nil
            while reader.word != nil { reader.advance() }
            return reader.takeName().map { ($0, isColumn, text) }
        }
    }

    /// The definition of a column after its name.
    func definition(of column: String) -> String? {
        parts.first { $0.isColumn && $0.name == column }.map { String($0.text.dropFirst(SQLText.identifier(column).count + 1)) }
    }

    /// The part of that definition which decides what values the column can have: the type, the character set and NOT NULL.
    func type(of column: String) -> String? {
        guard let text = definition(of: column).map({ Array($0.utf8) }) else { return nil }
        var (reader, end) = (SQLReader(text), 0)
        let attributes: Set<String?> = ["DEFAULT", "AUTO_INCREMENT", "COMMENT", "ON", "GENERATED", "INVISIBLE", "SRID", "STORAGE"]
        while !reader.isAtEnd, !attributes.contains(reader.word) {
            end = reader.range.upperBound
            reader.advance()
        }
        return String(decoding: text[..<end], as: UTF8.self)
    }

    /// The table options that give a column without a character set its own.
    var textOptions: String {
        String(String(decoding: body, as: UTF8.self).firstMatch(of: /(?m)^\).*? (DEFAULT CHARSET=\w+(?: COLLATE=\w+)?)/)?.1 ?? "")
    }

    /// The number of its unique keys of any kind.
    var uniqueKeyCount: Int { parts.count { $0.text.hasPrefix("PRIMARY ") || $0.text.hasPrefix("UNIQUE ") } }

    /// The definitions of its partitions of RANGE or LIST, in their order.
    var partitions: [(name: String, text: String)] {
        String(decoding: body, as: UTF8.self).matches(of: /(?m)^[( ](PARTITION `?([^` ]+)`? VALUES .*? ENGINE = \w+)/).map {
            (String($0.2), String($0.1))
        }
    }

    /// The names of its CHECK constraints.
    var checks: [String] { parts.filter { $0.text.hasPrefix("CONSTRAINT ") }.map(\.name) }

    /// Its foreign keys.
    var keys: [ForeignKeyClause] { foreignKeys.compactMap { ForeignKeyClause($0, in: name.database) } }

    var columnList: String { columns.map(\.quoted).joined(separator: ", ") }

    /// Its FLOAT columns, each with the table's name.
    var shortFloats: [String] { columns.filter(\.isShortFloat).map { "\(name.plain).\($0.name)" } }

    /// Its ENUM and SET columns with a `?` in a label that may stand for a character of four bytes, each with the table's name. MySQL
    /// prints definitions in utf8mb3, so no dump and no copy has such a character.
    var maskedLabels: [String] {
        let usual = String(decoding: body, as: UTF8.self).firstMatch(of: /(?m)^\).* DEFAULT CHARSET=(\w+)/)?.1
        return parts.compactMap { part in
            let labelled = /`(?:[^`]|``)*` (?:enum|set)(\((?:'(?:[^']|'')*',?)+\))(?: CHARACTER SET (\w+))?/
            guard part.isColumn, let match = part.text.prefixMatch(of: labelled.matchingSemantics(.unicodeScalar)),
                match.1.utf8.contains(UInt8(ascii: "?")), let charset = match.2 ?? usual, Self.wideCharsets.contains(String(charset))
            else { return nil }
            return "\(name.plain).\(part.name)"
        }
    }

    /// Its JSON columns with a value that differs from the value of its text, each with the table's name.
    func inexactJSONColumns(in session: MySQLSession) throws(ToolError) -> [String] {
        var found: [String] = []
        for column in columns where column.kind == .json {
            let rows = try session.rows("SELECT 1 FROM \(name.quoted) WHERE \(column.quoted) <> \(column.compared) LIMIT 1")
            if !rows.isEmpty { found.append("\(name.plain).\(column.name)") }
        }
        return found
    }

    /// Those of its ``shortFloats`` with a value that uses all six digits of a dump, and has no further ones.
    func roundedColumns(in session: MySQLSession) throws(ToolError) -> [String] {
        var found: [String] = []
        for column in columns where column.isShortFloat && type(of: column.name)?.hasPrefix("float(") == false {
            let (value, text) = (column.quoted, "CONCAT(\(column.quoted))")
            let digits = "TRIM('0' FROM REPLACE(TRIM('-' FROM SUBSTRING_INDEX(\(text), 'e', 1)), '.', ''))"
            let condition = "LENGTH(\(digits)) >= 6 AND ABS(\(value) - \(text)) <= ABS(\(value)) * 6e-8"
            if try !session.rows("SELECT 1 FROM \(name.quoted) WHERE \(condition) LIMIT 1").isEmpty {
                found.append("\(name.plain).\(column.name)")
            }
        }
        return found
    }

    /// A line about the ``shortFloats`` of a dump; empty if there are none.
    static func note(onRounded columns: [String]) -> String {
        columns.isEmpty
            ? "" : "A SQL dump keeps only six digits of a FLOAT, so values from the backup may be rounded: \(Wording.list(columns))\n"
    }

    /// The statement that creates an empty table like it, without foreign keys.
    func creating(_ copy: TableName) -> [UInt8] { Array("CREATE TABLE \(copy.quoted)".utf8) + body }

    /// - Parameters:
    ///   - table: this table or a copy.
    ///   - asDumped: whether a FLOAT counts only with the digits that a dump has.
    func checksum(of table: TableName, in session: MySQLSession, asDumped: Bool = false) throws(ToolError) -> Checksum {
        let values = columns.map { RowChecksum.value(asDumped && $0.isShortFloat ? $0.quoted : $0.compared, as: $0.form) }
        let row = try session.rows("SELECT \(RowChecksum.countAndSum(of: RowChecksum.hash(of: values))) FROM \(table.quoted)").first
        guard let row, let count = UInt64(row[0]) else {
            throw ToolError(.failure, "\(session.name) did not return a row count for \(table.plain)")
        }
        return Checksum(rows: count, sum: row[1])
    }

    /// The statements that compute a copy's generated values again in the server's own zone. Rows are copied in UTC, since other zones
    /// have hours twice.
    func recomputing(_ copy: TableName) -> [String] {
        guard dependsOnZone else { return [] }
        return ["SET time_zone = @@GLOBAL.time_zone", "ALTER TABLE \(copy.quoted) FORCE, ALGORITHM=COPY", "SET time_zone = '+00:00'"]
    }

    /// The same for those of some tables that need it; nothing if the server is in UTC.
    static func recomputing(_ tables: [TableName], in session: MySQLSession) throws(ToolError) -> [String] {
        guard try session.value("SELECT @@system_time_zone") != "UTC" else { return [] }
        var statements = ["SET foreign_key_checks = 0"]
        for table in tables { statements += try TableShape(of: table, in: session).recomputing(table) }
        return statements
    }

    /// The columns of each unique key, the primary key first. Keys with an expression or a prefix are left out.
    static func uniqueKeys(of table: TableName, in session: MySQLSession) throws(ToolError) -> [[String]] {
        let parts = try session.rows("SHOW INDEX FROM \(table.quoted)").filter { $0[1] == "0" }
        var names: [String] = []
        for part in parts where !names.contains(part[2]) { names.append(part[2]) }
        return names.map { name in parts.filter { $0[2] == name } }.filter { $0.allSatisfy { !$0[4].isEmpty && $0[7].isEmpty } }
            .map { $0.map { $0[4] } }
    }
}
