import Foundation
import TestSupport
import Testing

extension IntegrationTests.LongFailover {
    @Test("clients of a load balancer that is configured as in the manual are at the new primary within a second", .needsHAProxy)
    func balancer() async throws {
        let servers = try await Site.forFailover()
        let balancer = try await HAProxy.start(for: servers)
        // The balancer asks the nodes which server is the primary. If one of the nodes dies, connections to the primary must stay open.
        async let session = MySQLServer.run("SELECT SLEEP(5)", at: balancer.primaryPort)
        let leader = try await servers.cluster.waitForLeader()
        await servers.cluster.others(than: leader.name)[0].kill()
        #expect(try await session == [["0"]])
        try await servers.restartNodes()

        let clients = servers.failoverClients(through: balancer.primaryPort)
        try await clients.write {
            for fault in [PrimaryFault.killed, .cutOff, .standingStill] {
                let former = try await servers.settleServers()
                async let promotion = Self.waitForPromotion(in: servers)
                async let disagreement = Self.disagreement(aboutPrimary: former == "db1" ? "db2" : "db1", in: servers)
                try await fault.strike(servers, clients)
                let wait = try await clients.nextCommit(after: promotion, notAt: former)
                print("\(fault.rawValue): the load balancer's clients wrote \(wait) after the promotion")
                #expect(wait < Duration.seconds(1).ifQuiet, "\(balancer.log)")
                // Two failed checks after a good one take 400 ms. HAProxy would then close the connections to the new primary.
                let time = try await disagreement
                print("\(fault.rawValue): the nodes disagreed for \(time)")
                #expect(time < Duration.milliseconds(400).ifQuiet)
                try await eventually("readers to be at the replica") {
                    try await MySQLServer.run("SELECT @@port", at: balancer.replicasPort) == [["\(servers[former].port)"]]
                }
            }
        }
        try await servers.expectAll(clients)
    }

    @Test("HAProxy sends no writer to a replica at a reload, ends older connections, and lets readers use the primary", .needsHAProxy)
    func reloadedBalancer() async throws {
        let site = try await Site.forFailover(layout: .loopback)
        try await site.insist("failover", "auto", "off")
        let balancer = try await HAProxy.start(for: site)
        let older = Task { try await MySQLServer.run("SELECT SLEEP(900)", at: balancer.primaryPort, within: .seconds(900)) }
        try await eventually("the older connection") { try await !site.primary.sessions(running: "SELECT SLEEP(900)").isEmpty }

        for count in 1...(isLongRun ? 5 : 2) {
            try balancer.reload()
            var answered: Set<String> = []
            // The new process logs this after its first check of db2. Clients connect all the time until then.
            try await eventually("the new process to check db2", pausingUpTo: .milliseconds(1)) {
                if let answer = try? await site.query("DO 1", through: balancer.primaryPort, as: "app", within: .seconds(60)) {
                    answered.insert(answer.server)
                }
                return balancer.log.ranges(of: "is_primary/db2 is DOWN").count > count && !answered.isEmpty
            }
            #expect(answered == ["db1"])
        }
        let failure = await #expect(throws: CommandFailed.self) { try await older.value }
        #expect(failure?.description.contains("closed the connection") == true)

        for (reader, maintenance) in [("db2", nil), ("db1", ["on", "db2", "--for", "1h", "--reason", "disk"]), ("db2", ["off", "db2"])] {
            if let maintenance { try await site.cluster.insist(["maintenance"] + maintenance) }
            try await eventually("readers to be at \(reader)") {
                try await site.query("DO 1", through: balancer.replicasPort, as: "app", within: .seconds(60)).server == reader
            }
        }
    }

    /// Waits until all nodes send writers to a server, and returns the time between the first and the last of them.
    private static func disagreement(aboutPrimary name: String, in servers: Site) async throws -> Duration {
        var times: [String: ContinuousClock.Instant] = [:]
        try await eventually("all nodes to send writers to \(name)", pausingUpTo: .milliseconds(50)) {
            for node in servers.cluster.nodes where times[node.name] == nil {
                if try await node.get("/v1/servers/\(name)/primary").status == 200 { times[node.name] = .now }
            }
            return times.count == servers.cluster.nodes.count
        }
        return try #require(times.values.max()) - #require(times.values.min())
    }

    /// Waits until another server is the primary, and returns when that was.
    private static func waitForPromotion(in servers: Site) async throws -> ContinuousClock.Instant {
        let epoch = try await servers.report().primary.epoch
        try await eventually("a promotion") {
            let answer = try await servers.cluster.nodes[0].get("/v1/primary?after=\(epoch)", withinSeconds: 60)
            return try JSONDecoder().decode(ServersReport.Primary.self, from: answer.body).epoch > epoch
        }
        return .now
    }
}
