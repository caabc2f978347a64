import Common

/// Writes an UPDATE that gives the rows of a run their old values, up to its WHERE. For several rows, a CASE chooses each value.
struct UpdateStatement: ~Copyable {
    /// The server compares a row with the branches of a CASE one after the other. So numbered rows get nested ones with 32 branches.
    private static let bitsPerCase = 5

    private let changes: RowChanges
    private var keys = KeyCondition()
    private var writer = ValueWriter()

    init(_ changes: RowChanges) { self.changes = changes }

    /// - Parameter run: Rows with a key, of which at most one column changes; or rows in the order of a ``TableScan``; or any single row.
    mutating func append(_ run: ArraySlice<RowWriter.Write>, into sink: inout ByteSink) {
        let first = changes[run[run.startIndex].change]
        let (table, layout) = (first.table, first.table.layout)
        sink.append(utf8: "UPDATE \(layout.indexHint)\(layout.name.quoted) SET ")
        // A CASE sees the values of earlier assignments, so the key comes last.
        let positions = Set(run.lazy.flatMap(\.assigned)).sorted(by: >)
        for stamp in first.stamps {
            let column = layout.columns[stamp.position]
            sink.append(utf8: "\(column.name)=\(stamp.expression(for: layout.map.columns[column.index])),")
        }
        // The server would give these columns the present time, in the zone of this session.
        for name in table.target.maintainedColumns.subtracting((positions + first.stamps.map(\.position)).map { table.names[$0] }).sorted()
        {
            let quoted = ByteSink.identifier(name)
            sink.append(contentsOf: quoted + [UInt8(ascii: "=")] + quoted + [UInt8(ascii: ",")])
        }
        for position in positions {
            if position != positions[0] { sink.append(",") }
            sink.append(utf8: layout.columns[position].name)
            sink.append("=")
            if run.count == 1 {
                appendOld(position, of: run[run.startIndex].change, into: &sink)
            } else if layout.hasKey {
                appendCaseOfKeys(position, run, layout, into: &sink)
            } else {
                let counter = TableScan.rowCounter
                var shift = 0
                while (run.count - 1) >> (shift + Self.bitsPerCase) > 0 { shift += Self.bitsPerCase }
                let subject = position == positions[0] ? "(\(counter):=\(counter)+1)" : counter
                appendCase(of: subject, shift: shift, position, run, firstRow: run.startIndex, layout, into: &sink)
            }
        }
        sink.append(" WHERE ")
    }

    private mutating func appendCaseOfKeys(
        _ position: Int, _ run: ArraySlice<RowWriter.Write>, _ layout: ProofTable, into sink: inout ByteSink
    ) {
        let hasSimpleKey = layout.selection == .lists || layout.hasStringKey
        sink.append("CASE ")
        if hasSimpleKey { sink.append(utf8: layout.columns[0].name) }
        for write in run where write.assigned.contains(position) {
            sink.append(" WHEN ")
            if hasSimpleKey {
                changes.read(write.change) { row, sql in SQLOutput.write(layout.columns[0].index, row, sql, &writer, into: &sink) }
            } else {
                keys.append(CollectionOfOne((write.change, false)), of: changes, into: &sink)
            }
            sink.append(" THEN ")
            appendResult(position, of: write.change, layout, into: &sink)
        }
        Self.endCase(position, run, layout, into: &sink)
    }

    /// Appends a CASE for numbered rows, with a branch for each `1 << shift` of them.
    ///
    /// - Parameter firstRow: The index of the row with the number 0.
    private mutating func appendCase(
        of subject: String, shift: Int, _ position: Int, _ run: ArraySlice<RowWriter.Write>, firstRow: Int, _ layout: ProofTable,
        into sink: inout ByteSink
    ) {
        sink.append(utf8: "CASE \(subject)>>\(shift)")
        for start in stride(from: run.startIndex, to: run.endIndex, by: 1 << shift) {
            let rows = run[start...].prefix(1 << shift)
            guard rows.contains(where: { $0.assigned.contains(position) }) else { continue }
            sink.append(" WHEN ")
            sink.append(decimal: Int64((start - firstRow) >> shift))
            sink.append(" THEN ")
            if shift == 0 {
                appendResult(position, of: run[start].change, layout, into: &sink)
            } else {
                appendCase(
                    of: TableScan.rowCounter, shift: shift - Self.bitsPerCase, position, rows, firstRow: firstRow, layout, into: &sink)
            }
        }
        Self.endCase(position, run, layout, into: &sink)
    }

    /// The rows without a branch keep their value.
    private static func endCase(_ position: Int, _ run: ArraySlice<RowWriter.Write>, _ layout: ProofTable, into sink: inout ByteSink) {
        if run.contains(where: { !$0.assigned.contains(position) }) {
            let (before, after) = conversion(position, layout)
            sink.append(utf8: " ELSE \(before)\(layout.columns[position].name)\(after)")
        }
        sink.append(" END")
    }

    private mutating func appendResult(_ position: Int, of change: Int, _ layout: ProofTable, into sink: inout ByteSink) {
        let (before, after) = Self.conversion(position, layout)
        sink.append(utf8: before)
        if [.enumeration, .set].contains(layout.map.columns[layout.columns[position].index].type), let old = changes[change].before {
            // The literal can be a label or a number, but the normal form is always the number.
            sink.append(contentsOf: changes.images.value(position, of: old) ?? Array("NULL".utf8))
        } else {
            appendOld(position, of: change, into: &sink)
        }
        sink.append(utf8: after)
    }

    /// The SQL around each result of a CASE that gives all of them one type.
    private static func conversion(_ position: Int, _ layout: ProofTable) -> (before: String, after: String) {
        let column = layout.map.columns[layout.columns[position].index]
        switch column.type {
        // A small BIT value is a string of bits, and a large one is a number. A CASE would turn the number into digits.
        case .bit, .enumeration, .set: return ("", "|0")
        // ASCII literals have the collation of the session, and others that of their charset. A server may refuse to mix them.
        case _ where ColumnComparison(column).isText: return ("CAST(", " AS BINARY)")
        // The literals are binary strings, which a server does not mix with the column.
        case .vector: return ("CAST(", " AS BINARY)")
        default: return ("", "")
        }
    }

    private mutating func appendOld(_ position: Int, of change: Int, into sink: inout ByteSink) {
        let column = changes[change].table.layout.columns[position].index
        changes.read(change) { row, sql in SQLOutput.write(column, before: true, row, sql, &writer, into: &sink) }
    }
}
