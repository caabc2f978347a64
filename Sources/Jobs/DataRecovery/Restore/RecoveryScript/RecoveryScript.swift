import Common
import Job

/// The one script that brings the restored tables back into production. The command never runs it there.
///
/// It has its own settings, so it does not depend on those of the server or the client. It destroys no row: a table that is replaced gets
/// another name, and a merge leaves the present rows as they are. Its ``ScriptGuard``s stop it if production has changed meanwhile.
struct RecoveryScript {
    /// Zero dates as defaults, ids of 0, and parents that come later all need these.
    private static let settings =
        "SET sql_mode = 'NO_AUTO_VALUE_ON_ZERO,ALLOW_INVALID_DATES,NO_ENGINE_SUBSTITUTION', time_zone = DEFAULT, foreign_key_checks = 0,"
        + " autocommit = 1, sql_safe_updates = 0, sql_big_selects = 1"
    /// From MySQL 8.4 on, a new key must refer to a unique one. The tables may be older.
    private static let anyKeys = "/*!80400 SET restrict_fk_on_non_standard_key = 0 */"

    let tables: [TableReturn]
    /// Those that the script changes, in its order.
    let repairs: [(table: TableReturn, repair: TableRepair)]
    /// These create the databases that production may lack.
    let databases: [String]
    /// The routines, views and events that production lacks, with their statements.
    let objects: [(object: StoredObject, creating: [String])]

    /// The statements, without delimiters. One that begins with `--` is a comment. Empty if there is nothing to do.
    ///
    /// - Parameter copy: gives the name of a table's copy.
    func statements(copy: (TableName) -> TableName) -> [String] {
        let renamed = tables.filter { if case .rename = $0.way { true } else { false } }
        let steps = [renaming(renamed, copy)] + repairs.flatMap { changing($0, $1, from: copy($0.name)) } + [objects.flatMap(\.creating)]
        var script = steps.joined().isEmpty ? [] : databases
        var hasSettings = true
        for step in steps where !step.isEmpty {
            script += (hasSettings ? [] : [Self.settings]) + step
            hasSettings = !step.contains { $0.hasPrefix("SET ") && !$0.hasPrefix("SET @") }
        }
        guard !script.isEmpty else { return [] }
        let addsKeys = script.contains { $0.hasPrefix("ALTER TABLE") && $0.contains(" FOREIGN KEY (") }
        return ["SET NAMES utf8mb4", Self.settings] + (addsKeys ? [Self.anyKeys] : [])
            + ScriptGuard.before(repairs.flatMap(\.repair.guards))
            + probes(copy) + script + ScriptGuard.ending
    }

    /// Triggers that are dropped must come back. These statements fail first if the copies are gone, or if the user may not create them.
    private func probes(_ copy: (TableName) -> TableName) -> [String] {
        tables.flatMap { table -> [String] in
            let name = copy(table.name)
            let isSwap = table.present != nil || table.moved != nil
            let triggers = if case .rename = table.way { isSwap ? table.restored.triggers : [] } else { suspendedTriggers(of: table) }
            let definers = Set(
                triggers.compactMap { trigger in
                    var reader = SQLReader(Array((trigger.creating.last ?? "").utf8))
                    return reader.take("CREATE") ? reader.takeObjectHead().definer : nil
                })
            let probe = TableName(database: name.database, table: "kingbus_probe").quoted
            guard definers.isEmpty else {
                return definers.sorted().flatMap {
                    ["CREATE DEFINER = \($0) TRIGGER \(probe) BEFORE DELETE ON \(name.quoted) FOR EACH ROW DO 0", "DROP TRIGGER \(probe)"]
                }
            }
            if case .rename = table.way, isSwap { return ["DO (SELECT 1 FROM \(name.quoted) LIMIT 1)"] }
            return []
        }
    }

