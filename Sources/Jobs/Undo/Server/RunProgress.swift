import Common
import Job
import MySQLClient
import MySQLWire

/// The progress of `--whole-rows`, in a table on the target. Each transaction that undoes changes also updates this table. So no change is
/// undone twice, even if the tool or the server stops at any point.
///
/// The row of a run stays after its end, so that the same command does not undo anything twice. The row of a `--repair` has 0
/// `transactions`, and counts its parts.
struct RunProgress {
    static let database = progressDatabase
    /// For runs with `--disable-log-bin`. The server does not log them, so they must not change ``database``, which replicas may have too.
    static let localDatabase = "kingbus_flashback_local"
    static let tableName = "progress"
    /// The table of ``UndoMemory``.
    static let memoryTableName = "undone"

    /// The key of the row: ``PlanSummary/run``.
    let run: String
    /// The table that has the row.
    let table: String

    init(run: String, on target: Target) {
        self.run = run
        table = target.progressTable
    }

    /// How many of the run's transactions were undone; nil if it was not begun.
    static func undone(_ run: String, on target: Target) throws(ToolError) -> UInt64? {
        try read("undone", where: "run='\(run)'", on: target)?.text(row: 0, column: 0).flatMap { UInt64($0) }
    }

    /// The progress of a run.
    struct State {
        var transactions: UInt64
        var undone: UInt64
    }

    /// The state of each run.
    static func all(on target: Target) throws(ToolError) -> [String: State] {
        guard let found = try read("run, transactions, undone", where: "TRUE", on: target) else { return [:] }
        var runs: [String: State] = [:]
        for row in found.rows.indices {
            let numbers = [1, 2].map { found.text(row: row, column: $0).flatMap { UInt64($0) } ?? 0 }
            runs[found.text(row: row, column: 0) ?? ""] = State(transactions: numbers[0], undone: numbers[1])
        }
        return runs
    }

    /// The names of the runs that have rows in ``UndoMemory``. Those of older releases have none.
    static func remembered(on target: Target) throws(ToolError) -> [[UInt8]] {
        guard try target.hasOwnTable(memoryTableName) else { return [] }
        let found = try read("run", where: "run IN (SELECT run FROM \(target.progressDatabase).\(memoryTableName))", on: target)
        return found?.rows.compactMap { $0.first ?? nil } ?? []
    }

    /// Returns nil if the table of runs does not exist.
    private static func read(_ columns: String, where condition: String, on target: Target) throws(ToolError) -> ResultSet? {
        guard try target.hasOwnTable(tableName) else { return nil }
        let rows = try target.query("SELECT \(columns) FROM \(target.progressTable) WHERE \(condition)")
        // A later query must not read the same snapshot.
        try target.query("COMMIT")
        return rows
    }

    /// Whether a run is in the database that the other setting of `--disable-log-bin` uses.
    static func isKnownElsewhere(_ run: String, on target: Target) throws(ToolError) -> Bool {
        let other = target.progressDatabase == database ? localDatabase : database
        let tables = try target.query("SELECT 1 FROM information_schema.TABLES WHERE TABLE_SCHEMA='\(other)' AND TABLE_NAME='\(tableName)'")
        guard !tables.rows.isEmpty else { return false }
        return try !target.query("SELECT 1 FROM \(other).\(tableName) WHERE run='\(run)'").rows.isEmpty
    }

    /// Why the user cannot record a run; nil if the privileges allow it. A plan must show that, and not only the run.
    static func lackingPrivileges(on target: Target) throws(ToolError) -> String? {
        let (grants, database) = (try target.grants(), target.progressDatabase)
        for (table, privileges) in [(tableName, ["SELECT", "INSERT", "UPDATE"]), (memoryTableName, ["SELECT", "INSERT"])] {
            let mayWrite = privileges.allSatisfy { grants.mayHave($0, database: database, table: table) }
            let canExist = grants.mayHave("CREATE", database: database) ? true : try target.hasOwnTable(table)
            guard !mayWrite || !canExist else { continue }
            return "the account lacks privileges to record the repair in \(database): run GRANT ALL ON \(database).* TO \(grants.account)"
        }
        return nil
    }

    /// Creates the tables and the run's row, if they do not exist.
    ///
    /// - Parameter inputs: For users who read the table.
    static func begin(_ run: String, transactions: UInt64, inputs: [String], on target: Target) throws(ToolError) -> RunProgress {
        for name in [tableName, memoryTableName] where try !target.hasOwnTable(name) { try createTables(on: target) }
        if try undone(run, on: target) == nil {
            try target.query(
                "INSERT INTO \(target.progressTable) VALUES ('\(run)', \(SQLText.quoted(shortened(inputs))), \(transactions), 0, UTC_TIMESTAMP(), "
                    + "UTC_TIMESTAMP())")
            try target.query("COMMIT")
        }
        return RunProgress(run: run, on: target)
    }

