import Common
import NodeAdmin
import Synchronization
import TestSupport
import Testing

@testable import NodeOperations

@Suite struct HarmlessTransactionsTests {
    private final class Replica: Sendable {
        let harmless = HarmlessTransactions(answerTime: .milliseconds(20))
        let readings = Mutex<[GTIDSet]>([])
        let isSlow = Mutex(false)

        /// Nil while the reading runs. Only the first three transactions are harmless.
        func ask(_ own: String) async -> GTIDSet? {
            try? await harmless.among(ServerSamples.set(own), at: "db2") { [self] asked in
                readings.withLock { $0.append(asked) }
                try? await eventually { !isSlow.withLock { $0 } }
                return asked.intersection(ServerSamples.set("db2:1-3"))
            }
        }
    }

    @Test func `a reading outlasts its request, and each transaction is read once`() async throws {
        let replica = Replica()
        replica.isSlow.withLock { $0 = true }
        #expect(await replica.ask("db2:1-2") == nil)
        replica.isSlow.withLock { $0 = false }
        for _ in 1...3 { try await eventually { await replica.ask("db2:1-3") == ServerSamples.set("db2:1-3") } }
        #expect(replica.readings.withLock { $0 } == [ServerSamples.set("db2:1-2"), ServerSamples.set("db2:3")])
    }

    @Test func `a server that was refused is read again`() async throws {
        let replica = Replica()
        for _ in 1...2 { try await eventually { await replica.ask("db2:1-4") == ServerSamples.set("db2:1-3") } }
        #expect(replica.readings.withLock { $0.count } == 2)
    }
}
