/// Writes binary JSON as text in the form that MySQL prints, or as an SQL expression that creates the same binary JSON.
struct JSONBWriter {
    /// Bytes of the document that have not been visited.
    private var budget: Int

    /// Whether the text has integers of 64 bits as strings.
    private let quotesInt64: Bool

    private init(_ document: UnsafeRawBufferPointer, quotesInt64: Bool = false) {
        budget = document.count + 16
        self.quotesInt64 = quotesInt64
    }

    /// Appends the text: `{"a": [1, 2.0]}`, well-formed UTF-8.
    ///
    /// - Parameter quotesInt64: Whether integers that the server stores in 64 bits are written as strings, for readers that store numbers as
    ///   doubles.
    /// - Throws: `invalid` if the bytes are not binary JSON. The sink may then have a part of the text.
    static func write(
        text document: UnsafeRawBufferPointer, quotesInt64: Bool = false, into sink: inout ByteSink
    ) throws(CodecError) {
        var writer = JSONBWriter(document, quotesInt64: quotesInt64)
        try writer.write(JSONB.Value(document: document), asSQL: false, &sink)
    }

    /// Appends an SQL expression of type JSON. It is a cast of the text if parsing the text gives the same types. Otherwise it consists of
    /// JSON_OBJECT, JSON_ARRAY and literals; opaque values other than decimals, dates and times become binary strings.
    ///
    /// - Parameter scratch: Used for the text.
    static func write(
        sql document: UnsafeRawBufferPointer, scratch: inout ByteSink, into sink: inout ByteSink
    ) throws(CodecError) {
        let value = JSONB.Value(document: document)
        var writer = JSONBWriter(document)
        if try writer.survivesText(value) {
            scratch.removeAll()
            try write(text: document, into: &scratch)
            sink.append("CAST(")
            scratch.bytes.withUnsafeBytes { sink.append(sqlText: $0) }
            return sink.append(" AS JSON)")
        }
        writer = JSONBWriter(document)
        if value.isContainer { return try writer.write(value, asSQL: true, &sink) }
        sink.append("JSON_EXTRACT(JSON_ARRAY(")
        try writer.write(value, asSQL: true, &sink)
        sink.append("),'$[0]')")
    }

    /// Documents of more bytes are written by ``write(large:into:)``.
    static let maxScratchBytes = 1 << 20
    private static let pieceBytes = 128 << 10

    /// A text that is written in pieces: whether all its pieces are plain, and the sink for them.
    private final class Literal {
        var isPlain = true
        var sink = ByteSink(capacity: 64)
    }

    /// Appends the same cast as ``write(sql:scratch:into:)``, but piece by piece, so that the whole text is never in memory. The text is
    /// generated twice: the first time only to see whether it is plain.
    ///
    /// - Returns: False if parsing the text would not give the same document. In this case, and if the method throws, nothing is appended.
    static func write(large document: UnsafeRawBufferPointer, into sink: inout ByteSink) throws(CodecError) -> Bool {
        var writer = JSONBWriter(document)
        guard try writer.survivesText(JSONB.Value(document: document)) else { return false }
        let literal = Literal()
        try forEachPiece(ofText: document) { if !isPlain($0) { literal.isPlain = false } }
        swap(&literal.sink, &sink)
        defer { swap(&literal.sink, &sink) }
        literal.sink.append(literal.isPlain ? "CAST(_utf8mb4'" : "CAST(_utf8mb4 x'")
        try forEachPiece(ofText: document) { piece in
            if literal.isPlain { literal.sink.append(escaping: piece, quoting: .sql) } else { literal.sink.append(hex: piece) }
        }
        literal.sink.append("' AS JSON)")
        return true
    }

