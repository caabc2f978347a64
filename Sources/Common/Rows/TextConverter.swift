import Glibc

/// Turns the bytes of one charset into UTF-8.
///
/// UTF-8, UTF-16, UTF-32, Latin-1, keybcs2 and ASCII are converted here, the others by iconv, whose descriptor is opened once. Two threads must
/// not use a converter at the same time.
package final class TextConverter {
    let charset: Charset
    private let escapesInvalid: Bool
    private let descriptor: iconv_t?
    /// Characters that iconv converts differently than servers do. The key is the character's bytes as a big-endian number, the value its
    /// Unicode scalar.
    private let exceptions: KeyValuePairs<UInt32, UInt32>

    /// - Parameter escapesInvalid: whether a byte that is not part of a character becomes `\xff` instead of U+FFFD.
    package init(_ charset: Charset, escapesInvalid: Bool = false) {
        self.charset = charset
        self.escapesInvalid = escapesInvalid
        exceptions = Self.exceptions(of: charset)
        // iconv_open returns -1 if it fails.
        let opened = charset.iconvName.flatMap { iconv_open("UTF-8", $0) }
        descriptor = opened == iconv_t(bitPattern: -1) ? nil : opened
    }

    deinit { if let descriptor { iconv_close(descriptor) } }

    /// Appends the text in UTF-8. A byte that is not part of a character becomes U+FFFD, or `\xff`.
    ///
    /// - Returns: Whether every byte was part of a character.
    @discardableResult
    package func convert(_ bytes: UnsafeRawBufferPointer, into sink: inout ByteSink) -> Bool {
        if charset.isASCIISuperset, isASCII(bytes) {
            sink.append(bytes)
            return true
        }
        switch charset {
        case .unknown, .binary, .utf8mb3, .utf8mb4: return appendUTF8(bytes, &sink)
        case .ascii:
            appendASCII(bytes, &sink)
            return false
        case .latin1:
            for byte in bytes { sink.append(scalar: byte & 0xe0 == 0x80 ? windows1252[Int(byte & 0x1f)] : UInt32(byte)) }
            return true
        case .keybcs2:
            for byte in bytes { sink.append(scalar: byte < 0x80 ? UInt32(byte) : kamenicky[Int(byte & 0x7f)]) }
            return true
        case .ucs2, .utf16: return appendUTF16(bytes, isBigEndian: true, &sink)
        case .utf16le: return appendUTF16(bytes, isBigEndian: false, &sink)
        case .utf32: return appendUTF32(bytes, &sink)
        default: return exceptions.isEmpty ? appendByIconv(bytes, &sink) : appendWithExceptions(bytes, &sink)
        }
    }

    /// The characters that MySQL 9.7 and glibc convert differently, as MySQL converts them.
    private static func exceptions(of charset: Charset) -> KeyValuePairs<UInt32, UInt32> {
        switch charset {
        case .sjis: [0x5c: 0x5c, 0x7e: 0x7e, 0x815f: 0x5c]
        case .ujis: [0xa1c0: 0x5c]
        case .swe7: [0x24: 0x24, 0x40: 0xc9, 0x5e: 0xdc, 0x60: 0xe9, 0x7e: 0xfc]
        case .armscii8: [0xa1: 0x2741, 0xa2: 0xa7, 0xad: 0x55f, 0xfe: 0x2019, 0xff: 0x27]
        case .cp866: [0xfc: 0x207f, 0xfd: 0xb2]
        case .dec8: [0xa0: 0xa0]
        case .geostd8: [0x80: 0x20ac, 0xfd: 0x2116]
        case .greek: [0xa1: 0x2bd, 0xa2: 0x2bc]
        case .hebrew: [0xaf: 0x203e]
        case .koi8u: [0x95: 0x2022]
        case .macroman: [0xc6: 0x2206, 0xf0: 0xf8ff]
        default: [:]
        }
    }

    private func appendWithExceptions(_ bytes: UnsafeRawBufferPointer, _ sink: inout ByteSink) -> Bool {
        var isValid = true
        var start = 0
        var offset = 0
        while offset < bytes.count {
            let length = min(characterLength(bytes[offset]), bytes.count - offset)
            let code = bytes[offset..<offset + length].reduce(UInt32(0)) { $0 << 8 | UInt32($1) }
            if let scalar = exceptions.first(where: { $0.key == code })?.value {
                isValid = appendByIconv(UnsafeRawBufferPointer(rebasing: bytes[start..<offset]), &sink) && isValid
                sink.append(scalar: scalar)
                start = offset + length
            }
            offset += length
        }
        return appendByIconv(UnsafeRawBufferPointer(rebasing: bytes[start...]), &sink) && isValid
    }

    /// How many bytes the character that begins with `byte` has. Only charsets with ``exceptions`` need this.
    private func characterLength(_ byte: UInt8) -> Int {
        switch (charset, byte) {
        case (.sjis, 0x81...0x9f), (.sjis, 0xe0...0xfc), (.ujis, 0x8e), (.ujis, 0xa1...0xfe): 2
        case (.ujis, 0x8f): 3
        default: 1
        }
    }

    private func appendASCII(_ bytes: UnsafeRawBufferPointer, _ sink: inout ByteSink) {
        for offset in bytes.indices {
            if bytes[offset] < 0x80 { sink.append(bytes[offset]) } else { append(invalid: bytes, offset..<offset + 1, &sink) }
        }
    }

    /// Appends the replacement of bytes that are not a character.
    private func append(invalid bytes: UnsafeRawBufferPointer, _ range: Range<Int>, _ sink: inout ByteSink) {
        guard escapesInvalid else { return sink.append(scalar: replacement) }
        for offset in range {
            sink.append("\\x")
            sink.append(hexDigit(bytes[offset] >> 4))
            sink.append(hexDigit(bytes[offset] & 15))
        }
    }

    private func appendUTF8(_ bytes: UnsafeRawBufferPointer, _ sink: inout ByteSink) -> Bool {
        var isValid = true
        var offset = 0
        while offset < bytes.count {
            let length = utf8SequenceLength(bytes, at: offset)
            if length > 0 {
                sink.append(UnsafeRawBufferPointer(rebasing: bytes[offset..<offset + length]))
                offset += length
            } else {
                append(invalid: bytes, offset..<offset + 1, &sink)
                isValid = false
                offset += 1
            }
        }
        return isValid
    }

    private func appendUTF16(_ bytes: UnsafeRawBufferPointer, isBigEndian: Bool, _ sink: inout ByteSink) -> Bool {
        func unit(_ offset: Int) -> UInt32 {
            let (first, second) = (UInt32(bytes[offset]), UInt32(bytes[offset + 1]))
            return isBigEndian ? first << 8 | second : second << 8 | first
        }
        var isValid = bytes.count % 2 == 0
        var offset = 0
        while offset + 1 < bytes.count {
            let first = unit(offset)
            if first & 0xf800 != 0xd800 {
                sink.append(scalar: first)
            } else if first < 0xdc00, offset + 3 < bytes.count, unit(offset + 2) & 0xfc00 == 0xdc00 {
                sink.append(scalar: 0x10000 + (first & 0x3ff) << 10 + unit(offset + 2) & 0x3ff)
                offset += 2
            } else {
                append(invalid: bytes, offset..<offset + 2, &sink)
                isValid = false
            }
            offset += 2
        }
        if offset < bytes.count { append(invalid: bytes, offset..<bytes.count, &sink) }
        return isValid
    }

    private func appendUTF32(_ bytes: UnsafeRawBufferPointer, _ sink: inout ByteSink) -> Bool {
        var isValid = bytes.count % 4 == 0
        var offset = 0
        while offset + 3 < bytes.count {
            let value = UInt32(bigEndian: bytes.loadUnaligned(fromByteOffset: offset, as: UInt32.self))
            if value < 0x11_0000, value & 0xffff_f800 != 0xd800 {
                sink.append(scalar: value)
            } else {
                append(invalid: bytes, offset..<offset + 4, &sink)
                isValid = false
            }
            offset += 4
        }
        if offset < bytes.count { append(invalid: bytes, offset..<bytes.count, &sink) }
        return isValid
    }

    private func appendByIconv(_ bytes: UnsafeRawBufferPointer, _ sink: inout ByteSink) -> Bool {
        guard let descriptor else {
            appendASCII(bytes, &sink)
            return false
        }
        var isValid = true
        // Back to the initial state, for charsets that have states.
        iconv(descriptor, nil, nil, nil, nil)
        var input = UnsafeMutablePointer(mutating: bytes.baseAddress?.assumingMemoryBound(to: CChar.self))
        var inputLeft = bytes.count
        while inputLeft > 0 {
            // One byte usually becomes three bytes at most. If there are more, iconv fails with E2BIG, and the next round converts the rest.
            let room = inputLeft * 3 + 16
            var output: UnsafeMutablePointer<CChar>? = sink.reserve(room).assumingMemoryBound(to: CChar.self)
            var outputLeft = room
            let failed = iconv(descriptor, &input, &inputLeft, &output, &outputLeft) == -1
            let isFull = failed && errno == E2BIG
            sink.advance(room - outputLeft)
            if failed, !isFull, inputLeft > 0 {
                append(invalid: bytes, bytes.count - inputLeft..<bytes.count - inputLeft + 1, &sink)
                isValid = false
                input = input.map { $0 + 1 }
                inputLeft -= 1
            }
        }
        return isValid
    }
}

