import BinlogInput
import Common
import MySQLClient
import MySQLWire

/// Proves that rows on a server are as their images say.
///
/// It collects rows, reads many of them with one query, and compares the values here (``ReadBack``). Literals only select the rows. So if
/// the server has read a literal wrongly, the row is different or missing; it cannot pass. A query may select many other rows of a table
/// without a key, so each row is compared when it arrives, and is not kept.
///
///     if !proof.accepts(table, event) { … }  // prove the earlier rows first
///     proof.expect(row, table, at: place)
///     for difference in try proof.differences() { … }
final class RowProof {
    /// The images that the rows must match.
    enum Images {
        case before
        /// Generated columns are not compared.
        case after
    }

    /// A row that is not as expected.
    struct Difference {
        var place: EventPlace?
        /// Names the table, the row, and a column with both values.
        var text: String
        /// Whether the time zone of the row's writer can be the cause.
        var isOfTimeZone = false
        /// Whether a row without a key exists that was inserted. An equal row may have existed before.
        var isUncertain = false
    }

    /// A statement that is to be sent.
    final class Query {
        fileprivate let group: ExpectedRows?
        fileprivate var rows: [Int] = []
        /// Identifies it among the queries of its group.
        fileprivate var number = 0
        fileprivate var limit: Int?
        fileprivate var answeredCount = 0

        /// - Parameter group: Nil for a setting.
        fileprivate init(group: ExpectedRows? = nil) { self.group = group }
    }

    /// Rows with a key are read soon, while the server has their pages in memory. Each query for rows without a key may read the whole
    /// table, so many more of them are collected.
    private static let maxKeyedRows = 1024
    private static let maxRows = 1 << 16
    private static let maxBytes = 8 << 20
    /// A server tests each row that it finds against all conditions.
    private static let maxConditions = 32
    private static let similarRows = 16
    /// Each search for similar rows reads the whole table, so only the first differences get one.
    private static let maxSearches = 16
    private static let keptBytes = 64 << 10
    private static let maxKeptTables = 64

    private let target: Target
    private let images: Images
    private var searchCount = 0
    private var layouts: [UInt64: ProofTable] = [:]
    private var groups: [TableName: ExpectedRows] = [:]
    /// The groups with rows.
    private var open: [ExpectedRows] = []
    /// The table of the last event.
    private var current: (layout: ProofTable, group: ExpectedRows)?
    private var keyedCount = 0
    private var rowCount = 0
    private var byteCount = 0
    /// The queries that have a limit.
    private var limited: [Query] = []
    private var statement = ByteSink(capacity: 1 << 12)

    init(_ target: Target, of images: Images = .before) { (self.target, self.images) = (target, images) }

    var isEmpty: Bool { open.isEmpty }
    var isFull: Bool { keyedCount >= Self.maxKeyedRows || rowCount >= Self.maxRows || byteCount >= Self.maxBytes }

    // MARK: - Expectations

    /// Prepares for the rows of an event.
    ///
    /// - Returns: False if earlier rows of the table have other columns. Then call ``differences(maxCount:)`` first, and this method again.
    func accepts(_ table: UndoTable, _ event: RowsEvent) -> Bool {
        let present = event.hasBefore ? event.beforeColumns : event.afterColumns
        var layout = table.proof ?? layouts[table.map.tableID].flatMap { $0.map == table.map ? $0 : nil }
        if layout?.present != present { layout = nil }
        if layout == nil, layouts.count >= Self.maxKeptTables { layouts.removeAll() }
        let known = layout ?? ProofTable(table, present: present, readsGenerated: images == .before)
        if layout == nil { layouts[table.map.tableID] = known }
        table.proof = known
        if current?.layout === known { return true }
        var group = groups[known.name]
        if let other = group, !other.table.isLike(known) {
            guard other.rows.isEmpty else { return false }
            group = nil
        }
        if groups.count >= Self.maxKeptTables + 2 * open.count { groups = groups.filter { !$0.value.rows.isEmpty } }
        let chosen = group ?? ExpectedRows(known, keeping: target.shownDetails)
        groups[known.name] = chosen
        current = (known, chosen)
        return true
    }

