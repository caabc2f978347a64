import BinlogInput
import Common

/// The statements with which rollback SQL queries the server before it writes, and what follows from them for its other statements.
///
/// A binlog shows neither triggers, nor foreign keys, nor what was altered after its end. A schema may be outdated when the script runs.
struct ScriptGuards: Sendable {
    /// An expression that is NULL if the script may run, and otherwise the reason why it stops.
    struct Guard {
        let sql: String

        /// - Parameter reason: At most about 170 characters: the server cuts off the rest.
        init(if condition: String, _ reason: String) { sql = "IF(\(condition),\n  \(ScriptGuards.literal(reason)),NULL)" }

        /// - Parameters:
        ///   - subject: An expression for the name that ends the message.
        ///   - rows: The rest of a query, after `FROM`. Each of its rows is a reason to stop.
        init(_ reason: String, naming subject: String, from rows: String) {
            sql = "(SELECT CONCAT(\(ScriptGuards.literal(reason + ": ")),\(subject))\n  FROM \(rows) LIMIT 1)"
        }

        /// An assignment that fails with the reason, if there is one.
        var assignment: String { "@@SESSION.sql_safe_updates=IFNULL(CONCAT('Nothing was changed. ',\(sql)),'OFF')" }
    }

    /// Makes the checks of consecutive tables. With thousands of tables, these are most of the script.
    private final class TableChecks: @unchecked Sendable {  // Another thread reads it only after it has joined the one that fills it.
        /// The checks of so many tables have about 500 KB.
        static let maxTableCount: Int = 128

        private let owner: ScriptGuards
        private var columnGuard: ColumnGuard
        private(set) var sql: String = ""
        private(set) var statementCount: Int = 0

        init(_ owner: ScriptGuards) {
            self.owner = owner
            columnGuard = ColumnGuard(mayBeLenient: owner.mayBeLenient)
        }

        /// Replaces the checks with those of the next tables.
        ///
        /// - Parameter start: The index of the first one in ``ScriptGuards/tables``.
        func fill(from start: Int) {
            sql.removeAll(keepingCapacity: true)
            statementCount = 0
            for (name, table) in owner.tables[start...].prefix(Self.maxTableCount) {
                let guards: [Guard] = [columnGuard.make(for: name, table)] + owner.guards(for: name, table)
                for check in guards { sql += ScriptGuards.statement(setting: check.assignment) }
                statementCount += guards.count
            }
        }
    }

    /// The `sql_mode` for rows that allow strict mode. The guards set it.
    static let strictMode = "@kingbus_mode"

    let foreignKeys: ForeignKeyGuards
    let survey: ScriptSurvey
    private let tables: [(name: TableName, table: ScriptSurvey.Table)]
    private let firesTriggers: Bool
    /// Whether neither a schema nor the user has decided in which time zone rows are written.
    private let lacksZone: Bool
    /// Whether the binlog is MariaDB's; see ``mode``.
    private let mayBeLenient: Bool
    private let threadCount: Int

    init(_ survey: ScriptSurvey, _ plan: Plan, _ options: UndoEngine) {
        self.survey = survey
        tables = survey.tables.map { ($0.key, $0.value) }.sorted { $0.name < $1.name }
        foreignKeys = ForeignKeyGuards(tables, survey, plan, options)
        firesTriggers = options.firesTriggers
        lacksZone = options.schema == nil && options.writerZone == nil
        mayBeLenient = plan.units.contains(where: \.format.isMariaDB)
        threadCount = options.threadCount
    }

    /// A string that means the same in every `sql_mode`.
    static func literal(_ text: String) -> String {
        var sink = ByteSink(capacity: 256)
        Array(text.utf8).withUnsafeBytes { sink.append(sqlText: $0) }
        let introducer = "_utf8mb4".utf8.count
        guard sink.unsafeBytes[introducer] == UInt8(ascii: "'") else { return sink.string }
        let sql = String(decoding: UnsafeRawBufferPointer(rebasing: sink.unsafeBytes[introducer...]), as: UTF8.self)
        // Inside a version comment, a server that skips the comment would take these characters for its end.
        return text.utf8.contains(UInt8(ascii: "*")) ? sql.replacing("*/", with: "*' '/").replacing("/*", with: "/' '*") : sql
    }

    /// The values for `IN (…)`. No name is empty.
    static func list(_ names: Set<String>) -> String { names.isEmpty ? "''" : names.sorted().map(literal).joined(separator: ",") }

    /// A pattern for the EXTRA of a generated column in information_schema.
    private static let generated = "VIRTUAL|STORED|PERSISTENT"

    /// The condition that two columns of information_schema name a table.
    static func condition(_ table: TableName, _ database: String = "TABLE_SCHEMA", _ name: String = "TABLE_NAME") -> String {
        "\(database)=\(literal(table.database)) AND \(name)=\(literal(table.table))"
    }