private let replacement: UInt32 = 0xfffd

/// The characters 0x80 to 0x9f of MySQL's latin1. It is Windows-1252, but the five bytes that Windows-1252 does not define are the control
/// characters with the same numbers.
private let windows1252: [UInt32] = [
    0x20ac, 0x81, 0x201a, 0x192, 0x201e, 0x2026, 0x2020, 0x2021, 0x2c6, 0x2030, 0x160, 0x2039, 0x152, 0x8d, 0x17d, 0x8f,
    0x90, 0x2018, 0x2019, 0x201c, 0x201d, 0x2022, 0x2013, 0x2014, 0x2dc, 0x2122, 0x161, 0x203a, 0x153, 0x9d, 0x17e, 0x178,
]

/// 0x80 to 0xff of MySQL's keybcs2, the Kamenický brothers' charset, which glibc does not have; from a server's own conversion.
private let kamenicky: [UInt32] = [
    0x10c, 0xfc, 0xe9, 0x10f, 0xe4, 0x10e, 0x164, 0x10d, 0x11b, 0x11a, 0x139, 0xcd, 0x13e, 0x13a, 0xc4, 0xc1,
    0xc9, 0x17e, 0x17d, 0xf4, 0xf6, 0xd3, 0x16f, 0xda, 0xfd, 0xd6, 0xdc, 0x160, 0x13d, 0xdd, 0x158, 0x165,
    0xe1, 0xed, 0xf3, 0xfa, 0x148, 0x147, 0x16e, 0xd4, 0x161, 0x159, 0x155, 0x154, 0xbc, 0xa1, 0xab, 0xbb,
    0x2591, 0x2592, 0x2593, 0x2502, 0x2524, 0x2561, 0x2562, 0x2556, 0x2555, 0x2563, 0x2551, 0x2557, 0x255d, 0x255c, 0x255b, 0x2510,
    0x2514, 0x2534, 0x252c, 0x251c, 0x2500, 0x253c, 0x255e, 0x255f, 0x255a, 0x2554, 0x2569, 0x2566, 0x2560, 0x2550, 0x256c, 0x2567,
    0x2568, 0x2564, 0x2565, 0x2559, 0x2558, 0x2552, 0x2553, 0x256b, 0x256a, 0x2518, 0x250c, 0x2588, 0x2584, 0x258c, 0x2590, 0x2580,
    0x3b1, 0xdf, 0x393, 0x3c0, 0x3a3, 0x3c3, 0xb5, 0x3c4, 0x3a6, 0x398, 0x3a9, 0x3b4, 0x221e, 0x3c6, 0x3b5, 0x2229,
    0x2261, 0xb1, 0x2265, 0x2264, 0x2320, 0x2321, 0xf7, 0x2248, 0xb0, 0x2219, 0xb7, 0x221a, 0x207f, 0xb2, 0x25a0, 0xa0,
]

