import Common
import LogFormat

/// Decides what the undoing of a change does to its row, from the values that the row has now. It does not ask the server.
struct RowJudge {
    enum Rule {
        /// A row must be as the change left it.
        case wholeRows
        /// Only the columns that the change has changed must be as it left them.
        case columns
        /// These columns get their old values, whatever they have now.
        case overwriting
    }

    enum Verdict: Equatable {
        /// The row is as the change left it.
        case unchanged
        case changedElsewhere
        /// Nothing is left to undo.
        case alreadyOld
        case overwritten(Reason)
        case conflict(Reason)

        /// Why the row is in the file of conflicts; nil if it is not.
        var reason: Reason? {
            switch self {
            case .overwritten(let reason), .conflict(let reason): reason
            default: nil
            }
        }

        var isConflict: Bool { if case .conflict = self { true } else { false } }
    }

    enum Reason: Equatable, CustomStringConvertible {
        case gone, goneWithoutKey, changed, keyTaken, laterConflict, generatedInRowEvent
        case parentConflict, restOfTransaction, equalRow, rolledBackWithoutKey, columnsWithoutKey, columnsWithNewKey
        /// Its parent comes back later. A further pass tries it again.
        case postponed
        /// The server, or a check after the write, has refused the old values.
        case refused(String)

        var description: String {
            switch self {
            case .gone: "the row was deleted, or its key was changed"
            case .goneWithoutKey: "the row was changed or deleted later, and cannot be found without a primary key"
            case .changed: "the row was changed later"
            case .keyTaken: "another row has the same key"
            case .laterConflict: "a later selected change of the row is not undone"
            case .generatedInRowEvent:
                "other columns must be kept, but the table has generated columns and either a trigger or JSON that SQL cannot reproduce"
            case .parentConflict: "the change of its parent row is not undone"
            case .restOfTransaction: "another change in the same transaction is not undone, and small transactions are undone atomically"
            case .equalRow: "an identical row was inserted later, and the table has no primary key"
            case .rolledBackWithoutKey:
                "rollback SQL has undone this or an identical change, and the table has no primary key; if the row is still wrong, use --plain SQL"
            case .columnsWithoutKey: "only whole rows can be reverted in a table without a primary key"
            case .columnsWithNewKey: "its key was changed, but the key is not among the selected columns"
            case .postponed: "its parent row is not restored yet"
            case .refused(let text): text
            }
        }
    }

    struct Decision {
        var verdict: Verdict
        /// The row before it is undone; nil if it does not exist, or has no key.
        var present: RowImages.Image?
        /// For an UPDATE: the positions of the columns that get their old values.
        var assigned: [Int] = []
        /// Whether the row is as the change left it, and becomes exactly what it was before.
        var isWhole = false

        /// Whether the row is written. An UPDATE that has changed no column counts, too.
        var writes: Bool { verdict != .alreadyOld && !verdict.isConflict }
    }

    private let rule: Rule
    private let changes: RowChanges
    private var images: RowImages { changes.images }
    /// The rows that exist, as they will be after the decisions up to now.
    var rows: [Chain: RowImages.Image] = [:]
    /// The rows and the parents whose changes are not undone, with the reason that this gives to earlier changes.
    private var held: [Chain: Reason] = [:]

    init(_ rule: Rule, _ changes: RowChanges) {
        self.rule = rule
        self.changes = changes
    }

    /// Decides on the next changes, and changes ``rows`` as their undoing will.
    ///
    /// - Parameter inherited: What an earlier judge has found in the way of a change.
    mutating func decide(_ range: Range<Int>, inherited: (Int) -> Reason?) -> [Decision] {
        var decisions: [Decision] = []
        decisions.reserveCapacity(range.count)
        while case let start = range.lowerBound + decisions.count, start < range.upperBound {
            let unit = changes.unit(at: start)
            guard unit.count > 1 else {
                decisions.append(decide(changes[start], inherited: inherited(start)))
                continue
            }
            decisions += decide(whole: unit, inherited: inherited)
        }
        return decisions
    }

