import Foundation
import TestSupport
import Testing

extension IntegrationTests {
    /// What keeps the application's pauses short. A busy machine has no short times, so the tests count what the servers read.
    @Suite("Pauses", .serialized) struct Pauses {
        private static let fileBytes = 60 << 20

        @Test(
            "no change of the leader or the primary scans a full binlog file, and a crash does not wait for silence")
        func fullFiles() async throws {
            let site = try await Site.forFailover(count: 3, layout: .loopback)
            try await site.primary.execute("GRANT RELOAD ON *.* TO kingbus; CREATE TABLE safe.fill (v LONGTEXT) ENGINE = BLACKHOLE")
            try await site.live(with: []) { judge in
                try await fill(site, at: "db1")
                try await expectNoScan(at: site["db1"], judge) {
                    let former = try await site.cluster.waitForLeader().name
                    try await site.insist("leader", "transfer")
                    // Without the second dump, MySQL would notice the next leader after a second.
                    #expect(try await judge.clients.nextCommit(after: .now) < Duration.seconds(0.7).ifQuiet)
                    try await site.cluster.waitForLeader(otherThan: former)
                }
                try await expectNoScan(at: site["db1"], judge) { try await site.replaceLeader() }
                try await expectNoScan(at: site["db2"], judge) { try await site.change(to: "db2") }
                // The history of db1 is compared in its full file.
                try await expectNoScan(at: site["db1"], judge) { try await site.change(to: "db1") }
                // No slow machine can take this time for silence.
                try await site.insist("failover", "settings", "--detect-after", "1h", "--refused-after", "300ms")
                try await judge.whenHealthy { await site["db1"].kill() }
                #expect(try await site.cluster.control("history").contains("refused connections for at least 300 ms"))
                try await site["db1"].start()
            }
        }

        @Test("clean shutdowns under writes lose no reported commit")
        func shutdowns() async throws {
            let site = try await Site.forFailover(count: 3, layout: .loopback)
            try await site.insist("failover", "settings", "--max-per-hour", "60")
            let clients = site.failoverClients()
            try await clients.write {
                for _ in 1...(isLongRun ? 20 : 3) {
                    let primary = site[try await site.settleServers()]
                    try await clients.nextCommit(after: .now)
                    try await primary.stop()
                    try await clients.nextCommit(after: .now, notAt: primary.name)
                    try await primary.start()
                }
            }
            try await site.expectAll(clients)
        }

        private func fill(_ site: Site, at name: String) async throws {
            let statement = "INSERT INTO safe.fill VALUES (REPEAT('x', \(1 << 19)));"
            try await site[name].execute("SET binlog_format = ROW; " + String(repeating: statement, count: Self.fileBytes >> 19))
            for replica in site.replicas { try await replica.waitToApply(try await site[name].executedGTIDSet()) }
        }

        /// Counts until all nodes have their standby again, because each one compares the history.
        private func expectNoScan(at server: MySQLServer, _ judge: Judge, during change: () async throws -> Void) async throws {
            func readBytes() throws -> Int { ProcessCounts(pid: try #require(server.pid)).readBytes }
            try await judge.waitUntilHealthy()
            try await judge.expectCommit()
            let before = try readBytes()
            try await judge.whenHealthy(change)
            try await judge.waitUntilHealthy()
            #expect(try readBytes() - before < Self.fileBytes / 2)
        }
    }
}
