import TestSupport
import Testing

extension IntegrationTests {
    /// Random tables and changes. ``RandomRun`` explains how to choose seeds and servers.
    ///
    /// With 300 cases, 75 % of the basic mix must be undone on the newest MySQL and MariaDB. Do not change that mix, because releases are
    /// compared by it; add new cases to the wide mix.
    @Suite("Random flashback", .serialized) struct RandomFlashback {
        @Test("changes of random tables are undone exactly, or refused for what stands in their way")
        func random() async throws {
            let folder = try TemporaryFolder("data")
            _ = try folder.write((0..<12).map { "\($0 * 2)\n" }.joined(), to: "numbers")
            // Without the older releases of MySQL, MariaDB's sixth seed is the first that --whole-rows undoes.
            let run = RandomRun(
                filter: "RandomFlashback/random", casesPerSeed: 1, ordinarySeeds: { $0 == .mariadb ? 6 : 4 },
                variesLetterCase: true)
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

        @Test("an undo after later writes gives the model's rows, or stops at an obstacle with nothing wrong")
        func busy() async throws {
            // One of the two releases logs cascades. Without 8.4, seed 13 is the first that binlog output undoes after later writes.
            let run = RandomRun(
                filter: "RandomFlashback/busy", casesPerSeed: 1,
                ordinarySeeds: { $0.release == .newest ? 13 : $0.release == .v84 ? 10 : 0 },
                variesLetterCase: false)
            let tallies = try await run.run { (seed, site, tally: inout BusyTally) in
                let test = BusyCase(seed: seed, on: site.server.tested)
                var failures: [String] = []
                for form in BusyForm.allCases {
                    do {
                        try await site.server.dropping(test.drop) {
                            if let ending = try await BusyCaseRun(test, as: form, on: site.server).run() { tally.record(ending, of: form) }
                        }
                    } catch { failures.append("\(error)") }
                }
                guard failures.isEmpty else { throw WrongResult(description: failures.joined(separator: "\n")) }
            }
            guard RandomRun.isUsual else { return }
            for tally in RandomRun.isBroad ? Array(tallies.values) : [tallies.total] {
                for form in BusyForm.allCases {
                    #expect(tally.count(.exact(afterLaterWrites: true), of: form) > 0, "\(form.rawValue)")
                    #expect(tally.count(.stopped(.conflict), of: form) > 0, "\(form.rawValue)")
                }
            }
            guard RandomRun.isBroad else { return }
            for obstacle in BusyObstacle.allCases { #expect(tallies.total.count(.stopped(obstacle), of: .sql) > 0, "\(obstacle.rawValue)") }
        }
    }
}
