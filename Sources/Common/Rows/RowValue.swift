/// One value of a row: its bytes in the event, and the type of its column.
///
/// It points into its event and its plan, and is valid until the reader moves to the next row.
public struct RowValue: BitwiseCopyable, ~Escapable {
    let column: UnsafePointer<ColumnPlan>
    private let start: UnsafeRawPointer
    private let count: Int
    public let isNull: Bool
    /// Whether the bytes are not a value of the column but a list of changes to the before image's JSON.
    public let isPartial: Bool
    /// The before image's JSON, to which a partial value is applied; nil if the before image does not have it.
    let base: UnsafeRawBufferPointer?

    @inline(__always)
    @_lifetime(immortal)
    init(
        _ column: UnsafePointer<ColumnPlan>, start: UnsafeRawPointer, count: Int, isNull: Bool, isPartial: Bool,
        base: UnsafeRawBufferPointer?
    ) {
        self.base = base
        self.column = column
        self.start = start
        self.count = count
        self.isNull = isNull
        self.isPartial = isPartial
    }

    @inline(__always)
    package var raw: UnsafeRawBufferPointer { UnsafeRawBufferPointer(start: start, count: count) }

    /// The bytes as a row image has them, with their length in front if the type has one; empty for NULL.
    package var encoded: UnsafeRawBufferPointer {
        let lengthBytes = isNull ? 0 : max(0, -Int(column.pointee.layout))
        return UnsafeRawBufferPointer(start: start - lengthBytes, count: count + lengthBytes)
    }

    /// Which column of the table it is, from 0.
    public var columnIndex: Int { column.pointee.index }
    public var kind: ColumnKind { column.pointee.kind }
    public var charset: Charset { column.pointee.charset }

    /// The bytes without a length in front; empty for NULL.
    public var bytes: RawSpan {
        @_lifetime(copy self) get { _overrideLifetime(RawSpan(_unsafeBytes: raw), copying: self) }
    }

    /// The integer of an integer, BIT, YEAR, ENUM or SET column; nil for NULL and other kinds.
    ///
    /// A negative integer is sign-extended. If ``ColumnKind/integer(byteCount:isUnsigned:)`` says that the column is signed, convert it with
    /// `Int64(bitPattern:)`.
    public var integer: UInt64? {
        if isNull { return nil }
        switch column.pointee.kind {
        case .integer(let byteCount, let isUnsigned):
            let value = littleEndian(raw)
            if isUnsigned { return value }
            let unused = UInt64(64 - 8 * Int(byteCount))
            return UInt64(bitPattern: Int64(bitPattern: value << unused) >> Int64(unused))
        case .enumeration, .set: return littleEndian(raw)
        case .bit: return bigEndian(raw)
        case .year: return raw[0] == 0 ? 0 : 1900 + UInt64(raw[0])
        default: return nil
        }
    }

    /// The value that a negative integer has if its column is unsigned. Nil if the value is not negative, or if the binlog or a schema shows
    /// whether the column is unsigned.
    public var unsignedReading: UInt64? {
        guard !isNull, column.pointee.isSignUnknown, let integer, Int64(bitPattern: integer) < 0 else { return nil }
        return littleEndian(raw)
    }

    /// Whether two whole values of a column are the same, byte for byte.
    public func isSame(as other: borrowing RowValue) -> Bool {
        isNull == other.isNull && !isPartial && bytes.isEqual(to: other.bytes)
    }

    /// Whether it is a JSON document that consists of `null`, which is not the same as SQL's NULL.
    public var isJSONNull: Bool {
        guard !isNull, !isPartial, column.pointee.isPlainJSON else { return false }
        let value = JSONB.Value(document: raw)
        return value.type == JSONB.literal && value.bytes.first == JSONB.null
    }

    /// The number of a FLOAT or DOUBLE column; nil for NULL and other kinds.
    public var floatingPoint: Double? {
        if isNull { return nil }
        switch column.pointee.kind {
        case .float: return Double(Float(bitPattern: UInt32(truncatingIfNeeded: littleEndian(raw))))
        case .double: return Double(bitPattern: littleEndian(raw))
        default: return nil
        }
    }

    /// The whole seconds of a TIMESTAMP; 0 for the zero date, nil for NULL and other kinds.
    package var secondsSince1970: UInt64? {
        if isNull { return nil }
        switch column.pointee.kind {
        case .timestamp, .mariaTimestamp: return bigEndian(UnsafeRawBufferPointer(rebasing: raw[..<4]))
        case .oldTimestamp: return littleEndian(raw)
        default: return nil
        }
    }

    /// Calls `body` with the whole binary JSON of a JSON value. For a partial value, this is the before image's JSON with the changes applied.
    ///
    /// - Throws: `invalid` if the bytes are not JSON; `unsupported` for a partial value without a before image.
    func withWholeJSON<Result>(
        _ body: (UnsafeRawBufferPointer) throws(CodecError) -> Result
    ) throws(CodecError) -> Result {
        guard isPartial else { return try body(raw) }
        var document = ByteSink(capacity: count + (base?.count ?? 0))
        try appendWholeJSON(to: &document)
        return try document.bytes.withUnsafeBytes { bytes throws(CodecError) in try body(bytes) }
    }

    /// Appends the whole binary JSON of a partial value; see ``withWholeJSON(_:)``.
    package func appendWholeJSON(to sink: inout ByteSink) throws(CodecError) {
        guard let base else {
            throw CodecError(.unsupported, at: 0, "the event has a partial JSON update, but not the original JSON value")
        }
        try JSONDiff.apply(raw, to: base, into: &sink)
    }

    /// Whether the SQL expression of the value creates exactly this value. It does not if JSON has an opaque value of a type that SQL cannot
    /// create.
    public func isExactInSQL() throws(CodecError) -> Bool {
        guard !isNull, column.pointee.isPlainJSON else { return true }
        return try withWholeJSON { document throws(CodecError) in try JSONBWriter.isExactInSQL(document) }
    }
}
