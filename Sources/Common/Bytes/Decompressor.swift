import CZlib
import CZstd

/// Decompresses a file of gzip or zstd piece by piece. It needs memory for the window only: 32 KiB for gzip, at most 128 MiB for zstd.
///
///     let decompressor = Decompressor(.gzip)
///     let (used, made) = try decompressor.expand(piece, into: space)
///
/// As with these programs, several compressed files in a row count as one.
public final class Decompressor {
    /// The largest window of zstd, as a power of two in bytes: 128 MiB.
    static let maxWindowLog = 27

    private enum Codec {
        /// Allocated, because zlib keeps a pointer to it.
        case gzip(UnsafeMutablePointer<z_stream>)
        case zstd(OpaquePointer)
    }

    private let codec: Codec
    /// Whether the file is complete after the bytes that were used so far.
    public private(set) var isAtEnd = false

    /// Nil for formats other than gzip and zstd.
    public init?(_ format: CompressionFormat) {
        switch format {
        case .gzip:
            let stream = UnsafeMutablePointer<z_stream>.allocate(capacity: 1)
            stream.initialize(to: z_stream())
            // zlib expects gzip's header and trailer if 16 is added to the window's size.
            guard inflateInit2_(stream, MAX_WBITS + 16, ZLIB_VERSION, Int32(MemoryLayout<z_stream>.size)) == Z_OK else {
                fatalError("out of memory")
            }
            codec = .gzip(stream)
        case .zstd:
            guard let context = ZSTD_createDCtx() else { fatalError("out of memory") }
            ZSTD_DCtx_setParameter(context, ZSTD_d_windowLogMax, Int32(Self.maxWindowLog))
            codec = .zstd(context)
        default: return nil
        }
    }

    deinit {
        switch codec {
        case .gzip(let stream):
            inflateEnd(stream)
            stream.deallocate()
        case .zstd(let context): ZSTD_freeDCtx(context)
        }
    }

    /// Decompresses as much of `input` as fits into `output`.
    ///
    /// - Parameter input: the bytes after those that were used before. It may be empty: output that did not fit is written by the next
    ///   call.
    /// - Returns: how many bytes of `input` were used, and how many bytes were written. If both are 0, more input is needed.
    /// - Throws: `invalid` if the bytes are damaged.
    public func expand(
        _ input: UnsafeRawBufferPointer, into output: UnsafeMutableRawBufferPointer
    ) throws(CodecError) -> (used: Int, made: Int) {
        if isAtEnd {
            // Some programs fill the last block of a file with zeros.
            let padding = input.prefix { $0 == 0 }.count
            if padding > 0 || input.isEmpty { return (padding, 0) }
        }
        return switch codec {
        case .gzip(let stream): try inflate(stream, input, output)
        case .zstd(let context): try decompress(context, input, output)
        }
    }

    private func inflate(
        _ stream: UnsafeMutablePointer<z_stream>, _ input: UnsafeRawBufferPointer, _ output: UnsafeMutableRawBufferPointer
    ) throws(CodecError) -> (used: Int, made: Int) {
        stream.pointee.next_in = UnsafeMutablePointer(mutating: input.baseAddress?.assumingMemoryBound(to: UInt8.self))
        stream.pointee.avail_in = UInt32(clamping: input.count)
        stream.pointee.next_out = output.baseAddress?.assumingMemoryBound(to: UInt8.self)
        stream.pointee.avail_out = UInt32(clamping: output.count)
        let (input, output) = (stream.pointee.avail_in, stream.pointee.avail_out)
        let result = CZlib.inflate(stream, Z_NO_FLUSH)
        guard result == Z_OK || result == Z_STREAM_END || result == Z_BUF_ERROR else {
            throw CodecError(.invalid, at: 0, stream.pointee.msg.map { String(cString: $0) } ?? "not valid gzip data")
        }
        isAtEnd = result == Z_STREAM_END
        if isAtEnd { inflateReset(stream) }
        return (Int(input - stream.pointee.avail_in), Int(output - stream.pointee.avail_out))
    }

    private func decompress(
        _ context: OpaquePointer, _ input: UnsafeRawBufferPointer, _ output: UnsafeMutableRawBufferPointer
    ) throws(CodecError) -> (used: Int, made: Int) {
        var source = ZSTD_inBuffer(src: input.baseAddress, size: input.count, pos: 0)
        var target = ZSTD_outBuffer(dst: output.baseAddress, size: output.count, pos: 0)
        let result = ZSTD_decompressStream(context, &target, &source)
        guard ZSTD_isError(result) == 0 else { throw CodecError(.invalid, at: 0, String(cString: ZSTD_getErrorName(result))) }
        isAtEnd = result == 0
        return (source.pos, target.pos)
    }
}
