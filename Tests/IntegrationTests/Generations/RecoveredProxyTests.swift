import Foundation
import TestSupport
import Testing

extension IntegrationTests {
    /// Proxies beside two clusters of one history, and proxies that have lost the nodes.
    @Suite("Recovered proxies", .serialized) struct RecoveredProxies {
        /// The programs of release 0.8.0 are not part of this repository. They are used if they lie beside the checkout.
        private static let archive = "../shared/compat/programs-81d94bb.tar.zst"

        @Test("a copy moves no proxy; after its claim, a proxy stays with it, and stops the old cluster")
        func recovery() async throws { try await followRecovery(program: nil) }

        @Test(
            "a proxy of release 0.8.0 follows a recovery, and does not go back",
            .enabled(if: FileManager.default.fileExists(atPath: archive), "needs the programs of release 0.8.0 in ../shared/compat"))
        func olderProxy() async throws {
            let folder = try TemporaryFolder("release")
            try await Command.succeed("/usr/bin/env", ["tar", "-C", folder.path, "--zstd", "-xf", Self.archive, "./kingbus-ctl"])
            try await followRecovery(program: folder.path("kingbus-ctl"))
            withExtendedLifetime(folder) {}
        }

        /// The old cluster is n1 and n2 with db1, and the new one is n3 with db2.
        private func followRecovery(program: String?) async throws {
            let site = try await Site.forFailover()
            let (old, new) = ([site.cluster["n1"], site.cluster["n2"]], site.cluster["n3"])
            let proxy = try await ProxyProcess(for: site, program: program)
            try await proxy.waitToLead(proxy.writers, to: "db1")
            try await site.cluster.transferLeadership(to: "n1")
            try await site.settle()
            try await new.stop()
            try await Command.succeed(
                try Repository.program("kingbus-ctl"), ["recover", "--force-new-cluster", new.dataDirectory, "--yes"])
            try new.launch()
            try await new.waitToReport("that it waits") { $0.alerts.contains { $0.code == "recovery_waits" } }
            try await eventually("the proxy to poll the copy") { try await new.text("/v1/status").contains(":\(proxy.writers)") }
            #expect(try await site.commit(1, through: proxy) == "db1")
            #expect(try await new.get("/v1/servers/db1/primary").status == 503)
            #expect(try await new.namesNoPrimary())
            #expect(!proxy.log.contains("there is no primary"), "\(proxy.log)")

            try await site.settleReplicas()
            await site.cluster.kill(old.map(\.name))
            await site["db1"].kill()
            try await new.waitToReport("the command that goes on") { $0.alerts.contains { $0.hint.contains("failover --force --to db2") } }
            try await site.cluster.control("failover", "--force", "--to", "db2", "--yes")
            #expect(try await site.commit(2, through: proxy) == "db2")
            try await eventually("the proxy to save its primary") { proxy.saved.contains(/"server":\{[^}]*"db2"/) }

            // Now only the proxy can inform the old cluster.
            await proxy.kill()
            await site.cluster.kill([new.name])
            site.cutOff("db2")
            try await site["db1"].start()
            for node in old { try node.launch() }
            try await eventually("the old cluster to work") { try await old[0].get("/v1/servers/db1/primary").status == 200 }
            try await proxy.start()
            for node in old {
                if program == nil {
                    try await node.waitToReport("its replacement") { $0.alerts.contains { $0.code == "cluster_replaced" } }
                    #expect(try await node.get("/v1/servers/db1/primary").status == 503)
                    #expect(try await node.namesNoPrimary())
                } else {
                    #expect(try await node.text("/v1/routing?epoch=\(Int(Date.now.timeIntervalSince1970))").contains(#""confirmed":false"#))
                    try await eventually("the proxy to poll \(node.name)") {
                        try await node.text("/v1/status").contains(":\(proxy.writers)")
                    }
                }
            }
            try await site.reconnect("db2")
            try new.launch()
            #expect(try await site.commit(3, through: proxy) == "db2")
            #expect(!proxy.log.contains("the primary is db1"), "\(proxy.log)")
        }

