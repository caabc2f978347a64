import BinlogInput
import Common

/// Finds the tables that only the triggers of selected tables have written, if no server can be asked. A statement maps its own table first,
/// and then those of its triggers.
struct TriggerWrites: ReversedOutput {
    private let selection: RowFilter
    private let deliver: (Set<TableName>) -> Void
    /// The open statement: the id of its own table, whether that is selected, and its other tables.
    private var statement: (id: UInt64?, isSelected: Bool, others: Set<TableName>) = (nil, false, [])
    /// The open transaction: whether it has changed a selected table, and the tables that no such trigger has changed.
    private var transaction: (isSelected: Bool, direct: Set<TableName>) = (false, [])
    private var byTriggers: Set<TableName> = []
    private var direct: Set<TableName> = []

    /// - Parameter whole: The filter that selects whole transactions.
    /// - Returns: The names in the binlog.
    static func tables(in log: ExaminedLog, _ whole: RowFilter) throws(ToolError) -> Set<TableName> {
        var (undo, found) = (log.undo, Set<TableName>())
        undo.rows = whole
        try undo.walk(log.plan, TriggerWrites(selection: log.undo.rows) { found = $0 })
        return found
    }

    private init(selection: RowFilter, deliver: @escaping (Set<TableName>) -> Void) {
        self.selection = selection
        self.deliver = deliver
    }

    static var takesMigratedRows: Bool { false }
    func enter(_ format: FileFormat) {}
    func beginStatement() {}
    func makeRoom() {}
    mutating func addTable(_ event: RawSpan, id: UInt64, checksum: ChecksumAlgorithm) { statement.id = statement.id ?? id }

    mutating func undo(_ event: RawSpan, _ header: EventHeader, _ plan: (event: RowsEvent, plan: RowPlan)) {
        let name = TableName(plan.plan.table)
        let isSelected = selection.wants(database: name.database, table: name.table)
        let isOwn = plan.event.tableID == statement.id
        let isCascade = plan.event.flags.contains(.noForeignKeyChecks) && !plan.event.wasUnchecked
        if isSelected { transaction.isSelected = true }
        if isOwn { statement.isSelected = isSelected }
        if isOwn || isCascade { transaction.direct.insert(name) } else { statement.others.insert(name) }
    }

    mutating func endStatement() {
        if statement.isSelected { byTriggers.formUnion(statement.others) } else { transaction.direct.formUnion(statement.others) }
        statement = (nil, false, [])
    }

    mutating func endTransaction() {
        endStatement()
        if transaction.isSelected { direct.formUnion(transaction.direct) }
        transaction = (false, [])
    }

    func finish() { deliver(byTriggers.subtracting(direct)) }
}
