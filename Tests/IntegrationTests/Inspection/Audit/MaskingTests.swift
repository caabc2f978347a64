import Foundation
import TestSupport
import Testing

/// No format but SQL shows a secret: a value of `--redact`, or the password of an account. These tests need no server.
@Suite struct MaskingTests {
    private static let formats: [[String]] = [["--full-statements"], ["--format", "json"], ["--format", "csv", "--full-statements"]]

    private func expect(
        _ result: CommandResult, code: Int32 = 0, has parts: [String] = [], sourceLocation: SourceLocation = #_sourceLocation
    ) {
        let text = result.text + result.errors
        #expect(result.status == .code(code), "\(result.errors)", sourceLocation: sourceLocation)
        #expect(!text.contains("SECRET") && parts.allSatisfy(text.contains), "\(text.suffix(3000))", sourceLocation: sourceLocation)
    }

    // MARK: - Names

    @Test("no row is printed if a name matches no column", arguments: [false, true])
    func misspelt(isPiped: Bool) async throws {
        var log = ScriptedLog()
        log.query("CREATE TABLE t (name LONGTEXT, bank_iban LONGTEXT)")
        log.insert(["name": "visible", "bank_iban": "SECRET"])
        for options in Self.formats + [["--history", "d.t"], ["--limit", "9"]] {
            let result = try await log.inspect(["--redact", "name,iban"] + options, isPiped: isPiped)
            expect(result, code: 64, has: ["--redact iban matches no column", "did you mean bank_iban?"])
        }
        expect(try await log.inspect(["--redact", "@3"], isPiped: isPiped), code: 64)
    }

    @Test("a name must match in a selected table")
    func otherTable() async throws {
        var log = ScriptedLog()
        log.insert(["iban": "SECRET"], into: "other")
        log.insert(["bank_iban": "SECRET"])
        let schema = "CREATE TABLE d.other (iban LONGTEXT); CREATE TABLE d.t (bank_iban LONGTEXT)"
        expect(try await log.inspect(["--redact", "iban", "--table", "d.t"], schema: schema), code: 64)
    }

    @Test("names may match in different tables, in the schema, or after the limit", arguments: [false, true])
    func severalTables(isPiped: Bool) async throws {
        var log = ScriptedLog()
        log.insert(["name": "first", "iban": "SECRET"])
        let schema = "CREATE TABLE d.t (name LONGTEXT, iban LONGTEXT); CREATE TABLE d.pay (name LONGTEXT, wage LONGTEXT)"
        expect(try await log.inspect(["--redact", "iban,wage"], isPiped: isPiped, schema: schema), has: ["first"])
        log = ScriptedLog()
        log.query("CREATE TABLE t (name LONGTEXT, iban LONGTEXT)")
        log.query("CREATE TABLE pay (name LONGTEXT, wage LONGTEXT)")
        log.insert(["name": "first", "iban": "SECRET"])
        log.insert(["name": "second", "wage": "SECRET"], into: "pay")
        expect(try await log.inspect(["--redact", "iban,wage"], isPiped: isPiped), has: ["first", "second"])
        let limited = try await log.inspect(
            ["--redact", "iban,wage", "--format", "json", "--type", "insert", "--limit", "1"], isPiped: isPiped)
        expect(limited, code: isPiped ? 64 : 0)
        #expect(limited.text.split(separator: "\n").count == (isPiped ? 0 : 1))
    }

    @Test("a name need not match if no value is shown")
    func noValues() async throws {
        var log = ScriptedLog()
        log.query("DROP TABLE old")
        log.insert(["iban": "SECRET"], isNamed: false)
        log.insert(["name": "SECRET"], into: "other")
        expect(try await log.inspect(["--redact", "iban", "--table", "d.t"]), has: ["@1=…"])
        expect(try await log.inspect(["--redact", "iban", "--type", "ddl"]), has: ["DROP TABLE old"])
        expect(try await log.inspect(["--redact", "iban", "--format", "transactions"]), has: ["insert d.other"])
    }

