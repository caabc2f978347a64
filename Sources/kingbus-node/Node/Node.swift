import ClusterAPI
import Common
import LogFormat
import LogStore
import Logging
import MySQLWire
import NIOCore
import NIOPosix
import NIOSSL
import NodeAdmin
import NodeArchive
import NodeBase
import NodeConsensus
import NodeFailover
import NodeOperations
import NodePeers
import NodeResources
import NodeRows
import NodeServing
import NodeStatus
import NodeUpstream
import Raft
import ServiceLifecycle
import Synchronization
import UnixSignals

/// A running node. Creates its parts, connects them, and shuts them down in order.
final class Node: Sendable {
    private let configuration: NodeConfiguration
    private let log: Log
    private let sealer: Sealer
    private let logger: Logger
    private let committed: CommittedLog
    private let consensus: Consensus
    private let upstream: Upstream
    private let failover: Failover
    private let rows: RowComparison
    private let mysql: MySQLService
    private let diskGuard: DiskGuard
    private let repair: Repair
    private let rewriter: Rewriter
    private let peers: Peers
    private let observer: ClusterObserver
    private let membership: MembershipMonitor
    private let formerMembers: FormerMemberCaller
    private let replaced: ReplacedNode
    private let secretRotation: SecretRotation
    private let purger: Purger
    private let archiveOpener: ArchiveOpener
    private let archiver: Archiver
    private let sampler: Sampler
    private let regionLoss: RegionLoss
    private let routes: AdminRoutes
    private let reloader: Reloader
    private let certificateMonitor: CertificateMonitor
    private let leadership: LeadershipPolicy
    private let seeder: Seeder
    /// Runs consensus, the upstream and the peers, on one thread.
    private let core: MultiThreadedEventLoopGroup
    private let ports: NodePorts
    /// Nil until the node runs.
    private let reporter: Reloadable<Reporter?>
    /// Nil until the node runs.
    private let repairTask = Mutex<Task<Void, Never>?>(nil)

    /// Starts a node. Returns after the node has received SIGTERM or SIGINT, and has stopped.
    ///
    /// - Parameter reread: reads the configuration again, at each SIGHUP.
    static func run(_ configuration: NodeConfiguration, reread: @escaping @Sendable () throws -> NodeConfiguration) async throws {
        LineLogHandler.setLevel(configuration.logLevel)
        let logger = Logger(label: "kingbus", factory: { _ in LineLogHandler() })
        configuration.logWarnings(logger)
        try LogOpening.checkIsFree(configuration)
        for warning in try configuration.checkSecretModes(corrects: true) { logger.warning("\(warning)") }
        // A file may be renewed while the node waits for its cluster.
        var files = FileWatch.states(of: configuration.reloadedFiles)
        // Open the ports before the log. If one cannot be opened, nothing has been written yet, and clients can connect early.
        let ports = try await NodePorts.open(configuration, logger)
        let prepared = try await ServiceManager.reporting(ports.phase) { try await NodeStart.prepare(configuration, ports.phase, logger) }
        guard let start = prepared else { return logger.info("stopping") }
        // The node may have created its secret file.
        files.merge(FileWatch.states(of: [configuration.secretFile])) { before, _ in before }
        let node = try Node(start, ports, reread, FileWatch(using: files), logger)
        try await node.run()
    }