    /// Passes on the SQL between the session's settings and the first transaction. It has several kilobytes for each table.
    func write(to append: (String) throws(ToolError) -> Void) throws(ToolError) {
        var count = 0
        func set(_ assignments: [String]) throws(ToolError) {
            count += assignments.count
            try append(assignments.map { Self.statement(setting: $0) }.joined())
        }
        // A query inside of SET would lock all rows that it reads.
        func select(_ value: String, into variable: String) throws(ToolError) {
            count += 1
            try append("SELECT @kingbus_passed+1,\(value)\n  INTO @kingbus_passed,\(variable);\n")
        }
        try append(
            """
            # Checks. The first one fails if this session has an open transaction.
            SET TRANSACTION READ WRITE;
            SET @kingbus_passed=ROW_COUNT(),@@SESSION.group_concat_max_len=1048576;

            """)
        try set([TriggerPrivilege.accountAssignment, mode, "\(ForeignKeyGuards.ownRows)=''"])
        for entry in foreignKeys.ownRowEntries { try select(entry, into: ForeignKeyGuards.ownRows) }
        try set(tables.flatMap { stamps(of: $0.name, $0.table) } + foreignKeys.assignments)
        for (name, conditions) in survey.restoredRows.sorted(by: { $0.key < $1.key }) {
            let found = conditions.map { "EXISTS(SELECT 1 FROM \(name.quoted) WHERE \($0))" }.joined(separator: "\n  AND ")
            try select(found, into: ScriptVariable.hasRestoredRows(of: name))
        }
        try set([Self.binlogFormat.assignment])
        count += try writeTableChecks(to: append)
        try set(foreignKeys.guards.map(\.assignment))
        try append(
            "SET @@SESSION.sql_mode=\(Self.strictMode),@@SESSION.foreign_key_checks=1;\n"
                + StatementChain.start(if: "@kingbus_passed=\(count)")
                    + """
                    SELECT 'Undoing transactions. After an error, those above its line stay undone; use flashback --repair for the rest.' \
                    AS flashback FROM DUAL WHERE @kingbus_ok;

                    """)
    }

    /// Each statement counts itself, so that an error of any kind prevents all writes.
    private static func statement(setting assignment: String) -> String { "SET @kingbus_passed=@kingbus_passed+1,\(assignment);\n" }

    /// Passes on the checks of all tables in their order. Several threads make them.
    ///
    /// - Returns: The number of statements.
    private func writeTableChecks(to append: (String) throws(ToolError) -> Void) throws(ToolError) -> Int {
        let parts: [TableChecks] = (0..<threadCount).map { _ in TableChecks(self) }
        var starts: ArraySlice<Int> = ArraySlice(stride(from: 0, to: tables.count, by: TableChecks.maxTableCount))
        var count = 0
        while !starts.isEmpty {
            let round: [(TableChecks, Int)] = Array(zip(parts, starts))
            starts.removeFirst(round.count)
            var threads: [WorkerThread] = []
            for (part, start) in round.dropFirst() { threads.append(WorkerThread { part.fill(from: start) }) }
            for (part, start) in round.prefix(1) { part.fill(from: start) }
            for thread in threads { thread.join() }
            for (part, _) in round {
                try append(part.sql)
                count += part.statementCount
            }
        }
        return count
    }

    /// A replica would evaluate `ROW_COUNT()` in its own session.
    private static let binlogFormat = Guard(
        if: "@@GLOBAL.log_bin AND @@SESSION.sql_log_bin AND @@SESSION.binlog_format='STATEMENT'",
        "Replicas need row events for this script: set binlog_format=ROW in this session")

    /// MariaDB ignores a value for a generated column, but only outside of strict mode. ``ColumnGuard`` then checks more.
    private var mode: String {
        guard mayBeLenient else { return "\(Self.strictMode)='\(RowSession.sqlMode),STRICT_ALL_TABLES'" }
        let generated = tables.compactMap { generatedColumns(of: $0.name, $0.table) }.map { "\n  OR EXISTS(SELECT 1 FROM \($0))" }
        return "\(Self.strictMode)=CONCAT('\(RowSession.sqlMode)',IF(VERSION() LIKE '%MariaDB%' AND (0\(generated.joined())),"
            + "'',',STRICT_ALL_TABLES'))"
    }

    /// The rest of a query for generated columns that the script takes for ordinary ones; nil if it writes no values.
    private func generatedColumns(of name: TableName, _ table: ScriptSurvey.Table) -> String? {
        let names = Set(table.columns.filter { !$0.isGenerated && table.assigns($0) }.compactMap(\.name))
        guard !names.isEmpty else { return nil }
        return "information_schema.COLUMNS WHERE \(Self.condition(name)) AND EXTRA REGEXP '\(Self.generated)'"
            + " AND COLUMN_NAME IN (\(Self.list(names)))"
    }

