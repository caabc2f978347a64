import Glibc

/// The format in which a value is written.
public enum ValueFormat: Hashable, Sendable {
    /// For people, similar to mysqlbinlog -vv: `42`, `'it\'s'`, `'2026-11-21 12:34:56'`, `0xff00`, `b'101'`, `NULL`, and JSON without quotes
    /// around it. TIMESTAMP values are shown in UTC. If it is unknown whether an integer column is unsigned, a negative number is followed by
    /// its unsigned value: `-56 (200)`, as in mariadb-binlog's output.
    case text
    /// An SQL literal or expression of exactly this value under any sql_mode and any character set, if the session's time_zone is UTC.
    ///
    /// There are exceptions. Without metadata or a schema, it is not known whether an integer is unsigned: large unsigned values from servers
    /// before MySQL 8.0 look negative. Text whose charset is not known is written in hexadecimal digits. SQL cannot express the type of some
    /// opaque values inside JSON. Strict mode and NO_ZERO_DATE reject some values that a column can have. A VECTOR can be set to the literal,
    /// but not compared with it.
    case sql
    /// JSON: numbers exact, DECIMAL and temporals as strings, binary as `{"base64":"…"}`, JSON columns nested.
    case json
}

/// Writes values into a ``ByteSink``, without a `String` for each value.
///
///     var writer = ValueWriter()
///     var output = ByteSink()
///     writer.write(rows.after(0), as: .sql, into: &output)
///
/// Keep one writer for each thread and use it for all values: it reuses memory and iconv's descriptors. It can write any bytes: if a value is
/// not valid for its column's type, its bytes are written in hexadecimal digits (or base64).
public struct ValueWriter: ~Copyable {
    /// Whether JSON shows BIGINT and BIT values as strings, for readers whose numbers are doubles.
    public var writesInt64AsString = false
    /// Whether a negative number was written as JSON although it is not known whether its column is unsigned. If the column is unsigned, the
    /// value is in fact a large positive number. This stays true until the caller sets it to false.
    public var hasMetUnknownSign = false
    /// How many SQL literals named a charset that MySQL is going to remove (dec8, hp8, macce, macroman). MySQL prints a warning for each of
    /// them. The number grows until the caller sets it to 0.
    public var deprecatedCharsetCount = 0

    private var scratch = ByteSink(capacity: 1024)
    /// Memory of ``scratch`` that is kept for the next value.
    private static let maxKeptBytes = 1 << 20
    private var converters = [TextConverter?](repeating: nil, count: 64)

    public init(writesInt64AsString: Bool = false) { self.writesInt64AsString = writesInt64AsString }

    mutating func converter(of charset: Charset) -> TextConverter {
        if let converter = converters[Int(charset.rawValue)] { return converter }
        let converter = TextConverter(charset)
        converters[Int(charset.rawValue)] = converter
        return converter
    }

    /// Appends the value.
    ///
    /// - Parameter columnName: The column's name as the output has it; nil for `@` and the column's number from 1. It is used if the event has
    ///   changes to a JSON value but not the value itself. They are written as a function of the column: `JSON_REPLACE(name, …)`.
    public mutating func write(_ value: borrowing RowValue, as format: ValueFormat, into sink: inout ByteSink, columnName: String? = nil) {
        if value.isNull { return sink.append(format == .json ? "null" : "NULL") }
        if value.column.pointee.isPlainJSON { return write(json: value, format, &sink, columnName) }
        write(value.raw, of: value.column, as: format, into: &sink)
    }

