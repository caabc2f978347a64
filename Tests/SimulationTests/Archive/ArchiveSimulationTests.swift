import Foundation
import TestSupport
import Testing

/// The archive under faults and with second clusters, one run for each seed. `KINGBUS_SEED=N` repeats one and prints what happened.
@Suite(.enabled(if: runsAllTests)) struct ArchiveSimulationTests {
    private static let environment = ProcessInfo.processInfo.environment
    private static let seed = environment["KINGBUS_SEED"].flatMap { UInt64($0) }
    private static let isLong = environment["KINGBUS_LONG"] == "1"
    private static let first = environment["KINGBUS_FIRST_SEED"].flatMap { UInt64($0) } ?? 1
    private static let count = environment["KINGBUS_SEEDS"].flatMap { UInt64($0) } ?? (isLong ? 1000 : 20)
    private static let runsMutants = isLong || environment["KINGBUS_MUTANTS"] != nil
    /// The number of seeds with which a mutant must be found.
    private static let mutantSeeds: UInt64 = 300

    @Test func `the archive keeps its invariants, and catches up in the end`() {
        var totals = ArchiveSimulation.Totals()
        var violations = 0
        for seed in Self.seed.map({ [$0] }) ?? Array(Self.first..<Self.first + Self.count) where violations < 10 {
            let simulation = ArchiveSimulation(seed: seed)
            let violation = simulation.run()
            totals.merge(simulation.totals, uniquingKeysWith: +)
            if Self.seed != nil { print(simulation.text.joined(separator: "\n")) }
            if let violation {
                Issue.record("KINGBUS_SEED=\(seed): \(violation)\n\(simulation.text.suffix(20).joined(separator: "\n"))")
                violations += 1
            }
        }
        print(totals.sorted { $0.key < $1.key }.map { "\($0.key): \($0.value)" }.joined(separator: ", "))
        guard Self.seed == nil, Self.first == 1, Self.count >= 20 else { return }
        let events = ["conflicts", "restores", "older copies", "forced copies", "resume", "deleted segments", "damaged uploads", "gaps"]
        for event in events + ["noted holes", "repairs", "moves", "harmed objects", "drills"] {
            #expect(totals[event] != nil, "no run has \(event)")
        }
    }

    @Test(.enabled(if: runsMutants), arguments: ArchiveSabotage.allCases)
    func `an archive that is broken on purpose is seen`(sabotage: ArchiveSabotage) {
        for seed in 1...Self.mutantSeeds {
            if let violation = ArchiveSimulation(seed: seed, sabotage: sabotage).run() {
                print("\(sabotage) is seen with seed \(seed): \(violation)")
                return
            }
        }
        Issue.record("\(sabotage) is not seen with any seed")
    }
}
