import BinlogInput
import Common

/// The state of the session that runs rollback SQL, as far as the script is written. It appends the statements that change the state.
struct ScriptSession {
    var zone: SessionZone
    private let isGuarded: Bool
    private var chain = StatementChain()
    private var isInTransaction = false
    private(set) var checks: ForeignKeyGuards.Checks
    private var isStrict: Bool
    /// Whether the SQL mode has NO_BACKSLASH_ESCAPES: a backslash in quotes is an ordinary character.
    private var hasPlainBackslashes = false
    /// See ``checkLater(_:of:in:)``.
    private var laterChecks: [(variable: [UInt8], rows: [UInt8])] = []

    /// The state after the beginning of a script.
    init(isGuarded: Bool, writers: WriterZone) {
        self.isGuarded = isGuarded
        zone = SessionZone(writers: writers)
        checks = isGuarded ? .on : .off
        isStrict = isGuarded
    }

    /// Returns to the state after the beginning of a script.
    mutating func reset(in sink: inout ByteSink) {
        set(isGuarded ? .on : .off, in: &sink)
        setSQLMode(isStrict: isGuarded, hasPlainBackslashes: false, in: &sink)
        // Between transactions, no statement reads the result of a check.
        if let setting = zone.setting(isWriters: false) { sink.append(utf8: "\(setting);\n") }
    }

    /// Begins a transaction, unless one is open.
    @inline(__always)
    mutating func begin(in sink: inout ByteSink) {
        if !exchange(&isInTransaction, with: true) { sink.append(isGuarded ? StatementChain.begin : "BEGIN;\n") }
    }

    /// Ends the open transaction, if there is one.
    ///
    /// See ``StatementChain/commit(gtid:in:)`` for the parameter.
    mutating func commit(gtid: UnsafeRawBufferPointer, in sink: inout ByteSink) {
        guard exchange(&isInTransaction, with: false) else { return }
        while let (variable, rows) = laterChecks.popLast() { rows.withUnsafeBytes { checkChildren(variable, of: $0, in: &sink) } }
        if isGuarded { chain.commit(gtid: gtid, in: &sink) } else { sink.append("COMMIT;\n") }
    }

    /// See ``StatementChain/canRollBack``.
    var canRollBack: Bool {
        get { chain.canRollBack }
        set { chain.canRollBack = newValue }
    }

    /// See ``StatementChain/beginWrite(in:)``.
    func beginWrite(in sink: inout ByteSink) { chain.beginWrite(in: &sink) }

    /// Ends a statement that changes a row. A plain one is complete already.
    @inline(__always)
    mutating func endWrite(isInsert: Bool, rowCount: Int = 1, in sink: inout ByteSink) {
        if isGuarded { chain.endWrite(isInsert: isInsert, rowCount: rowCount, in: &sink) }
    }

    /// See ``StatementChain/endDelete(rowCount:in:appendOrder:)``.
    mutating func endDelete(rowCount: Int, in sink: inout ByteSink, appendOrder: (inout ByteSink) -> Void) {
        chain.endDelete(rowCount: rowCount, in: &sink, appendOrder: appendOrder)
    }

    /// See ``StatementChain/writePrepared(rowCount:in:appendText:)``.
    mutating func writePrepared(rowCount: Int, in sink: inout ByteSink, appendText: (inout ByteSink) -> Void) {
        chain.writePrepared(rowCount: rowCount, in: &sink, appendText: appendText)
    }

    /// See ``StatementChain/beginCheck(in:)``.
    mutating func beginCheck(in sink: inout ByteSink) { if isGuarded { chain.beginCheck(in: &sink) } }

    @inline(__always)
    mutating func setTimeZoneToUTC(in sink: inout ByteSink) {
        guard let setting = zone.setting(isWriters: false) else { return }
        beginCheck(in: &sink)
        sink.append(utf8: "\(setting);\n")
    }

