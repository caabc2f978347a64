import Common
import MySQLClient
import MySQLWire
import Synchronization

/// What the server has reported about the rows of each table while a dump was loaded. So no table has to be read again for a ``LoadCheck``.
///
/// Several threads may add to it at once.
final class LoadTally: Sendable {
    /// A warning that the server has not stored what the dump has.
    enum Loss: Hashable {
        /// It has stored another value in this column.
        case value(column: String)
        /// A row was skipped, or has not had a field for each column. With the number of the warning.
        case row(warning: Int)
        /// A statement had more warnings than the server lists.
        case unlisted
    }

    struct Table {
        var rowCount: UInt64 = 0
        /// The ``RowsHead/columns`` of the statements that have added rows.
        var columnLists: Set<Set<String>?> = []
        var losses: Set<Loss> = []
    }

    /// Lets a session list as many warnings as MySQL can. Notes are left out: a generated DECIMAL has one for each row that it rounds.
    static let settings: String = "max_error_count = \(UInt16.max), sql_notes = 0"

    /// NULL in a NOT NULL column (1048, 1263), a value out of range (1264), truncated (1265, 1406), or not of its type (1292, 1299, 1366,
    /// 1367).
    private static let valueWarnings: Set<Int> = [1048, 1263, 1264, 1265, 1292, 1299, 1366, 1367, 1406]
    /// Too few or too many fields (1261, 1262). With IGNORE: a duplicate key (1062, 1586), no partition (1526), a failed check (3819).
    private static let rowWarnings: Set<Int> = [1062, 1261, 1262, 1526, 1586, 3819]

    private let tables = Mutex<[TableName: Table]>([:])

    subscript(name: TableName) -> Table { tables.withLock { $0[name] ?? Table() } }

    /// Adds a statement with rows.
    ///
    /// - Parameter session: has ``settings``, and has run nothing since that statement.
    /// - Throws: if the session cannot read the statement's warnings.
    func add(_ answer: OKPacket, filling columns: Set<String>?, of name: TableName, in session: MySQLSession) throws(ToolError) {
        var losses = answer.warnings == 0 ? [] : Set(try session.rows("SHOW WARNINGS").compactMap(Self.loss(inWarning:)))
        if answer.warnings == .max { losses.insert(.unlisted) }
        tables.withLock { tables in
            tables[name, default: Table()].rowCount += answer.affectedRows
            tables[name]?.losses.formUnion(losses)
            if answer.affectedRows > 0 { tables[name]?.columnLists.insert(columns) }
        }
    }

    /// - Parameter warning: its level, number and message.
    private static func loss(inWarning warning: [String]) -> Loss? {
        guard let number = Int(warning[1]) else { return nil }
        guard valueWarnings.contains(number) else { return rowWarnings.contains(number) ? .row(warning: number) : nil }
        // MySQL names the column only in the message. A warning without one is about an expression, as in a CHECK.
        return warning[2].firstMatch(of: /(?s)^.*[Cc]olumn '(.*)' (?:at row|cannot be null)/).map { .value(column: String($0.1)) }
    }
}
