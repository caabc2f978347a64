/// A TABLE_MAP event. It describes the columns of a table and comes before the row events, which refer to the table by its id.
///
///     let table = try TableMapEvent(decoding: event, checksum: .crc32)
///     table.columns[0].name   // "id", with binlog_row_metadata=FULL
///
/// If the event does not contain everything, fill in `columns` from a schema before you make a ``RowPlan``.
/// Source: `Table_map_event` in MySQL's `rows_event.h` and `.cpp`.
public struct TableMapEvent: Hashable, Sendable {
    /// The most columns that servers allow in one table.
    public static let maxColumns = 4096

    /// The id by which the next row events refer to the table; below 2^48. It is valid only in its own file.
    public var tableID: UInt64
    public var flags: UInt16
    public var database: String
    public var table: String
    public var columns: [Column]
    /// The columns of the primary key, in its order; empty if the table has none, or if it is not known.
    public var primaryKey: [KeyPart] = []
    /// What happened to the table later, if it is different today. SQL that runs today depends on it. The event never contains it.
    public var fate: TableFate?

    /// `TM_GENERATED_INVISIBLE_PK_F` in MySQL.
    package static let generatedKeyFlag: UInt16 = 1 << 2
    /// Whether the first column is a generated invisible primary key. Only for events of MySQL.
    package var hasGeneratedKey: Bool { flags & Self.generatedKeyFlag != 0 }

    /// A column of a primary key.
    public struct KeyPart: Hashable, Sendable {
        /// Which of ``TableMapEvent/columns``, from 0.
        public var column: Int
        /// How much of the column the key uses: characters, or bytes of a binary column; 0 for the whole column.
        public var prefixLength: Int

        public init(column: Int, prefixLength: Int) {
            self.column = column
            self.prefixLength = prefixLength
        }
    }

    /// The types of MariaDB's plugins that the event shows as BINARY.
    public enum AddressKind: Hashable, Sendable {
        case uuid, inet4, inet6

        package var byteCount: Int { self == .inet4 ? 4 : 16 }
    }

    /// A column, as far as it is known.
    public struct Column: Hashable, Sendable {
        /// The column's real type. The event has ENUM and SET as STRING, but here they are ENUM and SET.
        public var type: ColumnType
        /// The metadata of the type: bytes of a length prefix (BLOB, JSON, GEOMETRY, VECTOR), greatest length in bytes (VARCHAR, STRING), bits
        /// (BIT), digits of a fraction (TIME2, DATETIME2, TIMESTAMP2), bytes (ENUM, SET, FLOAT, DOUBLE), precision × 256 + scale (DECIMAL); 0
        /// for types without metadata.
        public var metadata: Int
        public var isNullable: Bool
        /// Nil if the event does not contain it, as before MySQL 8.0.
        public var isUnsigned: Bool?
        /// The collation's id, for text, ENUM and SET columns; nil if the event does not contain it.
        public var collation: UInt64?
        /// Known with binlog_row_metadata=FULL, or from a schema.
        public var name: String?
        /// The values of an ENUM or SET in their order, each in the column's charset, or in ``labelCharset``.
        public var labels: [[UInt8]] = []
        /// The charset of the labels if they come from a schema; nil for the column's charset.
        public var labelCharset: Charset?
        /// `Field::geometry_type`: 0 GEOMETRY, 1 POINT, 2 LINESTRING, 3 POLYGON, 4 to 6 their multiples, 7 a collection.
        public var geometryType: UInt64?
        public var isVisible: Bool?
        /// Whether a schema says that it is a generated column. The event never contains this.
        public var isGenerated = false
        /// The number of dimensions of a VECTOR column.
        public var dimensions: UInt64?
        /// Digits of a fraction in MariaDB's own temporal formats (mysql56_temporal_format=OFF), 0 to 6. The event never contains them, and rows
        /// with such columns cannot be read without them, so they must come from a schema.
        public var fractionDigits = 0
        /// The most digits that a FLOAT has before the point: 6 in FLOAT(8,2), `Int.max` in a plain FLOAT. The event never contains this; it can
        /// come from a schema.
        public var wholeDigits: Int?
        /// The type of MariaDB's UUID, INET4 and INET6 columns, which the event shows as BINARY. It can come from a schema.
        public var address: AddressKind?
        /// The SQL expression that an INSERT gives to the column if a row does not have it; nil for its default. See ``TableMigration``.
        package var insertedExpression: String?
        package var use = ColumnUse()

        /// The charset of the collation; ``Charset/unknown`` if that is not known.
        public var charset: Charset { collation.map { Charset(collation: $0) } ?? .unknown }
    }

