import TestSupport
import Testing

/// Servers db1, db2, and so on, and three nodes that choose the primary among them.
///
/// After the start, the tests change data only on the primary, unless they test the consequences of other changes.
extension Site {
    /// The privileges that the manual asks for, and no others.
    static let failoverGrants = """
        GRANT REPLICATION SLAVE, REPLICATION CLIENT, PROCESS, SYSTEM_VARIABLES_ADMIN, PERSIST_RO_VARIABLES_ADMIN, CONNECTION_ADMIN,
        REPLICATION_SLAVE_ADMIN, SYSTEM_USER ON *.* TO kingbus;
        GRANT SELECT ON performance_schema.* TO kingbus;
        GRANT SELECT, INSERT, UPDATE, DELETE, CREATE, DROP, TRIGGER, EVENT ON *.* TO kingbus;
        CREATE ROLE IF NOT EXISTS kingbus_role; GRANT kingbus_role TO kingbus; SET DEFAULT ROLE kingbus_role TO kingbus
        """
    static let failoverAccount = MySQLServer.Account(name: "kingbus")

    /// - Parameters:
    ///   - release: of all servers; 8.0 or newer.
    ///   - ownReleases: by name, for servers that have another one.
    ///   - options: more options for each server.
    ///   - firstOptions: more options for db1.
    ///   - nodeFlags: more options for each node.
    ///   - ownFlags: more options for the node of this name.
    ///   - lastStep: the leader ends its process as soon as it has committed this step.
    ///   - isRegistered: whether the servers are registered with the cluster. If not, db1 is its upstream, and the others are replicas.
    ///   - nodeProgram: the path of another release's kingbus-node, with which the nodes start.
    static func forFailover(
        count: Int = 2, release: MySQLRelease = .default, ownReleases: [String: MySQLRelease] = [:],
        layout: Layout = .linked, options: [String] = [], firstOptions: [String] = [],
        nodeFlags: [String] = [], ownFlags: (String) -> [String] = { _ in [] }, lastStep: String? = nil, isRegistered: Bool = true,
        hasDisks: Bool = false, nodeProgram: String? = nil, cursorMilliseconds: Int? = nil
    ) async throws -> Site {
        let required = ["--plugin-load-add=semisync_source.so", "--sync-binlog=1", "--innodb-flush-log-at-trx-commit=1"]
        let options = required + ["--binlog-row-metadata=FULL"] + options
        let site = try await Site(
            (1...count).map { ("db\($0)", $0 == 1 ? options + firstOptions : options) }, release: release, ownReleases: ownReleases,
            layout: layout, as: failoverAccount, flags: nodeFlags, ownFlags: ownFlags,
            environment: ["KINGBUS_TEST_LAST_STEP": lastStep, "KINGBUS_TEST_CURSOR_MS": cursorMilliseconds.map(String.init)],
            hasDisks: hasDisks
        )
        try await site.primary.execute(
            """
            CREATE USER \(site.account.name) IDENTIFIED BY '\(site.account.password)'; \(failoverGrants);
            CREATE USER app IDENTIFIED BY ''; CREATE DATABASE safe; CREATE TABLE safe.t (id INT PRIMARY KEY, n INT); GRANT ALL ON safe.* TO app
            """)
        if let nodeProgram { for node in site.cluster.nodes { try node.launch(nodeProgram) } }
        try await site.cluster.startAll()
        for server in site.servers {
            try await server.replicate(fromAnyOf: site.cluster.nodes, as: site.account, starts: false)
            if server !== site.primary { try await server.execute("START REPLICA; SET GLOBAL super_read_only = ON") }
        }
        for replica in site.replicas { try await replica.waitToApply(try await site.primary.executedGTIDSet()) }
        if isRegistered { try await site.register() }
        return site
    }

