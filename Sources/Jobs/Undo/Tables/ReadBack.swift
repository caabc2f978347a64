import Common

/// How to read a column from a server, so that its value can be compared with the one in a row image.
///
/// Both values are brought into one normal form, and are compared here. No literal is involved, so a literal that the server has read
/// wrongly cannot make them equal.
///
///     let readBack = ReadBack(column, name: Array("`price`".utf8))  // SELECT readBack.expression FROM …
///     readBack.append(logged: rows.before(2), &writer, into: &expected)
///     readBack.append(read: answer, into: &found)
struct ReadBack: Hashable, Sendable {
    private enum Form: Hashable {
        /// Decimal digits, without zeros that do not affect the value.
        case number
        /// The shortest digits of a double.
        case double
        /// A date or a time, without zeros at its end.
        case temporal
        /// Seconds since 1970, which are the same in every time zone.
        case seconds
        /// The bytes, with zeros after them up to this length.
        case bytes(paddedTo: Int)
        case json
    }

    /// Differences between numbers that SQL takes for equal. A normal form drops them unless they are asked for.
    struct Details: OptionSet {
        let rawValue: UInt8

        /// -0 and 0 in a FLOAT or DOUBLE.
        static let signOfZero: Details = Details(rawValue: 1)
        /// `1.0` and `1` in JSON.
        static let zerosInJSON: Details = Details(rawValue: 2)
    }

    /// The SQL that reads the column.
    let expression: [UInt8]
    private let form: Form

    /// - Parameters:
    ///   - column: The column as it is on the server; see ``TableMigration``.
    ///   - name: Its name, quoted.
    init(_ column: TableMapEvent.Column, name: [UInt8]) {
        let (form, before, after) = Self.reading(of: column)
        self.form = form
        expression = Array(before.utf8) + name + Array(after.utf8)
    }

    /// The form, and the SQL before and after the column's name.
    private static func reading(of column: TableMapEvent.Column) -> (Form, String, String) {
        switch column.type {
        // A server shows only some digits of a FLOAT, and of a DOUBLE(M,D).
        case .float, .double: return (.double, "", "*1e0")
        case .tiny, .short, .int24, .long, .longLong, .newDecimal, .year: return (.number, "", "")
        case .bit: return (.number, "", "+0")
        case .enumeration, .set: return (.number, "", "|0")
        case .timestamp, .timestamp2: return (.seconds, "UNIX_TIMESTAMP(", ")")
        case .date, .newDate, .time, .time2, .dateTime, .dateTime2: return (.temporal, "", "")
        case .json, .typedArray: return (.json, "", "")
        case .geometry, .vector: return (.bytes(paddedTo: 0), "", "")
        default:
            let length = column.address?.byteCount ?? (column.type == .string && column.charset == .binary ? column.metadata : 0)
            return (.bytes(paddedTo: length), "CAST(", " AS BINARY)")
        }
    }

    // MARK: - Normal forms

    /// Appends the normal form of a value of a row image. It must not be NULL.
    func append(logged value: borrowing RowValue, keeping details: Details = [], _ writer: inout ValueWriter, into sink: inout ByteSink) {
        let start = sink.count
        switch value.kind {
        case .integer(_, isUnsigned: false): sink.append(decimal: Int64(bitPattern: value.integer ?? 0))
        case .integer, .bit, .year, .enumeration, .set: sink.append(decimal: value.integer ?? 0)
        case .float, .double: return Self.append(value.floatingPoint ?? 0, details, &sink)
        case .decimal(let precision, let scale): DecimalFormat(precision: precision, scale: scale).write(value.raw, into: &sink)
        case .timestamp, .oldTimestamp, .mariaTimestamp:
            ValueWriter.write(temporal: value.raw, value.kind, &sink)
            sink.replace(start..<start + Self.dateTimeBytes, withDecimal: value.secondsSince1970 ?? 0)
        case .date, .time, .dateTime, .oldTime, .oldDateTime, .mariaTime, .mariaDateTime:
            ValueWriter.write(temporal: value.raw, value.kind, &sink)
        case .json: writer.write(value, as: .text, into: &sink)
        case .compressed:
            let raw = value.raw
            ValueWriter.expand(compressed: raw) { sink.append($0 ?? raw) }
        case .text, .binary, .fixedBinary, .address, .geometry, .vector, .null: sink.append(value.raw)
        }
        if case .bytes(let length) = form { for _ in 0..<max(0, length - (sink.count - start)) { sink.append(UInt8(0)) } }
        normalize(from: start, details, &sink)
    }