    /// Half of a transfer must not be undone.
    private mutating func decide(whole unit: Range<Int>, inherited: (Int) -> Reason?) -> [Decision] {
        let saved = unit.flatMap { [changes[$0].key, changes[$0].oldKey] }.map { ($0, rows[$0]) }
        var decisions: [Decision] = []
        for index in unit { decisions.append(decide(changes[index], inherited: inherited(index))) }
        if rule == .columns, decisions.contains(where: \.writes) {
            // A later right write may have brought the old value back by chance.
            for (place, index) in unit.enumerated() where decisions[place].verdict == .alreadyOld {
                let change = changes[index]
                guard !change.wasOld, change.changed.contains(where: { !change.table.isMaintained[$0] }) else { continue }
                decisions[place].verdict = .conflict(.changed)
            }
        }
        guard decisions.contains(where: \.verdict.isConflict) else { return decisions }
        let isPostponed = decisions.contains { $0.verdict == .conflict(.postponed) }
        for (key, row) in saved { rows[key] = row }
        for (place, index) in unit.enumerated() {
            if isPostponed || !decisions[place].verdict.isConflict {
                decisions[place].verdict = .conflict(isPostponed ? .postponed : .restOfTransaction)
            }
            decisions[place].present = rows[changes[index].key]
            hold(changes[index], isPostponed: isPostponed)
        }
        return decisions
    }

    private mutating func decide(_ change: RowChanges.Change, inherited: Reason?) -> Decision {
        let hasKey = change.table.layout.hasKey
        var decision = Decision(verdict: .unchanged, present: rows[change.key])
        // Undoing the later change afterwards would bring back the wrong value of this one.
        let found = held.isEmpty ? nil : held[change.key] ?? change.needs.lazy.compactMap { [held] in held[$0] }.first
        if let reason = inherited ?? found ?? change.obstacle {
            decision.verdict = .conflict(reason)
        } else if !hasKey {
            // The statement for a row without a key compares all columns itself.
            (decision.assigned, decision.isWhole) = (change.changed, true)
        } else if let before = change.before, let after = change.after {
            decideUpdate(change, before, after, &decision)
        } else if let image = change.before ?? change.after {
            decision.verdict = change.after == nil ? decideDeletion(change, image) : decideInsertion(change, image)
            decision.isWhole = decision.verdict == .unchanged
        }
        let isPostponed = decision.verdict == .conflict(.postponed)
        // The row was right once, so other values are the work of the application, or of the undoing of an earlier change.
        if change.wasOld, decision.verdict.isConflict, !isPostponed { decision.verdict = .alreadyOld }
        if decision.verdict.isConflict { hold(change, isPostponed: isPostponed) }
        return decision
    }

    private mutating func hold(_ change: RowChanges.Change, isPostponed: Bool) {
        // Equal rows without a key do not depend on each other.
        if isPostponed || change.table.layout.hasKey {
            for key in [change.key, change.oldKey] { held[key] = isPostponed ? .postponed : .laterConflict }
        }
        for parent in change.provides { held[parent] = isPostponed ? .postponed : .parentConflict }
    }

    /// Whether later values of a row may be overwritten.
    private func mayOverwrite(_ change: RowChanges.Change) -> Bool { rule == .overwriting && !change.wasOld && !change.isReplaced }

    private func isSame(_ one: RowImages.Image, _ other: RowImages.Image, _ table: ChangedTable) -> Bool {
        (0..<table.writtenCount).allSatisfy { rule != .wholeRows && table.isMaintained[$0] || images.isSame($0, one, other) }
    }

    private mutating func decideDeletion(_ change: RowChanges.Change, _ before: RowImages.Image) -> Verdict {
        if let present = rows[change.key] {
            return rule != .wholeRows && isSame(present, before, change.table) ? .alreadyOld : .conflict(.keyTaken)
        }
        rows[change.key] = before
        return .unchanged
    }

