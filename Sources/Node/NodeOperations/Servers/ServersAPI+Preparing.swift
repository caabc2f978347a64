import ClusterAPI
import Common
import LogFormat
import MySQLClient
import NodeAdmin
import NodeBase
import NodeConsensus
import NodeFailover
import NodeStatus
import NodeUpstream

/// Takes a server over: checks it as it will be afterwards, notes its settings in the log, and only then changes it.
extension ServersAPI: HandoverBackend {
    /// How long the log may need to get what a replica has got directly from the primary.
    private static let arrivalTime = Duration.seconds(1)

    func prepareServer(_ name: String, _ preparation: ServerPreparation) async throws(AdminError) -> HandoverAnswer {
        guard preparation.dryRun != true else { return try await prepare(name, preparation) }
        return try await handovers.performAlone(.preparation(name, preparation)) { () throws(AdminError) in
            try await prepare(name, preparation)
        }
    }

    private func prepare(_ name: String, _ preparation: ServerPreparation) async throws(AdminError) -> HandoverAnswer {
        let (isCopy, isDryRun) = (preparation.copied == true, preparation.dryRun == true)
        guard isDryRun || preparation.asReplica != true else { throw .badRequest("\"as_replica\" requires \"dry_run\"") }
        var wanted = failover.wantedChannel
        if let options = preparation.replicationTLS {
            do throws(CodecError) { wanted.tls = try LinkTLS(options: options) } catch {
                throw .badRequest("\"replication_tls\": \(error.reason)")
            }
        }
        var addition = ServerAddition(
            name: name, url: preparation.url, password: preparation.password, priority: preparation.priority?.value)
        addition.issuer = preparation.issuer
        var admission = try await admission(of: addition)
        guard preparation.findIssuer != true else {
            var answer = HandoverAnswer()
            answer.newIssuer = try await onThread { [admission] () throws(AdminError) in try admission.newIssuer() }?.text
            return answer
        }
        if preparation.movingIn == true, committed.snapshot.state.settings.failover.servers.isEmpty {
            return try await moveIn(admission, preparation, wanted: wanted)
        }
        let passwordChange = admission.changesPassword ? ["store its new password"] : []
        guard let inventory = try await inventory(admission) else {
            guard !isCopy else { throw .notAdded(.serverUnreachable, "it does not respond", hint: "Start it, and try again.") }
            var answer = HandoverAnswer()
            answer.changes = passwordChange
            return answer
        }
        let settings = committed.snapshot.state.settings
        let role = role(of: admission, inventory.facts, isCopy: isCopy, asReplica: preparation.asReplica == true, settings.failover)
        if role == .copy { admission.forgetPredecessor() }
        if preparation.donor == true, role == .replica { try settings.failover.checkDonor(name, serverUUID: inventory.facts.serverUUID) }
        // A copy without a model gets no record of its former settings.
        let isReversible = role != .copy || settings.model(for: admission.server) != nil
        let takeover = Takeover(
            of: inventory, role: role, isCandidate: role == .primary || admission.server.priority > 0,
            clone: preparation.donor == true ? .required : admission.known == nil ? .wanted : .unneeded,
            clusterUUID: "\(committed.snapshot.state.serverUUID)", wanted: wanted,
            mayTune: admission.known == nil && isReversible,
            replacesLogin: admission.known == nil && (preparation.movingIn == true || committed.snapshot.state.hasMovedIn))
        guard preparation.replicationTLS == nil || !takeover.leavesTLSUntested else {
            throw .notAdded(
                .serverRefuses, "its replication is stopped, so the new TLS options cannot be tested", hint: "Run on it: START REPLICA")
        }
        var answer = HandoverAnswer(inventory)
        answer.readers = inventory.readers.besides(committed.snapshot.state).map {
            ReaderAnswer(serverUUID: $0.serverUUID.isEmpty ? nil : $0.serverUUID, warning: "\($0.risk(at: name)). \($0.advice)")
        }
        answer.changes = takeover.changes(isNew: admission.known == nil) + passwordChange
        // Only a new server and a copy get durable settings.
        let risks = takeover.warnings + (admission.known != nil && role != .copy ? Self.syncWarnings(inventory.facts) : [])
        answer.warnings = risks.map { "\(name): \($0)" }
        answer.warningCodes = risks.map { _ in HandoverAnswer.WarningCode.serverSettings.rawValue }
        if admission.known?.isLeaving == true { answer.changes.append("resume managing it") }
        if role == .replica, settings.failover.servers.isEmpty {
            try admission.checkSettings(takeover.expected, isFirst: false, serverIDs: [:])
            if let errant = try preparation.errantGTIDSet.map({ (text) throws(AdminError) in
                try GTIDSet(parsing: text, of: "errant_gtid_set")
            }) {
                let harmless = try await harmlessTransactions(among: errant, at: inventory.facts, admission)
                try admission.checkErrant(errant.subtracting(harmless), at: inventory.facts)
                answer.changes += Self.covering(harmless)
            }
            answer.needsPreparation = true
            return answer
        }
        answer.changes += Self.covering(try await check(inventory, as: takeover.expected, admission, isCopy: role == .copy))
        answer.needsPreparation =
            (try? admission.check(inventory.facts, settings, log: inventory.facts.executed, serverIDs: serverIDs)) == nil
        if role == .primary, admission.known == nil {
            try checkBinlogs(of: inventory.facts)
            let warnings = warnings(settings)
            (answer.warnings, answer.warningCodes) = (warnings.map { $0.text }, warnings.map { $0.code.rawValue })
        }
        guard !isDryRun else { return answer }
        try await remember(inventory, admission, isCopy: role == .copy)
        admission.identify(inventory.facts)
        guard committed.snapshot.state.settings.failover.primary == settings.failover.primary else {
            throw .notAdded(.changeInProgress, "a primary change is in progress", hint: "Try again when it has finished.")
        }
        try await rememberTuning(of: takeover, inventory)
        if role == .copy { try await startSyncing(inventory, admission) }
        // The nodes refuse a held server that has more than they have, as after a FLUSH, one with unchecked GTIDs, and an uncompared
        // one. The copy has ended the reason for that.
        let isRefused =
            settings.failover[name].map { $0.standing != .member || !$0.unchecked.isEmpty || settings.failover.isUncompared($0.serverUUID) }
            == true
        if role == .copy, inventory.facts.hasUnfinishedCopy, isRefused {
            try await replace(with: admission.server, inventory.facts, keepsMaintenance: true)
        }
        do throws(NodeError) { answer.failure = try await failover.perform(takeover, at: admission.server) } catch {
            throw .notAdded(
                .serverRefuses, "\(error)",
                hint: "If the server cannot reach the Kingbus nodes, check the network and the nodes' --mysql-advertise. "
                    + "If it uses SOURCE_SSL_CA, that file must contain the nodes' CA.")
        }
        if role == .copy { try await replace(with: admission.server, inventory.facts) }
        // A dump that began without the plugin cannot acknowledge commits.
        if role == .primary { upstream.checkServerInUse() }
        return answer
    }

