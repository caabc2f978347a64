import BinlogInput
import Common
import MySQLClient

/// Writes the old values of rows to a server, with many rows in a statement if that is possible.
///
/// A statement for many rows can fail where single ones would not: the server chooses the order of its rows, and one type for their values.
/// So the caller reads the rows back, and tries again with fewer.
final class RowWriter {
    /// The undoing of one change.
    struct Write {
        var change: Int
        /// See ``RowJudge/Decision/assigned``.
        var assigned: [Int]
        /// See ``RowJudge/Decision/isWhole``.
        var isWhole: Bool
    }

    /// Fewer rows are written one by one, which needs no savepoint.
    private static let minRunLength = 4
    /// The server compares each row with the keys of a CASE one after the other.
    private static let maxCases = 128
    private static let maxRunBytes = 128 << 10
    private static let keptBytes = 1 << 20
    /// Literals of these types can lose their type or precision in a CASE.
    private static let singleTypes: Set<ColumnType> = [.json, .geometry, .vector, .bit, .float, .double]

    private let target: Target
    private let changes: RowChanges
    let rowEvents = RowEventStatement()
    private let clockChanges: ClockChanges
    private var pipeline: Pipeline
    /// The session's settings for the statements in the pipeline: whether they are row events, and check foreign keys.
    private var pipelined = (isRowEvent: false, checksForeignKeys: false)
    /// The server's time in microseconds since 1970, and the moment at which it was asked.
    private var serverTime: (microseconds: UInt64, at: ContinuousClock.Instant)?
    private var keys = KeyCondition()
    private var writer = ValueWriter()
    private var statement = ByteSink(capacity: 1 << 12)

    init(_ target: Target, _ changes: RowChanges) {
        self.target = target
        self.changes = changes
        clockChanges = ClockChanges(target)
        pipeline = Pipeline(target)
    }

    // MARK: - Runs

    /// Divides the writes of one table into runs. Each run is one statement.
    func runs(of writes: [Write], inBulk: Bool) -> [ArraySlice<Write>] {
        var runs: [ArraySlice<Write>] = []
        var start = 0
        while start < writes.count {
            var (end, bytes) = (start + 1, changes.bytes(of: writes[start].change).count)
            let first = changes[writes[start].change]
            let isCase = first.before != nil && first.after != nil && first.source.rowEvent == nil
            let maxRows = first.after == nil ? Int.max : min(KeyCondition.maxRows(first.table.layout), isCase ? Self.maxCases : .max)
            var seen: Set = [first.key]
            while inBulk, end < writes.count, end - start < maxRows, isShared(writes[start], writes[end]) {
                bytes += changes.bytes(of: writes[end].change).count
                // A literal can be several times as long as its value.
                guard bytes <= min(Self.maxRunBytes, target.maxStatementBytes / 16),
                    first.after == nil || seen.insert(changes[writes[end].change].key).inserted
                else { break }
                end += 1
            }
            if end - start < Self.minRunLength { end = start + 1 }
            runs.append(writes[start..<end])
            start = end
        }
        return runs
    }

    private func isShared(_ first: Write, _ next: Write) -> Bool {
        let (one, other) = (changes[first.change].source, changes[next.change].source)
        return one.plan.event.action == other.plan.event.action && one.checksForeignKeys == other.checksForeignKeys
            && (one.rowEvent == nil || one.plan.plan === other.plan.plan && one.plan.event.partition == nil) && isBulk(first)
            && isBulk(next) && changes[first.change].stamps == changes[next.change].stamps
            && (one.rowEvent == nil || first.isWhole == next.isWhole && (first.isWhole || first.assigned == next.assigned))
    }

    private func isBulk(_ write: Write) -> Bool {
        let change = changes[write.change]
        let layout = change.table.layout
        guard change.source.sql.zoned == nil else { return false }
        guard change.after != nil else { return true }
        guard layout.hasKey, change.key == change.oldKey else { return false }
        if change.source.rowEvent != nil { return write.isWhole || change.before != nil }
        return !write.assigned.contains { Self.singleTypes.contains(layout.map.columns[layout.columns[$0].index].type) }
    }

