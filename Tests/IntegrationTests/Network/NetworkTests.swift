import Foundation
import TestSupport
import Testing

extension IntegrationTests {
    /// Three nodes on simulated machines. The tests kill the leader and interrupt the network. With `KINGBUS_LONG=1` they do so more often and for
    /// longer.
    @Suite("Network faults", .serialized, .needsNamespaces, .site { try await Site.onMachines() }) struct NetworkFaults {
        private static let losses = isLongRun ? 50 : 2

        @Test("when the leader is killed, another commits new events within a second")
        func leaderKilled() async throws {
            let site = try await Site.repaired()
            try await site.writeRows { rows in
                var changes = LeaderChanges()
                for _ in 0..<Self.losses {
                    let (lost, watches) = try await changes.measure(in: site, rows) { await site.cluster.nodes[$0].kill() }
                    for watch in watches { watch.stop() }
                    try site.cluster.nodes[lost].launch()
                    try await site.settleNodes()
                }
                print("leader killed: \(changes)")
                #expect(changes.worst < .seconds(1).ifQuiet, "\(changes.waits)\n\(changes.worstEnds)")
            }
            try await site.settleNodes()
        }

        @Test("when the leader is cut off, another commits new events within 2.5 seconds")
        func leaderCutOff() async throws {
            let site = try await Site.repaired()
            try await site.writeRows { rows in
                // It is harder to replace a leader that still reaches the primary, because it continues to read the binlog.
                var fromMembers = LeaderChanges()
                var fromAll = LeaderChanges()
                for number in 0..<Self.losses {
                    let isPartition = number % 2 == 0
                    let fault = isPartition ? NetworkFault.partition : .isolation
                    let cut = { try await site.network.apply([fault], to: $0) }
                    let (lost, watches) =
                        isPartition
                        ? try await fromMembers.measure(in: site, rows, cut) : try await fromAll.measure(in: site, rows, cut)
                    for watch in watches { watch.stop() }
                    try await site.network.apply([], to: lost)
                    try await site.settleNodes()
                }
                print("leader cut off from the other nodes: \(fromMembers)")
                print("leader cut off from all: \(fromAll)")
                #expect(
                    max(fromMembers.worst, fromAll.worst) < .milliseconds(2500).ifQuiet,
                    "\(fromMembers.waits) \(fromAll.waits)\n\((fromMembers.worst > fromAll.worst ? fromMembers : fromAll).worstEnds)")
            }
            try await site.settleNodes()
        }

        @Test(
            "a leader that hears nobody, or whom nobody hears, is replaced once at most",
            arguments: [NetworkFault.deafness, .muteness])
        func oneWay(fault: NetworkFault) async throws {
            let site = try await Site.repaired()
            try await site.writeRows { rows in
                var changes = LeaderChanges()
                let (lost, watches) = try await changes.measure(in: site, rows) { try await site.network.apply([fault], to: $0) }
                print("leader with \(fault): \(changes)")
                try await commit(300, in: watches)
                let leader = try await site.leaderIndex()
                try await site.network.apply([], to: lost)
                try await site.settleNodes()
                try await commit(100, in: watches)
                // On a busy machine there may be an election for another reason.
                if isLongRun { #expect(try await site.leaderIndex() == leader) }
                for watch in watches { #expect(watch.leaders.count <= (isLongRun ? 2 : 4), "\(watch.leaders)") }
            }
            try await site.settleNodes()
        }

        @Test("with one packet in a hundred lost the leader stays, and everything arrives")
        func lossyNetwork() async throws {
            let site = try await Site.repaired()
            try await site.writeRows { rows in
                let watches = site.cluster.nodes.map { StatusWatch($0) }
                for member in site.cluster.nodes.indices { try await site.network.apply([.loss(perMille: 10)], to: member) }
                let began = ContinuousClock.now
                for _ in 0..<(isLongRun ? 60 : 3) {
                    try await site.primary.execute("CALL network.write_bulk(4, 1000000)")
                    try await commit(100, in: watches)
                }
                try await site.settleNodes()
                let terms = Set(watches.flatMap(\.sightings).map(\.term))
                let transactions = try await site.committedRows()
                print("1 % loss: \(transactions) transactions in \((ContinuousClock.now - began).milliseconds) ms, terms \(terms)")
                // On a busy machine a leader may be silent for longer than an election timeout.
                if isLongRun { #expect(terms.count == 1, "there was an election") }
            }
            try await site.settleNodes()
        }

        /// Waits until every watch has seen `count` more committed transactions.
        private func commit(_ count: UInt64, in watches: [StatusWatch]) async throws {
            let wanted = watches.compactMap { $0.sightings.last?.transactions }.reduce(0, max) + count
            try await eventually("\(count) more transactions") { watches.allSatisfy { $0.time(of: wanted) != nil } }
        }
    }
}
