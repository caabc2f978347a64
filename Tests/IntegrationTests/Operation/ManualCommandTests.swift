import Foundation
import Glibc
import TestSupport
import Testing

extension IntegrationTests {
    /// The code blocks of the manual's pages about the tools and the library.
    @Suite("Manual", .serialized) struct Manual {
        /// A command of a page, and what shows that it did its work.
        private struct Example: Sendable {
            /// Without its comment.
            let command: String
            /// What happens before the command.
            var given: @Sendable (ManualScene) async throws -> Void = { _ in }
            /// The file that the command writes.
            var writes: String?
            /// Parts of the file or, without one, of what is printed.
            var prints: [String] = []
            /// What is not printed.
            var omits: [String] = []
            /// The number of rows in `shop.orders` after the command.
            var leaves: Int?
        }

        private static let examples = [
            Example(command: "binlog-inspect binlog.000012", prints: ["- id=42, status='paid'", "+ id=2, status='done'"]),
            Example(
                command: "binlog-inspect --since -15m --table shop.orders --type delete --where 'id=42' kingbus-data",
                prints: ["- id=42, "], omits: ["+ "]),
            Example(
                command: "binlog-inspect --history shop.orders --where 'id=42' kingbus-data",
                prints: ["  insert shop.orders  ", "'new' → 'paid'", "  delete shop.orders  "], omits: ["'done'"]),
            Example(command: "binlog-inspect --format transactions --since -15m kingbus-data", prints: ["shop.orders"]),
            Example(command: "binlog-inspect --format json kingbus-data", prints: [#""type":"delete","before":{"id":42,"#]),
            Example(
                command: "binlog-inspect --format summary --interval 1m kingbus-data",
                prints: ["\ninterval ", "\nbiggest transactions\n", "  shop.orders\n"]),
            Example(
                command: "binlog-inspect --format sql --gtid UUID:23 kingbus-data | mysql", given: { try await $0.insertOrder() },
                leaves: 10),
            Example(command: "binlog-inspect --verify kingbus-data > /dev/null"),
            Example(command: "binlog-inspect --follow mysql://repl@db1", prints: ["- id=42, ", ManualScene.lateUser]),
            Example(command: "tar -xOf backup.tar binlog.000012 | binlog-inspect -", prints: ["- id=42, "]),
            Example(
                command: "binlog-inspect --since -2h --table shop.orders --key-file archive.key 's3://logs/shop?region=eu-west-1'",
                given: { try await $0.archiveLog() }, prints: ["- id=42, "], omits: ["'ann'"]),
            Example(
                command: "binlog-inspect --verify --format summary --key-file archive.key file:///mnt/archive", prints: ["  shop.orders\n"]),
            Example(command: "binlog-inspect --schema mysql://reader@db1 binlog.000012", prints: ["+ id=1, user='ann'"]),
            Example(command: "CREATE USER reader IDENTIFIED BY '…';"),
            Example(command: "GRANT SELECT, TRIGGER, REPLICATION SLAVE ON *.* TO reader;"),
            Example(
                command: #"binlog-inspect --table shop.orders --where "status='done' AND id IN (2, 3)" binlog.000012"#,
                prints: ["+ id=2, "], omits: ["id=4, "]),
            Example(
                command:
                    "binlog-inspect --table shop.orders --where 'created>=2026-01-05 13:05 AND (price>12.50 OR deleted_at IS NULL)' binlog.000012",
                prints: ["- id=42, ", "+ id=2, "], omits: ["id=4, "]),
            Example(
                command: "binlog-inspect --format summary --interval 1m binlog.000012 | grep '^[0-9]' | sort -nk2 | tail -1",
                prints: [":00Z  "]),

            Example(
                command: "binlog-inspect --history shop.orders --where id=42 --schema mysql://reader@db1 kingbus-data",
                prints: ["    row                 id=42\n", "'new' → 'paid'"]),
            Example(
                command:
                    "binlog-inspect --history shop.orders --changed status --format csv --redact price --schema mysql://reader@db1 kingbus-data",
                prints: [#","id=42","status","new","paid","#]),
            Example(
                command: "binlog-inspect --type ddl --database shop --format transactions --since -90d kingbus-data",
                given: { try await $0.grant() }, prints: ["[by root@", "TO 'reader'"]),

            Example(command: "flashback --check --gtid UUID:23 binlog.000012", prints: ["reversible: 1 transactions, 1 row events"]),
            Example(command: "flashback --schema mysql://reader@db1 --gtid UUID:23 binlog.000012 | mysql", leaves: 11),
            Example(
                command: "flashback --since -1h --exclude-table sessions kingbus-data | mysql", given: { try await $0.deleteOrder() },
                leaves: 0),
            Example(
                command: "flashback --output binlog --gtid UUID:23 -o undo.binlog binlog.000012", writes: "undo.binlog", prints: ["orders"]),
            Example(command: "mysqlbinlog undo.binlog | mysql", leaves: 1),
            Example(
                command: "flashback --verify mysql://reader@db1 --gtid UUID:23 binlog.000012", given: { try await $0.deleteOrder() },
                prints: ["rows and keys of 1 transaction on "]),
            Example(
                command: "flashback --repair mysql://admin@db1 --whole-rows --dry-run --gtid UUID:23",
                prints: ["1 transaction can be undone"],
                leaves: 0),
            Example(
                command: "flashback --repair mysql://admin@db1 --whole-rows --gtid UUID:23 --yes",
                prints: ["1 transaction has been undone"],
                leaves: 1),
            Example(
                command:
                    "flashback --not-in http://n1:8707,http://n2:8707 --schema mysql://root@old mysql://repl@old/binlog.000012 > undo.sql",
                given: { try await $0.deleteOrderWithoutCluster() }, writes: "undo.sql", prints: ["INSERT INTO `shop`.`orders`"]),
        ]

        @Test("the commands of binlog-inspect.md, audit.md and flashback-rules.md do what the pages say")
        func tools() async throws {
            // `RepairCommandTests` runs the dialogue with which flashback.md begins.
            let lines =
                try ManualPage.code(in: "reference/binlog-inspect") + ManualPage.code(in: "guides/audit")
                + ManualPage.code(in: "reference/flashback-rules")
            let commands = lines.map { $0.components(separatedBy: "  #")[0].trimmingCharacters(in: .whitespaces) }
            // A command that is new in a page, or was changed there, needs its example above.
            try #require(commands == Self.examples.map(\.command))
            let scene = try await ManualScene()
            // A page may create a user after the command that needs it.
            let statements = commands.filter { $0.hasSuffix(";") }
            for statement in statements { try await scene.execute(statement) }
            for (line, example) in zip(lines, Self.examples) where !statements.contains(example.command) {
                try await example.given(scene)
                let result = try await line.contains("--follow") ? scene.follow(line) : scene.run(line)
                let text = try example.writes.map(scene.read) ?? result.text + result.errors
                #expect(result.status == .code(0), "\(line)\n\(result.errors)")
                #expect(example.prints.filter { !text.contains($0) } == [], "\(line)\n\(text)")
                #expect(example.omits.filter { text.contains($0) } == [], "\(line)\n\(text)")
                if let count = example.leaves { #expect(try await scene.orderCount() == count, "\(line)\n\(result.errors)") }
            }
        }

        @Test("the manifest in library.md uses a product of this package")
        func manifest() async throws {
            let page = try String(contentsOfFile: Repository.root + "/docs/reference/library.md", encoding: .utf8)
            let blocks = page.components(separatedBy: "```swift\n").dropFirst().map { $0.components(separatedBy: "```")[0] }
            // LibraryTests compiles and runs the second one.
            try #require(blocks.count == 2 && blocks[1].hasPrefix("///"))
            let folder = try TemporaryFolder("library")
            _ = try folder.write(
                "// swift-tools-version: 6.2\nimport PackageDescription\nlet package = Package(name: \"App\",\n\(blocks[0]))\n",
                to: "Package.swift")
            let dump = try await Command.succeed("/usr/bin/env", ["swift", "package", "--package-path", folder.path, "dump-package"])
            #expect(dump.text.contains(#""identity" : "kingbus""#) && dump.text.contains(#""KingbusBinlog""#))
            let own = try String(contentsOfFile: Repository.root + "/Package.swift", encoding: .utf8)
            #expect(own.contains(#"name: "kingbus""#) && own.contains(#".library(name: "KingbusBinlog""#))
        }
    }
}

/// What the pages' commands need: a server, a node that reads from it, and a folder with files of the names in the pages.
///
/// The transaction 23 deletes the order 42, and is the first one in `binlog.000012`. The binlog has no statements about tables and users, which
/// cannot be undone.
private final class ManualScene: Sendable {
    /// A user of a session that begins while a command follows the server.
    static let lateUser = "'bob'"

    private let server: MySQLServer
    private let node: NodeProcess
    private let folder: TemporaryFolder
    private let uuid: String

    init() async throws {
        server = try await MySQLServer.start("db1", options: ["--binlog-row-metadata=FULL"])
        folder = try TemporaryFolder("manual")
        uuid = try await server.value("SELECT @@server_uuid")
        let account = MySQLServer.Account(name: "kingbus")
        try await server.create(account)
        try await server.execute(Self.tables)
        try await server.execute(Self.transactions)
        node = try await NodeProcess.start(upstreamPort: server.port, as: account)

        let files = FileManager.default
        try files.copyItem(atPath: server.folder.path("data/binlog.000012"), toPath: folder.path("binlog.000012"))
        try await Command.succeed("/usr/bin/env", ["tar", "-C", folder.path, "-cf", folder.path("backup.tar"), "binlog.000012"])
        try files.createSymbolicLink(atPath: folder.path("kingbus-data"), withDestinationPath: node.dataDirectory)
        try files.createDirectory(atPath: folder.path("bin"), withIntermediateDirectories: false)
        for name in ["binlog-inspect", "flashback"] {
            try files.createSymbolicLink(atPath: folder.path("bin/\(name)"), withDestinationPath: try Repository.program(name))
        }
        for (name, options) in [("mysql", server.clientOptions + ["--init-command='\(Self.unlogged)'"]), ("mysqlbinlog", [])] {
            let words = [try await RealServers.program(name)] + options
            let program = try folder.write("#!/bin/sh\nexec \(words.joined(separator: " ")) \"$@\"\n", to: "bin/\(name)")
            guard chmod(program, 0o700) == 0 else { throw CommandFailed(description: "\(program) cannot be made executable") }
        }
        try await node.waitToHold(try await server.executedGTIDSet())
    }

    /// Keeps the changes of a session out of the binlog, so that all commands read the same one.
    private static let unlogged = "SET sql_log_bin=0;"

    private static let tables = """
        \(unlogged)
        CREATE USER repl; GRANT REPLICATION SLAVE, REPLICATION CLIENT ON *.* TO repl;
        CREATE USER admin; GRANT ALL ON *.* TO admin;
        CREATE DATABASE shop;
        CREATE TABLE shop.orders (id INT PRIMARY KEY, status VARCHAR(9), price DECIMAL(9,2), created DATETIME, deleted_at DATETIME);
        CREATE TABLE shop.sessions (id INT PRIMARY KEY, user VARCHAR(9));
        """

    private static func insert(_ id: Int, status: String) -> String {
        "INSERT INTO shop.orders VALUES (\(id), '\(status)', 19.90, '2026-01-0\(id == 4 ? 4 : 5) 13:05:00', NULL);"
    }

    private static let delete = "DELETE FROM shop.orders WHERE id=42;"

    /// Two transactions in each of the first eleven files, then those of the twelfth. The binlog does not have the names of the columns of
    /// `sessions`.
    private static let transactions =
        (Array(1...10) + [42]).map {
            "\(insert($0, status: "new")) UPDATE shop.orders SET status='paid' WHERE id=\($0); FLUSH BINARY LOGS;\n"
        }.joined() + """
            \(delete)
            UPDATE shop.orders SET status='done' WHERE id=2;
            UPDATE shop.orders SET status='done' WHERE id=4;
            SET GLOBAL binlog_row_metadata=MINIMAL;
            INSERT INTO shop.sessions VALUES (1, 'ann');
            SET GLOBAL binlog_row_metadata=FULL;
            """

    // MARK: - Commands

    /// A line of a page with this server, this node and this archive in place of the page's, and without passwords.
    private func arguments(_ line: String) -> [String] {
        var line = line.replacing("UUID", with: uuid)
        for host in ["@db1", "@old"] { line = line.replacing(host, with: "@127.0.0.1:\(server.port)") }
        for host in ["n1:8707", "n2:8707"] { line = line.replacing(host, with: "127.0.0.1:\(node.adminPort)") }
        for url in ["s3://logs/shop?region=eu-west-1", "file:///mnt/archive"] { line = line.replacing(url, with: archiveURL) }
        return ["-C", folder.path, "bash", "-o", "pipefail", "-c", line]
    }

    private var environment: [String: String?] { ["PATH": "\(folder.path("bin")):/usr/bin:/bin", "MYSQL_PWD": ""] }

    func run(_ line: String) async throws -> CommandResult {
        try await Command.run("/usr/bin/env", arguments(line), environment: environment)
    }

    /// Runs a command that waits for new transactions, until it has printed one.
    func follow(_ line: String) async throws -> CommandResult {
        let process = try ChildProcess(
            "/usr/bin/env", arguments(line), environment: environment, standardOutput: folder.path("output"),
            standardError: folder.path("errors"))
        try await eventually("the old transactions") { try read("output").contains("'ann'") }
        try await server.execute("INSERT INTO shop.sessions VALUES (2, \(Self.lateUser))")
        try await eventually("the new transaction") { try read("output").contains(Self.lateUser) }
        process.signal(SIGINT)
        let status = try await process.exit(within: .seconds(120))
        return CommandResult(status: status, output: Data(try read("output").utf8), errors: try read("errors"))
    }

    /// A file that a command has written.
    func read(_ name: String) throws -> String {
        String(decoding: try Data(contentsOf: URL(filePath: folder.path(name))), as: UTF8.self)
    }

    // MARK: - The archive

    private var archiveURL: String { "file://\(folder.path("archive"))" }

    /// Lets the node copy its log to an encrypted archive in a folder.
    func archiveLog() async throws {
        try FileManager.default.createDirectory(atPath: folder.path("archive"), withIntermediateDirectories: false)
        try await Command.succeed("/usr/bin/env", ["age-keygen", "-o", folder.path("archive.key")])
        let commands = [
            ["archive", "set", archiveURL, "--key-file", folder.path("archive.key"), "--interval", "1s"],
            ["wait", "--for", "archive", "--timeout", "120s", "--gtid", try await server.value("SELECT @@gtid_executed")],
        ]
        for command in commands { try await Command.succeed(try Repository.program("kingbus-ctl"), command + ["--admin", node.adminURL]) }
    }

    // MARK: - The server

    /// Runs a statement of a page with an empty password.
    func execute(_ statement: String) async throws {
        try await server.execute(Self.unlogged + statement.replacing("…", with: ""))
    }

    /// Grants a privilege with the time of yesterday, and waits until the node's files have that.
    func grant() async throws {
        try await server.execute("SET original_commit_timestamp=(UNIX_TIMESTAMP()-86400)*1000000; GRANT INSERT ON shop.orders TO reader")
        try await node.waitToHold(try await server.executedGTIDSet())
    }

    func orderCount() async throws -> Int? { Int(try await server.value("SELECT COUNT(*) FROM shop.orders")) }

    /// Inserts the order 42 as it was before it was deleted.
    func insertOrder() async throws { try await execute(Self.insert(42, status: "paid")) }

    func deleteOrder() async throws { try await execute(Self.delete) }

    /// Deletes the order 42 in a transaction that the cluster does not get.
    func deleteOrderWithoutCluster() async throws {
        try await node.waitToHold(try await server.executedGTIDSet())
        try await Command.succeed(try Repository.program("kingbus-ctl"), ["upstream", "stop", "--yes", "--admin", node.adminURL])
        try await server.execute(Self.delete)
    }
}
