import Foundation
import Synchronization
import TestSupport
import Testing

/// A cluster of `init` and `apply` with plain servers. Each node has an address of its own in 127.0.0.0/8, and a folder as its machine.
final class ShortWay: JudgedSite {
    let servers: [MySQLServer]
    let folder: TemporaryFolder
    /// The first three are in the file. The last one can replace one of them.
    let hosts: [String]
    let clientSpace: NetworkNamespace?
    /// The port for writers of each proxy.
    let proxyPort = FreePort.next()
    private let machines: [String: NamespaceNetwork.Machine]
    /// Nil for the present release.
    private let programs: Mutex<String?>
    private let processes = Mutex<[String: ChildProcess]>([:])

    /// - Parameters:
    ///   - release: of all servers.
    ///   - options: for all servers.
    ///   - place: another network for everything, and the nodes' addresses there.
    ///   - machines: by name, for the servers, nodes and proxies that have a network of their own.
    ///   - members: the number of hosts that `init` gets.
    ///   - programs: the folder with the programs of another release.
    ///   - isEmpty: whether the servers get no accounts, tables or replication.
    init(
        in folder: TemporaryFolder, servers count: Int = 2, release: MySQLRelease = .default, options: [String] = [],
        at place: (space: NetworkNamespace, hosts: [String])? = nil, machines: [String: NamespaceNetwork.Machine] = [:], members: Int = 3,
        programs: String? = nil, isEncrypting: Bool = false, isEmpty: Bool = false
    ) async throws {
        let space = place?.space
        (self.folder, clientSpace, self.machines) = (folder, space, machines)
        self.programs = Mutex(programs)
        let network = "127.\(Int.random(in: 64..<256)).\(Int.random(in: 0..<256))"
        hosts = place?.hosts ?? (1...4).map { "\(network).\($0)" }
        @Sendable func start(_ name: String) async throws -> MySQLServer {
            let encryption = isEncrypting ? Site.encryptingOptions(keyring: folder.path("\(name).keyring")) : []
            let all = Site.plainOptions + options + encryption + (machines[name] == nil ? [] : ["--bind-address=*"])
            return try await .start(name, release: isEncrypting ? .v80 : release, options: all, in: machines[name]?.space ?? space)
        }
        async let primary = start("db1")
        var replicas: [MySQLServer] = []
        for number in 2...count { replicas.append(try await start("db\(number)")) }
        servers = [try await primary] + replicas
        try await succeed("init", "shop", "--nodes", hosts.prefix(members).joined(separator: ","))
        guard !isEmpty else { return }
        try await servers[0].query(contentsOf: folder.path("shop/user.sql"))
        try await servers[0].execute(
            """
            CREATE USER plain IDENTIFIED BY '\(Site.plainReplicaUser.password)'; GRANT REPLICATION SLAVE ON *.* TO plain;
            CREATE USER app; CREATE DATABASE safe; CREATE TABLE safe.t (id INT PRIMARY KEY); GRANT ALL ON safe.* TO app
            """)
        for replica in replicas {
            try await replica.replicate(fromPort: servers[0].port, of: address(of: "db1"), as: Site.plainReplicaUser)
            try await replica.waitToApply(try await servers[0].executedGTIDSet())
        }
    }

    /// Those that run.
    var nodes: [ProcessCounts] { processes.withLock { all in hosts.compactMap { all[$0]?.pid } }.map { ProcessCounts(pid: $0) } }

    // MARK: - Files and programs

    /// Writes the cluster's file.
    func describe(nodes: some Sequence<String>, more: String = "", in directory: String = "shop") throws {
        let lines = servers.map { "  \($0.name): mysql://kingbus@\(address(of: $0.name)):\($0.port)\n" }
        _ = try folder.write(
            """
            cluster: shop
            nodes: [\(nodes.joined(separator: ", "))]
            retain-bytes: 1GiB
            password-file: kingbus.password
            failover: auto
            target-lag: 10s
            users:
              repl: {password-file: repl.password}
            servers:
            \(lines.joined())\(more)
            """, to: "\(directory)/shop.yaml")
    }

