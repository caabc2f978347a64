// Servers, shells and Prometheus read bytes. Swift's `replacing` compares whole characters, so it finds neither a quote before a combining
// accent, nor the \n of \r\n.
extension String {
    /// The text with a replacement for each byte that has one. The keys must be ASCII.
    package func escaping(_ replacements: KeyValuePairs<Unicode.Scalar, String>) -> String {
        guard utf8.contains(where: { byte in replacements.contains { $0.key.value == byte } }) else { return self }
        var bytes: [UInt8] = []
        for byte in utf8 {
            if let found = replacements.first(where: { $0.key.value == byte }) { bytes += found.value.utf8 } else { bytes.append(byte) }
        }
        return String(decoding: bytes, as: UTF8.self)
    }

    /// The same as `lowercased()`, which looks up each character in Unicode's tables, and so takes many times as long for ASCII.
    package var inLowercase: String {
        var text = self
        return text.withUTF8 { bytes in
            guard Common.isASCII(UnsafeRawBufferPointer(bytes)) else { return lowercased() }
            guard bytes.contains(where: { $0 &- UInt8(ascii: "A") < 26 }) else { return self }
            return String(unsafeUninitializedCapacity: bytes.count) { lower in
                for (index, byte) in bytes.enumerated() { lower[index] = byte &- UInt8(ascii: "A") < 26 ? byte | 0x20 : byte }
                return bytes.count
            }
        }
    }

    /// The text with `new` in each place that has the bytes of `old`, which must not be empty.
    package func replacingBytes(of old: String, with new: String) -> String {
        String(decoding: Array(utf8).replacing(Array(old.utf8), with: Array(new.utf8)), as: UTF8.self)
    }
}
