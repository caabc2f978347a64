import BinlogReader
import Common
import Glibc

/// Copies parts of compressed files to temporary files, from which they can be read in any order.
///
/// A compressed file can only be read from its beginning. Without copies, it would be decompressed again for each XA COMMIT.
final class FileCopier {
    /// Decompressed bytes of a file, which are read by their offsets in that file.
    struct Copy: ByteSource {
        fileprivate let file: TemporaryFile
        /// The offset in the temporary file.
        fileprivate let start: UInt64
        let range: Range<UInt64>

        func read(at offset: UInt64, into space: UnsafeMutableRawBufferPointer) throws(ToolError) -> Int {
            guard range.contains(offset) else { return 0 }
            let space = UnsafeMutableRawBufferPointer(rebasing: space.prefix(Int(range.upperBound - offset)))
            return try file.read(at: start + offset - range.lowerBound, into: space)
        }
    }

    /// A temporary file is removed with its last copy. So a new one is begun after this size, and not all copies stay on the disk.
    private static let temporaryFileBytes: UInt64 = 64 << 20

    private var source: (index: Int, file: BinlogFile)?
    /// Nil if the source is not compressed.
    private var input: ByteInput?
    private var target: TemporaryFile?

    /// - Parameters:
    ///   - range: offsets after those of the call before. The file may end before the range does.
    ///   - index: of the file in the reader's paths.
    /// - Returns: nil if the file is not compressed.
    func copy(_ range: Range<UInt64>, of path: String, at index: Int) throws(ToolError) -> Copy? {
        if source?.index != index {
            let file = try BinlogFile.open(path)
            source = (index, file)
            if file.size == nil { input = file.input() } else { input = nil }
        }
        guard var input = self.input.take() else { return nil }
        let file: TemporaryFile
        if let target, target.size < Self.temporaryFileBytes { file = target } else { file = try TemporaryFile.create() }
        target = file
        let start = file.size
        try input.move(to: range.lowerBound)
        while input.offset < range.upperBound {
            let count = min(UInt64(try input.fill(atLeast: 1)), range.upperBound - input.offset)
            guard count > 0 else { break }
            try file.append(input.bytes(Int(count)))
            _ = try input.skip(count)
        }
        let end = input.offset
        self.input = consume input
        return Copy(file: file, start: start, range: range.lowerBound..<end)
    }
}

/// A file without a name, in the folder of `TMPDIR` or in `/tmp`.
private final class TemporaryFile {
    private let folder: String
    private let descriptor: Int32
    private(set) var size: UInt64 = 0

    static func create() throws(ToolError) -> TemporaryFile {
        let folder = getenv("TMPDIR").flatMap { $0.pointee == 0 ? nil : String(cString: $0) } ?? "/tmp"
        var name = Array("\(folder)/kingbus-XXXXXX".utf8CString)
        let descriptor = mkstemp(&name)
        guard descriptor >= 0 else { throw failure(in: folder) }
        unlink(name)
        _ = fcntl(descriptor, F_SETFD, FD_CLOEXEC)
        return TemporaryFile(folder: folder, descriptor: descriptor)
    }

    private init(folder: String, descriptor: Int32) {
        self.folder = folder
        self.descriptor = descriptor
    }

    deinit { close(descriptor) }

    func append(_ bytes: RawSpan) throws(ToolError) {
        var done = 0
        while done < bytes.byteCount {
            let count = bytes.withUnsafeBytes { write(descriptor, $0.baseAddress?.advanced(by: done), $0.count - done) }
            if count >= 0 { done += count } else if errno != EINTR { throw Self.failure(in: folder) }
        }
        size += UInt64(done)
    }

    func read(at offset: UInt64, into space: UnsafeMutableRawBufferPointer) throws(ToolError) -> Int {
        while true {
            let count = pread(descriptor, space.baseAddress, space.count, off_t(offset))
            if count >= 0 { return count }
            guard errno == EINTR else { throw Self.failure(in: folder) }
        }
    }

    private static func failure(in folder: String) -> ToolError {
        let reason = String(cString: strerror(errno))
        return ToolError(.failure, file: folder, "cannot buffer an XA transaction in \(folder): \(reason); set TMPDIR to another directory")
    }
}
