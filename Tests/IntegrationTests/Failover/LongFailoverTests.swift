import Foundation
import Glibc
import TestSupport
import Testing

extension IntegrationTests {
    /// What can go wrong with the primary or with a change to another one.
    @Suite("Long failover", .serialized) struct LongFailover {
        @Test("a primary that restarts and is not replaced accepts writes again")
        func restarts() async throws {
            let servers = try await Site.forFailover()
            let clients = servers.failoverClients()
            try await servers.cluster.control("failover", "auto", "off")
            try await clients.write {
                try await clients.nextCommit(after: .now)
                // The manual recommends this setting for servers that are not registered, so a server may still have it.
                try await servers["db1"].execute("SET PERSIST rpl_semi_sync_source_enabled = ON")
                await servers["db1"].kill()
                try await servers["db1"].start()
                try await clients.nextCommit(after: .now)
            }
            #expect(try await servers.currentPrimary() == "db1")
            try await servers.expectAll(clients)
        }

        // MARK: - The nodes

        @Test("without a majority of the nodes the primary is not replaced, and as soon as there is one again it is")
        func noMajority() async throws {
            let servers = try await Site.forFailover()
            let clients = servers.failoverClients()
            let cluster = servers.cluster
            try await clients.write {
                try await clients.nextCommit(after: .now)
                let last = try await cluster.waitForLeader()
                await cluster.kill(cluster.others(than: last.name).map(\.name))
                await servers["db1"].kill()
                try await last.waitToReport("that there is no leader") { $0.leader == nil }
                #expect(try await last.refusal("POST", "/v1/failover").code == "no_leader")
                #expect(try await servers.currentPrimary() == "db1")
                let begin = ContinuousClock.now
                try await servers.restartNodes()
                try await clients.nextCommit(after: begin, notAt: "db1")
                try await servers["db1"].start()
                try await servers.settleServers()
            }
            try await servers.expectAll(clients)
        }

        @Test("account changes and a leader's death do not make a sound primary look dead")
        func accountChanges() async throws {
            let servers = try await Site.forFailover(options: ["--performance-schema=ON"])
            let dumpers = "SELECT COUNT(*) FROM performance_schema.user_variables_by_thread WHERE variable_name = 'replica_uuid'"
            let clients = servers.failoverClients()
            let epoch = try await servers.report().primary.epoch
            try await clients.write {
                for number in 0..<(isLongRun ? 10 : 2) {
                    try await clients.nextCommit(after: .now)
                    // Nobody can log in while the change waits, and a node that has just started has not logged in yet.
                    try await eventually("the dump and a standby of each node") { try await servers["db1"].value(dumpers) == "4" }
                    let leader = try await servers.cluster.waitForLeader()
                    leader.signal(SIGSTOP)
                    async let change: Void = servers["db1"].execute("CREATE USER u\(number); GRANT SELECT ON safe.* TO u\(number)")
                    await leader.kill()
                    do { try await change } catch { throw CommandFailed(description: "round \(number): \(error)\n\(servers.cluster.logs)") }
                    try await leader.start()
                }
            }
            #expect(try await servers.report().primary.epoch == epoch)
            try await servers.expectAll(clients)
        }

        /// Statements that wait for their ACK, and block all other clients until they get it.
        enum Obstacle: String, CaseIterable {
            case accounts = "CREATE USER u; GRANT SELECT ON safe.* TO u"
            case locks = "LOCK TABLES safe.t WRITE; INSERT INTO safe.t VALUES (-1, 0)"
            case connections = "INSERT INTO safe.t VALUES (-$, 0)"
        }

        @Test(
            "another server takes over if the primary and the leader die while nobody can work at the primary", arguments: Obstacle.allCases
        )
        func blockedPrimary(by obstacle: Obstacle) async throws {
            let connections = 40
            let servers = try await Site.forFailover(options: ["--max-connections=\(connections)"])
            let clients = servers.failoverClients()
            let primary = servers["db1"]
            try await clients.write {
                try await clients.nextCommit(after: .now)
                servers.link(to: "db1").cut()
                let crowd = Task {
                    await withTaskGroup(of: Void.self) { group in
                        for number in 1...(obstacle == .connections ? connections : 1) {
                            let statements = obstacle.rawValue.replacing("$", with: "\(number)")
                            group.addTask { _ = try? await primary.execute(statements) }
                        }
                    }
                }
                try await eventually("the primary to let nobody work") {
                    (try? await primary.query("SELECT COUNT(*) FROM safe.t", as: "app", within: .milliseconds(500))) == nil
                }
                let begin = ContinuousClock.now
                async let leader = servers.cluster.killLeader()
                await primary.kill()
                _ = try await leader
                await crowd.value
                print("\(obstacle): the next commit after \(try await clients.nextCommit(after: begin, notAt: "db1"))")
                servers.link(to: "db1").repair()
                try await servers.restartNodes()
                // The cluster cannot undo CREATE USER on a server that has started with the new account. So this removes it before the start.
                try await servers.cluster.control("servers", "trim", primary.folder.path("data"))
                try await primary.start()
                try await servers.settleServers()
            }
            try await servers.expectAll(clients)
            #expect(try await primary.query("SELECT id FROM safe.t WHERE id < 0").isEmpty)
            #expect(try await primary.query("SELECT user FROM mysql.user WHERE user = 'u'").isEmpty)
        }

