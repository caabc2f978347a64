import BinlogInput
import Common

/// The statements that stop a script if a row change would fire a trigger. The binlog already has the changes that triggers made, so the
/// script would make them twice.
///
/// Each check is printed once for a batch, and again after a statement, which may have created a trigger.
struct TriggerChecks {
    /// The checks of one table. With thousands of tables, nearly every transaction needs some, so their text is kept.
    final class Table {
        fileprivate let name: TableName
        fileprivate lazy var privilege: [UInt8] = Self.stop(
            if: TriggerPrivilege.isMissing(database: literals.database, table: literals.table),
            "to check for triggers, grant TRIGGER to this account on: \(textName)")
        /// For inserts, updates and deletes: the check, or nothing before its first use, and the last round that has had it.
        fileprivate var kinds: [(check: [UInt8], round: Int)] = [([], -1), ([], -1), ([], -1)]
        private let textName: String
        private let literals: (database: String, table: String)

        fileprivate init(_ table: TablePrinting) {
            (name, textName) = (table.name, String(decoding: table.textName, as: UTF8.self))
            literals = (Self.literal(table.name.database), Self.literal(table.name.table))
        }

        fileprivate func check(for kind: ChangeKind) -> [UInt8] {
            let triggers = TriggerPrivilege.triggers(database: literals.database, table: literals.table)
            return Self.stop(
                if: "EXISTS(SELECT 1 FROM \(triggers) AND EVENT_MANIPULATION='\(kind.rawValue.uppercased())')",
                "a trigger would fire again; drop it here and continue with the transaction of this line, or use mysqlbinlog: \(textName)")
        }

        private static func stop(if condition: String, _ message: String) -> [UInt8] {
            ScriptStop.head + Array(condition.utf8) + ScriptStop.end(message)
        }

        private static func literal(_ text: String) -> String {
            var sink = ByteSink(capacity: 256)
            Array(text.utf8).withUnsafeBytes { sink.append(sqlText: $0) }
            return sink.string
        }
    }

    /// For each table whose privilege was checked, a bit for each kind of change that was checked. A table may have several ids.
    private var printed: [TableName: Int] = [:]
    /// Counts the calls of ``removeAll()``. A table remembers its checks with this number, which saves the look-up for most events.
    private var round: Int = 0

    mutating func removeAll() {
        printed.removeAll(keepingCapacity: true)
        round += 1
    }

    /// Appends the check for a kind of change of a table, unless it was printed already.
    mutating func append(for printing: TablePrinting, _ kind: ChangeKind, to sink: inout ByteSink) {
        let table = printing.sql?.triggerChecks ?? Table(printing)
        let index = kind == .insert ? 0 : kind == .update ? 1 : 2
        guard exchange(&table.kinds[index].round, with: round) != round else { return }
        printing.sql?.triggerChecks = table
        let kinds = printed[table.name] ?? 0
        guard kinds & 1 << index == 0 else { return }
        printed[table.name] = kinds | 1 << index
        if kinds == 0 { sink.append(contentsOf: table.privilege) }
        if table.kinds[index].check.isEmpty { table.kinds[index].check = table.check(for: kind) }
        sink.append(contentsOf: table.kinds[index].check)
    }
}
