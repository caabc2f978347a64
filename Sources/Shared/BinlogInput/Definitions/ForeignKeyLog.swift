import Common

/// What the statements of a log show about foreign keys. A schema has only the keys of today, but a key that was dropped since may have
/// cascaded a change.
///
/// Positions are orders, see ``FilePlace/order(at:)``. Letter case is ignored, because some servers ignore it.
package struct ForeignKeyLog: Sendable {
    /// A key that a statement of the log defines.
    package struct Key: Sendable {
        /// The last name of the table that has it.
        package var child: TableName
        package var definition: ForeignKey
        /// 0 if it may be older than the log.
        package var added: UInt64
        /// Nil if it still exists.
        package var dropped: UInt64?
    }

    /// A statement that may have removed a key whose definition is not in the log.
    package struct Loss: Sendable {
        package let order: UInt64
        /// Its beginning and its place, for messages.
        package let statement: String
    }

    /// After so many statements, the log takes no more tables and keys. It then treats each DROP as a loss.
    private static let maxStatementCount = 100_000

    private var keys: [Key] = []
    /// The indices in ``keys`` by the last name of the child, and by each name that the parent has had, with the end of that name.
    private var byChild: [TableName: [Int]] = [:]
    private var byParent: [TableName: [(index: Int, since: UInt64, until: UInt64)]] = [:]
    /// The existing tables that the log has created, so that all their own keys are known.
    private var created: Set<TableName> = []
    /// For each name, the times during which all keys that refer to it are known.
    private var knownTimes: [TableName: [ClosedRange<UInt64>]] = [:]
    /// The names of CHECK and UNIQUE constraints that the log has added to older tables.
    private var otherConstraints: [TableName: Set<String>] = [:]
    /// The last dropped key of an unknown parent, and the last one of each known parent.
    private var lostKey: Loss?
    private var lostKeys: [TableName: Loss] = [:]
    /// The last dropped table or database whose keys are not known.
    package private(set) var lostTable: Loss?
    /// The positions of the statements that were taken.
    private var orders: [UInt64] = []

    private var isFull: Bool { orders.count >= Self.maxStatementCount }

    // MARK: - Questions

    /// The keys that referred to the table with this name at some time of a period.
    package func keys(to parent: TableName, during period: ClosedRange<UInt64>) -> [Key] {
        (byParent[parent.lowercased] ?? []).filter {
            $0.since <= period.upperBound && min($0.until, keys[$0.index].dropped ?? .max) >= period.lowerBound
        }.map { keys[$0.index] }
    }

    /// Whether ``keys(to:during:)`` has all keys, because the log has created the table.
    package func knowsKeys(to parent: TableName, during period: ClosedRange<UInt64>) -> Bool {
        !isFull && knownTimes[parent.lowercased]?.contains { $0.contains(period.lowerBound) && $0.contains(period.upperBound) } == true
    }

    /// The last statement after a position that may have dropped a key to a table, without showing the key's actions.
    package func lostKey(to parent: TableName, after order: UInt64) -> Loss? {
        [lostKeys[parent.lowercased], lostKey].compactMap(\.self).first { $0.order > order }
    }

    /// Whether a statement of the log has added a key of today's schema.
    ///
    /// - Parameter child: The table that has the key, as ``TableName/quoted``.
    package func hasAdded(_ key: ForeignKey, of child: String, to parent: TableName) -> Bool {
        keys(to: parent, during: 0...UInt64.max).contains {
            $0.added > 0 && $0.dropped == nil && $0.child.quoted.lowercased() == child.lowercased() && $0.definition.columns == key.columns
                && $0.definition.onDelete.changesRows == key.onDelete.changesRows
                && $0.definition.onUpdate.changesRows == key.onUpdate.changesRows
        }
    }

    /// A number that is the same for two positions if no statement between them has changed the answers.
    package func epoch(at order: UInt64) -> Int { isFull ? Int(truncatingIfNeeded: order) : orders.partitionPoint { $0 > order } }

    // MARK: - Statements

    /// Takes a statement.
    ///
    /// - Parameters:
    ///   - effects: What it does to tables, with the new names of databases.
    ///   - newName: gives the new name of a database.
    ///   - place: Its place, for messages.
    mutating func take(
        _ query: borrowing QueryEvent, isMariaDB: Bool, effects: [TableStatement.Effect], at order: UInt64, newName: (String) -> String,
        place: String
    ) {
        let changes = isFull ? nil : ConstraintChanges(query, isMariaDB: isMariaDB)
        // Most statements drop nothing, and the text takes long to make.
        let drops = effects.contains { if case .drops = $0 { true } else { false } }
        let loss = Loss(order: order, statement: drops || changes?.dropped.isEmpty != true ? "\(query.excerpt) (\(place))" : "")
        var isRelevant = false
        if let changes {
            isRelevant = changes.isCreation || !changes.addedKeys.isEmpty || !changes.dropped.isEmpty
            take(changes, at: order, newName: newName, loss: loss)
        } else if query.mayDropForeignKey(isMariaDB: isMariaDB) {
            isRelevant = true
            lostKey = loss
        }
        for effect in effects {
            switch effect {
            case .drops(let name): drop(name.lowercased, at: order, loss: loss)
            case .renames(let name, let newName): rename(name.lowercased, to: newName, at: order)
            case .creates, .alters, .empties: continue
            }
            isRelevant = true
        }
        if isRelevant, !isFull { orders.append(order) }
    }

    /// Takes the CREATE TABLE of a table that has no keys, and about which nobody asks. Dropping it is then not a loss.
    mutating func takeCreation(withoutKeysOf table: TableName) {
        if created.count < Self.maxStatementCount { created.insert(table.lowercased) }
    }

    private mutating func take(_ changes: ConstraintChanges, at order: UInt64, newName: (String) -> String, loss: Loss) {
        let child = TableName(database: newName(changes.table.database), table: changes.table.table)
        var added = changes.addedKeys
        for index in added.indices { added[index].parentDatabase = newName(added[index].parentDatabase) }
        if changes.isCreation {
            guard changes.mayExist else { return create(child, with: added, checksKeys: changes.checksForeignKeys, at: order) }
            if byChild[child.lowercased] == nil, !created.contains(child.lowercased) { for key in added { add(key, of: child, at: 0) } }
            return
        }
        for (name, isKey) in changes.dropped {
            if let index = byChild[child.lowercased]?.first(where: { keys[$0].dropped == nil && keys[$0].definition.name == name }) {
                keys[index].dropped = order
            } else if let index = added.firstIndex(where: { Self.isRebuilt(name, as: $0.name) }) {
                add(added.remove(at: index), of: child, at: 0)
            } else if let key = added.first(where: { $0.name == name }) {
                // This is how a key gets other actions.
                lostKeys[key.parentName.lowercased] = loss
            } else if !created.contains(child.lowercased), isKey || !isOtherConstraint(name, of: child, changes) {
                lostKey = loss
            }
        }
        if !changes.addedOthers.isEmpty { otherConstraints[child.lowercased, default: []].formUnion(changes.addedOthers) }
        for key in added { add(key, of: child, at: order) }
    }

    /// Whether pt-online-schema-change has added a key again. It keeps the actions, and changes only the underscores before the name.
    private static func isRebuilt(_ name: String, as other: String) -> Bool {
        name != other && name.drop { $0 == "_" } == other.drop { $0 == "_" }
    }

    /// Whether a name is that of a CHECK or UNIQUE constraint. MySQL names a CHECK constraint of `orders` `orders_chk_1`.
    private func isOtherConstraint(_ name: String, of table: TableName, _ changes: ConstraintChanges) -> Bool {
        changes.addedOthers.contains(name) || otherConstraints[table.lowercased]?.contains(name) == true
            || name.hasPrefix("\(table.lowercased.table)_chk_")
    }

    private mutating func create(_ table: TableName, with added: [ForeignKey], checksKeys: Bool, at order: UInt64) {
        created.insert(table.lowercased)
        // A dump drops and creates a table without checks. The keys of other tables then refer to the new table.
        if checksKeys { knownTimes[table.lowercased, default: []].append(order...UInt64.max) }
        var unnamedCount = 0
        for var key in added {
            if key.name.isEmpty, !key.columns.isEmpty {
                unnamedCount += 1
                key.name = "\(table.lowercased.table)_ibfk_\(unnamedCount)"
            }
            add(key, of: table, at: order)
        }
    }

    private mutating func add(_ key: ForeignKey, of child: TableName, at order: UInt64) {
        byChild[child.lowercased, default: []].append(keys.count)
        byParent[key.parentName.lowercased, default: []].append((keys.count, order, .max))
        keys.append(Key(child: child, definition: key, added: order))
    }

    /// - Parameter name: has an empty table for a database.
    private mutating func drop(_ name: TableName, at order: UInt64, loss: Loss) {
        if !created.contains(name) || isFull { lostTable = loss }
        for table in name.table.isEmpty ? created.union(byChild.keys).filter({ $0.database == name.database }) : [name] {
            for index in byChild.removeValue(forKey: table) ?? [] where keys[index].dropped == nil { keys[index].dropped = order }
            created.remove(table)
            otherConstraints[table] = nil
            endKnownTime(of: table, at: order)
        }
    }

    /// The keys follow a renamed table, whether it is their child or their parent.
    private mutating func rename(_ name: TableName, to newName: TableName, at order: UInt64) {
        if created.remove(name) != nil { created.insert(newName.lowercased) }
        otherConstraints[newName.lowercased] = otherConstraints.removeValue(forKey: name)
        byChild[newName.lowercased] = byChild.removeValue(forKey: name)
        for index in byChild[newName.lowercased] ?? [] { keys[index].child = newName }
        endKnownTime(of: name, at: order)
        for (place, use) in (byParent[name] ?? []).enumerated() where use.until == .max && keys[use.index].dropped == nil {
            byParent[name]?[place].until = order
            byParent[newName.lowercased, default: []].append((use.index, order, .max))
        }
    }

    private mutating func endKnownTime(of table: TableName, at order: UInt64) {
        guard let last = knownTimes[table]?.popLast() else { return }
        knownTimes[table]?.append(last.lowerBound...max(last.lowerBound, min(last.upperBound, order)))
    }
}

extension ForeignKey {
    var parentName: TableName { TableName(database: parentDatabase, table: parentTable) }
}
