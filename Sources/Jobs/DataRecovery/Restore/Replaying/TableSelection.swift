import Common
import Job

/// The tables that the user has named: `shop.coupons`, or `shop.*` for all of a database.
package struct TableSelection: Hashable, Sendable {
    /// A name with an empty table stands for a database. Without names, all tables are selected but the records of `flashback`: the first
    /// repair creates them, and no backup of named databases has them.
    var names: [TableName]
    /// These are not selected, although the names include them.
    var excluded: [TableName] = []

    var databases: Set<String>? { names.isEmpty ? nil : Set(names.map(\.database)) }
    var text: String {
        (names.isEmpty ? "all tables" : Self.text(of: names)) + (excluded.isEmpty ? "" : " except \(Self.text(of: excluded))")
    }

    /// The name of its record of drills. It does not depend on the order of the names, or on what is left out.
    var recordName: String { names.isEmpty ? "*" : Self.text(of: Set(names).sorted()) }

    /// Whether a table is selected; for a database, whether one of its tables may be.
    func contains(_ name: TableName) -> Bool {
        guard Self.isRestorable(name), !excludes(name) else { return false }
        guard !names.isEmpty else { return ![progressDatabase, progressDatabase + "_local"].contains(name.database) }
        return names.contains { $0.database == name.database && ($0.table.isEmpty || name.table.isEmpty || $0 == name) }
    }

    /// Whether a table or a database is left out by name.
    func excludes(_ name: TableName) -> Bool { excluded.contains { $0 == name || $0.table.isEmpty && $0.database == name.database } }

    /// Whether a database is selected as a whole, with its routines, views and events.
    func hasAll(of database: String) -> Bool {
        let name = TableName(database: database, table: "")
        return contains(name) && (names.isEmpty || names.contains(name))
    }

    /// The names as the user would type them.
    static func text(of names: [TableName]) -> String {
        func part(_ text: String) -> String { text.contains(/[.`*]/) ? SQLText.identifier(text) : text }
        return names.map { "\(part($0.database)).\($0.table.isEmpty ? "*" : part($0.table))" }.joined(separator: ", ")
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