    /// Programs that start from now on are those of the present release.
    func usePresentRelease() { programs.withLock { $0 = nil } }

    private func path(of program: String) throws -> String {
        try programs.withLock { $0 }.map { "\($0)/\(program)" } ?? Repository.program(program)
    }

    /// Runs kingbus-ctl in the folder above `shop`.
    ///
    /// - Parameters:
    ///   - person: each one knows other clusters.
    ///   - space: the network of that person; nil for the ``clientSpace``.
    func control(_ arguments: [String], as person: String = "ann", from space: NetworkNamespace? = nil) async throws -> CommandResult {
        let (program, all) = NetworkNamespace.command(
            "/usr/bin/env", ["-C", folder.path("."), try path(of: "kingbus-ctl")] + arguments, in: space ?? clientSpace)
        return try await Command.run(
            program, all,
            environment: ["XDG_CONFIG_HOME": folder.path(person), "MYSQL_PWD": nil], within: .seconds(600))
    }

    /// The same, which must succeed at once.
    ///
    /// - Returns: all that it has printed.
    @discardableResult
    func succeed(_ arguments: String...) async throws -> String {
        let result = try await control(arguments)
        guard result.status == .code(0) else {
            throw CommandFailed(description: "\(arguments): \(result.text)\(result.errors)", code: "failure")
        }
        return result.text + result.errors
    }

    /// Gives a shell the commands that follow the last "run: " of a text, up to the end of that line. They must succeed.
    ///
    /// - Returns: all that they have printed.
    @discardableResult
    func follow(_ text: String) async throws -> String {
        let line = try #require(text.matches(of: /run: (kingbus-ctl .*)/).last?.1, "\(text)")
        let result = try await shell(String(line))
        try #require(result.status == .code(0), "\(line): \(result.text)\(result.errors)")
        return result.text + result.errors
    }

    /// Gives a line to the operator's shell, which finds only the programs of Kingbus.
    func shell(_ line: String) async throws -> CommandResult {
        let programs = URL(filePath: try Repository.program("kingbus-ctl")).deletingLastPathComponent().path
        return try await Command.run(
            "/usr/bin/env", ["-C", folder.path("."), "/bin/sh", "-c", line],
            environment: ["XDG_CONFIG_HOME": folder.path("ann"), "MYSQL_PWD": nil, "PATH": programs], within: .seconds(600))
    }

    /// - Parameter bundle: by default that of the machine's node.
    @discardableResult
    func install(on machine: String, _ bundle: String? = nil) async throws -> String {
        let arguments = ["install", folder.path(bundle ?? "shop/\(machine).bundle"), "--prefix", folder.path(machine)]
        return try await Command.succeed(path(of: "kingbus-node"), arguments).text
    }

    func startNode(_ host: String, flags: [String] = []) async throws {
        try await install(on: host)
        let ports = [("peer", 7707), ("mysql", 3307), ("admin", 8707)].flatMap { ["--\($0)-listen", "\(host):\($1)"] }
        let options = ["--config", folder.path("\(host)/etc/kingbus/shop/kingbus.yaml"), "--min-free", "100MiB"]
        try start(host, "kingbus-node", options + ports + flags)
    }

    func kill(_ name: String) async { await processes.withLock { $0.removeValue(forKey: name) }?.kill() }

    private func start(_ name: String, _ program: String, _ arguments: [String]) throws {
        let (executable, all) = NetworkNamespace.command(try path(of: program), arguments, in: machines[name]?.space ?? clientSpace)
        let process = try ChildProcess(executable, all, standardError: folder.path("\(name).log"))
        processes.withLock { $0[name] = process }
    }

    /// Writes the file, and starts three nodes.
    func startNodes(more: String = "", flags: [String] = []) async throws {
        try describe(nodes: hosts.prefix(3), more: more)
        for host in hosts.prefix(3) { try await startNode(host, flags: flags) }
        try await waitForFeatureLevel()
    }

