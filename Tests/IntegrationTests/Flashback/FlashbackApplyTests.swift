import Foundation
import Glibc
import TestSupport
import Testing

extension IntegrationTests {
    /// `flashback --repair --whole-rows` on real servers.
    @Suite("Flashback at a server", .serialized) struct FlashbackApply {
        /// The workload's tables whose rows can be undone at a server: not those of MyISAM, and none that a trigger changes.
        private static let tables = ["types", "nokey", "ck", "parent", "child", "pt", "uq"]
        private static let tableOptions = tables.flatMap { ["--table", "fb.\($0)"] }

        /// The settings with which a server's sessions begin.
        private static let hostileDefaults = """
            SET GLOBAL sql_mode='ANSI,TRADITIONAL'; SET GLOBAL time_zone='+09:00'; SET GLOBAL character_set_server=gbk;
            SET GLOBAL collation_server=gbk_bin; SET GLOBAL completion_type=1; SET GLOBAL autocommit=0;
            """

        @discardableResult
        private static func apply(
            to url: String, _ arguments: [String], expecting code: Int32 = 0
        ) async throws -> CommandResult {
            let result = try await Command.run(
                Repository.program("flashback"), ["--yes", "--whole-rows", "--repair", url] + arguments,
                environment: ["MYSQL_PWD": nil, "HOME": "/nonexistent"],
                within: .seconds(300))
            if result.status != .code(code) { throw CommandFailed(description: "flashback ended with \(result.status): \(result.errors)") }
            return result
        }

        @Test(
            "changes of every type and shape are undone exactly on MySQL, whatever settings its sessions begin with",
            arguments: FlashbackWorkload.mysqlOptions)
        func mysql(options: [String]) async throws {
            let server = try await MySQLServer.start("flashback", options: options)
            try await server.execute(FlashbackWorkload.mysqlSetUp(hasExtras: true))
            let before = try await server.flashbackSums(of: Self.tables)
            let file = try await server.binlog(of: FlashbackWorkload.mysqlChanges)
            let after = try await server.flashbackSums(of: Self.tables)
            #expect(after != before)
            try await server.execute(Self.hostileDefaults)

            let executed = try await server.executedGTIDSet()
            try await Self.apply(to: server.flashbackURL, ["--dry-run", file] + Self.tableOptions)
            #expect(try await server.flashbackSums(of: Self.tables) == after)
            #expect(try await server.executedGTIDSet() == executed)
            #expect(try await server.query("SHOW DATABASES LIKE 'kingbus%'").isEmpty)

            try await Self.apply(to: server.flashbackURL, [file] + Self.tableOptions)
            #expect(try await server.flashbackSums(of: Self.tables) == before)
            #expect(try await server.query("SELECT undone=transactions FROM kingbus_flashback.progress") == [["1"]])

            let again = try await Self.apply(to: server.flashbackURL, [file] + Self.tableOptions)
            #expect(again.errors.contains("already undone"))
            #expect(try await server.flashbackSums(of: Self.tables) == before)
        }

        @Test("with --disable-log-bin, no replica gets the undoing, and it is done only once all the same")
        func unlogged() async throws {
            let server = try await MySQLServer.start("flashback")
            try await server.execute("CREATE DATABASE fb; CREATE TABLE fb.t (id INT PRIMARY KEY); INSERT INTO fb.t VALUES (1)")
            let file = try await server.binlog(of: "INSERT INTO fb.t VALUES (2);")
            let executed = try await server.executedGTIDSet()
            try await Self.apply(to: server.flashbackURL, ["--disable-log-bin", file])
            let again = try await Self.apply(to: server.flashbackURL, ["--disable-log-bin", file])
            #expect(again.errors.contains("delete that run from kingbus_flashback_local.progress"), "\(again.errors)")
            #expect(try await server.query("SELECT * FROM fb.t") == [["1"]])
            #expect(try await server.executedGTIDSet() == executed)
        }

