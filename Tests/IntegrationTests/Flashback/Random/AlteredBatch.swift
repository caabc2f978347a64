import Foundation
import TestSupport

/// Random tables of one database whose rows change while they are altered, and the undoing of these changes: the same for the same seed.
struct AlteredBatch {
    enum Way: String, CaseIterable, Comparable {
        case sql, sqlWithSchema = "sql with a schema", binlog, binlogWithSchema = "binlog with a schema", apply = "--apply"

        var hasSchema: Bool { self != .sql && self != .binlog }
        /// Whether columns are found by their names.
        var isByName: Bool { self != .binlog && self != .binlogWithSchema }

        static func < (one: Way, other: Way) -> Bool { one.rawValue < other.rawValue }
    }

    /// A wrong result.
    struct Wrong: Error, CustomStringConvertible {
        let description: String
    }

    static let caseCount = 10
    private static let rowChanges = ["--type", "insert,update,delete"]

    let seed: UInt64
    let way: Way
    private let server: ScriptedServer
    private let folder: TemporaryFolder
    private let cases: [AlteredCase]
    /// Whether the binlog that is undone begins with the tables' definitions.
    private let hasCreation: Bool

    var database: String { "alt-\(seed)" }
    var drop: String { "DROP DATABASE IF EXISTS \(database.quotedName);" }

    init(seed: UInt64, on server: ScriptedServer) throws {
        var random = SeededGenerator(seed: seed)
        self.seed = seed
        self.server = server
        folder = try TemporaryFolder("altered")
        // MySQL has the even seeds and MariaDB the odd ones: each server gets each way.
        way = Way.allCases[Int(seed / 2 % UInt64(Way.allCases.count))]
        hasCreation = random.chance(50)
        var cases: [AlteredCase] = []
        for number in 0..<Self.caseCount { cases.append(AlteredCase(number, on: server.kind, &random)) }
        self.cases = cases
    }

    var script: String {
        let newFile = ["FLUSH BINARY LOGS;", server.kind.showBinlogStatus]
        // With a fixed time, a default of CURRENT_TIMESTAMP gives the same value again.
        var lines = [
            "SET NAMES utf8mb4;", "SET sql_mode='NO_AUTO_VALUE_ON_ZERO,ALLOW_INVALID_DATES', time_zone='+00:00', timestamp=1790000000;",
            "CREATE DATABASE \(database.quotedName);", "USE \(database.quotedName);",
        ]
        if hasCreation { lines += newFile }
        lines += cases.map(\.creation)
        lines += ["SET sql_log_bin=0;"] + cases.flatMap(\.fill) + ["SET sql_log_bin=1;"]
        if !hasCreation { lines += newFile }
        return (lines + cases.flatMap(\.statements) + ["FLUSH BINARY LOGS;"]).joined(separator: "\n")
    }

    // MARK: - The run

    /// Changes the tables and undoes what can be undone.
    func run() async throws -> AlteredTally {
        let binlog = try await change()
        var tally = AlteredTally()
        var undone: [AlteredCase] = []
        let refusals = try await refusals(binlog, &tally)
        for one in cases {
            guard let reason = refusals[one.number] else {
                undone.append(one)
                continue
            }
            tally.noteRefused(way, reason)
        }
        guard !undone.isEmpty else { return tally }
        try await undo(undone, binlog)
        let rows = try await rows(of: undone)
        for one in undone {
            // If the server refused an alteration, the table has other columns than the test expects.
            guard let rows = rows[one.number] else {
                tally.unreadable += 1
                continue
            }
            if let difference = one.difference(in: rows) {
                tally.wrong.append(wrong(one, "not as it was: \(difference)"))
            } else {
                tally.noteExact(way)
            }
        }
        return tally
    }

    private func wrong(_ one: AlteredCase, _ text: String) -> String {
        let names = one.isFull ? "with names in the binlog" : "without names in the binlog"
        return "\(way.rawValue), table \(one.table), \(names): \(text)\n\(one.script)"
    }

    private func change() async throws -> String {
        let result = try await server.output(of: try folder.write(script, to: "script.sql"), options: ["--force", "--binary-mode"])
        guard let name = result.text.split(separator: "\n").first?.split(separator: "\t").first else {
            throw Wrong(description: "the tables could not be made:\n\(result.errors)")
        }
        return server.path(ofBinlog: String(name))
    }

    // MARK: - flashback