    /// Appends a value that is neither NULL nor JSON.
    mutating func write(
        _ bytes: UnsafeRawBufferPointer, of column: UnsafePointer<ColumnPlan>, as format: ValueFormat, into sink: inout ByteSink
    ) {
        let kind = column.pointee.kind
        switch kind {
        case .integer(let byteCount, let isUnsigned):
            let isQuoted = format == .json && byteCount == 8 && writesInt64AsString
            if isQuoted { sink.append(UInt8(ascii: "\"")) }
            let number = littleEndian(bytes)
            if isUnsigned {
                sink.append(decimal: number)
            } else {
                let unused = 64 &- 8 &* Int64(byteCount)
                let signed = (Int64(bitPattern: number) &<< unused) &>> unused
                sink.append(decimal: signed)
                if signed < 0, format != .sql, column.pointee.isSignUnknown {
                    if format == .json {
                        hasMetUnknownSign = true
                    } else {
                        sink.append(" (")
                        sink.append(decimal: number)
                        sink.append(UInt8(ascii: ")"))
                    }
                }
            }
            if isQuoted { sink.append(UInt8(ascii: "\"")) }
        case .float: write(Float(bitPattern: UInt32(truncatingIfNeeded: littleEndian(bytes))), format, &sink)
        case .double: write(Double(bitPattern: littleEndian(bytes)), format, &sink)
        case .decimal(let precision, let scale):
            if format == .json { sink.append(UInt8(ascii: "\"")) }
            DecimalFormat(precision: precision, scale: scale).write(bytes, into: &sink)
            if format == .json { sink.append(UInt8(ascii: "\"")) }
        case .bit(let count): write(bits: bigEndian(bytes), count: Int(count), format, &sink)
        case .year:
            let year = UInt64(bytes[0])
            sink.append(decimal: year == 0 ? 0 : 1900 + year, width: year == 0 && format == .json ? 1 : 4)
        case .date, .time, .dateTime, .timestamp, .oldTime, .oldDateTime, .oldTimestamp, .mariaTime, .mariaDateTime, .mariaTimestamp:
            if column.pointee.isInSessionZone, format == .sql { return Self.write(inSessionZone: bytes, kind, &sink) }
            let quote = format == .json ? UInt8(ascii: "\"") : UInt8(ascii: "'")
            sink.append(quote)
            Self.write(temporal: bytes, kind, &sink)
            sink.append(quote)
        case .text: write(text: bytes, column.pointee.charset, format, &sink)
        case .binary, .geometry, .vector: Self.write(binary: bytes, zeros: 0, format, &sink)
        case .fixedBinary(_, let length): Self.write(binary: bytes, zeros: max(0, Int(length) - bytes.count), format, &sink)
        case .address(_, let kind): Self.write(address: bytes, kind, format, &sink)
        case .compressed(_, let isText): write(compressed: bytes, isText ? column.pointee.charset : .binary, format, &sink)
        case .enumeration where format == .sql: Self.write(sqlLabel: littleEndian(bytes), column.pointee.sqlLabels, &sink)
        case .enumeration where column.pointee.hasMaskedLabels && column.pointee.labels?.pointee.isMasked(littleEndian(bytes)) == true:
            sink.append(decimal: littleEndian(bytes))
        case .enumeration: write(label: littleEndian(bytes), column.pointee.labels, format, &sink)
        case .set where format == .sql: Self.write(sqlSet: littleEndian(bytes), column.pointee.sqlLabels, &sink)
        case .set where column.pointee.hasMaskedLabels && column.pointee.labels?.pointee.isMasked(set: littleEndian(bytes)) == true:
            sink.append(decimal: littleEndian(bytes))
        case .set: write(set: littleEndian(bytes), column.pointee.labels, format, &sink)
        case .json, .null: sink.append(format == .json ? "null" : "NULL")
        }
    }

    private func write(_ value: Float, _ format: ValueFormat, _ sink: inout ByteSink) {
        // A FLOAT is written with the digits of a DOUBLE. With fewer digits, the server would round twice and could get another FLOAT.
        if format == .sql { return write(Double(value), format, &sink) }
        value.isFinite || format == .text ? sink.append(value) : sink.append("null")
    }

    private func write(_ value: Double, _ format: ValueFormat, _ sink: inout ByteSink) {
        guard value.isFinite || format == .text else { return sink.append(format == .sql ? "NULL" : "null") }
        sink.append(value, style: format == .sql ? .literal : .plain)
    }

    private func write(bits: UInt64, count: Int, _ format: ValueFormat, _ sink: inout ByteSink) {
        if format == .json {
            if writesInt64AsString { sink.append(UInt8(ascii: "\"")) }
            sink.append(decimal: bits)
            if writesInt64AsString { sink.append(UInt8(ascii: "\"")) }
        } else if format == .sql, bits >> Double.significandBitCount > 1 {
            // MySQL 5.7 compares a column with `b'…'` as signed numbers, which a DOUBLE may round.
            sink.append(decimal: bits)
        } else {
            sink.append("b'")
            sink.append(bits: bits, count: count)
            sink.append(UInt8(ascii: "'"))
        }
    }

    /// Writes a TIMESTAMP as an expression that gives its local time in the session.
    private static func write(inSessionZone bytes: UnsafeRawBufferPointer, _ kind: ColumnKind, _ sink: inout ByteSink) {
        // CONVERT_TZ makes NULL of the zero date.
        let isZero = bytes.prefix(4).allSatisfy { $0 == 0 }
        sink.append(isZero ? "'" : "CONVERT_TZ('")
        write(temporal: bytes, kind, &sink)
        sink.append(isZero ? "'" : "','+00:00',@@time_zone)")
    }

