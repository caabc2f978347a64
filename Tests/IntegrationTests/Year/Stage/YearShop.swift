/// The schema and the transactions of a site's application, and the model that says what its rows must be.
struct YearShop: Sendable {
    /// The tables into which each transaction inserts its number. Filters leave out the second one.
    static let ledgers = ["shop.orders", "diary.notes"]
    /// All tables but that of the event, each with the expressions that show its rows.
    static let tables = [
        "shop.orders": "id, kind, HEX(note), UNIX_TIMESTAMP(made)", "diary.notes": "id",
        "shop.items": "id, price, sold, version, facts, UNIX_TIMESTAMP(updated_at)", "shop.audit": "id, item, price",
        "shop.accounts": "id, balance", "shop.customers": "id, HEX(name)", "shop.addresses": "id, customer", "shop.letters": "id, address",
        "shop.roles": "person, role", "shop.marks": "colour, size", "shop.jobs": "id", "shop.heartbeat": "id, last",
        "shop.imports": "id", "shop.large": "id, LENGTH(body)", "shop.coupons": "id, HEX(note)", "crm.leads": "id", "crm.calls": "id",
        "crm.offers": "id", "shop.stock": "id, sold", "shop.totals": "id, runs",
    ]

    private static let items = 64
    private static let accounts = 8
    /// The customers that were there from the beginning have the numbers up to this one.
    static let regulars = 12

    let habits: [Habit]

    private static func rows(_ count: Int, _ values: (Int) -> String) -> String {
        (0..<count).map { "(\(values($0)))" }.joined(separator: ", ")
    }

    /// The statements that prepare the first server. The database `diary` exists on all servers.
    var schema: String {
        let tables = [
            "shop.orders (id INT PRIMARY KEY, kind CHAR(12), note VARCHAR(40) DEFAULT 'café', made TIMESTAMP DEFAULT CURRENT_TIMESTAMP)",
            "diary.notes (id INT PRIMARY KEY)",
            "shop.items (id INT PRIMARY KEY, price INT, sold INT, version INT, facts JSON, updated_at TIMESTAMP(6) NULL)",
            "shop.audit (id INT PRIMARY KEY AUTO_INCREMENT, item INT, price INT)", "shop.accounts (id INT PRIMARY KEY, balance INT)",
            "shop.customers (id INT PRIMARY KEY, name VARCHAR(40) CHARACTER SET utf8mb4)",
            "shop.addresses (id INT PRIMARY KEY, customer INT, FOREIGN KEY (customer) REFERENCES shop.customers (id) ON DELETE CASCADE)",
            "shop.letters (id INT PRIMARY KEY, address INT, FOREIGN KEY (address) REFERENCES shop.addresses (id) ON DELETE CASCADE)",
            "shop.roles (person INT, role CHAR(8))", "shop.marks (colour CHAR(8), size INT)", "shop.jobs (id INT PRIMARY KEY)",
            "shop.heartbeat (id INT PRIMARY KEY, last INT)", "shop.beats (id INT PRIMARY KEY AUTO_INCREMENT)",
            "shop.imports (id INT PRIMARY KEY) PARTITION BY HASH (id) PARTITIONS 2", "shop.large (id INT PRIMARY KEY, body MEDIUMBLOB)",
            "shop.coupons (id INT PRIMARY KEY, note VARCHAR(40) CHARACTER SET utf8mb4)", "crm.leads (id INT PRIMARY KEY)",
            "crm.calls (id INT PRIMARY KEY)", "crm.offers (id INT PRIMARY KEY)", "shop.stock (id INT PRIMARY KEY, sold INT)",
            "shop.totals (id INT PRIMARY KEY, runs INT)",
        ]
        let rows = [
            "items VALUES " + Self.rows(Self.items) { "\($0), \($0 + 10), 0, 0, JSON_OBJECT('last', 0), NOW(6)" },
            "accounts VALUES " + Self.rows(Self.accounts) { "\($0), 0" },
            "customers VALUES " + Self.rows(Self.regulars) { "\($0), 'Zoë 李 \($0)'" },
            "addresses VALUES " + Self.rows(Self.regulars) { "\($0), \($0)" },
            "letters VALUES " + Self.rows(Self.regulars) { "\($0), \($0)" },
            "roles VALUES " + Self.rows(Self.regulars) { "\($0), 'buyer'" }, "coupons VALUES " + Self.rows(5) { "\($0), 'grüße 🎁'" },
            "large VALUES " + Self.rows(habits.contains(.largeTable) ? 20_000 : 100) { "\($0), REPEAT('x', 100)" },
            "stock VALUES (1, 0)", "totals VALUES (1, 0)",
        ]
        let start = """
            SET sql_require_primary_key = OFF, sql_generate_invisible_primary_key = OFF, default_storage_engine = InnoDB;
            CREATE DATABASE shop; CREATE DATABASE crm; CREATE USER app ACCOUNT LOCK; GRANT ALL ON shop.* TO app; GRANT ALL ON diary.* TO app
            """
        return ([start] + tables.map { "CREATE TABLE \($0)" } + rows.map { "INSERT INTO shop.\($0)" } + habits.compactMap(preparation))
            .joined(separator: "; ") + "; ALTER USER app ACCOUNT UNLOCK"
    }

