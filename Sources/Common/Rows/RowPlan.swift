/// How to split the rows of one table into values, for one set of columns. A plan is made once, from a TABLE_MAP and the column bitmaps of a row
/// event, and used for every row.
///
/// It owns plain memory that rows and values point into, so a ``RowReader`` keeps it alive.
public final class RowPlan: @unchecked Sendable {
    // This is safe for several threads, because nothing changes after the initializer.
    /// One image's columns, in the order of their values.
    package struct Image {
        package var columns: UnsafeMutableBufferPointer<ColumnPlan>
        /// A pointer to the first column; not read if there are no columns.
        var base: UnsafeMutablePointer<ColumnPlan>
        /// The ``ColumnPlan/layout`` of each column.
        var layouts: UnsafeMutablePointer<Int32>
        /// The steps that lead past an image without NULLs.
        var steps: UnsafeMutableBufferPointer<Step>
        var nullByteCount: Int { (columns.count + 7) / 8 }
        /// The bits in the last byte of the bitmap of NULLs that belong to columns.
        var lastNullBits: UInt8
        var jsonCount: Int

        /// The index of a column's value; nil if the image does not have the column. Most images have all columns.
        @inline(__always)
        func index(of column: Int) -> Int? {
            columns.indices.contains(column) && base[column].index == column ? column : columns.firstIndex { $0.index == column }
        }
    }

    /// Values of fixed length, and then one value with its length before it.
    struct Step {
        var byteCount = 0
        /// Bytes of that length; 0 if no such value follows.
        var lengthByteCount = 0
    }

    public let table: TableMapEvent
    /// The event that the plan was made for.
    private let event: RowsEvent
    package let before: Image
    package let after: Image
    private let labels: [LabelTable]
    /// Whether values of some columns may be longer than the TABLE_MAP shows. These are MariaDB's TIME, DATETIME and TIMESTAMP in the format
    /// before MySQL 5.6. Their size depends on the digits of their fraction, which only a schema contains.
    let mayLackDigits: Bool
    /// The plan that owns the memory of the images and labels; nil if this one does.
    private let owner: RowPlan?

    /// - Parameter namesLabels: See ``RowDecoder/init(format:namesLabels:)``.
    /// - Throws: `invalid` if the event has another number of columns than the table; also the errors of ``ColumnKind``.
    public init(table: TableMapEvent, event: RowsEvent, isMariaDB: Bool = false, namesLabels: Bool = false) throws(CodecError) {
        guard table.columns.count == event.columnCount else {
            throw CodecError(
                .invalid, at: EventHeader.byteCount,
                "the row event has \(event.columnCount) columns, but the table has \(table.columns.count)")
        }
        var columns: [ColumnPlan] = []
        var labels: [LabelTable] = []
        // Everything that can throw comes before the first allocation, because only deinit frees the memory.
        let kinds = try table.columns.map { column throws(CodecError) in try ColumnKind(column) }
        let dependsOnTimeZone = table.dependsOnTimeZone
        for (index, column) in table.columns.enumerated() {
            var plan = ColumnPlan(index: index, kind: kinds[index], charset: column.charset)
            if case .integer = kinds[index] { plan.isSignUnknown = column.isUnsigned == nil }
            plan.isInSessionZone = dependsOnTimeZone && column.isTimestamp
            if !column.labels.isEmpty {
                plan.hasMaskedLabels = column.hasMaskedLabels
                labels.append(LabelTable(column.labels, charset: column.labelCharset ?? column.charset))
                plan.labels = labels[labels.count - 1].pointer
            }
            if namesLabels, let names = SQLLabels(column, today: table.fate?.changedDefinition(of: index)) {
                labels.append(LabelTable(names))
                plan.sqlLabels = labels[labels.count - 1].pointer
            }
            columns.append(plan)
        }
        self.table = table
        self.labels = labels
        mayLackDigits =
            isMariaDB && kinds.contains { [.oldTime, .oldDateTime, .oldTimestamp].contains($0) }
        self.event = event
        owner = nil
        before = Self.image(of: columns, present: event.beforeColumns)
        after = Self.image(of: columns, present: event.afterColumns)
    }

    /// A plan for another table with the same columns.
    init(table: TableMapEvent, sharing other: RowPlan) {
        self.table = table
        (event, before, after, labels, mayLackDigits) = (other.event, other.before, other.after, other.labels, other.mayLackDigits)
        owner = other
    }

    deinit {
        guard owner == nil else { return }
        for image in [before, after] {
            image.base.deallocate()
            image.layouts.deallocate()
            image.steps.deallocate()
        }
        for table in labels { table.deallocate() }
    }

    private static func image(of columns: [ColumnPlan], present: [UInt8]) -> Image {
        let chosen = columns.filter { present[$0.index / 8] >> UInt8($0.index % 8) & 1 == 1 }
        let base = UnsafeMutablePointer<ColumnPlan>.allocate(capacity: max(1, chosen.count))
        let copy = UnsafeMutableBufferPointer(start: base, count: chosen.count)
        _ = copy.initialize(from: chosen)
        let layouts = UnsafeMutablePointer<Int32>.allocate(capacity: max(1, chosen.count))
        layouts.initialize(from: chosen.map(\.layout), count: chosen.count)
        let steps = steps(of: chosen)
        let stepCopy = UnsafeMutableBufferPointer<Step>.allocate(capacity: steps.count)
        _ = stepCopy.initialize(from: steps)
        return Image(
            columns: copy, base: base, layouts: layouts, steps: stepCopy, lastNullBits: 0xFF >> UInt8((8 - chosen.count % 8) % 8),
            jsonCount: columns.count { $0.isPlainJSON })
    }

