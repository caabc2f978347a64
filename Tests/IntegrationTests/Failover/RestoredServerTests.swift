import TestSupport
import Testing

extension IntegrationTests {
    /// Registered servers that get an older copy of their data directory, or lose their semi-sync plugin.
    @Suite("Restored servers", .serialized) struct RestoredServers {
        /// Moves the primary to a server, and commits a row there whose value depends on the order of all earlier ones.
        private static func write(at name: String, of site: Site) async throws {
            try await site.change(to: name)
            try await eventually("\(name) to be writable") { try await site[name].value("SELECT @@read_only") == "0" }
            try await site[name].execute(
                """
                INSERT INTO safe.t SELECT COUNT(*) + 1, 0 FROM safe.t; UPDATE safe.t SET n = 2 * n + \(name.suffix(1)) WHERE id = 1
                """)
            try await site.expectEqualServers()
        }

        private static func expectToCatchUp(_ name: String, of site: Site) async throws {
            let server = site[name]
            let primary = site[try #require(try await site.currentPrimary())]
            // The fence of a writable copy kills a session that waits there.
            try await eventually("\(name) to catch up") { try await server.executedGTIDSet() == primary.executedGTIDSet() }
            try await eventually("\(name) to have its own settings") {
                try await server.query("SELECT @@server_id, @@offline_mode, @@super_read_only, LENGTH(@@init_connect)")
                    == [["\(server.serverID)", "0", "1", "0"]]
            }
            try await site.expectEqualServers()
            try await site.waitForHealth()
        }

        @Test("a copy from its time as a replica skips nothing during maintenance, and catches up afterwards")
        func ownTransactions() async throws {
            let site = try await Site.forFailover()
            let db2 = site["db2"]
            try await db2.saveCopy()
            for name in ["db1", "db2", "db1"] { try await Self.write(at: name, of: site) }
            try await site.insist("maintenance", "on", "db2", "--for", "10m", "--reason", "test")
            try await db2.restoreCopy()
            try await eventually("the refusal") { try await db2.replicaStatus().contains("carries its own server_id") }
            try await eventually("the earlier row") { try await db2.query("SELECT id, n FROM safe.t") == [["1", "1"]] }
            try await site.insist("maintenance", "off", "db2")
            try await Self.expectToCatchUp("db2", of: site)
            try await Self.write(at: "db2", of: site)
        }

        @Test("a copy from its time as the primary catches up, unless it has used a GTID again")
        func formerPrimary() async throws {
            let site = try await Site.forFailover()
            let db1 = site["db1"]
            try await site.insist("failover", "auto", "off")
            try await db1.saveCopy()
            for name in ["db1", "db2"] { try await Self.write(at: name, of: site) }
            try await site.insist("failover", "auto", "on")
            try await db1.restoreCopy()
            try await Self.expectToCatchUp("db1", of: site)

            try await site.insist("maintenance", "on", "db1", "--for", "10m", "--reason", "test")
            try await db1.restoreCopy()
            try await db1.execute("FLUSH PRIVILEGES")
            try await site.insist("maintenance", "off", "db1")
            try await site.waitToHold("db1", because: "has used their GTIDs again")
        }

        @Test("copies from before the registration catch up, unless they have skipped transactions at their former source")
        func beforeRegistration() async throws {
            let site = try await Site.plain(nodes: 1)
            let (db1, db2) = (site["db1"], site["db2"])
            for server in site.servers { try await server.saveCopy() }
            try await site.cluster.startAll()
            let password = try site.folder.writePrivate(site.account.password, to: "password")
            for name in site.names {
                try await site.insist("servers", "add", name, site.url(of: name, user: "kingbus"), "--password-file", password, "--yes")
            }
            for name in ["db1", "db2"] { try await Self.write(at: name, of: site) }
            // This copy is writable, and has neither a source nor the plugin.
            try await db1.restoreCopy()
            try await Self.expectToCatchUp("db1", of: site)

            try await Self.write(at: "db1", of: site)
            db2.options += ["--skip-replica-start"]
            try await db2.restoreCopy()
            try await Self.expectToCatchUp("db2", of: site)

            try await site.insist("maintenance", "on", "db2", "--for", "10m", "--reason", "test")
            try await db2.restoreCopy()
            try await db2.execute("START REPLICA")
            try await eventually("a later row") { try await db2.value("SELECT MAX(id) FROM safe.t") == "3" }
            try await site.insist("maintenance", "off", "db2")
            try await site.waitToHold("db2", because: "later ones")
            #expect(try await db2.query("SELECT id FROM safe.t ORDER BY id") == [["1"], ["3"]])
        }

        @Test("attach lets a copy from before a password rotation catch up, even in place of a lost primary", arguments: [false, true])
        func beforeRotation(wasPrimary: Bool) async throws {
            let site = try await Site.plain(nodes: 1)
            let db2 = site["db2"]
            try await site.cluster.startAll()
            func register(with password: String) async throws {
                let file = try site.folder.writePrivate(password, to: "password")
                for name in site.names {
                    try await site.insist("servers", "add", name, site.url(of: name, user: "kingbus"), "--password-file", file, "--yes")
                }
            }
            try await register(with: site.account.password)
            try await site.settleServers()
            try await db2.saveCopy()
            for name in ["db2", "db1"] { try await Self.write(at: name, of: site) }
            try await site["db1"].execute("ALTER USER kingbus IDENTIFIED BY 'Second-pw-2' RETAIN CURRENT PASSWORD")
            try await site.expectEqualServers()
            try await register(with: "Second-pw-2")
            try await site["db1"].execute("ALTER USER kingbus DISCARD OLD PASSWORD")
            if wasPrimary {
                try await Self.write(at: "db2", of: site)
                await db2.kill()
                try await site.insist("failover", "--force", "--to", "db1")
            }
            try await db2.restoreCopy()
            let result = try await site.cluster.tryControl(
                ["attach", site.url(of: "db2", user: "root"), "--replica-user", site.account.name, "--run", "--yes"],
                environment: ["MYSQL_PWD": "", "KINGBUS_REPLICA_PASSWORD": site.account.password])
            #expect(result.status == .code(0), "\(result.errors)")
            try await Self.expectToCatchUp("db2", of: site)
        }

        @Test("a replica and the primary get their plugin again without leaving super_read_only, and one that cannot is replaced")
        func lostPlugin() async throws {
            let site = try await Site.forFailover()
            let (db1, db2) = (site["db1"], site["db2"])
            func restartWithoutPlugin(_ server: MySQLServer, adding options: [String] = []) async throws {
                try await site.insist("maintenance", "on", server.name, "--for", "10m", "--reason", "test")
                try await server.restart(options: server.options.filter { !$0.hasPrefix("--plugin-load-add") } + options)
                try await server.execute("SET GLOBAL log_output = 'TABLE', general_log = ON")
                try await site.insist("maintenance", "off", server.name)
            }
            for server in [db2, db1] {
                try await restartWithoutPlugin(server)
                try await eventually("the plugin") { try await server.value("SELECT COUNT(*) FROM mysql.plugin") == "1" }
                try await site.waitForHealth()
                let openings =
                    "SELECT COUNT(*) FROM mysql.general_log WHERE CONVERT(argument USING utf8mb4) LIKE 'SET%super_read_only = OFF%'"
                #expect(try await server.value(openings) == "0")
                #expect(try await site.currentPrimary() == "db1")
                try await Self.write(at: "db1", of: site)
            }
            #expect(try await db1.value("SELECT @@rpl_semi_sync_source_enabled") == "1")

            try await db1.execute("SET sql_log_bin = 0; DELETE FROM mysql.plugin")
            try await restartWithoutPlugin(db1, adding: ["--plugin-dir=\(db1.folder.path("tmp"))"])
            #expect(try await site.waitForPrimary(otherThan: "db1") == "db2")
            try await Self.write(at: "db2", of: site)
        }
    }
}

extension MySQLServer {
    /// Copies the data directory during a restart.
    fileprivate func saveCopy() async throws {
        try await stop()
        try await Command.succeed("/bin/cp", ["-a", "--sparse=always", folder.path("data"), folder.path("copy")])
        try await start()
    }

    /// Restarts with the data of ``saveCopy()``.
    fileprivate func restoreCopy() async throws {
        try await stop()
        try await Command.succeed("/bin/rm", ["-r", folder.path("data")])
        try await Command.succeed("/bin/cp", ["-a", "--sparse=always", folder.path("copy"), folder.path("data")])
        try await start()
    }
}
