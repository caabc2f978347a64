import Foundation
import Testing

extension IntegrationTests {
    /// Random settings, workloads and faults on real servers of each release. `KINGBUS_SEED=N` runs one plan; `KINGBUS_SEEDS` runs that many, from
    /// `KINGBUS_FIRST_SEED` on.
    @Suite("Random failover") struct RandomFailover {
        /// A short plan for each release.
        private static let ordinarySeeds: [UInt64] = [2, 4, 6]
        private static let longRunCount: UInt64 = 30

        private static var seeds: [UInt64] {
            func number(_ name: String) -> UInt64? { ProcessInfo.processInfo.environment[name].flatMap { UInt64($0) } }
            if let seed = number("KINGBUS_SEED") { return [seed] }
            let (first, count) = (number("KINGBUS_FIRST_SEED"), number("KINGBUS_SEEDS"))
            guard isLongRun || first != nil || count != nil else { return ordinarySeeds }
            return (0..<(count ?? longRunCount)).map { (first ?? 1) + $0 }
        }

        @Test("a healthy status means that nothing is lost and commits end, and the hints of alerts lead back to it")
        func random() async throws {
            let installed = try await FieldPlan.installedReleases()
            await FieldRun.run(Self.seeds.map { FieldPlan(seed: $0, installed: installed) })
        }
    }
}
