import Common
import Testing

@testable import DataRecovery
@testable import kingbus_ctl

@Suite struct LogAnalysisTests {
    /// Gives a visitor statements as the transactions 1, 2, and so on. `rows shop.t` stands for row events.
    ///
    /// Each has its own connection, and comes an hour after the one before. After `+`, it comes from the same connection. After `~`, it comes
    /// from another one at once.
    private func visit<Visitor: LogVisitor>(_ visitor: Visitor, _ statements: [String]) throws -> Visitor {
        var visitor = visitor
        var (thread, time) = (UInt32(0), UInt64(0))
        for (index, marked) in statements.enumerated() {
            let statement = marked.trimmingPrefix(/[+~]/)
            if !statement.hasPrefix("rows ") {
                (thread, time) = (thread + (marked.first == "+" ? 0 : 1), time + (marked.first == "~" ? 1 : 3_600_000_000))
            }
            let gtid = try GTID(parsing: "\(SampleStatus.source):\(index + 1)")
            if statement.hasPrefix("rows ") {
                visitor.take(
                    rowsOf: try #require(TableSelection.name(parsing: String(statement.dropFirst(5)))), of: gtid, at: time)
                continue
            }
            var bytes: [UInt8] = []
            QueryEvent.encode(
                statement.utf8, database: "shop".utf8, threadID: thread, in: EventEnvelope(serverID: 1, checksum: .none), into: &bytes)
            visitor.take(try QueryEvent(decoding: bytes.span.bytes, checksum: .none), of: gtid, at: time)
        }
        return visitor
    }

    private func analysis(_ statements: String...) throws -> LogAnalysis { try visit(LogAnalysis(ignoresLetterCase: false), statements) }

    private func selection(_ names: String) -> TableSelection {
        TableSelection(names: names.split(separator: " ").compactMap { TableSelection.name(parsing: String($0)) })
    }

    @Test(
        "an object that the log creates before the backup counts until it is dropped, alone or with its table",
        arguments: [
            ("DO 1", ["the event shop.e", "the trigger shop.t on a"]), ("DROP TRIGGER IF EXISTS shop.t", ["the event shop.e"]),
            ("DROP TABLE a", ["the event shop.e"]), ("RENAME TABLE a TO b", ["the event shop.e", "the trigger shop.t on b"]),
            ("DROP DATABASE shop", []), ("CREATE PROCEDURE newer () DO 1", ["the event shop.e", "the trigger shop.t on a"]),
        ])
    func omittedObjects(last: String, wanted: [String]) throws {
        let statements = [
            "CREATE DEFINER=`a`@`%` TRIGGER t BEFORE INSERT ON `a` FOR EACH ROW DO 0", "CREATE EVENT e ON SCHEDULE EVERY 1 DAY DO DO 1",
            "CREATE EVENT once ON SCHEDULE AT NOW() DO DO 1", last,
        ]
        let search = OmittedObjects(before: try GTIDSet(parsing: "\(SampleStatus.source):1-3"), ignoresLetterCase: false)
        #expect(try visit(search, statements).objects.map { $0.text + ($0.table.map { " on \($0.table)" } ?? "") }.sorted() == wanted)
    }

    @Test(
        "the accident is the last statement that has harmed the named tables, or the first of its series",
        arguments: [
            ("shop.a", ["TRUNCATE a", "rows shop.a", "DROP TABLE a", "DROP TABLE b", "DROP TABLE crm.a"], [3]),
            ("shop.a", ["TRUNCATE a", "DROP TABLE a"], [1]),
            ("shop.a", ["DROP TABLE a", "DROP TABLE IF EXISTS a", "CREATE TABLE a (i INT)"], [1]),
            ("shop.a", ["DROP TABLE a", "CREATE TABLE a (i INT)", "rows shop.a", "ALTER TABLE a DROP PARTITION p1"], [4]),
            ("shop.a", ["DROP DATABASE shop", "CREATE DATABASE shop", "DROP TABLE IF EXISTS a"], [1]),
            ("shop.a", ["DROP TABLE a", "DROP DATABASE shop"], [1]),
            ("shop.a", ["TRUNCATE a", "rows shop.a", "+TRUNCATE a"], [1, 3]),
            ("shop.a shop.b", ["TRUNCATE b", "rows shop.b", "TRUNCATE a", "TRUNCATE b"], [3]),
            ("shop.*", ["TRUNCATE a", "RENAME TABLE a TO _a_old, _a_new TO a", "DROP TABLE _a_old"], [1]),
            ("shop.*", ["TRUNCATE a", "DROP DATABASE shop", "CREATE DATABASE shop", "DROP TABLE IF EXISTS b"], [2]),
            (
                "shop.*", ["DROP TABLE IF EXISTS a", "+CREATE TABLE a (i INT)", "rows shop.a", "+DROP TABLE IF EXISTS b", "~DROP TABLE c"],
                [1]
            ),
            ("shop.*", ["DROP TABLE a", "+DROP TABLE b", "TRUNCATE sessions"], [1, 3]),
            ("shop.*", ["DROP TABLE a", "CREATE TABLE work (i INT)", "rows shop.work", "+DROP TABLE work"], [1]),
            ("shop.*", ["ALTER TABLE b DROP i", "DROP TABLE a"], [2]),
            ("shop.a", ["ALTER TABLE a DROP INDEX i, ALTER j DROP DEFAULT", "ALTER TABLE a ADD k INT, DROP `key`"], [2]),
            ("shop.a", ["TRUNCATE a", "rows shop.a", "ALTER TABLE a DROP COLUMN i"], [1]),
            ("shop.a", ["RENAME TABLE a TO old, new TO a", "DROP TABLE old"], [1]),
            ("shop.a", ["RENAME TABLE a TO old", "CREATE TABLE a LIKE old"], [1]),
            ("shop.a", ["RENAME TABLE a TO old", "RENAME TABLE old TO a"], []),
            ("shop.a", ["ALTER TABLE _a_gho DROP COLUMN i", "RENAME TABLE a TO _a_del, _a_gho TO a"], [2]),
            ("shop.a", ["DROP TEMPORARY TABLE a", "RENAME TABLE a TO _a_del, _a_gho TO a", "TRUNCATE A"], []),
        ] as [(String, [String], [UInt64])])
    func accidents(names: String, statements: [String], numbers: [UInt64]) throws {
        #expect(
            try visit(AccidentSearch(selection(names), ignoresLetterCase: false), statements).candidates.map(\.statement.gtid.number)
                == numbers)
    }

