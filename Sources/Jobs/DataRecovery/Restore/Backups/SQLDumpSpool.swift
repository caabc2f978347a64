import BinlogReader
import Common
import Glibc
import Terminal

/// Keeps statements of a dump that comes through a pipe, until it is known which of them are loaded.
///
/// It has many files, and each is deleted when it is read. So the dump and the loaded tables do not need their space at the same time.
final class SQLDumpSpool: ByteSource {
    private static let fileBytes: UInt64 = 64 << 20
    /// No line of a routine ends like this.
    private static let delimiter = Array(";;;;;;;\n".utf8)

    private let folder: String
    private var descriptor: Int32 = -1
    /// In the last file.
    private var byteCount = SQLDumpSpool.fileBytes
    private var fileCount = 0
    /// Nil while it is written.
    private var readCount: Int?

    init(in folder: ScratchFolder) throws(ToolError) {
        self.folder = folder.path
        let first = Array("DELIMITER ".utf8) + Self.delimiter
        try write(first.span.bytes)
    }

    deinit { close(descriptor) }

    /// - Parameter statement: without its delimiter, and without what ``write(_:)`` has got of it.
    func append(_ statement: RawSpan) throws(ToolError) {
        let delimiter = Self.delimiter
        try write(statement)
        try write(delimiter.span.bytes)
    }

    /// Nothing can be appended after the first read.
    func read(at offset: UInt64, into space: UnsafeMutableRawBufferPointer) throws(ToolError) -> Int {
        while true {
            let count = readCount == nil ? 0 : Glibc.read(descriptor, space.baseAddress, space.count)
            guard count >= 0 else { throw .system("cannot read the temporary copy of the dump in \(folder)") }
            guard count == 0, case let next = readCount ?? 0, next < fileCount else { return count }
            try open(next, O_RDONLY)
            unlink(path(next))
            readCount = next + 1
        }
    }

    private func path(_ number: Int) -> String { "\(folder)/dump-\(number)" }

    private func open(_ number: Int, _ flags: Int32) throws(ToolError) {
        close(descriptor)
        descriptor = Glibc.open(path(number), flags | O_CLOEXEC, 0o600)
        guard descriptor >= 0 else { throw .system("cannot open \(path(number))") }
    }

    /// Appends a part of a statement that goes on.
    func write(_ bytes: RawSpan) throws(ToolError) {
        if byteCount >= Self.fileBytes {
            try open(fileCount, O_WRONLY | O_CREAT)
            (fileCount, byteCount) = (fileCount + 1, 0)
        }
        var file = OutputFile(descriptor: descriptor)
        try file.write(bytes)
        byteCount += UInt64(bytes.byteCount)
    }
}
