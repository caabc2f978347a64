import Common
import Logging
import MySQLClient
import MySQLWire
import NIOCore
import Synchronization

/// Why a replica lags, for the text and the hint of a lag alert. The leader finds the cause by sampling the replica's applier threads. In
/// this order, it checks for a lock, a table without a key, a large transaction, and too little parallelism.
package struct LagCause: Codable, Hashable, Sendable {
    /// A clause about the replica.
    package var text: String
    /// Sentences for an alert's hint.
    package var hint: String

    /// The applier's threads change their states many times a second, so one sample is not enough.
    private static let samples = (count: 8, pause: "DO SLEEP(0.02)")
    /// A transaction that has been applied for this long is large, in seconds.
    private static let largeSeconds = 3
    private static let select = "SELECT /*+ MAX_EXECUTION_TIME(500) */"

    /// Queries a replica, and blocks the thread for about 0.2 seconds. Returns nil if no cause is seen, as without performance_schema.
    /// - Throws: ``ClientError`` if the user may not read performance_schema, or the server does not respond.
    static func find(at name: String, over connection: MySQLConnection) throws(ClientError) -> LagCause? {
        func column(_ sql: String) throws(ClientError) -> [String] { try connection.query("\(select) \(sql)").firstColumn }
        func wait() throws(ClientError) -> ApplierWait? {
            try ApplierWait.find(among: SessionList(ofReplica: connection), over: connection)
        }
        let first = try wait()
        var states = [String]()
        var tables = [String]()
        for _ in 0..<samples.count {
            states += try column("processlist_state FROM performance_schema.threads WHERE name \(replicationThread) AND name LIKE '%sql'")
            tables += try column(searchedTables)
            try connection.query(samples.pause)
        }
        if let first, let last = try wait() { return cause(of: last, holder: last.holders.intersection(first.holders).min(), at: name) }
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
        return cause(
            ofWorkers: workers, coordinator: states, at: name, hasWriteSets: hasWriteSets, settings: try column(settingsForWorkers))
    }

    /// - Parameter holder: a session that has blocked the applier throughout; nil if none is known.
    private static func cause(of wait: ApplierWait, holder: UInt32?, at name: String) -> LagCause {
        guard let holder else {
            let state = wait.state.map { "in the state '\(TerminalText.escaped($0, upTo: 64))'" } ?? "waiting for a row lock"
            return LagCause(
                text: "its applier is \(state)",
                hint: "Look for a backup, a long query or an open transaction in SHOW PROCESSLIST on \(name).")
        }
        return LagCause(
            text: "its applier is waiting for \(wait.isFlush ? "a table flush that is blocked" : "a lock held") by session \(holder)",
            hint: "If that session is not needed, run on \(name): KILL \(holder).")
    }

    /// `hasWriteSets` is whether the release always finds dependencies by WRITESET. `settings` are the statements that more workers need.
    private static func cause(ofWorkers workers: Int, coordinator states: [String], at name: String, hasWriteSets: Bool, settings: [String])
        -> LagCause?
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
        let more =
            ["SET PERSIST replica_parallel_workers = \(max(16, 2 * min(workers, 512)))", "STOP REPLICA"] + settings + ["START REPLICA"]
        return LagCause(
            text: workers <= 1 ? "it has only one applier worker" : "all of its \(workers) applier workers are busy",
            hint: "If it has idle CPU cores, run on \(name): \(more.joined(separator: "; ")).")
    }

    // MARK: - Queries, without SELECT

    /// Completes a condition on the name of a thread. With `terminology_use_previous`, the threads have their older names.
    private static let replicationThread = "REGEXP '^thread/sql/(replica|slave)_'"
    /// The SET statements that must accompany more workers. With the defaults of MySQL 8.0.26, more workers gain nothing within one
    /// database, and commit out of order across several.
    private static let settingsForWorkers = """
        CONCAT('SET PERSIST ', VARIABLE_NAME, ' = ', IF(VARIABLE_VALUE = 'OFF', 'ON', 'LOGICAL_CLOCK')) \
        FROM performance_schema.global_variables WHERE VARIABLE_NAME IN ('replica_parallel_type', 'replica_preserve_commit_order') \
        AND VARIABLE_VALUE IN ('DATABASE', 'OFF') ORDER BY VARIABLE_NAME
        """
    private static let workers = "performance_schema.replication_applier_status_by_worker WHERE CHANNEL_NAME = ''"
    private static let workerCount = "COUNT(*) FROM \(workers)"
    private static let largeTransaction = """
        APPLYING_TRANSACTION FROM \(workers) AND APPLYING_TRANSACTION <> '' \
        AND APPLYING_TRANSACTION_START_APPLY_TIMESTAMP < NOW(6) - INTERVAL \(largeSeconds) SECOND \
        ORDER BY APPLYING_TRANSACTION_IMMEDIATE_COMMIT_TIMESTAMP LIMIT 1
        """
    private static let alteration = """
        1 FROM performance_schema.threads WHERE name \(replicationThread) \
        AND processlist_state IN ('altering table', 'copy to tmp table')
        """

    /// The tables in which the applier updates or deletes rows, as `database/name`, in hex because a name can contain any character.
    private static let searchedTables = """
        DISTINCT CONCAT(HEX(l.object_schema), '/', HEX(l.object_name)) FROM performance_schema.metadata_locks l \
        JOIN performance_schema.threads t ON t.thread_id = l.owner_thread_id WHERE t.name \(replicationThread) \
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

/// The last ``LagCause`` that the leader has found on each replica. The leader examines a replica at each regular login, and sends the
/// causes to the other nodes in its report, for their alerts. Any thread may call it.
final class LagCauses: Sendable {
    /// A cause expires after this time. Regular logins are five seconds apart, so it outlasts one missed login.
    private static let maxAge = TimeAmount.seconds(12)

    private let found: Mutex<[String: (cause: LagCause, at: NIODeadline)]> = Mutex([:])

    /// By the server's name.
    var current: [String: LagCause] {
        found.withLock { found in
            found = found.filter { .now() - $0.value.at < Self.maxAge }
            return found.mapValues(\.cause)
        }
    }

    /// Replaces the server's cause. The server is queried only if it lags although its applier runs, and it is not a delayed replica.
    func examine(_ name: String, _ response: ServerMonitor.Response, over connection: MySQLConnection, logger: Logger) {
        var cause: LagCause?
        let lags = response.progress.behindSeconds > 1 || response.progress.catchUp.fullRate != nil
        if lags, let channel = response.facts.channel, channel.isApplying, channel.delaySeconds == 0 {
            do throws(ClientError) { cause = try LagCause.find(at: name, over: connection) } catch {
                logger.debug("failed to determine the cause of the lag on \(name): \(error)")
            }
        }
        found.withLock { $0[name] = cause.map { ($0, .now()) } }
    }
}
