import ClusterAPI
import Common
import Job
import LogFormat
import MySQLClient
import MySQLWire
import NodeBase

/// The part of the plan for the MySQL servers.
extension ApplyPlan {
    mutating func planServers(_ present: ServersAnswer) async throws(ToolError) {
        guard let wanted = file.servers else { return }
        let isFirst = present.servers.isEmpty
        if isFirst, try await planMove(to: wanted) { return }
        var plans: [(join: ServerJoin, plan: HandoverAnswer)] = []
        for (var addition, passwordFile) in wanted {
            let known = present.servers.first { $0.name == addition.name }
            guard let url = try? MySQLURL(parsing: addition.url).completed(by: tls.servers) else { continue }
            addition.url = url.withoutPassword
            let path = passwordFile ?? file.access.passwordFile
            let password = try await password(in: path, of: url.user, at: addition.name, isNeeded: known == nil)
            guard mayChange, known != nil || path == nil || password != nil else {
                addUnchecked((known?.differences(to: addition) ?? ["register it"]).map { "\(addition.name): \($0)" })
                continue
            }
            addition.password = password?.text
            var found = try await plan(addition, known: known, isFirst: isFirst)
            // A server that has missed a change of the password gets the new one only after Kingbus has logged in with the old one.
            if let unanswered = found?.plan, unanswered.serverUUID == nil, password?.age == .new {
                warnings.append(
                    "\(addition.name) does not respond, so the cluster keeps its stored password; run the command again when it responds")
                (isIncomplete, addition.password) = (true, nil)
                found = try await plan(addition, known: known, isFirst: isFirst)
            }
            if let found { plans.append(found) }
            let isSilent = known != nil && found != nil && found?.plan.serverUUID == nil
            if isSilent || found == nil && known?.url != addition.url { untestedServers.append(addition.name) }
            if isSilent { untestedReplicas.append(addition.name) }
        }
        if mayChange, plans.isEmpty, isIncomplete, tls.servers != status.tlsSettings.servers {
            throw ToolError(
                .failure, "no server is reachable with the new tls settings; \(warnings.last ?? "")",
                hint: "the certificate and key files must exist on all nodes")
        }
        if isFirst, plans.count == wanted.count, !plans.isEmpty {
            let primary = plans.remove(at: try Self.indexOfPrimary(plans.map { ($0.join.addition.name, $0.plan) }))
            for index in plans.indices { plans[index].plan = try await Self.plan(forReplica: plans[index], of: primary) }
            plans.insert((primary.join, try await primary.join.plan()), at: 0)
        }
        let listed = plans.compactMap(\.plan.serverUUID)
        warnings += plans.flatMap { $0.plan.readers ?? [] }.filter { !listed.contains($0.serverUUID ?? "") }.map(\.warning)
        for (join, plan) in plans {
            let known = present.servers.first { $0.name == join.addition.name }
            let changes = plan.changes + (known?.differences(to: join.addition) ?? [])
            addWarnings(of: plan)
            addsServer = addsServer || known == nil
            add(changes.map { "\(join.addition.name): \($0)" }) { () throws(ToolError) in try await join.waitForSemiSync(after: join.run())
            }
        }
        try planRemovals(of: present.servers.filter { server in !wanted.contains { $0.addition.name == server.name } }, present)
    }

    mutating func addWarnings(of plan: HandoverAnswer) {
        // The file may set the limit that the leader misses.
        let hasLimit = file.retention.retainBytes?.amount != nil || file.retention.retainAge?.amount != nil
        warnings += hasLimit ? plan.warningsBesidesRetention : plan.warnings
    }

    /// - Returns: nil for a registered server that cannot be compared. One broken server must not keep a person from changing the rest.
    private mutating func plan(_ addition: ServerAddition, known: ServerStatus?, isFirst: Bool) async throws(ToolError)
        -> (join: ServerJoin, plan: HandoverAnswer)?
    {
        let join = ServerJoin(addition: addition, client: client, report: report, replicationTLS: replicationTLS)
        do throws(ToolError) { return (join, try await join.plan(asReplica: isFirst)) } catch {
            var failure = error
            failure.message = "\(addition.name): \(error.message)"
            if error.has(.accessDenied), known != nil, addition.password != nil {
                failure.message = "\(addition.name) rejects the password in the password file, so the cluster keeps the stored password"
                failure.hint = "if the server is a delayed replica, run the command again after it has applied the password change"
            } else if error.has(.accessDenied) {
                failure.hint =
                    "run user.sql on the primary and wait until all replicas have applied it, or correct the password-file; "
                    + "for an empty server of the primary's release, use servers add --clone"
            }
            if error.has(.accessDenied), let known, known.role != .primary, known.standing == .member {
                failure.hint = "\(failure.hint ?? ""). \(AlertAnswer.snapshotHint(for: known.address).naming(cluster: status.clusterName))"
            }
            if error.has(.serverExists), let url = known?.url, url != addition.url {
                failure.hint = "it is registered as \(url); if the new server replaces it, use that URL in the file"
            }
            guard error.code == .failure, known != nil else { throw failure }
            warnings.append("\(failure)")
            if error.has(.serverRefuses) || error.has(.unknownIssuer) { untestedReplicas.append(addition.name) }
            isIncomplete = true
            return nil
        }
    }

