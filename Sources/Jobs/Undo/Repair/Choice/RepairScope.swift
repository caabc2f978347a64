import BinlogInput
import Common
import Job

/// What is undone of the chosen transactions. The filters have only found them, and damage can be smaller or larger than what they match:
/// one column of a right save, or a parent with its children.
struct RepairScope {
    private typealias Part = ChangeTotals.Part

    /// The filters and the options, with the user's answers.
    private(set) var rows: RowFilter
    private(set) var settings: RepairSettings
    var command: RepairCommandLine
    /// Whether ``rows`` select more than they did.
    private(set) var isWidened = false
    private let choice: Choice
    private let log: ExaminedLog
    /// Nil for SQL and binlog output.
    private let server: Target?
    private let dialogue: Dialogue
    /// The changes that are undone, and all changes of their transactions.
    private var chosen: ChangeTotals
    private let all: ChangeTotals
    /// The filter with only the user's exclusions.
    private let whole: RowFilter
    /// Nil until ``settle()`` has found one.
    private var action: ConnectionAction?

    /// Reads what the chosen transactions have changed besides.
    init(
        _ choice: Choice, in log: ExaminedLog, _ settings: RepairSettings, _ command: RepairCommandLine, on server: Target?,
        _ dialogue: Dialogue
    )
        throws(ToolError)
    {
        (self.choice, self.log, self.server, self.dialogue) = (choice, log, server, dialogue)
        (rows, self.settings, self.command, chosen) = (log.undo.rows, settings, command, choice.changes)
        var whole = RowFilter()
        (whole.excludedDatabases, whole.excludedTables) = (rows.excludedDatabases, rows.excludedTables)
        self.whole = whole
        let cuts = rows.cutsTransactions || !settings.columns.isEmpty
        all = cuts ? try choice.changes(in: log.walk(whole, ColumnChoice())) : choice.changes
    }

    /// Asks about columns and tables.
    ///
    /// - Throws: `usage` if there is such a question, and nobody to ask.
    mutating func settle() throws(ToolError) {
        if settings.columns.isEmpty { try settleColumns() }
        if !settings.excludesRest { try settleRows() }
        if mayMissRest { action = try ConnectionAction(of: choice, in: log, whole) }
    }

    /// Whether the user has not said that all else stays. `--column` says so, too.
    private var mayMissRest: Bool { !settings.excludesRest && settings.columns.included.isEmpty && !log.plan.takesRunBack }

    /// The last lines of the output: what is left of the same transactions and of the same connection, and the command that undoes all of it.
    ///
    /// - Parameter typed: The user's command.
    /// - Returns: No lines if nothing is left.
    func lastLines(widening typed: RepairCommandLine) throws(ToolError) -> [String] {
        guard mayMissRest else { return [] }
        let rest = try cutOff()
        var lines = rest.isEmpty ? [] : ["Not selected, in the same transactions: \(Self.names(of: rest))."]
        var wider = typed
        wider.replaceRows(with: [])
        if let action {
            lines.append("Not selected: other transactions of thread \(action.thread), in \(Wording.list(action.tables)).".onOneLine)
            wider.selectConnection(action.options)
        } else {
            guard !rest.isEmpty else { return [] }
            wider.select(try choice.options(temporaryFolder: log.undo.temporaryFolder))
        }
        // A connection of a pool also serves other requests, so a person has to read that list.
        let text = dialogue.isConfirmed && action == nil ? wider.text : wider.askingText
        return lines + ["If these changes are part of the incident, undo everything with:", "    " + text]
    }

    /// The rows of the chosen transactions that the filters do not select, and that no exclusion names.
    private func cutOff() throws(ToolError) -> [Part] {
        let uncut = settings.columns.isEmpty ? all : try choice.changes(in: log.walk(whole, settings.columns))
        return uncut.parts(besides: chosen).filter { !$0.isOfChosenRows }
    }

    private static func names(of parts: [Part]) -> String {
        parts.map { "\(CandidateText.text(of: $0.kind)) (\($0.rowCount.counting("row")))" }.joined(separator: "; ")
    }

