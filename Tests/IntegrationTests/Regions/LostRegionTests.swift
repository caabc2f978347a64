import Foundation
import TestSupport
import Testing

extension IntegrationTests {
    /// `failover --region-lost` if the other region is not as dead as it seems.
    @Suite("Lost regions", .serialized, .needsNamespaces, .needsLongLink) struct LostRegions {
        @Test("east was only cut off, with its client: it confirms until the link returns, and its commits are listed")
        func onlyCutOff() async throws {
            try await RegionSite.run { site in
                try await site.cutOffEast()
                try await site.takeOver(at: "db3")
                try await site.waitForCommit(from: site.east, at: "db1")
                try site.link.connect()
                try await site.waitForCommit(from: site.east, at: "db3")
                try #require(try await site.moveBack(from: "db3", to: "db1") == ["db1", "db2"])
            }
        }

        @Test("uploads of a cut-off east need --force, and the shared archive stops east without the link")
        func sharedArchive() async throws {
            let place = try ArchivePlace()
            try await RegionSite.run(more: "archive: {url: '\(place.url)', interval: 1s}\n") { site in
                try await site.cutOffEast()
                // An upload shows that east runs only if it is later than the last contact by more than the clocks may differ.
                try await site.waitForStatus("a cut of some seconds", in: site.east) { $0.regions?.lossSeconds ?? 0 > 9 }
                let archived = Set(site.clients.reported.keys)
                let executed = try await site["db1"].executedGTIDSet()
                try await site.succeed("wait", "--gtid", executed, "--for", "archive", from: site.east)
                try await site.expectRefusal(toTakeOverAt: "db3", with: ["--yes"], naming: "--force")
                try await site.takeOver(at: "db3", isForced: true)
                try #require(try await site.clients.missing(at: site["db3"]).isDisjoint(with: archived))
                try await site.waitUntilReplaced(site.east)
                let stopped = ContinuousClock.now
                try await site.clients.waitForCommits(20)
                try #require(!site.clients.commits(after: stopped).contains { $0.server == "db1" })
                try site.link.connect()
                try await site.moveBack(from: "db3", to: "db1")
            }
            withExtendedLifetime(place) {}
        }

        @Test("--yes does not give up the commits of an archive that cannot be read")
        func unreadableArchive() async throws {
            let place = try ArchivePlace()
            let path = try #require(place.path)
            try await RegionSite.run(more: "archive: {url: '\(place.url)', interval: 1s}\n") { site in
                try await site.cutOffEast()
                let archived = Set(site.clients.reported.keys)
                try await site.succeed("wait", "--gtid", try await site["db1"].executedGTIDSet(), "--for", "archive", from: site.east)
                await site.kill(site.east)
                try FileManager.default.moveItem(atPath: path, toPath: path + ".away")
                try await site.expectRefusal(toTakeOverAt: "db3", with: ["--yes"], naming: "make the archive readable")
                try FileManager.default.moveItem(atPath: path + ".away", toPath: path)
                // The last upload may still count as a sign of life.
                try await site.takeOver(at: "db3", isForced: true)
                try #require(try await site.clients.missing(at: site["db3"]).isDisjoint(with: archived))
                try site.link.connect()
                try await site.boot(site.east)
                try await site.startProxy(in: site.east)
                try await site.moveBack(from: "db3", to: "db1")
            }
            withExtendedLifetime(place) {}
        }

        @Test("east boots, and a restarted proxy reaches both regions: it stays in west, and its request stops east")
        func proxyBetween() async throws {
            try await RegionSite.run { site in
                try await site.cutOffEast()
                await site.kill(site.east)
                try await site.takeOver(at: "db3")
                await site.cluster.kill(site.west.proxy)
                let (moved, wall) = (ContinuousClock.now, site.east.nodes.map { NetworkFault.drop(from: $0) })
                // Only the hosts of the applications reach both regions.
                try await site.network.with(wall, at: site.east.nodes.count) {
                    try site.link.connect()
                    try await site.boot(site.east)
                    try await eventually("east to work") { try await site["db1"].value("SELECT @@read_only") == "0" }
                    try await site.startProxy(in: site.west)
                    try await site.waitUntilReplaced(site.east)
                    try await site.startProxy(in: site.east)
                    for region in [site.east, site.west] { try await site.waitForCommit(from: region, at: "db3") }
                }
                try #require(site.clients.commits(after: moved).allSatisfy { $0.server == "db3" })
                try await site.moveBack(from: "db3", to: "db1")
            }
        }

        @Test("a rehearsal changes nothing while east lives, and a forced one wins")
        func rehearsal() async throws {
            try await RegionSite.run { site in
                let before: ServersReport = try await site.view("servers", "list", in: site.east)
                try await site.succeed("failover", "--to", "db3", "--region-lost", "--force", "--dry-run", from: site.west)
                try await site.expectRefusal(toTakeOverAt: "db3", with: ["--yes"], naming: "--force")
                try await site.expectRefusal(toTakeOverAt: "db3", with: ["--force"], naming: "--yes")
                try await site.expectRefusal(toTakeOverAt: "db2", with: ["--yes"], naming: "no region is lost")
                try await site.waitForRoles(primary: "db1")
                try await site.waitForCommit(from: site.west, at: "db1")
                try #require((try await site.view("servers", "list", in: site.east) as ServersReport).primary.epoch == before.primary.epoch)

                try await site.takeOver(at: "db3", isForced: true)
                try await site.waitForCommit(from: site.east, at: "db3")
                try await site.moveBack(from: "db3", to: "db1")
            }
        }

