import CZstd
import Common

/// Makes single zstd frames, at level 1 and with a checksum. For binlogs, level 3 is slower and not smaller.
struct FrameCompressor: ~Copyable {
    private let context = ZSTD_createCCtx()

    init() {
        precondition(context != nil, "no memory for a compressor")
        ZSTD_CCtx_setParameter(context, ZSTD_c_compressionLevel, 1)
        ZSTD_CCtx_setParameter(context, ZSTD_c_checksumFlag, 1)
    }

    deinit { ZSTD_freeCCtx(context) }

    func frame(of content: UnsafeRawBufferPointer) -> [UInt8] {
        [UInt8](unsafeUninitializedCapacity: ZSTD_compressBound(content.count)) { frame, count in
            count = ZSTD_compress2(context, frame.baseAddress, frame.count, content.baseAddress, content.count)
            precondition(ZSTD_isError(count) == 0, "no memory to compress")
        }
    }
}

/// Reads single zstd frames.
struct FrameDecompressor: ~Copyable {
    private let context = ZSTD_createDCtx()

    init() { precondition(context != nil, "no memory for a decompressor") }

    deinit { ZSTD_freeDCtx(context) }

    /// The size of the content that a frame announces; nil if it announces none, or more than `limit`.
    static func contentBytes(of frame: RawSpan, limit: Int) -> Int? {
        let count = frame.withUnsafeBytes { ZSTD_getFrameContentSize($0.baseAddress, $0.count) }
        return count <= limit ? Int(count) : nil
    }

    /// - Throws: ``CodecError`` unless the frame is intact, and its content fills `content` exactly.
    func decompress(_ frame: RawSpan, into content: inout [UInt8]) throws(CodecError) {
        let capacity = content.count
        let count = frame.withUnsafeBytes { ZSTD_decompressDCtx(context, &content, capacity, $0.baseAddress, $0.count) }
        guard count != content.count else { return }
        let reason = ZSTD_isError(count) == 0 ? "it is too short" : String(cString: ZSTD_getErrorName(count)).lowercased()
        throw CodecError(.invalid, at: 0, "a compressed frame is damaged: \(reason)")
    }
}

/// A frame that `zstd -d` skips: a magic number, the length of the content, and the content.
enum SkippableFrame {
    static let headerBytes = 8

    static func make(magic: UInt32, _ content: [UInt8]) -> [UInt8] {
        var bytes: [UInt8] = []
        bytes.append(littleEndian: magic)
        bytes.append(littleEndian: UInt32(content.count))
        return bytes + content
    }

    /// Reads the header of a frame that ends where the reader's bytes do.
    static func enter(magic: UInt32, _ reader: inout ByteReader, name: String) throws(CodecError) {
        guard reader.remaining >= headerBytes, try reader.uint32() == magic, Int(try reader.uint32()) == reader.remaining else {
            throw CodecError(.invalid, at: 0, "the \(name) has no valid header")
        }
    }
}
