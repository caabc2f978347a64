import Foundation
import TestSupport
import Testing

extension IntegrationTests {
    /// What a recovered cluster does with servers that know more than its log, and what the old cluster does with them afterwards.
    /// The node n3 stops early in each test, so its log is that of an old backup.
    @Suite("Recovered servers", .serialized) struct RecoveredServers {
        @Test("a node from before a failover continues with the new primary, and never makes the former one writable")
        func olderLog() async throws {
            let site = try await Site.forFailover(layout: .loopback)
            try await site.stopBackupNode()
            await site["db1"].kill()
            try await site.commit(1...5, at: "db2")
            await site.cluster.kill(["n1", "n2"])
            await site["db2"].kill()
            for server in site.servers { try await server.start() }

            try await site.recoverBackupNode()
            try await site.commit(6...6, at: "db2")
            try await site.expectEqualServers()
            #expect(try await site["db1"].ids() == Array(1...6))
            // The server has not been made writable since its start.
            #expect(
                try await site["db1"].value(
                    "SELECT VARIABLE_SOURCE FROM performance_schema.variables_info WHERE VARIABLE_NAME = 'rpl_semi_sync_source_timeout'")
                    != "DYNAMIC")
            for server in site.servers { try await server.waitForSavedGenerationMark() }
            try await site["db1"].execute("RESET PERSIST init_replica")
            try await site["db1"].waitForSavedGenerationMark()

            // A server with the mark of a later recovery, such as a rehearsal, must not stop the cluster by being added.
            let mark = try await site["db1"].value("SELECT @@init_replica")
            try await site.insist("servers", "remove", "db1", "--yes")
            #expect(try await site["db1"].value("SELECT LENGTH(@@init_replica)") == "0")
            try await site["db1"].execute("SET PERSIST init_replica = '\(mark.replacing(/id=[0-9]+/, with: "id=4000000000"))'")
            let password = try site.folder.writePrivate(site.account.password, to: "again")
            let url = site.url(of: "db1", user: site.account.name)
            let refusal = try await site.cluster.tryControl(["servers", "add", "db1", url, "--password-file", password])
            #expect(refusal.errors.contains("a recovered copy of this cluster has claimed it"), "\(refusal.errors)")
            try await site.commit(7...7, at: "db2")
        }

        @Test("a node from before a rollback stores none of the rolled-back rows, which the primary still has in its binlog")
        func rolledBack() async throws {
            let site = try await Site.forFailover()
            let (db1, db2) = (site["db1"], site["db2"])
            let replica = try await MySQLServer.start("replica")
            try await site.commit(1...1, at: "db1")
            try await site.stopBackupNode()
            site.link(to: "db1").cut(from: site.cluster.nodes)
            async let unconfirmed = try? db1.query("INSERT INTO safe.t VALUES (2, 0)", as: "app")
            try await db1.waitForWaitingCommit()
            await db1.kill()
            #expect(await unconfirmed == nil)
            try await site.commit(3...3, at: "db2")
            try await db1.start()
            #expect(try await db1.ids() == [1, 2])
            try await site.reconnect("db1")
            try await site.expectEqualServers()
            try await site.change(to: "db1")
            await site.cluster.kill(["n1", "n2"])
            await db2.kill()

            try await site.recoverBackupNode()
            try await site.followAdvice(to: "db1")
            try await site.commit(4...4, at: "db1")
            try await replica.replicate(fromPort: site.cluster["n3"].mysqlPort, as: site.account)
            try await replica.waitToApply(try await db1.executedGTIDSet())
            #expect(try await replica.ids() == [1, 3, 4])
            await replica.kill()
            try await db2.start()
            try await site.expectEqualServers()
            #expect(try await db1.ids() == [1, 3, 4])
        }

        @Test("a recovery takes over while FLUSH LOGS waits behind a blocked commit", arguments: ["db1", "db2"])
        func blockedRotation(primary: String) async throws {
            let site = try await Site.forFailover(layout: .loopback)
            let server = site[primary]
            try await site.stopBackupNode()
            try await site.change(to: primary)
            try await site.expectEqualServers()
            await site.cluster.kill(["n1", "n2"])
            async let commit: Void = site.commit(1...1, at: primary)
            try await server.waitForWaitingCommit()
            async let flush: Void = server.execute("FLUSH BINARY LOGS")
            try await eventually("the rotation to wait") {
                try await !server.query("SELECT 1 FROM information_schema.processlist WHERE info LIKE 'FLUSH%' AND time > 0").isEmpty
            }
            try await site.recoverBackupNode()
            _ = try await (commit, flush)
            try await site.commit(2...2, at: primary)
            try await site.expectEqualServers()
        }

