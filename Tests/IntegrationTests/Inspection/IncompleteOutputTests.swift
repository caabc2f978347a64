import Common
import Foundation
import TestSupport
import Testing

/// `binlog-inspect` fails if its SQL or its audit file lacks a change. These tests need no server.
@Suite struct IncompleteOutputTests {
    private static let table: [String] = ["--format", "sql", "--table", "d.t"]

    /// A statement of the database `other` between two rows of `d.t`.
    private func log(around statement: String, in database: String = "other") -> ScriptedLog {
        var log = ScriptedLog()
        log.insert(["a": "earlier"])
        log.query(statement, in: database)
        log.insert(["a": "later"])
        return log
    }

    @Test(
        "SQL ends before an omitted statement that changes a selected table",
        arguments: [
            "TRUNCATE d.t", "DROP TABLE x, d.t", "DROP DATABASE d", "RENAME TABLE x TO d.t", "RENAME TABLE d.t TO x",
            "ALTER TABLE d.t ADD b INT", "ALTER TABLE d.t DROP PARTITION p", "ALTER TABLE x EXCHANGE PARTITION p WITH TABLE d.t",
            "ALTER IGNORE TABLE d.t ADD UNIQUE (a)", "CREATE OR REPLACE TABLE d.t (a INT)", "CREATE TABLE d.t SELECT 1",
            "DELETE FROM d.t", "UPDATE x, d.t SET a=1", "INSERT INTO d.view VALUES (1)",
        ])
    func stops(statement: String) async throws {
        let log = log(around: statement)
        for options in [Self.table, ["--format", "sql", "--database", "d"]] {
            let result = try await log.inspect(options)
            #expect(result.status == .code(1) && result.errors.contains("the SQL ends before"), "\(result.errors)")
            #expect(result.text.contains("'earlier');\nCOMMIT;") && !result.text.contains("'later'"), "\(result.text)")
        }
        #expect(try await log.inspect(Self.table + ["--type", "insert,update,delete"]).status == .code(0))
    }

    @Test(
        "SQL continues after a statement that leaves the selected rows and columns as they are",
        arguments: [
            "TRUNCATE t", "CREATE TABLE d.t (a INT)", "ALTER TABLE d.t ADD INDEX (a)", "ALTER TABLE d.t ENGINE=InnoDB",
            "CREATE INDEX i ON d.t (a)", "OPTIMIZE TABLE d.t", "ANALYZE TABLE d.t", "GRANT SELECT ON d.t TO u", "CREATE TABLE x LIKE d.t",
            "REPLACE INTO percona.checksums SELECT 1 FROM d.t", "DROP TEMPORARY TABLE d.t", "CREATE DATABASE d",
        ])
    func continues(statement: String) async throws {
        let result = try await log(around: statement).inspect(Self.table)
        #expect(result.status == .code(0) && result.text.contains("'later'"), "\(result.errors)")
    }

    @Test("a pipe fails if its columns were named by a newer dump", arguments: ["text", "sql"], [5, 6])
    func laterDump(format: String, lastNumber: Int) async throws {
        var log = ScriptedLog()
        log.add(.gtid, [0] + SourceID.sample.bytes + [5, 0, 0, 0, 0, 0, 0, 0])
        log.insert(["a": "value"], isNamed: false)
        let dump = "SET @@GLOBAL.GTID_PURGED='\(SourceID.sample):1-\(lastNumber)';\nCREATE TABLE d.t (a LONGTEXT);"
        let result = try await log.inspect(["--format", format], isPiped: true, schema: dump)
        #expect(result.status == .code(lastNumber == 5 ? 0 : 1), "\(result.errors)")
        #expect(result.errors.contains("the dump is newer than the input") == (lastNumber == 6))
    }

    @Test("a stop inside a transaction rolls it back")
    func rollsBack() async throws {
        var log = ScriptedLog()
        log.insert(["a": "earlier"], commits: false)
        log.query("DELETE FROM t")
        log.commit()
        let result = try await log.inspect(Self.table)
        #expect(result.status == .code(1) && result.text.hasSuffix("ROLLBACK;\n") && !result.text.contains("COMMIT"), "\(result.text)")
    }

    @Test("SQL for a database changes no other database")
    func otherDatabase() async throws {
        let options = ["--format", "sql", "--database", "d"]
        let skipped = try await log(around: "DROP TABLE other.x", in: "d").inspect(options)
        #expect(skipped.status == .code(0) && !skipped.text.contains("DROP"))
        let mixed = try await log(around: "DROP TABLE other.x, t", in: "d").inspect(options)
        #expect(mixed.status == .code(1) && !mixed.text.contains("DROP"))
    }

