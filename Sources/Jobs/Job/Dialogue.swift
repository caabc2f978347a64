import Common
import Glibc
import Terminal

/// What a job prints for its user and asks, by the rules of `--dry-run`, `--yes`, `--output` and `--log-level`.
///
///     guard try dialogue.allows("Removes the user cdc") else { return }
package struct Dialogue: Sendable {
    /// Where text goes, and where answers come from. Tests give their own.
    package struct Streams: Sendable {
        var output: @Sendable (String) -> Void
        var error: @Sendable (String) -> Void
        /// Returns nil at the end of the input.
        var readLine: @Sendable () -> String?
        var hasTerminal: @Sendable () -> Bool
        var isInBackground: @Sendable () -> Bool = { false }

        /// Those of the process. Nothing stays in a buffer, because the process may be killed later.
        package static let standard: Streams = Streams(
            output: { text in
                fflush(nil)
                StandardStreams.write(Array(text.utf8))
            },
            error: { writeToStandardError($0) }, readLine: { TerminalLine.suspendedForInput { Swift.readLine() } },
            hasTerminal: { StandardStreams.hasTerminal }, isInBackground: { StandardStreams.isInBackground })
    }

    /// The program's name, at the beginning of each log line.
    private let tool: String
    private let streams: Streams
    package let logLevel: LogLevel
    /// `--dry-run`.
    package var isDryRun: Bool
    /// `--yes`.
    package var isConfirmed: Bool
    /// The cluster's name, at the beginning of each question; nil for none.
    package var subject: String?
    /// Encodes a result for `--output json`; nil if the output is for people.
    package var encodeJSON: (@Sendable (any Encodable) throws(ToolError) -> [UInt8])?

    package init(
        tool: String, logLevel: LogLevel = .notice, isDryRun: Bool = false, isConfirmed: Bool = false, streams: Streams = .standard
    ) {
        (self.tool, self.logLevel, self.streams) = (tool, logLevel, streams)
        (self.isDryRun, self.isConfirmed) = (isDryRun, isConfirmed)
    }

    package var isJSON: Bool { encodeJSON != nil }

    /// Whether a person can answer a question, perhaps only after `fg`.
    package var hasTerminal: Bool { streams.hasTerminal() }

    /// Whether a person can answer now. A question that a released command did not have must not stop a job in the background.
    package var canAsk: Bool { hasTerminal && !streams.isInBackground() }

    /// Whether such a question is asked. The plan may be old after the answer, so the job must check it again.
    package var asks: Bool { canAsk && !isConfirmed && !isDryRun }

    // MARK: - Printing

    /// Prints text on stdout, in any format.
    package func write(_ text: String) { streams.output(text) }

    /// Prints text on stdout, unless the output is JSON.
    package func show(text: String) { if !isJSON { write(text) } }

    /// Prints lines on stdout, unless the output is JSON. Names in them cannot control the terminal.
    package func show(_ lines: [String]) { show(text: lines.map { TerminalText.lines($0) + "\n" }.joined()) }

    /// Prints a result on stdout: as JSON, or as the text for people.
    package func print(result: some Encodable, text: () -> String) throws(ToolError) {
        guard let encodeJSON else { return write(text()) }
        write(String(decoding: try encodeJSON(result), as: UTF8.self) + "\n")
    }

    /// Prints a warning on stderr, unless the log level hides it.
    package func warn(_ message: String) { log(.warning, message) }

    /// Prints on stderr what the job is doing, unless the log level hides it.
    package func report(_ message: String) { log(.notice, message) }

    private func log(_ level: LogLevel, _ message: String) {
        if logLevel.includes(level) {
            streams.error("\(tool): \(UsageText.ofProcess.withoutPasswords(message).onOneLine)\n")
        }
    }

    // MARK: - Asking

    /// Whether to go on. A dry run prints the change instead.
    ///
    /// - Parameters:
    ///   - change: what the job is about to do, as a sentence without a full stop.
    ///   - needsYes: false only if the change discards no data and accepts no missing data, or if an option such as `--run` is the consent.
    ///     It then asks only if ``canAsk``.
    /// - Throws: `usage` if `--yes` is needed and missing; `failure` if the user declines.
    package func allows(_ change: String, needsYes: Bool = true) throws(ToolError) -> Bool {
        if isDryRun {
            try print(result: ["would_do": change]) { "would do: \(change.onOneLine)\n" }
            return false
        }
        if needsYes || canAsk, try mustAsk(about: change, needsYes: needsYes) { try confirm(change) }
        return true
    }

    /// Like ``allows(_:needsYes:)``, for a list with one change in each line. It is printed on stderr, and in a dry run on stdout.
    /// It also asks in the background.
    package func allows(_ changes: [String], warnings: [String], needsYes: Bool = true) throws(ToolError) -> Bool {
        let text = (changes + warnings.map { "warning: \($0)" }).map { $0.onOneLine + "\n" }.joined()
        if isDryRun {
            try print(result: ["would_do": changes, "warnings": warnings]) { (changes.isEmpty ? "nothing would change\n" : "") + text }
            return false
        }
        let asks = changes.isEmpty ? false : try mustAsk(about: changes.joined(separator: "; "), needsYes: needsYes)
        // With --output json, stderr has only the error.
        if !isJSON || hasTerminal { streams.error(text) }
        if asks { try confirm("Makes \(changes.count == 1 ? "this change" : "these changes")") }
        return true
    }

    /// Asks a question that only an operator may answer, such as the meaning of a time; nil with `--yes`, and unless ``canAsk``.
    package var operatorQuestion: ((String) -> Bool)? { canAsk && !isConfirmed ? { agrees(to: $0.onOneLine) } : nil }

    /// Prints a sentence, and asks whether to go on. Call it only if ``hasTerminal``.
    ///
    /// - Throws: `failure` unless the answer is yes.
    package func confirm(_ sentence: String) throws(ToolError) {
        guard agrees(to: "\(subject.map { "\($0): " } ?? "")\(sentence). Continue?".onOneLine) else {
            throw ToolError(.failure, "nothing was changed")
        }
    }

    /// Whether the user answers yes. Call it only if ``hasTerminal``.
    package func agrees(to question: String = "Continue?") -> Bool {
        ["y", "yes"].contains(answer(to: "\(question) [y/N] ")?.lowercased().filter { !$0.isWhitespace })
    }

    /// Asks until `parse` accepts the answer. Call it only if ``hasTerminal``.
    ///
    /// - Parameter help: a line that is printed after a wrong answer.
    /// - Returns: nil at the end of the input.
    package func ask<Answer>(_ question: String, help: String, parse: (String) -> Answer?) -> Answer? {
        while let text = answer(to: question) {
            if let parsed = parse(text) { return parsed }
            streams.error(help + "\n")
        }
        return nil
    }

    private func mustAsk(about change: String, needsYes: Bool) throws(ToolError) -> Bool {
        if isConfirmed { return false }
        if hasTerminal { return true }
        guard needsYes else { return false }
        throw ToolError(
            .usage, "--yes is required without a terminal: \(change)", hint: "--dry-run prints what would be done, and changes nothing")
    }

    private func answer(to question: String) -> String? {
        streams.error(question)
        let line = streams.readLine()
        if line == nil { streams.error("\n") }
        return line
    }
}