    private func flashback(_ arguments: [String]) async throws -> CommandResult {
        try await Command.run(Repository.program("flashback"), arguments, environment: ["MYSQL_PWD": "", "HOME": "/nonexistent"])
    }

    private var url: String { "mysql://root@127.0.0.1:\(server.port)" }

    private var options: [String] {
        Self.rowChanges + ["--output", way.isByName ? "sql" : "binlog"] + (way.hasSchema ? ["--schema", url] : [])
    }

    /// The reasons why changes of tables cannot be undone, by the tables' numbers.
    private func refusals(_ binlog: String, _ tally: inout AlteredTally) async throws -> [Int: String] {
        let result = try await flashback(["--check", "--format", "json"] + options + [binlog])
        guard [.code(0), .code(3), .code(4)].contains(result.status),
            let verdict = try JSONSerialization.jsonObject(with: result.output) as? [String: Any],
            let blockers = verdict["blockers"] as? [[String: Any]], verdict["blocker_count"] as? Int == blockers.count
        else { throw Wrong(description: "\(way.rawValue): the verdict is \(result.status): \(result.errors)\(result.text)") }
        var refusals: [Int: String] = [:]
        for reason in blockers.compactMap({ $0["reason"] as? String }) {
            let table = cases.first { one in one.formerNames.contains { reason.contains("`\(database)`.`\($0)`") } }
            guard let table else {
                throw Wrong(description: "\(way.rawValue): the reason of a refusal names none of the tables: \(reason)")
            }
            if let fault = fault(of: reason, table) { tally.wrong.append(wrong(table, "\(fault): \(reason)")) }
            refusals[table.number] = refusals[table.number] ?? reason
        }
        return refusals
    }

    /// The fault in a refusal; nil if the refusal is right.
    private func fault(of reason: String, _ table: AlteredCase) -> String? {
        let isNameless = reason.hasPrefix("the binlog does not name the columns of ")
        guard isNameless ? way == .sql && !table.isFull : table.explains(reason, in: database) else {
            return "refused for a wrong reason"
        }
        return table.mayBeRefused(byName: way.isByName) ? nil : "refused though nothing stands in the way"
    }

    private func undo(_ tables: [AlteredCase], _ binlog: String) async throws {
        let wanted = tables.flatMap(\.formerNames).flatMap { ["--table", "\(database).\($0)"] }
        guard way != .apply else {
            let result = try await flashback(["--apply", url] + Self.rowChanges + wanted + [binlog])
            guard result.status == .code(0) else { throw failure("--apply ended with \(result.status): \(result.errors)", of: tables) }
            return
        }
        let written = try await flashback(options + wanted + ["-o", folder.file("undo"), binlog])
        guard written.status == .code(0) else { throw failure("flashback ended with \(written.status): \(written.errors)", of: tables) }
        var path = folder.file("undo")
        if !way.isByName {
            try await server.decode(path, to: folder.file("undo.decoded"))
            path = folder.file("undo.decoded")
        }
        let applied = try await server.output(of: path, options: ["--binary-mode"])
        guard applied.status == .code(0) else { throw failure("the server refuses what undoes them: \(applied.errors)", of: tables) }
    }

    private func failure(_ text: String, of tables: [AlteredCase]) -> Wrong {
        // The server's message names the table.
        let one = tables.first { one in one.formerNames.contains { text.contains("`\($0)`") || text.contains(".\($0)'") } }
        return Wrong(description: "\(way.rawValue): \(text)\n" + (one.map { [$0] } ?? tables).map(\.script).joined(separator: "\n"))
    }

    // MARK: - Rows

    /// The rows of the tables, by the tables' numbers and the rows' keys.
    private func rows(of cases: [AlteredCase]) async throws -> [Int: [Int: String]] {
        let session = ["SET NAMES utf8mb4;", "SET sql_mode='', time_zone='+00:00';", "USE \(database.quotedName);"]
        let path = try folder.write((session + cases.map(\.dump)).joined(separator: "\n"), to: "dump.sql")
        var rows: [Int: [Int: String]] = [:]
        for line in try await server.output(of: path, options: ["--force", "--binary-mode"]).text.split(separator: "\n") {
            let parts = line.split(separator: ",", maxSplits: 2, omittingEmptySubsequences: false)
            guard parts.count > 1, let number = Int(parts[0]), let key = Int(parts[1]) else {
                throw Wrong(description: "a row of the dump cannot be read: \(line)")
            }
            rows[number, default: [:]][key] = parts.count > 2 ? String(parts[2]) : ""
        }
        return rows
    }
}