    private init(
        _ start: NodeStart, _ ports: NodePorts, _ reread: @escaping @Sendable () throws -> NodeConfiguration, _ files: FileWatch,
        _ logger: Logger
    ) throws {
        let (configuration, log, sealer, state) = (start.configuration, start.log, start.sealer, start.state)
        let recovered = log.recovered
        sealer.follow(state.settings)
        log.encryption.use(sealer.logSecret)
        guard let firstSegment = log.catalog.segments().first else { throw NodeError("the log in \(log.directory) has no segment") }
        let committedState = recovered.committedState ?? firstSegment.startState
        committed = CommittedLog(
            CommittedLog.Snapshot(
                state: committedState, visibleIndex: committedState.visibleIndex,
                purged: log.catalog.purgedSet(committedState),
                incomplete: log.catalog.incompleteTransaction(committedState).map(CommittedLog.Snapshot.Beginning.init)))

        core = start.core
        peers = start.peers
        self.ports = ports
        var options = Options()
        options.heartbeatTicks = NodeConfiguration.ticksPerHeartbeat
        options.electionTimeoutTicks = max(
            2 * NodeConfiguration.ticksPerHeartbeat, Int(configuration.electionTimeoutNanoseconds / configuration.tickNanoseconds))
        let raft = try Raft(
            log: log, committedState: committedState, lastIndex: state.index, termRuns: start.termRuns, hardState: start.hardState,
            options: options)
        consensus = Consensus(
            loop: peers.loop, log: log, state: state, committedState: committedState, raft: raft, committed: committed,
            generations: peers.generations, logger: logger)
        upstream = Upstream(
            consensus: consensus, sealer: sealer,
            options: Upstream.Options(
                spoolDirectory: log.spoolDirectory, startSet: configuration.startSet, address: configuration.mysqlAdvertise), logger: logger
        )
        archiveOpener = ArchiveOpener(sealer: sealer)
        mysql = try Self.makeService(configuration, committed, log, state, sealer, ports.budgets.serving, logger)
        let reports = ClusterReports()
        let times = LogTimes { [consensus, id = memberID(recovered.identity)] in
            let state = consensus.committed.snapshot.state
            return reports.ageSeconds(at: id, in: state.membership, applied: state.index, hasLeader: consensus.hasLeader)
        } firstCommit: { [mysql] gtids, deadline in
            let found = try? await mysql.search(
                isOver: { .now >= deadline }, { .now < deadline ? try $0.firstTransaction(of: gtids) : nil })
            return found.map { (time: $0.time, serverID: $0.serverID) }
        }
        failover = Failover(
            consensus: consensus, upstream: upstream, sealer: sealer, times: times, address: configuration.mysqlAdvertise,
            caFile: configuration.publicAuthority, hook: configuration.failoverHook, logger: logger)
        rows = RowComparison(consensus: consensus, failover: failover, sealer: sealer, logger: logger)
        let upstream = upstream
        let reporter = Reloadable<Reporter?>(nil)
        self.reporter = reporter
        diskGuard = DiskGuard(
            // This thread never uses the disk. Otherwise it would hang together with the threads that it watches.
            log: log, minimum: { [minimum = configuration.minimumFree] in minimum.bytes(of: $0) }, needed: { upstream.status.neededBytes },
            loop: MultiThreadedEventLoopGroup.singleton.next(), logger: logger,
            onChange: { upstream.setLacksSpace($0, on: .own) }, onStall: { NodeFailure().end($0) },
            onSlowness: { reporter.value?.reportNow() })
        repair = try Repair(start, committed, diskGuard, archiveOpener, mysql.indexes, logger)
        self.configuration = configuration
        self.log = log
        self.sealer = sealer
        self.logger = logger

        let identity = recovered.identity
        membership = MembershipMonitor(
            identity: identity, consensus: consensus, peers: peers, mysql: mysql,
            electionTimeout: .nanoseconds(configuration.electionTimeoutNanoseconds), logger: logger)
        observer = ClusterObserver(
            identity: identity, priority: configuration.leaderPriority, zone: configuration.zone,
            addresses: ("\(configuration.peerAdvertise)", "\(configuration.mysqlAdvertise)", "\(configuration.adminAdvertise)"),
            reports: reports, log: log,
            sealer: sealer, consensus: consensus, peers: peers, upstream: upstream, failover: failover, comparison: rows, mysql: mysql,
            diskGuard: diskGuard,
            limits: ports.budgets.reached, repairStatus: { [repair] in repair.status }, isRemoved: { [membership] in membership.isRemoved })
        observer.certificates.set((try? configuration.certificates()) ?? [])
        observer.sharedFiles.set(configuration.sharedFiles())
        let members = MembersAPI(
            identity: identity, consensus: consensus, peers: peers, upstream: upstream, observer: observer, logger: logger)
        formerMembers = FormerMemberCaller(consensus: consensus, peers: peers, observer: observer, members: members, logger: logger)
        replaced = ReplacedNode(
            log: log, consensus: consensus, indexes: mysql.indexes, forcesNewCluster: configuration.forcesNewCluster, logger: logger)
        let proposer = SettingsProposer(consensus: consensus, observer: observer, logger: logger)
        secretRotation = SecretRotation(
            sealer: sealer, consensus: consensus, upstream: upstream, failover: failover, mysql: mysql, observer: observer,
            logger: logger)
        purger = Purger(
            log: log, consensus: consensus, peers: peers, mysql: mysql, diskGuard: diskGuard, observer: observer, proposer: proposer,
            logger: logger)
        archiver = Archiver(consensus: consensus, opener: archiveOpener, retention: purger.archiveRules, logger: logger)
        observer.archiver.set(archiver)
        leadership = LeadershipPolicy(
            identity: identity, consensus: consensus, upstream: upstream, failover: failover, repair: repair, observer: observer,
            logger: logger)
        seeder = Seeder(isSeeded: start.isNew, configuration: configuration, consensus: consensus, sealer: sealer, logger: logger)
        reloader = Reloader(
            configuration, files: files, reread: reread, admin: ports.admin.server, mysql: mysql, peers: peers, observer: observer,
            secretRotation: secretRotation, logger: logger)
        rewriter = Rewriter(
            log: log, committed: committed, secretFile: { [reloader] in reloader.configuration.secretFile },
            survey: observer.encryptionSurvey, hasRoom: { [diskGuard] in diskGuard.space.hasRoom(for: $0) }, logger: logger)
        try rewriter.findOutdated()
        certificateMonitor = CertificateMonitor(
            consensus: consensus, upstream: upstream, failover: failover, mysql: mysql, reloader: reloader, observer: observer)

        sampler = Sampler(log: log, committed: committed, upstream: upstream, failover: failover, observer: observer)
        regionLoss = RegionLoss(consensus: consensus, peers: peers, mysql: mysql, observer: observer)
        let restart = RegionRestart(
            log: log, consensus: consensus, secretFile: { [reloader] in reloader.configuration.secretFile }, failure: start.recoveryFailure,
            logger: logger)
        let status = StatusAPI(consensus: consensus, observer: observer, sampler: sampler)
        let metrics = MetricsAPI(
            log: log, consensus: consensus, upstream: upstream, failover: failover, mysql: mysql, archiveOpener: archiveOpener,
            diskGuard: diskGuard, budgets: ports.budgets, observer: observer, heldBytes: { [purger] in purger.bytesHeldForConsumers($0) })
        let probes = ProbesAPI(consensus: consensus, mysql: mysql, port: ports.mysql, observer: observer, rejoins: configuration.rejoins)
        routes = AdminRoutes.make(
            status: status, metrics: metrics, probes: probes, members: members, log: log, sealer: sealer, consensus: consensus,
            peers: peers,
            upstream: upstream, failover: failover, mysql: mysql, archiveOpener: archiveOpener, archiver: archiver, observer: observer,
            proposer: proposer, purger: purger, comparison: rows, process: restart, logger: logger)
    }

