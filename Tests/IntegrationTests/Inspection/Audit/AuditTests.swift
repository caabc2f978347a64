import Foundation
import TestSupport
import Testing

extension IntegrationTests {
    /// The questions of an auditor. The cases of a test share its server.
    @Suite("Audits", .serialized) struct Audits {
        @Test("an answer is right, can be handed in, and says what it lacks")
        func answers() async throws {
            let mysql = try await MySQLServer.start(
                "audit",
                options: ["--binlog-row-metadata=MINIMAL", "--binlog-rows-query-log-events=ON", "--loose-innodb-native-foreign-keys=ON"])
            let audit = Audit(mysql)
            await audit.server.check([
                "statements": audit.namesStatements, "cascades": audit.namesCascades, "former definitions": audit.namesFormerDefinitions,
                "XA": audit.marksRollback,
                "keys": audit.followsKeys, "names": audit.followsNames, "a server": audit.usesOldDefinition,
                "objects": audit.selectsByObject, "gaps": audit.namesGaps, "CSV": audit.writesCSV, "hiding": audit.redacts,
                "former names": audit.redactsFormerNames, "binary text": audit.showsBinaryText, "a password": audit.namesSpace,
                "rollback SQL": audit.commentsSQL, "account rows": audit.masksAccountRows, "replays": audit.replaysOrStops,
                "a pipe": audit.checksEndOfPipe,
            ])
        }

        @Test("without GTIDs, --verify finds a missing file and a lost end")
        func files() async throws {
            let audit = Audit(try await MySQLServer.start("audit", options: ["--gtid-mode=OFF"]))
            let files = try await audit.write(
                "UPDATE t SET price=1; FLUSH BINARY LOGS; UPDATE t SET price=2; FLUSH BINARY LOGS; DELETE FROM t")
            try await audit.inspect(["--verify"] + files)
            #expect(try await audit.inspect(["--verify", files[0], files[2]], expecting: 65).text.contains("a file is missing"))
            #expect(try await audit.inspect(files + [audit.server.url]).errors.contains("may appear twice"))
            let folder = try TemporaryFolder("cut")
            let events = try await audit.inspect([files[0]]).text
            let end = try #require(events.firstMatch(of: /(\d+) +\S+ +\d+ +Rotate/).flatMap { Int($0.1) })
            let cut = try folder.write(Array(Data(contentsOf: URL(filePath: files[0])).prefix(end)), "cut")
            #expect(try await audit.inspect(["--verify", cut]).errors.contains("does not end with Rotate or Stop"))
        }
    }
}

private struct Audit: Sendable {
    let mysql: MySQLServer
    let server: RepairedServer

    init(_ mysql: MySQLServer) { (self.mysql, server) = (mysql, RepairedServer(mysql)) }

    /// Runs statements on a new table `t` with two rows, and returns the binlog files that they are in.
    func write(_ sql: String, after more: String = "DO 0") async throws -> [String] {
        try await server.begin(with: "\(RepairedServer.items(2)); \(more)")
        let first = try await mysql.binlogEnd().file
        try await server.run("SET NAMES utf8mb4; \(sql)")
        return try await mysql.query("SHOW BINARY LOGS").map { $0[0] }.drop { $0 != first }.map { mysql.folder.path("data/\($0)") }
    }

    @discardableResult
    func inspect(_ arguments: [String], expecting code: Int32 = 0, line: Int = #line) async throws -> CommandResult {
        let result = try await Command.run(
            Repository.program("binlog-inspect"), ["--schema", server.url] + arguments, environment: RepairedServer.environment)
        guard result.status == .code(code) else {
            throw CommandFailed(description: "line \(line): \(arguments) ended with \(result.status): \(result.errors)")
        }
        return result
    }

    private func expect(_ text: String, has parts: [String], not others: [String] = [], sourceLocation: SourceLocation = #_sourceLocation) {
        #expect(parts.filter { !text.contains($0) } + others.filter { text.contains($0) } == [], "\(text)", sourceLocation: sourceLocation)
    }

