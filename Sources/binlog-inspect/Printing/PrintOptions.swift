import BinlogInput
import Common
import Synchronization

/// What is printed of the selected transactions, and how.
struct PrintOptions: Sendable {
    enum Format: CaseIterable, Sendable { case text, json, sql, summary, history, transactions, csv }

    var format = Format.text
    /// Whether JSON or CSV is that of `--history`.
    var isHistory = false
    var rows = RowFilter()
    var redaction: Redaction?
    var rewrite = DatabaseRewrite()
    /// Whether text has whole statements, and not only their beginnings.
    var showsWholeStatements = false
    /// The highest number of events, lines of JSON, or SQL statements with changes to print.
    var limit: UInt64?
    /// The length of the intervals in a summary, in seconds; nil for none.
    var interval: UInt64?
    /// The value of `--schema`.
    var schema: SchemaStore?
    /// The options that another command needs to read the inputs, word by word.
    var inputArguments: [String] = []
    /// The value of `--cluster`.
    var cluster: String?
    /// The character set of statements if the binlog does not name it.
    var statementCharset = Charset.unknown
    /// The value of `--writer-time-zone`.
    var writerZone: WriterZone?
    /// Whether JSON shows 64-bit integers as strings.
    var writesInt64AsString = false
    /// Reports tables whose columns have no names or an unknown sign.
    var notices = WarnOnce { _ in }
    /// Shared by all copies of the options.
    let loss: FirstLoss = FirstLoss()

    /// The name of ``AccountTables/database`` after `--rewrite-db`.
    var accountDatabase: String { rewrite.newName(of: AccountTables.database) ?? AccountTables.database }
    /// Whether a CREATE TABLE in the log must not give columns their names. Scripts rely on the keys and values of json and sql, and on how
    /// a condition compares a column that it names by its number.
    var isForScripts: Bool { [.json, .sql].contains(format) && !isHistory || rows.conditions.contains(where: \.comparesNumbered) }
    /// Whether the selection follows rows through new keys and names.
    var followsRows: Bool { isHistory || format == .history }
    /// Whether the output has entries that refer to earlier transactions.
    var tellsStory: Bool { followsRows || format == .csv }
}

/// The first event that makes a history or a CSV file incomplete. The rest is still printed, and then the command fails.
final class FirstLoss: Sendable {
    private let first: Mutex<ToolError?> = Mutex(nil)

    /// Nil if no changes are lost.
    var error: ToolError? { first.withLock { $0 } }

    /// Records an incident, or a fragment of a row event.
    func record(_ type: EventType, in file: String, at offset: UInt64) {
        let reason = "the output is incomplete, because changes were lost or cannot be shown (\(type) event)"
        first.withLock {
            $0 = $0 ?? ToolError(.failure, file: file, offset: offset, reason, hint: "select a time range without this event")
        }
    }
}
