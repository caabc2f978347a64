import ArgumentParser
import BinlogInput
import Common
import Terminal
import TestSupport
import Testing

@testable import binlog_inspect

/// `--rewrite-db`.
@Suite struct DatabaseRewriteTests {
    @Test(
        "a rule has the form of mysqlbinlog, and blanks and backticks are ignored",
        arguments: ["shop->copy", " shop -> copy ", "`shop`->`copy`", "` shop`->copy", "a->b", "shop->`x->y`"])
    func rules(text: String) throws {
        let rewrite = try DatabaseRewrite(parsing: [text])
        let expected = ["` shop`->copy": nil, "a->b": nil, "shop->`x->y`": "x->y"][text] ?? "copy"
        #expect(rewrite.newName(of: "shop") == expected)
        #expect(rewrite.newName(of: "Shop") == nil)
        #expect(try DatabaseRewrite(parsing: rewrite.rules).newName(of: "shop") == expected)
    }

    @Test(
        "a text that is not a rule is refused", .enabled(if: runsAllTests),
        arguments: [
            ["shop"], ["shop->"], ["->copy"], [""], ["a->b->c"], ["a->`b"], ["a->b", "a->c"], ["a->" + String(repeating: "x", count: 193)],
        ])
    func badRules(texts: [String]) {
        #expect(throws: DatabaseRewrite.ParseError.self) { try DatabaseRewrite(parsing: texts) }
        #expect((try? BinlogInspect.parse(texts.flatMap { ["--rewrite-db", $0] } + ["binlog.000012"])) == nil)
    }

    private static func inspect(
        _ path: String, _ rules: [String], _ format: PrintOptions.Format = .json, _ rows: RowFilter = RowFilter()
    ) throws -> (shown: Inspected, notes: [String]) {
        var options = InspectOptions(print: PrintOptions(format: format, rows: rows))
        options.print.rewrite = try DatabaseRewrite(parsing: rules)
        return (try Inspected([path], options), options.print.rewrite.notes)
    }

    @Test(
        "rows and statements have the new name, also in compressed events, and nothing else changes",
        arguments: [
            "mysql-9.7.4-shapes.000001", "mysql-9.7.4-statements.000001", "mysql-5.5-form.000001", "mariadb-10.11.19-compressed.000002",
            "mariadb-10.11.19-shapes.000001",
        ])
    func corpus(name: String) throws {
        let path = Corpus.path(name)
        let plain = try Self.inspect(path, []).shown.lines
        let expected = plain.map { $0.replacing(#""database":"shop""#, with: #""database":"a longer name""#) }
        #expect(expected != plain)
        #expect(try Self.inspect(path, ["shop->a longer name"]).shown.lines == expected)
    }

    @Test("filters use the new name")
    func filters() throws {
        let path = Corpus.path("mysql-9.7.4-shapes.000001")
        #expect(try !Self.inspect(path, ["shop->copy"], .text, RowFilter(databases: [Glob("copy")])).shown.rows.isEmpty)
        #expect(try Self.inspect(path, ["shop->copy"], .text, RowFilter(databases: [Glob("shop")])).shown.rows.isEmpty)
    }

    private static func write(_ statement: String, _ folder: TemporaryFolder) throws -> String {
        var file = ScriptedFile()
        file.query(statement)
        file.query("BEGIN")
        file.table()
        file.insert([[1]])
        file.commit()
        return try folder.write(file.bytes)
    }

    @Test("sql uses the new database")
    func sql() throws {
        let folder = try TemporaryFolder()
        let (shown, notes) = try Self.inspect(try Self.write("CREATE TABLE t (a LONGBLOB)", folder), ["d->copy"], .sql)
        #expect(shown.error == nil && notes.isEmpty)
        #expect(shown.lines.contains("USE `copy`;"))
        #expect(shown.lines.contains { $0.hasPrefix("INSERT INTO `copy`.`t` ") })
        #expect(!shown.lines.contains { $0.contains("`d`") })
    }

    @Test(
        "a statement that names the old database is refused in sql, and reported in other formats",
        arguments: [
            "CREATE TABLE d.t (a INT)", "CREATE DATABASE IF NOT EXISTS d", "INSERT INTO t SELECT * FROM `d` . u",
            "GRANT SELECT ON D.* TO u",
            "/*!40000 DROP TABLE `d`.`t` */",
        ])
    func namedInText(statement: String) throws {
        let folder = try TemporaryFolder()
        let path = try Self.write(statement, folder)
        #expect(try Self.inspect(path, ["d->copy"], .sql).shown.error?.reason.contains("refers to the database `d`") == true)
        for format in [PrintOptions.Format.text, .json] {
            let (shown, notes) = try Self.inspect(path, ["d->copy"], format)
            #expect(shown.error == nil && notes.count == 1 && notes[0].contains("statements refer to the database `d`"))
        }
    }

    @Test(
        "a word in a string or a comment is not a database",
        arguments: ["INSERT INTO t VALUES ('d.t', \"d.t\") -- d.t", "ALTER TABLE t ADD d INT /* d.t */", "CREATE TABLE dd.t (d INT)"])
    func otherWords(statement: String) throws {
        let folder = try TemporaryFolder()
        #expect(try Self.inspect(try Self.write(statement, folder), ["d->copy"], .sql).shown.error == nil)
    }

    @Test("a rule that matches no database is reported, with a name that differs only by letter case")
    func unmet() throws {
        let folder = try TemporaryFolder()
        let path = try Self.write("CREATE TABLE t (a INT)", folder)
        #expect(try Self.inspect(path, ["x->copy"]).notes == ["--rewrite-db: no changes were found in the database `x`"])
        let note = "--rewrite-db: no changes were found in the database `D`, but there are changes in `d`: names are case-sensitive"
        #expect(try Self.inspect(path, ["D->copy"]).notes == [note])
        #expect(try Self.inspect(path, ["d->copy"]).notes.isEmpty)
    }
}
