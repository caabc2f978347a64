import Foundation
import TestSupport
import Testing

/// A shop that has backups and accidents, for the tests of `kingbus-ctl restore`.
///
///     let shop = try await BackedUpShop()
///     let backup = try await shop.dump()
///     let lost = try await shop.lose([.coupons], by: "DROP TABLE shop.coupons")
///     try await shop.restore(["shop.coupons", "--backup", backup] + shop.into)
///     try await shop.expect(lost, in: "shop_restored")
struct BackedUpShop {
    /// A table of the database `shop`.
    enum Table: String {
        case coupons, visits
        case types = "all`types"
        /// The same without backticks in names, which mydumper 0.10 does not quote.
        case plainTypes = "types"

        func name(in database: String = "shop") -> String { "\(database).`\(rawValue.replacing("`", with: "``"))`" }
    }

    /// The columns and the exact values of a table.
    struct Contents: Equatable {
        var columns: [[String]]
        var rows: [[String]]
    }

    /// A statement that has removed rows, and the tables just before it.
    struct Accident {
        var gtid: String
        var tables: [Table: Contents]
    }

    private static let schema = """
        CREATE DATABASE shop; CREATE DATABASE crm; CREATE DATABASE other;
        CREATE TABLE crm.customers (id INT PRIMARY KEY);
        INSERT INTO crm.customers VALUES (1), (2), (3), (4);
        CREATE TABLE other.notes (id INT PRIMARY KEY AUTO_INCREMENT, note LONGTEXT);
        CREATE TABLE shop.orders (id INT PRIMARY KEY);
        CREATE TABLE shop.coupons (
            id INT PRIMARY KEY, code VARCHAR(20) UNIQUE, customer INT, uses INT NOT NULL DEFAULT 0,
            CONSTRAINT owner FOREIGN KEY (customer) REFERENCES crm.customers (id) ON DELETE CASCADE);
        INSERT INTO shop.coupons (id, code, customer) VALUES (1, 'spring', 1), (2, 'summer', 2), (3, 'autumn', 3), (4, 'winter', 4);
        CREATE TABLE shop.visits (id INT PRIMARY KEY)
            PARTITION BY RANGE (id) (PARTITION early VALUES LESS THAN (10), PARTITION late VALUES LESS THAN MAXVALUE);
        INSERT INTO shop.visits VALUES (1), (2), (11);
        """

