/// Decodes row events into rows and their values.
///
///     func printRows(of bytes: RawSpan, format: FormatDescriptionEvent, into output: inout ByteSink) throws(CodecError) {
///         var decoder = RowDecoder(format: format)
///         var writer = ValueWriter()
///         var cursor = EventCursor(bytes)
///         while let header = try cursor.next() {
///             if header.type == .tableMap { try decoder.addTable(cursor.event) }
///             guard RowsEvent.action(of: header.type) != nil else { continue }
///             guard let plan = try decoder.plan(for: cursor.event) else { continue }
///             var rows = try decoder.rows(of: cursor.event, plan: plan)
///             while try rows.next() {
///                 for index in 0..<rows.afterCount {
///                     writer.write(rows.after(index), as: .text, into: &output)
///                     output.append(" ")
///                 }
///             }
///         }
///     }
///
/// It keeps the tables that a statement has mapped, and the ``RowPlan`` of each table. Use one decoder for each thread.
public struct RowDecoder {
    /// The table id of an event that has no rows and only ends a statement.
    @inlinable public static var dummyTableID: UInt64 { 0xffff_ffff_ffff }
    /// The most tables that are kept, and the most columns of all these tables together: about 100 MB. Tables with the same columns share
    /// them. Servers map far fewer in one statement.
    public static let maxTables = 1 << 15
    public static let maxColumns = 1 << 18

    private let checksum: ChecksumAlgorithm
    private let format: FormatDescriptionEvent
    private let isMariaDB: Bool
    private let namesLabels: Bool
    private var tables = TableCache<Table>(maxCount: maxTables, maxWeight: maxColumns)
    private var shapes: TableShapes = TableShapes()

    /// A mapped table, with the bytes of its last TABLE_MAP and of the head of its last row event. The next events often begin with the same
    /// bytes, and comparing bytes is cheaper than decoding them.
    private final class Table {
        private static let maxEarlierHeads: Int = 3

        let map: TableMapEvent
        let id: UInt64
        /// The body of the TABLE_MAP.
        let body: [UInt8]
        let shared: SharedColumns?
        @exclusivity(unchecked) private(set) var rows: RowsHead?
        /// The heads before ``rows``. Applications insert, update and delete by turns.
        @exclusivity(unchecked) private var earlierHeads: [RowsHead] = []

        init(_ map: TableMapEvent, body: [UInt8], shared: SharedColumns?) {
            self.shared = shared
            self.map = map
            id = map.tableID
            self.body = body
        }

        func has(body other: RawSpan) -> Bool { other.byteCount == body.count && other.begins(with: body) }

        /// Its memory, in columns. The body takes as much as a column for each 256 bytes.
        var weight: Int { shared == nil ? map.columns.count : min(map.columns.count, 1 + body.count / 256) }

        /// The known head with which the body of a row event begins; nil if there is none.
        @inline(__always)
        func head(of body: RawSpan, _ type: EventType) -> RowsHead? {
            if let rows, rows.begins(body, of: type) { return rows }
            for index in earlierHeads.indices where earlierHeads[index].begins(body, of: type) { return earlierHeads[index] }
            return nil
        }

        /// The plan of a known head that fits an event; nil if there is none.
        func plan(for event: RowsEvent) -> RowPlan? {
            rows?.plan.fits(event) == true ? rows?.plan : earlierHeads.last { $0.plan.fits(event) }?.plan
        }

        func add(_ head: RowsHead) {
            guard let earlier = exchange(&rows, with: head) else { return }
            if earlierHeads.count == Self.maxEarlierHeads { earlierHeads.removeFirst() }
            earlierHeads.append(earlier)
        }
    }

    /// - Parameter namesLabels: Whether ``ValueFormat/sql`` writes ENUM and SET values as labels, if the labels are known, and not as numbers.
    ///   After ALTER TABLE changes the list of labels, the numbers mean other labels.
    public init(format: FormatDescriptionEvent, namesLabels: Bool = false) {
        self.format = format
        self.namesLabels = namesLabels
        checksum = format.checksum ?? .none
        isMariaDB = ServerVersion(parsing: format.serverVersion).isMariaDB
    }

    /// Adds the table of a TABLE_MAP event.
    ///
    /// - Parameters:
    ///   - checksum: The checksum algorithm of the event; nil means the one that the file's FORMAT_DESCRIPTION names. Events from inside a
    ///     compressed event have no checksum.
    ///   - adjust: Fills in what the event does not contain, from a schema. It is not called again if the next event of the table has the same
    ///     bytes.
    @discardableResult
    public mutating func addTable(
        _ event: RawSpan, checksum: ChecksumAlgorithm? = nil, adjust: (inout TableMapEvent) -> Void = { _ in }
    ) throws(CodecError) -> TableMapEvent {
        let checksum = checksum ?? self.checksum
        if let known = try known(event, checksum) { return known.map }
        let body = try eventBody(event, is: .tableMap, checksum: checksum)
        let (map, shared) = try shapes.table(in: body, tableIDByteCount: tableIDByteCount(.tableMap), isMariaDB: isMariaDB, adjust: adjust)
        if tables.find(map.tableID)?.map != map {
            let table = Table(map, body: body.array, shared: shared)
            tables.insert(table, for: map.tableID, weight: table.weight)
        }
        return map
    }

    /// The columns of a table that was added; nil if it shares them with no other table.
    package mutating func sharedColumns(of id: UInt64) -> SharedColumns? { tables.find(id)?.shared }

    /// The table id of a TABLE_MAP event, if the event equals the last one of its table and need not be added again; else nil.
    public mutating func knownTable(_ event: RawSpan, checksum: ChecksumAlgorithm? = nil) throws(CodecError) -> UInt64? {
        try known(event, checksum ?? self.checksum)?.id
    }

