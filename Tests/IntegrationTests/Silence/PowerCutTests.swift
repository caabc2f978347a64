import TestSupport
import Testing

extension IntegrationTests {
    /// Measures the times that the manual promises for the loss of a host.
    @Suite("Power cuts", .needsNamespaces, .needsLoopDevices, .needsHAProxy) struct PowerCuts {
        private static let count = isLongRun ? 20 : 2

        @Test("when the host of the primary and the leader loses power, clients, primary --follow and replicas go on within seconds")
        func powerCuts() async throws {
            let site = try await Site.onHosts(hasDisks: true)
            let balancer = try await HAProxy.start(for: site)
            let (watch, follow) = (try await PrimaryWatch(site), try await FollowCommand(site))
            // These clients give up only when the load balancer closes their connections.
            let writer = site.slowWriter(.balancer(balancer.primaryPort), pause: .milliseconds(20), timeout: .seconds(60))
            let clients = WritingClients(of: site, Array(repeating: writer, count: 4))
            var (commits, lines, replicas): ([Duration], [Duration], [Duration]) = ([], [], [])
            try await clients.write {
                for round in 1...Self.count {
                    let former = try await site.settleServers()
                    let others = site.names.filter { $0 != former }
                    // In every other round, the replicas also lose their source.
                    for name in others { try await site.connect(name, to: site.node(beside: round % 2 == 1 ? former : name)) }
                    try await site.lead(from: site.node(beside: former))
                    try await clients.waitForCommits(20)
                    let (epoch, began) = (watch.epoch, ContinuousClock.now)
                    try await site.withoutPower(at: former) {
                        async let printed = follow.line(after: epoch)
                        let commit = try await clients.firstCommit(after: began, notAt: former)
                        let executed = try await site[commit.server].executedGTIDSet()
                        for name in others { try await site[name].waitToApply(executed) }
                        replicas.append(began.duration(to: .now))
                        commits.append(commit.reported - began)
                        lines.append(try await printed - watch.opening(after: epoch).time)
                    }
                    try await site.waitForHealth()
                }
            }
            try await site.expectAll(clients)
            let figures: [(String, [Duration], limit: Duration)] = [
                ("from the cut to a client's next commit", commits, .seconds(5)),
                ("from the opening to the line of primary --follow", lines, .seconds(1)),
                ("from the cut until the other replica has that commit", replicas, .seconds(10)),
            ]
            for (name, times, limit) in figures {
                let sorted = times.sorted().map(\.milliseconds)
                print("\(Self.count) power cuts, \(name): \(sorted[Self.count / 2]) ms (median), \(sorted[Self.count - 1]) ms (worst)")
                #expect(times.allSatisfy { $0 < limit.ifQuiet }, "\(name): \(times.map(\.milliseconds)) ms")
            }
        }
    }
}
