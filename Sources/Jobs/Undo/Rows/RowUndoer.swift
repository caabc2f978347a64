import Common
import LogFormat

/// Undoes changes in the open transaction of a server: it locks and reads their rows, lets a ``RowJudge`` decide, writes, and reads the rows back.
///
///     try undoer.judge(changes.all.indices, lock: .waiting) { _ in nil }
///     try undoer.write(inBulk: true) {}
///     for check in undoer.foreignKeyChecks() { … }
///
/// The caller commits or rolls back.
final class RowUndoer {
    /// How rows are locked while they are read.
    enum Lock {
        case none, waiting
        /// A row that another session has locked is an error at once. MySQL 5.7 cannot do that, and waits.
        case noWait
    }

    private let target: Target
    private let rule: RowJudge.Rule
    let changes = RowChanges()
    let writer: RowWriter
    /// Whether the rows of an event without a key need not be read back; see ``TrialRun``.
    var isProved: (RowChanges.Source) -> Bool = { _ in false }

    /// Whether each statement has one row. For a list or a range, a server may also wait for the locks of other rows.
    var locksExactly = false

    /// Whether rows are written in the order of their changes, also between tables. The server's checks of foreign keys need that.
    var keepsOrder = false
    /// See ``Pipeline``. Then ``blamed`` means nothing.
    var isPipelined = false

    /// The changes of the last ``judge(_:lock:inherited:)``, and the decision on each.
    private(set) var range = 0..<0
    private(set) var decisions: [RowJudge.Decision] = []
    /// The change that has caused the last error; nil if it was not a single one.
    private(set) var blamed: Int?

    /// The longest time that the last ``write(inBulk:beforeBulk:)`` has needed to find, or to read back, many rows without a key.
    private(set) var scanTime = Duration.zero

    private var expected: [Chain: RowImages.Image] = [:]
    /// The writes for each table, in the order of the changes. Without the server's checks of foreign keys, tables are independent.
    private var writes: [[RowWriter.Write]] = []
    /// The rows before those that were read from the server.
    private var loggedImages: RowImages.Mark?
    private var proof: RowProof
    private var keys = KeyCondition()
    private var foreignKeys = ForeignKeyGuard()
    private var statement = ByteSink(capacity: 1 << 12)

    init(_ target: Target, _ rule: RowJudge.Rule) {
        self.target = target
        self.rule = rule
        writer = RowWriter(target, changes)
        proof = RowProof(target)
    }

    /// Forgets all changes.
    func removeAll() {
        loggedImages = nil
        changes.removeAll()
    }

    /// Lets more changes be added, although earlier ones were judged.
    ///
    /// - Parameter start: the first change that is not done.
    func resume(from start: Int) {
        if let mark = loggedImages.take() { changes.images.truncate(to: mark) }
        changes.forgetTables(before: start)
    }

    subscript(change: Int) -> RowJudge.Decision { decisions[change - range.lowerBound] }

    /// Changes by table, in the order in which the tables first appear.
    private func byTable(_ indices: some Sequence<Int>) -> [[Int]] {
        var places: [ObjectIdentifier: Int] = [:]
        var groups: [[Int]] = []
        for index in indices {
            let place = places[ObjectIdentifier(changes[index].table)] ?? groups.count
            if place == groups.count {
                places[ObjectIdentifier(changes[index].table)] = place
                groups.append([])
            }
            groups[place].append(index)
        }
        return groups
    }

    // MARK: - Reading

    /// Reads the rows of some changes, and decides on each. No change may be added afterwards, until ``removeAll()`` or ``resume(from:)``.
    func judge(_ range: Range<Int>, lock: Lock, inherited: (Int) -> RowJudge.Reason?) throws(ToolError) {
        if let loggedImages { changes.images.truncate(to: loggedImages) } else { loggedImages = changes.images.mark }
        (self.range, blamed, decisions) = (range, nil, [])
        var judge = RowJudge(rule, changes)
        for group in byTable(range) where changes[group[0]].table.layout.hasKey {
            var rows: [KeyCondition.Row] = group.map { ($0, changes[$0].after == nil) }
            rows += group.filter { changes[$0].key != changes[$0].oldKey }.map { ($0, true) }
            try read(rows, lock: lock) { judge.rows[$0] = $1 }
        }
        decisions = judge.decide(range, inherited: inherited)
        expected = judge.rows
    }

