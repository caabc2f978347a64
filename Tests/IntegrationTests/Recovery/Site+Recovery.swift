import Foundation
import TestSupport
import Testing

/// A primary with a backup, the nodes that store its log, and a spare server on which the backup is restored.
extension Site {
    /// A place in the log.
    struct Moment {
        var gtids: String
        var tables: [String: String]
    }

    var spare: MySQLServer { self["spare"] }
    /// The transactions of the backup.
    var backup: String { folder.text("gtids") }

    static func forRecovery(nodes: Int = 1) async throws -> Site {
        let site = try await Site([("primary", []), ("spare", [])], nodes: nodes, flags: ["--segment-size", "1MiB"])
        let (primary, folder) = (site.primary, site.folder)
        try await site.prepare(
            with: """
                CREATE DATABASE shop;
                CREATE TABLE shop.orders (id INT PRIMARY KEY AUTO_INCREMENT, item LONGTEXT);
                CREATE TABLE shop.stock (id INT PRIMARY KEY, count INT);
                CREATE TABLE shop.gate (id INT PRIMARY KEY);
                INSERT INTO shop.stock VALUES (1, 0), (2, 0);
                INSERT INTO shop.orders (item) VALUES ('lamp'), ('desk');
                """)
        // The tests' servers have no script for mysqldump. It is started as mysqlbinlog is.
        let wrapper = try await RealServers.program("mysqlbinlog")
        let script = try String(contentsOfFile: wrapper, encoding: .utf8).replacing("mysqlbinlog", with: "mysqldump")
        try await Command.succeed(
            "/bin/sh", ["-c", script, wrapper] + primary.clientOptions + ["--single-transaction", "--databases", "shop"],
            environment: ["MYSQL_PWD": nil], output: folder.path("dump.sql"))
        // The mysqldump of MySQL 8.0 commits a FLUSH TABLES.
        _ = try folder.write(try await primary.executedGTIDSet(), to: "gtids")
        try await primary.stop()
        try await Command.succeed("/bin/cp", ["-r", "--sparse=always", primary.folder.path("data"), folder.path("data")])
        try await primary.start()
        try await site.cluster.startAll()
        return site
    }

    // MARK: - The primary's history

    static func moment(of server: MySQLServer) async throws -> Moment {
        Moment(gtids: try await server.executedGTIDSet(), tables: try await server.tableChecksums("shop"))
    }

    /// The GTID at this distance from the backup's last one.
    func gtid(afterBackup distance: Int) -> String {
        "\(backup.prefix { $0 != ":" }):\((backup.split(separator: "-").last.flatMap { Int($0) } ?? 0) + distance)"
    }

    /// Commits transactions that depend on each other.
    func work(on server: MySQLServer? = nil, count: Int = 20) async throws {
        let transaction = "BEGIN; INSERT INTO shop.orders (item) VALUES (UUID()); UPDATE shop.stock SET count = count + 1; COMMIT;\n"
        try await (server ?? primary).execute(String(repeating: transaction, count: count))
    }

    /// Commits one transaction at the primary, and returns its GTID.
    func commit(_ sql: String, on server: MySQLServer? = nil) async throws -> String {
        try await (server ?? primary).value(
            "SET @before = @@GLOBAL.gtid_executed; \(sql); SELECT GTID_SUBTRACT(@@GLOBAL.gtid_executed, @before)")
    }

    /// A time in UTC between the last commit and the next one.
    func now(on server: MySQLServer? = nil) async throws -> String { try await (server ?? primary).value("SELECT UTC_TIMESTAMP(6)") }

    /// Waits until the cluster has everything.
    func store(from server: MySQLServer? = nil) async throws {
        try await cluster.control("wait", "--gtid", try await (server ?? primary).executedGTIDSet(), "--timeout", "120s")
    }

    // MARK: - Restoring

    /// Starts the spare server with the copy of the primary's data directory, and with the primary's `server_id`.
    func restoreCopy(keepsUUID: Bool = false, options: [String] = []) async throws {
        await spare.kill()
        try FileManager.default.removeItem(atPath: spare.folder.path("data"))
        try await Command.succeed("/bin/cp", ["-r", "--sparse=always", folder.path("data"), spare.folder.path("data")])
        if !keepsUUID { try FileManager.default.removeItem(atPath: spare.folder.path("data/auto.cnf")) }
        spare.options = ["--server-id=\(primary.serverID)"] + options
        try await spare.start()
    }

    /// Empties the spare server, and loads the dump.
    func restoreDump() async throws {
        // A kill may have left it. The command gets past it, but not a test that runs the plan's statements itself.
        try? FileManager.default.removeItem(atPath: try await applierProbePath())
        try await onSpare(
            """
            RESET PERSIST; SET GLOBAL read_only = OFF, server_id = \(primary.serverID);
            DROP DATABASE IF EXISTS shop; RESET BINARY LOGS AND GTIDS
            """)
        try await spare.query(contentsOf: folder.path("dump.sql"))
    }

    /// The file with which the applier of a channel tests the spare server's temporary directory.
    func applierProbePath(channel: String = "kingbus_pitr") async throws -> String {
        try await spare.value("SELECT CONCAT(@@replica_load_tmpdir, '/SQL_LOAD-\(channel)', @@server_uuid)")
    }

    /// Runs statements that get no GTID.
    func onSpare(_ sql: String) async throws { try await spare.execute(spare.release.spelling(of: "SET sql_log_bin = 0; \(sql)")) }

