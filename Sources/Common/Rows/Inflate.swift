import CZlib

/// Expands deflated bytes (RFC 1951) if the length of the result is known, as for MariaDB's compressed columns.
enum Inflate {
    /// - Parameter count: Bytes of the result, below 4 GiB.
    /// - Throws: `invalid` if the bytes cannot be expanded, or the result has another length.
    static func expand(_ input: UnsafeRawBufferPointer, count: Int) throws(CodecError) -> [UInt8] {
        // Deflate makes at most 1032 bytes of one byte. A larger length is wrong, and no memory is allocated for it.
        guard count <= (input.count + 1) * 1032 else { throw damaged }
        var stream = z_stream()
        // A negative number of window bits means that the bytes have no zlib header and checksum.
        guard inflateInit2_(&stream, -MAX_WBITS, ZLIB_VERSION, Int32(MemoryLayout<z_stream>.size)) == Z_OK else { throw damaged }
        defer { inflateEnd(&stream) }
        stream.next_in = UnsafeMutablePointer(mutating: input.baseAddress?.assumingMemoryBound(to: UInt8.self))
        stream.avail_in = UInt32(clamping: input.count)
        var isWhole = false
        // zlib needs an output buffer even if the result is empty.
        let output = [UInt8](unsafeUninitializedCapacity: max(1, count)) { space, made in
            stream.next_out = space.baseAddress
            stream.avail_out = UInt32(clamping: count)
            isWhole = inflate(&stream, Z_FINISH) == Z_STREAM_END && stream.avail_out == 0
            made = isWhole ? count : 0
        }
        guard isWhole else { throw damaged }
        return output
    }

    private static var damaged: CodecError { CodecError(.invalid, at: 0, "failed to decompress a compressed value") }
}
