import ArgumentParser
import BinlogInput
import Common
import Foundation
import LogFormat
import LogStore
import Raft
import TestSupport
import Testing

@testable import Undo

/// A selection that the inputs can answer only in part is refused, and a complete one is not.
@Suite struct IncompleteInputTests {
    private static let source: String = "00000000-0000-0001-0000-000000000002"
    private let folder: TemporaryFolder

    init() throws { folder = try TemporaryFolder() }

    /// The file `number` is begun at 00:N0, inserts a row into `items` at 00:N5, and is closed ten minutes after its start.
    ///
    /// - Parameter gtid: the number of its transaction, if it differs from that of the file; 0 for a server without GTIDs.
    private func file(_ number: Int, gtid: Int? = nil, in folder: TemporaryFolder? = nil) throws -> String {
        let (start, gtid) = (UInt32(number * 600), gtid ?? number)
        var script = BinlogScript(time: start)
        (script.time, script.number) = (start + 300, Int64(gtid - 1))
        script.add(.previousGTIDs, try GTIDSet(parsing: gtid > 1 ? "\(Self.source):1-\(gtid - 1)" : "").encoded())
        if gtid > 0 { script.begin() } else { script.query("BEGIN") }
        script.table(1, "items")
        script.rows(.writeRows, 1, [[UInt8(number)]])
        script.commit()
        script.time = start + 600
        script.add(.rotate, [4, 0, 0, 0, 0, 0, 0, 0] + Array("binlog.00000\(number + 1)".utf8))
        return try (folder ?? self.folder).write(script.bytes, "binlog.00000\(number)")
    }

    /// The number of selected transactions, or the refusal. `@00:15` is that time of 1970-01-01.
    private func result(_ options: String, _ inputs: [String], mode: UndoMode = .write) throws -> String {
        let text = options.replacing("@", with: "1970-01-01T").replacing("UUID", with: Self.source)
        let filters = try FilterOptions.parse(text.split(separator: " ").map(String.init) + ["--time-zone", "UTC"])
        let undo = UndoEngine(mode: mode, output: .binlog, transactions: try filters.transactions(), rows: try filters.rows())
        do throws(ToolError) {
            let count = try undo.examine(inputs).verdict.transactionCount
            if !mode.isRewind { try undo.checkSelection() }
            return "\(count)"
        } catch {
            #expect(error.code == .usage)
            return "\(error)"
        }
    }

    @Test(arguments: [false, true])
    func `a missing file is refused only if it may have a selected transaction`(hasGTIDs: Bool) throws {
        let other = try TemporaryFolder()
        let inputs = [try file(1, gtid: hasGTIDs ? 1 : 0), try file(3, gtid: hasGTIDs ? 3 : 0, in: other)]
        for options in ["", "--table items", "--since @00:29", "--until @00:21"] {
            #expect(try result(options, inputs).contains("a file is missing between"), "\(options)")
        }
        for options in ["--until @00:20", "--since @00:31"] { #expect(try result(options, inputs) == "1", "\(options)") }
        #expect(try result("", inputs).contains("--until '1970-01-01 00:20:00 UTC' or --since '1970-01-01 00:30:01 UTC'"))
        guard hasGTIDs else { return }
        for options in ["--gtid UUID:1:3", "--exclude-gtid UUID:2"] { #expect(try result(options, inputs) == "2", "\(options)") }
    }

    @Test func `GTIDs show that a missing file had no transaction`() throws {
        #expect(try result("", [file(1), file(3, gtid: 2)]) == "2")
    }

    @Test(arguments: [UndoMode.write, .check, .verify])
    func `named transactions that are absent are refused`(mode: UndoMode) throws {
        #expect(try result("--gtid UUID:1-3", [file(3)], mode: mode).contains(":1-2 was not found in any input"))
        #expect(try result("--gtid UUID:3-4", [file(3)], mode: mode).contains(":4 was not found in any input"))
    }

    @Test func `an input must reach back to the start of the range, unless it has the first transaction of its server`() throws {
        for gtid in [2, 0] { #expect(try result("--since @00:19", [file(2, gtid: gtid)]).contains("the log starts with")) }
        #expect(try result("--since @00:21", [file(2)]) == "1")
        #expect(try result("", [file(2)]) == "1")
        #expect(try result("--since @00:26", [file(2)]).contains("no transaction was committed at"))
        for (number, gtid) in [(1, 1), (1, 0), (2, 1)] { #expect(try result("--since @00:01", [file(number, gtid: gtid)]) == "1") }
    }

    @Test func `a closed file must reach the end of the range`() throws {
        #expect(try result("--until @00:21", [file(1)]).contains("use --until '1970-01-01 00:20:00 UTC'"))
        #expect(try result("--until @00:20", [file(1)]) == "1")
    }

    @Test(arguments: [
        ("--table shop.itmes", "did you mean shop.items?"), ("--table items,orders", "'orders' matches no table"),
        ("--table itm*", "'itm*' matches no table"), ("--database shpo", "'shpo' matches no database"),
        ("--exclude-table itemz", "resembles shop.items"), ("--exclude-database shops", "resembles shop"),
    ])
    func `a name that matches nothing is refused`(options: String, reason: String) throws {
        #expect(try result(options, [file(1)]).contains(reason))
    }

    @Test(arguments: ["--table items,log_*", "--exclude-table sessions", "--exclude-table items2"])
    func `a pattern may be idle if that is no sign of a mistake`(options: String) throws {
        #expect(try result(options, [file(1)]) == "1")
    }

    @Test func `both names of a renamed table are accepted`() throws {
        var script = BinlogScript.oneInsert
        script.gtid()
        script.query("RENAME TABLE a TO b")
        let inputs = [try folder.write(script.bytes, "binlog.000001")]
        #expect(try result("--table shop.a,shop.b --type insert", inputs) == "1")
        #expect(try result("--table shop.a,shop.c --type insert", inputs).contains("'shop.c' matches no table"))
    }

    @Test(arguments: ["", "--since @00:01", "--until @00:59"])
    func `a rewind refuses no gap`(options: String) throws {
        #expect(try Int(result(options, [file(2), file(4)], mode: .rewind(.selectedTransactions))) != nil)
    }

    @Test func `only the directory of a running leader answers for the time after its last transaction`() throws {
        let directory = try SampleDirectory(members: ["n1", "n2"]) { log in
            try log.append(.events, Array(BinlogScript.oneInsert.bytes.dropFirst(BinlogMagic.plain.count)))
        }
        try directory.write(commit: 2)
        let inputs = [directory.path]
        // A backup.
        #expect(try result("", inputs) == "1" && result("--until @00:59", inputs).contains("the inputs end with"))
        // A node that has lost the election, or is cut off, has stored the same vote as the leader.
        let log = try Log.open(directory: directory.path, options: LogOptions(name: "n1", newIncarnation: 5))
        log.submit(LogWrite(hardState: StoredHardState(term: 1, vote: MemberID(name: "n1", incarnation: 5).rawValue, commit: 2)))
        _ = try log.step()
        let lock = LeaderLock(directory: directory.path)
        for leads in [false, true, false] {
            lock.set(isHeld: leads)
            for options in ["", "--until @00:59"] {
                let found = try result(options, inputs)
                #expect(leads ? found == "1" : found.contains("is not the data directory of a running leader"), "\(found)")
            }
        }
        log.stop()
        #expect(try result("", inputs).contains("use --until '1970-01-01 00:01:40.000001 UTC'"))
        for options in ["--until @00:01:40.000001", "--gtid UUID:1"] { #expect(try result(options, inputs) == "1") }
    }
}