    private func stamps(of name: TableName, _ table: ScriptSurvey.Table) -> [String] {
        guard table.kinds.contains(.update) else { return [] }
        let times = table.columns.filter(\.mayBeStamp)
        return Set(times.compactMap(\.name)).sorted().map { column in
            "\(ScriptVariable.isStamp(column, of: name))=EXISTS(SELECT 1 FROM information_schema.COLUMNS\n"
                + "  WHERE \(Self.condition(name)) AND COLUMN_NAME=\(Self.literal(column)) AND EXTRA LIKE '%on update%')"
        }
    }

    private func guards(for name: TableName, _ table: ScriptSurvey.Table) -> [Guard] {
        var guards: [Guard] = []
        if table.needsRollback {
            let reason = "This table cannot roll back after a conflict. Check its rows with flashback --verify, then use --plain"
            guards.append(Guard(if: Self.cannotRollBack(name), "\(reason): \(name.quoted)"))
        }
        if !table.insertedColumns.isEmpty {
            guards.append(
                Guard(
                    "The SQL would delete rows without comparing a new column. Add --schema, or use flashback --repair",
                    naming: "TABLE_NAME,'.',COLUMN_NAME",
                    from:
                        "information_schema.COLUMNS WHERE \(Self.condition(name)) AND EXTRA NOT REGEXP '\(Self.generated)|auto_increment'\n"
                        + "  AND COLUMN_NAME NOT IN (\(Self.list(table.insertedColumns)))"))
        }
        if survey.restoredRows[name] != nil {
            guards.append(
                Guard(
                    if: ScriptVariable.hasRestoredRows(of: name),
                    "The deleted rows exist, so this SQL may have run before. If they were duplicates, use --plain: \(name.quoted)"))
        }
        if !firesTriggers { guards += Self.triggers(of: name, table.kinds) }
        if let rows = generatedColumns(of: name, table) {
            guards.append(
                Guard(
                    if: "\(Self.strictMode) LIKE '%STRICT%' AND EXISTS(SELECT 1 FROM \(rows))",
                    "This table has generated columns. Use flashback --repair, or add --schema: \(name.quoted)"))
        }
        if lacksZone, let zone = Self.zone(of: name, table.columns) { guards.append(zone) }
        return guards
    }

    /// The condition that a table has an engine without transactions.
    static func cannotRollBack(_ name: TableName) -> String {
        "EXISTS(SELECT 1 FROM information_schema.TABLES WHERE \(condition(name))\n"
            + "  AND ENGINE IN (SELECT ENGINE FROM information_schema.ENGINES WHERE TRANSACTIONS='NO'))"
    }

    private static func triggers(of name: TableName, _ kinds: Set<RowsEvent.Action>) -> [Guard] {
        let statements = kinds.map { "'\($0.undoingStatement)'" }.sorted().joined(separator: ",")
        let (database, table) = (literal(name.database), literal(name.table))
        let ofTable = TriggerPrivilege.triggers(database: database, table: table)
        return [
            Guard(
                if: TriggerPrivilege.isMissing(database: database, table: table),
                "To check for triggers, this account itself needs the TRIGGER privilege on \(name.quoted). Or use --triggers fire"),
            Guard(
                "A trigger would fire again. Use flashback --repair, which fires none, or --triggers fire", naming: "TRIGGER_NAME",
                from: "\(ofTable) AND EVENT_MANIPULATION IN (\(statements))"),
        ]
    }

    /// The script writes in UTC. An expression that reads a TIMESTAMP would get another result than in the server's default zone.
    private static func zone(of name: TableName, _ columns: Set<TableMapEvent.Column>) -> Guard? {
        let times = Set(columns.filter(\.isTimestamp).compactMap(\.name)).sorted()
        guard !times.isEmpty else { return nil }
        func reads(_ view: String, _ expression: String) -> String {
            let found = times.map { "LOCATE(\(literal(SQLText.identifier($0))),\(expression))" }.joined(separator: " OR ")
            return "EXISTS(SELECT 1 FROM information_schema.\(view) WHERE \(condition(name)) AND (\(found)))"
        }
        let isUTC = ["NOW()", "NOW()-INTERVAL 6 MONTH"].map { "\($0)=CONVERT_TZ(\($0),'+00:00',@@GLOBAL.time_zone)" }
        return Guard(
            if: "NOT(\(isUTC.joined(separator: " AND ")))\n  AND (\(reads("COLUMNS", "GENERATION_EXPRESSION"))\n"
                + "  /*!80013 OR \(reads("STATISTICS", "EXPRESSION"))*/)",
            "A column or index depends on the time zone. Use flashback --repair, or add --schema or --writer-time-zone: \(name.quoted)")
    }
}
