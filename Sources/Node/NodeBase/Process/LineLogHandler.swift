import Terminal
import Common
import FoundationEssentials
import Logging
import Synchronization

/// How log lines are written: `--log-format`.
package enum LogLineFormat: String, CaseIterable, Sendable {
    /// For people: time, level, message and details.
    ///
    ///     2026-01-31T10:20:30.123Z warning the upstream db1:3306 refuses the login of 'repl' code=access_denied hint="Set the right password …"
    case text
    /// For programs: an object on each line.
    ///
    ///     {"level":"warning","message":"the upstream …","metadata":{"code":"access_denied"},"time":"2026-01-31T10:20:30.123Z"}
    case json
}

/// Writes log lines to standard error.
package struct LineLogHandler: LogHandler {
    private static let levels = Logger.Level.allCases
    /// Index in ``levels`` of the common level: that of all loggers without their own.
    private static let commonLevel = Atomic(2)
    private static let writesJSON = Atomic(false)

    private var ownLevel: Logger.Level?
    package var logLevel: Logger.Level {
        get { ownLevel ?? Self.levels[Self.commonLevel.load(ordering: .relaxed)] }
        set { ownLevel = newValue }
    }
    package var metadata: Logger.Metadata = [:]

    package init() {}

    /// Changes the common level. This is possible at any time.
    package static func setLevel(_ level: Logger.Level) {
        commonLevel.store(levels.firstIndex(of: level) ?? 0, ordering: .relaxed)
    }

    /// Changes the format of all loggers.
    package static func setFormat(_ format: LogLineFormat) { writesJSON.store(format == .json, ordering: .relaxed) }

    private static var format: LogLineFormat { writesJSON.load(ordering: .relaxed) ? .json : .text }

    package subscript(metadataKey key: String) -> Logger.Metadata.Value? {
        get { metadata[key] }
        set { metadata[key] = newValue }
    }

    package func log(event: LogEvent) {
        let details = metadata.merging(event.metadata ?? [:], uniquingKeysWith: { $1 }).mapValues { "\($0)" }
        StandardError.write(Self.line(event.level, "\(event.message)", details, as: Self.format))
    }

    /// Writes a message that concerns the whole process, such as the reason for its end. It needs no logger.
    package static func report(_ message: String, at level: Logger.Level = .critical) {
        let message = UsageText.ofProcess.withoutPasswords(message)
        let text = "kingbus-node: \(level == .warning ? "warning: " : "")\(message)"
        StandardError.write(format == .json ? line(level, message, [:], as: .json) : text)
    }

    private struct JSONLine: Encodable {
        var time: String
        var level: String
        var message: String
        var metadata: [String: String]
    }

    static func line(_ level: Logger.Level, _ message: String, _ details: [String: String], as format: LogLineFormat) -> String {
        if format == .json {
            let encoder = JSONEncoder()
            encoder.outputFormatting = [.sortedKeys, .withoutEscapingSlashes]
            let line = JSONLine(time: time(), level: "\(level)", message: message, metadata: details)
            if let bytes = try? encoder.encode(line) { return escapingControls(inJSON: String(decoding: bytes, as: UTF8.self)) }
        }
        let words = details.sorted { $0.key < $1.key }.map { "\($0.key)=\(quoted($0.value))" }
        return (["\(time()) \(level) \(TerminalText.escaped(message))"] + words).joined(separator: " ")
    }

    /// JSON needs no escapes for the controls beyond ASCII, but people read these lines in terminals, too.
    private static func escapingControls(inJSON text: String) -> String {
        guard text.unicodeScalars.contains(where: TerminalText.needsEscape) else { return text }
        return text.unicodeScalars.reduce(into: "") { line, scalar in
            // All of them have at most four digits.
            line += TerminalText.needsEscape(scalar) ? "\\u" + ("000" + String(scalar.value, radix: 16)).suffix(4) : String(scalar)
        }
    }

    /// UTC, RFC 3339, with milliseconds.
    private static func time() -> String {
        Date().formatted(.iso8601.year().month().day().time(includingFractionalSeconds: true).timeZone(separator: .omitted))
    }

    /// In quotes if a space or a line break would make the end of the value unclear.
    static func quoted(_ text: String) -> String {
        let line = TerminalText.escaped(text)
        guard text.isEmpty || line != text || text.unicodeScalars.contains(where: { $0.properties.isWhitespace || $0 == "\"" }) else {
            return text
        }
        return "\"" + TerminalText.escaped(text.escaping(["\\": "\\\\", "\"": "\\\""])) + "\""
    }
}