    /// The longest time that a stopping node waits until readers have the rest of their transaction.
    private static let readersDeadline = TimeAmount.seconds(10)

    private static func makeService(
        _ configuration: NodeConfiguration, _ committed: CommittedLog, _ log: Log, _ state: LogState, _ sealer: Sealer,
        _ budget: ServingBudget, _ logger: Logger
    ) throws -> MySQLService {
        let isProtected = !configuration.mysqlListen.isLoopback && !configuration.isInsecure
        let allowsAnyone = !isProtected && !configuration.mysqlRequiresUser
        let accounts = sealer.accounts(state.settings)
        if isProtected {
            if state.settings.users.isEmpty { try configuration.checkReplicaUser() }
            if let user = accounts.first(where: { $0.value.verifiers(at: UnixTime.now.seconds).contains(where: \.isEmptyPassword) })?.key {
                throw NodeError(
                    "--mysql-listen \(configuration.mysqlListen) is reachable from other hosts, and the user '\(user)' has no password; "
                        + "listen on 127.0.0.1, and set one with kingbus-ctl users passwd \(ShellText.word(user)) (or use --insecure)",
                    exitCode: 64)
            }
        }
        return MySQLService(
            handshake: nil, committed: committed, catalog: log.catalog,
            tls: try configuration.mysqlContext(),
            hostname: configuration.name, port: configuration.mysqlListen.port,
            logins: Logins(accounts: accounts, allowsAnyone: allowsAnyone),
            admission: ReaderAdmission(isInsecure: configuration.isInsecure, isLoopback: configuration.mysqlListen.isLoopback),
            budget: budget, indexFiles: log.indexFiles, logger: logger)
    }

