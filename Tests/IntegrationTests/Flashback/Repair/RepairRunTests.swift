import Foundation
import TestSupport
import Testing

extension IntegrationTests.FlashbackAfterWrites {
    @Test("a run writes many rows at once, commits in parts, gives way to locks, and can be continued and taken back")
    func runs() async throws {
        let mysql = try await MySQLServer.start("repair")
        let server = RepairedServer(mysql)
        await server.check([
            "many rows in a statement": server.needsFewStatements,
            "parts": { try await server.commitsInParts(on: mysql) },
            "a missing privilege": server.namesGrant,
            "a run of release 0.5.0": server.continuesWithoutMemory,
            "a repair is taken back": server.takesRepairBack,
            "locked rows": server.givesWayToLocks,
            "Ctrl-C": server.resumesAfterInterruption,
        ])
    }

    @Test("replicas go on if the binlog is filtered, can pause a repair, and know after a failover what was undone")
    func replicas() async throws {
        async let second = MySQLServer.start("replica")
        let primary = try await MySQLServer.start("primary", options: ["--binlog-do-db=fb"])
        let pair = Pair(primary: primary, replica: try await second)
        try await primary.create()
        try await pair.replica.replicate(fromPort: primary.port)
        try await pair.passesFilteredBinlog()
        try await pair.undoesNothingTwiceWithFilteredBinlog()
        try await primary.restart(options: [])
        try await pair.pausesForStoppedReplica()
        try await pair.remembersAfterFailover()
    }
}

extension RepairedServer {
    private static let wrongPrices = "SELECT COUNT(*), SUM(price<>id*10) FROM t"

    fileprivate func needsFewStatements() async throws {
        func statements() async throws -> Int { try await status("Com_select", "Com_insert", "Com_update", "Com_delete") }
        try await begin(with: Self.items(4000))
        for mode in Mode.allCases {
            let accident = try await commit(
                """
                BEGIN; UPDATE t SET price=0 WHERE id<=2000; DELETE FROM t WHERE id>2000; INSERT INTO t VALUES \(Self.values(5001...7000));
                COMMIT
                """)
            let before = try await statements()
            try await undo(accident, mode)
            let count = try await statements() - before
            #expect(count < 600, "\(mode.rawValue) of 6000 rows")
            try await expect("\(Self.wrongPrices); SELECT MAX(id) FROM t", ["4000 0", "4000"])
        }
    }

    /// The server refuses one row in the middle, which must not take others with it.
    fileprivate func commitsInParts(on mysql: MySQLServer) async throws {
        for (rows, transactions) in [("all", 1...1), ("200", 6...1200)] {
            try await begin(with: "\(Self.items(1200)); ALTER TABLE t ADD UNIQUE (price)")
            let accident = try await commit("DELETE FROM t")
            try await run("INSERT INTO t VALUES (2000,6000,5); FLUSH BINARY LOGS")
            let repaired = try await undo(accident, .repair, ["--part-rows", rows], expecting: 5)
            #expect(repaired.listedIDs == [600])
            try await expect(Self.wrongPrices, ["1200 1"])
            let events = try await run("SHOW BINLOG EVENTS IN '\(try await mysql.binlogEnd().file)'")
            let count = events.split { $0.contains(" Xid ") }.count { part in part.contains { $0.contains("(fb.t)") } }
            #expect(transactions.contains(count), "--part-rows \(rows) has made \(count) transactions")
        }
    }

