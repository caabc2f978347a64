import Foundation
import TestSupport
import Testing

extension IntegrationTests {
    /// `flashback --rewind`, as a node runs it for a former primary. These tests need no cluster, so they can try many kinds of changes.
    @Suite("Rewind", .serialized) struct Rewind {
        private static let user = """
            CREATE ROLE undoing; GRANT SELECT, INSERT, UPDATE, DELETE, CREATE, DROP, TRIGGER, PROCESS, SYSTEM_VARIABLES_ADMIN ON *.* TO undoing;
            CREATE USER kingbus DEFAULT ROLE undoing;
            """
        private static let applier = "GRANT REPLICATION_APPLIER ON *.* TO undoing;"
        private static let tables = """
            CREATE DATABASE fb; USE fb; CREATE TABLE t (id INT PRIMARY KEY, n INT, b BLOB); CREATE TABLE nokey (n INT);
            INSERT INTO t VALUES (1, 0, ''), (2, 0, ''), (3, 0, ''), (4, 0, ''); INSERT INTO nokey VALUES (1), (1);
            """

        /// Changes of a server, and what is needed to undo them.
        private struct Surplus {
            let server: MySQLServer
            let arguments: [String]

            /// Runs each text in a session of its own.
            init(_ sessions: [String], at server: MySQLServer) async throws {
                let before = try await server.executedGTIDSet()
                for sql in sessions { try await server.execute("USE fb; \(sql)") }
                let gtids = try await server.value("SELECT GTID_SUBTRACT(@@gtid_executed, '\(before)')").replacing("\n", with: "")
                let files = try await server.query("SHOW BINARY LOGS").map { server.folder.path("data/\($0[0])") }
                self.server = server
                arguments = ["--gtid", gtids] + files
            }

            /// - Parameter refusal: a part of the last line; nil if the undoing must succeed.
            func rewind(refusal: String? = nil, sourceLocation: SourceLocation = #_sourceLocation) async throws {
                let result = try await Command.run(
                    Repository.program("flashback"),
                    ["--apply", "mysql://kingbus@127.0.0.1:\(server.port)", "--rewind", "--disable-log-bin"] + arguments,
                    environment: ["MYSQL_PWD": nil, "HOME": "/nonexistent"])
                #expect(result.status == .code(refusal == nil ? 0 : 3), "\(result.errors)", sourceLocation: sourceLocation)
                guard let refusal else { return }
                let last = result.errors.split(separator: "\n").last ?? ""
                #expect(
                    last.contains(refusal) && !last.contains("--") && !last.contains("output"), "\(last)", sourceLocation: sourceLocation)
            }
        }

        @Test("changes of every type and shape are undone without firing triggers", arguments: FlashbackWorkload.mysqlOptions)
        func triggers(options: [String]) async throws {
            let server = try await MySQLServer.start("rewind", options: options)
            try await server.execute(Self.user + Self.applier + FlashbackWorkload.mysqlSetUp(hasExtras: true))
            // Tables without transactions and cascades that are not in the binlog are refused.
            try await server.execute(
                """
                CREATE TABLE fb.fired (name VARCHAR(64)); ALTER TABLE fb.`my-isam` ENGINE = InnoDB;
                ALTER TABLE fb.child DROP FOREIGN KEY child_ibfk_1
                """)
            for table in try await server.query("SHOW TABLES FROM fb").map({ $0[0] }) where table != "fired" {
                for kind in ["INSERT", "UPDATE", "DELETE"] {
                    try await server.execute(
                        "CREATE TRIGGER fb.`\(table)_\(kind)` AFTER \(kind) ON fb.`\(table)` FOR EACH ROW INSERT INTO fb.fired VALUES ('\(kind)')"
                    )
                }
            }
            let before = try await server.tableChecksums("fb")
            let surplus = try await Surplus([FlashbackWorkload.mysqlChanges], at: server)
            #expect(try await server.tableChecksums("fb") != before)
            try await surplus.rewind()
            #expect(try await server.tableChecksums("fb") == before)
        }

