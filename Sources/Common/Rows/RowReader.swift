/// Reads the rows of one event: finds where each value of a row begins and ends, and checks each bound once.
///
///     var rows = try decoder.rows(of: event, plan: plan)
///     while try rows.next() {
///         for index in 0..<rows.afterCount { writer.write(rows.after(index), as: .text, into: &output) }
///     }
///
/// It allocates memory once, for the positions of one row's values. Reading a row or a value allocates nothing.
public struct RowReader: ~Copyable, ~Escapable {
    public let event: RowsEvent
    public let plan: RowPlan
    private let bytes: RawSpan
    private let start: UnsafeRawPointer
    private let before: UnsafePointer<ColumnPlan>
    private let after: UnsafePointer<ColumnPlan>
    private let afterSlots: UnsafeMutablePointer<Slot>
    /// How many values the before image has; 0 if the event has no before image.
    public let beforeCount: Int
    /// How many values the after image has; 0 if the event has no after image.
    public let afterCount: Int
    private var position: Int
    private let end: Int
    private var isFirst = true
    /// The positions of the values of the before image, then those of the after image.
    private let slots: UnsafeMutablePointer<Slot>
    /// Which bytes of the event are the images of the current row, their bitmaps of NULLs included; empty for an image that the event
    /// does not have.
    public private(set) var beforeRange = 0..<0
    public private(set) var afterRange = 0..<0

    struct Slot {
        var start: UInt32 = 0
        var count: UInt32 = 0
        var isNull = false
        var isPartial = false
    }

    /// - Parameter bytes: The whole event that `event` was read from, below 4 GiB.
    @_lifetime(copy bytes)
    public init(_ bytes: RawSpan, event: RowsEvent, plan: RowPlan) throws(CodecError) {
        guard plan.fits(event), event.rows.upperBound <= bytes.byteCount, bytes.byteCount <= Int(UInt32.max),
            let start = bytes.withUnsafeBytes(\.baseAddress)
        else {
            throw CodecError(.invalid, at: 0, "the row event does not match its decoding plan")
        }
        self.event = event
        self.plan = plan
        self.bytes = bytes
        self.start = start
        before = UnsafePointer(plan.before.base)
        after = UnsafePointer(plan.after.base)
        beforeCount = event.hasBefore ? plan.before.columns.count : 0
        afterCount = event.hasAfter ? plan.after.columns.count : 0
        position = event.rows.lowerBound
        end = event.rows.upperBound
        let count = plan.before.columns.count + plan.after.columns.count
        slots = .allocate(capacity: max(1, count))
        slots.initialize(repeating: Slot(), count: max(1, count))
        afterSlots = slots + plan.before.columns.count
    }

    deinit { slots.deallocate() }

    /// Moves to the next row; returns false after the last one.
    ///
    /// - Throws: `truncated` if the event ends inside a row.
    public mutating func next() throws(CodecError) -> Bool { try next(cutting: true) }

    /// Moves to the next row as ``next()`` does, but finds only ``beforeRange`` and ``afterRange``, which is several times as fast. The values
    /// of the row must not be read then.
    ///
    /// - Throws: `truncated` if the event ends inside a row.
    public mutating func nextRanges() throws(CodecError) -> Bool { try next(cutting: false) }

    @inline(__always)
    private mutating func next(cutting: Bool) throws(CodecError) -> Bool {
        if position >= end { return try nextEmpty() }
        isFirst = false
        let start = position
        if event.hasBefore {
            try move(behind: plan.before, slots: 0, partialBits: 0, cutting: cutting)
            beforeRange = start..<position
        }
        if event.hasAfter {
            let afterStart = position
            let partialBits = event.action == .partialUpdate ? try partialBits() : 0
            try move(behind: plan.after, slots: plan.before.columns.count, partialBits: partialBits, cutting: cutting)
            afterRange = afterStart..<position
        }
        guard position > start else {
            throw CodecError(.invalid, at: start, "a row event has \(end - start) bytes of rows, but no columns")
        }
        return true
    }

