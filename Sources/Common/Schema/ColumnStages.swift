/// Collects the stages of the columns of a table, while statements are applied to it.
struct ColumnStages: Hashable, Sendable {
    /// A column of the event, or one that was added.
    private struct Identity: Hashable {
        var origin: Int?
        var statement: Int?
        var key: String?

        init(_ column: TableLayout.Column) { (origin, statement, key) = (column.origin, column.addition?.statement, column.addition?.key) }
    }

    private struct Entry: Hashable {
        var kind: ColumnStage.Kind
        /// The number of the statement.
        var statement: Int
    }

    private var entries: [Identity: [Entry]] = [:]

    /// Estimated bytes that the stages take in memory.
    var byteEstimate: Int { entries.values.reduce(0) { $0 + $1.count * MemoryLayout<Entry>.stride } }

    func followed(by later: ColumnStages) -> ColumnStages {
        var stages = self
        for (identity, entries) in later.entries { for entry in entries { stages.append(entry, to: identity) } }
        return stages
    }

    /// Forgets the stages of all other columns. Otherwise each column that was added and dropped again would be copied with every later step.
    mutating func keep(_ columns: [TableLayout.Column]) {
        let identities = Set(columns.map { Identity($0) })
        entries = entries.filter { identities.contains($0.key) }
    }

    /// - Parameter statements: All statements of the log.
    func stages(of column: TableLayout.Column, _ statements: [LoggedStatement]) -> [ColumnStage] {
        entries[Identity(column)]?.map { ColumnStage(kind: $0.kind, statement: statements[$0.statement]) } ?? []
    }

    /// - Parameter column: The column after the stage.
    mutating func append(_ kind: ColumnStage.Kind, by statement: Int, to column: TableLayout.Column) {
        let identity = Identity(column)
        if case .converted = kind, let last = entries[identity]?.last, last.statement == statement,
            case .defined(let declared, _) = last.kind
        {
            // The statement defines the column, too. The server converts its values only once.
            entries[identity]?.removeLast()
            append(Entry(kind: .defined(declared, column.definition), statement: statement), to: identity)
        } else {
            append(Entry(kind: kind, statement: statement), to: identity)
        }
    }

    /// A stage that only widens the one before it is forgotten when another follows. So the list stays short, however often a column is altered.
    private mutating func append(_ entry: Entry, to identity: Identity) {
        if let last = entries[identity]?.suffix(2).map(\.kind), last.count == 2, case .defined = entry.kind, last[1].widens(last[0]) {
            entries[identity]?.removeLast()
        }
        entries[identity, default: []].append(entry)
    }
}

extension ColumnStage.Kind {
    /// Whether it keeps every value of an earlier stage as it is.
    fileprivate func widens(_ earlier: Self) -> Bool {
        guard case .defined(let declared, let new?) = self, case .defined(let before, let old?) = earlier else { return false }
        guard new.charset == old.charset, declared.hasCharset == before.hasCharset, new.isGenerated == old.isGenerated,
            declared.isMandatory == before.isMandatory, declared.isNumbered == before.isNumbered, new.labels.starts(with: old.labels)
        else { return false }
        if let bytes = ColumnSchema.integerBytes[new.type], let oldBytes = ColumnSchema.integerBytes[old.type] {
            return bytes >= oldBytes && new.isUnsigned == old.isUnsigned
        }
        guard new.type == old.type, new.isUnsigned == old.isUnsigned, new.type != "timestamp" || declared.isNullable == true else {
            return false
        }
        return new.numbers == old.numbers
            || ["varchar", "varbinary"].contains(new.type) && old.numbers.lexicographicallyPrecedes(new.numbers)
    }
}