    /// The settings for new connections to the MySQL port.
    private static func makeHandshake(_ configuration: NodeConfiguration) throws -> ServerHandshake.Configuration {
        do {
            var handshake = try ServerHandshake.Configuration(
                serverVersion: LogState.syntheticServerVersion, offersTLS: true, requiresTLS: configuration.mysqlRequiresTLS,
                requiresCertificate: configuration.mysqlAuthority != nil)
            handshake.offersSeveralStatements = true
            return handshake
        } catch { throw NodeError("failed to generate keys: \(error)") }
    }

    // MARK: - Life

    private func run() async throws {
        for alert in observer.certificates.value.compactMap({ $0.alert(at: Int64(UnixTime.now.seconds)) }) {
            logger.warning("\(alert.message)", metadata: ["hint": "\(alert.hint)"])
        }
        wire()
        // No member can connect to port 0, so only strangers would find the port.
        if configuration.peerAdvertise.port != 0 { try await peers.open() }
        ports.admin.server.serve(routes)
        logger.info(
            "admin API is listening", metadata: ["address": "\(ports.admin.address)", "tls": "\(configuration.adminTLS != nil)"])
        let services = ServiceGroup(
            configuration: ServiceGroupConfiguration(
                services: [
                    .init(service: ports.admin),
                    .init(service: MySQLOpening { [self] in try openToClients() }, failureTerminationBehavior: .gracefullyShutdownGroup),
                    .init(service: RepeatingService { [self] in await purger.keepRetention() }),
                    .init(service: RepeatingService { [self] in sampler.recordSample() }),
                    .init(service: RepeatingService { [self] in await regionLoss.measure() }),
                    .init(service: RepeatingService { [self] in formerMembers.callAll() }),
                    .init(service: RepeatingService { [self] in await attendToReplacement() }),
                    .init(service: HangupService { [self] in reloader.reloadOptions() }),
                    .init(service: RepeatingService { [self] in await reloader.reloadChangedFiles() }),
                    .init(service: RepeatingService { [self] in await certificateMonitor.check() }),
                    .init(service: rejoining, successTerminationBehavior: .ignore),
                ],
                gracefulShutdownSignals: [.sigterm, .sigint], logger: logger))
        let result: Result<Void, any Error>
        do { result = .success(try await services.run()) } catch { result = .failure(error) }
        await shutDown()
        try result.get()
    }

    private var rejoining: Rejoining {
        Rejoining(
            hasLeader: { [consensus] in consensus.hasLeader },
            joining: { [self] in configuration.rejoins ? Joining(reloader.configuration) : nil },
            directory: log.directory, end: { NodeFailure().end($0) }, logger: logger)
    }

    /// With `--rejoin`, a replaced node asks the new cluster to admit it.
    private func attendToReplacement() async {
        guard consensus.generations.replacement != nil else { return }
        await replaced.save()
        if configuration.rejoins { try? await Joining(reloader.configuration)?.request() }
    }

