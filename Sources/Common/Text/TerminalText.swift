/// Text from servers, clients and files, without the characters that a terminal takes as commands. For one line, see `String.onOneLine`.
package enum TerminalText {
    /// The text with its line feeds and tabs, and with `?` for all other control characters.
    package static func lines(_ text: String) -> String {
        String(String.UnicodeScalarView(text.unicodeScalars.map { isControl(scalar: $0.value) && $0 != "\n" && $0 != "\t" ? "?" : $0 }))
    }

    /// One line of a log. Line ends and control characters are written as `\n` and `\u{1b}`.
    package static func escaped(_ text: String) -> String {
        guard text.unicodeScalars.contains(where: needsEscape) else { return text }
        return text.unicodeScalars.reduce(into: "") { append($1, to: &$0) }
    }

    /// The same with at most `maxBytes`. A longer text is cut between two characters or escapes, and ends with "…".
    package static func escaped(_ text: String, upTo maxBytes: Int) -> String {
        let ellipsis = "…"
        var line = ""
        // The part of the line that is kept if the text is too long.
        var keptBytes = 0
        for scalar in text.unicodeScalars {
            append(scalar, to: &line)
            let count = line.utf8.count
            if count > maxBytes { return String(decoding: line.utf8.prefix(keptBytes), as: UTF8.self) + ellipsis }
            if count + ellipsis.utf8.count <= maxBytes { keptBytes = count }
        }
        return line
    }

    private static func append(_ scalar: Unicode.Scalar, to line: inout String) {
        switch scalar {
        case "\n": line += "\\n"
        case "\r": line += "\\r"
        case "\t": line += "\\t"
        case _ where needsEscape(scalar): line += "\\u{\(String(scalar.value, radix: 16))}"
        default: line.unicodeScalars.append(scalar)
        }
    }

    /// Whether it is a control character, or another one that ends a line.
    package static func needsEscape(_ scalar: Unicode.Scalar) -> Bool {
        switch scalar.properties.generalCategory {
        case .lineSeparator, .paragraphSeparator: true
        default: isControl(scalar: scalar.value)
        }
    }
}

extension String {
    /// The text with `?` for line ends and other control characters, which a terminal should not get.
    public var onOneLine: String {
        guard unicodeScalars.contains(where: { isControl(scalar: $0.value) }) else { return self }
        return String(String.UnicodeScalarView(unicodeScalars.map { isControl(scalar: $0.value) ? "?" : $0 }))
    }
}

/// Whether a terminal takes a character as a command: the controls of C0 and C1, and the characters that change the direction of the text
/// after them.
@inlinable
package func isControl(scalar value: UInt32) -> Bool {
    switch value {
    case 0..<0x20, 0x7f...0x9f, 0x202a...0x202e, 0x2066...0x2069: true
    default: false
    }
}

/// The character at `offset` of UTF-8 and its number of bytes, if it is beyond ASCII and ``isControl(scalar:)``; nil for other bytes.
@inline(__always)
package func control(in bytes: UnsafeRawBufferPointer, at offset: Int) -> (scalar: UInt32, length: Int)? {
    let first = bytes[offset]
    guard first == 0xc2 || first == 0xe2, case let length = utf8SequenceLength(bytes, at: offset), length > 0 else { return nil }
    var scalar = UInt32(first & 0x0f)
    for index in 1..<length { scalar = scalar << 6 | UInt32(bytes[offset + index] & 0x3f) }
    return isControl(scalar: scalar) ? (scalar, length) : nil
}
