import Common

/// Turns row events of a table that was altered into row events of the table as it is today.
///
/// A value that cannot be migrated is left out of its row. That is harmless if the change is undone without it. Otherwise it is one of the
/// ``findings``, and the events must not be used. Two threads must not use a migrator at the same time.
final class RowMigrator {
    /// Something in the rows of an event that the user must know.
    struct Finding: Hashable, Sendable {
        enum Kind: Hashable, Sendable {
            case refused
            /// A row that is inserted again needs a value in an added column.
            case unfilled
            /// A refusal, unless another value of the column is ``singleBytes``; see ``ValueConversion/hasAmbiguousText``.
            case ambiguous
            /// A value shows that the column's charset has single bytes.
            case singleBytes
            /// An old value is not restored, because its column is gone.
            case dropped
        }

        var kind: Kind
        /// The name that the column had, or its number.
        var column: String
        var refusal: MigrationRefusal
        /// The first such value, and the key of its row, as text.
        var value: String
        var row: String
    }

    /// The rows of the last event, as events without checksums. Rows that lack different columns are in different events.
    private(set) var events: [(range: Range<Int>, header: EventHeader, plan: (event: RowsEvent, plan: RowPlan))] = []
    /// The bytes of ``events``. They are valid until the next event is migrated.
    var bytes: UnsafeRawBufferPointer { sink.unsafeBytes }
    /// At most one of each kind for each column.
    private(set) var findings: [Finding] = []

    /// Memory that is kept for the next event.
    private static let keptBytes = 1 << 20
    private static let maxShownBytes = 40

    private var sink = ByteSink(capacity: 1 << 10)
    private var expanded = ByteSink(capacity: 1 << 10)
    private var writer = ValueWriter()
    /// The current row: the columns that it has, its images, and its current values.
    private var columns: [UInt8] = []
    private var images = (first: Image(), second: Image())
    private var values = (first: [UInt8](), second: [UInt8]())
    /// The place of each former column in the images of the event; nil if they do not have it.
    private var places: (plan: RowPlan?, before: [Int?], after: [Int?]) = (nil, [], [])
    /// The kinds and the former or added columns of ``findings``.
    private var found: [(kind: Finding.Kind, index: Int)] = []

    init() {}

    /// Migrates the rows of an event.
    ///
    /// - Parameter flagsOffset: The offset of the event's flags, after the table id.
    /// - Throws: ``CodecError`` if the rows do not fit their table.
    func migrate(
        _ event: RawSpan, _ header: EventHeader, _ plan: (event: RowsEvent, plan: RowPlan), flagsOffset: Int, by table: TableMigration
    ) throws(CodecError) {
        sink.removeAll(keeping: Self.keptBytes)
        events.removeAll(keepingCapacity: true)
        findings.removeAll()
        found.removeAll()
        if values.first.capacity + values.second.capacity > Self.keptBytes { (values, images) = (([], []), (Image(), Image())) }
        if places.plan !== plan.plan {
            let count = table.former.columns.count
            places = (plan.plan, plan.plan.before.places(count), plan.plan.after.places(count))
        }
        var header = header
        if header.type == .partialUpdateRows { header.type = .updateRows }
        var start = 0
        var begun: [UInt8] = []
        var rows = try RowReader(event, event: plan.event, plan: plan.plan)
        while try rows.next() {
            try migrate(rows, table)
            // An UPDATE of which no value is left has nothing to undo.
            guard images.first.count > 0 else { continue }
            if columns != begun {
                try end(from: start, header, begun, flagsOffset, table)
                start = sink.count
                begun = columns
                begin(like: event, header, flagsOffset, isUpdate: plan.event.hasBefore && plan.event.hasAfter, table)
            }
            images.first.write(to: &sink)
            images.second.write(to: &sink)
        }
        try end(from: start, header, begun, flagsOffset, table)
    }

    // MARK: - Events

    private func begin(like event: RawSpan, _ header: EventHeader, _ flagsOffset: Int, isUpdate: Bool, _ table: TableMigration) {
        sink.append(event.extracting(0..<flagsOffset))
        var head = [event.byte(at: flagsOffset) & ~UInt8(RowsEvent.Flags.completeRows.rawValue), event.byte(at: flagsOffset + 1)]
        // The extra data is left out, because a row may be in another partition today.
        if header.type.rawValue >= EventType.writeRows.rawValue { head += [2, 0] }
        head.append(lengthEncoded: UInt64(table.sources.count))
        sink.append(contentsOf: head + columns + (isUpdate ? columns : []))
    }

