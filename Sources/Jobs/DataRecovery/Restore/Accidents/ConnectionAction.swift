import ClusterAPI
import Common

/// What the connection of an accident did around it, and the restore does not undo.
///
/// A migration or a person often needs several statements for one purpose: it drops a join table, then a column, and then the table that
/// the user misses first.
struct ConnectionAction: LogVisitor {
    /// A statement of the connection about the definitions of tables, or the accident.
    struct Step {
        let statement: ScannedStatement
        /// The harms that the restore does not undo.
        fileprivate(set) var harms: [Harm] = []
        /// Whether it has harmed, altered or renamed a table, or dropped another object, and the restore does not undo that.
        fileprivate(set) var isLeftOut: Bool = false
        /// In microseconds since 1970.
        fileprivate let start: UInt64
    }

    /// The log is read this far before and after the accident. An ALTER TABLE of the same migration may take minutes.
    static let reachMicroseconds: UInt64 = 15 * 60_000_000
    /// A connection that is idle for longer between two definitions has begun another action.
    private static let maxPauseMicroseconds: UInt64 = 60_000_000
    /// Changes of rows count only this near to the definitions, because a connection of a pool never pauses.
    private static let maxRowSeconds: UInt64 = 10

    let accident: ScannedStatement
    private let selection: TableSelection
    private let beforePoint: GTIDSet
    private var tracker: HarmTracker
    private var allSteps: [Step] = []
    /// The seconds since 1970 in which the connection has changed rows of each table.
    private var rowSeconds: [TableName: Set<UInt64>] = [:]
    /// The tables that the connection has created. They had nothing to lose.
    private var created: Set<TableName> = []
    /// When any connection has last changed rows of each table, in microseconds since 1970; for a selected one, before the recovery point.
    private(set) var lastWrites: [TableName: UInt64] = [:]
    /// Whether the present transaction is the connection's.
    private var isOwn = false

    /// - Parameters:
    ///   - accident: the first statement after the recovery point; `BEGIN` for a transaction with row events.
    ///   - beforePoint: the transactions that the restore applies.
    init(around accident: ScannedStatement, _ selection: TableSelection, beforePoint: GTIDSet, ignoresLetterCase: Bool) {
        (self.accident, self.selection, self.beforePoint) = (accident, selection, beforePoint)
        tracker = HarmTracker(ignoresLetterCase: ignoresLetterCase)
    }

    var needsTablesOfEachTransaction: Bool { true }

    /// The steps that no long pause separates from the accident, in the order of the log.
    var steps: ArraySlice<Step> {
        guard let middle = allSteps.firstIndex(where: { $0.statement.gtid == accident.gtid }) else { return [] }
        func continues(_ index: Int) -> Bool {
            allSteps[index].start <= allSteps[index - 1].statement.microseconds + Self.maxPauseMicroseconds
        }
        var (first, last) = (middle, middle)
        while first > 0, continues(first) { first -= 1 }
        while last + 1 < allSteps.count, continues(last + 1) { last += 1 }
        return allSteps[first...last]
    }

    /// The tables whose rows the connection has changed near the ``steps``.
    var changedTables: [TableName] {
        let steps = steps
        guard let first = steps.first?.start, let last = steps.last?.statement.microseconds else { return [] }
        let isNear = { (second: UInt64) in
            second + Self.maxRowSeconds >= first / 1_000_000 && second <= last / 1_000_000 + Self.maxRowSeconds
        }
        return rowSeconds.filter { $0.value.contains(where: isNear) }.keys.sorted()
    }

    mutating func take(rowsOf table: TableName, of gtid: GTID, at microseconds: UInt64) {
        if beforePoint.contains(gtid) || !selection.contains(tracker.folded(table)) { lastWrites[tracker.folded(table)] = microseconds }
        guard isOwn, isLeftOut(tracker.folded(table), at: gtid) else { return }
        rowSeconds[tracker.folded(table), default: []].insert(microseconds / 1_000_000)
    }