    @Test("if more output would wait than memory holds, a file is read again, and a pipe is refused")
    func lateName() async throws {
        var log = ScriptedLog()
        // JSON has six bytes for each of these characters.
        for _ in 0..<7 { log.insert(["text": String(repeating: "\u{1}", count: 1 << 20)], into: "large") }
        log.query("CREATE TABLE t (name LONGTEXT, iban LONGTEXT)")
        log.insert(["name": "last", "iban": "SECRET"])
        let options = ["--redact", "iban", "--format", "json"]
        let (masked, plain) = (try await log.inspect(options), try await log.inspect(["--format", "json"]))
        #expect(masked.status == .code(0) && masked.output.count > 40 << 20, "\(masked.errors)")
        #expect(masked.output.count - plain.output.count == #"{"redacted":true}"#.count - #""SECRET""#.count)
        let piped = try await log.inspect(options, isPiped: true)
        #expect(piped.status == .code(64) && piped.output.isEmpty)
    }

    @Test("a pipe is refused if it shows too late that a column had another name")
    func lateRename() async throws {
        var log = ScriptedLog()
        log.insert(["account": "SECRET"])
        // The reader waits for the printer after a few batches.
        for _ in 0..<8 { log.insert(["text": String(repeating: "x", count: 1 << 19)], into: "large") }
        log.query("ALTER TABLE t RENAME COLUMN account TO iban")
        log.insert(["iban": "SECRET"])
        let options = ["--redact", "iban", "--table", "d.t"]
        expect(try await log.inspect(options), has: ["account=…", "iban=…"])
        expect(try await log.inspect(options, isPiped: true), code: 64, has: ["other rows have it as `account`"])
    }

    @Test("a rename is refused if the inputs lack its statement")
    func unloggedRename() async throws {
        var log = ScriptedLog()
        log.insert(["name": "first", "account": "SECRET"])
        log.insert(["name": "second", "iban": "SECRET"])
        let refused = try await log.inspect(["--redact", "iban", "--format", "csv"])
        expect(refused, code: 64, has: ["other rows have it as `account`"])
        #expect(!refused.text.contains("SECRET"))
        expect(try await log.inspect(["--redact", "iban,account"]), has: ["account=…", "iban=…"])
    }

    // MARK: - Generated columns

    @Test("generated columns are masked if a schema or the log has their definition", arguments: [false, true])
    func generated(isPiped: Bool) async throws {
        let creation = "CREATE TABLE d.t (name LONGTEXT, iban LONGTEXT, a LONGTEXT AS (UPPER(iban)) STORED, b LONGTEXT AS (TRIM(a)) STORED)"
        for isLogged in [false, true] {
            var log = ScriptedLog()
            if isLogged { log.query(creation) }
            log.insert(["name": "visible", "iban": "SECRET 1", "a": "SECRET 2", "b": "SECRET 3"])
            for format in Self.formats {
                let result = try await log.inspect(["--redact", "iban"] + format, isPiped: isPiped, schema: isLogged ? nil : creation)
                expect(result, has: ["visible"])
            }
        }
    }

    @Test("without a definition, a table with a masked column shows no value, and other tables stay visible", arguments: [false, true])
    func undefined(isPiped: Bool) async throws {
        var log = ScriptedLog()
        log.insert(["iban": "de12", "digest": "SECRET"])
        log.insert(["name": "visible"], into: "other")
        for schema in [nil, "CREATE TABLE d.other (name LONGTEXT)"] {
            for format in Self.formats {
                let result = try await log.inspect(["--redact", "iban"] + format, isPiped: isPiped, schema: schema)
                expect(result, has: ["visible", "the definition of d.t is unknown", "add --schema"])
            }
        }
    }