    /// Four clients that write their numbers into `safe.t` at the primary.
    ///
    /// - Parameter balancer: the port of a load balancer that leads to the primary; nil for clients that ask the nodes.
    func failoverClients(through balancer: Int? = nil) -> WritingClients {
        // A client that asks the nodes soon gives up a primary that is cut off. A client of a load balancer notices that its server is lost only when
        // the balancer closes the connection.
        let writer = Writer(
            target: balancer.map { .balancer($0) } ?? .primary, user: "app", timeout: .seconds(balancer == nil ? 1 : 60),
            pause: Writer.usualPause,
            expects: { _ in true }, transaction: { "INSERT INTO safe.t VALUES (\($0), 0)" })
        return WritingClients(of: self, Array(repeating: writer, count: 4))
    }

    /// Registers all servers, also if they are registered already. The cluster makes only three automatic changes of the primary within an hour, and
    /// then needs this before the next one.
    func register() async throws {
        let registered = try? await currentPrimary()
        let password = try folder.writePrivate(account.password, to: "password")
        let order = [registered ?? "db1"] + names.filter { $0 != registered ?? "db1" }
        if registered != nil { for name in order.reversed() { try await cluster.control("servers", "remove", name, "--yes") } }
        for name in order { try await insist("servers", "add", name, url(of: name, user: account.name), "--password-file", password) }
        try await cluster.control("failover", "auto", "on")
        try await cluster.waitForLeader().waitToReport("the promise") { $0.upstream.semiSync }
        try await settleServers()
    }

