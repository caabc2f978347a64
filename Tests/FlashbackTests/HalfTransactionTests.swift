import BinlogInput
import Common
import Job
import TestSupport
import Testing

@testable import Undo

/// SQL and binlog output for filters that select a part of a transaction.
@Suite struct HalfTransactionTests {
    /// A transaction that updates `accounts`, and then changes `other`.
    ///
    /// - Parameter statement: The tables in the order in which one statement maps them; nil for two statements.
    private static func script(_ type: EventType = .writeRows, statement: [String]? = nil) -> BinlogScript {
        var script = BinlogScript()
        func map(_ name: String) { script.table(name == "accounts" ? 1 : 2, name, [.tiny("id"), .tiny("v")]) }
        script.begin()
        for name in statement ?? ["accounts"] { map(name) }
        script.rows(.updateRows, 1, isLast: statement == nil, columnCount: 2, [[1, 100], [1, 40]])
        if statement == nil { map("other") }
        script.rows(type, 2, columnCount: 2, type == .updateRows ? [[1, 0], [1, 60]] : [[1, 60]])
        script.commit()
        return script
    }

    /// - Returns: The refusal; nil if the output was written.
    private static func refusal(_ script: BinlogScript, _ change: (inout UndoJob) -> Void = { _ in }) throws -> String? {
        let folder = try TemporaryFolder()
        var job = UndoJob(UndoEngine(output: .sql), inputs: [try folder.write(script.bytes)], dialogue: .scripted())
        (job.outputFile, job.engine.rows.tables) = (folder.path("undo"), [TablePattern("shop.accounts")])
        change(&job)
        do throws(ToolError) {
            let outcome = try job.run()
            #expect(outcome == .done)
            return nil
        } catch {
            #expect(error.code == .usage && (try? folder.bytes("undo")) == nil)
            return "\(error)"
        }
    }

    @Test(arguments: UndoEngine.Output.allCases)
    func `half of a payout is refused`(output: UndoEngine.Output) throws {
        let text = try #require(try Self.refusal(Self.script()) { $0.engine.output = output })
        #expect(text.contains("INSERT shop.other (1 row)") && text.contains("use --table shop.accounts,shop.other"), "\(text)")
    }

    @Test func `a check gives its verdict instead of a refusal`() throws {
        let refusal = try Self.refusal(Self.script()) { job in
            job.engine = UndoEngine(.check)
            job.engine.rows.tables = [TablePattern("shop.accounts")]
        }
        #expect(refusal == nil)
    }

    @Test func `an option can say that the rest stays`() throws {
        #expect(try Self.refusal(Self.script()) { $0.repairSettings.excludesRest = true } == nil)
        #expect(try Self.refusal(Self.script()) { $0.engine.rows.excludedTables = [TablePattern("other")] } == nil)
        #expect(try Self.refusal(Self.script()) { $0.engine.isPlain = true } == nil)
    }

    @Test func `transactions of other tables are no part of the selected ones`() throws {
        var script = Self.script(statement: ["accounts", "other"])
        script.begin()
        script.table(2, "other", [.tiny("id"), .tiny("v")])
        script.rows(.writeRows, 2, columnCount: 2, [[2, 60]])
        script.commit()
        #expect(try Self.refusal(script) == nil)
    }

    @Test func `only an audit trail of a selected table stays by default`() throws {
        #expect(try Self.refusal(Self.script(statement: ["accounts", "other"])) == nil)
        #expect(try Self.refusal(Self.script(statement: ["other", "accounts"])) != nil)
        let sum = Self.script(.updateRows, statement: ["accounts", "other"])
        #expect(try Self.refusal(sum) != nil)
        #expect(try Self.refusal(sum) { $0.repairSettings.triggers = .fire } == nil)
    }

    // MARK: - Conditions

    /// How the log holds a transaction.
    enum Form: CaseIterable, Sendable {
        case plain, withoutGTID, withoutRollback, xa, compressed
    }

    /// The rows of `accounts` or `other` that one statement inserts, by their values of `v`.
    private typealias Insert = (table: String, values: [UInt8])

    private static func script(_ form: Form, _ transactions: [[Insert]]) -> BinlogScript {
        var script = BinlogScript()
        var id: UInt8 = 0
        for statements in transactions {
            if form != .withoutGTID { script.gtid() }
            let start = script.bytes.count
            script.query(form == .xa ? "XA START X'61',X'',1" : "BEGIN")
            for (table, values) in statements {
                let tableID: UInt8 = table == "accounts" ? 1 : 2
                script.table(tableID, table, [.tiny("id"), .tiny("v")])
                var images: [[UInt8]] = []
                for value in values {
                    id += 1
                    images.append([id, value])
                }
                script.rows(.writeRows, tableID, columnCount: 2, images)
            }
            switch form {
            case .plain, .withoutGTID: script.commit()
            case .withoutRollback: script.query("COMMIT")
            case .xa:
                script.query("XA END X'61',X'',1")
                script.add(.xaPrepare, [0, 1, 0, 0, 0, 1, 0, 0, 0, 0, 0, 0, 0, 0x61])
                script.gtid()
                script.query("XA COMMIT X'61',X'',1")
            case .compressed:
                script.commit()
                script.compress(from: start)
            }
        }
        return script
    }

