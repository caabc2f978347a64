import Foundation
import TestSupport
import Testing

extension IntegrationTests {
    @Suite("Restore at sites with habits", .serialized) struct RestoreHabits {
        @Test(
            "the private server takes what the primary has taken, loads only what is needed, and its script runs in a strict session")
        func oldSchema() async throws {
            let shop = try await BackedUpShop(options: ["--loose-restrict-fk-on-non-standard-key=OFF", "--default-time-zone=+08:00"])
            let primary = shop.primary
            let wide = (1...200).map { "c\($0) CHAR(60) CHARSET latin1" }.joined(separator: ", ")
            try await primary.execute(
                """
                USE shop; SET sql_mode = 'ALLOW_INVALID_DATES,NO_AUTO_VALUE_ON_ZERO', innodb_strict_mode = OFF;
                CREATE USER app; GRANT ALL ON shop.* TO app; CREATE TABLE items (row_id INT PRIMARY KEY, id INT, KEY (id), \(wide));
                CREATE TABLE uses (id INT PRIMARY KEY AUTO_INCREMENT, item INT, day DATE NOT NULL DEFAULT '0000-00-00', paid TIMESTAMP NULL,
                    FOREIGN KEY (item) REFERENCES items (id));
                CREATE TRIGGER dated BEFORE INSERT ON uses FOR EACH ROW SET NEW.item = IF(NEW.item = 0, LENGTH('a\nb'),\nNEW.item);
                INSERT INTO items (row_id, id) VALUES (1, 1), (2, 1), (3, 3); INSERT INTO uses VALUES (0, 1, '2020-02-31', '2026-06-01 12:00');
                CREATE DEFINER = app VIEW valid AS SELECT * FROM uses; CREATE TABLE doubled (id INT, twice INT AS (2 * id)); INSERT INTO doubled (id) VALUES (4)
                """)
            let dump = try await shop.dump(options: ["--set-gtid-purged=OFF", "--skip-tz-utc"], of: ["--databases", "shop", "crm"])
            // So mariadb-dump 10.11 writes a generated column.
            try await Command.succeed("/bin/sed", ["-i", "s/^INSERT INTO `doubled` .*/INSERT INTO `doubled` VALUES (4,8);/", dump])
            try await primary.execute(
                """
                USE shop; CREATE DEFINER = app VIEW counted AS SELECT COUNT(*) n FROM valid; CREATE VIEW notes AS SELECT * FROM other.notes;
                INSERT INTO uses VALUES (2, 3, '2020-01-01', '2026-06-01 12:00'); INSERT INTO orders VALUES (1); DROP TABLE uses
                """)
            try await shop.waitUntilStored()
            let zone = ["--backup", dump, "--backup-time-zone", "+08:00"]
            try await shop.expectRefusal(["shop.uses", "--backup", dump] + shop.into, naming: "--backup-time-zone")
            let file = shop.site.folder.path("uses.sql")
            let one = try await shop.restore(["shop.uses", "--dump", file] + zone).text
            #expect(one.contains("The restore needs shop.uses.") && one.contains("starts from the primary's binlog position"), "\(one)")
            let all = try await shop.restore(["shop.*"] + zone + shop.into).text
            #expect(all.contains("were skipped") && all.contains("other") && !all.contains("`counted`"), "\(all)")

            #expect(try await primary.query("SELECT * FROM shop_restored.doubled") == [["4", "8"]])

            try await primary.execute("DROP DATABASE shop_restored; SET GLOBAL sql_mode = 'TRADITIONAL', sql_safe_updates = ON")
            try await primary.query(contentsOf: file)
            try await shop.run(printed: [try await Command.succeed("/bin/sed", ["-n", "s/^--   //p", file]).text])
            try await primary.execute("INSERT INTO shop.uses (id, item, day) VALUES (9, 0, '2020-01-01')")
            let rows = try await primary.query("SELECT id, item, day, HOUR(paid) FROM shop.uses").map { $0.joined(separator: " ") }
            #expect(rows == ["0 1 2020-02-31 12", "2 3 2020-01-01 12", "9 3 2020-01-01 NULL"])
            await #expect(throws: (any Error).self) { try await primary.execute("DELETE FROM shop.items WHERE row_id = 3") }
        }