        @Test("a transaction that comes while the question waits is a reason to refuse")
        func afterQuestion() async throws {
            let server = try await MySQLServer.start("rewind", options: [])
            try await server.execute(Self.user + Self.tables)
            let surplus = try await Surplus(["UPDATE t SET n = 5"], at: server)
            let arguments = ["--apply", "mysql://root@127.0.0.1:\(server.port)", "--rewind", "--disable-log-bin"] + surplus.arguments
            let late = try await Dialogue.agree(to: (Repository.program("flashback"), arguments)) {
                try await server.execute("INSERT INTO fb.nokey VALUES (2)")
            }
            #expect(late.status == .code(3), "\(late)")
            #expect(try await server.value("SELECT SUM(n) FROM fb.t") == "20")
        }

        @Test("a server with another server_uuid is not changed")
        func otherServer() async throws {
            let server = try await MySQLServer.start("rewind", options: [])
            try await server.execute(Self.user + Self.tables)
            let surplus = try await Surplus(["UPDATE t SET n = 5"], at: server)
            let own = try await server.value("SELECT @@server_uuid")
            let start: [String] = ["--apply", "mysql://kingbus@127.0.0.1:\(server.port)", "--rewind", "--disable-log-bin", "--target-uuid"]
            for uuid in ["11111111-1111-1111-1111-111111111111", own] {
                let result = try await Command.run(
                    Repository.program("flashback"), start + [uuid] + surplus.arguments,
                    environment: ["MYSQL_PWD": nil, "HOME": "/nonexistent"])
                let value = try await server.value("SELECT n FROM fb.t WHERE id = 1")
                #expect(result.status == .code(uuid == own ? 0 : 69), "\(result.errors)")
                #expect(value == (uuid == own ? "0" : "5"))
            }
        }

        @Test("a trigger needs a privilege only if the undoing would fire it, and its rows are compared like others")
        func triggerKinds() async throws {
            let server = try await MySQLServer.start("rewind", options: ["--replica-skip-errors=1062"])
            try await server.execute(
                Self.user + Self.tables + "CREATE TRIGGER note AFTER INSERT ON t FOR EACH ROW INSERT INTO nokey VALUES (1)")
            let before = try await server.tableChecksums("fb")
            try await Surplus(["INSERT INTO t VALUES (9, 9, ''); UPDATE t SET n = 5"], at: server).rewind()
            #expect(try await server.tableChecksums("fb") == before)

            let deleted = try await Surplus(["DELETE FROM t WHERE id = 1"], at: server)
            try await deleted.rewind(refusal: "(privilege): GRANT REPLICATION_APPLIER ON *.* TO `kingbus`@`%`")
            try await server.execute(Self.applier + "SET sql_log_bin = OFF; INSERT INTO fb.t VALUES (1, 7, '')")
            try await deleted.rewind(refusal: "(data): ")

            try await server.execute("CREATE TRIGGER fb.other AFTER UPDATE ON fb.t FOR EACH ROW SET @n = 1")
            let updated = try await Surplus(["UPDATE t SET n = 1 WHERE id = 2", "SET sql_log_bin = OFF; UPDATE t SET b = 'x'"], at: server)
            try await updated.rewind(refusal: "no row matches the after image of the change")
            #expect(try await server.value("SELECT n FROM fb.t WHERE id = 2") == "1")
        }

