import Common
import NodeBase

/// The commit times in the GTID event of a transaction. They show whether two servers have different transactions under the same GTID.
struct CommitTimes: Hashable, Sendable {
    /// When the first server committed it, in microseconds since 1970: the same on all servers. Nil before MySQL 8.0.
    var original: UInt64?
    /// When the server that sent the event committed it, in seconds since 1970. A replica writes another time than its source.
    var own: UInt32
    /// The same in microseconds. Nil before MySQL 8.0.
    var immediate: UInt64?

    /// Whether a server has a different transaction than the log under the same GTID. These are the times of the log's transaction.
    ///
    /// - Parameters:
    ///   - found: the times that the server sends.
    ///   - isFromServer: whether the log got its transaction from that server, and not from a replica of it.
    func isReplaced(by found: CommitTimes, isFromServer: Bool) -> Bool {
        if let original, let other = found.original { return original != other }
        // A server that got its own transaction back, from a replica or from its binlog, may have an earlier time for it.
        return isFromServer && found.own > own
    }
}

extension CommitTimes {
    init(_ event: GTIDEvent, _ header: EventHeader) {
        original = event.originalCommitTimestamp == 0 ? nil : event.originalCommitTimestamp
        (own, immediate) = (header.timestamp, event.immediateCommitTimestamp)
    }
}

/// A transaction of the log, as far as it is compared with a server's.
struct HeldTransaction: Hashable, Sendable {
    var gtid: GTID
    var times: CommitTimes
    /// Whether the log is known to have it from that server, and not from another one.
    var isFromServer: Bool
    /// Where its GTID event is in the files of the server that has sent it.
    var place: UpstreamPosition
}
