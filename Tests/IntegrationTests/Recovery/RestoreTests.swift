import Foundation
import TestSupport
import Testing

extension IntegrationTests {
    @Suite("Restore of tables", .serialized) struct Restore {
        /// The output of `--output json`, as far as the tests need it.
        private struct Report: Decodable {
            struct Table: Decodable {
                var restoredAs: String
                var rows: Int
                var collidingRows: Int?
                var merge: [String]
                var collisions: String?
            }

            var tables: [Table]

            init(_ result: CommandResult) throws {
                let decoder = JSONDecoder()
                decoder.keyDecodingStrategy = .convertFromSnakeCase
                self = try decoder.decode(Self.self, from: result.output)
            }
        }

        @Test(
            "dropped tables come back exactly while a client writes: from a dump, after kill -9, from a spare server, and from the archive")
        func dropped() async throws {
            let shop = try await BackedUpShop(others: ["spare"], hasArchive: true)
            let (primary, spare) = (shop.primary, shop.site["spare"])
            let tables = ["shop.coupons", BackedUpShop.Table.types.name()]
            try await shop.addTypes()
            try await shop.sell {
                let (dump, accident) = try await shop.useCoupons { clients in
                    let dump = try await shop.dump()
                    try await shop.change(between: clients)
                    return (dump, try await shop.lose([.coupons, .types], by: "DROP TABLE \(tables.joined(separator: ", "))"))
                }
                #expect(accident.tables[.coupons]?.rows.count == 2, "two coupons have gone with their customers")
                let file = shop.site.folder.path("restored.sql")
                let command = tables + ["--backup", try await shop.compress(dump, with: "zstd"), "--dump", file] + shop.into
                try await shop.killRestore(command, at: "the private server") { try shop.scratchHas("data") }
                let printed = try await shop.restore(command).text
                #expect(printed.contains("as they were just before \(accident.gtid)"), "\(printed)")
                try await shop.expect(accident, in: "shop_restored")

                try await primary.execute("DROP DATABASE shop_restored")
                try await primary.query(contentsOf: file)
                try await shop.expect(accident, in: "shop_restored")

                try await primary.execute("DROP DATABASE shop_restored")
                try await shop.recover(spare.name, from: dump, before: accident)
                let fromSpare = ["--spare", shop.site.url(of: spare.name, user: "root")] + shop.into
                try await shop.expectRefusal(tables + ["shop.absent"] + fromSpare, naming: "there is no restorable table shop.absent")
                try await shop.restore(tables + fromSpare)
                try await shop.expect(accident, in: "shop_restored")

                try await primary.execute("DROP DATABASE shop_restored")
                try await shop.waitUntilStored(["--for", "archive"])
                await shop.site.node.kill()
                try await shop.restore(
                    tables + ["--backup", try await shop.compress(dump, with: "gzip"), "--from", shop.site.place.url] + shop.into)
                try await shop.expect(accident, in: "shop_restored")

                try await shop.run(scriptIn: printed)
                try await shop.expect(accident, in: "shop")
                try await primary.execute("DELETE FROM crm.customers WHERE id = 1; INSERT INTO shop.coupons (id, code) VALUES (5, 'new')")
                #expect(
                    try await primary.query("SELECT code FROM shop.coupons ORDER BY id") == [["winter"], ["NEW"]], "the key and the trigger"
                )
            }
        }

        @Test(
            "the rows of a truncated table and of a dropped partition are merged with newer ones, and a repeated command makes no second copy"
        )
        func merged() async throws {
            let shop = try await BackedUpShop()
            let primary = shop.primary
            try await shop.sell {
                let (copy, truncated) = try await shop.useCoupons { clients in
                    let copy = try await shop.copyDataDirectory()
                    try await clients.waitForCommits(3)
                    return (copy, try await shop.lose([.coupons], by: "TRUNCATE shop.coupons"))
                }
                let files = try await Self.listing(of: copy)
                try await primary.execute(
                    "INSERT INTO shop.coupons (id, code) VALUES (1, 'same id'), (7, 'summer'); INSERT INTO shop.visits VALUES (3)")
                let dropped = try await shop.lose([.visits], by: "ALTER TABLE shop.visits DROP PARTITION early")
                try await primary.execute("DELETE FROM shop.visits WHERE id = 11; INSERT INTO shop.visits VALUES (12)")
                func restore(_ table: String, exiting code: Int32 = 0) async throws -> Report.Table {
                    try #require(
                        try Report(try await shop.restore([table, "--backup", copy, "--output", "json"] + shop.into, exiting: code)).tables
                            .first)
                }

                let coupons = try await restore("shop.coupons", exiting: 5)
                #expect(coupons.rows == 4 && coupons.collidingRows == 2)
                #expect(try await restore("shop.coupons", exiting: 5).restoredAs == "shop_restored.coupons")
                #expect(try await primary.query("SHOW DATABASES LIKE 'shop_restored%'") == [["shop_restored"]])
                try await shop.expect(truncated, in: "shop_restored")
                #expect(try await primary.query(try #require(coupons.collisions)).map { $0[0] }.sorted() == ["1", "2"])
                try await shop.run(printed: coupons.merge)
                #expect(
                    try await primary.value("SELECT GROUP_CONCAT(code ORDER BY id) FROM shop.coupons") == "same id,autumn,winter,summer")

