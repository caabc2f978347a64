import BinlogInput
import Common
import MySQLClient

/// A condition under which the recovery script stops with an error. The script runs later than the command, while the application writes.
struct ScriptGuard {
    /// Has the reason, or NULL.
    static let variable: String = "@kingbus_stop"
    /// The ``ScriptStop`` with that reason.
    private static let stopping: String = String(decoding: ScriptStop.head, as: UTF8.self) + "\(variable) IS NULL, 'OFF', \(variable))"
    /// The script's last statements. They give a client that has gone on after an error its session back, and repeat the reason.
    static let ending: [String] = ["/*!50720 SET transaction_read_only = DEFAULT */", stopping]

    let condition: String
    /// MySQL prints only 200 characters of it.
    let reason: String

    /// Keeps the reason for ``stopping``, unless there is an earlier one.
    var recording: String {
        "SET \(Self.variable) = IF(\(Self.variable) IS NULL AND (\(condition)), \(SQLText.quoted(reason)), \(Self.variable))"
    }

    /// The statements that stop the script before it changes anything. A client that goes on after an error, as it does with pasted text,
    /// cannot write until ``ending``. A client that stops at the error keeps its session as it was.
    static func before(_ guards: [ScriptGuard]) -> [String] {
        let writable = "/*!50720 SET transaction_read_only = \(variable) IS NOT NULL */"
        return ["SET \(variable) = NULL"] + guards.map(\.recording) + [stopping, writable]
    }

    /// Stops if a table has got a name that the script needs.
    static func isFree(_ table: TableName) -> ScriptGuard {
        ScriptGuard(
            condition: "EXISTS (SELECT 1 FROM information_schema.tables WHERE \(names(table, "table_schema", "table_name")))",
            reason: "Nothing was changed: \(table.plain) exists now. Run kingbus-ctl restore again")
    }

    /// Stops if the foreign keys that refer to a table are not these. The others would follow the table when it is set aside.
    static func hasOnlyChildren(_ table: TableName, keyCount: Int) -> ScriptGuard {
        let keys = "information_schema.referential_constraints WHERE \(names(table, "unique_constraint_schema", "referenced_table_name"))"
        return ScriptGuard(
            condition: "(SELECT COUNT(*) FROM \(keys)) > \(keyCount)",
            reason:
                "Nothing was changed: more foreign keys refer to \(table.plain). Run kingbus-ctl restore again, as a user who sees all tables"
        )
    }

    /// Stops unless some columns of a table are defined as they are in a session now.
    static func hasColumns(_ columns: [String], of table: TableName, asIn session: MySQLSession) throws(ToolError) -> ScriptGuard {
        let sum =
            "SELECT IFNULL(SUM(CRC32(CONCAT_WS(' ', column_name, column_type, is_nullable, collation_name))), 0) FROM"
            + " information_schema.columns WHERE \(names(table, "table_schema", "table_name")) AND column_name IN (\(SQLText.list(columns)))"
        return ScriptGuard(
            condition: "(\(sum)) <> \(try session.value(sum))",
            reason: "Nothing was changed: the columns of \(table.plain) have changed. Run kingbus-ctl restore again, with --into")
    }

    /// Stops unless the triggers of a table are as they are in a session now. A new one would fire, and the script would replace a changed
    /// one by its former text.
    static func hasTriggers(on events: [String], of table: TableName, asIn session: MySQLSession) throws(ToolError) -> ScriptGuard {
        let sum =
            "SELECT IFNULL(SUM(CRC32(CONCAT(trigger_name, action_statement))), 0) FROM information_schema.triggers WHERE"
            + " \(names(table, "event_object_schema", "event_object_table")) AND event_manipulation IN (\(SQLText.list(events)))"
        return ScriptGuard(
            condition: "(\(sum)) <> \(try session.value(sum))",
            reason: "Nothing was changed: the triggers of \(table.plain) differ. Run kingbus-ctl restore again. Both accounts need TRIGGER")
    }

    private static func names(_ table: TableName, _ database: String, _ name: String) -> String {
        "\(database) = \(SQLText.quoted(table.database)) AND \(name) = \(SQLText.quoted(table.table))"
    }
}
