import TestSupport
import Testing

@testable import Common

/// Which table of today a table of the log is.
@Suite struct TableIdentityTests {
    private static let two = "a INT, b INT"

    // MARK: - Letter case

    @Test(
        "a name in another letter case is the same table only on a server that ignores letter case",
        arguments: [
            ("ALTER TABLE T RENAME COLUMN a TO c", "t: c name #1; b"), ("RENAME TABLE T TO Old", "Old: a; b"),
            ("TRUNCATE D.t", "t, emptied by #1: a; b"),
        ])
    func letterCase(statement: String, ignoring: String) throws {
        func fate(_ ignoresCase: Bool?) throws -> String {
            var log = try SchemaLog(ignoresCase: ignoresCase)
            log.add(statement)
            #expect(log.history.hasChanged(database: "d", table: "t", since: 0) == (ignoresCase != false))
            return log.fate(of: try .mapping("t", Self.two, isFull: true), at: 0)
        }
        #expect(try fate(true) == ignoring)
        #expect(try fate(false) == "t: a; b")
        #expect(try fate(nil).hasPrefix("unknown: statements use a different letter case for its name"))
        #expect(try fate(nil).hasSuffix("--lower-case-table-names: \(statement) (#1)"))
    }

    @Test(
        "the log or the schema may show whether letter case matters",
        arguments: [
            ("t", "", ["DROP TABLE IF EXISTS Other"], "t: a; b"),
            ("t", "", ["CREATE TABLE T LIKE t"], "t: a; b"),
            ("tT", "", ["ALTER TABLE tt DROP a"], "tT: a; b"),
            ("t", "CREATE TABLE t (a INT, b INT); CREATE TABLE u (a INT); CREATE TABLE U (a INT)", [], "t: a; b"),
            ("t", "CREATE TABLE T (a INT, c INT)", [], "T: a; c name #1"),
            ("t", "", ["CREATE DATABASE d", "CREATE TABLE T (a INT, b INT)"], "t: a; c name #3"),
        ] as [(String, String, [String], String)])
    func evidence(table: String, today: String, before: [String], expected: String) throws {
        var log = try SchemaLog(today: today, ignoresCase: nil)
        log.add(all: before)
        let order = log.add("ALTER TABLE T RENAME COLUMN b TO c") - 1
        #expect(log.fate(of: try .mapping(table, Self.two, isFull: true), at: order) == expected)
    }

    @Test func `Columns are named if letter case does not change them`() throws {
        var log = try SchemaLog(today: "CREATE TABLE t (\(Self.two))", ignoresCase: nil)
        let map = try TableMapEvent.mapping("t", Self.two)
        log.add("TRUNCATE T")
        #expect(log.columns(of: map, at: 0) == "a, b")
        log.add("ALTER TABLE T CHANGE a b INT, CHANGE b a INT")
        #expect(log.columns(of: map, at: 0).hasPrefix("statements use a different letter case for its name"))
    }

    // MARK: - Copies

    private static let old = "id INT, price INT, s ENUM('x','y')"
    private static let new = "CREATE TABLE t (id INT, cost BIGINT, s ENUM('x','y'), stock INT) CHARSET=utf8mb4"
    private static let change = "CHANGE price cost BIGINT, ADD stock INT"
    private static let ghost = ["CREATE TABLE _t_gho LIKE t", "ALTER TABLE _t_gho \(change)", "rows _t_gho"]

    private static func triggered(_ table: String, by trigger: String) -> [String] {
        [
            "CREATE TABLE \(table) (\(old)) CHARSET=utf8mb4", "ALTER TABLE \(table) \(change)",
            "CREATE DEFINER=`a`@`b` TRIGGER \(trigger) AFTER INSERT ON d.t FOR EACH ROW REPLACE INTO d.\(table) (id) VALUES (NEW.id)",
            "rows \(table)",
        ]
    }