        @Test("a recovery takes the commits that only the archive has, and those that only a replica has")
        func newestData() async throws {
            let site = try await Site.forFailover(count: 3, layout: .loopback)
            let place = try ArchivePlace()
            let objects = try #require(place.path)
            try await site.insist("archive", "set", place.url, "--interval", "1s", "--no-encryption")
            try await site.stopBackupNode()
            for name in ["db2", "db3"] { await site[name].kill() }
            try await site.commit(1...3, at: "db1")
            try await site.waitUntilArchived()
            await site.cluster.kill(["n1", "n2"])
            await site["db1"].kill()
            for name in ["db2", "db3"] { try await site[name].start() }
            try await site.recoverBackupNode()
            try await site.followAdvice(to: "db2")
            try await site.commit(4...4, at: "db2")
            #expect(try await site["db2"].ids() == Array(1...4))

            try await site.cluster.control("wait", "--gtid", try await site["db2"].executedGTIDSet(), "--for", "archive")
            site.cluster.pause("n3")
            try FileManager.default.copyItem(atPath: objects, toPath: site.folder.path("older"))
            site.cluster.resume("n3")
            try await site.commit(5...7, at: "db2")
            try await site["db3"].waitToApply(try await site["db2"].executedGTIDSet())
            await site.cluster.kill(["n3"])
            await site["db2"].kill()
            try FileManager.default.removeItem(atPath: objects)
            try FileManager.default.moveItem(atPath: site.folder.path("older"), toPath: objects)
            try site.cluster.wipe("n3")
            try await site.recoverBackupNode(with: ["--from-archive", place.url, "--name", "n3"])
            try await site.followAdvice(to: "db3")
            try await site.commit(8...8, at: "db3")
            #expect(try await site["db3"].ids() == Array(1...8))
        }

        @Test("commits that only the old cluster had are listed, stop their readers, and are rolled back only with consent")
        func abandoned() async throws {
            let site = try await Site.forFailover(layout: .loopback)
            let reader = try await MySQLServer.start("reader")
            let (db1, db2, node) = (site["db1"], site["db2"], site.cluster["n3"])
            try await site.commit(1...1, at: "db1")
            try await site.settle()
            let fork = (gtids: try await db1.executedGTIDSet(), place: try await db1.binlogEnd())
            try await site.stopBackupNode()
            await db2.kill()
            try await site.commit(2...3, at: "db1")
            let later = (gtids: try await db1.executedGTIDSet(), place: try await db1.binlogEnd())
            let abandoned = try await db1.value("SELECT GTID_SUBTRACT('\(later.gtids)', '\(fork.gtids)')")
            await site.cluster.kill(["n1", "n2"])
            await db1.kill()
            try await db2.start()
            try await site.recoverBackupNode()
            // This replica has the old cluster's GTIDs, and connects before the cluster knows whether it will get them.
            try await reader.execute("SET GLOBAL gtid_purged = '\(later.gtids)'")
            try await reader.replicate(fromPort: node.mysqlPort, as: site.account, retries: 3)
            try await node.waitToReport("the replica") { !$0.replicas.isEmpty }
            try await site.followAdvice(to: "db2")
            try await site.commit(4...4, at: "db2")
            let problems = try await site.waitFor("the replica to stop", reader.replicationProblems) { !$0.isEmpty }
            #expect("\(problems)".contains("1236") && "\(problems)".contains(abandoned), "\(problems)")
            #expect(try await reader.executedGTIDSet() == later.gtids)
            await reader.kill()

            func expectReaders() async throws {
                let foreign = "aaaaaaaa-aaaa-aaaa-aaaa-aaaaaaaaaaaa:1-9"
                for served in [
                    await site.read(after: fork.gtids), await site.read(after: "\(fork.gtids),\(foreign)"),
                    await site.read(from: fork.place),
                ] {
                    #expect(served.contains("@1=4") && !served.contains("@1=1") && !served.contains("ERROR"), "\(served)")
                }
                #expect(await site.read(from: fork.place).contains(/Rotate to \w+_g[0-9a-f]{12}\./))
                let refused = await site.read(after: later.gtids)
                #expect(refused.contains(abandoned) && refused.contains("recovery") && !refused.contains("@1=4"), "\(refused)")
                let beyond = await site.read(from: later.place)
                #expect(beyond.contains("ERROR") && !beyond.contains("@1=4"), "\(beyond)")
                #expect(await !site.read(after: try await db2.executedGTIDSet()).contains("ERROR"))
            }
            try await expectReaders()

            try await db1.start()
            for name in ["n1", "n2"] { try site.cluster[name].launch() }
            for name in ["n1", "n2"] { try await site.cluster[name].waitForAlert("cluster_replaced") }
            await site.cluster.kill(["n1", "n2"])
            try await site.waitFor("db1 to be held", site.report) { $0["db1"]?.standing == "held" }
            #expect(try await node.waitForAlert("transactions_abandoned").message.contains(abandoned))
            try await site.waitFor("a copy of the abandoned commits") {
                try FileManager.default.subpathsOfDirectory(atPath: node.dataDirectory).filter { $0.contains("/surplus.") }
            } until: {
                !$0.isEmpty
            }
            #expect(try await db1.ids() == [1, 2, 3])
            #expect(try await db1.value("SELECT @@super_read_only") == "1")

            try await site.insist("servers", "rejoin", "db1", "--yes")
            try await site.expectEqualServers()
            #expect(try await db1.ids() == [1, 4])
            // The log now has the abandoned GTIDs, as empty transactions.
            try await expectReaders()
        }

