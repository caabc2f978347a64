import Glibc

/// Reads the short files in which users keep settings, passwords and keys.
///
/// The returned array is the only copy that is made, so that the caller can wipe a secret.
package enum ShortFile {
    /// Why a file is not read. It never has the content of the file.
    package struct Failure: Error {
        /// As a phrase without a full stop.
        package let reason: String
        /// The system's number of the error if the file cannot be opened; nil for later errors.
        package var openError: Int32?
    }

    /// Reads a file or a pipe to its end, but at most `maxBytes` of it.
    package static func read(_ path: String, upTo maxBytes: Int) throws(Failure) -> [UInt8] {
        let descriptor = try open(path, flags: 0)
        defer { close(descriptor) }
        return try read(from: descriptor, upTo: maxBytes)
    }

    /// Reads a whole file that the user has not named. It never waits for a pipe, and a device such as `/dev/null` counts as empty.
    ///
    /// - Parameter maxBytes: a multiple of 1 MiB.
    /// - Throws: ``Failure`` also if it is not an ordinary file, everyone may write it, or it is larger.
    package static func readProtected(_ path: String, maxBytes: Int) throws(Failure) -> [UInt8] {
        let descriptor = try open(path, flags: O_NONBLOCK)
        defer { close(descriptor) }
        var status = stat()
        guard fstat(descriptor, &status) == 0, status.st_mode & S_IFMT != S_IFCHR else { return [] }
        guard status.st_mode & S_IFMT == S_IFREG else { throw Failure(reason: "it is not a regular file") }
        guard status.st_mode & S_IWOTH == 0 else { throw Failure(reason: "it is world-writable; run chmod 600 \(path)") }
        guard status.st_size <= maxBytes else { throw Failure(reason: "it is larger than \(maxBytes >> 20) MiB") }
        return try read(from: descriptor, upTo: Int(status.st_size))
    }

    private static func open(_ path: String, flags: Int32) throws(Failure) -> Int32 {
        let descriptor = Glibc.open(path, O_RDONLY | O_CLOEXEC | flags)
        guard descriptor < 0 else { return descriptor }
        let number = errno
        throw Failure(reason: String(cString: strerror(number)), openError: number)
    }

    private static func read(from descriptor: Int32, upTo maxBytes: Int) throws(Failure) -> [UInt8] {
        var bytes = [UInt8](repeating: 0, count: maxBytes)
        var count = 0
        while count < maxBytes {
            let taken = bytes.withUnsafeMutableBytes { Glibc.read(descriptor, $0.baseAddress?.advanced(by: count), maxBytes - count) }
            if taken == 0 { break }
            if taken > 0 {
                count += taken
            } else if case let number = errno, number != EINTR {
                explicit_bzero(&bytes, count)
                throw Failure(reason: String(cString: strerror(number)))
            }
        }
        bytes.removeLast(maxBytes - count)
        return bytes
    }
}
