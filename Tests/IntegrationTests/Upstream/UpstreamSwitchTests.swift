import Foundation
import TestSupport
import Testing

extension IntegrationTests {
    /// The commands with which a person prepares servers, attaches replicas and changes the primary.
    @Suite("Upstream switch", .serialized) struct UpstreamSwitch {
        /// Runs kingbus-ctl for a node.
        private func control(_ node: NodeProcess, _ arguments: String..., password: String? = nil) async throws -> CommandResult {
            try await Command.run(
                try Repository.program("kingbus-ctl"), arguments + ["--admin", node.adminURL],
                environment: ["MYSQL_PWD": password, "KINGBUS_UPSTREAM_PASSWORD": nil, "HOME": node.folder.path])
        }

        @Test("doctor prints what corrects a server, attach makes a replica, and switch pulls from it if its transactions allow that")
        func prepareAttachSwitch() async throws {
            let account = MySQLServer.Account()
            async let starting = MySQLServer.start("second")
            let first = try await MySQLServer.start("first")
            let second = try await starting
            for server in [first, second] { try await server.create(account) }
            try await first.execute("CREATE DATABASE shop; CREATE TABLE shop.t (id INT PRIMARY KEY)")
            let node = try await NodeProcess.start(upstreamPort: first.port)
            func url(_ server: MySQLServer, user: String = account.name) -> String { "mysql://\(user)@127.0.0.1:\(server.port)" }

            // The servers of the tests do not write to the disk with each commit.
            let diagnosis = try await control(node, "doctor", url(first), password: account.password)
            #expect(diagnosis.status == .code(2) && diagnosis.text.contains("SET PERSIST sync_binlog = 1;"), "\(diagnosis)")
            try await first.query(contentsOf: try node.folder.write(diagnosis.text, to: "doctor.sql"))
            #expect(try await control(node, "doctor", url(first), password: account.password).status == .code(0))
            try await first.execute("CREATE TABLE shop.search (id INT) ENGINE=MyISAM")
            let advice = try await control(node, "doctor", url(first, user: "root"))
            #expect(advice.status == .code(0) && advice.text.contains("non-transactional: shop.search (MyISAM)."), "\(advice)")

            let printed = try await control(node, "attach", url(second, user: "root"))
            #expect(printed.status == .code(0) && printed.text.contains("SOURCE_PASSWORD='…'"), "\(printed)")
            #expect(try await second.query("SHOW REPLICA STATUS").isEmpty)
            let file = try node.folder.write(account.password, to: "replica-password")
            let wrongFile = try node.folder.write("wrong", to: "wrong-password")
            let trial = try await control(
                node, "attach", url(second, user: "root"), "--run", "--dry-run", "--replica-password-file", wrongFile)
            #expect(trial.status == .code(77), "\(trial)")
            let arguments = ["attach", url(second, user: "root"), "--run", "--replica-password-file", file, "--admin", node.adminURL]
            let late = try await Dialogue.agree(to: (Repository.program("kingbus-ctl"), arguments)) {
                try await second.replicate(fromPort: first.port, starts: false)
            }
            #expect(late.status == .code(1) && late.text.contains("since the plan was made"), "\(late)")
            try await second.execute("RESET REPLICA ALL")
            // Its data do not fit: the first transaction creates this database.
            try await second.execute("SET sql_log_bin = 0; CREATE DATABASE shop")
            let stopped = try await control(node, "attach", url(second, user: "root"), "--run", "--replica-password-file", file)
            #expect(stopped.status == .code(1) && stopped.errors.contains("Can't create database 'shop'"), "\(stopped)")
            try await second.execute("SET sql_log_bin = 0; DROP DATABASE shop")
            let attached = try await control(node, "attach", url(second, user: "root"), "--run", "--replica-password-file", file)
            #expect(attached.status == .code(0) && attached.text.contains("127.0.0.1:\(node.mysqlPort)"), "\(attached)")
            try await second.waitToApply(try await first.executedGTIDSet())
            #expect(try await control(node, "replicas").text.contains("\(second.serverID)"))

            // A transaction that the second server does not get.
            try await second.execute("STOP REPLICA; RESET REPLICA ALL")
            try await first.execute("INSERT INTO shop.t VALUES (1)")
            let held = try await first.executedGTIDSet()
            try await node.waitToReport("the row") { $0.executedGTIDSet == held }
            let last = held.replacing(":1-", with: ":")
            let wrong = try await control(node, "upstream", "switch", url(second), password: "not the right one")
            #expect(wrong.status == .code(1) && wrong.errors.contains("--password-file"), "\(wrong)")
            let refused = try await control(node, "upstream", "switch", url(second), password: account.password)
            #expect(refused.status == .code(1) && refused.errors.contains(last), "\(refused)")
            let forced = try await control(node, "upstream", "switch", url(second), "--force", password: account.password)
            #expect(forced.status == .code(0) && forced.text == "the cluster reads from 127.0.0.1:\(second.port)\n", "\(forced)")
            try await second.execute("INSERT INTO shop.t VALUES (2)")
            let written = try await second.value("SELECT @@server_uuid") + ":1"
            try await node.waitToReport("the second's row") { $0.executedGTIDSet.contains(written) }

            // The first one replicates from the second, and so gets what it lacks.
            try await first.replicate(fromPort: second.port)
            let back = try await control(node, "upstream", "switch", url(first), password: account.password)
            #expect(back.status == .code(0), "\(back)")

            // The same GTID stands for something else on the second server now.
            try await second.execute("SET GTID_NEXT = '\(last)'; CREATE DATABASE other; SET GTID_NEXT = 'AUTOMATIC'")
            let other = try await control(node, "upstream", "switch", url(second), "--force", password: account.password)
            #expect(other.status == .code(1) && other.errors.contains("different transactions under the same GTIDs"), "\(other)")
            try await node.waitToReport("a pull from the first") { $0.upstream.state == "running" && $0.upstream.port == first.port }
        }
    }
}
