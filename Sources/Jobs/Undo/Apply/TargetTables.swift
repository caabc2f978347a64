import BinlogInput
import Common
import MySQLClient
import MySQLWire

/// What the target says about the tables of a ``PlanSummary``.
struct TargetTables {
    private static let inexactJSON = "contains a JSON value of a type that SQL cannot reproduce"

    /// Why changes cannot be undone; one for each table.
    private(set) var obstacles: [Obstacle] = []
    private(set) var tables: [TableName: TargetTable] = [:]
    /// The tables in which the undoing would fire a trigger.
    private(set) var triggered: [TableName] = []
    /// The tables with values that SQL cannot create.
    private var inexact: [TableName] = []
    private var triggers: [TableName: [TableTrigger]] = [:]
    /// Whether the user sees all tables, and so all foreign keys.
    let knowsForeignKeys: Bool
    /// Whether no row may lose its parent. Otherwise the rows return to a state that they had, in which some may have been without one.
    var guardsForeignKeys = false

    /// Whether BINLOG statements are needed.
    var hasRowEvents: Bool { !triggered.isEmpty || !inexact.isEmpty }

    /// Queries the target.
    ///
    /// - Parameter changes: Whether the tables are changed, and not only read.
    init(_ summary: PlanSummary, on target: Target, changes: Bool, _ rule: TriggerRule = .undo) throws(ToolError) {
        knowsForeignKeys = target.definitions.knowsForeignKeys
        for (name, columns) in summary.tables.sorted(by: { $0.key < $1.key }) {
            var table = TargetTable()
            if let obstacle = try Self.obstacle(name, columns, &table, on: target, changes: changes) {
                obstacles.append(obstacle)
            }
            guard changes else { continue }
            let own = try TableTrigger.all(of: name, on: target)
            triggers[name] = own
            let firing = summary.statements[name, default: []].intersection(own.map(\.event))
            let inexactStatements = summary.inexactStatements[name.lowercased, default: []]
            table.replacedStatements = inexactStatements.union(rule == .fire ? [] : firing)
            if rule != .fire, !firing.isEmpty { triggered.append(name) }
            if !inexactStatements.isEmpty { inexact.append(name) }
            if rule == .fire, !firing.isDisjoint(with: inexactStatements) {
                block("\(name.quoted) \(Self.inexactJSON), and BINLOG statements do not fire triggers: omit --triggers fire")
            }
            if table.replacedStatements.contains("INSERT"), summary.filledBySQL.contains(name.lowercased) {
                block(
                    "the rows of \(name.quoted) require BINLOG statements, which cannot compute the time for a column that was added "
                        + "later: add --use-defaults to use the current default")
            }
            Self.addForeignKeys(of: name, in: target.definitions, to: &table)
            tables[name] = table
        }
        guard rule != .undo else { return }
        for (name, table) in tables where !writers(of: name, summary, rule).isEmpty {
            tables[name]?.statementsOfTriggers = Self.statementsOfTriggers(in: name, table, summary, rule)
        }
        let marked = tables.filter { !$0.value.statementsOfTriggers.isEmpty }.keys
        for name in marked.sorted() {
            for other in writers(of: name, summary, rule) where other > name && marked.contains(other) {
                guard writers(of: other, summary, rule).contains(name) else { continue }
                block(
                    "triggers of \(name.quoted) and \(other.quoted) write to each other, so rows written by triggers cannot be "
                        + "distinguished from rows written directly: use --triggers undo")
            }
        }
    }

    /// The other tables whose triggers the changes have fired, and which may have written to a table.
    private func writers(of name: TableName, _ summary: PlanSummary, _ rule: TriggerRule) -> [TableName] {
        triggers.filter { other, list in
            other != name
                && list.contains { trigger in
                    summary.statements[other]?.contains(trigger.undoingStatement) == true
                        && ((rule == .fire ? trigger.written : trigger.inserted).contains(name.lowercased)
                            || trigger.callsProcedure && triggers[name]?.isEmpty == true)
                }
        }.keys.sorted()
    }

