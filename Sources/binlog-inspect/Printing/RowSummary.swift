import Common

/// The number of changed rows of each table, and notes about the input.
struct RowSummary {
    /// The highest number of notes that are printed. Others are only counted.
    private static let maxNotes = 100

    private(set) var tables: [String: TableCounts] = [:]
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
    mutating func counts(of table: TableMapEvent) -> TableCounts {
        let name = table.printedName
        if let counts = tables[name] { return counts }
        let counts = TableCounts(name)
        tables[name] = counts
        return counts
    }

    mutating func merge(_ other: RowSummary) {
        for (name, counts) in other.tables {
            if let own = tables[name] { own.add(counts) } else { tables[name] = counts }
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
        taken.tables = tables.filter { $1.byteCount > 0 }.mapValues { $0.take() }
        self = RowSummary(tables: tables)
        intervals = taken.intervals
        taken.intervals = intervals.takeChanges()
        return taken
    }
}

/// Row changes of one table. One thread at a time uses it.
final class TableCounts {
    let name: String
    @exclusivity(unchecked) private(set) var inserts: UInt64 = 0
    @exclusivity(unchecked) private(set) var updates: UInt64 = 0
    @exclusivity(unchecked) private(set) var deletes: UInt64 = 0
    /// The size of its row events, with their headers.
    @exclusivity(unchecked) private(set) var byteCount: UInt64 = 0

    var rows: UInt64 { inserts + updates + deletes }

    init(_ name: String) { self.name = name }

    /// Counts rows of an event.
    func add(_ count: UInt64, _ action: RowsEvent.Action, byteCount: UInt64) {
        self.byteCount += byteCount
        switch action {
        case .insert: inserts += count
        case .update, .partialUpdate: updates += count
        case .delete: deletes += count
        }
    }

    /// Returns its counts, and resets them.
    func take() -> TableCounts {
        let taken = TableCounts(name)
        taken.add(self)
        (inserts, updates, deletes, byteCount) = (0, 0, 0, 0)
        return taken
    }

    func add(_ other: TableCounts) {
        inserts += other.inserts
        updates += other.updates
        deletes += other.deletes
        byteCount += other.byteCount
    }
}