    private func read(_ rows: [KeyCondition.Row], lock: Lock, _ take: (Chain, RowImages.Image) -> Void) throws(ToolError) {
        guard let layout = rows.first.map({ changes[$0.change].table.layout }) else { return }
        try target.setZone(isWriters: layout.isReadInZone)
        var parts = StatementParts(rows, maxCount: locksExactly ? 1 : KeyCondition.maxRows(layout), maxBytes: target.maxStatementBytes)
        var pipeline = Pipeline(target)
        pipeline.isOn = isPipelined
        func takeRow(_ found: [[UInt8]?]) {
            let image = changes.images.add(found, layout)
            take(changes.images.identity(of: image, layout), image)
        }
        while let part = parts.current {
            statement.removeAll()
            statement.append(contentsOf: layout.head)
            statement.append(" WHERE ")
            keys.append(part, of: changes, isInZone: layout.isReadInZone, into: &statement)
            if lock != .none { statement.append(" FOR UPDATE") }
            if lock == .noWait { statement.append(utf8: target.noWait) }
            guard parts.accept(bytes: statement.count) else { continue }
            try pipeline.add(statement, takeRow: takeRow)
        }
        try pipeline.drain(takeRow: takeRow)
    }

    // MARK: - Writing

    /// Writes the rows as it was decided, and reads them back.
    ///
    /// - Parameter beforeBulk: Is called before anything is written, if a statement will have several rows.
    /// - Throws: `conflict` if a row cannot get its old values.
    func write(inBulk: Bool, beforeBulk: () throws(ToolError) -> Void) throws(ToolError) {
        if !proof.isEmpty { proof = RowProof(target) }
        let groups = byTable(range.lazy.filter { self[$0].writes })
        writes = groups.map { group in
            group.filter { changes[$0].before == nil || changes[$0].after == nil || !self[$0].assigned.isEmpty }.map {
                RowWriter.Write(change: $0, assigned: self[$0].assigned, isWhole: self[$0].isWhole)
            }
        }
        var runs: [ArraySlice<RowWriter.Write>] = []
        for list in keepsOrder ? inOrder(writes) : writes { runs += try writer.runs(of: list, inBulk: inBulk && !locksExactly) }
        scanTime = .zero
        if runs.contains(where: { $0.count > 1 }) { try beforeBulk() }
        writer.begin(isPipelined: isPipelined)
        for run in runs {
            blamed = run.count == 1 ? run[run.startIndex].change : nil
            let began = ContinuousClock.now
            for missing in try writer.write(run) {
                guard rule != .wholeRows else { throw ToolError(.conflict, file: "", "a statement did not find its row") }
                decisions[missing - range.lowerBound].verdict = .conflict(.goneWithoutKey)
            }
            if run.count > 1, !changes[run[run.startIndex].change].table.layout.hasKey { scanTime = max(scanTime, .now - began) }
        }
        try writer.finish()
        blamed = nil
        for group in groups {
            // If a session in another time zone has written the same values again, only generated columns have changed.
            let written = group.filter { index in
                self[index].writes
                    && (changes[index].before == nil || changes[index].after == nil || !self[index].assigned.isEmpty
                        || changes[index].source.sql.zoned != nil)
            }
            if changes[group[0]].table.layout.hasKey { try prove(written) } else { try proveWithoutKey(written) }
        }
    }

    /// The writes in the order of their changes, with a new list for each change of the table.
    private func inOrder(_ writes: [[RowWriter.Write]]) -> [[RowWriter.Write]] {
        var lists: [[RowWriter.Write]] = []
        for write in writes.joined().sorted(by: { $0.change < $1.change }) {
            if lists.last.map({ changes[$0[0].change].table }) !== changes[write.change].table { lists.append([]) }
            lists[lists.count - 1].append(write)
        }
        return lists
    }