    @Test("a column that was dropped since may have been generated")
    func dropped() async throws {
        var log = ScriptedLog()
        log.insert(["name": "visible", "iban": "de12", "digest": "SECRET"])
        log.query("ALTER TABLE t DROP COLUMN digest")
        expect(try await log.inspect(["--redact", "iban"], schema: "CREATE TABLE d.t (name LONGTEXT, iban LONGTEXT)"), has: ["visible"])
    }

    @Test("a value that repeats a masked value or a part of it is masked, although it is not generated", arguments: [false, true])
    func derived(isPiped: Bool) async throws {
        var log = ScriptedLog()
        log.query("CREATE TABLE t (name LONGTEXT, iban LONGTEXT, upper LONGTEXT, tail LONGTEXT, label LONGTEXT)")
        log.insert(["name": "visible", "iban": "de12 secret é", "upper": "DE12SECRETÉ", "tail": "SECRET", "label": "to: De12 SECRET É!"])
        log.insert(["name": "unrelated", "iban": "de1", "upper": "code12", "tail": "SECONDS", "label": ""])
        log.insert(["name": "minimal", "iban": nil, "upper": nil, "tail": nil, "label": "to: SECRET"])
        log.insert(["name": "zeros", "iban": "de120050", "upper": "", "tail": "0050", "label": ""])
        for format in Self.formats + [["--history", "d.t"]] {
            let result = try await log.inspect(["--redact", "iban"] + format, isPiped: isPiped)
            expect(result, has: ["visible", "code12", "SECONDS", "minimal"])
            #expect(!result.text.contains(/['"]0050/), "\(result.text)")
        }
    }

    @Test("a generated column stays visible if no expression reads a masked column")
    func unrelated() async throws {
        var log = ScriptedLog()
        log.insert(["name": "x", "iban": "SECRET", "a": "visible"])
        let schema = "CREATE TABLE d.t (name LONGTEXT, iban LONGTEXT, a LONGTEXT AS (UPPER(name)) STORED)"
        expect(try await log.inspect(["--redact", "iban"], schema: schema), has: ["visible"])
    }

    // MARK: - Passwords

    @Test("passwords and hashes in statements are masked by default")
    func passwords() async throws {
        let hash = "*" + String(repeating: "5EC2E7", count: 6) + "ABCD"
        let statements: KeyValuePairs<String, String> = [
            "CREATE USER 'u'@'%' IDENTIFIED WITH 'plugin' AS '$A$005$\\'SECRET','v'@'%' IDENTIFIED BY 'SECRET' REQUIRE ISSUER 'ca'":
                "CREATE USER 'u'@'%' IDENTIFIED WITH 'plugin' AS '…','v'@'%' IDENTIFIED BY '…' REQUIRE ISSUER 'ca'",
            "ALTER USER u IDENTIFIED WITH p AS 0x5EC2E75EC2E75EC2E7 PASSWORD HISTORY 120": "AS '…' PASSWORD HISTORY 120",
            "alter user u identified by 'SECRET' replace 'SECRET'": "by '…' replace '…'",
            // With NO_BACKSLASH_ESCAPES.
            "ALTER USER n IDENTIFIED WITH 'p' AS 'a\\'' SECRET'": "ALTER USER n IDENTIFIED WITH 'p' AS '…'",
            "GRANT SELECT ON mysql.user TO 'u'@'h' IDENTIFIED BY PASSWORD 'SECRET'": "TO 'u'@'h' IDENTIFIED BY PASSWORD '…'",
            "CREATE USER m IDENTIFIED VIA ed25519 USING PASSWORD('SECRET') OR pam USING 'SECRET'": "PASSWORD('…') OR pam USING '…'",
            "SET PASSWORD FOR 'u'@'h'='SECRET'": "SET PASSWORD FOR 'u'@'h'='…'",
            "SET STATEMENT max_statement_time=1 FOR CREATE USER s IDENTIFIED BY 'SECRET'": "CREATE USER s IDENTIFIED BY '…'",
            "CREATE USER c /*M!100000 IDENTIFIED BY 'SECRET' */": "CREATE USER c /* … */",
            "CHANGE REPLICATION SOURCE TO SOURCE_PASSWORD='SECRET', SOURCE_HOST='db1'": "SOURCE_PASSWORD='…', SOURCE_HOST='db1'",
            "CREATE SERVER s FOREIGN DATA WRAPPER mysql OPTIONS (PASSWORD 'SECRET', USER 'u')": "(PASSWORD '…', USER 'u')",
            "CREATE TABLE f (a INT) ENGINE=FEDERATED CONNECTION='mysql://u:SECRET@db1/d/t'": "FEDERATED CONNECTION='…'",
            "CREATE TABLE s (a INT) ENGINE=SPIDER COMMENT='user \"u\", password \"SECRET\"'": "SPIDER COMMENT='…'",
            "CREATE PROCEDURE p() BEGIN CREATE USER x IDENTIFIED BY 'SECRET'; SELECT 'done'; END": "BY '…'; SELECT 'done'",
            "/* app */ UPDATE `mysql`.`user` SET authentication_string='SECRET'": "SET authentication_string='…'",
            "UPDATE user SET Password='\(hash)', x=PASSWORD('SECRET')": "SET Password='…', x=PASSWORD('…')",
        ]
        var log = ScriptedLog()
        for (statement, _) in statements { log.query(statement) }
        for format in Self.formats + [["--format", "transactions"]] {
            let result = try await log.inspect(format)
            expect(result, has: statements.map(\.value))
            #expect(!result.text.contains("5EC2E7"))
        }
        expect(try await log.inspect([]))
        expect(try await log.inspect(["--redact", "passwords", "--full-statements"]))
        #expect(try await log.inspect(["--format", "sql"]).text.contains("SET PASSWORD FOR 'u'@'h'='SECRET'"))
    }

