import Common

/// The number of changed rows of each table, and notes about the input.
struct RowSummary {
    /// The highest number of notes that are printed. Others are only counted.
    private static let maxNotes = 100

    private(set) var tables: [String: TableCounts] = [:]
    /// The tables that were counted since ``takeChanges()``. A batch has only some of thousands of tables.
    private var counted: [TableCounts] = []
    /// In the result of ``takeChanges()``: what was counted for each table of the thread.
    private var changes: [(table: TableCounts, numbers: TableCounts.Numbers)] = []
    /// INCIDENT events, which report that the server lost other events.
    private(set) var incidentCount: UInt64 = 0
    /// Pieces of row events whose rows are not counted.
    private(set) var pieceCount: UInt64 = 0
    private(set) var unfinishedCount: UInt64 = 0
    private(set) var notes: [String] = []
    private(set) var omittedNoteCount: UInt64 = 0
    var intervals = IntervalSummary()

    mutating func add(_ note: Note) {
        if note.kind == .unfinished { unfinishedCount += 1 }
        if notes.count < Self.maxNotes { notes.append(note.text) } else { omittedNoteCount += 1 }
    }

    mutating func add(lossOf type: EventType) {
        if type == .incident { incidentCount += 1 } else { pieceCount += 1 }
    }

    /// The counters of a table.
    mutating func counts(of table: TableMapEvent) -> TableCounts { counts(named: table.printedName) }

    private mutating func counts(named name: String) -> TableCounts {
        if let counts = tables[name] { return counts }
        let counts = TableCounts(name)
        tables[name] = counts
        return counts
    }

    /// Counts rows of an event.
    ///
    /// - Parameter table: from ``counts(of:)``.
    mutating func add(_ count: UInt64, _ action: RowsEvent.Action, byteCount: UInt64, to table: TableCounts) {
        if table.numbers.byteCount == 0 { counted.append(table) }
        table.numbers.add(count, action, byteCount: byteCount)
    }

    /// - Parameter other: from ``takeChanges()``.
    mutating func merge(_ other: RowSummary) {
        for (table, numbers) in other.changes {
            if table.total == nil { table.total = counts(named: table.name) }
            table.total?.numbers.add(numbers)
        }
        intervals.merge(other.intervals)
        incidentCount += other.incidentCount
        pieceCount += other.pieceCount
        unfinishedCount += other.unfinishedCount
        let room = Self.maxNotes - notes.count
        notes += other.notes.prefix(room)
        omittedNoteCount += other.omittedNoteCount + UInt64(max(0, other.notes.count - room))
    }

    /// Returns what was counted since the last call.
    mutating func takeChanges() -> RowSummary {
        var taken = self
        (taken.tables, taken.counted) = ([:], [])
        taken.changes = counted.map { ($0, exchange(&$0.numbers, with: TableCounts.Numbers())) }
        self = RowSummary(tables: tables)
        intervals = taken.intervals
        taken.intervals = intervals.takeChanges()
        return taken
    }
}

/// Row changes of one table.
final class TableCounts {
    struct Numbers {
        private(set) var inserts: UInt64 = 0
        private(set) var updates: UInt64 = 0
        private(set) var deletes: UInt64 = 0
        /// The size of its row events, with their headers.
        private(set) var byteCount: UInt64 = 0

        var rows: UInt64 { inserts + updates + deletes }

        fileprivate mutating func add(_ count: UInt64, _ action: RowsEvent.Action, byteCount: UInt64) {
            self.byteCount += byteCount
            switch action {
            case .insert: inserts += count
            case .update, .partialUpdate: updates += count
            case .delete: deletes += count
            }
        }

        fileprivate mutating func add(_ other: Numbers) {
            inserts += other.inserts
            updates += other.updates
            deletes += other.deletes
            byteCount += other.byteCount
        }
    }

    let name: String
    /// Only the owner of its ``RowSummary`` uses them.
    @exclusivity(unchecked) fileprivate(set) var numbers: Numbers = Numbers()
    /// The counts of all threads for this table. Only the thread that merges uses this.
    @exclusivity(unchecked) fileprivate var total: TableCounts?

    init(_ name: String) { self.name = name }
}