    /// One connection runs the statements, each after a pause in seconds. After `~`, it is another connection. The accident has a `!`.
    private func action(_ names: String, _ log: [(pause: UInt64, text: String)], arguments: [String] = []) throws -> ActionReport? {
        let place = try #require(log.firstIndex { $0.text.first == "!" })
        var (events, time) = ([(bytes: [UInt8], gtid: GTID, time: UInt64, rows: TableName?)](), UInt64(0))
        for (index, (pause, marked)) in log.enumerated() {
            let text = marked.trimmingPrefix(/[!~]/)
            let rows = text.hasPrefix("rows ") ? TableSelection.name(parsing: String(text.dropFirst(5))) : nil
            var bytes: [UInt8] = []
            QueryEvent.encode(
                (rows == nil ? String(text) : "BEGIN").utf8, database: "shop".utf8, threadID: marked.first == "~" ? 8 : 7,
                in: EventEnvelope(serverID: 1, checksum: .none), into: &bytes)
            time += pause * 1_000_000
            events.append((bytes, try GTID(parsing: "\(SampleStatus.source):\(index + 2)"), time, rows))
        }
        let (bytes, gtid, moment, _) = events[place]
        var action = ConnectionAction(
            around: ScannedStatement(try QueryEvent(decoding: bytes.span.bytes, checksum: .none), of: gtid, at: moment), selection(names),
            beforePoint: try GTIDSet(parsing: "\(SampleStatus.source):1-\(place + 1)"), ignoresLetterCase: false)
        for (bytes, gtid, time, rows) in events {
            action.take(try QueryEvent(decoding: bytes.span.bytes, checksum: .none), of: gtid, at: time)
            if let rows { action.take(rowsOf: rows, of: gtid, at: time) }
        }
        return ActionReport(action, selection(names), arguments: arguments)
    }

    @Test func `the rest of a connection's action is named, and the wider command cuts before its first harm`() throws {
        let log: [(UInt64, String)] = [
            (0, "DROP TABLE earlier"), (1, "rows shop.early"), (99, "ALTER TABLE b DROP FOREIGN KEY k"), (30, "DROP TABLE `a b`"),
            (0, "~DROP TABLE others"), (0, "~rows shop.busy"), (0, "CREATE TABLE work (i INT)"), (0, "DROP TABLE work"),
            (50, "!DROP TABLE a"), (1, "ALTER TABLE b DROP i"), (1, "rows shop.migrations"), (99, "TRUNCATE later"),
        ]
        let found = try #require(try action("shop.a", log, arguments: ["restore", "--before", "x", "shop.a", "--yes"]))
        #expect(found.statements.map(\.text) == [2, 3, 9].map { log[$0].1 } && found.changedTables == ["shop.migrations"])
        #expect(found.widerCommand == "kingbus-ctl restore shop.a --yes --before \(SampleStatus.source):5 'shop.a b' shop.b")
    }

