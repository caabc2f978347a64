import CZlib
import CZstd
import Synchronization

/// The working memory of zlib or zstd, for one packet at a time.
///
///     let count = PacketCodec.with(compression) { $0.compress(plain, into: target) }
///
/// It takes up to some megabytes, and no packet depends on an earlier one. So connections share codecs: for each algorithm there are only as
/// many as threads have used at the same time.
final class PacketCodec: @unchecked Sendable {  // A codec is in `unused`, or one thread has it.
    private enum State {
        case zlib(deflate: UnsafeMutablePointer<z_stream>, inflate: UnsafeMutablePointer<z_stream>)
        case zstd(compress: OpaquePointer, decompress: OpaquePointer)
    }

    /// They are kept until the process ends.
    private static let unused = Mutex<[PacketCodec]>([])

    private let state: State
    private var compression: PacketCompression

    /// Lends a codec to `body`.
    static func with<Result>(_ compression: PacketCompression, _ body: (PacketCodec) -> Result) -> Result {
        let found = unused.withLock { unused in unused.lastIndex { $0.fits(compression) }.map { unused.remove(at: $0) } }
        let codec = found ?? PacketCodec(compression)
        defer { unused.withLock { $0.append(codec) } }
        codec.compression = compression
        return body(codec)
    }

    /// If there is not enough memory, the process ends, as with every other allocation in Swift. Nothing else can fail here, whatever a
    /// client requests.
    private init(_ compression: PacketCompression) {
        self.compression = compression
        switch compression.algorithm {
        case .zlib:
            let (deflate, inflate) = (Self.makeStream(), Self.makeStream())
            let size = Int32(MemoryLayout<z_stream>.size)
            guard deflateInit_(deflate, Int32(compression.level), ZLIB_VERSION, size) == Z_OK,
                inflateInit_(inflate, ZLIB_VERSION, size) == Z_OK
            else { fatalError("out of memory") }
            state = .zlib(deflate: deflate, inflate: inflate)
        case .zstd:
            guard let compress = ZSTD_createCCtx(), let decompress = ZSTD_createDCtx() else { fatalError("out of memory") }
            state = .zstd(compress: compress, decompress: decompress)
        }
    }

    private static func makeStream() -> UnsafeMutablePointer<z_stream> {
        let stream = UnsafeMutablePointer<z_stream>.allocate(capacity: 1)
        stream.initialize(to: z_stream())
        return stream
    }

    /// zstd takes its level with each packet, and zlib only once.
    private func fits(_ other: PacketCompression) -> Bool {
        compression.algorithm == other.algorithm && (other.algorithm == .zstd || compression.level == other.level)
    }

    /// - Returns: the bytes written; nil if they do not fit.
    func compress(_ plain: UnsafeRawBufferPointer, into target: UnsafeMutableRawBufferPointer) -> Int? {
        switch state {
        case .zlib(let stream, _):
            deflateReset(stream)
            stream.pointee.connect(plain, target)
            return deflate(stream, Z_FINISH) == Z_STREAM_END ? target.count - Int(stream.pointee.avail_out) : nil
        case .zstd(let context, _):
            let level = Int32(min(compression.level, PacketCompressor.maxZstdLevel))
            let count = ZSTD_compressCCtx(context, target.baseAddress, target.count, plain.baseAddress, plain.count, level)
            return ZSTD_isError(count) == 0 ? count : nil
        }
    }

    /// - Returns: whether the decompressed bytes fill `target` exactly.
    func decompress(_ body: UnsafeRawBufferPointer, into target: UnsafeMutableRawBufferPointer) -> Bool {
        switch state {
        case .zlib(_, let stream):
            inflateReset(stream)
            stream.pointee.connect(body, target)
            return inflate(stream, Z_FINISH) == Z_STREAM_END && stream.pointee.avail_out == 0
        case .zstd(_, let context):
            return ZSTD_decompressDCtx(context, target.baseAddress, target.count, body.baseAddress, body.count) == target.count
        }
    }
}

extension z_stream {
    fileprivate mutating func connect(_ input: UnsafeRawBufferPointer, _ output: UnsafeMutableRawBufferPointer) {
        next_in = UnsafeMutablePointer(mutating: input.baseAddress?.assumingMemoryBound(to: UInt8.self))
        avail_in = UInt32(input.count)
        next_out = output.baseAddress?.assumingMemoryBound(to: UInt8.self)
        avail_out = UInt32(output.count)
    }
}
