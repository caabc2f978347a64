/// Decodes TABLE_MAP events, so that tables with the same columns share them and their plans.
///
/// A site with a database for each customer has thousands of tables, but few different definitions. A server also maps the same table under
/// new ids if its table definition cache is too small.
struct TableShapes {
    /// The memory for all shapes, as estimated by ``Shape/byteCount``. Further shapes are not shared. None is removed, because tables still
    /// hold its memory.
    private static let maxBytes: Int = 8 << 20
    /// The most different columns that are kept for the same bytes. Without names in the events, unrelated tables may have the same bytes.
    private static let maxVariants: Int = 8

    /// The part of a TABLE_MAP after the table's name.
    private final class Shape {
        let bytes: [UInt8]
        let columns: [TableMapEvent.Column]
        let primaryKey: [TableMapEvent.KeyPart]
        /// The columns after a schema has completed them.
        var variants: [SharedColumns] = []

        init(_ bytes: [UInt8], _ map: TableMapEvent) { (self.bytes, columns, primaryKey) = (bytes, map.columns, map.primaryKey) }

        /// The memory of one variant: a column with its plan takes some hundred bytes, and each label has an allocation of its own.
        var byteCount: Int { 512 + 320 * columns.count + 8 * bytes.count }
    }

    /// By the checksums of their bytes.
    private var shapes: [UInt32: Shape] = [:]
    private var byteCount: Int = 0

    var isFull: Bool { byteCount >= Self.maxBytes }

    /// Reads the body of a TABLE_MAP.
    ///
    /// - Parameter adjust: See ``RowDecoder/addTable(_:checksum:adjust:)``.
    /// - Returns: The table, and its columns unless they are its own.
    mutating func table(
        in body: RawSpan, tableIDByteCount: Int, isMariaDB: Bool, adjust: (inout TableMapEvent) -> Void
    ) throws(CodecError) -> (map: TableMapEvent, shared: SharedColumns?) {
        var reader = ByteReader(body)
        var map = try TableMapEvent(namesIn: &reader, tableIDByteCount: tableIDByteCount)
        let bytes = body.extracting(droppingFirst: reader.offset)
        let key = CRC32.checksum(of: bytes)
        var shape = shapes[key]
        if let known = shape, bytes.byteCount == known.bytes.count, bytes.begins(with: known.bytes) {
            (map.columns, map.primaryKey) = (known.columns, known.primaryKey)
        } else {
            try map.decodeColumns(&reader, isMariaDB: isMariaDB)
            shape = shape == nil && !isFull ? Shape(bytes.array, map) : nil
            if let shape { shapes[key] = shape }
        }
        adjust(&map)
        guard let shape else { return (map, nil) }
        if let shared = shape.variants.first(where: { $0.columns == map.columns }) {
            map.columns = shared.columns
            return (map, shared)
        }
        guard shape.variants.count < Self.maxVariants, !isFull else { return (map, nil) }
        let shared = SharedColumns(map.columns)
        shape.variants.append(shared)
        byteCount += shape.byteCount
        return (map, shared)
    }
}

/// Columns that any number of tables of one ``RowDecoder`` have. They are a key for everything that depends only on the columns.
package final class SharedColumns: Hashable {
    /// With binlog_row_image=MINIMAL, each kind of statement needs another plan.
    private static let maxPlans: Int = 8

    fileprivate let columns: [TableMapEvent.Column]
    private var plans: [RowPlan] = []

    fileprivate init(_ columns: [TableMapEvent.Column]) { self.columns = columns }

    package static func == (left: SharedColumns, right: SharedColumns) -> Bool { left === right }

    package func hash(into hasher: inout Hasher) { hasher.combine(ObjectIdentifier(self)) }

    /// A plan for a table with these columns.
    ///
    /// - Parameter make: Makes the plan if no other table has one that fits the event.
    func plan(for table: TableMapEvent, _ event: RowsEvent, make: () throws(CodecError) -> RowPlan) throws(CodecError) -> RowPlan {
        if let known = plans.first(where: { $0.fits(event) }) { return RowPlan(table: table, sharing: known) }
        let plan = try make()
        if plans.count < Self.maxPlans { plans.append(plan) }
        return plan
    }
}
