import Common

/// Makes a ``RowChange`` of each row of an event, one at a time.
final class RowChangeDecoder {
    private var format: FormatDescriptionEvent?
    private var decoder: RowDecoder?
    private var writer = ValueWriter()
    private var text = ByteSink(capacity: 1 << 10)
    /// The rows of the current event that were not returned yet; nil if there are none.
    private var rest: (event: RowsEvent, plan: RowPlan)?
    private var columnNames: [String]?

    /// Sets the format of the next events.
    func adopt(_ format: FormatDescriptionEvent?) {
        guard format != self.format else { return }
        self.format = format
        decoder = format.map { RowDecoder(format: $0) }
    }

    /// Takes the next event of a transaction, after it was decompressed.
    func take(_ header: EventHeader, _ event: RawSpan, checksum: ChecksumAlgorithm) throws(CodecError) {
        if header.type == .tableMap { try decoder?.addTable(event, checksum: checksum) }
        guard header.rowsType != nil else { return }
        rest = try decoder?.plan(for: event, checksum: checksum)
        let columns = rest?.plan.table.columns ?? []
        let names = columns.compactMap(\.name)
        columnNames = names.count == columns.count ? names : nil
    }

    /// The next row of the event that was taken last; nil after the last one.
    func next(in event: RawSpan, of transaction: CommitFinder.Transaction) throws(CodecError) -> RowChange? {
        guard let (head, plan) = rest else { return nil }
        rest = nil
        var rows = try RowReader(event, event: head, plan: plan)
        guard try rows.next() else { return nil }
        if case let end = max(rows.beforeRange.upperBound, rows.afterRange.upperBound), end < head.rows.upperBound {
            var later = head
            later.rows = end..<head.rows.upperBound
            rest = (later, plan)
        }
        let table = plan.table
        var before = [RowChange.Value](repeating: .absent, count: head.hasBefore ? table.columns.count : 0)
        var after = [RowChange.Value](repeating: .absent, count: head.hasAfter ? table.columns.count : 0)
        for index in 0..<rows.beforeCount { before[rows.before(index).columnIndex] = try value(rows.before(index)) }
        for index in 0..<rows.afterCount { after[rows.after(index).columnIndex] = try value(rows.after(index)) }
        return RowChange(
            gtid: transaction.gtid, commitMicroseconds: transaction.commitMicroseconds, database: table.database, table: table.table,
            columnNames: columnNames, kind: !head.hasBefore ? .insert : head.hasAfter ? .update : .delete, before: before, after: after)
    }

    private func value(_ value: borrowing RowValue) throws(CodecError) -> RowChange.Value {
        if value.isNull { return .null }
        text.removeAll(keeping: BinlogFile.bufferBytes)
        switch value.kind {
        case .null: return .null
        case .integer(_, let isUnsigned):
            let bits = value.integer ?? 0
            if let unsigned = value.unsignedReading {
                return .integerOfUnknownSign(ifSigned: Int64(bitPattern: bits), ifUnsigned: unsigned)
            }
            return .integer(isUnsigned ? Int128(bits) : Int128(Int64(bitPattern: bits)))
        case .float, .double: return .double(value.floatingPoint ?? 0)
        case .decimal:
            _ = writer.write(plain: value, into: &text)
            return .decimal(text.string)
        case .date, .time, .dateTime, .timestamp, .oldTime, .oldDateTime, .oldTimestamp, .mariaTime, .mariaDateTime, .mariaTimestamp:
            _ = writer.write(plain: value, into: &text)
            return .temporal(text.string)
        case .json: return try json(value)
        case .bit, .year, .text, .binary, .geometry, .vector, .fixedBinary, .address, .compressed, .enumeration, .set:
            switch writer.write(plain: value, into: &text) {
            case .text: return .text(text.string)
            case .bytes: return .bytes(Array(text.unsafeBytes))
            case .number: return .integer(Int128(value.integer ?? 0))
            }
        }
    }

    private func json(_ value: borrowing RowValue) throws(CodecError) -> RowChange.Value {
        guard !value.hasOnlyChanges else {
            writer.write(value, as: .json, into: &text)
            return .jsonChanges(text.string)
        }
        do { try value.appendJSONText(to: &text) } catch {
            // MySQL 5.7 logs bytes that are not JSON for some virtual columns.
            guard !value.isPartial else { throw error }
            return .bytes(value.bytes.array)
        }
        return .json(text.string)
    }
}
