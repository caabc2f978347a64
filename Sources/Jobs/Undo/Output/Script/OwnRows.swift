import BinlogInput
import Common

/// The rows of a table that rollback SQL deletes or restores itself.
///
/// With foreign_key_checks=0, a child row may be older than its parent, as in a dump. The script then deletes the parent first. Such a
/// child must not stop the script, but one that the application has added since must.
struct OwnRows {
    /// Each query for child rows repeats them.
    private static let maxRanges = 64
    private static let maxListBytes = 64 << 10
    /// The conditions of all tables share one variable, which `max_allowed_packet` limits.
    private static let maxBytesOfAllLists = 512 << 10

    /// The first column of the primary key, if all its values are integers that no UPDATE has changed.
    private var keyName: String?
    /// Its least and greatest value.
    private var bounds: ClosedRange<Int>?
    /// All its values; nil if they are too scattered, or if the key has more columns.
    private var keys: RangeSet<Int>?
    /// A condition for each row, with OR between them; nil if they are too many or not needed, or if the table has no key.
    private var list: [UInt8]? = []
    /// How many rows the script has deleted and not restored: up to the current event, and at most.
    private var removed: (now: Int, most: Int) = (0, 0)

    private init(_ map: TableMapEvent, _ table: ScriptSurvey.Table) {
        keyName = table.changedKey.isEmpty ? map.primaryKey.first.flatMap { map.columns[$0.column].name } : nil
        keys = map.primaryKey.count == 1 ? RangeSet() : nil
    }

    /// Whether ``keys`` has all rows.
    private var hasAllKeys: Bool { keyName != nil && keys?.isEmpty == false }

    /// The condition that selects the rows, if ``maxCount`` allows that.
    var condition: String {
        if let list, !list.isEmpty { return String(decoding: list, as: UTF8.self) }
        guard let keyName, let bounds else { return "1" }
        let ranges = keys?.ranges.map { $0.lowerBound...$0.upperBound - 1 } ?? [bounds]
        return ranges.map { "\(SQLText.identifier(keyName)) BETWEEN \($0.lowerBound) AND \($0.upperBound)" }.joined(separator: " OR ")
    }

    /// Nil if ``condition`` selects no other rows. Otherwise that is true if it selects at most so many: the script deletes them all.
    var maxCount: Int? { hasAllKeys || list?.isEmpty == false ? nil : removed.most }

    /// - Returns: See ``ScriptSurvey/ownRows``.
    static func find(in plan: Plan, _ survey: ScriptSurvey, _ engine: UndoEngine) throws(ToolError) -> [TableName: OwnRows] {
        let tables = survey.tables.filter { !$0.value.uncheckedKinds.isEmpty }
        guard !tables.isEmpty, !engine.ignoresCascades, survey.tables.values.contains(where: { $0.kinds.contains(.insert) }) else {
            return [:]
        }
        var found: [TableName: OwnRows] = [:]
        try engine.walk(plan, Output(tables: tables) { found = $0 })
        var listedBytes = 0
        for (name, rows) in found.sorted(by: { $0.key < $1.key }) {
            let isNeeded = !rows.hasAllKeys || tables[name]?.kinds.contains(.update) == true
            if isNeeded, let count = rows.list?.count, listedBytes + count <= maxBytesOfAllLists {
                listedBytes += count
            } else {
                found[name]?.list = nil
            }
        }
        return found
    }

    /// Adds the rows of an event to ``list``. An updated row must have all values of one of its images, because the application may have
    /// given it another parent since.
    private mutating func addToList(_ event: RawSpan, _ plan: (event: RowsEvent, plan: RowPlan), _ table: UndoTable) throws(CodecError) {
        guard table.isFoundByKey, let listed = list?.count else { return list = nil }
        let compared = plan.event.action.kind == .update ? table.comparedColumns : []
        let images = (plan.event.hasBefore ? [true] : []) + (plan.event.hasAfter ? [false] : [])
        var writer = ValueWriter()
        var sink = ByteSink(capacity: 1 << 10)
        var rows = try RowReader(event, event: plan.event, plan: plan.plan)
        while try rows.next() {
            for isBefore in images {
                if listed + sink.count > 0 { sink.append(" OR ") }
                SQLOutput.writeCondition(
                    on: table.conditionColumns, table.conditionLabels, isFirst: true, before: isBefore, rows, table, &writer, into: &sink)
                SQLOutput.writeCondition(
                    on: compared, table.comparedLabels, isFirst: false, before: isBefore, rows, table, &writer, into: &sink)
            }
            guard listed + sink.count <= Self.maxListBytes else { return list = nil }
        }
        list?.append(contentsOf: sink.unsafeBytes)
    }

    /// Takes an INSERT or a DELETE. The events must come from the last to the first.
    private mutating func record(_ event: RawSpan, _ plan: (event: RowsEvent, plan: RowPlan)) throws(CodecError) {
        let (map, isInsert) = (plan.plan.table, plan.event.action == .insert)
        let column = map.primaryKey.first?.column
        if column.flatMap({ map.columns[$0].name }) != keyName { keyName = nil }
        var rows = try RowReader(event, event: plan.event, plan: plan.plan)
        while try rows.next() {
            removed.now += isInsert ? 1 : -1
            guard keyName != nil, let column else { continue }
            guard let place = isInsert ? rows.afterIndex(of: column) : rows.beforeIndex(of: column),
                let key = isInsert ? Self.key(rows.after(place)) : Self.key(rows.before(place)), key < .max
            else {
                keyName = nil
                continue
            }
            bounds = min(key, bounds?.lowerBound ?? key)...max(key, bounds?.upperBound ?? key)
            keys?.insert(contentsOf: key..<key + 1)
            if keys?.ranges.count ?? 0 > Self.maxRanges { keys = nil }
        }
        removed.most = max(removed.most, removed.now)
    }

    private static func key(_ value: borrowing RowValue) -> Int? {
        guard case .integer(_, let isUnsigned) = value.kind, let bits = value.integer else { return nil }
        return isUnsigned == false ? Int(Int64(bitPattern: bits)) : Int(exactly: bits)
    }

    private struct Output: ReversedOutput {
        let tables: [TableName: ScriptSurvey.Table]
        var found: [TableName: OwnRows] = [:]
        var sql = UndoTableCache(comparesAll: true)
        let deliver: ([TableName: OwnRows]) -> Void

        static var takesTables: Bool { false }
        mutating func enter(_ format: FileFormat) { sql.removeAll() }
        func beginStatement() {}
        func addTable(_ event: RawSpan, id: UInt64, checksum: ChecksumAlgorithm) {}
        func makeRoom() {}
        func endStatement() {}
        func endTransaction() {}
        func finish() { deliver(found) }

        mutating func undo(_ event: RawSpan, _ header: EventHeader, _ plan: (event: RowsEvent, plan: RowPlan)) throws(CodecError) {
            let name = TableName(plan.plan.table)
            guard let table = tables[name] else { return }
            var rows = found.removeValue(forKey: name) ?? OwnRows(plan.plan.table, table)
            if rows.list != nil { try rows.addToList(event, plan, sql.table(plan)) }
            if plan.event.action.kind != .update { try rows.record(event, plan) }
            found[name] = rows
        }
    }
}
