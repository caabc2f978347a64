import TestSupport
import Testing

extension IntegrationTests {
    /// Faults that leave nothing behind, again and again at one site.
    @Suite("Repeated faults", .serialized, .site { try await Site.forFailover() }) struct RepeatedFaults {
        /// After this many automatic changes within an hour, the next one needs a person.
        private static let automaticChanges = 3

        /// The site of the suite, with an empty table and no change in its last hour.
        private static func site() async throws -> Site {
            let site = try Site.current
            try await site[try await site.settleServers()].execute("DELETE FROM safe.t")
            try await site.register()
            return site
        }

        @Test("no commit that a client was told about is lost when the primary is killed")
        func killed() async throws { try await strike(.killed, count: isLongRun ? 50 : 2) }

        @Test("no commit that a client was told about is lost when the primary and the leader are killed")
        func killedWithLeader() async throws { try await strike(.killedWithLeader, count: isLongRun ? 20 : 2) }

        @Test("no commit that a client was told about is lost when the primary is cut off")
        func cutOff() async throws { try await strike(.cutOff, count: isLongRun ? 20 : 2) }

        @Test(
            "no commit that a client was told about is lost when the primary is stopped for a while, or refuses the nodes",
            arguments: [PrimaryFault.standingStill, .refusing])
        func others(fault: PrimaryFault) async throws { try await strike(fault, count: isLongRun ? 10 : 1) }

        private func strike(_ fault: PrimaryFault, count: Int) async throws {
            let servers = try await Self.site()
            let clients = servers.failoverClients()
            var waits: [Duration] = []
            for round in 0..<count {
                if round > 0, round.isMultiple(of: Self.automaticChanges) { try await servers.register() }
                try await clients.write { waits.append(try await fault.strike(servers, clients)) }
                try await servers.expectAll(clients)
            }
            waits.sort()
            print("\(fault.rawValue): \(count) times, the next commit after \(waits[count / 2]) (median), \(waits[count - 1]) (worst)")
        }

        @Test("the primary stays as long as one node reaches it, whichever nodes do not")
        func someReachIt() async throws {
            let servers = try await Self.site()
            let clients = servers.failoverClients()
            let cluster = servers.cluster
            try await clients.write {
                for fault in [Link.Fault.refusal, .silence] {
                    for (losesLeader, followers) in [(true, 0), (false, 1), (false, 2), (true, 1)] {
                        let leader = try await cluster.waitForLeader()
                        let nodes = (losesLeader ? [leader] : []) + cluster.others(than: leader.name).prefix(followers)
                        let wait = try await servers.expectPrimaryToStay(despite: fault, for: nodes, clients)
                        #expect(wait < Duration.seconds(10).ifQuiet)
                        print(
                            "\(fault) for \(nodes.count) nodes\(losesLeader ? ", the leader among them" : ""): clients went on within \(wait)"
                        )
                    }
                }
            }
            try await servers.expectAll(clients)
        }

        @Test("the primary also stays if the only node that reaches it has just been late with a report")
        func lateWitness() async throws {
            let servers = try await Self.site()
            let (cluster, clients) = (servers.cluster, servers.failoverClients())
            try await clients.write {
                let leader = try await cluster.waitForLeader()
                let followers = cluster.others(than: leader.name)
                let witness = followers[1]
                try await servers.expectPrimaryToStay(despite: .silence, for: [leader, followers[0]], clients) {
                    cluster.pause(witness.name)
                    defer { cluster.resume(witness.name) }
                    try await leader.waitToReport("the pause") { $0.alerts.contains { $0.code == "member_unreachable" } }
                }
            }
            try await servers.expectAll(clients)
        }
    }
}
