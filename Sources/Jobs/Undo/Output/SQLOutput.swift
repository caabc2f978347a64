import BinlogInput
import Common
import Glibc

/// Writes SQL that undoes transactions, with one statement for each row, or for a ``RowBatch``.
///
/// Unless it is plain, the script guards itself: ``ScriptGuards`` query the server first, ``GuardedTable`` compares the values that a
/// statement replaces, and ``StatementChain`` commits only whole transactions.
struct SQLOutput: SharedOutput, ~Copyable {
    private static let bufferBytes = 2 << 20
    /// The rows of shorter events are written in their order and then reversed. The rows of longer events are read one by one.
    private static let maxBufferedEventBytes = 1 << 20
    /// The rows of longer events get one query for child rows each, because the query repeats their keys in one string.
    private static let maxJointlyCheckedBytes = 64 << 10

    /// The output of a thread's statements, and the error if it could not be written while a statement was being created.
    private final class Destination {
        let file: SQLFile
        let queue: WorkQueue
        var number = 0
        private(set) var error: ToolError?
        /// Whether there is an error. This is checked for every event, and copying the error would take long.
        private(set) var hasFailed = false

        init(_ file: SQLFile, _ queue: WorkQueue) {
            self.file = file
            self.queue = queue
        }

        func write(_ bytes: RawSpan) {
            guard !hasFailed else { return }
            do throws(ToolError) {
                try queue.awaitTurn(of: number)
                try file.append(bytes)
            } catch {
                self.error = error
                hasFailed = true
            }
        }
    }

    private let destination: Destination
    private var sink = ByteSink(capacity: bufferBytes)
    private var writer = ValueWriter()
    private var eventStatements = ByteSink(capacity: eventStatementsBytes)
    private static let eventStatementsBytes = 256 << 10
    /// The condition that finds the rows whose child rows are to be checked.
    private var parents = ByteSink(capacity: 4096)
    /// The end of each row's text in ``eventStatements``, and the length of the key that a ``RowBatch`` needs before it.
    private var rowEnds: [(end: Int, keyByteCount: Int)] = []
    private var batch = RowBatch()
    private let rows = BackwardRows()
    private var tables = UndoTableCache(comparesAll: false)
    /// The rows of the open transaction.
    private var rowCount: UInt64 = 0
    /// The last time in a comment, in seconds since 1970, and its text.
    private var time: (seconds: UInt64, text: [UInt8]) = (.max, [])
    private var session: ScriptSession
    private var foreignKeys: ForeignKeyChecks
    private let givesNewKeys: Bool
    /// Nil for plain statements.
    private var guarded: GuardedTables?

    /// See ``Plan/keepsLaterRows``, and the properties of ``UndoEngine``.
    struct Settings {
        var keepsLaterRows: Bool
        var givesNewKeys: Bool
        var writerZone: WriterZone
        /// Nil for plain statements.
        var guards: ScriptGuards?
    }

    /// - Parameter queue: Gives each thread its turn to write to the file.
    init(_ file: SQLFile, _ queue: WorkQueue, _ settings: Settings) {
        givesNewKeys = settings.givesNewKeys
        guarded = settings.guards.map { GuardedTables($0) }
        session = ScriptSession(isGuarded: settings.guards != nil, writers: settings.writerZone)
        foreignKeys = ForeignKeyChecks(keepsLaterRows: settings.keepsLaterRows)
        let destination = Destination(file, queue)
        self.destination = destination
        sink.drain = { destination.write($0) }
    }

    // MARK: - Statements and transactions

    mutating func begin(_ number: Int) { destination.number = number }

    mutating func enter(_ format: FileFormat) {
        foreignKeys.isMariaDB = format.isMariaDB && guarded == nil
        tables.removeAll()
        guarded?.removeAll()
    }

    static var takesTables: Bool { false }
    mutating func beginWithoutRollback() { session.canRollBack = guarded == nil }
    mutating func note(migration: TableMigration?) { guarded?.migration = migration }
    mutating func beginStatement() {}
    mutating func addTable(_ event: RawSpan, id: UInt64, checksum: ChecksumAlgorithm) {}
    mutating func endStatement() {}

    mutating func makeRoom() throws(ToolError) {
        if destination.hasFailed, let error = destination.error { throw error }
    }

