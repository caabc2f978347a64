import Common

/// Rows that a table must have, or must not have, and what a server has answered about them.
final class ExpectedRows {
    struct Row {
        /// Where its values are in ``values``: each in its normal form, after its length.
        fileprivate var values: Range<Int>
        /// The index of its first part in ``parts``.
        fileprivate var firstPart: Int
        /// How many such rows there must be; 0 if it no longer matters, or if ``isAbsent``.
        fileprivate(set) var count: Int
        /// Whether there must be no row with its identity.
        fileprivate(set) var isAbsent: Bool
        fileprivate(set) var place: EventPlace?
        /// How many equal rows the last query has found.
        fileprivate(set) var foundCount = 0
        /// The number of that query. Another query may select the row, too, and it must be counted only once.
        fileprivate var query = 0
        /// The values of a row that was found with the same identity, but is not equal.
        fileprivate var other: [UInt8]?

        var isAsExpected: Bool { isAbsent ? foundCount == 0 : foundCount >= count }
    }

    /// The length of NULL.
    private static let null = UInt32.max
    private static let lengthBytes = 4
    /// A longer literal does not help to select rows without a key, and would only make the query long.
    private static let maxLiteralBytes = 1 << 10

    /// If so many rows have different values in a column, it selects few other rows.
    private static let sampledRows = 64

    let table: ProofTable
    private let details: ReadBack.Details
    private(set) var rows: [Row] = []
    private var values = ByteSink(capacity: 1 << 10)
    /// The SQL that selects each row: a condition, or a literal for each filter. A literal that is too long is empty.
    private var texts = ByteSink(capacity: 1 << 10)
    private var parts: [Range<Int>] = []
    /// The rows by a hash of their identities.
    private var places: [Int: Int] = [:]
    private var writer = ValueWriter()
    private var queryCount = 0

    /// - Parameter details: Those that the server shows. Without a key, they may be all that tells two rows apart.
    init(_ table: ProofTable, keeping details: ReadBack.Details) { (self.table, self.details) = (table, details) }

    var byteCount: Int { values.count + texts.count }

    /// Forgets all rows, and keeps memory up to `keptBytes`.
    func removeAll(keeping keptBytes: Int) {
        rows.removeAll(keepingCapacity: true)
        parts.removeAll(keepingCapacity: true)
        places.removeAll(keepingCapacity: true)
        values.removeAll(keeping: keptBytes)
        texts.removeAll(keeping: keptBytes)
    }

    // MARK: - Expectations

    /// Adds a row as one of its images has it.
    ///
    /// - Parameters:
    ///   - layout: ``table``, or one that ``ProofTable/isLike(_:)`` it.
    ///   - count: How many such rows there must be; 0 if there must be no row with its identity.
    /// - Returns: Its index in ``rows``. Equal rows without a key have the same one.
    @discardableResult
    func add(
        _ row: borrowing RowReader, before isBefore: Bool, _ undo: UndoTable, _ layout: ProofTable, count: Int, at place: EventPlace?
    ) -> Int {
        let start = values.count
        let identity = appendValues(of: row, before: isBefore, undo, layout, upTo: count == 0 ? layout.identityCount : layout.columns.count)
        if !table.hasKey, let index = places[identity] {
            rows[index].count += count
            values.truncate(to: start)
            return index
        }
        places[identity] = rows.count
        rows.append(Row(values: start..<values.count, firstPart: parts.count, count: count, isAbsent: count == 0, place: place))
        appendSelection(of: row, before: isBefore, undo, layout)
        return rows.count - 1
    }

    /// Stops expecting the row as a change has left it, because that change is undone now.
    func withdraw(_ row: borrowing RowReader, _ undo: UndoTable, _ layout: ProofTable) {
        guard !rows.isEmpty else { return }
        let start = values.count
        let identity = appendValues(of: row, before: false, undo, layout, upTo: layout.identityCount)
        values.truncate(to: start)
        if let index = places[identity], rows[index].count > 0 { rows[index].count -= 1 }
    }

    /// - Returns: The hash of the row's identity.
    private func appendValues(
        of row: borrowing RowReader, before isBefore: Bool, _ undo: UndoTable, _ layout: ProofTable, upTo end: Int
    ) -> Int {
        let start = values.count
        for position in 0..<end {
            let index = layout.columns[position].index
            let after = undo.afterIndices[index]
            if after >= 0, !isBefore {
                append(row.after(after), layout.columns[position].readBack)
            } else {
                append(row.before(undo.beforeIndices[index]), layout.columns[position].readBack)
            }
        }
        return identity(at: start).hash
    }

