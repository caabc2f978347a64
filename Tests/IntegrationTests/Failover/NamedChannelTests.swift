import TestSupport
import Testing

extension IntegrationTests {
    /// The primary imports from an outside server on the channel `outside`.
    @Suite("Named channels", .serialized) struct NamedChannels {
        /// Returns once the cluster log has the channel.
        private static func importingSite(settings: [String] = []) async throws -> (site: Site, outside: MySQLServer) {
            async let started = MySQLServer.start("outside")
            let site = try await Site.forFailover()
            let outside = try await started
            try await outside.create()
            try await outside.execute("CREATE DATABASE moved; CREATE TABLE moved.t (id INT PRIMARY KEY AUTO_INCREMENT)")
            try await site["db1"].execute("GRANT RELOAD ON *.* TO kingbus")
            try await site["db1"].replicate(fromPort: outside.port, settings: settings, channel: "outside")
            try await site["db2"].waitToApply(try await outside.executedGTIDSet())
            try await eventually("the channel to be recorded") {
                site.cluster.nodes.contains { $0.errors.contains("recorded 1 named replication channels") }
            }
            return (site, outside)
        }

        @Test("after a crash, each leader names the channel, and the former primary rejoins with the replicas' options and never imports")
        func crash() async throws {
            let (site, outside) = try await Self.importingSite()
            let (db1, db2) = (site["db1"], site["db2"])
            // Like a first primary, it has no default channel.
            try await db1.execute("RESET REPLICA ALL FOR CHANNEL ''")
            try await db2.execute("STOP REPLICA; CHANGE REPLICATION SOURCE TO REQUIRE_ROW_FORMAT = 1, GTID_ONLY = 1; START REPLICA")
            await db1.kill()
            try await site.waitForPrimary(otherThan: "db1")
            try await site.replaceLeader()
            try await site.waitForChannelAlert("channel_stopped", "db1 no longer imports on the channel 'outside'")

            try await outside.insertRows(1)
            try await db1.start()
            try await site.expectEqualServers()
            let options = """
                SELECT GTID_ONLY, REQUIRE_ROW_FORMAT FROM performance_schema.replication_connection_configuration
                JOIN performance_schema.replication_applier_configuration USING (CHANNEL_NAME) WHERE CHANNEL_NAME = ''
                """
            #expect(try await db1.query(options) == [["1", "YES"]])

            try await db1.stop()
            try await db1.start()
            try await db2.execute("INSERT INTO safe.t VALUES (1, 0)")
            try await db1.waitToApply(try await db2.executedGTIDSet())
            try await eventually("the receiver of the channel to stop") { try await db1.receiverState() == "OFF" }
            #expect(try await db1.importedRows() == 0)

            try await db1.execute("STOP REPLICA FOR CHANNEL 'outside'; RESET REPLICA ALL FOR CHANNEL 'outside'")
            try await site.waitForHealth()
        }

        @Test("transactions that a partitioned primary has imported are not lost when the import continues at the new primary")
        func partition() async throws {
            let (site, outside) = try await Self.importingSite()
            site.link(to: "db1").cut()
            try await outside.insertRows(300)
            try await site.waitForPrimary(otherThan: "db1")
            site.link(to: "db1").repair()
            try await site.waitForChannelAlert("server_returning", "has imported transactions that db2 lacks")
            try await eventually("the fence to stop the channel") { try await site["db1"].receiverState() == "OFF" }
            #expect(try await site["db1"].importedRows() < 300)

            try await site["db2"].replicate(fromPort: outside.port, channel: "outside")
            try await site["db2"].waitToApply(try await outside.executedGTIDSet())
            try await site.expectEqualServers()
            for server in site.servers { #expect(try await server.importedRows() == 300) }
            try await site.cluster.waitForLeader().waitToReport("the end of the alert") { report in
                !report.alerts.contains { $0.code == "channel_stopped" }
            }
        }

        @Test("the import continues after a restart of the primary, and a switchover ends it without errant transactions")
        func switchover() async throws {
            let (site, outside) = try await Self.importingSite()
            let db1 = site["db1"]
            try await site.insist("failover", "auto", "off")
            try await db1.stop()
            try await outside.insertRows(1)
            try await db1.start()
            try await site["db2"].waitToApply(try await outside.executedGTIDSet())

            let writer = Task { while !Task.isCancelled { try await outside.insertRows(5) } }
            defer { writer.cancel() }
            try await site.change(to: "db2")
            writer.cancel()
            try await site.expectEqualServers()
            try await site.waitForChannelAlert("channel_stopped", "db1 no longer imports on the channel 'outside'")
            #expect(try await !site.cluster.control("history").contains("rolled back"))

            // The disabled channel neither prevents a promotion, nor has it lost its login.
            try await site.change(to: "db1")
            try await site.expectEqualServers()
            try await db1.execute(
                """
                STOP REPLICA FOR CHANNEL 'outside'; CHANGE REPLICATION SOURCE TO NETWORK_NAMESPACE = '' FOR CHANNEL 'outside';
                START REPLICA FOR CHANNEL 'outside'
                """)
            try await outside.insertRows(1)
            try await site["db2"].waitToApply(try await outside.executedGTIDSet())
        }

        @Test("a channel with binlog positions, which MySQL cannot change after a crash, is disabled, too")
        func positions() async throws {
            let (site, outside) = try await Self.importingSite(settings: ["SOURCE_AUTO_POSITION = 0"])
            try await outside.insertRows(50)
            try await site["db2"].waitToApply(try await outside.executedGTIDSet())
            await site["db1"].kill()
            try await site.waitForPrimary(otherThan: "db1")
            try await site["db1"].start()
            try await site.expectEqualServers()
            let namespace = "SELECT NETWORK_NAMESPACE FROM performance_schema.replication_connection_configuration WHERE CHANNEL_NAME <> ''"
            #expect(try await site["db1"].value(namespace) == "kingbus_disabled")
        }
    }
}

extension Site {
    fileprivate func waitForChannelAlert(_ code: String, _ text: String) async throws {
        try await cluster.waitForLeader().waitToReport(text) { $0.alerts.contains { $0.code == code && $0.message.contains(text) } }
    }
}

extension MySQLServer {
    /// Commits one row in each transaction.
    fileprivate func insertRows(_ count: Int) async throws {
        try await execute(String(repeating: "INSERT INTO moved.t VALUES ();", count: count))
    }

    fileprivate func importedRows() async throws -> Int { Int(try await value("SELECT COUNT(*) FROM moved.t")) ?? -1 }

    fileprivate func receiverState() async throws -> String {
        try await value("SELECT SERVICE_STATE FROM performance_schema.replication_connection_status WHERE CHANNEL_NAME = 'outside'")
    }
}
