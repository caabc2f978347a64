import Common
import Glibc

/// Small files of settings and secrets, which are written as a whole or not at all.
package enum TextFile {
    /// Reads a file as editors save it, also with a byte order mark or as UTF-16.
    ///
    /// - Returns: nil if it does not exist.
    package static func read(_ path: String) throws(ToolError) -> String? {
        do { return try ShortFile.readString(path) } catch {
            guard error.openError == ENOENT else { throw ToolError(.failure, file: path, "cannot be read: \(error.reason)") }
            return nil
        }
    }

    /// Replaces a file, and syncs it.
    ///
    /// - Parameter mode: its permissions, without those that the umask removes.
    package static func write(_ text: String, to path: String, mode: mode_t) throws(ToolError) {
        var file = try OutputFile(path: path, mode: mode)
        try file.write(Array(text.utf8).span.bytes)
        try file.finish()
    }

    /// Makes a folder and the missing ones above it. Those get the mode 755.
    package static func makeFolder(_ path: String, mode: mode_t) throws(ToolError) {
        if let slash = path.lastIndex(of: "/"), slash > path.startIndex, access(path, F_OK) != 0 {
            try makeFolder(String(path[..<slash]), mode: 0o755)
        }
        guard mkdir(path, mode) == 0 || errno == EEXIST else {
            throw ToolError(.failure, file: path, "cannot create the directory: \(String(cString: strerror(errno)))")
        }
    }

    /// The absolute path of a file that exists; otherwise the path as it is.
    package static func absolute(_ path: String) -> String {
        guard let resolved = realpath(path, nil) else { return path }
        defer { free(resolved) }
        return String(cString: resolved)
    }
}