        @Test("a server that returns late is held, although the GTIDs of its extra commits are covered by then")
        func lateServer() async throws {
            try await RegionSite.run { site in
                try await site.cutOffEast()
                await site.kill(site.east)
                try await site.takeOver(at: "db3")
                try site.link.connect()
                try await site["db1"].start()
                for node in site.east.nodes { try await site.cluster.startNode(node) }
                try await site.startProxy(in: site.east)
                try #require(try await site.readmit([site["db1"]], besides: "db3") == ["db1"])
                // The rollback kills the sessions of db1.
                let applied = "SELECT GTID_SUBSET('\(try await site["db3"].executedGTIDSet())', @@gtid_executed)"
                try await eventually("db1 to replicate") { try await site["db1"].value(applied) == "1" }
                try await site["db2"].start()
                try #require(try await site.moveBack(from: "db3", to: "db1") == ["db2"])
            }
        }

        @Test("west's only node dies after a move: a bypass lets db3 commit")
        func bypassOfLoneVoter() async throws {
            try await RegionSite.run { site in
                try await loseLoneVoter(at: site)
                try await site.succeed("bypass", "--reason", "the node of west is down", "--yes", from: site.west)
                for region in [site.east, site.west] { try await site.waitForCommit(from: region, at: "db3") }
                try await site.cluster.startNode(site.west.nodes[0])
                try await site.waitForStatus("a leader", in: site.west) { $0.leader != nil }
                try await site.succeed("bypass", "--end", from: site.west)
                try await site.waitForRoles(primary: "db3")
            }
        }

        @Test("west's only node dies after a move: east takes over, fences db3, and loses none of its commits")
        func takeoverFromLoneVoter() async throws {
            try await RegionSite.run { site in
                try await loseLoneVoter(at: site)
                try await site.takeOver(at: "db1")
                try #require(try await site.clients.missing(at: site["db1"]) == [])
                try await site.waitForCommit(from: site.west, at: "db1")
                try await site.cluster.startNode(site.west.nodes[0])
                try await site.waitForRoles(primary: "db1")
            }
        }

        @Test("the same while db3 has a bypass: the command ends it, and needs no --force")
        func takeoverFromBypass() async throws {
            try await RegionSite.run { site in
                try await loseLoneVoter(at: site)
                try await site.succeed("bypass", "--reason", "the node of west is down", "--yes", from: site.west)
                try await site.waitForCommit(from: site.east, at: "db3")
                try await site.takeOver(at: "db1")
                try #require(try await site.clients.missing(at: site["db1"]) == [])
                try await site.cluster.startNode(site.west.nodes[0])
                try await site.waitForRoles(primary: "db1")
            }
        }

        /// The last commits of db3 have not reached east.
        private func loseLoneVoter(at site: RegionSite) async throws {
            try await site.move(to: "db3")
            try site.link.cut()
            try await site.waitForCommit(from: site.west, at: "db3")
            await site.cluster.kill(site.west.nodes[0])
            try site.link.connect()
        }

        @Test("east runs under a bypass: it confirms until west can fence it, and its commits are listed")
        func bypassInEast() async throws {
            try await RegionSite.run { site in
                try await site.cutOffEast()
                for node in site.east.nodes { await site.cluster.kill(node) }
                try await site.succeed("bypass", "--reason", "the nodes are down", "--force", "--yes", from: site.east)
                try await site.takeOver(at: "db3")
                try await site.waitForCommit(from: site.east, at: "db1")
                try site.link.connect()
                try await eventually("db1 to be fenced") { try await site["db1"].value("SELECT @@super_read_only") == "1" }
                try await site.waitForCommit(from: site.east, at: "db3")
                try await site.boot(site.east)
                try #require(try await site.moveBack(from: "db3", to: "db1") == ["db1", "db2"])
            }
        }

        @Test("a generation that a client with the read token invents stops no node")
        func inventedGeneration() async throws {
            try await RegionSite.run { site in
                let generation = "\(Int(Date.now.timeIntervalSince1970))-1"
                for node in site.cluster.hosts {
                    for token in [generation, "\(generation).", "\(generation).\(String(repeating: "0", count: 64))"] {
                        let answer = try await site.get("/v1/routing", from: node, headers: ["Kingbus-Generation: \(token)"])
                        try #require(answer.contains("db1") && !answer.contains(generation), "\(answer)")
                    }
                }
                try await site.waitForRoles(primary: "db1")
                try await site.waitForCommit(from: site.west, at: "db1")
            }
        }
    }
}
