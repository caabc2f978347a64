import Foundation
import Synchronization
import TestSupport

/// A real MySQL server with GTIDs and a binlog, on a free port of 127.0.0.1, in a folder of its own. It stops, and its folder is removed, when the
/// last reference is released.
///
///     let primary = try await MySQLServer.start("primary")
///     try await primary.execute("CREATE DATABASE shop")
///     let rows = try await primary.query("SELECT @@server_id, @@gtid_executed")
final class MySQLServer: Sendable {
    let name: String
    let port: Int
    let folder: TemporaryFolder
    /// Where it runs, if it has a network of its own.
    let space: NetworkNamespace?
    /// Nil unless its power can be cut.
    let disk: LoopDisk?
    private let process: Mutex<ChildProcess?>
    private let startOptions: Mutex<[String]>
    private let installed: Mutex<MySQLRelease>

    /// Change it only while the server is stopped. At its next start, MySQL upgrades the data directory.
    var release: MySQLRelease {
        get { installed.withLock { $0 } }
        set { installed.withLock { $0 = newValue } }
    }

    /// The options of mysqld for its next start. A change does not affect a server that runs, like a change of its my.cnf.
    var options: [String] {
        get { startOptions.withLock { $0 } }
        set { startOptions.withLock { $0 = newValue } }
    }

    /// Also its port: no two servers share it.
    var serverID: Int { port }

    /// Starts a server and waits until it answers.
    ///
    /// - Parameters:
    ///   - options: for mysqld, for example `--binlog-transaction-compression=ON` or `--disable-log-bin`.
    ///   - space: the network to run in.
    ///   - hasDisk: whether its folder is a ``LoopDisk``.
    static func start(
        _ name: String, release: MySQLRelease = .default, options: [String] = [], in space: NetworkNamespace? = nil, hasDisk: Bool = false
    ) async throws -> MySQLServer {
        let server = try await MySQLServer(name, release, options + (hasDisk ? LoopDisk.serverOptions : []), space, hasDisk: hasDisk)
        if release >= .v80, options.contains(lowerCaseNames) { try await server.initialiseWithLowerCaseNames() }
        try await server.start()
        // MySQL does not sync the keys that it makes at its first start, and neither is its installation synced.
        try await server.disk?.writeBack()
        return server
    }

    /// Options that make a server fast. Its data may be lost in a crash, and fit into memory.
    static let quickOptions = ["--innodb-flush-log-at-trx-commit=0", "--innodb-buffer-pool-size=512M", "--innodb-redo-log-capacity=512M"]

    /// The option with which a server stores the names of databases and tables in lower case. With it, MySQL 8.0 and newer start slowly.
    static let lowerCaseNames = "--lower-case-table-names=1"

    /// From 8.0 on, the setting must be that of the data directory, so a copy of the template cannot be used.
    private func initialiseWithLowerCaseNames() async throws {
        let users = try folder.write(
            "CREATE USER root@'127.0.0.1';\nGRANT ALL ON *.* TO root@'127.0.0.1' WITH GRANT OPTION;\n", to: "users")
        try await Command.succeed(
            try await RealServers.program("mysqld", of: release),
            [
                "--initialize-insecure", "--disable-log-bin", Self.lowerCaseNames, "--datadir=\(folder.path("data"))",
                "--init-file=\(users)",
            ],
            within: .seconds(300))
    }

    private init(_ name: String, _ release: MySQLRelease, _ options: [String], _ space: NetworkNamespace?, hasDisk: Bool) async throws {
        let folder = try TemporaryFolder(name)
        disk = hasDisk ? try await LoopDisk(in: folder) : nil
        self.name = name
        installed = Mutex(release)
        startOptions = Mutex(options)
        self.space = space
        port = FreePort.next()
        self.folder = folder
        process = Mutex(nil)
    }

    deinit {
        // The process must end before its folder is removed.
        process.withLock { $0 = nil }
    }

    /// Starts it again, with the same port and data, after `stop` or `kill`.
    ///
    /// After a kill -9, MySQL sometimes runs for minutes and never listens. This ends such a start, prints its log, and tries once more.
    func start() async throws {
        let (executable, arguments) = NetworkNamespace.command(
            try await RealServers.program("server", of: release), [folder.path, "--port=\(port)", "--server-id=\(serverID)"] + options,
            in: space)
        for triesLeft in [1, 0] {
            let child = try ChildProcess(executable, arguments, standardError: folder.path("error.log"))
            process.withLock { $0 = child }
            do {
                try await eventually("\(name) to answer on port \(port), or to end", within: .seconds(90)) {
                    if !child.isRunning { return true }
                    return try await query("SELECT 1") == [["1"]]
                }
            } catch let error as TimedOut {
                print("\(error); its log:\n\(errorLog.suffix(4000))")
                guard triesLeft > 0 else { throw error }
                await kill()
                continue
            }
            if let status = child.exitStatus {
                throw CommandFailed(description: "\(name) did not start (\(status)):\n\(errorLog)")
            }
            return
        }
    }

    /// Shuts it down normally if it runs, and starts it with these options instead of its former ones.
    func restart(options: [String]) async throws {
        try await stop()
        self.options = options
        try await start()
    }

    /// Shuts it down normally, with SIGTERM.
    func stop() async throws {
        try await process.withLock { $0.take() }?.terminate()
    }

    /// Ends it with SIGKILL.
    func kill() async {
        await process.withLock { $0.take() }?.kill()
    }

    /// Sends a signal, if it runs: SIGSTOP, SIGCONT.
    func signal(_ number: Int32) { process.withLock { $0?.signal(number) } }

    /// Its process; nil after `stop` and `kill`.
    var pid: Int32? { process.withLock { $0?.pid } }

    /// False also if it has ended by itself.
    var isRunning: Bool { process.withLock { $0?.isRunning == true } }

    /// Its binlog files, oldest first.
    var binlogFiles: [String] {
        get throws {
            try FileManager.default.contentsOfDirectory(atPath: folder.path("data")).filter {
                $0.hasPrefix("binlog.") && $0 != "binlog.index"
            }
            .sorted().map { folder.path("data/\($0)") }
        }
    }

    /// What it has logged.
    var errorLog: String { folder.text("error.log") }
}
