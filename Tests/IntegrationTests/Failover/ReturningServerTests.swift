import TestSupport
import Testing

extension IntegrationTests {
    /// Servers that return with rows which the primary does not have.
    @Suite("Returning servers", .serialized) struct ReturningServers {
        /// Replaces db1 while its commit of the row -1 waits. db3 gets that transaction, too, and crashes. The nodes cannot poll db4, which
        /// replicates on. Returns after db1 has rolled the row back, and db2 has committed the row 1000.
        private static func rollBackWithoutReplicas() async throws -> Site {
            let site = try await Site.forFailover(count: 4)
            let (db1, db3) = (site["db1"], site["db3"])
            for name in ["db3", "db4"] { site.link(to: name).cut() }
            site.link(to: "db1").cut()
            async let lost = try? db1.query("INSERT INTO safe.t VALUES (-1, 0)", as: "app")
            try await db1.waitForWaitingCommit()
            let gtid = try await db1.value("SELECT SUBSTRING_INDEX(@@GLOBAL.gtid_owned, '#', 1)")
            try await db3.execute(
                "STOP REPLICA; SET GLOBAL super_read_only = OFF; SET gtid_next = '\(gtid)'; INSERT INTO safe.t VALUES (-1, 0)")
            await db3.kill()
            try await site.expectWrites(at: "db2", after: [])
            site.link(to: "db1").repair()
            #expect(await lost == nil)
            try await site.settleServers()
            try await site["db4"].waitToApply(gtid)
            return site
        }

        private static func bringBack(_ site: Site) async throws {
            for name in ["db3", "db4"] { site.link(to: name).repair() }
            try await site["db3"].start()
        }

        @Test("a replica with a transaction that was rolled back elsewhere is held until it is rolled back there, too")
        func rolledBackElsewhere() async throws {
            let site = try await Self.rollBackWithoutReplicas()
            try await Self.bringBack(site)
            try await site.waitToHold("db3", because: "transactions whose GTIDs the other servers have as empty ones")
            #expect(try await site["db3"].query("SELECT id FROM safe.t") == [["-1"]])
            #expect(try await site.cluster.control("servers", "errant", "db3").contains(/yes +rows of safe.t/))
            try await site.insist("servers", "rejoin", "db3", "--yes")
            try await site.expectEqualServers()
            try await site.waitForHealth()
            #expect(try await !site.cluster.control("history").contains("db4 is held"))
        }

        @Test("it cannot be added again after its removal, but the servers without the row can")
        func addedAgain() async throws {
            let site = try await Self.rollBackWithoutReplicas()
            for name in ["db1", "db3", "db4"] { try await site.insist("servers", "remove", name) }
            try await Self.bringBack(site)
            let password = try site.folder.writePrivate(site.account.password, to: "password")
            func addition(of name: String) -> [String] {
                ["servers", "add", name, site.url(of: name, user: site.account.name), "--password-file", password, "--yes"]
            }
            for name in ["db1", "db4"] { try await site.cluster.insist(addition(of: name)) }
            let refusal = try await site.cluster.tryControl(addition(of: "db3"))
            #expect(refusal.status == .code(1) && refusal.errors.contains("that are empty on the other servers"), "\(refusal.errors)")
        }

        @Test("without its binlog, it can neither rejoin nor be added again")
        func purgedBinlog() async throws {
            let site = try await Self.rollBackWithoutReplicas()
            try await Self.bringBack(site)
            try await site.waitToHold("db3", because: "transactions whose GTIDs the other servers have as empty ones")
            try await site["db3"].execute("FLUSH LOCAL BINARY LOGS")
            let newest = try #require(try await site["db3"].query("SHOW BINARY LOGS").last?.first)
            try await site["db3"].execute("PURGE BINARY LOGS TO '\(newest)'")
            let password = try site.folder.writePrivate(site.account.password, to: "password")
            let addition = ["servers", "add", "db3", site.url(of: "db3", user: site.account.name), "--password-file", password, "--yes"]
            let rejoining = try await site.cluster.tryControl(["servers", "rejoin", "db3", "--yes"])
            #expect(rejoining.status == .code(1) && rejoining.errors.contains("its binlog no longer has"), "\(rejoining.errors)")
            try await site.insist("servers", "remove", "db3")
            let adding = try await site.cluster.tryControl(addition)
            #expect(adding.status == .code(1) && adding.errors.contains("its binlog no longer has them"), "\(adding.errors)")
        }

