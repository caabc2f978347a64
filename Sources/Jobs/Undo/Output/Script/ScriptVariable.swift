import Common
import LogFormat

/// The names of the user variables in which the guards keep the server's responses for later statements.
enum ScriptVariable {
    /// True if a column has ON UPDATE CURRENT_TIMESTAMP.
    static func isStamp(_ column: String, of table: TableName) -> String { name("stamp", table.quoted + SQLText.identifier(column)) }
    /// True if a table has the rows of ``ScriptSurvey/restoredRows``.
    static func hasRestoredRows(of table: TableName) -> String { name("restored", table.quoted) }
    /// The value of foreign_key_checks for UPDATEs whose cascades are in the binlog.
    static func checksUpdates(of table: TableName) -> String { name("checks", table.quoted) }
    /// The text of the statement that stops the script if rows of a table have child rows.
    static func childCheck(of table: TableName) -> String { name("children", table.quoted) }
    /// The text of the statement that stops the script if child rows refer to keys that a table does not have any more.
    static func orphanCheck(of table: TableName) -> String { name("orphans", table.quoted) }

    /// A variable's name has at most 64 characters, and ignores letter case.
    private static func name(_ kind: String, _ subject: String) -> String {
        "@kingbus_\(kind)_\(String(Chain(digesting: Array(subject.utf8).span.bytes).low >> 16, radix: 16))"
    }
}
