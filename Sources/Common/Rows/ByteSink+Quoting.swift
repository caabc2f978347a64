/// How text is quoted. Several bytes are checked at a time, and bytes that need no escape are copied. Control characters beyond ASCII are
/// written as `\u202e`.
enum Quoting {
    /// Single quotes. Quotes, backslashes and control characters in the text are escaped with a backslash.
    case text
    /// Single quotes. Quotes in the text are doubled. The text must not have backslashes or control characters.
    case sql
    /// RFC 8259: double quotes.
    case json

    var quote: UInt8 { self == .json ? UInt8(ascii: "\"") : UInt8(ascii: "'") }
}

private let ones: UInt64 = 0x0101_0101_0101_0101
private let highBits: UInt64 = 0x8080_8080_8080_8080

/// Returns the high bit of every byte of `word` that is equal to `byte`. Only the lowest such bit is reliable: bytes above the first match may
/// have theirs set, too.
@inline(__always)
private func matches(_ word: UInt64, _ byte: UInt8) -> UInt64 {
    let difference = word ^ (ones &* UInt64(byte))
    return (difference &- ones) & ~difference & highBits
}

/// The same for every byte below 0x20.
@inline(__always)
private func controls(_ word: UInt64) -> UInt64 { (word &- ones &* 0x20) & ~word & highBits }

/// The same for every byte that must be escaped between quotes.
@inline(__always)
private func special(_ word: UInt64, _ quote: UInt8) -> UInt64 {
    matches(word, quote) | matches(word, UInt8(ascii: "\\")) | controls(word)
}

/// Whether sixteen bytes are ASCII, and none must be escaped between quotes. Bytes beyond ASCII are negative here.
@inline(__always)
private func needsNoCare(_ block: SIMD16<Int8>, _ quote: UInt8) -> Bool {
    let controls = block .< SIMD16<Int8>(repeating: 0x20)
    let quotes = block .== SIMD16<Int8>(repeating: Int8(bitPattern: quote))
    let backslashes = block .== SIMD16<Int8>(repeating: Int8(bitPattern: UInt8(ascii: "\\")))
    // Both types are sixteen plain bytes, so no input can make this trap.
    let found = unsafeBitCast(controls .| quotes .| backslashes, to: SIMD2<UInt64>.self)
    return found.x | found.y == 0
}

extension ByteSink {
    /// Appends UTF-8 as a JSON string. Bytes that are not valid UTF-8 become replacement characters.
    public mutating func append(jsonString text: RawSpan) {
        if !text.withUnsafeBytes({ append(text: $0, quoting: .json, isUTF8: true) }) { append(jsonString: text.string) }
    }

    /// Appends a string of JSON.
    public mutating func append(jsonString text: String) {
        var text = text
        text.withUTF8 { append(UnsafeRawBufferPointer($0), quoting: .json) }
    }

    /// Appends text between quotes. Bytes from 0x80 on are not checked.
    @inline(__always)
    mutating func append(_ bytes: UnsafeRawBufferPointer, quoting: Quoting) {
        append(quoting.quote)
        append(escaping: bytes, quoting: quoting)
        append(quoting.quote)
    }

    /// Appends the escaped text without the quotes around it.
    mutating func append(escaping bytes: UnsafeRawBufferPointer, quoting: Quoting) {
        var start = 0
        while start < bytes.count {
            var end = min(bytes.count, start + Self.partBytes)
            // A control character is only found if all of its bytes are in one part.
            for _ in 0..<2 where end < bytes.count && bytes[end] & 0xc0 == 0x80 { end += 1 }
            _ = escape(UnsafeRawBufferPointer(rebasing: bytes[start..<end]), quoting, beyondASCII: .isCopied)
            start = end
        }
    }

