/// Collects the stages of the columns of a table, while statements are applied to it.
package struct ColumnStages: Hashable, Sendable {
    /// A column of the event, or one that was added.
    struct Identity: Hashable, Sendable {
        var origin: Int?
        var statement: Int?
        var key: String?
    }

    struct Entry: Hashable, Sendable {
        var kind: ColumnStage.Kind
        /// The number of the statement.
        var statement: Int
    }

    /// After this many repeats of the same ALTERs, another one changes no value: CONVERT TO CHARACTER SET can enlarge a TEXT only three times.
    private static let maxCycles = 4
    private static let maxCycleStages = 6
    /// Each TABLE_MAP and each value passes all stages of a column, so their number must not grow with the log.
    private static let maxStages = 128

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
        let identities = Set(columns.map(\.identity))
        entries = entries.filter { identities.contains($0.key) }
    }

    /// - Parameter statements: All statements of the log.
    func stages(of column: TableLayout.Column, _ statements: [LoggedStatement]) -> [ColumnStage] {
        entries[column.identity]?.map { ColumnStage(kind: $0.kind, statement: statements[$0.statement]) } ?? []
    }

    /// - Parameter column: The column after the stage.
    mutating func append(_ kind: ColumnStage.Kind, by statement: Int, to column: TableLayout.Column) {
        let identity = column.identity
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

    /// Removes the stages of a column, and returns them; nil if it has none.
    mutating func remove(of column: TableLayout.Column) -> [Entry]? { entries.removeValue(forKey: column.identity) }

    /// A stage that only widens the one before it is forgotten when another follows, and so is a cycle that was passed often enough. So the list
    /// stays short, however often a column is altered.
    private mutating func append(_ entry: Entry, to identity: Identity) {
        var all = entries.removeValue(forKey: identity) ?? []
        if all.count >= 2, case .defined = entry.kind, all[all.count - 1].kind.widens(all[all.count - 2].kind) { all.removeLast() }
        all.append(entry)
        if let length = Self.needlessCycle(in: all) { all.removeSubrange(all.count - 2 * length..<all.count - length) }
        if all.count > Self.maxStages {
            all = [all[0], Entry(kind: .unknown("went through too many definition changes to track"), statement: entry.statement), entry]
        }
        entries[identity] = all
    }

    /// The length of a cycle that ends the list, and that the list has more than ``maxCycles`` times.
    private static func needlessCycle(in all: [Entry]) -> Int? {
        (1...maxCycleStages).first { length in
            guard all.count >= length * (maxCycles + 1) else { return false }
            return (all.count - length * maxCycles..<all.count).allSatisfy { all[$0].kind == all[$0 - length].kind }
                && settles(all.suffix(length).map(\.kind))
        }
    }

    /// Whether the values stop changing if a cycle is repeated. They do not if bytes are read in another charset each time, or if the result
    /// depends on the session of each statement, as for a TIMESTAMP.
    private static func settles(_ cycle: [ColumnStage.Kind]) -> Bool {
        var charsets: Set<Charset?> = []
        for kind in cycle {
            switch kind {
            case .defined(let declared, let schema):
                let column = schema ?? declared.schema
                if column.holdsBytes { charsets.insert(Charset.binary) } else if column.holdsText { charsets.insert(column.charset) }
            case .converted(let charset): charsets.insert(charset)
            case .unknown: return false
            }
        }
        let timestamps = cycle.compactMap(\.declared).filter { $0.schema.type == "timestamp" }
        guard timestamps.isEmpty || timestamps.count == cycle.count && timestamps.allSatisfy({ $0.isNullable != nil }) else { return false }
        return !charsets.contains(Charset.binary) || charsets.count <= 2
    }
}

extension ColumnStage.Kind {
    /// Whether it keeps every value of an earlier stage as it is.
    func widens(_ earlier: Self) -> Bool {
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
