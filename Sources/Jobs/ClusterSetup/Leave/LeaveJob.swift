import ClusterAPI
import Common
import Job
import LogFormat

/// `leave`: gives all servers back.
package struct LeaveJob: PlannedJob {
    private let client: AdminClient
    private let status: StatusAnswer
    private let answer: ServersAnswer
    private let changes: [String]
    private let replicaUser: String?
    private let readPassword: () throws(ToolError) -> String

    /// - Parameters:
    ///   - replicaUser: the user that replicas log in as at the primary; nil for their former ones.
    ///   - readPassword: returns that user's password, and may ask for it.
    package init(_ client: AdminClient, replicaUser: String?, readPassword: @escaping () throws(ToolError) -> String)
        async throws(ToolError)
    {
        let status = try await client.call(API.status)
        let answer = try await client.call(API.servers)
        let servers = answer.leavingOrder
        let isUpstreamKnown = status.upstream.state == .running || status.upstream.host == nil || status.upstream.listens == true
        guard status.hasLeader, !servers.isEmpty || isUpstreamKnown else {
            throw ToolError(
                status.hasLeader ? .failure : .unreachable,
                "the cluster \(status.hasLeader ? "is not reading from its upstream" : "has no leader"), "
                    + "so it is unknown whether commits wait for its semi-sync ACKs",
                hint: "see kingbus-ctl status; leave --print prints the SQL to detach the servers manually")
        }
        guard !servers.isEmpty || !status.upstream.semiSync || status.upstream.listens == true else {
            throw ToolError(
                .failure,
                "no server is registered, but commits on \(status.upstream.host ?? "the upstream") wait for the cluster's semi-sync ACKs",
                hint: "run on that server: SET PERSIST rpl_semi_sync_source_enabled = OFF; or enable semi-sync on its own replicas, and "
                    + "run kingbus-ctl upstream acknowledge off")
        }
        var request = ServerLeaving()
        (request.replicaUser, request.dryRun) = (replicaUser, true)
        var changes: [String] = []
        for server in servers {
            let plan = try await client.leave(server.name, request)
            changes += (plan.changes + ["unregister it"]).map { "\(server.name): \($0)" }
        }
        (self.client, self.status, self.answer, self.changes, self.replicaUser) = (client, status, answer, changes, replicaUser)
        self.readPassword = readPassword
    }

    package func propose(in dialogue: Dialogue) throws(ToolError) -> Bool {
        let balancers = "load balancers that use the nodes' health checks will mark each detached server as down; reconfigure them first"
        let proxies = status.proxies.map {
            "these proxies will send all clients to \(answer.primary.server ?? "the last primary"), and not follow later primary changes: "
                + $0.map(\.name).joined(separator: ", ")
        }
        return try dialogue.allows(changes, warnings: answer.servers.isEmpty ? [] : [balancers, proxies].compactMap(\.self))
    }

    package func perform(in dialogue: Dialogue) async throws(ToolError) {
        let servers = answer.leavingOrder
        var request = ServerLeaving()
        request.replicaUser = replicaUser
        if servers.count > 1 { request.replicaPassword = try readPassword() }
        var warnings: [String] = []
        for server in servers {
            // A replica with the priority 0 may be delayed on purpose.
            if server.name != answer.primary.server, server.priority > 0, server.lagSeconds ?? 0 > 0 {
                try await client.waitUntilCaughtUp(server.name, report: dialogue.report)
            }
            do throws(ToolError) {
                warnings += try await client.leave(server.name, request).warnings.map { "\(server.name): \($0)" }
            } catch {
                if answer.automatic, (try? await client.call(API.servers))?.automatic != true {
                    dialogue.warn(
                        "automatic failover was disabled when the first replica was detached; run leave again to finish, "
                            + "or kingbus-ctl apply to return the servers to Kingbus")
                }
                throw error
            }
            dialogue.report("\(server.name) is detached from Kingbus")
        }
        let registered = servers.map(\.serverUUID)
        let others = status.replicas.filter { !registered.contains($0.serverUUID ?? "") }
        if others.contains(where: { $0.user == ClusterSettings.serverUser }) {
            warnings.append(
                "a binlog client still logs in as \(ClusterSettings.serverUser); revoke that access with kingbus-ctl users remove")
        } else {
            // Each copy of a server's data has its password.
            try await client.requestWithRetries(API.removeUser(ClusterSettings.serverUser), NoParameters())
        }
        let readers = others.map(\.shownName)
        if !readers.isEmpty {
            warnings.append("point these binlog clients at another source before you stop the nodes: \(Wording.list(readers))")
        }
        try dialogue.print(result: ["left": servers.map(\.name), "warnings": warnings]) {
            warnings.map { "to do: \($0)\n" }.joined()
                + "commits no longer wait for the cluster; you can stop the nodes, and drop the Kingbus MySQL account\n"
        }
    }
}

extension ServersAnswer {
    /// The replicas, and then the primary.
    var leavingOrder: [ServerStatus] { servers.filter { $0.name != primary.server } + servers.filter { $0.name == primary.server } }
}