    @Test("the rows of account tables and their statements are masked by default", arguments: [true, false])
    func accountRows(isNamed: Bool) async throws {
        var log = ScriptedLog()
        log.insert(
            ["Host": "%", "User": "visible", "authentication_string": "SECRET"], into: "user", of: "mysql", isNamed: isNamed,
            statement: "INSERT INTO user VALUES ('%', 'visible', 'SECRET')")
        log.insert(["Host": "%", "User": "visible", "Priv": "SECRET"], into: "global_priv", of: "mysql", isNamed: isNamed)
        log.insert(["Host": "%", "User": "visible", "Password": "SECRET"], into: "password_history", of: "mysql", isNamed: isNamed)
        for options in Self.formats + [["--history", "mysql.user"], ["--rewrite-db", "mysql->copy"]] {
            expect(try await log.inspect(options), has: ["visible"])
        }
    }

    @Test("the error for a near match shows no password hash")
    func nearMatch() async throws {
        let hash = "$2y$10$SECRETabcdefghijklmnop"
        for (table, column, value) in [("user", "authentication_string", "SECRET"), ("t", "digest", hash), ("t", "city", "Zürich")] {
            var log = ScriptedLog()
            log.insert(["Host": "%", "User": "u", column: value], into: table, of: "mysql")
            let result = try await log.inspect(["--format", "json", "--where", "\(column)='\(value.lowercased())'"])
            expect(result, code: 64, has: [column == "city" ? "whether 'Zürich' in" : "whether one of the values in"])
        }
    }

    @Test("the statements of an application stay as they are")
    func application() async throws {
        let statements = [
            "CREATE TABLE user (password VARCHAR(9) DEFAULT 'none' COMMENT 'the password (hashed)', state ENUM('a','b'))",
            "UPDATE user SET password='abc', connection='wifi' WHERE name='x'", "INSERT INTO password_history VALUES ('IDENTIFIED BY')",
            "ALTER USER 'u'@'%' PASSWORD EXPIRE ATTRIBUTE '{}'", "GRANT SELECT ON mysql.user TO 'u'@'%'",
        ]
        var log = ScriptedLog()
        for statement in statements { log.query(statement) }
        for format in Self.formats { expect(try await log.inspect(format), has: statements) }
    }
}
