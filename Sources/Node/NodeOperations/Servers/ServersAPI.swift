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
import NodeUpstream

/// The registered MySQL servers.
struct ServersAPI: ServersBackend {
    let sealer: Sealer
    let committed: CommittedLog
    let upstream: Upstream
    let failover: Failover
    let observer: ClusterObserver
    let proposer: SettingsProposer
    let log: LogAPI
    let logger: Logger
    let handovers = SlowRequests<Handover, HandoverAnswer>()
    /// Dry runs do not wait for the ``handovers``.
    let leavingPlans = SlowRequests<Handover, HandoverAnswer>()
    let ownTransactions = HarmlessTransactions()
    let coveredTransactions = HarmlessTransactions()

    /// A request that changes the server with this name.
    enum Handover: Hashable, Sendable {
        case preparation(String, ServerPreparation)
        case leaving(String, ServerLeaving)
    }

    func serversAnswer() -> ServersAnswer { observer.serversAnswer() }

    /// The checks that need no answer of the server.
    func admission(of addition: ServerAddition) async throws(AdminError) -> ServerAdmission {
        let state = committed.snapshot.state
        let sourceUUID = state.settings.failover.servers.isEmpty ? await upstream.sourceFacts().serverUUID : ""
        var admission = try ServerAdmission(
            addition, to: state.settings, clusterUUID: "\(state.serverUUID)", sourceUUID: sourceUUID, sealer: sealer)
        admission.donors = observer.serverOverview().cloneDonors(for: addition.name)
        return admission
    }

    /// The `server_id` of the registered servers, by name.
    var serverIDs: [String: UInt32] {
        let settings = committed.snapshot.state.settings.failover
        return failover.monitor.lastResponses.filter { settings[$0.key] != nil }.mapValues(\.facts.serverID)
    }

    func addServer(_ addition: ServerAddition) async throws(AdminError) -> ServersAnswer {
        var admission = try await admission(of: addition)
        guard admission.known?.isLeaving != true || !handovers.isWorking else {
            throw .notAdded(.changeInProgress, "it is being detached from Kingbus", hint: "Try again when that has finished.")
        }
        var harmless = GTIDSet()
        if admission.known == nil, let inventory = try await inventory(admission) {
            harmless = try await check(inventory, as: inventory.facts, admission)
            try await remember(inventory, admission)
            try await startSyncing(inventory, admission)
        }
        let found = try await onThread { [admission, serverIDs, harmless] () throws(AdminError) in
            try admission.inspect(isFirst: committed.snapshot.state.settings.failover.servers.isEmpty) { (facts) throws(AdminError) in
                let state = committed.snapshot.state
                try admission.check(facts, state.settings, log: state.executed.union(harmless), serverIDs: serverIDs)
            }
        }
        let facts = found?.facts
        admission.identify(facts)
        if let found { admission.record(found.issuer) }
        let hasFilter = facts?.filters.isEmpty == false
        try await proposer.change { [admission, sealer] settings in
            try admission.checkPlace(settings, serverUUID: admission.server.serverUUID)
            try sealer.register(admission.server, in: &settings, at: UnixTime.now.seconds)
            // A marked server keeps its result while it is not registered, and may have got other data since.
            if admission.known == nil { settings.failover.rows.discardComparison(of: admission.server.serverUUID) }
            // The filter may be gone by the leader's first poll.
            if hasFilter, admission.known == nil, settings.failover.servers.count > 1, settings.featureLevel >= .nine {
                settings.failover.rows.recordFilter(at: admission.server.serverUUID)
            }
        }
        logger.notice(
            "a MySQL server was registered", metadata: ["name": "\(admission.server.name)", "address": "\(admission.server.address)"])
        if addition.issuer != nil {
            logger.change("issuer of \(admission.server.name)", to: admission.server.issuer?.fingerprint ?? "none")
        }
        var overview = observer.serverOverview()
        overview.view[admission.server.name].facts = facts
        overview.view[admission.server.name].serverID = facts?.serverID
        overview.justRegistered = admission.server.name
        return overview.answer
    }

    /// Nil if the server is registered with this URL already, and is down.
    func inventory(_ admission: ServerAdmission) async throws(AdminError) -> ServerInventory? {
        let inventory = try await onThread { () throws(AdminError) in try admission.inventory() }
        guard let inventory else { return nil }
        let state = committed.snapshot.state
        try ServerAdmission.checkGeneration(inventory.facts, in: state)
        // A cluster that has such servers already has the alert `secret_exposed`, and must be able to replace one of them.
        if admission.known == nil, inventory.facts.encryptsBinlog, state.settings.encryption.awaitsServer,
            state.settings.failover.servers.isEmpty || !observer.serversEncrypt,
            case let exposing = observer.clusterView().membersExposingSecret, !exposing.isEmpty
        {
            throw .notAdded(
                .serverSettings,
                "it has binlog_encryption=ON, and the nodes would store its rows in plain text, because the secret file lies in the data "
                    + "directory of \(exposing.joined(separator: ", "))", hint: EncryptionSurvey.moveHint)
        }
        return inventory
    }