    private mutating func planRemovals(of others: [ServerStatus], _ present: ServersAnswer) throws(ToolError) {
        if prunes, let primary = others.first(where: { $0.name == present.primary.server }) {
            throw ToolError(
                .failure, "\(primary.name) is the primary, but is not listed in the file",
                hint: "run kingbus-ctl switchover first (or failover, if \(primary.name) is down), or run kingbus-ctl leave")
        }
        if prunes { removed.formUnion(others.map(\.name)) }
        for server in others {
            planRemoval(of: server.name) { [client, report] () throws(ToolError) in
                for note in try await client.remove(server, isLast: false) { report("\(server.name): \(note)") }
            }
        }
    }

    /// The leader compares a replica with the cluster as it is now. So this step follows a change of the nodes or of TLS.
    mutating func planChannels(_ present: ServersAnswer) {
        guard changesChannels, present.servers.count > 1 else { return untestedReplicas.removeAll() }
        let away = present.servers.filter { server in
            let isRemoved = prunes && file.servers?.contains { $0.addition.name == server.name } == false
            return server.name != present.primary.server && !isRemoved
                && (server.role != .replica || untestedReplicas.contains(server.name))
        }.map(\.name)
        untestedReplicas = away
        warnings += away.map { (name: String) -> String in
            "\(name) is skipped when the replicas are reconfigured: it is not replicating, did not respond, or refused the check; "
                + "run the command again when kingbus-ctl servers list shows it as a replica without problems"
        }
        isIncomplete = isIncomplete || !away.isEmpty
        add(["replicas: apply the file's node list and TLS settings"]) { [client, report, replicationTLS] () throws(ToolError) in
            let answer = try await client.call(API.servers)
            for server in answer.servers where server.name != answer.primary.server && !away.contains(server.name) {
                let addition = ServerAddition(name: server.name, url: server.url)
                let join = ServerJoin(addition: addition, client: client, report: report, replicationTLS: replicationTLS)
                guard try await join.prepare().serverUUID != nil else { throw ToolError(.failure, "\(server.name) does not respond") }
            }
        }
    }

    /// The only server that accepts writes and does not replicate.
    ///
    /// - Throws: unless there is exactly one.
    static func indexOfPrimary(_ servers: [(name: String, plan: HandoverAnswer)]) throws(ToolError) -> Int {
        let found = servers.indices.filter { servers[$0].plan.writable && servers[$0].plan.sourceUUID == nil }
        guard found.count == 1 else {
            let writable = servers.filter(\.plan.writable)
            if writable.count == 1, let source = servers.first(where: { $0.plan.serverUUID == writable[0].plan.sourceUUID }) {
                throw ToolError(
                    .failure, "cannot determine the primary: only \(writable[0].name) is writable, but it replicates from \(source.name)",
                    hint: "if it is the primary, run on it: STOP REPLICA; RESET REPLICA ALL. Kingbus makes it a replica after a failover",
                    apiCode: .noPrimary)
            }
            let reason = found.isEmpty ? "no server in the file is" : "\(Wording.list(found.map { servers[$0].name })) are all"
            throw ToolError(
                .failure, "cannot determine the primary: \(reason) writable and not replicating",
                hint: "list one primary and its replicas; add an empty server later, with servers add --clone", apiCode: .noPrimary)
        }
        return found[0]
    }

    /// Finds a server of another replica set, or with errant transactions, before the primary's commits depend on the cluster.
    ///
    /// - Throws: unless the leader has found that the errant transactions change no data.
    private static func plan(
        forReplica replica: (join: ServerJoin, plan: HandoverAnswer), of primary: (join: ServerJoin, plan: HandoverAnswer)
    ) async throws(ToolError) -> HandoverAnswer {
        let errant = errantTransactions(of: replica.plan, besides: primary.plan)
        guard !errant.isEmpty else { return replica.plan }
        do throws(ToolError) { return try await replica.join.plan(asReplica: true, errant: errant) } catch {
            guard error.has(.ownTransactions) else { throw error }
        }
        throw ToolError(
            .failure, "\(replica.join.addition.name) has transactions that \(primary.join.addition.name) does not have: \(errant.brief)",
            hint: "if it belongs to this replica set, omit it from the file, and add it later with servers add --clone. "
                + "\(CloneDonors.condition) If these transactions change no data, you can instead inject an empty transaction "
                + "for each GTID on the primary",
            apiCode: .ownTransactions)
    }

    static func errantTransactions(of replica: HandoverAnswer, besides primary: HandoverAnswer) -> GTIDSet {
        let executed = [replica, primary].map { (try? GTIDSet(parsing: $0.executedGTIDSet)) ?? GTIDSet() }
        // The primary has committed more since its answer.
        return executed[0].subtracting(executed[1]).subtracting(executed[0].committed(at: primary.serverUUID ?? ""))
    }
}
