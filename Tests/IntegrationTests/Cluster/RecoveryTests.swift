import Foundation
import TestSupport
import Testing

extension IntegrationTests {
    /// A majority of the nodes is lost for good, or all of them.
    @Suite("Recovery", .serialized) struct Recovery {
        /// A client that inserts rows. Some transactions are too large for one entry of the log.
        private static let writer = Writer(
            target: .server("primary"),
            transaction: { "INSERT INTO shop.t (note) VALUES (REPEAT('n', \($0.isMultiple(of: 10) ? 3_000_000 : 3000))), ('\($0)')" })

        private func start() async throws -> Site {
            try await Site(["primary", "replica"].map { ($0, MySQLServer.quickOptions) }, flags: ["--segment-size", "1MiB"])
                .start(after: Site.shop)
        }

        @discardableResult
        private func control(_ arguments: String...) async throws -> String {
            try await Command.succeed(try Repository.program("kingbus-ctl"), arguments).text
        }

        @Test("the last of three nodes continues with its log, takes in new ones, and lets no former member in")
        func lostMajority() async throws {
            let servers = try await start()
            let (primary, replica, cluster) = (servers.primary, servers.replicas[0], servers.cluster)
            try await replica.replicate(fromAnyOf: cluster.nodes)
            let client = WritingClients(of: servers, [Self.writer])
            let (node, lost, added) = try await client.write {
                try await client.waitForCommits(25)
                let leader = try await cluster.waitForLeader()
                let node = try #require(cluster.others(than: leader.name).first)
                let lost = cluster.others(than: node.name)
                await cluster.kill(lost.map(\.name))
                try await node.waitToReport("that nobody leads") { $0.leader == nil }
                try await node.stop()

                let shown = try await control("recover", "--force-new-cluster", node.dataDirectory, "--dry-run")
                for other in lost { #expect(shown.contains("\(other.name) (127.0.0.1:\(other.peerPort))"), "\(shown)") }
                #expect(!shown.contains("Warning"))
                try await control("recover", "--force-new-cluster", node.dataDirectory, "--yes")
                // The command may be repeated: it finds that nothing is left to do.
                #expect(try await control("recover", "--force-new-cluster", node.dataDirectory, "--yes").contains("already"))
                try await node.start()
                try await client.waitForCommits(5)

                // The new nodes have the names of the lost ones.
                let added = try lost.map { other in
                    try NodeProcess(
                        other.name, upstreamPort: nil, as: MySQLServer.Account(),
                        flags: ["--join", node.adminURL, "--secret-file", cluster.secretFile])
                }
                for other in added { try await other.start() }
                try await node.waitToReport("three voters") { $0.members.map(\.role).sorted() == ["follower", "follower", "leader"] }
                return (node, lost, added)
            }
            try await servers.expectEveryRow()
            let admin = ([node] + added).map(\.adminURL).joined(separator: ",")
            #expect(try await control("verify", "--admin", admin).contains("agree up to entry"))

            // Together, the two lost nodes would be a majority of the old cluster, so they must not start again.
            for former in lost { try await expectRefusal(of: former, by: node) }
            try await primary.execute("INSERT INTO shop.t (note) VALUES ('after')")
            try await servers.expectEveryRow()
            try await node.waitToReport("that all members can be reached") { $0.members.allSatisfy(\.reachable) }
        }

        /// Starts a former member with its old data.
        private func expectRefusal(of former: NodeProcess, by node: NodeProcess) async throws {
            let (status, lines) = try await former.startInVain()
            #expect(status == .code(65))
            #expect(lines.last?.contains("\(node.name) has left the cluster of \(former.name)") == true, "\(lines)")
            #expect(lines.last?.contains("--join") == true, "\(lines)")
            await former.kill()
        }

        @Test("a transaction that a node has just reported is found in its directory, and in a backup")
        func justCommitted() async throws {
            let (primary, account) = (try await MySQLServer.start("db1"), MySQLServer.Account(name: "kingbus"))
            try await primary.create(account)
            let node = try await NodeProcess.start(upstreamPort: primary.port, as: account)
            let folder = try TemporaryFolder("backup")
            for (database, input) in [("in_directory", node.dataDirectory), ("in_backup", folder.path("copy"))] {
                try await primary.execute("CREATE DATABASE \(database)")
                try await node.waitToHold(try await primary.executedGTIDSet())
                if input != node.dataDirectory { try await control("backup", node.dataDirectory, input) }
                let shown = try await Command.succeed(try Repository.program("binlog-inspect"), [input])
                #expect(shown.text.contains("CREATE DATABASE \(database)") && shown.errors.isEmpty, "\(shown.errors)")
            }
        }

        @Test("a backup that was made during writes begins a new cluster, which has every row of the primary")
        func restoredBackup() async throws {
            let servers = try await start()
            let (primary, cluster) = (servers.primary, servers.cluster)
            let client = WritingClients(of: servers, [Self.writer])
            let folder = servers.folder
            let restored = try await client.write {
                let leader = try await cluster.waitForLeader()
                for _ in 1...2 {
                    try await client.waitForCommits(15)
                    try await control("backup", leader.dataDirectory, folder.path("copy"))
                }
                let shown = try await control("recover", "--force-new-cluster", folder.path("copy"), "--dry-run")
                #expect(shown.contains("something is listening at the addresses of n1, n2, n3"), "\(shown)")
                await cluster.kill(NodeCluster.names)

                let restored = try NodeProcess(
                    leader.name, upstreamPort: nil, as: MySQLServer.Account(), flags: ["--secret-file", cluster.secretFile],
                    environment: ["KINGBUS_FORCE_NEW_CLUSTER": "true"])
                try FileManager.default.moveItem(atPath: folder.path("copy"), toPath: restored.dataDirectory)
                try await restored.start()
                try await servers.replicas[0].replicate(fromPort: restored.mysqlPort)
                return restored
            }
            try await servers.expectEveryRow()

            // The option may stay in the configuration of a service, so the next start must ignore it.
            try await restored.stop()
            try await restored.start()
            #expect(restored.errorLines(with: "only member of a new cluster").count == 1)
            #expect(restored.errorLines(with: "--force-new-cluster is ignored").count == 1)
            try await primary.execute("INSERT INTO shop.t (note) VALUES ('after')")
            try await servers.expectEveryRow()
        }
    }
}

extension Site {
    /// Waits until the replica has everything, and compares it with the primary.
    fileprivate func expectEveryRow() async throws {
        try await settleReplicas()
        #expect(try await replicas[0].executedGTIDSet() == primary.executedGTIDSet())
        #expect(try await replicas[0].tableChecksums("shop") == primary.tableChecksums("shop"))
    }
}
