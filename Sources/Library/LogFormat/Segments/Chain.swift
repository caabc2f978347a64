import CLibcrypto

/// A hash of an entry and of all entries before it. If two logs have the same chain at an entry, they are equal up to there. It is the
/// first 16 bytes of the SHA-256 of the previous entry's chain and this entry's header.
public struct Chain: Hashable, Sendable {
    public static let byteCount = 16

    /// The 16 bytes, as two little-endian halves.
    public var low: UInt64
    public var high: UInt64

    public init(low: UInt64, high: UInt64) {
        self.low = low
        self.high = high
    }

    public static let zero = Chain(low: 0, high: 0)
}

extension Chain {
    /// The first 16 bytes of SHA-256 over `bytes`.
    public init(digesting bytes: RawSpan) {
        self = withUnsafeTemporaryAllocation(of: UInt8.self, capacity: 32) { digest in
            bytes.withUnsafeBytes { kingbus_sha256($0.baseAddress, $0.count, digest.baseAddress) }
            let halves = UnsafeRawBufferPointer(digest)
            return Chain(
                low: UInt64(littleEndian: halves.loadUnaligned(fromByteOffset: 0, as: UInt64.self)),
                high: UInt64(littleEndian: halves.loadUnaligned(fromByteOffset: 8, as: UInt64.self)))
        }
    }
}
