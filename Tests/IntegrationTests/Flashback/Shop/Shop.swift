import TestSupport

/// The schema and the application of an old shop. The application sets `updated_at` and `version` itself, as an ORM does.
struct Shop {
    enum Accident: CaseIterable {
        /// Each save of a customer also empties the phone.
        case emptiedPhones
        /// Each sale also multiplies the price by 100.
        case centsAsPrices
        /// Each login also cuts the name.
        case shortenedNames
        /// Paid orders are cancelled.
        case cancelledOrders
        /// Customers are deleted with all their children.
        case purgedCustomers
        /// Money is transferred that nobody has asked for.
        case wrongTransfers
        /// An UPDATE and a DELETE without WHERE.
        case zeroPrices, deletedRoles

        /// Those that go on in the connections of the application.
        static let deploys: [Accident] = [.emptiedPhones, .centsAsPrices, .shortenedNames, .cancelledOrders, .purgedCustomers]
    }

    /// The statements of a transaction, and those that it should have had.
    struct Transaction {
        var sql: String
        var right: String
        var thread: Int

        var isWrong: Bool { sql != right }
    }

    static let rowCount = 300
    /// The tables whose rows have an `id`, and the columns that are compared.
    static let compared: KeyValuePairs<String, String> = [
        "customers": "email, name, phone, password, logins, settings", "addresses": "customer, city", "orders": "customer, state",
        "order_items": "`order`, product", "products": "price, stock", "accounts": "balance", "jobs": "locked_by", "heartbeat": "beat",
    ]

    private static let stamps = "updated_at DATETIME(6) NOT NULL DEFAULT '2020-01-01', version INT NOT NULL DEFAULT 2"
    private static let touch = "updated_at=NOW(6), version=version+1"

    /// Creates the tables in the default database.
    static let schema = """
        CREATE TABLE customers (id INT PRIMARY KEY, email VARCHAR(40) UNIQUE, name VARCHAR(40), phone VARCHAR(20), password CHAR(32),
            logins INT, settings JSON, \(stamps)) CHARSET utf8mb4;
        CREATE TABLE addresses (id INT PRIMARY KEY, customer INT, city VARCHAR(20), FOREIGN KEY (customer) REFERENCES customers (id));
        CREATE TABLE orders (id INT PRIMARY KEY, customer INT, state VARCHAR(12), \(stamps),
            FOREIGN KEY (customer) REFERENCES customers (id) ON DELETE CASCADE);
        CREATE TABLE order_items (id INT PRIMARY KEY, `order` INT, product INT, FOREIGN KEY (`order`) REFERENCES orders (id) ON DELETE CASCADE);
        CREATE TABLE products (id INT PRIMARY KEY, price DECIMAL(60,2), stock INT, \(stamps));
        CREATE TABLE audit (id INT AUTO_INCREMENT PRIMARY KEY, product INT, price DECIMAL(60,2));
        CREATE TRIGGER audited AFTER UPDATE ON products FOR EACH ROW INSERT INTO audit (product, price) VALUES (NEW.id, NEW.price);
        CREATE TABLE roles_users (role INT, user INT, KEY (user));
        CREATE TABLE accounts (id INT PRIMARY KEY, balance BIGINT);
        CREATE TABLE jobs (id INT PRIMARY KEY, locked_by VARCHAR(12));
        CREATE TABLE heartbeat (id INT PRIMARY KEY, beat INT);
        CREATE TABLE visits (id INT PRIMARY KEY, page INT) PARTITION BY HASH (id) PARTITIONS 2;
        CREATE TABLE numbers (i INT PRIMARY KEY); INSERT INTO numbers VALUES \((1...rowCount).map { "(\($0))" }.joined(separator: ","));
        CREATE VIEW offers AS SELECT id, price FROM products WHERE stock > 0; CREATE VIEW bargains AS SELECT * FROM offers WHERE price < 20;
        CREATE PROCEDURE beat(n INT) UPDATE heartbeat SET beat=n;
        CREATE EVENT nightly ON SCHEDULE EVERY 1 DAY STARTS NOW() + INTERVAL 1 DAY DO DELETE FROM visits
        """

    /// Gives the tables their first rows.
    static let filling =
        ["order_items", "orders", "addresses", "customers", "products", "audit", "roles_users", "accounts", "jobs", "heartbeat", "visits"]
        .map { "DELETE FROM \($0);" }.joined() + """
            INSERT INTO customers (id, email, name, phone, password, logins, settings)
                SELECT i, CONCAT(i, '@example.com'), CONCAT('Zoë Müller ', i), 5550000 + i, i, 2, JSON_OBJECT('n', i) FROM numbers;
            INSERT INTO addresses SELECT i, i, 'Köln' FROM numbers; INSERT INTO orders (id, customer, state) SELECT i, i, 'new' FROM numbers;
            INSERT INTO order_items SELECT i, i, i FROM numbers; INSERT INTO products (id, price, stock) SELECT i, 9.9 + i, 500 + i FROM numbers;
            INSERT INTO roles_users SELECT 1, i FROM numbers WHERE i <= 40; INSERT INTO accounts SELECT i, 1000 FROM numbers;
            INSERT INTO heartbeat VALUES (1, 0)
            """

    var random: SeededGenerator
    /// The accident of the release that runs; nil for a right release.
    var deploy: Accident?
    /// The customers that the application no longer finds.
    private(set) var purged: [Int] = []
    private var lastID = rowCount
    private var lastPaid = 0
    private var lastVisit = 0
    private var jobs: [(id: Int, step: Int)] = []

    init(_ random: SeededGenerator) { self.random = random }