        @Test(
            "changes of every type and shape are undone exactly on MariaDB, whatever settings its sessions begin with",
            arguments: [[], ["--binlog-row-metadata=FULL", "--log-bin-compress=ON", "--log-bin-compress-min-len=10"]])
        func mariaDB(options: [String]) async throws {
            let server = try await MariaDBServer.start("flashback", options: options)
            try await server.query(FlashbackWorkload.mariaDBSetUp(hasExtras: true))
            try await server.query("CREATE USER flash@'%' IDENTIFIED BY 'secret'; GRANT ALL ON *.* TO flash@'%'")
            let sums = "CHECKSUM TABLE " + Self.tables.map { "fb.`\($0)`" }.joined(separator: ", ")
            let before = try await server.query(sums)
            try await server.query("FLUSH BINARY LOGS")
            try await server.query(FlashbackWorkload.mariaDBChanges)
            try await server.query("FLUSH BINARY LOGS")
            let after = try await server.query(sums)
            #expect(after != before)
            try await server.query(Self.hostileDefaults)
            let folder = try TemporaryFolder("password")
            let login = ["--password-file", try folder.write("secret\n", to: "password")]
            let url = "mysql://flash@127.0.0.1:\(server.port)"

            try await Self.apply(to: url, login + ["--dry-run", server.binlog(2)] + Self.tableOptions)
            #expect(try await server.query(sums) == after)
            #expect(try await server.query("SHOW DATABASES LIKE 'kingbus%'") == "")

            try await Self.apply(to: url, login + [server.binlog(2)] + Self.tableOptions)
            #expect(try await server.query(sums) == before)
        }

        @Test("a row that was changed later ends the run before its transaction; after the row is restored, the same command continues")
        func conflict() async throws {
            let server = try await MySQLServer.start("flashback")
            try await server.execute(
                "CREATE DATABASE fb; CREATE TABLE fb.t (id INT PRIMARY KEY, v VARCHAR(20)); "
                    + "INSERT INTO fb.t VALUES (1, 'a'), (2, 'a'), (3, 'a')")
            let before = try await server.flashbackSums(of: ["t"])
            let file = try await server.binlog(
                of: """
                    UPDATE fb.t SET v='b' WHERE id=1;
                    BEGIN; UPDATE fb.t SET v='b' WHERE id=2; DELETE FROM fb.t WHERE id=3; COMMIT;
                    INSERT INTO fb.t VALUES (9, 'b');
                    """)
            let last = try #require(Int(try await server.executedGTIDSet().split(separator: "-").last ?? ""))
            let source = try await server.value("SELECT @@server_uuid")
            try await server.execute("UPDATE fb.t SET v='later' WHERE id=2")
            let rows = [["1", "b"], ["2", "later"]]

            for options in [["--dry-run"], [], []] {
                let result = try await Self.apply(to: server.flashbackURL, options + [file], expecting: 5)
                #expect(result.errors.contains(#/at byte \d+: /#))
                #expect(
                    result.errors.contains("\(source):\(last - 1): `fb`.`t`: no row matches the after image of the change: `id`=2"))
                #expect(try await server.query("SELECT * FROM fb.t") == rows + (options.isEmpty ? [] : [["9", "b"]]))
            }

            // A row that has the key of a deleted row.
            try await server.execute("UPDATE fb.t SET v='b' WHERE id=2; INSERT INTO fb.t VALUES (3, 'other')")
            let taken = try await Self.apply(to: server.flashbackURL, [file], expecting: 5)
            #expect(taken.errors.contains("`fb`.`t`: the row `id`=3 cannot be restored: another row has the same key"))
            try await server.execute("DELETE FROM fb.t WHERE id=3")
            try await Self.apply(to: server.flashbackURL, [file])
            #expect(try await server.flashbackSums(of: ["t"]) == before)
        }