    private static let types = #"""
        CREATE TABLE shop.`all``types` (
            id INT PRIMARY KEY AUTO_INCREMENT, `a``b` TINYINT, sm SMALLINT, me MEDIUMINT, bi BIGINT UNSIGNED, de DECIMAL(65, 30), fl FLOAT,
            db DOUBLE, bt BIT(64), en ENUM('2', '1', '0', 'ü'), st SET('2', '1', 'x'), da DATE, ti TIME(6), dt DATETIME(6),
            ts TIMESTAMP(6) NULL, ye YEAR, ch CHAR(4) CHARSET latin1, wide VARCHAR(9) CHARSET utf16, tx TEXT CHARSET utf8mb4,
            bn BINARY(4), vb VARBINARY(9), bl BLOB, js JSON, ge GEOMETRY, hidden INT /*!80023 INVISIBLE */,
            doubled INT AS (sm * 2) VIRTUAL, length INT AS (LENGTH(bl)) STORED);
        """#

    /// The FLOAT is given, because mysqldump writes only six of its digits.
    private static func awkwardRows(id: Int, float: String) -> String {
        #"""
        SET sql_mode = 'NO_AUTO_VALUE_ON_ZERO';
        INSERT INTO shop.`all``types` (id, `a``b`, sm, me, bi, de, fl, db, bt, en, st, da, ti, dt, ts, ye, ch, wide, tx, bn, vb, bl, js, ge, hidden)
        VALUES (
            \#(id), -128, -32768, -8388608, 18446744073709551615, -12345678901234567890.000000000000000000000000000001, \#(float),
            1.7976931348623157e308, x'8000005c27000a01', '1', '1,x', '0000-00-00', '-838:59:58.999999', '9999-12-31 23:59:59.999999',
            '2026-10-25 00:30:00.000001', 0, 'é\\', 'ü😀''', 'a\0b\r\n;\n-- 😀\Z ', x'61', x'00', x'00ff0a0d1a275c80c3',
            '{"a": [1, 2.5, null, "ü\\n\\"😀"], "": 18446744073709551615}', ST_GeomFromText('LINESTRING(0 0, 1.1 -2e-7)'), 7);
        INSERT INTO shop.`all``types` (id, en, st, tx, bl, js) VALUES (\#(id) + 1, '0', '', 'NULL', '', 'null');
        INSERT INTO shop.`all``types` (id) VALUES (\#(id) + 2);
        """#
    }

    /// Among these is an online schema change, as gh-ost makes it. The rows of the cascades are not in the log of most releases.
    private static let changes = [
        "DELETE FROM crm.customers WHERE id = 2; CREATE USER reader; GRANT SELECT ON *.* TO reader",
        "ALTER TABLE shop.coupons ADD percent INT NOT NULL DEFAULT 5 AFTER id; INSERT INTO other.notes (note) VALUES ('not restored')",
        """
        CREATE TABLE shop._coupons_new LIKE shop.coupons;
        ALTER TABLE shop._coupons_new MODIFY code VARCHAR(40),
            ADD CONSTRAINT new_owner FOREIGN KEY (customer) REFERENCES crm.customers (id) ON DELETE CASCADE;
        INSERT INTO shop._coupons_new SELECT * FROM shop.coupons;
        RENAME TABLE shop.coupons TO shop._coupons_old, shop._coupons_new TO shop.coupons;
        DROP TABLE shop._coupons_old
        """,
        """
        DELETE FROM crm.customers WHERE id = 3; INSERT INTO shop.visits VALUES (3), (12);
        CREATE TRIGGER shop.upper_code BEFORE INSERT ON shop.coupons FOR EACH ROW SET NEW.code = UPPER(NEW.code)
        """,
    ]

    let site: Site
    /// The `--temp-dir` of all commands.
    let scratch: TemporaryFolder
    /// The server that clients write to.
    private(set) var primary: MySQLServer
    /// Without the settings of the tests' servers.
    private let stock: String

    /// Starts a primary and one node.
    ///
    /// - Parameter others: the names of more servers. They are empty, and do not replicate.
    init(release: MySQLRelease = .default, others: [String] = [], options: [String] = [], hasArchive: Bool = false) async throws {
        let options = options + (release >= .v80 ? ["--plugin-load-add=mysql_clone.so"] : [])
        site = try await Site(
            (["primary"] + others).map { ($0, options) }, release: release, nodes: 1, flags: ["--segment-size", "1MiB"],
            place: hasArchive ? try ArchivePlace() : nil
        ).start(after: Self.schema)
        if hasArchive { try await site.setArchive() }
        scratch = try TemporaryFolder("t")
        primary = site.primary
        stock = try #require(try await RealServers.home(of: release)) + "/stock"
    }

    // MARK: - Its history

    /// Creates the table that has all column types.
    func addTypes(as table: Table = .types) async throws {
        let sql = Self.types + Self.awkwardRows(id: 0, float: "1.5")
        try await primary.execute(table == .types ? sql : sql.replacing(Table.types.name(), with: table.name()).replacing("``", with: ""))
    }

    /// Changes rows and definitions. It needs ``addTypes()``, and creates the user `reader`.
    ///
    /// - Parameter clients: they commit between the steps.
    func change(between clients: WritingClients) async throws {
        for sql in Self.changes + [Self.awkwardRows(id: 10, float: "1.2345678")] {
            try await primary.execute(sql)
            try await clients.waitForCommits(2)
        }
    }

    /// Lets a client insert orders while `body` runs, and expects that the table then has exactly those.
    func sell<Value>(during body: () async throws -> Value) async throws -> Value {
        func orders() async throws -> Set<Int> { Set(try await primary.query("SELECT id FROM shop.orders").compactMap { Int($0[0]) }) }
        let earlier = try await orders()
        let last = earlier.max() ?? 0
        let clients = WritingClients(of: site, [writer { "INSERT INTO shop.orders VALUES (\(last + $0))" }])
        let value = try await clients.write {
            try await clients.waitForCommits(1)
            return try await body()
        }
        #expect(try await orders() == earlier.union(clients.reported.keys.map { last + $0 }))
        return value
    }

    /// Lets a client change a coupon while `body` runs, also during its accident.
    func useCoupons<Value>(during body: (WritingClients) async throws -> Value) async throws -> Value {
        var writer = writer { _ in "UPDATE shop.coupons SET uses = uses + 1 WHERE id = 1" }
        writer.expects = { "\($0)".contains(/doesn't exist|Deadlock/) }
        let clients = WritingClients(of: site, [writer])
        return try await clients.write { try await body(clients) }
    }

    private func writer(_ transaction: @escaping @Sendable (Int) -> String) -> Writer {
        Writer(target: .server(primary.name), pause: .milliseconds(20), transaction: transaction)
    }

    /// Runs a statement that removes rows, and waits until the node has it. A lock keeps clients out between the last look and the statement.
    func lose(_ tables: [Table], by statement: String) async throws -> Accident {
        var (columns, reading) = ([Table: [[String]]](), "")
        for table in tables {
            columns[table] = try await Self.columns(of: table.name(), at: primary)
            reading += Self.select(columns[table] ?? [], from: table.name(), label: table.rawValue)
        }
        let (file, position) = try await primary.binlogEnd()
        let rows = try await primary.query(
            "LOCK TABLES \(tables.map { "\($0.name()) WRITE" }.joined(separator: ", ")); \(reading) \(statement)")
        let before = try await primary.query("SHOW BINLOG EVENTS IN '\(file)' FROM \(position)").prefix {
            $0[2] != "Query" || $0[5] == "BEGIN"
        }
        let gtid = String(try #require(before.last?[5].split(separator: "'").last))
        try await waitUntilStored()
        var found: [Table: Contents] = [:]
        for table in tables {
            found[table] = Contents(
                columns: columns[table] ?? [], rows: rows.filter { $0[0] == table.rawValue }.map { Array($0.dropFirst()) })
        }
        return Accident(gtid: gtid, tables: found)
    }

    /// Commits so much that the log has several more segments.
    func fillSegments() async throws {
        try await primary.execute(String(repeating: "INSERT INTO other.notes (note) VALUES (REPEAT(UUID(), 6945));", count: 16))
    }

    /// - Parameter options: of `kingbus-ctl wait`.
    func waitUntilStored(_ options: [String] = []) async throws {
        try await site.cluster.control(["wait", "--gtid", try await primary.executedGTIDSet(), "--timeout", "110s"] + options)
    }

    /// Kills the primary, and lets another server take its place. The steps are manual, since MySQL 5.7 has no automatic failover.
    mutating func failOver(to name: String) async throws {
        let next = site[name]
        try await next.create()
        try await next.replicate(fromPort: site.node.mysqlPort)
        try await next.waitToApply(try await primary.executedGTIDSet())
        await primary.kill()
        try await next.execute(next.release.spelling(of: "STOP REPLICA FOR CHANNEL ''; RESET REPLICA ALL"))
        let password = try site.folder.writePrivate(site.account.password, to: "password")
        try await site.cluster.control("upstream", "set", site.url(of: name, user: site.account.name), "--password-file", password, "--yes")
        primary = next
    }

    // MARK: - Backups

    /// Runs mysqldump as the manual advises, and returns the path of the file.
    ///
    /// - Parameters:
    ///   - options: they come last, and so replace the usual ones.
    ///   - databases: the arguments that say what is dumped.
    func dump(to name: String = "backup.sql", options: [String] = [], of databases: [String] = ["--all-databases"]) async throws -> String {
        // Without the character set, the mysqldump of MySQL 5.7 writes a question mark for each emoji.
        let usual = [
            "--default-character-set=utf8mb4", "--single-transaction", "\(positionOption)=1", "--routines", "--events",
            "--set-gtid-purged=ON",
        ]
        let path = site.folder.path(name)
        try await Command.succeed(
            "\(stock)/mysqldump", primary.clientOptions + usual + options + databases, environment: ["MYSQL_PWD": nil], output: path)
        return path
    }

    var positionOption: String { primary.release >= .v80 ? "--source-data" : "--master-data" }

    /// - Parameter program: such as `gzip`.
    func compress(_ path: String, with program: String) async throws -> String {
        try await Command.succeed("/usr/bin/env", [program], input: path, output: "\(path).\(program)")
        return "\(path).\(program)"
    }

    /// Makes a clone, and returns its path. For MySQL 5.7, it is a copy of the paused server's files, as a snapshot of its disk has them.
    func copyDataDirectory(to name: String = "copy") async throws -> String {
        let path = site.folder.path(name)
        if primary.release >= .v80 {
            try await primary.execute("CLONE LOCAL DATA DIRECTORY = '\(path)'")
        } else {
            primary.signal(SIGSTOP)
            defer { primary.signal(SIGCONT) }
            try await Command.succeed("/bin/cp", ["-r", "--sparse=always", primary.folder.path("data"), path])
        }
        return path
    }

    /// - Returns: the folder of the backup; nil if mydumper cannot be used. Debian's cannot read the GTIDs of MySQL 8.4 and newer.
    func runMydumper(to name: String = "mydumper", options: [String] = ["--compress"]) async throws -> String? {
        guard primary.release < .v84 else { return nil }
        let (program, folder) = ("/usr/bin/mydumper", site.folder.path(name))
        _ = try await Command.run("\(Repository.root)/scripts/install", ["backup"], within: .seconds(600))
        guard FileManager.default.isExecutableFile(atPath: program) else {
            leaveOut("mydumper", because: "it cannot be installed")
            return nil
        }
        let usual = ["--defaults-file=/dev/null", "--outputdir=\(folder)", "--triggers", "--routines", "--events"]
        try await Command.succeed(program, usual + options + primary.clientOptions, environment: ["MYSQL_PWD": nil])
        return folder
    }

    // MARK: - The command

    private var environment: [String: String?] { ["KINGBUS_REPLICA_PASSWORD": site.account.password, "MYSQL_PWD": nil] }

    /// The options that create the tables at the primary.
    var into: [String] { ["--into", site.url(of: primary.name, user: "root"), "--yes"] }

    private func command(_ arguments: [String]) throws -> (executable: String, words: [String]) {
        let defaults = [["--mysqld", "\(stock)/mysqld"], ["--temp-dir", scratch.path]].filter { !arguments.contains($0[0]) }
        let words = ["restore"] + arguments + defaults.joined()
        return arguments.contains("--from") ? (try Repository.program("kingbus-ctl"), words) : try site.cluster.controlCommand(words)
    }

    /// Runs `restore`, whatever its exit status. Expects that it leaves no process and no file, and changes no table of production.
    func tryRestore(_ arguments: [String], input: String = "/dev/null", sourceLocation: SourceLocation = #_sourceLocation) async throws
        -> CommandResult
    {
        let (before, (executable, words)) = (try await production(), try command(arguments))
        let result = try await Command.run(executable, words, environment: environment, input: input, within: .seconds(600))
        #expect(try await production() == before, sourceLocation: sourceLocation)
        #expect(try scratch.names == [], sourceLocation: sourceLocation)
        try await waitForNoProcess()
        return result
    }

    /// Runs `restore`, which must deliver the tables.
    @discardableResult
    func restore(_ arguments: [String], exiting code: Int32 = 0, sourceLocation: SourceLocation = #_sourceLocation) async throws
        -> CommandResult
    {
        let result = try await tryRestore(arguments, sourceLocation: sourceLocation)
        try #require(result.status == .code(code), "\(arguments): \(result.text)\(result.errors)", sourceLocation: sourceLocation)
        return result
    }

    /// Expects that `restore` fails with a message that has a text, and creates no database.
    func expectRefusal(_ arguments: [String], naming cause: String, sourceLocation: SourceLocation = #_sourceLocation) async throws {
        let before = try await primary.query("SHOW DATABASES")
        let result = try await tryRestore(arguments, sourceLocation: sourceLocation)
        #expect(
            result.status == .code(1) && result.errors.contains(cause), "\(result.status): \(result.errors)", sourceLocation: sourceLocation
        )
        #expect(try await primary.query("SHOW DATABASES") == before, sourceLocation: sourceLocation)
    }

    /// Starts `restore`, ends it with a signal at a step, and waits until no process of it is left.
    ///
    /// - Parameters:
    ///   - hasBegun: whether the command is at the step.
    ///   - meanwhile: what happens while the command stands still there.
    func killRestore(
        _ arguments: [String], with signal: Int32 = SIGKILL, at step: String, _ hasBegun: () async throws -> Bool,
        meanwhile: () async throws -> Void = {}
    ) async throws {
        let (before, (executable, words)) = (try await production(), try command(arguments))
        let process = try ChildProcess(executable, words, environment: environment, standardError: site.folder.path("killed"))
        try await eventually(step, within: .seconds(600), pausingUpTo: .milliseconds(10)) {
            process.isRunning ? try await hasBegun() : true
        }
        process.signal(SIGSTOP)
        try await meanwhile()
        process.signal(signal)
        process.signal(SIGCONT)
        let status = try await process.exit(within: .seconds(120))
        try #require(status == .signal(signal), "it has ended before \(step): \(site.folder.text("killed"))")
        try await waitForNoProcess()
        #expect(try await production() == before, "\(step)")
    }

    /// Whether the folder of a command has this file.
    func scratchHas(_ name: String) throws -> Bool {
        try scratch.names.contains { FileManager.default.fileExists(atPath: scratch.path("\($0)/\(name)")) }
    }

    /// Each process that the command starts has its folder among its arguments.
    private func waitForNoProcess() async throws {
        try await eventually("the processes of the command to end") {
            try !FileManager.default.contentsOfDirectory(atPath: "/proc").contains { name in
                guard Int(name) != nil, let file = FileHandle(forReadingAtPath: "/proc/\(name)/cmdline") else { return false }
                return String(decoding: (try? file.readToEnd()) ?? Data(), as: UTF8.self).contains(scratch.path)
            }
        }
    }

    /// Brings another server to the moment before an accident, with a dump and `pitr`.
    func recover(_ name: String, from dump: String, before accident: Accident) async throws {
        try await site[name].query(contentsOf: dump)
        let arguments = ["pitr", site.url(of: name, user: "root"), "--before", accident.gtid, "--run"]
        let result = try await site.cluster.tryControl(arguments, environment: environment, within: .seconds(300))
        try #require(result.status == .code(0), "\(result.errors)")
    }

    /// Runs the indented lines of the command's output, with the stock client.
    func run(scriptIn output: String) async throws {
        let script: [Substring] = output.split(separator: "\n").filter { $0.hasPrefix("  ") }
        try await run(printed: ["SET max_join_size = 1;"] + script)
    }

    /// Expects that the script stops with a reason. The client goes on after errors, as it does with pasted text.
    func expectStop(ofScriptIn output: String, naming reason: String, sourceLocation: SourceLocation = #_sourceLocation) async throws {
        let script = try site.folder.write(
            output.split(separator: "\n").filter { $0.hasPrefix("  ") }.joined(separator: "\n")
                + "\nSELECT IF(@@transaction_read_only, 'read-only', 'writable') session;", to: "printed.sql")
        let result = try await Command.run(
            "\(stock)/../bin/mysql", primary.clientOptions + ["--force"], environment: ["MYSQL_PWD": nil], input: script)
        let first = result.errors.split(separator: "\n").first { $0.hasPrefix("ERROR") }
        #expect(first?.contains(reason) == true, "\(result.errors)\(output)", sourceLocation: sourceLocation)
        #expect(result.text.hasSuffix("writable\n"), "\(result.text)", sourceLocation: sourceLocation)
    }

    /// Runs statements that the command has printed, with the stock client.
    func run(printed statements: some Sequence<some StringProtocol>) async throws {
        try await primary.query(contentsOf: try site.folder.write(statements.map { "\($0)\n" }.joined(), to: "printed.sql"))
    }

    // MARK: - What must hold

    /// Expects that a database has the tables as they were before an accident.
    func expect(
        _ accident: Accident, in database: String, at server: MySQLServer? = nil, sourceLocation: SourceLocation = #_sourceLocation
    ) async throws {
        for (table, wanted) in accident.tables {
            let found = try await Self.contents(of: table.name(in: database), at: server ?? primary)
            #expect(found == wanted && !wanted.rows.isEmpty, "\(table.rawValue)", sourceLocation: sourceLocation)
        }
    }

    /// The definitions and checksums of production's tables. ``sell(during:)`` checks the rows of the orders.
    func production() async throws -> [[String]] {
        let names = try await primary.query(
            """
            SELECT CONCAT(table_schema, '.`', REPLACE(table_name, '`', '``'), '`') FROM information_schema.tables
            WHERE table_schema IN ('shop', 'crm', 'other') AND table_type = 'BASE TABLE' ORDER BY 1
            """
        ).map { $0[0] }
        let quiet = names.filter { $0 != "shop.`orders`" }
        return try await primary.query(
            names.map { "SHOW CREATE TABLE \($0);" }.joined() + "CHECKSUM TABLE \(quiet.joined(separator: ", "))")
    }

    private static func contents(of table: String, at server: MySQLServer) async throws -> Contents {
        let columns = try await columns(of: table, at: server)
        return Contents(
            columns: columns, rows: try await server.query(select(columns, from: table, label: "")).map { Array($0.dropFirst()) })
    }

    private static func columns(of table: String, at server: MySQLServer) async throws -> [[String]] {
        try await server.query("SHOW FULL COLUMNS FROM \(table)")
    }

    /// A statement that reads each value without loss. Each row begins with the label.
    private static func select(_ columns: [[String]], from table: String, label: String) -> String {
        let values = columns.map { column in
            let name = "`\(column[0].replacing("`", with: "``"))`"
            if column[1].contains(/^(float|double)/) { return "\(name) + 0e0" }
            return column[1].contains(/^(enum|set)/) ? "\(name) + 0" : "HEX(CAST(\(name) AS BINARY))"
        }
        return "SELECT '\(label)', \(values.joined(separator: ", ")) FROM \(table) ORDER BY id;"
    }
}
