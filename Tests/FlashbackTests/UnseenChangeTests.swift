import BinlogInput
import Common
import TestSupport
import Testing

@testable import Undo

/// Binlog output compares no rows, so it needs all later changes.
@Suite struct UnseenChangeTests {
    private static let source: String = "00000000-0000-0001-0000-000000000002"
    private let folder: TemporaryFolder

    init() throws { folder = try TemporaryFolder() }

    /// Writes a file whose only transaction has its number, and updates a row of `a`.
    @discardableResult
    private func file(_ number: Int, row: UInt8, isClosed: Bool = true) throws -> String {
        var script = BinlogScript(time: UInt32(number * 600))
        (script.time, script.number) = (UInt32(number * 600 + 300), Int64(number - 1))
        script.add(.previousGTIDs, try GTIDSet(parsing: number > 1 ? "\(Self.source):1-\(number - 1)" : "").encoded())
        script.begin()
        script.table(1, "a", [.tiny("id"), .tiny("v")])
        script.rows(.updateRows, 1, columnCount: 2, [[row, UInt8(number)], [row, UInt8(number + 1)]])
        script.commit()
        if isClosed { script.add(.rotate, [4, 0, 0, 0, 0, 0, 0, 0] + Array("binlog.00000\(number + 1)".utf8)) }
        return try folder.write(script.bytes, "binlog.00000\(number)")
    }

    private func verdict(_ inputs: [String], gtid: Int = 1, _ change: (inout UndoEngine) -> Void = { _ in }) throws -> Verdict {
        var undo = UndoEngine(output: .binlog)
        undo.transactions.included = try GTIDSet(parsing: "\(Self.source):\(gtid)")
        change(&undo)
        return try undo.examine(inputs).verdict
    }

    @Test func `a missing later file stops only binlog output, unless the values are trusted`() throws {
        let inputs = [try file(1, row: 1)]
        let refused = try verdict(inputs)
        #expect(refused.outcome == .irreversible && refused.blockers.map { $0.reason.contains("continues in binlog.000002") } == [true])
        #expect(VerdictText.advice(refused, isOfErrant: false)?.contains("--trust-values") == true)
        let trusted = try verdict(inputs) { $0.trustsValues = true }
        #expect(trusted.outcome == .reversible && trusted.warnings.contains { $0.contains("continues in binlog.000002") })
        for isPlain in [false, true] { #expect(try verdict(inputs) { ($0.output, $0.isPlain) = (.sql, isPlain) }.outcome == .reversible) }
    }

    @Test(arguments: [1, 2] as [UInt8], [false, true])
    func `later files in the same directory are read`(row: UInt8, isBetween: Bool) throws {
        let (first, last) = (try file(1, row: 1), try file(3, row: 3, isClosed: false))
        try file(2, row: row)
        for trustsValues in [false, true] {
            let verdict = try verdict(isBetween ? [first, last] : [first]) { $0.trustsValues = trustsValues }
            #expect(verdict.blockers.map(\.gtid) == (row == 1 ? ["\(Self.source):2"] : []))
            #expect(verdict.transactionCount == 1 && verdict.warnings == [])
        }
    }

    @Test func `a missing file between the inputs matters only after a selected change`() throws {
        let inputs = [try file(1, row: 1), try file(3, row: 3, isClosed: false)]
        #expect(try verdict(inputs).blockers.map(\.obstacle.isOfUnknownChange) == [true])
        #expect(try verdict(inputs, gtid: 3).outcome == .reversible)
    }

    @Test(arguments: [EventType.writeRows, .deleteRows], ["CALL p()", "UPDATE b SET c=1", ""])
    func `a later statement or incident matters if the output replaces rows`(type: EventType, statement: String) throws {
        var script = BinlogScript()
        script.begin()
        script.table(1, "a")
        script.rows(type, 1, [[1]])
        script.commit()
        script.gtid()
        if statement.isEmpty { script.add(.incident, [1, 0, 0]) } else { script.query(statement) }
        let inputs = [try folder.write(script.bytes)]
        #expect(try verdict(inputs).blockers.map(\.obstacle.isOfUnknownChange) == (type == .writeRows || statement.isEmpty ? [true] : []))
        #expect(try verdict(inputs) { $0.trustsValues = true }.outcome == .reversible)
    }

    @Test(arguments: ["9.7.4", "10.11.19-MariaDB-log"], [false, true])
    func `the server checks the parent of an updated row if later changes are kept`(version: String, keepsLater: Bool) throws {
        var script = BinlogScript(serverVersion: version)
        var undo = UndoEngine(output: .binlog)
        for id: UInt8 in [1, 2] {
            if keepsLater, id == 2 { undo.stopPosition = UInt64(script.bytes.count) }
            script.begin()
            script.table(1, "a", [.tiny("id"), .tiny("parent")])
            script.rows(.updateRows, 1, columnCount: 2, [[id, 1], [id, 2]])
            script.commit()
        }
        let restored = try #require(ReadEvent.all(folder.undo(script, undo)).last { $0.header.type == .updateRows })
        #expect(RowsEvent.Flags(rawValue: restored.rowFlags).contains(.noForeignKeyChecks) != keepsLater)
    }

    @Test(arguments: [false, true])
    func `a logged cascade of a key is refused if later changes are kept`(keepsLater: Bool) throws {
        var script = BinlogScript()
        script.begin()
        script.table(1, "a", [.tiny("id")])
        script.table(2, "c", [.tiny("id"), .tiny("parent")])
        let cascade: RowsEvent.Flags = [.showsCascades, .noForeignKeyChecks]
        script.rows(.updateRows, 2, isLast: false, columnCount: 2, flags: cascade.rawValue, [[7, 1], [7, 5]])
        script.rows(.updateRows, 1, [[1], [5]])
        script.commit()
        if keepsLater {
            script.begin()
            script.table(2, "c", [.tiny("id"), .tiny("parent")])
            script.rows(.writeRows, 2, columnCount: 2, [[8, 5]])
            script.commit()
        }
        #expect(try verdict([folder.write(script.bytes)]).blockers.map(\.obstacle.isOfCascade) == (keepsLater ? [true] : []))
    }
}
