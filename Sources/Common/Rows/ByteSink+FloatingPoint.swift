extension ByteSink {
    /// The notation of a number: where it has a point, and whether it has an exponent.
    package enum NumberStyle {
        /// As a server prints a DOUBLE: `1`, `0.5`, `1e15`, `1.5e-20`.
        case plain
        /// As a server prints a double inside JSON: like `plain`, but with `.0` if there is neither a point nor an exponent.
        case json
        /// An SQL literal of type DOUBLE. It always has an exponent, because SQL reads a number without one as a DECIMAL.
        case literal
    }

    /// Appends the shortest digits that parse to `value` again. The values `nan`, `inf` and `-inf`, which no column has, are written as these
    /// names.
    package mutating func append(_ value: Double, style: NumberStyle = .plain) {
        guard value.isFinite else { return append(named: value) }
        append(ShortestDecimal(value), isNegative: value.sign == .minus, style: style)
    }

    /// Appends the shortest digits that parse to `value` again.
    package mutating func append(_ value: Float, style: NumberStyle = .plain) {
        guard value.isFinite else { return append(named: Double(value)) }
        append(ShortestDecimal(value), isNegative: value.sign == .minus, style: style)
    }

    private mutating func append(named value: Double) {
        append(value.isNaN ? "nan" : value < 0 ? "-inf" : "inf")
    }

    /// Uses an exponent for the same numbers as a server does (`my_gcvt` in MySQL's `dtoa.cc`).
    private mutating func append(_ number: ShortestDecimal, isNegative: Bool, style: NumberStyle) {
        if isNegative { append(UInt8(ascii: "-")) }
        let target = reserve(48)
        let length = writeDecimal(number.digits, at: target)
        /// Digits in front of the point.
        let point = number.digits == 0 ? 1 : length + number.exponent
        if style == .literal || point < -14 || (point > 15 && length <= point) {
            advance(Self.setPoint(after: 1, of: length, at: target))
            append(UInt8(ascii: "e"))
            return append(decimal: Int64(point - 1))
        }
        if point <= 0 {
            append("0.")
            for _ in point..<0 { append(UInt8(ascii: "0")) }
            return append(decimal: number.digits)
        }
        advance(Self.setPoint(after: point, of: length, at: target))
        for _ in 0..<max(0, point - length) { append(UInt8(ascii: "0")) }
        if style == .json, point >= length { append(".0") }
    }

    /// Inserts a point after the first `count` of `length` digits if there are more; returns the new length. There are at most 17 digits, so at
    /// most 16 move.
    @inline(__always)
    private static func setPoint(after count: Int, of length: Int, at target: UnsafeMutableRawPointer) -> Int {
        guard length > count else { return length }
        let moved = (target + count).loadUnaligned(as: SIMD16<UInt8>.self)
        (target + count + 1).storeBytes(of: moved, as: SIMD16<UInt8>.self)
        target.storeBytes(of: UInt8(ascii: "."), toByteOffset: count, as: UInt8.self)
        return length + 1
    }
}
