import BinlogInput
import Common
import MySQLClient
import MySQLWire
import Terminal

/// Undoes changes on a server while they are read, each transaction in a transaction of its own.
///
/// Each statement must find exactly one row, with the values in the binlog. Otherwise its transaction is rolled back, and the work ends.
/// The same happens if a row is not as its old image says before the transaction is committed (``RowProof``).
/// Statements are sent in batches, so that they do not wait for each other's answers.
struct ApplyOutput: ReversedOutput, ~Copyable {
    /// Memory that is kept for the next batch, or the next statement.
    private static let keptBytes = 1 << 20
    /// The length of `;\n`, which ``SQLOutput`` writes after each statement.
    private static let endBytes = 2

    private let target: Target
    private let tables: TargetTables
    /// Nil with `--dry-run`: everything is one transaction then, which is rolled back at the end.
    private let progress: RunProgress?
    private let survey: Survey
    /// The number of transactions that earlier runs have undone.
    private let undoneBefore: UInt64
    private var line = ProgressLine()
    /// Whether the session is in an XA transaction, which the caller ends. This needs a run without ``progress``.
    var isInXA = false
    /// The tables of the ``TrialRun``, and whether this is the trial run or the run after it.
    var trialRun = TrialRun()
    var isTrialRun = false

    /// The reason why the work ends.
    private var failure: ToolError?
    /// The number of transactions up to now.
    private var number: UInt64 = 0
    private var rowCount: UInt64 = 0
    private var isInTransaction = false
    private var isOpen = false
    private var place: EventPlace?
    /// Whether the trial run has proved the rows of the current event.
    private var isProved = false
    /// Nil if it is not known.
    private var checksForeignKeys: Bool? = false
    private var foreignKeys: ForeignKeyChecks
    private var known = UndoTableCache(comparesAll: true)

    private var writer = ValueWriter()
    private var statement = ByteSink(capacity: 1 << 12)
    private let rows = BackwardRows()
    /// Nil if no statement would fire a trigger.
    private let rowEvents: RowEventStatement?
    private let proof: RowProof
    private let clockChanges: ClockChanges
    private var batch = StatementBatch()
    private var sent: [Sent] = []
    /// The keys of the rows in the batch, for messages.
    private var rowTexts = ByteSink(capacity: 1 << 12)

    /// A statement of the batch.
    fileprivate struct Sent {
        enum Kind {
            case setting, counting, row
            /// The statements for a row whose SQL would fire a trigger: a query for the row as the change left it, and a BINLOG statement.
            case changedRow, rowEvent
        }

        var kind: Kind
        var table: UndoTable?
        var place: EventPlace?
        var rowText = 0..<0
        /// The number of expected warnings: see ``UndoTable/expectedWarnings(of:)`` and ``Target/warnsOfCharsets``.
        var warnings = 0
    }

    init(
        _ target: Target, _ tables: TargetTables, _ survey: Survey, keepsLaterRows: Bool, progress: RunProgress?, undoneBefore: UInt64
    ) {
        foreignKeys = ForeignKeyChecks(keepsLaterRows: keepsLaterRows)
        self.target = target
        self.tables = tables
        self.survey = survey
        self.progress = progress
        self.undoneBefore = undoneBefore
        proof = RowProof(target)
        clockChanges = ClockChanges(target)
        rowEvents = tables.triggered.isEmpty ? nil : RowEventStatement()
    }

    // MARK: - Statements and transactions

    mutating func enter(_ format: FileFormat) throws(ToolError) {
        foreignKeys.isMariaDB = format.isMariaDB
        known.removeAll()
        rowEvents?.enter(format)
        try makeRoom()
    }

    mutating func beginStatement() { rowEvents?.beginStatement() }

    mutating func addTable(_ event: RawSpan, id: UInt64, checksum: ChecksumAlgorithm) {
        rowEvents?.addTable(event, id: id, checksum: checksum)
    }

    mutating func move(to place: EventPlace) { self.place = place }

    mutating func makeRoom() throws(ToolError) {
        if let failure { throw failure }
    }

