/// The `%XX` of URLs.
///
/// Source: RFC 3986, sections 2.1 and 2.3.
package enum PercentCoding {
    /// Writes all bytes as `%XX`, except ASCII letters, digits, `-._~` and the ASCII characters of `kept`.
    package static func encoded(_ text: String, keeping kept: String = "") -> String {
        var encoded = ""
        for byte in text.utf8 {
            let character = Character(Unicode.Scalar(byte))
            if character.isASCII, character.isLetter || character.isNumber || "-._~".utf8.contains(byte) || kept.utf8.contains(byte) {
                encoded.append(character)
            } else {
                encoded += (byte < 16 ? "%0" : "%") + String(byte, radix: 16, uppercase: true)
            }
        }
        return encoded
    }

    /// Nil if a `%` is not followed by two hexadecimal digits, or the result is not UTF-8.
    package static func decoded(_ text: Substring) -> String? { bytes(text).flatMap { String(validating: $0, as: UTF8.self) } }

    /// Nil if a `%` is not followed by two hexadecimal digits.
    package static func bytes(_ text: Substring) -> [UInt8]? {
        var bytes: [UInt8] = []
        var input = text.utf8.makeIterator()
        func digit() -> UInt8? { input.next().flatMap { Character(Unicode.Scalar($0)).hexDigitValue }.map(UInt8.init) }
        while let byte = input.next() {
            if byte == UInt8(ascii: "%") {
                guard let high = digit(), let low = digit() else { return nil }
                bytes.append(high << 4 | low)
            } else {
                bytes.append(byte)
            }
        }
        return bytes
    }
}