    private mutating func row() -> Int { 1 + random.below(Self.rowCount) }

    private mutating func customer() -> Int {
        let id = row()
        return purged.contains(id) ? customer() : id
    }

    private mutating func newID() -> Int {
        lastID += 1
        return lastID
    }

    private mutating func right(_ sql: String, thread: Int? = nil) -> Transaction {
        Transaction(sql: sql, right: sql, thread: thread ?? 900 + random.below(20))
    }

    /// An UPDATE by the ORM, to which one accident adds something.
    private mutating func save(_ table: String, _ id: Int, _ values: String, _ accident: Accident? = nil, _ wrong: String = "")
        -> Transaction
    {
        var transaction = right("UPDATE \(table) SET \(values), \(Self.touch) WHERE id=\(id)")
        if let accident, accident == deploy { transaction.sql.replace(Self.touch, with: "\(wrong), \(Self.touch)") }
        // The right value was never written, so no repair can know it.
        if accident == .cancelledOrders, accident == deploy { transaction.right.replace("\(values), ", with: "") }
        return transaction
    }

    private mutating func transfer() -> String {
        let (from, amount) = (row(), 1 + random.below(500))
        let to = 1 + (from + random.below(Self.rowCount - 1)) % Self.rowCount
        return
            "UPDATE accounts SET balance=balance-\(amount) WHERE id=\(from); UPDATE accounts SET balance=balance+\(amount) WHERE id=\(to)"
    }

    /// The next transaction of the pool, of a worker or of the heartbeat.
    mutating func next() -> Transaction {
        switch random.below(40) {
        case 0...1: return save("customers", customer(), "password='\(random.next())'", .emptiedPhones, "phone=NULL")
        case 2...3: return save("customers", customer(), "settings=JSON_OBJECT('n', \(newID()))", .emptiedPhones, "phone=NULL")
        case 4: return save("customers", customer(), "phone='\(newID())'")
        case 5...8: return save("customers", customer(), "logins=logins+1", .shortenedNames, "name=LEFT(name, 3 + id % 7)")
        case 9...13: return save("products", row(), "stock=stock-1", .centsAsPrices, "price=price*100")
        case 14: return save("products", row(), "price=\(newID()).37")
        case 15...17:
            let id = newID()
            return right(
                "INSERT INTO orders (id, customer, state) VALUES (\(id), \(customer()), 'new'); INSERT INTO order_items VALUES (\(id), \(id), \(row()))"
            )
        case 18...20:
            repeat { lastPaid += 1 } while purged.contains(lastPaid)
            return save("orders", lastPaid, "state='paid'", random.oneIn(2) ? .cancelledOrders : nil, "state='cancelled'")
        case 21...24: return right(transfer())
        case 25...26: return accident(.wrongTransfers) { $0.transfer() } ?? accident(.purgedCustomers) { $0.purge() } ?? right(transfer())
        case 27...30: return right("CALL beat(\(newID()))", thread: 800)
        default: return work()
        }
    }

    private mutating func accident(_ kind: Accident, _ sql: (inout Shop) -> String) -> Transaction? {
        guard deploy == kind, purged.count < Self.rowCount / 2 else { return nil }
        var transaction = right("DO 0")
        transaction.sql = sql(&self)
        return transaction
    }

    /// The ORM deletes the children itself.
    private mutating func purge() -> String {
        let id = customer()
        purged.append(id)
        return """
            DELETE order_items FROM order_items JOIN orders ON orders.id=`order` WHERE customer=\(id); DELETE FROM orders WHERE customer=\(id);
            DELETE FROM addresses WHERE customer=\(id); DELETE FROM customers WHERE id=\(id)
            """
    }

    /// A job is queued, taken, given back, taken again and deleted.
    private mutating func work() -> Transaction {
        if jobs.count < 3 {
            jobs.append((newID(), 0))
            return right("INSERT INTO jobs VALUES (\(lastID), NULL)")
        }
        var job = jobs.removeFirst()
        job.step += 1
        let worker = 810 + random.below(2)
        guard job.step < 4 else { return right("DELETE FROM jobs WHERE id=\(job.id)", thread: worker) }
        jobs.append(job)
        return right("UPDATE jobs SET locked_by=\(job.step == 2 ? "NULL" : "'worker-\(worker)'") WHERE id=\(job.id)", thread: worker)
    }

    /// A run of cron: it imports visits, and deletes those of the run before.
    mutating func cron() -> [Transaction] {
        lastVisit += Self.rowCount
        let thread = 1000 + newID()
        return [
            right("INSERT INTO visits SELECT \(lastVisit) + i, i FROM numbers", thread: thread),
            right("DELETE FROM visits WHERE id <= \(lastVisit)", thread: thread),
        ]
    }

    /// The statement of a person; nil for the accidents of a release.
    func mistake(_ accident: Accident) -> Transaction? {
        let statements: [Accident: String] = [
            .zeroPrices: "UPDATE products SET price=0, \(Self.touch)", .deletedRoles: "DELETE FROM roles_users",
        ]
        return statements[accident].map { Transaction(sql: $0, right: "DO 0", thread: 700) }
    }

    /// The script for transactions.
    ///
    /// - Parameter gtid: gives the GTID of a wrong one.
    static func script(_ transactions: [Transaction], gtid: () -> String = { "AUTOMATIC" }) -> String {
        transactions.map {
            "SET pseudo_thread_id=\($0.thread), gtid_next='\($0.isWrong ? gtid() : "AUTOMATIC")'; BEGIN; \($0.sql); COMMIT;\n"
        }.joined()
    }
}
