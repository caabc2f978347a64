import Foundation
import TestSupport
import Testing

extension IntegrationTests {
    /// `KINGBUS_CASES=30` runs more seeds, from `KINGBUS_FIRST_SEED` on, and `KINGBUS_SEED=N` one. `scripts/test --mysql` chooses the release.
    @Suite("Restores from real backups, whole and damaged", .serialized) struct LiveRestore {
        @Test("a random backup gives the model's rows or is refused before the load, and after the script production equals the model")
        func random() async throws {
            func number(_ name: String) -> UInt64? { ProcessInfo.processInfo.environment[name].flatMap { UInt64($0) } }
            let (first, count) = (number("KINGBUS_FIRST_SEED") ?? 1, number("KINGBUS_CASES") ?? (isLongRun ? 30 : 1))
            let seeds = number("KINGBUS_SEED").map { $0..<$0 + 1 } ?? first..<first + count
            let shop = try await BackedUpShop()
            var outcomes: [RestoreCase.Outcome] = []
            for seed in seeds {
                var trial = RestoreCase(seed: seed, at: shop)
                do { outcomes.append(try await trial.run()) } catch {
                    Issue.record("KINGBUS_SEED=\(seed) scripts/test --filter LiveRestore\n\(trial.story.joined(separator: "\n"))\n\(error)")
                    continue
                }
                if outcomes.last == .refused { print("LiveRestore, seed \(seed): \(trial.story.last ?? "")") }
            }
            let restored = outcomes.count { $0 == .restored }
            print(
                "LiveRestore on \(shop.primary.release): of \(seeds.count) cases, \(restored) restored and \(outcomes.count - restored) refused"
            )
            #expect(seeds.count < 4 || restored >= seeds.count * 9 / 10)
        }

        @Test("mydumper gives each column type back exactly, or the refusal names the column and its option")
        func columnTypes() async throws {
            try await MySQLRelease.v80.require()
            let shop = try await BackedUpShop(release: .v80)
            try await shop.addTypes(as: .plainTypes)
            try await shop.primary.execute(
                """
                USE shop; CREATE TABLE dated (id INT PRIMARY KEY, created DATETIME DEFAULT CURRENT_TIMESTAMP, hidden INT INVISIBLE);
                INSERT INTO dated (id, created, hidden) VALUES (1, '2019-03-04 05:06:07', 7);
                CREATE TABLE unseen (id INT PRIMARY KEY, hidden INT INVISIBLE); INSERT INTO unseen (id, hidden) VALUES (1, 7);
                CREATE TABLE labels (id INT PRIMARY KEY, label ENUM('blau', 'grün'), size CHAR(9) DEFAULT 'größe') CHARSET latin1;
                INSERT INTO labels (id, label) VALUES (1, 'grün'); CREATE TABLE `x-schema` (id INT PRIMARY KEY); INSERT INTO `x-schema` VALUES (7);
                CREATE TABLE cleared (id INT PRIMARY KEY, label ENUM('a')); INSERT IGNORE INTO cleared VALUES (1, 'b');
                CREATE TABLE computed (id INT PRIMARY KEY, word CHAR(4), third DECIMAL(3, 1) AS (id / 3) STORED, cut CHAR(1) AS (word) STORED);
                SET sql_mode = ''; INSERT INTO computed (id, word) VALUES (1, 'long')
                """)
            guard let folder = try await shop.runMydumper() else { return }
            let dump = try await shop.dump()
            let accident = try await shop.lose([.plainTypes], by: "DROP TABLE shop.types")
            try await shop.restore(["shop.types", "--backup", folder] + shop.into)
            try await shop.expect(accident, in: "shop_restored")

            try await shop.primary.execute("DROP DATABASE shop_restored; DROP TABLE shop.labels, shop.`x-schema`")
            try await shop.waitUntilStored()
            try await shop.restore(["shop.labels", "shop.x-schema", "--backup", folder] + shop.into)
            let found = try await shop.primary.query(
                "USE shop_restored; INSERT INTO labels (id, label) VALUES (2, 2); SELECT HEX(label), HEX(size) FROM labels; TABLE `x-schema`"
            )
            #expect(found == [["6772FC6E", "6772F6DF65"], ["6772FC6E", "6772F6DF65"], ["7"]])

            let drill = ["--drill", "--backup", folder]
            let refused = try await shop.tryRestore(drill)
            let causes = [
                "no values for shop.dated.created, shop.unseen.hidden,", "load: shop.cleared.label", "--trust columns", "--trust values",
            ]
            #expect(refused.status == .code(1) && causes.allSatisfy(refused.errors.contains), "\(refused.errors)")
            #expect(!refused.errors.contains("computed"), "\(refused.errors)")
            let trusted = try await shop.restore(drill + ["--trust", "columns", "--trust", "values", "--exclude", "shop.unseen"]).text
            #expect(trusted.contains("Accepted with --trust columns: the backup has no values for shop.dated.created."), "\(trusted)")

            #expect(try await !shop.restore(["--drill", "--backup", dump, "--exclude", "shop.cleared"]).text.contains("Accepted"))
            try await Command.succeed("/bin/sed", ["-i", "s/(1,'spring'/(1,'longer than the column can be'/", dump])
            try await shop.expectRefusal(["--drill", "--backup", dump, "--exclude", "shop.cleared"], naming: "load: shop.coupons.code")
        }

