import ServiceLifecycle

/// Repeats its work, with a pause after each run, until the node stops.
struct RepeatingService: Service {
    /// The pause between two runs.
    private static let interval = Duration.seconds(1)

    let work: @Sendable () async -> Void

    func run() async throws {
        let worker = Task {
            while !Task.isCancelled {
                await work()
                // This throws only if the task is cancelled. Then the loop ends.
                try? await Task.sleep(for: Self.interval)
            }
        }
        try? await gracefulShutdown()
        // Do not wait for the worker. Its last proposal may get an answer only from a quorum, or when consensus stops.
        worker.cancel()
    }
}
