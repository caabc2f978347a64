import BinlogInput
import Common

/// Makes a ``ScriptSurvey`` from row events. It does little for an event that is like an earlier one.
struct Surveyor {
    /// All that the survey takes from an event, except its rows.
    private struct Head: Equatable {
        var action: RowsEvent.Action
        var flags: RowsEvent.Flags
        var mayBeParent: Bool
        var canRollBack: Bool
    }

    private final class Seen {
        let name: TableName
        let hasReferencedFlag: Bool
        @exclusivity(unchecked) var heads: [Head] = []
        @exclusivity(unchecked) var values: ValueSurvey

        init(_ plan: RowPlan) {
            name = TableName(plan.table)
            hasReferencedFlag = plan.table.hasReferencedFlag
            values = ValueSurvey(plan.table)
        }
    }

    /// All that determines the columns which a survey takes from an event.
    private struct Layout: Hashable {
        let columns: [TableMapEvent.Column]
        let primaryKey: [TableMapEvent.KeyPart]
        let hasGeneratedKey: Bool
        let isInsert: Bool
        /// The bitmaps of the columns in the row images.
        let before: [UInt8]?
        let after: [UInt8]?
    }

    private static let maxLayouts = 4096

    /// Equal tables of thousands of databases share these sets of columns.
    private var layouts: [Layout: ScriptSurvey.Table] = [:]
    /// False inside a transaction of tables that cannot roll back.
    private var canRollBack: Bool = true
    /// The table of the first row in such a transaction.
    private var firstTable: TableName?
    private var survey = ScriptSurvey()
    private var seen: PlanCache<Seen> = PlanCache()
    /// The server whose TABLE_MAP events show which tables are referenced; nil if none does.
    private var flaggingServerID: UInt32?
    /// The tables with the flag for referenced tables that the open statement has changed.
    private var flagged: [Seen] = []
    private var lastCompanions: [Seen] = []

    mutating func enter(_ format: FileFormat) { flaggingServerID = format.flagsReferences ? format.serverID : nil }

    /// See ``ReversedOutput/beginWithoutRollback()``.
    mutating func beginWithoutRollback() { (canRollBack, firstTable) = (false, nil) }

    mutating func endTransaction() { canRollBack = true }

    /// Must be called between the events of two statements.
    @inline(__always)
    mutating func endStatement() {
        guard !flagged.isEmpty else { return }
        if flagged.count > 1, !flagged.elementsEqual(lastCompanions, by: ===) {
            lastCompanions = flagged
            for table in flagged { survey.tables[table.name, default: ScriptSurvey.Table()].companions.formUnion(flagged.map(\.name)) }
        }
        flagged.removeAll(keepingCapacity: true)
    }

    /// Returns the survey of the events since the last call.
    mutating func removeSurvey() -> ScriptSurvey {
        endStatement()
        return exchange(&survey, with: ScriptSurvey())
    }

    /// - Returns: Whether all rows were read.
    mutating func record(_ bytes: RawSpan, _ header: EventHeader, _ plan: (event: RowsEvent, plan: RowPlan)) throws(CodecError) -> Bool {
        let table = seen.value(for: plan.plan) { Seen(plan.plan) }
        let head = Head(
            action: plan.event.action.kind, flags: plan.event.flags,
            mayBeParent: table.hasReferencedFlag || header.serverID != flaggingServerID, canRollBack: canRollBack)
        if !table.heads.contains(head) {
            table.heads.append(head)
            record(plan.event, head, of: plan.plan.table)
        }
        if table.hasReferencedFlag, !flagged.contains(where: { $0 === table }) { flagged.append(table) }
        if !canRollBack { try countRows(bytes, plan, of: table.name) }
        guard table.values.needsRows(of: head.action) else { return false }
        if try table.values.record(bytes, plan, updatedRowCount: &survey.updatedRowCount) {
            survey.tables[table.name, default: ScriptSurvey.Table()].formUnion(table.values.findings(in: plan.plan.table))
        }
        return true
    }

    /// Finds the transactions with several rows. See ``ScriptSurvey/Table/needsRollback``.
    private mutating func countRows(_ bytes: RawSpan, _ plan: (event: RowsEvent, plan: RowPlan), of name: TableName) throws(CodecError) {
        var rows = try RowReader(bytes, event: plan.event, plan: plan.plan)
        while try rows.next() {
            guard let first = firstTable else {
                firstTable = name
                continue
            }
            for table in [first, name] { survey.tables[table, default: ScriptSurvey.Table()].needsRollback = true }
            return
        }
    }

    private mutating func add(_ layout: Layout) -> ScriptSurvey.Table {
        var table = ScriptSurvey.Table()
        for (index, column) in layout.columns.enumerated() where !column.isHidden {
            let isPresent = layout.before?[bit: index] == true || layout.after?[bit: index] == true
            // A server can be set to hide its generated primary key from information_schema.
            let mayBeHidden = index == 0 && layout.hasGeneratedKey
            if isPresent, !mayBeHidden, column.name != nil { table.columns.insert(column) }
        }
        if layout.isInsert { table.insertedColumns = Set(layout.columns.compactMap(\.name)) }
        table.keyColumns = Set(layout.primaryKey.compactMap { layout.columns[$0.column].name })
        if layouts.count < Self.maxLayouts { layouts[layout] = table }
        return table
    }

    private mutating func record(_ event: RowsEvent, _ head: Head, of map: TableMapEvent) {
        let layout = Layout(
            columns: map.columns, primaryKey: map.primaryKey, hasGeneratedKey: map.hasGeneratedKey, isInsert: head.action == .insert,
            before: event.hasBefore ? event.beforeColumns : nil, after: event.hasAfter ? event.afterColumns : nil)
        var table = layouts[layout] ?? add(layout)
        table.lacksKey = map.primaryKey.isEmpty || map.primaryKey.contains { map.columns[$0.column].isGenerated }
        table.kinds = [head.action]
        if event.wasUnchecked { table.uncheckedKinds = table.kinds }
        table.hasLoggedCascades =
            head.action == .update && head.mayBeParent && flaggingServerID != nil && event.flags.contains(.showsCascades)
        table.needsRollback = head.canRollBack
        survey.tables[TableName(map), default: ScriptSurvey.Table()].formUnion(table)
        if !UndoTable.knowsNames(of: map) { survey.lacksNames = true }
    }
}

/// Surveys a plan in a pass of its own. ``Examination`` runs before the later names and definitions of the tables are known.
struct SurveyOutput: ReversedOutput {
    private var surveyor = Surveyor()
    private let deliver: (ScriptSurvey) -> Void

    init(deliver: @escaping (ScriptSurvey) -> Void) { self.deliver = deliver }

    static var takesTables: Bool { false }
    mutating func enter(_ format: FileFormat) { surveyor.enter(format) }
    mutating func beginWithoutRollback() { surveyor.beginWithoutRollback() }
    func beginStatement() {}
    func addTable(_ event: RawSpan, id: UInt64, checksum: ChecksumAlgorithm) {}
    func makeRoom() {}
    mutating func endStatement() { surveyor.endStatement() }
    mutating func endTransaction() { surveyor.endTransaction() }
    mutating func finish() { deliver(surveyor.removeSurvey()) }

    mutating func undo(_ event: RawSpan, _ header: EventHeader, _ plan: (event: RowsEvent, plan: RowPlan)) throws(CodecError) {
        _ = try surveyor.record(event, header, plan)
    }
}
