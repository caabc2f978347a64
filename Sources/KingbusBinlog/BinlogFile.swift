import Common
import Glibc

/// An open file, with a buffer for the bytes after the last ones that were read.
final class BinlogFile {
    static let bufferBytes = 128 << 10

    private let path: String
    private let descriptor: Int32
    /// Bytes that the file had when it was opened. If a server writes more, the rest is not read.
    let size: UInt64
    private var buffer: [UInt8] = []
    private var bufferOffset: UInt64 = 0

    /// Opens a file, and checks its magic number.
    static func open(_ path: String) throws(RowChangeError) -> BinlogFile {
        // Without O_NONBLOCK, a named pipe would make this wait.
        let descriptor = Glibc.open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK)
        guard descriptor >= 0 else {
            throw RowChangeError(code: .unreadable, path: path, offset: 0, reason: String(cString: strerror(errno)))
        }
        var status = stat()
        let isOrdinary = fstat(descriptor, &status) == 0 && status.st_mode & S_IFMT == S_IFREG
        let file = BinlogFile(path, descriptor: descriptor, size: UInt64(clamping: status.st_size))
        guard isOrdinary else { throw RowChangeError(code: .unreadable, path: path, offset: 0, reason: "it is not an ordinary file") }
        let magic = try file.read(Int(min(file.size, UInt64(BinlogMagic.byteCount))), at: 0)
        if let format = CompressionFormat(magic: magic) {
            throw RowChangeError(
                code: .unsupported, path: path, offset: 0, reason: "the file is compressed by \(format); decompress it first")
        }
        do { try BinlogMagic.check(magic.span.bytes) } catch {
            throw RowChangeError(code: error.code == .unsupported ? .unsupported : .damaged, path: path, offset: 0, reason: error.reason)
        }
        return file
    }

    private init(_ path: String, descriptor: Int32, size: UInt64) {
        self.path = path
        self.descriptor = descriptor
        self.size = size
    }

    deinit { close(descriptor) }

    /// Reads bytes that end within ``size``.
    func read(_ count: Int, at offset: UInt64) throws(RowChangeError) -> [UInt8] {
        guard count <= Self.bufferBytes else { return try load(count, at: offset) }
        if offset < bufferOffset || offset + UInt64(count) > bufferOffset + UInt64(buffer.count) {
            buffer = try load(Int(min(UInt64(Self.bufferBytes), size - offset)), at: offset)
            bufferOffset = offset
        }
        let start = Int(offset - bufferOffset)
        return Array(buffer[start..<start + count])
    }

    private func load(_ count: Int, at offset: UInt64) throws(RowChangeError) -> [UInt8] {
        var bytes = [UInt8](repeating: 0, count: count)
        var done = 0
        while done < count {
            let result = bytes.withUnsafeMutableBytes {
                pread(descriptor, $0.baseAddress?.advanced(by: done), count - done, off_t(offset) + off_t(done))
            }
            if result > 0 {
                done += result
            } else if result == 0 || errno != EINTR {
                let reason = result == 0 ? "the file has become shorter" : String(cString: strerror(errno))
                throw RowChangeError(code: .unreadable, path: path, offset: offset, reason: reason)
            }
        }
        return bytes
    }
}
