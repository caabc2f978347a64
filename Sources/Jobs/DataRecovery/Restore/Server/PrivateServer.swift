import Common
import Glibc
import LogFormat
import MySQLClient
import MySQLWire
import Terminal

/// A MySQL server in the command's own folder. It has no port, runs no events, starts no replication, and ends with the command.
///
/// Only the user can reach its socket, so its account has no password. It never waits for the disk: after a crash, the command begins again.
final class PrivateServer {
    static let user: String = "kingbus_restore"
    static let name: String = "the temporary MySQL server"
    /// The address in its URL. No real server has this host, and connections use the socket.
    static let endpoint: String = "private-server.invalid:3306"
    /// A line for the user if the kernel cannot keep the server in its folder; else none.
    static let limitNote: [String] =
        WriteLimit.isEnforced
        ? []
        : [
            "This kernel does not support Landlock, so the temporary MySQL server is not confined to its directory. Run the command as a"
                + " user who cannot write to MySQL's files."
        ]
    /// The longest path of a Unix socket, in bytes.
    private static let maxSocketBytes = 107

    /// The buffer pool for little data.
    private static let smallBytes: UInt64 = 128 << 20
    /// The primary may have accepted definitions that a new server refuses, with other settings or in an earlier release.
    private static let lenientOptions = ["--innodb-strict-mode=OFF", "--loose-restrict-fk-on-non-standard-key=OFF"]

    let program: ServerProgram
    let folder: ScratchFolder
    /// The options of the next start, besides those that it always has.
    var options: [String] = []
    private var running: (process: BoundProcess, space: SpaceMonitor)?
    /// Nil before the first run. Later runs need the keys that it has made.
    private var launch: PrivateKeyring.Launch?
    /// Whether the command has made its data directory. A backup's may not allow another size of the redo log.
    private var isNew = false

    init(_ program: ServerProgram, in folder: ScratchFolder) throws(ToolError) {
        self.program = program
        self.folder = folder
        guard socketPath.utf8.count <= Self.maxSocketBytes else {
            throw ToolError(
                .failure, "nothing was changed: the socket path \(socketPath) is too long", hint: "specify a shorter --temp-dir")
        }
    }

    deinit { end() }

    var socketPath: String { "\(folder.path)/sock" }
    var dataPath: String { "\(folder.path)/data" }
    var isRunning: Bool { running != nil }

    /// Makes an empty data directory.
    func initialize() throws(ToolError) {
        isNew = true
        try run(["--initialize-insecure", "--skip-log-bin"] + redoOptions(forBytes: 0))
        guard running?.process.wait(meanwhile: {}) == 0 else { throw ended("failed to initialize its data directory") }
        end()
    }

    /// Starts it, and waits until it has recovered its data.
    ///
    /// - Parameters:
    ///   - dataBytes: about how much data it has or will get.
    ///   - binlog: the name of a binlog in its data directory, without the number; nil for none.
    func start(forBytes dataBytes: UInt64, binlog: String? = nil) throws(ToolError) {
        let poolBytes = max(min(dataBytes, ServerProgram.availableMemory / 4), Self.smallBytes)
        let replica = program.release >= ServerVersion(8, 0, 26) ? "replica" : "slave"
        // A data directory may have the component that refuses an empty password. MySQL 5.7 does not take names with a dot.
        let passwordRules = program.release.major < 8 ? [] : ["policy", "length", "mixed-case-count", "number-count", "special-char-count"]
        // Without the grant tables, a server loads neither the plugins nor the events of a backup.
        try run(
            [
                "--skip-grant-tables", "--skip-networking", "--loose-mysqlx=OFF", "--socket=\(socketPath)", "--pid-file=\(folder.path)/pid",
                "--skip-\(replica)-start", "--relay-log=kingbus-relay", binlog.map { "--log-bin=\($0)" } ?? "--skip-log-bin",
                "--server-id=1", "--gtid-mode=ON", "--enforce-gtid-consistency=ON", "--secure-file-priv=\(folder.path)",
                "--max-allowed-packet=1G",
                "--sql-mode=NO_DIR_IN_CREATE", "--innodb-buffer-pool-size=\(poolBytes)", "--innodb-buffer-pool-load-at-startup=OFF",
                "--wait-timeout=31536000",
            ] + Self.lenientOptions + redoOptions(forBytes: dataBytes) + passwordRules.map { "--loose-validate-password.\($0)=0" })
        while true {
            if let connection = try? connection() { return try addAccount(try .copying(over: connection)) }
            guard running?.process.exitCode == nil else { throw ended("failed to start") }
            usleep(50_000)
        }
    }

    /// Starts it again if it needs more room or a keyring than it has. Both are known only after a dump was read.
    ///
    /// - Parameter dataBytes: about how much data it has or will get.
    func prepare(forBytes dataBytes: UInt64, encrypts: Bool) throws(ToolError) {
        var launch = try preparedLaunch()
        let lacksKeyring = encrypts && !launch.hasKeyring
        guard lacksKeyring || isNew && dataBytes > Self.smallBytes else { return }
        try shutDown()
        if lacksKeyring { launch = try keyring.addingOwn(to: launch, of: program) }
        self.launch = launch
        try start(forBytes: dataBytes)
    }

    /// Ends it as MySQL does, so that its data directory needs no recovery.
    func shutDown() throws(ToolError) {
        try connect().rows("SHUTDOWN")
        guard running?.process.wait(meanwhile: {}) == 0 else { throw ended("failed to shut down") }
        end()
    }

