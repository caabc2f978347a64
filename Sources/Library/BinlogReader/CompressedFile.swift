import Common
import Glibc

/// Reads a file that gzip or zstd compressed, and returns the original bytes.
package final class CompressedFile {
    private static let readBytes = 128 << 10

    private let descriptor: Int32
    private let path: String
    private let format: CompressionFormat
    private let decompressor: Decompressor
    private let buffer = UnsafeMutableRawBufferPointer.allocate(byteCount: readBytes, alignment: 16)
    /// The compressed bytes that were not used yet are `buffer[start..<end]`.
    private var start = 0
    private var end = 0
    /// The offset in the compressed file of the next read.
    private var position: UInt64 = 0

    /// Nil if the file is not compressed, or in a format that ``Decompressor`` does not read.
    ///
    /// - Parameter descriptor: an ordinary file. It must stay open while this object is in use.
    init?(_ descriptor: Int32, path: String) {
        guard let format = Self.format(of: descriptor), let decompressor = Decompressor(format) else { return nil }
        self.descriptor = descriptor
        self.path = path
        self.format = format
        self.decompressor = decompressor
    }

    deinit { buffer.deallocate() }

    /// Whether the file at the path is compressed. If it cannot be opened, this returns false, and reading the file reports the reason.
    package static func isReadable(_ path: String) -> Bool {
        var status = stat()
        guard stat(path, &status) == 0, status.st_mode & S_IFMT == S_IFREG else { return false }
        let descriptor = open(path, O_RDONLY | O_CLOEXEC)
        guard descriptor >= 0 else { return false }
        defer { close(descriptor) }
        return isReadable(descriptor)
    }

    /// Whether an open file is compressed by gzip or zstd.
    package static func isReadable(_ descriptor: Int32) -> Bool { format(of: descriptor).flatMap(Decompressor.init) != nil }

    private static func format(of descriptor: Int32) -> CompressionFormat? {
        var magic = [UInt8](repeating: 0, count: CompressionFormat.magicByteCount)
        let count = pread(descriptor, &magic, magic.count, 0)
        return count > 0 ? CompressionFormat(magic: magic.prefix(count)) : nil
    }

    /// Writes the next original bytes into `space`, and returns how many; 0 at the end of the file.
    ///
    /// - Parameter meter: counts the compressed bytes.
    func read(into space: UnsafeMutableRawBufferPointer, meter: (any ByteCounter)?) throws(ToolError) -> Int {
        while true {
            if start == end { try fill(meter) }
            let step: (used: Int, made: Int)
            do { step = try decompressor.expand(UnsafeRawBufferPointer(rebasing: buffer[start..<end]), into: space) } catch {
                throw hasLargeWindow ? largeWindow : damage(error.reason)
            }
            let isStuck = step.used == 0 && step.made == 0
            start += step.used
            if step.made > 0 { return step.made }
            guard isStuck else { continue }
            guard start == end else { throw damage("the remaining data cannot be decompressed") }
            guard decompressor.isAtEnd else { throw damage("the file is truncated") }
            return 0
        }
    }

    private func fill(_ meter: (any ByteCounter)?) throws(ToolError) {
        while true {
            let count = pread(descriptor, buffer.baseAddress, buffer.count, off_t(position))
            if count < 0, errno == EINTR { continue }
            guard count >= 0 else { throw ToolError(.failure, file: path, "cannot be read: \(String(cString: strerror(errno)))") }
            start = 0
            end = count
            position += UInt64(count)
            meter?.add(count)
            return
        }
    }

    /// Whether the first frame of zstd may need more memory than ``Decompressor`` allows, as after `zstd --long=30`; see RFC 8878, 3.1.1.1.
    private var hasLargeWindow: Bool {
        var head = [UInt8](repeating: 0, count: 13)
        guard format == .zstd, pread(descriptor, &head, head.count, 0) == head.count else { return false }
        guard head[4] & 0x20 != 0 else { return head[5] > (27 - 10) << 3 }
        // A frame with a single segment has no window of its own. It needs memory for its whole content.
        let size = head[5...].prefix(1 << Int(head[4] >> 6)).reversed().reduce(UInt64(0)) { $0 << 8 | UInt64($1) }
        return size > 1 << 27
    }

    private var largeWindow: ToolError {
        ToolError(.failure, file: path, "the zstd window size exceeds 128 MiB", hint: "decompress the file with zstd -d --long=31")
    }

    private func damage(_ reason: String) -> ToolError {
        ToolError(.damaged, file: path, "the \(format) file is corrupt before byte \(position): \(reason)")
    }
}