        @Test("XA statements of every kind are undone, also twice and across a crash", arguments: [false, true])
        func xa(hasTriggers: Bool) async throws {
            let options = ["--binlog-transaction-compression=\(hasTriggers)", "--sync-binlog=1", "--innodb-flush-log-at-trx-commit=1"]
            let server = try await MySQLServer.start("rewind", options: options)
            try await server.execute(Self.user + Self.tables)
            if hasTriggers {
                try await server.execute(
                    Self.applier + "CREATE TRIGGER fb.more BEFORE UPDATE ON fb.t FOR EACH ROW SET NEW.b = CONCAT(NEW.b, 'x')")
            }
            let prepare = MySQLServer.preparing
            try await server.execute(prepare("committed", "UPDATE fb.t SET n = 1 WHERE id = 1; UPDATE fb.t SET n = n + 1 WHERE id = 1"))
            try await server.execute(prepare("dropped", "DELETE FROM fb.t WHERE id = 2; INSERT INTO fb.t VALUES (2, 2, 'new')"))
            try await server.execute(prepare("open", "UPDATE fb.t SET n = 4 WHERE id = 4"))
            let before = try await server.tableChecksums("fb")
            let surplus = try await Surplus(
                [
                    "XA COMMIT 'committed'; XA ROLLBACK 'dropped'; UPDATE t SET n = n + 10 WHERE id IN (1, 2, 3)",
                    prepare("both", "UPDATE t SET n = n + 100 WHERE id = 3") + "; XA COMMIT 'both'",
                    prepare("neither", "DELETE FROM t WHERE id = 3") + "; XA ROLLBACK 'neither'",
                    "XA START 'one'; INSERT INTO nokey VALUES (1); XA END 'one'; XA COMMIT 'one' ONE PHASE",
                    // These lock rows that must be undone, and the second one has an XID that must be prepared again.
                    prepare("new", "DELETE FROM t WHERE id = 3; DELETE FROM nokey"), prepare("committed", "DELETE FROM t WHERE id = 1"),
                ], at: server)
            for _ in 0..<2 {
                try await surplus.rewind()
                #expect(try await server.tableChecksums("fb") == before)
                #expect(try await server.preparedXA() == ["committed", "dropped", "open"])
            }
            await server.kill()
            try await server.start()
            try await server.execute("XA COMMIT 'committed'; XA COMMIT 'dropped'; XA ROLLBACK 'open'")
            #expect(
                try await server.query("SELECT * FROM fb.t") == [
                    ["1", "2", hasTriggers ? "xx" : ""], ["2", "2", "new"], ["3", "0", ""], ["4", "0", ""],
                ])
        }

        @Test(
            "many rows are undone with few statements, and one by one beside a row that a prepared transaction locks",
            arguments: [false, true])
        func manyRows(rollsBackOnTimeout: Bool) async throws {
            let server = try await MySQLServer.start("rewind", options: ["--innodb-rollback-on-timeout=\(rollsBackOnTimeout)"])
            func counter(_ name: String) async throws -> Int {
                try #require(Int(try await server.query("SHOW GLOBAL STATUS LIKE '\(name)'")[0][1]))
            }
            let few = (1...9).map { "(\($0), 0)" }.joined(separator: ",")
            try await server.execute(
                Self.user + Self.tables + "CREATE TABLE few (id INT PRIMARY KEY, n INT); INSERT INTO few VALUES \(few); ANALYZE TABLE few")
            let before = try await server.tableChecksums("fb")
            let rows = (5..<5000).map { "(\($0), 0, '')" }.joined(separator: ",")
            let statements = try await counter("Questions")
            try await Surplus(["INSERT INTO t VALUES \(rows); UPDATE t SET n = id"], at: server).rewind()
            #expect(try await counter("Questions") - statements < 500)
            #expect(try await server.tableChecksums("fb") == before)

            try await server.execute(MySQLServer.preparing("open", "UPDATE fb.few SET n = 9 WHERE id = 9"))
            let updates = (1...8).map { "UPDATE few SET n = 1 WHERE id = \($0);" }.joined()
            // The INSERT is undone before the wait. With its equal rows, a second undoing would not fail.
            try await Surplus(["BEGIN; \(updates) COMMIT; INSERT INTO nokey VALUES (1)"], at: server).rewind()
            #expect(try await counter("Innodb_row_lock_waits") == 1)
            #expect(try await server.tableChecksums("fb") == before)
        }

        @Test("the server's settings do not change the result")
        func settings() async throws {
            let server = try await MySQLServer.start("rewind", options: ["--partial-revokes=ON"])
            try await server.execute(
                Self.user + Self.tables + """
                    CREATE DATABASE other; REVOKE SELECT, TRIGGER ON other.* FROM undoing; REVOKE SELECT, INSERT ON mysql.* FROM undoing;
                    /*!80030 SET sql_generate_invisible_primary_key = ON */; CREATE TABLE generated_key (n INT);
                    """)
            let before = try await server.tableChecksums("fb")
            let surplus = try await Surplus(
                [
                    "UPDATE t SET n = 1; DELETE FROM t WHERE id = 2; INSERT INTO nokey VALUES (1); INSERT INTO generated_key VALUES (1), (1)",
                    "SET binlog_row_image = MINIMAL; INSERT INTO t (id) VALUES (7)", "SET binlog_row_image = NOBLOB; UPDATE t SET n = 2",
                    "/*!80300 SET gtid_next = 'AUTOMATIC:job' */; INSERT INTO t VALUES (8, 8, '')",
                ], at: server)
            let settings = [
                "autocommit": "0", "sql_mode": "'ANSI,TRADITIONAL,NO_BACKSLASH_ESCAPES'", "sql_require_primary_key": "1",
                "sql_safe_updates": "1",
                "transaction_read_only": "1", "default_storage_engine": "MEMORY", "max_execution_time": "1", "sql_select_limit": "1",
                "max_join_size": "1", "wait_timeout": "1", "sql_quote_show_create": "0", "transaction_isolation": "'SERIALIZABLE'",
            ]
            try await server.execute(
                "/*!80030 SET GLOBAL show_gipk_in_create_table_and_information_schema = OFF */; SET "
                    + settings.map { "GLOBAL \($0) = \($1)" }.joined(separator: ", "))
            try await surplus.rewind()
            try await server.execute("SET " + settings.keys.map { "GLOBAL \($0) = DEFAULT" }.joined(separator: ", "))
            #expect(try await server.tableChecksums("fb") == before)
        }

        @Test("JSON that SQL cannot create comes back as a row event")
        func inexactJSON() async throws {
            let server = try await MySQLServer.start("rewind")
            try await server.execute(
                Self.user + Self.applier + Self.tables
                    + "CREATE TABLE d (id INT PRIMARY KEY, j JSON); INSERT INTO d SELECT id, JSON_ARRAY(b) FROM t")
            let before = try await server.tableChecksums("fb")
            try await Surplus(["DELETE FROM d"], at: server).rewind()
            #expect(try await server.tableChecksums("fb") == before)
        }

        @Test("what cannot be undone is refused with its cause, and nothing is changed")
        func refusals() async throws {
            let server = try await MySQLServer.start("rewind", options: ["--partial-revokes=ON", "--loose-innodb-native-foreign-keys=ON"])
            try await server.execute(
                Self.user + Self.tables + """
                    CREATE TABLE plain (n INT) ENGINE = MyISAM; CREATE TABLE documents (id INT PRIMARY KEY, j JSON);
                    CREATE TABLE fixed (b BINARY(2)); INSERT INTO fixed VALUES ('ab'); INSERT INTO documents SELECT 1, JSON_ARRAY(b) FROM fixed;
                    CREATE TABLE child (t INT, FOREIGN KEY (t) REFERENCES t (id) ON DELETE CASCADE);
                    CREATE DATABASE other; CREATE TABLE other.t (n INT); REVOKE INSERT ON other.* FROM undoing;
                    """)
            let cases = [
                ("UPDATE t SET n = 1; ALTER TABLE t ADD extra INT", "DDL: ALTER TABLE t ADD extra INT"),
                ("DELETE FROM t WHERE id = 4", "ON DELETE CASCADE"),
                ("SET binlog_format = STATEMENT; UPDATE t SET n = 2", "a statement without row images"),
                ("SET binlog_row_image = MINIMAL; UPDATE t SET n = 3", "binlog_row_image was not FULL"),
                ("INSERT INTO plain VALUES (1)", "(data): `fb`.`plain` uses the non-transactional storage engine MyISAM"),
                ("DELETE FROM documents", "(privilege): GRANT REPLICATION_APPLIER"),
                ("INSERT INTO other.t VALUES (1)", "(privilege): GRANT INSERT ON `other`.* TO `kingbus`@`%`"),
            ]
            for (index, (sql, refusal)) in cases.enumerated() {
                let surplus = try await Surplus([sql, MySQLServer.preparing("x\(index)", "INSERT INTO nokey VALUES (2)")], at: server)
                let before = try await server.tableChecksums("fb")
                try await surplus.rewind(refusal: refusal)
                #expect(try await server.tableChecksums("fb") == before)
                try await server.execute("XA ROLLBACK 'x\(index)'")
            }
            // A table there could have a foreign key that cascades.
            try await server.execute("REVOKE SELECT, UPDATE, DELETE, CREATE, DROP, TRIGGER ON other.* FROM undoing")
            try await Surplus(["DELETE FROM nokey LIMIT 1"], at: server).rewind(refusal: "(privilege): GRANT SELECT ON `other`.*")

            try await server.execute(MySQLServer.preparing("earlier", "INSERT INTO fb.nokey VALUES (5)"))
            try await Surplus(["INSERT INTO nokey VALUES (6)"], at: server).rewind(refusal: "(data): a prepared XA transaction")
        }
    }
}
