import Common

/// Text for people: numbers in columns, times, excerpts.
extension ByteSink {
    mutating func append(text: String) { append(utf8: text) }

    /// Appends text that another function writes into an array.
    mutating func append(_ write: (inout [UInt8]) -> Void) {
        var bytes: [UInt8] = []
        write(&bytes)
        append(contentsOf: bytes)
    }

    /// A decimal number, with spaces before it if it has fewer than `width` digits.
    mutating func append(spacePadded number: some BinaryInteger, width: Int) { append(decimal: UInt64(number), column: width) }

    mutating func append(decimal number: some BinaryInteger) { append(decimal: UInt64(number)) }

    /// A decimal number with zeros before it.
    mutating func append(zeroPadded number: some BinaryInteger, width: Int) {
        let number = UInt64(number)
        var length = 1
        var bound: UInt64 = 10
        while length < width, number >= bound {
            length += 1
            bound *= 10
        }
        pad(width - length, with: UInt8(ascii: "0"))
        append(decimal: number)
    }

    private mutating func pad(_ count: Int, with padding: UInt8) {
        guard count > 0 else { return }
        _ = append(capacity: count) { space in
            space.initializeMemory(as: UInt8.self, repeating: padding).count
        }
    }

    /// `-` and digits for a negative number.
    mutating func append(signed number: Int64) {
        if number < 0 { append(UInt8(ascii: "-")) }
        append(decimal: number.magnitude)
    }

    /// Spaces until the text that began at `start` is `width` bytes long.
    mutating func pad(from start: Int, to width: Int) { pad(width - (count - start), with: UInt8(ascii: " ")) }

    /// Two hexadecimal digits for each byte.
    mutating func append(hexadecimal span: RawSpan) {
        for index in 0..<span.byteCount {
            let byte = span.byte(at: index)
            for digit in [byte >> 4, byte & 15] { append(digit < 10 ? UInt8(ascii: "0") + digit : UInt8(ascii: "a") - 10 + digit) }
        }
    }

    private static let secondsPerDay: UInt64 = 86400

    /// `2026-11-21T02:55:40Z`, of seconds since 1970.
    mutating func append(time seconds: UInt64) {
        appendDateAndTime(seconds)
        append(UInt8(ascii: "Z"))
    }

    /// `2026-11-21T02:55:40.000123Z`, of microseconds since 1970.
    mutating func append(microsecondTime microseconds: UInt64) {
        appendDateAndTime(microseconds / 1_000_000)
        append(fraction: microseconds)
    }

    fileprivate mutating func append(fraction microseconds: UInt64) {
        // The 1 before the six digits keeps their zeros, and is then replaced with the point.
        append(decimal: 1_000_000 + microseconds % 1_000_000, column: 7)
        overwrite(count - 7..<count - 6) { $0[0] = UInt8(ascii: ".") }
        append(UInt8(ascii: "Z"))
    }

    fileprivate mutating func appendDateAndTime(_ seconds: UInt64) {
        let (year, month, day) = civilDate(daysSince1970: seconds / Self.secondsPerDay)
        let second = seconds % Self.secondsPerDay
        if year > 9999 { append(decimal: year / 10_000) }
        _ = append(capacity: 19) { space in
            func put(_ value: UInt64, at offset: Int, behind mark: UInt8? = nil) {
                if let mark { space[offset - 1] = mark }
                space[offset] = UInt8(ascii: "0") &+ UInt8(truncatingIfNeeded: value / 10)
                space[offset + 1] = UInt8(ascii: "0") &+ UInt8(truncatingIfNeeded: value % 10)
            }
            put(year / 100 % 100, at: 0)
            put(year % 100, at: 2)
            put(month, at: 5, behind: UInt8(ascii: "-"))
            put(day, at: 8, behind: UInt8(ascii: "-"))
            put(second / 3600, at: 11, behind: UInt8(ascii: "T"))
            put(second / 60 % 60, at: 14, behind: UInt8(ascii: ":"))
            put(second % 60, at: 17, behind: UInt8(ascii: ":"))
            return 19
        }
    }

    /// The first `limit` characters of a text on one line: white space is combined, control characters become `?`, and `…` stands for the
    /// rest.
    ///
    /// - Parameter isCut: whether there is more text, which is not passed.
    mutating func append(excerpt text: RawSpan, limit: Int = 80, isTruncated: Bool = false) {
        var written = 0
        var index = 0
        var space = false
        while index < text.byteCount {
            let byte = text.byte(at: index)
            if byte == 0x20 || (0x09...0x0d).contains(byte) {
                space = written > 0
                index += 1
                continue
            }
            if written + (space ? 1 : 0) >= limit { return append("…") }
            if space {
                append(UInt8(ascii: " "))
                written += 1
                space = false
            }
            let count = text.extracting(index..<text.byteCount).plainCount(upTo: limit - written)
            guard count == 0 else {
                append(text.extracting(index..<index + count))
                (index, written) = (index + count, written + count)
                continue
            }
            index += append(characterOf: text, at: index)
            written += 1
        }
        if isTruncated { append("…") }
    }

    /// A whole text on one line: line ends and tabs are written as `\n`, `\r` and `\t`, and other white space is not changed.
    mutating func append(whole text: RawSpan) {
        var index = 0
        while index < text.byteCount {
            switch text.byte(at: index) {
            case UInt8(ascii: "\n"): append("\\n")
            case UInt8(ascii: "\r"): append("\\r")
            case UInt8(ascii: "\t"): append("\\t")
            default:
                index += append(characterOf: text, at: index)
                continue
            }
            index += 1
        }
    }

    /// Appends the character at `index`, or `?` for a control character. Returns its length in the text.
    private mutating func append(characterOf text: RawSpan, at index: Int) -> Int {
        let byte = text.byte(at: index)
        let length = byte < 0x80 ? 1 : text.withUnsafeBytes { utf8SequenceLength($0, at: index) }
        if byte < 0x20 || byte == 0x7f || length == 0 || length > 1 && text.withUnsafeBytes({ control(in: $0, at: index) != nil }) {
            append(UInt8(ascii: "?"))
        } else {
            append(text.extracting(index..<index + length))
        }
        return Swift.max(length, 1)
    }
}

extension RawSpan {
    /// The number of bytes at the beginning that are visible ASCII characters, or single spaces between them.
    fileprivate func plainCount(upTo limit: Int) -> Int {
        var count = 0
        for index in 0..<min(byteCount, limit) {
            let next = byte(at: index)
            if next > 0x20, next < 0x7f { count = index + 1 } else if next != 0x20 || index > count { break }
        }
        return count
    }
}

/// Writes times. Transactions next to each other often have the same second, whose text is kept.
struct TimeWriter: ~Copyable {
    private var second: UInt64?
    private var text = ByteSink(capacity: 64)

    /// Appends the same as `ByteSink.append(microsecondTime:)`.
    mutating func append(microseconds: UInt64, to bytes: inout ByteSink) {
        let second = microseconds / 1_000_000
        if second != self.second {
            text.removeAll()
            text.appendDateAndTime(second)
            self.second = second
        }
        bytes.append(text)
        bytes.append(fraction: microseconds)
    }
}