    private static func forEachPiece(
        ofText document: UnsafeRawBufferPointer, _ body: @escaping (UnsafeRawBufferPointer) -> Void
    ) throws(CodecError) {
        var piece = ByteSink(capacity: pieceBytes)
        piece.drain = { $0.withUnsafeBytes(body) }
        try write(text: document, into: &piece)
        piece.bytes.withUnsafeBytes(body)
    }

    /// Types of opaque values that the expression of ``write(sql:scratch:into:)`` creates again. MySQL stores a binary literal in JSON as an
    /// opaque value of type VARCHAR.
    private static let exactTypes: [ColumnType] = [.newDecimal, .date, .time, .dateTime, .varchar]

    /// Whether the SQL expression creates the same binary JSON.
    static func isExactInSQL(_ document: UnsafeRawBufferPointer) throws(CodecError) -> Bool {
        var writer = JSONBWriter(document)
        return try writer.isExact(JSONB.Value(document: document))
    }

    private mutating func isExact(_ value: JSONB.Value) throws(CodecError) -> Bool {
        guard value.isContainer else {
            guard value.type == JSONB.opaque else { return true }
            guard let type = value.bytes.first else { throw JSONB.damaged }
            return Self.exactTypes.contains(ColumnType(rawValue: type))
        }
        let container = try JSONB.Container(value)
        for index in 0..<container.count {
            try spend(container.entrySize)
            if try !isExact(container.value(index)) { return false }
        }
        return true
    }

    private mutating func spend(_ count: Int) throws(CodecError) {
        budget -= count
        if budget < 0 { throw CodecError(.invalid, at: 0, "corrupt binary JSON: values overlap") }
    }

    /// Whether parsing the text of the value gives the same value.
    private mutating func survivesText(_ value: JSONB.Value) throws(CodecError) -> Bool {
        if value.isContainer {
            let container = try JSONB.Container(value)
            for index in 0..<container.count {
                try spend(container.entrySize)
                if try !survivesText(container.value(index)) { return false }
            }
            return true
        }
        switch value.type {
        // A small unsigned number would come back signed.
        case JSONB.uint16, JSONB.uint32, JSONB.opaque: return false
        case JSONB.uint64: return value.bytes.count >= 8 && littleEndian(UnsafeRawBufferPointer(rebasing: value.bytes[..<8])) >> 63 == 1
        case JSONB.double:
            return value.bytes.count < 8
                || Self.isParsedExactly(Double(bitPattern: littleEndian(UnsafeRawBufferPointer(rebasing: value.bytes[..<8]))))
        default: return true
        }
    }

    /// Whether every server parses the text of a double as the same double.
    ///
    /// Before MySQL 9, the JSON parser reads all digits into a double, and divides that by a power of ten. The result is rounded correctly
    /// only if both numbers are exact. They are with at most 15 digits, and at most 22 of them after the point.
    private static func isParsedExactly(_ number: Double) -> Bool {
        let magnitude = number.magnitude
        guard magnitude < 1e14, magnitude >= 1e-7 else { return magnitude == 0 }
        var scale = 1.0
        while magnitude * scale < 1e14 { scale *= 10 }
        return (magnitude * scale).rounded() / scale == magnitude
    }

    private mutating func write(_ value: JSONB.Value, asSQL: Bool, _ sink: inout ByteSink) throws(CodecError) {
        if value.isContainer { return try write(JSONB.Container(value), asSQL: asSQL, &sink) }
        if let length = value.fixedLength {
            guard value.bytes.count >= length else { throw JSONB.damaged }
            return try write(fixed: value.type, UnsafeRawBufferPointer(rebasing: value.bytes[..<length]), asSQL: asSQL, &sink)
        }
        switch value.type {
        case JSONB.string:
            let text = try JSONB.variableLength(value.bytes)
            try spend(text.count)
            write(string: text, asSQL: asSQL, &sink)
        case JSONB.opaque:
            guard let type = value.bytes.first else { throw JSONB.damaged }
            let data = try JSONB.variableLength(UnsafeRawBufferPointer(rebasing: value.bytes.dropFirst()))
            try spend(data.count)
            try write(opaque: type, data, asSQL: asSQL, &sink)
        default: throw CodecError(.invalid, at: 0, "invalid binary JSON type \(value.type)")
        }
    }

