import BinlogInput
import Common
import LogFormat
import TestSupport
import Testing

@testable import Undo

/// The decisions on rows of a table with the columns `id`, `v` and `w`.
@Suite struct RowJudgeTests {
    private typealias Change = (before: [UInt8]?, after: [UInt8]?)
    private typealias Verdicts = [RowJudge.Verdict]

    private struct Collector: ReversedOutput, ~Copyable {
        let changes: Undo.RowChanges
        var tables: ChangedTableCache

        func enter(_ format: FileFormat) {}
        func beginStatement() {}
        func addTable(_ event: RawSpan, id: UInt64, checksum: ChecksumAlgorithm) {}
        func makeRoom() {}
        func endStatement() {}
        func endTransaction() {}
        func finish() {}

        mutating func undo(_ event: RawSpan, _ header: EventHeader, _ plan: (event: RowsEvent, plan: RowPlan)) throws(CodecError) {
            guard let (sql, table) = tables.table(plan) else { return }
            let source = Undo.RowChanges.Source(table, sql, header, plan, at: nil, transaction: 1)
            let (rows, changes) = (BackwardRows(), self.changes)
            try rows.forEach(of: event, plan) { row in changes.append(row, of: event, source) }
        }
    }

    private let update: Change = ([1, 10, 0], [1, 99, 0])
    private let changed = RowJudge.Verdict.conflict(.changed)

    /// The verdict on the first change of the log by each rule: whole rows, columns, and overwriting.
    ///
    /// - Parameters:
    ///   - present: The rows on the server.
    ///   - mark: Adds what the later log and earlier runs show about each change.
    private func verdicts(
        _ log: Change..., present: [[Int]], maintained: Set<String> = [], mark: (inout Undo.RowChanges.Change) -> Void = { _ in }
    ) throws -> Verdicts {
        var script = BinlogScript()
        for (before, after) in log {
            let type: EventType = before == nil ? .writeRows : after == nil ? .deleteRows : .updateRows
            script.begin()
            script.table(1, "a", [.tiny("id"), .tiny("v"), .tiny("w")])
            script.rows(type, 1, columnCount: 3, [before, after].compactMap(\.self))
            script.commit()
        }
        let (folder, engine, changes) = (try TemporaryFolder(), UndoEngine(), Undo.RowChanges())
        let plan = try engine.examine([try folder.write(script.bytes)]).plan
        let table = TargetTable(maintainedColumns: maintained)
        try engine.walk(plan, Collector(changes: changes, tables: ChangedTableCache([TableName(database: "shop", table: "a"): table])))
        for index in changes.all.indices { mark(&changes[index]) }
        let layout = try #require(changes.all.first).table.layout
        return [RowJudge.Rule.wholeRows, .columns, .overwriting].compactMap { rule in
            var judge = RowJudge(rule, changes)
            for row in present {
                let image = changes.images.add(row.map { Array("\($0)".utf8) }, layout)
                judge.rows[changes.images.identity(of: image, layout)] = image
            }
            return judge.decide(changes.all.indices) { _ in nil }.last?.verdict
        }
    }

    private func always(_ verdict: RowJudge.Verdict) -> Verdicts { [verdict, verdict, verdict] }

    @Test func `an update is undone if its columns are as it left them`() throws {
        #expect(try verdicts(update, present: [[1, 99, 0]]) == always(.unchanged))
        #expect(try verdicts(update, present: [[1, 99, 7]]) == [changed, .changedElsewhere, .changedElsewhere])
        #expect(try verdicts(update, present: [[1, 55, 0]]) == [changed, changed, .overwritten(.changed)])
        #expect(try verdicts(update, present: [[1, 10, 7]]) == [changed, .alreadyOld, .alreadyOld])
        #expect(try verdicts(update, present: []) == always(.conflict(.gone)))
    }

    @Test func `an inserted row is deleted if it is unchanged`() throws {
        let insert: Change = (nil, [1, 99, 0])
        #expect(try verdicts(insert, present: [[1, 99, 0]]) == always(.unchanged))
        #expect(try verdicts(insert, present: [[1, 99, 7]]) == [changed, changed, .overwritten(.changed)])
        #expect(try verdicts(insert, present: []) == [.conflict(.gone), .alreadyOld, .alreadyOld])
    }

    @Test func `no rule takes a key from another row`() throws {
        let (delete, move): (Change, Change) = (([1, 10, 0], nil), ([1, 10, 0], [2, 10, 0]))
        #expect(try verdicts(delete, present: []) == always(.unchanged))
        #expect(try verdicts(delete, present: [[1, 55, 0]]) == always(.conflict(.keyTaken)))
        #expect(try verdicts(move, present: [[2, 10, 0]]) == always(.unchanged))
        #expect(try verdicts(move, present: [[1, 55, 0], [2, 10, 0]]) == always(.conflict(.keyTaken)))
    }

    @Test func `a value that was changed away and back is a conflict`() throws {
        let found = try verdicts(update, present: [[1, 99, 0]]) { $0.laterOrder = 1 }
        #expect(found == [changed, changed, .overwritten(.changed)])
    }

    @Test func `a row that had its old values once is not overwritten`() throws {
        let found = try verdicts(update, present: [[1, 55, 0]]) { $0.wasOld = true }
        #expect(found == always(.alreadyOld))
    }

    @Test func `a column that the server maintains is no conflict in a repair`() throws {
        let found = try verdicts(([1, 10, 0], [1, 99, 1]), present: [[1, 99, 2]], maintained: ["w"])
        #expect(found == [changed, .changedElsewhere, .changedElsewhere])
    }

    @Test func `a change is undone only after the later changes of its row`() throws {
        let later: Change = ([1, 99, 0], [1, 98, 0])
        #expect(try verdicts(update, later, present: [[1, 98, 0]]) == always(.unchanged))
        #expect(try verdicts(update, later, present: [[1, 55, 0]]) == [.conflict(.laterConflict), .conflict(.laterConflict), .unchanged])
    }
}
