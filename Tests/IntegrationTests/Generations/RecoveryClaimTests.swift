import Foundation
import TestSupport
import Testing

extension IntegrationTests {
    /// The one command after a disaster, and the re-clone of a server with abandoned transactions.
    @Suite("Recovery claims", .serialized) struct RecoveryClaims {
        /// The most that a disaster may take from the start of `recover` to the first commit, if the operator continues at once.
        private static let maxOutage: Duration = .seconds(15)

        @Test("two hosts are gone, each with a node and a server, and one command lets the third server commit", arguments: ["db1", "db3"])
        func usualDisaster(survivor: String) async throws {
            let site = try await Site.forFailover(count: 3, layout: .loopback)
            try await site.commit(1...3, at: "db1")
            try await site.stopBackupNode()
            try await site.commit(4...5, at: "db1")
            try await site["db3"].waitToApply(try await site["db1"].executedGTIDSet())
            await site.cluster.kill(["n1", "n2"])
            for server in site.servers where server.name != survivor { await server.kill() }

            let begin = ContinuousClock.now
            try await site.recoverBackupNode()
            try await site.followAdvice(to: survivor)
            try await site.commit(6...6, at: survivor)
            let outage = ContinuousClock.now - begin
            print("\(survivor) commits \(outage) after the start of recover")
            #expect(outage < Self.maxOutage)
            #expect(try await site[survivor].value("SELECT GROUP_CONCAT(id ORDER BY id) FROM safe.t") == "1,2,3,4,5,6")
        }

        @Test("a re-clone ends the alert about abandoned transactions, and a failback reuses none of their GTIDs")
        func reclone() async throws {
            let site = try await Site.forFailover(layout: .loopback)
            let (db1, node) = (site["db1"], site.cluster["n3"])
            try await db1.execute("GRANT BACKUP_ADMIN, CLONE_ADMIN, SHUTDOWN ON *.* TO \(site.account.name)")
            try await site.stopBackupNode()
            await site["db2"].kill()
            try await site.commit(1...2, at: "db1")
            let old = try await db1.executedGTIDSet().filter { !$0.isWhitespace }
            await site.cluster.kill(["n1", "n2"])
            await db1.kill()
            try await site["db2"].start()
            try await site.recoverBackupNode()
            try await site.followAdvice(to: "db2")
            try await site.commit(3...3, at: "db2")
            try await db1.start()
            try await node.waitToReport("the abandoned commits") { $0.alerts.contains { $0.code == "transactions_abandoned" } }

            async let restart: Void = {
                try await eventually("the copy", within: .seconds(300)) { !db1.isRunning }
                try await db1.start()
            }()
            let password = try site.folder.writePrivate(site.account.password, to: "again")
            let url = site.url(of: "db1", user: site.account.name)
            try await site.cluster.control("servers", "add", "db1", url, "--clone", "--yes", "--password-file", password)
            try await restart
            try await node.waitToReport("no alert") { $0.alerts.isEmpty }
            try await site.change(to: "db1")
            #expect(try await db1.value("SELECT GTID_SUBSET('\(old)', @@gtid_executed)") == "1")
            try await site.commit(4...4, at: "db1")
            try await site.expectEqualServers()
            #expect(try await db1.value("SELECT GROUP_CONCAT(id ORDER BY id) FROM safe.t") == "3,4")
        }
    }
}
