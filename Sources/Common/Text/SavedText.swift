/// The encodings and line ends of text files that editors save. Only a byte-order mark selects an encoding; a file without one is UTF-8.
public enum SavedText {
    private static let utf8Mark: [UInt8] = [0xef, 0xbb, 0xbf]

    /// Returns the text in UTF-8 without a byte-order mark. Bytes that do not begin with the mark of UTF-16 stay as they are.
    ///
    /// The returned array is the only copy that is made, so that the caller can wipe a secret.
    public static func utf8(_ bytes: some RandomAccessCollection<UInt8>) -> [UInt8] {
        let isBigEndian = bytes.starts(with: [0xfe, 0xff])
        guard isBigEndian || bytes.starts(with: [0xff, 0xfe]) else {
            return Array(bytes.dropFirst(bytes.starts(with: utf8Mark) ? utf8Mark.count : 0))
        }
        let first = bytes.startIndex
        let units = stride(from: 2, to: bytes.count - 1, by: 2).lazy.map { offset in
            let (one, other) = (bytes[bytes.index(first, offsetBy: offset)], bytes[bytes.index(first, offsetBy: offset + 1)])
            return isBigEndian ? UInt16(one) << 8 | UInt16(other) : UInt16(other) << 8 | UInt16(one)
        }
        var text: [UInt8] = []
        // Two bytes become at most three.
        text.reserveCapacity(bytes.count / 2 * 3)
        _ = transcode(units.makeIterator(), from: UTF16.self, to: UTF8.self, stoppingOnError: false) { text.append($0) }
        return text
    }

    /// Splits a text at LF, CR LF and CR. Empty lines stay, so a line's index is its number minus one. No byte is copied.
    package static func lines(_ text: [UInt8]) -> [ArraySlice<UInt8>] {
        var lines: [ArraySlice<UInt8>] = []
        var rest = text[...]
        while let end = rest.firstIndex(where: { $0 == UInt8(ascii: "\n") || $0 == UInt8(ascii: "\r") }) {
            lines.append(rest[..<end])
            rest = rest[end...].dropFirst(rest[end...].starts(with: "\r\n".utf8) ? 2 : 1)
        }
        return lines + [rest]
    }
}
