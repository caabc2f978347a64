import Foundation
import Glibc
import Synchronization

/// The machines of one run: MySQL servers, each with its my.cnf, and the nodes, which reach each server over a link of its own.
final class FieldSite: Sendable {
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

    private struct State {
        /// The servers that are frozen or cut off.
        var unreachable: Set<String> = []
        var journal: [String] = []
    }

    let names: [String]
    let cluster: NodeCluster
    /// Has the password that the user `kingbus` has at the servers now.
    let passwordFile: String
    /// Has the password with which replicas log in at the nodes.
    let replicaPasswordFile: String
    private let servers: [String: MySQLServer]
    private let links: [String: ServerLink]
    private let folder: TemporaryFolder
    private let state = Mutex(State())
    private let began = ContinuousClock.now

    /// Starts the servers, but not the nodes.
    init(_ plan: FieldPlan) async throws {
        let names = (1...plan.servers).map { "db\($0)" }
        var configurations: [String: [String]] = [:]
        for (index, name) in names.enumerated() {
            let own = plan.changes(.start).filter { $0.server == index || $0.setting.place == .all }.compactMap(\.setting.preparation)
            let omitted = own.flatMap(\.omitted)
            configurations[name] = Self.commonLines.filter { !omitted.contains($0) } + ["server_id=\(index + 1)"] + own.flatMap(\.lines)
        }
        servers = try await withThrowingTaskGroup(of: MySQLServer.self) { group in
            for (name, lines) in configurations {
                group.addTask { try await MySQLServer.start(name, release: plan.release, options: lines.map { "--\($0)" }) }
            }
            return try await group.reduce(into: [:]) { $0[$1.name] = $1 }
        }
        self.names = names
        links = try servers.mapValues { try ServerLink(to: $0.port) }
        folder = try TemporaryFolder("field")
        passwordFile = try folder.write(FailoverServers.account.password, to: "kingbus.password")
        replicaPasswordFile = try folder.write(FailoverServers.account.password, to: "replica.password")
        for file in [passwordFile, replicaPasswordFile] { chmod(file, 0o600) }
        cluster = try NodeCluster(
            count: plan.nodes, upstreamPort: links["db1"]?.port, as: FailoverServers.account, flags: ["--replica-user", "repl"])
    }

    subscript(name: String) -> MySQLServer {
        guard let server = servers[name] else { preconditionFailure("no server is called \(name)") }
        return server
    }

    /// The address with which a server is registered.
    func url(of name: String, user: String) -> String { "mysql://\(user)@127.0.0.1:\(links[name]?.port ?? 0)" }

    /// Runs statements as an administrator.
    @discardableResult
    func run(_ sql: String, on name: String, within deadline: Duration = .seconds(30)) async throws -> [[String]] {
        try await self[name].query("\(Self.sessionSettings); \(sql)", within: deadline)
    }

    // MARK: - Faults and their end

    func cutOff(_ name: String) {
        state.withLock { _ = $0.unreachable.insert(name) }
        links[name]?.cut()
    }

    func freeze(_ name: String) {
        state.withLock { _ = $0.unreachable.insert(name) }
        signal(name, SIGSTOP)
    }

    func isRunning(_ name: String) -> Bool { self[name].pid.map { kill($0, 0) == 0 } ?? false }

    func isDown(_ name: String) -> Bool { !isRunning(name) || state.withLock { $0.unreachable.contains(name) } }

    /// Ends whatever keeps a server from answering Kingbus.
    func revive(_ name: String) async throws {
        reconnect(name)
        if !isRunning(name) { try await self[name].start() }
    }

    private func reconnect(_ name: String) {
        signal(name, SIGCONT)
        links[name]?.repair()
        state.withLock { _ = $0.unreachable.remove(name) }
    }

    private func signal(_ name: String, _ number: Int32) {
        if let pid = self[name].pid { _ = kill(pid, number) }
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
        reconnect(name)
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
        try await run("CLONE LOCAL DATA DIRECTORY '\(folder.file("backup"))'", on: name, within: .seconds(90))
    }

    /// Replaces the data of a server that does not run, and starts it. It keeps its saved settings, and gets a new `server_uuid`.
    func restoreBackup(at name: String) async throws {
        let (data, files) = (self[name].folder.file("data"), FileManager.default)
        try? files.moveItem(atPath: "\(data)/mysqld-auto.cnf", toPath: folder.file("backup/mysqld-auto.cnf"))
        try files.removeItem(atPath: data)
        try files.moveItem(atPath: folder.file("backup"), toPath: data)
        cutOff(name)
        try await self[name].start()
        // A backup has no relay log.
        try await run("STOP REPLICA; RESET REPLICA", on: name)
        reconnect(name)
    }

    // MARK: - Evidence

    /// Adds a line to the journal of the run.
    func note(_ text: String) {
        let seconds = began.duration(to: .now) / .seconds(1)
        state.withLock { $0.journal.append(String(format: "%@ %5.1f s  ", Date().formatted(.iso8601), seconds) + text) }
    }

    /// Writes the journal and the logs of all nodes and servers into a folder, which it replaces.
    func saveLogs(in path: String) throws {
        try? FileManager.default.removeItem(atPath: path)
        try FileManager.default.createDirectory(atPath: path, withIntermediateDirectories: true)
        let logs =
            [("journal", state.withLock { $0.journal }.joined(separator: "\n") + "\n")] + cluster.nodes.map { ($0.name, $0.errors) }
            + names.map { ($0, self[$0].errorLog) }
        for (name, text) in logs { try text.write(toFile: "\(path)/\(name).log", atomically: false, encoding: .utf8) }
    }

    /// Kills all nodes and servers. This also ends the sessions that still wait.
    func stop() async {
        await cluster.kill(cluster.nodes.map(\.name))
        for name in names {
            await self[name].kill()
            links[name]?.stop()
        }
    }
}
