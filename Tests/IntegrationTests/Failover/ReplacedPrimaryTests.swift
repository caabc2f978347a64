import TestSupport
import Testing

extension IntegrationTests {
    /// What people do at a primary that was replaced must not lead to two histories.
    @Suite("A replaced primary") struct ReplacedPrimary {
        @Test("a write at a trimmed server is not taken for undone, also if its return has to wait")
        func writeAfterTrim() async throws {
            let site = try await Site.forFailover()
            let former = site[try await site.settleServers()]
            site.link(to: former.name).cut()
            async let waiting: Void = former.execute("INSERT INTO safe.t VALUES (1, 0)")
            try await former.waitForWaitingCommit()
            await former.kill()
            _ = try? await waiting
            try await site.waitForPrimary(otherThan: former.name)
            site.link(to: former.name).repair()
            try await site.insist("servers", "trim", former.folder.path("data"))
            // Without a dump, no empty transaction can take the GTID that was cut.
            try await site.insist("upstream", "stop", "--yes")
            try await former.start()
            try await site.waitFor("the server to wait for its cover", site.report) { $0[former.name]?.standing == "undone" }
            try await former.execute("SET GLOBAL read_only = OFF; INSERT INTO safe.t VALUES (2, 0); SET GLOBAL super_read_only = ON")
            try await site.insist("upstream", "start")
            try await site.waitToHold(former.name, because: "no other server has")
        }

        @Test("a forced bypass waits for slow nodes, which know that the server was replaced")
        func bypassWithSlowNodes() async throws {
            let site = try await Site.forFailover()
            let former = site[try await site.settleServers()]
            site.link(to: former.name).cut()
            try await site.waitForPrimary(otherThan: former.name)
            let url = "mysql://kingbus@127.0.0.1:\(former.port)"
            for node in site.cluster.nodes { site.cluster.pause(node.name) }
            async let bypass = site.cluster.tryControl(["bypass", url, "--password-file", site.folder.path("password"), "--force", "--yes"])
            // This is the length of the fault.
            try await Task.sleep(for: .milliseconds(1500))
            for node in site.cluster.nodes { site.cluster.resume(node.name) }
            let result = try await bypass
            #expect(result.status == .code(1) && result.errors.contains("a node reports that"), "\(result)")
            #expect(try await former.value("SELECT @@rpl_semi_sync_source_enabled") == "1")
        }
    }
}
