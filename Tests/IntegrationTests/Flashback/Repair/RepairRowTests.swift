import Foundation
import TestSupport
import Testing

extension IntegrationTests {
    /// `flashback --repair`, and `--whole-rows` on a server that has gone on writing. The cases of a test share its servers.
    @Suite("Flashback after later writes", .serialized) struct FlashbackAfterWrites {
        @Test("each row is repaired, counted as done or listed, and later writes stay")
        func rows() async throws {
            let mysql = try await MySQLServer.start("repair")
            let server = RepairedServer(mysql)
            await server.check([
                "an UPDATE": server.undoesUpdate,
                "an UPDATE of two columns": server.leavesRowWhole,
                "columns that the server maintains": server.acceptsMaintainedColumns,
                "a wider selection": server.undoesRowThatWasOld,
                "a key that a later selected change has moved": server.followsMovedKey,
                "a child without a key": server.insertsNoOrphanWithoutKey,
                "a DELETE": server.undoesDelete,
                "an INSERT": server.undoesInsert,
                "later children": { try await server.keepsLaterChildren(on: mysql) },
                "a deleted parent": server.insertsNoOrphan,
                "a trigger of another statement": server.ignoresOtherTriggers,
                "triggers": server.firesNoTrigger,
                "a sum of a large statement": server.keepsSumOfLargeStatement,
                "after rollback SQL": { try await server.continuesAfterScript { try await mysql.query(contentsOf: $0) } },
                "other reversals": { try await server.trustsOnlyScripts { try await mysql.query(contentsOf: $0) } },
                "a replay": { try await server.trustsNoReplay { try await mysql.query(contentsOf: $0) } },
            ])
        }

        @Test("on MariaDB, later writes stay and no trigger fires")
        func mariaDB() async throws {
            let mariaDB = try await MariaDBServer.start("repair", options: ["--binlog-format=ROW"])
            let server = try await RepairedServer(mariaDB)
            await server.check([
                "an UPDATE": server.undoesUpdate, "triggers": server.firesNoTrigger, "the printed GTIDs": server.printsOwnGTIDs,
                "later statements": server.refusesLaterStatements,
                "after rollback SQL": {
                    try await server.continuesAfterScript { try await mariaDB.query(try String(contentsOfFile: $0, encoding: .utf8)) }
                },
                "a replay": {
                    try await server.trustsNoReplay { try await mariaDB.query(try String(contentsOfFile: $0, encoding: .utf8)) }
                },
            ])
        }
    }
}

extension RepairedServer {
    private static let overwrite = ["--on-conflict", "overwrite"]

    // MARK: - UPDATE

    /// Row 1 stays as the accident left it. Row 2 changes in another column, 3 gets another price, 4 gets one and loses it again, 5 is deleted,
    /// and 6 gets its old price.
    fileprivate func undoesUpdate() async throws {
        try await begin(with: Self.items(6))
        let accident = try await commit("UPDATE t SET price=0")
        try await run("UPDATE t SET stock=4 WHERE id=2; UPDATE t SET price=1 WHERE id=4")
        let corrected = try await commit("UPDATE t SET price=33 WHERE id=3")
        let changedBack = try await commit("UPDATE t SET price=0 WHERE id=4")
        let deleted = try await commit("DELETE FROM t WHERE id=5")
        try await run("UPDATE t SET price=60 WHERE id=6")

        let refused = try await undo(accident, .apply, expecting: 5)
        #expect(refused.errors.contains("price") && refused.errors.contains("--repair"), "\(refused.errors)")
        try await expect("SELECT * FROM t", ["1 0 5", "2 0 4", "3 33 5", "4 0 5", "6 60 5"])

        func conflict(_ id: Int, _ reason: String, by gtid: String, price: Int?) -> Conflict {
            func row(_ price: Int) -> [String: Int] { ["id": id, "price": price, "stock": 5] }
            return Conflict(
                key: ["id": id], reason: reason, gtid: accident, changedBy: gtid, old: row(id * 10), wrong: row(0), present: price.map(row))
        }
        var conflicts = [
            conflict(3, "the row was changed later, in `price`", by: corrected, price: 33),
            conflict(4, "the row was changed later, in `price`", by: changedBack, price: 0),
            conflict(5, "the row was deleted, or its key was changed", by: deleted, price: nil),
        ]
        for _ in 0..<2 {
            let repaired = try await undo(accident, expecting: 5)
            #expect(repaired.conflicts == conflicts)
            try await expect("SELECT * FROM t", ["1 10 5", "2 20 4", "3 33 5", "4 0 5", "6 60 5"])
        }

        // A row that was repaired before is not overwritten.
        try await run("UPDATE t SET price=11 WHERE id=1")
        for index in 0..<2 { conflicts[index].overwritten = true }
        let overwritten = try await undo(accident, .repair, Self.overwrite, expecting: 5)
        #expect(overwritten.conflicts == conflicts)
        try await expect("SELECT * FROM t", ["1 11 5", "2 20 4", "3 30 5", "4 40 5", "6 60 5"])
    }

