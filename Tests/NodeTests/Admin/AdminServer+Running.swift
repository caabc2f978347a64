import Common
import Logging
import NIOCore
import ServiceLifecycle
import Testing

@testable import NodeAdmin

extension AdminServer {
    /// Runs the server until the closure ends, and then lets it shut down gracefully.
    func whileRunning(_ body: (HostPort) async throws -> Void) async throws {
        let (bound, continuation) = AsyncStream.makeStream(of: HostPort.self)
        var server = self
        server.onListening = { continuation.yield($0) }
        // Beside a thousand other tests, the client's task can wait for a thread longer than a node waits for a request.
        server.firstRequestTimeout = .hours(1)
        let reporting = server
        let group = ServiceGroup(configuration: .init(services: [reporting], logger: AdminFixture.logger))
        try await withThrowingTaskGroup(of: Void.self) { tasks in
            tasks.addTask {
                defer { continuation.finish() }
                try await group.run()
            }
            let address = await bound.first { _ in true }
            do {
                try await body(try #require(address))
                await group.triggerGracefulShutdown()
            } catch {
                await group.triggerGracefulShutdown()
                throw error
            }
            try await tasks.waitForAll()
        }
    }
}
