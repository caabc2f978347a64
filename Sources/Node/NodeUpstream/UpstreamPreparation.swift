import Common
import LogFormat
import MySQLClient
import MySQLWire
import NodeBase

/// The commands that a node sends to a MySQL server between the login and the binlog dump, and the checks of the responses. It throws an
/// ``UpstreamFailure`` if Kingbus cannot replicate from the server. It has no IO: ``UpstreamConnection`` drives it.
///
///     while let request = preparation.nextRequest() {
///         // send it, then:
///         try preparation.receive(response)
///     }
///     // Then send preparation.dumpCommand.
package struct UpstreamPreparation {
    /// The cluster's side of the checks: what the preparation must know about the log and the settings.
    struct Ours: Sendable {
        /// Every committed transaction, and those that the upstream had purged before the first one.
        var executed: GTIDSet
        /// Whether nothing has ever come from an upstream.
        var isFirstContact: Bool
        /// Begin after this set instead of the upstream's gtid_purged; on the first contact only.
        var startSet: GTIDSet?
        var serverID: UInt32
        var serverUUID: SourceID
        var heartbeatNanoseconds: UInt64
        /// The address at which clients connect to this node, for the upstream's SHOW REPLICAS.
        var address: HostPort?
        /// Whether a ``Purpose/standby`` registers as a replica.
        var registersStandby: Bool = true
        /// The `server_uuid` of each replica that is connected to a node of this cluster.
        var followers: Set<String> = []
        /// The barred servers, from which Kingbus does not replicate until an operator allows it.
        var blocks: [UpstreamBlock] = []
        /// Transactions that the log has as empty ones, because they were rolled back at the server that committed them.
        var rolledBack = GTIDSet()
        /// Transactions of the log that the server is allowed to lack.
        var acceptedLoss = GTIDSet()
        /// Whether another cluster has written the archive, which may therefore reach further than the log.
        var isArchivePaused = false
        /// Whether the cluster sends semi-sync ACKs. It is `undecided` only if this connection is a first contact that may decide that.
        var acknowledging = UpstreamSettings.Acknowledging.on
        /// The `server_uuid` of the registered primary; empty if there is none.
        var primaryUUID = ""
        /// The sources whose transactions belong in the log: the source UUIDs that the log already has, and the registered servers.
        var ownSources: Set<String> = []
        /// The registered primary must not have the ``GenerationMark`` of this cluster with a higher generation.
        var clusterID = SourceID.zero
        var generation = Generation.first
        var resumption: Upstream.Resumption?
    }

    /// What the connection is for.
    enum Purpose: Hashable, Sendable {
        case dump
        /// To check whether Kingbus could replicate from the server. Such a connection sends nothing that affects other connections.
        case probe
        /// To keep an idle connection on which a dump can begin later. It makes the checks of a probe, and also sends now the commands that
        /// the server might block later.
        case standby
        /// To read one transaction for a history comparison. `executed` is the server's GTID set. With a `place`, the server reads only at
        /// that position.
        case compare(GTID, executed: GTIDSet, place: UpstreamPosition? = nil)
        /// For an ``ACKWaker``. The dump begins at a recent transaction if there is one, so that the server scans nothing.
        case wake(from: LoggedTransaction?)
    }

    /// What the server has reported about itself.
    package struct Facts: Hashable, Sendable {
        var version = ""
        var serverID: UInt32 = 0
        package var serverUUID = ""
        var checksum = ChecksumAlgorithm.none
        var purged = GTIDSet()
        var owned = GTIDSet()
        /// Nil until the server has reported it.
        var executed: GTIDSet?
        var variables = UpstreamVariables()
        /// Nil if the server has no semi-synchronous replication.
        var semiSync: SemiSyncSettings?
        /// The `server_uuid` of each source from which the server replicates or tries to, and whether that source is connected now. Nil if
        /// the user lacks the privilege for the query.
        package var sources: [String: Bool]?
        /// The commits that wait for an ACK although the server has too few semi-sync replicas. Only a ``Purpose/probe`` queries this.
        var stuckCommits: UInt64 = 0
        /// Whether any commit waits for an ACK. Only a ``Purpose/probe`` queries this.
        var hasWaitingCommits = false
        /// Whether the first contact has found other semi-sync replicas. ``semiSync`` is nil then, because the cluster sends no ACKs.
        var hasOtherReplicas = false
        /// Only the registered primary is queried for it.
        var rollback: RollbackMark?

        package init() {}
    }

    /// The commands, in their order. Each purpose skips some of them: see `isUnneeded`.
    private enum Step: Int {
        /// `room` raises `max_connections`; see `receiveConnections`.
        case facts, rowLimit, marks, sources, variables, connections, room, waits, owned, executed, heartbeat, checksum, uuid, semiSync
        case register, grants, ownGrants, roles, done
    }

    let purpose: Purpose
    private let ours: Ours
    private var step: Step
    private var wasStandby = false
    /// Whether `sql_select_limit` would truncate results. If the semi-sync variables were missing, the dump would not register for
    /// semi-sync, and commits would wait forever.
    private var hasRowLimit = false
    /// The server's number of connections if this connection has the extra slot that MySQL reserves for administrators; otherwise nil.
    private var connectionsIfReserved: UInt64?
    /// The statements that remove the server's channel to this cluster, if it has other channels, too.
    private var loopRemoval: [String]?
    /// Only a ``Purpose/standby`` queries the grants and the roles.
    private var grants: Grants?
    private var roles = AccountRoles.absent
    private(set) var facts = Facts()
    /// The GTID set of the dump request; known after the last query.
    private(set) var dumpSet = GTIDSet()

    /// `known` has the facts that the connection has collected as a ``Purpose/standby``. It then does not query the variables or register
    /// again: while a `CREATE USER` or `GRANT` waits for its ACK, the server blocks each command for which it must look up privileges.
    init(_ ours: Ours, for purpose: Purpose = .dump, known: Facts? = nil) {
        self.ours = ours
        self.purpose = purpose
        if let known {
            facts.variables = known.variables
            facts.semiSync = ours.acknowledging == .off ? nil : known.semiSync
            wasStandby = true
        }
        // Without a heartbeat period some servers send a heartbeat for each event that they skip.
        switch purpose {
        case .compare, .wake: step = .heartbeat
        case .dump, .probe, .standby: step = .facts
        }
    }

    /// The next command to send, or nil when the dump can begin.
    func nextRequest() -> ClientCommand? {
        switch step {
        case .facts:
            .sql(
                "SELECT @@GLOBAL.version, @@GLOBAL.server_id, @@GLOBAL.server_uuid, @@GLOBAL.gtid_mode, @@GLOBAL.log_bin, "
                    + "@@GLOBAL.binlog_checksum, @@GLOBAL.gtid_purged, @@sql_select_limit LIMIT 1")
        case .rowLimit: .sql("SET SESSION sql_select_limit = \(UInt64.max)")
        case .marks: .sql(ServerMarks.query)
        // REPLICATION CLIENT allows this. The tables of performance_schema need another privilege.
        case .sources: .sql(ReplicationWords(of: ServerVersion(parsing: facts.version)).showStatus)
        case .variables:
            .sql(
                "SHOW GLOBAL VARIABLES WHERE Variable_name IN ("
                    + (UpstreamVariables.names + SemiSyncSettings.names).map { "'\($0)'" }.joined(separator: ", ") + ")")
        case .connections:
            .sql(
                "SELECT VARIABLE_VALUE, @@GLOBAL.max_connections FROM performance_schema.global_status WHERE VARIABLE_NAME = 'Threads_connected'"
            )
        case .room: connectionsIfReserved.map { .sql("SET GLOBAL max_connections = \($0)") }
        case .waits: .sql("SHOW GLOBAL STATUS LIKE 'Rpl_semi_sync_%'")
        case .owned: .sql("SELECT @@GLOBAL.gtid_owned")
        case .executed: .sql("SELECT @@GLOBAL.gtid_executed")
        case .heartbeat: .sql("SET @master_heartbeat_period = \(heartbeatNanoseconds), @source_heartbeat_period = \(heartbeatNanoseconds)")
        case .checksum: .sql("SET @master_binlog_checksum = @@global.binlog_checksum, @source_binlog_checksum = @@global.binlog_checksum")
        case .uuid: .sql("SET @slave_uuid = '\(ours.serverUUID)', @replica_uuid = '\(ours.serverUUID)'")
        // Each version reads the name that it knows.
        case .semiSync: .sql("SET @rpl_semi_sync_replica = 1, @rpl_semi_sync_slave = 1")
        case .register: .registerReplica(registration)
        case .grants: .sql("SHOW GRANTS")
        case .ownGrants: grants.map { .sql(AccountRoles.ownGrantsQuery(about: $0)) }
        case .roles: .sql(AccountRoles.disableStatement)
        case .done: nil
        }
    }

    /// The server counts a closed dump as a replica until a write to it fails. So the dump of an ``ACKWaker`` requests frequent heartbeats.
    private var heartbeatNanoseconds: UInt64 { if case .wake = purpose { 50_000_000 } else { ours.heartbeatNanoseconds } }

    /// The longest host that a source accepts; MySQL before 8.0.17 refuses longer ones.
    private static let maxHostBytes = 60

    /// The node's row in SHOW REPLICAS, like a MySQL replica's `report_host` and `report_port`. A loopback or wildcard address is left out,
    /// because it would mislead.
    private var registration: RegisterReplicaCommand {
        let host = ours.address.map { $0.isLoopback || $0.isWildcard || $0.host.utf8.count > Self.maxHostBytes ? "" : $0.host } ?? ""
        return RegisterReplicaCommand(serverID: ours.serverID, host: Array(host.utf8), port: ours.address?.port ?? 0)
    }

    /// The command that begins the dump. It never names a file; see ``Upstream/Resumption``.
    var dumpCommand: ClientCommand {
        func command(_ flags: BinlogDumpFlags, serverID: UInt32, _ set: GTIDSet, first: GTID?, place: UpstreamPosition?) -> ClientCommand {
            var wanted = GTIDSet()
            if let first { wanted.insert(first) }
            return .binlogDumpGTID(
                BinlogDumpGTIDCommand(
                    flags: flags, serverID: serverID, position: place?.offset ?? BinlogDumpGTIDCommand.firstEventPosition,
                    encodedGTIDSet: set.subtracting(wanted).encoded()))
        }
        let flags: BinlogDumpFlags = [.throughGTID, .heartbeatV2]
        return switch purpose {
        // A comparison sends no server ID and no UUID, so that MySQL does not end another dump in its favour.
        case .compare(let gtid, let executed, let place): command([.throughGTID], serverID: 0, executed, first: gtid, place: place)
        case .wake(let first): command(flags, serverID: ours.serverID, ours.executed, first: first?.gtid, place: first?.place)
        case .dump, .probe, .standby: command(flags, serverID: ours.serverID, dumpSet, first: resumption?.gtid, place: resumption?.place)
        }
    }

    /// The transaction with which the dump must begin; nil if the dump is requested with GTIDs alone. GTIDs are enough if no commit can
    /// wait for an ACK while the server scans its file.
    var resumption: LoggedTransaction? {
        guard let resumption = ours.resumption, resumption.serverUUID == facts.serverUUID, facts.semiSync != nil,
            !facts.isKingbus, !facts.purged.contains(resumption.transaction.gtid)
        else { return nil }
        return resumption.transaction
    }

    /// The last transaction in the log that was first committed at this server; nil if there is none, or if the server has purged it. If
    /// the server has a different one under the same GTID, it was restored or reset, and has written new transactions since then.
    var comparable: GTID? {
        guard !ours.isFirstContact, let source = try? SourceID(parsing: facts.serverUUID),
            let number = ours.executed.subtracting(ours.rolledBack).lastNumber(source: source),
            let gtid = GTID(source: source, number: number),
            facts.executed?.contains(gtid) == true, !facts.purged.contains(gtid)
        else { return nil }
        return gtid
    }

    /// Handles an error response to the current request.
    mutating func receive(_ error: ErrorPacket) throws(UpstreamFailure) {
        switch step {
        // These steps are optional, because the user may lack the privilege. Without `sources`, the nodes' own list of replicas reveals a
        // replication loop.
        case .sources, .variables, .connections, .room, .waits, .grants, .ownGrants, .roles: advance()
        default: throw failure(error)
        }
    }

    private mutating func advance() {
        repeat { step = Step(rawValue: step.rawValue + 1) ?? .done } while isUnneeded(step)
    }

    /// Whether this connection decides if the cluster sends ACKs. A node of another Kingbus cluster waits for no replica's ACK.
    private var isDeciding: Bool { purpose == .dump && ours.acknowledging == .undecided && facts.semiSync != nil && !facts.isKingbus }

    private func isUnneeded(_ step: Step) -> Bool {
        if step == .rowLimit { return !hasRowLimit }
        if step == .marks {
            return facts.serverUUID != ours.primaryUUID || !ServerMarks.arePossible(in: ServerVersion(parsing: facts.version))
        }
        // Only the registered primary is checked for a free connection, because the next step changes max_connections, and Kingbus changes
        // only registered servers. A former standby connection was checked at its login.
        if step == .connections { return facts.serverUUID != ours.primaryUUID || wasStandby || ![.dump, .standby].contains(purpose) }
        if step == .room { return connectionsIfReserved == nil }
        if step == .waits { return !isDeciding && (purpose != .probe || facts.semiSync?.isEnabled != true) }
        if step == .grants {
            return purpose != .standby || facts.isKingbus || ServerVersion(parsing: facts.version) < ServerVersion(8, 0, 0)
        }
        if step == .ownGrants { return grants == nil }
        if step == .roles { return roles != .empty }
        return switch purpose {
        case .dump: wasStandby && (step == .variables || step == .register) || step == .semiSync && facts.semiSync == nil
        case .standby: [.heartbeat, .checksum, .semiSync].contains(step) || step == .register && !ours.registersStandby
        case .probe: step != .done && step.rawValue > Step.executed.rawValue
        case .wake: step == .register
        case .compare: step != .done && step.rawValue > Step.checksum.rawValue
        }
    }

    func failure(_ error: ErrorPacket) -> UpstreamFailure {
        if step == .facts, error.code == .unknownSystemVariable {
            return .blocked(
                .upstreamFlavour, "the upstream is not MySQL 5.6 or newer: \(error.message)",
                hint: "Kingbus reads only from MySQL; specify a MySQL server with kingbus-ctl upstream set.")
        }
        if error.code == .specificAccessDenied || error.code == .accessDenied {
            var failure = UpstreamFailure.refused(
                .upstreamAccessDenied, "the upstream denied access: \(error.message)",
                hint: "Run on the upstream, for the user in the upstream URL: GRANT REPLICATION SLAVE, REPLICATION CLIENT ON *.* TO …")
            failure.lacksPrivilege = true
            return failure
        }
        return .retry(.upstreamQueryFailed, "the upstream returned error \(error.code.rawValue): \(error.message)")
    }

    /// Handles the response to the current request: the rows of a query, or nil for an OK packet.
    mutating func receive(_ result: ResultSet?) throws(UpstreamFailure) {
        switch step {
        case .facts: try receiveFacts(result)
        case .marks: try receiveMarks(result)
        case .sources: receiveSources(result)
        case .variables:
            let variables: [UpstreamVariables.Variable] = (0..<(result?.rows.count ?? 0)).compactMap { row in
                guard let name = result?.text(row: row, column: 0), let value = result?.text(row: row, column: 1) else { return nil }
                return UpstreamVariables.Variable(name: name, value: value)
            }
            facts.variables = UpstreamVariables(variables)
            facts.semiSync = ours.acknowledging == .off ? nil : SemiSyncSettings(variables)
        case .connections: try receiveConnections(result)
        case .waits: receiveWaits(result)
        case .owned:
            do throws(CodecError) { facts.owned = try GTIDSet(parsingOwned: result?.text(row: 0, column: 0) ?? "") } catch {
                throw .retry(.upstreamQueryFailed, "the upstream's gtid_owned cannot be read: \(error)")
            }
        case .executed:
            let executed = try set(result?.text(row: 0, column: 0) ?? "", of: "gtid_executed")
            facts.executed = executed
            try check(executed)
        case .grants: grants = result.map { Grants($0) }
        case .ownGrants: if let grants, let result { roles = AccountRoles(in: grants, response: result) }
        case .rowLimit, .room, .heartbeat, .checksum, .uuid, .semiSync, .register, .roles, .done: break
        }
        advance()
    }

    /// Refuses a server that a higher generation has claimed. The node's next poll finds the same mark, and stops this cluster.
    private mutating func receiveMarks(_ result: ResultSet?) throws(UpstreamFailure) {
        guard let result, result.rows.count == 1 else { return }
        let marks = ServerMarks(parsing: result.text(row: 0, column: 0) ?? "")
        facts.rollback = marks.rollback
        guard let found = marks.generation?.generation(of: ours.clusterID, at: facts.serverUUID), found > ours.generation else { return }
        throw .retry(.upstreamQueryFailed, "a later recovery of this cluster has claimed the upstream (generation \(found))")
    }

    /// Handles the result of SHOW REPLICA STATUS, which has a row for each replication channel.
    private mutating func receiveSources(_ result: ResultSet?) {
        guard let result else { return }
        var sources: [String: Bool] = [:]
        let channels = ReplicationChannel.all(in: result)
        if channels.count > 1 { loopRemoval = channels.first { $0.sourceUUID == ours.serverUUID.description }?.removal }
        for channel in channels where channel.isReceiving {
            sources[channel.sourceUUID] = sources[channel.sourceUUID] == true || channel.isConnected
        }
        facts.sources = sources
    }

    /// Detects that this connection has the extra slot that MySQL reserves for administrators. A long-lived connection must not keep that
    /// slot, or no operator and no failover task could log in to a full primary. So a dump raises `max_connections`, which frees the slot.
    /// A standby connection fails instead: it is renewed often, and the limit would grow each time.
    private mutating func receiveConnections(_ result: ResultSet?) throws(UpstreamFailure) {
        guard let result, result.rows.count == 1, result.columns.count == 2,
            let count = result.text(row: 0, column: 0).flatMap({ UInt64($0) }),
            let limit = result.text(row: 0, column: 1).flatMap({ UInt64($0) }), count > limit
        else { return }
        guard purpose == .dump else { throw .retry(.upstreamTooManyConnections, "the upstream has reached max_connections") }
        connectionsIfReserved = count
    }

    private mutating func receiveWaits(_ result: ResultSet?) {
        guard let result, let semiSync = facts.semiSync else { return }
        // The plugin that has the older names reports "master".
        func count(_ name: String) -> UInt64 {
            let names = ["Rpl_semi_sync_source_\(name)", "Rpl_semi_sync_master_\(name)"]
            let row = result.rows.indices.first { names.contains(result.text(row: $0, column: 0) ?? "") }
            return row.flatMap { result.text(row: $0, column: 1) }.flatMap { UInt64($0) } ?? 0
        }
        facts.hasWaitingCommits = count("wait_sessions") > 0
        facts.stuckCommits = count("clients") < semiSync.awaitedReplicas ? count("wait_sessions") : 0
        // The server already has semi-sync replicas. An ACK of the cluster would confirm commits that none of them has, so send none.
        if isDeciding, count("clients") > 0 {
            facts.hasOtherReplicas = true
            facts.semiSync = nil
        }
    }

    /// Decides whether Kingbus can replicate from the server. This comes after the queries, so that callers get the server's GTID sets even
    /// if the check fails.
    private mutating func check(_ executed: GTIDSet) throws(UpstreamFailure) {
        if let block = ours.blocks.first(where: { $0.serverUUID == facts.serverUUID }) { throw UpstreamFailure(block) }
        // Check for a replication loop before the GTID sets, because a server that still catches up with this cluster lacks transactions.
        // Prefer the server's own list of sources to the cluster's list of replicas: another replica may have the same server_uuid, for
        // example if it was copied with its auto.cnf.
        let follows = facts.sources.map { $0[ours.serverUUID.description] != nil } ?? ours.followers.contains(facts.serverUUID)
        guard !follows else {
            let removal = loopRemoval ?? ["STOP REPLICA", "RESET REPLICA ALL"]
            throw .blocked(
                .upstreamFollows, "the upstream replicates from this cluster, so reading from it would create a replication loop",
                hint: "If it is now the primary, run on it: \(removal.joined(separator: "; ")). Otherwise leave it as it is.")
        }
        try compareSets(executed)
    }

    private mutating func receiveFacts(_ result: ResultSet?) throws(UpstreamFailure) {
        guard let result, result.rows.count == 1, result.columns.count >= 7 else {
            throw .retry(.upstreamQueryFailed, "the upstream returned no row for the initial query")
        }
        hasRowLimit = result.columns.count > 7 && result.text(row: 0, column: 7).flatMap { UInt64($0) } ?? .max < UInt32.max
        facts.version = result.text(row: 0, column: 0) ?? ""
        facts.serverID = UInt32(result.text(row: 0, column: 1) ?? "") ?? 0
        facts.serverUUID = result.text(row: 0, column: 2) ?? ""
        let mode = result.text(row: 0, column: 3) ?? ""
        guard mode == "ON" else {
            throw .blocked(
                .upstreamGTIDMode, "the upstream has gtid_mode=\(mode), but Kingbus requires GTIDs",
                hint: "Set gtid_mode=ON and enforce_gtid_consistency=ON on the upstream.")
        }
        let logBin = result.text(row: 0, column: 4) ?? ""
        guard logBin == "1" || logBin.uppercased() == "ON" else {
            throw .blocked(.upstreamLogBin, "the upstream has binary logging disabled", hint: "Start the upstream with --log-bin.")
        }
        guard facts.serverID != ours.serverID else {
            guard !facts.isKingbus else {
                throw .blocked(
                    .upstreamServerID, "the upstream is a node of this cluster",
                    hint: "Specify the host and port of a MySQL server, not of a Kingbus node.")
            }
            throw .blocked(
                .upstreamServerID, "the upstream has the same server_id (\(facts.serverID)) as Kingbus",
                hint: "Change server_id on the upstream, or start the Kingbus nodes with empty data directories and another --server-id.")
        }
        facts.checksum = result.text(row: 0, column: 5)?.uppercased() == "CRC32" ? .crc32 : .none
        facts.purged = try set(result.text(row: 0, column: 6) ?? "", of: "gtid_purged")
    }

    private func set(_ text: String, of variable: String) throws(UpstreamFailure) -> GTIDSet {
        do throws(CodecError) { return try GTIDSet(parsing: text) } catch {
            throw .retry(.upstreamQueryFailed, "the upstream's \(variable) cannot be read: \(error)")
        }
    }

    /// Sets ``dumpSet``. Throws if the server lacks transactions of the log, or has purged transactions that the log lacks.
    private mutating func compareSets(_ executed: GTIDSet) throws(UpstreamFailure) {
        dumpSet = ours.isFirstContact ? ours.startSet ?? facts.purged : ours.executed
        // The server must have its own transactions, even if their loss was accepted. Otherwise it would use their GTIDs again.
        let accepted = ours.acceptedLoss.subtracting(ours.acceptedLoss.committed(at: facts.serverUUID))
        let errant = dumpSet.subtracting(executed.union(facts.owned)).subtracting(accepted)
        guard errant.isEmpty else {
            // If the server committed some of the missing transactions itself, it has lost them and will reuse their GTIDs, so it is
            // barred. A server that is a replica is only blocked, because replication may bring the transactions back first.
            let hasLostOwn = !ours.isFirstContact && !facts.isReplica && errant.entries.contains { "\($0.source)" == facts.serverUUID }
            var failure = UpstreamFailure(
                kind: hasLostOwn ? .barred : .blocked, code: UpstreamFailure.code(of: .upstreamErrant),
                message: "the upstream is missing transactions that Kingbus has stored: \(errant)",
                hint: hasLostOwn
                    ? UpstreamFailure.restoredHint
                    : "Let it replicate these transactions from Kingbus before it accepts writes, or read from a server that has them.")
            failure.errant = errant
            failure.isCatchingUp = facts.isReceiving
            throw failure
        }
        let missing = facts.purged.subtracting(dumpSet)
        // Importing an SQL dump at the registered primary can add another server's GTIDs to gtid_purged, although they were never in the
        // binlog. That does not end a running binlog dump, and must not prevent the next one: all commits would wait. So only a probe
        // fails, and the status reports its failure.
        let isImport =
            facts.serverUUID == ours.primaryUUID && !ours.isFirstContact && !ours.isArchivePaused
            && missing.entries.allSatisfy { !ours.ownSources.contains("\($0.source)") }
        if isImport, purpose != .probe { return dumpSet.formUnion(missing) }
        guard missing.isEmpty else {
            let archive =
                ours.isArchivePaused
                ? "If kingbus-ctl archive resume --dry-run lists them, they are in the archive: restore the cluster with kingbus-ctl "
                    + "recover --from-archive. Otherwise read" : "Read"
            var failure = UpstreamFailure.blocked(
                .upstreamPurged, "the upstream has purged transactions that Kingbus needs: \(missing)",
                hint: "\(archive) from a server that still has them. If no server does, accept the gap so that replicas can continue: "
                    + "kingbus-ctl upstream skip --gtid \(missing)")
            failure.missing = missing
            failure.isImport = isImport
            throw failure
        }
    }
}

