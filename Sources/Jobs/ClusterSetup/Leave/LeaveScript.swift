import ClusterAPI
import Common

/// `leave --print`: the SQL with which a person gives all servers back.
package enum LeaveScript {
    /// For a server whose former settings cannot be found, as on a day on which all nodes are lost.
    private static let replicaScript = """
        -- Fill in the primary, the user and the password.
        STOP REPLICA FOR CHANNEL '';
        SET GLOBAL replica_net_timeout = DEFAULT;
        CHANGE REPLICATION SOURCE TO SOURCE_HOST='…', SOURCE_PORT=3306, SOURCE_USER='…', SOURCE_PASSWORD='…', SOURCE_AUTO_POSITION=1,
          SOURCE_CONNECTION_AUTO_FAILOVER=0, SOURCE_CONNECT_RETRY=60, SOURCE_RETRY_COUNT=86400, SOURCE_HEARTBEAT_PERIOD=30
          FOR CHANNEL '';
        SELECT asynchronous_connection_failover_reset();
        START REPLICA FOR CHANNEL '';
        RESET PERSIST IF EXISTS replica_net_timeout;
        RESET PERSIST IF EXISTS skip_replica_start;

        """

    private static let primaryScript = """
        -- The first statement confirms all blocked commits to their clients. With semisync_master.so, replace source with master.
        SET GLOBAL rpl_semi_sync_source_enabled = OFF;
        SET GLOBAL read_only = OFF;
        RESET REPLICA ALL FOR CHANNEL '';
        RESET PERSIST IF EXISTS super_read_only;
        RESET PERSIST IF EXISTS skip_replica_start;
        RESET PERSIST IF EXISTS replica_net_timeout;
        RESET PERSIST IF EXISTS rpl_semi_sync_source_enabled;

        """

    private static let generalScript =
        "-- The original settings are unknown. Stop all Kingbus nodes before you run this.\n"
        + "\n-- On each replica:\n\(replicaScript)\n-- On the primary:\n\(primaryScript)"

    /// The SQL for each server; general SQL if the cluster cannot plan it.
    ///
    /// - Parameter replicaUser: the user that replicas log in as at the primary; nil for their former ones.
    package static func text(_ client: AdminClient, replicaUser: String?) async throws(ToolError) -> String {
        do throws(ToolError) {
            guard try await client.call(API.status).hasLeader else { return generalScript }
        } catch {
            guard error.code == .unreachable else { throw error }
            return generalScript
        }
        let answer = try await client.call(API.servers)
        guard !answer.servers.isEmpty else { return generalScript }
        var request = ServerLeaving()
        (request.replicaUser, request.dryRun) = (replicaUser, true)
        var text = "-- Generated for the current state of the servers. Stop all Kingbus nodes first, and fill in each password.\n"
        for server in answer.leavingOrder {
            text += "\n-- On \(server.name):\n"
            text += try await script(for: server, isPrimary: server.name == answer.primary.server, request, client)
        }
        return text
    }

    private static func script(for server: ServerStatus, isPrimary: Bool, _ request: ServerLeaving, _ client: AdminClient)
        async throws(ToolError) -> String
    {
        guard server.standing == .member else {
            return "-- This server may have rows that no other server has. Re-clone it, or rebuild it from a backup.\n"
        }
        do throws(ToolError) {
            let plan = try await client.leave(server.name, request)
            return (plan.statements.map { $0 + ";\n" } + plan.warnings.map { "-- to do: \($0.onOneLine)\n" }).joined()
        } catch {
            guard error.has(.serverUnreachable, .notReplicating, .lacksTransactions) else { throw error }
            return "-- Generic SQL: \(error.message.onOneLine)\n" + (isPrimary ? primaryScript : replicaScript)
        }
    }
}
