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
        case gone, goneWithoutKey, changed, keyTaken, laterConflict, triggerAndGenerated
        /// The server, or a check after the write, has refused the old values.
        case refused(String)

        var description: String {
            switch self {
            case .gone: "the row is gone, or has another key"
            case .goneWithoutKey: "the row was changed or deleted since, and cannot be found without a primary key"
            case .changed: "the row was changed since"
            case .keyTaken: "another row has its key"
            case .laterConflict: "a later selected change of the row is not undone"
            case .triggerAndGenerated: "other columns were changed since, and the table has both a trigger and generated columns"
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

        /// Whether the row is written. An UPDATE that has changed no column counts, too.
        var writes: Bool { verdict != .alreadyOld && !verdict.isConflict }
    }

    private let rule: Rule
    private let changes: RowChanges
    private var images: RowImages { changes.images }
    /// The rows that exist, as they will be after the decisions up to now.
    var rows: [Chain: RowImages.Image] = [:]
    private var conflicts: Set<Chain> = []

    init(_ rule: Rule, _ changes: RowChanges) {
        self.rule = rule
        self.changes = changes
    }

    /// Decides on the next change, and changes ``rows`` as its undoing will.
    ///
    /// - Parameter followsConflict: Whether an earlier judge has found a conflict in a later change of the row.
    mutating func decide(_ change: RowChanges.Change, followsConflict: Bool) -> Decision {
        // The statement for a row without a key compares all columns itself.
        guard change.table.layout.hasKey else { return Decision(verdict: .unchanged, assigned: change.changed) }
        var decision = Decision(verdict: .conflict(.laterConflict), present: rows[change.key])
        // Undoing the later change afterwards would bring back the wrong value of this one.
        if !followsConflict, conflicts.isEmpty || !conflicts.contains(change.key) {
            switch (change.before, change.after) {
            case (let before?, let after?): decideUpdate(change, before, after, &decision)
            case (let before?, nil): decision.verdict = decideDeletion(change, before)
            case (nil, let after?): decision.verdict = decideInsertion(change, after)
            case (nil, nil): break
            }
        }
        // The row was right once, so other values are the work of the application, or of the undoing of an earlier change.
        if change.wasOld, decision.verdict.isConflict { decision.verdict = .alreadyOld }
        if decision.verdict.isConflict { conflicts.formUnion([change.key, change.oldKey]) }
        return decision
    }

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
        guard isUnchanged || rule == .overwriting && !change.wasOld && hasLoggedReferences(change, present, after) else {
            return .conflict(.changed)
        }
        rows[change.key] = nil
        return isUnchanged ? .unchanged : .overwritten(.changed)
    }

    private mutating func decideUpdate(
        _ change: RowChanges.Change, _ before: RowImages.Image, _ after: RowImages.Image, _ decision: inout Decision
    ) {
        let (table, images) = (change.table, images)
        let needed = change.changed.lazy.filter { [rule] in rule == .wholeRows || !table.isMaintained[$0] }
        let present = rows[change.key]
        let isAsLeft = present.map { row in (0..<table.writtenCount).allSatisfy { images.isSame($0, row, after) } } ?? false
        if !isAsLeft, needed.isEmpty,
            !change.changed.contains(where: { position in present.map { images.isSame(position, $0, after) } ?? false })
        {
            decision.verdict = .alreadyOld
            return
        }
        if rule != .wholeRows, !isAsLeft, !needed.isEmpty, change.key == change.oldKey || present == nil, let row = rows[change.oldKey],
            needed.allSatisfy({ images.isSame($0, row, before) })
        {
            decision.verdict = .alreadyOld
            return
        }
        guard let present else { return decision.verdict = .conflict(.gone) }
        let isIntact =
            change.isLastInLog && (isAsLeft || rule != .wholeRows && needed.allSatisfy { images.isSame($0, present, after) })
        guard isIntact || rule == .overwriting && !change.wasOld, isAsLeft || hasLoggedReferences(change, present, after) else {
            return decision.verdict = .conflict(.changed)
        }
        guard change.key == change.oldKey || rows[change.oldKey] == nil else { return decision.verdict = .conflict(.keyTaken) }
        // A row event would have to contain the new results of the expressions.
        guard isAsLeft || change.source.rowEvent == nil || !table.hasGeneratedColumns else {
            return decision.verdict = .conflict(.triggerAndGenerated)
        }
        decision.verdict = !isIntact ? .overwritten(.changed) : isAsLeft ? .unchanged : .changedElsewhere
        decision.assigned =
            isAsLeft ? change.changed : change.changed.filter { !table.isMaintained[$0] || images.isSame($0, present, after) }
        if change.key != change.oldKey { rows[change.key] = nil }
        rows[change.oldKey] =
            isAsLeft
            ? before : images.add(present, assigning: decision.assigned, from: before, knownCount: table.writtenCount, table.layout)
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