    /// The first lines of the plan.
    ///
    /// - Parameter fate: What becomes of the rows that were inserted into a table.
    func lines(fate: (TableName) -> String?) -> [String] {
        let (first, last) = (choice.first?.time ?? 0, choice.last?.time ?? 0)
        let times = first == last ? "at" : "from \(CandidateText.time(first)) to"
        var lines = ["Changes to undo (\(choice.tally.transactionCount.counting("transaction"))) \(times) \(CandidateText.time(last)) UTC:"]
        lines += Self.table(chosen.parts) { $0.kind.statement == "INSERT" ? fate(today($0.kind.table)) : nil }
        if let statement = choice.first?.statement { lines.append("First statement: \(statement.onOneLine)") }
        let rest = all.parts(besides: chosen)
        if !rest.isEmpty { lines += ["Also changed by these transactions, and not undone:"] + Self.table(rest) { _ in nil } }
        return lines + (action?.lines ?? [])
    }

    private static func table(_ parts: [Part], remark: (Part) -> String?) -> [String] {
        let rows = parts.map {
            ["  " + $0.rowCount.counting("row"), CandidateText.text(of: $0.kind) + (remark($0).map { " (\($0))" } ?? "")]
        }
        return CandidateText.table(rows, rightAligned: [0])
    }

    private func today(_ name: TableName) -> TableName {
        let rows = log.plan.history?.locateRows(database: name.database, table: name.table, since: 0)
        return TableName(database: rows?.database ?? name.database, table: rows?.table ?? name.table)
    }

    /// - Parameter usually: The default answer; nil if the user must type one.
    private func agrees(to question: String, usually: Bool?) throws(ToolError) -> Bool {
        let answer = dialogue.ask("\(question.onOneLine) [\(usually.map { $0 ? "Y/n" : "y/N" } ?? "y/n")] ", help: "Type y or n.") { text in
            let word = text.lowercased().filter { !$0.isWhitespace }
            return word.isEmpty ? usually : ["y": true, "yes": true, "n": false, "no": false][word]
        }
        guard let answer else { throw RepairJob.declined }
        try server?.reconnectIfLost()
        return answer
    }

    // MARK: - Columns

    /// The columns that `--changed` and `--became` name.
    private var columnsOfFilters: [String] {
        rows.conditions.filter { $0.isChange || $0.isOutcome }.flatMap(\.columnNames).filter { !$0.hasPrefix("@") }
    }

    /// A filter or a line names the wrong column, but its rows may have got right values in others.
    private mutating func settleColumns() throws(ToolError) {
        var named = columnsOfFilters
        let isOfFilter = !named.isEmpty
        let traits = choice.lines.compactMap(\.key.trait)
        if !isOfFilter, traits.count == choice.lines.count { named = traits.map { ColumnChoice.name(of: $0.column, in: today($0.table)) } }
        guard !named.isEmpty else { return }
        var limited = ColumnChoice()
        limited.included = Set(named).sorted()
        var others: [String] = []
        for part in chosen.parts {
            let table = today(part.kind.table)
            var columns = part.kind.columns.filter { !limited.wants($0, of: table) && !Stamp.isUsualName($0) }
            if !columns.isEmpty, let server {
                let maintained = try TargetTables.columns(of: table, on: server).filter(\.isMaintained).map(\.name)
                columns.removeAll(where: maintained.contains)
            }
            others += part.kind.statement == "UPDATE" ? columns : ["rows of \(table.table)"]
        }
        guard !others.isEmpty else { return }
        let (options, also) = (limited.included.flatMap { ["--column", $0] }, Wording.list(Set(others)))
        guard dialogue.offersChoices else {
            throw ToolError(
                .usage, file: "--repair",
                "cannot prompt for what to revert: the selected transactions also changed \(also), which may be legitimate writes",
                hint: "add \(options.map(ShellText.word).joined(separator: " ")) to revert only \(Wording.list(limited.included)), "
                    + "or --column '*' for all columns")
        }
        let question = "These transactions also changed \(also). Revert only \(Wording.list(limited.included))?"
        guard try agrees(to: question, usually: isOfFilter || choice.lines.contains { $0.first.changes.isEmpty } ? true : nil) else {
            if isOfFilter { command.add(["--column", ColumnChoice.all]) }
            return
        }
        settings.columns = limited
        command.add(options)
        chosen = try choice.changes(in: log.walk(rows, limited))
    }

