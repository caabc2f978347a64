import Common

/// The selected transactions as a short list, in which a person can find the accident.
///
/// A transaction that is much larger than others of its shape has a line of its own. So has a thread that is nearly alone with a shape, or
/// makes far more of it than other threads. So has a value that is new or that empties a column, in whatever shapes it is written.
/// All other transactions of a shape share a line, or one for each state that they write. The transactions are read twice, first to count
/// and then to fill the lines, so the memory does not grow with their number.
struct Candidates {
    /// Passes each selected transaction to a function, always in the same order.
    typealias Walk = (_ take: @escaping (Candidate) -> Void) throws(ToolError) -> Void
    /// The tables, statements and columns of a transaction. It is empty for the shapes after the first ``maxShapes``.
    fileprivate typealias Shape = [Candidate.Kind]

    /// Which line a transaction belongs to.
    struct Key: Hashable {
        fileprivate var shape: Shape
        fileprivate var isLarge = false
        fileprivate var thread: UInt64?
        /// What all its transactions have in common.
        fileprivate(set) var trait: Candidate.Trait?
        /// The number of the transaction, if it is alone in its line.
        fileprivate var number: Int?
    }

    /// One transaction, or several that are alike.
    struct Line {
        let key: Key
        /// The earliest transaction. Its changes have the values that are the same in all transactions; they are empty if the shapes differ.
        fileprivate(set) var first: Candidate
        fileprivate(set) var tally = Tally()
        /// Whether one of its transactions cannot be undone.
        fileprivate(set) var hasObstacle = false
        /// Whether earlier runs have undone something of each of its transactions.
        fileprivate(set) var wasRepaired = true
        /// Whether its transactions have begun or become frequent during the selection, or one of them is large and alone of its kind.
        fileprivate(set) var isNew = false
        /// Whether they empty a column, delete from several tables, or change more columns than otherwise equal ones.
        fileprivate var isSuspect = false
        fileprivate var occurrences = Occurrences()
    }

    /// The size of some transactions.
    struct Tally {
        /// More threads are not counted.
        static let maxThreads = 1000

        private(set) var transactionCount: UInt64 = 0
        private(set) var rowCount: UInt64 = 0
        /// The rows of the smallest and of the largest transaction.
        private(set) var fewestRows = UInt64.max
        private(set) var mostRows: UInt64 = 0
        private(set) var threads: Set<UInt64> = []
        private(set) var hasUnknownThread = false
        /// Up to two of the scopes of their threads.
        private var scopes: Set<ThreadScope> = []

        /// Whether more than one connection may have made them.
        var mayHaveSeveralThreads: Bool { threads.count > 1 || scopes.count > 1 || hasUnknownThread && transactionCount > 1 }

        mutating func add(_ transaction: Candidate) {
            let rows = transaction.rowCount
            transactionCount += 1
            rowCount += rows
            (fewestRows, mostRows) = (min(fewestRows, rows), max(mostRows, rows))
            if scopes.count < 2 { scopes.insert(transaction.threadScope) }
            guard let thread = transaction.thread else { return hasUnknownThread = true }
            if threads.count < Self.maxThreads { threads.insert(thread) }
        }

        mutating func add(_ other: Tally) {
            transactionCount += other.transactionCount
            rowCount += other.rowCount
            (fewestRows, mostRows) = (min(fewestRows, other.fewestRows), max(mostRows, other.mostRows))
            threads.formUnion(other.threads.prefix(Self.maxThreads - threads.count))
            for scope in other.scopes where scopes.count < 2 { scopes.insert(scope) }
            hasUnknownThread = hasUnknownThread || other.hasUnknownThread
        }
    }

    /// How often a shape occurs.
    private struct Census {
        var count = 0
        var byThread: [UInt64: Int] = [:]
        /// The number of transactions by the number of bits of their row count.
        var bySize = [Int](repeating: 0, count: UInt64.bitWidth + 1)
        /// The lowest size that counts as large, and how many transactions have at least that size.
        var large = (size: 0, count: 0)

        static func size(of rows: UInt64) -> Int { rows.bitWidth - rows.leadingZeroBitCount }

        /// Large is about eight times the median.
        mutating func findLarge() {
            var seen = 0
            let median = bySize.firstIndex {
                seen += $0
                return 2 * seen >= count
            }
            let size = (median ?? 0) + 3
            large = (size, bySize.dropFirst(size).reduce(0, +))
        }

        func standsOut(_ thread: UInt64) -> Bool {
            guard let own = byThread[thread] else { return false }
            return byThread.count <= Candidates.few || own > Candidates.few && own * (byThread.count - 1) >= 3 * (count - own)
        }
    }

    /// More lines are summed up in ``rest``.
    static let maxLines = 10
    /// Up to this number, transactions or threads are listed one by one.
    private static let few = 3
    private static let maxShapes = 256
    /// The limit for the threads of all shapes together. Later threads share the line of their shape.
    private static let maxCountedThreads = 16_384
    /// Lines with transactions of at least this size come first.
    static let manyRows: UInt64 = 10

    /// New and unusual ones first.
    private(set) var lines: [Line] = []
    /// The transactions that have no line.
    private(set) var rest = Tally()
    private(set) var total = Tally()
    private var censuses: [Shape: Census] = [:]
    private var traits = TraitCensus()