    func namesStatements() async throws {
        let files = try await write("SET binlog_format=STATEMENT; UPDATE t SET price=77; TRUNCATE t")
        expect(
            try await inspect(["--history", "fb.t", "--where", "id=1"] + files).text,
            has: ["SET price=77", "may have changed", "TRUNCATE t"])
        for filter in [["--changed", "price"], ["--format", "summary"]] {
            expect(try await inspect(filter + files).errors, has: ["statements without row images", "SET price=77"])
        }
        expect(try await inspect(["--type", "delete"] + files).errors, has: ["statements without row images", "TRUNCATE t"])
        expect(try await inspect(["--history", "fb.t", "--type", "update"] + files).text, has: ["SET price=77"], not: ["TRUNCATE t"])
        for story in [["--history", "fb.t"], ["--format", "csv", "--table", "fb.t"]] {
            let result = try await inspect(story + ["--changed", "price"] + files)
            expect(result.text, has: ["SET price=77", "may have changed", "TRUNCATE t"])
            expect(result.errors, has: [], not: ["without row images", "TRUNCATE t"])
        }
        expect(try await inspect(["--type", "ddl", "--format", "summary"] + files).errors, has: [], not: ["selects nothing"])
    }

    func namesCascades() async throws {
        let child = "CREATE TABLE child (id INT PRIMARY KEY, t INT, FOREIGN KEY (t) REFERENCES t (id) ON DELETE CASCADE ON UPDATE CASCADE)"
        for (sql, isNamed) in [("UPDATE t SET price=0", false), ("UPDATE t SET id=9 WHERE id=1", true), ("DELETE FROM t", true)] {
            let errors = try await inspect(["--history", "fb.child"] + write(sql, after: child)).errors
            #expect(errors.contains("does not log cascades") == isNamed, "\(sql): \(errors)")
        }
    }

    func namesFormerDefinitions() async throws {
        let files = try await write(
            "UPDATE t SET stock=1; ALTER TABLE t RENAME COLUMN price TO former, RENAME COLUMN stock TO price; ALTER TABLE child DROP FOREIGN KEY f",
            after: "CREATE TABLE child (id INT PRIMARY KEY, t INT, CONSTRAINT f FOREIGN KEY (t) REFERENCES t (id) ON DELETE CASCADE)")
        expect(try await inspect(["--changed", "price"] + files).errors, has: ["the current one was called `stock`"])
        expect(try await inspect(["--history", "fb.child"] + files).text, has: ["DROP FOREIGN KEY f"])
        expect(try await inspect(["--history", "fb.child"] + files).errors, has: ["a foreign key that has since been dropped"])
    }

    func marksRollback() async throws {
        let files = try await write("XA START 'x'; UPDATE t SET price=0; XA END 'x'; XA PREPARE 'x'; XA ROLLBACK 'x'")
        for format in ["text", "csv"] {
            expect(try await inspect(["--history", "fb.t", "--format", format] + files).text, has: ["were rolled back"])
        }
        expect(try await inspect(["--table", "fb.t"] + files).text, has: ["xid=X'78'", "XA ROLLBACK X'78'"])
        expect(try await inspect(["--format", "summary"] + files).errors, has: ["the counts include rows of XA"])
        let last = try #require(try await mysql.executedGTIDSet().firstMatch(of: /^([^:]+):\d+-(\d+)/))
        expect(
            try await inspect(["--history", "fb.t", "--exclude-gtid", "\(last.1):\(last.2)"] + files).errors,
            has: ["XA ROLLBACK was not read"])
    }

    func followsKeys() async throws {
        let files = try await write("UPDATE t SET id=70 WHERE id=1; UPDATE t SET price=99")
        let text = try await inspect(["--history", "fb.t", "--where", "id=1", "--changed", "price"] + files).text
        expect(text, has: ["id=70\n", "10 → 99", "--where '`id`=70'"], not: ["20 → 99", "1 → 70"])
        expect(try await inspect(["--history", "fb.t", "--where", "id=70"] + files).errors, has: ["a row had the key id=1;"])
    }

    func followsNames() async throws {
        let files = try await write("UPDATE t SET price=1; RENAME TABLE t TO u; ALTER TABLE u CHANGE price cost INT; UPDATE u SET cost=2")
        for table in ["fb.t", "fb.u"] {
            expect(try await inspect(["--history", table, "--changed", "cost"] + files).text, has: ["10 → 1", "1 → 2"])
        }
        let renamed = try await write("UPDATE t SET price=1; ALTER TABLE t CHANGE price cost INT; UPDATE t SET cost=2")
        expect(try await inspect(["--changed", "price"] + renamed).errors, has: ["did not always have the columns", "id, cost, stock"])
        let undone = try await Command.flashback(["--schema", server.url, "--changed", "cost"] + renamed)
        expect(undone.text, has: ["`cost`=1 ", "`cost`=10 "])
    }

