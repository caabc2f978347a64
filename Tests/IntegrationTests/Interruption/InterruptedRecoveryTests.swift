import TestSupport
import Testing

extension IntegrationTests {
    @Suite("pitr and restore, killed before each change", .serialized) struct InterruptedRecovery {
        @Test func pitr() async throws {
            let site = try await Site.forRecovery()
            let url = try await InterruptedJob.administrator(of: site.spare)
            try await site.work(count: 2)
            let moment = try await Site.moment(of: site.primary)
            let drop = try await site.commit("DROP TABLE shop.orders")
            try await site.store()
            var settings: Set<[String]> = []
            try await InterruptedJob(name: "pitr", node: site.node).run {
                try await site.restoreDump()
                settings = try await site.settings()
                return [url, drop]
            } judge: { place async throws in
                try await site.expectSpare(at: moment)
                #expect(try await site.settings().symmetricDifference(settings) == [], place)
            }
        }

        @Test func abort() async throws {
            let site = try await Site.forRecovery()
            let url = try await InterruptedJob.administrator(of: site.spare)
            _ = try await site.commit("INSERT INTO shop.gate VALUES (1)")
            try await site.store()
            var settings: Set<[String]> = []
            try await InterruptedJob(name: "pitr-abort", node: site.node).run {
                try await site.restoreDump()
                settings = try await site.settings()
                try await site.closeGate()
                let command = try site.beginPitr(["--to-end", "--no-sync"])
                try await site.waitAtGate()
                await command.kill()
                try await site.openGate()
                return [url]
            } judge: { place async throws in
                #expect(try await site.spare.query("SHOW REPLICA STATUS").isEmpty, place)
                #expect(try await site.settings().symmetricDifference(settings) == [], place)
            }
        }

        @Test func restore() async throws {
            let site = try await Site.forRecovery()
            let urls = [try await InterruptedJob.administrator(of: site.spare), try await InterruptedJob.administrator(of: site.primary)]
            try await site.work(count: 2)
            let moment = try await Site.moment(of: site.primary)
            let drop = try await site.commit("DROP TABLE shop.orders")
            try await site.store()
            try await site.restoreDump()
            try await site.recover(["--before", drop], to: moment)
            let production = try await site.primary.tableChecksums("shop")
            let copies = Dictionary(
                uniqueKeysWithValues: moment.tables.map { ($0.key.replacing("shop.", with: "shop_restored."), $0.value) })
            try await InterruptedJob(name: "restore", node: site.node).run {
                try await site.primary.execute("DROP DATABASE IF EXISTS shop_restored")
                return urls
            } judge: { place async throws in
                #expect(try await site.primary.tableChecksums("shop_restored", "shop_restored_2") == copies, place)
                #expect(try await site.primary.tableChecksums("shop") == production, place)
            }
        }
    }
}
