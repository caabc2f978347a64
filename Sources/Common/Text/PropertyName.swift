extension StringProtocol {
    /// The words of a Swift name in lowercase: `purgedGTIDSet` becomes `purged_gtid_set`, and `dataDir` becomes `data-dir`.
    ///
    /// - Parameter separator: a character of ASCII.
    package func lowercasedWords(joinedBy separator: Unicode.Scalar) -> String {
        func isCapital(_ byte: UInt8) -> Bool { byte >= UInt8(ascii: "A") && byte <= UInt8(ascii: "Z") }
        let bytes = Array(utf8)
        var result: [UInt8] = []
        for (index, byte) in bytes.enumerated() {
            guard isCapital(byte) else {
                result.append(byte)
                continue
            }
            let endsAcronym = index + 1 < bytes.count && !isCapital(bytes[index + 1])
            if index > 0, !isCapital(bytes[index - 1]) || endsAcronym { result.append(UInt8(ascii: separator)) }
            result.append(byte | 0x20)
        }
        return String(decoding: result, as: UTF8.self)
    }
}