        @Test("a row with JSON that SQL cannot create is found by its key, as long as the JSON does not change")
        func opaqueJSON() async throws {
            let server = try await MySQLServer.start("flashback")
            try await server.execute(
                """
                CREATE DATABASE fb; CREATE TABLE fb.j (id INT PRIMARY KEY, n INT, j JSON); CREATE TABLE fb.b (b BLOB, t TIMESTAMP(3), i BIT(9));
                INSERT INTO fb.b VALUES (x'cafe', '2026-11-21 01:02:03.123', b'101010101');
                INSERT INTO fb.j SELECT 1, 1, JSON_ARRAY(b) FROM fb.b; INSERT INTO fb.j SELECT 2, 1, JSON_ARRAY(t) FROM fb.b;
                INSERT INTO fb.j SELECT 3, 1, JSON_ARRAY(i) FROM fb.b; INSERT INTO fb.j VALUES (4, 1, '{"a": 1}');
                """)
            let before = try await server.flashbackSums(of: ["j"])
            let file = try await server.binlog(of: "UPDATE fb.j SET n=2")
            try await server.execute("UPDATE fb.j SET n=3 WHERE id=1")
            let changed = try await Self.apply(to: server.flashbackURL, ["--dry-run", file], expecting: 5)
            #expect(changed.errors.contains("no row matches the after image of the change: `id`=1"))
            try await server.execute("UPDATE fb.j SET n=2 WHERE id=1")
            try await Self.apply(to: server.flashbackURL, ["--dry-run", file])
            try await Self.apply(to: server.flashbackURL, [file])
            #expect(try await server.flashbackSums(of: ["j"]) == before)
        }

