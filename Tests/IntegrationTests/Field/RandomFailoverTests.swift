import Testing

extension IntegrationTests {
    /// Random settings, workloads and faults on real servers of each release.
    @Suite("Random failover") struct RandomFailover {
        /// The normal run has a short plan for each release.
        private static let seeds = randomSeeds(longRunCount: 30, ordinary: [2, 4, 6])

        @Test("a healthy status means that nothing is lost and commits end, and the hints of alerts lead back to it")
        func random() async throws {
            let installed = try await FieldPlan.installedReleases()
            await FieldRun.run(Self.seeds.map { FieldPlan(seed: $0, installed: installed) })
        }
    }
}
