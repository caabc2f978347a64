/// A value in a condition, as the user wrote it. Its meaning depends on the column that it is compared with.
struct ConditionValue: Sendable {
    enum Content: Sendable {
        /// Text that was in quotes.
        case quoted(String)
        /// Text without quotes: a number, a date, `TRUE`, a word, or several words.
        case plain(String)
        /// `x'…'` and `b'…'`.
        case bytes([UInt8])
        case null
    }

    let content: Content
    /// The offset in the condition.
    let place: Int
    /// Whether `BINARY` stands before it, so that no collation counts.
    var isBinary: Bool = false

    var isNull: Bool { if case .null = content { true } else { false } }

    /// The characters, without quotes; nil for bytes and NULL.
    var text: String? {
        switch content {
        case .quoted(let text), .plain(let text): text
        case .bytes, .null: nil
        }
    }

    /// The bytes of a value in hexadecimal or binary digits: `0x2a`, `x'2a'`, `0b101010`, `b'101010'`; nil for other values.
    var bytes: [UInt8]? {
        switch content {
        case .bytes(let bytes): bytes
        case .plain(let text): Self.bytes(of: text)
        case .quoted, .null: nil
        }
    }

    /// The bytes of a literal in hexadecimal or binary digits; nil for other text.
    static func bytes(of text: String) -> [UInt8]? {
        let lowercase = text.lowercased()
        for (prefix, suffix, bits) in [("0x", "", 4), ("x'", "'", 4), ("0b", "", 1), ("b'", "'", 1)] {
            guard lowercase.hasPrefix(prefix), lowercase.hasSuffix(suffix), lowercase.utf8.count >= prefix.utf8.count + suffix.utf8.count
            else { continue }
            let digits = lowercase.dropFirst(prefix.count).dropLast(suffix.count).map { $0.isASCII ? $0.hexDigitValue : nil }
            guard !digits.isEmpty || !suffix.isEmpty, digits.allSatisfy({ $0.map { $0 < 1 << bits } ?? false }) else { return nil }
            // If the digits do not fill the first byte, they are its low bits.
            let perByte = 8 / bits
            let padded = Array(repeating: 0, count: (perByte - digits.count % perByte) % perByte) + digits.compactMap(\.self)
            return stride(from: 0, to: padded.count, by: perByte).map { start in
                padded[start..<start + perByte].reduce(0) { $0 << UInt8(bits) | UInt8($1) }
            }
        }
        return nil
    }
}