    @Test("a statement confirms only the names that it has")
    func namesInStatements() async throws {
        var log = ScriptedLog()
        log.query("TRUNCATE t")
        let history = try await log.inspect(["--history", "d.t"])
        #expect(history.status == .code(0) && history.text.contains("TRUNCATE"), "\(history.errors)")
        #expect(try await log.inspect(["--format", "csv", "--database", "d"]).status == .code(0))
        #expect(try await log.inspect(["--format", "csv", "--database", "d", "--database", "dd"]).status == .code(64))
    }

    @Test("a schema does not confirm a name that --rewrite-db replaces")
    func rewrittenName() async throws {
        var log = ScriptedLog()
        log.insert(["a": "x"])
        for (name, code) in [("d.t", 64), ("e.t", 0)] as [(String, Int32)] {
            let options = ["--format", "sql", "--rewrite-db", "d->e", "--table", name]
            let result = try await log.inspect(options, schema: "CREATE TABLE d.t (a LONGTEXT); CREATE TABLE e.t (a LONGTEXT)")
            #expect(result.status == .code(code), "\(result.errors)")
        }
    }

    @Test("SQL that ends at a near match rolls its transaction back")
    func nearMatch() async throws {
        var log = ScriptedLog()
        log.insert(["a": "x"], commits: false)
        log.insert(["a": "X"], begins: false)
        let result = try await log.inspect(["--format", "sql", "--where", "a='x'"])
        #expect(result.status == .code(64) && result.text.hasSuffix("'x');\nROLLBACK;\n"), "\(result.text)")
    }

    @Test("SQL ends before JSON that it cannot write exactly")
    func json() async throws {
        let path = Corpus.path("rows-mysql-9.7.4-full.000001")
        let result = try await Command.run(Repository.program("binlog-inspect"), ["--format", "sql", path])
        #expect(result.status == .code(1) && result.errors.contains("r.special: a JSON value"), "\(result.errors)")
        #expect(result.text.hasSuffix("ROLLBACK;\n"))
    }

    @Test("a history and CSV are printed to their end, and then fail, if the server has lost events")
    func incident() async throws {
        var log = ScriptedLog()
        log.add(.incident, [1, 0, 0])
        log.insert(["a": "later"])
        for (options, code) in [(["--format", "csv"], 1), (["--history", "d.t"], 1), ([], 0)] as [([String], Int32)] {
            let result = try await log.inspect(options)
            #expect(result.status == .code(code) && result.text.contains("later"), "\(options): \(result.errors)")
        }
    }

    @Test("a history from a pipe fails if the table had another name, but not after an online schema change")
    func renamedInPipe() async throws {
        for (statement, code) in [("RENAME TABLE t TO u", Int32(1)), ("RENAME TABLE t TO _t_old, _t_new TO t", 0)] {
            var log = ScriptedLog()
            log.insert(["a": "first"])
            log.query(statement)
            let piped = try await log.inspect(["--history", "d.t"], isPiped: true)
            #expect(piped.status == .code(code) && piped.text.contains("first"), "\(piped.errors)")
            #expect(try await log.inspect(["--history", "d.t"]).status == .code(0))
        }
    }

    @Test("SQL ends before a database that a misspelt --rewrite-db leaves as it is", arguments: [false, true])
    func misspeltRewrite(isStatement: Bool) async throws {
        var log = ScriptedLog()
        if isStatement { log.query("DELETE FROM items", in: "shop") } else { log.insert(["a": "first"], into: "items", of: "shop") }
        for rule in ["Shop->copy", "shpo->copy"] {
            let stopped = try await log.inspect(["--format", "sql", "--rewrite-db", rule])
            #expect(stopped.status == .code(1) && !stopped.text.contains("items"), "\(stopped.text)")
        }
        for rules in [["shop->copy"], ["crm->copy"], ["shops->copy", "shop->shop"]] {
            let result = try await log.inspect(["--format", "sql"] + rules.flatMap { ["--rewrite-db", $0] })
            #expect(result.status == .code(0) && result.text.contains("items"), "\(result.errors)")
        }
    }

    @Test("an event of an unknown type fails SQL, CSV and a history, but not a listing")
    func unknownEvent() async throws {
        var log = ScriptedLog()
        log.insert(["a": "first"], commits: false)
        log.add(EventType(rawValue: 99), [1, 2, 3])
        log.commit()
        for (options, code) in [(["--format", "sql"], Int32(1)), (["--format", "csv"], 1), (["--history", "d.t"], 1), ([], 0)] {
            let result = try await log.inspect(options)
            #expect(result.status == .code(code), "\(options): \(result.errors)")
        }
    }
}
