import Common
import LogFormat

/// The transactions that the inputs have had so far: which are selected, and which come a second time.
package struct Coverage {
    private struct Part {
        var gtids = GTIDSet()
        var mariaDB = MariaDBGTIDSet()
        /// The earliest and the latest commit, in microseconds since 1970.
        var (earliest, latest) = (UInt64.max, UInt64.min)

        mutating func take(time: UInt64) { (earliest, latest) = (min(earliest, time), max(latest, time)) }

        mutating func take(_ transaction: TransactionHead) {
            if let gtid = transaction.gtid { gtids.insert(gtid) }
            if let gtid = transaction.mariaDBGTID { _ = mariaDB.insert(gtid) }
            take(time: transaction.commitTime)
        }
    }

    private var (selected, others) = (Part(), Part())
    /// What was selected of the inputs before the current one; nil during the first.
    private var earlier: Part?
    /// A hash of the GTID and the time of each selected transaction; nil if inputs cannot overlap, or if there are too many.
    private var fingerprints: Set<Int>?
    private static let maxFingerprints = 1 << 20
    /// Whether a later input has had a transaction without a GTID at a time that an earlier one covers.
    package private(set) var mayRepeatAnonymous = false
    /// The first GTID of a later input that belongs between those of an earlier one.
    package private(set) var late: GTID?
    /// The numbers of selected transactions, and of those that were left out because an earlier input had them.
    package private(set) var (count, repeatedCount): (UInt64, UInt64) = (0, 0)

    package init(mayOverlap: Bool) { fingerprints = mayOverlap ? [] : nil }

    /// The GTIDs of the selected transactions.
    package var selection: String { TransactionMatches.text(selected.gtids, selected.mariaDB) }
    /// The earliest and the latest commit among them, in microseconds since 1970; nil if there are none.
    package var period: ClosedRange<UInt64>? { selected.earliest <= selected.latest ? selected.earliest...selected.latest : nil }
    /// The latest commit of all; 0 if there is none.
    package var latest: UInt64 { max(selected.latest, others.latest) }

    /// Begins an input that may overlap with the earlier ones.
    package mutating func beginInput() { earlier = count > 0 ? selected : nil }

    private static func fingerprint(_ transaction: TransactionHead) -> Int {
        var hasher = Hasher()
        hasher.combine(transaction.gtid)
        hasher.combine(transaction.mariaDBGTID)
        hasher.combine(transaction.commitTime)
        return hasher.finalize()
    }

    /// Whether an earlier input has had a selected transaction; it is counted then. An empty transaction that was injected, and one of an
    /// unrelated server, may have the same GTID at another time.
    package mutating func takeRepeated(_ transaction: TransactionHead) -> Bool {
        guard let earlier, (earlier.earliest...earlier.latest).contains(transaction.commitTime) else { return false }
        guard transaction.gtid.map(earlier.gtids.contains) ?? transaction.mariaDBGTID.map(earlier.mariaDB.contains) ?? false else {
            if let gtid = transaction.gtid {
                if gtid.number < earlier.gtids.lastNumber(source: gtid.source, tag: gtid.tag) ?? 0 { late = late ?? gtid }
            } else if transaction.mariaDBGTID == nil, transaction.commitTime < earlier.latest {
                mayRepeatAnonymous = true
            }
            return false
        }
        guard fingerprints?.contains(Self.fingerprint(transaction)) != false else { return false }
        repeatedCount += 1
        return true
    }

    mutating func take(_ transaction: TransactionHead, isSelected: Bool) {
        guard isSelected else { return others.take(transaction) }
        selected.take(transaction)
        fingerprints?.insert(Self.fingerprint(transaction))
        if fingerprints?.count == Self.maxFingerprints { fingerprints = nil }
        count += 1
    }

    /// Takes transactions that are not selected, and not read.
    mutating func take(_ mark: SegmentIndex.Mark) {
        others.gtids.formUnion(mark.gtids)
        if let times = mark.times { others.take(time: times.upperBound) }
    }

    /// Forgets the last selected transaction, which was never finished. Another input may have it whole.
    package mutating func forget(_ transaction: TransactionHead) {
        var part = Part()
        part.take(transaction)
        (selected.gtids, selected.mariaDB) = (selected.gtids.subtracting(part.gtids), selected.mariaDB.subtracting(part.mariaDB))
        count -= min(1, count)
    }
}
