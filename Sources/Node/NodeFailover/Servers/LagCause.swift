import Common
import MySQLClient
import MySQLWire

/// Why a replica lags, as its applier's threads show it.
package struct LagCause: Codable, Hashable, Sendable {
    /// A clause about the replica.
    package var text: String
    /// Sentences for an alert's hint.
    package var hint: String

    /// The applier's threads change their states many times a second, so one sample says little.
    private static let samples = (count: 8, pause: "DO SLEEP(0.02)")
    /// A transaction that has been applied for this long is large, in seconds.
    private static let largeSeconds = 3
    private static let select = "SELECT /*+ MAX_EXECUTION_TIME(500) */"

    /// Queries a replica, and blocks the thread for about 0.2 seconds.
    ///
    /// - Returns: nil if no cause is seen, as without performance_schema.
    /// - Throws: ``ClientError`` if the user may not read performance_schema, or the server does not respond.
    static func find(at name: String, over connection: MySQLConnection) throws(ClientError) -> LagCause? {
        func column(_ sql: String) throws(ClientError) -> [String] {
            let result = try connection.query("\(select) \(sql)")
            return result.rows.indices.compactMap { result.text(row: $0, column: 0) }
        }
        var (states, tables, blockers) = ([String](), [String](), Set(try column(ServerSession.applierBlockers)))
        for _ in 0..<samples.count {
            states += try column("processlist_state FROM performance_schema.threads WHERE name = 'thread/sql/replica_sql'")
            tables += try column(searchedTables)
            try connection.query(samples.pause)
        }
        if !blockers.isEmpty { blockers.formIntersection(try column(ServerSession.applierBlockers)) }
        if let id = blockers.min() {
            return LagCause(
                text: "its applier is waiting for a lock held by session \(id)",
                hint: "If that session is not needed, run on \(name): KILL \(id).")
        }
        for table in Set(tables).sorted() where 2 * tables.count(where: { $0 == table }) >= samples.count {
            guard let keyless = try column(keylessTable(table)).first.map({ TerminalText.escaped($0, upTo: 400) }) else { continue }
            return LagCause(
                text: "the table \(keyless) has no primary key, so the applier scans it for each change",
                hint: "Add a primary key to that table on the primary.")
        }
        if let gtid = try column(largeTransaction).first {
            guard try column(alteration).isEmpty else {
                return LagCause(
                    text: "it is applying an ALTER TABLE, \(gtid)",
                    hint: "Wait for it to finish. An online schema change would copy the table in small transactions.")
            }
            return LagCause(text: "it is applying one large transaction, \(gtid)", hint: "Split such transactions into smaller ones.")
        }
        guard !states.isEmpty, let workers = try column(workerCount).first.flatMap({ Int($0) }) else { return nil }
        let hasWriteSets = ServerVersion(parsing: connection.serverVersion) >= ServerVersion(8, 3, 0)
        return cause(ofWorkers: workers, coordinatorStates: states, at: name, hasWriteSets: hasWriteSets)
    }

    /// - Parameter hasWriteSets: whether its release always finds dependencies by WRITESET.
    private static func cause(ofWorkers workers: Int, coordinatorStates states: [String], at name: String, hasWriteSets: Bool) -> LagCause?
    {
        func isMostly(_ part: String) -> Bool { 2 * states.count { $0.lowercased().contains(part) } >= states.count }
        guard !isMostly("has read all relay log") else { return nil }
        if workers > 1, isMostly("dependent transaction") {
            return LagCause(
                text: "its transactions depend on each other, so its \(workers) applier workers cannot run in parallel",
                hint: "Look for a row that most transactions change."
                    + (hasWriteSets ? "" : " Or try binlog_transaction_dependency_tracking = WRITESET on the primary."))
        }
        guard workers <= 1 || isMostly("process their queues") else { return nil }
        let more = ["SET PERSIST replica_parallel_workers = \(max(16, 2 * min(workers, 512)))", "STOP REPLICA", "START REPLICA"]
        return LagCause(
            text: workers <= 1 ? "it has only one applier worker" : "all of its \(workers) applier workers are busy",
            hint: "If it has idle CPU cores, run on \(name): \(more.joined(separator: "; ")).")
    }

    // MARK: - Queries, without SELECT

    private static let workers = "performance_schema.replication_applier_status_by_worker WHERE CHANNEL_NAME = ''"
    private static let workerCount = "COUNT(*) FROM \(workers)"
    private static let largeTransaction = """
        APPLYING_TRANSACTION FROM \(workers) AND APPLYING_TRANSACTION <> '' \
        AND APPLYING_TRANSACTION_START_APPLY_TIMESTAMP < NOW(6) - INTERVAL \(largeSeconds) SECOND \
        ORDER BY APPLYING_TRANSACTION_IMMEDIATE_COMMIT_TIMESTAMP LIMIT 1
        """
    private static let alteration = """
        1 FROM performance_schema.threads WHERE name LIKE 'thread/sql/replica%' \
        AND processlist_state IN ('altering table', 'copy to tmp table')
        """

    /// The tables of the transactions that search for rows, as `database/name`. Both are in hexadecimal digits, because a name can have any
    /// character.
    private static let searchedTables = """
        DISTINCT CONCAT(HEX(l.object_schema), '/', HEX(l.object_name)) FROM performance_schema.metadata_locks l \
        JOIN performance_schema.threads t ON t.thread_id = l.owner_thread_id WHERE t.name LIKE 'thread/sql/replica%' \
        AND l.object_type = 'TABLE' AND t.processlist_state REGEXP 'row changes .(update|delete)' LIMIT 20
        """

    /// The name of one of the ``searchedTables``, if the user can see it, and it has no unique key.
    private static func keylessTable(_ table: String) -> String {
        let names = table.split(separator: "/").map { "_utf8mb3 X'\($0.filter(\.isHexDigit))'" }
        let isTable = "table_schema = \(names.first ?? "NULL") AND table_name = \(names.last ?? "NULL")"
        return "CONCAT(table_schema, '.', table_name) FROM information_schema.tables WHERE \(isTable) "
            + "AND NOT EXISTS (SELECT 1 FROM information_schema.statistics WHERE \(isTable) AND non_unique = 0)"
    }
}