    mutating func endStatement() {}

    mutating func endTransaction() {
        if isOpen, progress != nil { flush(proves: true, andThen: "COMMIT") }
        isInTransaction = false
        isOpen = isOpen && progress == nil
        guard failure == nil, number > 0 else { return }
        line.show(
            "\(number) of \(survey.transactionCount) transactions, \(rowCount) of \(survey.rowCount) rows",
            done: number - min(undoneBefore, number), left: survey.transactionCount - min(number, survey.transactionCount), "transactions")
    }

    mutating func finish() throws(ToolError) {
        endTransaction()
        if isOpen { flush(proves: true, andThen: isInXA ? nil : "ROLLBACK") }
        TerminalLine.clear()
        try makeRoom()
    }

    /// Begins to undo the next transaction, unless an earlier run has undone it.
    private mutating func beginTransaction() {
        isInTransaction = true
        number += 1
        guard number > undoneBefore else { return }
        isOpen = true
        guard let progress else { return }
        append(progress.counting(after: number - 1), Sent(kind: .counting))
    }

    // MARK: - Rows

    mutating func undo(
        _ event: RawSpan, _ header: EventHeader, _ plan: (event: RowsEvent, plan: RowPlan)
    ) throws(CodecError) {
        guard failure == nil else { return }
        if !isInTransaction { beginTransaction() }
        let table = known.table(plan)
        let isSkipped = number <= undoneBefore || isTrialRun && !trialRun.covers(table, plan.event)
        isProved = !isTrialRun && trialRun.covers(table, plan.event)
        if !isSkipped { prepare(for: table, plan.event) }
        if !isSkipped, let rowEvents, firesTrigger(table, plan.event.action) {
            // A row event sets this variable of the session.
            checksForeignKeys = nil
            return try rows.forEach(of: event, plan) { row throws(CodecError) in
                rowCount += 1
                guard failure == nil else { return }
                let start = rowTexts.count
                table.describe(row, &writer, into: &rowTexts)
                var one = Sent(kind: .changedRow, table: table, place: place, rowText: start..<rowTexts.count)
                setZone(for: row, table)
                if plan.event.hasAfter { find(row, table, one) }
                one.kind = .rowEvent
                try rowEvents.append(row: row.event.rows, of: event, header, plan, into: &statement)
                appendStatement(one)
                // With replica_skip_errors, a BINLOG statement can succeed without any change. The proof notices that.
                expect(row, table)
            }
        }
        if !isSkipped, !isTrialRun { setForeignKeyChecks(foreignKeys.areMade(for: plan.event)) }
        try rows.forEach(of: event, plan) { row in
            rowCount += 1
            if !isSkipped, failure == nil { undo(row, table) }
        }
    }

    private func firesTrigger(_ table: UndoTable, _ action: RowsEvent.Action) -> Bool {
        tables.triggered[TableName(database: table.map.database, table: table.map.table)]?.contains(action.undoingStatement) ?? false
    }

    /// Appends a query for a row with all the values that the change left.
    private mutating func find(_ row: borrowing RowReader, _ table: UndoTable, _ one: Sent) {
        statement.append(utf8: "SELECT 1 FROM \(TableName(database: table.map.database, table: table.map.table).quoted) WHERE ")
        SQLOutput.writeCondition(row, table, &writer, into: &statement)
        statement.append(" LIMIT 1 FOR UPDATE")
        appendStatement(one)
    }

    /// Moves ``statement`` into the batch.
    private mutating func appendStatement(_ one: Sent) {
        defer { statement.removeAll(keeping: Self.keptBytes) }
        guard failure == nil else { return }
        guard statement.count <= target.maxStatementBytes else { return fail(one, target.statementIsTooLong(statement.count)) }
        batch.append(statement.unsafeBytes.bytes)
        sent.append(one)
    }