    private mutating func write(_ container: JSONB.Container, asSQL: Bool, _ sink: inout ByteSink) throws(CodecError) {
        if asSQL {
            sink.append(container.isObject ? "JSON_OBJECT(" : "JSON_ARRAY(")
        } else {
            sink.append(container.isObject ? UInt8(ascii: "{") : UInt8(ascii: "["))
        }
        for index in 0..<container.count {
            try spend(container.entrySize)
            if index > 0 { sink.append(", ") }
            if container.isObject {
                let key = try container.key(index)
                try spend(key.count)
                write(string: key, asSQL: asSQL, &sink)
                sink.append(asSQL ? ", " : ": ")
            }
            try write(container.value(index), asSQL: asSQL, &sink)
        }
        if asSQL {
            sink.append(UInt8(ascii: ")"))
        } else {
            sink.append(container.isObject ? UInt8(ascii: "}") : UInt8(ascii: "]"))
        }
    }

    private func write(fixed type: UInt8, _ bytes: UnsafeRawBufferPointer, asSQL: Bool, _ sink: inout ByteSink) throws(CodecError) {
        let value = littleEndian(bytes)
        let unused = UInt64(64 - 8 * bytes.count)
        let isQuoted = quotesInt64 && !asSQL && (type == JSONB.int64 || type == JSONB.uint64)
        if isQuoted { sink.append(UInt8(ascii: "\"")) }
        defer { if isQuoted { sink.append(UInt8(ascii: "\"")) } }
        switch type {
        case JSONB.literal:
            switch bytes[0] {
            case JSONB.null: sink.append(asSQL ? "NULL" : "null")
            case JSONB.true: sink.append("true")
            case JSONB.false: sink.append("false")
            default: throw CodecError(.invalid, at: 0, "invalid JSON literal \(bytes[0])")
            }
        case JSONB.int16, JSONB.int32, JSONB.int64:
            if asSQL { sink.append("CAST(") }
            sink.append(decimal: Int64(bitPattern: value << unused) >> Int64(unused))
            if asSQL { sink.append(" AS SIGNED)") }
        case JSONB.uint16, JSONB.uint32, JSONB.uint64:
            if asSQL { sink.append("CAST(") }
            sink.append(decimal: value)
            if asSQL { sink.append(" AS UNSIGNED)") }
        default:
            let number = Double(bitPattern: value)
            if number.isFinite { sink.append(number, style: asSQL ? .literal : .json) } else { sink.append(asSQL ? "NULL" : "null") }
        }
    }

    private func write(string bytes: UnsafeRawBufferPointer, asSQL: Bool, _ sink: inout ByteSink) {
        if asSQL { return sink.append(sqlText: bytes) }
        sink.append(UInt8(ascii: "\""))
        if isASCII(bytes) {
            sink.append(escaping: bytes, quoting: .json)
        } else {
            var start = 0
            var offset = 0
            // Copies well-formed UTF-8, and writes a replacement character for each byte that is not part of it.
            while offset < bytes.count {
                let length = utf8SequenceLength(bytes, at: offset)
                if length == 0 {
                    sink.append(escaping: UnsafeRawBufferPointer(rebasing: bytes[start..<offset]), quoting: .json)
                    sink.append(scalar: 0xfffd)
                    start = offset + 1
                }
                offset += max(1, length)
            }
            sink.append(escaping: UnsafeRawBufferPointer(rebasing: bytes[start...]), quoting: .json)
        }
        sink.append(UInt8(ascii: "\""))
    }

