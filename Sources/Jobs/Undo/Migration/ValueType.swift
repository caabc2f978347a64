import Common

/// The values that a column accepts at one time, and their bytes in row events.
struct ValueType: Hashable, Sendable {
    /// Types whose values are converted in the same way.
    enum Family {
        case integer, decimal, floating, bit, year, time, string, enumeration, set, address, json, geometry, vector, unknown
        /// DATE, DATETIME and TIMESTAMP.
        case date
    }

    /// The column in a TABLE_MAP.
    var column: TableMapEvent.Column
    private(set) var kind: ColumnKind
    /// The type for messages.
    private(set) var name = ""
    /// Whether a server has ``column`` for it. If not, the column is only good for writing its values as SQL.
    private(set) var isDescribed = true
    /// The charset of a string, an ENUM or a SET; ``Charset/unknown`` if the binlog does not show it.
    private(set) var charset: Charset
    /// Whether a statement has defined text without showing its charset. Then ``charset`` is ASCII, which the real one has, too.
    private(set) var isCharsetOpen = false
    /// Whether it is CHAR or BINARY, which are padded to their length.
    private(set) var isFixed = false
    /// The limits of a string.
    private(set) var maxCharacters = Int.max
    private(set) var maxBytes = Int.max
    /// The values of an ENUM or SET; empty if they are not known.
    private(set) var labels: [String]
    /// M and D of FLOAT(M,D); empty for other types.
    private(set) var rounding: [Int] = []

    /// A type of which nothing is known.
    static let unknown: ValueType = {
        var type = ValueType(TableMapEvent.Column(type: .null, metadata: 0, isNullable: true))
        type.isDescribed = false
        return type
    }()

    /// A string of any length, in a column that no server has.
    static func string(_ charset: Charset) -> ValueType {
        var type = ValueType(TableMapEvent.Column(type: .blob, metadata: 4, isNullable: true, collation: charset.someCollation))
        type.isDescribed = false
        return type
    }

    init(_ column: TableMapEvent.Column) {
        self.column = column
        kind = (try? ColumnKind(column)) ?? .null
        charset = column.charset
        labels = column.labelTexts
        let (schema, missing) = ColumnSchema.described(by: column)
        name = missing == nil ? schema.fullType : schema.type
        // The type of the elements is not kept.
        isDescribed = column.type != .typedArray
        guard family == .string else { return }
        isFixed = column.type == .string
        if let capacity = schema.capacity {
            maxBytes = capacity
        } else if charset == .binary {
            maxBytes = schema.numbers.first ?? 0
        } else {
            maxCharacters = schema.numbers.first ?? 0
            maxBytes = column.metadata
        }
        if charset != .binary, charset != .unknown { name += " in \(charset.name)" }
    }

    /// - Parameter isCompressed: Whether it is a COMPRESSED column of MariaDB.
    init(_ schema: ColumnSchema, isCompressed: Bool, isMariaDB: Bool) {
        if schema.holdsText, schema.labels.isEmpty, schema.charset == nil || schema.isUnsettled {
            self = .string(schema.charset ?? .unknown)
            (name, isFixed, isCharsetOpen) = (schema.fullType, schema.type == "char", schema.charset == nil)
            charset = schema.charset ?? .ascii
            maxCharacters = schema.numbers.first ?? .max
            maxBytes = schema.capacity ?? .max
        } else if !schema.isUnsettled, let column = TableMapEvent.Column(defining: schema, isCompressed: isCompressed, isMariaDB: isMariaDB)
        {
            self.init(column)
            if family == .floating {
                rounding = schema.numbers
                name = schema.fullType
            }
        } else {
            self = .unknown
        }
    }

    var family: Family {
        switch kind {
        case .integer: .integer
        case .decimal: .decimal
        case .float, .double: .floating
        case .bit: .bit
        case .year: .year
        case .time, .oldTime, .mariaTime: .time
        case .date, .dateTime, .timestamp, .oldDateTime, .oldTimestamp, .mariaDateTime, .mariaTimestamp: .date
        case .text, .binary, .fixedBinary, .compressed: .string
        case .address: .address
        case .enumeration: .enumeration
        case .set: .set
        case .json: .json
        case .geometry: .geometry
        case .vector: .vector
        case .null: .unknown
        }
    }