    fileprivate func leavesRowWhole() async throws {
        try await begin(with: Self.items(2))
        let accident = try await commit("UPDATE t SET price=0, stock=0")
        try await run("UPDATE t SET stock=9 WHERE id=2")
        let skipped = try await undo(accident, .repair, ["--on-conflict", "skip"], expecting: 5)
        #expect(skipped.listedIDs == [2])
        try await expect("SELECT * FROM t", ["1 10 5", "2 0 9"])
        let overwritten = try await undo(accident, .repair, Self.overwrite)
        #expect(overwritten.conflicts.map(\.present) == [["id": 2, "price": 0, "stock": 9]])
        try await expect("SELECT * FROM t", ["1 10 5", "2 20 5"])
    }

    fileprivate func acceptsMaintainedColumns() async throws {
        let first = "2020-01-02 03:04:05.000000"
        try await begin(
            with: """
                CREATE TABLE t (id INT PRIMARY KEY, price INT, stock INT, worth INT AS (price*stock) STORED,
                    updated_at TIMESTAMP(6) NOT NULL DEFAULT '\(first)' ON UPDATE CURRENT_TIMESTAMP(6));
                INSERT INTO t (id, price, stock) VALUES \(Self.values(1...2))
                """)
        let accident = try await commit("UPDATE t SET price=1")
        let sold = try await run("UPDATE t SET stock=4 WHERE id=2; SELECT updated_at FROM t WHERE id=2").joined()
        let repaired = try await undo(accident)
        #expect(repaired.conflicts.isEmpty)
        try await expect("SELECT id, price, stock, worth, updated_at > '\(sold)' FROM t", ["1 10 5 50 1", "2 20 4 80 1"])
    }

    fileprivate func undoesRowThatWasOld() async throws {
        try await begin(with: Self.items(1))
        let first = try await commit("UPDATE t SET price=0")
        let second = try await commit("UPDATE t SET price=10")
        for selection in [first, "\(first),\(second)"] {
            #expect(try await undo(selection).conflicts.isEmpty)
            try await expect("SELECT * FROM t", ["1 10 5"])
        }
    }

    fileprivate func followsMovedKey() async throws {
        try await begin(with: Self.items(1))
        let accident = try await commit("UPDATE t SET price=0; UPDATE t SET id=7")
        try await run("UPDATE t SET price=5; UPDATE t SET price=0")
        #expect(try await undo(accident, expecting: 5).listedIDs == [1])
        try await expect("SELECT * FROM t", ["1 0 5"])
    }

    // MARK: - DELETE and INSERT

    fileprivate func insertsNoOrphanWithoutKey() async throws {
        try await begin(
            with: """
                CREATE TABLE parent (id INT PRIMARY KEY); INSERT INTO parent VALUES (1);
                CREATE TABLE t (id INT, v INT, p INT, FOREIGN KEY (p) REFERENCES parent (id)); INSERT INTO t VALUES (1,1,1)
                """)
        let accident = try await commit("BEGIN; UPDATE t SET v=2; DELETE FROM t; COMMIT")
        try await run("DELETE FROM parent")
        _ = try await undo(accident, expecting: 5)
        try await expect("SELECT COUNT(*) FROM t", ["0"])
    }

    /// Other rows take the key of row 2 and the unique key of row 3. Row 4 loses its parent, and row 5 is inserted again.
    fileprivate func undoesDelete() async throws {
        try await begin(
            with: """
                CREATE TABLE parent (id INT PRIMARY KEY); INSERT INTO parent VALUES (1), (2);
                CREATE TABLE t (id INT PRIMARY KEY, u INT UNIQUE, p INT, FOREIGN KEY (p) REFERENCES parent (id));
                INSERT INTO t VALUES (1,10,1), (2,20,1), (3,30,1), (4,40,2), (5,50,1)
                """)
        let accident = try await commit("DELETE FROM t")
        try await run("INSERT INTO t VALUES (2,92,1), (9,30,1), (5,50,1); DELETE FROM parent WHERE id=2")
        for options in [[], Self.overwrite] {
            let repaired = try await undo(accident, .repair, options, expecting: 5)
            #expect(repaired.listedIDs == [2, 3, 4])
            #expect(repaired.conflicts.allSatisfy { $0.old?["u"] == $0.id * 10 && $0.wrong == nil && !$0.overwritten })
            try await expect("SELECT * FROM t ORDER BY id", ["1 10 1", "2 92 1", "5 50 1", "9 30 1"])
        }
    }

