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
        var reason = "a node runs an older release"
        if try await call(API.status).hasHandover {
            var request = ServerLeaving()
            request.keepReplication = true
            do throws(ToolError) {
                guard server.standing == .member, !server.reachedBy.isEmpty else {
                    throw ToolError(
                        .failure, server.standing == .member ? "it does not answer" : "it is not a replica again",
                        apiCode: .serverUnreachable)
                }
                return try await leave(server.name, request).warnings
            } catch {
                guard error.has(.serverUnreachable, .serverRefuses, .notReplicating) else { throw error }
                reason = error.message.split(separator: " was not given back: ").last.map(String.init) ?? error.message
            }
        }
        try await request(API.removeServer(server.name))
        let reset = ["super_read_only", "skip_replica_start"].map { "RESET PERSIST IF EXISTS \($0)" }.joined(separator: "; ")
        return [
            "nothing was changed there (\(reason)), so it starts read-only until you run there: \(isLast ? "RESET REPLICA ALL; " : "")\(reset)"
        ]
            + (isLast
                ? ["its commits wait for the cluster until it restarts, or you run there: SET GLOBAL rpl_semi_sync_source_enabled = OFF"]
                : [])
            + (server.standing == .member ? [] : ["its offline mode may be on and its events off; a restart of it ends both"])
    }
}
