import Foundation
import TestSupport
import Testing

extension IntegrationTests {
    @Suite("Drills with real backups", .serialized) struct RestoreDrill {
        @Test("a drill passes while a client writes, and fails for a backup with one changed row and for an archive with a hole")
        func drill() async throws {
            let shop = try await BackedUpShop(hasArchive: true)
            let site = shop.site
            let compare = ["--drill", "--compare", site.url(of: shop.primary.name, user: "reader")]
            func expectFailure(_ options: [String], naming cause: String) async throws {
                let result = try await shop.tryRestore(options)
                #expect(result.status != .code(0) && result.errors.contains("the restore drill failed"), "\(result.errors)")
                #expect(result.errors.contains(cause), "\(result.errors)")
            }
            func waitForStatus(_ text: String, isAlerting: Bool) async throws {
                try await site.waitFor("status to print \(text)") {
                    try await site.cluster.tryControl(["status"]).text
                } until: {
                    $0.contains(text) && $0.contains("drill_failed") == isAlerting
                }
            }
            try await shop.addTypes()
            let dump = try await shop.useCoupons { clients in
                let dump = try await shop.dump()
                try await shop.change(between: clients)
                return dump
            }
            try await shop.fillSegments()
            // A repair has left its records, and the backup lacks them.
            try await shop.primary.execute(
                """
                SET sql_log_bin = 0; CREATE DATABASE kingbus_flashback; CREATE TABLE kingbus_flashback.undone (id INT PRIMARY KEY);
                SET sql_log_bin = 1; INSERT INTO kingbus_flashback.undone VALUES (1)
                """)

            try await shop.sell {
                // No later transaction reads this row, so only the comparison can find it.
                var bytes = try Data(contentsOf: URL(filePath: dump))
                bytes.replaceSubrange(try #require(bytes.firstRange(of: Data("(1),(2),(11)".utf8))), with: Data("(1),(2),(19)".utf8))
                try await expectFailure(
                    compare + ["--backup", try site.folder.write(Array(bytes), "changed.sql")], naming: "shop.visits has different values")
                try await waitForStatus("the last drill failed", isAlerting: true)

                let passed = try await shop.restore(compare + ["--backup", dump]).text
                #expect(passed.contains("The restore drill passed") && !passed.contains("Not compared, because they"), "\(passed)")
                #expect(passed.contains("has no TRIGGER or EVENT privilege: triggers and events"), "\(passed)")
                try await waitForStatus("recoverable from", isAlerting: false)
            }

            try await site.purgeLocalLog()
            try FileManager.default.removeItem(atPath: try #require(site.place.files(containing: "/segments/").dropFirst().first))
            try await expectFailure(["--drill", "--backup", dump, "--from", site.place.url], naming: "has a gap")
            try await expectFailure(["--drill", "--backup", dump], naming: "is missing from the archive")
            try await waitForStatus("the last drill failed", isAlerting: true)
        }
    }
}
