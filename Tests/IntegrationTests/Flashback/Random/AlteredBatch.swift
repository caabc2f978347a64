import Foundation
import TestSupport

/// Random tables of one database whose rows change while they are altered, and the undoing of these changes: the same for the same seed.
struct AlteredBatch {
    enum Way: String, CaseIterable {
        case sql, sqlWithSchema = "sql with a schema", binlog, binlogWithSchema = "binlog with a schema", apply = "--whole-rows"

        var hasSchema: Bool { self != .sql && self != .binlog }
        /// Whether columns are found by their names.
        var isByName: Bool { self != .binlog && self != .binlogWithSchema }
    }

    /// An error that ended the undoing of a table which `--check` had accepted.
    private struct Stop {
        let table: AlteredCase
        let message: String
    }

    static let caseCount = 10

    private let setting: AlteredCase.Setting
    private let server: ScriptedServer
    private let folder: TemporaryFolder
    private let cases: [AlteredCase]
    /// As statements spell it.
    private let spelledDatabase: String
    /// Whether the binlog that is undone begins with the tables' definitions.
    private let hasCreation: Bool
    /// The default time zone of the server, and the one in which the rows are written.
    private let zones: (server: String, session: String)
    private let showsInvisibleKeys: Bool

    private var way: Way { setting.way }
    private var database: String { setting.stored(spelledDatabase) }
    var drop: String { "DROP DATABASE IF EXISTS \(database.quotedName);" }

    init(seed: UInt64, mix: AlteredCase.Mix, at site: RandomRun.Site, hasPerconaToolkit: Bool) throws {
        server = site.server
        folder = try TemporaryFolder("altered")
        var random = SeededGenerator(seed: seed, on: server.tested)
        // Any five seeds in a row have each way, and so has one seed on the five servers.
        var way = Way.allCases[(Int(seed % UInt64(Way.allCases.count)) + server.tested.number) % Way.allCases.count]
        // The binlog of MySQL 5.7 never has names, so SQL without a schema is always refused.
        if mix == .wide, server.tested.isMySQL57, way == .sql { way = .sqlWithSchema }
        spelledDatabase = "\(mix == .basic ? "alt" : "Alt")-\(seed)"
        hasCreation = random.chance(50)
        let zone = mix == .basic ? RandomZone.utc : random.pick(RandomZone.all)
        let sessionZone = mix == .basic || random.chance(60) ? zone : random.pick(RandomZone.all)
        zones = (zone, sessionZone)
        // Only with a schema and by names can flashback notice that the user has not named the zone.
        let hidesZone = zone != sessionZone && way.hasSchema && way.isByName && random.chance(50)
        let setting = AlteredCase.Setting(
            server: server.tested, mix: mix, way: way, hasLowerCaseNames: site.hasLowerCaseNames, hasPerconaToolkit: hasPerconaToolkit,
            hidesZone: hidesZone)
        self.setting = setting
        showsInvisibleKeys = mix == .basic || random.chance(50)
        cases = (0..<Self.caseCount).map { AlteredCase($0, setting, &random) }
    }

    // MARK: - The script

    /// With a fixed time, a default of CURRENT_TIMESTAMP gives the same value again.
    private var session: String {
        "SET NAMES utf8mb4; SET sql_mode='NO_AUTO_VALUE_ON_ZERO,ALLOW_INVALID_DATES', time_zone='\(zones.session)', "
            + "timestamp=\(RandomZone.now);"
    }

    private var use: String { "USE \(spelledDatabase.quotedName);" }

    private var steps: [AlteredCase.Step] {
        let newFile = ["FLUSH BINARY LOGS;", server.tested.showBinlogStatus]
        var lines = [session, "SET GLOBAL time_zone='\(zones.server)';", "CREATE DATABASE \(spelledDatabase.quotedName);", use]
        if server.tested.isMySQL8 { lines.append("SET GLOBAL show_gipk_in_create_table_and_information_schema=\(showsInvisibleKeys);") }
        if hasCreation { lines += newFile }
        lines += cases.flatMap(\.creation) + ["SET sql_log_bin=0;"] + cases.map(\.fill) + ["SET sql_log_bin=1;"]
        if !hasCreation { lines += newFile }
        return lines.map(AlteredCase.Step.sql) + cases.flatMap(\.steps) + [.sql("FLUSH BINARY LOGS;")]
    }

    var script: String { steps.map(\.text).joined(separator: "\n") }

