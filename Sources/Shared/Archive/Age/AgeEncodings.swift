/// The text form of age's keys: a prefix, `1`, five bits a character, and a checksum of six characters (BIP 173).
enum Bech32 {
    private static let alphabet = Array("qpzry9x8gf2tvdw0s3jn54khce6mua7l".utf8)
    private static let checksumCount = 6

    /// The text in lower case.
    static func encode(_ bytes: some Sequence<UInt8>, prefix: String) -> [UInt8] {
        var values = regroup(bytes, from: 8, to: 5, padding: true)
        let sum = checksum(prefix, values + repeatElement(0, count: checksumCount)) ^ 1
        values += (0..<checksumCount).reversed().map { UInt8(sum >> (5 * $0) & 31) }
        return Array("\(prefix)1".utf8) + values.map { alphabet[Int($0)] }
    }

    /// - Parameters:
    ///   - text: in upper or lower case.
    ///   - prefix: in lower case.
    /// - Returns: nil if the prefix or the checksum is wrong.
    static func decode(_ text: some Sequence<UInt8>, prefix: String) -> [UInt8]? {
        let text = text.map { (UInt8(ascii: "A")...UInt8(ascii: "Z")).contains($0) ? $0 | 0x20 : $0 }
        let values = text.dropFirst(prefix.utf8.count + 1).dropLast(checksumCount).compactMap {
            alphabet.firstIndex(of: $0).map(UInt8.init)
        }
        let bytes = regroup(values, from: 5, to: 8, padding: false)
        return encode(bytes, prefix: prefix) == text ? bytes : nil
    }

    private static func checksum(_ prefix: String, _ values: [UInt8]) -> UInt32 {
        let generator: [UInt32] = [0x3b6a_57b2, 0x2650_8e6d, 0x1ea1_19fa, 0x3d42_33dd, 0x2a14_62b3]
        var sum: UInt32 = 1
        for value in prefix.utf8.map({ $0 >> 5 }) + [0] + prefix.utf8.map({ $0 & 31 }) + values {
            let top = sum >> 25
            sum = (sum & 0x1ff_ffff) << 5 ^ UInt32(value)
            for (bit, term) in generator.enumerated() where top >> bit & 1 == 1 { sum ^= term }
        }
        return sum
    }
}

/// Base64 without padding, as in age's header.
enum RawBase64 {
    private static let alphabet = Array("ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/".utf8)

    static func encode(_ bytes: [UInt8]) -> [UInt8] { regroup(bytes, from: 8, to: 6, padding: true).map { alphabet[Int($0)] } }

    /// Nil unless ``encode(_:)`` gives exactly this text.
    static func decode(_ text: ArraySlice<UInt8>) -> [UInt8]? {
        let bytes = regroup(text.compactMap { alphabet.firstIndex(of: $0).map(UInt8.init) }, from: 6, to: 8, padding: false)
        return encode(bytes).elementsEqual(text) ? bytes : nil
    }
}

/// Cuts groups of `from` bits into groups of `to` bits. Bits that are left over get zeros as padding, or are dropped.
private func regroup(_ values: some Sequence<UInt8>, from: Int, to: Int, padding: Bool) -> [UInt8] {
    var result: [UInt8] = []
    var (bits, count) = (0, 0)
    for value in values {
        bits = (bits << from | Int(value)) & 0xffff
        count += from
        while count >= to {
            count -= to
            result.append(UInt8(bits >> count & (1 << to - 1)))
        }
    }
    if padding, count > 0 { result.append(UInt8(bits << (to - count) & (1 << to - 1))) }
    return result
}
