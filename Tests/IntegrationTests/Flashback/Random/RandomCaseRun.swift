import Foundation
import TestSupport

/// Runs one random case on a server: changes the tables, undoes and redoes the changes, and undoes them with SQL or `--whole-rows`.
/// Compares all rows after each step.
struct RandomCaseRun {
    let test: RandomCase
    let server: ScriptedServer
    private let folder: TemporaryFolder

    init(_ test: RandomCase, on server: ScriptedServer) throws {
        self.test = test
        self.server = server
        folder = try TemporaryFolder("case")
    }

    /// Settings that a user's session may have when the output is applied.
    private static let hostileSession = [
        "--default-character-set=gbk",
        "--init-command=SET sql_mode='ANSI,TRADITIONAL', time_zone='+09:00', sql_safe_updates=1, sql_auto_is_null=1",
    ]

    func run() async throws -> RandomTally {
        var tally = RandomTally()
        let (before, after, binlog) = try await change()
        if before != after { tally.changed = 1 }
        if try await write(.binlog, from: binlog, to: "undo", into: &tally) {
            try await expect(before, from: try await applyBinlog("undo"), "undone by binlog output")
            tally.noteExact(.binlog)
            // SQL has something to undo only after the changes were made again.
            guard try await write(.redone, from: folder.path("undo"), to: "redo", into: &tally) else { return tally }
            try await expect(after, from: try await applyBinlog("redo"), "redone by binlog output")
            let (changes, again) = (try await RowChangeList(of: binlog), try await RowChangeList(of: folder.path("redo")))
            guard changes == again else {
                throw WrongResult(description: "not the same changes once undone twice: \(changes.difference(from: again))")
            }
            tally.noteExact(.redone)
        }
        if test.way == .apply {
            guard try await flashback(.apply, ["--yes", "--whole-rows", "--repair", server.url, binlog], into: &tally) else { return tally }
            try await expect(before, from: try await apply(try folder.write("", to: "nothing.sql")), "undone by --whole-rows")
            tally.noteExact(.apply)
        } else if try await write(test.way, from: binlog, to: "undo.sql", into: &tally), !test.hazards.contains(.history) {
            try await runSQL(from: binlog, before: before, after: after, into: &tally)
        }
        return tally
    }

    /// Runs the SQL output. It must restore the rows, or stop at a hazard of the case before it changes one.
    private func runSQL(from binlog: String, before: [String], after: [String], into tally: inout RandomTally) async throws {
        let result = try await attempt(folder.path("undo.sql"))
        if result.status == .code(0) {
            try await expect(before, from: Self.rows(in: result), "undone by \(test.way.rawValue)")
            return tally.noteExact(test.way)
        }
        guard let hazard = RandomHazard(stop: result.errors), test.hazards.contains(hazard) else {
            throw WrongResult(description: "\(test.way.rawValue) stops for a reason that the case does not have: \(result.errors)")
        }
        try await expect(after, from: try await apply(try folder.write("", to: "nothing.sql")), "after a stop of \(test.way.rawValue)")
        tally.noteRefused(test.way, hazard)
        // Plain statements are the way on for a table without transactions.
        guard hazard == .engine, test.way.hasSchema || test.hazards.isDisjoint(with: [.trigger, .generated]),
            try await write(test.way, from: binlog, to: "plain.sql", adding: ["--plain"], into: &tally)
        else { return }
        try await expect(before, from: try await apply(folder.path("plain.sql")), "undone by --plain")
    }

    // MARK: - On the server

    private func change() async throws -> (before: [String], after: [String], binlog: String) {
        let path = try folder.write(test.script, to: "script.sql")
        let result = try await server.output(of: path, options: ["--force", "--binary-mode"])
        var parts: [RandomCase.Part: [String]] = [:]
        var part = RandomCase.Part.end
        for line in result.text.split(separator: "\n") {
            if let next = RandomCase.Part(rawValue: String(line)) { part = next } else { parts[part, default: []].append(String(line)) }
        }
        guard let before = parts[.before], let after = parts[.after], parts[.tables]?.count == test.tableCount,
            let binlog = parts[.file]?.first?.split(separator: "\t").first
        else {
            throw WrongResult(description: "the case could not be made:\n\(result.errors)\n\(result.text)")
        }
        return (before.sorted(), after.sorted(), server.path(ofBinlog: String(binlog)))
    }