        @Test("the last lines name the rest of a migration, and their wider command brings all of it back")
        func migration() async throws {
            let shop = try await BackedUpShop()
            try await shop.primary.execute(
                """
                USE shop; CREATE TABLE gifts (id INT PRIMARY KEY); CREATE TABLE steps (id INT PRIMARY KEY);
                CREATE TABLE gift_tags (id INT PRIMARY KEY, gift INT, FOREIGN KEY (gift) REFERENCES gifts (id));
                ALTER TABLE orders ADD gift INT, ADD CONSTRAINT wrapped FOREIGN KEY (gift) REFERENCES gifts (id);
                INSERT INTO gifts VALUES (4); INSERT INTO gift_tags VALUES (1, 4); INSERT INTO orders VALUES (1, 4)
                """)
            let dump = try await shop.dump()
            try await shop.primary.execute(
                """
                USE shop; DROP TABLE gift_tags; INSERT INTO gifts VALUES (5); ALTER TABLE orders DROP FOREIGN KEY wrapped; ALTER TABLE orders DROP gift; DROP TABLE gifts;
                INSERT INTO steps VALUES (1)
                """)
            try await shop.waitUntilStored()
            let narrow = try await shop.restore(["shop.gifts", "--backup", dump] + shop.into).text
            let last = narrow.split(separator: "\n").suffix(8).joined(separator: "\n")
            let notes = ["DROP TABLE `gift_tags`", "orders DROP gift", "shop.steps", "copies of shop.gifts therefore lack later row"]
            #expect(notes.allSatisfy(last.contains), "\(narrow)")

            let words = try #require(narrow.split(separator: "\n").last).split(separator: " ").map { String($0.filter { $0 != "'" }) }
            let start = try #require(words.firstIndex(of: "restore"))
            let wide = try await shop.restore(Array(words[(start + 1)...])).text
            #expect(!wide.contains("run this instead"), "\(wide)")
            try await shop.run(scriptIn: wide)
            let joined = "USE shop; SELECT g.id FROM gifts g JOIN gift_tags t ON t.gift = g.id JOIN orders o ON o.gift = g.id"
            #expect(try await shop.primary.query(joined) == [["4"]])
            #expect(try await shop.primary.query("SHOW CREATE TABLE shop.orders")[0][1].contains("CONSTRAINT `wrapped`"))
        }

        @Test("a compressed XA transaction of 20 MB is left out if it has only other tables, and counts if its last row is selected")
        func compressedXA() async throws {
            let shop = try await BackedUpShop(options: ["--binlog-transaction-compression=ON"])
            try await shop.primary.execute("CREATE TABLE shop.paid (id INT PRIMARY KEY); CREATE TABLE other.noise (bytes BLOB)")
            let dump = try await shop.dump()
            let noise =
                "INSERT INTO other.noise WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 142)"
                + " SELECT RANDOM_BYTES(1024) FROM n a, n b"
            for (id, rows) in [(1, noise), (2, "\(noise); INSERT INTO shop.paid VALUES (2)")] {
                try await shop.primary.execute("XA START '\(id)'; \(rows); XA END '\(id)'; XA PREPARE '\(id)'; XA COMMIT '\(id)'")
            }
            try await shop.primary.execute("DROP TABLE shop.paid")
            try await shop.waitUntilStored()
            try await shop.restore(["shop.paid", "--backup", dump] + shop.into)
            #expect(try await shop.primary.query("SELECT id FROM shop_restored.paid") == [["2"]])
        }

        @Test("XA transactions of other tables do not stop a restore, and those of its table count")
        func xaTransactions() async throws {
            let shop = try await BackedUpShop()
            func prepare(_ id: Int, _ tables: String...) -> String {
                let inserts = tables.map { "INSERT INTO \($0) (id) VALUES (\(id))" }.joined(separator: "; ")
                return "XA START '\(id)'; \(inserts); XA END '\(id)'; XA PREPARE '\(id)'"
            }
            try await shop.primary.execute("CREATE TABLE shop.paid (id INT PRIMARY KEY)")
            let dump = try await shop.dump()
            try await shop.primary.execute(
                """
                \(prepare(901, "shop.orders")); \(prepare(902, "other.notes", "shop.paid")); XA COMMIT '901'; XA COMMIT '902';
                \(prepare(903, "other.notes")); XA ROLLBACK '903'; \(prepare(904, "shop.paid")); XA ROLLBACK '904';
                \(prepare(905, "shop.orders").replacing("XA PREPARE", with: "XA COMMIT")) ONE PHASE; \(prepare(906, "other.notes"));
                DROP TABLE shop.paid; XA COMMIT '906'
                """)
            try await shop.waitUntilStored()
            _ = try await shop.restore(["shop.paid", "--backup", dump] + shop.into)
            #expect(try await shop.primary.query("SELECT id FROM shop_restored.paid") == [["902"]])
        }