    @inline(__always)
    private mutating func move(behind image: RowPlan.Image, slots first: Int, partialBits: Int, cutting: Bool) throws(CodecError) {
        guard cutting || plan.mayLackDigits else { return try pass(image) }
        try cut(image, slots: first, partialBits: partialBits)
        if plan.mayLackDigits { try checkTemporals(image, slots: first) }
    }

    /// An event whose images have no columns has one row of zero bytes. Servers write it for an INSERT of only default values with
    /// binlog_row_image=MINIMAL.
    private mutating func nextEmpty() throws(CodecError) -> Bool {
        guard isFirst, event.rows.isEmpty, beforeCount + afterCount == 0 else { return false }
        isFirst = false
        beforeRange = position..<position
        afterRange = beforeRange
        return true
    }

    /// Reads the options before a partial after image. Returns the offset of the bitmap that marks partial JSON values; 0 if there is no bitmap.
    private mutating func partialBits() throws(CodecError) -> Int {
        var reader = ByteReader(bytes.extracting(position..<end))
        let options = try reader.lengthEncodedInteger()
        position += reader.offset
        guard options & 1 == 1 else { return 0 }
        let start = position
        position += (plan.after.jsonCount + 7) / 8
        guard position <= end else { throw truncated(at: start) }
        return start
    }

    /// Cuts one image into its values.
    private mutating func cut(_ image: RowPlan.Image, slots firstSlot: Int, partialBits: Int) throws(CodecError) {
        let nullBits = position
        let end = end
        var at = position + image.nullByteCount
        guard at <= end else { throw truncated(at: position) }
        let raw = raw
        let hasNull = raw.hasNull(image, at: nullBits)
        let layouts = image.layouts
        let slots = slots + firstSlot
        for index in 0..<image.columns.count {
            if hasNull, raw.bit(index, from: nullBits) {
                slots[index] = Slot(isNull: true)
                continue
            }
            var count = Int(layouts[index])
            if count < 0 {
                let byteCount = 0 &- count
                guard byteCount <= end &- at else { throw truncated(at: at) }
                count = raw.length(at: at, byteCount: byteCount)
                at &+= byteCount
            }
            guard count <= end &- at else { throw truncated(at: at) }
            slots[index] = Slot(start: UInt32(truncatingIfNeeded: at), count: UInt32(truncatingIfNeeded: count))
            at &+= count
        }
        position = at
        if partialBits != 0 { markPartial(image, slots, bits: partialBits) }
    }

    /// Marks the values that are lists of changes to a JSON value. The bitmap has a bit for every JSON column of the table, even if the image
    /// does not have the column.
    private func markPartial(_ image: RowPlan.Image, _ slots: UnsafeMutablePointer<Slot>, bits: Int) {
        var json = 0
        var tableColumn = 0
        for index in 0..<image.columns.count where image.base[index].isPlainJSON {
            json += jsonColumns(from: tableColumn, to: image.base[index].index)
            tableColumn = image.base[index].index + 1
            slots[index].isPartial = raw.bit(json, from: bits)
            json += 1
        }
    }

    /// Moves to the end of one image.
    private mutating func pass(_ image: RowPlan.Image) throws(CodecError) {
        do { position = try raw.end(of: image, at: position) } catch { throw truncated(at: error.offset) }
    }

    private var raw: RowBytes { RowBytes(start: start, end: end) }

    private func jsonColumns(from start: Int, to end: Int) -> Int {
        plan.table.columns[start..<end].count { $0.type == .json }
    }

    @inline(never)
    private func truncated(at offset: Int) -> CodecError {
        if plan.mayLackDigits { return lacksDigits(at: offset) }
        return CodecError(
            .truncated, at: offset, "a row of `\(plan.table.database)`.`\(plan.table.table)` extends past the end of its event")
    }