    private func applyBinlog(_ name: String) async throws -> [String] {
        let script = folder.path("\(name).decoded")
        try await server.decode(folder.path(name), to: script)
        // If the server's binlog has later changes, --whole-rows restores no row without its parent, also if the row never had one.
        if test.way == .apply, test.script.contains("foreign_key_checks=0") {
            try (Data("SET sql_log_bin=0;\n".utf8) + Data(contentsOf: URL(filePath: script))).write(to: URL(filePath: script))
        }
        return try await apply(script)
    }

    /// Applies a script, and shows what is in the tables then.
    private func apply(_ script: String) async throws -> [String] {
        let result = try await attempt(script)
        guard result.status == .code(0) else { throw WrongResult(description: "\(script) is refused by the server: \(result.errors)") }
        return Self.rows(in: result)
    }

    private func attempt(_ script: String) async throws -> CommandResult {
        let file = try FileHandle(forWritingTo: URL(filePath: script))
        try file.seekToEnd()
        try file.write(contentsOf: Data("\nSELECT '\(RandomCase.Part.after.rawValue)';\n\(test.dump)\n".utf8))
        try file.close()
        return try await server.output(of: script, options: ["--binary-mode"] + Self.hostileSession)
    }

    /// The dump that follows the script's own output.
    private static func rows(in result: CommandResult) -> [String] {
        result.text.split(separator: "\n").drop { $0 != RandomCase.Part.after.rawValue }.dropFirst().map(String.init).sorted()
    }

    private func expect(_ expected: [String], from found: [String], _ what: String) async throws {
        guard expected != found else { return }
        let (lacking, surplus) = (Set(expected).subtracting(found).sorted(), Set(found).subtracting(expected).sorted())
        throw WrongResult(
            description: "not as it was, \(what):\nmissing\n\(lacking.joined(separator: "\n"))\nextra\n\(surplus.joined(separator: "\n"))"
        )
    }

    // MARK: - flashback

    /// Writes the output that undoes a binlog; returns false if it is refused.
    private func write(
        _ way: RandomTally.Way, from binlog: String, to name: String, adding extra: [String] = [], into tally: inout RandomTally
    ) async throws -> Bool {
        var options = extra + (way.hasSchema ? ["--schema", server.url] : ["--output", way == .sql ? "sql" : "binlog"])
        // Binlog output cannot see that the keys of the case do not cascade. ``BusyCase`` tests that refusal.
        if [.binlog, .redone].contains(way), test.hasKeysUnknownToBinlog { options.append("--ignore-cascades") }
        return try await flashback(way, options + ["-o", folder.path(name), binlog], into: &tally)
    }

    /// Returns false if flashback refuses, and throws if the case has no reason for that.
    ///
    /// - Parameter arguments: the last one is the binlog.
    private func flashback(_ way: RandomTally.Way, _ arguments: [String], into tally: inout RandomTally) async throws -> Bool {
        let result = try await Command.flashback(arguments)
        if result.status == .code(0) { return true }
        // Warnings name a place, too, but do not begin with it.
        let place = "flashback: \(arguments.last ?? "") at byte "
        let reasons = result.errors.split(separator: "\n").filter { $0.hasPrefix(place) || $0.contains(RandomHazard.engine.rawValue) }
        guard !reasons.isEmpty, [.code(3), .code(4)].contains(result.status) else {
            throw WrongResult(description: "flashback (\(way.rawValue)) ended with \(result.status): \(result.errors)")
        }
        let hazards = try reasons.map { reason in
            guard let hazard = RandomHazard(reason: reason), test.hazards.contains(hazard), hazard.hinders(way) else {
                throw WrongResult(description: "refused (\(way.rawValue)) for a reason that the case does not have: \(reason)")
            }
            return hazard
        }
        let isOpen = !way.hasSchema && hazards.allSatisfy { [.names, .cascade, .history].contains($0) }
        guard result.status == .code(isOpen ? 4 : 3) else {
            throw WrongResult(description: "ended with \(result.status): \(result.errors)")
        }
        tally.noteRefused(way, hazards[0])
        return false
    }
}
