import TestSupport
import Testing

extension IntegrationTests {
    /// A short pass through replication, semi-sync, failover and flashback on each release before the newest one.
    @Suite(
        "Older releases", .serialized,
        .enabled("needs micromamba") {
            for release in MySQLRelease.allCases where try await !release.isAvailable { return false }
            return true
        })
    struct OlderReleases {
        @Test(
            "a primary that is cut off is replaced and returns without a lost commit, and changes are undone",
            arguments: [MySQLRelease.v80, .v84])
        func failover(on release: MySQLRelease) async throws {
            let servers = try await Site.forFailover(release: release)
            let clients = servers.failoverClients()
            try await clients.write { try await PrimaryFault.cutOff.strike(servers, clients) }
            try await servers.expectAll(clients)
            let primary = servers[try await servers.settleServers()]
            #expect(try await primary.value("SELECT @@version").hasPrefix("\(release)."))
            try await expectAcknowledgedCommits(on: primary)
            try await expectFlashback(on: primary)
        }

        @Test("commits of MySQL 5.7 outlive a leader and reach a replica, changes are undone, and failover is refused with the reason")
        func withoutFailover() async throws {
            let release = MySQLRelease.v57
            async let starting = MySQLServer.start("replica", release: release)
            let primary = try await MySQLServer.start(
                "primary", release: release, options: [release.spelling(of: "--plugin-load-add=semisync_source.so"), "--sync-binlog=1"])
            try await primary.create()
            try await primary.execute("CREATE DATABASE safe; CREATE TABLE safe.t (id INT PRIMARY KEY)")
            try await primary.execute(
                release.spelling(of: "SET GLOBAL rpl_semi_sync_source_timeout = 4294967295, GLOBAL rpl_semi_sync_source_enabled = ON"))
            let cluster = try await NodeCluster.start(upstreamPort: primary.port)
            let first = try await cluster.waitForLeader()
            try await first.waitToReport("the promise") { $0.upstream.semiSync }
            let replica = try await starting
            try await replica.replicate(fromPort: cluster.others(than: first.name)[0].mysqlPort)

            try await primary.execute("INSERT INTO safe.t VALUES (1)")
            await first.kill()
            try await primary.execute("INSERT INTO safe.t VALUES (2)")
            try await replica.waitToApply(try await primary.executedGTIDSet())
            #expect(try await replica.query("SELECT id FROM safe.t ORDER BY id") == [["1"], ["2"]])
            try await expectAcknowledgedCommits(on: primary)

            try await first.start()
            let server = #"{"name":"db1","url":"mysql://root@127.0.0.1:\#(primary.port)"}"#
            // On a busy machine, the leader can change, and a server can answer too late.
            try await eventually("the refusal of the version") {
                let refusal = try await cluster.waitForLeader().refusal("POST", "/v1/servers", server)
                guard refusal.code == "server_version", refusal.message.contains("MySQL 5.7."), refusal.hint.contains("8.0.26") else {
                    throw CommandFailed(description: "\(refusal)")
                }
                return true
            }

            try await expectFlashback(on: primary)
            try await replica.waitToApply(try await primary.executedGTIDSet())
            #expect(try await replica.tableChecksums("fb") == primary.tableChecksums("fb"))
        }

        /// Expects that commits were reported, and none without an ACK.
        private func expectAcknowledgedCommits(on primary: MySQLServer) async throws {
            func count(_ name: String) async throws -> Int {
                let sql = primary.release.spelling(of: "SHOW GLOBAL STATUS LIKE 'Rpl_semi_sync_source_\(name)'")
                return try #require(try await primary.query(sql).first?.last.flatMap { Int($0) })
            }
            #expect(try await count("yes_tx") > 0)
            #expect(try await count("no_tx") == 0)
        }

        private static let tables = """
            CREATE DATABASE fb;
            CREATE TABLE fb.t (id INT PRIMARY KEY, n INT UNSIGNED, price DECIMAL(9,2), at TIMESTAMP(3) NULL, e ENUM('a','b'), b BLOB);
            CREATE TABLE fb.keyless (s VARCHAR(9) CHARACTER SET latin1, d DOUBLE);
            CREATE TABLE fb.parent (id INT PRIMARY KEY);
            CREATE TABLE fb.child (id INT PRIMARY KEY, p INT, FOREIGN KEY (p) REFERENCES fb.parent (id) ON DELETE CASCADE);
            INSERT INTO fb.t VALUES (1, 4000000000, -1.50, '2026-01-02 03:04:05.678', 'b', x'00ff'), (2, NULL, NULL, NULL, NULL, NULL);
            INSERT INTO fb.keyless VALUES ('ü', 0.1), ('ü', 0.1), (NULL, NULL);
            INSERT INTO fb.parent VALUES (1); INSERT INTO fb.child VALUES (1, 1);
            """
        private static let changes = """
            UPDATE fb.t SET n = 7, e = 'a', at = NOW(3);
            BEGIN; DELETE FROM fb.t WHERE id = 1; UPDATE fb.keyless SET s = 'ß' WHERE d > 0 LIMIT 1; COMMIT;
            INSERT INTO fb.t (id) VALUES (3); DELETE FROM fb.keyless WHERE s IS NULL;
            """

        /// Undoes the same changes in each of the three ways. A cascade must be refused, because these releases do not log its rows.
        private func expectFlashback(on server: MySQLServer) async throws {
            try await server.execute(Self.tables)
            let before = try await server.tableChecksums("fb")
            let folder = try TemporaryFolder("undo")
            let (output, schema) = (folder.path("undo"), ["--schema", server.flashbackURL])
            func expectUndone(_ way: Comment, by undo: (String) async throws -> Void) async throws {
                let file = try await server.binlog(of: Self.changes)
                #expect(try await server.tableChecksums("fb") != before)
                try await undo(file)
                #expect(try await server.tableChecksums("fb") == before, way)
            }
            try await expectUndone("SQL") { file in
                try await Flashback.flashback(schema + ["-o", output, file])
                try await server.query(contentsOf: output)
            }
            try await expectUndone("binlog") { file in
                try await Flashback.flashback(["--output", "binlog", "-o", output, file])
                try await Mysqlbinlog.replay([output], into: server)
            }
            try await expectUndone("--whole-rows") {
                try await Flashback.flashback(["--yes", "--whole-rows", "--repair", server.flashbackURL, $0])
            }

            let cascade = try await server.binlog(of: "DELETE FROM fb.parent")
            let refused = try await Command.run(Repository.program("flashback"), schema + [cascade])
            #expect(refused.status == .code(3) && refused.errors.contains("references with ON DELETE CASCADE"), "\(refused.errors)")
        }
    }
}