    fileprivate func namesGrant() async throws {
        try await begin(with: Self.auditedItems(1, after: "UPDATE"))
        try await run(
            """
            SET sql_log_bin=0; CREATE USER clerk@'127.0.0.1';
            GRANT SELECT, INSERT, UPDATE, DELETE, CREATE, TRIGGER, REPLICATION SLAVE, REPLICATION CLIENT ON *.* TO clerk@'127.0.0.1'
            """)
        var clerk = self
        clerk.url = url.replacing("root@", with: "clerk@")
        let accident = try await commit("UPDATE t SET price=0")
        var grant = ""
        for mode in Mode.allCases {
            var errors = ""
            let written = try await gtids { errors = try await clerk.undo(accident, mode, expecting: 3).errors }
            #expect(written.isEmpty)
            let match = errors.firstMatch(of: #/GRANT [A-Z_ ]+ ON \*\.\* TO .clerk.@.127\.0\.0\.1./#)
            grant = try #require(match.map { String($0.output) }, "\(errors)")
        }
        try await run("SET sql_log_bin=0; \(grant)")
        try await clerk.undo(accident)
        try await expect("SELECT * FROM t; SELECT item FROM audit", ["1 10 5", "1"])
    }

    /// A table without a key shows if a DELETE is undone twice.
    fileprivate static let keyless = "\(items(1)); CREATE TABLE k (v INT); INSERT INTO k VALUES (1), (2), (3), (4)"

    /// Makes three transactions, and an `--whole-rows` that stops after the last one, because the row of the second one was changed since.
    fileprivate func interruptApply() async throws -> (all: String, second: String) {
        var second = ""
        let all = try await gtids {
            try await run("DELETE FROM k WHERE v=1")
            second = try await commit("UPDATE t SET price=0")
            try await run("DELETE FROM k WHERE v=2")
        }
        try await run("UPDATE t SET stock=4")
        try await undo(all, .apply, expecting: 5)
        try await expect("SELECT v FROM k ORDER BY v", ["2", "3", "4"])
        return (all, second)
    }

    /// Release 0.5.0 has only counted the transactions of a run.
    fileprivate func continuesWithoutMemory() async throws {
        try await begin(with: "DROP DATABASE IF EXISTS kingbus_flashback; \(Self.keyless)")
        let accident = try await interruptApply().all
        try await run("UPDATE t SET stock=5; SET sql_log_bin=0; DROP TABLE kingbus_flashback.undone")
        let progress = "SELECT undone, transactions FROM kingbus_flashback.progress"
        try await expect(progress, ["1 3"])
        try await undo(accident, .apply)
        try await expect("SELECT * FROM t; SELECT v FROM k ORDER BY v", ["1 10 5", "1", "2", "3", "4"])
        try await expect(progress, ["3 3"])
    }

    fileprivate func takesRepairBack() async throws {
        try await begin(with: Self.items(3))
        let change = try await commit("BEGIN; UPDATE t SET price=7 WHERE id<3; DELETE FROM t WHERE id=3; COMMIT")
        let repair = try await gtids { try await undo(change, .repair, ["--part-rows", "2"]) }
        try await run("UPDATE t SET stock=4 WHERE id=2")
        try await expect("SELECT * FROM t", ["1 10 5", "2 20 4", "3 30 5"])
        let refused = try await undo(repair, .repair, ["--where", "id=1"], expecting: 64)
        #expect(refused.errors.contains("reverted without filters"), "\(refused.errors)")
        try await undo(repair)
        try await expect("SELECT * FROM t", ["1 7 5", "2 7 4"])
    }

    /// Another session locks the rows 11 to 30. The repair goes from row 40 to row 1.
    fileprivate func givesWayToLocks() async throws {
        try await begin(with: Self.items(40))
        let accident = try await commit("UPDATE t SET price=0")
        let holder = Task {
            try await run(
                """
                SET TRANSACTION ISOLATION LEVEL READ COMMITTED; BEGIN; SELECT id FROM t WHERE id BETWEEN 11 AND 30 FOR UPDATE;
                DO SLEEP(110)
                """)
        }
        var session = ""
        try await eventually("the rows to be locked") {
            session = try await run("SELECT id FROM information_schema.processlist WHERE state='User sleep'").joined()
            return !session.isEmpty
        }

        try await run("SET GLOBAL innodb_lock_wait_timeout=1")
        for mode in Mode.allCases {
            let before = try await status("Innodb_row_lock_waits")
            let stopped = try await undo(accident, mode, expecting: 75)
            let waits = try await status("Innodb_row_lock_waits") - before
            #expect((1..<10).contains(waits), "\(mode.rawValue) has waited \(waits) times for 20 rows")
            #expect(stopped.errors.contains("session \(session)"), "\(stopped.errors)")
            try await expect("SELECT price FROM t WHERE id IN (1,20,40)", ["0", "0", mode == .apply ? "0" : "400"])
        }

        // The repair has read the log when it waits, so only the rows themselves show these writes.
        try await run("SET GLOBAL innodb_lock_wait_timeout=100")
        async let running = undo(accident, expecting: 5)
        try await eventually("the repair to wait") { try await status("Innodb_row_lock_current_waits") > 0 }
        try await run("SET innodb_lock_wait_timeout=1; UPDATE t SET stock=4 WHERE id IN (1,40); UPDATE t SET price=22 WHERE id=2")
        try await run("KILL \(session)")
        _ = await holder.result
        let repaired = try await running
        #expect(repaired.listedIDs == [2])
        try await expect("SELECT * FROM t WHERE price<>id*10 OR stock<>5", ["1 10 4", "2 22 5", "40 400 4"])
    }

    /// The repair goes from row 40 to row 1, and gets the signal while it waits for row 20.
    fileprivate func resumesAfterInterruption() async throws {
        try await begin(with: "SET GLOBAL innodb_lock_wait_timeout=100; \(Self.items(40))")
        let accident = try await commit("UPDATE t SET price=0")
        async let holder = run("BEGIN; SELECT id FROM t WHERE id=20 FOR UPDATE; DO SLEEP(110); COMMIT")
        var session = ""
        try await eventually("the row to be locked") {
            session = try await run("SELECT id FROM information_schema.processlist WHERE state='User sleep'").joined()
            return !session.isEmpty
        }
        let folder = try TemporaryFolder("interrupted")
        let process = try ChildProcess(
            Repository.program("flashback"), ["--repair", url, "--gtid", accident, "--yes", "--part-rows", "5"],
            environment: Self.environment, standardOutput: folder.path("output"), standardError: folder.path("errors"))
        try await eventually("the repair to wait") { try await status("Innodb_row_lock_current_waits") > 0 }
        process.signal(SIGINT)
        try await run("KILL QUERY \(session)")
        _ = try await holder
        let exit = try await process.exit(within: .seconds(60))
        let text = folder.text("output") + folder.text("errors")
        #expect(exit == .code(1) && text.contains("run the printed command to resume"), "\(exit): \(text)")
        let count = try #require(Int(try await run("SELECT COUNT(*) FROM t WHERE price>0").joined()))
        #expect((20..<40).contains(count) && text.contains("Repaired so far: \(count) rows"), "\(text)")
        try await repair(try Self.printedOptions(in: text))
        try await expect(Self.wrongPrices, ["40 0"])
    }
}

/// A primary and its replica.
private struct Pair {
    let primary: MySQLServer
    let replica: MySQLServer