    @Test func `a wider command has a GTID in the place of a relative time`() throws {
        let gtid = try GTID(parsing: "\(SampleStatus.source):5")
        for cut in [["--until", "-10m"], ["--until=-10m"]] {
            #expect(WiderCommand.text(["restore"] + cut + ["a.b"], adding: [], before: gtid) == "kingbus-ctl restore a.b --before \(gtid)")
        }
    }

    @Test func `only what a restore does not undo is named`() throws {
        #expect(try action("shop.*", [(0, "!DROP TABLE a"), (0, "ALTER TABLE b DROP i"), (0, "rows shop.b")]) == nil)
        #expect(try action("shop.*", [(0, "ALTER TABLE b DROP i"), (0, "!DROP TABLE a")])?.widerCommand?.hasSuffix(":2") == true)
        #expect(try action("shop.a", [(0, "!DROP DATABASE shop")])?.widerCommand?.hasSuffix(":2 'shop.*'") == true)
        let deleted = try #require(try action("shop.a", [(0, "rows shop.b"), (0, "!rows shop.a")]))
        #expect(deleted.changedTables == ["shop.b"] && deleted.widerCommand == nil)
    }

    @Test func `dropped triggers, views and routines are named, but only triggers if their database is restored`() throws {
        let log = ["!DROP TABLE a", "DROP TRIGGER audit", "DROP VIEW v", "DROP FUNCTION f", "DROP TRIGGER IF EXISTS pt_osc_shop_a_del"]
        #expect(try action("shop.a", log.map { (0, $0) })?.statements.map(\.text) == Array(log[1...3]))
        #expect(try action("shop.*", log.map { (0, $0) })?.statements.map(\.text) == [log[1]])
    }

    @Test func `after the cut, only the first series harms the tables of a database`() throws {
        let log = ["DROP TABLE a", "+ALTER TABLE b TRUNCATE PARTITION p2", "TRUNCATE sessions"]
        let aftermath = try visit(
            Aftermath(selection("shop.*"), ignoresLetterCase: false, next: GTID(parsing: "\(SampleStatus.source):1"), time: nil), log)
        let kinds = ["a", "b", "sessions"].map { aftermath.harms(of: TableName(database: "shop", table: $0)).map(\.kind) }
        #expect(kinds == [[.dropped], [.partitions(["p2"])], []])
        let later = try visit(
            Aftermath(selection("shop.b"), ignoresLetterCase: false, next: GTID(parsing: "\(SampleStatus.source):1"), time: nil),
            ["rows shop.b"] + log)
        #expect(later.harms(of: TableName(database: "shop", table: "b")) == [])
    }

    @Test(
        "a restore needs the parents that cascade and the tables that a definition connects, and no others",
        arguments: [
            (["rows shop.large", "ALTER TABLE large ADD j INT", "TRUNCATE items"], "customers items orders", ""),
            (["ALTER TABLE items ADD j INT"], "customers items orders products", ""),
            (
                ["CREATE TABLE _items_new LIKE large", "RENAME TABLE items TO old, _items_new TO items"],
                "_items_new customers items large old orders products", ""
            ),
            (["INSERT INTO large VALUES (1)"], "customers items large orders products", ""),
            (["RENAME TABLE orders TO old, partial TO orders"], "customers items old orders", "partial"),
        ] as [([String], String, String)])
    func scope(statements: [String], tables: String, lacking: String) throws {
        func name(_ table: String) -> TableName { TableName(database: "shop", table: table) }
        var contents = BackupContents(databases: ["shop"])
        for table in ["items", "orders", "customers", "products", "large", "partial"] {
            contents.tables[name(table)] = .init(hasAllRows: table != "partial")
        }
        contents.tables[name("items")]?.parents = [name("orders"): true, name("products"): false]
        contents.tables[name("orders")]?.parents = [name("customers"): true]
        let scope = ReplayScope(
            of: selection("shop.items"), adding: [], contents, try visit(LogAnalysis(ignoresLetterCase: false), statements))
        #expect(scope.tables.map(\.table).sorted().joined(separator: " ") == tables)
        #expect(scope.lacking.keys.map(\.table).joined() == lacking)
    }

    @Test func `only statements on which no row depends may fail`() throws {
        let log = ["CREATE VIEW v AS SELECT 1", "CREATE PROCEDURE p() DO 1", "CREATE UNIQUE INDEX i ON a (i)", "DROP TABLE a"]
        #expect(try visit(LogAnalysis(ignoresLetterCase: false), log).dispensable.all.map(\.number) == [1, 2])
        #expect(try visit(LogAnalysis(ignoresLetterCase: false), log + ["DELETE FROM b"]).dispensable.all.map(\.number) == [1])
    }

