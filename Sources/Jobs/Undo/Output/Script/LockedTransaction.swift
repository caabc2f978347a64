import BinlogInput
import Common
import LogFormat

/// Undoes a transaction of tables that cannot roll back, such as MyISAM. A conflict must be found before the first write, so the script
/// locks the tables, looks for all rows, and only then changes them.
///
///     LOCK TABLES t WRITE;
///     SET @kingbus_ok=… AND (SELECT 1 FROM t WHERE … LIMIT 0,1)<=>1;
///     /*! UPDATE t … */;
///     UNLOCK TABLES;
///
/// A client runs what it has of the last statement if the script is cut off. The comment makes that a syntax error, and not an UPDATE
/// without its WHERE.
final class LockedTransaction {
    /// Beyond this, earlier rows are forgotten. If one of them occurs again, the script may look for a state that it has yet to make.
    private static let maxRememberedRows = 1 << 17

    /// How often the statements up to now have removed a row that the table had before, and added one that is still there.
    private struct Balance {
        var removed = 0
        var added = 0
    }

    /// The statements that change rows, and the commit.
    var writes: HeldStatements
    private var checks: HeldStatements
    private var writeCount = 0
    private var tableNames: [[UInt8]] = []
    private var rows: [Chain: Balance] = [:]
    private var identity = ByteSink(capacity: 1 << 10)

    init(temporaryFolder: String) {
        writes = HeldStatements(temporaryFolder: temporaryFolder)
        checks = HeldStatements(temporaryFolder: temporaryFolder)
    }

    /// The text after the number of undone transactions, if the statements have failed. One statement changes all or nothing.
    var stop: StaticString {
        writeCount > 1
            ? " transaction(s) undone. The next one may be undone in part: its table cannot roll back. Use flashback --verify"
            : Self.conflict
    }

    private static let conflict: StaticString =
        " transaction(s) undone. The next one is not, because a row was changed or is missing. Use flashback --verify"

    /// Adds the checks for a row that gets a statement. The rows must come in the order of their statements.
    ///
    /// - Precondition: ``GuardedTable/findChanges(_:_:)`` has just returned true for the row.
    func add(_ row: borrowing RowReader, of guarded: GuardedTable, getsNewKey: Bool, _ writer: inout ValueWriter) {
        let table = guarded.table
        writeCount += 1
        if !tableNames.contains(table.quotedName) { tableNames.append(table.quotedName) }
        if rows.count >= Self.maxRememberedRows { rows.removeAll() }
        if row.event.hasAfter {
            let after = identify(row, table, before: false, &writer)
            var balance = rows[after] ?? Balance()
            if balance.added > 0 {
                balance.added -= 1
            } else {
                beginCheck(of: table)
                guarded.writeCondition(row, &writer, into: &checks.sink)
                checks.sink.append(utf8: " LIMIT \(balance.removed),1)<=>1;\n")
                balance.removed += 1
            }
            rows[after] = balance
        }
        guard row.event.hasBefore, !getsNewKey else { return }
        let before = identify(row, table, before: true, &writer)
        if table.isFoundByKey, rows[before] == nil {
            beginCheck(of: table)
            SQLOutput.writeCondition(
                on: table.conditionColumns, table.conditionLabels, isFirst: true, before: true, row, table, &writer, into: &checks.sink)
            if row.event.hasAfter {
                // The collation may take the old key for the new one.
                checks.sink.append(" AND NOT(")
                SQLOutput.writeCondition(row, table, &writer, into: &checks.sink)
                checks.sink.append(")")
            }
            checks.sink.append(" LIMIT 1)<=>NULL;\n")
        }
        rows[before, default: Balance()].added += 1
    }

    private func beginCheck(of table: UndoTable) {
        checks.sink.append(StatementChain.afterCheck)
        checks.sink.append(" AND (SELECT 1 FROM ")
        checks.sink.append(contentsOf: table.quotedName)
        checks.sink.append(" WHERE ")
    }

    private func identify(_ row: borrowing RowReader, _ table: UndoTable, before isBefore: Bool, _ writer: inout ValueWriter) -> Chain {
        identity.removeAll(keeping: 1 << 20)
        table.writeIdentity(of: row, before: isBefore, &writer, into: &identity)
        return Chain(digesting: identity.unsafeBytes.bytes)
    }

    /// Appends all statements, and is ready for the next transaction.
    ///
    /// - Parameter session: The state at the beginning of the transaction.
    func move(to sink: inout ByteSink, _ session: ScriptSession) throws(ToolError) {
        defer { (writeCount, tableNames, rows) = (0, [], [:]) }
        guard writeCount > 1 else {
            checks.removeAll()
            return try writes.move(to: &sink)
        }
        var session = session
        session.setSQLMode(isStrict: true, hasPlainBackslashes: tableNames.contains(where: TableSQL.endsWithBackslash), in: &sink)
        // LOCK TABLES and UNLOCK TABLES would commit a transaction that an error has left open.
        sink.append("ROLLBACK;\nLOCK TABLES ")
        sink.append(contentsOf: Array(tableNames.map { $0 + " WRITE".utf8 }.joined(separator: ",".utf8)))
        sink.append(";\n")
        try checks.move(to: &sink)
        sink.append(StatementChain.afterCheck)
        sink.append(";\nSET @@SESSION.sql_safe_updates=IF(@kingbus_ok,'OFF',CONCAT(@kingbus_done,'")
        sink.append(Self.conflict)
        sink.append("'));\n")
        session.setSQLMode(isStrict: true, hasPlainBackslashes: false, in: &sink)
        try writes.move(to: &sink)
        sink.append("ROLLBACK;\nUNLOCK TABLES;\n")
    }
}
