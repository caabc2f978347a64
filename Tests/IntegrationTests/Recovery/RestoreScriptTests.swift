import Foundation
import TestSupport
import Testing

extension IntegrationTests {
    @Suite("The recovery script at a site that goes on writing", .serialized) struct RestoreScript {
        @Test("the script keeps what was written after the incident, and stops at what has changed after the command")
        func laterChanges() async throws {
            let shop = try await BackedUpShop()
            try await shop.primary.execute(
                """
                USE shop; CREATE TABLE users (id INT UNSIGNED PRIMARY KEY, name CHAR(9), visits INT DEFAULT 0, iban CHAR(9), KEY (name, iban));
                INSERT INTO users (id, name, iban) VALUES (1, 'ann', 'A'), (4000000000, 'bob', 'B'), (3, 'cy', 'C'), (4, 'di', 'D');
                CREATE TABLE phones (id INT PRIMARY KEY, home CHAR(9), work CHAR(9), fee DECIMAL(4, 1), fax INT);
                INSERT INTO phones VALUES (1, 'h1', 'w1', 1.5, 1), (2, 'h2', 'w2', 2.5, 2);
                CREATE TABLE states (code CHAR(2) PRIMARY KEY, state CHAR(9), made DATETIME DEFAULT CURRENT_TIMESTAMP);
                INSERT INTO states VALUES ('a', 'new', '2001-01-01'), ('b', 'new', '2002-01-01'), ('c', 'paid', '2003-01-01'), ('d', 'new', NULL), ('e', 'new', NULL);
                CREATE TABLE hits (page INT); INSERT INTO hits VALUES (1), (1)
                """)
            let dump = try await shop.dump()
            try await shop.primary.execute(
                """
                USE shop; ALTER TABLE users DROP iban; TRUNCATE phones; ALTER TABLE states DROP state, DROP made; TRUNCATE hits;
                ALTER TABLE users ADD shard INT FIRST, CHANGE name login CHAR(9); UPDATE users SET visits = 1 WHERE id = 1;
                DELETE FROM users WHERE id = 4000000000; INSERT INTO users (id, login) VALUES (4000000000, 'bob');
                ALTER TABLE phones CHANGE home work CHAR(9), CHANGE work home CHAR(20), MODIFY fee DECIMAL(6, 2);
                ALTER TABLE states ADD (state CHAR(9) NOT NULL DEFAULT 'open', made DATETIME DEFAULT CURRENT_TIMESTAMP);
                UPDATE states SET state = 'sent' WHERE code <> 'c'; UPDATE states SET state = 'open', made = '2020-01-01' WHERE code = 'b';
                ALTER TABLE states ALTER state SET DEFAULT 'sent'
                """)
            try await shop.waitUntilStored()
            let text = try await shop.restore(["shop.users", "shop.phones", "shop.states", "shop.hits", "--backup", dump] + shop.into).text
            let changes = [
                ("ALTER TABLE phones MODIFY work CHAR(1)", "columns of shop.phones", "ALTER TABLE phones MODIFY work CHAR(9)"),
                ("CREATE TRIGGER added BEFORE UPDATE ON users FOR EACH ROW DO 0", "triggers of shop.users", "DROP TRIGGER added"),
                ("INSERT INTO hits VALUES (1), (1)", "shop.hits already has", "DELETE FROM hits"),
            ]
            for (change, reason, undo) in changes {
                try await shop.primary.execute("USE shop; \(change)")
                let before = try await shop.production()
                try await shop.expectStop(ofScriptIn: text, naming: reason)
                #expect(try await shop.production() == before, "\(change)")
                try await shop.primary.execute("USE shop; \(undo)")
            }

            try await shop.primary.execute(
                """
                USE shop; UPDATE users SET visits = 2 WHERE id = 3; DELETE FROM users WHERE id = 4; INSERT INTO users (id, login) VALUES (4, 'eve')
                """)
            try await shop.expectStop(ofScriptIn: text, naming: "rows of shop.users have changed meanwhile")
            #expect(try await rows("SELECT login, iban FROM users ORDER BY id", at: shop) == "ann A;cy C;eve NULL;bob NULL")
            #expect(try await rows("SELECT id, work, home, fee FROM phones", at: shop) == "1 h1 w1 1.50;2 h2 w2 2.50")
            #expect(try await rows("SELECT state, YEAR(made) FROM states", at: shop) == "sent 2001;open 2020;paid 2003;sent NULL;sent NULL")
            #expect(try await rows("SELECT page FROM hits", at: shop) == "1;1")
        }