    func waitForFeatureLevel() async throws {
        try await waitFor("the feature level", "status", "-o", "json") { $0.text.contains(/"feature_level":([7-9]|\d\d)/) }
    }

    /// Starts three nodes and a proxy, and applies the file.
    ///
    /// - Returns: what `apply` has printed.
    @discardableResult
    func start(more: String = "", flags: [String] = []) async throws -> String {
        try await startNodes(more: more, flags: flags)
        let printed = try await succeed("apply", "shop/shop.yaml", "--yes")
        try await startProxy(for: hosts.prefix(3))
        try await waitUntilHealthy()
        return printed
    }

    /// - Parameter machine: the folder with its files.
    func startProxy(_ name: String = "proxy", on machine: String = "app", for nodes: some Sequence<String>) async throws {
        try await install(on: machine, "shop/client.bundle")
        let files = folder.path("\(machine)/etc/kingbus/shop")
        let ports = ["--writers", "127.0.0.1:\(proxyPort)", "--readers", "127.0.0.1:\(FreePort.next())", "--state-file", "\(files)/state"]
        let admin = nodes.map { "https://\($0):8707" }.joined(separator: ",")
        try start(
            name, "kingbus-ctl",
            ["proxy", "--admin", admin, "--token-file", "\(files)/read-token", "--tls-ca", "\(files)/ca.pem"] + ports)
    }

    // MARK: - Waiting

    /// Runs a command that only shows something, until its result is as wanted.
    func waitFor(_ what: String, _ arguments: String..., until isWanted: (CommandResult) -> Bool) async throws {
        var last: CommandResult?
        do {
            try await eventually(what) {
                last = try await control(["-c", "shop"] + arguments)
                return last.map(isWanted) == true
            }
        } catch { throw CommandFailed(description: "\(error): \(last?.text ?? "")\(last?.errors ?? "")") }
    }

    func waitUntilHealthy() async throws { try await waitFor("a healthy cluster", "status") { $0.status == .code(0) } }

    func change(to name: String) async throws {
        try await waitUntilHealthy()
        try await Repetition.run("switchover") {
            try await Control.succeed(["-c", "shop", "switchover", "--to", name]) { try await control($0) }
        }
        try await waitUntilHealthy()
        #expect(try await currentPrimary() == name)
    }

    // MARK: - The application

    func address(of name: String) -> String { machines[name]?.address ?? "127.0.0.1" }

    func currentPrimary() async throws -> String? { String(try await succeed("-c", "shop", "primary").prefix { $0 != " " }) }

    /// A client commits through the proxy during `body`, and afterwards. Call it only once. Expects that all servers have each reported commit.
    func write(during body: () async throws -> Void) async throws {
        let writer = Writer(
            target: .balancer(proxyPort), user: "app", timeout: .seconds(60), pause: .milliseconds(50), expects: { _ in true },
            transaction: { "INSERT INTO safe.t VALUES (\($0))" })
        let clients = WritingClients(of: self, [writer])
        try await clients.write {
            try await body()
            try await clients.nextCommit(after: .now)
        }
        let primary = try await currentPrimary()
        try await CommitJudge(site: self, clients: clients).expectNothingLost(from: try #require(servers.first { $0.name == primary }))
    }

    /// Whether a login at a MySQL port can read the binlog.
    func reads(_ url: String, password: String) async throws -> Bool {
        let (program, all) = NetworkNamespace.command(try Repository.program("binlog-inspect"), [url], in: clientSpace)
        let result = try await Command.run(program, all, environment: ["MYSQL_PWD": password])
        return result.status == .code(0)
    }

    /// The first line of a file.
    func secret(_ name: String) -> String { String(folder.text(name).prefix { !$0.isNewline }) }
}

extension MySQLServer {
    /// A column of `mysql.slave_master_info`.
    func channel(_ column: String) async throws -> String { try await value("SELECT \(column) FROM mysql.slave_master_info") }
}