    /// Gives the cluster the name that ``clusterFile()`` has.
    func named() async throws -> Site {
        try await Repetition.run("PUT /v1/cluster") { try await node.change("PUT", "/v1/cluster", #"{"name":"shop"}"#) }
        return self
    }

    /// Writes the file that describes the cluster, and returns its path.
    func clusterFile() throws -> String {
        let text = """
            cluster: shop
            nodes: [\(cluster.nodes.map { "'\($0.adminURL)'" }.joined(separator: ", "))]
            password-file: \(try folder.writePrivate(account.password, to: "bypass.password"))
            servers:
            \(names.map { "  \($0): \(url(of: $0, user: account.name))" }.joined(separator: "\n"))

            """
        return try folder.writePrivate(text, to: "shop.yaml")
    }

    /// See ``NodeCluster/insist(_:after:)``.
    @discardableResult
    func insist(_ arguments: String..., after codes: Set<String> = []) async throws -> String {
        try await cluster.insist(arguments, after: codes)
    }

    /// Runs a command that only shows something, until it succeeds and prints what is wanted.
    @discardableResult
    func waitToPrint(_ arguments: String..., until isWanted: (String) -> Bool = { _ in true }) async throws -> String {
        try await waitFor("kingbus-ctl \(arguments.joined(separator: " "))", { try await cluster.control(arguments) }, until: isWanted)
    }

    /// Waits until a former primary needs a person before it can replicate again.
    ///
    /// - Parameter reason: a part of the reason.
    func waitToHold(_ name: String, because reason: String) async throws {
        let server = try await waitFor("\(name) to wait for a person", report) { $0[name]?.standing == "held" }[name]
        #expect(server?.problems.contains { $0.contains(reason) } == true, "\(server?.problems ?? [])")
    }

    // MARK: - What can happen

    /// Makes this server the primary, as soon as a dry run allows that. A switchover that is refused or given up is an error.
    func change(to name: String) async throws {
        guard let primary = try await waitFor("a primary", currentPrimary, until: { $0 != nil }), primary != name else { return }
        try await waitToPrint("failover", "--to", name, "--dry-run")
        if self[primary].isRunning { try await self[name].waitToKeepUp(with: self[primary]) }
        try await insist("failover", "--to", name)
        try await waitFor("\(name) to be the primary", currentPrimary) { $0 == name }
    }

    /// Replaces the data of a server that waits for a person with a copy of another server's data, as the manual advises. The plugin `clone` must be
    /// loaded.
    func copyData(to name: String, from other: String) async throws {
        let port = self[other].port
        // The server shuts down at the end.
        _ = try? await self[name].execute(
            """
            SET GLOBAL super_read_only = OFF; SET GLOBAL clone_valid_donor_list = '127.0.0.1:\(port)';
            CLONE INSTANCE FROM root@'127.0.0.1':\(port) IDENTIFIED BY ''
            """)
        await self[name].kill()
        try await self[name].start()
        try await cluster.control("servers", "rejoin", name, "--yes")
    }

    /// Kills the leader while it undoes the transactions that only a former primary has, and starts it again.
    func interruptUndoing(at former: String) async throws {
        try await eventually("the undoing to begin, or to end") {
            if try await report()[former]?.standing == "member" { return true }
            return try await !self[former].query("SHOW DATABASES LIKE 'kingbus%'").isEmpty
        }
        try await cluster.killLeader()
        try await restartNodes()
    }

    // MARK: - What must hold

    /// Waits until the nodes have all their connections to the primary. Each has one that checks the server, one that is ready to read its binlog,
    /// and a reserve for the fence. The leader has one more, which reads the binlog.
    func waitForConnections(to primary: String, reserve: Int = 4) async throws {
        let connections = (2 + reserve) * cluster.nodes.count + 1
        try await eventually("\(connections) connections of the nodes") {
            try await self[primary].value("SELECT COUNT(*) FROM information_schema.processlist WHERE user = '\(account.name)'")
                == "\(connections)"
        }
    }

    /// Cuts some nodes off from the primary. Expects that it remains the primary, and that its clients can continue.
    ///
    /// - Parameter before: runs just before the cut.
    /// - Returns: the time until a node that reaches the primary leads, and a client's next commit is reported.
    @discardableResult
    func expectPrimaryToStay(
        despite fault: Link.Fault, for nodes: [NodeProcess], _ clients: WritingClients, before: () async throws -> Void = {}
    ) async throws -> Duration {
        let primary = try await settleServers()
        let epoch = try await report().primary.epoch
        let others = Set(cluster.nodes.map(\.name)).subtracting(nodes.map(\.name))
        try await waitForConnections(to: primary)
        try await before()
        let begin = ContinuousClock.now
        link(to: primary).cut(fault, from: nodes)
        do {
            try await eventually("only \(others.sorted()) to reach the primary") {
                Set(try await report()[primary]?.reachedBy ?? []) == others
            }
            try await eventually("one of \(others.sorted()) to lead") { others.contains(await cluster.leader() ?? "") }
            try await clients.nextCommit(after: .now)
        } catch { throw CommandFailed(description: "\(error); \(cluster.logs)") }
        let wait = begin.duration(to: .now)
        #expect(try await report().primary.epoch == epoch, "\(cluster.logs)")
        link(to: primary).repair()
        try await eventually("all nodes to reach the primary") { try await report()[primary]?.reachedBy.count == cluster.nodes.count }
        return wait
    }

    /// Expects that every server has each commit that was reported to a client, and that all servers have the same data.
    func expectAll(_ clients: WritingClients) async throws {
        #expect(clients.reported.count > 0)
        try await CommitJudge(site: self, clients: clients).expectNothingLost(from: self[try await settleServers()])
    }

    /// Expects that all servers replicate, and have the same rows and the same prepared transactions.
    func expectEqualServers() async throws {
        try await CommitJudge(site: self, clients: WritingClients(of: self, [])).expectNothingLost(from: self[try await settleServers()])
    }
}

extension MySQLServer {
    /// Waits until it lags by less than a second. A switchover gives a replica only five.
    func waitToKeepUp(with primary: MySQLServer) async throws {
        try await eventually("\(name) to keep up with \(primary.name)") {
            try await value("SELECT WAIT_FOR_EXECUTED_GTID_SET('\(try await primary.executedGTIDSet())', 1)") == "0"
        }
    }

    /// The names of the prepared XA transactions, sorted.
    func preparedXA() async throws -> [String] { try await query("XA RECOVER").compactMap(\.last).sorted() }
}
