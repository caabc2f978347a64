import Common

/// The size and the identity of a plan. A separate pass over the changes finds them before the first change is undone.
final class PlanSummary {
    /// Transactions with rows that are to be undone.
    fileprivate(set) var transactionCount: UInt64 = 0
    fileprivate(set) var rowCount: UInt64 = 0
    fileprivate(set) var tables: [TableName: Set<String>] = [:]
    /// The statements that undo the changes in each table: INSERT, UPDATE or DELETE.
    fileprivate(set) var statements: [TableName: Set<String>] = [:]
    /// For each table without a known primary key: the transactions that have deleted rows in it, the number of the last one, and those rows.
    fileprivate(set) var keylessDeletions: [TableName: (transactions: UInt64, last: UInt64, rows: UInt64)] = [:]
    /// Whether foreign keys may have changed other rows without row events.
    fileprivate(set) var mayHideCascades = false
    /// The columns that such an UPDATE has changed, by their names today.
    fileprivate(set) var updatedColumns: [TableName: Set<String>] = [:]
    /// Whether some rows were changed with `foreign_key_checks=0`.
    fileprivate(set) var hasUncheckedRows = false
    /// Whether there are such rows, or rows that a foreign key has changed.
    fileprivate(set) var hasUncheckedOrCascadedRows: Bool = false
    /// The number of statements with rows that are to be undone. One statement changes a row only once.
    fileprivate(set) var statementCount: UInt64 = 0
    /// The numbers of the small transactions that are undone whole; the last transaction has 1.
    fileprivate(set) var smallTransactions: RangeSet<UInt64> = RangeSet()
    /// The numbers of the larger transactions whose rows depend on each other, because triggers have written some of them.
    fileprivate(set) var jointTransactions: RangeSet<UInt64> = RangeSet()
    /// The tables whose columns have no names.
    fileprivate(set) var namelessTables: Set<TableName> = []
    /// A SHA-256 that identifies the changes. It covers the rows, time, server and transaction of each change, from the last change to the
    /// first. It does not depend on the files that contain them. If the same change was made twice, it is included twice.
    fileprivate(set) var identity: [UInt8] = []

    /// See ``Plan/inexactStatements``.
    let inexactStatements: [TableName: Set<String>]
    /// See ``Plan/filledBySQL``.
    let filledBySQL: Set<TableName>

    init(of plan: Plan) { (inexactStatements, filledBySQL) = (plan.inexactStatements, plan.filledBySQL) }

    /// The limits of a small transaction.
    static let maxSmallRows: UInt64 = 100
    fileprivate static let maxSmallBytes = 4 << 20

    /// The identity as text.
    var run: String { Self.text(identity) }
    /// The name of a repair of the same changes.
    var repairRun: String { Self.text(identity.withUnsafeBytes { sha256($0.bytes) }) }

    private static func text(_ digest: [UInt8]) -> String { digest.map { ($0 < 16 ? "0" : "") + String($0, radix: 16) }.joined() }
}

/// Collects a ``PlanSummary`` from the changes.
struct PlanSummaryOutput: ReversedOutput, ~Copyable {
    private let summary: PlanSummary
    private let areJoined: (Set<TableName>) -> Bool
    private var isInTransaction = false
    private var isNewStatement = false
    /// The summary's counts before the open transaction, and the bytes of its rows.
    private var transaction: (statements: UInt64, rows: UInt64, bytes: Int) = (0, 0, 0)
    private var transactionTables: Set<TableName> = []
    /// Whether rows were read whose GTID event was not read yet. Events are read backwards, so the GTID event comes after the rows.
    private var isUnnamed = false
    /// The name that each table has today, and the kinds of its changes that the summary has.
    private var tables = PlanCache<(name: TableName, actions: [RowsEvent.Action])>()
    private var digested: [UInt8] = []

    /// - Parameter areJoined: See ``UndoEngine/summary(_:joining:)``.
    init(_ summary: PlanSummary, areJoined: @escaping (Set<TableName>) -> Bool) {
        self.summary = summary
        self.areJoined = areJoined
    }

    /// A run must stay the same run if a table is altered before it is continued.
    static var takesMigratedRows: Bool { false }

    mutating func enter(_ format: FileFormat) { tables.removeAll() }
    mutating func beginStatement() { isNewStatement = true }
    mutating func addTable(_ event: RawSpan, id: UInt64, checksum: ChecksumAlgorithm) {}
    mutating func makeRoom() {}

