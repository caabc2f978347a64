import BinlogInput
import Common

/// The statements that stop a script if a row change would fire a trigger. The binlog already has the changes that triggers made, so the
/// script would make them twice.
///
/// Each check is written once, and again after DDL, which may have created a trigger. A thread does not know what earlier batches have
/// printed. So it only sets ``TriggerMarks``, and the checks are inserted when the output is written.
struct TriggerChecks: ~Copyable {
    /// The checks of one table. With much DDL, nearly every transaction needs some, so their text is kept.
    private final class Table {
        lazy var privilege: [UInt8] = Self.stop(
            if: TriggerPrivilege.isMissing(database: literals.database, table: literals.table),
            "to check for triggers, grant TRIGGER to this account on: \(textName)")
        /// The last round in which it was checked, and the kinds of changes that were checked then.
        var round: Int = -1
        var kinds: [ChangeKind] = []
        private var checks: [ChangeKind: [UInt8]] = [:]
        private let textName: String
        private let literals: (database: String, table: String)

        init(_ name: TableName) {
            textName = "\(name.database).\(name.table)".onOneLine
            literals = (Self.literal(name.database), Self.literal(name.table))
        }

        func check(for kind: ChangeKind) -> [UInt8] {
            if let known = checks[kind] { return known }
            let triggers = TriggerPrivilege.triggers(database: literals.database, table: literals.table)
            let check = Self.stop(
                if: "EXISTS(SELECT 1 FROM \(triggers) AND EVENT_MANIPULATION='\(kind.rawValue.uppercased())')",
                "a trigger would fire again; drop it here and continue with the transaction of this line, or use mysqlbinlog: \(textName)")
            checks[kind] = check
            return check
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

    private var tables: [TableName: Table] = [:]
    /// Counts the calls of ``repeatAll()``.
    private var round: Int = 0
    /// Output with its checks, so that each of them does not need two system calls.
    private var joined: ByteSink = ByteSink(capacity: 1 << 10)

    /// Lets the next change of each table have its check again.
    mutating func repeatAll() { round += 1 }

    /// Writes output, with the checks that are new at its marks.
    mutating func write(_ bytes: RawSpan, _ marks: [TriggerMarks.Mark], to output: ResultFile) throws(ToolError) {
        var start = 0
        joined.removeAll(keeping: 2 * Printer.sinkBytes)
        for mark in marks {
            guard case .change(let name, let kind, let offset) = mark else {
                repeatAll()
                continue
            }
            let table = table(name)
            guard !table.kinds.contains(kind) else { continue }
            joined.append(bytes.extracting(start..<offset))
            start = offset
            if table.kinds.isEmpty { joined.append(contentsOf: table.privilege) }
            joined.append(contentsOf: table.check(for: kind))
            table.kinds.append(kind)
            guard joined.count >= Printer.sinkBytes else { continue }
            try output.write(joined.bytes)
            joined.removeAll()
        }
        if joined.count > 0 { try output.write(joined.bytes) }
        if start < bytes.byteCount { try output.write(bytes.extracting(start..<bytes.byteCount)) }
    }

    private mutating func table(_ name: TableName) -> Table {
        let table = tables[name] ?? Table(name)
        guard table.round != round else { return table }
        if tables.count >= RowDecoder.maxTables, tables[name] == nil { tables.removeAll() }
        tables[name] = table
        table.round = round
        table.kinds.removeAll(keepingCapacity: true)
        return table
    }
}

/// The places in a thread's output that may need ``TriggerChecks``.
final class TriggerMarks {
    enum Mark {
        /// A change of rows begins at this byte of the output.
        case change(TableName, ChangeKind, offset: Int)
        /// DDL, which may have created a trigger.
        case definition
    }

    private var marks: [Mark] = []
    /// Counts the batches and their DDL. A table remembers its marks with this number, so that most events need none.
    private var round: Int = 0

    /// Begins a batch. Another thread may have printed DDL before it.
    func beginBatch() { round += 1 }

    func addDefinition() {
        round += 1
        marks.append(.definition)
    }

    /// Marks a change, unless it follows one of the same kind.
    func add(_ kind: ChangeKind, of name: TableName, _ table: RedoTable, at offset: Int) {
        let bit = kind == .insert ? 1 : kind == .update ? 2 : 4
        let kinds = table.marked.round == round ? table.marked.kinds : 0
        guard kinds & bit == 0 else { return }
        table.marked = (round, kinds | bit)
        marks.append(.change(name, kind, offset: offset))
    }

    /// Removes and returns the marks of the output that is passed on.
    func removeAll() -> [Mark] { exchange(&marks, with: []) }
}
