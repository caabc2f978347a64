import Common

/// What one server has for one key, in a bounded size.
///
/// A SQL dump changes the last digit of fractional numbers in JSON, and the releases of MySQL do it differently. So these numbers count
/// only to about 14 digits. Rounding them would not do, because two close numbers can round to different sides.
struct RowVersion {
    /// The distance between two doubles that are taken for the same, in units of their last bit.
    private static let tolerance: UInt64 = 64
    /// Further numbers are added to the first ones. It is a prime, so that the same field of repeated objects lands in different sums.
    private static let maxSums = 61

    /// The hash of all but the digits of the fractional numbers.
    private(set) var exact: [UInt8]
    /// The bits of these numbers. Close positive doubles have close bits.
    private var sums: [UInt64] = []
    private var numberCount = 0

    /// Something that is only present or absent, or the count and the sums of a whole table.
    init(sum: [String] = []) { exact = Array(sum.joined(separator: " ").utf8) }

    /// - Parameters:
    ///   - hash: of the row's columns that are not JSON.
    ///   - documents: the others, as the server prints them.
    init(hash: String, documents: some Sequence<[UInt8]?>) {
        exact = Array(hash.utf8)
        for document in documents {
            let text = exact + (document.map { [1] + removeFractions(from: $0) } ?? [0])
            exact = sha256(text.span.bytes)
        }
    }

    /// Whether two servers have the same for a key; nil stands for no row.
    static func match(_ one: RowVersion?, _ other: RowVersion?) -> Bool {
        guard let one, let other else { return (one == nil) == (other == nil) }
        let limit = tolerance * UInt64(one.numberCount / maxSums + 1)
        return one.exact == other.exact && zip(one.sums, other.sums).allSatisfy { Int64(bitPattern: $0 &- $1).magnitude <= limit }
    }

    /// Moves the numbers that are doubles in MySQL to ``sums``, and returns the rest of the text. Their signs stay in the text.
    private mutating func removeFractions(from text: [UInt8]) -> [UInt8] {
        func isDigit(_ byte: UInt8) -> Bool { (UInt8(ascii: "0")...UInt8(ascii: "9")).contains(byte) }
        var (rest, start) = ([UInt8](), 0)
        while start < text.count {
            var end = start + 1
            var number: Double?
            if text[start] == UInt8(ascii: "\"") {
                while end < text.count, text[end] != UInt8(ascii: "\"") { end += text[end] == UInt8(ascii: "\\") ? 2 : 1 }
                end = min(end + 1, text.count)
            } else if isDigit(text[start]) {
                while end < text.count, isDigit(text[end]) || ".e+-".utf8.contains(text[end]) { end += 1 }
                let token = String(decoding: text[start..<end], as: UTF8.self)
                number = UInt64(token) == nil ? Double(token) : nil
            }
            if let number {
                if sums.count < Self.maxSums { sums.append(0) }
                sums[numberCount % Self.maxSums] &+= number.bitPattern
                numberCount += 1
                rest.append(UInt8(ascii: "#"))
            } else {
                rest += text[start..<end]
            }
            start = end
        }
        return rest
    }
}
