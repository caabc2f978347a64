import BinlogInput
import Common

/// Whether a foreign key referenced a table when its rows were changed, according to the binlog.
///
/// MySQL sets `TM_REFERRED_FK_DB_F` in each TABLE_MAP of a statement that uses a referenced table. A server that applies row
/// events does not set the flag, although it cascades them. So the flag is missing in the binlog of a replica and after `mysqlbinlog |
/// mysql`. MariaDB never sets it.
enum Referenced: Int, Comparable, Sendable {
    /// The flag is clear on the server where the transaction originated.
    case no
    /// The flag is clear, and that proves nothing.
    case unknown
    /// The flag is set. The key may have any action, and may refer to another table that the statement has read or changed.
    case yes

    static func < (left: Referenced, right: Referenced) -> Bool { left.rawValue < right.rawValue }
}

/// For each table with changes to undo: whether a foreign key may have cascaded them to rows that are not in the binlog.
///
///     if plan.references.referenced(table, at: .delete) != .no { … }  // the server must be asked for keys with ON DELETE
struct References: Sendable {
    /// The changes of one kind in one table.
    struct Changes: Hashable, Sendable {
        /// The table's name in the binlog.
        var table: TableName
        var kind: RowsEvent.Action
        var referenced: Referenced
    }

    /// Each with the place in the log of its first event. Changes that cannot have cascaded unseen are left out.
    private(set) var firstOrders: [Changes: UInt64] = [:]
    /// The strongest value for each kind of change, by the table's names in the binlog and today, in lower case.
    private var strongest: [TableName: [RowsEvent.Action: Referenced]] = [:]

    /// The strongest value among the undone changes of a kind. It is ``Referenced/no`` if they were made without foreign key checks, and for
    /// DELETEs and UPDATEs whose cascades the server has logged. It does not show the keys that were added later, which matter for undoing
    /// an INSERT.
    ///
    /// - Parameter table: Its name in the binlog or today.
    func referenced(_ table: TableName, at kind: RowsEvent.Action) -> Referenced { strongest[table.lowercased]?[kind] ?? .no }

    mutating func record(_ changes: Changes, at order: UInt64) { firstOrders[changes] = min(order, firstOrders[changes] ?? order) }

    /// Completes the record once all later names of the tables are known.
    mutating func end(_ history: TableHistory) {
        for (changes, order) in firstOrders {
            let name = changes.table
            let rows = history.locateRows(database: name.database, table: name.table, since: order)
            for name in [name, TableName(database: rows.database ?? name.database, table: rows.table ?? name.table)] {
                strongest[name.lowercased, default: [:]][changes.kind] = max(changes.referenced, referenced(name, at: changes.kind))
            }
        }
    }
}

extension RowsEvent {
    /// Whether the session had foreign_key_checks=0. The events of logged cascades have that flag, too, but never end their statement.
    var wasUnchecked: Bool {
        let mayBeCascade = action != .insert && flags.contains(.showsCascades) && !flags.contains(.statementEnd)
        return flags.contains(.noForeignKeyChecks) && !mayBeCascade
    }

    /// Whether foreign keys may have changed other rows without row events; for an INSERT, whether its undo may do so.
    func mayCascade(isMariaDB: Bool) -> Bool {
        !flags.contains(.noForeignKeyChecks) && (action == .insert || isMariaDB || !flags.contains(.showsCascades))
    }
}

extension RowsEvent.Action {
    /// The kind of change for ``References``. A partial update is an update.
    var kind: RowsEvent.Action { self == .partialUpdate ? .update : self }
}

extension Planner {
    /// What the flag of a table's TABLE_MAP shows for a row event of the open transaction.
    func referenced(_ table: MappedTable, _ header: EventHeader) -> Referenced {
        if table.hasReferencedFlag { return .yes }
        return format.flagsReferences && header.serverID == format.serverID && !transaction.isReplicated ? .no : .unknown
    }

    /// Refuses to give new keys to rows if other rows may refer to the old ones, and no schema shows the foreign keys.
    mutating func checkOldKeys(_ table: MappedTable, _ header: EventHeader, at offset: UInt64, _ input: PlannedInput) {
        guard referenced(table, header) != .no, schema?.knowsOwnForeignKeys != true, undone.blocked.insert(table.name).inserted else {
            return
        }
        let reason = "other rows may reference the keys of \(table.name), which --no-primary-key would change (\(Cascades.advice(schema)))"
        block(at: offset, input, Obstacle(reason: reason, needsSchema: true, table: TableName(table.map)))
    }

    /// Adds a row event that is undone and may have cascaded to ``Plan/references``.
    mutating func recordReference(_ table: MappedTable, _ header: EventHeader, _ action: RowsEvent.Action, at order: UInt64) {
        let referenced = referenced(table, header)
        guard referenced != .no else { return }
        // This runs for each event, so the dictionary is used only for the first one of a kind.
        let bit: UInt8 = 1 << ((action == .insert ? 0 : action == .delete ? 2 : 4) + referenced.rawValue)
        guard table.recordedReferences & bit == 0 else { return }
        table.recordedReferences |= bit
        plan.references.record(References.Changes(table: TableName(table.map), kind: action.kind, referenced: referenced), at: order)
    }
}
