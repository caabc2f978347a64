import ClusterAPI
import Common
import HTTPTypes
import LogFormat
import Logging
import MySQLClient
import MySQLWire
import NodeAdmin
import NodeBase
import NodeConsensus
import NodeFailover
import NodeStatus

/// Lets a replica of the nodes take over from an outside primary; see ``MoveRules``.
///
/// The cut-over is one entry of the log, which registers the replica and makes it the upstream. Before that entry, the replica stays
/// read-only, and the cluster reads from the outside primary. After it, the leader makes the replica writable, as after a promotion.
extension ServersAPI {
    /// `read_only` does not stop accounts with SUPER or CONNECTION_ADMIN. So the outside primary must also commit nothing for this long.
    private static let quietTime = Duration.seconds(1)
    /// A dry run warns of a next primary that lags by this many seconds.
    private static let notableLagSeconds: UInt64 = 5

    /// The outside primary at one moment.
    private struct Source: Sendable {
        var address: String
        var facts: ObservedServer
        var readAt: ContinuousClock.Instant
    }

    /// Lists the obstacles. Unless this is a dry run, it makes a server without any the primary.
    func moveIn(_ admission: ServerAdmission, _ preparation: ServerPreparation, wanted: WantedChannel) async throws(AdminError)
        -> HandoverAnswer
    {
        let isPrimary = preparation.asReplica != true
        var (answer, move) = (HandoverAnswer(), MoveAnswer())
        var source: Source?
        if isPrimary {
            do throws(AdminError) { source = try await readSource() } catch { move.upstreamObstacles = [error.text] }
        }
        if let source {
            move.upstreamObstacles = moveRules.obstacles(atSource: source.facts) + readingObstacles
            if source.facts.isReadOnly { move.finalGTIDSet = "\(source.facts.executed)" }
        }
        var found: ServerInventory?
        do throws(AdminError) { found = try await inventory(admission) } catch {
            var refusal = error
            if error.has(.accessDenied) { refusal.hint = "Run user.sql on it with sql_log_bin = 0, or correct the password-file." }
            move.obstacles = [refusal.text]
        }
        var takeover: Takeover?
        if let inventory = found {
            let plan = Takeover(
                of: inventory, role: isPrimary ? .primary : .replica, isCandidate: isPrimary || admission.server.priority > 0,
                clone: .wanted, clusterUUID: moveRules.clusterUUID, wanted: wanted, mayTune: true, replacesLogin: true)
            let harmless = try await harmlessTransactions(
                among: moveRules.errantTransactions(at: inventory.facts), at: inventory.facts, admission)
            let final = source.flatMap { $0.facts.isReadOnly ? $0.facts.executed : nil }
            move.serverID = inventory.facts.serverID
            move.obstacles =
                try await obstacles(to: plan, of: inventory.facts, admission, isPrimary: isPrimary)
                + moveRules.obstacles(at: inventory.facts, harmless: harmless, final: final)
            answer = HandoverAnswer(inventory)
            answer.changes = plan.changes(isNew: true) + (isPrimary ? [] : Self.covering(harmless))
            if isPrimary { addWarnings(about: inventory.facts, named: admission.server.name, to: &answer) }
            takeover = plan
        }
        (answer.move, answer.needsPreparation) = (move, true)
        guard preparation.dryRun != true else { return answer }
        let obstacles = move.upstreamObstacles.map { "the upstream: \($0)" } + move.obstacles
        guard obstacles.isEmpty, let source, let found, let takeover else {
            throw .notAdded(.serverSettings, obstacles.joined(separator: " "), hint: "")
        }
        answer.failure = try await cutOver(from: source, to: found, admission, takeover)
        return answer
    }

    // MARK: - Checks

    private var moveRules: MoveRules {
        let snapshot = committed.snapshot
        let known = snapshot.state.settings.upstream.facts
        return MoveRules(
            log: snapshot.state.executed, purged: snapshot.purged, clusterUUID: "\(snapshot.state.serverUUID)",
            clusterServerID: snapshot.state.serverID, sourceUUID: known["server_uuid"] ?? "",
            sourceServerID: known["server_id"].flatMap { UInt32($0) })
    }

    /// Why the cluster would not get the outside primary's last transactions.
    private var readingObstacles: [String] {
        let status = observer.clusterView().upstream
        guard status.state == .stopped || status.state == .blocked else { return [] }
        return [
            "the cluster is not reading from it"
                + (status.reason.map { ": \($0). See kingbus-ctl status." } ?? ". Run kingbus-ctl upstream start.")
        ]
    }

    /// Asks the outside primary about itself, with the account of the upstream. This changes nothing.
    private func readSource() async throws(AdminError) -> Source {
        let settings = committed.snapshot.state.settings.upstream
        guard settings.urls.count == 1, let url = try? MySQLURL(parsing: settings.urls[0]) else {
            throw AdminError(
                .conflict, code: .notUpstream, message: "it consists of \(settings.urls.count) servers",
                hint: "Specify only the primary, with kingbus-ctl upstream set.")
        }
        let password = (try? sealer.open(settings.sealedPassword, label: Sealer.serverPasswordLabel)) ?? []
        return try await onThread { () throws(AdminError) -> Source in
            do throws(ClientError) {
                let connection = try MySQLConnection(
                    to: settings.expectingIssuers(url), password: SecretBytes(password), options: ServerAdmission.options)
                return Source(address: url.address, facts: try ObservedServer(of: connection), readAt: .now)
            } catch {
                throw AdminError(
                    .conflict, code: .serverUnreachable, message: "Kingbus cannot check whether it accepts writes: \(error.reason)",
                    hint: "If it is lost, promote a new server manually; see by-hand.md in the manual.")
            }
        }
    }

