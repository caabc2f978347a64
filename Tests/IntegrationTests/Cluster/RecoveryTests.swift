import Foundation
import Synchronization
import TestSupport
import Testing

extension IntegrationTests {
    /// A majority of the nodes is lost for good, or all of them.
    @Suite("Recovery", .serialized) struct Recovery {
        /// Inserts rows at a primary until it is stopped. Some transactions are too large for one entry of the log.
        private final class Traffic: Sendable {
            private static let bigInterval = 10
            private let statements = Mutex(0)
            private let isOver = Mutex(false)

            func run(on primary: MySQLServer) async throws {
                while !isOver.withLock({ $0 }), !Task.isCancelled {
                    let number = statements.withLock { count in
                        count += 1
                        return count
                    }
                    let bytes = number.isMultiple(of: Self.bigInterval) ? 3_000_000 : 3000
                    try await primary.execute("INSERT INTO shop.t (note) VALUES (REPEAT('n', \(bytes))), ('\(number)')")
                }
            }

            /// Waits until it has run more statements.
            func wait(forMore count: Int) async throws {
                let end = statements.withLock { $0 } + count
                try await eventually("\(count) more statements") { statements.withLock { $0 } >= end }
            }

            func stop() { isOver.withLock { $0 = true } }
        }

        private struct Servers {
            var primary: MySQLServer
            var replica: MySQLServer
            var cluster: NodeCluster

            /// Waits until the replica has everything, and compares it with the primary.
            func expectEveryRow() async throws {
                let executed = try await primary.executedGTIDSet()
                do { try await replica.waitToApply(executed) } catch { throw CommandFailed(description: "\(error)\n\(cluster.logs)") }
                #expect(try await replica.executedGTIDSet() == executed)
                #expect(try await replica.tableChecksums("shop") == primary.tableChecksums("shop"))
                #expect(try await replica.replicationProblems() == [])
            }
        }

        private func start() async throws -> Servers {
            async let replica = MySQLServer.start("replica", options: TrafficServers.quickOptions)
            let primary = try await MySQLServer.start("primary", options: TrafficServers.quickOptions)
            try await primary.create()
            try await primary.execute("CREATE DATABASE shop; CREATE TABLE shop.t (id INT PRIMARY KEY AUTO_INCREMENT, note LONGTEXT)")
            let cluster = try await NodeCluster.start(upstreamPort: primary.port, flags: ["--segment-size", "1MiB"])
            return Servers(primary: primary, replica: try await replica, cluster: cluster)
        }

        @discardableResult
        private func control(_ arguments: String...) async throws -> String {
            try await Command.succeed(try Repository.program("kingbus-ctl"), arguments).text
        }

        @Test("the last of three nodes continues with its log, takes in new ones, and lets no former member in")
        func lostMajority() async throws {
            let servers = try await start()
            let (primary, replica, cluster) = (servers.primary, servers.replica, servers.cluster)
            try await replica.replicate(fromAnyOf: cluster.nodes)
            let traffic = Traffic()
            async let writing: Void = traffic.run(on: primary)
            try await traffic.wait(forMore: 25)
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
            try await traffic.wait(forMore: 5)

            // The new nodes have the names of the lost ones.
            let added = try lost.map { other in
                try NodeProcess(
                    other.name, upstreamPort: nil, as: MySQLServer.Account(),
                    flags: ["--join", node.adminURL, "--secret-file", cluster.secretFile])
            }
            for other in added { try await other.start() }
            try await node.waitToReport("three voters") { $0.members.map(\.role).sorted() == ["follower", "follower", "leader"] }
            traffic.stop()
            try await writing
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
            for (database, input) in [("in_directory", node.dataDirectory), ("in_backup", folder.file("copy"))] {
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
            let traffic = Traffic()
            async let writing: Void = traffic.run(on: primary)
            let folder = try TemporaryFolder("backup")
            let leader = try await cluster.waitForLeader()
            for _ in 1...2 {
                try await traffic.wait(forMore: 15)
                try await control("backup", leader.dataDirectory, folder.file("copy"))
            }
            let shown = try await control("recover", "--force-new-cluster", folder.file("copy"), "--dry-run")
            #expect(shown.contains("something answers at the addresses of n1, n2, n3"), "\(shown)")
            await cluster.kill(NodeCluster.names)

            let restored = try NodeProcess(
                leader.name, upstreamPort: nil, as: MySQLServer.Account(), flags: ["--secret-file", cluster.secretFile],
                environment: ["KINGBUS_FORCE_NEW_CLUSTER": "true"])
            try FileManager.default.moveItem(atPath: folder.file("copy"), toPath: restored.dataDirectory)
            try await restored.start()
            try await servers.replica.replicate(fromPort: restored.mysqlPort)
            traffic.stop()
            try await writing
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