    /// Reads a whole event.
    ///
    /// - Parameters:
    ///   - tableIDByteCount: 6, or 4 if the file's FORMAT_DESCRIPTION gives the event's type a post-header of 6 bytes.
    ///   - isMariaDB: Whether MariaDB wrote the event. Its lists of collations include GEOMETRY columns.
    /// - Throws: ``CodecError``: `invalid` for a metadata block that does not fit the types, `unsupported` for a type that is not known.
    public init(decoding event: RawSpan, checksum: ChecksumAlgorithm, tableIDByteCount: Int = 6, isMariaDB: Bool = false) throws(CodecError)
    {
        var reader = ByteReader(try eventBody(event, is: .tableMap, checksum: checksum))
        try self.init(namesIn: &reader, tableIDByteCount: tableIDByteCount)
        try decodeColumns(&reader, isMariaDB: isMariaDB)
    }

    /// Reads the body of an event up to its columns.
    init(namesIn reader: inout ByteReader, tableIDByteCount: Int) throws(CodecError) {
        tableID = try reader.integer(byteCount: tableIDByteCount)
        flags = try reader.uint16()
        database = try reader.bytes(Int(try reader.uint8())).string
        try reader.skip(1)
        table = try reader.bytes(Int(try reader.uint8())).string
        try reader.skip(1)
        columns = []
    }

    /// Reads the rest of the body.
    mutating func decodeColumns(_ reader: inout ByteReader, isMariaDB: Bool) throws(CodecError) {
        let count = try reader.lengthEncodedInteger()
        guard count <= UInt64(Self.maxColumns) else {
            throw CodecError(.invalid, at: EventHeader.byteCount + reader.offset, "invalid column count \(count) in a TABLE_MAP event")
        }
        let types = try reader.bytes(Int(count))
        var metadata = ByteReader(try reader.lengthEncodedBytes())
        columns.reserveCapacity(Int(count))
        for index in 0..<Int(count) {
            columns.append(try Column(type: ColumnType(rawValue: types.byte(at: index)), metadata: &metadata))
        }
        let nullable = try reader.bytes((Int(count) + 7) / 8)
        for index in 0..<Int(count) { columns[index].isNullable = nullable.byte(at: index / 8) >> UInt8(index % 8) & 1 == 1 }
        while !reader.isAtEnd {
            let field = try reader.uint8()
            try decodeOptional(field, ByteReader(try reader.lengthEncodedBytes()), isMariaDB: isMariaDB)
        }
        if isMariaDB { markHashColumns() }
    }
}

extension TableMapEvent.Column {
    /// A column of which only the type is known.
    package init(type: ColumnType, metadata: Int, isNullable: Bool, collation: UInt64? = nil) {
        self.type = type
        self.metadata = metadata
        self.isNullable = isNullable
        self.collation = collation
    }

    /// Reads one column's part of the metadata block (`read_field_metadata` in `rpl_utility`, `Field::save_field_metadata`).
    fileprivate init(type: ColumnType, metadata reader: inout ByteReader) throws(CodecError) {
        self.type = type
        metadata = 0
        isNullable = false
        switch type {
        case .tiny, .short, .int24, .long, .longLong, .null, .timestamp, .date, .newDate, .time, .dateTime, .year, .decimal: break
        case .float, .double, .timestamp2, .dateTime2, .time2, .tinyBlob, .blob, .mediumBlob, .longBlob, .geometry, .json, .vector,
            .blobCompressed:
            metadata = Int(try reader.uint8())
        case .varchar, .varcharCompressed: metadata = Int(try reader.uint16())
        case .bit:
            let bits = Int(try reader.uint8())
            metadata = Int(try reader.uint8()) * 8 + bits
        case .newDecimal:
            metadata = Int(try reader.uint8()) << 8
            metadata |= Int(try reader.uint8())
        case .enumeration, .set:
            try reader.skip(1)
            metadata = Int(try reader.uint8())
        case .string, .varString:
            let first = try reader.uint8()
            let second = try reader.uint8()
            if first & 0x30 != 0x30 {
                // A CHAR that may be longer than 255 bytes keeps bits 8 and 9 of its length, inverted, inside its type.
                self.type = ColumnType(rawValue: first | 0x30)
                metadata = Int(second) | (Int(first & 0x30) ^ 0x30) << 4
            } else {
                self.type = ColumnType(rawValue: first)
                metadata = Int(second)
            }
            guard self.type == .string || self.type == .varString || self.type == .enumeration || self.type == .set else {
                throw CodecError(.invalid, at: reader.offset, "invalid type \(self.type.rawValue) for a string column")
            }
        case .typedArray:
            // The type of the elements and its metadata; a VARCHAR's length has three bytes here. The values are JSON.
            let element = ColumnType(rawValue: try reader.uint8())
            guard element != .typedArray else { throw CodecError(.invalid, at: reader.offset, "invalid column type: nested array") }
            if element == .varchar { try reader.skip(3) } else { _ = try Self(type: element, metadata: &reader) }
            metadata = 4
        default: throw CodecError(.unsupported, at: reader.offset, "unknown column type \(type.rawValue)")
        }
    }
}
