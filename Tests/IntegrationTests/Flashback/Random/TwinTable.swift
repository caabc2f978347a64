/// A table in which each row has a twin that no mistake has changed. The server has altered the twins with the table, so they show what the
/// rows would be without the mistakes.
struct TwinTable {
    /// The column `k` of a twin is greater by this number.
    static let distance = 1000
    /// The columns in which a row differs from its twin. A lookup can check them.
    private static let keyColumns: Set<String> = ["k", "id", "my_row_id"]

    /// As the server stores it.
    let name: String
    /// What follows the table's name in a SELECT. Each must find a row if it finds its twin, and only then.
    var lookups: [String] = []

    enum Comparison: Equatable {
        case same
        /// The rows that are not like their twins.
        case different(String)
    }

    /// Compares the rows of tables with their twins, in all columns that the tables have today.
    ///
    /// - Parameter zone: the time zone in which the rows were written.
    /// - Returns: a result for each table, in their order.
    /// - Throws: `WrongResult` if a table is missing or has no twins, and `CommandFailed` if it cannot be read.
    static func compare(_ tables: [TwinTable], in database: String, zone: String, on server: ScriptedServer) async throws -> [Comparison] {
        let columns = try await server.query(
            "SELECT TABLE_NAME, COLUMN_NAME, DATA_TYPE FROM information_schema.COLUMNS WHERE TABLE_SCHEMA = '\(database)' "
                + "ORDER BY ORDINAL_POSITION")
        let selects = tables.enumerated().flatMap { number, table in
            let values = columns.filter { $0[0] == table.name && !keyColumns.contains($0[1]) }.map { ", \(shown($0[1], type: $0[2]))" }
            return ["SELECT \(number), k, 'values'\(values.joined()) FROM \(table.name);"]
                + table.lookups.enumerated().map { "SELECT \(number), k, 'found by lookup \($0 + 1)' FROM \(table.name) \($1);" }
        }
        var lines = [[Int: [String]]](repeating: [:], count: tables.count)
        for row in try await server.query("USE \(database.quotedName); SET time_zone='\(zone)';\n" + selects.joined(separator: "\n")) {
            guard row.count > 2, let number = Int(row[0]), let key = Int(row[1]) else {
                throw WrongResult(description: "a row cannot be read: \(row)")
            }
            lines[number][key, default: []].append(row.dropFirst(2).joined(separator: " "))
        }
        return try zip(tables, lines).map { try $0.compare($1) }
    }

    /// - Parameter lines: by the `k` of their rows. Without a key, a row can be there twice.
    private func compare(_ lines: [Int: [String]]) throws -> Comparison {
        guard lines.keys.contains(where: { $0 > Self.distance }) else { throw WrongResult(description: "\(name) has no twins") }
        let differences = Set(lines.keys.map { $0 % Self.distance }).sorted().compactMap { key -> String? in
            let (row, twin) = (lines[key] ?? [], lines[key + Self.distance] ?? [])
            return row.elementsEqual(twin, by: Self.isAlike) ? nil : "row \(key)\nexpected: \(twin)\nfound:    \(row)"
        }
        return differences.isEmpty ? .same : .different(differences.joined(separator: "\n"))
    }

    /// A row may get its original TIMESTAMP back if the server has moved that of its twin: see ``RandomZone/movedInstants``.
    private static func isAlike(_ row: String, _ twin: String) -> Bool {
        row.split(separator: " ", omittingEmptySubsequences: false)
            .elementsEqual(twin.split(separator: " ", omittingEmptySubsequences: false)) { value, other in
                if value == other { return true }
                guard let seconds = Int(other.prefix { $0 != "." }), RandomZone.movedInstants.contains(seconds) else { return false }
                return value == "\(seconds + RandomZone.movedInstants.count)\(other.drop { $0 != "." })"
            }
    }

    /// Whether the server has moved a TIMESTAMP of a row that is not a twin.
    func hasMovedTime(in database: String, on server: ScriptedServer) async throws -> Bool {
        let columns = try await server.query(
            "SELECT COLUMN_NAME FROM information_schema.COLUMNS WHERE TABLE_SCHEMA = '\(database)' AND TABLE_NAME = BINARY '\(name)' "
                + "AND DATA_TYPE = 'timestamp'")
        let selects = columns.map {
            "SELECT FLOOR(UNIX_TIMESTAMP(\($0[0].quotedName))) FROM \(database.quotedName).\(name) WHERE k < \(Self.distance);"
        }
        return try await server.query(selects.joined()).contains { Int($0[0]).map(RandomZone.movedInstants.contains) == true }
    }

    /// An expression that shows all of a value.
    private static func shown(_ column: String, type: String) -> String {
        let name = column.quotedName
        switch type {
        case "tinyint", "smallint", "mediumint", "int", "bigint", "decimal", "double", "year", "date", "time", "datetime": return name
        // A local time can have two meanings.
        case "timestamp": return "UNIX_TIMESTAMP(\(name))"
        case "float": return "\(name)+0e0"
        case "enum", "set": return "\(name)+0"
        case "json": return "HEX(CONCAT(\(name)))"
        default: return "HEX(\(name))"
        }
    }
}