    /// Visits a server on a thread of its own, because each question blocks.
    func onThread<Value: Sendable>(_ body: @escaping @Sendable () throws(AdminError) -> Value) async throws(AdminError) -> Value {
        var thread: WorkerThread?
        let result: Result<Value, AdminError> = await withCheckedContinuation { continuation in
            thread = WorkerThread {
                do throws(AdminError) { continuation.resume(returning: .success(try body())) } catch {
                    continuation.resume(returning: .failure(error))
                }
            }
        }
        thread?.join()
        return try result.get()
    }

    func removeServer(_ name: String) async throws(AdminError) -> ServersAnswer {
        if case let view = failover.view(), view.settings.awaitsClaim, let sign = view.signsOfLife.first {
            throw AdminError(
                .conflict, code: .changeInProgress, message: "the servers belong to the cluster from before the recovery: \(sign)",
                hint: "For a copy without servers, run kingbus-ctl recover again with --detached.")
        }
        try await proposer.change { settings in
            guard settings.failover[name] != nil, !settings.unregister(name) else { return }
            throw AdminError.isPrimary(name)
        }
        return serversAnswer()
    }

    func rejoinServer(_ name: String, _ acceptance: ServerAcceptance) async throws(AdminError) -> ServersAnswer {
        guard let server = committed.snapshot.state.settings.failover[name] else { throw .unknownServer(name) }
        // Nothing is rolled back then, so the server may be writable.
        if server.standing != .held, server.durability != .suspect {
            if let shown = acceptance.rowFindings {
                try await acceptRows(of: server, shown: shown)
                return serversAnswer()
            }
            try committed.snapshot.state.settings.failover.requireNoFilterMark(at: server)
        }
        // Its clients could commit more before the rollback than the operator has agreed to discard.
        if [.member, .held].contains(server.standing), committed.snapshot.state.settings.failover.primary?.server != name {
            await failover.awaitNewResponse(of: name)
            try observer.serverOverview().requireReadOnly(name)
        }
        if server.standing == .held, FailoverDecision(failover.view()).needsRecloneAfterRecovery(server) {
            throw notUndoable(server, "the recovered cluster may have other transactions with their GTIDs")
        }
        // The attempt would only take the server away from its readers.
        if server.standing == .held, server.isHeldForOwnTransactions, let later = await failover.transactionAfterErrant(of: server) {
            throw notUndoable(server, "\(later) was committed later and may depend on them")
        }
        if let purged = failover.monitor.responses[name]?.facts.purged.intersection(server.unchecked), !purged.isEmpty {
            throw notUndoable(server, "its binlog no longer has \(purged.brief)")
        }
        // The log has these GTIDs, so the rejoin would roll nothing back, and the server would keep the rows.
        let registered = committed.snapshot.state.settings.failover
        if server.standing == .held, !server.isHeldForOwnTransactions, !registered.undone.committed(at: server.serverUUID).isEmpty {
            guard let facts = failover.monitor.lastResponses[name]?.facts else {
                throw AdminError(
                    .conflict, code: .serverUnreachable,
                    message: "\(name) does not respond, so Kingbus cannot check whether it has its rolled-back rows again",
                    hint: "Start \(name), and run the command again.")
            }
            if let reason = registered.restoredBeforeRollback(facts) { throw notUndoable(server, reason) }
        }
        if let shown = acceptance.rowFindings { try await acceptRows(of: server, shown: shown) }
        if server.durability == .suspect { try await accept(suspect: server) }
        if server.standing == .held {
            try await proposer.commitStep(of: failover) { settings in
                // The reason stays: it is what the person has accepted.
                settings.failover[name]?.standing == .held
                    && settings.setStanding(.fenced, of: name, surplus: server.surplus, reason: server.reason)
            }
        }
        return serversAnswer()
    }

    private func notUndoable(_ server: RegisteredServer, _ reason: String) -> AdminError {
        let caveat = observer.serverOverview().cloneCaveat(for: server)
        return AdminError(
            .conflict, code: .notUndoable, message: "the errant transactions of \(server.name) cannot be rolled back: \(reason)",
            hint: "Re-clone it with kingbus-ctl servers add \(server.name) \(ShellText.word(server.url)) --clone.\(caveat) "
                + "To keep the changes on this server only, run kingbus-ctl servers errant \(server.name) --cover --force.")
    }