    private static func createTables(on target: Target) throws(ToolError) {
        try target.query("CREATE DATABASE IF NOT EXISTS \(target.progressDatabase)")
        // Filters of the binlog and of replicas judge a statement by the default database. They must take all three statements, or none.
        try target.query("USE \(target.progressDatabase)")
        try target.query(
            """
            CREATE TABLE IF NOT EXISTS \(target.progressTable) (run CHAR(64) CHARACTER SET ascii COLLATE ascii_bin NOT NULL PRIMARY KEY, \
            inputs TEXT CHARACTER SET utf8mb4 NOT NULL, transactions BIGINT UNSIGNED NOT NULL, undone BIGINT UNSIGNED NOT NULL, \
            begun_at DATETIME NOT NULL, changed_at DATETIME NOT NULL) ENGINE=InnoDB
            """)
        try target.query(
            """
            CREATE TABLE IF NOT EXISTS \(target.progressDatabase).\(memoryTableName) (id BIGINT UNSIGNED NOT NULL AUTO_INCREMENT PRIMARY KEY, \
            run CHAR(64) CHARACTER SET ascii COLLATE ascii_bin NOT NULL, gtid VARCHAR(100) CHARACTER SET ascii NOT NULL, \
            user VARCHAR(400) CHARACTER SET utf8mb4 NOT NULL, undone_at DATETIME NOT NULL, layouts BLOB NOT NULL, digests BLOB NOT NULL) \
            ENGINE=InnoDB
            """)
    }

    /// The preflight reads only the beginning of an event. With this limit, a whole row event of the table fits into it.
    static let maxInputsCharacters = 1000

    private static func shortened(_ inputs: [String]) -> String {
        let text = inputs.joined(separator: " ")
        return text.count > maxInputsCharacters ? text.prefix(maxInputsCharacters) + "…" : text
    }

    /// Runs that have undone something and have not ended, as lines for the user.
    static func unfinished(except run: String, on target: Target) throws(ToolError) -> [String] {
        let rows = try target.query(
            "SELECT run, inputs, undone, transactions, begun_at FROM \(target.progressTable) WHERE undone>0 AND undone<transactions AND "
                + "run<>'\(run)' ORDER BY begun_at")
        return rows.rows.indices.map { row in
            let values = (0..<5).map { rows.text(row: row, column: $0) ?? "" }
            return "another flashback run, started at \(values[4]) UTC (\(values[1])), has undone \(values[2]) of \(values[3]) "
                + "transactions and is unfinished (\(target.progressTable), run \(values[0]))"
        }
    }

    /// Counts one more transaction or part, in the open transaction.
    ///
    /// - Parameter undone: The count before; nil for any.
    /// - Throws: if another process has counted it, or has deleted the run.
    func count(after undone: UInt64?, on target: Target) throws(ToolError) {
        var statement = ByteSink(capacity: 256)
        statement.append(utf8: "UPDATE \(table) SET undone=undone+1, changed_at=UTC_TIMESTAMP() WHERE run='\(run)'")
        if let undone { statement.append(utf8: " AND undone=\(undone)") }
        guard try target.execute(statement) != 1 else { return }
        throw ToolError(
            .failure, file: target.session.endpoint, "another process is undoing the same changes", hint: "wait until it finishes")
    }
}

extension Target {
    /// The table for the progress of runs.
    var progressTable: String { "\(progressDatabase).\(RunProgress.tableName)" }

    /// Whether a table exists in ``progressDatabase``.
    func hasOwnTable(_ name: String) throws(ToolError) -> Bool {
        try !query("SELECT 1 FROM information_schema.TABLES WHERE TABLE_SCHEMA='\(progressDatabase)' AND TABLE_NAME='\(name)'").rows.isEmpty
    }

    /// Whether the filters of the binlog keep the progress from the replicas; false if the user may not see them.
    func filtersProgress() -> Bool {
        guard progressDatabase == RunProgress.database, let status = binlogStatus(), status.columns.count > 3 else { return false }
        let lists = [2, 3].map { (status.text(row: 0, column: $0) ?? "").split(separator: ",").map(String.init) }
        return lists[0].isEmpty ? lists[1].contains(progressDatabase) : !lists[0].contains(progressDatabase)
    }

    /// The warning for ``filtersProgress()``; nil if it is false.
    func filterWarning() -> String? {
        guard filtersProgress() else { return nil }
        return "the server's binlog filters exclude \(progressDatabase), so its replicas receive the rows, but not the undo record: "
            + "after a failover, this command cannot distinguish its earlier changes from those of the application"
    }
}
