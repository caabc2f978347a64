import ArgumentParser
import ClusterAPI
import Common
import Terminal

struct LeaveCommand: CtlCommand {
    static let configuration = CommandConfiguration(
        commandName: "leave",
        abstract: "Gives all MySQL servers back: they replicate from the primary again, and no commit waits for the cluster.",
        discussion: """
            Change your load balancers first: the nodes' health checks refuse a server that has left.

            One replica after the other gets the primary as its source. A replica that cannot log in there goes back to the nodes, and the \
            command ends. Each server gets the variables, saved settings and plugins that it had before Kingbus. The cluster then only \
            listens, and you can stop its nodes. If the command is interrupted, run it again; kingbus-ctl apply takes the servers over again.

            The password of --replica-user is taken from --replica-password-file, else from the environment (KINGBUS_REPLICA_PASSWORD), or \
            the command asks for it.

            EXAMPLES
              kingbus-ctl -c shop leave --replica-user repl --replica-password-file repl.txt
              kingbus-ctl -c shop leave --print > leave.sql
            """
    )

    @OptionGroup var connection: ConnectionOptions
    @OptionGroup var confirmation: Confirmation

    @Option(
        help: ArgumentHelp(
            "The user that replicas log in as at the primary. (default: the one of each replica before Kingbus)", valueName: "user"))
    var replicaUser: String?

    @Option(help: ArgumentHelp("A file with the password of that user.", valueName: "file"))
    var replicaPasswordFile: String?

    @Flag(name: .customLong("print"), help: "Change nothing, and print the SQL for each server. If no node answers, it prints general SQL.")
    var printsSQL = false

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

    func run(_ client: AdminClient) async throws(ClusterError) -> CtlOutcome {
        let status: StatusAnswer
        do throws(ClusterError) { status = try await client.get("/v1/status").decoded() } catch {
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
            throw ClusterError(
                status.hasLeader ? .failure : .unreachable,
                "the cluster \(status.hasLeader ? "does not read from its upstream" : "has no leader"), so it is not known whether commits wait for it",
                hint: "see kingbus-ctl status; leave --print has the SQL for leaving by hand")
        }
        guard !servers.isEmpty || !status.upstream.semiSync || status.upstream.listens == true else {
            throw ClusterError(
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
            Terminal.write(Array(text.utf8))
            return .success
        }
        var plans: [(name: String, plan: HandoverAnswer)] = []
        for server in servers { plans.append((server.name, try await client.leave(server.name, request))) }
        let balancers = "load balancers that ask the nodes will refuse each server that has left; change them first"
        let changes = plans.flatMap { name, plan in plan.changes.map { "\(name): \($0)" } + ["\(name): remove it from the list"] }
        guard try confirmation.allows(changes, warnings: servers.isEmpty ? [] : [balancers], connection.output) else { return .success }
        request.dryRun = nil
        if servers.count > 1 {
            request.replicaPassword = try ReplicaLoginOptions.password(
                file: replicaPasswordFile, prompt: "Password of \(replicaUser ?? "the replicas' user") at the primary: ")
        }
        var warnings: [String] = []
        for server in servers {
            // A replica with the priority 0 may be delayed on purpose.
            if server.name != answer.primary.server, server.priority > 0, server.lagSeconds ?? 0 > 0 {
                try await client.waitUntilCaughtUp(server.name, report: report)
            }
            do throws(ClusterError) {
                warnings += try await client.leave(server.name, request).warnings.map { "\(server.name): \($0)" }
            } catch {
                if answer.automatic, (try? await client.get("/v1/servers").decoded(ServersAnswer.self))?.automatic != true {
                    warn("automatic failover ends when the first replica has left; run leave again, or apply")
                }
                throw error
            }
            report("\(server.name) has left")
        }
        let registered = servers.map(\.serverUUID)
        let readers = status.replicas.filter { !registered.contains($0.serverUUID ?? "") }.map(\.shownName)
        if !readers.isEmpty {
            warnings.append("these still read from the nodes, and need another source before you stop them: \(Wording.list(readers))")
        }
        try print(result: ["left": servers.map(\.name), "warnings": warnings]) {
            warnings.map { "to do: \($0)\n" }.joined()
                + "no commit waits for the cluster; you can stop its nodes, and drop its MySQL user\n"
        }
        return .success
    }

    private func script(for server: ServerStatus, isPrimary: Bool, _ request: ServerLeaving, _ client: AdminClient)
        async throws(ClusterError) -> String
    {
        guard server.standing == .member else { return "-- It may have rows that no other server has. Give it a new copy of the data.\n" }
        do throws(ClusterError) {
            let plan = try await client.leave(server.name, request)
            return (plan.statements.map { $0 + ";\n" } + plan.warnings.map { "-- to do: \($0.onOneLine)\n" }).joined()
        } catch {
            guard ["server_unreachable", "not_replicating", "lacks_transactions"].contains(error.reason) else { throw error }
            return "-- General SQL: \(error.message.onOneLine)\n" + (isPrimary ? Self.primaryScript : Self.replicaScript)
        }
    }

    private func printGeneralScript() -> CtlOutcome {
        let heading = "-- The former settings are not known. Stop all nodes before you run this.\n"
        Terminal.write(Array("\(heading)\n-- On each replica:\n\(Self.replicaScript)\n-- On the primary:\n\(Self.primaryScript)".utf8))
        return .success
    }
}

extension AdminClient {
    /// Gives one server back, or plans that.
    func leave(_ name: String, _ request: ServerLeaving) async throws(ClusterError) -> HandoverAnswer {
        try await insist("/v1/servers/\(Self.encoded(pathPart: name))/leave", request).decoded()
    }

    /// Removes a server from the list, and takes back what Kingbus has saved there if that is possible and safe.
    ///
    /// - Returns: what stays at the server.
    func remove(_ server: ServerStatus, isLast: Bool) async throws(ClusterError) -> [String] {
        var reason = "a node runs an older release"
        if try await get("/v1/status").decoded(StatusAnswer.self).hasHandover {
            var request = ServerLeaving()
            request.keepReplication = true
            do throws(ClusterError) {
                guard server.standing == .member, !server.reachedBy.isEmpty else {
                    throw ClusterError(
                        .failure, server.standing == .member ? "it does not answer" : "it is not a replica again",
                        reason: "server_unreachable")
                }
                return try await leave(server.name, request).warnings
            } catch {
                guard ["server_unreachable", "server_refuses", "not_replicating"].contains(error.reason) else { throw error }
                reason = error.message.split(separator: " was not given back: ").last.map(String.init) ?? error.message
            }
        }
        _ = try await delete("/v1/servers/\(Self.encoded(pathPart: server.name))")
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
