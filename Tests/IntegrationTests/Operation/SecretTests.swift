import Foundation
import TestSupport
import Testing

extension IntegrationTests {
    /// The secret that encrypts the passwords in the log.
    @Suite("Secret", .serialized) struct Secret {
        private static func newSecret() -> String { (0..<64).map { _ in String(UInt8.random(in: 0..<16), radix: 16) }.joined() }

        /// The messages of the alerts about the secret file, as each node that runs sees them.
        private static func alerts(_ cluster: NodeCluster) async throws -> Set<String> {
            struct Status: Decodable {
                struct Alert: Decodable { var code: String, message: String }
                var alerts: [Alert]
            }
            var messages: Set<String> = []
            for node in cluster.running {
                let status = try JSONDecoder().decode(Status.self, from: try await node.get("/v1/status").body)
                messages.formUnion(status.alerts.filter { $0.code.hasPrefix("secret_") }.map(\.message))
            }
            return messages
        }

        /// Waits until every node has read its files again.
        private static func reload(_ nodes: [NodeProcess]) async throws {
            for node in nodes {
                let count = node.errorLines(with: "were reloaded").count
                node.signal(SIGHUP)
                try await eventually("\(node.name) to read its files") { node.errorLines(with: "were reloaded").count > count }
            }
        }

        @Test("the secret is changed while rows are written, and no connection ends; if it is lost, passwords are set again")
        func change() async throws {
            async let starting = MySQLServer.start("primary", options: MySQLServer.quickOptions)
            let replica = try await MySQLServer.start("replica", options: MySQLServer.quickOptions)
            let primary = try await starting
            try await primary.create()
            try await primary.execute("CREATE DATABASE shop; CREATE TABLE shop.t (id INT PRIMARY KEY AUTO_INCREMENT)")
            // The last node reads the secret file through a link, so that it can get a change later than the others.
            let folder = try TemporaryFolder("secret")
            let link = folder.path("link")
            func point(to path: String) throws {
                try FileManager.default.createSymbolicLink(atPath: link + ".new", withDestinationPath: path)
                try #require(rename(link + ".new", link) == 0)
            }
            let cluster = try NodeCluster(upstreamPort: primary.port, ownFlags: { $0 == "n3" ? ["--secret-file", link] : [] })
            try FileManager.default.copyItem(atPath: cluster.secretFile, toPath: folder.path("copy"))
            try point(to: folder.path("copy"))
            try await cluster.startAll()
            try await replica.replicate(fromPort: cluster.nodes[0].mysqlPort)
            try await replica.waitToApply(try await primary.executedGTIDSet())
            let writer = Task { while !Task.isCancelled { try await primary.execute("INSERT INTO shop.t VALUES ()") } }
            defer { writer.cancel() }
            func dumps() async throws -> [[String]] {
                try await primary.query("SELECT id FROM information_schema.processlist WHERE command LIKE 'Binlog Dump%' ORDER BY id")
            }
            let pulls = try await dumps()
            #expect(pulls.count == 1)
            let term = try await cluster.nodes[0].report().term

            // The nodes read the new secret one after the other. They encrypt the passwords again only when the last one has the secret.
            let (old, new) = (try String(contentsOfFile: cluster.secretFile, encoding: .utf8), Self.newSecret())
            func write(_ secrets: String) throws { try secrets.write(toFile: cluster.secretFile, atomically: false, encoding: .utf8) }
            try write("\(new)\r\n\n\(old)")
            try await Self.reload(Array(cluster.nodes.dropLast()))
            try await eventually("the last node to be named") {
                try await Self.alerts(cluster).contains { $0.hasSuffix(": n3 has a different first line") }
            }
            // It needs no signal.
            try point(to: cluster.secretFile)
            try await eventually("the passwords to be encrypted again") { try await Self.alerts(cluster).isEmpty }
            try write(new)
            try await Self.reload(cluster.nodes)
            #expect(cluster.nodes.allSatisfy { $0.errorLines(with: "still need a secret").isEmpty })
            // On a busy machine another node may have become the leader, which has its own connection.
            if try await cluster.nodes[0].report().term == term { #expect(try await dumps() == pulls) }
            #expect(cluster.nodes.allSatisfy { $0.errorLines(with: "a replica's binlog dump ended").isEmpty })

            // A node that starts with the new secret alone can do everything, also lead.
            let former = try await cluster.waitForLeader()
            try await former.stop()
            try await former.start()
            try await cluster.waitForLeader()
            #expect(try await Self.alerts(cluster).isEmpty)

            // All nodes have lost the file. Each start names it, until there is a new one.
            for node in cluster.nodes { try await node.stop() }
            try FileManager.default.removeItem(atPath: cluster.secretFile)
            let status = try await cluster.nodes[0].launch().exit(within: .seconds(60))
            #expect(status == .code(1))
            #expect(cluster.nodes[0].errors.contains("the secret file \(cluster.secretFile) is missing"))
            try write(Self.newSecret())
            try FileManager.default.setAttributes([.posixPermissions: 0o600], ofItemAtPath: cluster.secretFile)
            for node in cluster.nodes { try node.launch() }
            try await eventually("the lost passwords to be named") {
                try await Self.alerts(cluster).contains { $0.hasSuffix(": upstream, user repl") }
            }
            let account = MySQLServer.Account()
            let file = try folder.write(account.password, to: "password")
            // A new leader needs a moment until it can store passwords.
            let upstream = "mysql://\(account.name)@127.0.0.1:\(primary.port)"
            try await cluster.insist(["upstream", "set", upstream, "--password-file", file, "--yes"], after: ["secret"])
            try await cluster.insist(["users", "passwd", account.name, "--password-file", file])
            try await cluster.waitUntilAllAreReady()
            try await eventually("the alerts to end") { try await Self.alerts(cluster).isEmpty }

            writer.cancel()
            try await writer.value
            try await replica.waitToApply(try await primary.executedGTIDSet())
            #expect(try await replica.tableChecksums("shop") == primary.tableChecksums("shop"))
            #expect(cluster.nodes.allSatisfy { !$0.errors.contains(new) && !$0.errors.contains(account.password) })
        }
    }
}
