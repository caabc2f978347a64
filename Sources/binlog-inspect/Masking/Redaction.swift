import BinlogInput
import Common
import Synchronization

/// The columns that `--redact` masks, and whether each of its names has matched a column.
///
/// A misspelt name masks nothing. So no row may be printed while ``refusal`` is set: see ``ResultFile``.
final class Redaction: Sendable {
    /// The name that need not match a column. Like every name, it masks the values in statements.
    static let passwords: String = "passwords"
    static let mark: String = "…"
    /// The maximum number of names of unmasked columns that are remembered.
    private static let maxShownNames: Int = 100_000

    private struct State {
        /// For each name of `--redact`, all names that such a column has had at any time, in lower case.
        var names: [String: Set<String>]
        /// The names of `--redact` that have matched no column so far.
        var unmatched: Set<String>
        /// The names of the unmasked columns of selected tables, in lower case.
        var shownNames: Set<String> = []
        /// Whether rows with unmasked values were selected.
        var hasRows: Bool = false
        /// A column that was not masked, and has a name of `--redact` at another time.
        var renamed: (former: String, typed: String)?

        /// The columns that each selected table has had, in lower case, and whether they are masked.
        var layouts: [TableName: [[String?]: [Bool]]] = [:]

        /// Finds a rename whose statement is not in the inputs: a masked and an unmasked name have had the same place in a table.
        mutating func compare(_ columns: [String?], masked: [Bool], of table: TableName) {
            guard layouts[table]?[columns] == nil, layouts.count < Redaction.maxShownNames else { return }
            for (others, othersMasked) in layouts[table] ?? [:] {
                for index in 0..<min(columns.count, others.count) where masked[index] != othersMasked[index] {
                    guard let name = columns[index], let other = others[index], !others.contains(name), !columns.contains(other) else {
                        continue
                    }
                    let (shown, hidden) = masked[index] ? (other, name) : (name, other)
                    guard let typed = names.first(where: { $0.value.contains(hidden) && !$0.value.contains(shown) })?.key else { continue }
                    renamed = renamed ?? (shown, typed)
                }
            }
            layouts[table, default: [:]][columns] = masked
        }

        /// Whether a name of `--redact` means a column.
        ///
        /// - Parameter aliases: the names of the column, in lower case.
        mutating func match(_ aliases: [String], at index: Int) -> Bool {
            var isMatch = false
            for (typed, known) in names where typed == "@\(index + 1)" || !known.isDisjoint(with: aliases) {
                isMatch = true
                unmatched.remove(typed)
                if !typed.hasPrefix("@") { names[typed]?.formUnion(aliases) }
            }
            return isMatch
        }
    }

    private let state: Mutex<State>
    /// Whether a name is not a column number. A column without a name may then be the one that is meant.
    private let hasNames: Bool

    /// - Parameter arguments: the values of `--redact`.
    init(_ arguments: [String]) {
        let typed = Set(arguments.flatMap { $0.lowercased().split(separator: ",").map(String.init) })
        let required = typed.subtracting([Self.passwords])
        hasNames = required.contains { !$0.hasPrefix("@") }
        state = Mutex(State(names: Dictionary(uniqueKeysWithValues: typed.map { ($0, [$0]) }), unmatched: required))
    }

    // MARK: - Names

    /// Masks each column under its other names, too. As with the typed names, this holds in all tables: an online schema change renames a
    /// column in a copy of its table.
    ///
    /// - Parameter renames: see ``TableStatement/renamedColumns``.
    func follow(_ renames: some Collection<Set<String>>) {
        state.withLock { state in
            for (typed, known) in state.names {
                var names = known
                while let pair = renames.first(where: { $0.intersection(names).count == 1 }) { names.formUnion(pair) }
                state.names[typed] = names
                guard let former = names.subtracting(known).intersection(state.shownNames).min() else { continue }
                state.renamed = state.renamed ?? (former, typed)
            }
        }
    }

    /// Matches the names with the columns of the selected tables in a schema. These tables need not have changes in the inputs.
    func match(_ schema: SchemaStore, _ rows: RowFilter) {
        let columns = schema.columnNames(ofTables: rows.wants(database:table:))
        state.withLock { state in
            for (typed, known) in state.names where !known.isDisjoint(with: columns) { state.unmatched.remove(typed) }
        }
    }

    /// Whether each name has matched a column.
    var isMatched: Bool { state.withLock { $0.unmatched.isEmpty } }

    /// Records that rows with unmasked values are selected. Call it before they are printed.
    func recordRows() { state.withLock { $0.hasRows = true } }

    /// Why the rows that are selected up to now must not be printed; nil if they may.
    var refusal: ToolError? {
        state.withLock { state in
            guard state.hasRows else { return nil }
            if let (former, typed) = state.renamed {
                return ToolError(
                    .usage, file: "--redact \(typed)", "the column was renamed, and other rows have it as `\(former.onOneLine)`",
                    hint: "add that name to --redact")
            }
            guard !state.unmatched.isEmpty else { return nil }
            let similar = state.shownNames.filter { name in state.unmatched.contains { name.contains($0) } }.sorted().prefix(5)
            return ToolError(
                .usage, file: "",
                "--redact \(state.unmatched.sorted().joined(separator: ",")) matches no column of the selected tables that were read, "
                    + "so no row is printed",
                hint: (similar.isEmpty ? "check the name" : "did you mean \(similar.joined(separator: ", ").onOneLine)?")
                    + " (if another table has the column, add --schema, or omit the name)")
        }
    }

    // MARK: - Tables

    /// For each column of a selected table, whether it is masked.
    ///
    /// - Parameter inputs: the columns that the table's expressions read, in lower case; nil if they are not known.
    func maskedColumns(of map: TableMapEvent, inputs: Set<String>?) -> [Bool] {
        var today: [TableToday.Column] = []
        if case .exists(let table)? = map.fate { today = table.columns }
        let names = map.columns.map { $0.name?.lowercased() }
        return state.withLock { state in
            var masked = names.enumerated().map { index, name in
                let aliases = [name, today.first { $0.origin == index }?.name.lowercased()].compactMap(\.self)
                return state.match(aliases, at: index) || name == nil && hasNames
            }
            state.compare(names, masked: masked, of: TableName(database: map.database, table: map.table))
            // A schema does not show which expression reads which column. Masking all results also covers results of results.
            let masksResults = zip(names, masked).contains { name, isMasked in isMasked && name.flatMap { inputs?.contains($0) } != false }
            for (index, column) in map.columns.enumerated() where !masked[index] {
                masked[index] = masksResults && (column.isGenerated || column.isHidden)
                if !masked[index], let name = names[index], state.shownNames.count < Self.maxShownNames { state.shownNames.insert(name) }
            }
            return masked
        }
    }
}
