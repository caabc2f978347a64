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
            #expect(try await clients.missing(in: "safe.t", at: site["db2"]) == [])
            try await site.waitToHold("db1", because: "its GTIDs were reset")
        }
    }
}
