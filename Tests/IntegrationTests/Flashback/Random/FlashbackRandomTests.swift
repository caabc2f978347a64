import TestSupport
import Testing

extension IntegrationTests {
    /// Random tables and changes. ``RandomRun`` explains how to choose seeds and servers.
    @Suite("Random flashback", .serialized) struct RandomFlashback {
        @Test("changes of random tables are undone exactly, or refused for what stands in their way")
        func random() async throws {
            let folder = try TemporaryFolder("data")
            _ = try folder.write((0..<12).map { "\($0 * 2)\n" }.joined(), to: "numbers")
            // Without the older releases of MySQL, MariaDB's sixth seed is the first that --whole-rows undoes.
            let run = RandomRun(
                filter: "RandomFlashback", casesPerSeed: 1, ordinarySeeds: { $0 == .mariadb ? 6 : 4 }, variesLetterCase: true)
            let tallies = try await run.run { (seed, site, tally: inout RandomTally) in
                let test = RandomCase(seed: seed, on: site.server.tested, data: folder.path("numbers"))
                if RandomRun.isOfOneSeed { print(test.script) }
                tally.cases += 1
                try await site.server.dropping(test.drop) { tally += try await RandomCaseRun(test, on: site.server).run() }
            }
            guard RandomRun.isUsual else { return }
            for tally in RandomRun.isBroad ? Array(tallies.values) : [tallies.total] {
                #expect(tally.changed * 2 > tally.cases)
                for way in RandomTally.Way.allCases where way != .sql { #expect(tally.exactCount(way) > 0, "\(way.rawValue)") }
            }
            guard RandomRun.isBroad else { return }
            #expect(tallies.total.exactCount(.sql) > 0 && tallies.total.refusedCount(.binlog) > 0)
        }
    }
}
