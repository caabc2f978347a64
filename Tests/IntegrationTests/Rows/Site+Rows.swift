import Foundation
import TestSupport
import Testing

/// The comparison of the servers' rows.
extension Site {
    /// A site with registered servers that compares at full speed. It has the table `safe.numbers`.
    static func forRows(
        count: Int = 3, release: MySQLRelease = .default, ownReleases: [String: MySQLRelease] = [:], options: [String] = [],
        cursorMilliseconds: Int? = nil
    ) async throws -> Site {
        let site = try await forFailover(
            count: count, release: release, ownReleases: ownReleases, layout: .loopback, options: options,
            cursorMilliseconds: cursorMilliseconds)
        try await site.named().setComparison("100%")
        try await site.replicate(
            """
            CREATE TABLE safe.numbers (i INT PRIMARY KEY); SET cte_max_recursion_depth = \(lastNumber + 1);
            INSERT INTO safe.numbers WITH RECURSIVE up (i) AS (SELECT 0 UNION ALL SELECT i + 1 FROM up WHERE i < \(lastNumber)) SELECT i FROM up
            """)
        return site
    }

    /// `safe.numbers` has the numbers from 0 to this one, as `i`.
    static let lastNumber = 2501

    /// Applies a cluster configuration file with this value of `compare-rows`.
    func setComparison(_ value: String) async throws {
        let nodes = cluster.nodes.map { "'\($0.adminURL)'" }.joined(separator: ", ")
        let file = try folder.writePrivate("cluster: shop\nnodes: [\(nodes)]\ncompare-rows: \(value)\n", to: "rows.yaml")
        try await insist("apply", file, "--yes")
    }

    // MARK: - Changing rows

    /// Runs statements at db1, and waits until all replicas have applied them.
    func replicate(_ sql: String) async throws {
        try await primary.execute(sql)
        try await settleReplicas()
    }

    /// Runs `body` with a new database, which is dropped afterwards. The site must have no differences before, and has none afterwards.
    func withDatabase(_ name: String, _ body: () async throws -> Void) async throws {
        try await replicate("CREATE DATABASE \(name)")
        do { try await body() } catch { Issue.record(error) }
        try await replicate("DROP DATABASE \(name)")
        try await expectEqualRows()
    }

    /// Runs `body` while Kingbus leaves a server alone.
    func maintain(_ name: String, _ body: (MySQLServer) async throws -> Void) async throws {
        try await insist("maintenance", "on", name, "--for", "10m", "--reason", "test")
        try await body(self[name])
        try await insist("maintenance", "off", name)
    }

    /// Changes the data of a replica, and leaves no trace in its binlog or its GTIDs.
    func plant(_ sql: String, at name: String) async throws {
        try await maintain(name) { try await $0.execute(Self.unlogged(sql)) }
    }

    /// The statements for ``plant(_:at:)``. They do not depend on the replica's global settings.
    static func unlogged(_ sql: String) -> String {
        """
        SET autocommit = ON, sql_mode = 'STRICT_ALL_TABLES', time_zone = '+00:00', sql_big_selects = ON, sql_log_bin = OFF;
        SET GLOBAL super_read_only = OFF;
        \(sql);
        SET GLOBAL super_read_only = ON
        """
    }

    /// Lets a replica apply each transaction this many seconds after its commit.
    func delay(_ name: String, bySeconds seconds: Int) async throws {
        try await maintain(name) {
            try await $0.execute(
                "STOP REPLICA SQL_THREAD; CHANGE REPLICATION SOURCE TO SOURCE_DELAY = \(seconds); START REPLICA SQL_THREAD")
        }
    }

    // MARK: - Passes

    /// Runs `verify --rows --now`, and expects that its pass has ended, and that its exit code agrees with its result.
    func compareRows(sourceLocation: SourceLocation = #_sourceLocation) async throws -> RowReport {
        let result = try await cluster.tryControl(["verify", "--rows", "--now", "--output", "json"], within: .seconds(300))
        guard let report = try? JSONDecoder().decode(RowReport.self, from: result.output) else {
            throw CommandFailed(description: "verify --rows ended with \(result.status): \(result.text)\(result.errors)")
        }
        let codes: [String: ExitStatus] = ["equal": .code(0), "differs": .code(1), "incomplete": .code(2)]
        #expect(result.status == codes[report.result], sourceLocation: sourceLocation)
        #expect(!report.requested, "\(report); \(cluster.logs)", sourceLocation: sourceLocation)
        return report
    }

    /// Expects that a new pass proves all tables of all replicas equal.
    func expectEqualRows(sourceLocation: SourceLocation = #_sourceLocation) async throws {
        let report = try await compareRows(sourceLocation: sourceLocation)
        #expect(report.result == "equal", "\(report)", sourceLocation: sourceLocation)
    }

    /// Requests a pass, and does not wait for it.
    func requestPass() async throws {
        try await Repetition.run("POST /v1/rows/pass") { try await cluster.waitForLeader().change("POST", "/v1/rows/pass", nil) }
    }

    // MARK: - What the cluster reports

    /// What `verify --rows` prints now.
    func rowReport() async throws -> RowReport {
        try JSONDecoder().decode(RowReport.self, from: try await cluster.tryControl(["verify", "--rows", "--output", "json"]).output)
    }

    /// The state of each server's rows in `servers list`.
    func listedRows() async throws -> [String: String] {
        struct List: Decodable {
            struct Server: Decodable {
                var name: String
                var rows: RowReport.Summary?
            }
            var servers: [Server]
        }
        let list = try JSONDecoder().decode(List.self, from: try await cluster.tryControl(["servers", "list", "--output", "json"]).output)
        return Dictionary(uniqueKeysWithValues: list.servers.map { ($0.name, $0.rows?.state ?? "") })
    }

    /// The leader's alerts with the code `server_rows`.
    func rowAlerts() async throws -> [NodeReport.Alert] {
        try await cluster.waitForLeader().report().alerts.filter { $0.code == "server_rows" }
    }

    /// It also shows an alarm that has ended since.
    func rowHistory() async throws -> RowHistory {
        try JSONDecoder().decode(RowHistory.self, from: try await cluster.waitForLeader().get("/v1/history").body)
    }

    /// Expects that the history gets no event about differing rows during `body`.
    func expectNoAlarm(sourceLocation: SourceLocation = #_sourceLocation, during body: () async throws -> Void) async throws {
        let before = try await rowHistory().alarms.count
        try await body()
        #expect(try await rowHistory().alarms.dropFirst(before).map(\.message) == [], sourceLocation: sourceLocation)
    }
}