    /// Replaces the two views of ``Habit/storedObjects``, as each deploy does.
    static let views = """
        CREATE OR REPLACE DEFINER = \(definer) VIEW shop.cheap AS SELECT id, price FROM shop.items WHERE price < 20;
        CREATE OR REPLACE DEFINER = \(definer) VIEW shop.cheapest AS SELECT MIN(price) AS price FROM shop.cheap
        """
    private static let definer = "'deployment_of_the_shop_in_europe'@'%.applications.production.example'"

    private func preparation(of habit: Habit) -> String? {
        switch habit {
        case .privilegedApplication: "GRANT ALL ON *.* TO app"
        case .taggedGTIDs: "GRANT TRANSACTION_GTID_TAG, SESSION_VARIABLES_ADMIN ON *.* TO app"
        case .event: "CREATE EVENT shop.beat ON SCHEDULE EVERY 1 SECOND DO BEGIN INSERT INTO shop.beats VALUES (); COMMIT; END"
        case .auditTrigger:
            """
            CREATE TRIGGER shop.priced AFTER UPDATE ON shop.items FOR EACH ROW INSERT INTO shop.audit VALUES (NULL, NEW.id, NEW.price);
            CREATE TRIGGER shop.ordered AFTER INSERT ON shop.orders FOR EACH ROW INSERT INTO shop.audit VALUES (NULL, -NEW.id, NULL)
            """
        case .storedObjects:
            """
            CREATE USER \(Self.definer); GRANT SELECT ON shop.* TO \(Self.definer); \(Self.views);
            CREATE FUNCTION shop.gross(net INT) RETURNS INT DETERMINISTIC RETURN net * 6 DIV 5
            """
        default: nil
        }
    }

    // MARK: - Transactions

    /// The habits take turns; nil stands for an order alone.
    private func kind(of number: Int) -> Habit? {
        let kinds = habits.filter { [.saves, .families, .transfers, .jobQueue, .keylessRows, .xa, .taggedGTIDs].contains($0) }
        return (kinds + [nil])[number % (kinds.count + 1)]
    }