        @Test("a copy disturbs nothing while the cluster lives, and needs an operator even after its hosts are silent")
        func besideLivingCluster() async throws {
            let site = try await Site.forFailover(layout: .loopback)
            let (db1, node) = (site["db1"], site.cluster["n3"])
            func dumps() async throws -> [[String]] {
                try await db1.query("SELECT id FROM information_schema.processlist WHERE command LIKE 'Binlog Dump%'")
            }
            // The names of the files are then Kingbus's own, which the old cluster could use again.
            for name in ["db2", "db1"] { try await site.change(to: name) }
            try await site.settleServers()
            try await site.stopBackupNode()
            try await site.commit(1...2, at: "db1")
            // The transfer's second dump (see ACKWaker) can outlast these commits.
            let dump = try await site.waitFor("only the leader's dump", { try await dumps() }) { $0.count == 1 }
            try await site.recoverBackupNode()
            try await node.waitToReport("the living leader") { $0.alerts.contains { $0.message.contains("reads the binlog of db1") } }
            // Neither a script that was written for an ordinary failover, nor its request, is a consent.
            let script = try await Command.run(
                try Repository.program("kingbus-ctl"), ["failover", "--force", "--to", "db1", "--admin", node.adminURL])
            #expect(script.errors.contains("--yes") && script.errors.contains("it stops the cluster"), "\(script.errors)")
            await #expect(throws: (any Error).self) { try await node.change("POST", "/v1/failover", #"{"force":true,"to":"db1"}"#) }
            try await site.commit(3...3, at: "db1")
            let later = try await dumps()
            #expect(later == dump, "\(site.cluster["n1"].errors)")
            #expect(try await db1.value("SELECT LENGTH(@@init_replica)") == "0")

            // The server keeps the dump of a stopped process, as it does if the host has lost power.
            for name in ["n1", "n2"] { site.cluster.pause(name) }
            try await node.waitToReport("that it has seen the old cluster") { $0.alerts.contains { $0.message.contains(": earlier, ") } }
            #expect(try await db1.value("SELECT LENGTH(@@init_replica)") == "0")
            try await Command.succeed(
                try Repository.program("kingbus-ctl"), ["failover", "--force", "--to", "db1", "--yes", "--admin", node.adminURL])
            try await db1.waitForSavedGenerationMark()
            try await site.commit(4...4, at: "db1")
            for name in ["n1", "n2"] { site.cluster.resume(name) }
            for name in ["n1", "n2"] { try await site.cluster[name].waitForAlert("cluster_replaced") }
            await site.cluster.kill(["n1", "n2"])
            try await site.commit(5...5, at: "db1")
            try await site.expectEqualServers()
            #expect(try await site["db2"].ids() == Array(1...5))
            let files = try await MySQLServer.files(ofNode: node, as: site.account)
            #expect(files.contains(/_kb_g[0-9a-f]{12}\./), "\(files)")
        }
    }
}

extension NodeProcess {
    @discardableResult
    fileprivate func waitForAlert(_ code: String) async throws -> NodeReport.Alert {
        let report = try await waitToReport(code) { $0.alerts.contains { $0.code == code } }
        return try #require(report.alerts.first { $0.code == code })
    }
}

extension MySQLServer {
    fileprivate func ids() async throws -> [Int] { try await query("SELECT id FROM safe.t ORDER BY id").compactMap { Int($0[0]) } }

    fileprivate func waitForSavedGenerationMark() async throws {
        try await eventually("\(name) to have saved the mark of a generation") {
            try await value(
                "SELECT COUNT(*) FROM performance_schema.persisted_variables "
                    + "WHERE VARIABLE_NAME = 'init_replica' AND VARIABLE_VALUE LIKE '%kingbus_generation%'") == "1"
        }
    }

    /// What SHOW BINARY LOGS prints at a node.
    fileprivate static func files(ofNode node: NodeProcess, as account: Account) async throws -> String {
        let login = ["--host=127.0.0.1", "--port=\(node.mysqlPort)", "--user=\(account.name)", "--get-server-public-key"]
        return try await Command.succeed(
            try await RealServers.program("mysql"), login + ["--execute=SHOW BINARY LOGS"], environment: ["MYSQL_PWD": account.password]
        ).text
    }
}
