import BinlogInput
import Common

@testable import Undo

extension UndoEngine {
    /// Only row changes: statements in a file are ignored.
    static var rowsOnly: UndoEngine {
        var undo = UndoEngine(output: .binlog)
        undo.rows.changes = [.insert, .update, .delete]
        return undo
    }

    /// Plain SQL, which neither compares rows nor is refused after later changes, and so has warnings about them.
    static var plainSQL: UndoEngine {
        var undo = UndoEngine(output: .sql)
        undo.isPlain = true
        return undo
    }

    /// Undoes files into another one.
    ///
    /// - Throws: ``Refused`` if the changes cannot be undone.
    func undo(_ inputs: [String], to path: String) throws {
        let (plan, verdict) = try examine(inputs)
        guard verdict.outcome == .reversible else { throw Refused(verdict: verdict) }
        try write(plan, to: path)
    }
}

struct Refused: Error {
    var verdict: Verdict
}
