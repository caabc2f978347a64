import Foundation
import TestSupport

/// Runs a ``BusyCase`` on a server, undoes its accident in one form, and lets ``BusyModel`` judge the rows.
struct BusyCaseRun {
    private let test: BusyCase
    private let form: BusyForm
    private let server: ScriptedServer
    private let folder: TemporaryFolder

    /// How the commands of an undo ended.
    private struct Attempt {
        var isFinished: Bool
        /// Whether flashback refused before anything was written.
        var isRefused: Bool = false
        var errors: String
    }

    /// The line after each dump of the rows.
    private static let mark = "=="
    private static let dump = "\(BusyRows.dump) SELECT '\(mark)';"

    init(_ test: BusyCase, as form: BusyForm, on server: ScriptedServer) throws {
        self.test = test
        self.form = form
        self.server = server
        folder = try TemporaryFolder("busy")
    }

    /// Returns nil if the accident has changed nothing.
    ///
    /// - Throws: `WrongResult` if the rows are wrong, or if the undo stops with nothing in its way.
    func run() async throws -> BusyTally.Ending? {
        let (states, gtids, binlog) = try await makeAccident()
        var statements = Self.changes(in: states)[...]
        let accident = test.accident.map { $0.compactMap { _ in statements.popFirst() }.filter { !$0.isEmpty } }.filter { !$0.isEmpty }
        guard !accident.isEmpty else { return nil }
        var since = Array(states.suffix(statements.count + 1))
        let selection = ["--gtid", gtids]
        var attempt = form == .repair ? try await repair(selection) : try await generate(selection + [binlog])
        if form != .repair, attempt.isFinished {
            if form == .sql { since += try await observe(Self.observed(test.lateWrites)).states }
            attempt = try await apply()
        }
        let model = BusyModel(
            test: test, accident: accident, later: Array(Self.changes(in: since).joined()), present: since[since.count - 1])
        return try judge(attempt, try await observe([Self.dump]).states[0], by: model)
    }

    // MARK: - The verdict

    private func judge(_ attempt: Attempt, _ rows: BusyRows, by model: BusyModel) throws -> BusyTally.Ending {
        func wrong(_ what: String) -> WrongResult {
            let accident = model.accident.map { $0.map(\.text).joined(separator: "\n") }.joined(separator: "\n  COMMIT\n")
            return WrongResult(
                description: """
                    \(form.rawValue) \(what)
                    \(test.summary)
                    the accident:\n\(accident)\nlater:\n\(model.later.text)\nthe undo:\n\(model.present.changes(to: rows).text)
                    \(attempt.errors)
                    """)
        }
        if attempt.isFinished {
            guard let expected = model.undone else { throw wrong("has finished, although a later write is in its way") }
            guard rows == expected else { throw wrong("has finished, but must still change:\n\(rows.changes(to: expected).text)") }
            return .exact(afterLaterWrites: !model.later.isEmpty)
        }
        if form == .repair, !attempt.isRefused {
            guard model.repairs.contains(where: { $0.rows == rows && !$0.skipped.isEmpty }) else {
                throw wrong("has skipped other changes than the conflicts")
            }
            return .stopped(model.undone == nil ? .conflict : .laterWrite)
        }
        guard attempt.isRefused ? rows == model.present : model.allowsStop(at: rows) else {
            throw wrong("has stopped, but has not undone only whole transactions without conflicts")
        }
        guard let obstacle = model.obstacle(to: form) else { throw wrong("has stopped, although nothing is in its way") }
        return .stopped(obstacle)
    }

    // MARK: - Writes

    /// The writes before flashback starts. Binlog output is not judged by cascades of later writes that its input does not show.
    private var earlierWrites: [BusyCase.Write] {
        switch form {
        case .sql: test.earlyWrites
        case .binlog: (test.earlyWrites + test.lateWrites).filter { !(test.hidesCascades && $0.mayCascade) }
        case .repair: test.earlyWrites + test.lateWrites
        }
    }