    private func role(of admission: ServerAdmission, _ facts: ObservedServer, isCopy: Bool, asReplica: Bool, _ failover: FailoverSettings)
        -> Takeover.Role
    {
        guard let primary = failover.primary else { return asReplica ? .replica : .primary }
        if primary.server == admission.server.name, primary.step != .closed { return .primary }
        guard !isCopy else { return .copy }
        guard let known = admission.known else { return .replica }
        guard !known.isLeaving || !facts.isReadOnly && facts.channel == nil else { return .leaving }
        let isInMaintenance = ["", known.name].contains { failover.maintenance(of: $0, at: UnixTime.now.seconds) != nil }
        // A person may have promoted one that accepts writes.
        let isReplica =
            facts.isReadOnly
            || facts.isReplicating && facts.executed.committed(at: facts.serverUUID).isSubset(of: committed.snapshot.state.executed)
        return known.standing == .member && isReplica && !isInMaintenance && primary.step == .open ? .replica : .untouched
    }

    /// The risk at a registered server whose syncs an operator has relaxed, now or for its next start.
    static func syncWarnings(_ facts: ObservedServer) -> [String] {
        guard case let names = facts.relaxedSyncVariables, !names.isEmpty else { return [] }
        return [
            "it does not sync each commit, so it is suspect (it may be missing rows) after any crash; "
                + "run on it: SET \(names.map { "PERSIST \($0) = 1" }.joined(separator: ", "))"
        ]
    }

