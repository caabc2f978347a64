import Glibc
import Synchronization
import TestSupport

/// A server, a node or the proxy under a supervisor, which starts it whenever it does not run and nothing keeps it down. So faults that overlap never
/// start it twice.
final class Service: Sendable {
    /// How a program of Kingbus starts.
    struct Launch {
        var executable: String
        var arguments: [String]
        var environment: [String: String?] = [:]
        var log: String
    }

    private struct State {
        var launch: Launch?
        var process: ChildProcess?
        var holds = 0
        var crash: ExitStatus?
    }

    private let server: MySQLServer?
    private let state = Mutex(State())

    /// - Parameter server: nil for a program of Kingbus, which does not start before it has a ``launch``.
    init(_ server: MySQLServer? = nil) { self.server = server }

    /// For the next start.
    var launch: Launch? {
        get { state.withLock { $0.launch } }
        set { state.withLock { $0.launch = newValue } }
    }

    var isRunning: Bool { server?.isRunning ?? state.withLock { $0.process?.isRunning == true } }

    /// How a program of Kingbus has ended by itself; nil if it never has.
    var crash: ExitStatus? { state.withLock { $0.crash } }

    /// Returns when the task is cancelled.
    func supervise() async {
        while (try? await Task.sleep(for: .milliseconds(100))) != nil {
            if let server {
                if state.withLock({ $0.holds == 0 }), !server.isRunning { try? await server.start() }
                continue
            }
            state.withLock { state in
                if let status = state.process?.exitStatus { (state.crash, state.process) = (status, nil) }
                guard state.holds == 0, state.process == nil, state.crash == nil, let launch = state.launch else { return }
                state.process = try? ChildProcess(
                    launch.executable, launch.arguments, environment: launch.environment, standardError: launch.log)
            }
        }
    }

    func signal(_ number: Int32) {
        server?.signal(number)
        state.withLock { $0.process?.signal(number) }
    }

    /// Ends it, and keeps it down until ``release()``.
    ///
    /// - Parameter signal: SIGKILL or SIGTERM.
    func hold(by signal: Int32 = SIGKILL) async {
        if signal == SIGTERM { self.signal(SIGCONT) }
        let process = state.withLock { state in
            state.holds += 1
            return state.process.take()
        }
        if signal == SIGKILL {
            await server?.kill()
            await process?.kill()
        } else {
            try? await server?.stop()
            _ = try? await process?.terminate()
        }
    }

    func release() { state.withLock { $0.holds -= 1 } }

    /// Keeps it down while `body` runs.
    func whileDown(by signal: Int32 = SIGKILL, isolation: isolated (any Actor)? = #isolation, _ body: () async throws -> Void) async throws
    {
        await hold(by: signal)
        defer { release() }
        try await body()
    }
}