    private func end(from start: Int, _ header: EventHeader, _ columns: [UInt8], _ flagsOffset: Int, _ table: TableMigration)
        throws(CodecError)
    {
        guard sink.count > start else { return }
        guard let length = UInt32(exactly: sink.count - start) else {
            throw CodecError(.unsupported, at: 0, "with the current columns, the event would exceed the maximum event size")
        }
        var header = header
        header.eventLength = length
        var head: [UInt8] = []
        header.encode(into: &head)
        sink.overwrite(start..<start + head.count) { $0.copyBytes(from: head) }
        let hasShortID = flagsOffset == EventHeader.byteCount + 4
        let event = try RowsEvent(
            decoding: sink.bytes.extracting(start..<sink.count), checksum: .none, postHeaderLength: hasShortID ? 6 : nil)
        let plan = try table.plan(for: event, columns: columns)
        events.append((start..<sink.count, header, (event, plan)))
    }

    // MARK: - Rows

    private func migrate(_ row: borrowing RowReader, _ table: TableMigration) throws(CodecError) {
        columns.removeAll(keepingCapacity: true)
        columns.append(contentsOf: repeatElement(0, count: (table.sources.count + 7) / 8))
        images.first.removeAll()
        images.second.removeAll()
        let isDeleted = row.event.action == .delete
        let isFilled = isDeleted || table.fillsAllRows
        let isUpdate = row.event.hasBefore && row.event.hasAfter
        for index in table.sources.indices {
            let count = images.first.count
            switch table.sources[index] {
            case .kept(let origin, let migration): try migrate(origin, of: row, migration, findsRows: table.findsRows[index], table)
            case .added(.null) where isFilled:
                images.first.appendNull()
                if isUpdate { images.second.appendNull() }
            case .added(.value(let value)) where isFilled:
                images.first.append(value, table.kinds[index])
                if isUpdate { images.second.append(value, table.kinds[index]) }
            case .added(.refused(let refusal)) where isFilled: note(.unfilled, index, refusal, row, table)
            case .added, .computed: break
            }
            if images.first.count > count { columns[index / 8] |= 1 << (index % 8) }
        }
        for (index, statement) in table.dropped where isDeleted ? places.before[index] != nil : isChanged(index, row) {
            note(.dropped, index, MigrationRefusal(problem: "was dropped", statement: statement, remedy: .none), row, table)
        }
    }

    private func isChanged(_ column: Int, _ row: borrowing RowReader) -> Bool {
        guard row.event.hasBefore, row.event.hasAfter, let before = places.before[column], let after = places.after[column] else {
            return false
        }
        return !row.after(after).isSame(as: row.before(before))
    }

    /// Appends the values of a column to the images, or to neither of them.
    private func migrate(
        _ column: Int, of row: borrowing RowReader, _ migration: ColumnMigration, findsRows: Bool, _ table: TableMigration
    ) throws(CodecError) {
        guard let place = row.event.hasBefore ? places.before[column] : places.after[column] else { return }
        let isChanged = isChanged(column, row)
        let isNeeded = findsRows || isChanged || row.event.action == .delete
        let first = row.event.hasBefore ? row.before(place) : row.after(place)
        var value: [UInt8] = []
        swap(&value, &values.first)
        defer { swap(&value, &values.first) }
        guard try migrate(first, into: &value, migration, isNeeded: isNeeded, row, table) else { return }
        if isChanged, let after = places.after[column] {
            let second = row.after(after)
            // If the key finds the row, it does not matter what became of a NULL that the UPDATE has stored.
            if second.isNull, !findsRows {
                images.second.appendNull()
            } else {
                var other: [UInt8] = []
                swap(&other, &values.second)
                defer { swap(&other, &values.second) }
                guard try migrate(second, into: &other, migration, isNeeded: true, row, table) else { return }
                if second.isNull { images.second.appendNull() } else { images.second.append(other, migration.type.kind) }
            }
        } else if row.event.hasBefore, row.event.hasAfter {
            if first.isNull { images.second.appendNull() } else { images.second.append(value, migration.type.kind) }
        }
        if first.isNull { images.first.appendNull() } else { images.first.append(value, migration.type.kind) }
    }

    /// - Returns: Whether the value is migrated.
    private func migrate(
        _ old: borrowing RowValue, into value: inout [UInt8], _ migration: ColumnMigration, isNeeded: Bool, _ row: borrowing RowReader,
        _ table: TableMigration
    ) throws(CodecError) -> Bool {
        let column = old.columnIndex
        var refusal = migration.nullRefusal
        if !old.isNull {
            try read(old, into: &value)
            if let refusal = migration.ambiguousTextRefusal, !value.isEmpty {
                if value.count % 2 == 1 {
                    note(.singleBytes, column, refusal, row, table)
                } else if isNeeded {
                    note(.ambiguous, column, refusal, row, table, shown(old))
                }
                if !isNeeded { return false }
            }
            refusal = migration.migrate(&value)
        }
        if let refusal, isNeeded { note(.refused, column, refusal, row, table, shown(old)) }
        return refusal == nil
    }