    /// What a person should know before the commits of the first server wait for the cluster.
    func warnings(_ settings: ClusterSettings) -> [(code: HandoverAnswer.WarningCode, text: String)] {
        let voters = observer.clusterView().membership.members.count { $0.role != .learner }
        let few =
            "the cluster has only \(voters) voting member\(voters == 1 ? "" : "s"), so all commits block while one node is down; use three"
        var warnings: [(code: HandoverAnswer.WarningCode, text: String)] = []
        if voters < 3 { warnings.append((.fewVoters, few)) }
        if let text = settings.retentionWarning { warnings.append((.noRetention, text)) }
        return warnings
    }

    // MARK: - Checks

    /// After a restart, a primary is opened only when the log has all its transactions.
    private func checkBinlogs(of primary: ObservedServer) throws(AdminError) {
        let state = committed.snapshot.state
        guard state.epoch > 0, case let purged = primary.purged.subtracting(state.executed), !purged.isEmpty else { return }
        throw .notAdded(
            .lacksTransactions, "it has purged transactions that are not in the cluster log: \(purged.brief)",
            hint: "Skip them with kingbus-ctl upstream skip, or start with a new cluster.")
    }

    /// Those transactions of a replica itself whose events show that they change no data.
    func harmlessTransactions(among gtids: GTIDSet, at facts: ObservedServer, _ admission: ServerAdmission)
        async throws(AdminError) -> GTIDSet
    {
        // A copy of the primary has no source yet.
        guard facts.channel != nil || facts.hasUnfinishedCopy else { return GTIDSet() }
        var server = admission.server
        server.serverUUID = facts.serverUUID
        return try await ownTransactions.among(gtids.committed(at: facts.serverUUID), at: facts.serverUUID) {
            [server] (own) async throws(AdminError) in
            do throws(NodeError) {
                let errant = try await failover.errantTransactions(of: server, among: own, readingTime: HarmlessTransactions.readingTime)
                return errant.gtids.subtracting(errant.changing).subtracting(errant.unread)
            } catch {
                throw AdminError.notAdded(
                    .serverUnreachable, "failed to read the errant transactions \(own.brief) from \(server.name): \(error)",
                    hint:
                        "Try again. If the error persists, re-clone the server with --clone.\(admission.donors.caveat(for: facts.release))")
            }
        }
    }

    /// Refuses a server that has the rows of transactions which the log has as empty ones. It may have been removed while it was down.
    private func checkCovers(at facts: ObservedServer, _ admission: ServerAdmission) async throws(AdminError) {
        var server = admission.server
        server.serverUUID = facts.serverUUID
        let settings = committed.snapshot.state.settings.failover
        if let unproved = settings.uncheckedAtRemoved[facts.serverUUID]?.intersection(facts.purged), !unproved.isEmpty {
            throw .notAdded(
                .ownTransactions,
                "it may have the rows of transactions that are empty on the other servers, and its binlog no longer has them: "
                    + unproved.brief,
                hint: "Re-clone it with --clone.\(admission.donors.caveat(for: facts.release))")
        }
        // A copy of another server has these GTIDs without their binlog.
        let covered = settings.covered(besides: facts.serverUUID).intersection(facts.executed).subtracting(facts.purged)
        guard facts["log_bin"] == "ON", !covered.isEmpty else { return }
        let harmless = try await coveredTransactions.among(covered, at: facts.serverUUID) { [server] (gtids) async throws(AdminError) in
            do throws(NodeError) {
                return try await failover.harmlessTransactions(among: gtids, of: server, readingTime: HarmlessTransactions.readingTime)
            } catch {
                throw AdminError.notAdded(
                    .serverUnreachable, "failed to read the transactions \(gtids.brief) from \(server.name): \(error)",
                    hint:
                        "Try again. If the error persists, re-clone the server with --clone.\(admission.donors.caveat(for: facts.release))")
            }
        }
        guard case let changing = covered.subtracting(harmless), !changing.isEmpty else { return }
        throw .notAdded(
            .ownTransactions, "it has the rows of transactions that are empty on the other servers: \(changing.brief)",
            hint: "Re-clone it with --clone.\(admission.donors.caveat(for: facts.release))")
    }

