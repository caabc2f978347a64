import Foundation
import Synchronization
import TestSupport

/// The machines of a life, each in a network namespace. The first ones have a server, three have a node, and the last one can replace one of these.
/// With ``Habit/regions``, that one is the standby region instead, with a server and a node. Operators, the proxy and the application share another machine.
final class YearSite: Sendable {
    /// The folder with `kingbus-node` and `kingbus-ctl` of the release before this one.
    static let previousBuild = ProcessInfo.processInfo.environment["KINGBUS_PREVIOUS_BUILD"]
    static let spareMachine = 3
    /// Makes a server start faster, and as durable as the manual asks.
    private static let commonLines = [
        "sync_binlog=1", "innodb_flush_log_at_trx_commit=1", "performance_schema=ON", "innodb_buffer_pool_size=32M",
        "loose_innodb_redo_log_capacity=16M", "innodb_buffer_pool_load_at_startup=OFF", "innodb_buffer_pool_dump_at_shutdown=OFF",
        "innodb_use_native_aio=OFF", "bind_address=*",
        // SIGKILL can tear a page.
        "innodb_doublewrite=ON", "innodb_doublewrite_pages=4",
    ]
    private static let certificates = """
        certificate() { name=$1; shift; openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout "$name.key" -out "$name.pem" "$@"; }
        signed() { certificate "$@" -CA ca.pem -CAkey ca.key -addext basicConstraints=CA:FALSE; }
        certificate ca -subj /CN=company
        signed db -subj /CN=db -addext subjectAltName=IP:10.77.0.1,IP:10.77.0.2,IP:10.77.0.3,IP:10.77.0.4
        signed client -subj /CN=client
        """
    /// Undoes the global settings that would change the meaning of an administrator's statements.
    private static let sessionSettings = """
        SET autocommit = 1, completion_type = NO_CHAIN, transaction_read_only = OFF, sql_mode = '', sql_select_limit = 1000000000, \
        sql_big_selects = ON, max_execution_time = 0, lock_wait_timeout = 60, innodb_lock_wait_timeout = 50, sql_safe_updates = OFF, \
        transaction_isolation = 'REPEATABLE-READ'
        """

    /// What operators and faults change.
    struct State {
        /// The machines in the cluster's file, without that of a standby region.
        var members = [0, 1, 2]
        /// The priority of the last server in that file.
        var priority = 100
        /// Where the operators' programs and the next installed node come from.
        var programs: String
        /// The machines whose node or network has a fault, once for each fault.
        var disturbed: [Int] = []
        var lastLeader = 0
        /// The codes that can explain a pause in the present episode.
        var alertsOfPause: Set<String> = []
        /// The ``Excuses`` that last until the site is healthy again.
        var excusesUntilHealthy: [Int] = []
        var smallDisks: [Int: SmallDisk] = [:]
    }

    let plan: LifePlan
    let network: NamespaceNetwork
    let servers: [MySQLServer]
    /// The replica of ``Habit/unregisteredReplica``.
    let reports: MySQLServer?
    let folder: TemporaryFolder
    let disk: StalledDisk
    let journal = Journal()
    let excuses = Excuses()
    /// By machine.
    let mysqld: [Service]
    let nodes = (0...spareMachine).map { _ in Service() }
    let proxy = Service()
    let state: Mutex<State>

    /// Starts the servers, which are empty.
    init(_ plan: LifePlan) async throws {
        let folder = try TemporaryFolder("year")
        let network = try await NamespaceNetwork(members: Self.spareMachine + 1, far: plan.standbyMachines.count)
        var lines = Self.commonLines + ["max_connections=\(plan.maxConnections)"]
        if plan.has(.clientCertificates) {
            try await Command.succeed("/usr/bin/env", ["-C", folder.path, "sh", "-ec", Self.certificates])
            lines += [("ca", "ca.pem"), ("cert", "db.pem"), ("key", "db.key")].map { "ssl_\($0)=\(folder.path($1))" }
        }
        // Kingbus installs the plugin, but a setting in my.cnf needs it before.
        if plan.settings.contains(where: { $0.setting.name.contains("rpl_semi_sync_source") }) {
            lines.append(ServerSetting.semiSyncPlugin)
        }
        let count = plan.servers + plan.standbyMachines.count
        let started = try await withThrowingTaskGroup(of: MySQLServer.self) { group in
            for index in 0..<count {
                let own = plan.settings(at: index).filter { $0.action == nil && !$0.comesAfterSchema }.compactMap(\.preparation)
                let all = lines.filter { !own.flatMap(\.omitted).contains($0) } + ["server_id=\(index + 1)"] + own.flatMap(\.lines)
                let space = network.members[index].space
                group.addTask {
                    try await .start(
                        "db\(index + 1)", release: plan.release, options: all.map { "--\($0)" }, in: space, hasDisk: plan.cutsPower)
                }
            }
            if plan.has(.unregisteredReplica) {
                let options = lines.map { "--\($0)" } + ["--report-host=\(NamespaceNetwork.outsideAddress)"]
                group.addTask { try await .start("reports", release: plan.release, options: options, in: network.outside.space) }
            }
            return try await group.reduce(into: []) { $0.append($1) }.sorted { $0.name < $1.name }
        }
        let present = try Repository.folder(of: "kingbus-node")
        let programs = (plan.has(.olderRelease) ? Self.previousBuild : nil) ?? present
        state = Mutex(State(programs: programs))
        servers = Array(started.prefix(count))
        reports = started.dropFirst(count).first
        mysqld = servers.map(Service.init)
        disk = try await StalledDisk()
        self.plan = plan
        self.network = network
        self.folder = folder
    }

