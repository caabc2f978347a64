import Common
import ToolArguments

/// The former definitions of tables. The schema itself has only the definitions of today.
extension SchemaStore {
    /// The changes of the tables; nil if they are not known.
    package var history: TableHistory? { monitor.locked { log?.history } }

    /// The place of a file in the log.
    package func place(of path: String) -> FilePlace { monitor.locked { log?.place(of: path) ?? .end } }

    /// All tables, as they are today.
    private var today: [TableSchema] { Array(tables.values) }

    /// Reads all changes of the tables before the first table is looked up: see ``DefinitionWalk``.
    package func follow(
        _ sources: [DefinitionWalk.Source], maxLaterBytes: UInt64 = .max, meter: ProgressMeter?, logLine: @escaping (String) -> Void
    ) {
        let log = DefinitionWalk.read(
            sources, into: DefinitionLog(today: today, rewrite: rewrite), maxLaterBytes: maxLaterBytes, meter: meter, logLine: logLine)
        monitor.locked { self.log = log }
    }

    /// Adds the names and types of columns that are not in the event, as they were at the time of the event.
    ///
    /// - Parameter order: the place of the event in the log, see ``DefinitionLog``.
    package func match(_ map: inout TableMapEvent, at order: UInt64) -> Match {
        if let match = matchWatched(&map, at: order) { return match }
        guard let history = monitor.locked({ log?.history }) else { return matchToday(&map) }
        return match(&map, at: order, history)
    }

    fileprivate func match(_ map: inout TableMapEvent, at order: UInt64, _ history: TableHistory) -> Match {
        guard history.hasChanged(database: map.database, table: map.table, since: order) else { return matchToday(&map) }
        do throws(SchemaGap) { try history.complete(&map, at: order) } catch { return .unknown(error) }
        guard case .exists(let today) = history.fate(of: map, at: order) else { return .former(nil) }
        return .former(tables[Name(database: today.database, table: today.table)] ?? tables[Name(database: "", table: today.table)])
    }
}

// MARK: - Logs that are read once

/// The tables that were printed with the schema of today, from a log that is read only once. When a table is printed, its later changes are
/// not known yet. If a later statement alters the table, its columns may have been printed wrongly.
struct WatchedTables {
    /// A table as it is in the log, and the columns with which it was printed.
    fileprivate struct Shown {
        var map: TableMapEvent
        var columns: [TableMapEvent.Column]
        var order: UInt64
    }

    /// By names in lower case, because statements may use another letter case.
    fileprivate var shown: [SchemaStore.Name: [Shown]] = [:]
    /// The first statement that altered each table after the schema was read, and its place in the log. The schema does not describe the
    /// table after this statement. If a whole database was changed, the name of the table is empty.
    fileprivate var outdated: [SchemaStore.Name: (statement: String, order: UInt64)] = [:]
    /// The estimated size of both.
    private var shownBytes = 0
    private var outdatedBytes = 0
    private let maxBytes: Int
    /// Whether some printed tables are not in ``shown``, because the limit was reached.
    fileprivate var isIncomplete: Bool { shownBytes > maxBytes }
    /// The first statement that did not fit into ``outdated``. After it, any table may have been altered.
    private var unkept: (statement: String, order: UInt64)?

    /// - Parameter maxBytes: The limit for ``shown``, and for ``outdated``.
    fileprivate init(maxBytes: Int) { self.maxBytes = maxBytes }
}

extension SchemaStore {
    /// The limit for the tables that were printed, and for the statements that altered tables after the schema was read.
    package static let maxWatchedBytes = 128 << 20

    /// Prepares the store for a log that is read only once. The store then takes the statements that alter tables while the log is read.
    package func watch(maxBytes: Int = maxWatchedBytes) {
        monitor.locked {
            log = DefinitionLog(today: today, rewrite: rewrite)
            watched = WatchedTables(maxBytes: maxBytes)
        }
    }

    /// Begins the next file of a watched log.
    package func begin(_ path: String) -> FilePlace {
        monitor.locked { log?.begin(path) ?? .end }
    }