    private func append(_ value: borrowing RowValue, _ readBack: ReadBack) {
        let start = beginValue()
        guard !value.isNull else { return }
        readBack.append(logged: value, keeping: details, &writer, into: &values)
        endValue(at: start)
    }

    private func beginValue() -> Int {
        for _ in 0..<Self.lengthBytes { values.append(UInt8.max) }
        return values.count
    }

    private func endValue(at start: Int) {
        let length = UInt32(truncatingIfNeeded: values.count - start)
        values.overwrite(start - Self.lengthBytes..<start) { $0.storeBytes(of: length, as: UInt32.self) }
    }

    private func identity(at start: Int) -> (hash: Int, end: Int) {
        var end = start
        for _ in 0..<table.identityCount {
            let length = values.unsafeBytes.loadUnaligned(fromByteOffset: end, as: UInt32.self)
            end += Self.lengthBytes + (length == Self.null ? 0 : Int(length))
        }
        var hasher = Hasher()
        hasher.combine(bytes: UnsafeRawBufferPointer(rebasing: values.unsafeBytes[start..<end]))
        return (hasher.finalize(), end)
    }

    private func appendSelection(of row: borrowing RowReader, before isBefore: Bool, _ undo: UndoTable, _ layout: ProofTable) {
        var start = texts.count
        for (position, filter) in layout.filters.enumerated() {
            if table.selection == .conditions, position > 0 { texts.append(" AND ") }
            guard table.selection == .lists else {
                filter.appendCondition(for: row, before: isBefore, undo, &writer, into: &texts)
                continue
            }
            filter.appendValue(of: row, before: isBefore, undo, &writer, into: &texts)
            if texts.count - start > Self.maxLiteralBytes { texts.truncate(to: start) }
            parts.append(start..<texts.count)
            start = texts.count
        }
        if table.selection == .conditions { parts.append(start..<texts.count) }
    }

    // MARK: - Queries

    /// The bytes that a row adds to a query at most.
    func queryBytes(of row: Int) -> Int {
        let count = table.selection == .lists ? table.filters.count : 1
        return parts[rows[row].firstPart..<rows[row].firstPart + count].reduce(0) { $0 + $1.count + " OR ".utf8.count }
    }

    private func text(_ row: Int, _ part: Int) -> UnsafeRawBufferPointer {
        UnsafeRawBufferPointer(rebasing: texts.unsafeBytes[parts[rows[row].firstPart + part]])
    }

    /// Appends a query that selects at least these rows, if they exist.
    ///
    /// - Returns: The number of the query, for ``take(_:ofQuery:)``.
    func appendQuery(for chosen: [Int], into sink: inout ByteSink) -> Int {
        sink.append(contentsOf: table.head)
        sink.append(" WHERE ")
        return beginQuery(for: chosen, condition: &sink)
    }

    /// Like ``appendQuery(for:into:)``, but appends only the condition. The query must begin with the table's ``ProofTable/columns``.
    func beginQuery(for chosen: [Int], condition sink: inout ByteSink) -> Int {
        queryCount += 1
        for row in chosen { (rows[row].query, rows[row].foundCount) = (queryCount, 0) }
        appendCondition(for: chosen, into: &sink)
        return queryCount
    }

    /// The filters by which rows are selected. The server parses and sorts a list for each, and that takes longer than to read the rows. So if one
    /// filter tells many rows apart, only those with an index are added to it.
    private func usefulFilters(for chosen: [Int]) -> [Int] {
        let usable = table.filters.indices.filter { part in !chosen.contains { text($0, part).isEmpty } }
        guard usable.count > 1, chosen.count >= Self.sampledRows else { return usable }
        let sample = (0..<Self.sampledRows).map { chosen[$0 * chosen.count / Self.sampledRows] }
        guard let best = usable.first(where: { part in Set(sample.map { Array(text($0, part)) }).count == sample.count }) else {
            return usable
        }
        return usable.filter { $0 == best || table.map.columns[table.filters[$0].index].use.contains(.indexed) }
    }

