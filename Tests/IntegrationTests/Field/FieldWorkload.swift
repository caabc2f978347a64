/// What an application does besides plain transactions.
enum FieldWorkload: CaseIterable, Sendable {
    /// An administrator's event inserts a row each second.
    case events
    case triggers
    case xa
    /// Equal rows in a table without a key.
    case keyless
    /// ON DELETE CASCADE.
    case cascades
    case taggedGTIDs
    /// New clients keep coming while commits wait.
    case crowd
    /// One transaction with thousands of rows is sent when Kingbus stops answering.
    case bulk

    /// The tables into which transactions insert their numbers. Filters leave out the second one.
    static let ledgers = ["shop.orders", "diary.notes"]
    /// All tables but that of the event, each with the expressions that show its rows.
    static let tables = [
        "shop.orders": "id, HEX(note), UNIX_TIMESTAMP(made)", "diary.notes": "id", "shop.stock": "id, sold, facts",
        "shop.history": "id, order_id", "shop.marks": "colour, size", "shop.baskets": "id", "shop.items": "id, basket",
        "shop.imports": "id",
    ]

    /// The statements that prepare the first server. The database `diary` exists on all servers.
    static func schema(_ workload: [FieldWorkload]) -> String {
        let columns = [
            "shop.orders (id INT PRIMARY KEY, note VARCHAR(40) DEFAULT 'café', made TIMESTAMP DEFAULT CURRENT_TIMESTAMP)",
            "diary.notes (id INT PRIMARY KEY)", "shop.stock (id INT PRIMARY KEY, sold INT, facts JSON)",
            "shop.history (id INT PRIMARY KEY AUTO_INCREMENT, order_id INT)", "shop.beats (id INT PRIMARY KEY AUTO_INCREMENT)",
            "shop.marks (colour CHAR(8), size INT)", "shop.baskets (id INT PRIMARY KEY)",
            "shop.items (id INT PRIMARY KEY, basket INT, FOREIGN KEY (basket) REFERENCES shop.baskets (id) ON DELETE CASCADE)",
            "shop.imports (id INT PRIMARY KEY)",
        ]
        let statements =
            [
                "SET sql_require_primary_key = OFF, sql_generate_invisible_primary_key = OFF", "CREATE DATABASE shop", "CREATE USER app",
                "GRANT ALL ON shop.* TO app", "GRANT ALL ON diary.* TO app",
            ] + columns.map { "CREATE TABLE \($0) ENGINE = InnoDB" } + [
                "INSERT INTO shop.stock VALUES " + (0..<stockRows).map { "(\($0), 0, JSON_OBJECT('last', 0))" }.joined(separator: ", ")
            ]
        return (statements + workload.compactMap(\.preparation)).joined(separator: "; ")
    }

    private static let stockRows = 64

    private var preparation: String? {
        switch self {
        case .events: "CREATE EVENT shop.beat ON SCHEDULE EVERY 1 SECOND DO BEGIN INSERT INTO shop.beats VALUES (); COMMIT; END"
        case .triggers: "CREATE TRIGGER shop.note AFTER INSERT ON shop.orders FOR EACH ROW INSERT INTO shop.history VALUES (NULL, NEW.id)"
        case .taggedGTIDs: "GRANT TRANSACTION_GTID_TAG, SESSION_VARIABLES_ADMIN ON *.* TO app"
        case .xa, .keyless, .cascades, .crowd, .bulk: nil
        }
    }

    /// One transaction, which inserts its number into both ledgers. The kinds of the workload take turns.
    static func transaction(_ number: Int, of workload: [FieldWorkload]) -> String {
        let inserts = ledgers.map { "INSERT INTO \($0) (id) VALUES (\(number))" }.joined(separator: "; ")
        let kinds = workload.filter { [.xa, .keyless, .cascades, .taggedGTIDs].contains($0) }
        let turn = number % (kinds.count + 1)
        let work: String
        switch turn < kinds.count ? kinds[turn] : nil {
        case .xa:
            let name = "'order \(number)'"
            return "XA START \(name); \(inserts); XA END \(name); XA PREPARE \(name); XA COMMIT \(name)"
        case .taggedGTIDs: return "SET gtid_next = 'AUTOMATIC:batch'; BEGIN; \(inserts); COMMIT"
        case .keyless:
            work =
                "INSERT INTO shop.marks VALUES ('red', \(number % 3)), ('red', \(number % 3)); DELETE FROM shop.marks WHERE size = 1 LIMIT 1"
        case .cascades:
            work = """
                INSERT INTO shop.baskets VALUES (\(number)); INSERT INTO shop.items VALUES (\(number), \(number));
                DELETE FROM shop.baskets WHERE id = \(number - kinds.count - 1)
                """
        default:
            work = "UPDATE shop.stock SET sold = sold + 1, facts = JSON_SET(facts, '$.last', \(number)) WHERE id = \(number % stockRows)"
        }
        return "BEGIN; \(inserts); \(work); COMMIT"
    }

    /// The transaction of ``bulk``.
    static func bulkTransaction(_ number: Int) -> String {
        let rows = (0..<4000).map { "(\(number * 4000 + $0))" }.joined(separator: ",")
        let inserts = ledgers.map { "INSERT INTO \($0) (id) VALUES (\(number))" }.joined(separator: "; ")
        return "BEGIN; \(inserts); INSERT INTO shop.imports VALUES \(rows); COMMIT"
    }
}
