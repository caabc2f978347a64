import NodeBase
import ServiceLifecycle

/// Repeats its work at each ``Beat``, until the node stops.
struct RepeatingService: Service {
    let work: @Sendable () async -> Void

    func run() async throws {
        let worker = Task {
            while !Task.isCancelled {
                await work()
                // This throws only if the task is cancelled. Then the loop ends.
                try? await Task.sleep(for: .milliseconds(Beat.pause))
            }
        }
        try? await gracefulShutdown()
        // Do not wait for the worker. Its last proposal may get an answer only from a quorum, or when consensus stops.
        worker.cancel()
    }
}
