import Glibc
import TestSupport
import Testing

/// A primary, three nodes whose disks a test can stall, and a replica that reads only from n3. They stop when the last reference is released.
final class AlertServers: Sendable {
    @TaskLocal private static var shared: AlertServers?

    let primary: MySQLServer
    let replica: MySQLServer
    let cluster: NodeCluster
    let disk: StalledDisk

    static var current: AlertServers { get throws { try #require(shared) } }

    /// One set for a whole suite: `@Suite(.alertServers)`.
    static func withServers(_ body: () async throws -> Void) async throws {
        let servers = try await AlertServers()
        try await $shared.withValue(servers, operation: body)
    }

    private init() async throws {
        async let primary = MySQLServer.start("primary", options: TrafficServers.quickOptions)
        async let replica = MySQLServer.start("replica", options: TrafficServers.quickOptions + ["--report-host=reports"])
        disk = try await StalledDisk()
        self.primary = try await primary
        try await self.primary.create()
        try await self.primary.execute("CREATE DATABASE shop; CREATE TABLE shop.t (id INT PRIMARY KEY AUTO_INCREMENT, note LONGTEXT)")
        // The tests must also pass if the disk of this machine is nearly full.
        let flags = ["--segment-size", "1MiB", "--min-free", "1MiB"]
        cluster = try NodeCluster(upstreamPort: self.primary.port, flags: flags, environment: disk.environment)
        try await cluster.startAll()
        self.replica = try await replica
        try await self.replica.replicate(fromPort: cluster["n3"].mysqlPort)
    }

    /// Lets all nodes run, and waits until the replica has everything and no rule fires.
    @discardableResult
    func settle() async throws -> Scrape {
        signalReplica(SIGCONT)
        try await cluster.startAll()
        try await replica.waitToApply(try await primary.executedGTIDSet())
        var scrape = await Scrape(of: cluster.nodes)
        var fired: [String: String] = [:]
        do {
            try await eventually("no rule to fire") {
                scrape = await Scrape(of: cluster.nodes)
                fired = try await Promtool.alerts(after: [.held(scrape)])
                return fired.isEmpty
            }
        } catch { throw CommandFailed(description: "\(error): \(fired.values.joined(separator: "\n"))\n\(cluster.logs)") }
        return scrape
    }

    /// Waits until rules fire because of what has happened since an earlier scrape.
    ///
    /// - Returns: the alerts of all rules that fire.
    @discardableResult
    func wait(for rules: Set<String>, since healthy: Scrape) async throws -> [String: String] {
        try await Self.wait(for: rules, at: cluster.nodes, since: healthy)
    }

    @discardableResult
    static func wait(for rules: Set<String>, at nodes: [NodeProcess], since healthy: Scrape) async throws -> [String: String] {
        var fired: [String: String] = [:]
        do {
            try await eventually("\(rules.sorted()) to fire") {
                fired = try await Promtool.alerts(after: [.held(healthy), .held(await Scrape(of: nodes))])
                return rules.isSubset(of: fired.keys)
            }
        } catch { throw CommandFailed(description: "\(error); these do: \(fired.values.joined(separator: "\n"))") }
        return fired
    }

    /// Writes rows of a million bytes each, with timestamps that are `secondsAgo` seconds in the past.
    func write(rows: Int, secondsAgo: Int) async throws {
        let row = "INSERT INTO shop.t (note) VALUES (REPEAT('n', 1000000));"
        try await primary.execute("SET timestamp = UNIX_TIMESTAMP() - \(secondsAgo);" + String(repeating: row, count: rows))
    }

    /// Sends a signal to the replica: SIGSTOP, SIGCONT.
    func signalReplica(_ number: Int32) {
        if let pid = replica.pid { _ = kill(pid, number) }
    }
}

/// Starts the servers before a suite's first test, and ends them after its last one.
struct AlertServersTrait: SuiteTrait, TestScoping {
    func provideScope(for test: Test, testCase: Test.Case?, performing function: @Sendable () async throws -> Void) async throws {
        try await AlertServers.withServers(function)
    }
}

extension Trait where Self == AlertServersTrait {
    static var alertServers: Self { AlertServersTrait() }
}
