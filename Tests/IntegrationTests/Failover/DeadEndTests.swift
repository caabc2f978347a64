import TestSupport
import Testing

extension IntegrationTests {
    /// States from which the writes return only by the command in an alert's hint, or by a bypass.
    @Suite("Dead ends", .serialized) struct DeadEnds {
        @Test("the former primary takes over again if its successor is lost before it has rejoined")
        func lostSuccessor() async throws { try await loseSuccessor(lastStep: nil) }

        @Test("the next leader goes on with the reset of a binlog, also if the server has no GTIDs by then")
        func interruptedReset() async throws { try await loseSuccessor(lastStep: "resetting") }

        private func loseSuccessor(lastStep: String?) async throws {
            let site = try await Site.forFailover(lastStep: lastStep)
            let (db1, db2, judge) = (site["db1"], site["db2"], Judge(of: site))
            try await db1.execute("GRANT RELOAD ON *.* TO kingbus; INSERT INTO safe.t VALUES (1, 0)")
            try await site.cluster.control("upstream", "stop", "--yes")
            try await site.cluster.waitForLeader().waitToReport("no upstream") { $0.upstream.state == "stopped" }
            async let unconfirmed = try? db1.query("UPDATE safe.t SET n = n + 100; INSERT INTO safe.t VALUES (2, 0)", within: .seconds(600))
            try await db1.waitForWaitingCommit()
            await db1.kill()
            #expect(await unconfirmed == nil)
            try await site.insist("failover", "--force", "--to", "db2")
            try await db2.execute("UPDATE safe.t SET n = n + 1")
            await db2.kill()
            try await db1.start()

            let command = "kingbus-ctl failover --force --to db1."
            try await site.waitFor("the hint") {
                try await judge.alert("primary_gone").hint
            } until: {
                $0.contains(command)
            }
            let refusal = try await site.cluster.tryControl(["failover", "--to", "db1"])
            #expect(refusal.status == .code(1) && refusal.errors.contains(command), "\(refusal.errors)")
            if lastStep == nil {
                try await site.insist("failover", "--force", "--to", "db1")
            } else {
                try await interruptReset(at: site)
            }
            try await db1.execute("INSERT INTO safe.t VALUES (3, 0)")
            #expect(try await db1.query("SELECT * FROM safe.t") == [["1", "1"], ["3", "0"]])
            #expect(try await db1.query("SHOW DATABASES LIKE 'kingbus%'") == [])
            #expect(try await site.waitToPrint("history").contains("the binlog of db1 was reset"))
            try await db2.start()
            try await site.expectEqualServers()
            try await site.change(to: "db2")
            try await site.expectEqualServers()
        }

        @Test("the last server goes on by the manual, although it is held for a DDL that cannot be undone")
        func heldSurvivor() async throws {
            let site = try await Site.forFailover()
            let (db1, db2, account) = (site["db1"], site["db2"], site.account)
            try await site.cluster.control("upstream", "stop", "--yes")
            try await site.cluster.waitForLeader().waitToReport("no upstream") { $0.upstream.state == "stopped" }
            async let unconfirmed = try? db1.query("CREATE TABLE safe.own (id INT PRIMARY KEY)", within: .seconds(600))
            try await db1.waitForWaitingCommit()
            await db1.kill()
            #expect(await unconfirmed == nil)
            try await site.insist("failover", "--force", "--to", "db2")
            try await db2.execute("INSERT INTO safe.t VALUES (1, 0)")
            try await db1.start()
            try await site.waitToHold("db1", because: "DDL")
            await db2.kill()
            try await site.waitFor("the hint") {
                try await Judge(of: site).alert("primary_gone").hint
            } until: {
                $0.contains("If only db1 is left, see rejoin.md")
            }

            try await db1.execute("STOP REPLICA; SET GLOBAL read_only = OFF")
            let dump = [
                "--read-from-remote-source=BINLOG-DUMP-GTIDS", "--to-last-log", "--exclude-gtids=\(try await db1.executedGTIDSet())",
                "--host=127.0.0.1", "--port=\(try await site.cluster.waitForLeader().mysqlPort)", "--user=\(account.name)",
                "--password=\(account.password)", "--get-server-public-key", "",
            ]
            try await Mysqlbinlog.replay(dump, into: db1)
            try await db1.execute("SET GLOBAL offline_mode = OFF")
            try await site.insist("servers", "adopt", "db1")
            try await db1.execute("INSERT INTO safe.t VALUES (2, 0)")
            #expect(try await db1.query("SHOW DATABASES LIKE 'kingbus%'") == [])
            try await db2.start()
            try await site.expectEqualServers()
            #expect(try await db2.query("SELECT id FROM safe.t UNION ALL SELECT id FROM safe.own") == [["1"], ["2"]])
        }

