import Foundation
import TestSupport
import Testing

/// Data and traffic for a site of ``Site/forRows(count:release:ownReleases:options:)``. Each trial leaves the site as it has found it.
struct RowTrials {
    /// The most differing tables that a server lists.
    private static let maxListed = 20
    /// Global settings that change what a careless query returns.
    private static let oddSettings = [
        "time_zone": "'+05:45'", "sql_mode": "'ANSI,NO_BACKSLASH_ESCAPES'", "sql_select_limit": "3", "max_join_size": "500",
        "group_concat_max_len": "4", "div_precision_increment": "0", "character_set_server": "latin1", "autocommit": "OFF",
        "transaction_isolation": "'SERIALIZABLE'", "max_allowed_packet": "1048576", "sql_quote_show_create": "OFF", "max_sort_length": "4",
        "show_gipk_in_create_table_and_information_schema": "OFF", "lc_messages": "'fr_FR'",
    ]

    let site: Site

    // MARK: - Types and keys

    func types() async throws {
        let tables = SampleTable.all(for: site.primary.release)
        try await site.withDatabase("kinds") {
            try await site.replicate(
                "USE kinds; SET sql_mode = '', time_zone = '+00:00'; " + tables.map(\.creation).joined(separator: "; "))
            try await site["db3"].execute("SET " + Self.oddSettings.map { "GLOBAL \($0) = \($1)" }.joined(separator: ", "))
            try await site.expectEqualRows()
            for start in stride(from: 0, to: tables.count, by: Self.maxListed) {
                let round = tables.dropFirst(start).prefix(Self.maxListed)
                var planted: [String: Int] = [:]
                for replica in site.replicas {
                    try await site.plant("USE kinds; " + round.map(\.damage).joined(separator: "; "), at: replica.name)
                    for table in round { planted["\(replica.name) kinds.\(table.name)"] = table.damagedRows }
                }
                let report = try await site.compareRows()
                let found = report.differences
                let mistakes = Set(found.keys).union(planted.keys).filter { found[$0] != planted[$0] }.sorted()
                #expect(mistakes.map { "\($0): found \(found[$0] ?? -1), planted \(planted[$0] ?? -1)" } == [])
                #expect(report.servers.flatMap(\.unproven) == [])
                for replica in site.replicas {
                    try await site.plant("USE kinds; " + round.map(\.repair).joined(separator: "; "), at: replica.name)
                }
                try await site.expectEqualRows()
            }
            try await site.waitFor("the alerts to end", site.rowAlerts, until: \.isEmpty)
        }
        try await site["db3"].execute("SET " + Self.oddSettings.keys.map { "GLOBAL \($0) = DEFAULT" }.joined(separator: ", "))
    }

    /// A dump rounds FLOAT values, and the server does not always parse a double in JSON to the same bits.
    func dumped() async throws {
        try await site.withDatabase("lab") {
            try await site.replicate(
                """
                CREATE TABLE lab.readings (id INT PRIMARY KEY, f FLOAT, d DOUBLE, j JSON, taken TIMESTAMP(6), raw BLOB, place POINT, n INT);
                INSERT INTO lab.readings SELECT i, SIN(i) * 1000, TAN(i), JSON_OBJECT('t', TAN(i), 'e', JSON_ARRAY(EXP(i / 97e0), i, 'é')),
                    FROM_UNIXTIME(1800000000 + i * 1.5), UNHEX(SHA2(i, 256)), POINT(COS(i), i), 0 FROM safe.numbers;
                CREATE TABLE lab.keyless (f FLOAT, d DOUBLE); INSERT INTO lab.keyless SELECT f, d FROM lab.readings
                """)
            let home = try #require(try await RealServers.home(of: site.primary.release))
            let options = ["--set-gtid-purged=OFF", "--hex-blob", "--skip-add-locks", "--single-transaction", "lab"]
            let dump = try await Command.succeed(
                "\(home)/stock/mysqldump", options + site.primary.clientOptions, environment: ["MYSQL_PWD": nil])
            let exact = "SELECT SUM(CRC32(CAST(f AS DOUBLE))) FROM lab.readings"
            for replica in site.replicas {
                try await site.plant("USE lab;\n\(dump.text)\nDO 0", at: replica.name)
                try #require(try await replica.value(exact) != site.primary.value(exact))
            }
            try await site.expectEqualRows()
            try await site.plant("UPDATE lab.readings SET n = 1 WHERE id = 1812", at: "db2")
            let report = try await site.compareRows()
            #expect(report.differences == ["db2 lab.readings": 1] && report.unproven.isEmpty, "\(report)")
            #expect(report["db2"]?.differences.first?.keys.map { $0.contains("id=1812") } == [true])
        }
    }

