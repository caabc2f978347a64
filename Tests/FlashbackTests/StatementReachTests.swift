import ArgumentParser
import BinlogInput
import Common
import TestSupport
import Testing

@testable import Undo

/// Statements without row images that name other tables than the selected ones.
@Suite struct StatementReachTests {
    private static let (mysql, mariaDB) = ("indirect-mysql-9.7.4.000004", "indirect-mariadb-10.11.000005")
    /// The statements of these files that have changed `shop`.`n`.
    private static let indirect = ["insert into fired values(10)", "insert into v values(11)", "insert into log values(f(12))"]
    /// `v` is a view, as a server lists it.
    private static let schema = """
        CREATE TABLE shop.n (id int unsigned PRIMARY KEY); CREATE TABLE shop.notes (id int PRIMARY KEY); USE ops;
        CREATE TABLE log (id int PRIMARY KEY); CREATE TABLE fired (id int PRIMARY KEY); CREATE TABLE v (id int unsigned);
        CREATE TRIGGER tr AFTER INSERT ON fired FOR EACH ROW INSERT INTO shop.n VALUES (new.id);
        """

    private static func verdict(_ path: String, _ arguments: [String], hasSchema: Bool = false) throws -> Verdict {
        var undo = UndoEngine(output: .binlog)
        // The files name a next one.
        undo.trustsValues = true
        undo.rows = try FilterOptions.parse(arguments).rows()
        if hasSchema {
            let database = DatabaseSchema(tables: try TableSchema.tables(parsing: Array(schema.utf8)), knowsForeignKeys: true)
            undo.schema = SchemaStore(database, of: "mysql://db", isLive: true, logLine: { _ in })
        }
        return try undo.examine([path]).verdict
    }

    private static func refused(_ verdict: Verdict) -> [String] {
        verdict.blockers.map { String($0.reason.trimmingPrefix("a statement without row images: ").split(separator: " (it targets")[0]) }
    }

    @Test("--table leaves out a statement only if it cannot have changed the table through a trigger, a view or a function")
    func table() throws {
        let notes = "insert into shop.notes values(1)"
        let table = ["--table", "shop.n"]
        #expect(Self.refused(try Self.verdict(Corpus.path(Self.mysql), table)) == [notes] + Self.indirect)
        // MariaDB does not log the databases in which a statement writes.
        #expect(Self.refused(try Self.verdict(Corpus.path(Self.mariaDB), table)) == ["insert into log values(1)", notes] + Self.indirect)
        for name in [Self.mysql, Self.mariaDB] {
            for filter in [table, ["--table", "n"]] {
                let verdict = try Self.verdict(Corpus.path(name), filter, hasSchema: true)
                #expect(Self.refused(verdict) == Self.indirect)
                #expect(verdict.warnings.contains { $0.contains("assuming that these tables had no triggers at that time") })
            }
        }
    }

    @Test("the option that a refusal names leaves the statement out, with a warning", arguments: [mysql, mariaDB])
    func advice(name: String) throws {
        var arguments = ["--table", "shop.n"]
        for blocker in try Self.verdict(Corpus.path(name), arguments).blockers {
            arguments += ["--exclude-table", String(try #require(blocker.reason.firstMatch(of: /--exclude-table '(.*)'/)).1)]
        }
        let verdict = try Self.verdict(Corpus.path(name), arguments)
        #expect(verdict.outcome == .reversible)
        #expect(verdict.warnings.contains { $0.contains("assuming that no trigger, view, stored function or foreign key") })
    }

    @Test(
        "the text of a statement decides whether it is left out", .enabled(if: runsAllTests),
        arguments: [
            ("UPDATE mysql.beat SET at = NOW(6) WHERE id IN (1, 2)", "a", true),
            ("REPLACE INTO mysql.`beat` (`id`) VALUES ('f(1)')", "a", true),
            ("INSERT INTO mysql.beat SET at = beat(1)", "a", false),
            ("INSERT INTO mysql.beat VALUES (shop.now())", "a", false),
            ("DELETE FROM mysql.beat ORDER BY `f` (id)", "a", false),
            ("INSERT INTO mysql.beat SELECT id FROM v", "a", false),
            ("UPDATE mysql.beat, a SET a.id = 1", "a", false),
            ("INSERT INTO mysql.A VALUES (1)", "a", false),
            ("ALTER TABLE other.a ADD v INT", "shop.a", true),
            ("ALTER TABLE log ADD a INT", "shop.a", true),
            ("CREATE DATABASE other", "shop.a*", true),
            ("ALTER TABLE log ADD FOREIGN KEY (id) REFERENCES a (id)", "shop.a", false),
            ("TRUNCATE TABLE log", "a*", true),
            ("DROP DATABASE other", "shop.a", true),
            ("DROP DATABASE other", "a", false),
            ("RENAME TABLE log TO A2", "a*", false),
            ("ALTER TABLE log EXCHANGE PARTITION p WITH TABLE a", "a*", false),
        ])
    func text(statement: String, table: String, isLeftOut: Bool) throws {
        var script = BinlogScript()
        script.gtid()
        script.query(statement, database: statement.contains("other") ? "other" : "shop")
        let folder = try TemporaryFolder()
        #expect(try Self.verdict(folder.write(script.bytes), ["--table", table]).blockers.isEmpty == isLeftOut)
    }

    @Test("a LOAD DATA into another database is left out")
    func load() throws {
        func refusesLoad(_ arguments: String...) throws -> Bool {
            try Self.verdict(Corpus.path("mysql-9.7.4-statements.000001"), arguments).blockers.contains {
                $0.reason.hasPrefix("a LOAD DATA")
            }
        }
        #expect(try refusesLoad("--table", "a") && !refusesLoad("--table", "other.a"))
    }
}
