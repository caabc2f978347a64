import Foundation
import TestSupport
import Testing

extension IntegrationTests {
    /// A primary that reports a commit only after the cluster has stored it, and that waits for that as long as it takes.
    @Suite("Semi-sync", .serialized) struct SemiSync {
        private static let leaderKills = isLongRun ? 100 : 3
        private static let primaryKills = isLongRun ? 50 : 2
        private static let writers = 4
        /// The number of commits between two kills.
        private static let commits = 10
        /// One round in this many begins when the primary has no connection left. It takes a few seconds longer, until the nodes have theirs.
        private static let roundsPerCrowd = isLongRun ? 10 : 3
        private static let maxConnections = 30
        private static let enabling =
            "SET PERSIST rpl_semi_sync_source_timeout = 4294967295; SET PERSIST rpl_semi_sync_source_enabled = ON"

        private static func start() async throws -> (MySQLServer, NodeCluster, MySQLServer) {
            async let starting = MySQLServer.start("replica", options: TrafficServers.quickOptions + ["--super-read-only=ON"])
            let primary = try await MySQLServer.start("primary", options: ["--plugin-load-add=semisync_source.so", "--sync-binlog=1"])
            try await primary.create()
            try await primary.execute(
                """
                CREATE DATABASE safe; CREATE TABLE safe.t (id INT PRIMARY KEY);
                \(Self.enabling)
                """)
            let cluster = try await NodeCluster.start(upstreamPort: primary.port)
            let replica = try await starting
            try await replica.replicate(fromAnyOf: cluster.nodes)
            try await cluster.waitForLeader().waitToReport("the promise") { $0.upstream.semiSync && $0.alerts.isEmpty }
            try await waitForStandbys(primary)
            return (primary, cluster, replica)
        }

        /// Waits until the primary has four connections: the dump, and one connection of each node that is ready for another dump.
        private static func waitForStandbys(_ primary: MySQLServer) async throws {
            let user = MySQLServer.Account().name
            try await eventually("a standby of each node") {
                try await primary.value("SELECT COUNT(*) FROM information_schema.processlist WHERE user = '\(user)'") == "4"
            }
        }

        /// Waits until every commit that was reported to a client is on the replica.
        private func expectAll(_ clients: SemiSyncClients, on replica: MySQLServer) async throws {
            var missing = clients.reported
            try? await eventually("the reported commits on the replica") {
                missing = clients.reported.subtracting(try await replica.query("SELECT id FROM safe.t").compactMap { Int($0[0]) })
                return missing.isEmpty
            }
            try #require(
                missing.isEmpty, "\(missing.count) of \(clients.reported.count) reported commits are lost: \(missing.sorted().prefix(20))")
        }

        private func printWaits(_ waits: [Duration], _ killed: String, _ clients: SemiSyncClients) {
            let sorted = waits.sorted().map(\.milliseconds)
            print(
                "semi-sync: \(killed) killed \(waits.count) times, \(clients.reported.count) commits reported; from the kill to the next one"
                    + " \(sorted[sorted.count / 2]) ms (median), \(sorted[sorted.count - 1]) ms (worst)")
        }

