import Common
import Logging
import MySQLClient
import NodeBase
import Synchronization

/// Runs the program of `--failover-hook`, each call on a thread of its own. One thread uses it.
final class HookRunner {
    private final class Run: Sendable {
        let stopper = Stopper()
        /// Set at its end: why it has failed, if it has.
        let end = Mutex<String??>(nil)
    }

    let hook: FailoverHook
    private let logger: Logger
    private var runs: [HookCall: (run: Run, thread: WorkerThread)] = [:]

    init(_ hook: FailoverHook, logger: Logger) {
        self.hook = hook
        self.logger = logger
    }

    func isRunning(_ call: HookCall) -> Bool { runs[call] != nil }

    /// - Parameter onEnd: called on another thread.
    func start(_ call: HookCall, onEnd: @escaping @Sendable () -> Void) {
        let run = Run()
        let thread = WorkerThread { [hook, logger] in
            let failure = hook.run(call, stopper: run.stopper, logger: logger).failure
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
}
