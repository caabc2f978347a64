import Common

/// `GET /v1/locate`: a cut through the log, which is before one transaction or at the log's end.
package struct LocateAnswer: APIObject {
    @Field("The first transaction after the cut. Null if the cut is at the log's end.")
    package var transaction: LocatedTransaction?
    @Field("The last transaction before the cut. Null if there is none, or if it is purged.")
    package var previous: LocatedTransaction?
    @Field("All transactions before the cut, also the purged ones.")
    package var gtidSetBefore: String
    @Field("The transactions that replicas cannot get any more.")
    package var purgedGTIDSet: String

    package init() {}

    package init(transaction: LocatedTransaction?, previous: LocatedTransaction?, gtidSetBefore: String, purgedGTIDSet: String) {
        self.transaction = transaction
        self.previous = previous
        self.gtidSetBefore = gtidSetBefore
        self.purgedGTIDSet = purgedGTIDSet
    }
}

package struct LocatedTransaction: APIObject {
    @Field("The transaction's GTID.")
    package var gtid: String
    @Field("Its commit time: RFC 3339, UTC, with microseconds.")
    package var time: String
    @Field("The same time, in microseconds since 1970.")
    package var microseconds: UInt64
    @Field("The binlog file in which it begins, with the name that replicas see.")
    package var file: String
    @Field("Where its first event begins in that file.")
    package var position: UInt64
    @Field("The server that wrote it first.")
    package var serverID: UInt32
    @Field("The kinds of its first statements, and the first tables that it changes. It has no values.")
    package var summary: String

    package init() {}

    package init(gtid: String, time: String, microseconds: UInt64, file: String, position: UInt64, serverID: UInt32, summary: String) {
        self.gtid = gtid
        self.time = time
        self.microseconds = microseconds
        self.file = file
        self.position = position
        self.serverID = serverID
        self.summary = summary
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
