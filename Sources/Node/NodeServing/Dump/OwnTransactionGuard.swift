import Common
import LogFormat

/// Ends the dump of a registered server before a transaction that the server would skip, or apply out of order.
///
/// A server that was restored from an older copy starts to replicate before any node has polled it. MySQL skips events with the server's
/// own `server_id` without an error, and applies the later ones. The guard leaves the server without a gap instead, so that the leader can
/// let it catch up with another id.
///
/// Other readers are not checked: a tool may use any `server_id`, and skips nothing.
struct OwnTransactionGuard {
    private let serverID: UInt32
    /// The server's `server_uuid` and transactions; nil once their order is checked, or if it asks by position.
    private var unchecked: (source: SourceID, held: GTIDSet)?

    /// Nil unless the reader is a registered server.
    init?(_ request: ReplicaRequest, _ failover: FailoverSettings) {
        guard request.bounds == nil, let server = failover.servers.first(where: { $0.serverUUID == request.replicaUUID }),
            let source = try? SourceID(parsing: server.serverUUID)
        else { return nil }
        serverID = request.serverID
        // A server has the GTIDs of its rollbacks long before the log has their empty transactions.
        unchecked = request.held.map { (source, $0.subtracting(server.surplus).subtracting(failover.undone)) }
    }

    /// Checks a transaction that the server is about to get.
    ///
    /// - Parameters:
    ///   - writer: the `server_id` in its events.
    ///   - walked: the log's transactions up to this one.
    mutating func check(_ gtid: GTID, writer: UInt32, walked: GTIDSet) throws(DumpFailure) {
        if let (source, held) = unchecked, gtid.source == source {
            // The server has replicated from elsewhere, and has skipped this transaction there.
            let later = held.subtracting(walked)
            guard later.isEmpty else { throw .skipped(gtid, later: later) }
            unchecked = nil
        }
        guard writer != serverID else { throw .ownServerID(serverID, of: gtid) }
    }
}