        @Test(
            "the script fills columns that were added again by hand, adds a partition of a list, and keeps triggers that the backup lacks")
        func repairedByHand() async throws {
            let shop = try await BackedUpShop()
            try await shop.primary.execute(
                """
                USE shop; CREATE TABLE people (id INT PRIMARY KEY, state ENUM('new', 'paid') NOT NULL, email VARCHAR(40), code INT NOT NULL UNIQUE, KEY (state, id));
                INSERT INTO people VALUES (1, 'paid', 'ann@example.com', 1), (2, 'new', 'bob@example.com', 2), (3, 'new', '', 3);
                CREATE TABLE zones (id INT, name CHAR(9), UNIQUE (id, name(2))) PARTITION BY LIST (id) (PARTITION a VALUES IN (1), PARTITION b VALUES IN (2, 3));
                INSERT INTO zones VALUES (1, 'a'), (3, 'c'); CREATE TRIGGER kept BEFORE DELETE ON orders FOR EACH ROW DO 0
                """)
            // The search for that trigger needs more than its first part.
            try await shop.primary.execute(
                "CREATE TABLE shop.ticks (id INT);" + String(repeating: "INSERT INTO shop.ticks VALUES (1);", count: 1100))
            let dump = try await shop.dump(options: ["--skip-triggers"])
            try await shop.primary.execute(
                """
                USE shop; ALTER TABLE people DROP state, DROP email, DROP code; ALTER TABLE zones DROP PARTITION b;
                CREATE TABLE next LIKE orders; RENAME TABLE orders TO former, next TO orders; INSERT INTO people VALUES (4), (5);
                ALTER TABLE people ADD state ENUM('new', 'paid') NOT NULL, ADD email VARCHAR(3); UPDATE people SET state = 'paid' WHERE id = 3
                """)
            try await shop.waitUntilStored()
            let command = ["shop.people", "shop.zones", "shop.orders", "--backup", dump] + shop.into
            try await shop.expectRefusal(command, naming: "is missing the trigger shop.kept")
            let text = try await shop.restore(command + ["--trust", "objects"], exiting: 5).text
            let notes = ["now has a different type", "does not have the triggers kept", "and then run: ALTER"]
            #expect(notes.allSatisfy(text.contains), "\(text)")
            try await shop.run(scriptIn: text)
            let found = try await shop.primary.query(
                """
                USE shop; SELECT GROUP_CONCAT(state, code, IFNULL(email, '') ORDER BY id) FROM people; SELECT name FROM zones PARTITION (b);
                SELECT GROUP_CONCAT(column_name ORDER BY seq_in_index) FROM information_schema.statistics WHERE index_name = 'state' AND table_schema = 'shop';
                SELECT event_object_table FROM information_schema.triggers WHERE trigger_name = 'kept'
                """)
            #expect(found.map { $0[0] } == ["paid1,new2,paid3,new0,new0", "c", "state,id", "former"])
        }

        @Test(
            "of a folder the newest backup before the accident is used, the log is held for it, and SIGTERM leaves nothing")
        func nightlyBackups() async throws {
            let shop = try await BackedUpShop()
            let (primary, nights) = (shop.primary, shop.site.folder.path("nights"))
            try FileManager.default.createDirectory(atPath: nights, withIntermediateDirectories: true)
            for night in ["thursday", "friday"] {
                try await primary.execute("UPDATE shop.coupons SET uses = uses + 1")
                _ = try await shop.dump(to: "nights/\(night).sql")
            }
            let flushed = try await shop.dump(to: "flushed.sql", options: ["--set-gtid-purged=OFF", "--flush-logs"])
            let accident = try await shop.lose([.coupons], by: "TRUNCATE shop.coupons")
            _ = try await shop.dump(to: "nights/saturday.sql")
            try await shop.fillSegments()
            try await shop.waitUntilStored()
            try await shop.expectRefusal(["shop.coupons", "--backup", flushed] + shop.into, naming: "--trust position")
            try await shop.restore(["shop.coupons", "--backup", flushed, "--trust", "position", "--dry-run"])

            let command = ["shop.coupons", "--backup", nights] + shop.into
            func purging() async throws -> String { try await shop.site.cluster.control("purge", "--keep-bytes", "1", "--dry-run") }
            try await shop.killRestore(command, with: SIGTERM, at: "the private server") {
                try shop.scratchHas("data")
            } meanwhile: {
                let answer = try await purging()
                #expect(answer.contains("held back by the running command restore-"))
            }
            #expect(try shop.scratch.names == [])
            #expect(try await !purging().contains("running command"))
            #expect(try await shop.restore(command).text.contains("Using \(nights)/friday.sql"))
            try await shop.expect(accident, in: "shop_restored")
        }