    /// The table of the event, if its last TABLE_MAP had the same bytes; else nil.
    @inline(__always)
    private mutating func known(_ event: RawSpan, _ checksum: ChecksumAlgorithm) throws(CodecError) -> Table? {
        let body = try eventBody(event, is: .tableMap, checksum: checksum)
        var reader = ByteReader(body)
        guard let table = tables.find(try reader.integer(byteCount: tableIDByteCount(.tableMap))) else { return nil }
        return table.has(body: body) ? table : nil
    }

    /// Forgets every table. Call this before another file: the same table id may mean another table there.
    public mutating func forgetTables() { tables.removeAll() }

    /// Takes over the ``SharedColumns`` of the decoder of an earlier file, before any table is added. That decoder must not be used again.
    ///
    /// - Returns: false if they do not fit this decoder, or leave no room for others.
    package mutating func inheritColumns(from earlier: RowDecoder) -> Bool {
        guard earlier.isMariaDB == isMariaDB, earlier.namesLabels == namesLabels, !earlier.shapes.isFull else { return false }
        shapes = earlier.shapes
        return true
    }

    /// Reads the head of a row event and finds or makes the plan for its rows; nil for an event that only ends a statement.
    ///
    /// - Parameter checksum: The checksum algorithm of the event; nil means the one that the file's FORMAT_DESCRIPTION names.
    /// - Throws: `invalid` if no TABLE_MAP has named its table.
    public mutating func plan(
        for event: RawSpan, checksum: ChecksumAlgorithm? = nil
    ) throws(CodecError) -> (event: RowsEvent, plan: RowPlan)? {
        let checksum = checksum ?? self.checksum
        guard let head = try head(of: event, checksum: checksum) else { return nil }
        return (head.decoded(event, checksum: checksum), head.plan)
    }

    /// Like ``plan(for:checksum:)``, but returns the same object as long as the events of a table have the same head.
    package mutating func head(of event: RawSpan, checksum: ChecksumAlgorithm) throws(CodecError) -> RowsHead? {
        let header = try EventHeader(decoding: event)
        let body = try eventBody(event, header: header, checksum: checksum)
        var reader = ByteReader(body)
        let table = tables.find(try reader.integer(byteCount: tableIDByteCount(header.type)))
        if let known = table?.head(of: body, header.type) { return known }
        return try decodeHead(of: event, header.type, checksum, table)
    }

    @inline(never)
    private func decodeHead(
        of event: RawSpan, _ type: EventType, _ checksum: ChecksumAlgorithm, _ table: Table?
    ) throws(CodecError) -> RowsHead? {
        let rows = try RowsEvent(decoding: event, checksum: checksum, postHeaderLength: format.postHeaderLength(of: type))
        if rows.tableID == Self.dummyTableID { return nil }
        guard let table else {
            throw CodecError(.invalid, at: EventHeader.byteCount, "no TABLE_MAP event for table id \(rows.tableID)")
        }
        let plan = try plan(for: rows, of: table)
        let head = RowsHead(rows, type, bytes: event.extracting(EventHeader.byteCount..<rows.rows.lowerBound).array, plan: plan)
        table.add(head)
        return head
    }

    private func plan(for rows: RowsEvent, of table: Table) throws(CodecError) -> RowPlan {
        func make() throws(CodecError) -> RowPlan {
            try RowPlan(table: table.map, event: rows, isMariaDB: isMariaDB, namesLabels: namesLabels)
        }
        if let known = table.plan(for: rows) { return known }
        // The labels in a plan depend on what has become of the table.
        guard let shared = table.shared, table.map.fate == nil else { return try make() }
        return try shared.plan(for: table.map, rows, make: make)
    }

    private func tableIDByteCount(_ type: EventType) -> Int { format.postHeaderLength(of: type) == 6 ? 4 : 6 }

    /// The rows of an event that ``plan(for:)`` has read.
    @_lifetime(copy bytes)
    public func rows(of bytes: RawSpan, plan: (event: RowsEvent, plan: RowPlan)) throws(CodecError) -> RowReader {
        try RowReader(bytes, event: plan.event, plan: plan.plan)
    }
}

/// The decoded head of a row event, which stands for all events that begin with the same bytes.
package final class RowsHead {
    /// The first of these events. Only the end of its ``RowsEvent/rows`` differs from the others.
    package let event: RowsEvent
    package let plan: RowPlan
    private let type: EventType
    /// The body up to where the rows begin.
    private let bytes: [UInt8]

    fileprivate init(_ event: RowsEvent, _ type: EventType, bytes: [UInt8], plan: RowPlan) {
        self.event = event
        self.plan = plan
        self.type = type
        self.bytes = bytes
    }

    fileprivate func begins(_ body: RawSpan, of type: EventType) -> Bool {
        type == self.type && body.begins(with: bytes)
    }

    /// Which bytes of a whole event with this head are the rows.
    private func rows(of event: RawSpan, _ checksum: ChecksumAlgorithm) -> Range<Int> {
        self.event.rows.lowerBound..<event.byteCount - checksum.byteCount
    }

    /// What a whole event with this head decodes to.
    package func decoded(_ event: RawSpan, checksum: ChecksumAlgorithm) -> RowsEvent {
        var decoded = self.event
        decoded.rows = rows(of: event, checksum)
        return decoded
    }

    /// Whether a whole event with this head is known to have exactly one row: see ``RowPlan/splitOnlyRow(_:_:)``.
    package func hasOneRow(_ event: RawSpan, checksum: ChecksumAlgorithm) -> Bool {
        plan.splitOnlyRow(event.extracting(rows(of: event, checksum)), self.event.action) != nil
    }
}