    private var first: RepairedServer { RepairedServer(primary) }
    private var second: RepairedServer { RepairedServer(replica) }

    private func catchUp() async throws { try await replica.waitToApply(try await primary.executedGTIDSet(), within: .seconds(60)) }

    func passesFilteredBinlog() async throws {
        try await first.begin(with: RepairedServer.items(1))
        for mode in RepairedServer.Mode.allCases {
            let undone = try await first.undo(try await first.commit("UPDATE t SET price=0"), mode)
            #expect(undone.errors.contains("filters exclude kingbus_flashback"), "\(undone.errors)")
            try await catchUp()
            try await second.expect("SELECT * FROM t", ["1 10 5"])
            try await first.run("SET sql_log_bin=0; DROP DATABASE kingbus_flashback")
        }
    }

    /// The replica gets the rows that a run has inserted, but not its record. It is used as a new primary would be.
    func undoesNothingTwiceWithFilteredBinlog() async throws {
        try await first.begin(with: RepairedServer.keyless)
        let accident = try await first.commit("DELETE FROM k WHERE v<3")
        let repair = try await first.gtids { try await first.undo(accident) }
        try await catchUp()
        let local = ["--disable-log-bin"]
        for mode in RepairedServer.Mode.allCases {
            let refused = try await second.undo(accident, mode, local, expecting: 3)
            #expect(refused.errors.contains("already reverted"), "\(refused.errors)")
        }
        try await second.undo("\(accident),\(repair)", .repair, local)
        try await second.expect("SELECT v FROM k ORDER BY v", ["1", "2", "3", "4"])
        try await first.run("SET sql_log_bin=0; DROP DATABASE kingbus_flashback")
    }

    func pausesForStoppedReplica() async throws {
        try await first.begin(with: RepairedServer.items(2))
        let accident = try await first.commit("UPDATE t SET price=0")
        try await catchUp()
        try await replica.execute(replica.release.spelling(of: "STOP REPLICA SQL_THREAD"))
        let folder = try TemporaryFolder("paused")
        let process = try ChildProcess(
            Repository.program("flashback"),
            ["--repair", first.url, "--gtid", accident, "--yes", "--replica", second.url, "--conflicts", folder.path("conflicts")],
            environment: RepairedServer.environment, standardError: folder.path("errors"))
        try await eventually("the repair to pause, or to end") { folder.text("errors").contains("paused") || !process.isRunning }
        try await first.run("SET innodb_lock_wait_timeout=1; UPDATE t SET stock=4 WHERE id=2")
        try await first.expect("SELECT * FROM t", ["1 0 5", "2 0 4"])
        #expect(process.isRunning, "\(folder.text("errors"))")

        try await replica.execute(replica.release.spelling(of: "START REPLICA SQL_THREAD"))
        let status = try await process.exit(within: .seconds(60))
        #expect(status == .code(0), "\(folder.text("errors"))")
        try await catchUp()
        try await second.expect("SELECT * FROM t", ["1 10 5", "2 20 4"])
    }

    func remembersAfterFailover() async throws {
        try await first.begin(with: RepairedServer.keyless)
        try await catchUp()
        // Two servers hardly ever give a table the same id in their binlogs.
        try await replica.execute("FLUSH LOCAL TABLES; SELECT COUNT(*) FROM mysql.user; SELECT COUNT(*) FROM mysql.db")
        let applied = try await first.commit("DELETE FROM k WHERE v=3")
        try await first.undo(applied, .apply)
        let repaired = try await first.commit("DELETE FROM k WHERE v=4")
        try await first.undo(repaired)
        let interrupted = try await first.interruptApply()
        try await catchUp()
        try await replica.execute(replica.release.spelling(of: "STOP REPLICA FOR CHANNEL ''; RESET REPLICA ALL"))
        await primary.kill()

        let rows = "SELECT * FROM t; SELECT v FROM k ORDER BY v"
        try await second.undo(applied, .apply)
        try await second.undo(repaired)
        try await second.expect(rows, ["1 0 4", "2", "3", "4"])
        try await second.undo(interrupted.all, .apply, ["--exclude-gtid", interrupted.second])
        try await second.expect(rows, ["1 0 4", "1", "2", "3", "4"])
        try await second.undo(interrupted.all)
        try await second.expect(rows, ["1 10 4", "1", "2", "3", "4"])
    }
}