    private static func steps(of columns: [ColumnPlan]) -> [Step] {
        var steps: [Step] = []
        var step = Step()
        for column in columns {
            if column.layout >= 0 {
                step.byteCount += Int(column.layout)
            } else {
                step.lengthByteCount = -Int(column.layout)
                steps.append(step)
                step = Step()
            }
        }
        if step.byteCount > 0 { steps.append(step) }
        return steps
    }

    /// Whether the plan fits another event on the same table.
    func fits(_ event: RowsEvent) -> Bool {
        self.event.hasSameColumns(as: event)
    }
}

/// What the decoder needs to know about a column. It has no references, so copies are cheap.
package struct ColumnPlan {
    package var index: Int
    var kind: ColumnKind
    var charset: Charset
    /// Bytes of the value. If the value has a length before it, this is the number of bytes of that length, as a negative number.
    var layout: Int32
    var isPlainJSON: Bool
    /// Whether it is unknown if an integer column is unsigned. Its values are then read as signed.
    var isSignUnknown = false
    /// Whether SQL converts a TIMESTAMP to the time zone of its session, which may not be UTC: see ``ColumnUse/zoned``.
    var isInSessionZone = false
    /// See ``TableMapEvent/Column/hasMaskedLabels``.
    var hasMaskedLabels = false
    var labels: UnsafePointer<LabelTable.Header>?
    /// The texts by which SQL names the values; see ``SQLLabels``. Nil if SQL uses their numbers.
    var sqlLabels: UnsafePointer<LabelTable.Header>?

    init(index: Int, kind: ColumnKind, charset: Charset) {
        self.index = index
        self.kind = kind
        self.charset = charset
        switch kind.layout {
        case .fixed(let count): layout = Int32(count)
        case .prefixed(let count): layout = -Int32(count)
        }
        if case .json = kind { isPlainJSON = true } else { isPlainJSON = false }
    }
}

/// The labels of an ENUM or SET, in memory of their own.
struct LabelTable {
    struct Header {
        var count: Int
        var starts: UnsafeMutablePointer<UInt32>
        var bytes: UnsafeMutableRawPointer
        var charset: Charset
        /// See ``SQLLabels/order``.
        var order: UnsafeMutableBufferPointer<UInt8>

        /// Whether each bit of a SET has a label.
        func holds(set bits: UInt64) -> Bool { count >= 64 - bits.leadingZeroBitCount }

        /// Whether label `number`, from 1, has a `?`.
        func isMasked(_ number: UInt64) -> Bool { label(number)?.contains(UInt8(ascii: "?")) ?? false }

        /// Whether the label of a bit of a SET has a `?`.
        func isMasked(set bits: UInt64) -> Bool { (0..<64).contains { bits >> $0 & 1 == 1 && isMasked($0 + 1) } }

        /// Label `number`, from 1; nil if there is none.
        func label(_ number: UInt64) -> UnsafeRawBufferPointer? {
            guard number >= 1, number <= UInt64(count) else { return nil }
            let index = Int(number) - 1
            return UnsafeRawBufferPointer(start: bytes + Int(starts[index]), count: Int(starts[index + 1] - starts[index]))
        }
    }

    let pointer: UnsafePointer<Header>

    /// Converts the labels to UTF-8.
    init(_ labels: [[UInt8]], charset: Charset) {
        let converter = TextConverter(charset)
        self.init(labels, in: .utf8mb4) { _ = converter.convert($0, into: &$1) }
    }

    init(_ names: SQLLabels) { self.init(names.texts, in: names.charset, order: names.order) { $1.append($0) } }

    private init(
        _ labels: [[UInt8]], in charset: Charset, order: [UInt8] = [], append: (UnsafeRawBufferPointer, inout ByteSink) -> Void
    ) {
        var sink = ByteSink(capacity: 256)
        let starts = UnsafeMutablePointer<UInt32>.allocate(capacity: labels.count + 1)
        for (index, label) in labels.enumerated() {
            starts[index] = UInt32(sink.count)
            label.withUnsafeBytes { append($0, &sink) }
        }
        starts[labels.count] = UInt32(sink.count)
        let bytes = UnsafeMutableRawPointer.allocate(byteCount: max(1, sink.count), alignment: 1)
        sink.bytes.withUnsafeBytes { if let start = $0.baseAddress { bytes.copyMemory(from: start, byteCount: $0.count) } }
        let orderCopy = UnsafeMutableBufferPointer<UInt8>.allocate(capacity: order.count)
        _ = orderCopy.initialize(from: order)
        let header = UnsafeMutablePointer<Header>.allocate(capacity: 1)
        header.initialize(to: Header(count: labels.count, starts: starts, bytes: bytes, charset: charset, order: orderCopy))
        pointer = UnsafePointer(header)
    }

    func deallocate() {
        pointer.pointee.starts.deallocate()
        pointer.pointee.bytes.deallocate()
        pointer.pointee.order.deallocate()
        pointer.deallocate()
    }
}