    mutating func undo(
        _ event: RawSpan, _ header: EventHeader, _ plan: (event: RowsEvent, plan: RowPlan)
    ) throws(CodecError) {
        if !isInTransaction {
            summary.transactionCount += 1
            transaction = (summary.statementCount, summary.rowCount, 0)
            transactionTables.removeAll(keepingCapacity: true)
        }
        transaction.bytes += plan.event.rows.count
        isInTransaction = true
        isUnnamed = true
        if isNewStatement { summary.statementCount += 1 }
        isNewStatement = false
        if plan.event.wasUnchecked { summary.hasUncheckedRows = true }
        if plan.event.flags.contains(.noForeignKeyChecks) { summary.hasUncheckedOrCascadedRows = true }
        let earlierCount = summary.rowCount
        var rows = try RowReader(event, event: plan.event, plan: plan.plan)
        let map = plan.plan.table
        let hidesCascades = plan.event.action != .insert && plan.event.flags.isDisjoint(with: [.noForeignKeyChecks, .showsCascades])
        if hidesCascades { summary.mayHideCascades = true }
        var updated: [Int] = []
        while try rows.next() {
            summary.rowCount += 1
            for column in map.columns.indices where hidesCascades && plan.event.hasAfter && !updated.contains(column) {
                guard let before = rows.beforeIndex(of: column), let after = rows.afterIndex(of: column) else { continue }
                if !rows.before(before).isSame(as: rows.after(after)) { updated.append(column) }
            }
        }
        let tableName = record(plan.plan, plan.event.action)
        transactionTables.insert(tableName)
        for column in updated {
            let name = map.today?.columns.first { $0.origin == column }?.name ?? map.columns[column].name
            if let name { summary.updatedColumns[tableName, default: []].insert(name) }
        }
        if plan.event.action == .delete, map.primaryKey.isEmpty {
            var deleted = summary.keylessDeletions[tableName] ?? (transactions: 0, last: 0, rows: 0)
            if deleted.last != summary.transactionCount { deleted.transactions += 1 }
            summary.keylessDeletions[tableName] = (
                deleted.transactions, summary.transactionCount, deleted.rows + summary.rowCount - earlierCount
            )
        }
        beginPart(.rows)
        digested.append(littleEndian: header.timestamp)
        digested.append(littleEndian: header.serverID)
        digested += map.database.utf8
        digested.append(0)
        digested += map.table.utf8
        digested.append(0)
        digested += sha256(event.extracting(EventHeader.byteCount..<plan.event.rows.upperBound))
        endPart()
    }

    /// Adds a table and a kind of change to the summary, and returns the table's name today.
    private mutating func record(_ plan: RowPlan, _ action: RowsEvent.Action) -> TableName {
        let known = tables.find(plan)
        if let known, known.actions.contains(action) { return known.name }
        if !UndoTable.knowsNames(of: plan.table) { summary.namelessTables.insert(TableName(plan.table)) }
        // The server has the table as it is today, so its present names are needed.
        let (name, columns) = plan.table.namesToday
        summary.tables[name, default: []].formUnion(columns)
        summary.statements[name, default: []].insert(action.undoingStatement)
        tables.insert((name, (known?.actions ?? []) + [action]), for: plan)
        return name
    }

    mutating func endStatement() {}

    mutating func endTransaction() {
        guard isInTransaction else { return }
        isInTransaction = false
        let number = summary.transactionCount..<summary.transactionCount + 1
        let isJoint = transactionTables.count > 1 && areJoined(transactionTables)
        if summary.rowCount - transaction.rows > PlanSummary.maxSmallRows || transaction.bytes > PlanSummary.maxSmallBytes {
            if isJoint { summary.jointTransactions.insert(contentsOf: number) }
        } else if isJoint || summary.statementCount > transaction.statements + 1 {
            summary.smallTransactions.insert(contentsOf: number)
        }
        beginPart(.end)
        endPart()
    }

    mutating func name(_ event: RawSpan, _ header: EventHeader, checksum: ChecksumAlgorithm) throws(CodecError) {
        guard isUnnamed else { return }
        isUnnamed = false
        beginPart(.gtid)
        if header.type == .mariaDBGTID {
            let event = try MariaDBGTIDEvent(decoding: event, checksum: checksum)
            digested += event.gtid.description.utf8
        } else if let gtid = try GTIDEvent(decoding: event, checksum: checksum).gtid {
            digested += gtid.description.utf8
        }
        endPart()
    }

    mutating func finish() {}

    // MARK: - The identity

    /// The parts of the identity.
    private enum Part: UInt8 {
        case rows = 1
        case end, gtid
    }

    private mutating func beginPart(_ part: Part) {
        digested.removeAll(keepingCapacity: true)
        digested += summary.identity
        digested.append(part.rawValue)
    }

    private mutating func endPart() { summary.identity = sha256(digested.span.bytes) }
}