    /// The changes of a transaction in the database `shop`.
    func work(_ number: Int) -> String {
        let order = "INSERT INTO shop.orders (id, kind) VALUES (\(number), '\(kind(of: number).map { "\($0)" } ?? "")')"
        let earlier = (1..<max(1, number)).last { kind(of: $0) == kind(of: number) } ?? 0
        switch kind(of: number) {
        case .saves:
            return """
                \(order); UPDATE shop.items SET sold = sold + 1, version = version + 1, updated_at = NOW(6), \
                facts = JSON_SET(facts, '$.last', \(number)) WHERE id = \(number % Self.items)
                """
        case .transfers:
            return """
                \(order); UPDATE shop.accounts SET balance = balance - 5 WHERE id = \(number % (Self.accounts - 1));
                UPDATE shop.accounts SET balance = balance + 5 WHERE id = \(number % (Self.accounts - 1) + 1)
                """
        case .families:
            let (new, old) = (1000 + number, 1000 + earlier)
            let children = "DELETE FROM shop.letters WHERE id = \(old); DELETE FROM shop.addresses WHERE id = \(old); "
            return """
                \(order); INSERT INTO shop.customers VALUES (\(new), 'Zoë'); INSERT INTO shop.addresses VALUES (\(new), \(new));
                INSERT INTO shop.letters VALUES (\(new), \(new)); \(number % 5 == 0 ? "" : children)DELETE FROM shop.customers WHERE id = \(old)
                """
        case .jobQueue:
            return """
                \(order); INSERT INTO shop.jobs VALUES (\(number)); DELETE FROM shop.jobs WHERE id = \(earlier);
                REPLACE INTO shop.heartbeat VALUES (\(number % 3), \(number))
                """
        case .keylessRows:
            return """
                \(order); INSERT INTO shop.marks VALUES ('red', \(number % 3)), ('red', \(number % 3)); DELETE FROM shop.marks WHERE size = 1 LIMIT 1
                """
        default: return order
        }
    }

    /// - Parameter more: another statement in it.
    func transaction(_ number: Int, with more: String = "DO 0") -> String {
        let statements = "\(comment)\(work(number)); INSERT INTO diary.notes VALUES (\(number)); \(more)"
        switch kind(of: number) {
        case .xa:
            let name = "'order \(number)'"
            return "XA START \(name); \(statements); XA END \(name); XA PREPARE \(name); XA COMMIT \(name)"
        case .taggedGTIDs: return "SET gtid_next = 'AUTOMATIC:batch'; BEGIN; \(statements); COMMIT; SET gtid_next = 'AUTOMATIC'"
        default: return "BEGIN; \(statements); COMMIT"
        }
    }

    /// What a framework or a tool for migrations writes before a statement.
    var comment: String { habits.contains(.longComments) ? "/* \(String(repeating: "controller=shop,action=buy,", count: 100)) */ " : "" }

    /// The statement of ``Habit/bulk``.
    static func bulk(_ number: Int) -> String { "INSERT INTO shop.imports VALUES " + rows(4000) { "\(number * 4000 + $0)" } }

    /// The transaction of ``Habit/visitors``. It waits for a lock as long as its client does, whatever the server's settings.
    static func visit(_ number: Int, timeout: Duration) -> String {
        """
        SET innodb_lock_wait_timeout = \(timeout.components.seconds), lock_wait_timeout = \(timeout.components.seconds); BEGIN;
        INSERT INTO shop.orders (id, kind) VALUES (\(number), 'visitors'); INSERT INTO diary.notes VALUES (\(number));
        UPDATE shop.stock SET sold = sold + 1 WHERE id = 1; COMMIT
        """
    }

    // MARK: - Workloads

    /// ``Workload/batch`` takes a replica 20 seconds, as changes of a table without a key can. It sleeps there, and so needs no processor.
    static let batch =
        "SET binlog_format = STATEMENT"
        + String(repeating: "; UPDATE shop.totals SET runs = runs + 1 + SLEEP(0.4 * @@GLOBAL.read_only) WHERE id = 1", count: 50)

    /// ``Workload/report`` keeps a table open that each transaction changes.
    static let report = "SELECT SLEEP(900) FROM shop.orders LIMIT 1"

    // MARK: - The model

    /// Selects the stock, items and accounts that are not what the orders have made them.
    static let wrongRows = """
        SELECT 'stock', id, sold FROM shop.stock WHERE sold <> (SELECT COUNT(*) FROM shop.orders WHERE kind = 'visitors') UNION ALL
        SELECT 'item', id, sold FROM shop.items i WHERE sold <> (SELECT COUNT(*) FROM shop.orders WHERE kind = 'saves' AND id % \(items) = i.id)
        UNION ALL SELECT 'account', id, balance FROM shop.accounts a WHERE balance <> (
            SELECT 5 * IFNULL(SUM((id % \(accounts - 1) + 1 = a.id) - (id % \(accounts - 1) = a.id)), 0) FROM shop.orders WHERE kind = 'transfers')
        """
}