        @Test("a proxy that has lost the nodes stays without proof, follows a failover, keeps a bypass, and leaves a fenced primary")
        func withoutNodes() async throws {
            let site = try await Site.forFailover(count: 3).named()
            try await site.insist("servers", "add", "db3", site.url(of: "db3", user: site.account.name), "--priority", "0")
            try await Repetition.run("the proxies' account") { try await site.node.change("PUT", "/v1/routing/account", "{}") }
            try await site.settleReplicas()
            let links = try site.cluster.nodes.map { try Link(to: $0.adminPort) }
            let proxy = try await ProxyProcess(for: site, links: links)
            try await proxy.waitToLead(proxy.writers, to: "db1")
            for link in links { link.cut() }

            try await site.insist("maintenance", "on", "db3", "--for", "1h", "--reason", "test")
            try await site["db3"].execute("SET GLOBAL read_only = OFF")
            for server in site.servers { try await server.waitForPolls() }
            #expect(try await site.commit(1, through: proxy) == "db1")
            try await site["db3"].execute("SET GLOBAL super_read_only = ON")
            try await site.insist("maintenance", "off", "db3")
            #expect(!proxy.log.contains("closing all connections"), "\(proxy.log)")

            // Semi-sync with a timeout is no promotion.
            try await site.insist("maintenance", "on", "db2", "--for", "1h", "--reason", "test")
            try await site["db2"].execute(
                "STOP REPLICA; SET GLOBAL rpl_semi_sync_source_timeout = 10000, rpl_semi_sync_source_enabled = ON, read_only = OFF")
            try await eventually("the proxy to leave") { proxy.log.contains("closing all connections: db2 is writable") }
            try await site["db2"].execute("SET GLOBAL super_read_only = ON; SET GLOBAL rpl_semi_sync_source_enabled = OFF; START REPLICA")
            try await site.insist("maintenance", "off", "db2")
            try await proxy.waitToLead(proxy.writers, to: "db1")

            // The former primary stays writable, and the proxy reaches it.
            try await site.settleServers()
            site.link(to: "db1").cut(from: site.cluster.nodes)
            try await proxy.waitToLead(proxy.readers, to: "db2")
            #expect(try await site.commit(2, through: proxy) == "db2")
            #expect(try await site["db1"].value("SELECT @@read_only") == "0")
            try await eventually("the proxy to save the promotion") { proxy.saved.contains(/"primary":\{[^{}]*"db2"/) }
            await proxy.kill()
            try await proxy.start()
            #expect(try await site.commit(3, through: proxy) == "db2")

            try await site.reconnect("db1")
            try await site.settleServers()
            await site.cluster.kill(site.cluster.nodes.map(\.name))
            try await site.bypassWithoutNodes()
            for server in site.servers { try await server.waitForPolls() }
            #expect(try await site.commit(4, through: proxy) == "db2")

            // An administrator passes offline_mode, so only the proxy can end this session.
            async let session: Void? = try? {
                _ = try await site.query("DO SLEEP(600)", through: proxy.writers, as: "root", within: .seconds(700))
            }()
            try await eventually("the session") { try await !site["db2"].sessions(running: "DO SLEEP").isEmpty }
            try await site["db2"].execute("SET GLOBAL offline_mode = ON")
            try await eventually("the proxy to leave") { proxy.log.contains("closing all connections: the primary db2 is fenced") }
            #expect(await session == nil)
            try await site["db2"].execute("SET GLOBAL offline_mode = OFF")
            #expect(try await site.commit(5, through: proxy) == "db2")
        }

        @Test("apply creates the proxies' account if it may, rotate and leave include it, and a wrong token causes no outage")
        func account() async throws {
            let site = try await ShortWay(in: try TemporaryFolder("team"))
            let primary = site.servers[0]
            func accounts() async throws -> String {
                try await primary.value("SELECT COUNT(*) FROM mysql.user WHERE User = 'kingbus_proxy'")
            }
            func apply() async throws -> String { try await site.succeed("apply", "shop/shop.yaml", "--yes") }
            func password() -> String? { site.folder.text("app/etc/kingbus/shop/state").firstMatch(of: /Kb0-\w+/).map { String($0.0) } }
            try await primary.execute("REVOKE DELETE ON *.* FROM kingbus")
            #expect(try await site.start().contains("GRANT DELETE ON mysql.* TO"))
            #expect(try await accounts() == "0")

            try await primary.execute("GRANT DELETE ON *.* TO kingbus; CREATE USER kingbus_proxy; GRANT SELECT ON safe.* TO kingbus_proxy")
            #expect(try await apply().contains("has privileges"))
            try await primary.execute("DROP USER kingbus_proxy")
            #expect(try await apply().contains("1 change made"))
            try await eventually("the proxy to save the password") { password() != nil }
            let first = try #require(password())
            try await site.succeed("-c", "shop", "rotate", "replicas", "--yes")
            try await eventually("the proxy to save the new password") { password() != first }
            #expect(try await apply().contains("nothing was changed"))

            try await site.write {
                try "wrong-token-wrong-token-wrong-token\n".write(
                    toFile: site.folder.path("app/etc/kingbus/shop/read-token"), atomically: false, encoding: .utf8)
                try await eventually("the proxy to poll the servers") { site.folder.text("proxy.log").contains("polls the MySQL servers") }
                for server in site.servers { try await server.waitForPolls() }
                #expect(!site.folder.text("proxy.log").contains("closing all connections"))
                try await site.succeed("-c", "shop", "switchover", "--to", "db2")
            }
            for name in site.hosts.prefix(3) + ["proxy"] { #expect(!site.folder.text("\(name).log").contains("Kb0-")) }

            try await site.waitFor("db1 to rejoin", "leave", "--dry-run") { $0.status == .code(0) && $0.text.contains("drop the account") }
            _ = try site.folder.writePrivate(Site.plainReplicaUser.password, to: "plain")
            try await site.succeed("-c", "shop", "leave", "--yes", "--replica-user", "plain", "--replica-password-file", "plain")
            try await eventually("the account to be dropped everywhere") { try await accounts() == "0" }
        }
    }
}

extension Site {
    /// Inserts a row through a proxy.
    ///
    /// - Returns: the name of the server that has confirmed the commit.
    fileprivate func commit(_ id: Int, through proxy: ProxyProcess) async throws -> String {
        try await query("INSERT INTO safe.t VALUES (\(id), 0)", through: proxy.writers, as: "app", within: .seconds(120)).server
    }
}

extension NodeProcess {
    fileprivate func text(_ path: String) async throws -> String { String(decoding: try await get(path).body, as: UTF8.self) }

    /// The answer is decoded, because the cluster's random UUID in it can contain a name like db1.
    fileprivate func namesNoPrimary() async throws -> Bool {
        let primary = try JSONDecoder().decode(ServersReport.Primary.self, from: try await get("/v1/primary").body)
        return primary.server == nil && primary.step == "closed"
    }
}

extension MySQLServer {
    /// Waits until a proxy has taken the result of a poll that began after this call.
    fileprivate func waitForPolls() async throws {
        func count() async throws -> Int {
            Int(try await value("SELECT COALESCE(SUM(TOTAL_CONNECTIONS), 0) FROM performance_schema.users WHERE USER = 'kingbus_proxy'"))
                ?? 0
        }
        let before = try await count()
        try await eventually("two polls of \(name)") { try await count() >= before + 2 }
    }
}
