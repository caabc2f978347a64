import ClusterAPI
import Common
import HTTPTypes
import LogFormat
import Logging
import MySQLClient
import NodeAdmin
import NodeBase
import NodeConsensus
import NodeFailover

/// Gives a server back: marks it in the log, so that no task sets anything again, changes it, and only then removes it from the list.
extension ServersAPI {
    func giveBack(_ name: String, _ leaving: ServerLeaving) async throws(AdminError) -> HandoverAnswer {
        let requests = leaving.dryRun == true ? leavingPlans : handovers
        return try await requests.performAlone(.leaving(name, leaving)) { () throws(AdminError) in try await release(name, leaving) }
    }

    private func release(_ name: String, _ leaving: ServerLeaving) async throws(AdminError) -> HandoverAnswer {
        let state = committed.snapshot.state
        // The answer to an earlier request may have been lost.
        guard let server = state.settings.failover[name] else { return HandoverAnswer() }
        let (keepsReplication, isPrimary) = (leaving.keepReplication == true, state.settings.failover.openPrimary?.name == name)
        var trial = state.settings
        // The plan of the primary is asked for while it still has replicas.
        guard trial.setLeaving(true, of: name) || leaving.dryRun == true && !keepsReplication else { throw .isPrimary(name) }
        if let objection = ReplicaPassword.objection(toByteCount: leaving.replicaPassword?.utf8.count ?? 0) { throw .badRequest(objection) }
        let inventory: ServerInventory
        do throws(NodeError) { inventory = try await failover.inventory(server) } catch {
            let hint = Self.hint("Check that the server is running and that Kingbus can log in, and try again.", orRemove: name)
            throw .notGivenBack(name, "\(error)", code: .serverUnreachable, hint: hint)
        }
        try await check(server, inventory.facts, keepsReplication: keepsReplication, state)
        let handback = Handback(
            of: server, inventory, in: state.settings, keepsReplication: keepsReplication, user: leaving.replicaUser,
            clusterUUID: "\(state.serverUUID)")
        var answer = HandoverAnswer(inventory)
        (answer.changes, answer.warnings, answer.statements) = (handback.changes, handback.warnings, handback.script)
        let dropsAccount = isPrimary && !keepsReplication ? await failover.hasProxyAccount(at: server) : false
        if dropsAccount {
            answer.changes.append("drop the account \(ProxyAccount.user)")
            answer.statements = handback.script + [ProxyAccount.dropStatement]
        }
        guard leaving.dryRun != true else { return answer }
        try await proposer.change { [sealer] settings in
            guard settings.setLeaving(true, of: name) else { throw AdminError.isPrimary(name) }
            if !keepsReplication { try sealer.makeServerLogin(in: &settings) }
        }
        if !keepsReplication {
            try await endReplication(
                of: server, handback, isPrimary: isPrimary,
                password: leaving.replicaPassword)
        }
        do throws(NodeError) { if let warning = try await failover.restore(handback, at: server) { answer.warnings.append(warning) } } catch
        {
            throw .notGivenBack(name, "\(error)")
        }
        // Commits wait for no ACK by now, and the replicas read from this server.
        do throws(NodeError) { if dropsAccount { try await failover.dropProxyAccount(at: server) } } catch {
            answer.warnings.append("the account \(ProxyAccount.user) remains (\(error)); run on it: \(ProxyAccount.dropStatement)")
        }
        try await proposer.change { settings in
            guard settings.failover[name]?.isLeaving != false, settings.unregister(name) else {
                throw AdminError.registeredAgain(name)
            }
            if !server.mayLackRows(inventory.facts) { settings.failover.forgetRemoval(of: server.serverUUID) }
            if isPrimary, !keepsReplication { settings.formerSettings = [] }
        }
        logger.notice("a MySQL server was detached from Kingbus", metadata: ["name": "\(name)", "address": "\(server.address)"])
        return answer
    }

