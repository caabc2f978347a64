import Foundation
import TestSupport
import Testing

extension IntegrationTests {
    @Suite("A spoilt replica") struct SpoiltReplica {
        @Test("one whose binlog cannot be dumped is held, and no client with all privileges commits there during its copy")
        func heldAndCopied() async throws {
            let site = try await Site.plain(nodes: 1)
            let (replica, password) = (site["db2"], try site.folder.writePrivate(site.account.password, to: "password"))
            func addition(_ name: String) -> [String] {
                ["servers", "add", name, site.url(of: name, user: "kingbus"), "--password-file", password, "--yes"]
            }
            try await site.primary.execute("GRANT ALL ON *.* TO app")
            try await site.cluster.startAll()
            for name in site.names { try await site.cluster.insist(addition(name)) }
            try await site.settleServers()

            // An applier that fails can write such an anonymous transaction in spite of gtid_mode = ON.
            try await site.insist("maintenance", "on", "db2", "--for", "10m", "--reason", "test")
            try await replica.execute(
                """
                STOP REPLICA; CHANGE REPLICATION SOURCE TO SOURCE_CONNECTION_AUTO_FAILOVER = 0;
                SET GLOBAL super_read_only = OFF; SET GLOBAL gtid_mode = ON_PERMISSIVE;
                SET gtid_next = ANONYMOUS; INSERT INTO safe.t VALUES (-1, 0); SET gtid_next = AUTOMATIC; INSERT INTO safe.t VALUES (-2, 0);
                SET GLOBAL gtid_mode = ON; SET GLOBAL super_read_only = ON; START REPLICA
                """)
            try await site.insist("maintenance", "off", "db2")
            try await site.waitFor("the hold", { try await site.cluster.tryControl(["status"]) }) {
                $0.text.contains("db2 is held (excluded from failover until an operator acts): its binlog cannot be read")
            }

            let wasKeptOut = Signal()
            var writer = Writer(target: .server("db2"), user: "app", retryPause: .milliseconds(2)) {
                "INSERT INTO safe.t VALUES (\($0), 0)"
            }
            writer.expects = { error in
                if "\(error)".contains("READ ONLY transaction") { wasKeptOut.set() }
                return true
            }
            let clients = WritingClients(of: site, [writer])
            // This session is older than the copy. Unless it is ended, its lock stops the copy.
            async let older = try? replica.query("BEGIN; SELECT * FROM safe.t; SELECT SLEEP(600)", within: .seconds(600))
            try await eventually("the older session") { try await !replica.sessions(running: "SELECT SLEEP(600)").isEmpty }
            async let copy = site.cluster.tryControl(addition("db2") + ["--clone", "--from-primary"], within: .seconds(400))
            try await clients.write { try await eventually("the server to end", within: .seconds(240)) { !replica.isRunning } }
            #expect(await older == nil)
            // A cron job comes before the node has attached the copy.
            site.node.signal(SIGSTOP)
            try await replica.start()
            try await replica.execute("FLUSH PRIVILEGES")
            site.node.signal(SIGCONT)
            let result = try await copy
            #expect(result.status == .code(0), "\(result.errors)")
            #expect(clients.reported.isEmpty && wasKeptOut.isSet)
            try await eventually("equal GTIDs") { try await site.primary.executedGTIDSet() == replica.executedGTIDSet() }
            try await site.expectEqualServers()
            try await site.waitToPrint("status") { $0.hasSuffix("healthy\n") }
        }

        @Test("an interrupted copy is used after a FLUSH there, and is made again after a write")
        func interruptedCopy() async throws {
            let site = try await Site.plain(nodes: 1)
            let (replica, password) = (site["db2"], try site.folder.writePrivate(site.account.password, to: "password"))
            func addition(_ name: String) -> [String] {
                ["servers", "add", name, site.url(of: name, user: "kingbus"), "--password-file", password]
            }
            try await site.cluster.startAll()
            for name in site.names { try await site.cluster.insist(addition(name) + ["--yes"]) }
            try await site.settleServers()
            let copy = addition("db2") + ["--clone"]
            let first = try ChildProcess(try Repository.program("kingbus-ctl"), copy + ["--yes", "--admin", site.node.adminURL])
            try await eventually("the server to end", within: .seconds(240)) { !replica.isRunning }
            await first.kill()
            try await replica.start()
            for (sql, plan) in [
                ("FLUSH PRIVILEGES", "continue with the clone"),
                (
                    "SET GLOBAL super_read_only = OFF; INSERT INTO safe.t VALUES (1, 0); SET GLOBAL super_read_only = ON",
                    "replace all its data"
                ),
            ] {
                try await replica.execute(sql)
                let result = try await site.cluster.tryControl(copy + ["--dry-run"])
                #expect(result.text.contains(plan), "\(result.text)\(result.errors)")
            }
        }
    }
}
