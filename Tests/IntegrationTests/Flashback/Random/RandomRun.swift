import Foundation
import TestSupport
import Testing

/// Counts how the cases of a random test ended.
protocol RandomRunTally: Sendable {
    init()
    static func += (tally: inout Self, other: Self)
    var text: String { get }
}

/// Runs the seeds of a random test of flashback on each server.
///
/// `KINGBUS_FLASHBACK_ON=5.7,mariadb` chooses servers, and `KINGBUS_CASES=300` the number of cases on each, from the seed
/// `KINGBUS_FIRST_SEED` on. `KINGBUS_SEED=N` runs one seed, and prints its script.
struct RandomRun: Sendable {
    private static let environment = ProcessInfo.processInfo.environment
    private static let seed = environment["KINGBUS_SEED"].flatMap { UInt64($0) }
    private static let firstSeed = environment["KINGBUS_FIRST_SEED"].flatMap { UInt64($0) }
    private static let cases = environment["KINGBUS_CASES"].flatMap { Int($0) }
    private static let names = environment["KINGBUS_FLASHBACK_ON"]?.split(separator: ",").map(String.init)
    /// The number of cases on each server in the long run.
    private static let longCases = 300
    /// After this many failed seeds, the server's other seeds are skipped.
    private static let maxFailures = 20

    static var isOfOneSeed: Bool { seed != nil }
    static let printsRefusals = isOfOneSeed || environment["KINGBUS_EACH"] == "1"
    /// Whether the environment chooses no seeds and servers, so that the test knows what its cases cover.
    static var isUsual: Bool { seed == nil && firstSeed == nil && names == nil && cases ?? longCases >= longCases }
    /// Whether there are enough cases to judge shares and rare kinds of cases.
    static var isBroad: Bool { isUsual && (isLongRun || cases != nil) }

    /// What selects the test with `--filter`.
    let filter: String
    let casesPerSeed: Int
    /// The number of seeds on a server in the ordinary run.
    let ordinarySeeds: @Sendable (TestedServer) -> Int
    /// Whether a third of the seeds run with `lower_case_table_names=1`.
    let variesLetterCase: Bool

    /// A server that runs.
    struct Site: Sendable {
        let server: ScriptedServer
        let hasLowerCaseNames: Bool
    }

    /// Runs all seeds, records an issue for each that throws, and prints the tallies.
    ///
    /// - Parameter body: runs one seed, and adds to the tally.
    func run<Tally: RandomRunTally>(
        _ body: @escaping @Sendable (UInt64, Site, inout Tally) async throws -> Void
    ) async throws -> [TestedServer: Tally] {
        let began = ContinuousClock.now
        var servers: [TestedServer] = []
        for server in try Self.chosenServers() where !seeds(on: server).isEmpty {
            if try await server.isAvailable() { servers.append(server) }
        }
        if servers.isEmpty { try skip("none of its servers can run here") }
        var tallies: [TestedServer: Tally] = [:]
        try await withThrowingTaskGroup(of: (TestedServer, Tally).self) { group in
            for (index, server) in servers.enumerated() {
                // Two servers run at a time.
                if index >= 2, let (done, tally) = try await group.next() { tallies[done] = tally }
                group.addTask { (server, try await run(on: server, body)) }
            }
            for try await (done, tally) in group { tallies[done] = tally }
        }
        let lines = servers.compactMap { server in tallies[server].map { "\(server): \($0.text)" } }
        print((["\(filter), in \(ContinuousClock.now - began)"] + lines).joined(separator: "\n"))
        return tallies
    }

    private static func chosenServers() throws -> [TestedServer] {
        try names?.map { name in
            let known = TestedServer.allCases.map(\.name)
            return try #require(TestedServer.allCases.first { $0.name == name }, "KINGBUS_FLASHBACK_ON takes \(known)")
        } ?? TestedServer.allCases
    }

    private func seeds(on server: TestedServer) -> [UInt64] {
        if let seed = Self.seed { return [seed] }
        let cases = Self.cases ?? (isLongRun ? Self.longCases : ordinarySeeds(server) * casesPerSeed)
        return (0..<(cases + casesPerSeed - 1) / casesPerSeed).map { (Self.firstSeed ?? 1) + UInt64($0) }
    }

    /// MySQL 8.0 and newer start slowly with lower case names. So the first seeds, those of the ordinary run, have them on the others.
    private func hasLowerCaseNames(_ seed: UInt64, on server: TestedServer) -> Bool {
        variesLetterCase && seed / 10 % 3 == (server.isMySQL8 ? 1 : 0)
    }

    private func run<Tally: RandomRunTally>(
        on tested: TestedServer, _ body: (UInt64, Site, inout Tally) async throws -> Void
    ) async throws -> Tally {
        var tally = Tally()
        var failures = 0
        for isLower in [false, true] {
            let seeds = seeds(on: tested).filter { hasLowerCaseNames($0, on: tested) == isLower }
            guard !seeds.isEmpty else { continue }
            let server = try await tested.start(
                options: ["--binlog-row-event-max-size=1024"] + (isLower ? [MySQLServer.lowerCaseNames] : []))
            try await server.run(RandomZone.installation)
            for seed in seeds where failures < Self.maxFailures {
                do { try await body(seed, Site(server: server, hasLowerCaseNames: isLower), &tally) } catch {
                    Issue.record("KINGBUS_FLASHBACK_ON=\(tested.name) KINGBUS_SEED=\(seed) scripts/test --filter \(filter)\n\(error)")
                    failures += 1
                }
            }
        }
        return tally
    }
}

extension Dictionary where Value: RandomRunTally {
    var total: Value { values.reduce(into: Value()) { $0 += $1 } }
}

extension SeededGenerator {
    /// A generator that gives each server other cases for a seed.
    init(seed: UInt64, on server: TestedServer) { self.init(seed: seed &* UInt64(TestedServer.allCases.count) &+ UInt64(server.number)) }
}
