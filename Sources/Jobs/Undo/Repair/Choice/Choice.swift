import Common

/// The transactions that the user has chosen, in a form that selects the same ones later.
struct Choice {
    private(set) var tally = Candidates.Tally()
    private(set) var gtids = GTIDSet()
    private(set) var mariaDBGTIDs = MariaDBGTIDSet()
    /// Whether each transaction has a GTID.
    private(set) var hasGTIDs = true
    /// The input of the first transaction, the byte at which that begins, and a byte after the beginning of the last one.
    private(set) var positions: (path: String, start: UInt64, stop: UInt64)?

    /// Whether the transactions are in more than one input.
    private(set) var spansInputs = false

    /// - Parameter indices: Places in ``Candidates/lines``; nil for all transactions, also those without a line.
    init(_ indices: Set<Int>?, of candidates: Candidates, _ walk: Candidates.Walk) throws(ToolError) {
        let keys = indices.map { Set($0.map { candidates.lines[$0].key }) }
        var (tally, positions, spansInputs) = (tally, positions, false)
        var (mysql, mariaDB) = ([GTID](), [MariaDBGTID]())
        try walk { transaction in
            guard keys?.contains(candidates.key(of: transaction)) ?? true else { return }
            tally.add(transaction)
            if let gtid = transaction.gtid { mysql.append(gtid) }
            if let gtid = transaction.mariaDBGTID { mariaDB.append(gtid) }
            if let positions, positions.path != transaction.path { spansInputs = true }
            let stop = positions.flatMap { $0.path == transaction.path ? $0.stop : nil } ?? transaction.position + 1
            positions = (transaction.path, transaction.position, stop)
        }
        (self.tally, self.positions, self.spansInputs) = (tally, positions, spansInputs)
        // A set takes rising numbers without moving its ranges.
        for gtid in mysql.reversed() { _ = gtids.insert(gtid) }
        for gtid in mariaDB.reversed() { _ = mariaDBGTIDs.insert(gtid) }
        hasGTIDs = mysql.count + mariaDB.count == tally.transactionCount
    }

    /// The value for `--gtid`.
    var gtidText: String {
        ["\(gtids)", "\(mariaDBGTIDs)"].filter { !$0.isEmpty }.joined(separator: ",").filter { !$0.isWhitespace }
    }

    /// The threads that set the transactions apart from others between ``positions``; empty if they are not all known.
    var threads: Set<UInt64> {
        tally.transactionCount == 1 || tally.hasUnknownThread || tally.threads.count == Candidates.Tally.maxThreads ? [] : tally.threads
    }
}
