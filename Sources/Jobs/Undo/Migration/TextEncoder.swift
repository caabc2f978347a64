import Common

/// Turns UTF-8 into the bytes of a charset. It is the reverse of ``TextConverter``.
///
/// Of the Asian charsets with several bytes a character, it knows only the ASCII characters.
struct TextEncoder {
    let charset: Charset
    /// The byte of each character, for a charset with one byte a character.
    private var bytes: [UInt32: UInt8] = [:]

    init(_ charset: Charset) {
        self.charset = charset
        guard charset.characterBytes == 1, charset != .binary else { return }
        let converter = TextConverter(charset)
        var sink = ByteSink(capacity: 16)
        var repeated: [UInt32] = []
        // swe7 does not have DEL.
        for byte in charset.isASCIISuperset ? UInt8(0x80)...0xff : 0...0x7e {
            sink.removeAll()
            guard withUnsafeBytes(of: byte, { converter.convert($0, into: &sink) }), let scalar = sink.string.unicodeScalars.first else {
                continue
            }
            if bytes.updateValue(byte, forKey: scalar.value) != nil { repeated.append(scalar.value) }
        }
        // It is not known which of two bytes a server chooses.
        for scalar in repeated { bytes[scalar] = nil }
    }

    /// Whether it knows each character that the charset has.
    var isComplete: Bool { charset.characterBytes == 1 || charset.isUTF8 || !charset.isASCIISuperset }

    /// Replaces `result` by the bytes of a text.
    ///
    /// - Parameter text: Valid UTF-8.
    /// - Returns: Whether it knows each character.
    func encode(_ text: UnsafeRawBufferPointer, into result: inout [UInt8]) -> Bool {
        result.removeAll(keepingCapacity: true)
        if charset.isUTF8 {
            result.append(contentsOf: text)
            return charset != .utf8mb3 || !text.contains { $0 >= 0xf0 }
        }
        var iterator = text.makeIterator()
        var decoder = UTF8()
        while case .scalarValue(let scalar) = decoder.decode(&iterator) {
            switch charset {
            case .utf32: result.append(bigEndian: UInt64(scalar.value), count: 4)
            case .utf16le: for unit in scalar.utf16 { result.append(littleEndian: unit) }
            case .utf16, .ucs2:
                guard charset == .utf16 || scalar.value <= 0xffff else { return false }
                for unit in scalar.utf16 { result.append(bigEndian: UInt64(unit), count: 2) }
            // Servers give it two bytes, or one if the text comes from ASCII.
            case .sjis where scalar == "\\": return false
            default:
                guard let byte = scalar.isASCII && charset.isASCIISuperset ? UInt8(scalar.value) : bytes[scalar.value] else { return false }
                result.append(byte)
            }
        }
        return true
    }
}
