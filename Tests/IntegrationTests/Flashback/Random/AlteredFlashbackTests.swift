import Foundation
import Testing

extension IntegrationTests {
    /// Changes of random tables that were altered since. `KINGBUS_SEED=N` runs the ten tables of one batch and prints what is done to them;
    /// `KINGBUS_LONG=1` runs more than two thousand tables, from the batch `KINGBUS_FIRST_SEED` on.
    @Suite("Random flashback of altered tables", .serialized) struct AlteredFlashback {
        private static let environment = ProcessInfo.processInfo.environment
        private static let seed = environment["KINGBUS_SEED"].flatMap { UInt64($0) }
        private static let first = environment["KINGBUS_FIRST_SEED"].flatMap { UInt64($0) } ?? 1
        private static let count = UInt64(isLongRun ? 210 : 10)
        /// After this many failed batches, the server's other batches are skipped.
        private static let maxFailures = 20

        @Test("changes of tables that were altered since are undone exactly, or refused for a statement that is in their way")
        func altered() async throws {
            let began = ContinuousClock.now
            async let even = Self.run(.mysql)
            let odd = try await Self.run(.mariadb)
            var all = try await even
            let parts = [("MySQL", all), ("MariaDB", odd)]
            all += odd
            print("random flashback of altered tables: from batch \(Self.seed ?? Self.first) on, in \(ContinuousClock.now - began)")
            for (name, tally) in [("both", all)] + parts where tally.count > 0 { print("\(name): \(tally.text)") }
            guard Self.seed == nil else { return }
            for way in AlteredBatch.Way.allCases { #expect((all.exact[way] ?? 0) > 0, "\(way.rawValue)") }
            #expect(all.refusedCount > 0 && all.unreadable * 4 < all.count)
        }

        /// Even seeds are MySQL's, odd ones MariaDB's.
        private static func run(_ kind: ScriptedServer.Kind) async throws -> AlteredTally {
            var tally = AlteredTally()
            let seeds = (seed.map { $0...$0 } ?? first...first + count - 1).filter { ($0 % 2 == 0) == (kind == .mysql) }
            guard !seeds.isEmpty else { return tally }
            let server = try await ScriptedServer.start(kind, options: RandomFlashback.options)
            var failures = 0
            for seed in seeds {
                let batch = try AlteredBatch(seed: seed, on: server)
                if Self.seed != nil { print(batch.script) }
                do {
                    let found = try await batch.run()
                    for text in found.wrong { Issue.record("KINGBUS_SEED=\(seed) on \(kind): \(text)") }
                    failures += found.wrong.isEmpty ? 0 : 1
                    tally += found
                } catch {
                    Issue.record("KINGBUS_SEED=\(seed) on \(kind): \(error)")
                    failures += 1
                }
                guard failures < maxFailures else { break }
                // Dropping them takes long, and so does a schema of thousands of tables.
                if isLongRun { try await server.run(batch.drop) }
            }
            return tally
        }
    }
}