    /// Appends text between quotes if it is ASCII or, with `isUTF8`, well-formed UTF-8. Otherwise returns false and appends nothing.
    @inline(__always)
    mutating func append(text bytes: UnsafeRawBufferPointer, quoting: Quoting, isUTF8: Bool) -> Bool {
        guard bytes.count <= Self.partBytes else {
            guard isText(bytes, isUTF8: isUTF8) else { return false }
            append(bytes, quoting: quoting)
            return true
        }
        // Reserves room for the whole text first, so that the drain is not called while the text is written: it may have to be removed again.
        _ = reserve(bytes.count &* Self.escapeBytes &+ 16)
        let start = count
        append(quoting.quote)
        guard escape(bytes, quoting, beyondASCII: isUTF8 ? .isChecked : .isRefused) else {
            truncate(to: start)
            return false
        }
        append(quoting.quote)
        return true
    }

    /// The most bytes that one escaped byte takes.
    private static let escapeBytes = 6

    private enum BeyondASCII { case isCopied, isChecked, isRefused }

    /// Returns false if there is a byte beyond ASCII that may not be copied. Nothing is appended then.
    @inline(__always)
    private mutating func escape(_ bytes: UnsafeRawBufferPointer, _ quoting: Quoting, beyondASCII: BeyondASCII) -> Bool {
        guard let source = bytes.baseAddress else { return true }
        var target = reserve(bytes.count &* Self.escapeBytes &+ 8)
        let quote = quoting.quote
        // All control characters beyond ASCII begin with 0xc2 or 0xe2, which differ in one bit.
        @inline(__always) func stops(_ word: UInt64) -> UInt64 {
            beyondASCII == .isCopied ? matches(word | ones &* 0x20, 0xe2) : word & highBits
        }
        var offset = 0
        while offset &+ 16 <= bytes.count {
            let block = source.loadUnaligned(fromByteOffset: offset, as: SIMD16<Int8>.self)
            guard needsNoCare(block, quote) else { break }
            target.storeBytes(of: block, as: SIMD16<Int8>.self)
            offset &+= 16
            target += 16
        }
        while offset < bytes.count {
            let left = bytes.count &- offset
            let word: UInt64
            var found: UInt64
            if left >= 8 {
                word = UInt64(littleEndian: source.loadUnaligned(fromByteOffset: offset, as: UInt64.self))
                found = special(word, quote) | stops(word)
            } else {
                word = littleEndian(source + offset, below8: left)
                found = (special(word, quote) | stops(word)) & ~(UInt64.max &<< UInt64(truncatingIfNeeded: 8 &* left))
            }
            target.storeBytes(of: word.littleEndian, as: UInt64.self)
            if found == 0 {
                offset &+= min(left, 8)
                target += min(left, 8)
                continue
            }
            let plain = found.trailingZeroBitCount &>> 3
            offset &+= plain
            target += plain
            let byte = source.load(fromByteOffset: offset, as: UInt8.self)
            if byte < 0x80 {
                target = escape(byte, quoting, at: target)
                offset &+= 1
            } else if beyondASCII == .isRefused {
                return false
            } else if byte &- 0xc3 < 0x1d, offset &+ 1 < bytes.count, bytes[offset &+ 1] & 0xc0 == 0x80 {
                // 0xc3 to 0xdf begin the two bytes of a letter such as é, which is never a control character.
                target.storeBytes(of: source.loadUnaligned(fromByteOffset: offset, as: UInt16.self), as: UInt16.self)
                offset &+= 2
                target += 2
            } else if quoting != .sql, let (scalar, length) = control(in: bytes, at: offset) {
                target = escape(scalar: scalar, at: target)
                offset &+= length
            } else {
                let length = beyondASCII == .isCopied ? 1 : utf8SequenceLength(bytes, at: offset)
                guard length > 0 else { return false }
                for index in 0..<length {
                    target.storeBytes(of: source.load(fromByteOffset: offset &+ index, as: UInt8.self), toByteOffset: index, as: UInt8.self)
                }
                offset &+= length
                target += length
            }
        }
        advance(to: target)
        return true
    }