        @Test("a data directory has the statements in the gaps of its GTIDs, and more than the note of XtraBackup says")
        func gaps() async throws {
            let logs = try TemporaryFolder("logs")
            let shop = try await BackedUpShop(options: ["--log-bin=\(logs.path)/binlog", "--innodb-flush-log-at-trx-commit=1"])
            let (primary, snapshot) = (shop.primary, shop.site.folder.path("snapshot"))
            try await primary.execute(
                "USE shop; FLUSH BINARY LOGS; DROP TABLE IF EXISTS rates; CREATE TABLE rates (cents INT); INSERT INTO rates VALUES (1)")
            let noted = try await primary.executedGTIDSet()
            try await primary.execute("INSERT INTO shop.rates VALUES (2)")
            primary.signal(SIGSTOP)
            try await Command.succeed("/bin/cp", ["-r", "--sparse=always", primary.folder.path("data"), snapshot])
            primary.signal(SIGCONT)
            try await primary.execute("INSERT INTO shop.rates VALUES (3); DROP TABLE shop.rates")
            try await shop.waitUntilStored()
            let command = ["shop.rates", "--backup", snapshot] + shop.into
            func expectRates() async throws {
                try await shop.restore(command)
                #expect(try await primary.query("SELECT * FROM shop_restored.rates; DROP DATABASE shop_restored") == [["1"], ["2"], ["3"]])
            }
            try await expectRates()
            // So it may be of a replica.
            try FileManager.default.removeItem(atPath: "\(snapshot)/auto.cnf")
            try await shop.expectRefusal(command, naming: "--trust gaps")
            _ = try shop.site.folder.write("binlog.000002\t197\t\(noted)\n", to: "snapshot/xtrabackup_binlog_info")
            _ = try shop.site.folder.write("backup_type = full-backuped\n", to: "snapshot/xtrabackup_checkpoints")
            try await shop.expectRefusal(command, naming: "on the copy")
            _ = try shop.site.folder.write("backup_type = full-prepared\n", to: "snapshot/xtrabackup_checkpoints")
            try await expectRates()
        }

        @Test("each selection has its own drill, which can leave out a table and compares the triggers")
        func drills() async throws {
            let shop = try await BackedUpShop()
            let compare = ["--drill", "--compare", shop.site.url(of: shop.primary.name, user: "root")]
            try await shop.primary.execute("CREATE TRIGGER shop.counted BEFORE INSERT ON shop.coupons FOR EACH ROW SET NEW.uses = 1")
            let dump = try await shop.dump(options: ["--ignore-table=shop.visits", "--skip-triggers"], of: ["--databases", "shop", "crm"])
            try await shop.primary.execute("INSERT INTO shop.visits VALUES (5)")
            try await shop.waitUntilStored()
            let drill = compare + ["shop.*", "--backup", dump, "--window", "7d"]
            try await shop.expectRefusal(
                compare + ["other.*", "--backup", try shop.site.folder.write("", to: "other.sql")], naming: "is empty")
            try await shop.expectRefusal(drill, naming: "add --exclude shop.visits")
            try await shop.expectRefusal(drill + ["--exclude", "shop.visits"], naming: "the trigger shop.counted")
            try await shop.restore(drill + ["--exclude", "shop.visits", "--trust", "objects"])
            let status = try await shop.site.cluster.tryControl(["status"]).text
            #expect(status.contains("other.*: the last drill failed") && status.contains("excluded: shop.visits"), "\(status)")
            try await shop.restore(["--drill", "--forget", "other.*"])
            let later = try await shop.site.cluster.tryControl(["status"]).text
            #expect(later.contains("shop.*: recoverable") && !later.contains("drill_failed"), "\(later)")
        }
    }
}