    /// Appends the normal form of a value that a server has sent for ``expression``.
    func append(read bytes: [UInt8], keeping details: Details = [], into sink: inout ByteSink) {
        let start = sink.count
        sink.append(contentsOf: bytes)
        normalize(from: start, details, &sink)
    }

    /// The length of `2026-11-21 12:34:56`.
    private static let dateTimeBytes = 19
    private static let midnight = Array(" 00:00:00".utf8)
    private static let zero = UInt8(ascii: "0")
    private static let point = UInt8(ascii: ".")

    /// Brings the text at the end of a sink into the normal form.
    private func normalize(from start: Int, _ details: Details, _ sink: inout ByteSink) {
        let text = sink.unsafeBytes[start...]
        switch form {
        case .bytes: break
        case .number, .seconds:
            Self.trimFraction(from: start, &sink)
            // ZEROFILL
            var first = start
            while first + 1 < sink.count, text[first] == Self.zero, text[first + 1] != Self.point { first += 1 }
            if first > start { sink.remove(start..<first) }
        case .temporal:
            Self.trimFraction(from: start, &sink)
            let isMidnight = sink.unsafeBytes[start...].suffix(Self.midnight.count).elementsEqual(Self.midnight)
            if isMidnight { sink.truncate(to: sink.count - Self.midnight.count) }
        case .double:
            guard let number = Double(String(decoding: text, as: UTF8.self)) else { return }
            sink.truncate(to: start)
            Self.append(number, details, &sink)
        case .json:
            let json = Array(text)
            sink.truncate(to: start)
            Self.append(json: json, details, &sink)
        }
    }

    private static func trimFraction(from start: Int, _ sink: inout ByteSink) {
        let text = sink.unsafeBytes[start...]
        guard text.contains(point), let last = text.lastIndex(where: { $0 != zero }) else { return }
        sink.truncate(to: text[last] == point ? last : last + 1)
    }

    private static func append(_ number: Double, _ details: Details, _ sink: inout ByteSink) {
        sink.append(number == 0 && !details.contains(.signOfZero) ? 0 : number)
    }

    /// The most bytes of a double in JSON, as servers print it: a sign, `0.`, 14 zeros and 17 digits.
    private static let maxDoubleBytes = 34
    private static let maxDoubleDigits = 17

    /// Appends JSON text with one spelling for each double and character.
    private static func append(json text: [UInt8], _ details: Details, _ sink: inout ByteSink) {
        let digits = zero...UInt8(ascii: "9")
        var start = 0
        while start < text.count {
            var end = start + 1
            if text[start] == UInt8(ascii: "\"") {
                start = append(stringAt: start, of: text, &sink)
                continue
            }
            if digits.contains(text[start]) {
                while end < text.count, digits.contains(text[end]) || ".e+-".utf8.contains(text[end]) { end += 1 }
                let mantissa = text[start..<end].prefix { $0 != UInt8(ascii: "e") }
                // A DECIMAL can have more digits than a double.
                let isDouble =
                    !text[start..<end].allSatisfy(digits.contains) && end - start <= maxDoubleBytes
                    && mantissa.drop { $0 == zero || $0 == point }.count(where: digits.contains) <= maxDoubleDigits
                let keepsZeros = details.contains(.zerosInJSON) && mantissa.endIndex == end && text[end - 1] == zero
                if isDouble, !keepsZeros, let number = Double(String(decoding: text[start..<end], as: UTF8.self)) {
                    sink.append(number)
                    start = end
                    continue
                }
            }
            text[start..<end].withUnsafeBytes { sink.append($0) }
            start = end
        }
    }