    @Test("a backup needs the tables that the log changes before it creates them")
    func needed() throws {
        let analysis = try analysis(
            "rows shop.a", "CREATE TABLE b (i INT)", "rows shop.b", "RENAME TABLE c TO d", "rows shop.d", "DROP TABLE b")
        #expect(analysis.needed.keys.map(\.plain).sorted() == ["shop.a", "shop.c"])
        #expect(analysis.created.map(\.plain) == ["shop.d"] && analysis.dropped.map(\.plain).sorted() == ["shop.b", "shop.c"])
        #expect(analysis.removals.map(\.statement.text) == ["DROP TABLE b"])
    }

    @Test("a backup does not need the temporary tables of a session that logs statements")
    func temporary() throws {
        let analysis = try analysis(
            "CREATE TEMPORARY TABLE t (i INT)", "INSERT INTO t VALUES (1)", "TRUNCATE t", "INSERT INTO a SELECT * FROM t")
        #expect(analysis.needed.keys.map(\.plain) == ["shop.a"])
    }

    @Test("databases are linked by the statements that change one of them, also through a third")
    func links() throws {
        let analysis = try analysis(
            "RENAME TABLE crm.a TO old.a", "RENAME TABLE old.a TO shop.a", "CREATE TABLE b LIKE models.b",
            "INSERT INTO stats.t SELECT * FROM shop.a", "GRANT SELECT ON other.* TO bob")
        #expect(analysis.linked(to: ["shop"]).mapValues(\.gtid.number) == ["old": 2, "crm": 1, "models": 3])
        #expect(Array(analysis.rowStatements.keys) == ["stats"])
    }

    @Test("an excluded table is checked if a logged statement may read it")
    func excludedSource() throws {
        var contents = BackupContents()
        let (orders, stage) = (TableName(database: "shop", table: "orders"), TableName(database: "shop", table: "stage"))
        (contents.databases, contents.tables) = (["shop"], [orders: .init(hasAllRows: true), stage: .init(hasAllRows: true)])
        let plan = try ReplayPlan(
            of: "dump", contents, isSQL: true, TableSelection(names: [TableName(database: "shop", table: "")], excluded: [stage]),
            try analysis("INSERT INTO orders SELECT * FROM stage"), harmed: [], .init(claims: BackupClaims(), databases: [], workers: 1))
        #expect(plan.checkedTables == [orders, stage])
    }

    @Test("the end of an XA transaction is noted if the log does not have its beginning")
    func earlierXA() throws {
        let analysis = try analysis("XA COMMIT X'61',X'',1", "XA START X'62',X'',1", "XA END X'62',X'',1", "XA COMMIT X'62',X'',1")
        #expect(analysis.earlierXA.values.map(\.gtid.number) == [1])
    }

    @Test("only the rows of a dropped partition are offered for a merge")
    func partitions() throws {
        let long = String(repeating: "a", count: 64)
        let found = try analysis("alter table \(long) drop partition p1, `p 2`", "ALTER TABLE a TRUNCATE PARTITION ALL", "TRUNCATE a")
        #expect(found.removals.map(\.statement.outline.removedPartitions) == [["p1", "p 2"], [], []])
    }

    // MySQL 8.4.2 has logged the statements of the next tests.

    @Test(
        "a view or a trigger links the databases that it reads, whoever its definer is",
        arguments: [
            "CREATE ALGORITHM=UNDEFINED DEFINER=`application`@`10.20.30.%` SQL SECURITY DEFINER VIEW `v` AS select * from crm.c",
            "CREATE OR REPLACE ALGORITHM=UNDEFINED DEFINER=`root`@`127.0.0.1` SQL SECURITY DEFINER VIEW `v` AS select * from crm.c",
            "CREATE DEFINER=`application`@`10.20.30.%` trigger g before insert on t for each row set new.i=(select max(i) from crm.c)",
        ])
    func longDefiner(statement: String) throws { #expect(try analysis(statement).linked(to: ["shop"])["crm"] != nil) }

    @Test("a long comment does not hide IF NOT EXISTS or CREATE DATABASE")
    func longComment() throws {
        let comment = "/* \(String(repeating: "x", count: 700)) */"
        #expect(try analysis("\(comment) CREATE TABLE IF NOT EXISTS b (i int primary key)").mayHaveExisted.map(\.plain) == ["shop.b"])
        #expect(try analysis("\(comment) CREATE DATABASE logs").databaseStatements.count == 1)
    }

    @Test("a definition after a comment is not taken for a change of rows")
    func commentedDefinition() throws { #expect(try analysis("/* x */ drop view v").rowStatements.isEmpty) }

    @Test("only a DROP without IF EXISTS shows that its table has existed")
    func conditionalDrop() throws {
        let found = try analysis("DROP TABLE `a` /* generated by server */", "DROP TABLE IF EXISTS `b` /* generated by server */")
        #expect(found.droppedOld.map(\.plain) == ["shop.a"])
    }
}