        @Test("if rows or values stay out, the copies are delivered, the exit code is 5, and the script writes nothing wrong")
        func incomplete() async throws {
            let shop = try await BackedUpShop()
            try await shop.primary.execute(
                """
                USE shop; CREATE TABLE carts (id INT PRIMARY KEY AUTO_INCREMENT, name CHAR(9)); INSERT INTO carts (name) VALUES ('old1'), ('old2');
                CREATE TABLE picks (id INT PRIMARY KEY, cart INT, FOREIGN KEY (cart) REFERENCES carts (id)); INSERT INTO picks VALUES (7, 1);
                CREATE TABLE names (id INT PRIMARY KEY, name VARCHAR(20)); INSERT INTO names VALUES (1, 'a-rather-long-name');
                CREATE TABLE fees (id INT PRIMARY KEY, fee DECIMAL(4, 2)); INSERT INTO fees VALUES (1, 1.25);
                CREATE TABLE banks (id INT PRIMARY KEY, iban TEXT); INSERT INTO banks VALUES (1, 'A'), (2, 'B');
                CREATE TABLE memos (id INT PRIMARY KEY, name TEXT, note TEXT); INSERT INTO memos VALUES (1, 'ann', 'A'), (2, 'bob', 'B');
                CREATE TABLE slots (id INT PRIMARY KEY, name TEXT); INSERT INTO slots VALUES (1, 'old'), (2, 'old');
                CREATE TABLE sizes (id INT PRIMARY KEY, size FLOAT); INSERT INTO sizes VALUES (1, 1.2345678);
                CREATE TABLE moods (id INT PRIMARY KEY, mood ENUM('what?', 'ok👍'))
                """)
            let dump = try await shop.dump()
            try await shop.primary.execute(
                """
                USE shop; SET foreign_key_checks = 0; TRUNCATE carts; TRUNCATE picks; TRUNCATE names; TRUNCATE fees; TRUNCATE slots;
                ALTER TABLE banks DROP iban; ALTER TABLE memos DROP note; DROP TABLE moods, sizes; INSERT INTO carts (name) VALUES ('new');
                ALTER TABLE carts MODIFY name CHAR(20); ALTER TABLE names MODIFY name VARCHAR(8); ALTER TABLE fees MODIFY fee DECIMAL(4, 1); UPDATE banks SET id = 20 WHERE id = 2;
                SET binlog_format = STATEMENT; REPLACE INTO memos VALUES (2, 'eve')
                """)
            try await shop.waitUntilStored()
            let tables = ["carts", "picks", "names", "fees", "banks", "memos", "slots", "sizes", "moods"]
            let command = tables.map { "shop.\($0)" } + ["--backup", dump] + shop.into
            try await shop.expectRefusal(command, naming: "member of shop.moods.mood contains a ?")
            let text = try await shop.restore(command + ["--trust", "characters"], exiting: 5).text
            let findings = [
                "1 restored row of shop.carts stays out", "no rows into shop.picks", "`name` varchar(20)", "`fee` decimal(4,2)",
                "No row of shop.banks matches the key (id) of 1", "1 row of shop.memos gets no", "Values of shop.sizes.size",
                "Accepted with --trust characters",
            ]
            #expect(findings.filter { !text.contains($0) } == [], "\(text)")
            #expect(try await rows("SELECT name FROM shop_restored.carts", at: shop) == "old1;old2")

            try await shop.primary.execute("INSERT INTO shop.slots VALUES (1, 'new')")
            try await shop.expectStop(ofScriptIn: text, naming: "Some rows of shop.slots are not restored")
            let wanted = [
                "carts": "1 new;2 old2", "picks": "", "names": "", "fees": "", "banks": "1 A;20 NULL", "memos": "1 ann A;2 eve NULL",
                "slots": "1 new;2 old",
            ]
            for (table, values) in wanted { #expect(try await rows("SELECT * FROM \(table)", at: shop) == values, "\(table)") }
        }

        @Test("a DELETE comes back with the rows that it has cascaded to, and other deleted rows stay deleted")
        func cascades() async throws {
            let shop = try await BackedUpShop()
            try await shop.primary.execute(
                """
                USE shop; CREATE TABLE buyers (id INT PRIMARY KEY, name CHAR(9)); INSERT INTO buyers (id) VALUES (1), (2), (3);
                CREATE TABLE carts (id INT PRIMARY KEY, buyer INT, FOREIGN KEY (buyer) REFERENCES buyers (id) ON DELETE CASCADE);
                CREATE TABLE picks (id INT PRIMARY KEY, cart INT, FOREIGN KEY (cart) REFERENCES carts (id) ON DELETE CASCADE);
                CREATE TABLE bills (buyer INT, FOREIGN KEY (buyer) REFERENCES buyers (id) ON UPDATE CASCADE);
                CREATE TRIGGER picked BEFORE INSERT ON picks FOR EACH ROW SET NEW.id = NEW.id + 100;
                INSERT INTO carts VALUES (11, 1), (12, 2), (13, 3); INSERT INTO picks VALUES (1, 11), (2, 12), (3, 13)
                """)
            let backup = ["--backup", try await shop.dump()] + shop.into
            func commit(_ statement: String) async throws -> String {
                let before = try await shop.primary.executedGTIDSet()
                try await shop.primary.execute("USE shop; \(statement)")
                try await shop.waitUntilStored()
                return try await shop.primary.value("SELECT GTID_SUBTRACT(@@GLOBAL.gtid_executed, '\(before)')")
            }
            let deletion = try await commit("DELETE FROM buyers WHERE id = 1")
            _ = try await commit(
                "UPDATE buyers SET name = 'later'; CREATE TABLE later (buyer INT, FOREIGN KEY (buyer) REFERENCES buyers (id))")
            let text = try await shop.restore(["shop.buyers", "--before", deletion] + backup).text
            #expect(text.contains("A DELETE cascades to shop.carts, shop.picks, so"), "\(text)")
            try await shop.primary.execute("DELETE FROM shop.carts WHERE id = 12")
            try await shop.run(scriptIn: text)
            let all = "SELECT id, name FROM buyers; SELECT id FROM carts; SELECT id FROM picks"
            #expect(try await rows(all, at: shop) == "1 NULL;2 later;3 later;11;13;101;103")

            let update = try await commit("UPDATE buyers SET name = 'wrong'")
            let updated = try await shop.restore(["shop.buyers", "--before", update] + backup, exiting: 5).text
            #expect(updated.contains("has updated rows of shop.buyers") && !updated.contains("A DELETE"), "\(updated)")

            _ = try await commit("CREATE TABLE hints (cart INT, FOREIGN KEY (cart) REFERENCES carts (id) ON DELETE SET NULL)")
            let second = try await commit("DELETE FROM buyers WHERE id = 1")
            _ = try await commit("DELETE FROM buyers WHERE id = 3")
            let mixed = try await shop.restore(["shop.buyers", "--before", second] + backup, exiting: 5).text
            #expect(mixed.contains("have deleted 1 row of shop.buyers") && mixed.contains("to NULL in shop.hints."), "\(mixed)")
            try await shop.run(scriptIn: mixed)
            #expect(try await rows(all, at: shop) == "1 wrong;2 wrong;11;101")

            let third = try await commit("DELETE FROM buyers WHERE id = 1")
            _ = try await commit("SET binlog_format = STATEMENT; DELETE FROM buyers WHERE id = 2")
            let unknown = try await shop.restore(["shop.buyers", "--before", third] + backup, exiting: 5).text
            #expect(unknown.contains("no rows into shop.buyers: other connections may have deleted"), "\(unknown)")
        }

        @Test("a comparison that the account may not run does not count as one without conflicts")
        func failedCount() async throws {
            let shop = try await BackedUpShop()
            try await shop.primary.execute(
                """
                USE shop; CREATE TABLE carts (id INT PRIMARY KEY, name CHAR(9)); INSERT INTO carts VALUES (1, 'old'), (2, 'old');
                CREATE TABLE banks (id INT PRIMARY KEY, name CHAR(9), iban TEXT); INSERT INTO banks VALUES (1, 'ann', 'A');
                SET sql_log_bin = 0; CREATE USER blind@'127.0.0.1'; GRANT INSERT, UPDATE, TRIGGER ON shop.* TO blind@'127.0.0.1';
                GRANT SELECT (name) ON carts TO blind@'127.0.0.1'; GRANT SELECT (name) ON banks TO blind@'127.0.0.1';
                GRANT ALL ON `shop\\_restored%`.* TO blind@'127.0.0.1'
                """)
            let dump = try await shop.dump()
            try await shop.primary.execute("USE shop; TRUNCATE carts; ALTER TABLE banks DROP iban; INSERT INTO carts VALUES (1, 'new')")
            try await shop.waitUntilStored()
            let into = ["--into", shop.site.url(of: shop.primary.name, user: "blind"), "--yes"]
            let text = try await shop.restore(["shop.carts", "shop.banks", "--backup", dump] + into, exiting: 5).text
            for finding in ["inserts no rows into shop.carts", "restores no values of shop.banks"] {
                #expect(text.contains("\(finding): the query that compares it with its copy has failed"), "\(text)")
            }
            #expect(!text.contains("INSERT INTO") && !text.contains("UPDATE `shop`"), "\(text)")
        }

        /// The rows of queries in the database `shop`, on one line.
        private func rows(_ queries: String, at shop: BackedUpShop) async throws -> String {
            try await shop.primary.query("USE shop; \(queries)").map { $0.joined(separator: " ") }.joined(separator: ";")
        }
    }
}