    /// Connects the parts, and starts consensus.
    private func wire() {
        let (consensus, upstream, failover, mysql, peers) = (consensus, upstream, failover, mysql, peers)
        log.start(
            completion: { consensus.persisted(count: $0.count) }, failure: { NodeFailure().end("failed to write the cluster log: \($0)") })
        let (reports, proxies) = (observer.reports, observer.proxies)
        var handlers = Peers.Handlers()
        handlers.message = { [diskGuard] message in
            guard diskGuard.space.fits(message.eventBytes) else { return }
            consensus.receive(message)
        }
        handlers.bytes = { consensus.receivedBytes(from: $0) }
        handlers.closed = { member in
            reports.connectionClosed(with: member)
            consensus.setHasReaders(false, at: member)
            consensus.connectionClosed(with: member)
        }
        handlers.request = { [self] member, request in
            request == MembershipCheck.request
                ? await membership.answerMembership(of: member) : await AdminRouter.answer(request, by: routes)
        }
        handlers.call = { [replaced] caller, call in await replaced.respond(to: call, from: caller) }
        handlers.report = { member, bytes in
            guard let report = reports.record(bytes, from: member, applied: consensus.committed.snapshot.state.index) else { return }
            if let generation = report.replacedBy.flatMap({ Generation(parsing: $0) }) {
                consensus.generations.record(generation, at: "node \(report.name)")
            }
            peers.remember(member, ballot: report.ballot, keptIndex: report.keptIndex)
            consensus.setHasReaders(!report.replicas.isEmpty, at: member)
            // This report may complete the majority that a failover waits for.
            if !report.failover.silent.isEmpty || !report.failover.refusing.isEmpty { failover.wake() }
            if member == consensus.leader { failover.monitor.record(leaderDigests: report.failover.digests) }
            proxies.recordReported(report.proxies)
        }
        handlers.segment = { [repair] in repair.offer($0) }
        handlers.purgeFloor = { [committed, log] in log.catalog.purgeFloor(committed.snapshot.state) }
        handlers.crowded = ports.budgets.notePeerLimit
        handlers.outdated = { NodeFailure().refuse($0.message) }
        handlers.unreadable = { NodeFailure().end("this node cannot read the leader's log: \($0.reason)") }
        let reporter = Reporter(loop: ports.serving.next()) { [self] in tick() }
        self.reporter.set(reporter)
        // A node that was down for a long time needs time to read what it lacks. If there is no leader, clients are not kept waiting for so long.
        mysql.setCatchUp { completion in
            consensus.loop.execute { consensus.catchUp(timeout: 30, responseTimeout: 3, completion: completion) }
        }
        mysql.setArchive(archiveOpener)
        mysql.setSource { [self] in
            let status = observer.clusterView().upstream
            // Return an address even if there is no leader. A client that finds no source would take this node for a primary.
            let first = committed.snapshot.state.settings.upstream.urls.first.flatMap { try? MySQLURL(parsing: $0) }
            guard let host = status.host ?? first?.host, let port = status.port ?? first?.port else { return nil }
            return SourceFacts(
                host: host, port: port, isRunning: status.state == .running, isConnecting: status.state == .connecting,
                error: status.reason ?? "", secondsBehind: status.lagSeconds.flatMap { $0 >= 0 && $0 < 1e15 ? UInt64($0) : nil })
        }
        mysql.setClusterReplicas({ [self] in observer.clusterView().registeredReplicas }, onArrival: { reporter.reportSoon() })
        mysql.definitions.setSource { [self] () throws(DefinitionSource.Absence) in
            try DefinitionSource(
                committed.snapshot.state.settings, isRead: observer.clusterView().upstream.state == .running,
                isIsolated: membership.isIsolated,
                sealer)
        }
        let firstSettings = committed.snapshot.state.settings
        let leaderLock = LeaderLock(directory: log.directory)
        consensus.loop.execute { [configuration, handlers] in
            self.leadership.updateMayVote()
            consensus.isSecretExposed = self.observer.encryptionSurvey.value.exposedSecret != nil
            consensus.onFatal = { NodeFailure().end($0) }
            consensus.onIngestTermChange = { [self] term in
                leaderLock.set(isHeld: term != nil)
                if term != nil {
                    // Until now, the node may have used the last settings in its log, which may never have been committed.
                    secretRotation.applyPasswords(in: committed.snapshot.state.settings)
                    seeder.seedIfEmpty()
                }
                upstream.ingestTermChanged(term)
                failover.wake()
                rows.wake()
                reporter.reportNow()
            }
            consensus.onSettingsChange = { [self] settings in
                secretRotation.applyPasswords(in: settings)
                mysql.endRevokedConnections(requiringTLS: settings.tls.isRequired)
                peers.setFeatureLevel(settings.featureLevel)
                upstream.settingsChanged(settings.upstream)
                failover.settingsChanged(settings.failover)
                rows.wake()
                observer.serverChanges.announce()
                // End the dumps of former primaries. They may have begun before another primary was chosen.
                mysql.registry.closeDumps(of: Set(settings.failover.servers.filter { $0.standing == .left }.map(\.serverUUID)))
            }
            consensus.onGenerationChange = { [self] in
                guard consensus.generations.replacement != nil else { return }
                Task { await replaced.save() }
                mysql.endDumpsForGood()
                // Proxies wait for this signal.
                observer.serverChanges.announce()
            }
            consensus.onLosingVote = { [self] in leadership.prepareLossOfVote($0) }
            consensus.onMessages = { peers.send($0) }
            consensus.onMembershipChange = { peers.setMembers($0.members) }
            upstream.setFollowers { [self] in Set(observer.clusterView().replicas.compactMap(\.serverUUID)) }
            upstream.settingsChanged(firstSettings.upstream)
            upstream.keepStandby { [self] in
                let view = observer.clusterView()
                let status = view.upstream
                // The leader may lose the connection to a primary before it has reported that clients of the primary wait for ACKs.
                return Standby.Situation(
                    isAwaited: failover.areACKsExpected ? true : status.state == .running ? status.semiSync : nil,
                    leader: .init(status.state, alerts: view.alerts.map(\.code)),
                    isUnlisted: upstream.status.state == .running && failover.isUnlisted)
            }
            consensus.start(tick: .nanoseconds(configuration.tickNanoseconds))
            peers.setFeatureLevel(consensus.committed.snapshot.state.settings.featureLevel)
            peers.setHandlers(handlers)
        }
        diskGuard.start()
        archiver.start()
        reporter.start()
        failover.start(
            cluster: { [self] in observer.clusterView() }, onResponse: { [changes = observer.serverChanges] in changes.announce() },
            onChange: { [changes = observer.serverChanges] in
                changes.announce()
                reporter.reportNow()
            })
        rows.start()
        repairTask.withLock { task in
            task = Task { [repair, rewriter] in
                async let rewriting: Void = rewriter.run()
                await repair.run()
                await rewriting
            }
        }
    }