    private func prove(_ written: [Int]) throws(ToolError) {
        var found: [Chain: RowImages.Image] = [:]
        // With replica_skip_errors, a BINLOG statement can succeed without any change. Other statements count the rows that they delete.
        let rows = written.filter { changes[$0].before != nil || changes[$0].source.rowEvent != nil }
        try read(rows.map { ($0, changes[$0].before != nil) }, lock: .none) { found[$0] = $1 }
        for index in rows.reversed() {
            let (table, key) = (changes[index].table, changes[index].oldKey)
            let text: String
            var isOfTimeZone = false
            switch (expected[key], found[key]) {
            case (nil, nil): continue
            case (nil, _): text = "exists, but did not before the change"
            case (_, nil): text = "does not exist, but did before the change"
            case (let wanted?, let row?):
                guard let position = table.layout.columns.indices.first(where: { !changes.images.isSame($0, wanted, row) }) else {
                    continue
                }
                let column = table.layout.columns[position]
                let shown = column.readBack.shown(changes.images.value(position, of: row), changes.images.value(position, of: wanted))
                text = "has \(shown.0) in \(column.name), but had \(shown.1) before the change"
                isOfTimeZone = table.layout.map.dependsOnTimeZone && position >= table.writtenCount
            }
            throw Self.wrongResult(
                "\(table.layout.name.quoted): the row \(shownKey(of: index, before: true)) \(text)", isOfTimeZone: isOfTimeZone,
                at: changes[index].source.place)
        }
    }

    private func proveWithoutKey(_ written: [Int]) throws(ToolError) {
        for index in written {
            let source = changes[index].source
            changes.read(index) { row, sql in
                // The proof begins empty, and ``RowChanges/accepts(_:)`` keeps changes with other columns out of the group.
                guard proof.accepts(sql, row.event) else { preconditionFailure("the changes of a table have different columns") }
                // Only the last state of a row is proved, because the others do not last.
                if row.event.hasAfter { proof.withdraw(row, sql) }
                if row.event.hasBefore, !isProved(source) { proof.expect(row, sql, at: source.place) }
            }
        }
        let began = ContinuousClock.now
        defer { scanTime = max(scanTime, .now - began) }
        guard !proof.isEmpty, let difference = try proof.differences(maxCount: 1).first else { return }
        throw Self.wrongResult(difference.text, isOfTimeZone: difference.isOfTimeZone, at: difference.place)
    }

    /// The checks that the rows of the last ``write(inBulk:beforeBulk:)`` need.
    func foreignKeyChecks() -> [ForeignKeyGuard.Check] {
        writes.flatMap { group in
            foreignKeys.checks(after: group.filter { self[$0.change].writes }, of: changes, maxBytes: target.maxStatementBytes)
        }
    }

    // MARK: - Messages

    static let zoneAdvice = "if the row was written in another time zone, specify that zone with --writer-time-zone"

    private static func wrongResult(_ text: String, isOfTimeZone: Bool, at place: EventPlace?) -> ToolError {
        let advice = isOfTimeZone ? zoneAdvice : "try binlog output, which does not convert values to text"
        return ToolError(.conflict, file: "", "verification after the undo failed: \(text)", hint: advice).located(at: place)
    }

    /// The values by which a person finds the row of a change.
    func shownKey(of change: Int, before isBefore: Bool = false) -> String {
        var sink = ByteSink(capacity: 256)
        var writer = ValueWriter()
        changes.read(change) { row, sql in sql.describe(row, before: isBefore && row.event.hasBefore, &writer, into: &sink) }
        return sink.string
    }
}

extension ToolError {
    /// The same error, with the file, position and GTID of a change.
    func located(at place: EventPlace?) -> ToolError {
        guard let place else { return self }
        let gtid = (try? place.gtid()).map { "\($0): " } ?? ""
        return ToolError(code, file: place.path, offset: place.offset, gtid + (file.isEmpty ? "" : "\(file): ") + reason, hint: hint)
    }
}
