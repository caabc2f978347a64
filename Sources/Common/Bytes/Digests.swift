import CLibcrypto
import Glibc

extension RawSpan {
    /// Whether the span begins with these bytes.
    @inlinable
    package func begins(with bytes: [UInt8]) -> Bool { extracting(first: bytes.count).isEqual(to: bytes.span.bytes) }

    /// Whether both spans hold the same bytes.
    @inlinable
    public func isEqual(to other: RawSpan) -> Bool {
        guard byteCount == other.byteCount else { return false }
        return withUnsafeBytes { mine in
            other.withUnsafeBytes { other in
                guard let mine = mine.baseAddress, let other = other.baseAddress else { return true }
                return memcmp(mine, other, byteCount) == 0
            }
        }
    }
}

/// SHA-256 of the bytes: 32 bytes.
public func sha256(_ bytes: RawSpan) -> [UInt8] {
    [UInt8](unsafeUninitializedCapacity: 32) { output, count in
        bytes.withUnsafeBytes { _ = SHA256($0.baseAddress?.assumingMemoryBound(to: UInt8.self), $0.count, output.baseAddress) }
        count = 32
    }
}