        @Test("no reported commit is lost, and no client waits forever, when leaders die, accounts are changed and no connection is left")
        func leadersDie() async throws {
            let (primary, cluster, replica) = try await Self.start()
            try await primary.execute("SET GLOBAL max_connections = \(Self.maxConnections)")
            let clients = SemiSyncClients(of: primary)
            var waits: [Duration] = []
            try await withThrowingTaskGroup(of: Void.self) { group in
                for _ in 0..<Self.writers { group.addTask { await clients.send(SemiSyncClients.row) } }
                group.addTask { await clients.send(SemiSyncClients.account) }
                for round in 0..<Self.leaderKills {
                    do {
                        let (reported, refusals) = (clients.reported.count, clients.refusals)
                        try await eventually("commits") { clients.reported.count >= reported + Self.commits }
                        if round % Self.roundsPerCrowd == 1 {
                            clients.setCrowd(true)
                            for _ in 0..<Self.maxConnections + 10 {
                                group.addTask { await clients.send(isExtra: true, SemiSyncClients.row) }
                            }
                            try await eventually("the primary to have no connection left") { clients.refusals > refusals }
                        }
                        let leader = try await cluster.waitForLeader()
                        await clients.note { await leader.kill() }
                        try await eventually("the next commit, and an answer to each client that waited, after \(leader.name) was killed") {
                            clients.recovery != nil && clients.haveAnswers
                        }
                        clients.setCrowd(false)
                        waits.append(try #require(clients.recovery))
                        try await leader.start()
                        try await Self.waitForStandbys(primary)
                    } catch {
                        throw CommandFailed(description: "round \(round): \(error)\n\(cluster.logs)")
                    }
                }
                clients.stop()
                try await group.waitForAll()
            }
            try await replica.waitToApply(try await primary.executedGTIDSet())
            try await expectAll(clients, on: replica)
            #expect(try await primary.query("SHOW GLOBAL STATUS LIKE 'Rpl_semi_sync_source_no_tx'").first?.last == "0")
            #expect(try await cluster.control("verify").contains("n1, n2, n3 agree up to entry"))
            printWaits(waits, "leaders", clients)
        }

        @Test("what the primary has reported before it dies together with a node is in the log and on the replica")
        func primaryDies() async throws {
            let (primary, cluster, replica) = try await Self.start()
            let clients = SemiSyncClients(of: primary)
            var waits: [Duration] = []
            try await withThrowingTaskGroup(of: Void.self) { group in
                for _ in 0..<Self.writers { group.addTask { await clients.send(SemiSyncClients.row) } }
                for round in 0..<Self.primaryKills {
                    do {
                        let reported = clients.reported.count
                        try await eventually("commits") { clients.reported.count >= reported + Self.commits }
                        let leader = try await cluster.waitForLeader()
                        let node = round.isMultiple(of: 2) ? leader : cluster.others(than: leader.name)[0]
                        await clients.note {
                            async let primaryIsGone: Void = primary.kill()
                            await node.kill()
                            await primaryIsGone
                        }
                        try await eventually("the clients to lose the primary") { clients.haveAnswers }
                        // The other nodes elect a leader without the log of the killed one. Then that one cannot help any more.
                        try await cluster.waitForLeader(otherThan: node.name)
                        async let restart: Void = node.start()
                        try await expectAll(clients, on: replica)
                        try await primary.start()
                        try await restart
                        try await eventually("a commit after the primary and \(node.name) were killed") { clients.recovery != nil }
                        waits.append(try #require(clients.recovery))
                    } catch {
                        throw CommandFailed(description: "round \(round): \(error)\n\(cluster.logs)")
                    }
                }
                clients.stop()
                try await group.waitForAll()
            }
            try await expectAll(clients, on: replica)
            #expect(try await cluster.control("verify").contains("n1, n2, n3 agree up to entry"))
            printWaits(waits, "the primary and a node", clients)
        }

        @Test(
            "a leader that alone loses its way to the primary transfers leadership to a node that can pull, and commits go on",
            .enabled("needs root, network namespaces and iptables") { await NamespaceNetwork.isPermitted() })
        func leaderIsCutOff() async throws {
            let cluster = try await NamespaceCluster.start(
                options: ["--plugin-load-add=semisync_source.so", "--sync-binlog=1"], preparation: Self.enabling)
            try await Self.waitForStandbys(cluster.primary)
            let leader = try cluster.leader()
            try await cluster.network.apply([.primaryRefuses], to: leader)
            do { try await cluster.primary.execute("INSERT INTO network.numbered (filler) VALUES ('x')") } catch {
                throw CommandFailed(description: "no other node has acknowledged the commit: \(error)\n\(cluster.ends)")
            }
            #expect(try cluster.leader() != leader)
            #expect(cluster.nodes[leader].errors.contains("leadership is transferred to a node that can read from the primary"))
        }

        @Test("a replica of a node acknowledges what it has received", arguments: ["uncompressed", "zlib", "zstd"])
        func replicaAcknowledges(compression: String) async throws {
            async let starting = MySQLServer.start(
                "replica", options: ["--plugin-load-add=semisync_replica.so", "--rpl-semi-sync-replica-enabled=ON"])
            let primary = try await MySQLServer.start("primary")
            try await primary.create()
            let node = try await NodeProcess.start(upstreamPort: primary.port)
            let replica = try await starting
            try await replica.replicate(fromPort: node.mysqlPort, settings: ["SOURCE_COMPRESSION_ALGORITHMS = '\(compression)'"])
            for number in 1...3 {
                try await primary.execute("CREATE DATABASE d\(number)")
                let executed = try await primary.executedGTIDSet()
                try await Command.succeed(
                    try Repository.program("kingbus-ctl"), ["wait", "--admin", node.adminURL, "--gtid", executed, "--for", "replicas"])
            }
            try await replica.waitToApply(try await primary.executedGTIDSet())
            #expect(try await replica.query("SHOW GLOBAL STATUS LIKE 'Rpl_semi_sync_replica_status'").first?.last == "ON")
            // A replica that gets a packet with a wrong number connects again.
            #expect(node.errors.ranges(of: "a replica's dump begins").count == 1)
        }
    }
}
