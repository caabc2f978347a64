import Foundation
import Glibc
import TestSupport
import Testing

/// MySQL servers, and three nodes that choose the primary among them. All stop when the last reference is released. The first server is db1.
///
/// The nodes reach each server over a link of its own, and clients reach it directly. After the start, the tests change data only on the primary,
/// unless they test the consequences of other changes.
final class FailoverServers: Sendable {
    /// The answer to `GET /v1/servers`, as far as the tests need it.
    struct Report: Decodable {
        struct Server: Decodable {
            var name: String
            var standing: String
            /// The names of the nodes that get answers from it.
            var reachedBy: [String]
            var problems: [String]

            enum CodingKeys: String, CodingKey {
                case name, standing, problems
                case reachedBy = "reached_by"
            }
        }

        struct Primary: Decodable {
            var server: String?
            var epoch: UInt64
            var step: String
        }

        var servers: [Server]
        var primary: Primary

        subscript(name: String) -> Server? { servers.first { $0.name == name } }
    }

    /// The privileges that the manual asks for, and no others.
    static let grants = """
        GRANT REPLICATION SLAVE, REPLICATION CLIENT, PROCESS, SYSTEM_VARIABLES_ADMIN, PERSIST_RO_VARIABLES_ADMIN, CONNECTION_ADMIN,
        REPLICATION_SLAVE_ADMIN, SYSTEM_USER ON *.* TO kingbus;
        GRANT SELECT ON performance_schema.* TO kingbus;
        GRANT SELECT, INSERT, UPDATE, DELETE, CREATE, DROP, TRIGGER, EVENT ON *.* TO kingbus
        """
    static let account = MySQLServer.Account(name: "kingbus")

    let cluster: NodeCluster
    private let servers: [String: MySQLServer]
    private let links: [String: ServerLink]
    private let folder: TemporaryFolder

    subscript(name: String) -> MySQLServer {
        guard let server = servers[name] else { preconditionFailure("no server is called \(name)") }
        return server
    }

    var names: [String] { servers.keys.sorted() }

    func link(to name: String) -> ServerLink {
        guard let link = links[name] else { preconditionFailure("no server is called \(name)") }
        return link
    }

    /// - Parameters:
    ///   - release: of all servers; 8.0 or newer.
    ///   - options: more options for each server.
    ///   - firstOptions: more options for db1.
    ///   - nodeFlags: more options for each node.
    ///   - lastStep: the leader ends its process as soon as it has committed this step.
    ///   - isRegistered: whether the servers are registered with the cluster. If not, db1 is its upstream, and the others are replicas.
    static func start(
        count: Int = 2, release: MySQLRelease = .default, options: [String] = [], firstOptions: [String] = [], nodeFlags: [String] = [],
        lastStep: String? = nil, isRegistered: Bool = true
    ) async throws -> FailoverServers {
        let options =
            [
                "--plugin-load-add=semisync_source.so", "--sync-binlog=1", "--innodb-flush-log-at-trx-commit=1",
                "--binlog-row-metadata=FULL",
            ] + options
        let servers = try await withThrowingTaskGroup(of: (String, MySQLServer).self) { group in
            for name in (1...count).map({ "db\($0)" }) {
                let options = options + (name == "db1" ? firstOptions : [])
                group.addTask { (name, try await MySQLServer.start(name, release: release, options: options)) }
            }
            return try await group.reduce(into: [:]) { $0[$1.0] = $1.1 }
        }
        let started = try FailoverServers(servers, nodeFlags, lastStep)
        try await started.setUp()
        if isRegistered { try await started.register() }
        return started
    }

    private init(_ servers: [String: MySQLServer], _ nodeFlags: [String], _ lastStep: String?) throws {
        self.servers = servers
        links = try servers.mapValues { try ServerLink(to: $0.port) }
        folder = try TemporaryFolder("failover")
        cluster = try NodeCluster(
            upstreamPort: links["db1"]?.port, as: Self.account, flags: nodeFlags, environment: { _ in ["KINGBUS_TEST_LAST_STEP": lastStep] }
        )
    }

    private func setUp() async throws {
        let first = self["db1"]
        try await first.execute(
            """
            CREATE USER \(Self.account.name) IDENTIFIED BY '\(Self.account.password)'; \(Self.grants);
            CREATE USER app IDENTIFIED BY ''; CREATE DATABASE safe; CREATE TABLE safe.t (id INT PRIMARY KEY, n INT); GRANT ALL ON safe.* TO app
            """)
        try await cluster.startAll()
        for name in names {
            let server = self[name]
            try await server.replicate(
                fromAnyOf: cluster.nodes.map { (host: "127.0.0.1", port: $0.mysqlPort) }, as: Self.account, starts: false)
            if server !== first { try await server.execute("START REPLICA; SET GLOBAL super_read_only = ON") }
        }
        for name in names where name != "db1" { try await self[name].waitToApply(try await first.executedGTIDSet()) }
    }

    /// Registers all servers, also if they are registered already. The cluster makes only three automatic changes of the primary within an hour, and
    /// then needs this before the next one.
    func register() async throws {
        let primary = try? await primary()
        let password = try folder.write(Self.account.password, to: "password")
        guard chmod(password, 0o600) == 0 else { throw CommandFailed(description: "\(password) cannot be made private") }
        let order = [primary ?? "db1"] + names.filter { $0 != primary ?? "db1" }
        if primary != nil { for name in order.reversed() { try await cluster.control("servers", "remove", name) } }
        for name in order {
            let url = "mysql://\(Self.account.name)@127.0.0.1:\(link(to: name).port)"
            var lastError: (any Error)?
            do {
                // A node gives the server only a short time to answer, so this tries again.
                try await eventually("\(name) to be registered") {
                    do { try await cluster.control("servers", "add", name, url, "--password-file", password) } catch {
                        lastError = error
                        return false
                    }
                    return true
                }
            } catch { throw lastError ?? error }
        }
        try await cluster.control("failover", "auto", "on")
        try await cluster.waitForLeader().waitToReport("the promise") { $0.upstream.semiSync }
        try await settle()
    }

