import BinlogInput
import Common
import Foundation
import Synchronization
import TestSupport
import Testing

@testable import binlog_inspect

@Suite struct FilterTests {
    @Test(
        "a pattern matches whole names",
        arguments: [
            ("orders", "orders", true), ("orders", "orders2", false), ("order*", "orders", true), ("*", "", true), ("*s", "orders", true),
            ("o?ders", "orders", true), ("o?ders", "oders", false), ("?", "ü", true), ("a*b*c", "axxbyyc", true),
            ("a*b*c", "axxbyy", false), ("", "", true), ("", "x", false), ("**a**", "banana", true),
        ])
    func glob(pattern: String, name: String, matches: Bool) {
        #expect(Glob(pattern).matches(name.utf8) == matches)
    }

    @Test(
        "the first words of a statement say what it does, whatever comments are around them",
        arguments: [
            ("-- migration 42\nALTER TABLE t", .ddl), ("# x\n  DROP TABLE t", .ddl), ("/* x */ -- y\nCREATE TABLE t", .ddl),
            ("/*M!100100 DROP TABLE t */", .ddl), ("/*!50003 CREATE*/ /*!50017 DEFINER=`a`@`b`*/ /*!50003 TRIGGER t */", .ddl),
            ("SET PASSWORD FOR 'a'='b'", .ddl), ("SET STATEMENT max_statement_time=1 FOR DELETE FROM t", .statement),
            ("SET @@SESSION.a=1", .statement), ("update t set a=1", .statement), ("/*!1 COMMIT */", nil), ("savepoint s", nil),
        ] as [(String, ChangeKind?)])
    func kind(statement: String, kind: ChangeKind?) { #expect(ChangeKind(StatementWords(Array(statement.utf8).span.bytes)) == kind) }

    @Test("row numbers restart in each transaction, also without GTID events")
    func oldTransactions() throws {
        var file = ScriptedFile()
        for count in 1...3 {
            file.query("BEGIN")
            file.table()
            file.insert([[UInt8]](repeating: [1], count: count))
            file.commit()
        }
        let folder = try TemporaryFolder()
        let lines = try Inspected([try folder.write(file.bytes)], InspectOptions(print: PrintOptions(format: .json))).lines
        let numbers = lines.compactMap { $0.firstMatch(of: #/"(?:seq|rows)":(\d+)/#).map { String($0.1) } }
        #expect(numbers == ["1", "1", "1", "2", "2", "1", "2", "3", "3"])
    }

    @Test("if the names of a table's columns are not known, there is one message that --where finds nothing in it")
    func namelessColumns() throws {
        var file = ScriptedFile()
        for _ in 1...3 {
            file.query("BEGIN")
            file.table(types: [.tiny])
            file.row([1], columnCount: 1)
            file.commit()
        }
        let folder = try TemporaryFolder()
        let path = try folder.write(file.bytes)
        for (condition, toldCount) in [("id=1", 1), ("@1=1", 0)] {
            let told = Mutex<[String]>([])
            var options = InspectOptions(threadCount: 2)
            options.print.rows.conditions = [try RowCondition(parsing: condition)]
            options.print.notices = WarnOnce { line in told.withLock { $0.append(line) } }
            let shown = try Inspected([path], options)
            #expect(shown.rows.count == (toldCount == 0 ? 3 : 0) && shown.error?.code == (toldCount == 0 ? nil : .failure))
            let lines = told.withLock { $0 }
            #expect(lines.count == toldCount && lines.allSatisfy { $0.contains("add --schema") })
        }
    }

    @Test("a compressed statement is found by its kind")
    func compressedStatement() throws {
        let options = InspectOptions(print: PrintOptions(rows: RowFilter(changes: [.statement])))
        let lines = try Inspected([Corpus.path("mariadb-10.11.19-compressed.000002")], options).lines
        #expect(lines.count { $0.contains("Query_compressed") } == 4)
    }

    @Test("a table may be named with or without its database")
    func table() {
        #expect(TablePattern("orders").matches(database: "shop", table: "orders"))
        #expect(TablePattern("shop.ord*").matches(database: "shop", table: "orders"))
        #expect(!TablePattern("other.*").matches(database: "shop", table: "orders"))
        #expect(TablePattern("`shop`.`orders`").matches(database: "shop", table: "orders"))
        #expect(TablePattern("`a.b`.`c``d`").matches(database: "a.b", table: "c`d"))
    }

    @Test("names are separated by commas, and an empty list matches nothing", arguments: ["b, a", "a,b", "x,`a`", "a,", "`a,b`,a"])
    func lists(text: String) {
        #expect(TablePattern.list(text).contains { $0.matches(database: "shop", table: "a") })
        #expect(Glob.list(text).contains { $0.matches("a".utf8) })
        #expect(TablePattern.list("").count == 1 && !TablePattern.list("")[0].matches(database: "shop", table: "a"))
    }

    /// The messages on stderr for a filter of the rows that MySQL 9.7 wrote.
    private func told(_ change: (inout RowFilter) throws -> Void) throws -> (lines: [String], error: ToolError?) {
        var lines: [String] = []
        var options = InspectOptions(print: PrintOptions(format: .json))
        try change(&options.print.rows)
        // Messages about the file begin with its path.
        options.logLine = { if !$0.hasPrefix("/") { lines.append($0) } }
        let error = try Inspected([Corpus.path("rows-mysql-9.7.4-full.000001")], options).error
        return (lines, error)
    }

    @Test(
        "names that match nothing are reported, with similar names",
        arguments: [
            ("NUMBERS", "did you mean r.numbers?"), ("r.number", "did you mean r.numbers?"),
            ("num%", "the wildcards are * and ?; did you mean r.numbers?"),
            ("something.else", "; available: r.numbers, "),
        ])
    func unknownTables(table: String, advice: String) throws {
        let told = try told { $0.tables = TablePattern.list("\(table),r.strings") }
        #expect(told.error == nil && told.lines.count == 1)
        #expect(told.lines.allSatisfy { $0.hasPrefix("--table \(table) matches no table") && $0.contains(advice) }, "\(told.lines)")
        #expect(try self.told { $0.databases = [Glob("R")] }.lines.map { $0.hasSuffix("did you mean r?") } == [true])
        #expect(try self.told { $0.tables = [TablePattern("num*")] }.lines.isEmpty)
    }

    @Test("a column that no table has is an error, one that some have is not")
    func unknownColumns() throws {
        let missing = try told {
            $0.tables = [TablePattern("numbers")]
            $0.conditions = [try RowCondition(parsing: "id=1 AND nonsense=2")]
        }
        #expect(missing.error?.code == .usage)
        #expect(missing.error.map { "\($0)".contains("no table has a column `nonsense`; available columns: id, i8, ") } == true)
        #expect(try told { $0.conditions = [try RowCondition(parsing: "i8=127")] }.error == nil)
        let apart = try told { $0.conditions = [try RowCondition(parsing: "i8=1 OR c10=ten")] }
        #expect(apart.error.map { "\($0)".contains("no table has all of the columns `i8`, `c10`") } == true)
    }

    @Test(
        "there is a message if nothing is found",
        arguments: [
            ("t=TINY", []), ("t=BINARY 'TINY'", ["no row matches --where"]), ("bin2>a", []), ("id=1", []),
            ("id=99", ["no row matches --where"]),
            ("t=NULL", ["no row matches --where", "use IS NULL"]), ("v300='a\\tb'", ["no row matches --where", "stand for a tab"]),
            ("v10=t", ["no row matches --where", "r.strings has a column of this name"]),
        ])
    func notes(condition: String, expected: [String]) throws {
        let told = try told {
            $0.tables = [TablePattern("strings")]
            $0.conditions = [try RowCondition(parsing: condition)]
        }
        #expect(told.error == nil)
        #expect(told.lines.count == expected.count, "\(told.lines)")
        for (line, part) in zip(told.lines, expected) { #expect(line.contains(part)) }
    }

    @Test("a near match stops the output, and its value is not shown if values are masked", arguments: [false, true])
    func nearMatch(hidesValues: Bool) throws {
        var options = InspectOptions(print: PrintOptions(format: .json))
        options.print.rows = RowFilter(tables: [TablePattern("strings")], conditions: [try RowCondition(parsing: "asc1=ASCII")])
        options.print.rows.hidesValues = hidesValues
        let error = try #require(try Inspected([Corpus.path("rows-mysql-9.7.4-full.000001")], options).error)
        #expect(error.code == .usage && error.reason.contains("BINARY") && error.reason.contains("'ascii'") != hidesValues, "\(error)")
    }

    @Test("a condition without a comparison is refused with a message", arguments: ["", "id", "= 3", " IS NULL", "  !=  "])
    func badConditions(text: String) {
        #expect(throws: RowCondition.ParseError.self) { try RowCondition(parsing: text) }
    }

    @Test("times are accepted in every form, and in the given time zone")
    func times() throws {
        let now = Date(timeIntervalSince1970: 1_800_000_000)
        let utc = try TimeText(timeZone: "UTC", now: now)
        let noon: UInt64 = 1_795_262_400_000_000
        #expect(try utc.microseconds("2026-11-21T12:00:00Z") == noon)
        #expect(try utc.microseconds("2026-11-21 12:00:00") == noon)
        #expect(try utc.microseconds("2026-11-21T13:30:00.25+01:30") == noon + 250_000)
        #expect(try utc.microseconds("2026-11-21") == noon - 43_200_000_000)
        #expect(try utc.microseconds("-15m") == 1_800_000_000_000_000 - 900_000_000)
        #expect(try utc.microseconds("-2d") == 1_800_000_000_000_000 - 172_800_000_000)
        #expect(try TimeText(timeZone: "Europe/Berlin", now: now).microseconds("2026-11-21 13:00") == noon)
        #expect(try TimeText(timeZone: "-05:00", now: now).microseconds("2026-11-21 07:00") == noon)
        for text in ["", "yesterday", "2026-13-01", "2026-02-30", "24:00", "-15", "-m", "2026-11-21 25:00", "-1e400s"] {
            #expect(throws: TimeText.ParseError.self) { try utc.microseconds(text) }
        }
        #expect(throws: TimeText.ParseError.self) { try TimeText(timeZone: "Nowhere/Land") }
    }
}
