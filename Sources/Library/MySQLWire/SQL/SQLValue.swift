import Common

/// A value of an expression, a variable, or a cell of a result set.
public enum SQLValue: Hashable, Sendable {
    case null
    case integer(Int64)
    /// A number above `Int64.max`. Smaller ones are ``integer(_:)``.
    case unsigned(UInt64)
    /// A number with a fraction or an exponent, as it was written.
    case decimal(String)
    case text(String)

    public init(_ number: UInt64) {
        self = Int64(exactly: number).map(SQLValue.integer) ?? .unsigned(number)
    }

    public init(_ truth: Bool) { self = .integer(truth ? 1 : 0) }

    /// As the text protocol sends it; nil for NULL.
    public var text: String? {
        switch self {
        case .null: nil
        case .integer(let number): String(number)
        case .unsigned(let number): String(number)
        case .decimal(let digits): digits
        case .text(let text): text
        }
    }

    /// As a floating-point number; nil for NULL. As in MySQL, only the number at the beginning of a text counts.
    public var double: Double? {
        switch self {
        case .null: nil
        case .integer(let number): Double(number)
        case .unsigned(let number): Double(number)
        case .decimal(let text), .text(let text): SQLValue.leadingNumber(of: text)
        }
    }

    /// As a whole number, without its fraction. Only the number at the beginning of a text counts. Nil for NULL, and for numbers that are
    /// negative or too large.
    public var unsignedInteger: UInt64? {
        switch self {
        case .null: nil
        case .integer(let number): UInt64(exactly: number)
        case .unsigned(let number): number
        case .decimal(let text), .text(let text):
            UInt64(text) ?? SQLValue.wholePart(of: SQLValue.leadingNumber(of: text)).flatMap(UInt64.init(exactly:))
        }
    }

    /// The number without its fraction, or nil if it does not fit 64 bits. (`rounded()` would need the C mathematics library.)
    public static func wholePart(of number: Double) -> Int64? {
        number > -0x1p63 && number < 0x1p63 ? Int64(number) : nil
    }

    /// True, false, or nil for NULL.
    public var truth: Bool? { double.map { $0 != 0 } }

    /// Only this many characters at the beginning of a text are read as a number, including spaces before it.
    private static let maxNumberCharacters = 400

    private static func leadingNumber(of text: String) -> Double {
        let bytes = Array(text.utf8.prefix(maxNumberCharacters).drop { $0 == 0x20 || $0 == 0x09 })
        var end = 0
        func digits() {
            while end < bytes.count, bytes[end].isASCIIDigit { end += 1 }
        }
        if end < bytes.count, bytes[end] == UInt8(ascii: "-") || bytes[end] == UInt8(ascii: "+") { end += 1 }
        digits()
        if end < bytes.count, bytes[end] == UInt8(ascii: ".") {
            end += 1
            digits()
        }
        let mantissa = end
        if end < bytes.count, bytes[end] | 0x20 == UInt8(ascii: "e") {
            end += 1
            if end < bytes.count, bytes[end] == UInt8(ascii: "-") || bytes[end] == UInt8(ascii: "+") { end += 1 }
            let exponent = end
            digits()
            if end == exponent { end = mantissa }
        }
        var number = String(decoding: bytes[..<end], as: UTF8.self)
        if number.hasSuffix(".") { number.removeLast() }
        return Double(number) ?? 0
    }
}
