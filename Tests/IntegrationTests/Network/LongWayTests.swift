import Foundation
import TestSupport
import Testing

extension IntegrationTests {
    /// Three nodes with 80 ms of round trip between them.
    @Suite(
        "Long way between nodes", .serialized,
        .enabled("needs root, network namespaces and iptables") { await NamespaceNetwork.isPermitted() })
    struct LongWay {
        private static let roundTrip = Duration.milliseconds(80)
        /// The least share of the possible speed that the test accepts. The long run requires the aim of the product, the normal run what a busy
        /// machine reaches.
        private static let leastRatio = isLongRun ? 0.8 : 0.1
        /// Bytes that a leader has in flight at most: Upstream.maxProposedBytes, and Options.maxInflightBytes of Raft.
        private static let windowBytes = 16 << 20
        private static let rowBytes = 1_000_000
        private static let bulkRows: UInt64 = isLongRun ? 256 : 24
        private static let rounds = isLongRun ? 3 : 1
        /// How long the leader has to stay, once under load and once without.
        private static let time = Duration.seconds(isLongRun ? 300 : 4)

        @Test("80 ms away from each other, nodes commit what the window allows, and the leader stays")
        func longWay() async throws {
            let cluster = try await NamespaceCluster.start(isRelayed: true)
            let watches = cluster.nodes.map { StatusWatch($0) }
            let leader = try cluster.leader()
            // The measurements alternate, so that other load on this machine affects both.
            var near: [Double] = []
            var far: [Double] = []
            for _ in 0..<Self.rounds {
                for relay in cluster.relays { relay.setDelay(.zero) }
                near.append(try await megabytesPerSecond(in: cluster))
                for relay in cluster.relays { relay.setDelay(Self.roundTrip / 2) }
                far.append(try await megabytesPerSecond(in: cluster))
            }
            let window = Double(Self.windowBytes) / (Self.roundTrip / .seconds(1)) / 1e6
            let (median, nearMedian) = (far.sorted()[Self.rounds / 2], near.sorted()[Self.rounds / 2])
            let ratio = median / min(window, nearMedian)
            print(
                String(
                    format:
                        "80 ms: %.1f MB/s, %.0f %% of what is possible: the window allows %.1f MB/s, this machine without delay %.1f MB/s",
                    median, ratio * 100, window, nearMedian))
            #expect(ratio >= Self.leastRatio, "\(far), without delay \(near)")

            let clock = ContinuousClock()
            try await NetworkRows.during(on: cluster.primary, bytes: 16 << 10) { rows in
                let transaction = try await rows.first(since: .now)
                try await eventually("transaction \(transaction)") { watches[leader].time(of: transaction) != nil }
                let seen = try #require(watches[leader].time(of: transaction))
                let wait = try await seen - rows.time(of: transaction)
                print("80 ms: a row was committed after \(wait.milliseconds) ms")
                #expect(wait >= Self.roundTrip, "the relays are passed by")
                try await clock.sleep(for: Self.time)
            }
            try await cluster.settle()
            try await clock.sleep(for: Self.time)
            let terms = Set(watches.flatMap(\.sightings).map(\.term))
            print("80 ms: terms \(terms) in \(Self.time) under load and \(Self.time) without")
            // On a busy machine a leader may be silent for longer than an election timeout, but not again and again.
            #expect(terms.count <= (isLongRun ? 1 : 3), "there were elections")
            #expect(try cluster.leader() == leader || terms.count > 1)
            try await cluster.settle()
        }

        /// The speed, in MB/s, at which the cluster commits large rows that the primary already has.
        private func megabytesPerSecond(in cluster: NamespaceCluster) async throws -> Double {
            let leader = cluster.nodes[try cluster.leader()]
            let before = try await NetworkRows.committed(on: cluster.primary)
            #expect(try leader.client().post("/v1/upstream/stop").status == 200)
            try await cluster.primary.execute("CALL network.write_bulk(\(Self.bulkRows), \(Self.rowBytes))")
            #expect(try leader.client().post("/v1/upstream/start").status == 200)
            let watch = StatusWatch(leader)
            let wanted = before + Self.bulkRows
            try await eventually("\(Self.bulkRows) rows to be committed") { watch.time(of: wanted) != nil }
            watch.stop()
            try await cluster.settle()
            let first = try #require(watch.sightings.first { $0.transactions > before })
            let last = try #require(watch.sightings.last)
            return Double(last.transactions - first.transactions) * Double(Self.rowBytes) / ((last.time - first.time) / .seconds(1)) / 1e6
        }
    }
}