    package static func write(temporal bytes: UnsafeRawBufferPointer, _ kind: ColumnKind, _ sink: inout ByteSink) {
        switch kind {
        case .date: sink.append(date: bytes)
        case .time(let digits): sink.append(time: bytes, digits: digits)
        case .dateTime(let digits): sink.append(dateTime: bytes, digits: digits)
        case .timestamp(let digits): sink.append(timestamp: bytes, digits: digits)
        case .oldTime: sink.append(oldTime: bytes)
        case .oldDateTime: sink.append(oldDateTime: bytes)
        case .oldTimestamp: sink.append(secondsSince1970: littleEndian(bytes))
        case .mariaTime(let digits): sink.append(mariaTime: bytes, digits: digits)
        case .mariaDateTime(let digits): sink.append(mariaDateTime: bytes, digits: digits)
        case .mariaTimestamp(let digits): sink.append(mariaTimestamp: bytes, digits: digits)
        default: break
        }
    }

    private static func write(binary bytes: UnsafeRawBufferPointer, zeros: Int, _ format: ValueFormat, _ sink: inout ByteSink) {
        switch format {
        case .text:
            guard bytes.count + zeros > 0 else { return sink.append("''") }
            sink.append("0x")
            sink.append(hex: bytes)
            for _ in 0..<zeros { sink.append("00") }
        case .sql:
            sink.append("x'")
            sink.append(hex: bytes)
            for _ in 0..<zeros { sink.append("00") }
            sink.append(UInt8(ascii: "'"))
        case .json:
            sink.append("{\"base64\":\"")
            if zeros == 0 {
                sink.append(base64: bytes)
            } else {
                ([UInt8](bytes) + [UInt8](repeating: 0, count: zeros)).withUnsafeBytes { sink.append(base64: $0) }
            }
            sink.append("\"}")
        }
    }

    /// Writes an address of 4 or 16 bytes as the server shows it. There may be fewer bytes, because a row leaves out zeros at the end.
    private static func write(
        address bytes: UnsafeRawBufferPointer, _ kind: TableMapEvent.AddressKind, _ format: ValueFormat, _ sink: inout ByteSink
    ) {
        guard bytes.count <= kind.byteCount else { return write(binary: bytes, zeros: 0, format, &sink) }
        let quote = format == .json ? UInt8(ascii: "\"") : UInt8(ascii: "'")
        sink.append(quote)
        append(address: bytes, kind, &sink)
        sink.append(quote)
    }

    static func append(address bytes: UnsafeRawBufferPointer, _ kind: TableMapEvent.AddressKind, _ sink: inout ByteSink) {
        withUnsafeTemporaryAllocation(byteCount: 16, alignment: 8) { whole in
            whole.initializeMemory(as: UInt8.self, repeating: 0)
            whole.copyMemory(from: bytes)
            if kind == .uuid {
                var start = 0
                for length in [4, 2, 2, 2, 6] {
                    if start > 0 { sink.append(UInt8(ascii: "-")) }
                    sink.append(hex: UnsafeRawBufferPointer(rebasing: whole[start..<start + length]))
                    start += length
                }
            } else {
                let target = sink.reserve(Int(INET6_ADDRSTRLEN)).assumingMemoryBound(to: CChar.self)
                let family = kind == .inet4 ? AF_INET : AF_INET6
                if inet_ntop(family, whole.baseAddress, target, socklen_t(INET6_ADDRSTRLEN)) != nil { sink.advance(strlen(target)) }
            }
        }
    }

    private func write(label number: UInt64, _ labels: UnsafePointer<LabelTable.Header>?, _ format: ValueFormat, _ sink: inout ByteSink) {
        let quoting: Quoting = format == .text ? .text : .json
        if let label = labels?.pointee.label(number) {
            sink.append(label, quoting: quoting)
        } else if number == 0 {
            sink.append(UnsafeRawBufferPointer(start: nil, count: 0), quoting: quoting)
        } else {
            sink.append(decimal: number)
        }
    }

    private func write(set bits: UInt64, _ labels: UnsafePointer<LabelTable.Header>?, _ format: ValueFormat, _ sink: inout ByteSink) {
        guard let labels, labels.pointee.holds(set: bits) else { return sink.append(decimal: bits) }
        let quoting: Quoting = format == .text ? .text : .json
        sink.append(quoting.quote)
        Self.append(set: bits, labels, &sink) { $0.append(escaping: $1, quoting: quoting) }
        sink.append(quoting.quote)
    }

