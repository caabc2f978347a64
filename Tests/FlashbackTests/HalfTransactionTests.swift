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
}