    // MARK: - Rows

    /// The changes that the filters cut off from the chosen transactions, and that the user must decide about.
    private struct Rest {
        /// Not empty.
        let parts: [Part]
        /// The line before them.
        let heading: String
        /// What they are, for an error.
        let kind: String
        /// Whether they are usually undone, too; nil if the user must type an answer.
        let isUsual: Bool?
    }

    /// - Throws: `usage` if the filters leave a part of the chosen transactions to be decided about.
    func checkIsWhole() throws(ToolError) {
        guard let rest = try rest() else { return }
        let way =
            rows.conditions.isEmpty
            ? "use \(widened(by: rest.parts).options.map(ShellText.word).joined(separator: " "))"
            : "select the transactions with --gtid alone"
        throw ToolError(
            .usage, file: server == nil ? "the selection" : "--repair", "the filters exclude \(rest.kind): \(Self.names(of: rest.parts))",
            hint: "\(way) to undo these changes too, or add --exclude-rest to keep them")
    }

    private mutating func settleRows() throws(ToolError) {
        guard dialogue.offersChoices else { return try checkIsWhole() }
        guard let rest = try rest() else { return }
        let hasConditions = !rows.conditions.isEmpty
        dialogue.show([rest.heading] + Self.table(rest.parts) { _ in nil })
        let question = hasConditions ? "Undo them, too, and all other rows that \(rows.conditionOptions) excludes?" : "Undo them, too?"
        guard try agrees(to: question, usually: rest.isUsual) else { return command.add(["--exclude-rest"]) }
        let (wider, options) = widened(by: rest.parts)
        (rows, isWidened) = (wider, true)
        command.replaceRows(with: options)
        chosen = try choice.changes(in: log.walk(rows, settings.columns))
        // The printed command must leave no question open.
        try settleRows()
    }

    /// The one rule for what half of a transaction is. Nil if nothing is left to decide.
    private func rest() throws(ToolError) -> Rest? {
        let rest = settings.columns.included.isEmpty ? try withoutAuditTrails(cutOff()) : []
        let hasConditions = !rows.conditions.isEmpty
        let tied = tied(rest)
        let needed = tied.isEmpty ? try torn() : tied
        // A small transaction is one action of a person, also if no foreign key connects its tables.
        let ofSmall =
            rest.isEmpty ? [] : try choice.changes(ofSmallIn: log.walk(whole, settings.columns), besides: log.walk(rows, settings.columns))
        let small = ofSmall.filter { part in rest.contains(where: part.isAlike) }
        let usual = needed + small.filter { part in !needed.contains(where: part.isAlike) }
        guard !usual.isEmpty else {
            // A condition is meant to leave other rows of its table.
            guard rest.contains(where: { !hasConditions || !chosen.hasTable($0.kind.table) }) else { return nil }
            return Rest(parts: rest, heading: "The same transactions also changed:", kind: "part of a transaction", isUsual: false)
        }
        // The filter is widened by tables, and so also selects their rows in large transactions.
        let reached = rest.filter { part in usual.contains { $0.kind.table == part.kind.table } }
        let isExact = reached.reduce(0) { $0 + $1.rowCount } == usual.reduce(0) { $0 + $1.rowCount }
        // Without its conditions, the filter also selects the rest of large transactions.
        let isAllSmall = !small.isEmpty && small.map(\.rowCount) == rest.map(\.rowCount)
        let heading =
            usual.count == tied.count
            ? "These changes in the same transactions are related by a foreign key:"
            : tied.isEmpty
                ? "The filters exclude these parts of small transactions:" : "The same transactions contain these related changes:"
        return Rest(
            parts: hasConditions ? usual : reached, heading: heading,
            kind: tied.isEmpty ? "part of a small transaction" : "changes that are related to the selected ones by a foreign key",
            isUsual: (hasConditions ? isAllSmall : isExact || !tied.isEmpty) ? true : nil)
    }

