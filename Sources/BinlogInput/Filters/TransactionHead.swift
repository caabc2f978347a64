import Common

/// The information about a transaction in its first event.
package struct TransactionHead {
    /// Nil for a transaction without a GTID, and for MariaDB's.
    package let gtid: GTID?
    package let mariaDBGTID: MariaDBGTID?
    /// When it was committed on the server that wrote it first, in microseconds since 1970.
    package let commitTime: UInt64
    /// The header of the event.
    package let header: EventHeader
    /// See `GTIDEvent.isReplicated`.
    package private(set) var isReplicated: Bool = false

    /// - Parameter commitTime: nil if only the seconds in the header are known.
    package init(_ header: EventHeader, gtid: GTID? = nil, mariaDBGTID: MariaDBGTID? = nil, commitTime: UInt64? = nil) {
        self.gtid = gtid
        self.mariaDBGTID = mariaDBGTID
        self.commitTime = header.commitTime(recorded: commitTime)
        self.header = header
    }

    /// The head of a transaction that begins with a GTID event of MySQL.
    package init(_ header: EventHeader, _ event: GTIDEvent) {
        self.init(header, gtid: event.gtid, commitTime: event.commitTime)
        isReplicated = event.isReplicated
    }

    /// The GTID as text; nil for a transaction without one.
    package var name: String? { gtid?.description ?? mariaDBGTID?.description }
}

extension GTIDEvent {
    /// Whether another server committed the transaction first; always false before MySQL 8.0.
    ///
    /// Its BEGIN then does not name the client's thread. Replicas of 8.0.33, 8.4 and 9.7 log that of their applier there, or that of an earlier
    /// statement. XA START and other statements keep their thread, and so does BEGIN in 5.7.
    package var isReplicated: Bool { originalCommitTimestamp != immediateCommitTimestamp }
}

extension TransactionFilter {
    /// Whether a transaction is wanted by its GTID, its time and its server.
    package func wants(_ transaction: TransactionHead) -> Bool {
        wantsOrigin(of: transaction) && wants(transaction.gtid, mariaDB: transaction.mariaDBGTID)
    }

    /// Whether a transaction is wanted by its time and its server, whatever its GTID is.
    package func wantsOrigin(of transaction: TransactionHead) -> Bool {
        wants(committedAt: transaction.commitTime) && wants(serverID: transaction.header.serverID)
    }
}