    /// Runs the periodic jobs of the parts, and sends this node's report: once a second, and after changes that other members must know.
    private func tick() {
        ports.budgets.check()
        reportRole()
        consensus.loop.execute { [self] in
            leadership.updateMayVote()
            consensus.raiseFeatureLevel(observer.reports.levelSupport(term: consensus.term, leader: consensus.id))
            consensus.recordMembers()
        }
        membership.checkMembership()
        let view = observer.clusterView()
        membership.disconnectReplicasIfIsolated(view)
        secretRotation.keepSecret(view)
        EncryptionPolicy(consensus: consensus, observer: observer).follow(view)
        mysql.endRevokedConnections(requiringTLS: committed.snapshot.state.settings.tls.isRequired)
        let isAlone = committed.snapshot.state.membership.members.count < 2
        upstream.setLacksSpace(!isAlone && view.isFullElsewhere, on: .others)
        guard !isAlone else { return }
        failover.markSent(view.own.failover)
        peers.broadcast(report: view.own.encoded())
        leadership.preferLeader(view)
        leadership.leaveIfIsolated()
        membership.noteMovedMembers()
    }

    private func reportRole() {
        guard let manager = ServiceManager.shared else { return }
        if observer.replacement != nil { return manager.report("its cluster was replaced", isReady: isServing) }
        if membership.isRemoved { return manager.report("removed from the cluster", isReady: isServing) }
        manager.report(consensus.currentRole, isReady: isServing)
    }

