import Common

/// The level of a tool's messages on stderr: `--log-level`, with the names of the node's log levels.
package enum LogLevel: String, CaseIterable, Sendable {
    case trace, debug, info, notice, warning, error, critical

    private var severity: Int { Self.allCases.firstIndex(of: self) ?? 0 }

    /// Whether messages of a level are shown with this threshold.
    package func includes(_ level: LogLevel) -> Bool { level.severity >= severity }

    /// Writes one line to stderr, unless the threshold is higher than this level.
    ///
    /// - Parameters:
    ///   - tool: the name of the command, with which the line begins.
    ///   - threshold: the value of `--log-level`.
    package func logLine(_ message: @autoclosure () -> String, tool: String, threshold: LogLevel) {
        guard threshold.includes(self) else { return }
        writeToStandardError("\(tool): \(UsageText.ofProcess.withoutPasswords(message()).onOneLine)\n")
    }
}

/// Writes the whole text to stderr. If stderr is closed, the text is lost.
package func writeToStandardError(_ text: String) { TerminalLine.replace(by: text) }
