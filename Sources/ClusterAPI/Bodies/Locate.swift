import Common

/// `GET /v1/locate`: a cut through the log, which is before one transaction or at the log's end.
package struct LocateAnswer: Codable, Hashable, Sendable {
    /// The first transaction after the cut. Nil if the cut is at the log's end, because all transactions are earlier than the time.
    @Nullable package var transaction: LocatedTransaction?
    /// The last transaction before the cut; nil if there is none, or if it is purged.
    @Nullable package var previous: LocatedTransaction?
    /// Every transaction before the cut. This includes purged ones.
    package var gtidSetBefore: String
    /// The transactions that no replica can get any more. They were not searched.
    package var purgedGTIDSet: String

    package init(transaction: LocatedTransaction?, previous: LocatedTransaction?, gtidSetBefore: String, purgedGTIDSet: String) {
        self.transaction = transaction
        self.previous = previous
        self.gtidSetBefore = gtidSetBefore
        self.purgedGTIDSet = purgedGTIDSet
    }

    enum CodingKeys: String, CodingKey {
        case transaction, previous
        case gtidSetBefore = "gtid_set_before"
        case purgedGTIDSet = "purged_gtid_set"
    }
}

package struct LocatedTransaction: Codable, Hashable, Sendable {
    package var gtid: String
    /// The commit time: RFC 3339 in UTC, with microseconds.
    package var time: String
    /// The same time in microseconds since 1970.
    package var microseconds: UInt64
    /// Where its first event begins, as replicas see it.
    package var file: String
    package var position: UInt64
    /// The server that wrote it first.
    package var serverID: UInt32
    /// The kinds of its first statements, and the first tables that it changes. It has no values.
    package var summary: String

    package init(gtid: String, time: String, microseconds: UInt64, file: String, position: UInt64, serverID: UInt32, summary: String) {
        self.gtid = gtid
        self.time = time
        self.microseconds = microseconds
        self.file = file
        self.position = position
        self.serverID = serverID
        self.summary = summary
    }

    enum CodingKeys: String, CodingKey {
        case gtid, time, microseconds, file, position, summary
        case serverID = "server_id"
    }
}

/// What `GET /v1/locate` searches for.
package enum LocateTarget: Hashable, Sendable {
    /// The first transaction of the log with this commit time or a later one, in microseconds since 1970.
    case time(UInt64)
    case gtid(GTID)
    /// The log's end.
    case end
}
