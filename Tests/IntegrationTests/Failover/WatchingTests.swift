import Foundation
import TestSupport
import Testing

extension IntegrationTests {
    /// What the nodes ask the servers while nothing happens.
    @Suite("Watching") struct Watching {
        /// The number of statements with this text that the server has executed, apart from this question.
        private func count(_ text: String, at server: MySQLServer) async throws -> Int {
            let sum = try await server.value(
                """
                SELECT COALESCE(SUM(count_star), 0) FROM performance_schema.events_statements_summary_by_digest
                WHERE digest_text LIKE '%\(text)%'
                """)
            return try #require(Int(sum))
        }

        private func waitForProblem(_ text: String, isShown: Bool, in site: Site) async throws {
            for node in site.cluster.nodes {
                try await eventually("\(node.name) \(isShown ? "to show" : "not to show") '\(text)'") {
                    let report = try JSONDecoder().decode(ServersReport.self, from: try await node.get("/v1/servers").body)
                    return report["db2"]?.problems.contains { $0.contains(text) } == isShown
                }
            }
        }

        @Test("a replica that has had a filter keeps replicating, and is not used until it is accepted or cloned")
        func filter() async throws {
            let site = try await Site.forFailover()
            try await site.insist("failover", "auto", "off")
            let (primary, replica) = (site["db1"], site["db2"])
            func setFilter(_ tables: String) async throws {
                try await replica.execute("STOP REPLICA; CHANGE REPLICATION FILTER REPLICATE_IGNORE_TABLE = (\(tables)); START REPLICA")
            }
            func isReadable() async throws -> Bool { try await site.node.get("/v1/servers/db2/replica").status == 200 }
            func loseRow(_ id: Int) async throws {
                try await eventually("readers") { try await isReadable() }
                try await setFilter("safe.t")
                try await primary.execute("INSERT INTO safe.t VALUES (\(id), 0)")
                try await replica.waitToApply(try await primary.executedGTIDSet())
                try await eventually("the mark") {
                    String(decoding: try await site.node.get("/v1/servers").body, as: UTF8.self).contains("\"row_findings\"")
                }
            }
            try await loseRow(1)
            #expect(try await site.cluster.tryControl(["servers", "rejoin", "db2", "--yes"]).errors.contains("db2 is still marked"))
            try await setFilter("")
            try await waitForProblem("replicate_ignore_table", isShown: false, in: site)
            #expect(try await !isReadable())
            let forced = try await site.cluster.tryControl(["failover", "--to", "db2", "--force"])
            #expect(forced.errors.contains("it may be missing rows"))
            let unasked = try await site.cluster.tryControl(["servers", "rejoin", "db2"])
            #expect(unasked.status == .code(64) && unasked.errors.contains("it may be missing rows"), "\(unasked)")
            try await site.insist("servers", "rejoin", "db2", "--yes")

            try await loseRow(2)
            try await setFilter("")
            try await primary.execute("GRANT BACKUP_ADMIN, CLONE_ADMIN, SHUTDOWN ON *.* TO kingbus")
            try await replica.waitToApply(try await primary.executedGTIDSet())
            // MySQL ends after a copy, and leaves the start to its supervisor.
            async let restart: Void = {
                try await eventually("the copy", within: .seconds(300)) { !replica.isRunning }
                try await replica.start()
            }()
            let url = site.url(of: "db2", user: "kingbus")
            try await site.cluster.control(
                "servers", "add", "db2", url, "--clone", "--yes", "--password-file", site.folder.path("password"))
            try await restart
            try await eventually("readers") { try await isReadable() }
            #expect(try await replica.value("SELECT COUNT(*) FROM safe.t") == "2")
        }

        @Test("followers ask a replica little, and still see each change")
        func followers() async throws {
            let site = try await Site.forFailover()
            let replica = site["db2"]
            // On a busy machine, reports are late, and followers ask for everything meanwhile.
            try await eventually("only one of three nodes to ask for everything") {
                let (polls, locks) = (try await count("SHOW REPLICA STATUS", at: replica), try await count("setup_objects", at: replica))
                try await eventually("12 questions") { try await count("SHOW REPLICA STATUS", at: replica) >= polls + 12 }
                let whole = try await count("setup_objects", at: replica) - locks
                return try await 2 * whole <= count("SHOW REPLICA STATUS", at: replica) - polls
            }

            // A lock at the primary stops commits, so no node waits for the leader to see it.
            try await site.primary.execute("TRUNCATE performance_schema.events_statements_summary_by_digest")
            try await eventually("all nodes to ask the primary for its lock") {
                try await count("setup_objects", at: site.primary) >= count("persisted_variables", at: site.primary) + 6
            }

            try await replica.execute("SET GLOBAL replica_exec_mode = IDEMPOTENT")
            try await waitForProblem("replica_exec_mode", isShown: true, in: site)
            try await replica.execute("SET GLOBAL replica_exec_mode = STRICT")
            try await waitForProblem("replica_exec_mode", isShown: false, in: site)

            // Only a new login finds the variables of a new plugin. The server's limits for queries must not stop it.
            try await replica.execute("SET GLOBAL max_join_size = 1, GLOBAL max_execution_time = 1")
            try await replica.execute(
                """
                SET sql_log_bin = 0; SET GLOBAL super_read_only = OFF; INSTALL PLUGIN group_replication SONAME 'group_replication.so';
                SET GLOBAL super_read_only = ON, GLOBAL group_replication_group_name = '6b696e67-6275-7300-0000-000000000001'
                """)
            try await waitForProblem("a member of Group Replication", isShown: true, in: site)
        }
    }
}
