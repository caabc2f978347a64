import BinlogInput
import Common

/// What is to be undone, in the order of the inputs.
struct Plan {
    var inputs: [PlannedInput] = []
    var units: [WorkUnit] = []
    /// The transactions that are kept, from the first one that is undone: see ``Planner/listsKept``.
    var keptUnits: [WorkUnit] = []
    /// With a target: the tables in which changes are kept that are later than undone ones.
    var laterTables: Set<TableName> = []
    /// For a repair: the first later statement without row images that may have changed an undone table, by that table's name today.
    var laterStatements: [TableName: String] = [:]
    /// With a target: the places in the log of the kept row events that rollback SQL may have written.
    var scriptEvents: RangeSet<UInt64> = RangeSet()
    /// Whether the filters may select only some row changes of a transaction.
    var maySplitTransactions: Bool = false
    /// If rows are written to a target: the undoing statements (INSERT, UPDATE or DELETE) that need a value which SQL cannot create. The keys
    /// are today's names of the tables, in lower case.
    var inexactStatements: [TableName: Set<String>] = [:]
    /// Likewise, the tables with deleted rows and a later column whose value for those rows only an SQL expression can give.
    var filledBySQL: Set<TableName> = []
    /// See ``LaterLog/isOfCopy``.
    var isForCopy = false
    /// Whether a transaction is undone that a run of flashback has made.
    var takesRunBack = false
    /// What the guards of SQL output need; nil unless it ``UndoEngine/isGuarded``.
    var survey: ScriptSurvey?
    /// Comments for the head of plain SQL output.
    var notes: [String] = []
    /// Whether later row changes are kept while earlier ones are undone. Foreign keys must then be checked, to protect rows to which kept
    /// rows refer.
    var keepsLaterRows = false
    /// What the binlog shows about foreign keys to the undone tables.
    var references = References()
    /// The number of transactions that the command selects, and that earlier runs of it have already undone.
    var undoneCount: UInt64 = 0
    /// The first change that the command selects but does not undo now, because the change came after the unfinished run that the command
    /// continues; nil if there is none.
    var laterChange: String?
    /// The changes of tables.
    var history: TableHistory?
    /// The statements that give names to columns; nil with a schema, and until all of them are known.
    var naming: TableHistory?
    /// The tables whose changes are left out. Copies of the plan share them.
    let shadows = ShadowTables()
    /// For a ``RewindJob``: the XIDs of the transactions that are selected, prepared, and not ended.
    var preparedXA: [String] = []
    /// For a ``RewindJob``: the XA transactions whose end is selected, and whose XA PREPARE is not.
    var endedXA: [EndedXA] = []

    struct EndedXA: Hashable {
        /// As in statements: `X'6b',X'',1`.
        var xid: String
        /// The GTID of the XA PREPARE, and the input that has it.
        var gtid: GTID
        var path: String
    }
}

/// An input of the preflight.
final class PlannedInput: @unchecked Sendable {  // Only the preflight counts users and closes the file; threads only read it.
    /// The path for messages.
    let path: String
    /// The place of the file in the log.
    let place: FilePlace
    private(set) var file: SeekableFile
    /// The last format in the file, for the preflight.
    var format: FileFormat?
    /// The number of users of the open file: the preflight while it reads it, work units, and XA transactions whose end is not known.
    private var userCount = 1

    init(path: String, file: consuming SeekableFile, place: FilePlace) {
        self.path = path
        self.place = place
        self.file = file
    }

    /// Keeps the file open until one more ``release()``.
    func retain() { userCount += 1 }

    /// Closes the file if it is not needed any more.
    func release() {
        userCount -= 1
        if userCount == 0 { file.close() }
    }
}

extension RowsEvent.Action {
    /// The first word of the statement that undoes such a change.
    var undoingStatement: String {
        switch self {
        case .insert: "DELETE"
        case .update, .partialUpdate: "UPDATE"
        case .delete: "INSERT"
        }
    }
}
