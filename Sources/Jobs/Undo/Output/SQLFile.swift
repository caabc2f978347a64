import BinlogInput
import Common
import Terminal

/// The script that is written, with the SQL before and after its transactions. Threads append their statements to it in turn.
///
/// Both MySQL and MariaDB accept it, whatever the settings of the session are. Statements that only one of them has are in version
/// comments, which the other one skips.
final class SQLFile: @unchecked Sendable {  // Only the thread whose turn it is uses it.
    private static let variables = [
        "character_set_client", "character_set_results", "collation_connection", "time_zone", "sql_mode", "foreign_key_checks",
        "sql_auto_is_null", "sql_safe_updates", "completion_type",
    ]
    private static let explanation = [
        "It checks the server before it writes. A statement changes its row only if the row is as the binlog left it, and only if",
        "the statement before it succeeded. SET autocommit begins and commits each transaction. To edit the SQL, use flashback --plain.",
    ]

    private var file: OutputFile
    private let saved: SavedVariables
    private let isGuarded: Bool

    /// - Parameters:
    ///   - guards: Nil for plain statements.
    ///   - notes: What is unknown about the tables, one line each. Only a plain script has them, because the guards query the server.
    init(_ file: consuming OutputFile, guards: ScriptGuards?, notes: [String]) throws(ToolError) {
        self.file = file
        isGuarded = guards != nil
        saved = SavedVariables(Self.variables + (guards == nil ? [] : ["autocommit", "group_concat_max_len"]))
        let title = "SQL by flashback \(kingbusVersion), to be read by mysql or mariadb. It undoes row changes, the last transaction first."
        try append(([title] + (isGuarded ? Self.explanation : notes)).map { "# \($0.onOneLine)\n" }.joined())
        try append("\(saved.saving)\(RowSession.checkConstraints(SavedVariables.save));\n")
        // This sets the character set of the client. With another one, the client can take a byte inside a character for a quote.
        try append("\\C utf8mb4\n")
        try append(UndoScript.session.map { "\($0);\n" }.joined())
        try guards?.write { (text) throws(ToolError) in try append(text) }
    }

    func append(_ statements: RawSpan) throws(ToolError) { try file.write(statements) }

    private func append(_ text: String) throws(ToolError) { try append(Array(text.utf8).span.bytes) }

    func finish() throws(ToolError) {
        if isGuarded { try append(StatementChain.end) }
        try append("\(saved.restoring)\(RowSession.checkConstraints(SavedVariables.restore));\n")
        try file.finish()
    }
}