    /// Expects a row as one of the ``Images`` has it.
    ///
    /// - Parameter count: How many equal rows there must be, in a table without a key.
    func expect(_ row: borrowing RowReader, _ table: UndoTable, count: Int = 1, at place: EventPlace?) {
        add(row, before: images == .before, table, count: count, at: place)
    }

    /// Expects that a row does not exist as its change has left it.
    func expectAbsent(_ row: borrowing RowReader, _ table: UndoTable, at place: EventPlace?) {
        add(row, before: false, table, count: 0, at: place)
    }

    /// Stops expecting a row as its change has left it.
    func withdraw(_ row: borrowing RowReader, _ table: UndoTable) {
        if let current { current.group.withdraw(row, table, current.layout) }
    }

    private func add(_ row: borrowing RowReader, before isBefore: Bool, _ table: UndoTable, count: Int, at place: EventPlace?) {
        guard let (layout, group) = current else { return }
        if group.rows.isEmpty { open.append(group) }
        let bytes = group.byteCount
        group.add(row, before: isBefore, table, layout, count: count, at: place)
        byteCount += group.byteCount - bytes
        rowCount += 1
        if layout.hasKey { keyedCount += 1 }
    }

    // MARK: - The server

    /// Adds the queries for all expected rows to a batch.
    private func ask(in batch: inout StatementBatch) -> [Query] {
        var queries: [Query] = []
        for group in open {
            let maxRows = group.table.selection == .conditions ? Self.maxConditions : Int.max
            // The rest is for the names of the columns.
            let maxBytes = target.maxStatementBytes / 2
            var query = Query(group: group)
            var bytes = 0
            for row in group.rows.indices where group.rows[row].count > 0 || group.rows[row].isAbsent {
                let rowBytes = group.queryBytes(of: row)
                if query.rows.count >= maxRows || bytes + rowBytes > maxBytes {
                    append(query, mayLimit: true, to: &batch, &queries)
                    (query, bytes) = (Query(group: group), 0)
                }
                query.rows.append(row)
                bytes += rowBytes
            }
            append(query, mayLimit: true, to: &batch, &queries)
        }
        return queries
    }

    private func append(_ query: Query, mayLimit: Bool, to batch: inout StatementBatch, _ queries: inout [Query]) {
        guard let group = query.group, let first = query.rows.first else { return }
        appendZone(for: group, to: &batch, &queries)
        statement.removeAll(keeping: Self.keptBytes)
        query.number = group.appendQuery(for: query.rows, into: &statement)
        // The server need not read the rest of the table after it has found one row often enough.
        if mayLimit, !group.table.hasKey, query.rows.count == 1, !group.rows[first].isAbsent {
            query.limit = group.rows[first].count
            limited.append(query)
            statement.append(" LIMIT ")
            statement.append(decimal: Int64(group.rows[first].count))
        }
        batch.append(statement.unsafeBytes.bytes)
        queries.append(query)
    }

    private func appendZone(for group: ExpectedRows, to batch: inout StatementBatch, _ queries: inout [Query]) {
        guard let setting = target.zone.setting(isWriters: group.table.isReadInZone) else { return }
        batch.append(Array(setting.utf8).span.bytes)
        queries.append(Query())
    }

    /// Takes a row of the answer to a query.
    private func take(_ found: [[UInt8]?], to query: Query) {
        query.answeredCount += 1
        _ = query.group?.take(found, ofQuery: query.number)
    }

    /// Reads all expected rows, and forgets them.
    ///
    /// - Parameter maxCount: The most differences that are needed.
    func differences(maxCount: Int = .max) throws(ToolError) -> [Difference] {
        var batch = StatementBatch()
        let queries = ask(in: &batch)
        try run(batch, queries) { take($0, to: $1) }
        return try finish(maxCount: maxCount)
    }