    /// Throws if a TIME or DATETIME value in the format before MySQL 5.6 is not a possible time. Its column then has a fraction that the binlog
    /// does not describe; see ``RowPlan/mayLackDigits``.
    private func checkTemporals(_ image: RowPlan.Image, slots first: Int) throws(CodecError) {
        for index in 0..<image.columns.count where !slots[first + index].isNull {
            let slot = slots[first + index]
            let value = littleEndian(UnsafeRawBufferPointer(start: start + Int(slot.start), count: Int(slot.count)))
            let isPossible =
                switch image.base[index].kind {
                case .oldTime: Self.isClock((Int64(bitPattern: value << 40) >> 40).magnitude, hours: 839)
                case .oldDateTime:
                    value <= 9999_12_31_23_59_59 && value / 1_00_00_00_00 % 100 <= 12 && value / 1_00_00_00 % 100 <= 31
                        && Self.isClock(value % 1_00_00_00, hours: 24)
                default: true
                }
            guard isPossible else { throw lacksDigits(at: Int(slot.start)) }
        }
    }

    /// Whether the decimal digits of a number are a time hhmmss with fewer than `hours` hours.
    private static func isClock(_ value: UInt64, hours: UInt64) -> Bool {
        value / 1_00_00 < hours && value / 100 % 100 < 60 && value % 100 < 60
    }

    private func lacksDigits(at offset: Int) -> CodecError {
        CodecError(
            .unsupported, at: offset,
            "rows of `\(plan.table.database)`.`\(plan.table.table)` cannot be decoded from the binlog alone: the table has TIME, "
                + "DATETIME or TIMESTAMP columns in the pre-5.6 format (mysql56_temporal_format=OFF), whose size depends on their "
                + "fractional precision; specify the table definition with --schema")
    }
}

extension RowReader {
    /// Value `index` of the before image, below ``beforeCount``.
    @inline(__always)
    @_lifetime(borrow self)
    public func before(_ index: Int) -> RowValue {
        precondition(index >= 0 && index < beforeCount)
        return value(before + index, slots[index], base: nil)
    }

    /// Value `index` of the after image, below ``afterCount``. For a JSON column it may be a list of changes to the value in the before image
    /// (``RowValue/isPartial``).
    @inline(__always)
    @_lifetime(borrow self)
    public func after(_ index: Int) -> RowValue {
        precondition(index >= 0 && index < afterCount)
        let slot = afterSlots[index]
        return value(after + index, slot, base: slot.isPartial ? base(of: after[index].index) : nil)
    }

    /// One image of the current row as plain memory, for ``ValueWriter``. Making a ``RowValue`` for each value would take longer than writing
    /// most values.
    struct Image {
        let start: UnsafeRawPointer
        let columns: UnsafePointer<ColumnPlan>
        let slots: UnsafePointer<Slot>
        let count: Int
    }

    var beforeImage: Image { Image(start: start, columns: before, slots: slots, count: beforeCount) }
    var afterImage: Image { Image(start: start, columns: after, slots: afterSlots, count: afterCount) }

    /// The index of a column's value in the before image; nil if the image does not have the column.
    public func beforeIndex(of column: Int) -> Int? { event.hasBefore ? plan.before.index(of: column) : nil }

    /// The index of a column's value in the after image; nil if the image does not have the column.
    public func afterIndex(of column: Int) -> Int? { event.hasAfter ? plan.after.index(of: column) : nil }

    @inline(__always)
    @_lifetime(borrow self)
    private func value(_ column: UnsafePointer<ColumnPlan>, _ slot: Slot, base: UnsafeRawBufferPointer?) -> RowValue {
        RowValue(
            column, start: start + Int(slot.start), count: Int(slot.count), isNull: slot.isNull, isPartial: slot.isPartial, base: base)
    }

    /// The before image's value of a column; nil if the value is NULL or the image does not have the column.
    private func base(of column: Int) -> UnsafeRawBufferPointer? {
        guard let index = plan.before.index(of: column), !slots[index].isNull else { return nil }
        return UnsafeRawBufferPointer(start: start + Int(slots[index].start), count: Int(slots[index].count))
    }
}