extension UpstreamPreparation.Facts {
    /// Whether the server is a Kingbus node, and not MySQL.
    fileprivate var isKingbus: Bool { version.contains("kingbus") }

    /// Whether the server replicates from another one, or tries to. False if the user lacks the privilege to query that.
    var isReplica: Bool { sources?.isEmpty == false }

    /// Whether the server is connected to one of its sources.
    package var isReceiving: Bool { sources?.values.contains(true) ?? false }

    /// Whether Kingbus can replicate from this server, which alone has the transactions `unique`, instead of `current`. For that, all
    /// transactions that arrive at `current` must also arrive at this server. If neither replicates from the other, `current` may have
    /// been promoted, and this server may be a former primary that was restarted.
    func canReplace(_ current: Self, unique: GTIDSet) -> Bool {
        if serverUUID == current.serverUUID || current.sources?[serverUUID] != nil { return true }
        // Transactions that only this server has never reach `current`, which does not replicate from it.
        guard unique.isEmpty, let sources else { return false }
        // This server must be a connected replica of `current`, or share a connected source with it.
        return sources.contains { uuid, isConnected in isConnected && (uuid == current.serverUUID || current.sources?[uuid] == true) }
    }
}

extension UpstreamFailure {
    fileprivate static let restoredHint: String =
        "The server was restored, reset or replaced with an older copy. Read from a server that has the original transactions: "
        + "kingbus-ctl upstream set. Once this server has them again, run kingbus-ctl upstream start."

    /// Whether a running dump must end for this reason. The dump itself would not show an error.
    var endsDump: Bool { !isCatchingUp && (alert == .upstreamErrant || alert == .upstreamFollows) }

    /// The failure for an upstream that has a different transaction than the log under the same GTID.
    static func differentTransaction(_ gtid: GTID) -> UpstreamFailure {
        var failure = UpstreamFailure.barred(
            .upstreamOtherTransactions, "the upstream and Kingbus have different transactions under the same GTIDs, most recently \(gtid)",
            hint: restoredHint)
        failure.errant.insert(gtid)
        return failure
    }

    /// The failure that the log has stored about a server.
    init(_ block: UpstreamBlock) {
        self.init(kind: .barred, code: block.code, message: block.message, hint: block.hint)
        errant = block.gtids
        isRecalled = true
    }
}

extension ClientCommand {
    fileprivate static func sql(_ text: String) -> ClientCommand { .query(Array(text.utf8)) }
}
