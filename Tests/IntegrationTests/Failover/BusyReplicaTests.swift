import TestSupport
import Testing

extension IntegrationTests {
    /// People and their jobs use the replicas when the primary fails.
    @Suite("Busy replicas", .serialized) struct BusyReplicas {
        @Test(
            "a FLUSH and a lock at the only candidate, and a writable replica for reports, do not prevent a failover",
            arguments: ["LOCK TABLES safe.t READ", "BEGIN; SELECT * FROM safe.t FOR SHARE"])
        func failover(lock: String) async throws {
            let site = try await Site.forFailover(count: 3)
            let (primary, candidate, reports) = (site["db1"], site["db2"], site["db3"])
            try await site.insist("servers", "add", "db3", site.url(of: "db3", user: site.account.name), "--priority", "0")
            try await reports.execute("SET GLOBAL read_only = OFF; CREATE DATABASE reports")
            try await site.insist("maintenance", "on", "--for", "1h", "--reason", "network")
            try await candidate.execute("FLUSH PRIVILEGES; SET GLOBAL innodb_lock_wait_timeout = 3600; STOP REPLICA; START REPLICA")
            try await candidate.withSession("BEGIN; SELECT * FROM safe.t LIMIT 0") {
                try await candidate.withSession(lock) {
                    try await primary.execute("INSERT INTO safe.t VALUES (1, 0)")
                    await primary.kill()
                    try await site.insist("maintenance", "off")
                    #expect(try await site.waitForPrimary(otherThan: "db1") == "db2")
                    try await eventually("db2 to be open") { try await candidate.value("SELECT @@read_only") == "0" }
                    try await candidate.execute("INSERT INTO safe.t VALUES (2, 0)")
                }
                #expect(try await !candidate.sessions(running: "SLEEP(600)").isEmpty, "a reader that blocks nothing is ended")
            }
            #expect(try await candidate.query("SELECT id FROM safe.t") == [["1"], ["2"]])
            #expect(try await reports.value("SELECT @@read_only") == "0")
        }
    }
}