    /// Triggers and constraints stay with a table that is renamed, children follow it, and names cannot be used twice.
    private func renaming(_ tables: [TableReturn], _ copy: (TableName) -> TableName) -> [String] {
        guard !tables.isEmpty else { return [] }
        let replaced = Set(tables.flatMap { [$0.present?.name, $0.moved?.name] })
        var (before, renames, keys, triggers) = ([String](), [String](), [String](), [String]())
        for table in tables {
            for former in [table.present, table.moved].compactMap(\.self) {
                let checks = former.shape.checks.filter(table.restored.shape.checks.contains).map { "DROP CHECK \(SQLText.identifier($0))" }
                before += former.dropping(
                    former.triggers.filter { trigger in table.restored.triggers.contains { $0.name == trigger.name } })
                before += former.altering(former.keys.map { "DROP FOREIGN KEY \(SQLText.identifier($0.name))" } + checks)
            }
            for child in table.children where !replaced.contains(child.name) {
                var tied = child.keys.filter { $0.parent == table.name || $0.parent == table.moved?.name }
                before += child.altering(tied.map { "DROP FOREIGN KEY \(SQLText.identifier($0.name))" } + child.keepingIndexes(of: tied))
                for index in tied.indices { tied[index].parent = table.name }
                keys += child.adding(tied)
            }
            if case .rename(let aside?) = table.way { renames.append("\(table.name.quoted) TO \(aside.quoted)") }
            renames.append("\(copy(table.name).quoted) TO \(table.name.quoted)")
            keys += table.restored.adding(table.restored.keys)
            triggers += table.restored.triggers.flatMap(\.creating)
        }
        return before + ["RENAME TABLE " + renames.joined(separator: ", ")] + keys + triggers
    }

    private func changing(_ table: TableReturn, _ repair: TableRepair, from copy: TableName) -> [[String]] {
        var steps: [[String]] = []
        if let columns = repair.columns {
            let locks = ["\(table.name.quoted) p WRITE", "\(copy.quoted) r READ"]
            steps = [
                columns.adding, withoutTriggers(on: "UPDATE", of: table, columns.fill.statements, locking: locks),
                columns.fill.statements.isEmpty ? [] : columns.fill.check.map { [$0.recording] } ?? [], columns.completing,
            ]
        }
        switch table.way {
        case .rename(let aside?):
            let columns = table.restored.columns.filter { table.present?.columns.contains($0) == true }.map { ($0, $0) }
            guard let merge = RowMerge(columns, of: aside, into: table.name, keys: table.restored.uniqueKeys) else { break }
            steps.append(["-- If \(aside.plain) has valid rows, this adds the rows that have no key conflict: \(merge.statement);"])
        case .merge(let partitions):
            guard let merge = repair.rows?.merge else { break }
            let statements = [merge.statement] + (repair.rows?.check.map { [$0.recording] } ?? [])
            steps += [adding(partitions, to: table), withoutTriggers(on: "INSERT", of: table, statements, locking: merge.locks)]
        case .rename(nil), .none, .unknown: break
        }
        return steps
    }

    /// The next partition of a range takes the rows of a dropped one. No other one takes those of a list, or of the last range.
    private func adding(_ dropped: [String], to table: TableReturn) -> [String] {
        let (former, present) = (table.restored.shape.partitions, table.present?.shape.partitions.map(\.name) ?? [])
        let hasNewer = present.contains { name in !former.contains { $0.name == name } }
        let lacking = former.indices.filter { index in
            guard dropped.contains(former[index].name), !present.contains(former[index].name) else { return false }
            return former[index].text.contains(" VALUES IN ") || !hasNewer && !former[index...].contains { present.contains($0.name) }
        }
        return table.restored.altering(
            lacking.isEmpty ? [] : ["ADD PARTITION (\(lacking.map { former[$0].text }.joined(separator: ", ")))"])
    }

