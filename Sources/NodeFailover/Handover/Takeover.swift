import Common
import LogFormat
import MySQLClient
import MySQLWire

/// What Kingbus changes at a server before it is registered: the plugins, and the source of a replica. It is a value without IO.
///
///     let takeover = Takeover(of: survey, role: .replica, isCandidate: true, clusterUUID: uuid)
///     try check(takeover.expected)
///     try await failover.perform(takeover, at: server)
package struct Takeover: Sendable {
    package enum Role: Sendable {
        case primary
        case replica
        /// A replica that has just got a copy of another server's data.
        case copy
        /// A former primary or a held server. Only the leader's tasks may start its replication.
        case returning
    }

    let survey: ServerSurvey
    let role: Role
    let plugins: [ServerPlugin]
    /// Whether its replication gets the nodes as its source, and is started.
    package let movesReplication: Bool

    /// - Parameters:
    ///   - isCandidate: whether it may become the primary.
    ///   - clusterUUID: the `server_uuid` with which the cluster serves replicas.
    package init(of survey: ServerSurvey, role: Role, isCandidate: Bool, clusterUUID: String) {
        (self.survey, self.role) = (survey, role)
        let facts = survey.facts
        let needsSemiSync = isCandidate && facts[Requirement.semiSyncSwitch] == nil
        let needsClone = !survey.plugins.contains(ServerPlugin.clone.name)
        plugins = role == .returning ? [] : (needsSemiSync ? [.semiSync] : []) + (needsClone ? [.clone] : [])
        let isAttached = facts.channel.map { $0.sourceUUID == clusterUUID && !$0.isRefused } ?? false
        movesReplication = role == .copy || role == .replica && !isAttached
    }

    /// The server as it will be afterwards.
    package var expected: ObservedServer {
        var facts = survey.facts
        if plugins.contains(.semiSync), facts.grants?.has("INSERT", database: "mysql", table: "plugin") != false {
            facts.variables[Requirement.semiSyncSwitch] = "OFF"
        }
        if movesReplication {
            var channel = facts.channel ?? ReplicationChannel()
            if facts.channel == nil { channel.filters = survey.replica.waitingFilters }
            (channel.sourceUUID, channel.usesGTIDs) = ("", true)
            facts.channels = facts.channels.filter { !$0.name.isEmpty } + [channel]
        }
        facts.checkRequirements()
        return facts
    }

    /// Each change as a phrase, with those that the registration makes.
    ///
    /// - Parameter isNew: whether the server is not registered yet.
    package func changes(isNew: Bool) -> [String] {
        var changes = plugins.map { "install the plugin \($0.name)" }
        if movesReplication {
            let source = survey.facts.channel.map { " instead of \($0.source)" } ?? ""
            changes.append("let it replicate from the nodes\(role == .copy ? "" : source), with a password that the cluster makes")
        }
        guard isNew else { return changes }
        if role == .primary {
            changes.append("let all its commits wait for a majority of the nodes, without a time limit")
            changes.append("let it start read-only; Kingbus opens it after each start")
        } else {
            changes.append("make it read-only, also after each start (super_read_only)")
        }
        return changes
    }
}

extension ServerSession {
    /// Each step can be repeated. If the replica cannot connect to the nodes, it gets its former source back.
    func perform(_ takeover: Takeover, _ login: NodeLogin?) throws(ServerTaskError) {
        let facts = takeover.survey.facts
        for plugin in takeover.plugins {
            // Only `servers add --clone` needs that one, and some builds of MySQL do not have it.
            do throws(ServerTaskError) { try runTogether(facts.despiteReadOnly([plugin.installation])) } catch {
                if plugin != .clone { throw error }
            }
        }
        guard takeover.movesReplication else { return }
        guard let login else { throw ServerTaskError(reason: "no node's MySQL port is known") }
        // It applies nothing while it waits for ACKs, and so STOP REPLICA would wait, too.
        if facts.waitsForACK { try run("SET PERSIST \(facts.name(of: Requirement.semiSyncSwitch)) = OFF") }
        try run("SET SESSION lock_wait_timeout = 3")
        try run("SET GLOBAL super_read_only = ON")
        if takeover.role == .copy {
            try runTogether(["skip_replica_start", "clone_valid_donor_list"].map { "RESET PERSIST IF EXISTS \($0)" })
        }
        let secret = try? run("SELECT User_password FROM mysql.slave_master_info WHERE Channel_name = ''")
        do throws(ServerTaskError) { try replicate(after: login.statements(at: takeover.survey.replica)) } catch {
            guard takeover.role == .replica, facts.isReplicating, takeover.survey.channel?.user != ClusterSettings.serverUser,
                let former = takeover.survey.channel, let secret, !secret.rows.isEmpty, let now = try? survey()
            else { throw error }
            let timeout = takeover.survey.formerSettings(asPrimary: false)?.variables[ServerSurvey.timeoutVariable]
            let statements =
                Handback.statements(setting: ServerSurvey.timeoutVariable, to: timeout, at: now.facts)
                + former.statements(at: now.replica, password: secret.text(row: 0, column: 0) ?? "")
            try runTogether(["STOP REPLICA"] + statements + ["START REPLICA"])
            throw ServerTaskError(reason: "\(error.reason); it replicates from \(former.source) again")
        }
    }

    func survey() throws(ServerTaskError) -> ServerSurvey {
        do throws(ClientError) { return try ServerSurvey(ObservedServer(of: connection), over: connection) } catch {
            throw ServerTaskError(reason: error.reason)
        }
    }
}
