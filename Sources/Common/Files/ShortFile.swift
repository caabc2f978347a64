import Glibc

/// Reads the short files in which users keep settings, passwords and keys. ``SavedText`` has the rules for encodings and line ends.
///
/// A returned array is the only copy that is made, so that the caller can wipe a secret.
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

    /// Reads a whole file or pipe as ``text(of:)`` does. The bytes are not validated, because a password or a comment may have any.
    ///
    /// - Parameter maxBytes: a multiple of 1 KiB.
    /// - Throws: ``Failure`` also if the file is larger.
    package static func readText(_ path: String, maxBytes: Int) throws(Failure) -> [UInt8] {
        var bytes = try read(path, upTo: maxBytes + 1)
        defer { explicit_bzero(&bytes, bytes.count) }
        guard bytes.count <= maxBytes else { throw tooLarge(maxBytes) }
        return try text(of: bytes)
    }

    /// Reads a file as ``readText(_:maxBytes:)`` does.
    ///
    /// - Throws: ``Failure`` also if a line is not UTF-8.
    package static func readString(_ path: String, maxBytes: Int = 1 << 20) throws(Failure) -> String {
        let text = try readText(path, maxBytes: maxBytes)
        if let string = String(validating: text, as: UTF8.self) { return string }
        let index = SavedText.lines(text).firstIndex { String(validating: $0, as: UTF8.self) == nil } ?? 0
        throw Failure(reason: "line \(index + 1) has a character that is not UTF-8; save the file as UTF-8")
    }

    /// The content of a file in UTF-8, without a byte-order mark.
    ///
    /// - Throws: ``Failure`` if the first character has a zero byte. Otherwise, UTF-16 without a mark would become a wrong password.
    package static func text(of bytes: [UInt8]) throws(Failure) -> [UInt8] {
        guard !bytes.prefix(2).contains(0) else {
            throw Failure(reason: "line 1 has a zero byte, as in UTF-16 without a byte-order mark; save the file as UTF-8")
        }
        return SavedText.utf8(bytes)
    }

    /// Reads the text of a file that the user has not named. It never waits for a pipe, and a device such as `/dev/null` counts as empty.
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
        guard status.st_size <= maxBytes else { throw tooLarge(maxBytes) }
        var bytes = try read(from: descriptor, upTo: Int(status.st_size))
        defer { explicit_bzero(&bytes, bytes.count) }
        return try text(of: bytes)
    }

    private static func tooLarge(_ maxBytes: Int) -> Failure {
        Failure(reason: "it is larger than \(maxBytes < 1 << 20 ? "\(maxBytes >> 10) KiB" : "\(maxBytes >> 20) MiB")")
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
