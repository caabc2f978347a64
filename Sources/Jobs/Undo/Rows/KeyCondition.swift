import Common

/// Writes the condition that selects the rows of several changes of one table.
struct KeyCondition: ~Copyable {
    /// A row before its change, or after it.
    typealias Row = (change: Int, isBefore: Bool)

    /// A server reads consecutive integers faster as a range than one by one.
    private static let minRangeLength = 4
    /// A server reads the whole table if a list needs more memory than `range_optimizer_max_mem_size`.
    private static let maxListedRows = 2500
    /// A string needs more of that memory than an integer.
    private static let maxListedStrings = 500
    /// A server tests each row that it finds against all conditions.
    private static let maxConditions = 32

    private var writer = ValueWriter()

    /// The most rows for one condition.
    static func maxRows(_ layout: ProofTable) -> Int {
        layout.hasStringKey ? maxListedStrings : layout.hasKey && layout.selection == .lists ? maxListedRows : maxConditions
    }

    /// - Parameter isInZone: Whether the session is in the zone of ``ProofTable/isReadInZone``, and not in UTC.
    mutating func append(_ rows: some Collection<Row>, of changes: RowChanges, isInZone: Bool = false, into sink: inout ByteSink) {
        guard let layout = rows.first.map({ changes[$0.change].table.layout }) else { return sink.append("0") }
        guard !layout.hasStringKey else { return appendStrings(rows, of: changes, layout.columns[0], into: &sink) }
        var isFirst = true
        var others: [Row] = []
        var integers: [Int] = []
        for row in rows {
            let image = row.isBefore ? changes[row.change].before : changes[row.change].after
            if layout.hasKey, layout.selection == .lists, let number = image.flatMap(changes.images.firstInteger) {
                integers.append(number)
            } else {
                others.append(row)
            }
        }
        sink.append("(")
        if !integers.isEmpty { Self.append(integers.sorted(), layout.filters[0].subject, &isFirst, into: &sink) }
        for (change, isBefore) in others {
            if !isFirst { sink.append(" OR ") }
            isFirst = false
            changes.read(change) { row, sql in
                guard isInZone, layout.hasKey else {
                    return SQLOutput.writeCondition(
                        on: sql.conditionColumns, sql.conditionLabels, isFirst: true, before: isBefore, row, sql, &writer, into: &sink)
                }
                for (position, filter) in layout.filters.enumerated() {
                    if position > 0 { sink.append(" AND ") }
                    filter.appendCondition(for: row, before: isBefore, sql, &writer, into: &sink)
                }
            }
        }
        sink.append(")")
    }

    private mutating func appendStrings(
        _ rows: some Collection<Row>, of changes: RowChanges, _ key: ProofTable.Column, into sink: inout ByteSink
    ) {
        sink.append(utf8: "\(key.name) IN (")
        for (position, (change, isBefore)) in rows.enumerated() {
            if position > 0 { sink.append(",") }
            changes.read(change) { row, sql in SQLOutput.write(key.index, before: isBefore, row, sql, &writer, into: &sink) }
        }
        sink.append(")")
    }

    private static func append(_ sorted: [Int], _ column: [UInt8], _ isFirst: inout Bool, into sink: inout ByteSink) {
        var listed: [Int] = []
        var start = 0
        func begin(_ comparison: StaticString) {
            if !isFirst { sink.append(" OR ") }
            isFirst = false
            sink.append(contentsOf: column)
            sink.append(comparison)
        }
        var rangeCount = 0
        for end in 1...sorted.count where end == sorted.count || sorted[end] > sorted[end - 1] + 1 {
            defer { start = end }
            guard end - start >= minRangeLength, rangeCount < maxConditions else {
                listed += sorted[start..<end]
                continue
            }
            rangeCount += 1
            begin(" BETWEEN ")
            sink.append(utf8: "\(sorted[start]) AND \(sorted[end - 1])")
        }
        guard !listed.isEmpty else { return }
        begin(" IN (")
        for (position, number) in listed.enumerated() {
            if position > 0 { sink.append(",") }
            sink.append(decimal: Int64(number))
        }
        sink.append(")")
    }
}
