import Foundation
import TestSupport
import Testing

extension IntegrationTests {
    /// A planned move to west during which the command or the link dies.
    @Suite("Interrupted moves", .serialized, .needsNamespaces, .needsLongLink) struct InterruptedMoves {
        /// Each step of a move takes a round trip or more. With this one, a test can strike inside a step.
        private static let slowRoundTrip = Duration.milliseconds(300)

        @Test("a move ends although its command has died")
        func deadCommand() async throws {
            try await RegionSite.run { site in
                try await interruptMove(at: site, in: site.east, when: { $0.regions?.voting != "east" }, by: { try site.link.connect() })
                for region in [site.east, site.west] { try await site.waitForCommit(from: region, at: "db3") }
                try await site.waitForRoles(primary: "db3")
            }
        }

        @Test("if the command and the next primary die, the votes return to the primary's region")
        func deadTarget() async throws {
            try await RegionSite.run { site in
                try await interruptMove(at: site, in: site.east, when: { $0.regions?.voting != "east" }, by: { await site["db3"].kill() })
                try site.link.connect()
                try await site.waitForStatus("the votes in west", in: site.west) { $0.regions?.voting == "west" }
                try await site.waitForCommit(from: site.east, at: "db1")
                try await site.waitForStatus("the votes in east", in: site.east) { $0.regions?.voting == "east" && $0.leader != nil }
                try await site["db3"].start()
                try await site.waitForRoles(primary: "db1")
            }
        }

        @Test("if the link dies while the votes change, east continues after a warning that west may have a quorum")
        func cutDuringSwap() async throws {
            try await RegionSite.run { site in
                try await interruptMove(at: site, in: site.east, when: { $0.voters.contains(site.west.nodes[0]) }, by: site.link.cut)
                try await site.waitForStatus("east to lack a quorum", in: site.east) { $0.leader == nil }
                let printed = try await site.takeOver(at: "db1")
                try #require(printed.contains("quorum"), "\(printed)")
                try site.link.connect()
                try await site.readmit([site["db2"], site["db3"]], besides: "db1")
                try await site.waitForRoles(primary: "db1")
                try await site.waitForCommit(from: site.west, at: "db1")
            }
        }

        @Test("if the link dies when west leads, west promotes its server by itself, and nothing is lost")
        func cutAfterSwap() async throws {
            try await RegionSite.run { site in
                try await interruptMove(
                    at: site, in: site.west, when: { $0.leader == site.west.nodes[0] && $0.voters == site.west.nodes }, by: site.link.cut)
                try await site.waitForCommit(from: site.west, at: "db3")
                try site.link.connect()
                try await site.waitForRoles(primary: "db3")
                try await site.waitForCommit(from: site.east, at: "db3")
            }
        }

        /// Begins a move to db3, causes a fault when the leader of east or the node of west reports something, and kills the command.
        private func interruptMove(
            at site: RegionSite, in region: RegionSite.Region, when isDue: (NodeReport) -> Bool, by fault: () async throws -> Void
        ) async throws {
            try await site.waitForCommit(from: site.west, at: "db1")
            try site.link.connect(roundTrip: Self.slowRoundTrip)
            let node = region.name == "east" ? (try await site.view("status", in: region) as NodeReport).leader : region.nodes.first
            let (program, arguments) = NetworkNamespace.command(
                try Repository.program("kingbus-ctl"), ["-c", "shop", "switchover", "--to", "db3"], in: site.east.application.space)
            let log = site.cluster.folder.path("move.log")
            let command = try ChildProcess(
                program, arguments, environment: ["XDG_CONFIG_HOME": site.cluster.folder.path("ann")], standardError: log)
            defer { site.journal.add("the move is interrupted: \(site.cluster.folder.text("move.log"))") }
            try await eventually("the step of the move", pausingUpTo: .milliseconds(10)) {
                // The start of kingbus-ctl would take too long.
                isDue(
                    try JSONDecoder().decode(NodeReport.self, from: Data(try await site.get("/v1/status", from: try #require(node)).utf8)))
            }
            try await fault()
            await command.kill()
        }
    }
}