    static func covering(_ harmless: GTIDSet) -> [String] {
        harmless.isEmpty ? [] : ["inject empty transactions on the primary for its errant GTIDs, which change no data: \(harmless.brief)"]
    }

    /// Checks a server against the log.
    ///
    /// - Parameter facts: the server as it will be when it is registered.
    /// - Returns: the transactions that only a new replica has. They change no data, so the leader covers them once it is registered.
    func check(_ inventory: ServerInventory, as facts: ObservedServer, _ admission: ServerAdmission, isCopy: Bool = false)
        async throws(AdminError) -> GTIDSet
    {
        var settings = committed.snapshot.state.settings
        let isNewReplica = admission.known == nil && !settings.failover.servers.isEmpty
        if isCopy { _ = settings.unregister(admission.server.name) }
        let unknown = isNewReplica ? facts.executed.subtracting(committed.snapshot.state.executed) : GTIDSet()
        let harmless = try await harmlessTransactions(among: unknown, at: inventory.facts, admission)
        let end = ContinuousClock.now + Self.arrivalTime
        while !unknown.subtracting(harmless).isSubset(of: committed.snapshot.state.executed), .now < end, !Task.isCancelled {
            try? await Task.sleep(for: .milliseconds(20))
        }
        let snapshot = committed.snapshot
        let executed = snapshot.state.executed.union(harmless)
        if isNewReplica, !inventory.replica.replicas.isEmpty,
            !facts.executed.subtracting(executed).committed(at: facts.serverUUID).isEmpty
        {
            try admission.checkPlace(settings, serverUUID: facts.serverUUID)
            throw .notAdded(.ownTransactions, inventory.replica.otherPrimaryReason, hint: "Check the address and the selected cluster.")
        }
        try admission.check(facts, settings, log: executed, serverIDs: serverIDs.filter { settings.failover[$0.key] != nil })
        guard isNewReplica else { return harmless }
        if !isCopy { try await checkCovers(at: inventory.facts, admission) }
        let copy = "Re-clone it with --clone.\(admission.donors.caveat(for: facts.release))"
        let purged = snapshot.purged.subtracting(facts.executed)
        // A replica of the cluster has its own alert, and may still have them in its relay log.
        guard purged.isEmpty || inventory.facts.channel?.sourceUUID == "\(snapshot.state.serverUUID)" else {
            throw .notAdded(
                .lacksTransactions, "it is missing transactions that are no longer in the cluster log: \(purged.brief)", hint: copy)
        }
        var missing = executed.subtracting(facts.executed).subtracting(purged)
        // The server_id of the primary is checked already.
        if let primary = settings.failover.openPrimary, serverIDs[primary.name] != nil {
            missing = missing.subtracting(missing.committed(at: primary.serverUUID))
        }
        let skipped = try await transactions(among: missing, withServerID: facts.serverID)
        guard skipped.isEmpty else {
            throw .notAdded(
                .lacksTransactions,
                "it is missing transactions that it skips because they carry its own server_id \(facts.serverID): \(skipped.brief)",
                hint: copy)
        }
        return harmless
    }