        @Test("a former primary whose GTIDs were reset is held, although no node has seen that")
        func unseenReset() async throws {
            let site = try await Site.forFailover()
            await site.cluster.kill(NodeCluster.names)
            try await Self.resetGTIDs(of: site["db1"])
            await site["db1"].kill()
            try await site.cluster.startAll()
            try await site.insist("failover", "--force", "--to", "db2")
            try await site["db1"].start()
            try await Judge(of: site).alert("server_held", naming: "its GTIDs may have been reset")
        }

        private static func resetGTIDs(of server: MySQLServer) async throws {
            let hasNewWords = try await server.value("SELECT @@version NOT LIKE '8.0.%'") == "1"
            try await server.execute(hasNewWords ? "RESET BINARY LOGS AND GTIDS" : "RESET MASTER")
        }

        /// Leaves db1 as a crash after the first statement of the reset would.
        private func interruptReset(at site: Site) async throws {
            let leader = try await site.cluster.waitForLeader()
            let stopped = site.cluster.others(than: leader.name)[0].name
            await site.cluster.kill([stopped])
            _ = try await leader.change("POST", "/v1/failover", #"{"to":"db1","force":true}"#)
            try await eventually("the leader to end") { !leader.isRunning }
            try await Self.resetGTIDs(of: site["db1"])
            await site["db1"].kill()
            try await site["db1"].start()
            // Cron's FLUSH gets the first GTID again.
            try await site["db1"].execute("FLUSH PRIVILEGES")
            try await site.restartNodes()
            try await eventually("db1 to be writable") { try await site["db1"].value("SELECT @@read_only") == "0" }
        }

        /// A site whose failover from db1 waits for a hook, and its proxy. The nodes do not reach db1.
        private func changingSite(_ hook: RecordingHook) async throws -> (Site, ProxyProcess) {
            let site = try await Site.forFailover(nodeFlags: hook.flags + ["--failover-hook-required"]).named()
            let proxy = try await ProxyProcess(for: site)
            try await proxy.waitToLead(proxy.writers, to: "db1")
            try hook.always("closed", runs: "exit 1")
            site.link(to: "db1").cut(.refusal, from: site.cluster.nodes)
            try await Judge(of: site).alert("no_primary", naming: "the hook 'closed'")
            try await eventually("the proxy to know that") { proxy.log.contains("there is no primary") }
            return (site, proxy)
        }

        private func expectWrite(through proxy: ProxyProcess, at site: Site) async throws {
            try await proxy.waitToLead(proxy.writers, to: "db1")
            let write = try await site.query("INSERT INTO safe.t VALUES (1, 0)", through: proxy.writers, as: "app", within: .seconds(120))
            #expect(write.server == "db1")
            site.link(to: "db1").repair()
            try await site.cluster.startAll()
            try await site.waitFor("db1 to be the primary", site.currentPrimary) { $0 == "db1" }
            try await site.insist("bypass", "--end")
            try await site.expectEqualServers()
            #expect(try await site["db2"].query("SELECT id FROM safe.t") == [["1"]])
        }

        @Test("a bypass lets the proxy's clients commit if the nodes have died during a failover", arguments: [0, 1])
        func bypassWithoutLeader(survivors: Int) async throws {
            let hook = try RecordingHook()
            let (site, proxy) = try await changingSite(hook)
            let leader = try await site.cluster.waitForLeader()
            await site.cluster.kill([leader.name] + site.cluster.others(than: leader.name).dropFirst(survivors).map(\.name))
            site.link(to: "db1").repair()
            for node in site.cluster.running { try await node.waitToReport("no leader") { $0.alerts.contains { $0.code == "no_leader" } } }
            try await site.bypassWithoutNodes()
            try hook.always("closed", runs: "exit 0")
            try await expectWrite(through: proxy, at: site)
        }

        @Test("the leader names the former primary again if only the replicas show its bypass")
        func bypassBehindPartition() async throws {
            let hook = try RecordingHook()
            let (site, proxy) = try await changingSite(hook)
            let urls = site.servers.map { "mysql://root@127.0.0.1:\($0.port)" }
            let noNode = ["--admin", "http://127.0.0.1:\(FreePort.next())"]
            try await Command.succeed(try Repository.program("kingbus-ctl"), ["bypass", "--yes", "--force"] + urls + noNode)
            try await expectWrite(through: proxy, at: site)
        }

        @Test("readers go to the primary while the replicas cannot get the commits of a bypass")
        func readersInBypass() async throws {
            let site = try await Site.forFailover()
            let proxy = try await ProxyProcess(for: site)
            try await proxy.waitToLead(proxy.readers, to: "db2")
            try await site.cluster.control("upstream", "stop", "--yes")
            try await site.insist("bypass", "--yes")
            try await site.primary.execute("INSERT INTO safe.t VALUES (1, 0)")
            try await proxy.waitToLead(proxy.readers, to: "db1")
            try await site.cluster.control("upstream", "start")
            try await proxy.waitToLead(proxy.readers, to: "db2")
        }
    }
}