    var isTimestamp: Bool { column.type == .timestamp || column.type == .timestamp2 }
    var isCompressed: Bool { column.type == .varcharCompressed || column.type == .blobCompressed }
    var hasLabels: Bool { family == .enumeration || family == .set }

    /// Whether every value has the same bytes and the same meaning in another type.
    func isSame(as other: ValueType) -> Bool {
        guard kind == other.kind, column.metadata == other.column.metadata, rounding == other.rounding else { return false }
        switch family {
        case .integer, .decimal, .floating: return column.isUnsigned == other.column.isUnsigned
        case .string:
            return charset == other.charset && isFixed == other.isFixed && maxCharacters == other.maxCharacters
                && maxBytes == other.maxBytes
        case .enumeration, .set: return labels == other.labels
        case .geometry: return column.geometryType == other.column.geometryType
        case .vector: return column.dimensions == other.column.dimensions
        default: return true
        }
    }

    /// The type after CONVERT TO CHARACTER SET.
    ///
    /// - Parameter new: Nil if the charset is not known.
    func converted(to new: Charset?, isMariaDB: Bool) -> ValueType {
        guard family == .string || hasLabels, charset != .binary else { return self }
        guard let new else { return .unknown }
        if hasLabels {
            var type = self
            type.charset = new
            return type
        }
        var (schema, missing) = ColumnSchema.described(by: column)
        // The length of CHAR is in characters, and that of BINARY in bytes.
        if missing == nil, isDescribed, new != .binary, schema.convert(to: new) {
            return ValueType(schema, isCompressed: isCompressed, isMariaDB: isMariaDB)
        }
        var type = ValueType.string(new)
        type.isFixed = isFixed
        if isFixed, new == .binary { type.maxBytes = column.metadata }
        return type
    }
}

extension TableMapEvent.Column {
    /// The column that a server writes into a TABLE_MAP for a definition; nil if that is not known.
    fileprivate init?(defining schema: ColumnSchema, isCompressed: Bool, isMariaDB: Bool) {
        let number = schema.numbers.first ?? 0
        let byteCount = number * (schema.holdsText ? schema.charset?.characterBytes ?? 1 : 1)
        let layout: (type: ColumnType, metadata: Int)
        switch schema.type {
        case "float": layout = (.float, 4)
        case "double": layout = (.double, 8)
        case "decimal" where schema.numbers.count == 2: layout = (.newDecimal, number << 8 | schema.numbers[1])
        case "bit": layout = (.bit, number)
        case "year": layout = (.year, 0)
        case "date": layout = (.date, 0)
        case "time": layout = (.time2, number)
        case "datetime": layout = (.dateTime2, number)
        case "timestamp": layout = (.timestamp2, number)
        case "char" where byteCount < 1024, "binary" where byteCount < 256: layout = (.string, byteCount)
        case "varchar" where byteCount <= 0xffff, "varbinary" where byteCount <= 0xffff:
            layout = isCompressed ? (.varcharCompressed, byteCount + 1) : (.varchar, byteCount)
        case "enum": layout = (.enumeration, schema.labelBytes)
        case "set": layout = (.set, schema.labelBytes)
        case "json": layout = (.json, 4)
        case "vector" where !isMariaDB: layout = (.vector, 4)
        case "uuid", "inet6": layout = (.string, 16)
        case "inet4": layout = (.string, 4)
        default:
            if let type = ColumnSchema.integerTypes.first(where: { $0.value == schema.type })?.key {
                layout = (type, 0)
            } else if let capacity = schema.capacity {
                layout = (isCompressed ? .blobCompressed : .blob, (Int.bitWidth - capacity.leadingZeroBitCount) / 8)
            } else if ColumnSchema.geometryNames.contains(schema.type) {
                layout = (.geometry, 4)
            } else {
                return nil
            }
        }
        self.init(type: layout.type, metadata: layout.metadata, isNullable: true)
        schema.apply(to: &self)
        if type == .vector { dimensions = UInt64(number) }
    }
}
