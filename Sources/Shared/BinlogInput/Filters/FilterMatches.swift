import Common
import Synchronization

/// Which names in a ``RowFilter`` match something in the input. Names that match nothing are reported.
///
/// Several threads report what they find. The result is read at the end.
package final class FilterMatches: Sendable {
    /// The number of names of tables and of columns that are kept, to list them or to compare them with a misspelt name.
    private static let maxNames = 1000
    private static let maxListed = 20
    /// The maximum length of `database.table`: 64 characters for each name, and the dot.
    private static let maxNameCharacters = 129

    /// The kinds of changes that a filter cannot judge. The first one of each is reported.
    package enum Limit: Int, Sendable {
        case statement, removal, roles, cascade, xa, otherName, unfollowedName, otherKey, unsearched
    }

    private struct Exclusions {
        var databases: Set<Glob> = []
        var tables: Set<TablePattern> = []

        mutating func take(database: String, table: String, of filter: RowFilter) {
            databases.formUnion(filter.excludedDatabases.filter { $0.matches(database.utf8) })
            if !table.isEmpty { tables.formUnion(filter.excludedTableIndex.matching(database: database, table: table)) }
        }
    }

    private struct Seen {
        var tables: Set<TableName> = []
        var databases: Set<String> = []
        var fittingTables: Set<TablePattern> = []
        var fittingDatabases: Set<Glob> = []
        /// The excluding patterns that match tables with row changes, and those that match names in statements.
        var excludingRows = Exclusions()
        var excludingStatements = Exclusions()
        /// The selecting and the excluding patterns that match a table of a statement that defines tables.
        var definedTables: Set<TablePattern> = []
        var definedDatabases: Set<Glob> = []
        var limits: [Limit: String] = [:]
        /// The selected tables that have had the columns of the conditions, and the columns of those that have not.
        var comparable: Set<TableName> = []
        var lacking: [TableName: [String]] = [:]
        /// The columns of the tables that the filter selects by name.
        var columns: [String] = []
        var foundColumns: Set<String> = []
        var hasWantedTable = false
        /// Whether a table has all columns of the conditions, or may have them.
        var hasComparableTable = false
        var nearMatch: NearMatch?
        var hints: [String] = []
        /// Why tables cannot be compared with the conditions.
        var refusals: [String] = []

        /// The tables as `database.table`.
        var tableNames: Set<String> { Set(tables.map { "\($0.database).\($0.table)" }) }
    }

    private let seen = Mutex(Seen())
    private let hasMatch = Atomic<Bool>(false)
    private let hasMissingValue = Atomic<Bool>(false)
    private let hasKind = Atomic<Bool>(false)
    private let hasThread = Atomic<Bool>(false)

    package init() {}

    // MARK: - What is found

    func noteMatch() { if !hasMatch.load(ordering: .relaxed) { hasMatch.store(true, ordering: .relaxed) } }
    private func noteMissingValue() { if !hasMissingValue.load(ordering: .relaxed) { hasMissingValue.store(true, ordering: .relaxed) } }
    /// Notes a change of a kind that `--type` names.
    func noteKind() { if !hasKind.load(ordering: .relaxed) { hasKind.store(true, ordering: .relaxed) } }
    /// Notes a connection that `--thread` names.
    func noteThread() { if !hasThread.load(ordering: .relaxed) { hasThread.store(true, ordering: .relaxed) } }

    package func has(_ limit: Limit) -> Bool { seen.withLock { $0.limits[limit] != nil } }

    /// Notes what the answer may lack.
    package func take(_ limit: Limit, _ text: String) { seen.withLock { $0.limits[limit] = $0.limits[limit] ?? text } }

    /// Notes a selected table that may have matching rows, but for which the conditions cannot be evaluated.
    package func takeUnsearched(_ table: String) {
        take(.unsearched, "\(table) was not searched; if it is not meant, omit it with --table or --exclude-table")
    }

    /// Notes the tables of a statement that is shown. A pattern that matches one of them is not misspelt.
    package func take(defined names: [(database: String, table: String)], of filter: RowFilter) {
        seen.withLock { seen in
            for (database, table) in names {
                seen.fittingDatabases.formUnion(filter.databases.filter { $0.matches(database.utf8) })
                if !table.isEmpty { seen.fittingTables.formUnion(filter.tableIndex.matching(database: database, table: table)) }
            }
        }
    }

    /// Notes tables that statements of the log create, alter, rename, truncate or drop, whether or not these statements are selected.
    package func take(existing names: some Sequence<TableName>, of filter: RowFilter) {
        let databases = filter.databases + filter.excludedDatabases
        guard !databases.isEmpty || !filter.tables.isEmpty || !filter.excludedTables.isEmpty else { return }
        seen.withLock { seen in
            for name in names {
                seen.definedDatabases.formUnion(databases.filter { $0.matches(name.database.utf8) })
                guard filter.databases.isEmpty || filter.databases.contains(where: { $0.matches(name.database.utf8) }) else { continue }
                for index in [filter.tableIndex, filter.excludedTableIndex] {
                    seen.definedTables.formUnion(index.matching(database: name.database, table: name.table))
                }
            }
        }
    }

    /// Notes a name in a statement.
    ///
    /// - Parameter table: empty if the statement is about a database, or about an object that is not a table.
    func takeStatement(database: String, table: String, of filter: RowFilter) {
        seen.withLock { $0.excludingStatements.take(database: database, table: table, of: filter) }
    }

    func take(refusal: String) {
        seen.withLock { if !$0.refusals.contains(refusal), $0.refusals.count < Self.maxListed { $0.refusals.append(refusal) } }
    }

    /// Notes a row for which a condition has no result. The near match is the cause, if there is one.
    func noteUndecided(_ nearMatch: NearMatch?) {
        guard let nearMatch else { return noteMissingValue() }
        seen.withLock { $0.nearMatch = $0.nearMatch ?? nearMatch }
    }

    func take(hints: [String]) {
        guard !hints.isEmpty else { return }
        seen.withLock { seen in
            for hint in hints where !seen.hints.contains(hint) && seen.hints.count < Self.maxListed { seen.hints.append(hint) }
        }
    }

    func take(_ map: TableMapEvent, _ rows: WantedRows, of filter: RowFilter) {
        guard !filter.isEmpty else { return }
        let databases = filter.databases.filter { $0.matches(map.database.utf8) }
        let isInDatabase = filter.databases.isEmpty || !databases.isEmpty
        let tables = isInDatabase ? filter.tableIndex.matching(database: map.database, table: map.table) : []
        let isWanted = isInDatabase && (filter.tables.isEmpty || !tables.isEmpty)
        let found = isWanted ? filter.conditions.flatMap { $0.columns.filter { $0.index(in: map) != nil }.map(\.name) } : []
        seen.withLock { seen in
            if seen.tables.count < Self.maxNames { seen.tables.insert(TableName(database: map.database, table: map.table)) }
            if seen.databases.count < Self.maxNames { seen.databases.insert(map.database) }
            seen.fittingDatabases.formUnion(databases)
            seen.fittingTables.formUnion(tables)
            seen.excludingRows.take(database: map.database, table: map.table, of: filter)
            guard isWanted, !filter.conditions.isEmpty else { return }
            seen.hasWantedTable = true
            let name = TableName(database: map.database, table: map.table)
            if case .nothing = rows {
                if seen.lacking.count < Self.maxNames, seen.refusals.isEmpty { seen.lacking[name] = map.columns.compactMap(\.name) }
            } else {
                seen.hasComparableTable = true
                if seen.comparable.count < Self.maxNames { seen.comparable.insert(name) }
            }
            seen.foundColumns.formUnion(found)
            guard !seen.hasComparableTable else { return }
            for (index, column) in map.columns.enumerated() where seen.columns.count < Self.maxNames {
                let name = column.name ?? "@\(index + 1)"
                if !seen.columns.contains(name) { seen.columns.append(name) }
            }
        }
    }

    // MARK: - What is reported

    /// Why no row can match the conditions: no selected table has their columns, or the types of all of them do not fit. Nil if a table has
    /// them, or no table is selected.
    package func obstacle(to filter: RowFilter) -> String? {
        seen.withLock { seen in
            guard seen.hasWantedTable, !seen.hasComparableTable else { return nil }
            if let refusal = seen.refusals.first { return refusal }
            let names = Self.unique(filter.conditions.flatMap(\.columns).map(\.name))
            let missing = names.filter { !seen.foundColumns.contains($0) }
            let listed = Self.list(missing.isEmpty ? names : missing, "`")
            let isCall = missing.contains { $0.contains("(") }
            return (missing.isEmpty ? "no table has all of the columns \(listed)" : "no table has a column \(listed)")
                + "; available columns: \(Self.list(seen.columns, ""))" + (isCall ? "; functions are not supported" : "")
        }
    }

    /// An excluding pattern that matches no table with row changes, but would match this table in another letter case or without white
    /// space; nil if there is none. With `lower_case_table_names=1`, the binlog has other names than the user's CREATE TABLE.
    package func misspeltExclusion(ofDatabase database: String, table: String, in filter: RowFilter) -> (option: String, pattern: String)? {
        seen.withLock { seen in
            let fitting = seen.excludingRows
            if let pattern = filter.excludedDatabases.first(where: { !fitting.databases.contains($0) && $0.nearlyMatches(database) }) {
                return ("--exclude-database", pattern.text)
            }
            let pattern = filter.excludedTables.first { !fitting.tables.contains($0) && $0.nearlyMatches(database: database, table: table) }
            return pattern.map { ("--exclude-table", $0.text) }
        }
    }

    /// Checks the names of tables and databases after everything was read. With a misspelt name, a result would look complete.
    ///
    /// - Parameters:
    ///   - tableOption: the option with the names of tables.
    ///   - schema: shows that a name is right although its table has no changes; nil if there is none.
    /// - Throws: `usage` if a selecting name matches nothing, or if an excluding one looks like a misspelling of a selected table.
    package func checkNames(
        in filter: RowFilter, tableOption: String = "--table",
        schema: (source: String, hasTable: ((_ database: String, _ table: String) -> Bool) -> Bool)?
    ) throws(ToolError) {
        let seen = seen.withLock { $0 }
        // A server that ignores letter case logs a statement as it was typed, and the rows under the name in lower case.
        func exists(_ pattern: Glob) -> Bool {
            seen.definedDatabases.contains(pattern) && !seen.databases.contains(where: pattern.nearlyMatches)
                || schema?.hasTable { database, _ in pattern.matches(database.utf8) } == true
        }
        func exists(_ pattern: TablePattern) -> Bool {
            seen.definedTables.contains(pattern) && !seen.tables.contains { pattern.nearlyMatches(database: $0.database, table: $0.table) }
                || schema?.hasTable(pattern.matches(database:table:)) == true
        }
        func check(_ patterns: [(text: String, matches: Bool)], of option: String, _ noun: String, _ names: Set<String>) throws(ToolError) {
            // A pattern with a wildcard may be meant to match nothing at times, if another one selects something.
            let selectsSome = patterns.contains(where: \.matches)
            guard let text = patterns.first(where: { !$0.matches && !(selectsSome && $0.text.contains { "*?".contains($0) }) })?.text
            else { return }
            throw ToolError(
                .usage, file: option,
                "'\(text)' matches no \(noun) with row changes in the selected transactions"
                    + (schema.map { ", and no \(noun) of \($0.source)" } ?? "") + Self.advice(text, names),
                hint: schema == nil ? "if the name is right, omit it, or confirm it with --schema" : nil)
        }
        let databases = filter.databases.map { ($0.text, seen.fittingDatabases.contains($0) || exists($0)) }
        try check(databases, of: "--database", "database", seen.databases)
        try check(filter.tables.map { ($0.text, seen.fittingTables.contains($0) || exists($0)) }, of: tableOption, "table", seen.tableNames)

        // An excluded table often has no changes, so only a similar name shows a mistake.
        var selected = seen
        selected.tables = seen.tables.filter { filter.wants(database: $0.database, table: $0.table) }
        func check(excluding patterns: [String], of option: String, _ names: Set<String>) throws(ToolError) {
            for text in patterns.prefix(Self.maxListed) {
                guard let similar = names.filter(Misspelling(text).mayMean).min() else { continue }
                throw ToolError(
                    .usage, file: option, "'\(text)' excludes nothing, but resembles \(similar), which has selected changes",
                    hint: "correct the name; if it is right, confirm it with --schema")
            }
        }
        let (rows, statements) = (seen.excludingRows, seen.excludingStatements)
        let idleDatabases = filter.excludedDatabases.filter { !rows.databases.contains($0) && !statements.databases.contains($0) }
        try check(
            excluding: idleDatabases.filter { !exists($0) }.map(\.text), of: "--exclude-database", Set(selected.tables.map(\.database)))
        let idleTables = filter.excludedTables.filter { !rows.tables.contains($0) && !statements.tables.contains($0) }
        try check(excluding: idleTables.filter { !exists($0) }.map(\.text), of: "--exclude-table", selected.tableNames)
    }

    /// Notes for the user after everything was read: names that match nothing.
    ///
    /// - Parameter tableOption: the option with the names of tables.
    package func notes(on filter: RowFilter, tableOption: String = "--table") -> [String] {
        var notes: [String] = []
        seen.withLock { seen in
            let databases = filter.databases.filter { !seen.fittingDatabases.contains($0) }
            notes += Self.notes(on: databases.map(\.text), of: "--database", "database", seen.databases)
            // If no database matches, no table does.
            let tables = databases.isEmpty ? filter.tables.filter { !seen.fittingTables.contains($0) } : []
            notes += Self.notes(on: tables.map(\.text), of: tableOption, "table", seen.tableNames)
            if notes.isEmpty, !filter.threads.isEmpty, !hasThread.load(ordering: .relaxed) {
                notes.append("--thread \(filter.threads.sorted().map(String.init).joined(separator: ", ")) selects nothing")
            }
            if notes.isEmpty, !filter.changes.isEmpty, !filter.conditions.contains(where: { $0.isChange || $0.isOutcome }),
                !hasKind.load(ordering: .relaxed)
            {
                notes.append("--type \(filter.changes.map(\.rawValue).sorted().joined(separator: ",")) selects nothing")
            }
            let (rows, statements) = (seen.excludingRows, seen.excludingStatements)
            let idleDatabases = filter.excludedDatabases.filter { !rows.databases.contains($0) && !statements.databases.contains($0) }
            notes += Self.notes(on: idleDatabases.map(\.text), of: "--exclude-database", "database", seen.databases)
            let idleTables = filter.excludedTables.filter { !rows.tables.contains($0) && !statements.tables.contains($0) }
            notes += Self.notes(on: idleTables.map(\.text), of: "--exclude-table", "table", seen.tableNames)
            notes += seen.limits.sorted { $0.key.rawValue < $1.key.rawValue }.map(\.value)
            for (name, columns) in seen.lacking.sorted(by: { $0.key < $1.key }) where seen.comparable.contains(name) {
                notes.append(
                    "\(name.quoted) did not always have the columns used in \(filter.conditionOptions), so its changes from that time "
                        + "are skipped; its columns were \(Self.list(columns, ""))")
            }
            notes += seen.refusals.map { "--where skips a table: \($0)" }
            guard seen.hasComparableTable, !hasMatch.load(ordering: .relaxed) else { return }
            notes.append("no row matches \(filter.conditionOptions)")
            notes += seen.hints + filter.conditions.flatMap(\.hints)
        }
        return Self.unique(notes)
    }

    /// - Throws: `usage` if a row was met that matches the conditions in some collations, and not in others.
    package func checkNearMatch(of filter: RowFilter) throws(ToolError) {
        guard let found = seen.withLock({ $0.nearMatch }) else { return }
        throw ToolError(.usage, file: filter.conditionOptions, found.reason(hidingValue: filter.hidesValues))
    }

    /// Whether rows could not be compared, because their images do not have a column, or because the sign of a number is not known.
    package var hasIncompleteRows: Bool { hasMissingValue.load(ordering: .relaxed) }

    /// A note for each pattern that matches nothing.
    private static func notes(on patterns: [String], of option: String, _ noun: String, _ names: Set<String>) -> [String] {
        patterns.enumerated().map { number, pattern in
            // It takes time to compare a name with all existing names. So only the first names get advice.
            let advice = number < maxListed ? advice(pattern, names) : ""
            return "\(option) \(pattern.isEmpty ? "''" : pattern) matches no \(noun) with row changes" + advice
        }
    }

    private static func unique(_ texts: [String]) -> [String] {
        var known: Set<String> = []
        return texts.filter { known.insert($0).inserted }
    }

    private static func list(_ names: [String], _ quote: String) -> String {
        names.prefix(maxListed).map { quote + $0 + quote }.joined(separator: ", ") + (names.count > maxListed ? ", …" : "")
    }

    /// The names that a pattern may mean, or else some of the existing names.
    private static func advice(_ pattern: String, _ names: Set<String>) -> String {
        let similar = Self.names(like: pattern, in: names)
        let listed = list((similar.isEmpty ? names : similar).sorted(), "")
        return (pattern.contains("%") ? "; the wildcards are * and ?" : "")
            + (listed.isEmpty ? "" : similar.isEmpty ? "; available: \(listed)" : "; did you mean \(listed)?")
    }

    /// A name without its database.
    private static func lastName(_ name: String) -> String { String(name.split(separator: ".", maxSplits: 1).last ?? "") }

    /// The names that a pattern may mean.
    private static func names(like pattern: String, in names: Set<String>) -> Set<String> {
        let wanted = pattern.lowercased().filter { $0 != "`" }
        let glob = Glob(wanted.replacing("%", with: "*"))
        let maxDistance = min(2, (wanted.count + 1) / 3)
        let isName = wanted.count <= maxNameCharacters
        return names.filter { name in
            let name = name.lowercased()
            let last = lastName(name)
            return glob.matches(name.utf8) || glob.matches(last.utf8)
                || isName && min(distance(wanted, name), distance(wanted, last)) <= maxDistance
        }
    }

    /// The number of characters to change, remove or add to make one name of the other.
    private static func distance(_ first: String, _ second: String) -> Int {
        let (first, second) = (Array(first), Array(second))
        var row = Array(0...second.count)
        for (i, character) in first.enumerated() {
            var corner = row[0]
            row[0] = i + 1
            for (j, other) in second.enumerated() {
                (corner, row[j + 1]) = (row[j + 1], min(row[j + 1] + 1, row[j] + 1, corner + (character == other ? 0 : 1)))
            }
        }
        return row[second.count]
    }
}
