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
    /// The microseconds between its original commit and that at the server of this binlog; 0 before MySQL 8.0.
    private var commitDelay: UInt64 = 0

    /// In microseconds: more than a group needs to certify a transaction, and less than a crashed server needs to get its own ones back.
    private static let maxOwnDelay: UInt64 = 2_000_000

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
        commitDelay = (event.immediateCommitTimestamp ?? 0) &- (event.originalCommitTimestamp ?? 0)
    }

    /// The GTID as text; nil for a transaction without one.
    package var name: String? { gtid?.description ?? mariaDBGTID?.description }

    /// Whether the server that has logged the transaction got it as a replica; always false before MySQL 8.0.
    ///
    /// Its BEGIN then does not name the client's thread. Replicas of 8.0.33, 8.4 and 9.7 log that of their applier there, or that of an earlier
    /// statement. XA START and other statements keep their thread, and so does BEGIN in 5.7.
    ///
    /// - Parameter serverID: That of the FORMAT_DESCRIPTION. With Group Replication, a server's own transactions have two commit times, too.
    package func isReplicated(loggedBy serverID: UInt32) -> Bool {
        commitDelay > (header.serverID == serverID ? Self.maxOwnDelay : 0)
    }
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