    private static func write(sqlLabel number: UInt64, _ labels: UnsafePointer<LabelTable.Header>?, _ sink: inout ByteSink) {
        guard let label = labels?.pointee.label(number), !label.isEmpty else { return sink.append(decimal: number) }
        sink.append(label)
    }

    private static func write(sqlSet bits: UInt64, _ labels: UnsafePointer<LabelTable.Header>?, _ sink: inout ByteSink) {
        guard let labels, labels.pointee.holds(set: bits) else { return sink.append(decimal: bits) }
        var text = ByteSink(capacity: 256)
        for bit in labels.pointee.order where bits >> UInt64(bit) & 1 == 1 {
            if text.count > 0 { text.append(contentsOf: labels.pointee.charset.comma) }
            if let label = labels.pointee.label(UInt64(bit) + 1) { text.append(label) }
        }
        write(sqlText: text.unsafeBytes, labels.pointee.charset, &sink)
    }

    /// Appends the labels of the bits with commas between them.
    static func append(
        set bits: UInt64, _ labels: UnsafePointer<LabelTable.Header>, _ sink: inout ByteSink,
        by appendLabel: (inout ByteSink, UnsafeRawBufferPointer) -> Void
    ) {
        var rest = bits
        while rest != 0 {
            if rest != bits { sink.append(UInt8(ascii: ",")) }
            if let label = labels.pointee.label(UInt64(rest.trailingZeroBitCount) + 1) { appendLabel(&sink, label) }
            rest &= rest - 1
        }
    }
}

extension ValueWriter {
    /// Appends text as a literal in its own charset.
    @inline(__always)
    static func write(sqlText bytes: UnsafeRawBufferPointer, _ charset: Charset, _ sink: inout ByteSink) {
        // Text whose charset is not known may look like ASCII and be UTF-16.
        guard charset != .unknown else { return write(binary: bytes, zeros: 0, .sql, &sink) }
        if charset.isASCIISuperset, isPlain(bytes) { return sink.append(bytes, quoting: .sql) }
        sink.append(utf8: charset.introducer)
        sink.append(UInt8(ascii: " "))
        write(binary: bytes, zeros: 0, .sql, &sink)
    }

    private mutating func write(text bytes: UnsafeRawBufferPointer, _ charset: Charset, _ format: ValueFormat, _ sink: inout ByteSink) {
        if format == .sql {
            if charset.isDeprecated, !isPlain(bytes) { deprecatedCharsetCount += 1 }
            return Self.write(sqlText: bytes, charset, &sink)
        }
        if charset.isASCIISuperset, charset != .unknown || !hasControls(bytes),
            sink.append(text: bytes, quoting: format == .json ? .json : .text, isUTF8: charset.isUTF8)
        {
            return
        }
        if charset == .unknown, bytes.contains(where: { $0 < 0x20 && $0 != 9 && $0 != 10 && $0 != 13 }) {
            return Self.write(binary: bytes, zeros: 0, format, &sink)
        }
        scratch.removeAll()
        let isValid = converter(of: charset).convert(bytes, into: &scratch)
        // In JSON, a text column with a known charset stays a string, even if some bytes are not valid. If the charset is not known, the value
        // may not be text, so all its bytes are kept.
        if !isValid, format == .text || charset == .unknown { return Self.write(binary: bytes, zeros: 0, format, &sink) }
        scratch.bytes.withUnsafeBytes { sink.append($0, quoting: format == .json ? .json : .text) }
        scratch.removeAll(keeping: Self.maxKeptBytes)
    }

    private mutating func write(compressed bytes: UnsafeRawBufferPointer, _ charset: Charset, _ format: ValueFormat, _ sink: inout ByteSink)
    {
        Self.expand(compressed: bytes) { expanded in
            guard let expanded else { return Self.write(binary: bytes, zeros: 0, format, &sink) }
            write(expanded: expanded, charset, format, &sink)
        }
    }

    /// Calls `body` with the expanded value of a COMPRESSED column, or with nil if the bytes cannot be expanded.
    ///
    /// The format is that of MariaDB's `Field_longstr::uncompress`. The first byte is 0 if the value is not compressed. Otherwise its upper four
    /// bits are the method (8 is zlib), and the bit with the value 8 is set if the zlib header is left out. The lower three bits are the number
    /// of bytes of the length that follows, the highest byte first.
    package static func expand<Result>(compressed bytes: UnsafeRawBufferPointer, _ body: (UnsafeRawBufferPointer?) -> Result) -> Result {
        guard let header = bytes.first else { return body(bytes) }
        let rest = UnsafeRawBufferPointer(rebasing: bytes.dropFirst())
        if header == 0 { return body(rest) }
        let lengthBytes = Int(header & 7)
        let frame = header & 8 == 0 ? 2 : 0
        guard header >> 4 == 8, lengthBytes <= 4, rest.count >= lengthBytes + frame else { return body(nil) }
        let count = Int(bigEndian(UnsafeRawBufferPointer(rebasing: rest[..<lengthBytes])))
        let expanded = try? Inflate.expand(UnsafeRawBufferPointer(rebasing: rest[(lengthBytes + frame)...]), count: count)
        return expanded?.withUnsafeBytes { body($0) } ?? body(nil)
    }

