import ArgumentParser
import Common
import Foundation
import TestSupport
import Testing
import ToolArguments

@testable import Undo
@testable import flashback

/// The list of `--repair`, the answers to it, and the command that it prints.
@Suite struct CandidateTests {
    /// Transactions in the order of the log.
    private struct Log {
        var transactions: [Candidate] = []

        mutating func update(_ column: String, to value: String? = nil, rows: UInt64 = 1, thread: UInt64?) {
            let kind = Candidate.Kind(table: TableName(database: "shop", table: "items"), statement: "UPDATE", columns: [column])
            let gtid = MariaDBGTID(domain: 0, server: 1, sequence: UInt64(transactions.count + 1))
            transactions.append(
                Candidate(mariaDBGTID: gtid, thread: thread, changes: [.init(kind: kind, rowCount: rows, values: [value])]))
        }

        func walk(_ take: @escaping (Candidate) -> Void) {
            for (number, var transaction) in transactions.reversed().enumerated() {
                transaction.number = number
                take(transaction)
            }
        }

        /// The list without its heading and the padding.
        func list() throws -> [String] {
            try CandidateText.lines(Candidates(blocked: [], walk), now: 0).dropFirst().map {
                $0.split(separator: " ").joined(separator: " ")
            }
        }
    }

    @Test("a large transaction comes first and alone, also if its thread makes small ones of the same shape")
    func large() throws {
        var log = Log()
        for index: UInt64 in 0..<5000 {
            log.update("price", rows: 1 + index % 3, thread: index % 40)
            if index == 99 { log.update("price", to: "0", rows: 2_000_000, thread: 7) }
        }
        #expect(
            try log.list() == [
                "1 00:00:00 7 2,000,000 UPDATE shop.items: price → 0",
                "2 00:00:00 several 9,999 UPDATE shop.items: price (5,000 transactions of 1 to 3 rows from 40 threads)",
            ])
        #expect(try Choice([0], of: Candidates(blocked: [], log.walk), log.walk).options(temporaryFolder: "") == ["--gtid", "0-1-101"])
    }

    @Test("a line says if it may have several connections: of unknown threads, or with one number at two servers")
    func mixed() throws {
        var log = Log()
        for _ in 0..<20 { log.update("price", thread: 88) }
        #expect(try CandidateText.warnings(Candidates(blocked: [], log.walk)).isEmpty)
        log.transactions[19].threadScope.serverID = 2
        #expect(try log.list() == ["1 00:00:00 several 20 UPDATE shop.items: price (20 transactions of 1 row)"])
        #expect(try Candidates(blocked: [], log.walk).total.mayHaveSeveralThreads)
        for _ in 0..<20 { log.update("stock", thread: nil) }
        #expect(try CandidateText.warnings(Candidates(blocked: [], log.walk)).joined().contains("may mix bad changes"))
    }

    @Test("a script on one thread is one line, and choosing it takes all of its transactions and no others")
    func script() throws {
        var log = Log()
        for index: UInt64 in 0..<1000 {
            log.update("price", to: "\(index)", thread: index % 40)
            log.update("price", to: "0", thread: 88)
        }
        #expect(try log.list().first == "1 00:00:00 88 1,000 UPDATE shop.items: price → 0 (1,000 transactions of 1 row)")
        let choice = try Choice([0], of: Candidates(blocked: [], log.walk), log.walk)
        #expect(choice.tally.transactionCount == 1000)
        #expect(log.transactions.allSatisfy { $0.mariaDBGTID.map(choice.mariaDBGTIDs.contains) == ($0.thread == 88) })
    }

    @Test("each state has a line, and one that is new comes first")
    func states() throws {
        var log = Log()
        for index: UInt64 in 0..<400 {
            let state = index > 300 && index % 4 == 0 ? "cancelled" : index % 3 == 0 ? "sent" : "paid"
            log.update("state", to: state, thread: index % 7)
            log.transactions[Int(index)].traits = [
                .init(table: TableName(database: "shop", table: "items"), column: "state", effect: "→ \(state)")
            ]
        }
        #expect(try log.list().map { $0.split(separator: " ")[8] } == ["cancelled", "paid", "sent"])
    }

    @Test("a save with a further column, and a deletion from several tables, come before cron, also if they are as old as the period")
    func suspects() throws {
        var log = Log()
        for index: UInt64 in 0..<400 {
            log.update(index % 80 == 40 ? "seen" : "logins", rows: index % 80 == 40 ? 300 : 1, thread: index % 11)
            let last = Int(index)
            if index % 4 == 1 { log.transactions[last].changes[0].kind.columns.append("name") }
            log.transactions[last].changes[0].values = log.transactions[last].changes[0].kind.columns.map { _ in nil }
            guard index % 16 == 3 else { continue }
            log.transactions[last].changes = ["a", "b"].map {
                .init(kind: .init(table: TableName(database: "shop", table: $0), statement: "DELETE"), rowCount: 1, values: [])
            }
        }
        let list = try log.list()
        #expect(list[0].contains("logins, name") && list[1].contains("DELETE shop.a") && list[2].contains("seen"), "\(list)")
    }

    @Test("the list stays short with many shapes and threads, and counts every transaction")
    func bounded() throws {
        var log = Log()
        for index: UInt64 in 0..<3000 { log.update("c\(index % 300)", thread: index) }
        let candidates = try Candidates(blocked: [], log.walk)
        #expect(candidates.lines.count == Candidates.maxLines)
        #expect(candidates.lines.reduce(candidates.rest.transactionCount) { $0 + $1.tally.transactionCount } == 3000)
        #expect(try Choice(nil, of: candidates, log.walk).tally.transactionCount == 3000)
    }

    @Test("a binlog gives each transaction's place, columns and common values, also around DDL")
    func summaries() throws {
        var script = BinlogScript()
        let start = UInt64(script.bytes.count)
        script.begin()
        script.table(1, "items", columns: 3, names: ["id", "price", "stock"], key: [0])
        script.rows(.updateRows, 1, columnCount: 3, [[1, 5, 1], [1, 0, 2], [2, 6, 1], [2, 0, 3]])
        script.commit()
        script.gtid()
        script.query("DROP TABLE other")
        let folder = try TemporaryFolder()
        let undo = UndoEngine(output: .binlog)
        let (plan, verdict) = try undo.examine([folder.write(script.bytes)])
        var found: [Candidate] = []
        try undo.walk(plan, CandidateOutput { found.append($0) })
        try #require(found.count == 1)
        #expect(
            found[0].position == start && found[0].rowCount == 2 && found[0].thread != nil && found[0].gtidText?.hasSuffix(":1") == true)
        #expect(found[0].changes.map(\.kind.columns) == [["price", "stock"]] && found[0].changes.map(\.values) == [["0", nil]])
        let note = RepairText.statements(verdict).joined()
        #expect(note.contains("DROP TABLE other") && note.contains("kingbus-ctl restore"))
    }

    @Test(
        "a backup is advised only for a statement that can destroy data",
        arguments: [("CREATE TABLE t (id INT)", false), ("create database d", false), ("CREATE OR REPLACE TABLE t (id INT)", true)])
    func backupAdvice(statement: String, isAdvised: Bool) throws {
        var script = BinlogScript()
        script.gtid()
        script.query(statement)
        let folder = try TemporaryFolder()
        let verdict = try UndoEngine(output: .binlog).examine([folder.write(script.bytes)]).verdict
        #expect(verdict.outcome == .irreversible)
        #expect(RepairText.statements(verdict).isEmpty != isAdvised)
        #expect(RepairText.refusal(verdict).contains("kingbus-ctl restore") == isAdvised)
    }

    @Test("answers are numbers, ranges, all or nothing")
    func answers() {
        func answer(_ text: String) -> ChoiceAnswer? { ChoiceAnswer(text, lineCount: 5) }
        #expect(answer("1") == .lines([0]) && answer(" 1-3, 5") == .lines([0, 1, 2, 4]) && answer("ALL") == .all)
        #expect(answer("") == .nothing && answer("no") == .nothing)
        for text in ["0", "6", "3-1", "1-", "-1", "y", "all 1", "1-99999999999999999999"] { #expect(answer(text) == nil, "\(text)") }
    }

    @Test("the command to continue has the user's options, GTIDs instead of times, and no password")
    func command() throws {
        var command = RepairCommandLine([
            "--repair", "mysql://admin:secret@db1:3307", "--since", "-15m", "--until=-1m", "--where", "a='b'", "--dry-run", "--key-file",
            "k",
        ])
        command.select(["--gtid", "0-1-5"])
        #expect(command.text == #"flashback --repair mysql://admin@db1:3307 --where 'a='\''b'\''' --key-file k --gtid 0-1-5 --yes"#)

        let folder = try TemporaryFolder()
        let set = (1...100).map { "0-1-\(2 * $0)" }.joined(separator: ",")
        let value = try RepairCommandLine.value(ofGTIDs: set, temporaryFolder: folder.path)
        #expect(try String(contentsOfFile: String(value.dropFirst()), encoding: .utf8) == set + "\n")
    }

    @Test(
        "a refused command line names what to type", .enabled(if: runsAllTests),
        arguments: [
            ("--repair mysql://a:secret@db1 --table shop.items", "--table shop.items --since -15m"),
            ("--repair mysql://a@db1 --whole-rows --since -10m f", "Z; or use --repair"),
            ("--repair mysql://a@db1 --whole-rows --part-rows 5 f", "only for --repair without --whole-rows"),
            ("--apply mysql://a:secret@db1 f", "use --repair URL --whole-rows with the same inputs"),
            ("--apply mysql://a@db1 --on-conflict skip f", "use --repair URL with the same inputs"),
            ("--repair mysql://a@db1 --whole-rows", "specify when the incident happened"),
            ("--repair mysql://a@db1 --whole-rows --yes /", "specify when the incident happened"),
            ("--repair mysql://a@db1 --whole-rows --yes mysql://a@kb1:3307", "specify when the incident happened"),
            ("--repair mysql://a@db1 --not-in http://n1:8707 f", "use --whole-rows"),
            ("--repair mysql://a@db1 --since -1m --part-rows 0", "--part-rows"), ("--repair mysql://a@db1 --since -1m -", "add --yes"),
            ("--disable-log-bin f", "only for --repair"),
            ("--repair mysql://a@db1 --apply mysql://a@db1 --since -1m", "cannot be combined"),
        ])
    func refusals(line: String, advice: String) throws {
        let error = try #require(throws: (any Error).self) { try Flashback.parse(line.split(separator: " ").map(String.init)) }
        let message = try #require(Flashback.wrongUsage(error))
        #expect(message.contains(advice) && !message.contains("secret"), "\(message)")
    }

    @Test("--help fits on a screen and a half and names real options; no example of --help-all is broken")
    func help() throws {
        let lines = HelpText.short.split(separator: "\n", omittingEmptySubsequences: false)
        #expect(lines.count <= 36 && lines.allSatisfy { $0.count <= 100 })
        let all = Flashback.helpMessage(columns: 80)
        for option in HelpText.short.matches(of: /--[a-z-]+/) { #expect(all.contains(option.output), "\(option.output)") }
        for example in HelpText.discussion.split(separator: "\n") where example.hasPrefix("  flashback") {
            #expect(all.contains(example), "\(example)")
        }
    }
}