    @inline(__always)
    mutating func set(_ checks: ForeignKeyGuards.Checks, in sink: inout ByteSink) {
        guard checks != self.checks else { return }
        self.checks = checks
        chain.beginSetting(in: &sink)
        sink.append("@@SESSION.foreign_key_checks=")
        switch checks {
        case .off: sink.append("0")
        case .on: sink.append("1")
        case .variable(let name): sink.append(utf8: name)
        }
        sink.append(";\n")
    }

    @inline(__always)
    mutating func setSQLMode(isStrict: Bool, hasPlainBackslashes: Bool, in sink: inout ByteSink) {
        guard (isStrict, hasPlainBackslashes) != (self.isStrict, self.hasPlainBackslashes) else { return }
        (self.isStrict, self.hasPlainBackslashes) = (isStrict, hasPlainBackslashes)
        chain.beginSetting(in: &sink)
        let more = hasPlainBackslashes ? ",NO_BACKSLASH_ESCAPES" : ""
        let strict = hasPlainBackslashes ? "CONCAT(\(ScriptGuards.strictMode),'\(more)')" : ScriptGuards.strictMode
        sink.append(utf8: "@@SESSION.sql_mode=\(isStrict ? strict : "'\(RowSession.sqlMode)\(more)'");\n")
    }

    /// Appends the statement that stops the script if a table cannot roll back.
    mutating func requireRollback(of table: TableName, in sink: inout ByteSink) {
        chain.beginCheck(in: &sink)
        sink.append(contentsOf: ScriptStop.head)
        sink.append(utf8: "@kingbus_ok AND \(ScriptGuards.cannotRollBack(table)),CONCAT(@kingbus_done,")
        sink.append("' transaction(s) undone. The next one is not: its table cannot roll back a wrong value. Use --plain'),'OFF');\n")
    }

    /// Appends the statements that stop the script if the last write has stored other values than it was given. Outside of strict mode,
    /// the server only warns of that.
    ///
    /// - Parameter query: Finds the row if it is right.
    mutating func checkStored(_ query: borrowing ByteSink, in sink: inout ByteSink) {
        chain.beginSetting(in: &sink)
        sink.append("@kingbus_warned=@@SESSION.warning_count;\n")
        chain.beginCheck(in: &sink)
        sink.append(contentsOf: ScriptStop.head)
        sink.append("@kingbus_ok AND @kingbus_warned AND NOT EXISTS(")
        sink.append(query)
        sink.append("),CONCAT(@kingbus_done,' transaction(s) undone. In the next one, a value does not fit its column. ")
        sink.append("Use flashback --repair'),'OFF');\n")
    }

    /// Like ``checkChildren(_:of:in:)``, but before the next such call for the table, or before the commit. A binlog has the cascaded changes
    /// of child rows just before the change of their parent, so they are undone by then.
    mutating func checkLater(_ name: String, of rows: [UInt8], in sink: inout ByteSink) {
        let variable = Array(name.utf8)
        if let index = laterChecks.firstIndex(where: { $0.variable == variable }) {
            laterChecks.remove(at: index).rows.withUnsafeBytes { checkChildren(variable, of: $0, in: &sink) }
        }
        laterChecks.append((variable, rows))
    }

    /// Appends the statements that stop the script if rows have child rows.
    ///
    /// - Parameters:
    ///   - variable: See ``ForeignKeyGuards/Rule/childCheck``.
    ///   - rows: The condition that finds the rows.
    mutating func checkChildren(_ variable: [UInt8], of rows: UnsafeRawBufferPointer, in sink: inout ByteSink) {
        chain.beginSetting(in: &sink)
        sink.append("@kingbus_sql=REPLACE(")
        sink.append(contentsOf: variable)
        sink.append(",")
        sink.append(ForeignKeyGuards.placeholder)
        sink.append(",")
        sink.append(sqlText: rows)
        // A PREPARE that fails removes the earlier statement of that name, so the EXECUTE fails, too.
        sink.append(");\nPREPARE kingbus_check FROM @kingbus_sql;\n")
        chain.beginCheck(in: &sink)
        sink.append("EXECUTE kingbus_check;\n")
    }
}
