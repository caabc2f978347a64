// information_schema and dumps show `?` for each character beyond U+FFFF in the labels of an ENUM or SET. MariaDB also shows it for bytes
// that are not text. Binlogs have the real labels, in their statements and with binlog_row_metadata=FULL.

extension String {
    /// The label as a schema shows it.
    var masked: String { isBeyondBMP ? String(String.UnicodeScalarView(unicodeScalars.map { $0.value > 0xffff ? "?" : $0 })) : self }

    /// Whether it has a character beyond U+FFFF.
    package var isBeyondBMP: Bool { utf8.contains { $0 >= 0xf0 } }
}

extension [String] {
    /// Whether these labels are the others, or the others as a schema shows them.
    func shows(_ real: [String]) -> Bool { self == real || self == real.map(\.masked) }
}

extension TableMapEvent.Column {
    /// Whether a `?` in its labels may stand for another character.
    package var hasMaskedLabels: Bool {
        guard labelCharset != nil, charset.characterBytes ?? Charset.maxCharacterBytes == Charset.maxCharacterBytes || charset == .binary
        else { return false }
        return labels.contains { $0.contains(UInt8(ascii: "?")) } && !labels.contains { $0.contains { $0 >= 0xf0 } }
    }
}
