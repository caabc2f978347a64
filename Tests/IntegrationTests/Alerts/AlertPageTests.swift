import Glibc
import TestSupport
import Testing

extension IntegrationTests.AlertRules {
    @Test("the live page shows a killed node, a disk that stands still and a replica that falls behind")
    func page() async throws {
        let servers = try Site.current
        try await servers.settleAlerts()
        let leader = try await servers.cluster.waitForLeader()
        let others = servers.cluster.others(than: leader.name)
        try await Browser.show(leader.adminURL + "/") { page in
            try await eventually("the page to be quiet") { try await page.text().contains("All is well") }
            await others[0].kill()
            try await page.expect("no response for")
            try await others[0].start()
            try await servers.settleAlerts()
            try await eventually("the page to be quiet") { try await page.text().contains("All is well") }

            try servers.disk.begin(others[1].name)
            try await servers.write(rows: 1, secondsAgo: 0)
            try await page.expect("disk stalled for")
            try servers.disk.end(others[1].name)
            // The replica may read from that node. If it stopped inside the new row, its lag would be the age of that row.
            try await servers.settleAlerts()

            servers["replica"].signal(SIGSTOP)
            try await servers.write(rows: 24, secondsAgo: 60)
            try await page.expect("The replica reports (server_id")
            servers["replica"].signal(SIGCONT)
        }
    }
}

extension IntegrationTests.NetworkFaults {
    @Test("the live page shows a node that is cut off from the others")
    func page() async throws {
        let site = try await Site.repaired()
        let leader = try await site.leaderIndex()
        let other = (leader + 1) % site.cluster.nodes.count
        try await Browser.show(site.cluster.nodes[leader].adminURL + "/", in: site.cluster.nodes[leader].machine?.space) { page in
            try await eventually("the page to be quiet") { try await page.text().contains("All is well") }
            try await site.network.apply([.partition], to: other)
            try await page.expect("no response for")
            try await site.network.apply([], to: other)
        }
        try await site.settleNodes()
    }
}
