import TestSupport
import Testing

extension IntegrationTests {
    /// Commands of an operator or a script that would lose data, or wait in vain.
    @Suite("Guards of the commands", .serialized) struct OperatorSafety {
        @Test("a rejoin needs --yes and a read-only server, apply names relaxed syncs, and a dead primary is no target")
        func guards() async throws {
            let site = try await Site.forFailover().named()
            let (replica, rejoin) = (site["db2"], ["servers", "rejoin", "db2"])
            try await site.cluster.control("failover", "auto", "off")
            try await replica.execute("SET GLOBAL sync_binlog = 0")
            let plan = try await site.cluster.tryControl(["apply", try site.clusterFile(), "--dry-run"])
            #expect(plan.text.contains(/warning: db2: it does not sync each commit.*SET PERSIST sync_binlog = 1/), "\(plan)")

            try await replica.execute("SET GLOBAL sync_binlog = 1, GLOBAL read_only = OFF; INSERT INTO safe.t VALUES (77, 0)")
            try await site.waitFor("db2 to be held", site.report) { $0["db2"]?.standing == "held" }
            try await replica.execute("SET GLOBAL read_only = OFF")
            let writable = try await site.cluster.tryControl(rejoin + ["--yes", "-o", "json"])
            #expect(writable.status == .code(1) && writable.errors.contains("server_writable"), "\(writable)")
            try await replica.execute("SET GLOBAL super_read_only = ON")
            #expect(try await site.cluster.tryControl(rejoin).status == .code(64))
            #expect(try await site.report()["db2"]?.standing == "held")
            try await site.cluster.control(rejoin + ["--yes"])
            try await eventually("the rollback") { try await replica.value("SELECT COUNT(*) FROM safe.t") == "0" }

            await site.primary.kill()
            try await site.waitFor("db1 to be unreachable", site.report) { $0["db1"]?.reachedBy == [] }
            let dead = try await site.cluster.tryControl(["failover", "--to", "db1", "--timeout", "1h"])
            #expect(dead.status == .code(1) && dead.errors.contains("no node can reach it"), "\(dead)")
        }

        @Test("the handover before a reboot waits for a long statement, and needs only one attempt")
        func longStatement() async throws {
            let site = try await Site.forFailover()
            async let write = site.primary.query("INSERT INTO safe.t VALUES (1, SLEEP(8))", as: "app")
            try await eventually("the statement") { try await !site.primary.sessions(running: "SLEEP(8)").isEmpty }
            let handover = try await site.cluster.tryControl(["failover", "--away"])
            #expect(handover.text.hasPrefix("db2 is the primary") && handover.errors.contains("waiting for session"), "\(handover)")
            _ = try await write
            #expect(try await site["db2"].value("SELECT COUNT(*) FROM safe.t") == "1")
            #expect(try await !site.cluster.control("history", "-o", "json").contains(#""kind":"failed""#))
        }
    }
}
