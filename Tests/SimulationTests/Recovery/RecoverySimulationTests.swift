import Common
import Foundation
import LogFormat
import TestSupport
import Testing

@testable import NodeFailover

/// Recoveries under faults, one run for each seed. `KINGBUS_SEED=N` repeats one and prints what happened.
@Suite struct RecoverySimulationTests {
    private static let environment = ProcessInfo.processInfo.environment
    private static let seed = environment["KINGBUS_SEED"].flatMap { UInt64($0) }
    private static let first = environment["KINGBUS_FIRST_SEED"].flatMap { UInt64($0) } ?? 1
    private static let count =
        environment["KINGBUS_SEEDS"].flatMap { UInt64($0) } ?? (environment["KINGBUS_LONG"] == "1" ? 2000 : runsAllTests ? 300 : 10)
    /// They have found a fault that the first 300 seeds miss.
    private static let rareSeeds: [UInt64] = [
        508, 901, 1012, 1103, 1132, 1286, 1473, 1757, 1784, 1819, 1918, 1999, 100_513, 100_563, 101_158,
    ]
    /// The number of seeds with which a mutant must be found.
    private static let mutantSeeds: UInt64 = 500

    @Test func `a replaced cluster never has authority again, and no confirmed commit is lost silently`() {
        var runs: [RecoverySimulation.Totals] = []
        var violations = 0
        let seeds = Set(RegionSeeds.adding(to: Self.first..<Self.first + Self.count)).union(Self.first == 1 ? Self.rareSeeds : []).sorted()
        for seed in Self.seed.map({ [$0] }) ?? seeds where violations < 10 {
            let simulation = RecoverySimulation(seed: seed)
            let violation = simulation.run()
            runs.append(simulation.totals)
            if Self.seed != nil { print(simulation.text.joined(separator: "\n")) }
            guard let violation else { continue }
            Issue.record("KINGBUS_SEED=\(seed): \(violation)")
            violations += 1
        }
        func sum(_ value: (RecoverySimulation.Totals) -> Int) -> Int { runs.map(value).reduce(0, +) }
        print(
            "\(runs.count) seeds: \(sum(\.recoveries)) recoveries, \(sum(\.automaticClaims)) automatic and \(sum(\.forcedClaims)) forced claims, "
                + "\(sum(\.holds)) holds, \(sum(\.refusedReaders)) refused readers, \(sum(\.accepted)) forced logs with abandoned rows")
        print(
            "\(sum(\.lostRegions)) lost regions, \(sum(\.replacedTails)) with a replaced transaction, "
                + "\(sum(\.movesAfterLoss)) switchovers from the heir")
        if Self.seed == nil, seeds.count(where: RegionSeeds.contains) >= 30 {
            #expect(min(sum(\.replacedTails), sum(\.movesAfterLoss)) > 0)
        }
        guard runs.count >= 300 else { return }
        // Such a run ends early. With regions, more recoveries begin from an old log.
        for (hasRegions, percent) in [(false, 2), (true, 10)] {
            let group = zip(seeds, runs).filter { RegionSeeds.contains($0.0) == hasRegions }.map(\.1.accepted)
            #expect(group.reduce(0, +) * 100 <= group.count * percent)
        }
        let reached = runs.reduce(into: Set<String>()) { $0.formUnion($1.rules) }
        // Only a response that is newer than the node's record of its mark reaches the first rule; RecoveryRulesTests has that case.
        let missed = (RecoveryRules.names.dropFirst() + ComparisonRules.names).filter { !reached.contains($0) }
        #expect(missed == [])
    }

    @Test func `if west's only node dies after a move, east reads the last commits of west's server, and takes over`() throws {
        let simulation = RecoverySimulation(seed: 100_001)
        let old = simulation.clusters[0]
        let violation = simulation.run { simulation in
            simulation.later(3 * RecoverySimulation.second) { $0.requestMove() }
            simulation.later(20 * RecoverySimulation.second) { simulation in
                simulation.stop(old, for: nil)
                if let standby = old.standby { _ = simulation.recover(from: standby, of: old, to: "db1") }
            }
        }
        #expect(violation == nil)
        #expect(old.votingRegion == "west" && old.failover.primaryRegion == "west")
        let new = try #require(simulation.clusters.last { $0 !== old })
        #expect(
            new.failover.openPrimary?.name == "db1" && simulation.totals.movesAfterLoss == 1, "\(simulation.text.joined(separator: "\n"))")
        #expect(simulation.confirmed.isSubset(of: new.contents.log.compactMap(\.row)) && simulation.listed.isEmpty)
    }

    @Test(.enabled(if: SimulationTests.runsMutants), arguments: RecoverySabotage.allCases)
    func `a recovery that is broken on purpose is seen`(sabotage: RecoverySabotage) {
        for seed in 1...Self.mutantSeeds {
            if let violation = RecoverySimulation(seed: seed, sabotage: sabotage).run() {
                print("\(sabotage) is seen with seed \(seed): \(violation)")
                return
            }
        }
        Issue.record("\(sabotage) is not seen with any seed")
    }
}
