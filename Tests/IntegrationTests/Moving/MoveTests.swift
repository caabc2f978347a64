import Foundation
import TestSupport
import Testing

extension IntegrationTests {
    /// New servers take over from a primary that Kingbus can only read.
    @Suite("Moving in", .serialized) struct MovingIn {
        @Test("the commands of move-in.md move in, back and in again, with one writable side at a time, and lose no commit")
        func guide() async throws {
            let site = try await MoveSite()
            let clients = WritingClients(of: site, site.writers)
            let (db1, db2) = (site.way.servers[0], site.way.servers[1])
            func moveIn() async throws {
                let plan = try await site.follow("--dry-run", expecting: 2)
                #expect(plan.contains("db1: make it the primary instead of 127.0.0.1:\(site.source.port)"), "\(plan)")
                let printed = try await site.follow("SET PERSIST read_only = ON")
                #expect(printed.contains("db1 is the primary; point the application at the proxy"), "\(printed)")
                try await clients.nextCommit(after: .now, notAt: "source")
                try await site.follow("event_scheduler = ON")
                try await site.way.waitUntilHealthy()
            }
            try await clients.write {
                try await site.prepare()
                try await site.way.startProxy(for: site.way.hosts.prefix(3))
                try await moveIn()

                try await site.follow("leave --replica-user")
                #expect(try await Self.persisted("super_read_only", at: db1) == "OFF", "without Kingbus, it must start writable")
                try await clients.nextCommit(after: .now, notAt: "source")
                try await site.follow("WAIT_FOR_EXECUTED_GTID_SET")
                try await clients.nextCommit(after: .now, notAt: "db1")
                try await site.follow("do kingbus-ctl")

                try await moveIn()
                try await site.way.change(to: "db2")
                try await clients.nextCommit(after: .now, notAt: "db1")
            }
            try await CommitJudge(site: site, clients: clients).expectNothingLost(from: db2)
            for server in site.way.servers { #expect(try await server.channel("User_name") == "kingbus.servers", "\(server.name)") }

            let commits = clients.commits
            let changes = zip(commits, commits.dropFirst()).filter { $0.0.server != $0.1.server }
            #expect(changes.map { $0.1.server } == ["db1", "source", "db1", "db2"])
            for (last, first) in changes { say("pause from \(last.server) to \(first.server): \(first.reported - last.reported)") }
            say("confirmed commits: \(commits.count)")
        }

        @Test("a dry run lists all obstacles and changes nothing, and an early apply is refused")
        func obstacles() async throws {
            let site = try await MoveSite()
            let (source, db1, db2, db3) = (site.source, site.way.servers[0], site.way.servers[1], site.way.servers[2])
            try await site.prepare()
            try await Self.change(db1, "UNINSTALL PLUGIN rpl_semi_sync_source; REVOKE INSERT, PROCESS ON *.* FROM kingbus")
            try await db2.replicate(fromPort: source.port, channel: "reports", starts: false)
            try await db2.execute("SET GLOBAL replica_exec_mode = IDEMPOTENT; STOP REPLICA FOR CHANNEL ''")
            try await db2.execute("SET GLOBAL server_id = \(db1.serverID)")
            try await Self.change(db3, "RENAME USER kingbus TO other")
            try await source.replicate(fromPort: db3.port, starts: false)
            try site.way.describe(
                nodes: site.way.hosts.prefix(3), more: "tls: {replicas: {ssl-mode: verify-ca, ssl-ca: /nonexistent.pem}}\n")
            let before = try await Self.state(of: site)
            try await Self.expectObstacles(
                at: site,
                [
                    "127.0.0.1:\(source.port): it is a replica of", "db1: the semi-sync plugin is not installed",
                    "db1: the Kingbus account is missing PROCESS. Run on that server: SET sql_log_bin = 0;",
                    "db2: it also has the stopped channel 'reports'", "db2: replica_exec_mode is IDEMPOTENT",
                    "db2: its replication has not been tested with the tls settings", "db2: its replication is not running",
                    "db2: it has the same server_id as db1", "Run user.sql on it",
                ])
            try await source.execute("SET GLOBAL read_only = ON")
            #expect(try await site.way.control(["apply", "shop/shop.yaml", "--yes"]).status == .code(1))
            try await source.execute("SET GLOBAL read_only = OFF")
            #expect(try await Self.state(of: site) == before)

            // A missing plugin and an errant FLUSH are no obstacles, because apply deals with both.
            try site.way.describe(nodes: site.way.hosts.prefix(3))
            try await source.execute("RESET REPLICA ALL")
            try await Self.change(db1, "GRANT INSERT, PROCESS ON *.* TO kingbus; SET sql_log_bin = 1; FLUSH PRIVILEGES")
            try await db2.execute(
                """
                RESET REPLICA ALL FOR CHANNEL 'reports'; SET GLOBAL replica_exec_mode = STRICT, GLOBAL server_id = \(db2.serverID);
                START REPLICA
                """)
            try await Self.change(db3, "RENAME USER other TO kingbus; SET sql_log_bin = 1; CREATE DATABASE stray")
            try await eventually("db2 to connect") {
                try await db2.value("SELECT SERVICE_STATE FROM performance_schema.replication_connection_status") == "ON"
            }
            try await Self.expectObstacles(at: site, ["db3: it has errant transactions"])
            let file = site.way.folder.text("shop/shop.yaml").split(separator: "\n").filter { !$0.contains("db3:") }
            _ = try site.way.folder.write(file.joined(separator: "\n") + "\n", to: "shop/shop.yaml")
            #expect(try await site.follow("--dry-run", expecting: 2).contains("db1: install the plugin rpl_semi_sync_source"))
            try await Self.expectUncheckedDryRuns(at: site)

            let ready = try await Self.state(of: site)
            let early = try await site.way.control(["apply", "shop/shop.yaml", "--yes"])
            #expect(
                early.status == .code(1) && early.errors.contains("accepts writes, so db1 would be a second primary"), "\(early.errors)")
            #expect(try await Self.state(of: site) == ready)

            // read_only does not stop root.
            try await source.execute("SET GLOBAL read_only = ON")
            let writer = Writer(target: .server("source"), pause: .milliseconds(20)) { "INSERT INTO shop.t VALUES (\($0))" }
            let clients = WritingClients(of: site, [writer])
            try await clients.write {
                try await clients.nextCommit(after: .now)
                let busy = try await site.way.control(["apply", "shop/shop.yaml", "--yes"])
                #expect(busy.status == .code(1) && busy.errors.contains("although it is read-only"), "\(busy.errors)")
                #expect(try await db1.value("SELECT @@super_read_only") == "1")
                try await clients.nextCommit(after: .now)
            }
            // The last statement is what a leader leaves behind if it dies during the cut-over.
            try await db1.waitToApply(try await source.executedGTIDSet())
            try await db1.execute("STOP REPLICA")
            // A later run registers db2, as after an interruption.
            let alone = file.filter { !$0.contains("db2:") }
            _ = try site.way.folder.write(alone.joined(separator: "\n") + "\n", to: "shop/first.yaml")
            for name in ["first", "shop"] { try await site.way.succeed("apply", "shop/\(name).yaml", "--yes") }
            #expect(try await db2.channel("User_name") == "kingbus.servers")
            try await site.way.waitUntilHealthy()
            try await db1.execute("INSERT INTO shop.t VALUES (0)")
            try await db2.waitToApply(try await db1.executedGTIDSet())
            for server in [db1, db2] { #expect(try await clients.missing(at: server) == []) }
        }

        /// Expects that the guide's dry run prints one obstacle for each text, and no other.
        private static func expectObstacles(at site: MoveSite, _ texts: [String]) async throws {
            let printed = try await site.follow("--dry-run", expecting: 1)
            let lines = printed.split(separator: "\n").filter { $0.hasPrefix("obstacle: ") }
            #expect(lines.count == texts.count, "\(printed)")
            for text in texts { #expect(lines.contains { $0.contains(text) }, "\(text): \(printed)") }
        }

        /// Expects that a dry run which cannot log in at the servers does not look like one without obstacles.
        private static func expectUncheckedDryRuns(at site: MoveSite) async throws {
            let (dryRun, folder) = (["apply", "shop/shop.yaml", "--dry-run"], site.way.folder)
            let reading = try await site.way.control(dryRun + ["--token-file", "shop/read-token"])
            try FileManager.default.moveItem(atPath: folder.path("shop/kingbus.password"), toPath: folder.path("password"))
            let lacking = try await site.way.control(dryRun)
            try FileManager.default.moveItem(atPath: folder.path("password"), toPath: folder.path("shop/kingbus.password"))
            for (result, reason) in [(reading, "the read token is not sufficient"), (lacking, "kingbus.password does not exist")] {
                #expect(result.status == .code(1), "\(result.text)\(result.errors)")
                #expect(result.errors.contains("was not checked for obstacles") && result.errors.contains(reason), "\(result.errors)")
            }
        }

        /// Runs statements at a read-only server, without a binlog.
        private static func change(_ server: MySQLServer, _ sql: String) async throws {
            try await server.execute("SET sql_log_bin = 0; SET GLOBAL super_read_only = OFF; \(sql); SET GLOBAL super_read_only = ON")
        }

        private static func persisted(_ name: String, at server: MySQLServer) async throws -> String {
            try await server.value("SELECT VARIABLE_VALUE FROM performance_schema.persisted_variables WHERE VARIABLE_NAME = '\(name)'")
        }

        /// All that `apply` could change at the servers, and the cluster's upstream.
        private static func state(of site: MoveSite) async throws -> [[String]] {
            var rows = [[try await site.way.succeed("-c", "shop", "upstream", "show")]]
            for server in site.servers {
                rows += try await server.query(
                    """
                    SELECT @@read_only, @@super_read_only, @@gtid_executed; SELECT * FROM performance_schema.persisted_variables ORDER BY 1;
                    SELECT name FROM mysql.plugin; SELECT Channel_name, User_name, Ssl_ca FROM mysql.slave_master_info;
                    SELECT SERVICE_STATE FROM performance_schema.replication_applier_status
                    """)
            }
            return rows
        }
    }
}
