import BinlogInput
import Glibc
import MySQLClient
import Terminal

/// The selection of changes, and the passes over them. ``examine(_:)`` makes a plan, and each ``UndoMode`` has its own later passes.
package struct UndoEngine {
    /// The kind of output.
    package enum Output: String, CaseIterable, Sendable {
        case sql, binlog
    }

    var mode = UndoMode.write
    package var output = Output.sql
    package var transactions = TransactionFilter()
    package var rows = RowFilter()
    /// New names of databases. Filters, the schema and the output use them instead of those in the input.
    package var rewrite = DatabaseRewrite()
    /// Bytes of memory to use, in addition to the largest event and its reversal. A quarter of them is for the content of compressed
    /// transactions.
    package var maxMemory = 64 << 20
    package var temporaryFolder = "/tmp"
    var schema: SchemaStore?
    package var hints = TableHints()
    /// Whether deleted rows come back under new keys from the server. This is for SQL, and for DELETEs only: to undo a change before the
    /// DELETE, the old key is needed.
    package var givesNewKeys = false
    /// Whether SQL has only the statements that change rows, without ``ScriptGuards`` and comparisons.
    package var isPlain: Bool = false
    /// Whether SQL may fire triggers.
    package var firesTriggers: Bool = false
    /// Whether the output is SQL that queries the server before it writes. It needs no warnings about what the inputs do not show.
    var isGuarded: Bool { output == .sql && !isPlain && !mode.hasTarget }
    /// Whether the output is a binlog file. A server applies its rows without comparing them.
    var writesBinlog: Bool { output == .binlog && !mode.hasTarget }
    /// Whether all later changes of the rows must be known. `--not-in` has its own, stricter rules for them.
    var needsLaterRows: Bool { writesBinlog && !trustsValues && !mustBeTail }
    /// Whether a restored row gets today's default in a column that was added later, if its right value there is not known.
    package var usesDefaults = false
    /// The value of `--writer-time-zone`.
    package var writerZone: WriterZone?
    /// Whether a repair or binlog output goes on although the binlog does not show all later changes of its rows.
    package var trustsValues = false
    /// Whether the undone transactions must be the last ones of the binlog, and no transaction that is kept may depend on them.
    var mustBeTail = false
    /// Only transactions that begin at this byte of the first file or after it are undone.
    package var startPosition: UInt64 = 0
    /// Only transactions that begin before this byte of the last file are undone; nil for the end of the file.
    package var stopPosition: UInt64?
    /// Only the transactions that begin at these places are undone; nil for all.
    package var positions: Positions?
    /// Whether a change is undone although the binlog lacks what a foreign key has done to other rows because of it, or although a foreign
    /// key may pass the undoing on to rows that are kept.
    package var ignoresCascades = false
    /// The copy that is examined in the place of a server, and what the target had executed before the end of the copy was read.
    var serverCopy: (copy: CopiedLog, executed: Target.Executed)?
    /// The server of `--repair` or `--verify`, which may have the files after the last input.
    var server: Target?
    /// The login at the target, for inputs that are the same server.
    var targetLogin: Credentials?
    /// With `--whole-rows`: the runs that the target knows.
    var runs: [String: RunProgress.State] = [:]
    /// The names of the target's runs that have rows in ``UndoMemory``.
    var rememberedRuns: [[UInt8]] = []
    /// The tables of ``RunProgress`` whose changes are undone like others. A repair that is taken back must be forgotten, and a server
    /// that is rewound must get the tables that the others have.
    var undoneOwnTables: [String] {
        mode.isRewind ? [RunProgress.tableName, RunProgress.memoryTableName] : mode == .repair ? [RunProgress.memoryTableName] : []
    }
    /// Whether an examination uses a ``DefinitionSieve``. It must be able to read the inputs again.
    var siftsDefinitions: Bool = false
    /// Whether to show the progress of reading and writing on the user's terminal, if there is one.
    package var showsProgress = false
    /// Warnings that do not depend on the inputs.
    var warnings: [String] = []
    /// The value of `--password-file`.
    package var passwordFile: String?
    /// The inputs that are archives.
    package var archives: [String: ArchiveInput] = [:]
    /// Writes a line to stderr.
    package var logLine: (String) -> Void = { _ in }
    var blockBytes = BlockList.defaultBlockBytes

    /// Threads that work on work units at the same time.
    var threadCount = max(1, min(maxThreadCount, sysconf(Int32(_SC_NPROCESSORS_ONLN))))
    private static let maxThreadCount = 4

    /// The progress of a search for the statements that define tables; nil if it is not shown.
    ///
    /// - Parameter byteCount: Nil if it is not known.
    func definitionMeter(of byteCount: UInt64?) -> ProgressMeter? {
        showsProgress ? ProgressMeter("flashback: reading definitions", of: byteCount) : nil
    }
}

extension UndoEngine {
    /// An engine that selects all changes.
    package init(_ mode: UndoMode) { self.init(mode: mode) }
}