    /// The triggers that would change the restored values, or repeat their work in other tables.
    private func suspendedTriggers(of table: TableReturn) -> [DefinedTable.Trigger] {
        let isMerge = if case .merge = table.way { true } else { false }
        return table.present?.triggers.filter { $0.event == "INSERT" && isMerge || $0.event == "UPDATE" && !table.lostColumns.isEmpty }
            ?? []
    }

    /// The lock keeps the application out while the triggers are gone.
    private func withoutTriggers(on event: String, of table: TableReturn, _ statements: [String], locking locks: [String]) -> [String] {
        let triggers = suspendedTriggers(of: table).filter { $0.event == event }
        guard !triggers.isEmpty, !statements.isEmpty else { return statements }
        return ["LOCK TABLES " + (["\(table.name.quoted) WRITE"] + locks).joined(separator: ", ")] + table.restored.dropping(triggers)
            + statements + triggers.flatMap(\.creating) + ["UNLOCK TABLES"]
    }

    // MARK: - For people

    /// What the script does with each table, and what the user must know about that.
    ///
    /// - Parameter facts: what production has of each table, by its name.
    func explanation(_ facts: [String: NextSteps]) -> [String] {
        func names(_ tables: [TableReturn]) -> String { Wording.list(tables.map(\.name.plain)) }
        var lines: [String] = []
        let absent = tables.filter { $0.way == .rename(settingAside: nil) }
        if !absent.isEmpty {
            let (verb, pronoun) = absent.count == 1 ? ("does", "it") : ("do", "them")
            lines.append("\(names(absent)) \(verb) not exist. The script restores \(pronoun).")
        }
        lines += repairs.flatMap { explanation(of: $0, $1, facts[$0.name.plain]) }
        if case let whole = tables.filter({ $0.way == .none && !$0.isChanged }), !whole.isEmpty {
            lines.append(
                "No DROP, TRUNCATE or RENAME swap at the recovery point affected \(names(whole)). The script adds no rows there; to merge"
                    + " rows, explicitly specify a table that has a unique key.")
        }
        let exposed = tables.filter { if case .rename = $0.way { !$0.restored.triggers.isEmpty } else { false } }
        if !exposed.isEmpty {
            lines.append("Stop writes to \(names(exposed)) while the script runs: the triggers are created only after the RENAME.")
        }
        if case let guessed = tables.filter({ !$0.isKnown && $0.isChanged }), !guessed.isEmpty {
            lines.append(
                "Production was not checked for \(names(guessed)). The script stops if the definitions there are not the expected ones.")
        }
        return lines
    }

    private func explanation(of table: TableReturn, _ repair: TableRepair, _ facts: NextSteps?) -> [String] {
        guard let present = table.present else { return [] }
        let name = table.name.plain
        let exists = "\(name) exists" + (facts?.presentRows.map { ", and has \(Wording.count($0, "row", "rows"))" } ?? "") + "."
        var lines: [String] = []
        if repair.columns?.fill.statements.isEmpty == false {
            lines.append("\(name) has lost \(Wording.list(table.lostColumns)). The script restores the values, and keeps later changes.")
        }
        switch table.way {
        case .rename(let aside?):
            lines.append(
                "\(exists) It is a different table now. The script renames it to \(aside.plain), and puts the restored copy in its place.")
            let others = present.triggers.map(\.name).filter { name in !table.restored.triggers.contains { $0.name == name } }
            if !others.isEmpty { lines.append("The triggers \(Wording.list(others)) stay on \(aside.plain).") }
        case .merge where repair.rows?.merge != nil:
            let cause = table.isCascaded ? " A DELETE has cascaded to it." : ""
            lines.append("\(exists)\(cause) The script adds the restored rows\(facts?.collidingRows ?? 0 == 0 ? "" : " that it lacks").")
        case .merge, .rename(nil), .none, .unknown: break
        }
        guard table.isChanged, !suspendedTriggers(of: table).isEmpty else { return lines }
        return lines + [
            "The script locks \(name) and temporarily drops its triggers. If the script stops midway, run its CREATE TRIGGER statements"
                + " immediately."
        ]
    }
}
