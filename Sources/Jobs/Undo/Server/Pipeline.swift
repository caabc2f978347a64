import Common
import MySQLClient

/// Sends statements without waiting for each answer, because a server may be far away.
///
/// A statement after one that fails is executed, too. So the caller must roll the transaction back after an error.
struct Pipeline {
    private static let keptBytes = 1 << 20

    private let target: Target
    private var batch = StatementBatch()
    /// For each statement, the number of rows that it must find; nil for any.
    private var expected: [Int?] = []
    /// If false, each statement is executed at once.
    var isOn = false

    init(_ target: Target) { self.target = target }

    /// - Parameter takeRow: Takes the rows of this statement or of earlier ones.
    /// - Throws: as ``drain(takeRow:)``.
    mutating func add(_ statement: borrowing ByteSink, finding count: Int? = nil, takeRow: ([[UInt8]?]) -> Void = { _ in })
        throws(ToolError)
    {
        guard statement.count <= target.maxStatementBytes else {
            removeAll()
            throw target.statementIsTooLong(statement.count)
        }
        batch.append(statement.bytes)
        expected.append(count)
        if !isOn || batch.isFull { try drain(takeRow: takeRow) }
    }

    /// Waits for all answers.
    ///
    /// - Throws: the first error of ``Target/execute(_:takeRow:)``; `conflict` if a statement has not found its rows.
    mutating func drain(takeRow: ([[UInt8]?]) -> Void = { _ in }) throws(ToolError) {
        guard !batch.isEmpty else { return }
        defer { removeAll() }
        var answers: [MySQLConnection.Answer] = []
        try target.session.run(batch, streamingFrom: 0, takeRow: { takeRow($1) }) { answers.append($1) }
        for (answer, count) in zip(answers, expected) {
            let found = try target.rowCount(in: answer)
            guard found == count ?? found else { throw ToolError(.conflict, file: "", "a statement did not find its row") }
        }
    }

    /// Forgets the statements that were not sent.
    mutating func removeAll() {
        batch.removeAll(keeping: Self.keptBytes)
        expected.removeAll(keepingCapacity: true)
    }
}
