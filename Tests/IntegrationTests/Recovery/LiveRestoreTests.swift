import Foundation
import TestSupport
import Testing

extension IntegrationTests {
    /// `KINGBUS_CASES=30` runs more seeds, from `KINGBUS_FIRST_SEED` on, and `KINGBUS_SEED=N` one. `scripts/test --mysql` chooses the release.
    @Suite("Random restores", .serialized) struct LiveRestore {
        @Test("a random backup gives the model's rows or is refused before the load, and after the script production equals the model")
        func random() async throws {
            func number(_ name: String) -> UInt64? { ProcessInfo.processInfo.environment[name].flatMap { UInt64($0) } }
            let (first, count) = (number("KINGBUS_FIRST_SEED") ?? 1, number("KINGBUS_CASES") ?? (isLongRun ? 30 : 1))
            let seeds = number("KINGBUS_SEED").map { $0..<$0 + 1 } ?? first..<first + count
            let shop = try await BackedUpShop()
            var outcomes: [RestoreCase.Outcome] = []
            for seed in seeds {
                var trial = RestoreCase(seed: seed, at: shop)
                do { outcomes.append(try await trial.run()) } catch {
                    Issue.record("KINGBUS_SEED=\(seed) scripts/test --filter LiveRestore\n\(trial.story.joined(separator: "\n"))\n\(error)")
                    continue
                }
                if outcomes.last == .refused { print("LiveRestore, seed \(seed): \(trial.story.last ?? "")") }
            }
            let restored = outcomes.count { $0 == .restored }
            print(
                "LiveRestore on \(shop.primary.release): of \(seeds.count) cases, \(restored) restored and \(outcomes.count - restored) refused"
            )
            #expect(seeds.count < 4 || restored >= seeds.count * 9 / 10)
        }
    }
}
