import Foundation
import TestSupport
import Testing

@testable import NodeAdmin
@testable import NodeOperations

@Suite struct SlowRequestsTests {
    private let requests = SlowRequests<Int, String>(answerTime: .milliseconds(20), resultLifetime: .seconds(3600))
    private let store = DispatchSemaphore(value: 0)

    /// The answer, or the code of the error.
    private func send(_ request: Int, _ work: @escaping @Sendable () -> String) async -> String {
        do { return try await requests.perform(request, work) } catch { return error.code }
    }

    private func hang() -> String {
        store.wait()
        return "first"
    }

    @Test func `a repeated request waits for the same work, and others are answered meanwhile`() async throws {
        #expect(await send(1, hang) == "archive_working")
        #expect(await send(1) { "second" } == "archive_working")
        try await eventually { await send(2) { "other" } == "other" }
        store.signal()
        try await eventually { await send(1) { "second" } == "first" }
        try await eventually { await send(1) { "second" } == "second" }
    }

    @Test func `a change at a server begins only after the one before has ended`() async throws {
        let (gate, opener) = AsyncStream<Void>.makeStream()
        @Sendable func change(_ request: Int) async -> String {
            do {
                return try await requests.performAlone(request) {
                    if request == 1 { for await _ in gate {} }
                    return "done"
                }
            } catch { return error.code }
        }
        #expect(await change(1) == "handover_working")
        #expect(await change(2) == "handover_working")
        opener.finish()
        try await eventually { await change(2) == "done" }
    }

    @Test func `the number of threads is limited`() async throws {
        let count = type(of: requests).maxRunning
        for request in 0..<count { #expect(await send(request, hang) == "archive_working") }
        #expect(await send(count) { "more" } == "too_many_requests")
        for _ in 0..<count { store.signal() }
    }
}
