import Common
import Foundation
import Synchronization
import TestSupport
import Testing

extension IntegrationTests {
    /// Clusters that are restored from the archive of a real one.
    @Suite("Restore from the archive", .serialized) struct ArchiveRestore {
        private let account = MySQLServer.Account()

        @discardableResult
        private func control(_ arguments: [String], on node: NodeProcess? = nil) async throws -> String {
            let admin = node.map { ["--admin", $0.adminURL] } ?? []
            let environment = ["KINGBUS_REPLICA_PASSWORD": account.password, "MYSQL_PWD": nil]
            do {
                return try await Control.succeed(arguments + admin) {
                    try await Command.run(try Repository.program("kingbus-ctl"), $0, environment: environment)
                }.text
            } catch let error as CommandFailed {
                throw CommandFailed(description: "\(error)\n\(node?.errors.suffix(3000) ?? "")", code: error.code)
            }
        }

        /// - Returns: the transactions that the node has.
        @discardableResult
        private func restore(_ place: ArchivePlace, for node: NodeProcess, _ options: String...) async throws -> GTIDSet {
            let arguments = ["recover", "--from-archive", place.url, node.dataDirectory, "--name", node.name, "--yes", "--output", "json"]
            let answer = try JSONSerialization.jsonObject(with: Data(try await control(arguments + place.options + options).utf8))
            return try GTIDSet(parsing: try #require((answer as? [String: Any])?["gtid_set"] as? String))
        }

        private func expectRows(of primary: MySQLServer, at replica: MySQLServer, _ node: NodeProcess) async throws {
            let executed = try await primary.executedGTIDSet()
            do { try await replica.waitToApply(executed) } catch {
                throw CommandFailed(description: "\(error)\n\(node.errors.suffix(4000))")
            }
            #expect(try await replica.tableChecksums("shop") == primary.tableChecksums("shop"))
        }

        @Test("all nodes and the secret are lost under writes, and an empty replica still gets the primary's rows")
        func totalLoss() async throws {
            async let starting = MySQLServer.start("replica")
            let store = try await TestStore.s3OrFolder()
            let archived = try await Site.withArchive(nodes: 3, place: try await ArchivePlace(store).encrypted())
            let (primary, place) = (archived.primary, archived.place)
            try await archived.write(megabytes: 3)
            try await archived.purgeLocalLog()
            let isOver = Mutex(false)
            let writing = Task {
                while !isOver.withLock({ $0 }), !Task.isCancelled {
                    try await primary.execute("INSERT INTO shop.t (note) VALUES (REPEAT('n', 20000)); DO SLEEP(0.05)")
                }
            }
            defer { writing.cancel() }
            // What the archive has confirmed must be restored. The leader confirms after one interval and one upload.
            try await archived.write(megabytes: 1)
            let confirmed = try GTIDSet(parsing: try await archived.waitUntilArchived())
            await archived.cluster.kill(NodeCluster.names)
            for name in NodeCluster.names { try archived.cluster.wipe(name) }
            try await archived.write(megabytes: 1)

            let folder = try TemporaryFolder("restored")
            let (secret, password) = (
                try folder.writePrivate(String(repeating: "5a", count: 32), to: "secret"), try folder.write(account.password, to: "pw")
            )
            let node = try NodeProcess("n1", upstreamPort: nil, as: account, flags: ["--secret-file", secret])
            let restored = try await restore(place, for: node)
            let executed = try GTIDSet(parsing: try await primary.executedGTIDSet())
            #expect(confirmed.isSubset(of: restored) && restored.isSubset(of: executed) && restored != executed)
            try node.launch()
            // The node is starting, and must first put the new secret to use.
            try await Repetition.run("users passwd", after: ["unreachable", "secret"]) {
                try await control(["users", "passwd", account.name, "--password-file", password], on: node)
            }
            try await control(
                ["upstream", "set", "mysql://\(account.name)@127.0.0.1:\(primary.port)", "--password-file", password, "--yes"], on: node)
            try await control(["archive", "set"] + place.options, on: node)
            try await control(["wait", "--gtid", "\(executed)", "--timeout", "110s"], on: node)
            let list = ["archive", "list", place.url] + place.options
            #expect(try await control(list).split(separator: "\n").count == 2)

            try await control(["archive", "resume"], on: node)
            let added = try ["n2", "n3"].map {
                try NodeProcess($0, upstreamPort: nil, as: account, flags: ["--join", node.adminURL, "--secret-file", secret])
            }
            for other in added { try await other.start() }
            let admin = ([node] + added).map(\.adminURL).joined(separator: ",")
            try await eventually("three voters") {
                try await control(["members", "list", "--admin", admin]).matches(of: /follower|leader/).count == 3
            }
            // The first node has no address in the restored log. The others must reach it when one of them leads.
            try await control(["leader", "transfer", "n2", "--admin", admin])
            let replica = try await starting
            try await replica.replicate(fromPort: added[1].mysqlPort)
            isOver.withLock { $0 = true }
            try await writing.value
            try await archived.write(megabytes: 1)
            try await expectRows(of: primary, at: replica, added[1])
            let all = try await primary.executedGTIDSet()
            try await control(["wait", "--gtid", all, "--for", "archive", "--timeout", "110s", "--admin", admin])
            #expect(try await control(["verify", "--admin", admin]).contains("agree up to entry"))

            // The tools read through both timelines, and the rows of the last transactions can be undone from there.
            #expect(try await control(list).split(separator: "\n").count == 3)
            let verified = try await Command.succeed(
                try Repository.program("binlog-inspect"), ["--verify", "--format", "summary", place.url] + place.options)
            #expect(verified.errors.isEmpty, "\(verified.errors)")
            let undone = try GTIDSet(parsing: all).subtracting(restored)
            let arguments = ["--gtid", "\(undone)", "--schema", "mysql://root@127.0.0.1:\(primary.port)"]
            let scripts = [folder.path("archive.sql"), folder.path("server.sql")]
            let flashback = try Repository.program("flashback")
            try await Command.succeed(flashback, arguments + [place.url] + place.options, output: scripts[0])
            try await Command.succeed(flashback, arguments + primary.binlogFiles, output: scripts[1])
            let statements = try scripts.map {
                try String(contentsOfFile: $0, encoding: .utf8).split(separator: "\n").filter { $0.hasPrefix("DELETE") }
            }
            #expect(statements[0].count >= 8 && statements[0] == statements[1])
        }

        @Test("a detached copy reads S3 with the key that the restore was given, although only the node gets the secret file")
        func detachedFromS3() async throws {
            let archived = try await Site.withArchive(place: try ArchivePlace(try await TestStore.s3OrFolder()))
            try await archived.write(megabytes: 3)
            try await archived.purgeLocalLog()
            let node = try NodeProcess("copy", upstreamPort: nil, as: account, flags: ["--secret-file", archived.cluster.secretFile])
            try await restore(archived.place, for: node, "--detached")
            let interimSecret = "\(node.dataDirectory)/interim-secret"
            for _ in ["the first start", "a start without the interim secret"] {
                try await node.start()
                try await eventually("the copy to read the archive") {
                    try await control(["archive", "verify"], on: node)
                    return !FileManager.default.fileExists(atPath: interimSecret)
                }
                try await node.stop()
            }
        }

        @Test("a node that is started from a backup with --force-new-cluster reads S3 with the credentials and the key in its log")
        func forcedFromS3() async throws {
            let archived = try await Site.withArchive(place: try await ArchivePlace(try await TestStore.s3OrFolder()).encrypted())
            try await archived.waitUntilArchived()
            let node = try NodeProcess(
                "n1", upstreamPort: nil, as: account, flags: ["--secret-file", archived.cluster.secretFile, "--force-new-cluster"])
            try await control(["backup", archived.node.dataDirectory, node.dataDirectory])
            try await archived.write(megabytes: 3)
            let executed = try await archived.waitUntilArchived()
            await archived.stop()
            try node.launch()
            try await node.waitToReport("the archived transactions") { $0.executedGTIDSet == executed }
            #expect(!FileManager.default.fileExists(atPath: "\(node.dataDirectory)/abandoned"))
        }

        @Test("a detached copy beside the running cluster is a source for pitr, and touches neither the primary nor the archive")
        func detached() async throws {
            async let starting = MySQLServer.start("spare")
            let archived = try await Site.withArchive()
            let primary = archived.primary
            try await archived.write(megabytes: 3)
            let (before, tables) = (try await primary.executedGTIDSet(), try await primary.tableChecksums("shop"))
            try await primary.execute("DELETE FROM shop.t WHERE id = 2")
            let mistake = try GTIDSet(parsing: try await archived.waitUntilArchived()).subtracting(try GTIDSet(parsing: before))

            // The copy has the name and all options of the real node.
            let node = try NodeProcess(
                "n1", upstreamPort: primary.port, as: account, flags: ["--secret-file", archived.cluster.secretFile])
            let dryRun = ["recover", "--from-archive", archived.place.url, node.dataDirectory, "--name", "n1", "--dry-run"]
            #expect(try await control(dryRun).contains("something is listening at the addresses of n1"))
            let restored = try await restore(archived.place, for: node, "--detached")
            try await archived.cluster["n1"].stop()
            let objects = archived.place.files()
            let logins = "SELECT TOTAL_CONNECTIONS FROM performance_schema.users WHERE USER = '\(account.name)'"
            let loginCount = try await primary.value(logins)
            try await archived.write(megabytes: 1)
            try await node.start()

            let spare = try await starting
            try await control(["pitr", "mysql://root@127.0.0.1:\(spare.port)", "--before", "\(mistake)", "--run"], on: node)
            #expect(try await spare.executedGTIDSet() == before)
            #expect(try await spare.tableChecksums("shop") == tables)
            #expect(try await control(["locate", "--time", "2037-01-01"], on: node).contains("\(restored)"))
            #expect(try await primary.value(logins) == loginCount && archived.place.files() == objects)
        }
    }
}
