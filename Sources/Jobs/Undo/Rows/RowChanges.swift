import Common
import LogFormat

/// Changes of rows that are undone together, from the last to the first. It keeps copies, so that they can be tried again.
final class RowChanges {
    /// The event of some changes.
    final class Source {
        let table: ChangedTable
        let sql: UndoTable
        let header: EventHeader
        let plan: (event: RowsEvent, plan: RowPlan)
        let place: EventPlace?
        /// The number of its transaction, from 1.
        let transaction: UInt64
        /// The same for the events of one statement in the log.
        var statement: UInt64 = 0
        /// Whether the server checks foreign keys while its rows are written.
        var checksForeignKeys = false
        /// Whether its statement has also changed another selected table.
        var sharesStatement = false
        /// Whether its transaction is undone whole or not at all.
        var isIndivisible = false
        /// Nil unless its rows are written as row events; see ``TargetTable/replacedStatements``.
        var rowEvent: RowEventStatement.Head?

        init(
            _ table: ChangedTable, _ sql: UndoTable, _ header: EventHeader, _ plan: (event: RowsEvent, plan: RowPlan),
            at place: EventPlace?,
            transaction: UInt64
        ) {
            self.table = table
            self.sql = sql
            self.header = header
            self.plan = plan
            self.place = place
            self.transaction = transaction
        }

        /// Whether one statement can undo rows of this event, and of another one of the same table.
        func canShareStatement(with other: Source) -> Bool {
            plan.event.action == other.plan.event.action && checksForeignKeys == other.checksForeignKeys
                && (rowEvent == nil || plan.plan === other.plan.plan && plan.event.partition == nil)
        }
    }

    struct Change {
        let source: Source
        fileprivate let bytes: Range<Int>
        let before: RowImages.Image?
        let after: RowImages.Image?
        /// The identity of the row before the change and after it. An INSERT and a DELETE have the same one twice.
        let oldKey: Chain
        let key: Chain
        /// The positions of the columns that an UPDATE has changed, without generated ones. A repair removes those that it does not put back.
        var changed: [Int]
        /// See ``RowImages/digest(before:after:identity:changed:)``.
        let digest: UInt64
        /// The place in the log of a later change that is in the way.
        var laterOrder: UInt64?
        /// Whether an earlier run has found the row with its old values.
        var wasOld = false
        /// Whether the log shows that the row was deleted since. A row with its key is then another one, also if it has the same values.
        var isDeleted = false
        /// Whether the log shows that another row has got its key since.
        var isReplaced = false
        /// Whether the choice of columns, or an earlier run, has taken columns out of ``changed``.
        var isPartial = false
        /// The columns that get the present time.
        var stamps: [Stamp] = []
        /// Whether it has changed only a column such as `updated_at`, and not to its own time. That column then counts like any other.
        var hasWrongTime = false
        /// Why it is not undone now, whatever its row has.
        var obstacle: RowJudge.Reason?
        /// The parents in the repair to which the restored row refers, and what it is itself to children; see ``Families``.
        var needs: [Chain] = []
        var provides: [Chain] = []
        /// Its place among the changes of a repair, from the last one.
        var number = 0

        /// Whether the log has no later change that is in the way.
        var isLastInLog: Bool { laterOrder == nil && !isDeleted }
        var table: ChangedTable { source.table }
    }

    private static let maxBytes = 8 << 20
    private static let keptBytes = 1 << 20

    let images = RowImages()
    private(set) var all: [Change] = []
    private var rows = ByteSink(capacity: 1 << 12)
    private var tables: [TableName: ChangedTable] = [:]
    private var changed: [Int] = []
    private var differing: [Int] = []
    private var writer = ValueWriter()
    private var beforeLast = RowImages.Mark()

    subscript(index: Int) -> Change {
        _read { yield all[index] }
        _modify { yield &all[index] }
    }

    /// Whether the changes use all the memory that they may use.
    var isFull: Bool { byteCount >= Self.maxBytes }
    /// The memory that the changes use.
    var byteCount: Int { rows.count + images.byteCount + all.count * MemoryLayout<Change>.stride }

