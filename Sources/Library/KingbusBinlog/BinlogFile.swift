import BinlogReader
import Common
import Glibc

/// An open file, which may be compressed by gzip or zstd. All offsets are those of the decompressed bytes.
final class BinlogFile {
    static let bufferBytes = 128 << 10

    private let path: String
    private let descriptor: Int32
    /// Bytes that the file had when it was opened. If a server writes more, the rest is not read. Nil for a compressed file.
    let size: UInt64?

    static func open(_ path: String) throws(ToolError) -> BinlogFile {
        // Without O_NONBLOCK, a named pipe would make this wait.
        let descriptor = Glibc.open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK)
        guard descriptor >= 0 else { throw ToolError(.failure, file: path, String(cString: strerror(errno))) }
        var status = stat()
        guard fstat(descriptor, &status) == 0, status.st_mode & S_IFMT == S_IFREG else {
            close(descriptor)
            throw ToolError(.failure, file: path, "not a regular file")
        }
        return BinlogFile(path, descriptor: descriptor, size: CompressedFile.isReadable(descriptor) ? nil : UInt64(status.st_size))
    }

    private init(_ path: String, descriptor: Int32, size: UInt64?) {
        self.path = path
        self.descriptor = descriptor
        self.size = size
    }

    deinit { close(descriptor) }

    /// The bytes from the beginning. Use them only while this object exists.
    func input() -> ByteInput {
        let input = ByteInput(path: path, descriptor: descriptor, isOwned: false, readBytes: Self.bufferBytes, expands: size == nil)
        guard size == nil else { return input }
        return ByteInput(path: path, source: Blocks(input), readBytes: Self.bufferBytes)
    }
}

/// Decompresses a file in the same blocks, whatever its reader asks for. Damage takes its whole block with it. If the blocks differed, the
/// second reading of a transaction could fail after some rows, although the first one has come to its end.
private final class Blocks: ByteSource {
    private var input: ByteInput

    init(_ input: consuming ByteInput) { self.input = input }

    func read(at offset: UInt64, into space: UnsafeMutableRawBufferPointer) throws(ToolError) -> Int {
        let count = min(try input.fill(atLeast: 1), space.count)
        Self.copy(count, of: input, to: space)
        return Int(try input.skip(UInt64(count)))
    }

    private static func copy(_ count: Int, of input: borrowing ByteInput, to space: UnsafeMutableRawBufferPointer) {
        input.bytes(count).withUnsafeBytes { space.copyMemory(from: $0) }
    }
}