        @Test("values that servers store with a warning are found, compared and restored")
        func warnedOf() async throws {
            let server = try await MySQLServer.start("flashback", options: ["--binlog-row-metadata=FULL"])
            let columns = "x FLOAT(8,2), e ENUM('new','done'), s SET('a','b'), n INT"
            try await server.execute(
                """
                SET sql_mode=''; CREATE DATABASE fb; CREATE TABLE fb.keyless (\(columns)); CREATE TABLE fb.keyed (\(columns), PRIMARY KEY (x, n));
                INSERT INTO fb.keyless VALUES (999999.99, 'none', 'a,b', 1), (-999999.99, 'done', '', 2), (100, 'new', 'b', 3);
                INSERT INTO fb.keyed SELECT * FROM fb.keyless;
                """)
            let tables = ["keyless", "keyed"]
            let before = try await server.flashbackSums(of: tables)
            let file = try await server.binlog(
                of: tables.map { "UPDATE fb.\($0) SET s='a', e='new'; DELETE FROM fb.\($0) WHERE n<3; UPDATE fb.\($0) SET x=999999.99;" }
                    .joined())
            let after = try await server.flashbackSums(of: tables)
            let verified = try await Command.run(Repository.program("flashback"), ["--verify", server.flashbackURL, file])
            #expect(verified.status == .code(0), "\(verified.text)\(verified.errors)")
            try await Self.apply(to: server.flashbackURL, [file])
            #expect(try await server.flashbackSums(of: tables) == before)

            // The same with SQL, after the changes were made again.
            let folder = try TemporaryFolder("undo")
            for (input, name) in [(try #require(try server.binlogFiles.last), "redo.sql"), (file, "undo.sql")] {
                _ = try await Command.succeed(Repository.program("flashback"), ["-o", folder.path(name), input])
                try await server.query(contentsOf: folder.path(name))
                #expect(try await server.flashbackSums(of: tables) == (name == "redo.sql" ? after : before))
            }
        }

        @Test("a statement that was run again is undone again")
        func again() async throws {
            let server = try await MySQLServer.start("flashback")
            try await server.execute(
                "CREATE DATABASE fb; CREATE TABLE fb.t (id INT PRIMARY KEY, v VARCHAR(20)); INSERT INTO fb.t VALUES (1, 'a')")
            let before = try await server.flashbackSums(of: ["t"])
            for _ in 0..<2 {
                let file = try await server.binlog(of: "DELETE FROM fb.t")
                let undone = try await Self.apply(to: server.flashbackURL, [file])
                #expect(!undone.errors.contains("already undone"))
                #expect(try await server.flashbackSums(of: ["t"]) == before)
            }
        }

        @Test("tables without transactions, and tables that are gone, are refused before anything is changed")
        func refusals() async throws {
            let server = try await MySQLServer.start("flashback")
            try await server.execute(FlashbackWorkload.mysqlSetUp(hasExtras: true))
            let file = try await server.binlog(of: FlashbackWorkload.mysqlChanges)
            let after = try await server.flashbackSums(of: FlashbackWorkload.mysqlTables)
            try await server.execute("ALTER TABLE fb.pt RENAME COLUMN z TO renamed; DROP TABLE fb.uq")
            let myISAM = try await Self.apply(to: server.flashbackURL, [file, "--table", "fb.my-isam"], expecting: 3)
            #expect(myISAM.errors.contains("`fb`.`my-isam` uses the non-transactional storage engine MyISAM"))
            #expect(try await server.query("SHOW DATABASES LIKE 'kingbus%'").isEmpty)
            let dropped = try await Self.apply(to: server.flashbackURL, [file, "--table", "fb.uq"], expecting: 3)
            #expect(dropped.errors.contains("`fb`.`uq` no longer exists: DROP TABLE"))
            let sums = try await server.flashbackSums(of: FlashbackWorkload.mysqlTables.filter { $0 != "uq" })
            #expect(sums == after.filter { $0[0] != "fb.uq" })
        }

        @Test("many rows with foreign keys are undone in statements that fit into max_allowed_packet")
        func smallPackets() async throws {
            let server = try await MySQLServer.start("flashback")
            let names = (0..<3000).map { "(LPAD(\($0), 200, 'x'))" }.joined(separator: ",")
            try await server.execute(
                """
                CREATE DATABASE fb; CREATE TABLE fb.parent (name VARCHAR(200) PRIMARY KEY);
                CREATE TABLE fb.child (name VARCHAR(200) PRIMARY KEY, FOREIGN KEY (name) REFERENCES fb.parent (name));
                INSERT INTO fb.parent VALUES \(names); INSERT INTO fb.child SELECT name FROM fb.parent;
                """)
            let before = try await server.flashbackSums(of: ["parent", "child"])
            let file = try await server.binlog(
                of: "INSERT INTO fb.parent SELECT REPLACE(name, 'x', 'y') FROM fb.child; DELETE FROM fb.child")
            try await server.execute("SET GLOBAL max_allowed_packet = 32768")
            try await Self.apply(to: server.flashbackURL, [file])
            #expect(try await server.flashbackSums(of: ["parent", "child"]) == before)
        }

        @Test("a row that does not fit into its column any more is not restored, and one of many megabytes is")
        func sizes() async throws {
            let server = try await MySQLServer.start("flashback")
            try await server.execute(
                """
                CREATE DATABASE fb; CREATE TABLE fb.t (id INT PRIMARY KEY, v VARCHAR(20) CHARSET utf8mb4);
                CREATE TABLE fb.big (id INT PRIMARY KEY, b LONGBLOB);
                INSERT INTO fb.t VALUES (1, '漢'); INSERT INTO fb.big VALUES (1, REPEAT(x'00ff', 10 << 20));
                """)
            let before = try await server.flashbackSums(of: ["big"])
            let file = try await server.binlog(of: "DELETE FROM fb.t; DELETE FROM fb.big")
            try await server.execute("SET GLOBAL max_allowed_packet=16<<20")
            let long = try await Self.apply(to: server.flashbackURL, [file, "--table", "big"], expecting: 1)
            #expect(long.errors.contains("increase max_allowed_packet"))
            try await server.execute("SET GLOBAL max_allowed_packet=1<<30")
            try await Self.apply(to: server.flashbackURL, [file, "--table", "big"])
            #expect(try await server.flashbackSums(of: ["big"]) == before)

            try await server.execute("ALTER TABLE fb.t MODIFY v VARCHAR(20) CHARSET latin1")
            let cut = try await Self.apply(to: server.flashbackURL, [file, "--table", "t"], expecting: 3)
            #expect(cut.errors.contains("does not fit into varchar(20) in latin1: ALTER TABLE fb.t MODIFY v"), "\(cut.errors)")
            #expect(try await server.query("SELECT * FROM fb.t").isEmpty)
        }

        @Test("if the server refuses a statement, its own message is printed, and nothing is changed")
        func permissions() async throws {
            let server = try await MySQLServer.start("flashback")
            try await server.execute(
                """
                CREATE DATABASE fb; CREATE TABLE fb.t (id INT PRIMARY KEY);
                CREATE USER reader@'127.0.0.1' IDENTIFIED BY 'secret'; GRANT SELECT, TRIGGER ON fb.* TO reader@'127.0.0.1';
                """)
            let file = try await server.binlog(of: "INSERT INTO fb.t VALUES (1)")
            let folder = try TemporaryFolder("password")
            let login = ["--password-file", try folder.write("secret\n", to: "password")]
            let reader = "mysql://reader@127.0.0.1:\(server.port)"
            let denied = try await Self.apply(to: reader, login + [file], expecting: 77)
            #expect(denied.errors.contains("(error 1044)"))
            #expect(try await Self.apply(to: reader, login + ["--dry-run", file], expecting: 77).errors.contains("(error 1142)"))
            #expect(try await Self.apply(to: reader, [file], expecting: 77).errors.contains("rejected the login of 'reader'"))
            try await server.execute("SET GLOBAL super_read_only=ON")
            #expect(try await Self.apply(to: server.flashbackURL, [file], expecting: 1).errors.contains("read-only"))
            #expect(try await server.query("SELECT * FROM fb.t") == [["1"]])
            try await Self.apply(to: "mysql://root@127.0.0.1:1", [file], expecting: 69)
        }

        /// Many transactions with equal rows. Their number shows if a transaction was undone twice, or not at all.
        private static let manyTransactions = 1500
        private static let manySetUp = """
            CREATE DATABASE fb;
            CREATE TABLE fb.log (a INT, b VARCHAR(10));
            CREATE TABLE fb.t (id INT PRIMARY KEY, n INT);
            INSERT INTO fb.log WITH RECURSIVE s(n) AS (SELECT 1 UNION ALL SELECT n+1 FROM s WHERE n<900) SELECT 7, 'same' FROM s;
            INSERT INTO fb.t WITH RECURSIVE s(n) AS (SELECT 1 UNION ALL SELECT n+1 FROM s WHERE n<50) SELECT n, 0 FROM s;
            """
        private static var manyChanges: String {
            (0..<manyTransactions).map { number in
                number % 2 == 0
                    ? "BEGIN; DELETE FROM fb.log LIMIT 1; UPDATE fb.t SET n=n+1 WHERE id=\(number % 50 + 1); COMMIT;"
                    : "INSERT INTO fb.log VALUES (7, 'same');"
            }.joined(separator: "\n")
        }

        /// Repeats the command until it has succeeded, and kills it or the server while it runs.
        private func interrupted(
            _ server: MySQLServer, _ file: String, by end: (ChildProcess) async throws -> ExitStatus
        ) async throws -> [ExitStatus] {
            var statuses: [ExitStatus] = []
            let folder = try TemporaryFolder("interrupted")
            while statuses.last != .code(0), statuses.count < 20 {
                let undone = try? await server.value("SELECT SUM(undone) FROM kingbus_flashback.progress")
                let aim = (undone.flatMap { Int($0) } ?? 0) + 200
                let process = try ChildProcess(
                    Repository.program("flashback"), ["--yes", "--whole-rows", "--repair", server.flashbackURL, file],
                    environment: ["MYSQL_PWD": nil],
                    standardError: folder.path("errors"))
                // With longer pauses between the checks, a fast run could end before the next one.
                try await eventually("\(aim) transactions to be undone, or all", pausingUpTo: .milliseconds(10)) {
                    if !process.isRunning { return true }
                    return Int(try await server.value("SELECT SUM(undone) FROM kingbus_flashback.progress")) ?? 0 >= aim
                }
                statuses.append(aim < Self.manyTransactions ? try await end(process) : try await process.exit(within: .seconds(120)))
            }
            return statuses
        }

        @Test("after it was killed, the same command continues, and undoes each transaction exactly once")
        func killedTool() async throws {
            let server = try await MySQLServer.start("flashback")
            try await server.execute(Self.manySetUp)
            let before = try await server.flashbackSums(of: ["log", "t"])
            let file = try await server.binlog(of: Self.manyChanges)
            let statuses = try await interrupted(server, file) { process in
                await process.kill()
                return try #require(process.exitStatus)
            }
            #expect(statuses.filter { $0 == .signal(SIGKILL) }.count >= 3)
            #expect(statuses.last == .code(0))
            #expect(try await server.flashbackSums(of: ["log", "t"]) == before)
            #expect(try await server.query("SELECT undone, transactions FROM kingbus_flashback.progress") == [["1500", "1500"]])
        }

        @Test(
            "if the binlog also has the command's own changes, the same command continues, and then does nothing")
        func growingBinlog() async throws {
            let server = try await MySQLServer.start("flashback")
            try await server.execute(Self.manySetUp)
            let before = try await server.flashbackSums(of: ["log", "t"])
            try await server.execute("FLUSH BINARY LOGS")
            try await server.execute(Self.manyChanges)
            let file = try #require(try server.binlogFiles.last)
            let statuses = try await interrupted(server, file) { process in
                await process.kill()
                return try #require(process.exitStatus)
            }
            #expect(statuses.filter { $0 == .signal(SIGKILL) }.count >= 3)
            #expect(statuses.last == .code(0))
            let again = try await Self.apply(to: server.flashbackURL, [file])
            #expect(again.errors.contains("all 1500 transactions were already undone"), "\(again.errors)")
            #expect(try await server.flashbackSums(of: ["log", "t"]) == before)
            #expect(try await server.query("SELECT undone, transactions FROM kingbus_flashback.progress") == [["1500", "1500"]])
        }

        @Test("if two commands undo the same changes at the same time, each transaction is undone once")
        func twoTools() async throws {
            let server = try await MySQLServer.start("flashback")
            try await server.execute(Self.manySetUp)
            let before = try await server.flashbackSums(of: ["log", "t"])
            let file = try await server.binlog(of: Self.manyChanges)
            let processes = try (0..<2).map { _ in
                try ChildProcess(
                    Repository.program("flashback"), ["--yes", "--whole-rows", "--repair", server.flashbackURL, file],
                    environment: ["MYSQL_PWD": nil])
            }
            var statuses: [ExitStatus] = []
            for process in processes { statuses.append(try await process.exit(within: .seconds(120))) }
            #expect(statuses.contains(.code(0)) || statuses == [.code(1), .code(1)])
            try await Self.apply(to: server.flashbackURL, [file])
            #expect(try await server.flashbackSums(of: ["log", "t"]) == before)
        }

        @Test(
            "after the server was killed and restarted, the same command continues, and undoes each transaction exactly once")
        func killedServer() async throws {
            let server = try await MySQLServer.start("flashback")
            try await server.execute(Self.manySetUp)
            let before = try await server.flashbackSums(of: ["log", "t"])
            let file = try await server.binlog(of: Self.manyChanges)
            let statuses = try await interrupted(server, file) { process in
                await server.kill()
                let status = try await process.exit(within: .seconds(60))
                try await server.start()
                return status
            }
            #expect(statuses.filter { $0 == .code(69) }.count >= 3)
            #expect(statuses.last == .code(0))
            #expect(try await server.flashbackSums(of: ["log", "t"]) == before)
        }
    }
}

extension MySQLServer {
    /// The URL with which tools connect to this server as root, without a password.
    var flashbackURL: String { "mysql://root@127.0.0.1:\(port)" }
}
