import Foundation
import TestSupport
import Testing

/// Clusters under faults, one for each seed. `KINGBUS_SEED=N` runs one and prints its trace; `KINGBUS_LONG=1` runs thousands.
@Suite(.enabled(if: runsAllTests)) struct SimulationTests {
    private static let environment = ProcessInfo.processInfo.environment
    private static let seed = environment["KINGBUS_SEED"].flatMap { UInt64($0) }
    private static let isLong = environment["KINGBUS_LONG_RUNS"] != nil
    private static let first = environment["KINGBUS_FIRST_SEED"].flatMap { UInt64($0) } ?? 1
    private static let isLongRun = environment["KINGBUS_LONG"] == "1"
    private static let count = environment["KINGBUS_SEEDS"].flatMap { UInt64($0) } ?? (isLongRun ? 5000 : 50)
    /// The number of seeds with which a mutant must be found.
    private static let mutantSeeds: UInt64 = 150
    static let runsMutants = isLongRun || environment["KINGBUS_MUTANTS"] != nil

    @Test func `nothing that is acknowledged is lost, and all nodes come to agree`() throws {
        if let seed = Self.seed { return try replay(seed) }
        var totals = Totals()
        for seed in RegionSeeds.adding(to: Self.first..<Self.first + Self.count) {
            let simulation = try Simulation(seed: seed, adjust: Self.adjust)
            let violation = simulation.run()
            totals += simulation.oracle.totals
            if Self.environment["KINGBUS_EACH"] != nil { print(seed, simulation.oracle.totals) }
            if let violation {
                let again = try Simulation(seed: seed, trace: Trace(isOn: true), adjust: Self.adjust)
                _ = again.run()
                Issue.record("\(Self.replaying(seed)): \(violation)\n\(again.trace.text)")
                break
            }
        }
        print(totals)
    }

    @Test(.enabled(if: runsMutants, "scripts/mutants and scripts/test --all do"), arguments: Sabotage.allCases)
    func `what is broken on purpose is seen`(sabotage: Sabotage) throws {
        for seed in 1...Self.mutantSeeds {
            let simulation = try Simulation(seed: seed, sabotage: sabotage, adjust: sabotage.adjust)
            guard let violation = simulation.run() else { continue }
            print("\(sabotage) is seen with seed \(seed): \(violation)")
            return
        }
        Issue.record("\(sabotage) is not seen with any seed")
    }

    /// Nodes only lose their data directories. With few ticks, a leader has few chances to turn a learner into a voter.
    @Test func `a node that comes back empty votes again in the end, whatever its leader's clock shows`() throws {
        for seed: UInt64 in 1...10 {
            let simulation = try Simulation(seed: seed) { plan in
                plan.nodes = 3
                plan.heartbeatTicks = 1
                plan.tick = 50_000
                plan.faults = [.wipe]
                plan.lossPercent = 0
                plan.latency = 100...3000
                plan.stragglerPerThousand = 0
            }
            if let violation = simulation.run() {
                Issue.record("seed \(seed): \(violation)")
                return
            }
        }
    }

    /// The link is the only thing that fails. It does so when some node gets the first or the second configuration of a move.
    @Test func `if the link dies while the votes move, at most one region commits, and both continue when it returns`() throws {
        var committers: [Set<String>] = []
        for (seed, (east, west)) in zip(UInt64(1)..., [(3, 1), (3, 3), (1, 1)]) {
            let simulation = try Simulation(seed: seed) { plan in
                var random = SeededGenerator(seed: seed)
                var regions = RegionPlan(&random)
                (regions.eastNodes, regions.westNodes, regions.isSetLater) = (east, west, false)
                (regions.cutPercent, regions.deathPercent, regions.hasOtherCuts) = (100 / (east + west), 0, false)
                (plan.faults, plan.lossPercent, plan.latency, plan.stragglerPerThousand) = ([.settings], 0, 100...500, 0)
                (plan.duration, plan.transactionGap, plan.writeTime) = (10_000_000, 300_000, 50...300)
                plan.spread(over: regions)
            }
            if let violation = simulation.run() { Issue.record("seed \(seed): \(violation)") }
            committers += simulation.committersInCuts
        }
        // In some cuts, neither region has a quorum.
        #expect(Set(committers.map(\.count)) == [0, 1])
    }

    /// The environment variables that repeat a run.
    private static func replaying(_ seed: UInt64) -> String { (isLong ? "KINGBUS_LONG_RUNS=1 " : "") + "KINGBUS_SEED=\(seed)" }

    private static func adjust(_ plan: inout Plan) { if isLong { plan.lengthen() } }

    private func replay(_ seed: UInt64) throws {
        let simulation = try Simulation(seed: seed, trace: Trace(isOn: true, printsAll: true), adjust: Self.adjust)
        if let violation = simulation.run() { Issue.record("\(Self.replaying(seed)): \(violation)") }
        print(simulation.oracle.totals)
    }
}
