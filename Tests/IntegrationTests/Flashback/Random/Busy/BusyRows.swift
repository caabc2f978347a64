/// The tables of a ``BusyCase``. All have the columns of ``BusyRow``.
enum BusyTable: String, CaseIterable {
    case parent, child, item
    /// Only triggers write to these two: a sum in one row, and an audit trail.
    case total, trail
}

/// The values of a row, by column. NULL has no entry.
typealias BusyRow = [BusyColumn: Int]

/// The columns that statements write.
enum BusyColumn: String, CaseIterable {
    case id, a, b, parent
}

/// The identity of a row. Unlike its key `id`, the AUTO_INCREMENT column `serial` is never changed or reused.
struct BusyRowID: Hashable {
    let table: BusyTable
    let serial: Int
}

/// All rows of a database.
typealias BusyRows = [BusyRowID: BusyRow]

/// What a statement did to one row, directly or through a trigger or a foreign key, whether or not the binlog shows it.
struct BusyChange {
    enum Event: String, CaseIterable {
        case insert = "INSERT", update = "UPDATE", delete = "DELETE"
    }

    let row: BusyRowID
    let before: BusyRow?
    let after: BusyRow?

    var event: Event { before == nil ? .insert : after == nil ? .delete : .update }
    /// The kind of statement that undoes it.
    var undoEvent: Event { before == nil ? .delete : after == nil ? .insert : .update }
    var columns: Set<BusyColumn> { Set(BusyColumn.allCases.filter { event != .update || before?[$0] != after?[$0] }) }
    var keys: Set<Int> { Set([before?[.id], after?[.id]].compactMap(\.self)) }
    var changesKey: Bool { event == .update && columns.contains(.id) }
}

extension BusyRows {
    /// Statements that print all rows, for ``init(lines:)``.
    static let dump: String = BusyTable.allCases.map { "SELECT '\($0)', serial, id, a, b, parent FROM \($0);" }.joined(separator: " ")

    init(lines: some Sequence<Substring>) {
        self.init()
        for fields in lines.map({ $0.split(separator: "\t") }) {
            guard let table = BusyTable(rawValue: String(fields[0])), let serial = Int(fields[1]) else { continue }
            let values = zip(BusyColumn.allCases, fields.dropFirst(2)).compactMap { column, text in Int(text).map { (column, $0) } }
            self[BusyRowID(table: table, serial: serial)] = BusyRow(uniqueKeysWithValues: values)
        }
    }

    /// The changes that lead to other rows.
    func changes(to next: BusyRows) -> [BusyChange] {
        Set(keys).union(next.keys).filter { self[$0] != next[$0] }
            .sorted { ($0.table.rawValue, $0.serial) < ($1.table.rawValue, $1.serial) }
            .map { BusyChange(row: $0, before: self[$0], after: next[$0]) }
    }

    func find(_ key: Int?, in table: BusyTable) -> BusyRowID? { first { $0.key.table == table && $0.value[.id] == key }?.key }

    /// The children whose parent does not exist.
    var orphans: [BusyRowID] {
        filter { $0.key.table == .child && $0.value[.parent] != nil && find($0.value[.parent], in: .parent) == nil }.map(\.key)
    }
}

extension [BusyChange] {
    /// A line for each change.
    var text: String {
        func shown(_ row: BusyRow?) -> String {
            row.map { row in BusyColumn.allCases.map { "\($0)=\(row[$0].map(String.init) ?? "NULL")" }.joined(separator: " ") } ?? "no row"
        }
        return map { "  \($0.row.table) #\($0.row.serial): \(shown($0.before)) → \(shown($0.after))" }.joined(separator: "\n")
    }
}
