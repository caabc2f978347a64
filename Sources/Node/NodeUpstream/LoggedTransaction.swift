import Common
import NodeBase

/// The commit times in the GTID event of a transaction. They show whether two servers have different transactions under the same GTID, as
/// happens if a server is restored or reset and then reuses GTIDs. ``Upstream`` compares the times before it stores a server's events.
struct CommitTimes: Hashable, Sendable {
    /// When the first server committed it, in microseconds since 1970: the same on all servers. Nil before MySQL 8.0.
    var original: UInt64?
    /// The time in the header of the event, in seconds since 1970. A replica may write another time than its source.
    var own: UInt32
    /// When the server that sent the event committed it, in microseconds. Nil before MySQL 8.0.
    var immediate: UInt64?

    /// Whether a server that sends the times `found` has a different transaction than the log, whose times are `self`. `isFromServer` is
    /// whether the log got its transaction from that server, and not from a replica of it.
    func isReplaced(by found: CommitTimes, isFromServer: Bool) -> Bool {
        if let original, let other = found.original { return original != other }
        // Before MySQL 8.0, only a later time shows a replacement. A server that got its own transaction back, from a replica or from its
        // binlog, may have an earlier time for it.
        return isFromServer && found.own > own
    }
}

extension CommitTimes {
    init(_ event: GTIDEvent, _ header: EventHeader) {
        original = event.originalCommitTimestamp == 0 ? nil : event.originalCommitTimestamp
        own = header.timestamp
        immediate = event.immediateCommitTimestamp
    }
}

/// What identifies a transaction of the cluster log: enough to compare it with a server's transaction, or to begin a dump at it.
struct LoggedTransaction: Hashable, Sendable {
    var gtid: GTID
    var times: CommitTimes
    /// Whether the log is known to have got the transaction from the server with which it is compared.
    var isFromServer: Bool
    /// Where its GTID event is in the files of the server that has sent it.
    var place: UpstreamPosition
}