    /// Whether the MySQL port accepts clients.
    private var isServing: Bool { ports.mysql.isServing }

    private func openToClients() throws {
        mysql.setHandshake(try Self.makeHandshake(configuration))
        ports.mysql.serve(mysql)
        reportRole()
        let open = [configuration.peerListen, configuration.mysqlListen, configuration.adminListen].filter { !$0.isLoopback }
        if configuration.isInsecure, !open.isEmpty {
            logger.warning(
                "--insecure: anyone who can connect to \(open.map(\.description).joined(separator: ", ")) can read and change everything")
        }
        logger.info(
            "kingbus-node \(kingbusVersion) is ready for connections",
            metadata: [
                "mysql": "\(configuration.mysqlListen)",
                "admin": "\(configuration.adminTLS == nil ? "http" : "https")://\(configuration.adminListen)", "data": "\(log.directory)",
                "name": "\(configuration.name)",
            ])
    }

    /// Transfers leadership, ends ingest, waits until readers have the rest of their transaction, and closes the log.
    private func shutDown() async {
        logger.info("stopping")
        ServiceManager.shared?.reportStop()
        rows.stop()
        failover.stop()
        archiver.stop()
        diskGuard.stop()
        reporter.value?.stop()
        repairTask.withLock { $0 }?.cancel()
        // Do this first. A slow reader may take seconds, and without a leader nothing is pulled.
        await handOver()
        upstream.stop()
        await ports.mysql.close()
        mysql.registry.closeAll()
        let deadline = NIODeadline.now() + Self.readersDeadline
        while mysql.registry.count > 0, NIODeadline.now() < deadline { try? await Task.sleep(for: .milliseconds(10)) }
        try? await consensus.loop.submit { [consensus] in consensus.stop() }.get()
        await peers.close()
        archiveOpener.close()
        await repairTask.withLock { $0 }?.value
        log.stop()
        try? await ports.serving.shutdownGracefully()
        try? await core.shutdownGracefully()
    }

    /// The longest time that a stopping leader waits for the next one.
    private static let handOverDeadline = TimeAmount.seconds(3)

    /// Transfers leadership if this node is the leader and not alone. Then the followers do not have to wait for an election timeout.
    private func handOver() async {
        let state = committed.snapshot.state
        guard consensus.currentRole.isLeader, state.membership.members.count(where: { !state.isStandby($0.name) }) > 1 else { return }
        upstream.prepareTransfer { [consensus] in consensus.handOver() }
        let deadline = NIODeadline.now() + Self.handOverDeadline
        while consensus.currentRole.isLeader || upstream.status.isWaking, NIODeadline.now() < deadline {
            try? await Task.sleep(for: .milliseconds(10))
        }
    }
}

extension Repair {
    fileprivate convenience init(
        _ start: NodeStart, _ committed: CommittedLog, _ diskGuard: DiskGuard, _ opener: ArchiveOpener, _ indexes: SegmentIndexCache,
        _ logger: Logger
    ) throws(LogError) {
        let peers = start.peers
        try self.init(
            log: start.log, committed: committed, indexes: indexes, logger: logger,
            hasRoom: { diskGuard.space.hasRoom(for: $0) },
            source: {
                let local = peers.currentLocal
                let others = committed.snapshot.state.membership.members.filter {
                    $0.name != local.name || $0.incarnation != local.incarnation
                }
                let archive = committed.snapshot.state.settings.archive.map { ArchiveSource(opener: opener, settings: $0) }
                return SegmentSource(local: local, tls: peers.tls, members: others, archive: archive, logger: logger)
            })
    }
}