    @Test(
        "a table is followed through an online schema change, and its columns through the ALTER of the copy",
        arguments: [
            ghost + ["RENAME TABLE t TO _t_del, _t_gho TO t"],
            ghost + ["CREATE TABLE _t_del (id INT)", "DROP TABLE _t_del", "RENAME TABLE t TO _t_del, _t_gho TO t", "DROP TABLE _t_del"],
            ghost + ["ALTER TABLE t RENAME _t_del", "ALTER TABLE _t_gho RENAME t", "TRUNCATE _t_del"],
            triggered("_t_new", by: "pt_osc_d_t_ins") + ["RENAME TABLE t TO _t_old, _t_new TO t", "DROP TABLE _t_old"],
            triggered("_t_new", by: "pt_osc_d_t_ins") + ["DROP TABLE IF EXISTS t", "RENAME TABLE _t_new TO t"],
            triggered("lhmn_t", by: "lhmt_ins_t") + ["RENAME TABLE t TO lhma_2026_t, lhmn_t TO t"],
        ])
    func followed(statements: [String]) throws {
        var log = try SchemaLog(today: Self.new, ignoresCase: false)
        log.add(all: statements)
        let map = try TableMapEvent.mapping("t", Self.old)
        for order: UInt64 in 0...2 {
            #expect(log.columns(of: map, at: order) == "id, price, s(x|y)")
            #expect(log.fate(of: map, at: order) == "t: id; cost name #2 type #2; s")
        }
    }

    @Test func `The CREATE TABLE of a tool shows columns that its ALTER drops`() throws {
        var log = try SchemaLog(today: "CREATE TABLE t (id INT, s ENUM('y','x'))", ignoresCase: false)
        var statements = Self.triggered("_t_new", by: "pt_osc_d_t_ins")
        statements[1] = "ALTER TABLE _t_new DROP price, MODIFY s ENUM('y','x')"
        log.add(all: statements + ["RENAME TABLE t TO _t_old, _t_new TO t", "DROP TABLE _t_old"])
        #expect(log.columns(of: try .mapping("t", Self.old), at: 0) == "id, price, s(x|y)")
    }

    @Test func `A table is followed through a RENAME and two online schema changes`() throws {
        var log = try SchemaLog(ignoresCase: false)
        log.add("RENAME TABLE t TO u")
        for change in ["RENAME COLUMN a TO c", "RENAME COLUMN b TO a"] {
            log.add(all: ["CREATE TABLE _u_gho LIKE u", "ALTER TABLE _u_gho \(change)", "rows _u_gho"])
            log.add(all: ["RENAME TABLE u TO _u_del, _u_gho TO u", "DROP TABLE _u_del"])
        }
        #expect(log.fate(of: try .mapping("t", Self.two, isFull: true), at: 0) == "u: c name #3; a name #7")
    }

    @Test(
        "a swap is not followed without evidence that the rows were copied, unless the user says so",
        arguments: [
            ["CREATE TABLE _t_gho LIKE t"], ["CREATE TABLE _t_gho LIKE t", "rows _t_gho", "TRUNCATE _t_gho"],
            ["CREATE TABLE _t_gho (a INT, b INT)", "rows _t_gho"], ["rows _t_gho"],
            ["CREATE TABLE green LIKE t", "rows green", "RENAME TABLE green TO _t_gho"],
        ])
    func unproven(statements: [String]) throws {
        func fate(isCopied: Bool?) throws -> String {
            let today = "CREATE TABLE t (\(Self.two)); CREATE TABLE old (\(Self.two))"
            var log = try SchemaLog(today: today, ignoresCase: false, isCopied: isCopied)
            log.add(all: statements + ["RENAME TABLE t TO old, _t_gho TO t"])
            return log.fate(of: try .mapping("t", Self.two), at: 0)
        }
        #expect(try fate(isCopied: nil).hasPrefix("replaced by"))
        #expect(try fate(isCopied: true) == "t: a; b")
        #expect(try fate(isCopied: false) == "old: a; b")
    }

    @Test func `A copy with a definition of its own is compared by the names of its columns`() throws {
        func fate(_ columns: String) throws -> String {
            var log = try SchemaLog(ignoresCase: false, isCopied: true)
            log.add(all: ["CREATE TABLE n (\(columns))", "DROP TABLE t", "RENAME TABLE n TO t"])
            return log.fate(of: try .mapping("t", Self.two, isFull: true), at: 0)
        }
        #expect(try fate("b INT, a BIGINT") == "t: a position #3 type #3; b position #3")
        #expect(try fate("a INT, c INT").hasPrefix("unknown: the table that replaced it has no column `b`"))
    }

