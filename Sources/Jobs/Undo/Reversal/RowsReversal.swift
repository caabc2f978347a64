import BinlogInput
import Common

/// Creates the row event that undoes another one: an INSERT becomes a DELETE, a DELETE an INSERT, and an UPDATE restores the old values.
/// The rows are in reverse order.
///
/// The event must have passed ``RowSafety``. Unknown parts, such as flags and NDB's own bytes, are copied.
struct RowsReversal: ~Copyable {
    /// Rows that are created before their place is known, and the end of each.
    private var scratch = ByteSink(capacity: 1 << 10)
    private var rowEnds: [Int] = []
    /// Memory of ``scratch`` that is kept for the next event. The rows of longer events are read one by one, and not collected there.
    private static let maxKeptBytes = 1 << 20
    private let backwards = BackwardRows()
    var foreignKeys = ForeignKeyChecks()

    /// Appends the event that undoes another one: header and body. The length includes a checksum, which is not written. The end position
    /// is 0, and the flag for the end of the statement is not set.
    ///
    /// - Parameters:
    ///   - bytes: A whole event.
    ///   - plan: The result of ``RowDecoder/plan(for:checksum:)`` for it.
    ///   - checksum: The checksum of the new event.
    /// - Throws: ``CodecError`` if the rows do not fit their table.
    mutating func append(
        _ bytes: RawSpan, _ header: EventHeader, _ plan: (event: RowsEvent, plan: RowPlan), layout: EventLayout,
        checksum: ChecksumAlgorithm, into sink: inout ByteSink
    ) throws(CodecError) {
        let start = sink.count
        let bitmapByteCount = (plan.event.columnCount + 7) / 8
        let isUpdate = plan.event.hasBefore && plan.event.hasAfter
        let bitmaps = plan.event.rows.lowerBound - bitmapByteCount * (isUpdate ? 2 : 1)
        sink.append(bytes.extracting(0..<bitmaps + bitmapByteCount))
        // The columns of the before image are used for both images: columns that are missing in the after image have not changed.
        if isUpdate { sink.append(bytes.extracting(bitmaps..<bitmaps + bitmapByteCount)) }
        if Self.isToBeCompleted(plan.event) {
            try appendCompletedRows(bytes, plan, into: &sink)
        } else {
            try appendRows(bytes, plan, into: &sink)
        }
        guard let length = UInt32(exactly: sink.count - start + checksum.byteCount) else {
            throw CodecError(.unsupported, at: 0, "the reversed event would exceed the maximum event size")
        }
        var reversed = header
        reversed.type = try Self.reversed(header.type)
        reversed.eventLength = length
        reversed.endPosition = 0
        reversed.flags.subtract([.artificial, .relayLog])
        let flagsOffset = layout.rowFlagsOffset(header.type)
        sink.overwrite(start..<start + bitmaps) { head in
            reversed.write(to: head)
            head[flagsOffset] &= ~UInt8(RowsEvent.Flags.statementEnd.rawValue)
            if !foreignKeys.areMade(for: plan.event) { head[flagsOffset] |= UInt8(RowsEvent.Flags.noForeignKeyChecks.rawValue) }
            if isUpdate, Self.hasExtraData(header.type) { Self.swapPartitions(head, from: flagsOffset + 2) }
        }
    }

    /// Checks the rows like ``append(_:_:_:layout:checksum:into:)``, but writes nothing.
    ///
    /// - Parameter hasReadRows: Whether the caller has read all rows, so that they fit their table.
    /// - Throws: ``CodecError`` if that would throw.
    mutating func check(_ bytes: RawSpan, _ header: EventHeader, _ plan: (event: RowsEvent, plan: RowPlan), hasReadRows: Bool)
        throws(CodecError)
    {
        _ = try Self.reversed(header.type)
        let isToBeCompleted = Self.isToBeCompleted(plan.event)
        if !isToBeCompleted, hasReadRows || plan.plan.splitOnlyRow(bytes.extracting(plan.event.rows), plan.event.action) != nil { return }
        var rows = try RowReader(bytes, event: plan.event, plan: plan.plan)
        if isToBeCompleted {
            while try rows.next() {
                try rows.appendCompletedAfter(to: &scratch)
                scratch.removeAll(keeping: Self.maxKeptBytes)
            }
        } else {
            while try rows.nextRanges() {}
        }
    }

    /// Whether the after images of an update have fewer columns than the before images.
    private static func isToBeCompleted(_ event: RowsEvent) -> Bool {
        event.hasBefore && event.hasAfter && (event.action == .partialUpdate || event.afterColumns != event.beforeColumns)
    }

    private static func hasExtraData(_ type: EventType) -> Bool { type.rawValue >= EventType.writeRows.rawValue }

    private static func reversed(_ type: EventType) throws(CodecError) -> EventType {
        switch type {
        case .writeRowsV0: .deleteRowsV0
        case .deleteRowsV0: .writeRowsV0
        case .writeRowsV1: .deleteRowsV1
        case .deleteRowsV1: .writeRowsV1
        case .writeRows: .deleteRows
        case .deleteRows: .writeRows
        case .updateRowsV0, .updateRowsV1, .updateRows: type
        case .partialUpdateRows: .updateRows
        default: throw CodecError(.invalid, at: 4, "expected row changes, found \(type)")
        }
    }

    // MARK: - Rows