    /// Forgets the expected rows, after all answers were taken. It may send more queries, so the rows must not have changed since.
    private func finish(maxCount: Int) throws(ToolError) -> [Difference] {
        defer {
            for group in open { group.removeAll(keeping: Self.keptBytes) }
            open.removeAll(keepingCapacity: true)
            (keyedCount, rowCount, byteCount) = (0, 0, 0)
        }
        while let query = limited.popLast() {
            // Other rows may have used up the limit.
            guard query.answeredCount == query.limit, query.group?.rows[query.rows[0]].isAsExpected == false else { continue }
            var (batch, queries) = (StatementBatch(), [Query]())
            append(query, mayLimit: false, to: &batch, &queries)
            try run(batch, queries) { take($0, to: $1) }
        }
        var differences: [Difference] = []
        for group in open {
            for row in group.rows.indices where !group.rows[row].isAsExpected && differences.count < maxCount {
                if images == .before, !group.table.hasKey, !group.rows[row].isAbsent, group.actual(row) == nil {
                    try findRows(like: row, in: group)
                }
                differences.append(Difference(row, of: group, images))
            }
        }
        return differences
    }

    /// Looks for the row that the server has instead of one without a key.
    private func findRows(like row: Int, in group: ExpectedRows) throws(ToolError) {
        guard searchCount < Self.maxSearches else { return }
        searchCount += 1
        var (batch, queries) = (StatementBatch(), [Query]())
        appendZone(for: group, to: &batch, &queries)
        statement.removeAll(keeping: Self.keptBytes)
        group.appendQuery(forRowsLike: row, into: &statement)
        statement.append(utf8: " LIMIT \(Self.similarRows)")
        batch.append(statement.unsafeBytes.bytes)
        try run(batch, queries + [Query(group: group)]) { found, _ in group.take(found, like: row) }
    }

    private func run(_ batch: borrowing StatementBatch, _ queries: [Query], _ take: ([[UInt8]?], Query) -> Void) throws(ToolError) {
        guard !batch.isEmpty else { return }
        var refusal: ErrorPacket?
        try target.session.run(batch, streamingFrom: 0, takeRow: { take($1, queries[$0]) }) { _, answer in
            if case .refused(let packet) = answer { refusal = refusal ?? packet }
        }
        if let refusal { throw target.session.error(for: refusal) }
    }
}

extension RowProof.Difference {
    private static let maxShownColumns = 8

    fileprivate init(_ index: Int, of group: ExpectedRows, _ images: RowProof.Images) {
        let (table, row, expected) = (group.table, group.rows[index], group.expected(index))
        let shown = zip(table.columns, expected).prefix(min(table.identityCount, Self.maxShownColumns))
        let identity =
            shown.map { "\($0.name)=\($0.readBack.shown($1))" }.joined(separator: ", ")
            + (table.identityCount > Self.maxShownColumns ? ", …" : "")
        guard images == .before else {
            let what =
                row.count == 1
                ? "the row does not exist" : "found \(row.foundCount) identical rows, but expected \(row.count) after the changes"
            self.init(place: row.place, text: "\(table.name.quoted): \(what): \(identity)")
            return
        }
        let what: String
        var isOfTimeZone = false
        if row.isAbsent {
            what = table.hasKey ? "exists, but did not before the change" : "exists; without a key, it is unknown whether it existed before"
        } else if let actual = group.actual(index), let position = expected.indices.first(where: { expected[$0] != actual[$0] }) {
            let column = table.columns[position]
            let (found, logged) = column.readBack.shown(actual[position], expected[position])
            what = "has \(found) in \(column.name), but had \(logged) before the change"
            isOfTimeZone = table.map.dependsOnTimeZone && table.map.columns[column.index].isGenerated
        } else if row.foundCount > 0 {
            what = "exists \(row.foundCount) times, but existed at least \(row.count) times before the change"
        } else {
            what = "does not exist, but did before the change"
        }
        self.init(
            place: row.place, text: "\(table.name.quoted): the row \(identity) \(what)", isOfTimeZone: isOfTimeZone,
            isUncertain: row.isAbsent && !table.hasKey)
    }
}
