import CZlib
import CZstd
import Common
import Testing

@Suite struct DecompressorTests {
    static func compressed(_ bytes: [UInt8], _ format: CompressionFormat) -> [UInt8] {
        [UInt8](unsafeUninitializedCapacity: ZSTD_compressBound(bytes.count) + 1024) { buffer, count in
            count = bytes.withUnsafeBufferPointer { source in
                guard format == .gzip else {
                    return ZSTD_compress(buffer.baseAddress, buffer.count, source.baseAddress, source.count, 3)
                }
                var stream = z_stream()
                return withUnsafeMutablePointer(to: &stream) { stream in
                    let size = Int32(MemoryLayout<z_stream>.size)
                    deflateInit2_(stream, 6, Z_DEFLATED, MAX_WBITS + 16, 8, Z_DEFAULT_STRATEGY, ZLIB_VERSION, size)
                    stream.pointee.next_in = UnsafeMutablePointer(mutating: source.baseAddress)
                    stream.pointee.avail_in = UInt32(source.count)
                    stream.pointee.next_out = buffer.baseAddress
                    stream.pointee.avail_out = UInt32(buffer.count)
                    deflate(stream, Z_FINISH)
                    deflateEnd(stream)
                    return buffer.count - Int(stream.pointee.avail_out)
                }
            }
        }
    }

    /// The decompressed bytes. The input comes in pieces of `step` bytes, and the output has room for as many bytes at a time.
    private func expanded(_ file: [UInt8], _ format: CompressionFormat, step: Int) throws -> (bytes: [UInt8], isAtEnd: Bool) {
        let decompressor = try #require(Decompressor(format))
        var bytes: [UInt8] = []
        var start = 0
        while true {
            let piece = Array(file[start..<min(file.count, start + step)])
            var space = [UInt8](repeating: 0, count: step)
            let (used, made) = try piece.withUnsafeBytes { piece in
                try space.withUnsafeMutableBytes { try decompressor.expand(piece, into: $0) }
            }
            bytes += space[..<made]
            start += used
            if used == 0, made == 0, start == file.count { return (bytes, decompressor.isAtEnd) }
            try #require(used > 0 || made > 0)
        }
    }

    private static let text = (0..<40_000).map { UInt8(truncatingIfNeeded: $0 / 7 ^ $0) }

    @Test("a file comes out as it was, in pieces of any size", arguments: [CompressionFormat.gzip, .zstd], [1, 1000, 1 << 20])
    func whole(format: CompressionFormat, step: Int) throws {
        let file = Self.compressed(Self.text, format)
        #expect(CompressionFormat(magic: file) == format)
        let (bytes, isAtEnd) = try expanded(file, format, step: step)
        #expect(bytes == Self.text && isAtEnd)
    }

    @Test("files one behind the other are one, and zeros behind them nothing", arguments: [CompressionFormat.gzip, .zstd])
    func several(format: CompressionFormat) throws {
        let file = Self.compressed(Self.text, format)
        let (bytes, isAtEnd) = try expanded(file + file + [0, 0, 0], format, step: 999)
        #expect(bytes == Self.text + Self.text && isAtEnd)
    }

    @Test("a file that is cut short is known, and one that is damaged is an error", arguments: [CompressionFormat.gzip, .zstd])
    func damage(format: CompressionFormat) throws {
        var file = Self.compressed(Self.text, format)
        #expect(try !expanded(Array(file.dropLast(9)), format, step: 1000).isAtEnd)
        file[file.count / 2] ^= 0xff
        file[file.count / 2 + 1] ^= 0xff
        #expect(throws: (any Error).self) {
            let (bytes, isAtEnd) = try expanded(file, format, step: 1000)
            if bytes != Self.text || !isAtEnd { throw CodecError(.invalid, at: 0, "other bytes") }
        }
    }

    @Test("other programs' files are known by their first bytes")
    func formats() {
        #expect(CompressionFormat(magic: [0xfd, 0x37, 0x7a, 0x58, 0x5a, 0]) == .xz)
        #expect(CompressionFormat(magic: Array("BZh9".utf8)) == .bzip2)
        #expect(CompressionFormat(magic: [0xfe, 0x62, 0x69, 0x6e]) == nil)
        #expect(CompressionFormat(magic: [0x1f]) == nil)
        #expect(Decompressor(.xz) == nil)
    }
}