    /// The transactions of the log that a replica with this `server_id` skips.
    func transactions(among gtids: GTIDSet, withServerID serverID: UInt32) async throws(AdminError) -> GTIDSet {
        try await gtids.skipped(byServerID: serverID) { (gtid) async throws(AdminError) in
            do throws(AdminError) { return try await log.locate(.gtid(gtid), after: nil, listing: nil).transaction } catch {
                guard error.has(.gtidPurged) || error.has(.gtidUnknown) else { throw error }
                return nil
            }
        }
    }

    /// Lets a new server, or a copy, sync each commit. Call this after ``remember(_:_:isCopy:)``, and before the server is registered.
    func startSyncing(_ inventory: ServerInventory, _ admission: ServerAdmission) async throws(AdminError) {
        let (names, uuid) = (inventory.facts.relaxedSyncVariables, inventory.facts.serverUUID)
        let noted = committed.snapshot.state.settings.formerSettings(of: uuid)?.variables ?? [:]
        // An earlier attempt may have ended between setting the variables and flushing the logs.
        guard !names.isEmpty || ObservedServer.syncVariables.contains(where: { noted[$0] != nil }) else { return }
        if names.contains(where: { noted[$0] == nil }) {
            try await proposer.change { [former = inventory.record(of: names)] in $0.remember(former, of: uuid) }
        }
        var server = admission.server
        server.serverUUID = uuid
        do throws(NodeError) { try await failover.startSyncing(names, at: server) } catch {
            throw .notAdded(
                .serverRefuses, "failed to enable durable settings: \(error)",
                hint: "Check that the server responds and that the Kingbus account may run SET PERSIST, and try again.")
        }
    }

    // MARK: - The log

    /// Notes the settings of a new server, and makes the login of the registered servers.
    func remember(_ inventory: ServerInventory, _ admission: ServerAdmission, isCopy: Bool = false) async throws(AdminError) {
        let change: @Sendable (inout ClusterSettings) throws -> Void = { [sealer] settings in
            try sealer.makeServerLogin(in: &settings)
            guard admission.known == nil, var former = inventory.formerSettings(asPrimary: settings.failover.servers.isEmpty) else {
                return
            }
            if isCopy {
                // The copy has changed its settings, and it has the plugins of another server.
                guard let model = settings.model(for: admission.server) else { return }
                former = inventory.formerSettings(like: model)
            }
            settings.remember(former)
        }
        var trial = committed.snapshot.state.settings
        if (try? change(&trial)) == nil || trial != committed.snapshot.state.settings { try await proposer.change(change) }
    }

    /// Notes the variables that a takeover will tune. Call this after ``remember(_:_:isCopy:)``.
    func rememberTuning(of takeover: Takeover, _ inventory: ServerInventory) async throws(AdminError) {
        guard !takeover.tuning.isEmpty else { return }
        try await proposer.change { $0.remember(inventory.record(of: takeover.tuning.map(\.name)), of: inventory.facts.serverUUID) }
    }

    /// Registers a copy in one entry with the removal of its predecessor, whose standing and marks end with that.
    private func replace(with server: RegisteredServer, _ facts: ObservedServer, keepsMaintenance: Bool = false) async throws(AdminError) {
        try await proposer.change { settings in
            let maintenance = settings.failover.maintenance(of: server.name, at: UnixTime.now.seconds)
            guard settings.failover.servers.count > 1 || settings.failover[server.name] == nil, settings.unregister(server.name) else {
                throw AdminError.isPrimary(server.name)
            }
            // A clone keeps the `server_uuid` of its predecessor.
            settings.failover.forgetRemoval(of: server.serverUUID)
            settings.register(server, at: UnixTime.now.seconds)
            settings.failover.recordClone(server, facts)
            _ = settings.recordComparison(of: server.name)
            if keepsMaintenance, let maintenance { settings.failover.begin(maintenance) }
        }
    }
}

extension HandoverAnswer {
    init(_ inventory: ServerInventory) {
        self.init()
        let facts = inventory.facts
        (serverUUID, writable, executedGTIDSet) = (facts.serverUUID, !facts.isReadOnly, "\(facts.executed)")
        sourceUUID = facts.isReplicating ? facts.channel?.sourceUUID : nil
    }
}