    @Test func `A table that is altered while it is copied is not followed`() throws {
        var log = try SchemaLog(ignoresCase: false)
        log.add(all: ["CREATE TABLE _t_gho LIKE t", "rows _t_gho", "ALTER TABLE t CHANGE a b INT, CHANGE b a INT"])
        log.add("RENAME TABLE t TO _t_del, _t_gho TO t")
        let fate = log.fate(of: try .mapping("t", Self.two, isFull: true), at: 0)
        #expect(fate.hasPrefix("unknown: the table was altered while its rows were being copied: ALTER TABLE t"))
    }

    @Test func `The answer that rows were copied does not lead into the empty table of a later rotation`() throws {
        var log = try SchemaLog(ignoresCase: false, isCopied: true)
        log.add(all: ["CREATE TABLE n LIKE t", "RENAME TABLE t TO old, n TO t"])
        log.add(all: ["RENAME TABLE t TO t_2025", "CREATE TABLE t LIKE t_2025"])
        #expect(log.fate(of: try .mapping("t", Self.two, isFull: true), at: 0).hasPrefix("t_2025: a; b"))
    }

    @Test func `The answer that a rotation copied no rows does not deny an earlier online schema change`() throws {
        var log = try SchemaLog(ignoresCase: false, isCopied: false)
        log.add(all: ["CREATE TABLE _t_gho LIKE t", "rows _t_gho", "RENAME TABLE t TO _t_del, _t_gho TO t"])
        log.add(all: ["CREATE TABLE n LIKE t", "RENAME TABLE t TO old, n TO t"])
        #expect(log.fate(of: try .mapping("t", Self.two, isFull: true), at: 0) == "old: a; b")
    }

    @Test func `A table whose old name was used again is followed through an online schema change`() throws {
        var log = try SchemaLog(ignoresCase: false)
        log.add(all: ["RENAME TABLE t TO u", "CREATE TABLE t LIKE u"])
        log.add(all: ["CREATE TABLE _u_gho LIKE u", "rows _u_gho", "RENAME TABLE u TO _u_del, _u_gho TO u"])
        #expect(log.fate(of: try .mapping("t", Self.two, isFull: true), at: 0) == "u: a; b")
    }

    @Test func `gh-ost does not copy a column that its ALTER drops and adds again`() throws {
        let statements = ["CREATE TABLE _t_gho LIKE t", "ALTER TABLE _t_gho DROP b, ADD b INT", "rows _t_gho"]
        var log = try SchemaLog(ignoresCase: false)
        log.add(all: statements + ["RENAME TABLE t TO _t_del, _t_gho TO t"])
        #expect(log.fate(of: try .mapping("t", Self.two, isFull: true), at: 0) == "t: a; dropped by #2")
    }

    // MARK: - Growth