    mutating func take(_ query: borrowing QueryEvent, of gtid: GTID, at microseconds: UInt64) {
        isOwn = query.threadID == accident.threadID && gtid.tsid == accident.gtid.tsid
        guard isOwn, !query.isFrame || gtid == accident.gtid else { return }
        let statement = ScannedStatement(query, of: gtid, at: microseconds)
        var effects = TableStatement(query, isMariaDB: false)?.effects ?? []
        // An ALTER TABLE that changes only keys has no effects.
        if effects.isEmpty, statement.outline.verb == "ALTER", statement.outline.object == "TABLE", let name = statement.outline.name {
            effects = [.alters(name)]
        }
        let losesObject = dropsObject(statement.outline, at: gtid)
        guard !effects.isEmpty || losesObject || gtid == accident.gtid else { return }
        var step = Step(statement: statement, start: microseconds - min(microseconds, UInt64(query.executionTime) * 1_000_000))
        step.harms = tracker.harms(of: effects, by: statement).filter { isLeftOut($0.table, at: $0.statement.gtid) }
        step.isLeftOut = losesObject || !step.harms.isEmpty
        for effect in effects {
            switch effect {
            case .alters(let name), .renames(let name, _): step.isLeftOut = step.isLeftOut || isLeftOut(tracker.folded(name), at: gtid)
            case .creates(let name) where !statement.outline.isConditional: created.insert(tracker.folded(name))
            default: break
            }
        }
        allSteps.append(step)
    }

    /// Whether a statement drops a trigger, view, routine or event that the restore does not bring back. pt-online-schema-change drops its
    /// own triggers.
    private func dropsObject(_ outline: StatementOutline, at gtid: GTID) -> Bool {
        guard outline.verb == "DROP", ["TRIGGER", "VIEW", "FUNCTION", "PROCEDURE", "EVENT"].contains(outline.object),
            let name = outline.name, !name.table.hasPrefix("pt_osc_")
        else { return false }
        // A trigger comes back only with a table that was dropped, too, and the statement does not name its table.
        return outline.object == "TRIGGER" || beforePoint.contains(gtid) || !selection.hasAll(of: tracker.folded(name).database)
    }

    /// Whether a change of a table or a database stays after the restore, although the user may not want that.
    private func isLeftOut(_ name: TableName, at gtid: GTID) -> Bool {
        guard TableSelection(names: [], excluded: selection.excluded).contains(name), !created.contains(name), !HarmTracker.isOfTool(name)
        else { return false }
        return beforePoint.contains(gtid) || !(name.table.isEmpty ? selection.hasAll(of: name.database) : selection.contains(name))
    }
}

extension RestoreLog {
    /// Reads what the connection of the first transaction after a recovery point did around that transaction.
    ///
    /// - Parameter backup: these transactions are not read.
    /// - Returns: nil at the end of the log.
    func action(at point: RecoveryPoint, _ selection: TableSelection, after backup: GTIDSet) async throws(ToolError) -> ConnectionAction? {
        guard let next = point.next else { return nil }
        var passed = point.goal
        passed.insert(next)
        let afterNext = try await self.recoveryPoint(after: passed)
        guard let accident = try scan(after: point.goal, to: afterNext, with: FirstStatement()).found else { return nil }
        let (time, reach) = (accident.microseconds, ConnectionAction.reachMicroseconds)
        let start = try await self.recoveryPoint(at: .time(time - min(time, reach)), after: backup)
        let end = try await self.recoveryPoint(at: .time(time + reach), after: passed)
        let action = ConnectionAction(around: accident, selection, beforePoint: point.goal, ignoresLetterCase: ignoresLetterCase)
        // Commit times are not ordered, so the end may be before the accident.
        return try scan(after: start.goal.union(backup), to: end.goal.contains(next) ? end : afterNext, with: action)
    }
}

private struct FirstStatement: LogVisitor {
    private(set) var found: ScannedStatement?

    func take(rowsOf table: TableName, of gtid: GTID, at microseconds: UInt64) {}

    mutating func take(_ query: borrowing QueryEvent, of gtid: GTID, at microseconds: UInt64) {
        if found == nil { found = ScannedStatement(query, of: gtid, at: microseconds) }
    }
}
