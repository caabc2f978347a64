import LogFormat
import MySQLClient
import NodeBase

/// Serves an operator's requests about the durability of a MySQL server. A server that does not sync each commit to disk (`sync_binlog`,
/// `innodb_flush_log_at_trx_commit`) can lose transactions in a power failure. After a crash, it is *suspect*: it may be missing rows.
/// The admin API calls these functions from any task. Each can be repeated.
extension Failover {
    /// Less than the six seconds for which a follower waits after it has forwarded a request to the leader.
    private static let requestTimeout = Duration.seconds(4)

    /// Makes a server that is about to be registered sync each commit to disk, by setting its ``ObservedServer/relaxedSyncVariables``.
    package func startSyncing(_ names: [String], at server: RegisteredServer) async throws(NodeError) {
        try await withLockedSession(server, within: Self.requestTimeout) { (session) throws(ServerTaskError) in
            try session.startSyncing(names)
        }
    }

    /// Prepares a suspect server to continue with the rows that it has, after the operator has accepted the risk. The crash may have left
    /// gaps in its `gtid_executed`. The nodes refuse a replica with gaps, so the missing GTIDs are marked as executed.
    /// - Returns: the durability that its current settings give. The caller stores that instead of "suspect".
    package func accept(suspect server: RegisteredServer) async throws(NodeError) -> Durability {
        await awaitNewResponse(of: server.name)
        guard let facts = monitor.responses[server.name]?.facts, let durability = facts.durability else {
            throw NodeError("it does not respond")
        }
        if let reason = server.reasonToLeaveAlone(facts) { throw NodeError(reason) }
        let required = view().required
        try await withLockedSession(server, within: Self.requestTimeout) { (session) throws(ServerTaskError) in
            try session.skipGaps(in: required)
        }
        return durability
    }
}
