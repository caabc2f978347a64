import Foundation
import TestSupport

/// The machines of one run: MySQL servers, each with its my.cnf, and the nodes, which reach each server over a link of its own.
extension Site {
    static let semiSyncPlugin = "plugin_load_add=semisync_source.so"
    /// The lines of the manual, and lines that make a server start faster.
    private static let commonLines = [
        semiSyncPlugin, "plugin_load_add=mysql_clone.so", "sync_binlog=1", "innodb_flush_log_at_trx_commit=1", "performance_schema=ON",
        "innodb_buffer_pool_size=32M", "loose_innodb_redo_log_capacity=8M", "innodb_buffer_pool_load_at_startup=OFF",
        "innodb_buffer_pool_dump_at_shutdown=OFF", "innodb_use_native_aio=OFF", "performance_schema_digests_size=100",
        "performance_schema_error_size=0", "performance_schema_events_statements_history_long_size=0",
        "performance_schema_events_transactions_history_long_size=0", "performance_schema_events_stages_history_long_size=0",
    ]
    /// Undoes the global settings that would change the meaning of an administrator's statements.
    private static let sessionSettings = """
        SET autocommit = 1, completion_type = NO_CHAIN, transaction_read_only = OFF, sql_mode = '', sql_select_limit = 1000000000, \
        sql_big_selects = ON, max_execution_time = 0, lock_wait_timeout = 60
        """

    /// Has the password that the user `kingbus` has at the servers now.
    var passwordFile: String { folder.path("kingbus.password") }
    /// Has the password with which replicas log in at the nodes.
    var replicaPasswordFile: String { folder.path("replica.password") }

    /// Starts the servers, but not the nodes.
    static func forField(_ plan: FieldPlan) async throws -> Site {
        let servers = (0..<plan.servers).map { index in
            let own = plan.changes(.start).filter { $0.server == index || $0.setting.place == .all }.compactMap(\.setting.preparation)
            let omitted = own.flatMap(\.omitted)
            let lines = commonLines.filter { !omitted.contains($0) } + ["server_id=\(index + 1)"] + own.flatMap(\.lines)
            return (name: "db\(index + 1)", options: lines.map { "--\($0)" })
        }
        let site = try await Site(
            servers, release: plan.release, layout: .linked, nodes: plan.nodes, as: failoverAccount, flags: ["--replica-user", "repl"])
        for name in ["kingbus.password", "replica.password"] { _ = try site.folder.writePrivate(site.account.password, to: name) }
        return site
    }

    /// Runs statements as an administrator.
    @discardableResult
    func run(_ sql: String, on name: String, within deadline: Duration = .seconds(30)) async throws -> [[String]] {
        try await self[name].query("\(Self.sessionSettings); \(sql)", within: deadline)
    }

    // MARK: - The work of an administrator

    /// Changes the my.cnf of a server, and restarts it.
    ///
    /// - Parameters:
    ///   - written: lines that replace those with the same name. Only `plugin_load_add` can occur several times.
    ///   - removed: names, or whole lines.
    func configure(_ name: String, writing written: [String], removing removed: [String]) async throws {
        func key(_ line: String) -> String { String(line.prefix { $0 != "=" }).replacing("-", with: "_") }
        let kept = self[name].options.map { String($0.dropFirst("--".count)) }.filter { line in
            !removed.contains { $0 == line || $0.replacing("-", with: "_") == key(line) }
                && !written.contains { $0 == line || key($0) == key(line) && key(line) != "plugin_load_add" }
        }
        try await reconnect(name)
        try await self[name].restart(options: (kept + written).map { "--\($0)" })
    }

    /// Replaces the data of a server with a clone of another one, as the manual says.
    func clone(_ name: String, from donor: String) async throws {
        try await revive(name)
        let port = self[donor].port
        // A copy of the primary has its events enabled.
        try await run("SET GLOBAL super_read_only = OFF; SET PERSIST_ONLY super_read_only = ON", on: name)
        for row in try await run("XA RECOVER", on: name) { try await run("XA ROLLBACK '\(row[3])'", on: name) }
        do {
            try await run(
                """
                SET GLOBAL clone_valid_donor_list = '127.0.0.1:\(port)';
                CLONE INSTANCE FROM root@'127.0.0.1':\(port) IDENTIFIED BY ''
                """, on: name, within: .seconds(90))
        } catch let error as CommandFailed where error.description.contains("supervisor") {
            // The copy is complete, and the server cannot restart itself.
        }
        await self[name].kill()
        try await self[name].start()
    }

    /// Makes the copy of a server's data that ``restoreBackup(at:)`` uses.
    func backUp(_ name: String) async throws {
        try await run("CLONE LOCAL DATA DIRECTORY '\(folder.path("backup"))'", on: name, within: .seconds(90))
    }

    /// Replaces the data of a server that does not run, and starts it. It keeps its saved settings, and gets a new `server_uuid`.
    func restoreBackup(at name: String) async throws {
        let (data, files) = (self[name].folder.path("data"), FileManager.default)
        try? files.moveItem(atPath: "\(data)/mysqld-auto.cnf", toPath: folder.path("backup/mysqld-auto.cnf"))
        try files.removeItem(atPath: data)
        try files.moveItem(atPath: folder.path("backup"), toPath: data)
        cutOff(name)
        try await self[name].start()
        // A backup has no relay log.
        try await run("STOP REPLICA; RESET REPLICA", on: name)
        try await reconnect(name)
    }
}
