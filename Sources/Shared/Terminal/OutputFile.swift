import Common
import Glibc

/// The output of a tool: stdout, or a file that gets its name when it is complete.
///
///     var file = try OutputFile(path: path, mode: OutputFile.mode(replacing: path, inputs: inputs))
///     try file.write(bytes)
///     try file.finish()
package struct OutputFile: ~Copyable {
    /// `F_GETPIPE_SZ` of Linux's `fcntl.h`.
    private static let getPipeSize: Int32 = 1032

    private let descriptor: Int32
    /// The path on the command line; nil for stdout.
    private let path: String?
    private let temporaryPath: String
    /// Bytes that were written.
    package private(set) var count: UInt64 = 0
    /// The progress line is kept away while the first so many bytes are written to stdout.
    private var maxSuspendingBytes: UInt64 = .max

    /// - Parameters:
    ///   - path: An ordinary file. If it exists, it is replaced by ``finish()``. Nil for stdout.
    ///   - mode: Its permissions, without those that the umask removes; see ``mode(replacing:inputs:)``.
    ///   - catchesSignals: Whether a signal deletes the incomplete file, and ends the process. False keeps a service's own handlers.
    package init(path: String?, mode: mode_t = 0o666, catchesSignals: Bool = true) throws(ToolError) {
        self.path = path
        // In the same folder, so that it can be renamed, and with a name that no other process uses. The process id may be the same in another
        // container, or after a crash that has left the file.
        temporaryPath = path.map { "\($0).\(String(UInt64.random(in: 0...UInt64.max), radix: 36)).tmp" } ?? ""
        guard let path else {
            descriptor = STDOUT_FILENO
            return
        }
        if catchesSignals { UnfinishedFile.remember(temporaryPath) }
        descriptor = open(temporaryPath, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, mode)
        guard descriptor >= 0 else {
            let error = Self.systemError("cannot be created", path)
            UnfinishedFile.forget()
            throw error
        }
    }

    /// For a descriptor that the caller has opened, and closes.
    package init(descriptor: Int32) {
        self.descriptor = descriptor
        path = nil
        temporaryPath = ""
    }

    /// The permissions for a file with rows: those of the one at `path` that it replaces, or else only for its owner.
    ///
    /// - Throws: ``ToolError`` if that file is one of the inputs, which are still to be read, or is not an ordinary file.
    package static func mode(replacing path: String?, inputs: [String]) throws(ToolError) -> mode_t {
        guard let path, let old = status(path) else { return 0o600 }
        guard old.st_mode & S_IFMT == S_IFREG else {
            throw ToolError(.failure, file: path, "not a regular file", hint: "omit the output file, and redirect stdout instead")
        }
        guard !inputs.compactMap(status).contains(where: { $0.st_dev == old.st_dev && $0.st_ino == old.st_ino }) else {
            throw ToolError(.failure, file: path, "the output file is also an input", hint: "specify a different file")
        }
        return old.st_mode & 0o777
    }

    private static func status(_ path: String) -> stat? {
        var status = stat()
        return stat(path, &status) == 0 ? status : nil
    }

    deinit {
        guard path != nil else { return }
        close(descriptor)
        unlink(temporaryPath)
        UnfinishedFile.forget()
    }

    /// Lets the progress line stay while a pipe takes the output, because a program such as `mysql` runs it instead of printing it.
    ///
    /// That program may first prompt the user. So the line appears only after more was written than the pipe holds.
    package mutating func allowProgressBesidePipe() {
        if case let size = fcntl(descriptor, Self.getPipeSize), size > 0 { maxSuspendingBytes = UInt64(size) + 1 }
    }

    package mutating func write(_ bytes: RawSpan) throws(ToolError) {
        let suspending = descriptor == STDOUT_FILENO && count < maxSuspendingBytes ? Int(clamping: maxSuspendingBytes - count) : 0
        let first = bytes.extracting(first: suspending)
        let last = first.withUnsafeBytes { $0.last }
        try TerminalLine.suspended(forOutputEndingWith: last) { () throws(ToolError) in try writeAll(first) }
        try writeAll(bytes.extracting(droppingFirst: first.byteCount))
        count += UInt64(bytes.byteCount)
    }

    private func writeAll(_ bytes: RawSpan) throws(ToolError) {
        var written = 0
        while written < bytes.byteCount {
            let result = bytes.withUnsafeBytes { Glibc.write(descriptor, $0.baseAddress?.advanced(by: written), $0.count - written) }
            if result >= 0 {
                written += result
            } else if errno == EPIPE {
                throw ToolError(.outputClosed, file: path ?? "stdout", "the output was closed (broken pipe)")
            } else if errno != EINTR {
                throw Self.systemError("cannot be written", path ?? "stdout")
            }
        }
    }

    /// Syncs the file to disk, and gives it its name.
    package mutating func finish() throws(ToolError) {
        guard let path else { return }
        guard fsync(descriptor) == 0, rename(temporaryPath, path) == 0 else { throw Self.systemError("cannot be written", path) }
        // The file is complete. Some folders can be written but not read, and some file systems cannot sync folders.
        _ = Self.syncFolder(of: path)
    }

    /// Syncs the folder of a file. Until then, a failure of the machine can undo the creation or renaming of the file.
    ///
    /// - Returns: false if this fails; `errno` has the reason.
    package static func syncFolder(of path: String) -> Bool {
        let folder = path.lastIndex(of: "/").map { $0 == path.startIndex ? "/" : String(path[..<$0]) } ?? "."
        let descriptor = open(folder, O_RDONLY | O_DIRECTORY | O_CLOEXEC)
        guard descriptor >= 0 else { return false }
        defer { close(descriptor) }
        return fsync(descriptor) == 0
    }

    private static func systemError(_ what: String, _ path: String) -> ToolError {
        ToolError(.failure, file: path, "\(what): \(String(cString: strerror(errno)))")
    }
}
