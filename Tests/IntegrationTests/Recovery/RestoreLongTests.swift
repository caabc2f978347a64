import Foundation
import TestSupport
import Testing

extension IntegrationTests {
    @Suite("Restore with all releases, and interrupted", .serialized) struct LongRestore {
        /// Of the releases with failover, only MySQL 8.0 can have all kinds of backups.
        @Test(
            "each kind of backup gives the table back after a failover and schema changes, also from the archive alone",
            arguments: isLongRun ? MySQLRelease.allCases : [.v80])
        func backups(release: MySQLRelease) async throws {
            try await release.require()
            var shop = try await BackedUpShop(release: release, others: ["second"], hasArchive: true)
            let backups = try await shop.sell {
                try await shop.useCoupons { clients in
                    // It does not quote a name with a backtick, so its backup comes before that table.
                    let folder = try await shop.runMydumper()
                    try await shop.addTypes()
                    let backups = [try await shop.dump(), try await shop.copyDataDirectory()] + (folder.map { [$0] } ?? [])
                    try await clients.waitForCommits(10)
                    return backups
                }
            }
            try await shop.failOver(to: "second")
            let tables = ["shop.coupons", BackedUpShop.Table.types.name()]
            try await shop.sell {
                let accident = try await shop.useCoupons { clients in
                    try await shop.change(between: clients)
                    return try await shop.lose([.coupons, .types], by: "DROP TABLE \(tables.joined(separator: ", "))")
                }
                func restoreEach(_ options: [String]) async throws {
                    for backup in backups {
                        try await shop.restore(tables + ["--backup", backup] + options + shop.into)
                        try await shop.expect(accident, in: "shop_restored")
                        try await shop.primary.execute("DROP DATABASE shop_restored")
                    }
                }
                try await restoreEach([])
                try await shop.waitUntilStored(["--for", "archive"])
                await shop.site.node.kill()
                try await restoreEach(["--from", shop.site.place.url])
            }
        }

        @Test("after kill -9 in a step, no process is left, and the same command succeeds")
        func killed() async throws {
            let shop = try await BackedUpShop()
            let primary = shop.primary
            // With so many rows and transactions, each step takes long enough to be seen.
            try await primary.execute(
                (5..<(isLongRun ? 23 : 21)).map { "INSERT INTO shop.visits SELECT id + \(1 << $0) FROM shop.visits;" }.joined())
            let (dump, copy) = (try await shop.dump(), try await shop.copyDataDirectory())
            try await primary.execute((1...(isLongRun ? 5000 : 500)).map { "INSERT INTO shop.visits VALUES (-\($0));" }.joined())
            let wanted = try await primary.query("CHECKSUM TABLE shop.visits")[0][1]
            try await primary.execute("DROP TABLE shop.visits")
            try await shop.waitUntilStored()
            func isRunning(_ start: String) async throws -> Bool {
                try await primary.query("SHOW FULL PROCESSLIST").contains { $0[7].hasPrefix(start) && $0[7].contains("shop_restored") }
            }
            let steps: [(name: String, backup: String, hasBegun: () async throws -> Bool)] = [
                ("the copy of the backup", copy, { try shop.scratchHas("data") }),
                ("the initialization", dump, { try shop.scratchHas("data/ibdata1") }),
                ("the load", dump, { try shop.scratchHas("data/shop/visits#p#late.ibd") || shop.scratchHas("data/shop/visits.frm") }),
                (
                    "the replay", dump,
                    { try shop.scratchHas("data/kingbus-relay-kingbus_pitr.000002") || shop.scratchHas("data/kingbus-relay.000002") }
                ),
                ("the copy to the primary", dump, { try await isRunning("INSERT") }),
                ("the checksum of the copy", dump, { try await isRunning("SELECT COUNT") }),
            ]
            try await shop.sell {
                for step in isLongRun ? steps : [steps[2], steps[4]] {
                    let command = ["shop.visits", "--backup", step.backup] + shop.into
                    try await shop.killRestore(command, at: step.name, step.hasBegun)
                    try await shop.restore(command)
                    #expect(try await primary.query("SHOW TABLES FROM shop_restored") == [["visits"]], "\(step.name)")
                    #expect(try await primary.query("CHECKSUM TABLE shop_restored.visits")[0][1] == wanted, "\(step.name)")
                    try await primary.execute("DROP DATABASE shop_restored")
                }
            }
        }
    }
}
