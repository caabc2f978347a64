import Common
import FoundationEssentials
import LogFormat
import Logging
import MySQLClient
import NodeBase

/// The operator's program from `--failover-hook`, with the node's options for it. The leader runs the program around a failover or
/// switchover, for example to power off the old primary or to move an address.
package struct FailoverHook: Hashable, Sendable {
    /// How a call has ended.
    package struct Result: Hashable, Sendable {
        /// Completes "the hook …"; nil if it has succeeded.
        package var failure: String?
        /// The last lines of its output and its errors.
        package var lines: [String] = []
    }

    /// The timeouts that can be set, in seconds. Writers are blocked during the call for the event `closed`.
    package static let timeoutRange: ClosedRange<UInt64> = 1...300
    /// How much of the end of the output is logged.
    private static let maxOutputBytes: Int = 16 << 10, maxLines: Int = 100

    let path: String
    package let timeoutSeconds: UInt64
    /// Whether an automatic failover waits until the call `closed` has succeeded.
    package let isRequired: Bool

    package init(path: String, timeoutSeconds: UInt64, isRequired: Bool) {
        self.path = path
        self.timeoutSeconds = timeoutSeconds
        self.isRequired = isRequired
    }

    /// Blocks the thread until the program has ended, and logs its output.
    func run(_ call: HookCall, stopper: Stopper, logger: Logger) -> Result {
        var logger = logger
        logger[metadataKey: "epoch"] = "\(call.epoch)"
        var result = Result()
        do throws(NodeError) {
            let run = try program(for: call).run(within: timeoutSeconds * 1000, stopper: stopper)
            result.lines = run.output.split(whereSeparator: \.isNewline).suffix(Self.maxLines).map { String($0) }
            let lastLine = result.lines.last.map { ": " + TerminalText.escaped($0, upTo: HistoryEvent.maxWordBytes) } ?? ""
            result.failure =
                switch run.ending {
                case .exited(0): nil
                case .exited(let code): "exited with code \(code)\(lastLine)"
                case .killed(let signal): "was killed by signal \(signal)"
                case .timedOut: "timed out after \(timeoutSeconds) \(timeoutSeconds == 1 ? "second" : "seconds")"
                case .interrupted: "was interrupted"
                }
        } catch { result.failure = "could not run: \(error)" }
        for line in result.lines { logger.notice("hook \(call.name): \(line)") }
        logger.log(level: result.failure == nil ? .notice : .error, "the hook '\(call.name)' \(result.failure ?? "succeeded")")
        return result
    }

    private func program(for call: HookCall) -> Program {
        // The node's own environment variables can contain passwords, and systemd's socket is only for the node.
        let hidden = ProcessInfo.processInfo.environment.keys.filter {
            $0.hasPrefix("KINGBUS_") || ["MYSQL_PWD", "NOTIFY_SOCKET"].contains($0)
        }
        var environment = Dictionary(uniqueKeysWithValues: hidden.map { ($0, String?.none) })
        for (name, value) in call.variables { environment[name] = value }
        return Program(path: path, arguments: [call.name], environment: environment, input: call.input, maxOutputBytes: Self.maxOutputBytes)
    }
}
