import TestSupport
import Testing

extension IntegrationTests {
    /// A person changes the primary behind the back of the cluster.
    @Suite("ChangedPrimary", .serialized) struct ChangedPrimary {
        @Test("after a reset of the binlog no reported commit is lost, and the primary is replaced unless it gets its GTIDs back")
        func reset() async throws {
            let site = try await Site.forFailover()
            let (primary, clients) = (site["db1"], site.failoverClients())
            let reset = primary.release.spelling(of: "RESET BINARY LOGS AND GTIDS")
            // The new file stays shorter than the old one.
            let fill = "INSERT INTO safe.large VALUES (REPEAT('x', 1 << 20))"
            try await site.cluster.control("failover", "auto", "off")
            try await primary.execute("CREATE TABLE safe.large (b LONGBLOB); \(fill)")
            try await primary.execute("SET @all = @@gtid_executed; \(reset); SET GLOBAL gtid_purged = @all; \(fill)")
            try await site.expectEqualServers()

            try await site.cluster.control("failover", "auto", "on")
            try await clients.write {
                try await clients.nextCommit(after: .now)
                try await primary.execute(reset)
                try await clients.nextCommit(after: .now, notAt: "db1")
            }
            #expect(try await clients.missing(at: site["db2"]) == [])
            try await site.waitToHold("db1", because: "its GTIDs were reset")
        }

        @Test("commits from long after the last answer of a crashed primary are neither cut nor undone")
        func oldAnswer() async throws {
            let site = try await Site.forFailover()
            let former = site["db1"]
            site.link(to: "db1").cut()
            let cut = try await former.value("SELECT UNIX_TIMESTAMP()")
            try await site.waitForPrimary(otherThan: "db1")
            try await eventually("the last answer to be old") { try await former.value("SELECT UNIX_TIMESTAMP() > \(cut) + 10") == "1" }
            try await former.execute(
                "SET GLOBAL rpl_semi_sync_source_enabled = OFF; SET timestamp = \(cut); INSERT INTO safe.t VALUES (1, 0)")
            await former.kill()
            site.link(to: "db1").repair()
            // Only the log can carry the time to the next leader.
            await site.cluster.kill(site.cluster.nodes.map(\.name))
            try await site.cluster.startAll()
            let reason = "after its last response"
            let trim = ["servers", "trim", former.folder.path("data"), "--output", "json"]
            try await site.waitFor("the reason not to trim", { try await site.cluster.insist(trim) }) { $0.contains(reason) }
            try await former.start()
            try await site.waitToHold("db1", because: reason)
            #expect(try await former.value("SELECT COUNT(*) FROM safe.t") == "1")
        }
    }
}
