import Foundation
import TestSupport
import Testing

extension IntegrationTests {
    /// MySQL confirms its waiting commits when it shuts down.
    @Suite("Reboots") struct Reboots {
        private static let risk = "it was shut down while the cluster could not acknowledge its commits"

        @Test("a reboot of the host with the primary and the leader loses no commit, and needs no person", .needsNamespaces)
        func reboot() async throws {
            let site = try await Site.onHosts()
            let writer = Writer(target: .primary, user: "app", timeout: .seconds(20), expects: { _ in true }) {
                "INSERT INTO safe.t VALUES (\($0), 0)"
            }
            let clients = WritingClients(of: site, Array(repeating: writer, count: isLongRun ? 8 : 3))
            var waits = 0
            let rounds = isLongRun ? 7 : 1
            for _ in 0..<rounds {
                let name = try await site.settleServers()
                let (server, node) = (site[name], site.node(beside: name))
                try await site.lead(from: node)
                try await clients.write {
                    try await clients.waitForCommits(20)
                    // Without the handover, systemd stops both within milliseconds.
                    async let ended = node.stop()
                    try await server.stop()
                    _ = try await ended
                    try await eventually("a failover, or the reason for none") {
                        if try await site.currentPrimary() ?? name != name { return true }
                        let isWaiting = try await site.report()[name]?.problems.contains { $0.contains(Self.risk) } == true
                        if isWaiting { waits += 1 }
                        return isWaiting
                    }
                    try node.launch()
                    try await server.start()
                    try await clients.nextCommit(after: .now)
                }
                try await site.expectAll(clients)
            }
            try await site.waitForHealth()
            print("\(rounds) reboots with MySQL \(site.primary.release): \(clients.reported.count) commits, \(waits) waits for the primary")
        }

        @Test("a clean shutdown needs no --force, even if MySQL has ended the dump before the failover", arguments: [true, false])
        func lateFailover(isAutomatic: Bool) async throws {
            let site = try await Site.forFailover()
            if isAutomatic {
                try await site.insist("failover", "settings", "--detect-after", "12s")
            } else {
                try await site.insist("failover", "auto", "off")
            }
            try await site.primary.execute("INSERT INTO safe.t VALUES (1, 0)")
            try await site.primary.stop()
            if !isAutomatic {
                try await Judge(of: site).alert("primary_gone", naming: "automatic failover is disabled")
                try await site.insist("failover")
            }
            #expect(try await site.waitForPrimary(otherThan: "db1") == "db2")
            #expect(try await site["db2"].query("SELECT id FROM safe.t") == [["1"]])
        }

        @Test("after a shutdown without a majority, the cluster waits for the primary, and only --force would replace it")
        func withoutMajority() async throws {
            let site = try await Site.forFailover()
            let name = try await site.settleServers()
            let primary = site[name]
            try await site.waitForConnections(to: name)
            await site.cluster.kill(site.cluster.nodes.dropFirst().map(\.name))
            async let last: Void = primary.execute("INSERT INTO safe.t VALUES (-1, 0)")
            try await primary.waitForWaitingCommit()
            // A shutdown that begins during a poll closes its connection without an error. Only the four reserved ones then show it.
            let sessions = try await primary.query(
                "SELECT id FROM information_schema.processlist WHERE user = '\(site.account.name)' AND command = 'Sleep' ORDER BY id")
            try await primary.execute("KILL \(sessions[0][0]); KILL \(sessions[1][0])")
            try await primary.stop()
            try await last
            try await site.restartNodes()
            try await site.cluster.waitForLeader()
            #expect(try await Judge(of: site).alert("primary_gone", naming: Self.risk).hint.hasSuffix("kingbus-ctl failover --force."))
            try await site.waitFor("a refusal") {
                try await site.cluster.tryControl(["failover", "--timeout", "2s"])
            } until: {
                $0.status == .code(1) && $0.errors.contains(Self.risk)
            }
            #expect(try await site.currentPrimary() == name)
            try await primary.start()
            try await site.expectEqualServers()
            for server in site.servers { #expect(try await server.value("SELECT COUNT(*) FROM safe.t WHERE id = -1") == "1") }
        }
    }
}
