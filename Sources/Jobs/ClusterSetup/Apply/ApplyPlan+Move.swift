import ClusterAPI
import Common
import Job
import LogFormat
import MySQLClient
import MySQLWire
import NodeBase

/// The part of the plan for a move: the cluster reads from an outside primary, and the servers of the file take over from it.
extension ApplyPlan {
    typealias PlannedServer = (join: ServerJoin, plan: HandoverAnswer)

    /// Call this only if no server is registered.
    ///
    /// - Returns: false if this is not a move, because the cluster has no upstream or the file lists it.
    /// - Throws: if a dry run cannot log in; or if this is not a dry run, and the outside primary accepts writes.
    mutating func planMove(to wanted: [(addition: ServerAddition, passwordFile: String?)]) async throws(ToolError) -> Bool {
        guard isUpgraded, !wanted.isEmpty, let host = status.upstream.host else { return false }
        let source = "\(HostPort(host: host, port: status.upstream.port ?? MySQLURL.defaultPort))"
        let listed = wanted.compactMap { try? MySQLURL(parsing: $0.addition.url).address }
        guard !listed.contains(source) else { return false }
        let upstreams = try await client.call(API.upstream).urls.compactMap { try? MySQLURL(parsing: $0).address }
        guard !upstreams.contains(where: listed.contains) else { return false }
        var servers: [PlannedServer] = []
        for case (var addition, let passwordFile) in Self.orderOfMove(wanted) {
            guard let url = try? MySQLURL(parsing: addition.url).completed(by: tls.servers) else { continue }
            let path = passwordFile ?? file.access.passwordFile
            let password = try await password(in: path, of: url.user, at: addition.name, isNeeded: true)
            guard mayChange, path == nil || password != nil else {
                throw ToolError(
                    .failure,
                    "the move from \(source) was not checked for obstacles: "
                        + (mayChange ? "\(path ?? "") does not exist" : "the read token is not sufficient"),
                    hint: "repeat the dry run with the admin token and the password-file")
            }
            (addition.url, addition.password) = (url.withoutPassword, password?.text)
            let join = ServerJoin(addition: addition, client: client, report: report, replicationTLS: replicationTLS, isMovingIn: true)
            let plan = try await join.plan(asReplica: !servers.isEmpty)
            // The file may have another address of the upstream.
            guard plan.serverUUID == nil || plan.serverUUID != status.upstream.serverUUID else { return false }
            servers.append((join, plan))
        }
        guard let primary = servers.first else { return false }
        obstacles = Self.obstacles(of: servers.map { ($0.join.addition.name, $0.plan) }, source: source).map {
            $0.naming(cluster: status.clusterName)
        }
        if obstacles.isEmpty { try planCutOver(from: source, to: primary, replicas: servers.dropFirst().map(\.self)) }
        return true
    }

    /// The next primary comes first: the first server with the highest priority.
    static func orderOfMove(_ servers: [(addition: ServerAddition, passwordFile: String?)])
        -> [(addition: ServerAddition, passwordFile: String?)]
    {
        let priorities = servers.map { $0.addition.priority?.value ?? RegisteredServer.defaultPriority }
        guard let index = priorities.max().flatMap(priorities.firstIndex) else { return servers }
        var others = servers
        return [others.remove(at: index)] + others
    }

    /// What the leader has found at the outside primary and at each server, and what only a comparison of the servers shows.
    static func obstacles(of servers: [(name: String, plan: HandoverAnswer)], source: String) -> [String] {
        var obstacles = servers.flatMap { $0.plan.move?.upstreamObstacles ?? [] }.map { "\(source): \($0)" }
        for (index, server) in servers.enumerated() {
            var own = server.plan.move?.obstacles ?? []
            if let uuid = server.plan.serverUUID, let twin = servers[..<index].first(where: { $0.plan.serverUUID == uuid }) {
                own.append("it has the same server_uuid as \(twin.name). If it is another server, delete its auto.cnf, and restart it.")
            }
            if let id = server.plan.move?.serverID, let twin = servers[..<index].first(where: { $0.plan.move?.serverID == id }) {
                own.append("it has the same server_id as \(twin.name). Give it another one with SET PERSIST, and restart its replication.")
            }
            obstacles += own.map { "\(server.name): \($0)" }
        }
        return obstacles
    }

    private mutating func planCutOver(from source: String, to primary: PlannedServer, replicas: [PlannedServer]) throws(ToolError) {
        let name = primary.join.addition.name
        if primary.plan.move?.finalGTIDSet == nil {
            guard isDryRun else {
                throw ToolError(
                    .failure, "nothing was changed: \(source) accepts writes, so \(name) would be a second primary",
                    hint: "if \(source) stays the primary, list it in the file. To move to \(name), check with --dry-run, "
                        + "and then make \(source) read-only; see move-in.md in the manual", apiCode: .serverWritable)
            }
            warnings.append("\(source) accepts writes; apply refuses until it is read-only")
        }
        addsServer = true
        addWarnings(of: primary.plan)
        let changes = ["make it the primary instead of \(source), once it has all transactions"] + primary.plan.changes
        add(changes.map { "\(name): \($0)" }) { [status, report] () throws(ToolError) in
            try await Self.waitForBacklog(of: primary, status)
            try await primary.join.waitForSemiSync(after: primary.join.run())
            report("\(name) is the primary; point the application at the proxy, and keep \(source) read-only")
        }
        for (join, plan) in replicas {
            add(plan.changes.map { "\(join.addition.name): \($0)" }) { () throws(ToolError) in try await join.run() }
        }
    }

    /// Waits here and not in the leader, so that no cut-over follows long after an operator has interrupted the command.
    private static func waitForBacklog(of primary: PlannedServer, _ status: StatusAnswer) async throws(ToolError) {
        let wanted = try status.set(primary.plan.move?.finalGTIDSet ?? "")
        var executed = primary.plan.executedGTIDSet
        try await ServerJoin.waitWhileCatchingUp(primary.join.addition.name, report: primary.join.report) {
            () async throws(ToolError) -> (UInt64?, String?) in
            guard try !wanted.isSubset(of: status.set(executed)) else { return (0, nil) }
            let plan = try await primary.join.plan()
            executed = plan.executedGTIDSet
            return (try wanted.subtracting(status.set(executed)).count, plan.move?.obstacles.first)
        }
    }
}
