import Common
import Glibc
import Synchronization

/// The level of a tool's messages on stderr: `--log-level`, with the names of the node's log levels.
package enum LogLevel: String, CaseIterable, Sendable {
    case trace, debug, info, notice, warning, error, critical

    private var severity: Int { Self.allCases.firstIndex(of: self) ?? 0 }

    /// Writes one line to stderr, unless the threshold is higher than this level.
    ///
    /// - Parameters:
    ///   - tool: the name of the command, with which the line begins.
    ///   - threshold: the value of `--log-level`.
    package func logLine(_ message: @autoclosure () -> String, tool: String, threshold: LogLevel) {
        guard severity >= threshold.severity else { return }
        writeToStandardError("\(tool): \(UsageText.ofProcess.withoutPasswords(message()).onOneLine)\n")
    }
}

/// The last line on the user's terminal. Each new text replaces it, until something else is written to stderr.
package enum TerminalLine {
    private static let isShown = Mutex(false)
    private static let empty = "\r\u{1b}[K"

    package static func show(_ text: String) {
        isShown.withLock { isShown in
            isShown = true
            writeBytes(Array((empty + text).utf8))
        }
    }

    /// Removes the line if there is one.
    package static func clear() { replace(by: "") }

    fileprivate static func replace(by text: String) {
        isShown.withLock { isShown in
            let text = isShown ? empty + text : text
            isShown = false
            writeBytes(Array(text.utf8))
        }
    }

    /// Whether the user may see stdout on the same terminal, directly or through a pipe to a pager.
    package static var sharesTerminalWithOutput: Bool {
        var status = stat()
        guard isatty(STDOUT_FILENO) == 0, fstat(STDOUT_FILENO, &status) == 0 else { return true }
        return status.st_mode & S_IFMT == S_IFIFO
    }
}

/// Writes the whole text to stderr. If stderr is closed, the text is lost.
package func writeToStandardError(_ text: String) { TerminalLine.replace(by: text) }

private func writeBytes(_ bytes: [UInt8]) {
    var bytes = bytes[...]
    while !bytes.isEmpty {
        let count = bytes.withUnsafeBytes { write(STDERR_FILENO, $0.baseAddress, $0.count) }
        if count < 0, errno == EINTR { continue }
        if count <= 0 { return }
        bytes = bytes.dropFirst(count)
    }
}