    func usesOldDefinition() async throws {
        try await server.begin(with: "CREATE TABLE t (id INT PRIMARY KEY, state ENUM('open', 'paid')); INSERT INTO t VALUES (1, 'open')")
        let gtid = try await server.commit("UPDATE t SET state='paid'")
        try await server.run("FLUSH BINARY LOGS; ALTER TABLE t MODIFY state ENUM('draft', 'open', 'paid')")
        expect(try await inspect(["--gtid", gtid, server.url]).text, has: ["+ id=1, state=2"], not: ["'draft'"])
        let paid = try await server.commit("UPDATE t SET state='open'")
        let search = try await inspect(["--gtid", "\(gtid),\(paid)", "--where", "state=paid", server.url], expecting: 1)
        expect(search.errors, has: ["fb.t was not searched"])
        let files = try await write("UPDATE t SET price=0")
        let nameless = try await Command.run(Repository.program("binlog-inspect"), ["--table", "fb.t", "--where", "id=1"] + files)
        #expect(nameless.status == .code(1), "\(nameless.errors)")
    }

    func selectsByObject() async throws {
        let files = try await write(
            """
            USE mysql; CREATE USER a_user_with_a_rather_long_name; CREATE ROLE clerk;
            GRANT SELECT, INSERT, UPDATE, DELETE, CREATE, DROP, INDEX, ALTER, TRIGGER ON fb.t TO a_user_with_a_rather_long_name;
            GRANT SELECT ON `f%`.* TO clerk; GRANT DELETE ON fb.other TO clerk; GRANT clerk TO a_user_with_a_rather_long_name;
            CREATE TRIGGER fb.quiet BEFORE UPDATE ON fb.t FOR EACH ROW SET @a=1; DROP TRIGGER fb.quiet;
            CREATE VIEW fb.v AS SELECT 1; CREATE PROCEDURE fb.p() DO 1
            """, after: "CREATE TABLE other (id INT)")
        let table = try await inspect(["--type", "ddl", "--table", "fb.t", "--full-statements"] + files)
        expect(
            table.text, has: ["invoker=root@", "f%", "BEFORE UPDATE", "DROP TRIGGER"], not: ["`other`", "VIEW", "PROCEDURE", "CREATE USER"])
        expect(table.errors, has: ["of roles refer to no table"])
        expect(try await inspect(["--type", "ddl", "--table", "fb.t"] + files).text, has: ["TO 'a_user_with_a_rather_long_name'"])
        let database = ["--type", "ddl", "--database", "fb", "--format"]
        expect(
            try await inspect(database + ["transactions"] + files).text, has: ["[by root@", "other", "VIEW", "PROCEDURE"],
            not: ["CREATE USER"])
        expect(try await inspect(database + ["json"] + files).text, has: [#""invoker":"root@"#])
    }

    func namesGaps() async throws {
        let since = ["--since", "2020-01-01"]
        let files = try await write(
            "UPDATE t SET price=1; FLUSH BINARY LOGS; UPDATE t SET price=2; FLUSH BINARY LOGS; UPDATE t SET price=3")
        expect(try await inspect(["--verify", server.url] + since, expecting: 65).errors, has: ["requested time range: the log starts"])
        expect(try await inspect([files[0], files[2]]).errors, has: ["a file is missing between"])
        let folder = try TemporaryFolder("copies")
        let copies = try files.enumerated().map { try folder.write(Array(Data(contentsOf: URL(filePath: $1))), "copy\($0)") }
        expect(try await inspect([copies[0], copies[2]]).errors, has: ["transactions are missing between"])
        let twice = try await inspect(["--format", "transactions", files[0], files[1], copies[1], copies[2]])
        #expect(twice.text.ranges(of: "update fb.t").count == 3, "\(twice.errors)")
        expect(twice.errors, has: ["1 also found in an earlier input"])
        let earlyEnd = "requested time range: the inputs end"
        expect(try await inspect(["--verify", "--until", "2100-01-01"] + files, expecting: 65).errors, has: [earlyEnd])
        try await inspect(["--verify"] + files)
        expect(try await inspect(["--verify"] + since + files, expecting: 65).errors, has: ["requested time range: the log starts"])
        expect(try await inspect(["--verify", "--until", "2100-01-01", files[0]], expecting: 65).errors, has: [earlyEnd])
    }

    func writesCSV() async throws {
        let files = try await write(
            #"UPDATE t SET price=-1, name='=1+1' WHERE id=1; UPDATE t SET name='Zoë "Z",\nNULL' WHERE id=2"#,
            after: "ALTER TABLE t ADD name VARCHAR(20)")
        let result = try await inspect(["--format", "csv", "--table", "fb.t"] + files)
        #expect(result.output.starts(with: "\u{FEFF}time,gtid,".utf8) && result.text.ranges(of: "\r\n").count == 4, "\(result.text)")
        expect(
            result.text,
            has: [
                #","fb","t",update,"id=1","price",10,-1,"UPDATE t"#, #","id=1","name",NULL,"'=1+1","#, "\"Zoë \"\"Z\"\",\nNULL\",",
            ])
    }

    func redacts() async throws {
        let files = try await write(
            """
            UPDATE t SET price=987654321 /* 987654321 */; ALTER TABLE t CHANGE price cost INT; INSERT INTO t VALUES (3, 987654321, 6);
            SET binlog_format=STATEMENT, @cost=987654321; UPDATE t SET cost=@cost; UPDATE t SET cost=987654321; CREATE USER hidden IDENTIFIED BY 'x';
            CREATE EVENT e ON SCHEDULE EVERY 1 DAY DISABLE DO UPDATE t SET cost=987654321;
            CREATE PROCEDURE p(a VARCHAR(9)) UPDATE t SET cost=987654321; CREATE FUNCTION f() RETURNS INT DETERMINISTIC RETURN 987654321
            """)
        let formats =
            [["--full-statements"], ["--history", "fb.t"], ["--table", "fb.t"]] + ["json", "csv", "transactions"].map { ["--format", $0] }
        for format in formats {
            for name in ["price", "cost"] {
                let result = try await inspect(["--redact", name] + format + files)
                expect(result.text + result.errors, has: ["…"], not: ["987654321", "$A$", "matches no column"])
            }
        }
        expect(
            try await inspect(["--history", "fb.t", "--where", "cost=987654321", "--redact", "cost"] + files).text, has: ["…"],
            not: ["987654321"])
        let accounts = try await inspect(["--redact", "passwords", "--full-statements"] + files).text
        expect(accounts, has: ["CREATE USER 'hidden'@'%' IDENTIFIED WITH '", "AS '…'", "cost=987654321, stock=6"], not: ["$A$"])
        expect(try await inspect(["--full-statements"] + files).text, has: ["AS '…'", "SET cost=987654321"], not: ["$A$"])
        let misspelt = try await inspect(["--redact", "prize"] + files, expecting: 64)
        expect(misspelt.text + misspelt.errors, has: ["--redact prize matches no column"], not: ["987654321"])
        try await inspect(["--redact", "price", "--format", "sql"] + files, expecting: 64)
    }

    func redactsFormerNames() async throws {
        let files = try await write(
            """
            ALTER TABLE t RENAME COLUMN price TO cost; ALTER TABLE t CHANGE cost amount INT; UPDATE t SET amount=987654321;
            ALTER TABLE t RENAME COLUMN amount TO total
            """)
        for name in ["price", "cost", "total"] {
            let result = try await inspect(["--redact", name, "--format", "csv"] + files)
            expect(result.text + result.errors, has: ["…"], not: ["987654321", "matches no column"])
        }
    }

    func masksAccountRows() async throws {
        let files = try await write(
            """
            CREATE USER edited IDENTIFIED BY 'x'; USE mysql; UPDATE user SET authentication_string='SECRET' WHERE User='edited';
            DROP USER edited
            """)
        // Without --schema, the columns have no names.
        for format in ["text", "json", "csv"] {
            let result = try await Command.succeed(Repository.program("binlog-inspect"), ["--format", format] + files)
            expect(result.text, has: ["edited", "…"], not: ["SECRET", "$A$", "U0VDUkVU", "534543524554", "0x244124"])
        }
    }

    func replaysOrStops() async throws {
        let child = """
            CREATE TABLE child (id INT PRIMARY KEY, t INT, FOREIGN KEY (t) REFERENCES t (id) ON DELETE CASCADE);
            INSERT INTO child VALUES (7, 1), (8, 2)
            """
        try await mysql.execute("SET GLOBAL binlog_row_metadata=FULL")
        let files = try await write("DELETE FROM t WHERE id=1", after: child)
        try await mysql.execute("SET GLOBAL binlog_row_metadata=MINIMAL")
        expect(try await inspect(["--format", "sql", "--table", "fb.child"] + files, expecting: 1).errors, has: ["may have cascaded"])
        let folder = try TemporaryFolder()
        var scripts: [String] = []
        for (number, filter) in [["--database", "fb"], ["--table", "fb.t", "--table", "fb.child"]].enumerated() {
            scripts.append(folder.path("\(number).sql"))
            try await inspect(["--format", "sql", "-r", scripts[number]] + filter + files)
        }
        // Without a schema, the binlog shows only that the table has children.
        let program = try Repository.program("binlog-inspect")
        let omitted = try await Command.run(program, ["--format", "sql", "--table", "fb.child"] + files)
        #expect(omitted.status == .code(1) && omitted.errors.contains("add --schema"), "\(omitted.errors)")
        scripts.append(folder.path("nameless.sql"))
        try await Command.succeed(program, ["--format", "sql", "--table", "fb.*", "-r", scripts[2]] + files)
        for script in scripts {
            try await server.begin(with: "\(RepairedServer.items(2)); \(child)")
            #expect(try await replay(script).status == .code(0))
            #expect(try await mysql.query("SELECT id FROM fb.child") == [["8"]])
        }
        try await server.begin(with: "\(RepairedServer.items(2)); CREATE TRIGGER counted AFTER DELETE ON t FOR EACH ROW SET @n=1")
        expect(try await replay(scripts[0]).errors, has: ["a trigger would fire again"])
        try await mysql.execute("CREATE USER replayer; GRANT SELECT, INSERT, UPDATE, DELETE ON fb.* TO replayer")
        expect(try await replay(scripts[0], options: ["--user=replayer"]).errors, has: ["grant TRIGGER to this account"])
        #expect(try await mysql.query("SELECT COUNT(*) FROM fb.t") == [["2"]])
        try await mysql.execute("DROP TRIGGER fb.counted; GRANT TRIGGER ON fb.* TO replayer")
        let allowed = try await replay(scripts[0], options: ["--user=replayer"])
        #expect(allowed.status == .code(0), "\(allowed.errors)")
    }

    func checksEndOfPipe() async throws {
        let files = try await write("UPDATE t SET price=1; FLUSH BINARY LOGS")
        func piped() async throws -> CommandResult {
            try await Command.run(
                Repository.program("binlog-inspect"), ["--schema", server.url, "-"], environment: RepairedServer.environment,
                input: files[0])
        }
        let time = try await mysql.value("SELECT UNIX_TIMESTAMP()")
        #expect(try await piped().status == .code(0))
        try await eventually("the next second") { try await mysql.value("SELECT UNIX_TIMESTAMP()") != time }
        try await server.run("ALTER TABLE t RENAME COLUMN price TO fee")
        let altered = try await piped()
        #expect(altered.status == .code(1) && altered.errors.contains("`fb`.`t` was altered after the input"), "\(altered.errors)")
    }

    private func replay(_ script: String, options: [String] = []) async throws -> CommandResult {
        let client = try await RealServers.program("mysql", of: mysql.release)
        return try await Command.run(
            client, ["--ssl-mode=DISABLED"] + mysql.clientOptions + options, environment: ["MYSQL_PWD": nil], input: script)
    }

    func showsBinaryText() async throws {
        let files = try await write(
            #"UPDATE t SET title='Zoë\'s', stamp='2027', hash=0x00ff WHERE id=1; UPDATE t SET title='0x41', stamp='20' WHERE id=2"#,
            after: "ALTER TABLE t ADD title VARBINARY(20), ADD stamp BINARY(4), ADD hash BLOB")
        expect(
            try await inspect(["--history", "fb.t"] + files).text,
            has: [#"→ 'Zoë\'s'"#, "→ '2027'", "→ 0x00ff", "→ 0x30783431", "→ 0x32300000"])
        expect(try await inspect(["--format", "csv"] + files).text, has: [#""title",NULL,"Zoë's","#, #""hash",NULL,"0x00ff","#])
    }

    func namesSpace() async throws {
        let folder = try TemporaryFolder("password")
        let file = try folder.writePrivate("secret \n", to: "password")
        expect(try await inspect(["--password-file", file, server.url], expecting: 77).errors, has: ["begins or ends with a space"])
    }

    func commentsSQL() async throws {
        try await server.begin(with: RepairedServer.items(2))
        let gtid = try await server.commit("UPDATE t SET price=0")
        for (options, last, next) in [([], "; ", ""), (["--plain"], "\n", "COMMIT;")] as [([String], String, String)] {
            let script = try await Command.flashback(options + ["--schema", server.url, "--gtid", gtid, server.url]).text
            #expect(script.contains(try Regex("\(last)-- undone above: 2 rows of \(gtid) at 20[-\\d :]+ UTC\n\(next)")), "\(script)")
        }
    }
}
