import Foundation
import TestSupport
import Testing

extension IntegrationTests {
    @Suite("A node that has lost its data") struct EmptiedNode {
        @Test("apply gives it a new copy although it has reported a moment ago, and names a node that does not answer")
        func renewed() async throws {
            let site = try await ShortWay(in: try TemporaryFolder("emptied"))
            try await site.startNodes()
            _ = try site.folder.write("cluster: shop\nnodes: [\(site.hosts.prefix(3).joined(separator: ", "))]\n", to: "shop/shop.yaml")
            try await site.succeed("apply", "shop/shop.yaml", "--yes")
            try await site.waitFor("the leader", "leader", "transfer", site.hosts[0]) { $0.status == .code(0) }

            let host = site.hosts[2]
            await site.kill(host)
            try FileManager.default.removeItem(atPath: site.folder.path("\(host)/var/lib/kingbus-shop"))
            try await site.startNode(host)
            try await eventually("the empty node") { site.folder.text("\(host).log").contains("its data directory is now empty") }
            let printed = try await site.succeed("apply", "shop/shop.yaml", "--yes")
            #expect(printed.contains("node \(host): it has lost its data"), "\(printed)")
            try await site.waitFor("its vote", "leader", "transfer", host) { $0.status == .code(0) }

            await site.kill(site.hosts[1])
            let warned = try await site.succeed("apply", "shop/shop.yaml", "--yes")
            #expect(warned.contains("node \(site.hosts[1]) does not respond"), "\(warned)")
            #expect(warned.contains("; no response from \(site.hosts[1])\n"), "\(warned)")
        }
    }
}