    private mutating func undo(_ row: borrowing RowReader, _ table: UndoTable) {
        guard SQLOutput.needsStatement(row, table) else {
            // If a session in another time zone has written the same values again, only generated columns have changed.
            if table.zoned != nil { expect(row, table) }
            return
        }
        // A foreign key that the user may not see can take a changed key to the rows of other tables.
        if checksForeignKeys == true, proof.hasOtherTables, table.changesKey(of: row) { flush(proves: true) }
        setZone(for: row, table)
        writer.deprecatedCharsetCount = 0
        SQLOutput.write(row, table, &writer, into: &statement)
        let charsetWarnings = target.warnsOfCharsets ? writer.deprecatedCharsetCount : 0
        let start = rowTexts.count
        table.describe(row, &writer, into: &rowTexts)
        let one = Sent(
            kind: .row, table: table, place: place, rowText: start..<rowTexts.count,
            warnings: table.expectedWarnings(of: row) + charsetWarnings)
        statement.truncate(to: statement.count - Self.endBytes)
        appendStatement(one)
        expect(row, table)
    }

    private mutating func prepare(for table: UndoTable, _ event: RowsEvent) {
        while failure == nil, !proof.accepts(table, event) { flush(proves: true) }
    }

    /// Adds a row whose change is undone to the proof. Only the last state of a row is proved, because the others may not last until then.
    private mutating func expect(_ row: borrowing RowReader, _ table: UndoTable) {
        if row.event.hasAfter { proof.withdraw(row, table) }
        if row.event.hasBefore, !isProved { proof.expect(row, table, at: place) }
        if proof.isFull || batch.isFull { flush(proves: proof.isFull) }
    }

    private mutating func setZone(for row: borrowing RowReader, _ table: UndoTable) {
        if let zoned = table.zoned {
            let isNeeded = target.zone.appendSetting(for: row, zoned, into: &statement, isNearChange: clockChanges.isNear)
            if isNeeded { appendStatement(Sent(kind: .setting)) }
        } else if let setting = target.zone.setting(isWriters: false) {
            append(setting, Sent(kind: .setting))
        }
    }

    private mutating func setForeignKeyChecks(_ isOn: Bool) {
        guard isOn != checksForeignKeys else { return }
        checksForeignKeys = isOn
        append("SET @@SESSION.foreign_key_checks=\(isOn ? 1 : 0)", Sent(kind: .setting))
    }

    private mutating func append(_ text: String, _ one: Sent) {
        batch.append(Array(text.utf8).span.bytes)
        sent.append(one)
    }

    // MARK: - The server

    /// Sends the batch, and checks each answer.
    ///
    /// - Parameters:
    ///   - proves: Whether the rows that were restored up to now are read and compared. This needs no further round trip.
    ///   - end: A statement that is executed if all answers are correct.
    private mutating func flush(proves: Bool, andThen end: String? = nil) {
        guard failure == nil else { return }
        var bad: (index: Int, answer: MySQLConnection.Answer)?
        do throws(ToolError) {
            let queries = proves ? proof.ask(in: &batch) : []
            if !batch.isEmpty {
                let (sent, proof) = (sent, proof)
                func takeRow(_ index: Int, _ row: [[UInt8]?]) { proof.take(row, to: queries[index - sent.count]) }
                try target.run(batch, streamingFrom: sent.count, takeRow: takeRow) { index, answer in
                    guard bad == nil else { return }
                    if index >= sent.count, case .rows = answer { return }
                    if !answer.isExpected(to: index < sent.count ? sent[index] : Sent(kind: .setting)) { bad = (index, answer) }
                }
            }
            if let bad {
                let one = bad.index < sent.count ? sent[bad.index] : Sent(kind: .setting)
                fail(one, explain(bad.answer, one))
            } else if proves, !proof.isEmpty, let difference = try proof.finish(maxCount: 1).first {
                fail(Sent(kind: .row, place: difference.place), explain(difference))
            } else if let end {
                try target.query(end)
            } else if proves, isTrialRun {
                // No row of a trial run depends on another. So the size of the transaction and its locks can be limited.
                try target.query("ROLLBACK")
            }
        } catch { failure = withHint(error) }
        batch.removeAll(keeping: Self.keptBytes)
        sent.removeAll(keepingCapacity: true)
        rowTexts.removeAll(keeping: Self.keptBytes)
    }