    /// Copies a value in the form that ``ValueConversion`` takes.
    private func read(_ old: borrowing RowValue, into value: inout [UInt8]) throws(CodecError) {
        value.removeAll(keepingCapacity: true)
        if old.isPartial {
            expanded.removeAll(keeping: Self.keptBytes)
            try old.appendWholeJSON(to: &expanded)
            value.append(contentsOf: expanded.unsafeBytes)
        } else if case .compressed = old.kind {
            guard ValueWriter.expand(compressed: old.raw, { $0.map { value.append(contentsOf: $0) } }) != nil else {
                throw CodecError(.invalid, at: 0, "cannot decompress a column value")
            }
        } else {
            value.append(contentsOf: old.raw)
            if case .fixedBinary(_, let length) = old.kind {
                value.append(contentsOf: repeatElement(0, count: max(0, Int(length) - value.count)))
            }
        }
    }

    // MARK: - Findings

    private func note(
        _ kind: Finding.Kind, _ index: Int, _ refusal: @autoclosure () -> MigrationRefusal, _ row: borrowing RowReader,
        _ table: TableMigration, _ value: @autoclosure () -> String = ""
    ) {
        guard !found.contains(where: { $0 == (kind, index) }) else { return }
        found.append((kind, index))
        let name = kind == .unfilled ? table.map.columns[index].name ?? "" : table.name(ofFormer: index)
        var key: [String] = []
        for column in table.shownKey {
            guard let place = row.event.hasBefore ? places.before[column] : places.after[column] else { continue }
            key.append("`\(table.name(ofFormer: column))`=\(shown(row.event.hasBefore ? row.before(place) : row.after(place)))")
        }
        findings.append(Finding(kind: kind, column: name, refusal: refusal(), value: value(), row: key.joined(separator: ", ")))
    }

    private func shown(_ value: borrowing RowValue) -> String {
        var text = ByteSink(capacity: 64)
        writer.write(value, as: .text, into: &text)
        return text.count > Self.maxShownBytes ? "\(text.string.prefix(Self.maxShownBytes))…" : text.string
    }
}

extension TableMigration {
    /// An INSERT without a checksum, of one row that has only the known values of added columns; nil if there are none.
    func addedValues() throws(CodecError) -> (bytes: [UInt8], event: RowsEvent, plan: RowPlan)? {
        var (image, columns) = (Image(), [UInt8](repeating: 0, count: (sources.count + 7) / 8))
        for case (let index, .added(.value(let value))) in sources.enumerated() {
            image.append(value, kinds[index])
            columns[index / 8] |= 1 << (index % 8)
        }
        guard image.count > 0 else { return nil }
        var head: [UInt8] = []
        head.append(littleEndian: map.tableID, count: 6)
        head.append(littleEndian: RowsEvent.Flags.statementEnd.rawValue)
        head.append(lengthEncoded: UInt64(sources.count))
        var body = ByteSink(capacity: 64)
        body.append(contentsOf: head + columns)
        image.write(to: &body)
        var bytes: [UInt8] = []
        EventHeader(type: .writeRowsV1, serverID: 0, eventLength: UInt32(EventHeader.byteCount + body.count)).encode(into: &bytes)
        bytes += body.bytes.array
        let event = try RowsEvent(decoding: bytes.span.bytes, checksum: .none)
        return (bytes, event, try plan(for: event, columns: columns))
    }
}

/// The values of a row before or after its change, as a row event has them.
private struct Image {
    private var nulls: [UInt8] = []
    private var bytes: [UInt8] = []
    private(set) var count = 0

    mutating func removeAll() {
        nulls.removeAll(keepingCapacity: true)
        bytes.removeAll(keepingCapacity: true)
        count = 0
    }

    mutating func appendNull() {
        if count % 8 == 0 { nulls.append(0) }
        nulls[count / 8] |= 1 << (count % 8)
        count += 1
    }

    mutating func append(_ value: [UInt8], _ kind: ColumnKind) {
        if count % 8 == 0 { nulls.append(0) }
        count += 1
        var length = value.count
        var isMarked = false
        switch kind {
        // Servers leave out the zeros at the end.
        case .fixedBinary, .address: length = value.lastIndex { $0 != 0 }.map { $0 + 1 } ?? 0
        // A first byte of 0 says that the value is not compressed.
        case .compressed: isMarked = length > 0
        default: break
        }
        if case .prefixed(let prefix) = kind.layout { bytes.append(littleEndian: UInt64(length + (isMarked ? 1 : 0)), count: prefix) }
        if isMarked { bytes.append(0) }
        bytes.append(contentsOf: value.prefix(length))
    }

    func write(to sink: inout ByteSink) {
        sink.append(contentsOf: nulls)
        sink.append(contentsOf: bytes)
    }
}

extension RowPlan.Image {
    /// The place of each column of the table in the image.
    fileprivate func places(_ count: Int) -> [Int?] {
        var places = [Int?](repeating: nil, count: count)
        for (place, column) in columns.enumerated() { places[column.index] = place }
        return places
    }
}