    // MARK: - What the cluster reports

    /// The newest answer of all running nodes. A node that has just started may still report an older state.
    func report() async throws -> Report {
        var lastError: (any Error)?
        var newest: Report?
        for node in cluster.nodes where node.isRunning {
            do {
                let report = try JSONDecoder().decode(Report.self, from: try await node.get("/v1/servers", withinSeconds: 2).body)
                if newest.map({ $0.primary.epoch < report.primary.epoch }) ?? true { newest = report }
            } catch { lastError = error }
        }
        if let newest { return newest }
        throw CommandFailed(description: "no node answers: \(lastError.map { "\($0)" } ?? "none runs")")
    }

    /// The name of the server that clients write to; nil while there is none.
    func primary() async throws -> String? { try await report().primary.server }

    /// Waits until there is a primary, and every other server replicates.
    @discardableResult
    func settle() async throws -> String {
        var last: Report?
        do {
            try await eventually("all servers to be members") {
                let report = try await report()
                last = report
                return report.primary.step == "open" && report.servers.allSatisfy { $0.standing == "member" }
            }
        } catch { throw CommandFailed(description: "\(error); the last answer was \(last.map { "\($0)" } ?? "none"); \(cluster.logs)") }
        return try #require(last?.primary.server)
    }

    /// Waits for a primary other than this one.
    @discardableResult
    func waitForPrimary(otherThan former: String, within deadline: Duration = .seconds(120)) async throws -> String {
        var found: String?
        do {
            try await eventually("a primary other than \(former)", within: deadline) {
                found = try await primary()
                return found != nil && found != former
            }
        } catch { throw CommandFailed(description: "\(error); \(cluster.logs)") }
        return try #require(found)
    }

    /// Waits until a former primary needs a person before it can replicate again.
    ///
    /// - Parameter reason: a part of the reason.
    func waitToHold(_ name: String, because reason: String) async throws {
        var last: Report.Server?
        do {
            try await eventually("\(name) to wait for a person") {
                last = try await report()[name]
                return last?.standing == "held"
            }
        } catch { throw CommandFailed(description: "\(error); the last answer was \(last.map { "\($0)" } ?? "none"); \(cluster.logs)") }
        #expect(last?.problems.contains { $0.contains(reason) } == true, "\(last.map { "\($0)" } ?? "")")
    }

    // MARK: - What can happen

    /// Requests that this server becomes the primary, and waits until it is.
    func change(to name: String) async throws {
        try await eventually("\(name) to be the primary") {
            if try await primary() == name { return true }
            // On a busy machine, a server may lag. Then the cluster refuses the change or gives it up, so this tries again.
            _ = try? await cluster.control("failover", "--to", name)
            return false
        }
    }

    /// Sends a signal to a server: SIGSTOP, SIGCONT.
    func signal(_ name: String, _ number: Int32) {
        if let pid = self[name].pid { _ = kill(pid, number) }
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
        try await cluster.control("servers", "rejoin", name)
    }

    /// Starts nodes again that have ended.
    func restartNodes() async throws {
        for node in cluster.nodes where !node.isRunning {
            await node.kill()
            try await node.start()
        }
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

    /// Cuts some nodes off from the primary. Expects that it remains the primary, and that its clients can continue.
    ///
    /// - Returns: the time until a node that reaches the primary leads, and a client's next commit is reported.
    func expectPrimaryToStay(despite fault: ServerLink.Fault, for nodes: [NodeProcess], _ clients: FailoverClients) async throws -> Duration
    {
        let primary = try await settle()
        let epoch = try await report().primary.epoch
        let others = Set(cluster.nodes.map(\.name)).subtracting(nodes.map(\.name))
        // Each node has one connection that checks the server, and one that is ready to read its binlog. The leader has one more, which reads it.
        let connections = 2 * cluster.nodes.count + 1
        try await eventually("\(connections) connections of the nodes") {
            let user = Self.account.name
            return try await self[primary].value("SELECT COUNT(*) FROM information_schema.processlist WHERE user = '\(user)'")
                == "\(connections)"
        }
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
        #expect(try await report().primary.epoch == epoch)
        link(to: primary).repair()
        try await eventually("all nodes to reach the primary") { try await report()[primary]?.reachedBy.count == cluster.nodes.count }
        return wait
    }

    /// Expects that every server has each commit that was reported to a client, and that all servers have the same data.
    func expectAll(_ clients: FailoverClients) async throws {
        let primary = self[try await settle()]
        let executed = try await primary.executedGTIDSet()
        let reported = clients.reported
        #expect(reported.count > 0)
        let checksums = try await primary.tableChecksums("safe")
        for name in names {
            let server = self[name]
            try await server.waitToApply(executed)
            let found = Set(try await server.query("SELECT id FROM safe.t").compactMap { Int($0[0]) })
            #expect(reported.subtracting(found) == [], "\(name) lacks commits that a client was told about")
            #expect(try await server.tableChecksums("safe") == checksums, "\(name)")
            #expect(try await server.executedGTIDSet() == executed, "\(name)")
            #expect(try await server.query("SHOW DATABASES LIKE 'kingbus%'").isEmpty, "\(name)")
        }
    }
}
