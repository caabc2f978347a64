import Common
import Logging
import MySQLClient
import Synchronization

/// Runs calls of the ``FailoverHook`` in the background, each on its own thread, so that the leader's failover loop does not block. Only
/// the thread of that loop may use the runner.
final class HookRunner {
    private final class Run: Sendable {
        let stopper = Stopper()
        /// Nil while the program runs. Afterwards it holds the failure, which is nil after a success.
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

    /// `onEnd` is called on another thread.
    func start(_ call: HookCall, onEnd: @escaping @Sendable () -> Void) {
        let run = Run()
        let thread = WorkerThread { [hook, logger] in
            let failure = hook.run(call, stopper: run.stopper, logger: logger).failure
            run.end.withLock { $0 = .some(failure) }
            onEnd()
        }
        runs[call] = (run, thread)
    }

    /// Removes the calls that have finished, and returns them. A failure completes "the hook …".
    func removeFinished() -> [(call: HookCall, failure: String?)] {
        runs.compactMap { call, entry in
            guard let failure = entry.run.end.withLock({ $0 }) else { return nil }
            runs.removeValue(forKey: call)?.thread.join()
            return (call, failure)
        }
    }

    /// Kills the programs of all other calls. Their results are not reported.
    func keep(only calls: [HookCall]) {
        for (call, entry) in runs where !calls.contains(call) {
            entry.run.stopper.stop()
            runs.removeValue(forKey: call)?.thread.join()
        }
    }
}
