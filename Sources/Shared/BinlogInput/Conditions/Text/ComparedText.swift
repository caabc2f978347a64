/// The text of a condition, which values in UTF-8 are compared with by their column's ``Collation``.
struct ComparedText: Sendable {
    /// ASCII without capital letters and ignored characters, in the order of utf8mb4_0900_ai_ci.
    private static let defaultOrder: [UInt32] =
        "\t\n\u{B}\u{C}\r _-,;:!?.'\"()[]{}@*/\\&#%`^+<=>|~$0123456789abcdefghijklmnopqrstuvwxyz".unicodeScalars.map(\.value)
    /// The letters of Greek, Cyrillic, Hebrew, Arabic, Thai, Korean, Japanese and Chinese, which all follow ASCII in that collation.
    private static let laterScripts: [ClosedRange<UInt32>] = [
        0x391...0x3C9, 0x400...0x481, 0x5D0...0x5EA, 0x621...0x63A, 0x641...0x64A, 0xE01...0xE2E, 0x1100...0x11FF, 0x3041...0x3096,
        0x4E00...0x9FD5,
    ]
    /// Pairs that some language sorts as one letter.
    private static let digraphs: Set<[UInt32]> = Set(
        ["aa", "ch", "cs", "dh", "dz", "gy", "lj", "ll", "ly", "nj", "ny", "sz", "ty", "zs"].map { $0.unicodeScalars.map(\.value) })

    let bytes: [UInt8]
    let collation: Collation

    init(_ bytes: [UInt8], _ collation: Collation) { (self.bytes, self.collation) = (bytes, collation) }

    /// The orders in which a value may stand to this text.
    ///
    /// - Parameter isEquality: Whether the caller only needs to know if they are equal.
    func order(of value: UnsafeRawBufferPointer, isEquality: Bool) -> Order {
        let sign = ColumnValue.order(value, bytes)
        if sign == 0 { return .equal }
        return bytes.withUnsafeBytes { text in
            switch collation {
            case .binary(false, .max): Order(sign: sign)
            case .binary(let pads, let limit): Self.binaryOrder(value, text, pads: pads, orderedBelow: limit)
            case .baseLetters: Self.defaultOrder(value, text, isEquality: isEquality)
            case .other(let readings, _) where readings.mayBeEqual(value, text): .unknown
            case .other(_, let ordersASCII): ordersASCII && !isEquality ? Self.commonOrder(value, text, sign: sign) : .different
            case .irregular: .unknown
            }
        }
    }

    private static func binaryOrder(
        _ first: UnsafeRawBufferPointer, _ second: UnsafeRawBufferPointer, pads: Bool, orderedBelow limit: UInt32
    ) -> Order {
        var (left, right) = (CodePoints(first), CodePoints(second))
        while true {
            let (next, otherNext) = (left.next(), right.next())
            if next == nil, otherNext == nil { return .equal }
            if !pads, next == nil || otherNext == nil { return next == nil ? .less : .greater }
            let (one, other) = (next ?? .space, otherNext ?? .space)
            if one != other { return min(one, other) >= limit ? .different : one < other ? .less : .greater }
        }
    }

    private static func defaultOrder(_ first: UnsafeRawBufferPointer, _ second: UnsafeRawBufferPointer, isEquality: Bool) -> Order {
        var (left, right) = (BaseLetters(first), BaseLetters(second))
        var (one, other) = (left.next(), right.next())
        while one == other, one != nil { (one, other) = (left.next(), right.next()) }
        guard let one, let other else { return one == other ? .equal : one == nil ? .less : .greater }
        guard !isEquality, let place = defaultPlace(of: one), let otherPlace = defaultPlace(of: other), place != otherPlace else {
            return .different
        }
        return Order(sign: place - otherPlace)
    }

    /// The place of a base letter in utf8mb4_0900_ai_ci; nil if it is not known. The letters of other scripts share one place.
    private static func defaultPlace(of letter: UInt32) -> Int? {
        defaultOrder.firstIndex(of: letter) ?? (laterScripts.contains { $0.contains(letter) } ? defaultOrder.count : nil)
    }

    /// The order of two different texts, if it is the same with and without letter case, and in all languages.
    ///
    /// - Parameter sign: The order of their bytes.
    private static func commonOrder(_ first: UnsafeRawBufferPointer, _ second: UnsafeRawBufferPointer, sign: Int) -> Order {
        func letter(_ text: UnsafeRawBufferPointer, _ offset: Int) -> UInt32 {
            text.indices.contains(offset) ? UInt32(text[offset]).lowercasedASCII : .space
        }
        let offset = (0..<max(first.count, second.count)).first { letter(first, $0) != letter(second, $0) } ?? 0
        let (one, other) = (letter(first, offset), letter(second, offset))
        let (low, high) = (min(one, other), max(one, other))
        let (digits, letters): (ClosedRange<UInt32>, ClosedRange<UInt32>) = (0x30...0x39, 0x61...0x7A)
        guard (one < other) == (sign < 0), digits.contains(high) || letters.contains(high) else { return .different }
        guard letters.contains(low) else { return digits.contains(low) || low == .space ? Order(sign: sign) : .different }
        // Y and Z have other places in the Baltic languages, and a letter with an accent may follow as two characters.
        let isDelicate = [first, second].contains { text in
            let (before, current, after) = (letter(text, offset - 1), letter(text, offset), letter(text, offset + 1))
            return current >= 0x79 || after >= 0x80 || digraphs.contains([before, current]) || digraphs.contains([current, after])
        }
        return isDelicate ? .different : Order(sign: sign)
    }
}
