import Foundation
import TestSupport
import Testing

/// `--repair` after rollback SQL, and of statements with triggers.
extension RepairedServer {
    /// Runs a file in the client.
    typealias Source = (_ path: String) async throws -> Void

    /// Writes the rollback SQL for some transactions, and runs it.
    private func rollBack(_ gtids: String, stops: Bool = false, _ source: Source) async throws {
        let folder = try TemporaryFolder("script")
        let written = try await Command.flashback(["--schema", url, "--gtid", gtids, "-o", folder.path("undo.sql"), url])
        try #require(written.status == .code(0), "\(written.errors)")
        let hasRun = (try? await source(folder.path("undo.sql"))) != nil
        #expect(hasRun != stops)
    }

    func continuesAfterScript(_ source: Source) async throws {
        let rows = "SELECT * FROM t; SELECT v FROM k ORDER BY v"
        for selectsAll in [true, false] {
            try await begin(with: "\(Self.items(2)); CREATE TABLE k (v INT); INSERT INTO k VALUES (1), (2), (3)")
            let first = try await commit("UPDATE t SET price=0")
            let second = try await commit("BEGIN; UPDATE t SET price=1 WHERE id=1; INSERT INTO k VALUES (1); COMMIT")
            let third = try await commit("BEGIN; UPDATE k SET v=3 WHERE v=2; INSERT INTO k VALUES (9); DELETE FROM k WHERE v=9; COMMIT")
            try await run("UPDATE t SET price=25 WHERE id=2")
            let all = [first, second, third].joined(separator: ",")
            try await rollBack(all, stops: true, source)
            try await expect(rows, ["1 0 5", "2 25 5", "1", "2", "3"])
            #expect(try await undo(second, .apply, expecting: 3).errors.contains("rollback SQL has already undone"))
            let repaired = try await undo(selectsAll ? all : first, expecting: 5)
            #expect(repaired.listedIDs.filter { $0 > 0 } == [2] && repaired.text.contains("Undone by rollback SQL: 1") == selectsAll)
            #expect(repaired.conflicts.count { $0.reason.contains("this or an identical change") } == (selectsAll ? 4 : 0))
            try await expect(rows, ["1 10 5", "2 25 5", "1", "2", "3"])
        }
    }

    func trustsOnlyScripts(_ source: Source) async throws {
        // The application brings a counter back to an earlier value.
        try await begin(with: Self.items(1))
        let sales = try await [commit("UPDATE t SET stock=4"), commit("UPDATE t SET stock=3")].joined(separator: ",")
        try await run("UPDATE t SET stock=4")
        try await undo(sales, expecting: 5)
        try await expect("SELECT stock FROM t", ["4"])

        try await begin(with: "CREATE TABLE k (v INT); INSERT INTO k VALUES (1)")
        let insertion = try await commit("INSERT INTO k VALUES (1)")
        try await run("DELETE FROM k LIMIT 1")
        try await undo(insertion, expecting: 5)
        try await expect("SELECT v FROM k", ["1"])

        let pair = try await [commit("INSERT INTO k VALUES (7)"), commit("DELETE FROM k WHERE v=7")].joined(separator: ",")
        try await run("INSERT INTO k VALUES (7); DELETE FROM k WHERE v=7")
        try await undo(pair, expecting: 5)
        try await expect("SELECT v FROM k", ["1"])

        // An import has run twice, and the SQL has undone the first run.
        try await begin(with: "CREATE TABLE k (v INT)")
        let imports = try await [commit("INSERT INTO k VALUES (1), (2)"), commit("INSERT INTO k VALUES (1), (2)")]
        try await rollBack(imports[0], source)
        for options in [[], ["--on-conflict", "overwrite"]] {
            #expect(try await undo(imports[1], .repair, options, expecting: 5).conflicts.count == 2)
            try await expect("SELECT v FROM k ORDER BY v", ["1", "2"])
        }

        // A second script takes the first one back.
        try await begin(with: Self.items(1))
        let accident = try await commit("UPDATE t SET price=0")
        try await rollBack(try await gtids { try await rollBack(accident, source) }, source)
        try await undo(accident, expecting: 5)
    }

    /// A write of the application is replayed with the SQL of binlog-inspect.
    func trustsNoReplay(_ source: Source) async throws {
        try await begin(with: Self.items(1))
        let sale = try await commit("UPDATE t SET stock=4")
        let replay = try await Command.succeed(
            Repository.program("binlog-inspect"), ["--format", "sql", "--schema", url, "--gtid", sale, url])
        let returned = try await commit("UPDATE t SET stock=5")
        let folder = try TemporaryFolder("replay")
        try await source(folder.write(replay.text, to: "replay.sql"))
        #expect(try await !undo(returned).text.contains("Undone by rollback SQL"))
    }

    func keepsSumOfLargeStatement() async throws {
        let tables = """
            \(Self.items(150)); ALTER TABLE t ADD UNIQUE (price); CREATE TABLE total (id INT PRIMARY KEY, stock INT);
            INSERT INTO total VALUES (1, 750);
            CREATE TRIGGER sold AFTER DELETE ON t FOR EACH ROW UPDATE total SET stock=stock-OLD.stock;
            CREATE TRIGGER bought AFTER INSERT ON t FOR EACH ROW UPDATE total SET stock=stock+NEW.stock
            """
        let sums = "SELECT IFNULL(SUM(stock), 0) FROM t; SELECT stock FROM total"
        try await begin(with: tables)
        var accident = try await commit("DELETE FROM t")
        #expect(try await repair(["--gtid", accident, "--dry-run"]).contains("300 rows  unchanged"))
        #expect(try await undo(accident, .repair, ["--part-rows", "20"], expecting: 3).errors.contains("add --part-rows all"))
        try await expect(sums, ["0", "0"])
        try await undo(accident, .repair, ["--part-rows", "all"])
        try await expect(sums, ["750", "750"])
        // The plan foresees a primary key that is taken, but not a unique key.
        for later in ["(3, 1, 0)", "(999, 30, 0)"] {
            try await begin(with: tables)
            accident = try await commit("DELETE FROM t")
            try await run("INSERT INTO t VALUES \(later)")
            #expect(try await undo(accident, .repair, [], expecting: 5).errors.contains("add --triggers fire"))
            try await expect(sums, ["0", "0"])
            #expect(try await undo(accident, .repair, ["--triggers", "fire"], expecting: 5).listedIDs == [3])
            try await expect(sums, ["745", "745"])
        }
    }
}
