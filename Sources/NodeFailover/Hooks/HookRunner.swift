import Common
import FoundationEssentials
import LogFormat
import Logging
import MySQLClient
import NodeBase
import Synchronization

/// Runs the program of `--failover-hook`, each call on a thread of its own. One thread uses it.
final class HookRunner {
    /// A call is ended after this time, in seconds.
    static let timeout: UInt64 = 10
    /// How much of the end of its output is logged.
    private static let maxOutputBytes = 16 << 10

    private final class Run: Sendable {
        let stopper = Stopper()
        /// Set at its end: why it has failed, if it has.
        let end = Mutex<String??>(nil)
    }

    private let path: String
    private let logger: Logger
    private var runs: [HookCall: (run: Run, thread: WorkerThread)] = [:]

    init(path: String, logger: Logger) {
        self.path = path
        self.logger = logger
    }

    func isRunning(_ call: HookCall) -> Bool { runs[call] != nil }

    /// - Parameter onEnd: called on another thread.
    func start(_ call: HookCall, onEnd: @escaping @Sendable () -> Void) {
        let run = Run()
        // The node's own variables can have passwords, and systemd's socket is only for the node.
        let hidden = ProcessInfo.processInfo.environment.keys.filter {
            $0.hasPrefix("KINGBUS_") || ["MYSQL_PWD", "NOTIFY_SOCKET"].contains($0)
        }
        let program = Program(
            path: path, arguments: [call.name], environment: Dictionary(uniqueKeysWithValues: hidden.map { ($0, String?.none) }),
            input: call.input, maxOutputBytes: Self.maxOutputBytes)
        var logger = logger
        logger[metadataKey: "epoch"] = "\(call.epoch)"
        let thread = WorkerThread { [logger] in
            let failure = Self.run(program, as: call.name, run.stopper, logger)
            run.end.withLock { $0 = .some(failure) }
            onEnd()
        }
        runs[call] = (run, thread)
    }

    /// The calls that have ended since the last question. A failure completes "the hook …".
    func takeEnded() -> [(call: HookCall, failure: String?)] {
        runs.compactMap { call, entry in
            guard let failure = entry.run.end.withLock({ $0 }) else { return nil }
            runs.removeValue(forKey: call)?.thread.join()
            return (call, failure)
        }
    }

    /// Kills the programs of all other calls. Their ends are not reported.
    func keep(only calls: [HookCall]) {
        for (call, entry) in runs where !calls.contains(call) {
            entry.run.stopper.stop()
            runs.removeValue(forKey: call)?.thread.join()
        }
    }

    /// - Returns: why it has failed; nil if it has not.
    private static func run(_ program: Program, as name: String, _ stopper: Stopper, _ logger: Logger) -> String? {
        var failure: String?
        do throws(NodeError) {
            let result = try program.run(within: timeout * 1000, stopper: stopper)
            let lines = result.output.split(whereSeparator: \.isNewline).suffix(maxLines)
            for line in lines { logger.notice("hook \(name): \(line)") }
            failure =
                switch result.ending {
                case .exited(0): nil
                case .exited(let code): "ended with exit code \(code)" + (lines.last.map { ": " + lastWords($0) } ?? "")
                case .killed(let signal): "was ended by signal \(signal)"
                case .timedOut: "was ended after \(timeout) seconds"
                case .interrupted: "was interrupted"
                }
        } catch { failure = "could not run: \(error)" }
        if let failure { logger.error("the hook \(name) \(failure)") } else { logger.notice("the hook \(name) has succeeded") }
        return failure
    }

    private static let maxLines = 100

    private static func lastWords(_ line: Substring) -> String { LineLogHandler.onOneLine(String(line), upTo: HistoryEvent.maxWordBytes) }
}
