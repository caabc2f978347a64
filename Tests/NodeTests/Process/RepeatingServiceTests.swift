import Logging
import ServiceLifecycle
import Synchronization
import Testing

@testable import kingbus_node

@Suite struct RepeatingServiceTests {
    /// Work that waits until the test ends it, even if it is cancelled.
    private final class Waiting: Sendable {
        private let waiter = Mutex<CheckedContinuation<Void, Never>?>(nil)
        let rounds = Mutex(0)

        func work() async {
            rounds.withLock { $0 += 1 }
            await withCheckedContinuation { continuation in waiter.withLock { $0 = continuation } }
        }

        var isWaiting: Bool { waiter.withLock { $0 != nil } }

        func release() { waiter.withLock { $0.take() }?.resume() }
    }

    @Test(.timeLimit(.minutes(5))) func `a node stops though a purge waits for a commit that does not come`() async throws {
        let waiting = Waiting()
        let group = ServiceGroup(
            services: [RepeatingService { await waiting.work() }], logger: Logger(label: "test") { _ in SwiftLogNoOpLogHandler() })
        async let ended: Void = group.run()
        while !waiting.isWaiting { await Task.yield() }

        await group.triggerGracefulShutdown()
        try await ended

        #expect(waiting.isWaiting)
        waiting.release()
        #expect(waiting.rounds.withLock { $0 } == 1)
    }
}