    /// The obstacles that any new server could have, in the words of a move.
    private func obstacles(to takeover: Takeover, of facts: ObservedServer, _ admission: ServerAdmission, isPrimary: Bool)
        async throws(AdminError) -> [String]
    {
        let (state, rules) = (committed.snapshot.state, moveRules)
        var obstacles = admission.obstacles(in: takeover.expected, isFirst: isPrimary).map { MoveRules.obstacle($0, at: facts) }
        do throws(AdminError) { try state.settings.failover.regions.checkIsListed(admission.server.name) } catch {
            obstacles.append(error.text)
        }
        // Only a connection shows whether the server can read the files, and accepts the nodes' certificates.
        if !isPrimary, facts.channel != nil, takeover.changesTLS {
            obstacles.append(
                "its replication has not been tested with the tls settings. "
                    + "Apply the file without its servers, and run kingbus-ctl attach for this server again.")
        }
        guard facts.serverID != rules.sourceServerID else { return obstacles }
        let missing = rules.log.subtracting(facts.executed).subtracting(rules.purged)
        let skipped = try await transactions(
            among: missing.subtracting(missing.committed(at: rules.sourceUUID)), withServerID: facts.serverID)
        guard !skipped.isEmpty else { return obstacles }
        return obstacles + ["it skips transactions that carry its server_id: \(skipped.brief). \(MoveRules.copyHint)"]
    }

    private func addWarnings(about primary: ObservedServer, named name: String, to answer: inout HandoverAnswer) {
        var warnings = warnings(committed.snapshot.state.settings)
        if let lag = primary.channel?.lagSeconds, lag >= Self.notableLagSeconds {
            warnings.append((.serverSettings, "\(name) lags by \(lag) s; at the cut-over, writes pause until it has caught up"))
        }
        (answer.warnings, answer.warningCodes) = (warnings.map { $0.text }, warnings.map { $0.code.rawValue })
    }

    // MARK: - The cut-over

    /// - Returns: a warning if an optional change has failed.
    private func cutOver(from source: Source, to inventory: ServerInventory, _ admission: ServerAdmission, _ takeover: Takeover)
        async throws(AdminError) -> String?
    {
        guard source.facts.isReadOnly else {
            throw .notAdded(.serverWritable, "\(source.address) accepts writes", hint: "Make it read-only first.")
        }
        var admission = admission
        admission.identify(inventory.facts)
        try await remember(inventory.asWritable, admission)
        try await rememberTuning(of: takeover, inventory)
        let warning: String?
        do throws(NodeError) { warning = try await failover.perform(takeover, at: admission.server) } catch { throw .refusing(error) }
        try await startSyncing(inventory, admission)
        let found = try await onThread { [admission] () throws(AdminError) in try admission.inspect(isFirst: true) { _ in } }
        admission.record(found?.issuer)
        do throws(AdminError) { try await promote(admission, after: source) } catch {
            // After the other errors, the entry may be committed. The client repeats its request then.
            guard !error.has(.undecided), !error.has(.noLeader) else { throw error }
            var refusal = error
            do throws(NodeError) { try await failover.resumeReplication(at: admission.server) } catch {
                refusal.hint += " Its replication may be stopped (\(error)); run on it: START REPLICA."
            }
            throw refusal
        }
        logger.notice(
            "a MySQL server was registered, and takes over from the upstream",
            metadata: ["name": "\(admission.server.name)", "address": "\(admission.server.address)", "upstream": "\(source.address)"])
        return warning
    }

    /// Stops the server's replication, and registers it if the outside primary has committed nothing since its response `source`.
    private func promote(_ admission: ServerAdmission, after source: Source) async throws(AdminError) {
        let behind = AdminError.notAdded(
            .serverBehind, "it does not have all transactions of \(source.address) yet", hint: "Try again once it has caught up.")
        let stopped: GTIDSet?
        do throws(NodeError) { stopped = try await failover.stopReplication(at: admission.server, after: source.facts.executed) } catch {
            throw .refusing(error)
        }
        guard let executed = stopped else { throw behind }
        if !source.facts.isSuperReadOnly { try? await Task.sleep(until: source.readAt + Self.quietTime) }
        if let change = MoveRules.change(from: source.facts, to: try await readSource().facts) {
            throw .notAdded(
                .serverWritable, "\(source.address) is still in use: \(change)",
                hint: "read_only does not stop clients and scheduled events with SUPER or CONNECTION_ADMIN. Stop them, and try again.")
        }
        try await proposer.propose { [sealer] consensus, completion in
            try consensus.changeUpstream(
                { settings, log in
                    try settings.checkUpstreamIsFree()
                    guard log.subtracting(settings.upstream.acceptedLoss).isSubset(of: executed) else { throw behind }
                    try sealer.register(admission.server, in: &settings, at: UnixTime.now.seconds)
                }, completion: completion)
        }
    }
}

extension ServerInventory {
    /// The server as it would be if it had been a primary before Kingbus. Otherwise `leave` would let the primary start read-only.
    fileprivate var asWritable: ServerInventory {
        var inventory = self
        for name in ["read_only", "super_read_only"] {
            if facts[name] == "ON" || facts.persisted?[name] == "ON" { inventory.replica.facts.persisted?[name] = "OFF" }
            inventory.replica.facts.variables[name] = "OFF"
        }
        return inventory
    }
}

extension AdminError {
    /// As a line in a list of obstacles.
    fileprivate var text: String { message.withHint(hint) }

    fileprivate static func refusing(_ error: NodeError) -> AdminError {
        .notAdded(.serverRefuses, "\(error)", hint: "Try again once this error is resolved.")
    }
}
