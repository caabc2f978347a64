import Common

/// Runs code that blocks, such as calls of a store, on a thread of its own. Swift's pool has too few threads for that.
///
/// The code stays in its task, so a failed expectation belongs to its test.
package func onThread<Value: Sendable>(_ body: @Sendable () throws -> Value) async throws -> Value {
    @concurrent func run() async throws -> Value { try body() }
    return try await withTaskExecutorPreference(NewThreads.shared, operation: run)
}

private final class NewThreads: TaskExecutor {
    static let shared = NewThreads()

    func enqueue(_ job: consuming ExecutorJob) {
        let job = UnownedJob(job)
        WorkerThread { job.runSynchronously(on: self.asUnownedTaskExecutor()) }.detach()
    }
}
