import Common
import MySQLClient

/// Lets the server with the restored tables show what MySQL does with values. It uses only temporary tables.
struct ValueProbe {
    private let session: MySQLSession
    private let restored: TableShape
    private let present: TableShape

    init(of restored: TableShape, in session: MySQLSession, for present: TableShape) {
        (self.session, self.restored, self.present) = (session, restored, present)
    }

    private var table: String { TableName(database: restored.name.database, table: "kingbus_probe").quoted }

    /// An expression that differs for different values of a column, in any time zone.
    ///
    /// - Parameter type: the column's type.
    static func bytes(of column: String, type: String) -> String {
        type.hasPrefix("timestamp") ? "HEX(CONCAT(UNIX_TIMESTAMP(\(column))))" : "HEX(CAST(\(column) AS BINARY))"
    }

    /// Whether the present column takes each restored value unchanged. A strict mode would not show that: it lets MySQL round.
    func fits(_ column: TableShape.Column, into name: String) throws(ToolError) -> Bool {
        guard let type = present.type(of: name) else { return false }
        guard type != restored.type(of: column.name) || present.textOptions != restored.textOptions else { return true }
        let isOrdered =
            [.number, .float, .time].contains(column.kind) && present.columns.contains { $0.name == name && $0.kind == column.kind }
        let same =
            isOrdered
            ? "a <=> b"
            : "CAST(a AS BINARY) <=> CAST(b AS BINARY) OR CAST(CONVERT(a USING utf8mb4) AS BINARY) = CAST(CONVERT(b USING utf8mb4) AS BINARY)"
        let creating =
            "CREATE TEMPORARY TABLE \(table) (b \(type)) \(present.textOptions)"
            + " SELECT \(column.quoted) a, \(column.quoted) b FROM \(restored.name.quoted)"
        return try value("SELECT COUNT(*) FROM \(table) WHERE (\(same)) IS NOT TRUE", after: [creating]) == "0"
    }

    /// The value that ADD COLUMN gives to existing rows, as a literal for ``bytes(of:type:)``. Nil if it depends on the row, the time
    /// or the session.
    ///
    /// - Parameters:
    ///   - definition: that of ADD COLUMN.
    ///   - type: the column's type today.
    func initialValue(of definition: String, type: String) throws(ToolError) -> String? {
        let computed = /(?i)\b(DEFAULT\s*(\(|CURRENT_TIMESTAMP|NOW|LOCALTIME)|AUTO_INCREMENT|SERIAL)/
        guard definition.unicodeScalars.allSatisfy(\.isASCII), !definition.contains(computed) else { return nil }
        // These have no empty value, so the result depends on the algorithm of the ALTER TABLE.
        guard !type.contains(/^(json|geom|point|line|polygon|multi|vector).*NOT NULL/) else { return nil }
        let statements = [
            "CREATE TEMPORARY TABLE \(table) (a INT) \(present.textOptions) SELECT 1 a", "ALTER TABLE \(table) ADD b \(definition)",
            "ALTER TABLE \(table) MODIFY b \(type)",
        ]
        let literal = try value("SELECT QUOTE(\(Self.bytes(of: "b", type: type))) FROM \(table)", after: statements)
        return type.hasPrefix("timestamp") && literal != "NULL" ? nil : literal
    }

    /// Nil if the server refuses a statement.
    private func value(_ query: String, after statements: [String]) throws(ToolError) -> String? {
        // The table needs no primary key. Not every release has the setting, and not every user may set it.
        _ = try session.refusal(of: "SET sql_require_primary_key = 0")
        var isAccepted = true
        for statement in statements where isAccepted { isAccepted = try session.refusal(of: statement) == nil }
        let value = isAccepted ? try? session.value(query) : nil
        _ = try session.refusal(of: "DROP TEMPORARY TABLE IF EXISTS \(table)")
        return value
    }
}