    /// Takes all steps. The server and pt-online-schema-change may refuse some of them.
    ///
    /// - Returns: the path of the binlog, and the tables that pt-online-schema-change has altered.
    private func change() async throws -> (binlog: String, copied: Set<String>) {
        var (lines, results): ([String], [CommandResult]) = ([], [])
        var copied: Set<String> = []
        func runLines() async throws {
            let path = try folder.write(lines.joined(separator: "\n"), to: "script.sql")
            results.append(try await server.output(of: path, options: ["--force", "--binary-mode"]))
            lines = [session, use]
        }
        for step in steps {
            switch step {
            case .sql(let text): lines.append(text)
            case .percona(let table, let changes):
                try await runLines()
                let result = try await PerconaToolkit.alter(table, in: database, changes, port: server.port, zone: zones.session)
                if result.status == .code(0) { copied.insert(table) }
            }
        }
        try await runLines()
        if RandomRun.isOfOneSeed { print(results.map(\.errors).joined()) }
        guard let name = results[0].text.split(separator: "\n").first?.split(separator: "\t").first else {
            throw WrongResult(description: "the tables could not be made:\n\(results[0].errors)")
        }
        return (server.path(ofBinlog: String(name)), copied)
    }

    // MARK: - The run

    /// Changes the tables and undoes what can be undone.
    ///
    /// - Throws: `WrongResult` after all tables are counted, if the result for one of them is wrong.
    func run(counting tally: inout AlteredTally) async throws {
        let (binlog, copied) = try await change()
        var outcomes = try await refusals(binlog)
        for stop in try await undo(cases.filter { outcomes[$0.number] == nil }, binlog) {
            let isRight = try await isRight(stop)
            outcomes[stop.table.number] = isRight ? .refused("stopped on the server: \(stop.message)") : .wrong(stop.message)
        }
        let undone = cases.filter { outcomes[$0.number] == nil }
        for (one, comparison) in zip(
            undone, try await TwinTable.compare(undone.map(\.twins), in: database, zone: zones.session, on: server))
        {
            if case .different(let rows) = comparison { outcomes[one.number] = .wrong("not as it was: \(rows)") }
        }
        var faults: [String] = []
        for one in cases {
            let outcome = outcomes[one.number] ?? .exact
            let isCopied = !copied.isDisjoint(with: one.formerNames)
            tally.note(outcome, way, traits: one.traits.subtracting(isCopied ? [] : [.percona]))
            if case .wrong(let text) = outcome { faults.append(report(one, text)) }
            if case .refused(let reason) = outcome, RandomRun.printsRefusals { print(report(one, "refused: \(reason)")) }
        }
        guard faults.isEmpty else { throw WrongResult(description: faults.joined(separator: "\n")) }
    }

    /// Whether only the server could show the reason for a stop.
    private func isRight(_ stop: Stop) async throws -> Bool {
        // It computes another value today.
        if stop.table.traits.contains(.zone), setting.hidesZone { return true }
        // MySQL refuses row events for such a table. Without a schema, flashback can only warn.
        if way == .binlog, stop.table.traits.contains(.invisibleKey), stop.table.keys.contains(where: { $0.contains(" ((") }) {
            let warning = "` has a generated primary key: if it also has a functional index"
            if stop.message.contains("ERROR 1105"), stop.table.formerNames.contains(where: { stop.message.contains($0 + warning) }) {
                return true
            }
        }
        // A copy of the table has changed a row without a row event.
        guard ["ERROR 1231", "ERROR 1032", "no row matches the after image"].contains(where: { stop.message.contains($0) }) else {
            return false
        }
        return try await stop.table.twins.hasMovedTime(in: database, on: server)
    }

    private func report(_ one: AlteredCase, _ text: String) -> String {
        let facts = [
            "\(server.tested)", way.rawValue, "table \(database).\(one.table)",
            one.isFull ? "names in the binlog" : "no names in the binlog",
            "options \(zoneOptions)", hasCreation ? "created in the binlog" : "created before", "server in \(zones.server)",
            "session in \(zones.session)",
        ]
        return "== \(facts.joined(separator: ", "))\n\(text)\n\(one.script)"
    }

    // MARK: - flashback

    private func selection(_ tables: [AlteredCase], _ binlog: String) -> [String] {
        [
            "--type", "insert,update,delete", "--table", tables.flatMap(\.formerNames).map { "\(database).\($0)" }.joined(separator: ","),
            binlog,
        ]
    }

    private var options: [String] {
        // Without a server to ask, flashback cannot know that `T1` is the table `t1`.
        let letterCase = setting.hasLowerCaseNames ? ["--lower-case-table-names=1"] : []
        // The tables have no foreign keys, which MariaDB's binlog does not show.
        let keys = way == .binlog && !server.tested.isMySQL ? ["--ignore-cascades"] : []
        let schema = way.hasSchema ? ["--schema", server.url] : letterCase + keys
        return ["--output", way.isByName ? "sql" : "binlog"] + schema + zoneOptions
    }

    /// With a schema, flashback takes the server's zone by itself. Without one, it takes UTC.
    private var zoneOptions: [String] {
        let isNeeded = way.isByName && !setting.hidesZone && zones.session != (way.hasSchema ? zones.server : RandomZone.utc)
        return isNeeded ? ["--writer-time-zone=\(zones.session)"] : []
    }