    /// Writes a comment for the person who reviews the script. The rows are read before their GTID, so it follows them.
    mutating func name(_ event: RawSpan, _ header: EventHeader, checksum: ChecksumAlgorithm) throws(CodecError) {
        guard rowCount > 0 else { return }
        batch.flush(&session, in: &sink)
        var seconds = UInt64(header.timestamp)
        eventStatements.removeAll()
        if header.type == .mariaDBGTID {
            let gtid = try MariaDBGTIDEvent(decoding: event, checksum: checksum).gtid
            eventStatements.append(decimal: UInt64(gtid.domain))
            eventStatements.append("-")
            eventStatements.append(decimal: UInt64(gtid.server))
            eventStatements.append("-")
            eventStatements.append(decimal: gtid.sequence)
        } else {
            let group = try GTIDEvent(decoding: event, checksum: checksum)
            if let gtid = group.gtid { eventStatements.append(gtid) }
            seconds = header.commitTime(recorded: group.commitTime) / 1_000_000
        }
        let gtid = eventStatements.unsafeBytes
        if guarded != nil {
            session.commit(gtid: gtid, in: &sink)
            // `mysql` would send a comment on a line of its own as one more statement.
            sink.truncate(to: sink.count - 1)
            sink.append(" ")
        }
        sink.append("-- undone above: ")
        sink.append(decimal: rowCount)
        sink.append(exchange(&rowCount, with: 0) == 1 ? " row of " : " rows of ")
        if gtid.isEmpty { sink.append("a transaction") } else { sink.append(eventStatements) }
        if seconds != time.seconds {
            var text = ByteSink(capacity: 64)
            text.append(secondsSince1970: seconds)
            time = (seconds, Array(" at \(text.string) UTC\n".utf8))
        }
        sink.append(contentsOf: time.text)
    }

    mutating func endTransaction() {
        batch.flush(&session, in: &sink)
        session.commit(gtid: UnsafeRawBufferPointer(start: nil, count: 0), in: &sink)
        (rowCount, session.canRollBack) = (0, true)
    }

    mutating func finish() throws(ToolError) {
        endTransaction()
        // The statements of the next thread need the settings that the beginning of the script makes.
        session.reset(in: &sink)
        destination.write(sink.bytes)
        sink.removeAll()
        try makeRoom()
    }

    // MARK: - Rows

    mutating func undo(
        _ event: RawSpan, _ header: EventHeader, _ plan: (event: RowsEvent, plan: RowPlan)
    ) throws(CodecError) {
        session.begin(in: &sink)
        let guarded = try guarded?.table(plan)
        let table = guarded?.table ?? tables.table(plan)
        var checks = guarded?.foreignKeyChecks(for: plan.event) ?? (foreignKeys.areMade(for: plan.event) ? .on : .off)
        var childCheck = plan.event.action == .insert ? guarded?.childCheck : nil
        // The query for child rows must not find those that the batch deletes.
        if !batch.isContinued(by: plan.event.action, of: guarded) || checks != session.checks || childCheck != nil {
            batch.flush(&session, in: &sink)
        }
        batch.beginEvent()
        if let guarded, guarded.hasKeyUpdates, plan.event.action.kind == .update, let keyUpdates = guarded.rule.keyUpdates {
            parents.removeAll()
            var rows = try RowReader(event, event: plan.event, plan: plan.plan)
            while try rows.next() { if guarded.changesKey(rows) { appendParent(rows, table) } }
            if parents.count > 0 {
                let condition = parents.bytes.array
                session.checkLater(keyUpdates.orphanCheck, of: condition, in: &sink)
                checks = keyUpdates.checks
            }
        }
        session.set(checks, in: &sink)
        let newKey = givesNewKeys ? UndoTable.integerKey(of: table.map) : nil
        if table.zoned == nil { session.setTimeZoneToUTC(in: &sink) }
        session.setSQLMode(isStrict: guarded != nil, hasPlainBackslashes: table.needsPlainBackslashes, in: &sink)
        if event.byteCount <= Self.maxJointlyCheckedBytes, let check = childCheck.take() {
            try checkChildren(check, of: event, plan, table)
        }
        if session.canRollBack, table.zoned == nil, childCheck == nil, event.byteCount <= Self.maxBufferedEventBytes,
            try undoBuffered(event, plan, table, guarded, newKey: newKey)
        {
            return
        }
        try rows.forEach(of: event, plan) { row in undo(row, table, guarded, newKey: newKey, childCheck: childCheck) }
    }

    /// Appends one query for the child rows of all rows of an event.
    private mutating func checkChildren(_ check: [UInt8], of event: RawSpan, _ plan: (event: RowsEvent, plan: RowPlan), _ table: UndoTable)
        throws(CodecError)
    {
        parents.removeAll()
        var rows = try RowReader(event, event: plan.event, plan: plan.plan)
        while try rows.next() { appendParent(rows, table) }
        session.checkChildren(check, of: parents.unsafeBytes, in: &sink)
    }

    /// Adds the condition that finds a row to those in ``parents``.
    private mutating func appendParent(_ row: borrowing RowReader, _ table: UndoTable) {
        if parents.count > 0 { parents.append(" OR ") }
        Self.writeCondition(row, table, &writer, into: &parents)
    }

