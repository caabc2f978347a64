/// What has happened to the rows of a ``LiveCase``.
///
/// Each transaction locks and reads all rows of the case before and after its statements. So its changes are known exactly, and whatever
/// differs between two transactions is the work of flashback.
struct LiveHistory {
    /// The rows of each table.
    typealias State = [[LiveRow]]

    struct Change: CustomStringConvertible {
        let table: Int
        let before: LiveRow?
        let after: LiveRow?
        let oldKey: String?
        let newKey: String?
        /// Nil for a change of the application.
        let gtid: String?
        /// Whether it was certainly in the binlog when flashback began.
        let isKnown: Bool
        /// The place of its statement in its transaction.
        let step: Int

        var tag: String? { (before ?? after)?[.tag] }
        var keys: Set<String> { Set([oldKey, newKey].compactMap { $0 }) }
        var description: String { "\(gtid ?? "application"): \(before?.description ?? "nothing") → \(after?.description ?? "nothing")" }

        /// The columns that an UPDATE has changed.
        var columns: Set<LiveRow.Column> {
            guard let before, let after else { return [] }
            return before.differences(from: after)
        }
    }

    let test: LiveCase
    /// In the order of the binlog.
    private(set) var changes: [Change] = []
    /// The states between which only flashback has written.
    private(set) var gaps: [(from: State, to: State)] = []
    /// The SQL that has run, with comments.
    private(set) var script: [String]
    private var last: State = []

    init(_ test: LiveCase) {
        self.test = test
        script = test.setup.map { "\($0);" }
    }

    /// Runs a transaction, unless it meets a deadlock or a key. One without statements only looks at the rows.
    ///
    /// - Parameter lastGTID: A query for the GTID of the transaction; nil once flashback has begun.
    mutating func run(_ transaction: LiveCase.Transaction, at port: Int, lastGTID: String?) async throws {
        let (tables, statements) = (test.tables, transaction.statements)
        var sql = ["SET @application = 1", "BEGIN"]
        for step in 0...statements.count {
            if step > 0 { sql.append(statements[step - 1].sql) }
            sql += tables.enumerated().map { "SELECT \(step), \($0), \($1.selection) FROM \($1.name) FOR UPDATE" }
        }
        let query = transaction.isAccident ? lastGTID : nil
        sql += ["COMMIT", query ?? "SELECT ''"]
        var rows: [[String]]
        do { rows = try await MySQLServer.run(sql.joined(separator: ";\n"), at: port) } catch let error as CommandFailed {
            let isHarmless = ["Deadlock", "Duplicate entry", "foreign key constraint fails"].contains { error.description.contains($0) }
            guard isHarmless, !statements.isEmpty else { throw WrongResult(description: "\(error)\n\(sql.joined(separator: ";\n"))") }
            return
        }
        let gtid = rows.removeLast()[0]
        var states = [State](repeating: tables.map { _ in [] }, count: statements.count + 1)
        for row in rows { states[Int(row[0]) ?? 0][Int(row[1]) ?? 0].append(LiveRow(values: Array(row.dropFirst(2)))) }
        if lastGTID == nil {
            gaps.append((last, states[0]))
            if last != states[0] { script.append("-- flashback has written") }
        }
        last = states[statements.count]
        for (step, statement) in statements.enumerated() {
            script.append("\(statement.sql); -- \(query != nil ? gtid : lastGTID == nil ? "during the repair" : "application")")
            // A cascade changes the child before the parent.
            for table in tables.indices.reversed() {
                let isKnown = lastGTID != nil && table == statement.table
                for (old, new) in Self.pairs(states[step][table], states[step + 1][table], isDescending: statement.isDescending) {
                    changes.append(
                        Change(
                            table: table, before: old, after: new, oldKey: old.map(tables[table].key(of:)),
                            newKey: new.map(tables[table].key(of:)), gtid: query == nil ? nil : gtid, isKnown: isKnown, step: step))
                }
            }
        }
    }

    /// The rows that a statement has changed, in its order.
    private static func pairs(_ before: [LiveRow], _ after: [LiveRow], isDescending: Bool) -> [(LiveRow?, LiveRow?)] {
        var (removed, added): ([LiveRow], [LiveRow]) = ([], after)
        for row in before {
            if let same = added.firstIndex(of: row) { added.remove(at: same) } else { removed.append(row) }
        }
        var pairs: [(LiveRow?, LiveRow?)] = []
        for row in removed { pairs.append((row, added.firstIndex { $0[.tag] == row[.tag] }.map { added.remove(at: $0) })) }
        for row in added { pairs.append((nil, row)) }
        func place(_ pair: (LiveRow?, LiveRow?)) -> (Int, Int) {
            guard let row = pair.0 ?? pair.1 else { return (0, 0) }
            return (isDescending ? -(Int(row[.id]) ?? 0) : 0, Int(row[.tag]) ?? 0)
        }
        return pairs.sorted { place($0) < place($1) }
    }
}
