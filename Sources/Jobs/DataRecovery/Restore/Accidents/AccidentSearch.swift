import BinlogInput
import Common
import Job

/// A statement that has harmed selected tables, or a series of them, such as the load of an old dump.
struct Accident: Hashable {
    /// The first harm.
    let first: Harm
    /// The harms of each table or database.
    var harms: [TableName: [Harm]]
    /// The number of its statements.
    var count: Int = 1

    var statement: ScannedStatement { first.statement }

    init(_ harm: Harm) { (first, harms) = (harm, [harm.table: [harm]]) }

    /// The statement, and the rest of its series.
    var text: String {
        let tables = Wording.list(harms.keys.map(\.plain))
        return statement.text + (count > 1 ? "  (the first of \(count) statements that affect \(tables))" : "")
    }
}

/// Finds the last accident of the selected tables.
///
/// A DROP, a TRUNCATE or a dropped partition counts before a dropped column or a swap by RENAME. If several names are selected, each has
/// its last accident, and the earliest of those is the one before which all tables are whole.
struct AccidentSearch: LogVisitor {
    /// The harms of one selected name.
    private struct History {
        struct Series {
            var accident: Accident
            var latest: Harm
            /// The last harm that has hit a table for the second time. Its rows were written between the two.
            var repetition: Harm?
        }

        /// Only so many of the latest series can be continued.
        private static let openCount = 64

        private var series: [Int: Series] = [:]
        /// The number of the series with the last harm of each table.
        private var last: [TableName: Int] = [:]
        private var count = 0

        /// - Parameter isOfDatabase: whether the name stands for all tables of a database.
        mutating func take(_ harm: Harm, isOfDatabase: Bool) {
            let database = TableName(database: harm.table.database, table: "")
            // After a DROP DATABASE, an application may drop tables while it sets itself up again.
            guard !isOfDatabase || harm.table == database || last[database] == nil else { return }
            let earlier = last[isOfDatabase ? harm.table : database].flatMap {
                series[$0]?.accident.first.removesRows
            }
            guard harm.removesRows || earlier != true else { return }
            let open = (max(0, count - Self.openCount)..<count).first { number in
                guard let found = series[number], found.accident.first.removesRows == harm.removesRows else { return false }
                return harm.statement.continues(found.latest.statement, byTime: isOfDatabase)
            }
            if let open, var found = series[open] {
                if found.accident.harms[harm.table] != nil, harm.kind == .dropped || harm.kind == .truncated { found.repetition = harm }
                if found.latest.place != harm.place { found.accident.count += 1 }
                found.accident.harms[harm.table, default: []].append(harm)
                found.latest = harm
                series[open] = found
            } else {
                series[count] = Series(accident: Accident(harm), latest: harm)
                count += 1
            }
            if harm.table == database { last = [:] }
            last[isOfDatabase ? harm.table : database] = open ?? count - 1
            if case let old = count - Self.openCount - 1, open == nil, !last.values.contains(old) { series[old] = nil }
        }

        /// Each can be the one that the user means.
        var candidates: [Accident] {
            let all = Set(last.values).compactMap { series[$0] }
            let lastRemoval = all.filter(\.accident.first.removesRows).map(\.latest.place).max() ?? 0
            return all.filter { $0.accident.first.removesRows || $0.latest.place > lastRemoval }
                .flatMap { [$0.accident] + ($0.repetition.map { [Accident($0)] } ?? []) }
        }
    }

    private let selection: TableSelection
    private var tracker: HarmTracker
    private var histories: [TableName: History] = [:]
    /// The tables and databases that have got no rows since they lost all. `DROP TABLE IF EXISTS` is logged also if there is no such table.
    private var empty: Set<TableName> = []
    /// The statement that has created each new table. A job that drops its own table again has no accident.
    private var creations: [TableName: ScannedStatement] = [:]

    init(_ selection: TableSelection, ignoresLetterCase: Bool) {
        (self.selection, tracker) = (selection, HarmTracker(ignoresLetterCase: ignoresLetterCase))
    }

    /// The accidents that the user can mean, in the order of the log. There are several if the log does not show which.
    var candidates: [Accident] {
        let lists = histories.values.map(\.candidates)
        let all = Dictionary(lists.joined().map { ($0.first.place, $0) }) { one, other in
            var both = one
            both.harms.merge(other.harms) { $1 }
            return both
        }.values.sorted { $0.first.place < $1.first.place }
        guard lists.allSatisfy({ $0.count < 2 }), var earliest = all.first else { return all }
        for later in all.dropFirst() { earliest.harms.merge(later.harms) { $1 } }
        return [earliest]
    }

    /// The last statement that has taken a selected name from its table, without giving it to another one.
    var renaming: ScannedStatement? {
        selection.names.filter(tracker.free.contains).compactMap { tracker.moved[$0] }.max { $0.place < $1.place }?.statement
    }

    mutating func take(rowsOf table: TableName, of gtid: GTID, at microseconds: UInt64) { noteRows(of: table) }

    mutating func take(_ query: borrowing QueryEvent, of gtid: GTID, at microseconds: UInt64) {
        guard !query.isFrame else { return }
        guard let effects = TableStatement(query, isMariaDB: false)?.effects else {
            guard !empty.isEmpty, !TableStatement.mayConcernTables(query.query) else { return }
            guard case .named(let names) = ChangedTables(of: query, DatabaseRewrite()) else { return empty.removeAll() }
            for name in names { noteRows(of: TableName(database: name.database, table: name.table)) }
            return
        }
        let statement = ScannedStatement(query, of: gtid, at: microseconds)
        for harm in tracker.harms(of: effects, by: statement) where selection.contains(harm.table) { take(harm) }
        for effect in effects {
            switch effect {
            case .renames(_, let name): noteRows(of: name)
            case .empties(let name) where statement.outline.verb != "TRUNCATE" && statement.outline.removedPartitions.isEmpty:
                noteRows(of: name)
            case .creates(let name) where !statement.outline.isConditional && !name.table.isEmpty:
                creations[tracker.folded(name)] = statement
            default: break
            }
        }
    }

    private mutating func noteRows(of table: TableName) {
        guard !empty.isEmpty else { return }
        empty.subtract([tracker.folded(table), tracker.folded(TableName(database: table.database, table: ""))])
    }

    private mutating func take(_ harm: Harm) {
        let creation = harm.kind == .dropped ? creations.removeValue(forKey: harm.table) : nil
        let isScratch = HarmTracker.isOfTool(harm.table) || creation.map { harm.statement.continues($0, byTime: false) } == true
        var emptied = [harm.table]
        for name in selection.names where TableSelection(names: [name]).contains(harm.table) {
            let isOfDatabase = name.table.isEmpty
            let table = isOfDatabase ? harm.table : name
            emptied.append(table)
            let isEmpty = empty.contains(table) || isOfDatabase && empty.contains(name)
            guard !isEmpty, !isOfDatabase || !isScratch else { continue }
            histories[name, default: History()].take(harm, isOfDatabase: isOfDatabase)
        }
        if harm.kind == .dropped || harm.kind == .truncated { empty.formUnion(emptied) }
    }
}