    /// Appends a string of JSON, with the characters in place of their `\u` escapes. Returns the index after it.
    private static func append(stringAt first: Int, of text: [UInt8], _ sink: inout ByteSink) -> Int {
        var (start, end) = (first, first + 1)
        while end < text.count, text[end] != UInt8(ascii: "\"") {
            guard text[end] == UInt8(ascii: "\\") else {
                end += 1
                continue
            }
            let escape = text[end...].prefix(6)
            if escape.dropFirst().first == UInt8(ascii: "u"),
                let scalar = UInt32(String(decoding: escape.dropFirst(2), as: UTF8.self), radix: 16)
            {
                text[start..<end].withUnsafeBytes { sink.append($0) }
                sink.append(scalar: scalar)
                start = escape.endIndex
            }
            end = max(start, end + 2)
        }
        end = min(end + 1, text.count)
        text[start..<end].withUnsafeBytes { sink.append($0) }
        return end
    }

    /// Appends a whole value in its normal form as JSON: a number, a string, or `{"hex":…}` for bytes that are not UTF-8 text.
    ///
    /// - Parameter value: Nil for NULL.
    func appendJSON(_ value: [UInt8]?, of column: TableMapEvent.Column, to sink: inout ByteSink) {
        guard var value else { return sink.append("null") }
        var form = form
        if column.type == .enumeration, let number = Int(String(decoding: value, as: UTF8.self)), column.labels.indices.contains(number - 1)
        {
            (value, form) = (column.labels[number - 1], .bytes(paddedTo: 0))
        }
        switch form {
        case .number, .double: sink.append(contentsOf: value)
        case .seconds: sink.append(jsonString: shown(value).replacing("'", with: ""))
        case .temporal, .json, .bytes:
            if let text = String(validating: value, as: UTF8.self) { return sink.append(jsonString: text) }
            sink.append("{\"hex\":\"")
            value.withUnsafeBytes { sink.append(hex: $0) }
            sink.append("\"}")
        }
    }

    // MARK: - Messages

    private static let maxShownBytes = 80

    /// Two different values in their normal forms, for a person. Of long values, only the part around the first difference is shown.
    ///
    /// - Parameters:
    ///   - one: Nil for NULL.
    ///   - other: Nil for NULL.
    func shown(_ one: [UInt8]?, _ other: [UInt8]?) -> (String, String) {
        let same = zip(one ?? [], other ?? []).prefix { $0 == $1 }.count
        let isLong = max(one?.count ?? 0, other?.count ?? 0) > Self.maxShownBytes
        let start = isLong ? max(0, same - Self.maxShownBytes / 2) : 0
        return (shown(one, from: start), shown(other, from: start))
    }

    /// A value in its normal form, for a person.
    ///
    /// - Parameters:
    ///   - value: Nil for NULL.
    ///   - start: The first byte to show.
    func shown(_ value: [UInt8]?, from start: Int = 0) -> String {
        guard let value else { return "NULL" }
        let part = value.dropFirst(start).prefix(Self.maxShownBytes)
        let text = String(decoding: part, as: UTF8.self)
        var sink = ByteSink(capacity: 256)
        switch form {
        case .number, .double, .json: sink.append(utf8: text)
        case .seconds:
            let seconds = text.prefix { $0 != "." }
            sink.append("'")
            sink.append(secondsSince1970: UInt64(seconds) ?? 0)
            sink.append(utf8: "\(text.dropFirst(seconds.count))' UTC")
        case .temporal, .bytes:
            let isText = !text.unicodeScalars.contains { $0.value < 0x20 || (0x7f..<0xa0).contains($0.value) || $0 == "\u{fffd}" }
            sink.append(isText ? "'" : "x'")
            part.withUnsafeBytes { isText ? sink.append($0) : sink.append(hex: $0) }
            sink.append("'")
        }
        return (start > 0 ? "…" : "") + sink.string + (start + part.count < value.count ? "…" : "")
    }
}

extension ByteSink {
    fileprivate mutating func remove(_ range: Range<Int>) {
        overwrite(range.lowerBound..<count) { $0.copyMemory(from: UnsafeRawBufferPointer(rebasing: $0[range.count...])) }
        truncate(to: count - range.count)
    }

    /// - Precondition: The range is not shorter than the digits.
    fileprivate mutating func replace(_ range: Range<Int>, withDecimal number: UInt64) {
        var rest = number
        overwrite(range) { digits in
            for index in digits.indices.reversed() {
                digits[index] = UInt8(ascii: "0") + UInt8(rest % 10)
                rest /= 10
            }
        }
    }
}
