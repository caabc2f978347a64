import BinlogInput
import Common
import LogFormat

/// What rollback SQL does to each table. The script's guards are made from it, and are written before its first statement.
struct ScriptSurvey {
    /// What is undone in one table.
    struct Table {
        /// The columns that statements may name. A name can occur with several definitions.
        var columns: Set<TableMapEvent.Column> = []
        var keyColumns: Set<String> = []
        /// The kinds of the original changes.
        var kinds: Set<RowsEvent.Action> = []
        /// The kinds that were made with foreign_key_checks=0.
        var uncheckedKinds: Set<RowsEvent.Action> = []
        /// The columns that UPDATEs have changed. They are collected only if a foreign key may refer to the table.
        var changedColumns: Set<String> = []
        /// Whether the binlog may have UPDATEs of it together with their cascades.
        var hasLoggedCascades = false

        mutating func formUnion(_ other: Table) {
            columns.formUnion(other.columns)
            keyColumns.formUnion(other.keyColumns)
            kinds.formUnion(other.kinds)
            uncheckedKinds.formUnion(other.uncheckedKinds)
            changedColumns.formUnion(other.changedColumns)
            hasLoggedCascades = hasLoggedCascades || other.hasLoggedCascades
        }
    }

    var tables: [TableName: Table] = [:]
    /// Whether a table had no column names when it was surveyed.
    var lacksNames = false

    mutating func formUnion(_ other: ScriptSurvey) {
        for (name, table) in other.tables { tables[name, default: Table()].formUnion(table) }
        lacksNames = lacksNames || other.lacksNames
    }
}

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

    mutating func record(_ bytes: RawSpan, _ header: EventHeader, _ plan: (event: RowsEvent, plan: RowPlan)) throws(CodecError) {
        let table = find(plan.plan)
        let (action, flags) = (plan.event.action.kind, plan.event.flags)
        let mayBeParent = table.hasReferencedFlag || header.serverID != flaggingServerID
        if !table.heads.contains(where: { $0 == (action, flags, mayBeParent) }) {
            table.heads.append((action, flags, mayBeParent))
            record(plan.event, of: plan.plan.table, mayBeParent: mayBeParent)
        }
        guard action == .update, mayBeParent else { return }
        var rows = try RowReader(bytes, event: plan.event, plan: plan.plan)
        while try rows.next() {
            for index in 0..<rows.afterCount {
                let value = rows.after(index)
                let column = value.columnIndex
                guard !table.isChanged[column] else { continue }
                let before = rows.beforeCount == rows.afterCount ? index : rows.beforeIndex(of: column)
                if let before, rows.before(before).isSame(as: value) { continue }
                table.isChanged[column] = true
                if let name = plan.plan.table.columns[column].name {
                    survey.tables[table.name, default: .init()].changedColumns.insert(name)
                }
            }
        }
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
        table.kinds = [event.action.kind]
        // The events of logged cascades have this flag, too. But the change that has caused them ends their statement.
        let mayBeCascade = event.action != .insert && event.flags.contains(.showsCascades) && !event.flags.contains(.statementEnd)
        if event.flags.contains(.noForeignKeyChecks), !mayBeCascade { table.uncheckedKinds = table.kinds }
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
        try surveyor.record(event, header, plan)
    }
}

/// The names of the user variables in which the guards keep the server's responses for later statements.
enum ScriptVariable {
    /// True if a column has ON UPDATE CURRENT_TIMESTAMP.
    static func isStamp(_ column: String, of table: TableName) -> String { name("stamp", table.quoted + SQLText.identifier(column)) }
    /// The value of foreign_key_checks for UPDATEs whose cascades are in the binlog.
    static func checksUpdates(of table: TableName) -> String { name("checks", table.quoted) }
    /// The text of the statement that stops the script if rows of a table have child rows.
    static func childCheck(of table: TableName) -> String { name("children", table.quoted) }
    /// The text of the statement that stops the script if child rows refer to keys that a table does not have any more.
    static func orphanCheck(of table: TableName) -> String { name("orphans", table.quoted) }

    /// A variable's name has at most 64 characters, and ignores letter case.
    private static func name(_ kind: String, _ subject: String) -> String {
        "@kingbus_\(kind)_\(String(Chain(digesting: Array(subject.utf8).span.bytes).low >> 16, radix: 16))"
    }
}
