import TestSupport
import Testing

extension IntegrationTests {
    /// A reporting tool holds all connections of a replica.
    @Suite("Full servers", .serialized) struct FullServers {
        private static let options = ["--max-connections=40"]

        /// Takes every free connection of an ordinary account.
        private static func fill(_ server: MySQLServer, _ sessions: inout [IdleSession]) {
            while let session = try? IdleSession(at: server, as: "app") { sessions.append(session) }
        }

        /// Fills db2, and waits until the leader knows that. Each connection that the nodes close leaves a place.
        private static func fillReplica(of site: Site, _ sessions: inout [IdleSession]) async throws {
            try await eventually("the leader to find db2 full") {
                fill(site["db2"], &sessions)
                return try await site.cluster.waitForLeader().report().alerts.contains {
                    $0.code == "server_login" && $0.message.contains("db2 has reached max_connections")
                }
            }
        }

        @Test("neither a switchover nor a failover goes to a full server while another one is free")
        func passedOver() async throws {
            let site = try await Site.forFailover(count: 3, options: Self.options)
            var sessions: [IdleSession] = []
            try await Self.fillReplica(of: site, &sessions)
            // The nodes' own connections must not free a place meanwhile.
            let administrator = try await site.waitFor("the reserved connection") {
                try? IdleSession(at: site["db2"])
            } until: {
                $0 != nil
            }
            let refusal = try await site.cluster.tryControl(["switchover", "--to", "db2"])
            #expect(refusal.status == .code(1) && refusal.errors.contains("db2: it has reached max_connections"), "\(refusal.errors)")
            await site.primary.kill()
            try await site.expectWrites(at: "db3", after: [])
            #expect(administrator?.isOpen == true && sessions.allSatisfy(\.isOpen))
        }

        @Test("an administrator can log in to a full server after its promotion, and a switchover leaves it")
        func promoted() async throws {
            let site = try await Site.forFailover(options: Self.options)
            var sessions: [IdleSession] = []
            try await Self.fillReplica(of: site, &sessions)
            await site.primary.kill()
            #expect(try await site.waitForPrimary(otherThan: "db1") == "db2")
            try await site.primary.start()
            try await site.settleServers()
            let limit = try await site.waitFor("a login of an administrator") {
                Self.fill(site["db2"], &sessions)
                return try? await site["db2"].value("SELECT @@max_connections")
            } until: {
                $0 != nil
            }
            #expect(limit.flatMap { Int($0) }.map((40...43).contains) == true, "\(limit ?? "")")
            try await site.waitToPrint("switchover", "--to", "db1", "--dry-run")
            try await site.insist("switchover", "--to", "db1")
            _ = try await site.primary.query("INSERT INTO safe.t VALUES (1, 0)", as: "app")
        }
    }
}
