import Common

/// The transactions that are selected: `--gtid`, `--exclude-gtid`, `--server-id`, `--since` and `--until`.
package struct TransactionFilter {
    package var included: GTIDSet?
    package var excluded: GTIDSet?
    package var includedMariaDB: MariaDBGTIDSet?
    package var excludedMariaDB: MariaDBGTIDSet?
    /// Microseconds since 1970.
    package var since: UInt64?
    /// Microseconds since 1970. A transaction that was committed at exactly this time is not selected.
    package var until: UInt64?
    /// The server that wrote them first; nil for any.
    package var serverID: UInt32?

    package init(included: GTIDSet? = nil, excluded: GTIDSet? = nil, since: UInt64? = nil, until: UInt64? = nil) {
        self.included = included
        self.excluded = excluded
        self.since = since
        self.until = until
    }

    /// Selects the transactions in `included`, or all if it is nil, except for those in `excluded`.
    package init(included: GTIDSelection?, excluded: GTIDSelection?, since: UInt64? = nil, until: UInt64? = nil) {
        self.init(included: included?.mysql, excluded: excluded?.mysql, since: since, until: until)
        includedMariaDB = included?.mariaDB
        excludedMariaDB = excluded?.mariaDB
    }

    private var includesAll: Bool { included == nil && includedMariaDB == nil }

    /// Whether a transaction is selected by its GTID. Without a GTID, both parameters are nil.
    package func wants(_ gtid: GTID?, mariaDB mariaDBGTID: MariaDBGTID? = nil) -> Bool {
        includes(gtid, mariaDB: mariaDBGTID) && !excludes(gtid, mariaDB: mariaDBGTID)
    }

    /// Whether `--gtid` names a transaction, or is not given.
    package func includes(_ gtid: GTID?, mariaDB mariaDBGTID: MariaDBGTID?) -> Bool {
        if includesAll { return true }
        if let gtid { return included?.contains(gtid) == true }
        return mariaDBGTID.map { includedMariaDB?.contains($0) == true } ?? false
    }

    /// Whether `--exclude-gtid` names a transaction.
    package func excludes(_ gtid: GTID?, mariaDB mariaDBGTID: MariaDBGTID?) -> Bool {
        if let gtid { return excluded?.contains(gtid) == true }
        return mariaDBGTID.map { excludedMariaDB?.contains($0) == true } ?? false
    }

    /// A warning if an option has only GTIDs of MySQL and the file is from MariaDB, or the other way round; nil if they fit.
    package func misfit(isMariaDB: Bool) -> String? {
        let (own, other) =
            isMariaDB ? ("MariaDB, whose GTIDs look like 0-1-42", "MySQL") : ("MySQL, whose GTIDs start with a UUID", "MariaDB")
        if Self.isForeign(included, includedMariaDB, toMariaDB: isMariaDB) {
            return "written by \(own): --gtid specifies only \(other) GTIDs, so nothing in this input can match"
        }
        if Self.isForeign(excluded, excludedMariaDB, toMariaDB: isMariaDB) {
            return "written by \(own): --exclude-gtid specifies only \(other) GTIDs, so it excludes nothing"
        }
        return nil
    }

    /// Whether an option names GTIDs, but none of this kind of server.
    private static func isForeign(_ mysql: GTIDSet?, _ mariaDB: MariaDBGTIDSet?, toMariaDB isMariaDB: Bool) -> Bool {
        let (own, other) = (mysql?.isEmpty ?? true, mariaDB?.isEmpty ?? true)
        return isMariaDB ? other && !own : own && !other
    }

    /// Whether a transaction is selected by its commit time, in microseconds since 1970.
    package func wants(committedAt time: UInt64) -> Bool { since.map { $0 <= time } ?? true && until.map { time < $0 } ?? true }

    /// Whether a transaction is selected by the server id of its first event.
    package func wants(serverID: UInt32) -> Bool { self.serverID.map { $0 == serverID } ?? true }

    /// Whether every transaction is selected.
    package var isEmpty: Bool { wantsOthers && excluded == nil && excludedMariaDB == nil }

    /// Whether events outside of transactions are selected.
    package var wantsOthers: Bool { includesAll && since == nil && until == nil && serverID == nil }

    /// Whether all selected transactions were executed before a file that has `previous` in its PREVIOUS_GTIDS event.
    package func isSatisfied(before previous: GTIDSet) -> Bool { included?.isSubset(of: previous) ?? false }
}