    private func appendCondition(for chosen: [Int], into sink: inout ByteSink) {
        guard table.selection == .lists else {
            for (position, row) in chosen.enumerated() {
                if position > 0 { sink.append(" OR ") }
                sink.append(text(row, 0).bytes)
            }
            return
        }
        sink.append("1")
        for part in usefulFilters(for: chosen) {
            let filter = table.filters[part]
            let known = chosen.filter { !text($0, part).elementsEqual("NULL".utf8) }
            sink.append(" AND (")
            if known.count < chosen.count {
                sink.append(contentsOf: filter.subject)
                sink.append(known.isEmpty ? " IS NULL" : " IS NULL OR ")
            }
            var listed: Set<[UInt8]> = []
            for (position, row) in known.enumerated() where table.hasKey || listed.insert(Array(text(row, part))).inserted {
                if position == 0 { sink.append(contentsOf: filter.subject) }
                sink.append(position == 0 ? " IN (" : ",")
                sink.append(text(row, part).bytes)
            }
            sink.append(known.isEmpty ? ")" : "))")
        }
    }

    /// Appends a query for all rows, beginning with those that are most like one without a key.
    func appendQuery(forRowsLike row: Int, into sink: inout ByteSink) {
        sink.append(contentsOf: table.head)
        sink.append(" ORDER BY 0+0")
        for (part, filter) in table.filters.enumerated() where !filter.isGenerated && !text(row, part).isEmpty {
            sink.append("+(")
            sink.append(contentsOf: filter.subject)
            sink.append("<=>")
            sink.append(text(row, part).bytes)
            sink.append(")")
        }
        sink.append(" DESC")
    }

    // MARK: - Answers

    /// Takes a row of the answer to ``appendQuery(for:into:)``.
    ///
    /// - Returns: The index of the equal one in ``rows``; nil if there is none.
    func take(_ found: [[UInt8]?], ofQuery query: Int) -> Int? {
        let start = values.count
        defer { values.truncate(to: start) }
        append(found)
        let (hash, end) = identity(at: start)
        guard let index = places[hash], rows[index].query == query else { return nil }
        let actual = UnsafeRawBufferPointer(rebasing: values.unsafeBytes[start..<(rows[index].isAbsent ? end : values.count)])
        guard actual.bytes.isEqual(to: UnsafeRawBufferPointer(rebasing: values.unsafeBytes[rows[index].values]).bytes) else {
            rows[index].other = Array(actual)
            return nil
        }
        rows[index].foundCount += 1
        return index
    }

    /// Takes a row of the answer to ``appendQuery(forRowsLike:into:)``, and keeps the row with the most equal values.
    func take(_ found: [[UInt8]?], like row: Int) {
        let expected = expected(row)
        func equalCount(_ other: [[UInt8]?]) -> Int { zip(expected, other).count { $0 == $1 } }
        let start = values.count
        defer { values.truncate(to: start) }
        append(found)
        let candidate = Array(values.unsafeBytes[start...])
        let (count, most) = (equalCount(Self.split(candidate)), equalCount(actual(row) ?? []))
        // A row with fewer than half of the values is another row.
        if count > most, count < expected.count, 2 * count >= expected.count { rows[row].other = candidate }
    }

    private func append(_ found: [[UInt8]?]) {
        for position in table.columns.indices {
            let start = beginValue()
            guard position < found.count, let value = found[position] else { continue }
            table.columns[position].readBack.append(read: value, keeping: details, into: &values)
            endValue(at: start)
        }
    }

    /// The values of a row in their normal forms, in the order of the table's columns; nil for NULL.
    func expected(_ row: Int) -> [[UInt8]?] { Self.split(Array(values.unsafeBytes[rows[row].values])) }

    /// The values that the server has instead; nil if no such row was found.
    func actual(_ row: Int) -> [[UInt8]?]? { rows[row].other.map(Self.split) }

    private static func split(_ bytes: [UInt8]) -> [[UInt8]?] {
        var values: [[UInt8]?] = []
        var start = 0
        while start < bytes.count {
            let length = bytes.withUnsafeBytes { $0.loadUnaligned(fromByteOffset: start, as: UInt32.self) }
            start += lengthBytes
            values.append(length == null ? nil : Array(bytes[start..<start + Int(length)]))
            if length != null { start += Int(length) }
        }
        return values
    }
}
