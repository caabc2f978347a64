import Common
import MySQLClient
import MySQLWire
import Terminal

/// Compares the current rows on a server with what the last change of each left, and reports the differences.
///
/// It only reads. All queries use one snapshot.
struct ChangedCheck: RowCheck, ~Copyable {
    /// Memory that is kept for the next batch, or the next statement.
    private static let keptBytes = 1 << 20

    private let target: Target
    private let verification: Verification
    private let logLine: (String) -> Void
    /// Counts the rows without a key. A query for each of them could scan the table each time.
    private let keyless: RowProof

    private var place: EventPlace?
    private var writer = ValueWriter()
    private var statement = ByteSink(capacity: 1 << 12)
    private var batch = StatementBatch()
    private var asked: [Question] = []
    /// The keys of the rows in the batch, for messages.
    private var rowTexts = ByteSink(capacity: 1 << 12)

    /// A query of the batch.
    private struct Question {
        enum Kind {
            /// Whether a row that is found by its key has the expected values.
            case same
            /// Whether no row has this key. The server may find a row whose key has other text that is equal according to the collation. To
            /// check whether a later change left that row, the values of a key with text and the number of its mention are kept.
            case free(mention: UInt64, key: [[UInt8]])
        }

        var kind: Kind
        var table: UndoTable
        var place: EventPlace?
        var rowText: Range<Int>
    }

    /// - Parameter logLine: Takes a line for each conflict.
    init(_ target: Target, _ verification: Verification, logLine: @escaping (String) -> Void) {
        self.target = target
        self.verification = verification
        self.logLine = logLine
        keyless = RowProof(target, of: .after)
    }

    mutating func take(_ row: borrowing RowReader, _ table: UndoTable, at place: EventPlace?) throws(ToolError) {
        self.place = place
        if table.isFoundByKey { try ask(keyed: row, table) } else { try ask(keyless: row, table) }
    }

    mutating func finish() throws(ToolError) {
        try flush()
        try countKeyless()
    }

    // MARK: - Queries

    private mutating func ask(keyed row: borrowing RowReader, _ table: UndoTable) throws(ToolError) {
        let new = row.event.hasAfter ? verification.fingerprints.key(of: row, table, before: false) : nil
        let old = row.event.hasBefore ? verification.fingerprints.key(of: row, table, before: true) : nil
        if let new, try verification.mention(new) != nil {
            begin("SELECT ")
            SQLOutput.writeCondition(on: table.comparedColumns, table.comparedLabels, isFirst: true, row, table, &writer, into: &statement)
            appendSource(table)
            SQLOutput.writeCondition(
                on: table.conditionColumns, table.conditionLabels, isFirst: true, row, table, &writer, into: &statement)
            try end(.same, row, table, before: false)
        }
        if let old, old != new, let mention = try verification.mention(old) {
            begin("SELECT ")
            let spelled = table.conditionColumns.filter { table.isText[$0] }
            if spelled.isEmpty { statement.append("1") }
            for (position, column) in spelled.enumerated() {
                if position > 0 { statement.append(", ") }
                statement.append("CAST(")
                statement.append(contentsOf: table.names[column])
                statement.append(" AS BINARY)")
            }
            appendSource(table)
            SQLOutput.writeCondition(
                on: table.conditionColumns, table.conditionLabels, isFirst: true, before: true, row, table, &writer, into: &statement)
            let key = spelled.isEmpty ? [] : Fingerprints.keyValues(of: row, table, before: true)
            try end(.free(mention: mention, key: key), row, table, before: true)
        }
    }

    private mutating func ask(keyless row: borrowing RowReader, _ table: UndoTable) throws(ToolError) {
        guard let need = try verification.takeNeed(row, table) else { return }
        while !keyless.accepts(table, row.event) { try countKeyless() }
        keyless.expect(row, table, count: Int(need), at: place)
        verification.comparedCount += 1
        if keyless.isFull { try countKeyless() }
    }

    private mutating func begin(_ text: StaticString) {
        statement.removeAll(keeping: Self.keptBytes)
        statement.append(text)
    }

    private mutating func appendSource(_ table: UndoTable) {
        statement.append(" FROM ")
        statement.append(identifier: table.map.database.utf8)
        statement.append(".")
        statement.append(identifier: table.map.table.utf8)
        statement.append(" WHERE ")
    }

    private mutating func end(_ kind: Question.Kind, _ row: borrowing RowReader, _ table: UndoTable, before isBefore: Bool)
        throws(ToolError)
    {
        let start = rowTexts.count
        table.describe(row, before: isBefore, &writer, into: &rowTexts)
        guard statement.count <= target.maxStatementBytes else { throw target.statementIsTooLong(statement.count) }
        batch.append(UnsafeRawBufferPointer(rebasing: statement.unsafeBytes[...]).bytes)
        asked.append(Question(kind: kind, table: table, place: place, rowText: start..<rowTexts.count))
        verification.comparedCount += 1
        if batch.isFull { try flush() }
    }

    // MARK: - Answers

    private mutating func flush() throws(ToolError) {
        guard !batch.isEmpty else { return }
        var answers: [MySQLConnection.Answer] = []
        try target.session.run(batch) { answers.append($1) }
        for (question, answer) in zip(asked, answers) { try look(at: answer, to: question) }
        batch.removeAll(keeping: Self.keptBytes)
        asked.removeAll(keepingCapacity: true)
        rowTexts.removeAll(keeping: Self.keptBytes)
    }

    private mutating func look(at answer: MySQLConnection.Answer, to question: Question) throws(ToolError) {
        let rows: ResultSet
        switch answer {
        case .rows(let result): rows = result
        case .refused(let packet): throw target.session.error(for: packet)
        case .ok: throw ToolError(.failure, file: target.session.endpoint, "the server returned no result set for a query")
        }
        switch question.kind {
        case .same:
            guard let text = rows.text(row: 0, column: 0) else { return try conflict(question, "the row does not exist") }
            if text != "1" { try conflict(question, "the row does not match the after image of the change") }
        case .free(let mention, let key):
            guard let found = rows.rows.first, try !isExplained(found, key, question.table, before: mention) else { return }
            try conflict(question, "a row exists, but none is expected after the change")
        }
    }

    private func countKeyless() throws(ToolError) {
        for difference in try keyless.differences() { try report(difference.text, at: difference.place) }
    }

    /// Whether a later change left the row that was found. Its key is equal according to the collation, but has other text.
    private func isExplained(
        _ found: [[UInt8]?], _ key: [[UInt8]], _ table: UndoTable, before mention: UInt64
    ) throws(ToolError) -> Bool {
        guard !key.isEmpty, let other = try verification.mention(of: key, table, spelled: found.map { $0 ?? [] }) else { return false }
        return other < mention
    }

    private mutating func conflict(_ question: Question, _ what: String) throws(ToolError) {
        let row = String(decoding: UnsafeRawBufferPointer(rebasing: rowTexts.unsafeBytes[question.rowText]), as: UTF8.self)
        let name = TableName(database: question.table.map.database, table: question.table.map.table).quoted
        try report("\(name): \(what): \(row)", at: question.place)
    }

    private func report(_ text: String, at place: EventPlace?) throws(ToolError) {
        verification.conflictCount += 1
        TerminalLine.clear()
        logLine(try place?.prefixing(text) ?? text)
    }
}