extension ByteSink {
    /// Appends a Unicode scalar, below 0x110000 and not a surrogate, in UTF-8.
    package mutating func append(scalar: UInt32) {
        func byte(_ value: UInt32) -> UInt8 { UInt8(truncatingIfNeeded: value) }
        switch scalar {
        case 0..<0x80: append(byte(scalar))
        case 0x80..<0x800:
            append(byte(0xc0 | scalar >> 6))
            append(byte(0x80 | scalar & 63))
        case 0x800..<0x10000:
            append(byte(0xe0 | scalar >> 12))
            append(byte(0x80 | scalar >> 6 & 63))
            append(byte(0x80 | scalar & 63))
        default:
            append(byte(0xf0 | scalar >> 18))
            append(byte(0x80 | scalar >> 12 & 63))
            append(byte(0x80 | scalar >> 6 & 63))
            append(byte(0x80 | scalar & 63))
        }
    }
}

/// Whether no byte has its highest bit set. Eight bytes are checked at a time.
@inline(__always)
func isASCII(_ bytes: UnsafeRawBufferPointer) -> Bool {
    var offset = 0
    var bits: UInt64 = 0
    while offset &+ 8 <= bytes.count {
        bits |= bytes.loadUnaligned(fromByteOffset: offset, as: UInt64.self)
        offset &+= 8
    }
    while offset < bytes.count {
        bits |= UInt64(bytes[offset])
        offset &+= 1
    }
    return bits & 0x8080_8080_8080_8080 == 0
}
