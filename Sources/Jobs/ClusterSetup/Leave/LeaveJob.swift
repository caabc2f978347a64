import ClusterAPI
import Common
import Job

/// `leave`: gives all servers back, or prints the SQL for that.
package struct LeaveJob {
    /// For a server whose former settings cannot be found, as on a day on which all nodes are lost.
    private static let replicaScript = """
        -- Fill in the primary, the user and the password.
        STOP REPLICA;
        SET GLOBAL replica_net_timeout = DEFAULT;
        CHANGE REPLICATION SOURCE TO SOURCE_HOST='…', SOURCE_PORT=3306, SOURCE_USER='…', SOURCE_PASSWORD='…', SOURCE_AUTO_POSITION=1,
          SOURCE_CONNECTION_AUTO_FAILOVER=0, SOURCE_CONNECT_RETRY=60, SOURCE_RETRY_COUNT=86400, SOURCE_HEARTBEAT_PERIOD=30;
        SELECT asynchronous_connection_failover_reset();
        START REPLICA;
        RESET PERSIST IF EXISTS replica_net_timeout;
        RESET PERSIST IF EXISTS skip_replica_start;

        """

    private static let primaryScript = """
        -- The first statement reports all waiting commits as done. With semisync_master.so, write master for source.
        SET GLOBAL rpl_semi_sync_source_enabled = OFF;
        SET GLOBAL read_only = OFF;
        RESET REPLICA ALL;
        RESET PERSIST IF EXISTS super_read_only;
        RESET PERSIST IF EXISTS skip_replica_start;
        RESET PERSIST IF EXISTS replica_net_timeout;
        RESET PERSIST IF EXISTS rpl_semi_sync_source_enabled;

        """

    /// The user that replicas log in as at the primary; nil for their former ones.
    let replicaUser: String?
    let printsSQL: Bool
    let dialogue: Dialogue
    /// Returns that user's password, and may ask for it.
    let readPassword: () throws(ToolError) -> String

    package init(replicaUser: String?, printsSQL: Bool, dialogue: Dialogue, readPassword: @escaping () throws(ToolError) -> String) {
        self.replicaUser = replicaUser
        self.printsSQL = printsSQL
        self.dialogue = dialogue
        self.readPassword = readPassword
    }

    package func run(_ client: AdminClient) async throws(ToolError) {
        let status: StatusAnswer
        do throws(ToolError) { status = try await client.get("/v1/status").decoded() } catch {
            guard printsSQL, error.code == .unreachable else { throw error }
            return printGeneralScript()
        }
        if printsSQL, !status.hasLeader || !status.hasHandover { return printGeneralScript() }
        try status.requireHandover(for: "leave")
        let answer = try await client.get("/v1/servers").decoded(ServersAnswer.self)
        if printsSQL, answer.servers.isEmpty { return printGeneralScript() }
        let servers =
            answer.servers.filter { $0.name != answer.primary.server } + answer.servers.filter { $0.name == answer.primary.server }
        let isUpstreamKnown = status.upstream.state == .running || status.upstream.host == nil || status.upstream.listens == true
        guard status.hasLeader, !servers.isEmpty || isUpstreamKnown else {
            throw ToolError(
                status.hasLeader ? .failure : .unreachable,
                "the cluster \(status.hasLeader ? "does not read from its upstream" : "has no leader"), so it is not known whether commits wait for it",
                hint: "see kingbus-ctl status; leave --print has the SQL for leaving by hand")
        }
        guard !servers.isEmpty || !status.upstream.semiSync || status.upstream.listens == true else {
            throw ToolError(
                .failure, "no server is registered, but the commits of \(status.upstream.host ?? "the upstream") wait for the cluster",
                hint: "run there: SET PERSIST rpl_semi_sync_source_enabled = OFF; or let its own replicas acknowledge, and run kingbus-ctl "
                    + "upstream acknowledge off")
        }
        var request = ServerLeaving()
        (request.replicaUser, request.dryRun) = (replicaUser, true)
        guard !printsSQL else {
            var text = "-- For the servers as they are now. Stop all nodes first, and fill in each password.\n"
            for server in servers {
                text +=
                    "\n-- On \(server.name):\n"
                    + (try await script(for: server, isPrimary: server.name == answer.primary.server, request, client))
            }
            dialogue.write(text)
            return
        }
        var plans: [(name: String, plan: HandoverAnswer)] = []
        for server in servers { plans.append((server.name, try await client.leave(server.name, request))) }
        let balancers = "load balancers that ask the nodes will refuse each server that has left; change them first"
        let changes = plans.flatMap { name, plan in plan.changes.map { "\(name): \($0)" } + ["\(name): remove it from the list"] }
        guard try dialogue.allows(changes, warnings: servers.isEmpty ? [] : [balancers]) else { return }
        request.dryRun = nil
        if servers.count > 1 {
            request.replicaPassword = try readPassword()
        }
        var warnings: [String] = []
        for server in servers {
            // A replica with the priority 0 may be delayed on purpose.
            if server.name != answer.primary.server, server.priority > 0, server.lagSeconds ?? 0 > 0 {
                try await client.waitUntilCaughtUp(server.name, report: dialogue.report)
            }
            do throws(ToolError) {
                warnings += try await client.leave(server.name, request).warnings.map { "\(server.name): \($0)" }
            } catch {
                if answer.automatic, (try? await client.get("/v1/servers").decoded(ServersAnswer.self))?.automatic != true {
                    dialogue.warn("automatic failover ends when the first replica has left; run leave again, or apply")
                }
                throw error
            }
            dialogue.report("\(server.name) has left")
        }
        let registered = servers.map(\.serverUUID)
        let readers = status.replicas.filter { !registered.contains($0.serverUUID ?? "") }.map(\.shownName)
        if !readers.isEmpty {
            warnings.append("these still read from the nodes, and need another source before you stop them: \(Wording.list(readers))")
        }
        try dialogue.print(result: ["left": servers.map(\.name), "warnings": warnings]) {
            warnings.map { "to do: \($0)\n" }.joined()
                + "no commit waits for the cluster; you can stop its nodes, and drop its MySQL user\n"
        }
    }

    private func script(for server: ServerStatus, isPrimary: Bool, _ request: ServerLeaving, _ client: AdminClient)
        async throws(ToolError) -> String
    {
        guard server.standing == .member else { return "-- It may have rows that no other server has. Give it a new copy of the data.\n" }
        do throws(ToolError) {
            let plan = try await client.leave(server.name, request)
            return (plan.statements.map { $0 + ";\n" } + plan.warnings.map { "-- to do: \($0.onOneLine)\n" }).joined()
        } catch {
            guard ["server_unreachable", "not_replicating", "lacks_transactions"].contains(error.apiCode) else { throw error }
            return "-- General SQL: \(error.message.onOneLine)\n" + (isPrimary ? Self.primaryScript : Self.replicaScript)
        }
    }

    private func printGeneralScript() {
        let heading = "-- The former settings are not known. Stop all nodes before you run this.\n"
        dialogue.write("\(heading)\n-- On each replica:\n\(Self.replicaScript)\n-- On the primary:\n\(Self.primaryScript)")
    }
}
