import BinlogInput
import Common
import Glibc
import LogStore

/// A file that can be read from any offset: an input, or a temporary file that disappears with the process.
struct SeekableFile: ~Copyable {
    /// The path on the command line.
    let path: String
    private var descriptor: Int32
    /// The source of the bytes if they are not in the file of the descriptor.
    private var remote: (any File)?

    /// O_TMPFILE of Linux, which Swift does not import: `__O_TMPFILE | O_DIRECTORY`.
    private static let temporaryFlags = O_RDWR | O_CLOEXEC | O_DIRECTORY | 0o20_000_000

    /// Reads an input.
    init(_ remote: any File) {
        path = remote.path
        descriptor = -1
        self.remote = remote
    }

    /// Creates a file without a name.
    ///
    /// - Parameter count: Its size. The bytes are 0, and take no space until they are written.
    init(temporaryIn folder: String, count: UInt64 = 0) throws(ToolError) {
        path = folder
        descriptor = Self.openTemporary(in: folder)
        guard descriptor >= 0 else {
            var error = Self.systemError("cannot create a temporary file", folder)
            error.hint = "specify another directory with --temp-dir"
            throw error
        }
        guard count == 0 || ftruncate(descriptor, off_t(count)) == 0 else { throw Self.temporaryError(path) }
    }

    /// Returns -1 if no file can be created.
    private static func openTemporary(in folder: String) -> Int32 {
        // If the file system supports it, the file never has a name. Otherwise it has one only for a moment.
        let nameless = open(folder, temporaryFlags, 0o600)
        if nameless >= 0 { return nameless }
        var template = Array("\(folder)/flashback.XXXXXX".utf8CString)
        let descriptor = mkstemp(&template)
        guard descriptor >= 0 else { return -1 }
        _ = fcntl(descriptor, F_SETFD, FD_CLOEXEC)
        unlink(template)
        return descriptor
    }

    deinit { if descriptor >= 0 { Glibc.close(descriptor) } }

    /// Closes the file for good.
    mutating func close() {
        if descriptor >= 0 { Glibc.close(descriptor) }
        descriptor = -1
        remote = nil
    }

    /// The path of the open file in `/proc`, for functions that need a path.
    var descriptorPath: String { "/proc/self/fd/\(descriptor)" }

    /// Appends `count` bytes from `offset` on to `sink`.
    func read(_ offset: UInt64, _ count: Int, into sink: inout ByteSink) throws(ToolError) {
        _ = try sink.append(capacity: count) { (space) throws(ToolError) in
            try read(offset, into: UnsafeMutableRawBufferPointer(rebasing: space[..<count]))
            return count
        }
    }

    /// Fills `space` with the bytes from `offset` on.
    func read(_ offset: UInt64, into space: UnsafeMutableRawBufferPointer) throws(ToolError) {
        var done = 0
        while done < space.count {
            let rest = UnsafeMutableRawBufferPointer(rebasing: space[done...])
            let result: Int
            do throws(LogError) {
                result =
                    try remote?.read(at: offset + UInt64(done), into: rest)
                    ?? pread(descriptor, rest.baseAddress, rest.count, off_t(offset) + off_t(done))
            } catch { throw ToolError(error) }
            if result > 0 {
                done += result
            } else if result == 0 {
                throw ToolError(.damaged, file: path, offset: offset, "the file was truncated while flashback was using it")
            } else if errno != EINTR {
                throw Self.systemError("cannot be read", path)
            }
        }
    }

    /// Appends bytes to a temporary file.
    func append(_ bytes: RawSpan) throws(ToolError) {
        var written = 0
        while written < bytes.byteCount {
            let result = bytes.withUnsafeBytes { Glibc.write(descriptor, $0.baseAddress?.advanced(by: written), $0.count - written) }
            if result >= 0 {
                written += result
            } else if errno != EINTR {
                throw Self.temporaryError(path)
            }
        }
    }

    /// Overwrites bytes of a temporary file.
    func write(_ bytes: RawSpan, at offset: UInt64) throws(ToolError) {
        var written = 0
        while written < bytes.byteCount {
            let result = bytes.withUnsafeBytes {
                pwrite(descriptor, $0.baseAddress?.advanced(by: written), $0.count - written, off_t(offset) + off_t(written))
            }
            if result >= 0 {
                written += result
            } else if errno != EINTR {
                throw Self.temporaryError(path)
            }
        }
    }

    private static func temporaryError(_ path: String) -> ToolError {
        var error = systemError("cannot write a temporary file", path)
        error.hint = "specify another directory with --temp-dir"
        return error
    }

    private static func systemError(_ what: String, _ path: String) -> ToolError {
        let reason = String(cString: strerror(errno))
        return ToolError(.failure, file: path, "\(what): \(reason)")
    }
}
