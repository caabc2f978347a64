import BinlogInput
import MySQLClient
import Terminal

/// The options of the command line.
struct InspectOptions {
    static let tool = "binlog-inspect"

    var filter = TransactionFilter()
    var print = PrintOptions()
    var hints = TableHints()
    var verify = false
    var showsUncommitted = false
    /// Characters of the bars in a summary; 0 for no bars.
    var barWidth = 0
    /// Threads that print.
    var threadCount = 1
    /// Whether to wait for more at the end of the last input.
    var follows = false
    /// Events of the first file that begin before this byte are not printed.
    var startPosition: UInt64 = 0
    /// The first event of the last file that begins at or after this byte ends the reading; nil for the end of the file.
    var stopPosition: UInt64?
    /// The value of `--password-file`.
    var passwordFile: String?
    /// The inputs that are archives.
    var archives: [String: ArchiveInput] = [:]
    /// Why the node that is read may lack the newest transactions; nil if there is no such reason.
    var lag: String?
    /// Lets another thread end the waiting.
    var stopper = Stopper()
    /// Counts the bytes that were read.
    var meter: ProgressMeter?
    /// Whether the output goes to a terminal.
    var isForTerminal = true
    /// Writes a line to stderr.
    var logLine: (String) -> Void = { _ in }
    /// Writes a notice to stderr.
    var logNotice: (String) -> Void = { _ in }

    /// Whether the output is an answer to a question, and not all that the inputs have.
    var asks: Bool { !filter.isEmpty || !print.rows.isEmpty || print.tellsStory }
}