    /// Writes a value of a type that JSON itself does not have (`Json_opaque`, `Json_decimal`, `Json_datetime`).
    private func write(opaque type: UInt8, _ data: UnsafeRawBufferPointer, asSQL: Bool, _ sink: inout ByteSink) throws(CodecError) {
        switch ColumnType(rawValue: type) {
        case .newDecimal:
            guard data.count > 2, data[0] <= 65, data[0] > 0, data[1] <= data[0] else { throw JSONB.damaged }
            let format = DecimalFormat(precision: data[0], scale: data[1])
            guard data.count == 2 + format.byteCount else { throw JSONB.damaged }
            if asSQL { sink.append("CAST(") }
            format.write(UnsafeRawBufferPointer(rebasing: data[2...]), into: &sink)
            if asSQL {
                sink.append(" AS DECIMAL(")
                sink.append(decimal: UInt64(data[0]))
                sink.append(UInt8(ascii: ","))
                sink.append(decimal: UInt64(data[1]))
                sink.append("))")
            }
        case .date, .newDate, .time, .dateTime, .timestamp:
            guard data.count == 8 else { throw JSONB.damaged }
            if asSQL { sink.append("CAST(") }
            sink.append(asSQL ? UInt8(ascii: "'") : UInt8(ascii: "\""))
            let packed = Int64(bitPattern: littleEndian(data))
            switch ColumnType(rawValue: type) {
            case .time: sink.append(packedTime: packed)
            case .date, .newDate: sink.append(packedDate: packed)
            default:
                sink.append(packedDate: packed)
                sink.append(UInt8(ascii: " "))
                sink.append(packedTime: packed & (1 << 41 - 1))
            }
            sink.append(asSQL ? UInt8(ascii: "'") : UInt8(ascii: "\""))
            if asSQL { sink.append(type == 10 || type == 14 ? " AS DATE)" : type == 11 ? " AS TIME(6))" : " AS DATETIME(6))") }
        default:
            if asSQL {
                // Later releases store all three forms as VARCHAR. MySQL 5.7 stores them as BIT, VAR_STRING and VARCHAR.
                let isVarString = ColumnType(rawValue: type) == .varString
                sink.append(ColumnType(rawValue: type) == .bit ? "x'" : isVarString ? "CAST(x'" : "_binary x'")
                sink.append(hex: data)
                return sink.append(isVarString ? "' AS BINARY)" : "'")
            }
            sink.append("\"base64:type")
            sink.append(decimal: UInt64(type))
            sink.append(UInt8(ascii: ":"))
            // A server breaks the base64 digits into lines, and JSON escapes the line breaks.
            sink.append(base64: data, lineBreak: "\\n")
            sink.append(UInt8(ascii: "\""))
        }
    }
}

extension ByteSink {
    /// Appends a string literal in utf8mb4: in quotes if it is plain ASCII, else in hexadecimal digits.
    package mutating func append(sqlText bytes: UnsafeRawBufferPointer) {
        append("_utf8mb4")
        if isPlain(bytes) { return append(bytes, quoting: .sql) }
        append(" x'")
        append(hex: bytes)
        append(UInt8(ascii: "'"))
    }

    /// Appends the date of a packed time (`TIME_to_longlong_datetime_packed`). Above the lowest 41 bits are the day in 5 bits, then year × 13 +
    /// month.
    fileprivate mutating func append(packedDate packed: Int64) {
        let date = packed.magnitude >> 41
        let month = date >> 5
        append(year: month / 13, month: month % 13, day: date & 31)
    }

    /// Appends the time of a packed time. The lowest 24 bits are the microseconds; above them are second, minute and hour.
    fileprivate mutating func append(packedTime packed: Int64) {
        if packed < 0 { append(UInt8(ascii: "-")) }
        let time = packed.magnitude >> 24
        append(hour: time >> 12 & 1023, minute: time >> 6 & 63, second: time & 63)
        append(UInt8(ascii: "."))
        append(decimal: packed.magnitude & 0xff_ffff, width: 6)
    }
}
