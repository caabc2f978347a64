import Common

/// The tables that the user has named: `shop.coupons`, or `shop.*` for all of a database.
package struct TableSelection: Hashable {
    /// A name with an empty table stands for a database. Without names, all tables are selected.
    var names: [TableName]

    var databases: Set<String>? { names.isEmpty ? nil : Set(names.map(\.database)) }
    var text: String {
        names.isEmpty ? "all tables" : names.map { $0.table.isEmpty ? "\($0.database).*" : $0.plain }.joined(separator: ", ")
    }

    /// Whether a table is selected; for a database, whether one of its tables may be.
    func contains(_ name: TableName) -> Bool {
        guard Self.isRestorable(name) else { return false }
        return names.isEmpty || names.contains { $0.database == name.database && ($0.table.isEmpty || name.table.isEmpty || $0 == name) }
    }

    /// Whether a name is outside of MySQL's own databases.
    package static func isRestorable(_ name: TableName) -> Bool { !SQLText.systemDatabases.contains(name.database) }

    /// Reads `shop.coupons`, `shop.*` or ``` `my.shop`.`a b` ```; nil for other text.
    package static func name(parsing text: String) -> TableName? {
        guard let match = text.wholeMatch(of: /(`(?:[^`]|``)+`|[^.`*]+)\.(`(?:[^`]|``)+`|[^.`*]+|\*)/.matchingSemantics(.unicodeScalar))
        else { return nil }
        func plain(_ part: Substring) -> String {
            guard part.utf8.first == UInt8(ascii: "`") else { return part == "*" ? "" : String(part) }
            return SQLText.name(betweenBackticks: String(decoding: part.utf8.dropFirst().dropLast(), as: UTF8.self))
        }
        return TableName(database: plain(match.1), table: plain(match.2))
    }
}