    /// Returns the rows at the start and after each statement of the accident and of ``earlierWrites``.
    private func makeAccident() async throws -> (states: [BusyRows], gtids: String, binlog: String) {
        let executed = test.server.isMySQL ? "@@GLOBAL.gtid_executed" : "@@GLOBAL.gtid_binlog_pos"
        let gtids =
            test.server.isMySQL
            ? "GTID_SUBTRACT(\(executed), @start)"
            : "CONCAT(SUBSTRING_INDEX(@start, '-', 2), '-', SUBSTRING_INDEX(@start, '-', -1) + 1, ':', SUBSTRING_INDEX(\(executed), '-', -1))"
        try await server.run((test.creation + ["FLUSH BINARY LOGS;"]).joined(separator: "\n"))
        var lines = ["SET @start = \(executed);", Self.dump]
        for transaction in test.accident { lines += ["BEGIN;"] + Self.observed(transaction) + ["COMMIT;"] }
        lines += ["SET @gtids = \(gtids);"] + Self.observed(earlierWrites) + ["SELECT @gtids;"]
        if RandomRun.isOfOneSeed { print((test.creation + lines).filter { $0 != Self.dump }.joined(separator: "\n")) }
        let (states, rest) = try await observe(lines)
        return (states, rest, try server.newestBinlog())
    }

    private static func observed(_ writes: [BusyCase.Write]) -> [String] { writes.flatMap { [$0.sql, dump] } }

    private static func changes(in states: [BusyRows]) -> [[BusyChange]] { zip(states, states.dropFirst()).map { $0.changes(to: $1) } }

    /// Runs statements, of which keys may reject some. Returns the rows of each dump, and the output after the last one.
    private func observe(_ lines: [String]) async throws -> (states: [BusyRows], rest: String) {
        let script = (["USE \(test.database);"] + lines).joined(separator: "\n")
        let result = try await server.output(of: try folder.write(script, to: "writes.sql"), options: ["--force"])
        let parts = result.text.split(separator: "\n").split(separator: Self.mark[...], omittingEmptySubsequences: false)
        guard parts.count == lines.count(where: { $0 == Self.dump }) + 1 else {
            throw WrongResult(description: "the case could not be made: \(result.errors)")
        }
        return (parts.dropLast().map { BusyRows(lines: $0) }, parts[parts.count - 1].joined())
    }

    // MARK: - The undo

    private func repair(_ selection: [String]) async throws -> Attempt {
        // By default, a repair keeps the rows of an audit trail.
        let triggers = test.trigger?.target == .trail ? ["--triggers", "undo"] : []
        return try await flashback(["--repair", server.url, "--yes", "--conflicts", folder.path("conflicts")] + triggers + selection)
    }

    private func generate(_ selection: [String]) async throws -> Attempt {
        let schema = test.hasSchema ? ["--schema", server.url] : []
        return try await flashback(["--output", form.rawValue, "-o", folder.path("undo")] + schema + selection)
    }

    private func flashback(_ arguments: [String]) async throws -> Attempt {
        let result = try await Command.flashback(arguments)
        guard [.code(0), .code(3), .code(4), .code(5)].contains(result.status) else {
            throw WrongResult(description: "flashback (\(form.rawValue)) exited with \(result.status): \(result.errors)")
        }
        let hasSkipped = form == .repair && result.status == .code(5)
        return Attempt(isFinished: result.status == .code(0), isRefused: result.status != .code(0) && !hasSkipped, errors: result.errors)
    }

    private func apply() async throws -> Attempt {
        let script = folder.path(form == .sql ? "undo" : "decoded")
        if form == .binlog { try await server.decode(folder.path("undo"), to: script) }
        let result = try await server.output(of: script, options: [])
        return Attempt(isFinished: result.status == .code(0), errors: result.errors)
    }
}
