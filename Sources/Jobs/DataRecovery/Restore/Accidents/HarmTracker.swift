import Common

/// What a statement has taken from a table.
struct Harm: Hashable {
    enum Kind: Hashable {
        /// Also for a database.
        case dropped
        case truncated
        /// With their names; empty if they are not known.
        case partitions([String])
        /// With their names; empty if they are not known.
        case columns([String])
        /// Another table has got its name.
        case swapped
    }

    let table: TableName
    let kind: Kind
    let statement: ScannedStatement
    /// Orders the statements of one tracker.
    let place: Int

    /// Whether it has removed rows. The other kinds are usual parts of a deploy, too.
    var removesRows: Bool {
        switch kind {
        case .dropped, .truncated, .partitions: true
        case .columns, .swapped: false
        }
    }
}

/// Finds the harms in the statements of the log. It follows the tables of online schema changes.
struct HarmTracker: NameFolding {
    /// The tables that were renamed and have not got their names back, each with its present name.
    private(set) var moved: [TableName: (to: TableName, statement: ScannedStatement, place: Int)] = [:]
    /// The names whose tables were dropped or renamed, and that no table has now.
    private(set) var free: Set<TableName> = []
    let ignoresLetterCase: Bool
    /// The columns that were dropped from the tables of tools.
    private var shadows: [TableName: [String]] = [:]
    private var count = 0

    init(ignoresLetterCase: Bool) { self.ignoresLetterCase = ignoresLetterCase }

    /// Whether a tool for online schema changes gives such a name to a new table, or to the old one.
    static func isOfTool(_ name: TableName) -> Bool { ShadowName.isOfTool(name.table) || name.table.contains(/^_.*_(old|del)$|^lhma_/) }

    /// - Parameter effects: those of the statement.
    mutating func harms(of effects: [TableStatement.Effect], by statement: ScannedStatement) -> [Harm] {
        count += 1
        var found: [Harm] = []
        func note(_ table: TableName, _ kind: Harm.Kind) {
            found.append(Harm(table: table, kind: kind, statement: statement, place: count))
        }
        let outline = statement.outline
        for effect in effects {
            switch effect {
            case .drops(let name):
                note(folded(name), .dropped)
                free.insert(folded(name))
                shadows[folded(name)] = nil
            case .empties(let name): note(folded(name), outline.verb == "TRUNCATE" ? .truncated : .partitions(outline.removedPartitions))
            case .alters(let name) where !outline.droppedColumns.isEmpty:
                if Self.isOfTool(name) {
                    shadows[folded(name), default: []] += outline.droppedColumns
                } else {
                    note(folded(name), .columns(outline.droppedColumns))
                }
            case .alters: break
            case .creates(let name): found += give(folded(name), toTable: nil)
            case .renames(let name, let newName):
                let (name, newName) = (folded(name), folded(newName))
                if let columns = shadows.removeValue(forKey: name) { note(newName, .columns(columns)) }
                found += give(newName, toTable: name)
                let origins = moved.filter { $0.value.to == name && free.contains($0.key) }.keys
                for origin in origins { moved[origin]?.to = newName }
                if origins.isEmpty, !Self.isOfTool(name) { moved[name] = (newName, statement, count) }
                free.insert(name)
            }
        }
        return found
    }

    /// Notes that a table has got a name. That is a swap if another table has had it.
    ///
    /// - Parameter former: its former name; nil for a new table.
    private mutating func give(_ name: TableName, toTable former: TableName?) -> [Harm] {
        guard free.remove(name) != nil, let original = moved[name] else { return [] }
        guard original.to != former, former.map(Self.isOfTool) != true else {
            moved[name] = nil
            return []
        }
        return [Harm(table: name, kind: .swapped, statement: original.statement, place: original.place)]
    }
}

extension ScannedStatement {
    /// The load of a dump may need so long for one table. A nightly job, which may keep its connection, has longer pauses.
    private static let maxPauseOfConnection: UInt64 = 12 * 3_600_000_000
    /// Loaders and test suites use several connections.
    private static let maxPause: UInt64 = 60_000_000

    /// Whether it belongs to one series with an earlier statement.
    ///
    /// - Parameter byTime: whether another connection can continue a series.
    func continues(_ earlier: ScannedStatement, byTime: Bool) -> Bool {
        let pause = microseconds - min(microseconds, earlier.microseconds)
        return hasConnection(of: earlier) ? pause <= Self.maxPauseOfConnection : byTime && pause <= Self.maxPause
    }
}