                let visits = try await restore("shop.visits")
                try await shop.expect(dropped, in: "shop_restored")
                try await shop.run(printed: visits.merge)
                #expect(
                    try await primary.value("SELECT GROUP_CONCAT(id ORDER BY id) FROM shop.visits") == "1,2,3,12",
                    "11 was deleted on purpose")
                #expect(try await Self.listing(of: copy) == files, "the backup is not changed")
            }
        }

        @Test("an encrypted table is loaded without opening the keyring of the machine's MySQL")
        func keyring() async throws {
            try await MySQLRelease.v84.require()
            let home = try #require(try await RealServers.home(of: .v84))
            let shop = try await BackedUpShop(release: .v84)
            let (folder, files) = (shop.site.folder, FileManager.default)
            let stock = try String(contentsOfFile: "\(home)/stock/mysqld", encoding: .utf8)
            let match = stock.firstMatch(of: /--basedir=(\S+)/)
            let base = try #require(match.map { String($0.1) })
            for (place, name) in [("bin", "mysqld"), ("lib/plugin", "component_keyring_file.so")] {
                try files.createSymbolicLink(atPath: folder.path(name), withDestinationPath: "\(base)/\(place)/\(name)")
            }
            _ = try folder.write(#"{"components": "file://component_keyring_file"}"#, to: "mysqld.my")
            _ = try folder.write(#"{"path": "\#(folder.path("keyring"))", "read_only": false}"#, to: "component_keyring_file.cnf")
            let script = stock.replacing("\(base)/bin", with: folder.path).replacing("\(base)/lib/plugin", with: folder.path)
            let wrapper = try folder.write(script, to: "wrapper")
            try files.setAttributes([.posixPermissions: 0o700], ofItemAtPath: wrapper)

            // The primary of the tests has no keyring, so only its dump has an encrypted table.
            try await shop.primary.execute("ALTER TABLE crm.customers COMMENT 'encrypted'")
            let dump = try await shop.dump()
            try await Command.succeed("/bin/sed", ["-i", "s/COMMENT='encrypted'/ENCRYPTION='Y'/", dump])
            let accident = try await shop.lose([.coupons], by: "DROP TABLE shop.coupons")
            try await shop.restore(["shop.coupons", "--backup", dump, "--mysqld", wrapper] + shop.into)
            try await shop.expect(accident, in: "shop_restored")
            #expect(!files.fileExists(atPath: folder.path("keyring")), "a server creates the file when it opens it")

            // A machine without a keyring can load the table, too.
            try await shop.primary.execute("DROP DATABASE shop_restored")
            try await shop.restore(["shop.coupons", "--backup", dump] + shop.into)
            try await shop.expect(accident, in: "shop_restored")
        }

        /// The name, size and time of each file.
        private static func listing(of folder: String) async throws -> String {
            try await Command.succeed("/usr/bin/find", [folder, "-printf", "%p %s %T@\n"]).text
        }

        @Test("a backup or a machine that cannot give the table is refused with the cause, and nothing is changed")
        func refusals() async throws {
            let shop = try await BackedUpShop()
            let (primary, folder) = (shop.primary, shop.site.folder)
            func expect(_ cause: String, _ backup: String, _ options: [String] = []) async throws {
                try await shop.expectRefusal(["shop.coupons", "--backup", backup] + options + shop.into, naming: cause)
            }
            func cutOff(_ path: String) throws -> String {
                let bytes = try Data(contentsOf: URL(filePath: path))
                return try folder.write(Array(bytes.prefix(bytes.count * 9 / 10)), "cut-off")
            }
            let old = try await shop.dump(to: "old.sql")
            try await shop.fillSegments()
            try await shop.waitUntilStored()
            let dump = try await shop.dump()
            let withoutGTIDs = try await shop.dump(to: "no-gtids.sql", options: ["--set-gtid-purged=OFF", "\(shop.positionOption)=0"])
            let withoutPosition = try await shop.dump(to: "no-position.sql", options: ["\(shop.positionOption)=0"])
            let accident = try await shop.lose([.coupons], by: "TRUNCATE shop.coupons")
            let new = try await shop.dump(to: "new.sql")
            try await shop.waitUntilStored()
            try await shop.site.waitFor("the first segments to be purged") {
                try await shop.site.insist("purge", "--keep-bytes", "1", "--yes", after: ["needs_unknown"])
                return try shop.site.node.segmentFiles.count
            } until: {
                $0 == 1
            }

            try await expect("is truncated", try cutOff(dump))
            try await expect("is truncated", try cutOff(try await shop.compress(dump, with: "gzip")))
            try await shop.expectRefusal(["--drill", "--dry-run", "--backup", try cutOff(dump)], naming: "is truncated")
            try await shop.restore(["--drill", "--dry-run", "--backup", dump])
            try await expect("has no GTID set", withoutGTIDs)
            try await expect("without --source-data", withoutPosition)
            try await expect("is too old", old)
            try await expect("if the incident was before the backup, use an older backup", new)
            try await expect("is too new", new, ["--before", accident.gtid])
            try await expect("\(folder.path("mysqld")) was not found", dump, ["--mysqld", folder.path("mysqld")])
            // A clone ends the server's locks on most of its files.
            let copy = try await shop.copyDataDirectory()
            try await expect("a running server", primary.folder.path("data"))
            if await SmallDisk.isPermitted() {
                let place = try TemporaryFolder("small")
                let disk = try await SmallDisk(on: place.path, bytes: 48 << 20)
                try await expect("is full", dump, ["--temp-dir", disk.path])
                try await expect("for a working copy", copy, ["--temp-dir", disk.path])
                #expect(try place.names == [])
                withExtendedLifetime(disk) {}
            }
            try await primary.execute("SET GLOBAL read_only = ON")
            try await expect("is read-only", dump)
        }
    }
}