        @Test("a former primary that is restored from a snapshot taken before its rollback is held")
        func snapshot() async throws {
            let site = try await Site.forFailover()
            let db1 = site["db1"]
            let (data, snapshot) = (db1.folder.path("data"), db1.folder.path("snapshot"))
            site.link(to: "db1").cut()
            async let lost = try? db1.query("INSERT INTO safe.t VALUES (-1, 0)", as: "app")
            try await db1.waitForWaitingCommit()
            await db1.kill()
            #expect(await lost == nil)
            try await site.expectWrites(at: "db2", after: [])
            try await Command.succeed("/bin/cp", ["-a", "--sparse=always", data, snapshot])
            site.link(to: "db1").repair()
            try await db1.start()
            try await site.expectEqualServers()
            try await site.waitForHealth()
            try await db1.stop()
            try await Command.succeed("/bin/rm", ["-r", data])
            try await Command.succeed("/bin/mv", [snapshot, data])
            try await db1.start()
            try await site.waitToHold("db1", because: "restored to a time before its errant transactions were rolled back")
            let rejoining = try await site.cluster.tryControl(["servers", "rejoin", "db1", "--yes"])
            #expect(rejoining.status == .code(1) && rejoining.errors.contains("it was restored to a time"), "\(rejoining.errors)")

            // No node has polled the server since its own start.
            try await db1.stop()
            for node in site.cluster.nodes { try await node.stop() }
            try await site.cluster.startAll()
            _ = try await site.cluster.waitForLeader()
            let unpolled = try await site.cluster.tryControl(["servers", "rejoin", "db1", "--yes"])
            #expect(unpolled.status == .code(1) && unpolled.errors.contains("db1 does not respond, so"), "\(unpolled.errors)")
        }

        @Test("a replica without a binlog that was only down rejoins by itself")
        func withoutBinlog() async throws {
            let site = try await Site.forFailover(count: 3)
            let (db1, db3) = (site["db1"], site["db3"])
            try await site.insist("servers", "add", "db3", site.url(of: "db3", user: site.account.name), "--priority", "0")
            try await db3.stop()
            site.link(to: "db1").cut()
            async let lost = try? db1.query("INSERT INTO safe.t VALUES (-1, 0)", as: "app")
            try await db1.waitForWaitingCommit()
            try await site.expectWrites(at: "db2", after: [])
            site.link(to: "db1").repair()
            #expect(await lost == nil)
            try await site.settleServers()
            try await db3.restart(options: db3.options + ["--log-replica-updates=OFF"])
            try await site.waitForHealth()
            try await site.expectEqualServers()
        }

        @Test("a held former primary lets no ordinary client in, also after each restart")
        func heldFormerPrimary() async throws {
            let site = try await Site.forFailover()
            let db1 = site["db1"]
            site.link(to: "db1").cut()
            async let last: Void = db1.execute("INSERT INTO safe.t VALUES (-1, 0)")
            try await db1.waitForWaitingCommit()
            try await site.expectWrites(at: "db2", after: [])
            try await db1.stop()
            try await last
            site.link(to: "db1").repair()
            for _ in 1...2 {
                try await db1.start()
                try await site.waitToHold("db1", because: "errant")
                try await eventually("db1 to be offline") { try await db1.value("SELECT @@offline_mode") == "1" }
                await #expect(throws: CommandFailed.self) { try await db1.query("SELECT id FROM safe.t", as: "app") }
                await db1.kill()
            }
        }
    }
}
