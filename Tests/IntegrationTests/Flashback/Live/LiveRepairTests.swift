import Testing

/// What the repairs under load have covered. Kills and failovers count only if flashback had not finished.
struct LiveTally: RandomRunTally {
    var cases = 0
    var repaired = 0
    var listed = 0
    var concurrentWrites = 0
    var kills = 0
    var failovers = 0

    var text: String {
        "\(cases) cases, \(repaired) rows repaired, \(listed) rows listed, \(concurrentWrites) transactions beside flashback, "
            + "\(kills) kills, \(failovers) failovers"
    }

    static func += (tally: inout Self, other: Self) {
        for count in [\Self.cases, \.repaired, \.listed, \.concurrentWrites, \.kills, \.failovers] {
            tally[keyPath: count] += other[keyPath: count]
        }
    }
}

extension IntegrationTests {
    /// `flashback --repair` while an application writes. ``RandomRun`` explains how to choose seeds and servers.
    @Suite("Random repairs under load", .serialized) struct LiveRepair {
        @Test("each row is repaired or listed for a cause, no later write is lost, and no row loses its parent")
        func random() async throws {
            let run = RandomRun(
                filter: "LiveRepair", casesPerSeed: LiveBatch.caseCount,
                ordinarySeeds: { $0 == .mariadb || $0 == .mysql(.default) ? 1 : 0 }, variesLetterCase: false)
            let tallies = try await run.run { (seed, site, tally: inout LiveTally) in
                var batch = try LiveBatch(seed: seed, on: site.server)
                defer { tally += batch.tally }
                try await site.server.dropping(batch.drop) { try await batch.run() }
            }
            guard RandomRun.isUsual else { return }
            for tally in tallies.values { #expect(tally.repaired > tally.listed && tally.listed > 0) }
            guard RandomRun.isBroad else { return }
            #expect(tallies.total.kills > 0 && tallies.total.failovers > 0 && tallies.total.concurrentWrites > 0)
        }

        @Test("in a shop, no right write is undone, each damaged value is repaired or listed, and the sum of the transfers stays")
        func shop() async throws {
            let run = RandomRun(
                filter: "LiveRepair/shop", casesPerSeed: ShopBatch.caseCount, ordinarySeeds: { $0 == .mysql(.default) ? 1 : 0 },
                variesLetterCase: false)
            let tallies = try await run.run { (seed, site, tally: inout LiveTally) in
                guard site.server.tested.isMySQL8 else { return }
                var batch = ShopBatch(seed: seed, on: site.server)
                defer { tally += batch.tally }
                try await batch.run()
            }
            if RandomRun.isUsual { #expect(tallies.total.repaired > tallies.total.listed && tallies.total.listed > 0) }
        }
    }
}