    /// Takes a statement of a watched log.
    ///
    /// - Parameter time: the time at which it was executed, in seconds since 1970.
    /// - Returns: a line for each table that was printed with wrong columns, or may have been, according to this statement.
    package func take(
        _ query: borrowing QueryEvent, isMariaDB: Bool, at offset: UInt64, time: UInt32, gtid: String?
    ) -> [String] {
        guard let original = TableStatement(query, isMariaDB: isMariaDB) else { return [] }
        return monitor.locked {
            let statement = log?.renamed(original) ?? original
            guard time < self.time else {
                // The schema was read before this statement was executed. So the columns that were printed up to now are right.
                guard let log else { return [] }
                let text = "\(statement.excerpt) (\(log.place(at: offset, gtid: gtid)))"
                // Tables that are not in the schema are not printed with names.
                let tables = statement.tables.map { Name(database: $0.database, table: $0.table) }.filter { table($0) != nil }
                watched?.takeLater(text, tables + statement.databases.map { Name(database: $0, table: "") }, log.order(at: offset))
                return []
            }
            log?.take(statement, at: offset, gtid: gtid)
            guard let history = log?.history else { return [] }
            let databases = Set(statement.databases.map { $0.lowercased() })
            let known = databases.isEmpty ? [] : Set(tables.keys.map(\.folded)).union(watched?.shown.keys.map(\.self) ?? [])
            let others = known.filter { databases.contains($0.database) }
            let names = statement.tables.map { Name(database: $0.database, table: $0.table).folded } + others
            return names.compactMap { name in
                guard let wrong = watched?.takeMisread(name, history) else {
                    guard watched?.isIncomplete == true, table(name) != nil else { return nil }
                    return "\(name.shown) may have been printed with wrong columns, because more tables were printed than are kept: "
                        + statement.excerpt
                }
                let cause = history.lastChange(database: wrong.database, table: wrong.table, since: wrong.order).map { ": \($0)" } ?? ""
                return
                    "`\(wrong.database)`.`\(wrong.table)` was printed with the columns of the schema \(source), but had others then\(cause)"
            }
        }
    }

    /// Adds the names and types of columns that are not in the event, if the log is watched; returns nil for other logs.
    fileprivate func matchWatched(_ map: inout TableMapEvent, at order: UInt64) -> Match? {
        monitor.locked {
            guard watched != nil, let history = log?.history else { return nil }
            if let change = watched?.change(of: map, at: order) { return .different(change) }
            let original = map
            let match = match(&map, at: order, history)
            if map.columns != original.columns { watched?.note(original, shownAs: map.columns, at: order, history) }
            return match
        }
    }
}

extension WatchedTables {
    /// The size of an entry in a dictionary, and of a label without its characters.
    private static let entryBytes = 256
    private static let labelBytes = 48

    /// Takes a statement that is newer than the schema, and the tables that it alters.
    fileprivate mutating func takeLater(_ statement: String, _ names: [SchemaStore.Name], _ order: UInt64) {
        for name in names where outdated[name.folded] == nil {
            outdatedBytes += Self.entryBytes + statement.utf8.count + name.database.utf8.count + name.table.utf8.count
            guard outdatedBytes <= maxBytes else {
                unkept = unkept ?? (statement, order)
                return
            }
            outdated[name.folded] = (statement, order)
        }
    }

    /// Why the schema may not describe a table; nil if it was not altered.
    fileprivate func change(of map: TableMapEvent, at order: UInt64) -> String? {
        guard !outdated.isEmpty || unkept != nil else { return nil }
        let names = [map.table, ""].map { SchemaStore.Name(database: map.database, table: $0).folded }
        if let change = names.compactMap({ outdated[$0] }).first(where: { $0.order <= order }) {
            return "it was altered after the schema was read: \(change.statement)"
        }
        guard let unkept, unkept.order <= order else { return nil }
        return "it may have been altered after the schema was read, because more tables were altered than are kept: \(unkept.statement)"
    }

    fileprivate mutating func note(
        _ map: TableMapEvent, shownAs columns: [TableMapEvent.Column], at order: UInt64, _ history: TableHistory
    ) {
        let name = SchemaStore.Name(database: map.database, table: map.table).folded
        // One record is enough for the time between two statements that changed the table.
        let isKnown = shown[name]?.contains { one in
            one.map.columns == map.columns && one.columns == columns
                && !history.hasChanged(database: map.database, table: map.table, since: min(one.order, order))
        }
        if isKnown == true { return }
        shownBytes += columns.reduce(Self.entryBytes) { sum, column in
            column.labels.reduce(sum + 2 * MemoryLayout<TableMapEvent.Column>.stride) { $0 + Self.labelBytes + $1.count }
        }
        guard !isIncomplete else { return }
        shown[name, default: []].append(Shown(map: map, columns: columns, order: order))
    }

    /// Removes the wrong definition with which a table was printed; returns nil if there is none.
    fileprivate mutating func takeMisread(
        _ name: SchemaStore.Name, _ history: TableHistory
    ) -> (database: String, table: String, order: UInt64)? {
        guard let all = shown[name], let wrong = all.first(where: { !$0.isRight(history) }) else { return nil }
        shown[name] = all.filter { $0.isRight(history) }
        return (wrong.map.database, wrong.map.table, wrong.order)
    }
}

extension WatchedTables.Shown {
    /// Whether the columns were printed correctly, as far as is known now.
    fileprivate func isRight(_ history: TableHistory) -> Bool {
        var map = map
        do throws(SchemaGap) { try history.complete(&map, at: order) } catch { return false }
        return zip(map.columns, columns).allSatisfy { one, other in
            one.name == other.name && one.labels == other.labels && one.isUnsigned == other.isUnsigned && one.charset == other.charset
                && one.address == other.address && one.fractionDigits == other.fractionDigits
        }
    }
}