    /// The table that a message or a statement names first.
    private func table(in text: some StringProtocol, among tables: [AlteredCase]) -> AlteredCase? {
        let text = text.lowercased()
        let places = tables.flatMap { one in
            one.formerNames.compactMap { text.firstRange(of: "`\(database)`.`\($0)`".lowercased()) }.map { (one, $0.lowerBound) }
        }
        return places.min { $0.1 < $1.1 }?.0
    }

    /// The outcomes of the tables that `--check` refuses, by their numbers.
    private func refusals(_ binlog: String) async throws -> [Int: AlteredTally.Outcome] {
        let result = try await Command.flashback(["--check", "--format", "json"] + options + selection(cases, binlog))
        guard [.code(0), .code(3), .code(4)].contains(result.status),
            let verdict = try JSONSerialization.jsonObject(with: result.output) as? [String: Any],
            let blockers = verdict["blockers"] as? [[String: Any]], verdict["blocker_count"] as? Int == blockers.count
        else { throw WrongResult(description: "\(way.rawValue): the verdict is \(result.status): \(result.errors)\(result.text)") }
        var outcomes: [Int: AlteredTally.Outcome] = [:]
        for reason in blockers.compactMap({ $0["reason"] as? String }) {
            guard let table = table(in: reason, among: cases) else {
                throw WrongResult(description: "\(way.rawValue): the reason of a refusal names none of the tables: \(reason)")
            }
            let fault = table.fault(ofRefusal: reason, in: database)
            outcomes[table.number] = fault.map { .wrong("\($0): \(reason)") } ?? outcomes[table.number] ?? .refused(reason)
        }
        return outcomes
    }

    /// Undoes the changes of tables. If one of them stops that, it goes on with the others.
    private func undo(_ tables: [AlteredCase], _ binlog: String) async throws -> [Stop] {
        var (left, stops) = (tables, [Stop]())
        while !left.isEmpty, let stop = way == .apply ? try await apply(left, binlog) : try await runOutput(left, binlog) {
            stops.append(stop)
            // A dry run has undone nothing. A script has undone the later tables, because it begins with the last change.
            left.removeAll { way == .apply ? $0.number == stop.table.number : $0.number >= stop.table.number }
        }
        return stops
    }

    /// Undoes the changes, unless a dry run stops.
    private func apply(_ tables: [AlteredCase], _ binlog: String) async throws -> Stop? {
        let arguments = ["--yes", "--whole-rows", "--repair", server.url] + zoneOptions + selection(tables, binlog)
        let trial = try await Command.flashback(["--dry-run"] + arguments)
        guard trial.status == .code(0) else {
            let lastLine = trial.errors.split(separator: "\n").last { table(in: $0, among: tables) != nil }
            return try stop("--whole-rows ended with \(trial.status): \(trial.errors)", at: lastLine, among: tables)
        }
        let result = try await Command.flashback(arguments)
        guard result.status == .code(0) else {
            throw WrongResult(description: "after a good dry run, --whole-rows ended with \(result.status): \(result.errors)")
        }
        return nil
    }

    private func runOutput(_ tables: [AlteredCase], _ binlog: String) async throws -> Stop? {
        // Programs append to their output files, so each run has new ones.
        var path = folder.path("undo-\(tables.count)")
        let written = try await Command.flashback(options + ["-o", path] + selection(tables, binlog))
        guard written.status == .code(0) else {
            throw WrongResult(description: "\(way.rawValue): after a good check, flashback ended with \(written.status): \(written.errors)")
        }
        if !way.isByName {
            try await server.decode(path, to: "\(path).decoded")
            path += ".decoded"
        }
        // Binlog output is computed in the zone of the session that applies it.
        let zone = way.isByName ? [] : ["--init-command=SET time_zone='\(zones.session)'"]
        let applied = try await server.output(of: path, options: ["--binary-mode"] + zone)
        guard applied.status != .code(0) else { return nil }
        // The client names the first line of the statement. The table's name is in the statement, or in a comment before it.
        let number = applied.errors.firstMatch(of: /ERROR .* at line (\d+)/).flatMap { Int($0.1) } ?? 1
        let lines = String(decoding: try Data(contentsOf: URL(filePath: path)), as: UTF8.self)
            .split(separator: "\n", omittingEmptySubsequences: false)
        let end = lines.dropFirst(number - 1).firstIndex { $0.hasSuffix(";") } ?? lines.count
        let line = lines.prefix(end + 1).last { table(in: $0, among: tables) != nil }
        return try stop("the server refuses what undoes it: \(applied.errors)\(written.errors)", at: line, among: tables)
    }

    private func stop(_ message: String, at line: Substring?, among tables: [AlteredCase]) throws -> Stop {
        guard let table = line.flatMap({ table(in: $0, among: tables) }) else {
            throw WrongResult(description: "\(way.rawValue): \(message)")
        }
        return Stop(table: table, message: message)
    }
}
