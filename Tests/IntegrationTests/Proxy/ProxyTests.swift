import LogFormat
import TestSupport
import Testing

extension IntegrationTests {
    @Suite("Proxy", .serialized) struct Proxies {
        @Test("writers and readers go through a switchover and a crash, and the status lists the proxy")
        func changes() async throws {
            let site = try await Site.forFailover()
            let proxy = try await ProxyProcess(for: site)
            let clients = site.failoverClients(through: proxy.writers)
            try await clients.write {
                try await clients.nextCommit(after: .now)
                try await proxy.waitToLead(proxy.readers, to: "db2")
                try await site.change(to: "db2")
                try await clients.nextCommit(after: .now, notAt: "db1")
                try await proxy.waitToLead(proxy.readers, to: "db1")
                let epoch = try await site.report().primary.epoch
                let row = try Regex(":\(proxy.writers) +\(epoch) +following")
                try await site.waitFor("the proxy's row") {
                    try await site.cluster.tryControl(["status"]).text
                } until: {
                    $0.contains(row)
                }

                try await site.settleServers()
                await site["db2"].kill()
                try await clients.nextCommit(after: .now, notAt: "db2")
                try await proxy.waitToLead(proxy.readers, to: "db1")
            }
            #expect(try await clients.missing(at: site["db1"]) == [])
            let status = try await proxy.stop()
            #expect(status == .code(0), "\(proxy.log)")
        }

        @Test("with all nodes dead, a restarted proxy leads to the last primary, and a bypass lets its clients commit")
        func withoutNodes() async throws {
            let site = try await Site.forFailover().named()
            let proxy = try await ProxyProcess(for: site)
            try await proxy.waitToLead(proxy.writers, to: "db1")
            try await eventually("the proxy to save its primary") { proxy.saved.contains("db1") }
            await site.cluster.kill(site.cluster.nodes.map(\.name))
            await proxy.kill()
            try await proxy.start()
            try await proxy.waitToLead(proxy.readers, to: "db1")
            async let write = site.query("INSERT INTO safe.t VALUES (1, 0)", through: proxy.writers, as: "app", within: .seconds(300))
            try await eventually("the commit to wait") { try await !site.primary.sessions(running: "INSERT INTO safe.t").isEmpty }
            try await site.bypassWithoutNodes()
            #expect(try await write.server == "db1")

            await site.primary.kill()
            try await proxy.stop()
            try await proxy.start(wait: "100ms")
            try await site.waitFor("an error that names the primary") {
                await site.refusal(at: proxy.writers)
            } until: {
                $0.contains("the primary db1 at") && $0.contains("is unreachable")
            }
        }

        @Test("without a primary a client gets a MySQL error, and after leave the proxy stays, and follows the next epoch")
        func withoutServers() async throws {
            let site = try await Site.forFailover(isRegistered: false)
            let proxy = try await ProxyProcess(for: site, wait: "100ms")
            try await site.waitFor("an error with the reason") {
                await site.refusal(at: proxy.writers)
            } until: {
                $0.contains("kingbus-ctl proxy: no MySQL server is registered")
            }
            try await site.register()
            try await proxy.waitToLead(proxy.writers, to: "db1")
            try await site.waitFor("leave to name the proxy") {
                try await site.cluster.tryControl(["leave", "--dry-run"])
            } until: {
                ($0.text + $0.errors).contains(":\(proxy.writers)")
            }
            // Below this level, the log does not keep the epoch.
            try await site.waitToPrint("members", "list", "--output", "json") {
                $0.hasPrefix(#"{"feature_level":\#(FeatureLevel.supported.rawValue),"#)
            }
            let epoch = try await site.report().primary.epoch
            try await site.insist("servers", "remove", "db2")
            #expect(try await site.cluster.tryControl(["servers", "remove", "db1"]).status == .code(64))
            try await site.insist("servers", "remove", "db1", "--yes")
            try await eventually("the proxy to know that") { proxy.log.contains("all clients are still sent to db1") }
            try await proxy.waitToLead(proxy.readers, to: "db1")

            try await site.insist(
                "servers", "add", "db1", site.url(of: "db1", user: "kingbus"), "--password-file", site.folder.path("password"))
            try await eventually("the next epoch") { proxy.log.contains("in epoch \(epoch + 1)") }
        }
    }
}

extension Site {
    /// Runs `kingbus-ctl bypass` on the machine of the clients until it succeeds.
    func bypassWithoutNodes() async throws {
        let space = layout == .hosts ? network.outside.space : nil
        let arguments = ["bypass", "--file", try clusterFile(), "--yes"]
        let (executable, words) = NetworkNamespace.command(try Repository.program("kingbus-ctl"), arguments, in: space)
        try await waitFor("a bypass") {
            try await Command.run(executable, words)
        } until: {
            $0.status == .code(0)
        }
    }

    /// The error of a new connection; empty if there is none.
    fileprivate func refusal(at port: Int) async -> String {
        do { _ = try await query("DO 1", through: port, as: "app", within: .seconds(60)) } catch { return "\(error)" }
        return ""
    }
}