    /// Leaves out what the triggers of the chosen tables have written, if a repair keeps that even without a filter.
    private func withoutAuditTrails(_ parts: [Part]) throws(ToolError) -> [Part] {
        guard !parts.isEmpty, settings.triggers != .undo else { return parts }
        let changed = settings.triggers == .fire ? [] : all.parts.filter { $0.kind.statement != "INSERT" }.map(\.kind.table)
        guard let server else {
            let kept = try TriggerWrites.tables(in: log, whole)
            return parts.filter { !kept.contains($0.kind.table) || changed.contains($0.kind.table) }
        }
        var kept: Set<TableName> = []
        for part in chosen.parts {
            for trigger in try TableTrigger.all(of: today(part.kind.table), on: server) where trigger.event == part.kind.statement {
                kept.formUnion(settings.triggers == .fire ? trigger.written : trigger.inserted)
            }
        }
        return parts.filter { !kept.contains(today($0.kind.table).lowercased) || changed.contains($0.kind.table) }
    }

    /// What conditions cut off from small transactions in the chosen tables and columns, such as the other half of a transfer.
    private func torn() throws(ToolError) -> [Part] {
        guard !rows.conditions.isEmpty else { return [] }
        var (unconditional, columns) = (rows, settings.columns)
        unconditional.conditions = []
        if columns.included.allSatisfy({ $0 == ColumnChoice.all }) { columns.included = columnsOfFilters }
        return try choice.changes(ofSmallIn: log.walk(unconditional, columns), besides: log.walk(rows, columns)).filter {
            chosen.hasTable($0.kind.table)
        }
    }

    /// The parts that foreign keys tie to chosen ones, also through each other.
    private func tied(_ rest: [Part]) -> [Part] {
        func touches(_ part: Part, _ database: String, _ table: String, _ columns: [String]) -> Bool {
            today(part.kind.table).lowercased == TableName(database: database, table: table).lowercased
                && (part.kind.statement != "UPDATE" || columns.contains(where: part.kind.columns.contains))
        }
        func refers(_ child: Part, to parent: Part) -> Bool {
            (server?.definitions.tables ?? []).contains { table in
                table.foreignKeys.contains {
                    touches(child, table.database, table.name, $0.columns)
                        && touches(parent, $0.parentDatabase, $0.parentTable, $0.parentColumns)
                }
            }
        }
        var (found, rest, open) = ([Part](), rest, chosen.parts)
        while let part = open.popLast() {
            let start = rest.partition { refers($0, to: part) || refers(part, to: $0) }
            (found, open) = (found + rest[start...], open + rest[start...])
            rest.removeSubrange(start...)
        }
        return found
    }

    /// The filter that also selects some parts, and its options.
    private func widened(by parts: [Part]) -> (filter: RowFilter, options: [String]) {
        let kinds = (chosen.parts + parts).map(\.kind)
        var filter = rows
        let tables = Set(kinds.map(\.table.pattern)).sorted()
        (filter.databases, filter.tables, filter.conditions) = ([], tables.map { TablePattern($0) }, [])
        if !rows.changes.isEmpty { filter.changes.formUnion(kinds.compactMap { ChangeKind(rawValue: $0.statement.lowercased()) }) }
        let types = filter.changes.isEmpty ? [] : ["--type", filter.changes.map(\.rawValue).sorted().joined(separator: ",")]
        return (filter, ["--table", tables.joined(separator: ",")] + types)
    }
}

extension RowFilter {
    /// Whether it may select some row changes of a transaction, and not others. An exclusion does not count: it says what stays.
    var cutsTransactions: Bool {
        !tables.isEmpty || !databases.isEmpty || !conditions.isEmpty
            || !changes.isEmpty && !changes.isSuperset(of: [.insert, .update, .delete])
    }
}

extension Dialogue {
    /// Whether a person answers the questions of a repair. It does not depend on `--dry-run`, so that a dry run shows what `--yes` does.
    var offersChoices: Bool { canAsk && !isConfirmed }
}