    private static func statementsOfTriggers(in name: TableName, _ table: TargetTable, _ summary: PlanSummary, _ rule: TriggerRule) -> Set<
        String
    > {
        let statements = summary.statements[name, default: []]
        // An audit trail only grows. Its rows cannot stay if their parents are deleted.
        let losesParent = table.parents.contains {
            summary.statements[TableName(database: $0.parentDatabase, table: $0.parentTable)]?.contains("DELETE") == true
        }
        return rule == .fire || statements == ["DELETE"] && !losesParent ? statements : []
    }

    /// Whether a trigger of one of these tables writes to another one, and its changes there are undone. If a row were skipped alone, the
    /// undo would still take back what its trigger has added to a sum.
    func undoesTriggerChanges(among names: Set<TableName>) -> Bool {
        names.contains { name in
            tables[name]?.statementsOfTriggers.isEmpty == true
                && names.subtracting([name]).flatMap { triggers[$0] ?? [] }.contains {
                    $0.written.contains(name.lowercased) || $0.callsProcedure && triggers[name]?.isEmpty == true
                }
        }
    }

    /// Lets columns such as `updated_at` count like those with ON UPDATE.
    mutating func findStampsByName() { for name in tables.keys { tables[name]?.hasStampsByName = true } }

    /// Why the undoing would be lost: an online schema change keeps a copy up to date with triggers, which do not fire. Nil if none runs.
    ///
    /// - Parameter target: is asked again; nil for what it has said before.
    func runningSchemaChange(on target: Target? = nil) throws(ToolError) -> String? {
        for name in triggered {
            let list = if let target { try TableTrigger.all(of: name, on: target) } else { triggers[name] ?? [] }
            guard let copy = list.lazy.compactMap(\.copy).first else { continue }
            return "an online schema change is copying \(name.quoted) to \(copy.quoted) with triggers, and its table swap would bring "
                + "the wrong values back"
        }
        return nil
    }

    /// Queries the target for a plan that is undone while other sessions may write.
    ///
    /// - Parameter ignoresCascades: See ``UndoEngine/ignoresCascades``.
    init(_ summary: PlanSummary, of plan: Plan, on target: Target, _ rule: TriggerRule = .undo, ignoresCascades: Bool) throws(ToolError) {
        try self.init(summary, on: target, changes: true, rule)
        if let reason = try runningSchemaChange() { block("\(reason): wait for the schema change, or use --repair with --triggers fire") }
        guardsForeignKeys = plan.keepsLaterRows || !summary.hasUncheckedRows
        let grants = try target.grants()
        if let name = triggered.first, let statement = grants.statementToApplyRowEvents(on: target) {
            block(
                "\(name.quoted) has triggers, which SQL would fire again. BINLOG statements avoid that, but require a privilege: "
                    + "run \(statement); or use --repair with --triggers fire")
        }
        if let name = inexact.first, let statement = grants.statementToApplyRowEvents(on: target) {
            block("\(name.quoted) \(Self.inexactJSON). BINLOG statements can reproduce it, but require a privilege: run \(statement)")
        }
        let deletesRows = summary.statements.values.contains { $0.contains("DELETE") }
        // Some servers show the foreign keys of a table only to a user who may change its whole database.
        let hidden = plan.laterTables.filter { name in
            name.database != "mysql" && tables[name] == nil && !["INSERT", "UPDATE"].contains { grants.has($0, database: name.database) }
        }
        if !knowsForeignKeys, deletesRows, let name = hidden.min(), let statement = grants.statementToSeeAllTables {
            block(
                "\(name.quoted) was changed later, and the account cannot see whether it references the rows to delete: run \(statement)"
            )
        }
        guard !ignoresCascades, let statement = grants.statementToSeeAllTables else { return }
        if summary.mayHideCascades, let name = summary.statements.filter({ $0.value.contains("INSERT") }).keys.min() {
            block(
                "the account cannot see whether the DELETE from \(name.quoted) cascaded to other tables: run \(statement)")
        }
        for (name, columns) in summary.updatedColumns.sorted(by: { $0.key < $1.key }) {
            let keys = try target.query(
                "SELECT COLUMN_NAME FROM information_schema.STATISTICS WHERE NON_UNIQUE=0 AND TABLE_SCHEMA=\(SQLText.quoted(name.database)) "
                    + "AND TABLE_NAME=\(SQLText.quoted(name.table))")
            guard keys.rows.indices.contains(where: { columns.contains(keys.text(row: $0, column: 0) ?? "") }) else { continue }
            block(
                "the account cannot see whether the UPDATE of a key of \(name.quoted) cascaded to other tables: run \(statement)"
            )
        }
    }

