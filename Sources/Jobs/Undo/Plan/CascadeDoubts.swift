import BinlogInput
import Common

/// Judges whether foreign keys that are not in today's schema have cascaded a change: keys that only the log shows, keys that were dropped,
/// and keys that are not known at all. It needs all statements of the log.
struct CascadeDoubts {
    struct Doubt {
        var obstacle: Obstacle
        /// For an UPDATE: the names of the columns that it must not have changed; empty for the primary key.
        var columns: [String] = []
        /// Whether it is about the columns outside of the primary key to which an unknown foreign key may have referred instead.
        var isOfOtherColumns: Bool = false
    }

    let options: UndoEngine
    let log: ForeignKeyLog
    /// See ``Plan/keepsLaterRows``.
    let keepsLaterRows: Bool

    /// - Parameter period: The places in the log at which the changes may be.
    func doubts(about changes: References.Changes, during period: ClosedRange<UInt64>, isMariaDB: Bool) -> [Doubt] {
        let (table, kind) = (changes.table, changes.kind)
        let today = options.schema?.foreignKeys(to: table, at: period.lowerBound).keys ?? []
        let isKnown = log.knowsKeys(to: table, during: period)
        // MariaDB maps the tables to which a statement may cascade, and the planner judges that. An INSERT maps none.
        let isMapped = isMariaDB && (kind != .insert || !options.writesBinlog)
        let unknown = options.isBlind && !isMapped && !isKnown && !isCovered(changes, today) ? [unknownKeys(changes)] : []
        guard kind != .insert else {
            guard options.isBlind, keepsLaterRows, options.schema?.knowsForeignKeys != true else { return [] }
            let found = keptChildren(of: table, after: period.lowerBound, besides: today)
            return found.isEmpty ? unknown : found
        }
        guard changes.referenced != .no else { return [] }
        var found = options.mode.isRewind ? [] : loggedKeys(changes, during: period, besides: today, isMariaDB: isMariaDB)
        if !isKnown, let cause = loss(changes, during: period, today) {
            found += [cause] + (kind == .update ? otherColumns(of: table, after: period.lowerBound, cause) : [])
        }
        return found.isEmpty ? unknown : found
    }

    /// Extends the doubt about a lost key to the columns outside of the primary key. Only a schema shows which of them have an index.
    private func otherColumns(of table: TableName, after order: UInt64, _ cause: Doubt) -> [Doubt] {
        // Tables are dropped every day, so without a schema that would stop most UPDATEs of a parent table.
        guard !options.mode.isRewind, options.schema != nil || log.lostKey(to: table, after: order) != nil else { return [] }
        var doubt = Doubt(obstacle: cause.obstacle, isOfOtherColumns: true)
        if options.schema == nil {
            doubt.obstacle.needsSchema = true
            doubt.obstacle.reason += " (add --schema, which shows whether a changed column has an index)"
        }
        return [doubt]
    }

    /// Whether the schema is taken to have all keys that refer to a table. A file may lack them, so only `--plain` relies on one.
    private func isCovered(_ changes: References.Changes, _ today: [(child: String, key: ForeignKey)]) -> Bool {
        guard changes.referenced != .no, options.schema?.knowsForeignKeys != true else { return true }
        return options.isPlain && options.schema?.isLive == false && (changes.referenced == .unknown || !today.isEmpty)
    }

    private static func subject(_ changes: References.Changes) -> String {
        switch changes.kind {
        case .insert: "undoing an INSERT into \(changes.table.quoted)"
        case .delete: "a DELETE from \(changes.table.quoted)"
        case .update, .partialUpdate: "an UPDATE of a key of \(changes.table.quoted)"
        }
    }

    private func unknownKeys(_ changes: References.Changes) -> Doubt {
        let evidence =
            changes.referenced == .yes
            ? "the binlog shows that a foreign key references a table of the statement"
            : "the binlog of a replica, a replay, MySQL 5.6 or MariaDB does not show whether a foreign key references the table"
        let effect = changes.kind == .insert ? "may cascade to rows that are not selected" : "may have cascaded to rows that are not logged"
        return Doubt(
            obstacle: Obstacle(
                reason: "\(Self.subject(changes)) \(effect): \(evidence) (\(Cascades.advice(options.schema)))", needsSchema: true,
                table: changes.table, isOfCascade: true, outputAdvice: "; SQL output and --repair ask the server"))
    }