        @Test("a row of 20 MB comes back from a file and from a pipe")
        func longRow() async throws {
            let shop = try await BackedUpShop()
            try await shop.primary.execute("INSERT INTO other.notes VALUES (1, REPEAT(UUID(), 560000))")
            let dump = try await shop.dump(options: ["--max-allowed-packet=64M"])
            let wanted = try await shop.primary.value("SELECT CRC32(note) FROM other.notes")
            try await shop.primary.execute("DROP TABLE other.notes")
            try await shop.waitUntilStored()
            for backup in [dump, "-"] {
                let result = try await shop.tryRestore(["other.notes", "--backup", backup] + shop.into, input: dump)
                try #require(result.status == .code(0), "\(result.errors)")
                #expect(
                    try await shop.primary.query("SELECT CRC32(note) FROM other_restored.notes; DROP DATABASE other_restored") == [[wanted]]
                )
            }
        }

        @Test("a backup that lacks a file does not give that table, and still gives the others")
        func lostFiles() async throws {
            try await MySQLRelease.v80.require()
            let shop = try await BackedUpShop(release: .v80)
            func remove(_ path: String) throws { try FileManager.default.removeItem(atPath: path) }
            try await shop.primary.execute(
                "INSERT INTO shop.orders VALUES \((1...600).map { "(\($0))" }.joined(separator: ", ")); ANALYZE TABLE shop.orders")
            let shell = shop.site.folder.path("shell")
            try await ShellDumpImitation(server: shop.primary, database: "shop", folder: shell).write()
            let (copy, folder) = (shop.site.folder.path("copy"), try await shop.runMydumper(options: ["--rows=200"]))
            // InnoDB itself refuses a missing file if its redo log has changes for that file, so the server is shut down for the copy.
            try await shop.primary.stop()
            try await Command.succeed("/bin/cp", ["-r", "--sparse=always", shop.primary.folder.path("data"), copy])
            try await shop.primary.start()
            try await shop.primary.execute("INSERT INTO shop.visits VALUES (3)")
            try await shop.waitUntilStored()

            // The parent of shop.coupons is in another database.
            let fromShell = ["--drill", "shop.orders", "shop.visits", "--backup", shell]
            try await shop.restore(fromShell)
            try await Command.succeed("/bin/cp", ["\(shell)/shop@orders@@3.tsv.zst", "\(shell)/shop@orders@1.tsv.zst"])
            try await shop.expectRefusal(fromShell, naming: "shop.orders has 400 rows instead of 600")
            try remove("\(shell)/shop@orders@1.tsv.zst")
            try remove("\(shell)/shop@visits.sql")
            try await shop.expectRefusal(
                fromShell,
                naming: "shop.orders is missing a data file whose name starts with shop@orders@, shop.visits is missing its table")

            try remove("\(copy)/other")
            try await shop.expectRefusal(["--drill", "--backup", copy], naming: "other.notes cannot be opened")
            try await shop.restore(["--drill", "--backup", copy, "--exclude", "other.notes"])

            guard let folder else { return }
            // Later releases of mydumper note this count.
            let metadata = "[`shop`.`orders`]\nreal_table_name=orders\nrows = 600\n\n"
            _ = try shop.site.folder.write(shop.site.folder.text("mydumper/metadata") + metadata, to: "mydumper/metadata")
            let drill = ["--drill", "--backup", folder]
            try await shop.restore(drill)
            try remove("\(folder)/shop.visits-schema.sql")
            try await shop.expectRefusal(drill, naming: "add --exclude shop.visits")
            try remove("\(folder)/shop.orders.00001.sql")
            try await shop.expectRefusal(drill + ["--exclude", "shop.visits"], naming: "rows instead of 600")
            #expect(
                try await shop.restore(drill + ["--exclude", "shop.visits", "--trust", "rows"]).text.contains("Accepted with --trust rows"))
        }
    }
}
