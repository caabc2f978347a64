import TestSupport
import Testing

extension IntegrationTests {
    /// The `LOCK TABLES` of a mysqldump has made the applier of the only replica give up.
    @Suite("Appliers that a lock has stopped", .serialized) struct ApplierLocks {
        @Test("Kingbus restarts the applier, and fails over to that replica", arguments: [false, true])
        func restart(losesPrimary: Bool) async throws {
            let site = try await Self.siteWithStoppedApplier(engine: "InnoDB")
            if losesPrimary { await site["db1"].kill() }
            try await site.insist("maintenance", "off")
            if losesPrimary { #expect(try await site.waitForPrimary(otherThan: "db1") == "db2") }
            try await Self.waitForAllRows(at: site["db2"])
        }

        @Test("with a non-transactional table, the alert names that table, and leaves the restart to the operator")
        func nonTransactional() async throws {
            let site = try await Self.siteWithStoppedApplier(engine: "MyISAM")
            try await site.insist("maintenance", "off")
            try await site.cluster.waitForLeader().waitToReport("the table") { report in
                report.alerts.contains { $0.code == "server_replication" && $0.message.contains("non-transactional table safe.other") }
            }
            #expect(try await site["db2"].value(Self.applierState) == "OFF")
            try await site["db2"].execute("START REPLICA")
            try await Self.waitForAllRows(at: site["db2"])
        }

        private static let applierState = "SELECT service_state FROM performance_schema.replication_applier_status"

        /// The first transaction writes `t` and then `a`. The second one has written `t`, and keeps its lock until its turn to commit. The
        /// dump has locked `a`, and waits for `t`. MySQL ends that deadlock by rolling back the first transaction, so each retry meets it
        /// again. The cluster is in maintenance, so the applier stays stopped.
        ///
        /// - Parameter engine: that of a table which no transaction changes.
        private static func siteWithStoppedApplier(engine: String) async throws -> Site {
            let site = try await Site.forFailover(options: [
                "--replica-parallel-workers=4", "--replica-transaction-retries=1",
                "--loose-binlog-transaction-dependency-tracking=WRITESET",
            ])
            let (primary, replica) = (site["db1"], site["db2"])
            try await primary.execute(
                """
                CREATE TABLE safe.other (id INT PRIMARY KEY) ENGINE = \(engine); CREATE TABLE safe.a (id INT PRIMARY KEY);
                CREATE TABLE safe.gate (id INT PRIMARY KEY); INSERT INTO safe.gate VALUES (1)
                """)
            try await site.settleReplicas()
            try await site.insist("maintenance", "on", "--for", "1h", "--reason", "dump")
            func waitForSession(_ state: String) async throws {
                let sql = "SELECT id FROM information_schema.processlist WHERE state = '\(state)'"
                try await eventually("a session in the state '\(state)'") { try await !replica.query(sql).isEmpty }
            }
            var dump: Task<Void, any Error>?
            // This lock delays the first transaction until the others are in place.
            try await replica.withSession("BEGIN; SELECT * FROM safe.gate FOR SHARE") {
                try await primary.execute(
                    """
                    BEGIN; DELETE FROM safe.gate; INSERT INTO safe.t VALUES (1, 0); INSERT INTO safe.a VALUES (1); COMMIT;
                    INSERT INTO safe.t VALUES (2, 0)
                    """)
                try await waitForSession("Waiting for preceding transaction to commit")
                dump = Task { try await replica.execute("LOCK TABLES safe.a READ LOCAL, safe.t READ LOCAL") }
                try await waitForSession("Waiting for table metadata lock")
            }
            try await dump?.value
            try await eventually("the applier to stop") { try await replica.value(applierState) == "OFF" }
            let errors = try await replica.query("SELECT last_error_number FROM performance_schema.replication_applier_status_by_worker")
            try #require(errors.contains(["1213"]))
            return site
        }

        private static func waitForAllRows(at server: MySQLServer) async throws {
            try await eventually("both transactions at \(server.name)") {
                try await server.query("SELECT id FROM safe.t UNION ALL SELECT id FROM safe.a") == [["1"], ["2"], ["1"]]
            }
        }
    }
}
