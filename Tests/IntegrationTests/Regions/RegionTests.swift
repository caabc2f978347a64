import Foundation
import TestSupport
import Testing

extension IntegrationTests {
    /// The usual life of a site with a standby region.
    @Suite("Regions", .serialized, .needsNamespaces, .needsLongLink) struct Regions {
        @Test("east commits without the link, a move and back loses nothing, and a lost region returns as the standby")
        func ordinary() async throws {
            try await RegionSite.run { site in
                let (east, west) = (site.east, site.west)
                try await site.waitForCommit(from: west, at: "db1")
                try await commitWithoutLink(at: site)

                let printed = try await site.move(to: "db3")
                try #require(printed.contains(west.nodes[0]), "the command must name the single voter: \(printed)")
                try #require(try await site.control(["status"], from: west).status == .code(2))
                try await site.move(to: "db1")

                try await site.cutOffEast()
                await site.kill(east)
                try await site.expectRefusal(toTakeOverAt: "db3", with: [], naming: "--yes")
                try await site.takeOver(at: "db3")
                try site.link.connect()
                try await site.boot(east)
                try await site.startProxy(in: east)
                try #require(try await site.moveBack(from: "db3", to: "db1") == ["db1", "db2"])
            }
        }

        private func commitWithoutLink(at site: RegionSite) async throws {
            let east = site.east
            let leader = try #require((try await site.view("status", in: east) as NodeReport).leader)
            try site.link.cut()
            await site.cluster.kill(leader)
            try await site.waitForCommit(from: east, at: "db1")
            try await site.waitForStatus("a loss of seconds", in: east) { $0.regions?.lossSeconds ?? 0 > 3 }
            try #require(try await site.control(["status"], from: east).text.contains("west"))
            try site.link.connect()
            try await site.cluster.startNode(leader)
            try await site.waitForStatus("a small loss", in: east) { $0.regions?.lossSeconds ?? .infinity < 1 }
            try await site.waitForRoles(primary: "db1")
        }

        @Test("the distance does not slow the row comparison to single rows, and a difference in west is found")
        func comparedRows() async throws {
            try await RegionSite.run { site in
                let digits = "(VALUES " + (0...9).map { "ROW(\($0))" }.joined(separator: ", ") + ")"
                let tables = (1...5).map { "\(digits) AS d\($0) (n)" }.joined(separator: ", ")
                _ = try await site["db1"].query("CREATE TABLE safe.many (id INT PRIMARY KEY, n INT)")
                _ = try await site["db1"].query(
                    "INSERT INTO safe.many SELECT d1.n + 10 * d2.n + 100 * d3.n + 1000 * d4.n + 10000 * d5.n, 0 FROM \(tables)")
                try await site["db3"].waitToApply(try await site["db1"].executedGTIDSet())
                func plant(_ value: Int) async throws {
                    _ = try await site["db3"].query(
                        "SET sql_log_bin = 0; SET GLOBAL super_read_only = OFF; UPDATE safe.many SET n = \(value) WHERE id = 99000; "
                            + "SET GLOBAL super_read_only = ON")
                }
                try await plant(1)
                let result = try await site.control(["verify", "--rows", "--now"], from: site.east)
                try #require(result.status != .code(0) && result.text.contains("99000"), "\(result.text)\(result.errors)")
                try await plant(0)
            }
        }

