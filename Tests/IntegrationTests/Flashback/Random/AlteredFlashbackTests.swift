import Testing

extension IntegrationTests {
    /// Changes of random tables that were altered since. A seed has ten tables. ``RandomRun`` explains how to choose seeds and servers.
    @Suite("Random flashback of altered tables", .serialized) struct AlteredFlashback {
        @Test("changes of tables that were altered since are undone exactly, or refused for a statement that is in their way")
        func basicMix() async throws {
            let measured = [TestedServer.mysql(.newest), .mariadb]
            let tallies = try await Self.run(.basic) { measured.contains($0) ? 5 : 0 }
            guard RandomRun.isBroad else { return }
            let tally = tallies.filter { measured.contains($0.key) }.total
            print("the newest MySQL and MariaDB: \(tally.summary)")
            #expect(tally.exactCount * 100 >= tally.count * 75)
        }

        @Test("time zones, rare values and keys, hidden columns, letter case and online schema changes never make an undo wrong")
        func wideMix() async throws {
            let tally = try await Self.run(.wide) { _ in 1 }.total
            guard RandomRun.isBroad else { return }
            for trait in AlteredCase.Trait.allCases {
                if trait == .percona, await !PerconaToolkit.isAvailable { continue }
                #expect(tally[trait].exactCount > 0, "\(trait.rawValue)")
            }
        }

        /// - Parameter seeds: how many a server has in the ordinary run.
        private static func run(
            _ mix: AlteredCase.Mix, seeds: @escaping @Sendable (TestedServer) -> Int
        ) async throws -> [TestedServer: AlteredTally] {
            let hasPerconaToolkit = mix == .wide ? await PerconaToolkit.isAvailable : false
            let run = RandomRun(
                filter: "AlteredFlashback/\(mix)Mix", casesPerSeed: AlteredBatch.caseCount, ordinarySeeds: seeds,
                variesLetterCase: mix == .wide)
            let tallies = try await run.run { (seed, site, tally: inout AlteredTally) in
                let batch = try AlteredBatch(seed: seed, mix: mix, at: site, hasPerconaToolkit: hasPerconaToolkit)
                if RandomRun.isOfOneSeed { print(batch.script) }
                try await site.server.dropping(batch.drop) { try await batch.run(counting: &tally) }
            }
            let total = tallies.total
            print("all servers: \(total.text)\n\(total.details)")
            guard RandomRun.isUsual else { return tallies }
            #expect(total.refusedCount > 0 && total.exactCount * 3 > total.count)
            if RandomRun.isBroad {
                for way in AlteredBatch.Way.allCases { #expect(total[way].exactCount > 0, "\(way.rawValue)") }
            }
            return tallies
        }
    }
}
