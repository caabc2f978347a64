import TestSupport
import Testing

extension IntegrationTests {
    /// Three hosts, each with a node and a server. A host that fails does not close its connections.
    @Suite("Silent hosts", .serialized, .needsNamespaces) struct SilentHosts {
        @Test("no reported commit is lost when the host of a replica goes silent and returns")
        func replicaHost() async throws {
            let site = try await Site.forFailover(count: 3, layout: .hosts)
            let clients = site.failoverClients()
            let sleep = "SELECT SLEEP(600)"
            let session = Task { try await site.query(sleep, at: "db3", as: "app", within: .seconds(600)) }
            let sessions = "SELECT id FROM information_schema.processlist WHERE info = '\(sleep)'"
            try await eventually("a session at db3") { try await !site["db3"].query(sessions).isEmpty }

            try await clients.write {
                try await clients.nextCommit(after: .now)
                try await site.silenceHost(of: "db3")
                await #expect(throws: TimedOut.self) { try await site.query("SELECT 1", at: "db3", as: "app", within: .seconds(1)) }
                try await site.node.waitToReport("that n3 is gone") { $0.members.contains { $0.name == "n3" && !$0.reachable } }
                try await clients.nextCommit(after: .now)
                #expect(try await !clients.missing(in: "safe.t", at: site["db3"]).isEmpty)

                try await site.revive("db3")
                try await site.cluster.waitUntilAllAreReady()
                try await clients.nextCommit(after: .now)
            }
            try await site.expectAll(clients)
            // The connection from before the silence is still open.
            try await site["db3"].execute("KILL QUERY \(try await site["db3"].value(sessions))")
            #expect(try await session.value == [["1"]])
        }
    }
}