        // MARK: - The next primary

        @Test("a server with an error, or with a transaction of its own, does not become the primary, and one that is far behind does")
        func candidates() async throws {
            let servers = try await Site.forFailover(count: 4)
            let primary = servers["db1"]
            // The primary inserts the same row later, which is an error on this replica.
            try await servers["db2"].execute("SET GLOBAL super_read_only = OFF; SET sql_log_bin = 0; INSERT INTO safe.t VALUES (-1, 0)")
            try await servers["db3"].execute("SET GLOBAL super_read_only = OFF; INSERT INTO safe.t VALUES (-2, 0)")
            try await servers["db4"].execute("STOP REPLICA SQL_THREAD")
            try await primary.execute("INSERT INTO safe.t VALUES (-1, 0)")
            let (writers, transactions) = (20, isLongRun ? 5000 : 150)
            try await withThrowingTaskGroup(of: Void.self) { group in
                for writer in 0..<writers {
                    group.addTask {
                        let rows = writer * transactions..<(writer + 1) * transactions
                        try await primary.execute(rows.map { "INSERT INTO safe.t VALUES (\($0), 0);" }.joined(), within: .seconds(600))
                    }
                }
                try await group.waitForAll()
            }
            let begin = ContinuousClock.now
            await primary.kill()
            try await servers["db4"].execute("START REPLICA SQL_THREAD")
            #expect(try await servers.waitForPrimary(otherThan: "db1", within: .seconds(600)) == "db4")
            print("\(writers * transactions) transactions behind: the primary after \(begin.duration(to: .now))")
            #expect(try await servers["db4"].value("SELECT COUNT(*) FROM safe.t") == "\(writers * transactions + 1)")
            // The former primary has these transactions, too, so it can replicate again.
            try await primary.start()
            try await eventually("db1 to replicate") { try await servers.report()["db1"]?.standing == "member" }
            try await primary.waitToApply(try await servers["db4"].executedGTIDSet())
            #expect(try await primary.tableChecksums("safe") == servers["db4"].tableChecksums("safe"))
        }

        @Test("a change on request is given up while a long statement runs, clients go on at the same primary, and later it succeeds")
        func longStatement() async throws {
            let servers = try await Site.forFailover()
            let clients = servers.failoverClients()
            try await servers["db1"].execute("INSERT INTO safe.t VALUES (-1, 0)")
            try await clients.write {
                async let update: Void = servers["db1"].execute("UPDATE safe.t SET n = SLEEP(15) WHERE id = -1")
                try await eventually("the long statement to run") {
                    try await servers["db1"].value("SELECT COUNT(*) FROM information_schema.processlist WHERE info LIKE 'UPDATE%'") == "1"
                }
                let begin = ContinuousClock.now
                let refused = await #expect(throws: CommandFailed.self) { try await servers.cluster.control("failover", "--to", "db2") }
                #expect(refused?.description.contains("db1 is still the primary: the switchover was aborted") == true)
                #expect(try await servers.currentPrimary() == "db1")
                print("given up: the next commit after \(try await clients.nextCommit(after: begin, notAt: "db2"))")
                try await clients.nextCommit(after: .now, notAt: "db2")
                try await update
                try await servers.change(to: "db2")
                try await clients.nextCommit(after: .now, notAt: "db1")
            }
            try await servers.expectAll(clients)
        }

        // MARK: - The promise

        @Test("settings and replicas that break the promise to clients are restored or reported")
        func brokenPromise() async throws {
            let servers = try await Site.forFailover()
            let primary = servers["db1"]
            let leader = try await servers.cluster.waitForLeader()
            // MySQL changes this value to 0, and then no commit waits for its ACK.
            try await primary.execute("SET GLOBAL rpl_semi_sync_source_timeout = -1")
            try await eventually("the timeout to be restored") {
                try await primary.value("SELECT @@rpl_semi_sync_source_timeout") == "4294967295"
            }
            try await leader.waitToReport("no alert") { $0.alerts.isEmpty }

            let other = try await MySQLServer.start(
                "other", options: ["--plugin-load-add=semisync_replica.so", "--rpl-semi-sync-replica-enabled=ON"])
            try await other.replicate(fromPort: primary.port, as: Site.failoverAccount)
            let report = try await leader.waitToReport("the other replica") { $0.alerts.contains { $0.code == "primary_semi_sync" } }
            #expect(report.alerts.contains { $0.message.contains("another semi-sync replica is connected") })
        }
    }
}
