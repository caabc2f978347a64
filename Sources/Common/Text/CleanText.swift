extension String {
    /// This message, followed by a hint on what to do. In tools, the hint is a phrase after a semicolon; in nodes, it is a new sentence.
    ///
    /// - Parameter hint: empty if the message says everything.
    public func withHint(_ hint: String) -> String {
        guard let first = hint.first else { return self }
        return self + (first.isUppercase ? ". " : "; ") + hint
    }
}

extension String {
    /// The text with plain spaces and dashes, and without byte-order marks and surrounding white space. Text that is copied from a document
    /// or a chat often has other characters, which look the same.
    public var asTyped: String {
        var scalars = String.UnicodeScalarView()
        for scalar in unicodeScalars {
            switch scalar.value {
            case 0x200b...0x200f, 0x2060, 0xfeff: continue
            case 0xa0, 0x2000...0x200a, 0x202f, 0x3000: scalars.append(" ")
            case 0x2010...0x2015, 0x2212: scalars.append("-")
            default: scalars.append(scalar)
            }
        }
        let text = String(scalars).drop(while: \.isWhitespace)
        return String(text.prefix(upTo: text.lastIndex { !$0.isWhitespace }.map(text.index(after:)) ?? text.startIndex))
    }

    /// For the value of an option: ``asTyped``, and without the `\n` that `mysql -N` prints as two characters after each comma of
    /// `SELECT @@gtid_executed`.
    public var asTypedGTIDSet: String { asTyped.replacing("\\n", with: "") }
}

/// The length of the well-formed UTF-8 sequence at `offset`, 1 to 4; 0 if there is none (Unicode, table 3-7).
///
/// This is for loops that escape or convert text character by character, where the standard library's parser takes up to three times as
/// long. To check a whole text outside such a loop, use `String(validating:as:)`.
@inlinable @inline(__always)
package func utf8SequenceLength(_ bytes: UnsafeRawBufferPointer, at offset: Int) -> Int {
    let first = bytes[offset]
    if first < 0x80 { return 1 }
    let left = bytes.count - offset
    func follows(_ distance: Int) -> Bool { bytes[offset + distance] & 0xc0 == 0x80 }
    switch first {
    case 0xc2...0xdf: return left > 1 && follows(1) ? 2 : 0
    case 0xe0...0xef:
        guard left > 2, follows(1), follows(2) else { return 0 }
        let second = bytes[offset + 1]
        return (first == 0xe0 && second < 0xa0) || (first == 0xed && second > 0x9f) ? 0 : 3
    case 0xf0...0xf4:
        guard left > 3, follows(1), follows(2), follows(3) else { return 0 }
        let second = bytes[offset + 1]
        return (first == 0xf0 && second < 0x90) || (first == 0xf4 && second > 0x8f) ? 0 : 4
    default: return 0
    }
}