    private mutating func write(expanded bytes: UnsafeRawBufferPointer, _ charset: Charset, _ format: ValueFormat, _ sink: inout ByteSink) {
        if charset == .binary { return Self.write(binary: bytes, zeros: 0, format, &sink) }
        write(text: bytes, charset, format, &sink)
    }

    private mutating func write(json value: borrowing RowValue, _ format: ValueFormat, _ sink: inout ByteSink, _ columnName: String?) {
        if format == .sql, (value.base ?? value.raw).count > JSONBWriter.maxScratchBytes {
            // This never removes bytes that it has written, so the drain may be called and the sink need not hold the whole text.
            let isWritten = try? value.withWholeJSON { document throws(CodecError) in
                try JSONBWriter.write(large: document, into: &sink)
            }
            if isWritten == true { return }
        }
        let isWritten = sink.hold { sink in
            let start = sink.count
            do throws(CodecError) {
                try write(json: value, checked: format, &sink, columnName)
                return true
            } catch {
                sink.truncate(to: start)
                return false
            }
        }
        if !isWritten { Self.write(binary: value.raw, zeros: 0, format, &sink) }
    }

    private mutating func write(
        json value: borrowing RowValue, checked format: ValueFormat, _ sink: inout ByteSink, _ columnName: String?
    ) throws(CodecError) {
        if value.isPartial, value.base == nil {
            return try write(diffs: JSONDiff.decode(value.raw), value.columnIndex, format, &sink, columnName)
        }
        try value.withWholeJSON { document throws(CodecError) in try write(document: document, format, &sink) }
    }

    private mutating func write(document: UnsafeRawBufferPointer, _ format: ValueFormat, _ sink: inout ByteSink) throws(CodecError) {
        if format == .sql {
            try JSONBWriter.write(sql: document, scratch: &scratch, into: &sink)
        } else {
            try JSONBWriter.write(text: document, quotesInt64: writesInt64AsString && format == .json, into: &sink)
        }
    }

    /// Writes changes whose before image is not in the event: as nested functions, or in JSON as
    /// `{"changes":[{"op":"replace","path":"$.a","value":1}]}`.
    private mutating func write(
        diffs: [JSONDiff], _ column: Int, _ format: ValueFormat, _ sink: inout ByteSink, _ columnName: String?
    ) throws(CodecError) {
        if format == .json { sink.append("{\"changes\":[") }
        for diff in diffs.reversed() where format != .json {
            switch diff.operation {
            case .replace: sink.append("JSON_REPLACE(")
            case .remove: sink.append("JSON_REMOVE(")
            case .insert:
                if case .element? = diff.legs.last { sink.append("JSON_ARRAY_INSERT(") } else { sink.append("JSON_INSERT(") }
            }
        }
        if format != .json {
            if let columnName {
                sink.append(utf8: columnName)
            } else {
                sink.append(UInt8(ascii: "@"))
                sink.append(decimal: UInt64(column + 1))
            }
        }
        for (index, diff) in diffs.enumerated() {
            var path = diff.path
            if format == .json {
                sink.append(index == 0 ? "{\"op\":\"" : ",{\"op\":\"")
                sink.append(utf8: "\(diff.operation)")
                sink.append("\",\"path\":")
                path.withUTF8 { sink.append(UnsafeRawBufferPointer($0), quoting: .json) }
                if diff.operation != .remove { sink.append(",\"value\":") }
            } else {
                sink.append(", ")
                if format == .sql {
                    path.withUTF8 { sink.append(sqlText: UnsafeRawBufferPointer($0)) }
                } else {
                    path.withUTF8 { sink.append(UnsafeRawBufferPointer($0), quoting: .text) }
                }
                if diff.operation != .remove { sink.append(", ") }
            }
            if diff.operation != .remove { try write(document: diff.value, format, &sink) }
            sink.append(format == .json ? UInt8(ascii: "}") : UInt8(ascii: ")"))
        }
        if format == .json { sink.append("]}") }
    }
}
