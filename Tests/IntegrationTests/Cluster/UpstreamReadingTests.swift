import TestSupport
import Testing

extension IntegrationTests {
    /// Three nodes read from a primary, and serve a replica.
    @Suite("Reading the upstream", .serialized, .site { try await Site([("primary", []), ("replica", [])]).start(after: Site.shop) })
    struct UpstreamReading {
        @Test("only the leader reads, and a leader without a majority does not connect again")
        func oneReader() async throws {
            let site = try Site.current
            func dumps() async throws -> [String] {
                try await site.primary.query("SELECT id FROM information_schema.processlist WHERE command LIKE 'Binlog Dump%'").map {
                    $0[0]
                }
            }
            let first = try await site.waitFor("one dump", dumps) { $0.count == 1 }[0]
            let leader = try await site.cluster.waitForLeader()
            await site.cluster.kill(site.cluster.others(than: leader.name).map(\.name))
            // The leader may have ended its dump already.
            _ = try? await site.primary.execute("KILL \(first)")
            var seen: Set = [first]
            try await eventually("the leader to step down", pausingUpTo: .milliseconds(20)) {
                seen.formUnion(try await dumps())
                return try await leader.report().leader == nil
            }
            #expect(seen.union(try await dumps()) == [first])

            try await site.cluster.startAll()
            try await site.primary.execute("INSERT INTO shop.t (note) VALUES ('after')")
            try await site.waitUntilCommitted()
            try await site.waitFor("one dump", dumps) { $0.count == 1 }
        }

        @Test("no node's memory grows with the largest transaction")
        func memory() async throws {
            let site = try Site.current
            try await site.replicas[0].replicate(fromPort: site.node.mysqlPort)
            func peaks(afterMegabytes count: Int) async throws -> [Int] {
                let rows = String(repeating: "INSERT INTO shop.t (note) VALUES (REPEAT(UUID(), 6945));", count: count * 4)
                try await site.primary.execute("BEGIN; \(rows) COMMIT")
                try await site.settle()
                return try site.cluster.nodes.map { ProcessCounts(pid: try #require($0.pid)).peakBytes }
            }
            let (small, large) = (try await peaks(afterMegabytes: 30), try await peaks(afterMegabytes: 150))
            print("the peak memory of the nodes: \(small) bytes after 30 MB, \(large) after 150 MB")
            for (small, large) in zip(small, large) { #expect(large - small < 60_000_000) }
        }
    }
}
