import Common
import LogFormat
import Logging
import MySQLClient
import Synchronization

/// Runs this node's hook with the event `test` at an operator's request, one call at a time. Any thread may use it.
/// A request cannot choose the event or its fields. Otherwise anyone with an admin token could make the hook power off a working primary.
package final class HookTrial: Sendable {
    /// How far a test is.
    package enum Progress: Hashable, Sendable {
        /// This test runs, or waits for another one.
        case running
        case ended(FailoverHook.Result)
    }

    private struct State {
        var isRunning: Bool = false
        /// The newest last.
        var results: [(id: UInt64, result: FailoverHook.Result)] = []
    }

    /// Several results are kept, because the next test may finish before the client of the previous test polls again.
    private static let maxResults: Int = 8

    /// The program that is tested.
    package let hook: FailoverHook
    private let logger: Logger
    private let stopper: Stopper = Stopper()
    private let state: Mutex<State> = Mutex(State())

    init(_ hook: FailoverHook, logger: Logger) {
        self.hook = hook
        self.logger = logger
    }

    /// Returns the progress of the test with this id, and starts the test unless it has started or another one runs. The client repeats the
    /// call until the test has ended.
    package func progress(of id: UInt64, in settings: ClusterSettings) -> Progress {
        let (result, begins) = state.withLock { state -> (FailoverHook.Result?, Bool) in
            if let known = state.results.first(where: { $0.id == id }) { return (known.result, false) }
            return (nil, !stopper.isStopped && !exchange(&state.isRunning, with: true))
        }
        guard begins else { return result.map(Progress.ended) ?? .running }
        let call = HookCall.test(in: settings)
        WorkerThread { [self] in
            let result = hook.run(call, stopper: stopper, logger: logger)
            state.withLock { state in
                state.results.append((id, result))
                if state.results.count > Self.maxResults { state.results.removeFirst() }
                state.isRunning = false
            }
        }.detach()
        return .running
    }

    var isRunning: Bool { state.withLock { $0.isRunning } }

    /// Kills the program, and begins no further test.
    func stop() { stopper.stop() }
}
