import Common

/// The bytes of a value in a row event, from its text. Nothing is rounded or cut off.
extension ValueType {
    /// Makes the bytes of a number, a date or a time.
    ///
    /// - Parameter text: In the form in which servers show such values. The text of a TIMESTAMP is in UTC.
    /// - Returns: Whether the type has exactly this value.
    func encode(text: UnsafeRawBufferPointer, into bytes: inout [UInt8]) -> Bool {
        switch family {
        case .integer, .decimal, .bit, .year: return NumberText(text).map { encode($0, into: &bytes) } ?? false
        case .floating:
            let isNumber = text.allSatisfy { $0.isASCIIDigit || "+-.eE".utf8.contains($0) }
            guard isNumber, let number = Double(String(decoding: text, as: UTF8.self)) else { return false }
            return encode(kind == .float ? Double(Float(number)) : number, into: &bytes)
        case .time: return TimeFields(time: text).map { encode($0, into: &bytes) } ?? false
        case .date: return TimeFields(date: text).map { encode($0, into: &bytes) } ?? false
        default: return false
        }
    }

    /// The implicit default value, as a string before it is padded; nil if it is not a value that SQL can write.
    var implicitValue: [UInt8]? {
        var bytes: [UInt8] = []
        switch family {
        case .string, .address: return []
        case .enumeration, .set: bytes.append(littleEndian: family == .set ? 0 : 1, count: column.metadata)
        case .json: bytes = [JSONB.literal, JSONB.null]
        case .time, .date: guard encode(TimeFields(), into: &bytes) else { return nil }
        default: guard [UInt8(ascii: "0")].withUnsafeBytes({ encode(text: $0, into: &bytes) }) else { return nil }
        }
        return bytes
    }

    // MARK: - Numbers

    /// - Returns: Whether an integer, BIT or YEAR has this value.
    func encode(magnitude: UInt64, isNegative: Bool, into bytes: inout [UInt8]) -> Bool {
        let isNegative = isNegative && magnitude > 0
        bytes.removeAll(keepingCapacity: true)
        switch kind {
        case .integer(let count, let isUnsigned):
            let greatest = UInt64.max >> (64 - 8 * Int(count) + (isUnsigned ? 0 : 1))
            guard isNegative ? !isUnsigned && magnitude - 1 <= greatest : magnitude <= greatest else { return false }
            bytes.append(littleEndian: isNegative ? 0 &- magnitude : magnitude, count: Int(count))
        case .bit(let count):
            guard !isNegative, magnitude >> count == 0 else { return false }
            bytes.append(bigEndian: magnitude, count: (Int(count) + 7) / 8)
        case .year:
            guard !isNegative, magnitude == 0 || (1901...2155).contains(magnitude) else { return false }
            bytes.append(magnitude == 0 ? 0 : UInt8(magnitude - 1900))
        default: return false
        }
        return true
    }

    /// - Returns: Whether a FLOAT or DOUBLE has this value.
    func encode(_ number: Double, into bytes: inout [UInt8]) -> Bool {
        // The rounding of FLOAT(M,D) turns -0 into 0.
        let number = number == 0 && rounding.count == 2 ? 0 : number
        func stored(_ number: Double) -> Double { kind == .float ? Double(Float(number)) : number }
        guard number.isFinite, stored(number) == number, number >= 0 || column.isUnsigned != true else { return false }
        if rounding.count == 2 {
            guard rounding[1] <= rounding[0], let unit = Double("1e\(rounding[1])"), let limit = Double("1e\(rounding[0] - rounding[1])")
            else { return false }
            // This is how servers round: `Field_real::truncate`.
            let whole = number.rounded(.down)
            let rounded = whole + ((number - whole) * unit).rounded(.toNearestOrEven) / unit
            guard stored(rounded) == number, number.magnitude <= stored(limit - 1 / unit) else { return false }
        }
        bytes.removeAll(keepingCapacity: true)
        if kind == .float { bytes.append(littleEndian: Float(number).bitPattern) } else { bytes.append(littleEndian: number.bitPattern) }
        return true
    }