    /// A person accepts that the server may lack rows.
    private func accept(suspect server: RegisteredServer) async throws(AdminError) {
        let durability: Durability
        do throws(NodeError) { durability = try await failover.accept(suspect: server) } catch {
            throw AdminError(
                .conflict, code: .serverRefuses, message: "\(server.name) remains suspect: \(error)",
                hint: "Try again once this error is resolved, or re-clone the server with kingbus-ctl servers add --clone."
                    + observer.serverOverview().cloneCaveat(for: server))
        }
        try await proposer.commitStep(of: failover) { settings in
            settings.discardComparisons(afterCrashOf: server)
            return settings.changeDurability(of: server.name, from: .suspect, to: durability)
        }
    }

    // MARK: - A former primary before its start

    func trimServer(_ name: String, _ content: BinlogContent) async throws(AdminError) -> TrimAnswer {
        let (last, earlier) = (
            try GTIDSet(parsing: content.gtidSet, of: "gtid_set"), try GTIDSet(parsing: content.earlierGTIDSet, of: "earlier_gtid_set")
        )
        try await proposer.propose { consensus, completion in
            // Transactions of the former primary are not stored any more. So the log will never get those that it lacks now.
            let log = consensus.latestState.executed
            try consensus.changeSettings(
                { try $0.trim(name, to: last.subtracting(log), earlier: earlier.subtracting(log)) }, completion: completion)
        }
        let server = committed.snapshot.state.settings.failover[name]
        return TrimAnswer(gtidSet: "\(last.intersection(server?.surplus ?? GTIDSet()))", answeredAt: server?.answeredAt)
    }
}

extension AdminError {
    /// The primary cannot be removed while there are other servers.
    static func isPrimary(_ name: String) -> AdminError {
        AdminError(
            .conflict, code: .isPrimary, message: "'\(name)' is the primary, or about to become it",
            hint: "Make another server the primary first: kingbus-ctl switchover (or kingbus-ctl failover, if it is down)")
    }
}

extension GTIDSet {
    /// - Parameter key: the field of the request that has the text.
    /// - Throws: 400 if the text is not a GTID set.
    init(parsing text: String, of key: String) throws(AdminError) {
        do throws(CodecError) { self = try GTIDSet(parsing: text) } catch {
            throw .badRequest("\"\(key)\" is not a GTID set: \(error.reason)")
        }
    }
}

extension ClusterSettings {
    /// Notes which transactions a former primary may cut from its binary log before it starts.
    ///
    /// If the server has cut them, empty transactions get their GTIDs after its start. If it still has them, they are undone like any others.
    ///
    /// - Parameters:
    ///   - errant: the transactions in the last file that the cluster does not have.
    ///   - earlier: the same for the files before it.
    /// - Throws: 409 if nothing must be cut.
    mutating func trim(_ name: String, to errant: GTIDSet, earlier: GTIDSet) throws(AdminError) {
        guard let server = failover[name] else { throw .unknownServer(name) }
        func refuse(_ reason: String) -> AdminError {
            AdminError(
                .conflict, code: .notTrimmed, message: "the binlog of '\(name)' cannot be trimmed: \(reason)")
        }
        guard failover.openPrimary?.name != name else { throw refuse("it is the primary, so Kingbus will read its remaining transactions") }
        switch server.standing {
        case .left:
            // After a crash, MySQL rolls back what is not in its binary log, also if it has reported the commit.
            guard server.reason.isEmpty else { throw refuse("it may have confirmed the commits to clients: \(server.reason)") }
        case .member: throw refuse("it is not a former primary, or has already rejoined as a replica")
        // Its tables may have the transactions already.
        case .fenced: throw refuse("fencing released its blocked commits, so their changes may be in its tables")
        case .undoing, .undone: throw refuse("this is not needed, because its errant transactions are being or have been rolled back")
        case .held: throw refuse("it is held until an operator acts: \(server.reason)")
        }
        guard failover.openPrimary != nil else { throw refuse("there is no primary, so this server may have to be promoted again") }
        guard !failover.awaitsClaim, !failover.isUncompared(server.serverUUID) else {
            throw refuse("the cluster from before the recovery may have confirmed its commits to clients")
        }
        guard earlier.isEmpty else {
            throw refuse("an earlier binlog file also contains errant transactions: \(earlier.brief)")
        }
        // The primary would commit empty transactions with these GTIDs, and skip the real ones when the import continues there.
        if case let imported = failover.imported(among: errant), !imported.isEmpty {
            throw refuse("it has imported transactions that the primary lacks: \(imported.brief)")
        }
        if !errant.isEmpty { _ = setStanding(.left, of: name, surplus: errant) }
    }
}
