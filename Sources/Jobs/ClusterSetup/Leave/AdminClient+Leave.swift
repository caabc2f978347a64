import ClusterAPI
import Common

extension AdminClient {
    /// Gives one server back, or plans that.
    func leave(_ name: String, _ request: ServerLeaving) async throws(ToolError) -> HandoverAnswer {
        try await requestWithRetries(API.leaveServer(name), request).decoded()
    }

    /// Removes a server from the list, and takes back what Kingbus has saved there if that is possible and safe.
    ///
    /// - Returns: what stays at the server.
    package func remove(_ server: ServerStatus, isLast: Bool) async throws(ToolError) -> [String] {
        let reason: String
        var leaving = ServerLeaving()
        leaving.keepReplication = true
        do throws(ToolError) {
            guard server.standing == .member, !server.reachedBy.isEmpty else {
                throw ToolError(
                    .failure, server.standing == .member ? "it does not respond" : "it has not rejoined as a replica",
                    apiCode: .serverUnreachable)
            }
            return try await leave(server.name, leaving).warnings
        } catch {
            guard error.has(.serverUnreachable, .serverRefuses, .notReplicating) else { throw error }
            reason = error.message.split(separator: " was not given back: ").last.map(String.init) ?? error.message
        }
        try await request(API.removeServer(server.name))
        let reset = ["super_read_only", "skip_replica_start"].map { "RESET PERSIST IF EXISTS \($0)" }.joined(separator: "; ")
        return [
            "the server's settings were not reverted (\(reason)), "
                + "so it starts read-only until you run on it: \(isLast ? "RESET REPLICA ALL FOR CHANNEL ''; " : "")\(reset)"
        ]
            + (isLast
                ? ["its commits wait for semi-sync ACKs until it restarts, or you run on it: SET GLOBAL rpl_semi_sync_source_enabled = OFF"]
                : [])
            + (server.standing == .member ? [] : ["it may still have offline_mode=ON and event_scheduler=OFF; a restart resets both"])
    }
}
