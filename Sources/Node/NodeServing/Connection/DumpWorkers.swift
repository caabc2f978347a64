import NIOPosix

/// The threads that do for dumps what an event loop must not: search the log for a time or a position, and wait for the archive's store.
package final class DumpWorkers: Sendable {
    typealias Job = @Sendable () -> Void

    private static let searchThreads = 2

    let search: @Sendable (@escaping Job) -> Void
    /// For work that never waits for the store.
    let readLog: @Sendable (@escaping Job) -> Void
    /// It has a thread for each dump that may read the archive, so a request that hangs delays no other dump.
    let readArchive: @Sendable (@escaping Job) -> Void

    package init() {
        search = Threads(count: Self.searchThreads).run
        readLog = Threads(count: 1).run
        readArchive = Threads(count: ArchiveDumpLimiter.maxDumps).run
    }

    /// - Parameter run: takes the place of all threads.
    init(run: @escaping @Sendable (@escaping Job) -> Void) { (search, readLog, readArchive) = (run, run, run) }

    /// They begin with the first job.
    private final class Threads: Sendable {
        private let pool: NIOThreadPool

        init(count: Int) { pool = NIOThreadPool(numberOfThreads: count) }

        deinit { pool.shutdownGracefully { _ in } }

        func run(_ job: @escaping Job) {
            pool.start()
            pool.submit { if $0 == .active { job() } }
        }
    }
}