    /// Row 3 is changed, row 4 gets a child, and row 5 is deleted.
    fileprivate func undoesInsert() async throws {
        try await begin(with: "\(Self.items(1)); \(Self.children("ON DELETE CASCADE"))")
        let accident = try await commit("INSERT INTO t VALUES \(Self.values(2...5))")
        try await run("UPDATE t SET stock=4 WHERE id=3; INSERT INTO child VALUES (7,4); DELETE FROM t WHERE id=5")
        let repaired = try await undo(accident, expecting: 5)
        #expect(repaired.listedIDs == [3, 4])
        #expect(repaired.conflicts.allSatisfy { $0.old == nil && $0.wrong?["stock"] == 5 })
        try await expect("SELECT * FROM t", ["1 10 5", "3 30 4", "4 40 5"])
        let overwritten = try await undo(accident, .repair, Self.overwrite, expecting: 5)
        #expect(overwritten.conflicts.map(\.overwritten) == [true, false])
        try await expect("SELECT * FROM t; SELECT * FROM child", ["1 10 5", "4 40 5", "7 4"])
    }

    // MARK: - Foreign keys

    private static func children(_ action: String) -> String {
        "CREATE TABLE child (id INT PRIMARY KEY, t INT, FOREIGN KEY (t) REFERENCES t (id) \(action))"
    }

    /// The input ends before the children, so only the server knows them.
    fileprivate func keepsLaterChildren(on mysql: MySQLServer) async throws {
        for action in ["ON DELETE CASCADE", "ON DELETE RESTRICT"] {
            try await begin(with: "\(Self.items(1)); \(Self.children(action))")
            let accident = try await commit("INSERT INTO t VALUES \(Self.values(2...3))")
            let file = try #require(try mysql.binlogFiles.last)
            try await run("FLUSH BINARY LOGS; INSERT INTO child VALUES (7,3), (8,3)")
            let rows = "SELECT id FROM t; SELECT * FROM child ORDER BY id"
            let refused = try await undo(accident, .apply, from: file, expecting: 5)
            #expect(refused.errors.contains("`fb`.`child`") && refused.errors.contains("`id`=7"), "\(refused.errors)")
            try await expect(rows, ["1", "2", "3", "7 3", "8 3"])
            let repaired = try await undo(accident, from: file, expecting: 5)
            #expect(repaired.listedIDs == [3])
            try await expect(rows, ["1", "3", "7 3", "8 3"])
        }
    }

    fileprivate func insertsNoOrphan() async throws {
        try await begin(with: "\(Self.items(2)); \(Self.children("")); INSERT INTO child VALUES (7,1), (8,2)")
        let accident = try await commit("DELETE FROM child")
        try await run("DELETE FROM t WHERE id=2")
        for options in [["--dry-run"], []] {
            let refused = try await undo(accident, .apply, options, expecting: 5)
            #expect(refused.errors.contains("no parent in `fb`.`t`"), "\(refused.errors)")
            try await expect("SELECT * FROM child", [])
        }
        let repaired = try await undo(accident, expecting: 5)
        #expect(repaired.listedIDs == [8])
        try await expect("SELECT * FROM child", ["7 1"])
    }

    // MARK: - Triggers

    /// The statements that create ``items(_:)``, and triggers that write to the table `audit`.
    static func auditedItems(_ count: Int, after statements: String...) -> String {
        let triggers = statements.map { statement in
            let id = statement == "DELETE" ? "OLD.id" : "NEW.id"
            return "CREATE TRIGGER on_\(statement) AFTER \(statement) ON t FOR EACH ROW INSERT INTO audit (item) VALUES (\(id))"
        }
        return ([items(count), "CREATE TABLE audit (id INT AUTO_INCREMENT PRIMARY KEY, item INT)"] + triggers).joined(separator: "; ")
    }

    fileprivate func ignoresOtherTriggers() async throws {
        try await begin(with: Self.auditedItems(1, after: "INSERT"))
        for mode in Mode.allCases {
            try await undo(try await commit("UPDATE t SET price=0"), mode)
            try await expect("SELECT * FROM t; SELECT item FROM audit", ["1 10 5"])
        }
    }

    /// On request, the rows that the accident's triggers wrote are deleted, too.
    fileprivate func firesNoTrigger() async throws {
        let changes = "BEGIN; UPDATE t SET price=0; DELETE FROM t WHERE id=3; INSERT INTO t VALUES (4,40,5); COMMIT"
        try await begin(with: Self.auditedItems(3, after: "INSERT", "UPDATE", "DELETE"))
        try await undo(try await commit(changes), .apply)
        try await expect("SELECT * FROM t", ["1 10 5", "2 20 5", "3 30 5"])
        try await expect("SELECT item FROM audit", [])

        let accident = try await commit(changes)
        try await run("UPDATE t SET stock=4 WHERE id=2")
        try await undo(accident, .repair, ["--triggers", "undo"])
        try await expect("SELECT * FROM t", ["1 10 5", "2 20 4", "3 30 5"])
        try await expect("SELECT item FROM audit", ["2"])
    }
}
