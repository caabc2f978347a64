import Testing

@testable import Common

@Suite struct TableHistoryTests {
    private static let two = "a INT, b INT"

    // MARK: - What it was

    @Test func `Columns are followed forward from CREATE TABLE`() throws {
        var log = try SchemaLog()
        let created = log.add("CREATE TABLE t (id INT, price INT, s ENUM('x','y'))")
        let altered = log.add("ALTER TABLE t RENAME COLUMN price TO cost, ADD stock INT AFTER id, MODIFY s ENUM('x','z','y')")
        let dropped = log.add("ALTER TABLE t DROP id")
        let first = try TableMapEvent.mapping("t", "id INT, price INT, s ENUM('x','y')")
        #expect(log.columns(of: first, at: created) == "id, price, s(x|y)")
        let second = try TableMapEvent.mapping("t", "id INT, stock INT, cost INT, s ENUM('x','z','y')")
        #expect(log.columns(of: second, at: altered) == "id, stock, cost, s(x|z|y)")
        let third = try TableMapEvent.mapping("t", "stock INT, cost INT, s ENUM('x','z','y')")
        #expect(log.columns(of: third, at: dropped) == "stock, cost, s(x|z|y)")
    }

    @Test func `Columns are followed backwards from the schema of today`() throws {
        var log = try SchemaLog(today: "CREATE TABLE u (id INT, cost BIGINT, stock INT, s ENUM('x','y'))")
        log.add("ALTER TABLE t ADD stock INT AFTER price")
        log.add("ALTER TABLE t CHANGE price cost BIGINT")
        log.add("RENAME TABLE t TO u")
        let map = try TableMapEvent.mapping("t", "id INT, price INT, s ENUM('x','y')")
        #expect(log.columns(of: map, at: 0) == "id, price, s(x|y)")
        let later = try TableMapEvent.mapping("t", "id INT, price INT, stock INT, s ENUM('x','y')")
        #expect(log.columns(of: later, at: 1) == "id, price, stock, s(x|y)")
    }

    @Test func `What a later MODIFY hides is not told, and the name is`() throws {
        var log = try SchemaLog(today: "CREATE TABLE t (s ENUM('new','paid','done'), v INT)")
        log.add("ALTER TABLE t MODIFY s ENUM('new','paid','done')")
        #expect(log.columns(of: try .mapping("t", "s ENUM('new','done'), v INT"), at: 0) == "s, v")
    }

    @Test(
        "If positions of then are not known, the statement is named that is the reason",
        arguments: [
            ("DROP c", "the position of column `c` before it was dropped is unknown: ALTER TABLE t DROP c (#1)"),
            ("MODIFY a INT AFTER b", "the position of column `a` before it was moved is unknown: ALTER TABLE t MODIFY a INT AFTER b (#1)"),
            ("FROBNICATE", "`FROBNICATE` cannot be parsed: ALTER TABLE t FROBNICATE (#1)"),
            ("RENAME COLUMN x TO y", "the statement refers to an unknown column `y`: ALTER TABLE t RENAME COLUMN x TO y (#1)"),
        ])
    func gaps(change: String, expected: String) throws {
        var log = try SchemaLog(today: "CREATE TABLE t (\(Self.two))")
        log.add("ALTER TABLE t \(change)")
        #expect(log.columns(of: try .mapping("t", Self.two), at: 0) == expected)
    }