    private mutating func decideInsertion(_ change: RowChanges.Change, _ after: RowImages.Image) -> Verdict {
        guard let present = rows[change.key] else { return rule != .wholeRows && change.laterOrder == nil ? .alreadyOld : .conflict(.gone) }
        let isUnchanged = change.isLastInLog && isSame(present, after, change.table)
        guard isUnchanged || mayOverwrite(change) && hasLoggedReferences(change, present, after) else {
            return .conflict(change.isReplaced ? .keyTaken : .changed)
        }
        rows[change.key] = nil
        return isUnchanged ? .unchanged : .overwritten(.changed)
    }

    private mutating func decideUpdate(
        _ change: RowChanges.Change, _ before: RowImages.Image, _ after: RowImages.Image, _ decision: inout Decision
    ) {
        let (table, images) = (change.table, images)
        let needed = change.changed.lazy.filter { [rule] in rule == .wholeRows || change.hasWrongTime || !table.isMaintained[$0] }
        let present = rows[change.key]
        let isAsLeft = present.map { row in (0..<table.writtenCount).allSatisfy { images.isKnownSame($0, row, after) } } ?? false
        if !isAsLeft, needed.isEmpty,
            !change.changed.contains(where: { position in present.map { images.isKnownSame(position, $0, after) } ?? false })
        {
            decision.verdict = .alreadyOld
            return
        }
        // A row does not show whether it has 10 or 10.0 in JSON, so such a value is written again.
        let isVisible = needed.contains { !images.isSame($0, before, after) }
        if rule != .wholeRows, !isAsLeft, isVisible, change.key == change.oldKey || present == nil, let row = rows[change.oldKey],
            needed.allSatisfy({ images.isSame($0, row, before) })
        {
            decision.verdict = .alreadyOld
            return
        }
        guard let present else { return decision.verdict = .conflict(.gone) }
        let isIntact =
            change.isLastInLog && (isAsLeft || rule != .wholeRows && needed.allSatisfy { images.isSame($0, present, after) })
        guard isIntact || mayOverwrite(change), isAsLeft || hasLoggedReferences(change, present, after) else {
            return decision.verdict = .conflict(change.isReplaced ? .keyTaken : .changed)
        }
        guard change.key == change.oldKey || rows[change.oldKey] == nil else { return decision.verdict = .conflict(.keyTaken) }
        let isWhole = isAsLeft && !change.isPartial && change.stamps.isEmpty
        // A row event would have to contain the new results of the expressions.
        guard isWhole || change.source.rowEvent == nil || !table.hasGeneratedColumns else {
            return decision.verdict = .conflict(.generatedInRowEvent)
        }
        decision.verdict = !isIntact ? .overwritten(.changed) : isAsLeft ? .unchanged : .changedElsewhere
        decision.isWhole = isWhole && isIntact
        decision.assigned =
            isAsLeft || change.hasWrongTime
            ? change.changed : change.changed.filter { !table.isMaintained[$0] || images.isKnownSame($0, present, after) }
        if change.key != change.oldKey { rows[change.key] = nil }
        rows[change.oldKey] =
            isWhole
            ? before
            : images.add(
                present, assigning: decision.assigned, from: before, stamps: change.stamps, knownCount: table.writtenCount, table.layout)
    }

    /// Whether the values that the undoing takes away from foreign keys are those in the log, by which ``ForeignKeyGuard`` finds children.
    private func hasLoggedReferences(_ change: RowChanges.Change, _ present: RowImages.Image, _ after: RowImages.Image) -> Bool {
        change.table.target.children.allSatisfy { _, key in
            let positions = key.parentColumns.compactMap(change.table.position)
            return change.before != nil && !positions.contains(where: change.changed.contains)
                || positions.allSatisfy { images.isSame($0, present, after) }
        }
    }
}
