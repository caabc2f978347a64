import Glibc
import Terminal

/// Stdin, stdout and stderr of the process.
package enum StandardStreams {
    /// Whether text on stdout may have colours.
    package static var showsColour: Bool { isatty(STDOUT_FILENO) == 1 && (getenv("NO_COLOR").map { $0.pointee == 0 } ?? true) }

    /// Whether questions go to a terminal, and answers come from one.
    package static var hasTerminal: Bool { isatty(STDIN_FILENO) == 1 && isatty(STDERR_FILENO) == 1 }

    /// Whether reading an answer would stop the process until the user types `fg`.
    static var isInBackground: Bool { ![-1, getpgrp()].contains(tcgetpgrp(STDIN_FILENO)) }

    /// Writes data to stdout.
    ///
    /// - Returns: false if nobody reads it any more, and the rest was dropped.
    @discardableResult
    package static func write(_ bytes: [UInt8]) -> Bool { TerminalLine.suspended(forOutputEndingWith: bytes.last) { writeAll(bytes) } }

    private static func writeAll(_ bytes: [UInt8]) -> Bool {
        var rest = bytes[...]
        while !rest.isEmpty {
            let count = rest.withUnsafeBytes { Glibc.write(STDOUT_FILENO, $0.baseAddress, $0.count) }
            if count < 0, errno == EINTR { continue }
            if count <= 0 { return false }
            rest = rest.dropFirst(count)
        }
        return true
    }
}
