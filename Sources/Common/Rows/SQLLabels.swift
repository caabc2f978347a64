/// The labels by which SQL names the values of an ENUM or a SET. Row events have numbers instead. SQL may run after ALTER TABLE has changed the
/// list of labels, and then the numbers would mean other labels.
struct SQLLabels {
    /// For an ENUM, the SQL text for each value from 1 on; empty if SQL uses the value's number. For a SET, its labels.
    let texts: [[UInt8]]
    /// For a SET: the charset of its labels.
    let charset: Charset
    /// For a SET: its bits, in the order in which SQL lists their labels.
    var order: [UInt8] = []

    /// Nil if SQL uses the numbers of all values.
    ///
    /// - Parameter today: The column's definition where the SQL runs, if it is known to be different there.
    init?(_ column: TableMapEvent.Column, today: ColumnSchema?) {
        let labels = column.labelTexts
        let others = today.flatMap { $0.labels.isEmpty || $0.labels.shows(labels) ? nil : $0.labels }
        let known = column.labelCharset ?? column.charset
        guard !labels.isEmpty, known != .unknown || others != nil else { return nil }
        let isInUTF8 = known == .unknown || known.isDeprecated
        let charset = isInUTF8 ? .utf8mb4 : known
        let bytes = isInUTF8 ? labels.map { Array($0.utf8) } : column.labels
        self.charset = charset
        // CONVERT TO CHARACTER SET can leave bytes in a label that are not valid in its charset. A schema shows `?` for them, too.
        let mayBeDamaged = column.labelCharset != nil && column.charset != .latin1 && column.charset != .utf8mb4
        let isMasked = column.hasMaskedLabels || mayBeDamaged
        let isDistinct = zip(Self.areDistinct(column.decodedLabels), labels).map { $0 && !(isMasked && $1.contains("?")) }
        if column.type == .set {
            guard others != nil || !isDistinct.contains(false) else { return nil }
            texts = bytes
            order = (others ?? labels).compactMap { label in labels.firstIndex(of: label).map { UInt8(clamping: $0) } }
        } else {
            var texts: [[UInt8]] = []
            for (index, label) in bytes.enumerated() {
                var sink = ByteSink(capacity: 64)
                if isDistinct[index] {
                    label.withUnsafeBytes { ValueWriter.write(sqlText: $0, charset, &sink) }
                } else if let number = others?.firstIndex(of: labels[index]) {
                    sink.append(decimal: UInt64(number + 1))
                }
                texts.append(sink.bytes.array)
            }
            self.texts = texts
        }
    }

    /// Whether a server can certainly distinguish each label from all others. If a collation treats two labels as equal, the server stores the
    /// first one. The result is false for the empty label, because it is also the label of invalid values. It is also false for a label with
    /// bytes that are not text, because MySQL rejects them in a literal.
    private static func areDistinct(_ labels: [String]) -> [Bool] {
        let isASCII = labels.allSatisfy { $0.utf8.allSatisfy { $0 < 0x80 } }
        let folded = labels.map { isASCII ? $0.lowercased() : fold($0) }
        let counts = Dictionary(folded.map { ($0, 1) }, uniquingKeysWith: +)
        return zip(labels, folded).map { !$0.isEmpty && counts[$1] == 1 && !$0.unicodeScalars.contains("\u{fffd}") }
    }

    /// Returns the same text for labels that are equal in at least one collation. It may also do so for labels that are never equal.
    ///
    /// Most collations ignore letter case, and many ignore accents. In some, `ä` equals `ae`, `å` equals `aa`, and `ß` equals `ss`. In old ones,
    /// all characters beyond U+FFFF are equal.
    private static func fold(_ label: String) -> String {
        var folded = String.UnicodeScalarView()
        for scalar in label.lowercased().unicodeScalars {
            let base: Unicode.Scalar
            switch scalar.value {
            case 0..<0x80, 0x430...0x450, 0x4e00..<0xa000: base = scalar.value == 0x439 ? "и" : scalar
            case 0xdf..<0x180: base = Unicode.Scalar(latinBases[Int(scalar.value) - 0xdf])
            case 0x300..<0x370: continue
            case 0x451: base = "е"
            default: base = "?"
            }
            if base == folded.last || base == "e" && ["a", "o", "u"].contains(folded.last) { continue }
            folded.append(base)
        }
        return String(folded)
    }

    /// The letters from U+00DF to U+017F without their accents.
    private static let latinBases = Array(
        ("saaaaaaaceeeeiiiidnooooo?ouuuuy?y" + "aaaaaaccccccccddddeeeeeeeeeegggggggghhhhiiiiiiiiiiiijjkkkllllllllllnnnnnnnnnoooooooo"
            + "rrrrrrsssssssstttttt" + "uuuuuuuuuuuuwwyyyzzzzzzs").utf8)
}