    /// Writes the statements of an event in the order of its rows, and then reverses them.
    ///
    /// - Returns: False if a row needs a setting of its own. Nothing was written then.
    private mutating func undoBuffered(
        _ event: RawSpan, _ plan: (event: RowsEvent, plan: RowPlan), _ table: UndoTable, _ guarded: GuardedTable?, newKey: Int?
    ) throws(CodecError) -> Bool {
        eventStatements.removeAll()
        if !rowEnds.isEmpty { rowEnds.removeAll(keepingCapacity: true) }
        let action = plan.event.action
        let isBatched = if let guarded { RowBatch.takes(action, of: guarded) } else { false }
        var rows = try RowReader(event, event: plan.event, plan: plan.plan)
        while try rows.next() {
            var keyByteCount = 0
            if let guarded {
                if guarded.hasDelicateColumns, guarded.needsLenientMode(rows) { return false }
                if isBatched {
                    keyByteCount = RowBatch.write(rows, of: guarded, newKey: newKey, &writer, into: &eventStatements)
                } else if guarded.findChanges(rows, &writer) {
                    guarded.write(rows, newKey: newKey, &writer, into: &eventStatements)
                }
            } else {
                Self.write(rows, table, newKey: newKey, &writer, into: &eventStatements)
            }
            rowEnds.append((eventStatements.count, keyByteCount))
        }
        rowCount += UInt64(rowEnds.count)
        for index in rowEnds.indices.reversed() {
            let (start, (end, keyByteCount)) = (index == 0 ? 0 : rowEnds[index - 1].end, rowEnds[index])
            let text = UnsafeRawBufferPointer(rebasing: eventStatements.unsafeBytes[start..<end])
            if isBatched, let guarded {
                batch.add(text, keyByteCount: keyByteCount, of: guarded, action, &session, in: &sink)
            } else if !text.isEmpty {
                sink.append(text)
                session.endWrite(isInsert: action == .delete, in: &sink)
            }
        }
        eventStatements.removeAll(keeping: Self.bufferBytes)
        return true
    }

    /// Adds a row to the batch, or writes it directly to the output with the statements that it needs before and after it.
    ///
    /// - Parameter childCheck: See ``GuardedTable/childCheck``; nil if the row needs no query of its own.
    private mutating func undo(_ row: borrowing RowReader, _ table: UndoTable, _ guarded: GuardedTable?, newKey: Int?, childCheck: [UInt8]?)
    {
        rowCount += 1
        if let guarded {
            guard guarded.findChanges(row, &writer) else { return }
        } else {
            guard Self.needsStatement(row, table) else { return }
        }
        let isLenient = guarded?.needsLenientMode(row) ?? false
        if let guarded, RowBatch.takes(row.event.action, of: guarded), session.canRollBack, !isLenient, childCheck == nil,
            row.beforeRange.count + row.afterRange.count <= RowBatch.maxBytes
        {
            session.setSQLMode(isStrict: true, hasPlainBackslashes: table.needsPlainBackslashes, in: &sink)
            eventStatements.removeAll()
            let keyByteCount = RowBatch.write(row, of: guarded, newKey: newKey, &writer, into: &eventStatements)
            return batch.add(eventStatements.unsafeBytes, keyByteCount: keyByteCount, of: guarded, row.event.action, &session, in: &sink)
        }
        batch.flush(&session, in: &sink)
        if guarded != nil {
            // The values of these rows are checked only after the write.
            if !session.canRollBack, isLenient || table.zoned != nil { session.requireRollback(of: TableName(table.map), in: &sink) }
            session.setSQLMode(isStrict: !isLenient, hasPlainBackslashes: table.needsPlainBackslashes, in: &sink)
        }
        eventStatements.removeAll(keeping: Self.bufferBytes)
        if let zoned = table.zoned, session.zone.appendSetting(for: row, zoned, into: &eventStatements) {
            eventStatements.append(";\n")
            moveCheck()
            OffsetStop.append(for: row, table, in: session.zone, &writer, into: &eventStatements)
            moveCheck()
        }
        if let childCheck {
            parents.removeAll(keeping: Self.bufferBytes)
            appendParent(row, table)
            session.checkChildren(childCheck, of: parents.unsafeBytes, in: &sink)
        }
        if let guarded {
            session.beginWrite(in: &sink)
            guarded.write(row, newKey: newKey, &writer, into: &sink)
        } else {
            Self.write(row, table, newKey: newKey, &writer, into: &sink)
        }
        session.endWrite(isInsert: row.event.action == .delete, in: &sink)
        if isLenient, let guarded {
            guarded.writeQuery(forRestored: row, newKey: newKey, &writer, into: &eventStatements)
            if eventStatements.count > 0 { session.checkStored(eventStatements, in: &sink) }
            eventStatements.removeAll()
        }
        table.zoned?.appendCheck(of: row, &writer, into: &eventStatements)
        moveCheck()
    }

    /// Moves the statement in ``eventStatements`` to the output, if there is one. Its error stops the script.
    private mutating func moveCheck() {
        guard eventStatements.count > 0 else { return }
        session.beginCheck(in: &sink)
        sink.append(eventStatements)
        eventStatements.removeAll()
    }
}
