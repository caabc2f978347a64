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
    /// The subject of the last event. It saves the look-up for most events.
    private var last: (table: TablePrinting, kind: ChangeKind)?

    mutating func removeAll() {
        printed.removeAll(keepingCapacity: true)
        last = nil
    }

    /// Appends the check for a kind of change of a table, unless it was printed already.
    mutating func append(for table: TablePrinting, _ kind: ChangeKind, to sink: inout ByteSink) {
        guard last?.table !== table || last?.kind != kind else { return }
        last = (table, kind)
        guard printed.insert(Subject(table: table.name, kind: kind)).inserted else { return }
        sink.append(contentsOf: ScriptStop.head)
        sink.append("EXISTS(SELECT 1 FROM information_schema.TRIGGERS WHERE EVENT_OBJECT_SCHEMA=")
        Array(table.name.database.utf8).withUnsafeBytes { sink.append(sqlText: $0) }
        sink.append(" AND EVENT_OBJECT_TABLE=")
        Array(table.name.table.utf8).withUnsafeBytes { sink.append(sqlText: $0) }
        sink.append(utf8: " AND EVENT_MANIPULATION='\(kind.rawValue.uppercased())')")
        let name = String(decoding: table.textName, as: UTF8.self)
        sink.append(contentsOf: ScriptStop.end("a trigger would fire again; drop it here for the replay, or use mysqlbinlog: \(name)"))
    }
}
