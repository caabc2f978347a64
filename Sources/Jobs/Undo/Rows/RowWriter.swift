import BinlogInput
import Common
import LogFormat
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
    /// The SQL around one value in a CASE.
    private static let branchBytes = 40
    private static let keptBytes = 1 << 20

    private let target: Target
    private let changes: RowChanges
    let rowEvents = RowEventStatement()
    private let scan: TableScan
    private var update: UpdateStatement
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
        scan = TableScan(target, changes)
        update = UpdateStatement(changes)
        clockChanges = ClockChanges(target)
        pipeline = Pipeline(target)
    }

    // MARK: - Runs

    /// Divides the writes of one table into runs. Each run is one statement.
    func runs(of writes: [Write], inBulk: Bool) throws(ToolError) -> [ArraySlice<Write>] {
        var runs: [ArraySlice<Write>] = []
        var estimate: TableScan.Estimate?
        var rest = writes[...]
        while let first = rest.first {
            let change = changes[first.change]
            let run = !inBulk || !isBulk(change, first.assigned) ? rest.prefix(1) : needsScan(change) ? scannedRun(in: rest) : run(in: rest)
            rest = rest.dropFirst(run.count)
            var minLength = Self.minRunLength
            if run.count >= minLength, !change.table.layout.hasKey {
                if estimate == nil { estimate = try scan.estimate(for: first.change) }
                if needsScan(change), let estimate { minLength = estimate.minRunLength }
            }
            runs += run.count >= minLength ? [run] : run.indices.map { run[$0...$0] }
        }
        return runs
    }

    /// The last estimate for the table of a change without a key; nil if there is none, or if the change needs its own statement.
    func estimate(for change: RowChanges.Change) -> TableScan.Estimate? {
        !change.table.layout.hasKey && isBulk(change, change.changed) ? scan.estimates[change.table.layout.name] : nil
    }

    /// Whether the row of a change must be found without a key.
    private func needsScan(_ change: RowChanges.Change) -> Bool { !change.table.layout.hasKey && change.after != nil }

    /// The first writes that share a ``TableScan``.
    private func scannedRun(in writes: ArraySlice<Write>) -> ArraySlice<Write> {
        let first = writes[writes.startIndex].change
        var run = KeylessRun(changes[first])
        func sqlBytes(_ write: Write) -> Int { 3 * changes.bytes(of: write.change).count + Self.branchBytes * (write.assigned.count + 1) }
        var bytes = sqlBytes(writes[writes.startIndex])
        for write in writes.dropFirst() {
            bytes += sqlBytes(write)
            let change = changes[write.change]
            guard bytes <= target.maxStatementBytes / 2, isBulk(change, write.assigned), run.add(change) else { break }
        }
        return writes.prefix(run.count)
    }

    /// The first writes that share an INSERT, or a statement that finds rows by their keys.
    private func run(in writes: ArraySlice<Write>) -> ArraySlice<Write> {
        let start = writes.startIndex
        let first = changes[writes[start].change]
        let isCase = first.before != nil && first.after != nil && first.source.rowEvent == nil
        let maxRows = first.after == nil ? Int.max : min(KeyCondition.maxRows(first.table.layout), isCase ? Self.maxCases : .max)
        // A row may get the key that another row of the run gives up, if the statement fixes their order.
        let isOrdered = !isCase || first.table.layout.selection == .lists
        var (end, bytes) = (start + 1, changes.bytes(of: writes[start].change).count)
        var seen: Set = [first.key, first.oldKey]
        while end < writes.endIndex, end - start < maxRows, isShared(writes[start], writes[end]) {
            let next = changes[writes[end].change]
            bytes += changes.bytes(of: writes[end].change).count
            // A literal can be several times as long as its value.
            guard bytes <= min(Self.maxRunBytes, target.maxStatementBytes / 16),
                first.after == nil || seen.insert(next.key).inserted,
                next.key == next.oldKey || seen.insert(next.oldKey).inserted || isOrdered
            else { break }
            end += 1
        }
        return writes[start..<end]
    }

    private func isShared(_ first: Write, _ next: Write) -> Bool {
        let (one, other) = (changes[first.change], changes[next.change])
        return one.source.canShareStatement(with: other.source) && isBulk(other, next.assigned) && one.stamps == other.stamps
            && Self.keyColumns(first.assigned, of: one) == Self.keyColumns(next.assigned, of: other)
            && (one.source.rowEvent == nil
                || first.isWhole == next.isWhole && (first.isWhole || one.before != nil && first.assigned == next.assigned))
    }

    private static func keyColumns(_ assigned: [Int], of change: RowChanges.Change) -> ArraySlice<Int> {
        assigned.prefix { $0 < change.table.layout.identityCount }
    }

    /// Whether a change may share its statement.
    private func isBulk(_ change: RowChanges.Change, _ assigned: [Int]) -> Bool {
        let layout = change.table.layout
        guard change.source.sql.zoned == nil else { return false }
        guard change.after != nil else { return true }
        // Other servers scan a table without a key for each row of an event.
        if change.source.rowEvent != nil { return layout.hasKey || target.isMySQL8OrLater }
        // The CASE for a second column of the key would see the new value of the first.
        guard !layout.hasKey || Self.keyColumns(assigned, of: change).count <= 1 else { return false }
        // In MySQL 5.7, a CASE turns JSON into text, which loses types such as DECIMAL.
        return target.isMySQL8OrLater || !assigned.contains { layout.map.columns[layout.columns[$0].index].type == .json }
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
    /// - Returns: The changes without a key whose rows were not found.
    /// - Throws: `conflict` if a constraint refuses the old values, or a row with a key is not found. That may be one of an earlier run.
    func write(_ run: ArraySlice<Write>) throws(ToolError) -> [Int] {
        let first = run[run.startIndex].change
        let change = changes[first]
        let settings = (change.source.rowEvent != nil, change.source.checksForeignKeys)
        let isZoned = change.source.sql.zoned != nil
        if needsScan(change) || isZoned || settings != pipelined { try pipeline.drain() }
        pipelined = settings
        try setZone(for: first)
        if change.source.rowEvent == nil { try target.checkForeignKeys(change.source.checksForeignKeys) }
        statement.removeAll(keeping: Self.keptBytes)
        var missing: [Int] = []
        if needsScan(change) {
            missing = try run.count > 1 ? writeScanned(run) : writeWithoutKey(run) ? [] : [first]
        } else if let head = change.source.rowEvent {
            try sendRowEvent(run, head)
        } else {
            if change.after == nil {
                appendInsert(run)
            } else {
                appendHead(run)
                appendKeys(run)
            }
            try pipeline.add(statement, finding: run.count)
        }
        // The next statement may need another zone.
        if isZoned { try pipeline.drain() }
        return missing
    }

    /// Writes one row without a key.
    ///
    /// - Returns: False if the row does not exist.
    private func writeWithoutKey(_ run: ArraySlice<Write>) throws(ToolError) -> Bool {
        let first = run[run.startIndex].change
        let head = changes[first].source.rowEvent
        if head == nil {
            appendHead(run)
        } else {
            statement.append(utf8: "SELECT 1 FROM \(changes[first].table.layout.name.quoted) WHERE ")
        }
        changes.read(first) { row, sql in SQLOutput.writeCondition(row, sql, &writer, into: &statement) }
        statement.append(" LIMIT 1")
        guard let head else { return try target.execute(statement) == 1 }
        statement.append(" FOR UPDATE")
        var isFound = false
        try target.execute(statement) { _ in isFound = true }
        statement.removeAll(keeping: Self.keptBytes)
        if isFound { try sendRowEvent(run, head) }
        return isFound
    }

    /// Writes many rows without a key.
    ///
    /// - Returns: The changes whose rows do not exist.
    private func writeScanned(_ run: ArraySlice<Write>) throws(ToolError) -> [Int] {
        let match = try scan.match(run)
        if let first = match.found.first {
            if let head = changes[first.change].source.rowEvent {
                try sendRowEvent(match.found[...], head)
            } else {
                try target.query(TableScan.reset)
                appendHead(match.found[...])
                statement.append(contentsOf: match.condition)
                try pipeline.add(statement, finding: match.found.count)
            }
        }
        var missing = match.missing
        for index in match.rest.indices { missing += try write(match.rest[index...index]) }
        return missing
    }

    private func sendRowEvent(_ run: ArraySlice<Write>, _ head: RowEventStatement.Head) throws(ToolError) {
        let first = run[run.startIndex]
        let change = changes[first.change]
        let now = change.stamps.isEmpty ? 0 : try now()
        do throws(CodecError) {
            if first.isWhole || change.before == nil {
                try rowEvents.append(run.map(\.change), of: changes, head, into: &statement)
            } else {
                try rowEvents.append(run.map(\.change), of: changes, positions: first.assigned, now: now, head, into: &statement)
            }
        } catch { throw ToolError(.damaged, file: change.source.place?.path ?? "", offset: change.source.place?.offset, error.reason) }
        // It changes `foreign_key_checks` and the time of the session.
        target.checksForeignKeys = nil
        try pipeline.add(statement)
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

    /// Appends an UPDATE or a DELETE, up to its WHERE.
    private func appendHead(_ run: ArraySlice<Write>) {
        let change = changes[run[run.startIndex].change]
        guard change.before == nil else { return update.append(run, into: &statement) }
        statement.append(utf8: "DELETE \(change.table.layout.indexHint)FROM \(change.table.layout.name.quoted) WHERE ")
    }

    private func appendKeys(_ run: ArraySlice<Write>) {
        keys.append(run.lazy.map { ($0.change, false) }, of: changes, into: &statement)
        let first = changes[run[run.startIndex].change]
        guard run.count > 1, first.key != first.oldKey, first.table.layout.selection == .lists else { return }
        // After `SET id=id+1`, the key of each row must be free when it is the row's turn.
        let (old, new) = (first.before.flatMap(changes.images.firstInteger), first.after.flatMap(changes.images.firstInteger))
        statement.append(utf8: " ORDER BY \(first.table.layout.columns[0].name)\((old ?? -1) > (new ?? -1) ? " DESC" : "")")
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
}
