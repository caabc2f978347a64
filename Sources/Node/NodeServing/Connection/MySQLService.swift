import Common
import LogFormat
import LogStore
import Logging
import MySQLWire
import NIOCore
import NIOPosix
import NIOSSL
import NodeArchive
import NodeBase
import NodeConsensus
import ObjectStore
import Synchronization

/// What all connections of the MySQL port share.
package final class MySQLService: Sendable {
    package let registry = ReplicaRegistry()
    package let refusals = Refusals()
    let dumpGroups = DumpGroup.Directory()
    let committed: CommittedLog
    let catalog: SegmentCatalog
    let files: BinlogFiles
    package let indexes: SegmentIndexCache
    let logger: Logger
    package let tls: Reloadable<NIOSSLContext>
    let hostname: String
    let port: UInt16
    package let logins: Logins
    package let admission: ReaderAdmission
    let budget: ServingBudget
    let workers: DumpWorkers
    package let definitions: Definitions
    let findBoundary: UpstreamBoundary.Search
    private let started = NIODeadline.now()
    private let handshake: Mutex<ServerHandshake.Configuration?>
    /// Waits until this node has applied everything that is committed; false if the cluster cannot be asked.
    package typealias CatchUp = @Sendable (@escaping @Sendable (Bool) -> Void) -> Void
    private let catchUp = Mutex<CatchUp?>(nil)
    private struct Isolation {
        var isIsolated = false
        /// How often in a row each replica was sent to another node, by its server_uuid.
        var counts: [String: Int] = [:]
    }

    private let isolation = Mutex(Isolation())
    private let replaced: Atomic<Bool> = Atomic(false)
    private static let maxSentOn = 8
    private let source = Mutex<(@Sendable () -> SourceFacts?)?>(nil)
    private let clusterReplicas = Mutex<(all: @Sendable () -> [ReplicaFacts], onArrival: @Sendable () -> Void)?>(nil)
    private let opener = Mutex<ArchiveOpener?>(nil)
    /// The longest part of a statement in the process list.
    private static let maxShownStatementBytes = 1 << 10

    /// - Parameters:
    ///   - handshake: nil if ``setHandshake(_:)`` is called before a client can connect.
    ///   - findBoundary: nil to ask the upstream of ``definitions``.
    package init(
        handshake: ServerHandshake.Configuration?, committed: CommittedLog, catalog: SegmentCatalog, tls: NIOSSLContext, hostname: String,
        port: UInt16, logins: Logins, admission: ReaderAdmission = ReaderAdmission(), budget: ServingBudget,
        indexFiles: SegmentIndexFiles? = nil,
        workers: DumpWorkers = DumpWorkers(), findBoundary: UpstreamBoundary.Search? = nil, logger: Logger
    ) {
        self.handshake = Mutex(handshake)
        self.committed = committed
        self.catalog = catalog
        self.tls = Reloadable(tls)
        self.hostname = hostname
        self.port = port
        self.logins = logins
        self.admission = admission
        self.budget = budget
        self.workers = workers
        self.logger = logger
        let definitions = Definitions(logger: logger)
        self.definitions = definitions
        self.findBoundary = findBoundary ?? { definitions.findBoundary(at: $0, completion: $1) }
        indexes = SegmentIndexCache(files: indexFiles, catalog: catalog) { error in
            logger.warning("failed to update a time index file: \(error)")
        }
        files = BinlogFiles(indexes) { error in
            catalog.suspect(error)
            logger.error("failed to read the cluster log to list the upstream's binlog files: \(error)")
        }
    }

    package func setHandshake(_ handshake: ServerHandshake.Configuration) { self.handshake.withLock { $0 = handshake } }

    /// The number for a new connection.
    func makeConnectionID() -> UInt32 { registry.makeID(at: hostname, of: committed.snapshot.state.membership) }

    /// Whether a user is a named consumer that cannot read compressed transactions.
    func expandsPayloads(for user: String) -> Bool {
        committed.snapshot.state.settings.consumers.contains { $0.name == user && $0.expandCompressed }
    }

    /// Whether a user's questions about the definitions of tables are passed to the upstream.
    func passesDefinitions(for user: String) -> Bool {
        committed.snapshot.state.settings.users.contains { $0.getsDefinitions && $0.name == user }
    }

    package func setCatchUp(_ catchUp: @escaping CatchUp) { self.catchUp.withLock { $0 = catchUp } }

    /// Calls `completion`, on any thread, when this node has applied everything that is committed now; with false if the cluster cannot be
    /// asked.
    func whenCaughtUp(_ completion: @escaping @Sendable (Bool) -> Void) {
        guard let catchUp = catchUp.withLock({ $0 }) else { return completion(true) }
        catchUp(completion)
    }

    /// Whether replicas should ask another node, because this one has had no leader for a long time.
    var isIsolated: Bool { isolation.withLock { $0.isIsolated } }

    package func setIsolated(_ isIsolated: Bool) {
        // Tools make a new UUID for each connection, so their counts would stay forever.
        isolation.withLock { $0 = Isolation(isIsolated: isIsolated, counts: isIsolated ? $0.counts : [:]) }
    }

    /// Whether a recovery has replaced this node's cluster.
    var isReplaced: Bool { replaced.load(ordering: .acquiring) }

    /// Ends all dumps, and refuses new ones. The log of a replaced cluster may end with transactions that the new one has abandoned.
    package func endDumpsForGood() {
        replaced.store(true, ordering: .releasing)
        _ = registry.close(where: \.isDumping)
    }

    /// Whether a replica should ask another node: this one is isolated, and has nothing that the replica lacks.
    ///
    /// A replica connects to its next source only after SOURCE_RETRY_COUNT failed attempts, and if there is no other source, it then stops
    /// for good. MySQL's default is 10. So every ninth request is granted, because only a success resets the replica's count. Call this
    /// once for each request.
    func sendsOn(_ request: ReplicaRequest) -> Bool {
        guard case .gtids(let held) = request.start, !request.replicaUUID.isEmpty else { return false }
        let isUseless = isIsolated && committed.snapshot.state.executed.isSubset(of: held)
        return isolation.withLock { isolation in
            let count = isolation.counts[request.replicaUUID, default: 0]
            guard isUseless, count < Self.maxSentOn, isolation.counts.count < ServingBudget.maxConnections else {
                isolation.counts[request.replicaUUID] = nil
                return false
            }
            isolation.counts[request.replicaUUID] = count + 1
            return true
        }
    }

    /// The segments that hold events of an upstream, ascending.
    var segments: [Segment] {
        let visible = committed.visibleIndex
        return catalog.segments().filter { $0.epoch > 0 && $0.firstIndex <= visible }
    }

    package func setArchive(_ opener: ArchiveOpener) { self.opener.withLock { $0 = opener } }

    var archive: ArchiveOpener? { opener.withLock { $0 } }

    /// The number of dumps that read the archive now.
    package var archiveDumpCount: Int { budget.archiveDumps.count }

    /// Searches the log as it is now, and the archive. This happens on the threads for searches, so a store that hangs delays no other work.
    ///
    /// - Parameter isOver: whether the search is to be interrupted.
    /// - Throws: what `body` throws. An error from the archive is an `ArchiveError`.
    package func search<Value: Sendable>(
        isOver: @escaping @Sendable () -> Bool, _ body: @escaping @Sendable (RecoveryPointSearch) throws -> Value
    ) async throws -> Value {
        try await withCheckedThrowingContinuation { continuation in
            workers.search { [self] in continuation.resume(with: Result { try search(in: committed.snapshot, isOver: isOver, body) }) }
        }
    }

    /// As ``search(isOver:_:)``, in a given snapshot and on this thread. Blocks.
    func search<Value>(
        in snapshot: CommittedLog.Snapshot, isOver: @escaping @Sendable () -> Bool, _ body: (RecoveryPointSearch) throws -> Value
    ) throws -> Value {
        let search = recoveryPointSearch(in: snapshot, isOver: isOver)
        do { return try body(search) } catch { throw search.cause(of: error) }
    }

    private func recoveryPointSearch(in snapshot: CommittedLog.Snapshot, isOver: @escaping @Sendable () -> Bool) -> RecoveryPointSearch {
        guard let archive, let settings = snapshot.state.settings.archive else {
            return RecoveryPointSearch(catalog, snapshot, indexes, isOver: isOver)
        }
        // A client of the API waits for ten seconds, and should learn that the store does not answer.
        let limits = StoreLimits(idleMilliseconds: 4000, retryMilliseconds: 3000)
        return RecoveryPointSearch(catalog, snapshot, indexes, archive: { try archive.open(settings, limits: limits) }, isOver: isOver)
    }

    /// Whether a server was the primary and has not been brought back yet. It must not get new events before its errant transactions are
    /// rolled back. If it is chosen after that, it must catch up although no primary has covered these GTIDs.
    ///
    /// - Parameter held: the server's transactions.
    func hasErrantTransactions(_ serverUUID: String, _ held: GTIDSet) -> Bool {
        let failover = committed.snapshot.state.settings.failover
        guard let server = failover.servers.first(where: { $0.serverUUID == serverUUID }), server.standing != .member else { return false }
        let isChosen = failover.primary?.step == .chosen && failover.primary?.server == server.name
        return !(isChosen && server.standing != .left && committed.contains(held.subtracting(server.surplus)))
    }

    /// Why a registered server must not get new events although the log has all its GTIDs; nil if it may. See ``RegisteredServer/unchecked``.
    ///
    /// - Parameter held: the server's transactions.
    func refusalForCovers(_ serverUUID: String, _ held: GTIDSet) -> DumpFailure? {
        guard let server = committed.snapshot.state.settings.failover.servers.first(where: { $0.serverUUID == serverUUID }),
            !server.unchecked.isEmpty
        else { return nil }
        guard server.unchecked.intersection(held).isEmpty else { return server.standing == .held ? .hasCoveredRows : .unchecked }
        // With the priority 0, it may write no binlog. Nothing would show later that it has got only the empty transactions.
        return server.priority == 0 ? .unchecked : nil
    }

    /// Call this if a replica has transactions that this node has not applied. The replica is served nevertheless, because the node may only lag. If
    /// the cluster does not have the transactions either, they may have been written on the replica itself, and this function logs a warning.
    func replicaIsAhead(_ held: GTIDSet, address: String) {
        whenCaughtUp { [committed, logger] isCaughtUp in
            guard isCaughtUp else { return }
            // The replica may send a set of any size, and this closure runs on the loop of consensus.
            NIOThreadPool.singleton.submit { _ in
                let errant = held.subtracting(committed.snapshot.state.executed)
                guard !errant.isEmpty else { return }
                logger.warning(
                    """
                    a replica has transactions that the cluster does not have: either the cluster lags the primary, or the \
                    transactions were written on the replica or on a server that was lost
                    """,
                    metadata: ["address": "\(address)", "gtids": "\(errant.text(upTo: GTIDSet.maxLoggedBytes))"])
            }
        }
    }

    /// The handshake's configuration with the upstream's current version. Replicas decide by it what they ask for.
    var currentHandshake: ServerHandshake.Configuration {
        guard var configuration = handshake.withLock({ $0 }) else { preconditionFailure("a client came before the handshake was made") }
        let state = committed.snapshot.state
        configuration.serverVersion = shownVersion(state)
        configuration.requiresTLS = configuration.requiresTLS || state.settings.tls.isRequired
        return configuration
    }

    /// Ends the connections whose access has ended since their login. Call this after each change of the settings, and once a second for the
    /// logins that were under way then.
    package func endRevokedConnections(requiringTLS: Bool) {
        for ended in registry.close(where: { requiringTLS && !$0.isEncrypted || logins.isRevoked($0.user, generation: $0.generation) }) {
            logger.notice(
                "closed a connection because its access was revoked or TLS is now required",
                metadata: ["user": "\(ended.user)", "address": "\(ended.address)"])
        }
    }

    private func shownVersion(_ state: LogState) -> String {
        if let format = try? FormatDescriptionEvent(decoding: state.formatDescription.span.bytes) { return format.serverVersion }
        return handshake.withLock { $0?.serverVersion } ?? LogState.syntheticServerVersion
    }

    var version: AdvertisedVersion { AdvertisedVersion(shownVersion(committed.snapshot.state)) }

    var uptimeSeconds: UInt64 { UInt64(max(0, (NIODeadline.now() - started).nanoseconds)) / 1_000_000_000 }

    package func setSource(_ source: @escaping @Sendable () -> SourceFacts?) { self.source.withLock { $0 = source } }

    /// The server that the cluster reads from; nil if there is none.
    var currentSource: SourceFacts? { source.withLock { $0 }?() }

    func addingSource(to facts: SQLFacts) -> SQLFacts {
        var facts = facts
        facts.source = .some(currentSource)
        return facts
    }

    /// The replicas that have registered at this node.
    package var registeredReplicas: [ReplicaFacts] {
        registry.connections.filter(\.isRegistered).map {
            ReplicaFacts(serverID: $0.serverID, host: $0.reportedHost, port: $0.reportedPort, uuid: $0.serverUUID)
        }
    }

    /// - Parameters:
    ///   - all: the replicas of all nodes.
    ///   - onArrival: called when a replica has registered at this node, and when a dump has begun.
    package func setClusterReplicas(_ all: @escaping @Sendable () -> [ReplicaFacts], onArrival: @escaping @Sendable () -> Void) {
        clusterReplicas.withLock { $0 = (all, onArrival) }
    }

    func replicaHasArrived() { clusterReplicas.withLock { $0 }?.onArrival() }

    /// All nodes have one `server_id`, so the primary lists only one of them. Tools that go on from there must find every replica.
    func addingReplicas(to facts: SQLFacts) -> SQLFacts {
        var facts = facts
        let all: [ReplicaFacts] = clusterReplicas.withLock { $0 }?.all() ?? registeredReplicas
        // A replica that has changed its node may still have a connection at the former one.
        var seen: Set<ReplicaFacts> = []
        facts.replicas = all.filter { seen.insert($0).inserted }
        return facts
    }

    func addingFiles(to facts: SQLFacts) -> SQLFacts {
        var facts = facts
        let segments = segments
        let list = files.files(in: segments, committed.snapshot)
        // The last plain segment may have a part of the file with which the next segment begins.
        let plainCount = segments.lastIndex { $0.file.secretFingerprint == nil }.map { place in
            let boundary = segments.dropFirst(place + 1).first?.start.file
            return list.firstIndex { $0.name == boundary }.map { $0 + 1 } ?? list.count
        }
        facts.binlog.files = list.enumerated().map { number, file in
            BinlogFacts.File(
                name: String(decoding: file.name, as: UTF8.self), byteCount: file.byteCount,
                isWhole: file.start == BinlogDumpGTIDCommand.firstEventPosition, isEncrypted: number >= plainCount ?? 0)
        }
        return facts
    }

    /// The values from which the SQL statements of a connection are answered.
    ///
    /// - Parameters:
    ///   - statement: the connection's current one.
    ///   - isCaughtUp: see ``SQLFacts/isCaughtUp``.
    func facts(for connection: ConnectionFacts, statement: [UInt8], isCaughtUp: Bool) -> SQLFacts {
        let snapshot = committed.snapshot
        let state = snapshot.state
        var facts = SQLFacts(
            version: AdvertisedVersion(shownVersion(state)), serverID: state.serverID, serverUUID: "\(state.serverUUID)",
            hostname: hostname,
            port: port, connection: connection, now: UnixTime.now)
        facts.uptimeSeconds = uptimeSeconds
        facts.isCaughtUp = isCaughtUp
        facts.getsDefinitions = passesDefinitions(for: connection.user)
        facts.gtidExecuted = state.executed
        facts.gtidPurged = snapshot.purged
        facts.binlog = binlogFacts(snapshot)
        facts.upstream = upstreamVariables(state)
        facts.binlogChecksum = state.checksum == .crc32 ? "CRC32" : "NONE"
        for other in registry.connections {
            if other.isSemiSync { facts.semiSyncReplicas += 1 }
            let isAsking = UInt64(other.id) == connection.id
            let seconds = UInt64(max(0, (NIODeadline.now() - other.since).nanoseconds)) / 1_000_000_000
            facts.processes.append(
                ProcessFacts(
                    id: UInt64(other.id), user: other.user, host: other.address, database: other.database,
                    command: other.isDumping ? (other.asksByGTID ? "Binlog Dump GTID" : "Binlog Dump") : isAsking ? "Query" : "Sleep",
                    seconds: seconds,
                    state: other.activity == .waiting ? "Source has sent all binlog to replica; waiting for more updates" : "",
                    info: isAsking ? String(decoding: statement.prefix(Self.maxShownStatementBytes), as: UTF8.self) : nil))
        }
        return facts
    }

    private func upstreamVariables(_ state: LogState) -> UpstreamVariables {
        let upstream = state.settings.upstream
        // A log of an older release has no settings of its upstream until a leader connects to the upstream again.
        if upstream.factsEpoch == 0, state.epoch > 0 { return .assumed }
        return upstream.factsEpoch == state.epoch ? upstream.facts : UpstreamVariables()
    }

    private func binlogFacts(_ snapshot: CommittedLog.Snapshot) -> BinlogFacts {
        let state = snapshot.state
        guard state.epoch > 0 else { return BinlogFacts(files: []) }
        var facts = BinlogFacts()
        let end = snapshot.binlogEnd
        facts.end = BinlogFacts.Position(file: String(decoding: end.file, as: UTF8.self), offset: end.offset)
        facts.upstreamFile = String(decoding: state.file, as: UTF8.self)
        if let format = try? EventHeader(decoding: state.formatDescription.span.bytes) {
            facts.format = BinlogFacts.Format(
                serverID: format.serverID, serverVersion: shownVersion(state),
                endPosition: BinlogDumpGTIDCommand.firstEventPosition + UInt64(state.formatDescription.count))
        }
        return facts
    }
}