    private func isIn(_ today: [(child: String, key: ForeignKey)], _ key: ForeignKeyLog.Key) -> Bool {
        key.dropped == nil && today.contains { $0.child == key.child.quoted && $0.key.columns == key.definition.columns }
    }

    private func keptChildren(of table: TableName, after order: UInt64, besides today: [(child: String, key: ForeignKey)]) -> [Doubt] {
        log.keys(to: table, during: order...UInt64.max).filter {
            $0.dropped == nil && $0.definition.onDelete.changesRows && !isIn(today, $0)
        }
        .map { key in
            let reason = Cascades.riskToKeptRows(table.quoted, key.child.quoted, key.definition)
            return Doubt(obstacle: Obstacle(reason: reason, isOfCascade: true, outputAdvice: "; --repair does not change them"))
        }
    }

    /// The keys that statements of the log define.
    private func loggedKeys(
        _ changes: References.Changes, during period: ClosedRange<UInt64>, besides today: [(child: String, key: ForeignKey)],
        isMariaDB: Bool
    ) -> [Doubt] {
        log.keys(to: changes.table, during: period).compactMap { key in
            // ``Cascades`` has reported it.
            if isIn(today, key), changes.referenced == .yes || key.added == 0 { return nil }
            let isDelete = changes.kind == .delete
            let action = isDelete ? key.definition.onDelete : key.definition.onUpdate
            // The undo of an UPDATE cascades, too: see ``ForeignKeyChecks``.
            let isReversible = !isDelete && action == .cascade && key.dropped == nil && !isMariaDB && !isIn(today, key)
            guard action.changesRows, !isReversible else { return nil }
            let reason =
                "\(Self.subject(changes)), which \(Cascades.shown(key.child.quoted, key.definition)) referenced with "
                + "ON \(isDelete ? "DELETE" : "UPDATE") \(action.rawValue): the cascaded changes are not in the binlog"
            return Doubt(obstacle: Obstacle(reason: reason, isOfCascade: true), columns: key.definition.parentColumns)
        }
    }

    /// A key that may have been removed after the changes.
    private func loss(_ changes: References.Changes, during period: ClosedRange<UInt64>, _ today: [(child: String, key: ForeignKey)])
        -> Doubt?
    {
        func doubt(_ which: String, _ cause: String, needsSchema: Bool = false) -> Doubt {
            let reason = "\(Self.subject(changes)): a foreign key \(which) may have cascaded to rows that are not in the binlog: \(cause)"
            return Doubt(obstacle: Obstacle(reason: reason, needsSchema: needsSchema, table: changes.table, isOfCascade: true))
        }
        let (table, order) = (changes.table, period.lowerBound)
        if let loss = log.lostKey(to: table, after: order) { return doubt("that was dropped later", loss.statement) }
        guard !options.mode.isRewind else { return nil }
        // Tables are dropped every day. One of them is suspected only if no known key explains the flag, or if a newer table has a
        // cascading key, as after an online schema change of the child.
        let older = today.contains { !log.hasAdded($0.key, of: $0.child, to: table) } || !log.keys(to: table, during: order...order).isEmpty
        let isUnexplained = changes.referenced == .yes && !older
        let hasSuccessor = log.keys(to: table, during: order...UInt64.max).contains {
            $0.added > order && (changes.kind == .delete ? $0.definition.onDelete : $0.definition.onUpdate).changesRows
        }
        if let loss = log.lostTable, loss.order > order, isUnexplained || hasSuccessor {
            let needsSchema = !hasSuccessor && options.schema?.knowsForeignKeys != true
            // See ``ScriptSurvey/doubtfulParents``.
            if needsSchema, options.isGuarded { return nil }
            let advice = needsSchema ? " (\(Cascades.advice(options.schema)))" : ""
            return doubt("of a table that was dropped later", loss.statement + advice, needsSchema: needsSchema)
        }
        guard isUnexplained, options.schema?.lacksLaterStatements == true, options.schema?.knowsForeignKeys == true else { return nil }
        return doubt("that no longer exists", "add the later binlog files, which show whether one was dropped", needsSchema: true)
    }
}