    /// Each row keeps its length, so its place is known: the first row is at the end.
    private func appendRows(_ bytes: RawSpan, _ plan: (event: RowsEvent, plan: RowPlan), into sink: inout ByteSink) throws(CodecError) {
        let count = plan.event.rows.count
        let all = bytes.extracting(plan.event.rows)
        if let middle = plan.plan.splitOnlyRow(all, plan.event.action) {
            sink.append(all.extracting(middle..<count))
            return sink.append(all.extracting(0..<middle))
        }
        _ = try sink.append(capacity: count) { space throws(CodecError) in
            var rows = try RowReader(bytes, event: plan.event, plan: plan.plan)
            var end = count
            while try rows.nextRanges() {
                end -= rows.beforeRange.count
                Self.copy(rows.beforeRange, of: bytes, to: space, at: end)
                end -= rows.afterRange.count
                Self.copy(rows.afterRange, of: bytes, to: space, at: end)
            }
            return count
        }
    }

    @inline(__always)
    private static func copy(_ range: Range<Int>, of bytes: RawSpan, to space: UnsafeMutableRawBufferPointer, at offset: Int) {
        bytes.withUnsafeBytes { source in
            guard !range.isEmpty, let source = source.baseAddress, let target = space.baseAddress else { return }
            (target + offset).copyMemory(from: source + range.lowerBound, byteCount: range.count)
        }
    }

    /// Rows whose after images are completed. Their length is only known afterwards.
    private mutating func appendCompletedRows(
        _ bytes: RawSpan, _ plan: (event: RowsEvent, plan: RowPlan), into sink: inout ByteSink
    ) throws(CodecError) {
        guard bytes.byteCount <= Self.maxKeptBytes else {
            return try backwards.forEach(of: bytes, plan) { row throws(CodecError) in
                try row.appendCompletedAfter(to: &sink)
                sink.append(bytes.extracting(row.beforeRange))
            }
        }
        scratch.removeAll(keeping: Self.maxKeptBytes)
        rowEnds.removeAll(keepingCapacity: true)
        var rows = try RowReader(bytes, event: plan.event, plan: plan.plan)
        while try rows.next() {
            try rows.appendCompletedAfter(to: &scratch)
            scratch.append(bytes.extracting(rows.beforeRange))
            rowEnds.append(scratch.count)
        }
        for index in rowEnds.indices.reversed() {
            let start = index == 0 ? 0 : rowEnds[index - 1]
            sink.append(scratch.bytes.extracting(start..<rowEnds[index]))
        }
    }

    // MARK: - Partitions

    /// The beginning of the extra data in version 2.
    private enum ExtraData {
        static let ndb: UInt8 = 0
        static let partitions: UInt8 = 1
    }

    /// Swaps the old and the new partition of an update. The event was decoded before, so the lengths are valid for its bytes.
    private static func swapPartitions(_ head: UnsafeMutableRawBufferPointer, from start: Int) {
        let length = Int(head[start]) | Int(head[start + 1]) << 8
        let end = start + length
        var offset = start + 2
        while offset < end {
            switch head[offset] {
            case ExtraData.ndb: offset += 1 + Int(head[offset + 1])
            case ExtraData.partitions:
                for index in offset + 1...offset + 2 { head.swapAt(index, index + 2) }
                offset += 5
            // The length of an unknown kind is not known.
            default: return
            }
        }
    }
}

extension EventHeader {
    /// Writes the header over the first bytes of an event.
    func write(to event: UnsafeMutableRawBufferPointer) {
        var offset = 0
        func put<T: FixedWidthInteger>(_ value: T) {
            event.storeBytes(of: value.littleEndian, toByteOffset: offset, as: T.self)
            offset += MemoryLayout<T>.size
        }
        put(timestamp)
        put(type.rawValue)
        put(serverID)
        put(eventLength)
        put(endPosition)
        put(flags.rawValue)
    }
}

/// Whether foreign keys are checked while rows are undone.
struct ForeignKeyChecks {
    /// See ``Plan/keepsLaterRows``.
    var keepsLaterRows = false
    /// Whether MariaDB wrote the rows, and statements with changes by foreign keys are therefore not undone.
    var isMariaDB = false
    /// Whether the server must check that a row which is inserted again, or gets its old values, has its parent.
    var checksParents: Bool = false

    /// Whether foreign keys must be checked to undo the rows of an event.
    ///
    /// If all later changes are undone too, foreign keys are not checked, because the rows return to a state that was valid. A row that was
    /// inserted may have children by then, as foreign_key_checks=0 allows. With checks, the DELETE of this row would also delete the
    /// children, or be refused. There are two exceptions. If the binlog does not contain the changes by foreign keys, undoing an UPDATE
    /// must make these changes again. If later rows are kept, a row to which they refer must not be deleted without a check.
    func areMade(for event: RowsEvent) -> Bool {
        guard !event.flags.contains(.noForeignKeyChecks) else { return false }
        if event.action == .insert { return keepsLaterRows }
        if event.action == .delete { return checksParents }
        return checksParents || !isMariaDB && !event.flags.contains(.showsCascades)
    }
}

/// Passes on the rows of an event from the last to the first. Its memory is kept from one event to the next.
final class BackwardRows {
    /// The end of each row.
    private var ends: [Int] = []

    /// - Parameter plan: The result of ``RowDecoder/plan(for:checksum:)`` for the event.
    func forEach(
        of event: RawSpan, _ plan: (event: RowsEvent, plan: RowPlan), _ body: (borrowing RowReader) throws(CodecError) -> Void
    ) throws(CodecError) {
        ends.removeAll(keepingCapacity: true)
        var rows = try RowReader(event, event: plan.event, plan: plan.plan)
        while try rows.next() { ends.append(max(rows.beforeRange.upperBound, rows.afterRange.upperBound)) }
        for index in ends.indices.reversed() {
            var one = plan.event
            one.rows = (index == 0 ? plan.event.rows.lowerBound : ends[index - 1])..<ends[index]
            var row = try RowReader(event, event: one, plan: plan.plan)
            while try row.next() { try body(row) }
        }
    }
}
