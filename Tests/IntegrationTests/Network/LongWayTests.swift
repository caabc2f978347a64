import Foundation
import TestSupport
import Testing

extension IntegrationTests {
    /// Three nodes with 80 ms of round trip between them.
    @Suite("Long way between nodes", .serialized, .needsNamespaces) struct LongWay {
        private static let roundTrip = Duration.milliseconds(80)
        /// The least share of the possible speed that the test accepts. The long run requires the aim of the product, the normal run what a busy
        /// machine reaches.
        private static let leastRatio = isLongRun ? 0.8 : 0.1
        /// Bytes that a leader has in flight at most: Upstream.maxProposedBytes, and Options.maxInflightBytes of Raft.
        private static let windowBytes = 16 << 20
        private static let rowBytes = 1_000_000
        private static let bulkRows: UInt64 = isLongRun ? 256 : 24
        private static let rounds = isLongRun ? 5 : 1
        /// How long the leader has to stay, once under load and once without.
        private static let time = Duration.seconds(isLongRun ? 300 : 4)

        @Test("80 ms away from each other, nodes commit what the window allows")
        func speed() async throws {
            let site = try await Site.onMachines(isRelayed: true)
            let watches = site.cluster.nodes.map { StatusWatch($0) }
            let leader = try await site.leaderIndex()
            // The measurements alternate, so that other load on this machine affects both.
            var near: [Double] = []
            var far: [Double] = []
            for _ in 0..<Self.rounds {
                for link in site.links { link.setDelay(.zero) }
                near.append(try await megabytesPerSecond(in: site))
                for link in site.links { link.setDelay(Self.roundTrip / 2) }
                far.append(try await megabytesPerSecond(in: site))
            }
            let window = Double(Self.windowBytes) / (Self.roundTrip / .seconds(1)) / 1e6
            let (median, nearMedian) = (far.sorted()[Self.rounds / 2], near.sorted()[Self.rounds / 2])
            let ratio = median / min(window, nearMedian)
            print(
                String(
                    format:
                        "80 ms: %.1f MB/s, %.0f %% of what is possible: the window allows %.1f MB/s, this machine without delay %.1f MB/s",
                    median, ratio * 100, window, nearMedian))
            print("80 ms: the rounds had \(far.map { Int($0) }) MB/s, and \(near.map { Int($0) }) without delay")
            #expect(ratio >= Self.leastRatio)
            try await expectNoElections(in: site, leader: leader, watches: watches)
        }

        @Test("80 ms away from each other, nodes keep their leader, under load and without")
        func leaderStays() async throws {
            let site = try await Site.onMachines(isRelayed: true)
            let watches = site.cluster.nodes.map { StatusWatch($0) }
            let leader = try await site.leaderIndex()
            for link in site.links { link.setDelay(Self.roundTrip / 2) }
            let clock = ContinuousClock()
            try await site.writeRows(bytes: 16 << 10) { rows in
                let commit = try await rows.firstCommit(after: .now)
                let transaction = try commit.transaction
                try await eventually("transaction \(transaction)") { watches[leader].time(of: transaction) != nil }
                let seen = try #require(watches[leader].time(of: transaction))
                let wait = seen - commit.sent
                print("80 ms: a row was committed after \(wait.milliseconds) ms")
                #expect(wait >= Self.roundTrip, "the relays are passed by")
                try await clock.sleep(for: Self.time)
            }
            try await site.settleNodes()
            try await clock.sleep(for: Self.time)
            try await expectNoElections(in: site, leader: leader, watches: watches)
        }

        private func expectNoElections(in site: Site, leader: Int, watches: [StatusWatch]) async throws {
            let terms = Set(watches.flatMap(\.sightings).map(\.term))
            print("80 ms: terms \(terms)")
            // On a busy machine a leader may be silent for longer than an election timeout, but not again and again.
            #expect(terms.count <= (isLongRun ? 1 : 3), "there were elections")
            #expect(try await site.leaderIndex() == leader || terms.count > 1)
            try await site.settleNodes()
        }

        /// The speed, in MB/s, at which the cluster commits large rows that the primary already has.
        private func megabytesPerSecond(in site: Site) async throws -> Double {
            let leader = try await site.cluster.nodes[site.leaderIndex()]
            let before = try await site.committedRows()
            #expect(try await leader.request("POST", "/v1/upstream/stop", "{}").status == 200)
            try await site.primary.execute("CALL network.write_bulk(\(Self.bulkRows), \(Self.rowBytes))")
            // The primary does not sync. Without this, the kernel would write its gigabytes during some of the measurements.
            if isLongRun { try await Command.succeed("/bin/sync", ["--file-system", site.primary.folder.path("data")]) }
            #expect(try await leader.request("POST", "/v1/upstream/start", "{}").status == 200)
            let watch = StatusWatch(leader)
            let wanted = before + Self.bulkRows
            try await eventually("\(Self.bulkRows) rows to be committed") { watch.time(of: wanted) != nil }
            watch.stop()
            try await site.settleNodes()
            let first = try #require(watch.sightings.first { $0.transactions > before })
            let last = try #require(watch.sightings.last)
            return Double(last.transactions - first.transactions) * Double(Self.rowBytes) / ((last.time - first.time) / .seconds(1)) / 1e6
        }
    }
}
