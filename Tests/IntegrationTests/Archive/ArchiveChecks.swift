import Foundation
import TestSupport
import Testing

/// `kingbus-ctl archive status --output json`.
struct ArchiveStatus: Decodable {
    struct Node: Decodable {
        var reachesStore: Bool?
    }

    var state: String
    var timeline: String?
    var oldestTime: String?
    var segments: Int
    var nodes: [Node]
}

/// What the tests of the archive's administration and failures look at.
extension Site {
    func archiveStatus() async throws -> ArchiveStatus {
        let decoder = JSONDecoder()
        decoder.keyDecodingStrategy = .convertFromSnakeCase
        return try decoder.decode(ArchiveStatus.self, from: try await cluster.tryControl(["archive", "status", "--output", "json"]).output)
    }

    /// Waits until the first running node has an alert with this code.
    @discardableResult
    func waitForAlert(_ code: String, within deadline: Duration = .seconds(180)) async throws -> NodeReport.Alert {
        let report = try await cluster.running[0].waitToReport(code, within: deadline) { $0.alerts.contains { $0.code == code } }
        return try #require(report.alerts.first { $0.code == code })
    }

    /// Waits until all transactions are archived, all closed segments are recorded, and no node has an alert.
    func waitUntilHealthy() async throws {
        let executed = try await waitUntilArchived()
        try await eventually("all closed segments to be recorded") {
            try await !cluster.control("purge", "--keep-bytes", "1", "--dry-run").contains("by the archive")
        }
        for node in cluster.running { try await node.waitToHold(executed) }
    }

    /// Runs kingbus-ctl, which must fail with a message that contains a text.
    func expectRefusal(_ arguments: [String], naming text: String, sourceLocation: SourceLocation = #_sourceLocation) async throws {
        let result = try await cluster.tryControl(arguments)
        #expect(result.status != .code(0) && result.errors.contains(text), "\(arguments): \(result.errors)", sourceLocation: sourceLocation)
    }

    /// Lets an empty replica read everything from a node, and expects it to end with the primary's rows.
    func expectWholeHistory(at node: NodeProcess, sourceLocation: SourceLocation = #_sourceLocation) async throws {
        let replica = try await MySQLServer.start("replica")
        try await replica.replicate(fromPort: node.mysqlPort)
        try await replica.waitToApply(try await primary.executedGTIDSet())
        #expect(try await replica.tableChecksums("shop") == primary.tableChecksums("shop"), sourceLocation: sourceLocation)
    }

    /// Asks a node for all transactions by GTID, as a new replica does.
    func dumpEverything(from node: NodeProcess) async throws -> CommandResult {
        let account = MySQLServer.Account()
        return try await Command.run(
            try await RealServers.program("mysqlbinlog"),
            [
                "--read-from-remote-source=BINLOG-DUMP-GTIDS", "--host=127.0.0.1", "--port=\(node.mysqlPort)", "--user=\(account.name)",
                "--get-server-public-key", "--base64-output=DECODE-ROWS", "--to-last-log", "",
            ], environment: ["MYSQL_PWD": account.password])
    }
}
