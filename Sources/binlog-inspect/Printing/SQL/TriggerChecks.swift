import BinlogInput
import Common

/// The statements that stop a script if a row change would fire a trigger. The binlog already has the changes that triggers made, so the
/// script would make them twice.
///
/// Each check is printed once for a batch, and again after a statement, which may have created a trigger.
struct TriggerChecks {
    private struct Subject: Hashable {
        let table: TableName
        let kind: ChangeKind
    }

    private var printed: Set<Subject> = []
    /// The tables for which the account's privilege was checked.
    private var checked: Set<TableName> = []
    /// Counts the calls of ``removeAll()``. A table remembers its checks with this number, which saves the look-up for most events.
    private var round: Int = 0

    mutating func removeAll() {
        printed.removeAll(keepingCapacity: true)
        checked.removeAll(keepingCapacity: true)
        round += 1
    }

    /// Appends the check for a kind of change of a table, unless it was printed already.
    mutating func append(for table: TablePrinting, _ kind: ChangeKind, to sink: inout ByteSink) {
        guard table.sql?.recordCheck(of: kind, in: round) != false else { return }
        guard printed.insert(Subject(table: table.name, kind: kind)).inserted else { return }
        let (database, name) = (Self.literal(table.name.database), Self.literal(table.name.table))
        func stop(if condition: String, _ reason: String) {
            sink.append(contentsOf: ScriptStop.head)
            sink.append(utf8: condition)
            sink.append(contentsOf: ScriptStop.end("\(reason): \(String(decoding: table.textName, as: UTF8.self))"))
        }
        if checked.insert(table.name).inserted {
            stop(if: TriggerPrivilege.isMissing(database: database, table: name), "to check for triggers, grant TRIGGER to this account on")
        }
        let triggers = TriggerPrivilege.triggers(database: database, table: name)
        stop(
            if: "EXISTS(SELECT 1 FROM \(triggers) AND EVENT_MANIPULATION='\(kind.rawValue.uppercased())')",
            "a trigger would fire again; drop it here and continue with the transaction of this line, or use mysqlbinlog")
    }

    private static func literal(_ text: String) -> String {
        var sink = ByteSink(capacity: 256)
        Array(text.utf8).withUnsafeBytes { sink.append(sqlText: $0) }
        return sink.string
    }
}