    /// Undoes the rows of `accounts` with `v=1`.
    private static func engine(blockBytes: Int) throws -> UndoEngine {
        var undo = UndoEngine(output: .sql)
        undo.rows = RowFilter(tables: [TablePattern("shop.accounts")], conditions: [try RowCondition(parsing: "v=1")])
        undo.blockBytes = blockBytes
        return undo
    }

    @Test(arguments: Form.allCases, [1, 1 << 18])
    func `transactions that a condition selects or keeps as a whole are not read again`(form: Form, blockBytes: Int) throws {
        let (selected, kept): (Insert, Insert) = (("accounts", [1, 1]), ("accounts", [2]))
        let other: Insert = ("other", [1])
        let script = Self.script(form, [[kept], [selected, selected], [kept, other], [selected], [other]])
        let (undo, folder) = (try Self.engine(blockBytes: blockBytes), try TemporaryFolder())
        let (plan, verdict) = try undo.examine([try folder.write(script.bytes)])
        #expect(verdict.outcome == .reversible && verdict.transactionCount == 2)
        #expect(verdict.warnings.contains { $0.hasSuffix("does not select all rows of `shop`.`accounts`") })
        #expect(plan.keepsLaterRows && !plan.maySplitTransactions)
    }

    @Test(arguments: Form.allCases, [1, 1 << 18])
    func `a transaction that a condition splits is refused among whole ones`(form: Form, blockBytes: Int) throws {
        let (selected, kept): (Insert, Insert) = (("accounts", [1]), ("accounts", [2]))
        let (mixed, other): (Insert, Insert) = (("accounts", [1, 2]), ("other", [1]))
        let splits: [(statements: [Insert], rest: String)] = [
            ([selected, kept], "accounts"), ([kept, selected], "accounts"), ([selected, mixed], "accounts"),
            ([selected, other], "other"), ([other, selected], "other"),
        ]
        for (statements, rest) in splits {
            let undo = try Self.engine(blockBytes: blockBytes)
            let refusal = try Self.refusal(Self.script(form, [[kept], statements, [selected], [kept]])) { $0.engine = undo }
            let text = try #require(refusal)
            #expect(text.contains("the filters exclude part of a small transaction: INSERT shop.\(rest) (1 row)"), "\(text)")
        }
    }

    @Test func `a condition on the later name of a column does not hide a split transaction`() throws {
        var script = BinlogScript()
        for (id, column, values) in [(1, "old", [1, 2]), (2, "v", [2])] as [(UInt8, String, [UInt8])] {
            script.begin()
            for value in values {
                script.table(id, "accounts", [.tiny("id"), .tiny(column)])
                script.rows(.writeRows, id, columnCount: 2, [[10 * id + value, value]])
            }
            script.commit()
            guard column == "old" else { continue }
            script.gtid()
            script.query("ALTER TABLE accounts RENAME COLUMN old TO v")
        }
        var undo = try Self.engine(blockBytes: 1 << 18)
        undo.rows.changes = [.insert]
        let folder = try TemporaryFolder()
        let (plan, verdict) = try undo.examine([try folder.write(script.bytes)])
        #expect(plan.maySplitTransactions)
        #expect(verdict.transactionCount == 1 && verdict.rowEventCount == 1)
        #expect(!verdict.warnings.contains { $0.hasPrefix("no row matches") })
    }

    @Test(arguments: [1, 2] as [UInt8])
    func `a condition on the later name of a column does not hide the obstacle of a matching row`(value: UInt8) throws {
        var script = BinlogScript()
        script.begin()
        script.table(1, "accounts", [.tiny("id"), .tiny("old"), .tiny("n")])
        script.rows(.deleteRows, 1, columnCount: 3, [[1, 1, 0]])
        script.commit()
        // This row cannot be restored, because its image lacks a column.
        script.begin()
        script.table(1, "accounts", [.tiny("id"), .tiny("old"), .tiny("n")])
        script.rows(.deleteRows, 1, columnCount: 3, columns: [0b011], [[2, value]])
        script.commit()
        script.gtid()
        script.query("ALTER TABLE accounts RENAME COLUMN old TO v")
        var undo = try Self.engine(blockBytes: 1 << 18)
        undo.rows.changes = [.delete]
        let folder = try TemporaryFolder()
        let verdict = try undo.examine([try folder.write(script.bytes)]).verdict
        #expect(verdict.outcome == (value == 1 ? .irreversible : .reversible))
        #expect(verdict.transactionCount == (value == 1 ? 2 : 1))
    }
}