        @Test("a long cut is an alert and a metric, and west keeps its reader without taking over")
        func longCut() async throws {
            try await RegionSite.run { site in
                try await site.cutOffEast()
                let report = try await site.waitForStatus("the alert", in: site.east) { $0.hasAlert("region_behind") }
                try #require(report.regions?.lossSeconds ?? 0 >= 60)
                let metrics = try await site.get("/metrics", from: try #require(report.leader))
                let seconds = metrics.firstMatch(of: /\nkingbus_region_loss_seconds\S* (\S+)/).flatMap { Double($0.1) }
                try #require(seconds ?? 0 >= 60, "\(metrics)")
                let standby: NodeReport = try await site.view("status", in: site.west)
                try #require(standby.voters == site.east.nodes && standby.replicas.map(\.serverID) == [site["db3"].serverID])
                try #require(try await site["db3"].value("SELECT @@super_read_only") == "1")
                try site.link.connect()
                try await site.waitForRoles(primary: "db1")
            }
        }

        @Test("a node that votes becomes a learner when the file gets regions, and votes again without them")
        func laterKey() async throws {
            try await RegionSite.run(from: .votersOnly) { site in
                try await site.succeed("leader", "transfer", site.west.nodes[0], from: site.east)
                try await site.waitForCommit(from: site.east, at: "db1")
                try await site.apply(site.regionsLine)
                try await site.waitForRoles(primary: "db1")
                try await site.succeed("apply", "shop/shop.yaml", "--dry-run", from: site.east)
                try await site.apply("regions: off\n")
                try await site.waitForStatus("four voters", in: site.east) {
                    $0.isHealthy && $0.voters == site.cluster.hosts && $0.regions == nil
                }
                try await site.waitForCommit(from: site.west, at: "db1")
            }
        }

        @Test("a node that is added in the other region is a learner from the start")
        func laterNode() async throws {
            try await RegionSite.run(from: .eastOnly) { site in
                try site.cluster.describe(nodes: site.cluster.hosts, more: site.regionsLine)
                try await site.cluster.succeed("init", "shop", "--renew")
                try await site.cluster.startNode(site.west.nodes[0])
                try await site.apply(site.regionsLine)
                for region in [site.east, site.west] { try await site.startProxy(in: region) }
                try await site.waitForRoles(primary: "db1")
                try await site.move(to: "db3")
            }
        }

        @Test("with three nodes in each region, west is healthy, survives the loss of a node, and takes over with all three")
        func threeNodesEach() async throws {
            try await RegionSite.run(westNodes: 3) { site in
                try await site.move(to: "db3")
                let leader = try #require((try await site.view("status", in: site.west) as NodeReport).leader)
                await site.cluster.kill(leader)
                try await site.waitForCommit(from: site.west, at: "db3")
                try await site.cluster.startNode(leader)
                try await site.waitForRoles(primary: "db3")
                try await site.move(to: "db1")

                try await site.cutOffEast()
                await site.kill(site.east)
                try await site.takeOver(at: "db3")
                try await site.waitForStatus("three voters", in: site.west) { $0.voters == site.west.nodes }
                try site.link.connect()
                try await site.boot(site.east)
                try await site.startProxy(in: site.east)
                try await site.moveBack(from: "db3", to: "db1")
            }
        }

        @Test("if only west has a replica that is up to date, the crash of the primary still promotes the one in east")
        func crashBesideStaleReplica() async throws {
            try await RegionSite.run { site in
                try await loseServersOfEast(at: site)
                try await site["db2"].start()
                for region in [site.east, site.west] { try await site.waitForCommit(from: region, at: "db2") }
                try await site["db1"].start()
                try await site.waitForRoles(primary: "db2")
                try #require(!site.clients.reported.values.contains("db3"))
            }
        }

        @Test("if east has nodes but no server, an ordinary failover moves to west, and loses nothing")
        func failoverToStandby() async throws {
            try await RegionSite.run { site in
                try await loseServersOfEast(at: site)
                try await site.succeed("failover", "--to", "db3", from: site.east)
                for region in [site.east, site.west] { try await site.waitForCommit(from: region, at: "db3") }
                for server in site.east.servers { try await server.start() }
                try await site.waitForRoles(primary: "db3")
            }
        }

        /// Ends when Kingbus asks for an operator, although db3 has all commits.
        private func loseServersOfEast(at site: RegionSite) async throws {
            await site["db2"].kill()
            try await site.waitForCommit(from: site.east, at: "db1")
            try await site["db3"].waitToApply(try await site["db1"].executedGTIDSet())
            await site["db1"].kill()
            try await site.waitForStatus("an alert that names db3", in: site.east) { report in
                report.alerts.contains { ["primary_gone", "no_primary"].contains($0.code) && ($0.message + $0.hint).contains("db3") }
            }
            try #require(try await site["db3"].value("SELECT @@super_read_only") == "1")
        }
    }
}