    @Test func `An event that has other columns than the statements tell is not given their names`() throws {
        var log = try SchemaLog()
        let order = log.add("CREATE TABLE t (\(Self.two))")
        #expect(log.columns(of: try .mapping("t", "a INT"), at: order) == "the table has 1 columns in the binlog instead of 2")
        #expect(
            log.columns(of: try .mapping("t", "a INT, b TEXT"), at: order)
                == "the type of column 2 in the binlog does not match `b` int")
        #expect(
            log.columns(of: try .mapping("t", "a INT, b INT UNSIGNED"), at: order)
                == "the type of column 2 in the binlog does not match `b` int")
    }

    @Test func `A log and a schema that contradict each other leave the columns unknown`() throws {
        var log = try SchemaLog(today: "CREATE TABLE t (a INT, z INT); CREATE TABLE u (a INT, s ENUM('y','x'))")
        log.add("CREATE TABLE t (\(Self.two))")
        let order = log.add("CREATE TABLE u (a INT, s ENUM('x','y'))")
        #expect(
            log.columns(of: try .mapping("t", Self.two), at: order)
                == "the columns derived from the DDL in the binlog do not match the current schema")
        #expect(log.columns(of: try .mapping("u", "a INT, s ENUM('x','y')"), at: order) == "a, s")
    }

    @Test func `An event that names its columns keeps those names`() throws {
        var log = try SchemaLog(today: "CREATE TABLE t (a INT, z INT)")
        log.add("ALTER TABLE t DROP c")
        #expect(log.columns(of: try .mapping("t", "a INT, b INT, c INT", isFull: true), at: 0) == "a, b, c")
    }

    @Test func `Without a schema and a CREATE TABLE nothing is known`() throws {
        var log = try SchemaLog()
        log.add("ALTER TABLE t ADD b INT")
        #expect(log.columns(of: try .mapping("t", Self.two), at: 1) == "the table's CREATE TABLE is not in the binlog")
        #expect(log.columns(of: try .mapping("other", Self.two), at: 1) == "the table's CREATE TABLE is not in the binlog")
    }

    @Test func `CREATE TABLE IF NOT EXISTS makes only a table that is known to be missing`() throws {
        var log = try SchemaLog()
        log.add("CREATE TABLE IF NOT EXISTS t (\(Self.two))")
        let map = try TableMapEvent.mapping("t", Self.two)
        #expect(log.columns(of: map, at: 1) == "the table's CREATE TABLE is not in the binlog")
        log.add("DROP TABLE IF EXISTS t")
        log.add("CREATE TABLE IF NOT EXISTS t (\(Self.two))")
        log.add("CREATE TABLE IF NOT EXISTS t (x INT, y INT)")
        #expect(log.columns(of: map, at: 4) == "a, b")
    }

    @Test func `A table that is created LIKE another one has its columns`() throws {
        var log = try SchemaLog()
        log.add("CREATE TABLE t (\(Self.two))")
        log.add("ALTER TABLE t RENAME COLUMN b TO c")
        let order = log.add("CREATE TABLE u LIKE t")
        log.add("DROP TABLE t")
        #expect(log.columns(of: try .mapping("u", Self.two), at: order) == "a, c")
    }

    @Test func `Copies of a table take room once they are altered, and nothing is known if there is too little`() throws {
        var log = try SchemaLog()
        log.history = TableHistory(maxBytes: 1 << 20)
        let map = try TableMapEvent.mapping("t", Self.two, isFull: true)
        log.add("CREATE TABLE t (\((0..<1000).map { "c\($0) INT" }.joined(separator: ", ")))")
        for number in 0..<100 { log.add("CREATE TABLE t\(number) LIKE t") }
        #expect(!log.history.hasChanged(database: "d", table: "t", since: log.order))
        for number in 0..<10 { log.add("ALTER TABLE t\(number) DROP c0") }
        #expect(log.history.hasChanged(database: "d", table: "t", since: log.order))
        #expect(log.fate(of: map, at: log.order).hasPrefix("unknown: the binlog has too many table definitions to track: ALTER TABLE t"))
    }

    @Test func `Statements of a connection with a temporary table may be about that table`() throws {
        var log = try SchemaLog()
        log.add("CREATE TABLE t (\(Self.two))")
        log.add("CREATE TEMPORARY TABLE t (x INT)", threadID: 5)
        log.add("ALTER TABLE t RENAME COLUMN a TO c", threadID: 6)
        #expect(log.columns(of: try .mapping("t", Self.two), at: 3) == "c, b")
        log.add("ALTER TABLE t ADD y INT", threadID: 5)
        let reason = log.columns(of: try .mapping("t", Self.two), at: 4)
        #expect(reason.hasPrefix("the statement may refer to a temporary table of the same name"))
    }

    @Test func `Names of tables have letter case, unless the server folds them`() throws {
        let map = try TableMapEvent.mapping("orders", Self.two)
        for folds in [false, true] {
            var log = try SchemaLog(foldsTableNames: folds)
            let order = log.add("CREATE TABLE Orders (\(Self.two))")
            #expect((log.columns(of: map, at: order) == "a, b") == folds)
        }
    }

    // MARK: - What became of it

    @Test func `What became of each column is told with the statement that did it`() throws {
        var log = try SchemaLog(today: "CREATE TABLE u (new INT, b VARCHAR(20), e TINYINT, d INT)")
        log.add("CREATE TABLE t (a INT, b VARCHAR(10), c INT, d INT)")
        let map = try TableMapEvent.mapping("t", "a INT, b VARCHAR(10), c INT, d INT")
        log.add("ALTER TABLE t DROP a, MODIFY b VARCHAR(20)")
        log.add("ALTER TABLE t CHANGE c e TINYINT")
        log.add("ALTER TABLE t ADD new INT FIRST, RENAME TO u")
        #expect(log.fate(of: map, at: 1) == "u: dropped by #2; b type #2; e name #3 type #3; d")
        guard case .exists(let today) = log.history.fate(of: map, at: 1), case .kept(let e) = today.fates[2] else {
            Issue.record("the table is there")
            return
        }
        #expect(e.index == 2 && e.obstacleToText == "not every int value fits in tinyint")
        #expect(today.columns.map(\.name) == ["new", "b", "e", "d"] && today.columns.map(\.origin) == [nil, 1, 2, 3])
    }

    @Test func `Events that name their columns are followed without a schema`() throws {
        var log = try SchemaLog()
        log.add("ALTER TABLE t RENAME COLUMN a TO b, RENAME COLUMN b TO a, ADD c INT FIRST")
        log.add("ALTER TABLE t MODIFY a INT UNSIGNED")
        let map = try TableMapEvent.mapping("t", Self.two, isFull: true)
        #expect(log.fate(of: map, at: 0) == "t: b position #1 name #1; a position #1 name #1 sign #2")
    }

    @Test func `Labels that changed where no statement of the log says it are told`() throws {
        let log = try SchemaLog(today: "CREATE TABLE t (s ENUM('new','paid','done')) CHARSET=utf8mb4")
        let map = try TableMapEvent.mapping("t", "s ENUM('new','done')", isFull: true)
        #expect(log.fate(of: map, at: 0) == "t: s labels unseen")
    }

    @Test func `Tables that are emptied, dropped and created again are told`() throws {
        var log = try SchemaLog()
        let map = try TableMapEvent.mapping("t", Self.two, isFull: true)
        log.add("TRUNCATE t")
        #expect(log.fate(of: map, at: 0) == "t, emptied by #1: a; b")
        #expect(log.fate(of: map, at: 1) == "t: a; b")
        log.add("DROP TABLE t")
        #expect(log.fate(of: map, at: 1) == "dropped by #2")
        log.add("CREATE TABLE t (\(Self.two))")
        #expect(log.fate(of: map, at: 1) == "dropped by #2, recreated by #3")
        #expect(log.fate(of: map, at: 3) == "t: a; b")
        log.add("DROP DATABASE d")
        #expect(log.fate(of: map, at: 3) == "dropped by #4")
        #expect(log.fate(of: try .mapping("never mentioned", Self.two, isFull: true), at: 3) == "dropped by #4")
    }

    @Test func `A copy that takes a table's name tells its columns, and not whether it has its rows`() throws {
        var log = try SchemaLog(today: "CREATE TABLE t (id INT, cost INT, stock INT); CREATE TABLE _t_del (id INT, price INT)")
        log.add("CREATE /* gh-ost */ TABLE `d`.`_t_gho` LIKE `d`.`t`")
        log.add("ALTER /* gh-ost */ TABLE `d`.`_t_gho` CHANGE price cost INT, ADD stock INT")
        log.add("RENAME /* gh-ost */ TABLE `d`.`t` TO `d`.`_t_del`, `d`.`_t_gho` TO `d`.`t`")
        let map = try TableMapEvent.mapping("t", "id INT, price INT")
        for order: UInt64 in 0...2 {
            #expect(log.columns(of: map, at: order) == "id, price")
            #expect(log.fate(of: map, at: order) == "replaced by #3")
        }
        #expect(log.columns(of: try .mapping("t", "id INT, cost INT, stock INT"), at: 3) == "id, cost, stock")
    }

    @Test func `A table that gave its name to another one is followed if it has it back, or if the other one was created later`() throws {
        let map = try TableMapEvent.mapping("t", Self.two, isFull: true)
        var log = try SchemaLog()
        log.add("RENAME TABLE t TO x, u TO t, x TO u")
        #expect(log.fate(of: map, at: 0) == "replaced by #1")
        log.add("RENAME TABLE t TO x, u TO t, x TO u")
        #expect(log.fate(of: map, at: 0) == "t: a; b")
        log.add("RENAME TABLE t TO old")
        log.add("CREATE TABLE t (c INT)")
        #expect(log.fate(of: map, at: 2) == "old: a; b")
    }

    @Test func `Hidden columns of indexes that have no names are not a change`() throws {
        let log = try SchemaLog(today: "CREATE TABLE t (\(Self.two))")
        #expect(log.history.change(of: try .mapping("t", Self.two + ", hidden INT"), at: 0) == nil)
        #expect(log.history.change(of: try .mapping("t", "a INT, b TEXT, hidden INT"), at: 0) != nil)
        #expect(log.history.change(of: try .mapping("t", Self.two + ", c INT", isFull: true), at: 0) != nil)
    }

    @Test func `Only tables that a later statement concerns have changed`() throws {
        var log = try SchemaLog()
        func changed(_ table: String, _ order: UInt64) -> Bool { log.history.hasChanged(database: "d", table: table, since: order) }
        #expect(!changed("t", 0))
        log.add("ALTER TABLE t ADD a INT")
        log.add("RENAME TABLE u TO v")
        log.add("TRUNCATE w")
        log.add("ALTER TABLE t ADD INDEX (a)")
        #expect(changed("t", 0) && !changed("t", 1))
        #expect(changed("u", 1) && !changed("v", 2))
        #expect(changed("w", 2) && !changed("w", 3))
        #expect(!changed("other", 0))
        log.add("DROP DATABASE d")
        #expect(changed("other", 4) && !changed("other", 5))
    }
}
