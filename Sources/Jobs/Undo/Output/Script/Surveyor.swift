import BinlogInput
import Common

/// Makes a ``ScriptSurvey`` from row events. It does little for an event that is like an earlier one.
struct Surveyor {
    private final class Seen {
        /// It is kept so that no other plan gets its address.
        let plan: RowPlan
        let name: TableName
        let hasReferencedFlag: Bool
        @exclusivity(unchecked) var heads: [(action: RowsEvent.Action, flags: RowsEvent.Flags, mayBeParent: Bool)] = []
        @exclusivity(unchecked) var isChanged: [Bool]

        init(_ plan: RowPlan) {
            self.plan = plan
            name = TableName(plan.table)
            hasReferencedFlag = plan.table.hasReferencedFlag
            isChanged = plan.table.columns.map { _ in false }
        }
    }

    private static let maxPlans = 1024

    private(set) var survey = ScriptSurvey()
    private var seen: [ObjectIdentifier: Seen] = [:]
    private var last: Seen?
    /// The server whose TABLE_MAP events show which tables are referenced; nil if none does.
    private var flaggingServerID: UInt32?

    mutating func enter(_ format: FileFormat) { flaggingServerID = format.flagsReferences ? format.serverID : nil }

    /// Returns the survey of the events since the last call.
    mutating func removeSurvey() -> ScriptSurvey { exchange(&survey, with: ScriptSurvey()) }

    /// - Returns: Whether all rows were read.
    mutating func record(_ bytes: RawSpan, _ header: EventHeader, _ plan: (event: RowsEvent, plan: RowPlan)) throws(CodecError) -> Bool {
        let table = find(plan.plan)
        let (action, flags) = (plan.event.action.kind, plan.event.flags)
        let mayBeParent = table.hasReferencedFlag || header.serverID != flaggingServerID
        if !table.heads.contains(where: { $0 == (action, flags, mayBeParent) }) {
            table.heads.append((action, flags, mayBeParent))
            record(plan.event, of: plan.plan.table, mayBeParent: mayBeParent)
        }
        guard action == .update else { return false }
        var rows = try RowReader(bytes, event: plan.event, plan: plan.plan)
        var isChanged = exchange(&table.isChanged, with: [])
        defer { table.isChanged = isChanged }
        while try rows.next() {
            for index in 0..<rows.afterCount {
                let value = rows.after(index)
                let column = value.columnIndex
                guard !isChanged[column] else { continue }
                let before = rows.beforeCount == rows.afterCount ? index : rows.beforeIndex(of: column)
                if let before, rows.before(before).isSame(as: value) { continue }
                isChanged[column] = true
                if let name = plan.plan.table.columns[column].name {
                    survey.tables[table.name, default: .init()].changedColumns.insert(name)
                }
            }
        }
        return true
    }

    private mutating func find(_ plan: RowPlan) -> Seen {
        if let last, last.plan === plan { return last }
        if seen.count >= Self.maxPlans { seen.removeAll() }
        let found = seen[ObjectIdentifier(plan)] ?? Seen(plan)
        (seen[ObjectIdentifier(plan)], last) = (found, found)
        return found
    }

    private mutating func record(_ event: RowsEvent, of map: TableMapEvent, mayBeParent: Bool) {
        var table = ScriptSurvey.Table()
        for (index, column) in map.columns.enumerated() where !column.isHidden {
            let isPresent = event.hasBefore && event.beforeColumns[bit: index] || event.hasAfter && event.afterColumns[bit: index]
            // A server can be set to hide its generated primary key from information_schema.
            let mayBeHidden = index == 0 && map.hasGeneratedKey
            if isPresent, !mayBeHidden, column.name != nil { table.columns.insert(column) }
        }
        table.keyColumns = Set(map.primaryKey.compactMap { map.columns[$0.column].name })
        table.lacksKey = map.primaryKey.isEmpty || map.primaryKey.contains { map.columns[$0.column].isGenerated }
        table.kinds = [event.action.kind]
        if event.wasUnchecked { table.uncheckedKinds = table.kinds }
        table.hasLoggedCascades =
            event.action.kind == .update && mayBeParent && flaggingServerID != nil && event.flags.contains(.showsCascades)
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
    func beginStatement() {}
    func addTable(_ event: RawSpan, id: UInt64, checksum: ChecksumAlgorithm) {}
    func makeRoom() {}
    func endStatement() {}
    func endTransaction() {}
    func finish() { deliver(surveyor.survey) }

    mutating func undo(_ event: RawSpan, _ header: EventHeader, _ plan: (event: RowsEvent, plan: RowPlan)) throws(CodecError) {
        _ = try surveyor.record(event, header, plan)
    }
}
