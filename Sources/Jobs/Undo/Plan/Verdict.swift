import Common

/// Whether the selected changes can be undone, and what prevents it.
struct Verdict: Sendable {
    /// Why a transaction cannot be undone.
    struct Blocker: Sendable, Hashable {
        /// Nil for a transaction without a GTID.
        var gtid: String?
        var file: String
        /// The offset of the event that cannot be undone.
        var position: UInt64
        var obstacle: Obstacle
        /// Whether rows of the transaction are undone. An earlier run may have done that already.
        var isOfRows = false
        /// Whether it is a statement that destroys no data, such as a GRANT or most CREATEs. A backup does not help then.
        var keepsData = false
        /// Whether only `--thread` is ambiguous, so that another selection can undo the rows.
        var isOfThread = false

        var reason: String { obstacle.text }
        var needsSchema: Bool { obstacle.needsSchema }
    }

    /// Why `--thread` does not name one connection; nil if it does.
    var threadAmbiguity: String? { blockers.first(where: \.isOfThread)?.reason }

    /// How many blockers there are.
    fileprivate struct Count {
        var all: UInt64 = 0
        var irreversible: UInt64 = 0

        static func += (left: inout Count, right: Count) {
            left.all += right.all
            left.irreversible += right.irreversible
        }
    }

    /// The highest number of blockers that are kept. Others are only counted.
    static let maxBlockers = 10_000

    private(set) var blockers: [Blocker] = []
    private var ofRows = Count()
    private var others = Count()
    private(set) var warnings: [String] = []
    /// The same warnings. There may be one for each table.
    private var knownWarnings: Set<String> = []
    /// Selected transactions with rows.
    var transactionCount: UInt64 = 0
    var rowEventCount: UInt64 = 0

    enum Outcome: String {
        case reversible
        case irreversible = "not reversible"
        case undecidable
    }

    var blockerCount: UInt64 { ofRows.all + others.all }

    var outcome: Outcome {
        blockerCount == 0 ? .reversible : ofRows.irreversible + others.irreversible > 0 ? .irreversible : .undecidable
    }

    /// Whether a schema would help with a blocker about a table.
    ///
    /// - Parameter name: With an empty database for the tables of that name in all databases.
    func needsSchema(for name: TableName) -> Bool {
        blockers.contains { blocker in
            guard blocker.needsSchema, let table = blocker.obstacle.table else { return false }
            return table.table == name.table && (name.database.isEmpty || table.database == name.database)
        }
    }

    mutating func add(_ blocker: Blocker) {
        let count = Count(all: 1, irreversible: blocker.needsSchema ? 0 : 1)
        if blocker.isOfRows { ofRows += count } else { others += count }
        if blockers.count < Self.maxBlockers { blockers.append(blocker) }
    }

    /// Forgets the blockers of transactions whose rows are undone.
    mutating func forgetRowBlockers() {
        blockers.removeAll(where: \.isOfRows)
        ofRows = Count()
    }

    /// A state of the findings that can be restored.
    struct Mark: Sendable {
        fileprivate var kept = 0
        fileprivate var ofRows = Count()
        fileprivate var others = Count()
        fileprivate var transactionCount: UInt64 = 0
        fileprivate var rowEventCount: UInt64 = 0
    }

    var mark: Mark {
        Mark(
            kept: blockers.count, ofRows: ofRows, others: others, transactionCount: transactionCount, rowEventCount: rowEventCount)
    }

    /// Forgets what was found after a mark.
    mutating func truncate(to mark: Mark) {
        blockers.removeLast(blockers.count - mark.kept)
        ofRows = mark.ofRows
        others = mark.others
        transactionCount = mark.transactionCount
        rowEventCount = mark.rowEventCount
    }

    /// Sorts the blockers by the places of their events in the inputs.
    mutating func sortBlockers(byFile files: [String]) {
        let places = Dictionary(zip(files, files.indices)) { first, _ in first }
        func place(_ blocker: Blocker) -> (Int, UInt64) { (places[blocker.file] ?? files.count, blocker.position) }
        blockers.sort { place($0) < place($1) }
    }

    mutating func warn(_ text: String) {
        if knownWarnings.insert(text).inserted { warnings.append(text) }
    }
}

extension Verdict.Blocker {
    /// A blocker that is not about one table.
    init(gtid: String? = nil, file: String, position: UInt64, reason: String, needsSchema: Bool = false) {
        self.init(gtid: gtid, file: file, position: position, obstacle: Obstacle(reason: reason, needsSchema: needsSchema))
    }
}
