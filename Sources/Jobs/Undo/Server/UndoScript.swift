import BinlogInput
import Common
import Terminal

/// The SQL before, between and after the statements of `--output sql`.
///
/// Both MySQL and MariaDB accept it, whatever the settings of the session are. Statements that only one of them has are in version
/// comments, which the other one skips.
enum UndoScript {
    private static let saved = SavedVariables([
        "character_set_client", "character_set_results", "collation_connection", "time_zone", "sql_mode", "foreign_key_checks",
        "sql_auto_is_null", "sql_safe_updates", "completion_type",
    ])

    /// `\C utf8mb4` sets the character set of the client `mysql`. With another one, the client can take a byte inside a character for a
    /// quote.
    ///
    /// - Parameter notes: Notes for readers of the script, one line each.
    static func prologue(_ notes: [String]) -> String {
        """
        # SQL by flashback \(kingbusVersion), to be read by mysql or mariadb. It undoes row changes, the last transaction first.

        """ + notes.map { "# \($0.onOneLine)\n" }.joined() + settings
    }

    private static let settings = """
        \(saved.saving)\(RowSession.checkConstraints(SavedVariables.save));
        \\C utf8mb4
        \(session.map { "\($0);\n" }.joined())
        """

    /// Statements that set the session to what the script needs.
    static let session = [
        "SET NAMES utf8mb4 COLLATE utf8mb4_general_ci",
        "SET @@SESSION.time_zone='+00:00',@@SESSION.sql_mode='\(RowSession.sqlMode)',"
            + "@@SESSION.foreign_key_checks=0,@@SESSION.sql_auto_is_null=0,@@SESSION.sql_safe_updates=0,@@SESSION.completion_type=0"
            + RowSession.checkConstraints { "@@SESSION.\($0)=0" },
    ]

    static let epilogue = "\(saved.restoring)\(RowSession.checkConstraints(SavedVariables.restore));\n"
}

/// The script that is written. Threads append their statements to it in turn.
final class SQLFile: @unchecked Sendable {  // Only the thread whose turn it is uses it.
    private var file: OutputFile

    /// - Parameter notes: See ``UndoScript/prologue(_:)``.
    init(_ file: consuming OutputFile, notes: [String]) throws(ToolError) {
        self.file = file
        try append(UndoScript.prologue(notes))
    }

    func append(_ statements: RawSpan) throws(ToolError) { try file.write(statements) }

    private func append(_ text: String) throws(ToolError) { try append(Array(text.utf8).span.bytes) }

    func finish() throws(ToolError) {
        try append(UndoScript.epilogue)
        try file.finish()
    }
}
