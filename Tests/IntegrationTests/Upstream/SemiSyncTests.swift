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

        private static let primaryOptions = ["--plugin-load-add=semisync_source.so", "--sync-binlog=1"]

        private static func start() async throws -> Site {
            let site = try await Site([("primary", primaryOptions), ("replica", MySQLServer.quickOptions + ["--super-read-only=ON"])])
                .start(after: "CREATE DATABASE safe; CREATE TABLE safe.t (id INT PRIMARY KEY); \(enabling)")
            try await site["replica"].replicate(fromAnyOf: site.cluster.nodes)
            try await site.cluster.waitForLeader().waitToReport("the promise") { $0.upstream.semiSync && $0.alerts.isEmpty }
            try await waitForStandbys(site.primary)
            return site
        }

        /// Clients that insert their numbers. A statement may fail, but must not wait forever.
        ///
        /// - Parameter changesAccounts: whether they first change an account. While such a change waits for its ACK, the primary lets nobody in.
        private static func clients(_ count: Int, changesAccounts: Bool = false) -> [Writer] {
            let writer = Writer(
                target: .server("primary"), expects: { !($0 is TimedOut) },
                transaction: { number in
                    let name = "'u\(number)'@'%'"
                    let changes = changesAccounts ? "CREATE USER \(name); GRANT SELECT ON safe.* TO \(name); DROP USER \(name); " : ""
                    return changes + "INSERT INTO safe.t VALUES (\(number))"
                })
            return Array(repeating: writer, count: count)
        }

        /// Kills processes, and waits until each statement that was sent before has an answer or has failed.
        ///
        /// - Returns: the time from the signal to the end of the processes. A commit that was sent before its end may have been acknowledged by them.
        private func kill(under clients: WritingClients, _ kill: () async -> Void) async throws -> Range<ContinuousClock.Instant> {
            let began = ContinuousClock.now
            await kill()
            let ended = ContinuousClock.now
            try await eventually("an answer to each client that waited") { clients.waiting(at: "primary").allSatisfy { $0 >= ended } }
            return began..<ended
        }

        /// Waits until the primary has four connections: the dump, and one connection of each node that is ready for another dump.
        private static func waitForStandbys(_ primary: MySQLServer) async throws {
            let user = MySQLServer.Account().name
            try await eventually("a standby of each node") {
                try await primary.value("SELECT COUNT(*) FROM information_schema.processlist WHERE user = '\(user)'") == "4"
            }
        }

        /// Waits until every commit that was reported to a client is on the replica.
        private func expectAll(_ clients: WritingClients, on replica: MySQLServer) async throws {
            var missing = Set(clients.reported.keys)
            try? await eventually("the reported commits on the replica") {
                missing = try await clients.missing(at: replica)
                return missing.isEmpty
            }
            try #require(
                missing.isEmpty, "\(missing.count) of \(clients.reported.count) reported commits are lost: \(missing.sorted().prefix(20))")
        }

        private func printWaits(_ waits: [Duration], _ killed: String, _ clients: WritingClients) {
            let sorted = waits.sorted().map(\.milliseconds)
            print(
                "semi-sync: \(killed) killed \(waits.count) times, \(clients.reported.count) commits reported; from the kill to the next one"
                    + " \(sorted[sorted.count / 2]) ms (median), \(sorted[sorted.count - 1]) ms (worst)")
        }

        @Test("no reported commit is lost, and no client waits forever, when leaders die, accounts are changed and no connection is left")
        func leadersDie() async throws {
            let site = try await Self.start()
            let (primary, cluster, replica) = (site.primary, site.cluster, site["replica"])
            try await primary.execute("SET GLOBAL max_connections = \(Self.maxConnections)")
            let clients = WritingClients(of: site, Self.clients(Self.writers) + Self.clients(1, changesAccounts: true))
            var waits: [Duration] = []
            try await clients.write {
                for round in 0..<Self.leaderKills {
                    do {
                        let refusals = clients.refusals
                        try await clients.waitForCommits(Self.commits)
                        let crowd = Self.clients(round % Self.roundsPerCrowd == 1 ? Self.maxConnections + 10 : 0)
                        let killed = try await clients.write(with: crowd) {
                            try await eventually("the primary to have no connection left") { crowd.isEmpty || clients.refusals > refusals }
                            let leader = try await cluster.waitForLeader()
                            let time = try await kill(under: clients) { await leader.kill() }
                            waits.append(try await clients.firstCommit(after: time.upperBound).reported - time.lowerBound)
                            return leader
                        }
                        try await killed.start()
                        try await Self.waitForStandbys(primary)
                    } catch {
                        throw CommandFailed(description: "round \(round): \(error)\n\(cluster.logs)")
                    }
                }
            }
            try await replica.waitToApply(try await primary.executedGTIDSet())
            try await expectAll(clients, on: replica)
            #expect(try await primary.query("SHOW GLOBAL STATUS LIKE 'Rpl_semi_sync_source_no_tx'").first?.last == "0")
            #expect(try await cluster.control("verify").contains("n1, n2, n3 agree up to entry"))
            printWaits(waits, "leaders", clients)
        }

        @Test("what the primary has reported before it dies together with a node is in the log and on the replica")
        func primaryDies() async throws {
            let site = try await Self.start()
            let (primary, cluster, replica) = (site.primary, site.cluster, site["replica"])
            let clients = WritingClients(of: site, Self.clients(Self.writers))
            var waits: [Duration] = []
            try await clients.write {
                for round in 0..<Self.primaryKills {
                    do {
                        try await clients.waitForCommits(Self.commits)
                        let leader = try await cluster.waitForLeader()
                        let node = round.isMultiple(of: 2) ? leader : cluster.others(than: leader.name)[0]
                        let time = try await kill(under: clients) {
                            async let primaryIsGone: Void = primary.kill()
                            await node.kill()
                            await primaryIsGone
                        }
                        // The other nodes elect a leader without the log of the killed one. Then that one cannot help any more.
                        try await cluster.waitForLeader(otherThan: node.name)
                        async let restart: Void = node.start()
                        try await expectAll(clients, on: replica)
                        try await primary.start()
                        try await restart
                        waits.append(try await clients.firstCommit(after: time.upperBound).reported - time.lowerBound)
                    } catch {
                        throw CommandFailed(description: "round \(round): \(error)\n\(cluster.logs)")
                    }
                }
            }
            try await expectAll(clients, on: replica)
            #expect(try await cluster.control("verify").contains("n1, n2, n3 agree up to entry"))
            printWaits(waits, "the primary and a node", clients)
        }

        @Test(
            "a leader that alone loses its way to the primary transfers leadership to a node that can pull, and commits go on",
            .needsNamespaces)
        func leaderIsCutOff() async throws {
            let site = try await Site.onMachines(options: Self.primaryOptions, preparation: Self.enabling)
            try await Self.waitForStandbys(site.primary)
            let leader = try await site.leaderIndex()
            try await site.network.apply([.primaryRefuses], to: leader)
            do { try await site.primary.execute("INSERT INTO network.numbered (filler) VALUES ('x')") } catch {
                throw CommandFailed(description: "no other node has acknowledged the commit: \(error)\n\(site.cluster.logs)")
            }
            #expect(try await site.leaderIndex() != leader)
            #expect(site.cluster.nodes[leader].errors.contains("transferring leadership to a node that can read from the primary"))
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
            #expect(node.errors.ranges(of: "a replica's binlog dump begins").count == 1)
        }
    }
}