    // MARK: - Traffic

    /// In each table, the rows above 100 never change. db3 lags by two seconds.
    func hot() async throws {
        func table(_ name: String, _ more: String = "") -> String {
            """
            CREATE TABLE \(name) (id INT PRIMARY KEY, n INT\(more));
            INSERT INTO \(name) SELECT i, i FROM safe.numbers WHERE i BETWEEN 1 AND 1500
            """
        }
        let tables = [
            table("counters"), table("queue"), table("ledger"), table("carts"), table("codes", ", UNIQUE (n)"),
            table("lines_of_carts", ", FOREIGN KEY (n) REFERENCES carts (id) ON DELETE CASCADE"),
            table("labels", ", FOREIGN KEY (n) REFERENCES codes (n) ON UPDATE CASCADE"),
        ]
        let transactions: [@Sendable (Int) -> String] = [
            // A value that changes back looks untouched.
            { _ in "UPDATE counters SET n = -n WHERE id <= 20" },
            { "INSERT INTO queue VALUES (10000 + \($0), 0); DELETE FROM queue WHERE id > 10000 AND id < 10000 + \($0) - 40" },
            { number in
                let id = 1 + number % 50
                return """
                    DELETE FROM carts WHERE id = \(id); INSERT INTO carts VALUES (\(id), \(number));
                    INSERT INTO lines_of_carts VALUES (\(id), \(id))
                    """
            },
            { "UPDATE codes SET n = -n WHERE id = 1 + \($0) % 10" },
            { number in
                let name = "'entry \(number)'"
                return "XA START \(name); UPDATE ledger SET n = -n WHERE id <= 5; XA END \(name); XA PREPARE \(name); XA COMMIT \(name)"
            },
        ]
        try await site.withDatabase("busy") {
            try await site.replicate("USE busy; " + tables.joined(separator: "; "))
            try await site.delay("db3", bySeconds: 2)
            let clients = writers(in: "busy", transactions)
            try await clients.write {
                try await clients.waitForCommits(20)
                // Before 9.6, the binlog lacks the rows that a cascade changes.
                let excused: Set = ["db2 busy.labels", "db3 busy.labels"]
                try await expectQuietPasses { #expect($0.unproven.subtracting(excused) == [], "\($0)") }
                try await site.plant(
                    "UPDATE busy.counters SET n = 0 WHERE id = 700; DELETE FROM busy.queue WHERE id IN (3, 1500)", at: "db2")
                try await site.plant("DELETE FROM busy.lines_of_carts WHERE id = 101; INSERT INTO busy.ledger VALUES (-1, 0)", at: "db3")
                let planted = ["db2 busy.counters": 1, "db2 busy.queue": 2, "db3 busy.lines_of_carts": 1, "db3 busy.ledger": 1]
                #expect(try await site.compareRows().differences == planted)
            }
            try await site.delay("db3", bySeconds: 0)
        }
    }

    /// db3 lags by a second, so it often has other definitions than the primary.
    func constantDDL() async throws {
        let fill = "SELECT i, i FROM safe.numbers WHERE i < 300"
        let transactions: [@Sendable (Int) -> String] = [
            { _ in "ALTER TABLE widened ADD extra INT DEFAULT 7 AFTER id; ALTER TABLE widened DROP extra, FORCE" },
            { _ in
                "ALTER TABLE retyped MODIFY n DECIMAL(9, 2); ALTER TABLE retyped CHANGE n m INT; ALTER TABLE retyped RENAME COLUMN m TO n"
            },
            { "TRUNCATE emptied; INSERT INTO emptied SELECT i, \($0) FROM safe.numbers WHERE i < 300" },
            { number in
                """
                CREATE TABLE shadow LIKE swapped; INSERT INTO shadow SELECT id, \(number) FROM swapped;
                RENAME TABLE swapped TO retired, shadow TO swapped; DROP TABLE retired
                """
            },
            { _ in "ALTER TABLE parted TRUNCATE PARTITION p0; INSERT INTO parted \(fill) AND i % 2 = 0" },
        ]
        let tables = ["widened", "retyped", "emptied", "swapped", "parted"].map { name in
            let partitions = name == "parted" ? "PARTITION BY HASH (id) PARTITIONS 2" : ""
            return "CREATE TABLE \(name) (id INT PRIMARY KEY, n INT) \(partitions); INSERT INTO \(name) \(fill)"
        }
        try await site.withDatabase("moving") {
            try await site.replicate("USE moving; " + tables.joined(separator: "; "))
            try await site.delay("db3", bySeconds: 1)
            let clients = writers(in: "moving", transactions, pause: .milliseconds(400))
            try await clients.write {
                try await clients.waitForCommits(transactions.count)
                try await expectQuietPasses { #expect($0.unproven.filter { !$0.contains(" moving.") } == [], "\($0)") }
            }
            try await site.delay("db3", bySeconds: 0)
        }
    }

    private func writers(
        in database: String, _ transactions: [@Sendable (Int) -> String], pause: Duration = .milliseconds(40)
    ) -> WritingClients {
        WritingClients(of: site, transactions.map { sql in Writer(target: .server("db1"), pause: pause) { "USE \(database); \(sql($0))" } })
    }

    /// Expects that several passes compare both replicas, and find no difference.
    private func expectQuietPasses(_ check: (RowReport) -> Void) async throws {
        try await site.expectNoAlarm {
            for _ in 1...(isLongRun ? 20 : 3) {
                let report = try await site.compareRows()
                #expect(report.differences == [:], "\(report)")
                #expect(report.servers.dropFirst().allSatisfy { ["equal", "unproven"].contains($0.rows.state) }, "\(report)")
                check(report)
            }
        }
    }

    // MARK: - Definitions

    func definitions() async throws {
        let tables = ["lost", "narrowed", "retyped", "extended"].map {
            "CREATE TABLE \($0) (id INT PRIMARY KEY, a INT, b INT); INSERT INTO \($0) VALUES (1, 2, 3)"
        }
        try await site.withDatabase("plans") {
            try await site.replicate(
                """
                USE plans; \(tables.joined(separator: "; ")); CREATE TRIGGER stamp BEFORE INSERT ON extended FOR EACH ROW SET NEW.a = 0
                """)
            try await site.plant(
                """
                USE plans; CREATE TABLE own (id INT PRIMARY KEY); ALTER TABLE extended ADD c INT DEFAULT 4, ADD INDEX (a); DROP TRIGGER stamp
                """, at: "db2")
            var report = try await site.compareRows()
            #expect(report["db2"]?.rows.state == "equal" && report["db2"]?.missingObjects == ["trigger plans.stamp"], "\(report)")

            try await site.plant("ALTER TABLE plans.retyped MODIFY b BIGINT", at: "db2")
            report = try await site.compareRows()
            #expect(report.result == "incomplete" && report.unproven == ["db2 plans.retyped"], "\(report)")
            #expect(try await site.rowAlerts().isEmpty)

            try await site.plant("DROP TABLE plans.lost; ALTER TABLE plans.narrowed DROP b", at: "db3")
            #expect(try await site.compareRows().differences == ["db3 plans.lost": 0, "db3 plans.narrowed": 0])
        }
    }
}