    /// Writes a character below U+10000 as `\u` and four digits, and returns where the next goes.
    private func escape(scalar: UInt32, at start: UnsafeMutableRawPointer) -> UnsafeMutableRawPointer {
        start.storeBytes(of: UInt8(ascii: "\\"), as: UInt8.self)
        start.storeBytes(of: UInt8(ascii: "u"), toByteOffset: 1, as: UInt8.self)
        for index in 0..<4 {
            start.storeBytes(of: hexDigit(UInt8(scalar >> UInt32(12 - 4 * index) & 15)), toByteOffset: 2 + index, as: UInt8.self)
        }
        return start + Self.escapeBytes
    }

    /// Writes one escaped byte and returns where the next goes.
    private func escape(_ byte: UInt8, _ quoting: Quoting, at start: UnsafeMutableRawPointer) -> UnsafeMutableRawPointer {
        func put(_ first: UInt8, _ second: UInt8) -> UnsafeMutableRawPointer {
            start.storeBytes(of: first, as: UInt8.self)
            start.storeBytes(of: second, toByteOffset: 1, as: UInt8.self)
            return start + 2
        }
        let backslash = UInt8(ascii: "\\")
        if quoting == .sql {
            if byte == quoting.quote { return put(byte, byte) }
            start.storeBytes(of: byte, as: UInt8.self)
            return start + 1
        }
        switch byte {
        case quoting.quote, backslash: return put(backslash, byte)
        case 0x0a: return put(backslash, UInt8(ascii: "n"))
        case 0x0d: return put(backslash, UInt8(ascii: "r"))
        case 0x09: return put(backslash, UInt8(ascii: "t"))
        case 0x08 where quoting == .json: return put(backslash, UInt8(ascii: "b"))
        case 0x0c where quoting == .json: return put(backslash, UInt8(ascii: "f"))
        case 0 where quoting == .text: return put(backslash, UInt8(ascii: "0"))
        default:
            var end = put(backslash, UInt8(ascii: quoting == .text ? "x" : "u"))
            if quoting == .json {
                end.storeBytes(of: UInt8(ascii: "0"), as: UInt8.self)
                end.storeBytes(of: UInt8(ascii: "0"), toByteOffset: 1, as: UInt8.self)
                end += 2
            }
            end.storeBytes(of: hexDigit(byte >> 4), as: UInt8.self)
            end.storeBytes(of: hexDigit(byte & 15), toByteOffset: 1, as: UInt8.self)
            return end + 2
        }
    }
}

/// Whether every byte is printable ASCII and not a backslash. Such text means the same between quotes with any sql_mode and client charset.
@inline(__always)
func isPlain(_ bytes: UnsafeRawBufferPointer) -> Bool {
    var offset = 0
    var bad: UInt64 = 0
    while offset &+ 8 <= bytes.count {
        let word = bytes.loadUnaligned(fromByteOffset: offset, as: UInt64.self)
        bad |= word & highBits | controls(word) | matches(word, UInt8(ascii: "\\")) | matches(word, 0x7f)
        offset &+= 8
    }
    while offset < bytes.count {
        let byte = bytes[offset]
        if byte < 0x20 || byte >= 0x7f || byte == UInt8(ascii: "\\") { return false }
        offset &+= 1
    }
    return bad == 0
}

/// Whether one of the bytes is below 0x20.
func hasControls(_ bytes: UnsafeRawBufferPointer) -> Bool {
    var found: UInt64 = 0
    var offset = 0
    while offset &+ 8 <= bytes.count {
        found |= controls(bytes.loadUnaligned(fromByteOffset: offset, as: UInt64.self))
        offset &+= 8
    }
    return found != 0 || bytes[offset...].contains { $0 < 0x20 }
}

/// Whether the bytes are ASCII or, with `isUTF8`, well-formed UTF-8.
func isText(_ bytes: UnsafeRawBufferPointer, isUTF8: Bool) -> Bool {
    var offset = 0
    while offset < bytes.count {
        if offset &+ 8 <= bytes.count, bytes.loadUnaligned(fromByteOffset: offset, as: UInt64.self) & highBits == 0 {
            offset &+= 8
            continue
        }
        let length = bytes[offset] < 0x80 ? 1 : isUTF8 ? utf8SequenceLength(bytes, at: offset) : 0
        guard length > 0 else { return false }
        offset &+= length
    }
    return true
}
