import Common
import FoundationEssentials
import Glibc
import Job
import Synchronization

/// Ends the command's processes and removes its folders after SIGTERM, SIGINT or SIGHUP. The program then ends by that signal.
///
/// A thread of its own does this, because the command may wait for a pipe, a server or an answer. Each change of the list waits for that
/// thread. So the command cannot report the end of its private server as a failure.
enum StopCleanup {
    struct Work {
        /// Process groups.
        var groups: Set<pid_t> = []
        var folders: Set<String> = []
        /// What else is done in the end, by any name. It must not call ``StopCleanup/change(_:)``.
        var lastWords: [String: @Sendable () async -> Void] = [:]
        /// The handlers that the signals had before. They end the program.
        fileprivate var former: [Int32: Int] = [:]
    }

    private static let lastWordsTime = Duration.seconds(5)
    private static let work = Mutex(Work())
    private static let caught = Atomic<Int32>(0)
    // A signal handler may post a semaphore, and sem_t is safe among threads.
    private nonisolated(unsafe) static let semaphore: UnsafeMutablePointer<sem_t> = {
        let semaphore = UnsafeMutablePointer<sem_t>.allocate(capacity: 1)
        sem_init(semaphore, 0, 0)
        return semaphore
    }()

    private static let thread: Void = {
        // A handler must not initialise these.
        _ = (semaphore, caught.load(ordering: .relaxed))
        WorkerThread { cleanUpAfterSignal() }.detach()
    }()

    private static let handler: @convention(c) (Int32) -> Void = { number in
        StopCleanup.caught.store(number, ordering: .sequentiallyConsistent)
        sem_post(StopCleanup.semaphore)
    }

    /// Changes what is done, and catches the signals. After one of them, this never returns.
    static func change(_ body: (inout Work) -> Void) {
        thread
        work.withLock { work in
            body(&work)
            for number in [SIGINT, SIGTERM, SIGHUP] where !StopSignals.isIgnored(number) {
                // Swift cannot compare C functions. Both values have the size of a pointer.
                let former = unsafeBitCast(signal(number, handler), to: Int.self)
                if former != unsafeBitCast(handler, to: Int.self) { work.former[number] = former }
            }
        }
    }

    /// Catches the signals again, after other code has set its own handlers. Those then run in the end.
    static func catchSignals() { change { _ in } }

    private static func cleanUpAfterSignal() {
        while sem_wait(semaphore) != 0 {}
        work.withLock { work in
            for group in work.groups { kill(-group, SIGKILL) }
            for group in work.groups { waitpid(group, nil, 0) }
            // The command may create a file while the first round runs.
            for folder in [work.folders, work.folders].joined() { try? FileManager.default.removeItem(atPath: folder) }
            let (tasks, deadline) = (Array(work.lastWords.values), Deadline(after: lastWordsTime, pollingEvery: .milliseconds(10)))
            let done = Counter()
            for task in tasks {
                Task {
                    await task()
                    done.value.add(1, ordering: .sequentiallyConsistent)
                }
            }
            while done.value.load(ordering: .sequentiallyConsistent) < tasks.count, deadline.pauseThread() {}
            let number = caught.load(ordering: .sequentiallyConsistent)
            // The number was made from such a handler, and 0 is SIG_DFL.
            signal(number, unsafeBitCast(work.former[number] ?? 0, to: sig_t?.self))
            kill(getpid(), number)
            while true { pause() }
        }
    }

    private final class Counter: Sendable {
        let value = Atomic(0)
    }
}
