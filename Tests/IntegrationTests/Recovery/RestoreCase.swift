import Foundation
import TestSupport
import Testing

/// One random backup and one random accident of the ``Shop``. The database `model` gets the same statements without the accident.
struct RestoreCase {
    enum Outcome { case restored, refused }

    private struct Accident {
        var sql: String
        /// The arguments of `restore`.
        var names: [String]
        /// What the application writes afterwards, besides its heartbeat.
        var later = ""
    }

    private let shop: BackedUpShop
    private let seed: UInt64
    private var random: SeededGenerator
    private var application: Shop
    private var clock = 1_800_000_000
    /// For a failure.
    private(set) var story: [String] = []

    init(seed: UInt64, at shop: BackedUpShop) {
        (self.shop, self.seed) = (shop, seed)
        random = SeededGenerator(seed: seed, on: .mysql(shop.primary.release))
        application = Shop(SeededGenerator(seed: random.next()))
    }

    mutating func run() async throws -> Outcome {
        try await shop.primary.execute(
            "DROP DATABASE IF EXISTS shop_restored; DROP DATABASE IF EXISTS shop; CREATE DATABASE shop;"
                + " SET sql_log_bin = 0; DROP DATABASE IF EXISTS model; CREATE DATABASE model")
        try await write("\(Shop.schema); \(Shop.filling); ALTER TABLE accounts ADD CONSTRAINT bounded CHECK (balance < 1e15)")
        try await work()
        let old = try await shop.dump(to: "old.sql", options: ["--set-gtid-purged=OFF", "\(shop.positionOption)=0"], of: ["shop"])
        try await work()
        let (backup, input) = try await makeBackup()
        try await work()
        try await change()
        try await work()
        let accident = chooseAccident(oldDump: old)
        story.append(accident.sql)
        let before = try await rows(in: "model")
        if accident.sql.hasPrefix("SOURCE ") {
            try await shop.run(printed: ["USE shop;", try String(contentsOfFile: old, encoding: .utf8)])
        } else {
            try await shop.primary.execute("USE shop; SET foreign_key_checks = 0; \(accident.sql)")
        }
        if accident.names != ["shop.*"] || !accident.later.isEmpty { try await write("CALL beat(-1); \(accident.later)") }
        try await shop.waitUntilStored()

        let result = try await shop.tryRestore(accident.names + backup + shop.into, input: input)
        story.append(result.text + result.errors)
        guard result.status == .code(0) else {
            try #require(
                result.status == .code(1) && result.errors.contains("nothing was changed: the backup") && !result.text.contains("Loading"))
            return .refused
        }
        let wanted = accident.names == ["shop.*"] ? before : before.filter { accident.names.contains("shop.\($0.key)") }
        try #require(try await differences(rows(in: "shop_restored"), wanted) == [])
        try #require(result.text.contains("It was tested on the temporary MySQL server"))
        try await shop.run(scriptIn: result.text)
        try #require(try await differences(rows(in: "shop"), rows(in: "model")) == [])
        try #require(try await definitions(in: "shop").symmetricDifference(definitions(in: "model")) == [])
        return .restored
    }

    // MARK: - The site's life

    /// Runs statements in both databases, at the same time of the clock.
    private mutating func write(_ sql: String) async throws {
        clock += 1
        let script = "SET timestamp = \(clock); USE shop; \(sql); SET sql_log_bin = 0; USE model; \(sql);".replacing("; ;", with: ";")
        try await shop.run(printed: [script])
    }

    private mutating func work() async throws {
        var transactions = application.cron()
        for _ in 0..<40 { transactions.append(application.next()) }
        try await write(transactions.map { "BEGIN; \($0.sql); COMMIT" }.joined(separator: "; "))
    }

    private mutating func change() async throws {
        let changes = [
            "ALTER TABLE orders ADD note VARCHAR(9) NOT NULL DEFAULT 'none' AFTER state, ADD KEY (state, note)",
            "DELETE FROM orders WHERE id BETWEEN 250 AND 260", "CREATE VIEW cheapest AS SELECT MIN(price) price FROM bargains",
            "CREATE TABLE _accounts_new LIKE accounts; INSERT INTO _accounts_new SELECT * FROM accounts;"
                + " RENAME TABLE accounts TO _accounts_old, _accounts_new TO accounts; DROP TABLE _accounts_old",
            "CREATE TRIGGER stamped BEFORE INSERT ON order_items FOR EACH ROW SET NEW.product = NEW.product + 1",
        ]
        for sql in changes where random.oneIn(2) {
            story.append(sql)
            try await write(sql)
        }
    }

    private mutating func chooseAccident(oldDump: String) -> Accident {
        func pick(_ names: String...) -> String { names[random.below(names.count)] }
        func of(_ table: String, _ sql: String, later: String = "") -> Accident {
            Accident(sql: sql.replacing("TABLE_", with: table), names: ["shop.\(table)"], later: later)
        }
        switch random.below(9) {
        case 0: return of(pick("customers", "orders", "order_items", "products", "roles_users", "accounts"), "DROP TABLE TABLE_")
        case 1: return Accident(sql: "DROP TABLE order_items; DROP TABLE orders", names: ["shop.orders", "shop.order_items"])
        case 2: return of("order_items", "TRUNCATE order_items", later: "INSERT INTO order_items VALUES (99999, 1, 1)")
        case 3: return of("visits", "ALTER TABLE visits TRUNCATE PARTITION p1", later: "DELETE FROM visits WHERE id % 4 = 0")
        case 4: return Accident(sql: "DROP DATABASE shop", names: ["shop.*"])
        case 5: return Accident(sql: "SOURCE \(oldDump)", names: ["shop.*"])
        case 6:
            return Accident(sql: "TRUNCATE roles_users; TRUNCATE addresses", names: ["shop.*"], later: "DELETE FROM accounts WHERE id = 7")
        case 7:
            return random.oneIn(2)
                ? of(
                    "customers", "ALTER TABLE customers DROP email, DROP COLUMN settings",
                    later: "UPDATE customers SET logins = 0 WHERE id < 9")
                : of("products", "ALTER TABLE products DROP stock", later: "UPDATE products SET price = 1 WHERE id < 9")
        default:
            return of(
                pick("orders", "products", "customers"), "CREATE TABLE next LIKE TABLE_; RENAME TABLE TABLE_ TO former, next TO TABLE_")
        }
    }

    /// - Returns: the options of `restore`, and the file for its stdin.
    private mutating func makeBackup() async throws -> (options: [String], input: String) {
        let name = "backup-\(seed)"
        var path: String?
        switch random.below(10) {
        case 0: path = try await shop.copyDataDirectory(to: name)
        case 1:
            try await ShellDumpImitation(server: shop.primary, database: "shop", folder: shop.site.folder.path(name)).write()
            path = shop.site.folder.path(name)
        case 2, 3:
            path = try await shop.runMydumper(
                to: name, options: ["--compress", "--rows=100", "--build-empty-files"].filter { _ in random.oneIn(2) })
        default: break
        }
        if let path {
            story.append("a folder: \(try FileManager.default.contentsOfDirectory(atPath: path).sorted().prefix(4))")
            return (["--backup", path], "/dev/null")
        }
        let databases = [["--all-databases"], ["--databases", "shop", "crm"], ["shop"]][random.below(3)]
        let choices = [
            "--set-gtid-purged=OFF", "--set-gtid-purged=COMMENTED", "\(shop.positionOption)=2", "--hex-blob", "--skip-extended-insert",
            "--replace", "--complete-insert", "--skip-tz-utc", "--skip-add-locks", "--no-autocommit", "--order-by-primary",
            "--add-drop-database",
        ]
        var options = (choices + (databases == ["shop"] ? [] : ["--skip-comments"])).filter { _ in random.oneIn(4) }
        if random.oneIn(25) { options.append("\(shop.positionOption)=0") }
        try FileManager.default.createDirectory(atPath: shop.site.folder.path(name), withIntermediateDirectories: true)
        var file = try await shop.dump(to: "\(name)/shop.sql", options: options, of: databases)
        if case let packer = ["", "gzip", "zstd", "xz", "bzip2", "lz4"][random.below(6)], !packer.isEmpty {
            let plain = file
            file = try await shop.compress(plain, with: packer)
            try FileManager.default.removeItem(atPath: plain)
        }
        let given = [file, file, "-", shop.site.folder.path(name)][random.below(4)]
        story.append("\(file): \(options + databases), given as \(given)")
        return (["--backup", given], given == "-" ? file : "/dev/null")
    }

    // MARK: - What must hold

    /// The tables that an accident or the script has set aside are left out.
    private func tables(in database: String) async throws -> [String] {
        try await shop.primary.query("SHOW FULL TABLES FROM \(database) WHERE table_type = 'BASE TABLE'").map { $0[0] }
            .filter { $0 != "former" && !$0.hasSuffix("_replaced") }
    }

    private func rows(in database: String) async throws -> [String: [String]] {
        let names = try await tables(in: database)
        let all = try await shop.primary.query(names.map { "SELECT '\($0)', t.* FROM \(database).\($0) t;" }.joined())
        let found = Dictionary(grouping: all) { $0[0] }.mapValues { $0.map { $0.joined(separator: " ") }.sorted() }
        return Dictionary(uniqueKeysWithValues: names.map { ($0, found[$0] ?? []) })
    }

    /// The names of the tables that differ.
    private func differences(_ found: [String: [String]], _ wanted: [String: [String]]) -> [String] {
        Set(found.keys).union(wanted.keys).filter { found[$0] != wanted[$0] }.sorted()
    }

    /// A line for each column, index, key, check, trigger, view, routine and event.
    private func definitions(in database: String) async throws -> Set<String> {
        let (schema, own) = ("'\(database)'", "table_name <> 'former' AND table_name NOT LIKE '%\\_replaced'")
        let questions = [
            "table_name, ordinal_position, column_name, column_type, column_default FROM columns WHERE table_schema = \(schema) AND \(own)",
            "table_name, index_name, seq_in_index, column_name, non_unique FROM statistics WHERE table_schema = \(schema) AND \(own)",
            "table_name, constraint_name, referenced_table_name, delete_rule FROM referential_constraints WHERE constraint_schema = \(schema)",
            "table_name, constraint_name, constraint_type FROM table_constraints WHERE constraint_schema = \(schema) AND \(own)",
            "event_object_table, trigger_name, action_statement FROM triggers WHERE trigger_schema = \(schema)",
            "routine_name, routine_definition FROM routines WHERE routine_schema = \(schema)",
            "event_name, event_definition FROM events WHERE event_schema = \(schema)",
        ]
        return Set(
            try await shop.primary.query("USE information_schema;" + questions.map { "SELECT \($0);" }.joined()).map {
                $0.joined(separator: " ")
            })
    }
}