    @Test("ten times the swaps need at most fifteen times the work", arguments: ["ADD INDEX (a)", "MODIFY b INT COMMENT 'x'", ""])
    func swaps(change: String) throws {
        let ghost = [
            "CREATE TABLE _t_gho LIKE t", "ALTER TABLE _t_gho \(change)", "rows _t_gho", "RENAME TABLE t TO _t_del, _t_gho TO t",
            "DROP TABLE _t_del",
        ]
        // Two tables take turns, and each keeps its rows.
        let turns = [String](repeating: "RENAME TABLE t TO x, u TO t, x TO u", count: 2)
        func work(_ rounds: Int) throws -> Int {
            var log = try SchemaLog(today: "CREATE TABLE t (\(Self.two))", ignoresCase: false, isCopied: false)
            let orders = (0..<rounds).map { _ -> UInt64 in
                log.add(all: change.isEmpty ? turns : ghost)
                return log.order
            }
            let map = try TableMapEvent.mapping("t", Self.two)
            for order in orders + orders.reversed() { #expect(log.fate(of: map, at: order).hasPrefix("t: a; b")) }
            return log.history.workCount
        }
        #expect(try work(300) <= 15 * work(30))
    }

    @Test(
        "a column keeps few stages, however often it is altered",
        arguments: [
            (["INT UNSIGNED", "INT"], true), (["INT NOT NULL", "VARCHAR(20)", "DECIMAL(9)"], true),
            // Each round reads the bytes of the last one as another text.
            (["VARCHAR(9) CHARSET latin1", "VARBINARY(9)", "VARCHAR(9) CHARSET utf8mb4"], false),
        ])
    func stages(types: [String], isFollowed: Bool) throws {
        var log = try SchemaLog(ignoresCase: false)
        for number in 0..<600 { log.add("ALTER TABLE t MODIFY b \(types[number % types.count])") }
        guard case .exists(let today) = log.history.fate(of: try .mapping("t", Self.two, isFull: true), at: 0) else {
            Issue.record("the table is not followed")
            return
        }
        let stages = today.columns[1].stages
        #expect(stages.count <= (isFollowed ? 5 * types.count : 128))
        #expect(stages.allSatisfy { $0.declared != nil } == isFollowed)
        #expect(stages.last?.statement.order == 600)
    }

    @Test(
        "ten times the ALTERs need at most fifteen times the work", .enabled(if: runsAllTests),
        arguments: [
            ["ALTER b SET DEFAULT 1"], ["MODIFY b INT COMMENT 'x'"], ["ADD c INT", "DROP c"], ["MODIFY b BIGINT", "MODIFY b INT"],
            ["RENAME COLUMN b TO c", "RENAME COLUMN c TO b"],
        ], [false, true])
    func growth(changes: [String], isCreated: Bool) throws {
        func work(_ rounds: Int) throws -> Int {
            var log = try SchemaLog(today: "CREATE TABLE t (\(Self.two))")
            if isCreated { log.add("CREATE TABLE t (\(Self.two))") }
            let orders = (0..<rounds).map { _ in changes.map { log.add("ALTER TABLE t \($0)") }.last ?? 0 }
            let map = try TableMapEvent.mapping("t", Self.two, isFull: true)
            for order in orders + orders.reversed() { #expect(log.fate(of: map, at: order).hasPrefix("t: a; b")) }
            return log.history.workCount
        }
        #expect(try work(400) <= 15 * work(40))
    }

    @Test func `The stages of a column that was dropped are not kept`() throws {
        let column = try TableSchema.tables(parsing: Array("CREATE TABLE t (c INT)".utf8))[0].columns[0]
        var layout = TableLayout(columns: [TableLayout.Column(name: "a", definition: nil)]).untouched
        let before = layout.byteEstimate
        try layout.apply([ColumnEdit(kind: .add(DeclaredColumn(column), nil))], by: 0)
        let past = layout.removePast()
        try layout.apply([ColumnEdit(kind: .drop("c"))], by: 1)
        layout.prepend(past)
        let after = layout.byteEstimate
        #expect(after == before)
    }

    @Test func `Results that are kept are those of a history that is asked for the first time`() throws {
        let changes = ["RENAME COLUMN a TO b, RENAME COLUMN b TO a", "ADD c INT FIRST", "MODIFY a INT", "DROP c", "MODIFY b INT"]
        let today = "CREATE TABLE t (\(Self.two))"
        let maps = try [Self.two, "c INT, " + Self.two].flatMap {
            [try TableMapEvent.mapping("t", $0), try .mapping("t", $0, isFull: true)]
        }
        for changes in [changes, [changes[0], changes[2], changes[4]]] {
            var asked = try SchemaLog(today: today)
            var statements: [String] = []
            for number in 0..<30 {
                statements.append("ALTER TABLE t \(changes[number % changes.count])")
                asked.add(statements[number])
                for order in stride(from: UInt64(number % 5), to: asked.order, by: 7) {
                    var fresh = try SchemaLog(today: today)
                    fresh.add(all: statements)
                    for map in maps {
                        #expect(asked.columns(of: map, at: order) == fresh.columns(of: map, at: order))
                        #expect(asked.fate(of: map, at: order) == fresh.fate(of: map, at: order))
                    }
                }
            }
        }
    }
}
