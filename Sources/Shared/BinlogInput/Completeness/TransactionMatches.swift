import Common
import LogFormat

/// Which options of a ``TransactionFilter`` match a transaction of the input. Options that match nothing are reported.
package struct TransactionMatches {
    private static let maxListedServers = 20
    /// A set of GTIDs can have a hundred thousand characters.
    private static let maxShownCharacters = 1000

    private let filter: TransactionFilter
    private let namesGTIDs: Bool
    private var gtids = GTIDSet()
    private var mariaDBGTIDs = MariaDBGTIDSet()
    private var hasServer = false
    /// The first other servers.
    private var servers: [UInt32] = []
    private var hasTime = false
    /// The earliest and the latest commit, in microseconds since 1970.
    private var (earliest, latest) = (UInt64.max, UInt64.min)
    private var hasSelected = false
    /// Takes all transactions, too; nil if nobody asks.
    package var coverage: Coverage?
    /// Takes all transactions, too.
    package var gaps: InputGaps = InputGaps()

    package init(_ filter: TransactionFilter) {
        self.filter = filter
        namesGTIDs = filter.included != nil || filter.includedMariaDB != nil || filter.excluded != nil || filter.excludedMariaDB != nil
    }

    /// Takes a transaction of the input.
    package mutating func take(_ transaction: TransactionHead, isSelected: Bool) {
        coverage?.take(transaction, isSelected: isSelected)
        gaps.take(transaction)
        if namesGTIDs {
            if let gtid = transaction.gtid { gtids.insert(gtid) }
            if let gtid = transaction.mariaDBGTID { mariaDBGTIDs.insert(gtid) }
        }
        hasSelected = hasSelected || isSelected
        // A selected transaction matches the server and the times.
        guard !hasSelected else { return }
        take(server: transaction.header.serverID)
        take(time: transaction.commitTime)
    }

    /// Takes all transactions of an ordinary mark, if the mark shows that none is selected, and all that the notes need to know.
    ///
    /// - Returns: false if the transactions must be read.
    package mutating func takeUnselected(_ mark: SegmentIndex.Mark) -> Bool {
        guard let times = mark.times else { return true }
        if mark.mayHave(since: filter.since, until: filter.until) {
            // If only some of the times fit, it is not known whether a transaction has such a time.
            guard filter.wants(committedAt: times.lowerBound), filter.wants(committedAt: times.upperBound),
                filter.included?.intersection(mark.gtids).isEmpty == true
            else { return false }
        }
        coverage?.take(mark)
        gaps.take(mark.gtids, committed: times)
        if namesGTIDs { gtids.formUnion(mark.gtids) }
        for server in mark.serverIDs { take(server: server) }
        take(time: times.lowerBound)
        take(time: times.upperBound)
        return true
    }

    /// Takes transactions of the input that were left out because they do not matter.
    package mutating func take(omitted: GTIDSet) {
        gaps.take(omitted, committed: nil)
        if namesGTIDs { gtids.formUnion(omitted) }
    }

    private mutating func take(server: UInt32) {
        if filter.wants(serverID: server) {
            hasServer = true
        } else if servers.count < Self.maxListedServers, !servers.contains(server) {
            servers.append(server)
        }
    }

    private mutating func take(time: UInt64) {
        hasTime = hasTime || filter.wants(committedAt: time)
        earliest = min(earliest, time)
        latest = max(latest, time)
    }

    /// The transactions of `--gtid` that are neither excluded nor found; empty if there are none.
    private var absentGTIDs: String {
        Self.text(
            (filter.included ?? GTIDSet()).subtracting(gtids).subtracting(filter.excluded ?? GTIDSet()),
            (filter.includedMariaDB ?? MariaDBGTIDSet()).subtracting(mariaDBGTIDs).subtracting(filter.excludedMariaDB ?? MariaDBGTIDSet()))
    }

    private static let inputAdvice: String =
        "add the missing binlog files, or specify the server as the input; an archive does not have the last few seconds"

    /// Checks that the inputs have all transactions of `--gtid`, after everything was read.
    ///
    /// - Throws: `usage` if one is absent.
    package func checkGTIDs() throws(ToolError) {
        guard case let absent = absentGTIDs, !absent.isEmpty else { return }
        throw ToolError(.usage, file: "--gtid", "\(absent) was not found in any input", hint: "check the GTID, or \(Self.inputAdvice)")
    }

    /// Checks that the inputs have a transaction in the range that begins at `--since`, after everything was read.
    ///
    /// - Throws: `usage` if they have none.
    package func checkTimes() throws(ToolError) {
        guard filter.since != nil, !hasSelected, !hasTime else { return }
        let reason = earliest <= latest ? reasonsForNothing(isKnown: false).joined(separator: "; ") : "the inputs have no transactions"
        throw ToolError(.usage, file: "--since", reason, hint: "check the time and time zone, or \(Self.inputAdvice)")
    }

    /// Notes for the user after everything was read.
    ///
    /// - Parameters:
    ///   - hasReadAll: false if the reading ended at `--stop-position`.
    ///   - hasReadExcluded: false if a server has not sent the transactions of `--exclude-gtid`.
    package func notes(hasReadAll: Bool = true, hasReadExcluded: Bool = true) -> [String] {
        let place = hasReadAll ? "not found in any input" : "not found before --stop-position"
        var notes: [String] = []
        if filter.included != nil || filter.includedMariaDB != nil {
            let (mysql, mariaDB) = (filter.included ?? GTIDSet(), filter.includedMariaDB ?? MariaDBGTIDSet())
            if mysql.isEmpty, mariaDB.isEmpty { notes.append("--gtid is empty, so it selects nothing") }
            if case let absent = absentGTIDs, !absent.isEmpty { notes.append("--gtid \(absent) was \(place)") }
        }
        if !hasSelected, earliest <= latest { notes += reasonsForNothing(isKnown: !notes.isEmpty) }
        if filter.excluded != nil || filter.excludedMariaDB != nil {
            let (mysql, mariaDB) = (filter.excluded ?? GTIDSet(), filter.excludedMariaDB ?? MariaDBGTIDSet())
            // A range often begins before the inputs, as in gtid_executed. So only ranges without any match are reported.
            let idle = Self.text(mysql.ranges(disjointFrom: gtids), mariaDB.ranges(disjointFrom: mariaDBGTIDs))
            if mysql.isEmpty, mariaDB.isEmpty { notes.append("--exclude-gtid is empty, so it excludes nothing") }
            if hasReadExcluded, !idle.isEmpty { notes.append("--exclude-gtid \(idle) matches no transaction") }
        }
        return notes
    }

    /// Why none of the transactions is selected.
    ///
    /// - Parameter isKnown: whether another note gives a reason.
    private func reasonsForNothing(isKnown: Bool) -> [String] {
        var reasons: [String] = []
        if let server = filter.serverID, !hasServer {
            let listed = servers.sorted().map(String.init).joined(separator: ", ")
            reasons.append("--server-id \(server) matches no transaction; server ids found: \(listed)")
        }
        if !hasTime {
            let times = [filter.since.map { "at \(Self.text($0)) or later" }, filter.until.map { "before \(Self.text($0))" }]
            reasons.append(
                "no transaction was committed \(times.compactMap(\.self).joined(separator: " and ")); there are transactions from "
                    + "\(Self.text(earliest)) to \(Self.text(latest))")
        }
        return reasons.isEmpty && !isKnown ? ["the filters select no transaction"] : reasons
    }

    static func text(_ mysql: GTIDSet, _ mariaDB: MariaDBGTIDSet = MariaDBGTIDSet()) -> String {
        let text = ["\(mysql)", "\(mariaDB)"].filter { !$0.isEmpty }.joined(separator: ",")
        return text.count > maxShownCharacters ? text.prefix(maxShownCharacters) + "…" : text
    }

    /// `2026-11-21T02:55:40Z`
    package static func text(_ microseconds: UInt64) -> String {
        func padded(_ number: UInt64) -> String { number < 10 ? "0\(number)" : "\(number)" }
        let (days, second) = (microseconds / 1_000_000).quotientAndRemainder(dividingBy: 86400)
        let (year, month, day) = civilDate(daysSince1970: days)
        return "\(year)-\(padded(month))-\(padded(day))T\(padded(second / 3600)):\(padded(second / 60 % 60)):\(padded(second % 60))Z"
    }
}

extension FileWalk {
    /// See ``skipPlainTransactions(notSelectedBy:skipped:)``.
    ///
    /// - Parameter matches: takes the transactions.
    package mutating func skipPlainTransactions(notSelectedBy filter: TransactionFilter, _ matches: inout TransactionMatches)
        throws(ToolError)
    {
        try skipPlainTransactions(notSelectedBy: filter) { matches.take($0, isSelected: false) }
    }
}
