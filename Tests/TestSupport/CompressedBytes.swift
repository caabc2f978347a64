import Common

/// Files of gzip and zstd in which the bytes are stored uncompressed.
package enum CompressedBytes {
    /// A gzip file with stored bytes (RFC 1951 and 1952).
    package static func gzip(_ bytes: [UInt8]) -> [UInt8] {
        var file: [UInt8] = [0x1f, 0x8b, 8, 0, 0, 0, 0, 0, 0, 0xff, 1]
        file.append(littleEndian: UInt16(bytes.count))
        file.append(littleEndian: ~UInt16(bytes.count))
        file += bytes
        file.append(littleEndian: CRC32.checksum(of: bytes.span.bytes))
        file.append(littleEndian: UInt32(bytes.count))
        return file
    }

    /// A zstd frame with its length in four bytes and one uncompressed block (RFC 8878).
    package static func zstd(_ bytes: [UInt8]) -> [UInt8] {
        var file: [UInt8] = [0x28, 0xb5, 0x2f, 0xfd, 0xa0]
        file.append(littleEndian: UInt32(bytes.count))
        file.append(UInt64(bytes.count << 3 | 1), byteCount: 3)
        return file + bytes
    }
}