    /// Adds an obstacle that has only a reason.
    mutating func block(_ reason: String) { obstacles.append(Obstacle(reason: reason)) }

    private static func obstacle(
        _ name: TableName, _ columns: Set<String>, _ described: inout TargetTable, on target: Target, changes: Bool
    ) throws(ToolError) -> Obstacle? {
        let isNamed = "TABLE_SCHEMA=\(SQLText.quoted(name.database)) AND TABLE_NAME=\(SQLText.quoted(name.table))"
        let table = try target.query(
            "SELECT t.TABLE_TYPE, t.ENGINE, e.TRANSACTIONS FROM information_schema.TABLES t LEFT JOIN information_schema.ENGINES e "
                + "ON e.ENGINE=t.ENGINE WHERE \(isNamed)")
        guard let type = table.text(row: 0, column: 0) else {
            return Obstacle(reason: "\(name.quoted) does not exist on the server, or the account has no privileges on it")
        }
        guard type == "BASE TABLE" else { return Obstacle(reason: "\(name.quoted) is not a base table on the server (\(type))") }
        let engine = table.text(row: 0, column: 1) ?? "unknown"
        guard !changes || table.text(row: 0, column: 2) == "YES" else {
            return Obstacle(
                reason: "\(name.quoted) uses the non-transactional storage engine \(engine)",
                outputAdvice: ": omit --repair, and undo its changes with --plain SQL or binlog output")
        }
        let found = try self.columns(of: name, on: target)
        let names = found.map(\.name)
        described.maintainedColumns = Set(found.filter(\.isMaintained).map(\.name))
        return columns.subtracting(names).min().map { Obstacle(reason: "\(name.quoted) has no column `\($0)` on the server") }
    }

    /// The columns of a table, and whether they have ON UPDATE CURRENT_TIMESTAMP.
    static func columns(of name: TableName, on target: Target) throws(ToolError) -> [(name: String, isMaintained: Bool)] {
        try target.session.rows(
            "SELECT COLUMN_NAME, EXTRA FROM information_schema.COLUMNS WHERE TABLE_SCHEMA=\(SQLText.quoted(name.database)) "
                + "AND TABLE_NAME=\(SQLText.quoted(name.table))"
        ).map { ($0[0], $0[1].lowercased().contains("on update")) }
    }

    private static func addForeignKeys(of name: TableName, in schema: DatabaseSchema, to table: inout TargetTable) {
        func isSame(_ database: String, _ table: String, _ name: TableName) -> Bool {
            guard schema.ignoresCase == true else { return database == name.database && table == name.table }
            return database.lowercased() == name.database.lowercased() && table.lowercased() == name.table.lowercased()
        }
        for other in schema.tables {
            table.children += other.foreignKeys.filter { isSame($0.parentDatabase, $0.parentTable, name) }.map { (other, $0) }
            guard isSame(other.database, other.name, name) else { continue }
            table.layoutDigest = other.layoutDigest
            table.hasKey = !other.primaryKey.isEmpty
            table.parents = other.foreignKeys.filter { key in
                schema.tables.contains { isSame($0.database, $0.name, TableName(database: key.parentDatabase, table: key.parentTable)) }
            }
        }
    }

    /// Prepares a session for the BINLOG statements that these tables need. It must not be in a transaction.
    func announceRowEvents(of plan: Plan, on target: Target) throws(ToolError) {
        guard hasRowEvents, let format = plan.units.last?.format else { return }
        try target.query("COMMIT")
        for statement in RowEventStatement.preamble(format) { try target.query(statement) }
    }
}

extension Grants {
    /// The statement that allows BINLOG statements; nil if they are allowed.
    func statementToApplyRowEvents(on target: Target) -> String? {
        let isOld = target.session.connection.serverVersion.hasPrefix("5.7.")
        let own = target.isMariaDB ? "BINLOG REPLAY" : isOld ? "SUPER" : "REPLICATION_APPLIER"
        return ["SUPER", "BINLOG_ADMIN"].contains { statement(for: [$0]) == nil } ? nil : statement(for: [own])
    }
}