    /// Whether changes of a table may be added: its earlier changes must have the same columns.
    func accepts(_ table: ChangedTable) -> Bool { tables[table.layout.name].map { $0 === table } ?? true }

    /// Adds the change of a row in an event.
    func append(_ row: borrowing RowReader, of event: RawSpan, _ source: Source) {
        let (table, start) = (source.table, rows.count)
        if all.last?.table !== table || tables.isEmpty { tables[table.layout.name] = table }
        beforeLast = images.mark
        rows.append(event.extracting(row.event.rows))
        let (before, after) = images.add(row, source.sql, table.layout)
        // The images follow from the kind of the event, not from its bytes, and each kind has one.
        guard let image = after ?? before else { preconditionFailure("a change has at least one image") }
        let key = images.identity(of: image, table.layout)
        var oldKey = key
        if let before, let after {
            differing.removeAll(keepingCapacity: true)
            for position in 0..<table.writtenCount where !images.isShared(position, before, after) {
                let column = table.layout.columns[position].index
                if !images.isSame(position, before, after) || hasOtherLiteral(column, row, source.sql) { differing.append(position) }
            }
            // The changes of a statement share this list.
            if differing != changed { changed = differing }
            if changed.first ?? .max < table.layout.identityCount { oldKey = images.identity(of: before, table.layout) }
        } else if !changed.isEmpty {
            changed = []
        }
        let digest = images.digest(before: before, after: after, identity: key, changed: changed)
        all.append(
            Change(
                source: source, bytes: start..<rows.count, before: before, after: after, oldKey: oldKey, key: key, changed: changed,
                digest: digest))
    }

    /// Whether an UPDATE has changed a value in a way that its normal form hides: 0 and -0, or 10 and 10.0 in JSON.
    private func hasOtherLiteral(_ column: Int, _ row: borrowing RowReader, _ table: UndoTable) -> Bool {
        var old = ByteSink(capacity: 64)
        var new = ByteSink(capacity: 64)
        SQLOutput.write(column, before: true, row, table, &writer, into: &old)
        SQLOutput.write(column, row, table, &writer, into: &new)
        return old.bytes.array != new.bytes.array
    }

    /// Takes the last ``append(_:of:_:)`` back.
    func removeLast() {
        rows.truncate(to: all.removeLast().bytes.lowerBound)
        images.truncate(to: beforeLast)
    }

    /// The changes that are undone together with one, which is the first of them.
    func unit(at start: Int) -> Range<Int> {
        let source = all[start].source
        guard source.isIndivisible else { return start..<start + 1 }
        return start..<(all[start...].firstIndex { $0.source.transaction != source.transaction } ?? all.count)
    }

    /// Lets ``accepts(_:)`` ignore the changes before one.
    func forgetTables(before start: Int) {
        tables.removeAll(keepingCapacity: true)
        for change in all[start...] { tables[change.table.layout.name] = change.table }
    }

    func removeAll() {
        all.removeAll(keepingCapacity: true)
        tables.removeAll(keepingCapacity: true)
        rows.removeAll(keeping: Self.keptBytes)
        images.truncate(to: RowImages.Mark())
    }

    /// The images of a change, as its event had them. They are valid until the next change is added.
    func bytes(of index: Int) -> UnsafeRawBufferPointer { UnsafeRawBufferPointer(rebasing: rows.unsafeBytes[all[index].bytes]) }

    /// Reads a change again.
    func read(_ index: Int, _ body: (borrowing RowReader, UndoTable) -> Void) {
        let source = all[index].source
        var event = source.plan.event
        event.rows = all[index].bytes
        source.sql.prepare(for: event)
        // The same plan has read these bytes before they were copied, so no input can make this fail.
        do throws(CodecError) { try Self.read(rows.unsafeBytes.bytes, event, source, body) } catch {
            preconditionFailure("a row that was read before cannot be read: \(error)")
        }
    }

    private static func read(_ bytes: RawSpan, _ event: RowsEvent, _ source: Source, _ body: (borrowing RowReader, UndoTable) -> Void)
        throws(CodecError)
    {
        var row = try RowReader(bytes, event: event, plan: source.plan.plan)
        while try row.next() { body(row, source.sql) }
    }
}