    private static func hint(_ remedy: String, orRemove name: String) -> String {
        "\(remedy) To continue without this server, run kingbus-ctl servers remove \(name)."
    }

    private func check(_ server: RegisteredServer, _ facts: ObservedServer, keepsReplication: Bool, _ state: LogState)
        async throws(AdminError)
    {
        let (name, settings) = (server.name, state.settings.failover)
        // It must go on starting read-only: it may have rows that no other server has, and clients that take it for the primary.
        guard server.standing == .member else {
            throw .notGivenBack(
                name, "it has not rejoined as a replica (state: \(server.standing))", code: .notReplicating,
                hint: Self.hint("Try again once it has rejoined; kingbus-ctl status shows what it needs.", orRemove: name))
        }
        // Nothing would keep its clients away afterwards.
        guard server.durability != .suspect else {
            throw .notGivenBack(
                name, Durability.suspicion, hint: "kingbus-ctl status shows how to re-clone it, or how to accept the risk.")
        }
        guard !keepsReplication else { return }
        guard settings.primary?.step == .open, let primary = settings.openPrimary else {
            throw .notGivenBack(name, "a primary change is in progress", code: .changeInProgress, hint: "Try again when it has finished.")
        }
        if primary.name == name {
            let lost = state.executed.subtracting(state.lost).subtracting(state.settings.upstream.acceptedLoss).subtracting(facts.executed)
            guard !facts.isYetToBeMadeWritable || lost.isEmpty else {
                throw .notGivenBack(name, "it has lost transactions: \(lost.brief)", hint: "See kingbus-ctl status.")
            }
        } else if !server.isLeaving, facts.channel?.isApplying != true {
            throw .notGivenBack(
                name, "its replication SQL thread is not running", code: .notReplicating,
                hint: Self.hint("Start its replication, and try again.", orRemove: name))
        } else if let purged = try? await failover.inventory(primary).facts.purged.subtracting(facts.executed), !purged.isEmpty {
            // It loses its relay log with its source.
            throw .notGivenBack(
                name, "\(primary.name) has purged transactions that \(name) has not applied yet: \(purged.brief)", code: .lacksTransactions,
                hint: Self.hint("Try again once \(name) has applied them.", orRemove: name))
        }
    }

    /// Lets a replica read from the primary, or ends the primary's waiting for the cluster. If that fails, the server stays.
    private func endReplication(of server: RegisteredServer, _ handback: Handback, isPrimary: Bool, password: String?)
        async throws(AdminError)
    {
        let refusal: String?
        do throws(NodeError) {
            refusal =
                isPrimary
                ? try await failover.stopWaitingForACKs(handback, at: server)
                : try await failover.moveToPrimary(handback, at: server, password: password ?? "")
        } catch { throw .notGivenBack(server.name, "\(error)") }
        if let refusal {
            // An earlier attempt may have made the cluster a listener.
            try await proposer.change { if $0.setLeaving(false, of: server.name), isPrimary { $0.upstream.setAcknowledging(.on) } }
            let hint =
                isPrimary ? "See kingbus-ctl status." : "Check --replica-user, its password, and that it can log in from that server."
            throw .notGivenBack(server.name, refusal, hint: hint)
        }
        try await proposer.change { settings in
            guard settings.failover[server.name]?.isLeaving != false else { throw AdminError.registeredAgain(server.name) }
            // Another primary would leave the replicas behind that read from this one.
            settings.failover.isAutomatic = false
            if isPrimary { settings.upstream.setAcknowledging(.off) }
        }
    }
}

extension AdminError {
    fileprivate static func registeredAgain(_ name: String) -> AdminError {
        notGivenBack(name, "it was registered again in the meantime", code: .changeInProgress, hint: "")
    }

    fileprivate static func notGivenBack(
        _ name: String, _ reason: String, code: APIErrorCode = .serverRefuses, hint: String = "Try again once this error is resolved."
    ) -> AdminError {
        AdminError(.conflict, code: code, message: "\(name) was not given back: \(reason)", hint: hint)
    }
}