    /// Rolls the transaction back.
    private mutating func fail(_ one: Sent, _ error: ToolError) {
        var error = error
        do throws(ToolError) {
            // An XA transaction is rolled back when its session ends.
            if !isInXA { try target.rollBack() }
            if let place = one.place { error = try locate(error, place) }
            failure = withHint(error)
        } catch let other {
            // If the connection is lost, the server rolls back.
            if error.file.isEmpty { error.file = target.connection.endpoint }
            failure = error.code == .conflict ? error : withHint(other)
        }
    }

    private func locate(_ error: ToolError, _ place: EventPlace) throws(ToolError) -> ToolError {
        let gtid = try place.gtid().map { "\($0): " } ?? ""
        let server = error.code == .conflict ? "" : "\(error.file): "
        return ToolError(error.code, file: place.path, offset: place.offset, gtid + server + error.reason, hint: error.hint)
    }

    private func withHint(_ error: ToolError) -> ToolError {
        var error = error
        guard progress != nil else { return error }
        let stood = "the undoing of this transaction is rolled back, \(number - 1) of \(survey.transactionCount) stay undone"
        switch error.code {
        case .conflict: error.hint = stood
        case .unreachable, .timedOut: error.hint = "run the same command again to continue"
        default: error.hint = error.hint ?? stood
        }
        return error
    }

    static let zoneAdvice = "; if its writer had another time zone, name it with --writer-time-zone"

    private func explain(_ difference: RowProof.Difference) -> ToolError {
        let advice = difference.isOfTimeZone ? Self.zoneAdvice : "; binlog output does not write values as text"
        return ToolError(.conflict, file: "", "the undoing gives a wrong result: \(difference.text)\(advice)")
    }

    private func explain(_ answer: MySQLConnection.Answer, _ one: Sent) -> ToolError {
        let table = one.table.map { TableName(database: $0.map.database, table: $0.map.table).quoted } ?? ""
        let row = String(
            decoding: UnsafeRawBufferPointer(rebasing: rowTexts.unsafeBytes[one.rowText]), as: UTF8.self)
        switch answer {
        case .refused(let packet) where [.row, .rowEvent].contains(one.kind) && packet.isConstraintViolation:
            let advice = one.table?.zoned == nil ? "" : Self.zoneAdvice
            return ToolError(.conflict, file: "", "\(table): the row \(row) cannot be restored: \(packet.message)\(advice)")
        case .refused(let packet): return target.error(packet)
        case .ok where one.kind == .counting:
            return ToolError(
                .failure, file: target.connection.endpoint, "another process undoes the same changes there", hint: "wait until it has ended"
            )
        case .ok(let packet) where packet.affectedRows == 1:
            return ToolError(
                .failure, file: target.connection.endpoint,
                "\(table): the row \(row) was stored with warnings, and may have other values than before",
                hint: "check whether its columns still have the same length and character set")
        case .ok, .rows:
            return ToolError(.conflict, file: "", "\(table): there is no row with the values that the change left: \(row)")
        }
    }
}

extension MySQLConnection.Answer {
    /// Whether it is the correct answer to a statement.
    fileprivate func isExpected(to sent: ApplyOutput.Sent) -> Bool {
        switch (self, sent.kind) {
        case (.ok, .setting), (.ok, .rowEvent): true
        case (.ok(let packet), .counting): packet.affectedRows == 1
        case (.ok(let packet), .row): packet.affectedRows == 1 && Int(packet.warnings) == sent.warnings
        case (.rows(let found), .changedRow): found.rows.count == 1
        default: false
        }
    }
}

extension ErrorPacket {
    private static let checkViolated: UInt16 = 3819

    /// Whether a row conflicts with existing rows: SQLSTATE class 23, and ER_CHECK_CONSTRAINT_VIOLATED, which is not in that class.
    fileprivate var isConstraintViolation: Bool { sqlState.hasPrefix("23") || code.rawValue == Self.checkViolated }
}
