import Foundation
import TestSupport
import Testing

extension IntegrationTests {
    @Suite("The spare server of a point-in-time recovery", .serialized) struct SpareServer {
        @Test("a load, a lock, a signal, a dump of one database, an errant GTID and a dropped account are handled")
        func surroundings() async throws {
            let site = try await Site.forRecovery()
            try await site.primary.execute(
                """
                INSERT INTO shop.gate VALUES (1); TRUNCATE shop.stock;
                CREATE DATABASE crm; CREATE TABLE crm.log (id INT PRIMARY KEY); CREATE PROCEDURE crm.p() DO 1;
                BEGIN; INSERT INTO crm.log VALUES (1); INSERT INTO shop.orders (item) VALUES ('chair'); COMMIT;
                CREATE EVENT shop.nightly ON SCHEDULE EVERY 1 DAY STARTS NOW() + INTERVAL 1 DAY DO DELETE FROM shop.orders;
                """)
            let moment = try await Site.moment(of: site.primary)
            let cut = ["--before", try await site.commit("DROP TABLE shop.orders")]
            try await site.store()
            try await site.restoreDump()
            try await load(site, cut)
            try await interruption(site, cut)
            try await oneDatabase(site, cut, moment)
            try await droppedAccount(site)
        }

        private func load(_ site: Site, _ cut: [String]) async throws {
            let plan = try await site.pitr(cut)
            #expect(plan.text.contains(/applied, removes data .* TRUNCATE shop.stock/), "\(plan.text)\(plan.errors)")
            Task { [spare = site.spare] in try? await spare.execute("SET foreign_key_checks = 0; DO SLEEP(599)", within: .seconds(600)) }
            func loader() async throws -> String? {
                try await site.spare.query("SHOW PROCESSLIST").first { $0.contains("DO SLEEP(599)") }?.first
            }
            try await eventually("the load") { try await loader() != nil }
            let id = try #require(try await loader())
            try await site.expectPitrRefusal("connection \(id) (root@", cut)
            try await site.spare.execute("KILL \(id)")
            try await eventually("the end of the load") { try await loader() == nil }

            let late = try await site.pitr(cut) {
                // The server answers before it has ended the statement, and a client that still writes is another refusal.
                let writer = try await site.spare.value("INSERT INTO shop.gate VALUES (7); SELECT CONNECTION_ID()")
                try await eventually("the writer's end") { try await !site.spare.query("SHOW PROCESSLIST").contains { $0.first == writer } }
            }
            #expect(late.status == .code(1) && late.text.contains("since the plan was made"), "\(late)")
            try await site.restoreDump()
        }

        private func interruption(_ site: Site, _ cut: [String]) async throws {
            let settings = try await site.settings()
            try await site.closeGate()
            let command = try site.beginPitr(cut + ["--no-sync"])
            try await eventually("the cause of the wait") { site.pitrErrors.contains(/metadata lock.*connection [0-9]+ .* holds locks/) }
            command.signal(SIGTERM)
            #expect(try await command.exit(within: .seconds(120)) == .code(1) && site.pitrErrors.contains("--abort"), "\(site.pitrErrors)")
            try await site.openGate()
            #expect(try await site.spare.value("SELECT service_state FROM performance_schema.replication_applier_status") == "OFF")
            #expect(try await site.settings().symmetricDifference(settings).allSatisfy { $0.joined().contains("init_") })
            #expect(try await site.pitr(["--abort"]).text.contains("was aborted"))
            #expect(try await site.settings().symmetricDifference(settings) == [])
            #expect(try await site.pitr(["--abort"]).text.contains("no unfinished recovery"))
        }

        private func oneDatabase(_ site: Site, _ cut: [String], _ moment: Site.Moment) async throws {
            let errant = "ffffffff-71ca-11e1-9e33-c80aa9429562:1"
            try await site.restoreDump()
            try await site.onSpare("DROP DATABASE IF EXISTS crm; SET GLOBAL gtid_purged = '+\(errant)'")
            try await site.expectPitrRefusal("--accept-errant \(errant)", cut)
            let options = cut + ["--accept-errant", errant, "--database", "shop", "--run"]
            let result = try await site.pitr(options)
            #expect(result.status == .code(0) && result.text.contains("EVENT `shop`.`nightly` ENABLE;"), "\(result.text)\(result.errors)")
            #expect(try await site.spare.tableChecksums("shop") == moment.tables)
            #expect(try await site.spare.query("SHOW DATABASES LIKE 'crm'").isEmpty)
            #expect(try await site.pitr(options).text.contains("is already at the recovery point"))
            try await site.expectPitrRefusal("recovered with --database shop", ["--to-end", "--accept-errant", errant])
        }

        private func droppedAccount(_ site: Site) async throws {
            try await site.primary.execute("DROP USER IF EXISTS dba@'127.0.0.1'")
            let moment = try await Site.moment(of: site.primary)
            try await site.store()
            try await site.restoreDump()
            try await site.onSpare("CREATE USER dba@'127.0.0.1'; GRANT ALL ON *.* TO dba@'127.0.0.1'")
            let result = try await site.pitr(["--to-end", "--run"], as: "dba")
            #expect(result.status == .code(0), "\(result.errors)")
            try await site.expectSpare(at: moment)
        }