    /// Lets the spare server wait at the next change of `shop.gate`, until ``openGate()``.
    func closeGate() async throws {
        Task { [spare] in try? await spare.execute("LOCK TABLES shop.gate READ; DO SLEEP(600)", within: .seconds(600)) }
        try await eventually("the lock") { try await gateKeeper() != nil }
    }

    func waitAtGate() async throws {
        try await eventually("the recovery to reach the locked table") {
            try await spare.query("SHOW PROCESSLIST").contains { $0.contains("Waiting for table metadata lock") }
        }
    }

    func openGate() async throws { if let id = try await gateKeeper() { try await spare.execute("KILL \(id)") } }

    private func gateKeeper() async throws -> String? {
        try await spare.query("SHOW PROCESSLIST").first { $0.contains("DO SLEEP(600)") }?.first
    }

    // MARK: - The command

    private static let pitrEnvironment: [String: String?] = ["KINGBUS_REPLICA_PASSWORD": MySQLServer.Account().password, "MYSQL_PWD": nil]

    private func pitrArguments(_ options: [String], on server: MySQLServer?, as user: String = "root") -> [String] {
        ["pitr", "mysql://\(user)@127.0.0.1:\((server ?? spare).port)"] + options
    }

    func pitr(_ options: [String], on server: MySQLServer? = nil, as user: String = "root") async throws -> CommandResult {
        try await cluster.tryControl(pitrArguments(options, on: server, as: user), environment: Self.pitrEnvironment, within: .seconds(300))
    }

    /// Starts a recovery, and does not wait. Its messages go to ``pitrErrors``.
    func beginPitr(_ options: [String]) throws -> ChildProcess {
        let (executable, arguments) = try cluster.controlCommand(pitrArguments(options + ["--run"], on: nil))
        return try ChildProcess(executable, arguments, environment: Self.pitrEnvironment, standardError: folder.path("errors"))
    }

    /// Runs a recovery at a terminal, and agrees to its question after something else has happened.
    func pitr(_ options: [String], agreeingAfter meanwhile: () async throws -> Void) async throws -> (status: ExitStatus, text: String) {
        let command = try cluster.controlCommand(pitrArguments(options + ["--run"], on: nil))
        return try await Dialogue.agree(to: command, environment: Self.pitrEnvironment, after: meanwhile)
    }

    var pitrErrors: String { folder.text("errors") }

    /// Runs a recovery, and expects that it brings the spare server to a moment.
    ///
    /// - Returns: what the command printed.
    @discardableResult
    func recover(_ options: [String], to moment: Moment, sourceLocation: SourceLocation = #_sourceLocation) async throws -> String {
        let result = try await pitr(options + ["--run"])
        try #require(result.status == .code(0), "\(options): \(result.errors)", sourceLocation: sourceLocation)
        try await expectSpare(at: moment, sourceLocation: sourceLocation)
        return result.text
    }

    /// Expects the tables and GTIDs of a moment, on a read-only server without a channel.
    func expectSpare(at moment: Moment, sourceLocation: SourceLocation = #_sourceLocation) async throws {
        let found = try await Self.moment(of: spare)
        #expect(found.tables == moment.tables, sourceLocation: sourceLocation)
        #expect(found.gtids == moment.gtids, sourceLocation: sourceLocation)
        #expect(try await spare.query("SHOW REPLICA STATUS").isEmpty, sourceLocation: sourceLocation)
        #expect(try await spare.value("SELECT @@super_read_only") == "1", sourceLocation: sourceLocation)
    }

    /// Expects that `--run` is refused, and that the server is the same afterwards.
    func expectPitrRefusal(
        _ reason: String, _ options: [String], on server: MySQLServer? = nil, as user: String = "root", code: Int32 = 1,
        sourceLocation: SourceLocation = #_sourceLocation
    ) async throws {
        let before = try await state(of: server ?? spare)
        let result = try await pitr(options + ["--run"], on: server, as: user)
        #expect(result.status == .code(code) && result.errors.contains(reason), "\(result.errors)", sourceLocation: sourceLocation)
        #expect(try await state(of: server ?? spare).symmetricDifference(before) == [], sourceLocation: sourceLocation)
    }

    /// All settings and GTIDs, and how often its replication was touched.
    func state(of server: MySQLServer) async throws -> Set<[String]> {
        Set(
            try await server.query(
                """
                SHOW GLOBAL VARIABLES; SELECT 'saved', variable_name, variable_value FROM performance_schema.persisted_variables;
                SHOW GLOBAL STATUS WHERE Variable_name IN ('Com_change_replication_source', 'Com_replica_start', 'Com_replica_stop', 'Com_reset')
                """))
    }

    /// The settings that differ from earlier ones, apart from the note that stays after `--skip`.
    func settingsBesideNote(since earlier: Set<[String]>) async throws -> Set<[String]> {
        func isNote(_ row: [String]) -> Bool { row.contains("init_replica") || row.contains("init_slave") }
        let (now, former) = (try await settings(), earlier.first(where: isNote)?.last ?? "")
        let ended = /\/\* kingbus_pitr before= skip=\S+ saved=\w+ ended=yes \*\//
        return now.filter { !isNote($0) || $0.last?.contains(ended) != true || $0.last?.replacing(ended, with: "") != former }
            .symmetricDifference(earlier.filter { !isNote($0) })
    }

    /// The settings of the spare server that a recovery must leave as they were.
    func settings() async throws -> Set<[String]> {
        let changing = ["server_id", "read_only", "super_read_only", "gtid_executed", "gtid_purged"]
        return try await state(of: spare).filter { row in !row[0].hasPrefix("Com_") && !row.contains(where: changing.contains) }
    }
}
