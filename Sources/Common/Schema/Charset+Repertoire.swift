extension Charset {
    /// Bytes that a character has at most in any charset.
    static let maxCharacterBytes = 4

    /// Bytes that a character has at most (`mbmaxlen`), by which servers compute the length of columns; nil for ``unknown``.
    package var characterBytes: Int? {
        switch self {
        case .unknown: nil
        case .big5, .cp932, .euckr, .gb2312, .gbk, .sjis, .ucs2: 2
        case .eucjpms, .ujis, .utf8mb3: 3
        case .gb18030, .utf16, .utf16le, .utf32, .utf8mb4: 4
        default: 1
        }
    }

    /// Whether it has each character of another charset.
    func holds(_ other: Charset) -> Bool {
        if self == other { return self != .unknown }
        if other == .unknown || other == .binary { return false }
        switch self {
        case .utf8mb4, .utf16, .utf16le, .utf32: return true
        case .utf8mb3, .ucs2: return other.characterBytes != 4
        case .unknown, .binary, .swe7: return false
        default: return other == .ascii
        }
    }

    /// Whether the charset has each character of a text. For charsets with several bytes a character, the result is always true: it is assumed
    /// that a text in such a column was written in its charset.
    func holds(_ text: String) -> Bool {
        guard characterBytes == 1, self != .binary, text.utf8.contains(where: { $0 >= 0x80 }) else { return true }
        let converter = TextConverter(self)
        var sink = ByteSink(capacity: 512)
        for byte in UInt8(0x80)...0xff { withUnsafeBytes(of: byte) { _ = converter.convert($0, into: &sink) } }
        let characters = Set(sink.string.unicodeScalars)
        return text.unicodeScalars.allSatisfy { $0.isASCII || characters.contains($0) }
    }

    /// Whether each text of another charset has the same bytes in this one.
    package func readsBytes(of other: Charset) -> Bool {
        if self == other { return self != .unknown }
        switch (other, self) {
        case (.utf8mb3, .utf8mb4): return true
        case (.ascii, _): return isASCIISuperset && self != .binary && self != .unknown
        default: return false
        }
    }
}