    /// Kills all programs.
    func stop() async {
        for service in nodes + [proxy] + mysqld { await service.hold() }
        await reports?.kill()
        state.withLock { $0.smallDisks = [:] }
    }

    /// Writes the journal and the logs of all programs into a folder, which it replaces.
    func saveLogs(in path: String) throws {
        try? FileManager.default.removeItem(atPath: path)
        try FileManager.default.createDirectory(atPath: path, withIntermediateDirectories: true)
        var logs = ["journal": journal.text, "proxy": folder.text("proxy.log")]
        for machine in nodes.indices { logs["kb\(machine + 1)"] = folder.text("kb\(machine + 1).log") }
        for server in servers + [reports].compactMap(\.self) { logs[server.name] = server.errorLog }
        for (name, text) in logs { try text.write(toFile: "\(path)/\(name).log", atomically: false, encoding: .utf8) }
    }

    /// Notes that a person lets a server confirm commits without the cluster, until Kingbus or the operator has ended that.
    func excuseUntilHealthy(_ server: MySQLServer) { state.withLock { $0.excusesUntilHealthy.append(excuses.begin(at: server)) } }

    func endExcuses() { excuses.end(state.withLock { exchange(&$0.excusesUntilHealthy, with: []) }) }

    // MARK: - Servers

    var members: [Int] { state.withLock { $0.members } }

    /// The machines of all nodes in the cluster's file.
    var allMembers: [Int] { members + plan.standbyMachines }

    func machine(of server: MySQLServer) -> Int { servers.firstIndex { $0 === server } ?? 0 }

    func server(named name: some StringProtocol) -> MySQLServer? { servers.first { $0.name == name } }

    func address(of server: MySQLServer) -> Application.Address {
        Application.Address(
            host: server === reports ? network.outside.address : network.members[machine(of: server)].address, port: server.port)
    }

    /// - Parameter user: `kingbus`, or `admin`, who has all privileges and no password.
    func url(of server: MySQLServer, user: String = "kingbus") -> String { "mysql://\(user)@\(address(of: server).host):\(server.port)" }

    /// Runs statements as an administrator on the server's own machine.
    @discardableResult
    func run(_ sql: String, on server: MySQLServer, within deadline: Duration = .seconds(30)) async throws -> [[String]] {
        try await server.query("\(Self.sessionSettings); \(sql)", within: deadline)
    }

    func waitToAnswer(_ server: MySQLServer) async throws {
        try await eventually("\(server.name) to answer", within: .seconds(isLongRun ? 60 : 120)) {
            try await run("DO 0", on: server, within: .seconds(10)).isEmpty
        }
    }

    /// Changes the my.cnf of a server, and restarts it.
    ///
    /// - Parameters:
    ///   - written: lines that replace those with the same name. Only `plugin_load_add` can occur several times.
    ///   - removed: names, or whole lines.
    func configure(_ server: MySQLServer, writing written: [String], removing removed: [String]) async throws {
        func key(_ line: String) -> String { String(line.prefix { $0 != "=" }).replacing("-", with: "_") }
        let kept = server.options.map { String($0.dropFirst("--".count)) }.filter { line in
            !removed.contains { $0 == line || $0.replacing("-", with: "_") == key(line) }
                && !written.contains { $0 == line || key($0) == key(line) && key(line) != "plugin_load_add" }
        }
        try await mysqld[machine(of: server)].whileDown(by: SIGTERM) { server.options = (kept + written).map { "--\($0)" } }
        try await waitToAnswer(server)
    }

    /// Runs mysqldump on the server's machine.
    func dump(_ server: MySQLServer, _ options: [String], to path: String) async throws {
        let (executable, arguments) = NetworkNamespace.command(
            try await stock("mysqldump"), server.clientOptions + options, in: server.space)
        try? FileManager.default.removeItem(atPath: path)
        try await Command.succeed(executable, arguments, environment: ["MYSQL_PWD": nil], output: path, within: .seconds(60))
    }

    /// The path of `mysqld` or `mysqldump` without the tests' settings.
    func stock(_ program: String) async throws -> String { "\(try await RealServers.home(of: plan.release) ?? "")/stock/\(program)" }
}

extension LifePlan {
    /// The machines of the standby region. A plan with regions has three other servers, so the numbers of servers and machines agree.
    var standbyMachines: [Int] { has(.regions) ? [YearSite.spareMachine] : [] }

    /// What the server of a machine has before Kingbus comes.
    func settings(at machine: Int) -> [ServerSetting] { settings.filter { $0.host == machine || $0.setting.place == .all }.map(\.setting) }
}
