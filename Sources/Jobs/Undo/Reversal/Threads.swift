import Common

/// Threads that work on the work units of a queue. Each has its own output.
struct Threads {
    private let queue: WorkQueue
    private let threads: [WorkerThread]

    init<Output: SharedOutput & ~Copyable>(
        _ count: Int, on queue: WorkQueue, _ options: WalkOptions, _ makeOutput: @escaping @Sendable () -> Output
    ) {
        self.queue = queue
        threads = (0..<count).map { _ in
            WorkerThread {
                var walk = BackwardWalk(makeOutput(), options)
                while let (number, unit) = queue.take() {
                    do throws(ToolError) {
                        // Only one thread at a time has large events and their reversal in memory.
                        if unit.hasLargeEvents { try queue.awaitTurn(of: number) }
                        try walk.run(number, unit)
                        if unit.hasLargeEvents { walk = BackwardWalk(makeOutput(), options) }
                        try queue.endTurn(of: number)
                    } catch { return queue.fail(error, at: number) }
                }
            }
        }
    }

    /// Waits until all work units that were added are done.
    ///
    /// - Throws: The first error in the queue's order.
    func finish() throws(ToolError) {
        queue.close()
        for thread in threads { thread.join() }
        if let error = queue.error { throw error }
    }

    /// Ends the threads, even if there are work units left.
    func stop() {
        queue.stop()
        for thread in threads { thread.join() }
    }
}