        @Test("a half-loaded dump is refused, and so is a transaction that would bring a skipped value back, also in a later run")
        func wrongResults() async throws {
            let site = try await Site.forRecovery()
            try await site.primary.execute(
                """
                CREATE TABLE shop.notes (id INT PRIMARY KEY, order_id INT, body JSON,
                    FOREIGN KEY (order_id) REFERENCES shop.orders (id) ON DELETE SET NULL);
                INSERT INTO shop.notes VALUES (1, 1, '[1]'), (2, 2, '[2]');
                """)
            let wrong = try await site.commit(
                "BEGIN; UPDATE shop.stock SET count = -1 WHERE id = 1; DELETE FROM shop.orders WHERE id = 1; COMMIT")
            try await site.primary.execute("UPDATE shop.stock SET count = 5 WHERE id = 2; UPDATE shop.notes SET body = '[3]' WHERE id = 2")
            let sale = try await site.commit("SET binlog_transaction_compression = ON; UPDATE shop.stock SET count = count + 1")
            let note = try await site.commit("UPDATE shop.notes SET body = '[4]' WHERE id = 1")
            try await site.store()
            // Only the log before the backup shows this table.
            try await site.restoreDump()
            try await site.onSpare("DROP TABLE shop.gate")
            try await site.expectPitrRefusal("has or had: shop.gate", ["--to-end"])

            try await site.restoreDump()
            try await site.expectPitrRefusal("--before \(sale) --skip \(wrong)", ["--to-end", "--skip", wrong])
            let first = try await site.pitr(["--before", site.gtid(afterBackup: 4), "--skip", wrong, "--run"])
            try #require(first.status == .code(0), "\(first.errors)")
            try await site.expectPitrRefusal("\(sale) changes a row of shop.stock", ["--to-end"])
            try await site.expectPitrRefusal("--before \(note) ", ["--to-end", "--skip", sale])
            let second = try await site.pitr(["--to-end", "--skip", sale, "--skip", note, "--run"])
            #expect(second.status == .code(0), "\(second.errors)")
            let rows = try await site.spare.query("SELECT count FROM shop.stock; SELECT order_id, body FROM shop.notes")
            #expect(rows == [["0"], ["5"], ["1", "[1]"], ["2", "[3]"]])

            // This is what a newer dump leaves, which contains the skipped transactions.
            let executed = try await site.spare.executedGTIDSet()
            try await site.onSpare("SET GLOBAL read_only = OFF; RESET BINARY LOGS AND GTIDS; SET GLOBAL gtid_purged = '\(executed)'")
            try await site.expectPitrRefusal("a backup seems to have been loaded since", ["--to-end", "--skip", wrong])
        }

        @Test("a skipped value that another source brings back during the recovery is reported")
        func lateConflict() async throws {
            let site = try await Site.forRecovery()
            let wrong = try await site.commit("UPDATE shop.stock SET count = -1 WHERE id = 1")
            _ = try await site.commit("INSERT INTO shop.gate VALUES (1)")
            try await site.store()
            try await site.restoreDump()
            try await site.closeGate()
            let command = try site.beginPitr(["--to-end", "--skip", wrong])
            try await site.waitAtGate()
            // Otherwise the command might stop the channel before the server has applied the late transaction.
            command.signal(SIGSTOP)
            defer { command.signal(SIGCONT) }
            let late = "10000000-1111-1111-1111-111111111111:1"
            try await site.primary.execute("SET gtid_next = '\(late)'; UPDATE shop.stock SET count = count - 1 WHERE id = 1")
            try await site.openGate()
            try await site.spare.waitToApply(late)
            command.signal(SIGCONT)
            #expect(try await command.exit(within: .seconds(120)) == .code(1), "\(site.pitrErrors)")
            #expect(site.pitrErrors.contains("\(late) was committed and applied during the recovery"), "\(site.pitrErrors)")
        }

        @Test("MySQL 5.7 without a binlog is recovered, with a filter and a skipped transaction")
        func oldRelease() async throws {
            try await MySQLRelease.v57.require()
            let site = try await Site([("primary", []), ("spare", ["--skip-log-bin"])], release: .v57, nodes: 1).start(
                after: """
                    CREATE DATABASE shop; CREATE TABLE shop.orders (id INT PRIMARY KEY); INSERT INTO shop.orders VALUES (1);
                    CREATE DATABASE crm; CREATE PROCEDURE crm.p() DO 1;
                    """)
            let tables = try await site.primary.tableChecksums("shop")
            let wrong = try await site.commit("DELETE FROM shop.orders")
            let drop = try await site.commit("DROP TABLE shop.orders")
            try await site.store()
            let result = try await site.pitr(["--before", drop, "--skip", wrong, "--database", "shop", "--run"])
            #expect(result.status == .code(0), "\(result.errors)")
            #expect(try await site.spare.tableChecksums("shop") == tables)
            #expect(try await site.spare.query("SHOW SLAVE STATUS; SHOW DATABASES LIKE 'crm'").isEmpty)

            // A later release gives a table of a dump another collation than the primary has.
            let newer = try await MySQLServer.start("newer", release: .v80)
            try await newer.execute("SET sql_log_bin = 0; CREATE DATABASE shop; CREATE TABLE shop.names (name CHAR(9)) CHARSET utf8mb4")
            try await site.expectPitrRefusal("shop.names has the collation utf8mb4_0900_ai_ci", ["--before", drop], on: newer)
        }
    }
}
