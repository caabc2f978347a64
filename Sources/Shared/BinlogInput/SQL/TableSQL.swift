import Common

/// The parts of SQL statements about a table that are the same for all rows: made once for a TABLE_MAP.
package struct TableSQL {
    /// `` `database`.`table` ``.
    package private(set) var name: [UInt8] = []
    /// The names of the columns in backticks. Columns without a name have an empty one.
    package let columnNames: [[UInt8]]
    package private(set) var insertHead: [UInt8] = []
    package private(set) var updateHead: [UInt8] = []
    package private(set) var deleteHead: [UInt8] = []
    /// The commas between the values of an INSERT.
    package let values: ColumnLabels
    /// `` `a`= ``.
    package let assignments: ColumnLabels
    /// The text before each value of a condition. `whole` finds a row by all known values, and `key` by its primary key.
    package let conditions: (whole: ColumnLabels, key: ColumnLabels)
    /// Whether a name ends with a backslash. MariaDB's client finds the end of such a name only if NO_BACKSLASH_ESCAPES is set.
    package private(set) var needsPlainBackslashes: Bool = false
    private let hasColumnWithBackslash: Bool
    /// Whether an UPDATE that does not name a column may change it (ON UPDATE CURRENT_TIMESTAMP).
    package let changesByItself: [Bool]

    /// - Parameters:
    ///   - map: The table, with its names on the server that executes the statements.
    ///   - comparisons: How each column is compared with a value on that server.
    package init(_ map: TableMapEvent, _ comparisons: [ColumnComparison]) {
        let names = map.columns.map { $0.name.map { ByteSink.identifier($0) } ?? [] }
        columnNames = names
        hasColumnWithBackslash = names.contains(where: Self.endsWithBackslash)
        let comma = Array(", ".utf8)
        values = ColumnLabels(names.map { _ in [] }, separator: comma)
        assignments = ColumnLabels(names.map { $0 + [UInt8(ascii: "=")] }, separator: comma)
        let and = Array(" AND ".utf8)
        conditions = (
            whole: ColumnLabels(zip(comparisons, names).map { $0.label($1, isKey: false) }, separator: and),
            key: ColumnLabels(zip(comparisons, names).map { $0.label($1, isKey: true) }, separator: and)
        )
        changesByItself = map.columns.map { [.timestamp, .timestamp2, .dateTime, .dateTime2].contains($0.type) }
        setName(of: map)
    }

    /// Makes the parts fit another table with the same columns.
    package mutating func setName(of map: TableMapEvent) {
        name = ByteSink.identifier(map.database) + [UInt8(ascii: ".")] + ByteSink.identifier(map.table)
        insertHead = Array("INSERT INTO ".utf8) + name
        updateHead = Array("UPDATE ".utf8) + name + Array(" SET ".utf8)
        deleteHead = Array("DELETE FROM ".utf8) + name + Array(" WHERE ".utf8)
        needsPlainBackslashes = hasColumnWithBackslash || Self.endsWithBackslash(name)
    }

    /// Whether a name in some SQL has a backslash before its closing backtick.
    package static func endsWithBackslash(_ sql: [UInt8]) -> Bool {
        sql.indices.dropFirst().contains { sql[$0] == UInt8(ascii: "`") && sql[$0 - 1] == UInt8(ascii: "\\") }
    }
}

/// SQL that keeps the values of session variables and restores them later.
package struct SavedVariables: Sendable {
    /// `SET @kingbus_sql_mode=@@SESSION.sql_mode,…`
    package let saving: String
    /// `SET @@SESSION.sql_mode=@kingbus_sql_mode,…`
    package let restoring: String

    package init(_ names: [String]) {
        saving = "SET " + names.map(Self.save).joined(separator: ",")
        restoring = "SET " + names.map(Self.restore).joined(separator: ",")
    }

    package static func save(_ name: String) -> String { "@kingbus_\(name)=@@SESSION.\(name)" }
    package static func restore(_ name: String) -> String { "@@SESSION.\(name)=@kingbus_\(name)" }
}
