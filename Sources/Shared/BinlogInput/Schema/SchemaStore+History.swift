import Common
import Terminal

/// The former definitions of tables. The schema itself has only the definitions of today.
extension SchemaStore {
    /// The changes of the tables; nil if they are not known.
    package var history: TableHistory? { monitor.locked { log?.history } }

    /// The statements that were read.
    package var definitions: DefinitionLog? { monitor.locked { log } }

    /// The place of a file in the log.
    package func place(of path: String) -> FilePlace { monitor.locked { log?.place(of: path) ?? .end } }

    /// A log without statements.
    private var emptyLog: DefinitionLog {
        var hints = hints
        hints.ignoresCase = ignoresCase
        return DefinitionLog(today: Array(tables.values), rewrite: rewrite, hints: hints)
    }

    private var firstLog: DefinitionLog { emptyLog.beginning(with: formerTables) }

    /// Follows the changes of the tables in the files that `read` gives to the walk. The walk also finds how far they reach.
    package func follow<Value>(
        selecting filter: TransactionFilter, meter: ProgressMeter?, _ read: (inout DefinitionWalk) throws(ToolError) -> Value
    ) throws(ToolError) -> Value {
        var walk = DefinitionWalk(log: firstLog, maxLaterBytes: .max, reach: LogReach(selecting: filter), meter: meter)
        let value = try read(&walk)
        monitor.locked { log = walk.log }
        return value
    }

    /// Reads all changes of the tables before the first table is looked up: see ``DefinitionWalk``. If the schema is from a server, this
    /// includes the changes in that server's binlog after the sources.
    ///
    /// - Parameter rows: selects the tables that matter.
    package func follow(
        _ sources: [DefinitionWalk.Source], selecting rows: RowFilter = RowFilter(), maxLaterBytes: UInt64 = .max,
        meter: ProgressMeter?, logLine: @escaping (String) -> Void
    ) {
        let reach = server == nil && !hasGTIDs ? nil : LogReach(selecting: TransactionFilter())
        var walk = DefinitionWalk(log: firstLog, maxLaterBytes: maxLaterBytes, reach: reach, meter: meter)
        walk.read(sources)
        walk.read(after: sources)
        if let server {
            unread = readLater(&walk, from: server, selecting: rows, maxBytes: maxLaterBytes)
            if isPartial, lacksRenamedTable(in: walk.log), (try? readAllDefinitions(from: server)) != nil {
                return follow(sources, selecting: rows, maxLaterBytes: maxLaterBytes, meter: meter, logLine: logLine)
            }
        } else {
            let gap = walk.end().gap
            let reach = walk.reach ?? LogReach(selecting: TransactionFilter())
            unread = origin?.unread(
                after: DumpOrigin.Extent(
                    read: reach.selected, known: reach.gtids, skipped: reach.skipped, latestTime: walk.latestTime, gap: gap))
            if let gap, unread == nil {
                logLine(
                    "\(gap): if tables were altered there, values may get the wrong columns; put that binlog file in the input's directory")
            }
        }
        monitor.locked { log = walk.log }
    }

    /// Whether a table that had the name of a known table has another name today, under which its definition was not read.
    private func lacksRenamedTable(in log: DefinitionLog) -> Bool {
        log.renamedTables.contains { name, order in
            guard table(Name(database: name.database, table: name.table)) != nil else { return false }
            let rows = log.history.locateRows(database: name.database, table: name.table, since: order)
            return rows.table.map { table(Name(database: rows.database ?? "", table: $0)) == nil } ?? false
        }
    }

    /// Adds the names and types of columns that are not in the event, as they were at the time of the event.
    ///
    /// - Parameter order: the place of the event in the log, see ``DefinitionLog``.
    package func match(_ map: inout TableMapEvent, at order: UInt64) -> Match {
        if let match = matchWatched(&map, at: order) { return match }
        guard let history = monitor.locked({ log?.history }) else { return matchToday(&map) }
        let original = map
        let match = match(&map, at: order, history)
        if unread != nil, original.columns.contains(where: { $0.name == nil }), let doubt = match.table.flatMap(doubt) {
            map = original
            return .different(doubt)
        }
        // A file may be older than statements of the log. Its columns then have the wrong places or values, although their types fit.
        guard !isLive, original.columns.contains(where: { $0.name == nil }), map.columns != original.columns,
            let statement = history.statementMissingInSchema(database: map.database, table: map.table, at: order)
        else { return match }
        map = original
        return .different("the schema does not reflect \(statement); use a newer SQL dump, or append the statement to the file")
    }

    fileprivate func match(_ map: inout TableMapEvent, at order: UInt64, _ history: TableHistory) -> Match {
        guard history.hasChanged(database: map.database, table: map.table, since: order) else { return matchToday(&map) }
        do throws(SchemaGap) { try history.complete(&map, at: order) } catch { return .unknown(error) }
        let today = history.locateRows(database: map.database, table: map.table, since: order)
        guard let database = today.database, let name = today.table else { return .former(nil) }
        return .former(table(Name(database: database, table: name)))
    }
}

// MARK: - Logs that are read once

extension SchemaStore {
    /// The limit for the tables that were printed, and for the statements that altered tables after the schema was read.
    package static let maxWatchedBytes = 128 << 20

    /// Prepares the store for a log that is read only once. The store then takes the statements that alter tables while the log is read.
    package func watch(maxBytes: Int = maxWatchedBytes) {
        monitor.locked {
            log = emptyLog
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
        guard let original = TableStatement(query, isMariaDB: isMariaDB) else {
            if let trigger = CopyTrigger(query, isMariaDB: isMariaDB) { monitor.locked { log?.take(trigger) } }
            return []
        }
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
            var others = Set(databases.flatMap { watched?.names(in: $0) ?? [] })
            if watched?.isIncomplete == true, !databases.isEmpty {
                others.formUnion(tables.keys.map(\.folded).filter { databases.contains($0.database) })
            }
            let names = statement.tables.map { Name(database: $0.database, table: $0.table).folded } + others
            return names.compactMap { name in
                guard let wrong = watched?.takeMisread(name, history) else {
                    guard watched?.isIncomplete == true, table(name) != nil else { return nil }
                    return "\(name.shown) may have been printed with the wrong columns, because too many tables were printed to track: "
                        + statement.excerpt
                }
                let cause = history.lastChange(database: wrong.database, table: wrong.table, since: wrong.order).map { ": \($0)" } ?? ""
                return
                    "`\(wrong.database)`.`\(wrong.table)` was printed using the schema \(source), but had different columns then\(cause)"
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
            if map.columns != original.columns { watched?.note(original, shownAs: map.columns, at: order) }
            return match
        }
    }
}
