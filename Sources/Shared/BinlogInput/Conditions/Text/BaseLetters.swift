/// The letters that remain of a text if a collation ignores letter case, accents and width: `Straße` has those of `strasse`.
///
/// A letter is a code point, or a number above Unicode for a part of a character. The tables are measured on a server.
struct BaseLetters: IteratorProtocol {
    private static let defaults: [UInt32: [UInt32]] = Dictionary(uniqueKeysWithValues: entries(of: defaultTable))
    private static let hangulSyllables: ClosedRange<UInt32> = 0xAC00...0xD7A3

    private var characters: CodePoints
    /// The remaining letters of the last character.
    private var pending: ArraySlice<UInt32> = []

    /// The letters of a text in utf8mb4_0900_ai_ci.
    init(_ text: UnsafeRawBufferPointer) { characters = CodePoints(text) }

    mutating func next() -> UInt32? {
        while pending.isEmpty {
            guard let character = characters.next() else { return nil }
            if character.isPrintableASCII { return character.lowercasedASCII }
            guard let letters = Self.replacement(of: character) else { return character }
            pending = letters[...]
        }
        return pending.popFirst()
    }

    /// The letters of a character in utf8mb4_0900_ai_ci.
    static func of(_ character: UInt32) -> [UInt32] { replacement(of: character) ?? [character] }

    /// Nil if the character is its own letter.
    static func replacement(of character: UInt32) -> [UInt32]? {
        guard hangulSyllables.contains(character) else { return defaults[character] }
        // The Unicode Standard, section 3.12: 19 initial consonants, 21 vowels, and no or one of 27 final consonants.
        let index = character - hangulSyllables.lowerBound
        return [0x1100 + index / (21 * 28), 0x1161 + index / 28 % 21] + (index % 28 == 0 ? [] : [0x11A7 + index % 28])
    }

    /// Reads words such as `df=73.73` (these letters), `c0-c5=61` (the same for a range) and `41-5a+61` (the letter counts up).
    static func entries(of table: String) -> [(UInt32, [UInt32])] {
        func numbers(_ text: Substring.UTF8View, separator: Unicode.Scalar) -> [UInt32] {
            text.split(separator: UInt8(ascii: separator)).compactMap { UInt32(Substring($0), radix: 16) }
        }
        return table[...].utf8.split { $0 <= UInt8(ascii: " ") }.flatMap { word -> [(UInt32, [UInt32])] in
            let sign = word.firstIndex { $0 == UInt8(ascii: "=") || $0 == UInt8(ascii: "+") } ?? word.startIndex
            let (ends, letters) = (numbers(word[..<sign], separator: "-"), numbers(word[sign...].dropFirst(), separator: "."))
            let counts = word[sign] == UInt8(ascii: "+")
            return (ends[0]...ends[ends.count - 1]).map { ($0, counts ? [letters[0] + $0 - ends[0]] : letters) }
        }
    }
}

/// The characters of a text in UTF-8. A byte that is not valid there is read as Latin-1, which a column of an unknown charset may have.
struct CodePoints: IteratorProtocol {
    let bytes: UnsafeRawBufferPointer
    /// Bytes that were read.
    var offset: Int = 0

    init(_ bytes: UnsafeRawBufferPointer) { self.bytes = bytes }

    mutating func next() -> UInt32? {
        guard offset < bytes.count else { return nil }
        if bytes[offset] >= 0x80 {
            var (parser, rest) = (UTF8.ForwardParser(), bytes[offset...].makeIterator())
            if case .valid(let encoded) = parser.parseScalar(from: &rest) {
                offset += encoded.count
                return UTF8.decode(encoded).value
            }
        }
        offset += 1
        return UInt32(bytes[offset - 1])
    }
}

extension UInt32 {
    /// The code point of a space.
    static let space: UInt32 = 0x20

    var isPrintableASCII: Bool { self >= 0x20 && self < 0x7F }
    var lowercasedASCII: UInt32 { self >= 0x41 && self <= 0x5A ? self + 0x20 : self }
}