    // MARK: - Statements

    /// Begins the statements of some runs.
    func begin(isPipelined: Bool) {
        pipeline.removeAll()
        pipeline.isOn = isPipelined
    }

    /// Waits for the answers to all runs.
    func finish() throws(ToolError) { try pipeline.drain() }

    /// Executes the statement for a run.
    ///
    /// - Returns: False if it has not found a row without a key.
    /// - Throws: `conflict` if a constraint refuses the old values, or a row with a key is not found. That may be one of an earlier run.
    func write(_ run: ArraySlice<Write>) throws(ToolError) -> Bool {
        let first = run[run.startIndex]
        let change = changes[first.change]
        let searches = !change.table.layout.hasKey && change.after != nil
        let settings = (change.source.rowEvent != nil, change.source.checksForeignKeys)
        let isZoned = change.source.sql.zoned != nil
        if searches || isZoned || settings != pipelined { try pipeline.drain() }
        pipelined = settings
        try setZone(for: first.change)
        statement.removeAll(keeping: Self.keptBytes)
        if let head = change.source.rowEvent {
            guard try append(run, head) else { return false }
            // It changes `foreign_key_checks` and the time of the session.
            target.checksForeignKeys = nil
            try pipeline.add(statement)
        } else {
            try target.checkForeignKeys(change.source.checksForeignKeys)
            appendSQL(run)
            if searches { return try target.execute(statement) == run.count }
            try pipeline.add(statement, finding: run.count)
        }
        // The next statement may need another zone.
        if isZoned { try pipeline.drain() }
        return true
    }

    private func appendSQL(_ run: ArraySlice<Write>) {
        let change = changes[run[run.startIndex].change]
        if change.after == nil {
            appendInsert(run)
        } else if change.before == nil {
            statement.append(contentsOf: change.source.sql.deleteHead)
            appendCondition(run)
        } else {
            appendUpdate(run)
        }
    }

    /// - Returns: False if a row without a key does not exist.
    private func append(_ run: ArraySlice<Write>, _ head: RowEventStatement.Head) throws(ToolError) -> Bool {
        let first = run[run.startIndex]
        let change = changes[first.change]
        if !change.table.layout.hasKey, change.after != nil {
            statement.append(utf8: "SELECT 1 FROM \(change.table.layout.name.quoted) WHERE ")
            appendCondition(run)
            statement.append(" FOR UPDATE")
            var isFound = false
            try target.execute(statement) { _ in isFound = true }
            guard isFound else { return false }
            statement.removeAll(keeping: Self.keptBytes)
        }
        let now = change.stamps.isEmpty ? 0 : try now()
        do throws(CodecError) {
            if first.isWhole || change.before == nil {
                try rowEvents.append(run.map(\.change), of: changes, head, into: &statement)
            } else {
                try rowEvents.append(run.map(\.change), of: changes, positions: first.assigned, now: now, head, into: &statement)
            }
        } catch { throw ToolError(.damaged, file: change.source.place?.path ?? "", offset: change.source.place?.offset, error.reason) }
        return true
    }

    /// The server's time, in microseconds since 1970.
    private func now() throws(ToolError) -> UInt64 {
        if let (microseconds, at) = serverTime { return microseconds + UInt64((.now - at) / .microseconds(1)) }
        let text = try target.session.value("SELECT FLOOR(UNIX_TIMESTAMP(SYSDATE(6))*1000000)")
        guard let microseconds = UInt64(text) else { throw ToolError(.failure, file: target.name, "invalid server time: \(text)") }
        serverTime = (microseconds, .now)
        return microseconds
    }

