import Foundation
import TestSupport
import Testing

@testable import NodeFailover

/// Changes of the primary under faults, one run for each seed. `KINGBUS_SEED=N` repeats one and prints what happened.
@Suite(.enabled(if: runsAllTests)) struct FailoverSimulationTests {
    private static let environment = ProcessInfo.processInfo.environment
    private static let seed = environment["KINGBUS_SEED"].flatMap { UInt64($0) }
    private static let isLong = environment["KINGBUS_LONG"] == "1"
    private static let first = environment["KINGBUS_FIRST_SEED"].flatMap { UInt64($0) } ?? 1
    private static let count = environment["KINGBUS_SEEDS"].flatMap { UInt64($0) } ?? (isLong ? 20_000 : 300)
    /// They have found a fault, or reach rules that the first 300 seeds miss. A run with `KINGBUS_FIRST_SEED=301` prints seeds for such rules.
    private static let rareSeeds: [UInt64] = [354, 436, 498, 659, 840, 999, 1125, 100_185, 100_356, 100_545, 100_701, 100_807, 101_631]
    /// The number of seeds with which a mutant must be found.
    private static let mutantSeeds: UInt64 = 300

    private static let rules: [String] = [
        ClusterRules.names, StepRules.names, BypassRules.names, BypassedPrimaryRules.names, PrimaryRules.names, SwitchoverRules.names,
        ChoiceRules.names, PromotionRules.names, CatchUpRules.names, ServerRules.names, ReplicaRules.names, RejoinRules.names,
        CoverRules.names,
    ].flatMap(\.self).filter { !channelRules.contains($0) }

    /// The simulated servers have no named channels. Scenarios/channels.txt of the node's tests reaches these rules.
    private static let channelRules: Set<String> = [
        "track the named channels", "start the primary's named channels again", "stop the old primary's named channels",
        "disable a former primary's named channels",
    ]

    @Test func `no commit that a client was told about is lost when the primary changes`() {
        var totals = FailoverSimulation.Totals()
        var violations = 0
        var seedsOfRules: [String: [UInt64]] = [:]
        let special = [FailoverSimulation.restoreSeeds, FailoverSimulation.silenceSeeds].flatMap { $0.prefix(Int(Self.count / 10)) }
        let added = Self.first == 1 ? Self.rareSeeds + special : []
        let seeds = Set(RegionSeeds.adding(to: Self.first..<Self.first + Self.count)).union(added).sorted()
        for seed in Self.seed.map({ [$0] }) ?? seeds where violations < 10 {
            let simulation = FailoverSimulation(seed: seed)
            let violation = simulation.run()
            totals.changes += simulation.totals.changes
            totals.reported += simulation.totals.reported
            totals.kills += simulation.totals.kills
            totals.undone += simulation.totals.undone
            totals.adoptions += simulation.totals.adoptions
            totals.crashes += simulation.totals.crashes
            totals.silentHosts += simulation.totals.silentHosts
            totals.bypasses += simulation.totals.bypasses
            totals.maintenances += simulation.totals.maintenances
            totals.moves += simulation.totals.moves
            totals.movesGivenUp += simulation.totals.movesGivenUp
            totals.faultsInMoves += simulation.totals.faultsInMoves
            totals.regionChanges += simulation.totals.regionChanges
            for rule in simulation.totals.rules { seedsOfRules[rule, default: []].append(seed) }
            if Self.seed != nil { print(simulation.text.joined(separator: "\n")) }
            if let violation {
                Issue.record("KINGBUS_SEED=\(seed): \(violation)\n\(simulation.text.suffix(60).joined(separator: "\n"))")
                violations += 1
            }
        }
        print(
            "\(totals.changes) changes of the primary, \(totals.kills) killed servers, \(totals.undone) undone, \(totals.reported) commits reported"
        )
        print("\(totals.adoptions) adoptions, \(totals.maintenances) maintenances, \(totals.bypasses) bypasses, \(totals.crashes) crashes")
        print(
            "\(totals.moves) moves (\(totals.movesGivenUp) given up, \(totals.faultsInMoves) faults in them), "
                + "\(totals.regionChanges) promotions in the other region, \(totals.silentHosts) silent hosts")
        guard Self.seed == nil else { return }
        if seeds.count(where: FailoverSimulation.silenceSeeds.contains) >= 30 { #expect(totals.silentHosts > 0) }
        if seeds.count(where: RegionSeeds.contains) >= 30 {
            #expect(min(totals.movesGivenUp, totals.faultsInMoves, totals.regionChanges) > 0)
        }
        for (rule, seeds) in seedsOfRules where seeds.count <= 2 { print("only the seeds \(seeds) reach the rule '\(rule)'") }
        if Self.first == 1, Self.count >= 300 { #expect(Self.rules.filter { seedsOfRules[$0] == nil } == []) }
    }

    @Test(.enabled(if: SimulationTests.runsMutants), arguments: FailoverSabotage.allCases)
    func `a failover that is broken on purpose is seen`(sabotage: FailoverSabotage) {
        for seed in 1...Self.mutantSeeds {
            if let violation = FailoverSimulation(seed: seed, sabotage: sabotage).run() {
                print("\(sabotage) is seen with seed \(seed): \(violation)")
                return
            }
        }
        Issue.record("\(sabotage) is not seen with any seed")
    }
}

extension RuleList {
    static var names: [String] { rules.map(\.name) }
}
