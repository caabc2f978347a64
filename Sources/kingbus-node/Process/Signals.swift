import ServiceLifecycle
import UnixSignals

/// Does its work at each SIGHUP until the node stops.
struct HangupService: Service {
    let work: @Sendable () -> Void

    func run() async throws {
        await cancelWhenGracefulShutdown {
            for await _ in await UnixSignalsSequence(trapping: .sighup) { work() }
        }
    }
}

/// Runs `body` until it returns or the process is asked to stop.
///
/// - Returns: nil if SIGTERM or SIGINT came first.
func untilStopSignal<Result: Sendable>(_ body: @escaping @Sendable () async throws -> Result) async throws -> Result? {
    try await withThrowingTaskGroup(of: Result?.self) { group in
        group.addTask { try await body() }
        group.addTask {
            for await _ in await UnixSignalsSequence(trapping: .sigterm, .sigint) { break }
            return nil
        }
        defer { group.cancelAll() }
        return try await group.next() ?? nil
    }
}