    private func setZone(for change: Int) throws(ToolError) {
        guard let zoned = changes[change].source.sql.zoned else { return try target.setZone(isWriters: false) }
        var isNeeded = false
        statement.removeAll(keeping: Self.keptBytes)
        changes.read(change) { row, _ in
            isNeeded = target.zone.appendSetting(for: row, zoned, into: &statement, isNearChange: clockChanges.isNear)
        }
        guard isNeeded else { return }
        try target.execute(statement)
        statement.removeAll(keeping: Self.keptBytes)
        let stamped = changes[change].stamps.map { changes[change].table.layout.columns[$0.position].index }
        changes.read(change) { row, sql in OffsetStop.append(for: row, sql, in: target.zone, stamped: stamped, &writer, into: &statement) }
        if statement.count > 0 { try target.execute(statement) }
    }

    private func appendCondition(_ run: ArraySlice<Write>) {
        let first = run[run.startIndex].change
        if changes[first].table.layout.hasKey { return keys.append(run.lazy.map { ($0.change, false) }, of: changes, into: &statement) }
        changes.read(first) { row, sql in SQLOutput.writeCondition(row, sql, &writer, into: &statement) }
        statement.append(" LIMIT 1")
    }

    private func appendInsert(_ run: ArraySlice<Write>) {
        for write in run {
            let isFirst = statement.count == 0
            changes.read(write.change) { row, sql in
                if !isFirst { statement.append(",(") }
                statement.append(contentsOf: isFirst ? sql.insertPrefix : sql.filled.values)
                SQLOutput.writeValues(row, sql, newKey: nil, &writer, into: &statement)
                statement.append(")")
            }
        }
    }

    private func appendUpdate(_ run: ArraySlice<Write>) {
        let table = changes[run[run.startIndex].change].table
        statement.append(utf8: "UPDATE \(table.layout.name.quoted) SET ")
        let positions = Set(run.lazy.flatMap(\.assigned)).sorted()
        let stamps = changes[run[run.startIndex].change].stamps
        for stamp in stamps {
            let column = table.layout.columns[stamp.position]
            statement.append(utf8: "\(column.name)=\(stamp.expression(for: table.layout.map.columns[column.index])),")
        }
        // The server would give these columns the present time, in the zone of this session.
        for name in table.target.maintainedColumns.subtracting((positions + stamps.map(\.position)).map { table.names[$0] }).sorted() {
            let quoted = ByteSink.identifier(name)
            statement.append(contentsOf: quoted + [UInt8(ascii: "=")] + quoted + [UInt8(ascii: ",")])
        }
        for position in positions {
            if position != positions[0] { statement.append(",") }
            statement.append(utf8: table.layout.columns[position].name)
            statement.append("=")
            if run.count > 1 { appendCase(position, run, table.layout) } else { appendOld(position, of: run[run.startIndex].change) }
        }
        statement.append(" WHERE ")
        appendCondition(run)
    }

    private func appendCase(_ position: Int, _ run: ArraySlice<Write>, _ layout: ProofTable) {
        let hasIntegerKey = layout.selection == .lists
        statement.append("CASE ")
        if hasIntegerKey { statement.append(utf8: layout.columns[0].name) }
        var isComplete = true
        for write in run {
            guard write.assigned.contains(position) else {
                isComplete = false
                continue
            }
            statement.append(" WHEN ")
            if hasIntegerKey {
                appendOld(0, of: write.change)
            } else {
                keys.append(CollectionOfOne((write.change, false)), of: changes, into: &statement)
            }
            statement.append(" THEN ")
            appendOld(position, of: write.change)
        }
        if !isComplete { statement.append(utf8: " ELSE \(layout.columns[position].name)") }
        statement.append(" END")
    }

    private func appendOld(_ position: Int, of change: Int) {
        let column = changes[change].table.layout.columns[position].index
        changes.read(change) { row, sql in SQLOutput.write(column, before: true, row, sql, &writer, into: &statement) }
    }
}
