import Common
import Foundation
import TestSupport
import Testing

/// A server on which accidents happen in the database `fb`, one after the other, and `flashback` undoes them.
///
///     try await server.begin(with: RepairedServer.items(3))
///     let accident = try await server.commit("UPDATE t SET price=0")
///     try await server.undo(accident)
///     try await server.expect("SELECT price FROM t", ["10", "20", "30"])
struct RepairedServer: Sendable {
    enum Mode: String, CaseIterable {
        case apply = "--whole-rows"
        case repair = "--repair"
    }

    /// A line of the file of conflicts, for a table of integers.
    struct Conflict: Decodable, Equatable {
        var table = "fb.t"
        var key: [String: Int]
        var reason: String
        var gtid: String
        var changedBy: String?
        var old: [String: Int]?
        var wrong: [String: Int]?
        var present: [String: Int]?
        var overwritten = false

        var id: Int { key["id"] ?? 0 }
    }

    /// What a run has reported.
    struct Outcome {
        var text: String
        var errors: String
        /// Sorted by their ids.
        var conflicts: [Conflict]

        var listedIDs: [Int] { conflicts.map(\.id) }
    }

    static let environment: [String: String?] = ["MYSQL_PWD": nil, "HOME": "/nonexistent"]

    var url: String
    private let isMariaDB: Bool
    private let send: @Sendable (String) async throws -> [String]

    init(_ server: MySQLServer) {
        url = server.flashbackURL
        isMariaDB = false
        send = { try await server.query($0).map { $0.joined(separator: " ") } }
    }

    init(_ server: MariaDBServer) async throws {
        try await server.query("CREATE USER flash@'127.0.0.1'; GRANT ALL ON *.* TO flash@'127.0.0.1'")
        url = "mysql://flash@127.0.0.1:\(server.port)"
        isMariaDB = true
        send = { try await server.query($0).split(separator: "\n").map { String($0).replacing("\t", with: " ") } }
    }

    /// Runs cases one after the other. An error ends only its own case.
    func check(_ cases: KeyValuePairs<String, () async throws -> Void>) async {
        for (name, body) in cases {
            do { try await body() } catch { Issue.record(error, "\(name)") }
        }
    }

    // MARK: - SQL

    /// The rows of the table `t` with these ids. The price of each is ten times its id, and its stock is 5.
    static func values(_ ids: ClosedRange<Int>) -> String { ids.map { "(\($0),\($0 * 10),5)" }.joined(separator: ",") }

    /// The statements that create the table `t` with ``values(_:)``.
    static func items(_ count: Int) -> String {
        "CREATE TABLE t (id INT PRIMARY KEY, price INT, stock INT); INSERT INTO t VALUES \(values(1...count))"
    }

    /// Replaces the database, and begins a new binlog file.
    func begin(with sql: String) async throws {
        _ = try await send("DROP DATABASE IF EXISTS fb; CREATE DATABASE fb; USE fb; \(sql); FLUSH BINARY LOGS")
    }

    /// Runs statements in the database, and returns each row with spaces between its values.
    @discardableResult
    func run(_ sql: String) async throws -> [String] { try await send("USE fb; \(sql)") }

    /// Runs statements, and returns their GTIDs; on MariaDB only the last one.
    func commit(_ sql: String) async throws -> String { try await gtids { try await run(sql) } }

    /// The GTIDs of what the server commits meanwhile; on MariaDB only the last one.
    func gtids(of body: () async throws -> Void) async throws -> String {
        let before = isMariaDB ? "" : try await send("SELECT @@GLOBAL.gtid_executed").joined()
        try await body()
        return try await send(isMariaDB ? "SELECT @@GLOBAL.gtid_binlog_pos" : "SELECT GTID_SUBTRACT(@@GLOBAL.gtid_executed, '\(before)')")
            .joined()
    }

    func expect(_ sql: String, _ expected: [String], sourceLocation: SourceLocation = #_sourceLocation) async throws {
        let rows = try await run(sql)
        #expect(rows == expected, "\(sql)", sourceLocation: sourceLocation)
    }

    /// The sum of some of the server's status variables.
    func status(_ names: String...) async throws -> Int {
        let rows = try await send("SHOW GLOBAL STATUS WHERE Variable_name IN ('\(names.joined(separator: "','"))')")
        let numbers = rows.compactMap { Int($0.split(separator: " ").last ?? "") }
        try #require(numbers.count == names.count, "\(rows)")
        return numbers.reduce(0, +)
    }

    // MARK: - The command

    /// The option that selects all that is committed from now on.
    func sinceNow() async throws -> [String] {
        ["--since", try await send("SELECT DATE_FORMAT(UTC_TIMESTAMP(6), '%Y-%m-%dT%T.%fZ')").joined()]
    }

    /// Runs `flashback --repair`, and returns all that it has printed.
    ///
    /// - Parameter answers: What to type after each question; nil to run without a terminal.
    @discardableResult
    func repair(
        _ options: [String], answers: [String]? = nil, expecting code: Int32 = 0, line: Int = #line, meanwhile: () async throws -> Void = {}
    ) async throws -> String {
        let words = [try Repository.program("flashback"), "--repair", url] + options
        let (status, text) = try await Dialogue.run(
            words.map(ShellText.word).joined(separator: " ") + (answers == nil ? " </dev/null" : ""), in: try TemporaryFolder("repair"),
            environment: ["MYSQL_PWD": "", "HOME": "/nonexistent", "TERM": "dumb", "TZ": "UTC"], answers: (answers ?? []).map { $0 + "\n" },
            meanwhile: meanwhile)
        guard status == .code(code) else {
            throw CommandFailed(description: "line \(line): \(options) ended with \(status), not \(code): \(text)")
        }
        return text
    }

    /// The options after the URL in the command that a plan has printed.
    static func printedOptions(in text: String) throws -> [String] {
        let line = try #require(text.split(separator: "\n").first { $0.hasPrefix("    flashback --repair ") }, "\(text)")
        return line.matches(of: /(?:'[^']*'|\\'|[^\s'])+/).dropFirst(3).map { word in
            String(word.0.replacing(/'([^']*)'|\\'/) { $0.1 ?? "'" })
        }
    }

    /// Runs `flashback`.
    ///
    /// - Parameter input: nil for the server's own binlog.
    /// - Throws: `CommandFailed` if it ends with another code.
    @discardableResult
    func undo(
        _ gtids: String, _ mode: Mode = .repair, _ options: [String] = [], from input: String? = nil, expecting code: Int32 = 0,
        line: Int = #line
    ) async throws -> Outcome {
        let folder = try TemporaryFolder("repair")
        var arguments = ["--repair", url, "--gtid", gtids, "--yes"] + options
        arguments += mode == .repair ? ["--conflicts", folder.path("conflicts")] : ["--whole-rows"]
        if mode == .apply || input != nil { arguments.append(input ?? url) }
        let result = try await Command.run(Repository.program("flashback"), arguments, environment: Self.environment)
        let lines = folder.text("conflicts")
        guard result.status == .code(code) else {
            throw CommandFailed(
                description: "line \(line): \(arguments) ended with \(result.status), not \(code): \(result.text)\(result.errors)\(lines)")
        }
        let decoder = JSONDecoder()
        decoder.keyDecodingStrategy = .convertFromSnakeCase
        let conflicts = try lines.split(separator: "\n").map { try decoder.decode(Conflict.self, from: Data($0.utf8)) }
        return Outcome(text: result.text, errors: result.errors, conflicts: conflicts.sorted { $0.id < $1.id })
    }
}
