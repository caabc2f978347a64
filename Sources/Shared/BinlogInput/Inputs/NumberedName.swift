/// The name of a file that ends in a number, like those of binlogs: `/data/binlog.000012`.
package struct NumberedName {
    package private(set) var stem: Substring
    package private(set) var number: UInt64
    private let digitCount: Int

    /// Nil if there are other characters than digits after the last dot, or the number is too large.
    package init?(_ path: String) {
        guard let dot = path.lastIndex(of: "."), case let digits = path[path.index(after: dot)...], digits.allSatisfy(\.isASCIIDigit),
            let number = UInt64(digits)
        else { return nil }
        stem = path[..<dot]
        self.number = number
        digitCount = digits.count
    }

    /// The name by which a file is sorted among others. A link is replaced by its target, unless only the link has a number. The ending of
    /// a compressed file is removed.
    package init?(ofFile path: String) {
        for name in [InputName.normal(path), path] {
            guard let numbered = Self(InputName.withoutEnding(name)) else { continue }
            self = numbered
            return
        }
        return nil
    }

    /// The number of files between an earlier file of the same binlog and this one; nil if `earlier` is not such a file.
    ///
    /// - Parameter isSameServer: whether one server wrote both files. They may be in different directories then.
    func countOfFiles(after earlier: NumberedName, isSameServer: Bool) -> UInt64? {
        let isSameLog = stem == earlier.stem || isSameServer && stem.split(separator: "/").last == earlier.stem.split(separator: "/").last
        return isSameLog && number > earlier.number ? number - earlier.number - 1 : nil
    }

    /// The name of the next file, with the same number of digits or one more; nil after the highest number.
    package var next: String? {
        guard number < .max else { return nil }
        let digits = String(number + 1)
        return "\(stem)." + String(repeating: "0", count: max(0, digitCount - digits.count)) + digits
    }
}

extension Character {
    fileprivate var isASCIIDigit: Bool { isASCII && isWholeNumber }
}