    private func encode(_ number: NumberText, into bytes: inout [UInt8]) -> Bool {
        guard case .decimal(let precision, let scale) = kind else {
            guard number.fraction.isEmpty, let magnitude = number.magnitude else { return false }
            return encode(magnitude: magnitude, isNegative: number.isNegative, into: &bytes)
        }
        let wholeCount = Int(precision - scale)
        guard number.whole.count <= wholeCount, number.fraction.count <= scale, !number.isNegative || column.isUnsigned != true else {
            return false
        }
        bytes.removeAll(keepingCapacity: true)
        // See ``DecimalFormat``.
        var place = -wholeCount
        func appendGroup(_ count: Int) {
            let value = (place..<place + count).reduce(0) { $0 * 10 + number.digit(at: $1) }
            bytes.append(bigEndian: number.isNegative ? ~value : value, count: min(4, (count + 1) / 2))
            place += count
        }
        appendGroup(wholeCount % 9)
        for _ in 0..<wholeCount / 9 + Int(scale) / 9 { appendGroup(9) }
        appendGroup(Int(scale) % 9)
        bytes[0] ^= 0x80
        return true
    }

    // MARK: - Times

    /// The formats are those that ``ByteSink`` reads.
    ///
    /// - Returns: Whether the type has this value.
    func encode(_ time: TimeFields, into bytes: inout [UInt8]) -> Bool {
        bytes.removeAll(keepingCapacity: true)
        let clock = time.hour << 12 | time.minute << 6 | time.second
        let whole: Int
        let digits: UInt8
        switch kind {
        case .date:
            bytes.append(littleEndian: UInt64(time.year << 9 | time.month << 5 | time.day), count: 3)
            return clock == 0 && time.microsecond == 0
        case .time(let count): (whole, digits) = (clock, count)
        case .dateTime(let count): (whole, digits) = (1 << 39 | (time.year * 13 + time.month) << 22 | time.day << 17 | clock, count)
        case .timestamp(let count):
            guard let seconds = time.isZero ? 0 : time.secondsSince1970, time.isZero || (1...Int(Int32.max)).contains(seconds) else {
                return false
            }
            (whole, digits) = (seconds, count)
        default: return false
        }
        guard UInt64(time.microsecond) % powersOfTen[6 - Int(digits)] == 0, case .fixed(let byteCount) = kind.layout else { return false }
        let fractionBytes = (Int(digits) + 1) / 2
        var packed = UInt64(whole) << (8 * fractionBytes) | UInt64(time.microsecond) / powersOfTen[6 - 2 * fractionBytes]
        if family == .time { packed = (0x80_0000 << (8 * fractionBytes)) &+ (time.isNegative ? 0 &- packed : packed) }
        bytes.append(bigEndian: packed, count: byteCount)
        return true
    }
}

/// The digits of a number without an exponent.
private struct NumberText {
    /// False for zero.
    let isNegative: Bool
    /// Without zeros at the beginning.
    let whole: Slice<UnsafeRawBufferPointer>
    /// Without zeros at the end.
    let fraction: Slice<UnsafeRawBufferPointer>

    init?(_ text: UnsafeRawBufferPointer) {
        let hasSign = text.first == UInt8(ascii: "-")
        let digits = text.dropFirst(hasSign ? 1 : 0)
        let whole = digits.prefix(while: \.isASCIIDigit)
        var fraction = digits.dropFirst(whole.count + 1)
        guard whole.count + fraction.count > 0, fraction.allSatisfy(\.isASCIIDigit),
            whole.count == digits.count || text[whole.endIndex] == UInt8(ascii: ".")
        else { return nil }
        while fraction.last == UInt8(ascii: "0") { fraction = fraction.dropLast() }
        self.whole = whole.drop { $0 == UInt8(ascii: "0") }
        self.fraction = fraction
        isNegative = hasSign && self.whole.count + fraction.count > 0
    }

    /// The number before the point; nil if it has more than 64 bits.
    var magnitude: UInt64? {
        var value: UInt64 = 0
        for place in -whole.count..<0 {
            guard value <= (.max - digit(at: place)) / 10 else { return nil }
            value = value * 10 + digit(at: place)
        }
        return value
    }

    /// - Parameter place: 0 is the first digit after the point, and -1 the last one before it.
    func digit(at place: Int) -> UInt64 {
        guard (-whole.count..<fraction.count).contains(place) else { return 0 }
        return UInt64((place < 0 ? whole[whole.endIndex + place] : fraction[fraction.startIndex + place]) & 15)
    }
}

extension [UInt8] {
    /// Appends the lowest bytes of a number, at most eight.
    mutating func append(littleEndian value: UInt64, count: Int) {
        for index in 0..<count { append(UInt8(truncatingIfNeeded: value >> (8 * index))) }
    }

    /// Appends the lowest bytes of a number, at most eight.
    mutating func append(bigEndian value: UInt64, count: Int) {
        for index in (0..<count).reversed() { append(UInt8(truncatingIfNeeded: value >> (8 * index))) }
    }
}
