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

    /// The text with `new` in each place that has the bytes of `old`, which must not be empty.
    package func replacingBytes(of old: String, with new: String) -> String {
        String(decoding: Array(utf8).replacing(Array(old.utf8), with: Array(new.utf8)), as: UTF8.self)
    }
}