    func connect() throws(ToolError) -> MySQLSession { try .copying(over: try connection()) }

    /// The same options with copies of the files in its folder. AppArmor may allow it no other one.
    func withOwnFiles(_ link: LinkTLS) throws(ToolError) -> LinkTLS {
        func copy(_ path: String?, to name: String) throws(ToolError) -> String? {
            guard let path, let text = try TextFile.read(path) else { return path }
            try TextFile.write(text, to: "\(folder.path)/\(name)", mode: 0o600)
            return "\(folder.path)/\(name)"
        }
        return LinkTLS(
            mode: link.mode, authority: try copy(link.authority, to: "ca.pem"), certificate: try copy(link.certificate, to: "client.pem"),
            key: try copy(link.key, to: "client.key"))
    }

    /// Lets it run on after the command, with its folder.
    ///
    /// - Returns: its process id.
    func keep() throws(ToolError) -> Int32 {
        guard let running else { throw ToolError(.failure, "\(Self.name) is not running") }
        try folder.keep()
        running.space.end()
        return running.process.keep()
    }

    /// The true cause of an error, if the folder is full or the server has ended.
    func explained(_ error: ToolError) -> ToolError {
        if running?.space.hasKilled == true || folder.freeBytes < SpaceMonitor.reservedBytes {
            return ToolError(
                .failure, "the file system of \(folder.path) is full, so \(Self.name) was stopped",
                hint: "use --temp-dir to specify a directory with space for the loaded data and the replayed transactions")
        }
        return error.file == Self.name && error.code == .unreachable ? ended("exited") : error
    }

    private func run(_ arguments: [String]) throws(ToolError) {
        let always = [
            "--no-defaults", "--datadir=\(dataPath)", "--tmpdir=\(folder.path)", "--innodb-flush-method=nosync", "--innodb-doublewrite=OFF",
            "--innodb-flush-log-at-trx-commit=0",
        ]
        let output = "\(folder.path)/mysqld.log"
        unlink(output)
        let launch = try preparedLaunch()
        // A backup or a statement of the log can name any file, such as a tablespace of production.
        let temporary = ["tmpdir", "innodb_tmpdir"].compactMap { PrivateKeyring.value(of: $0, in: launch.options) }
        let process = try BoundProcess(
            launch.path, always + (geteuid() == 0 ? ["--user=root"] : []) + arguments + options + launch.options,
            environment: program.environment, output: output,
            writable: [folder.path] + temporary.flatMap { $0.split(separator: ":").map(String.init) })
        running = (process, SpaceMonitor(of: folder.path, killing: process.id))
    }

    private func redoOptions(forBytes dataBytes: UInt64) -> [String] {
        guard isNew else { return [] }
        let bytes = min(max(dataBytes / 4, 32 << 20), 1 << 30)
        return [program.release >= ServerVersion(8, 0, 30) ? "--innodb-redo-log-capacity=\(bytes)" : "--innodb-log-file-size=\(bytes / 2)"]
    }

    private var keyring: PrivateKeyring { PrivateKeyring(folder: folder.path, dataPath: dataPath) }

    private func preparedLaunch() throws(ToolError) -> PrivateKeyring.Launch {
        if let launch { return launch }
        let prepared = try keyring.prepare(for: program)
        launch = prepared
        return prepared
    }

    private func end() {
        running?.space.end()
        running?.process.end()
        running = nil
    }

    private func connection() throws(ToolError) -> MySQLConnection {
        guard let url = try? MySQLURL(parsing: "mysql://\(Self.user)@\(Self.endpoint)?ssl-mode=disabled") else {
            throw ToolError(.failure, "\(Self.name) has no URL")
        }
        var options = SessionProfile.copying.options
        options.socketPath = socketPath
        do { return try MySQLConnection(to: url, password: nil, options: options) } catch {
            throw ToolError(.unreachable, file: Self.name, error.reason)
        }
    }

    /// The applier needs the grant tables, even for the statements about accounts that it leaves out.
    private func addAccount(_ session: MySQLSession) throws(ToolError) {
        let account = "\(Self.user)@localhost"
        for statement in [
            "SET sql_log_bin = 0", "FLUSH PRIVILEGES", "DROP USER IF EXISTS \(account)", "CREATE USER \(account)",
            "GRANT ALL ON *.* TO \(account) WITH GRANT OPTION",
        ] { try session.rows(statement) }
    }

    private func ended(_ what: String) -> ToolError {
        let lines = running?.process.lastLines ?? []
        let errors = lines.filter { $0.contains("[ERROR]") }
        let reasons = (errors.isEmpty ? Array(lines.suffix(2)) : Array(errors.prefix(3))).map { $0.replacing(/^.*\[ERROR\]\s/, with: "") }
        let signal = running?.process.exitCode.flatMap { $0 > 128 ? " (signal \($0 - 128))" : nil } ?? ""
        return ToolError(
            .failure, "\(Self.name) (\(program.path)) \(what)\(signal): \(reasons.joined(separator: "; "))",
            hint: reasons.contains { $0.contains("Permission denied") }
                ? "the server can write only to its own directory, so no tablespace or option may refer to a file outside it; "
                    + "if AppArmor or SELinux denies mysqld access to that directory, specify another one with --temp-dir"
                : "specify a mysqld of the backup's version with --mysqld, and any settings that its data needs, such as a keyring,"
                    + " with --mysqld-option")
    }
}
