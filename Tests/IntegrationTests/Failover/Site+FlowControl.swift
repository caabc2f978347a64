import TestSupport
import Testing

/// A site whose replicas are slower than its clients, on any machine.
extension Site {
    /// Each replica applies four transactions a second.
    static func withSlowReplicas(count: Int = 2, targetLag: String = "1s") async throws -> Site {
        let site = try await forFailover(count: count, options: ["--replica-parallel-workers=1"])
        try await site.insist("failover", "settings", "--target-lag", targetLag)
        for replica in site.replicas { try await replica.delayCommits(by: 250) }
        return site
    }

    func busyClients(count: Int = 2) -> WritingClients {
        let writer = Writer(
            target: .primary, user: "app", timeout: .seconds(10), pause: .milliseconds(10), expects: { _ in true },
            transaction: { "INSERT INTO safe.t VALUES (\($0), 0)" })
        return WritingClients(of: self, Array(repeating: writer, count: count))
    }

    /// About 25 orders a second, each over its own connection. All of them change one row, and none may fail.
    func orderingClients() async throws -> WritingClients {
        try await primary.execute("INSERT INTO safe.t VALUES (0, 0)")
        let writer = Writer(target: .primary, user: "app", pause: .milliseconds(400)) {
            "BEGIN; INSERT INTO safe.t VALUES (\($0), 0); UPDATE safe.t SET n = n + 1 WHERE id = 0; COMMIT"
        }
        return WritingClients(of: self, Array(repeating: writer, count: 10))
    }

    /// At the leader.
    func metric(_ name: String) async throws -> Double {
        let lines = String(decoding: try await cluster.waitForLeader().get("/metrics").body, as: UTF8.self).split(separator: "\n")
        return try #require(lines.first { $0.hasPrefix(name) }?.split(separator: " ").last.flatMap { Double($0) })
    }

    /// In seconds.
    func commitDelay() async throws -> Double { try await metric("kingbus_flow_control_delay_seconds") }

    func waitForThrottling() async throws { try await waitFor("delayed commits", commitDelay) { $0 > 0.05 } }

    /// Expects that the delay ends within three seconds, and that the next commits have none.
    func expectNoThrottling(_ cause: String, _ clients: WritingClients) async throws {
        try await waitFor("no delay with \(cause)", within: Duration.seconds(3).ifQuiet, commitDelay) { $0 == 0 }
        try await clients.waitForCommits(40)
        #expect(try await commitDelay() == 0, "\(cause)")
    }

    /// Waits until an alert of the leader has this code and text.
    @discardableResult
    func waitForLagAlert(_ code: String, _ text: String) async throws -> NodeReport.Alert {
        func isWanted(_ alert: NodeReport.Alert) -> Bool { alert.code == code && alert.message.contains(text) }
        let report = try await cluster.waitForLeader().waitToReport(text) { $0.alerts.contains(where: isWanted) }
        return try #require(report.alerts.first(where: isWanted))
    }
}

extension MySQLServer {
    func delayCommits(by milliseconds: Int) async throws {
        try await execute("SET GLOBAL binlog_group_commit_sync_delay = \(milliseconds * 1000)")
    }
}