    /// - Parameters:
    ///   - blocked: The GTIDs of transactions that cannot be undone.
    ///   - repaired: See ``UndoMemory/undoneTransactions(on:)``.
    init(blocked: Set<String>, repaired: Set<UInt64> = [], _ walk: Walk) throws(ToolError) {
        var (censuses, traits, total, threadCount) = ([Shape: Census](), TraitCensus(), Tally(), 0)
        try walk { transaction in
            total.add(transaction)
            traits.add(transaction)
            var shape = transaction.changes.map(\.kind)
            if censuses.count >= Self.maxShapes, censuses[shape] == nil { shape = [] }
            var census = censuses.removeValue(forKey: shape) ?? Census()
            census.count += 1
            census.bySize[Census.size(of: transaction.rowCount)] += 1
            if let thread = transaction.thread, threadCount < Self.maxCountedThreads || census.byThread[thread] != nil {
                if census.byThread[thread] == nil { threadCount += 1 }
                census.byThread[thread, default: 0] += 1
            }
            censuses[shape] = census
        }
        for shape in Array(censuses.keys) { censuses[shape]?.findLarge() }
        traits.finish(total: total.transactionCount)
        (self.censuses, self.traits, self.total) = (censuses, traits, total)

        var found: [Key: Line] = [:]
        try walk { [self] transaction in
            let key = key(of: transaction)
            var line = found.removeValue(forKey: key) ?? Line(key: key, first: transaction)
            line.add(transaction)
            if !blocked.isEmpty, let gtid = transaction.gtidText, blocked.contains(gtid) { line.hasObstacle = true }
            if repaired.isEmpty || transaction.gtidText.map({ repaired.contains(TransactionNames.digest($0)) }) != true {
                line.wasRepaired = false
            }
            found[key] = line
        }
        for (key, line) in found {
            let isOneOff = line.tally.mostRows >= Self.manyRows && (key.isLarge || censuses[key.shape]?.count == 1)
            found[key]?.isNew = isOneOff || line.occurrences.surprise(among: total.transactionCount) > 0
            found[key]?.isSuspect =
                key.trait?.isEmptying == true || key.shape.count { $0.statement == "DELETE" } > 1
                || line.tally.transactionCount >= Occurrences.minCount && censuses.keys.contains { Self.widens(key.shape, $0) }
        }
        let sorted = found.values.sorted { $0.rank > $1.rank }
        lines = Array(sorted.prefix(Self.maxLines))
        for line in sorted.dropFirst(Self.maxLines) { rest.add(line.tally) }
    }

    /// Whether a shape is another one with further columns, as if each save also wrote a column that it should not.
    private static func widens(_ shape: Shape, _ other: Shape) -> Bool {
        shape != other && shape.count == other.count
            && zip(shape, other).allSatisfy {
                $0.table == $1.table && $0.statement == $1.statement && $1.columns.allSatisfy($0.columns.contains)
            }
    }

    /// The line of a transaction that the walk has passed.
    func key(of transaction: Candidate) -> Key {
        var key = Key(shape: transaction.changes.map(\.kind))
        if censuses[key.shape] == nil { key.shape = [] }
        guard let census = censuses[key.shape] else { return key }
        key.isLarge = Census.size(of: transaction.rowCount) >= census.large.size
        if let thread = transaction.thread, key.isLarge ? census.byThread[thread] != nil : census.standsOut(thread) { key.thread = thread }
        if !key.isLarge, total.transactionCount > Self.maxLines {
            if let trait = traits.suspect(in: transaction) {
                // The few threads of a small pool do not stand out.
                return Key(shape: [], thread: census.byThread.count > Self.few ? key.thread : nil, trait: trait)
            }
            key.trait = traits.state(in: transaction)
        }
        let alike = key.isLarge ? census.large.count : key.thread.flatMap { census.byThread[$0] } ?? census.count
        if alike <= Self.few || total.transactionCount <= Self.maxLines { key.number = transaction.number }
        return key
    }
}

extension Candidates.Line {
    /// Higher ranks come first: new lines, then suspect ones, large transactions, rare ones, lines of one thread, many rows, and late ones.
    fileprivate var rank: (UInt64, UInt64, UInt64, Int, UInt64, Int) {
        let isRare = tally.transactionCount < Occurrences.minCount
        return (
            isNew ? tally.rowCount : 0, isSuspect ? tally.rowCount : 0,
            tally.mostRows >= Candidates.manyRows ? tally.mostRows : 0, (isRare ? 2 : 0) + (tally.mayHaveSeveralThreads ? 0 : 1),
            tally.rowCount, -first.number
        )
    }

    fileprivate mutating func add(_ transaction: Candidate) {
        let later = first.changes
        first = transaction
        tally.add(transaction)
        occurrences.add(transaction)
        guard !key.shape.isEmpty || later.map(\.kind) == transaction.changes.map(\.kind) else { return first.changes = [] }
        for (index, change) in later.enumerated() {
            first.changes[index].values = zip(change.values, transaction.changes[index].values).map { $0 == $1 ? $0 : nil }
        }
    }
}
