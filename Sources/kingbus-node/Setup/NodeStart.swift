import LogFormat
import LogStore
import Logging
import NIOCore
import NIOPosix
import NodeBase
import NodeConsensus
import NodePeers
import NodeResources
import Terminal

/// Everything that a node needs to run: a log that belongs to a cluster, and connections to the other members.
struct NodeStart {
    var configuration: NodeConfiguration
    var log: Log
    var sealer: Sealer
    var peers: Peers
    /// Event loops for consensus, the upstream and the peers. Nothing else runs on them, so that no reader delays them.
    var core: MultiThreadedEventLoopGroup
    /// The state after the last entry.
    var state: LogState
    var termRuns: [TermRun]
    var hardState: StoredHardState
    /// Whether the node has just created or joined its cluster.
    var isNew: Bool
    /// Why the recovery of a ``RegionRestart`` has failed. The node has then stayed in its cluster.
    var recoveryFailure: String?

    /// Opens the data directory. If it is empty, finds or creates the cluster.
    ///
    /// - Parameter phase: set to the reason why the node cannot serve yet.
    /// - Returns: nil if the process received SIGTERM or SIGINT while it waited for the others.
    /// - Throws: ``NodeError`` if the directory, the secret file or the peer port cannot be used.
    static func prepare(_ configuration: NodeConfiguration, _ phase: Reloadable<StartPhase>, _ logger: Logger) async throws -> NodeStart? {
        var configuration = configuration
        // An encrypted log cannot be opened without the secrets. Only the log shows whether a missing file may be created.
        let (secretFile, directory) = (configuration.secretFile, configuration.dataDirectory)
        let found = FileState(secretFile) == nil ? nil : try Sealer(file: secretFile, makesKey: false, dataDirectory: directory)
        Keyring.process.stopSearching()
        Keyring.process.add(found?.logSecrets ?? [])
        if case let interim = SecretLocation.interim(in: directory), SecretLocation.isFile(interim) {
            try Keyring.process.add(file: interim)
        }
        let opening = LogOpening(configuration: configuration, sealer: found, phase: phase, logger: logger)
        guard var log = try await opening.open() else { return nil }
        guard log.recovered.identity.name == configuration.name else {
            let name = log.recovered.identity.name
            let way = log.recovered.state == nil ? "remove the directory, since it holds no events yet" : "start with --name \(name)"
            throw NodeError("the data directory \(log.directory) belongs to the node '\(name)', not '\(configuration.name)'; \(way)")
        }
        if configuration.forcesNewCluster, try await ForcedCluster(configuration: configuration, logger: logger).carryOut(on: log) {
            guard let again = try await opening.open() else { return nil }
            log = again
        }
        var recoveryFailure: String?
        if let request = RegionRestart.takeOrder(for: configuration) {
            do throws(NodeError) { try await ForcedCluster(configuration: configuration, logger: logger).recover(log, by: request) } catch {
                logger.error("failed to continue without the other region: \(error)")
                recoveryFailure = "\(error)"
            }
            guard let again = try await opening.open() else { return nil }
            log = again
        }
        let recovered = log.recovered
        if let reason = recovered.truncation { logger.notice("crash recovery truncated the incomplete end of the cluster log: \(reason)") }
        let isAlone = configuration.isAlone && !recovered.isReturning
        let makesKey = recovered.state.map(\.settings.keyCheck.isEmpty) ?? isAlone
        let sealer = try found ?? Sealer(file: secretFile, makesKey: makesKey, dataDirectory: directory)
        log.encryption.use(sealer.logSecret)
        configuration.recordSecretFile(logger)

        // Use one thread for all steps of a commit: to wake up another thread takes longer than the steps themselves.
        let core = MultiThreadedEventLoopGroup(numberOfThreads: 1)
        var own = Peers.Local(configuration, recovered.identity, recovered.state?.clusterID, PeerRun(log))
        own.formerMembers = Set(recovered.formerMembers.map { PeerIdentity(name: $0.name, incarnation: $0.incarnation) })
        // Another empty node must not create a cluster with this one.
        if recovered.isReturning { own.initialCluster = "" }
        let generations = GenerationWatch(
            sealer: sealer,
            replacement: recovered.replacement.flatMap { $0.applies(to: recovered.identity) ? .init($0.generation, at: $0.source) : nil })
        if recovered.state == nil { own.logRoomBytes = try configuration.room(for: log).byteCount }
        let peers = Peers(
            listen: configuration.peerListen, tls: try configuration.peerTLS.map { try PeerTLS($0) }, local: own, catalog: log.catalog,
            spoolDirectory: log.spoolDirectory, group: core, logger: logger,
            memoryFile: PeerMemoryFile(path: log.directory + "/peers.json"), generations: generations, isInsecure: configuration.isInsecure)
        if let state = recovered.state {
            if let initialCluster = configuration.initialCluster {
                logger.info("--initial-cluster \(initialCluster) is ignored: the data directory already belongs to a cluster")
            }
            if let join = configuration.join, !configuration.rejoins {
                logger.info("--join \(join) is ignored: the data directory already belongs to a cluster")
            }
            configuration.logIgnoredRetention(state.settings, logger)
            configuration.logIgnoredUser(state.settings, sealer, logger)
            configuration.logIgnoredUpstreamPassword(state, sealer, logger)
            configuration.logIgnoredIdentity(state, logger)
            // The answers may already show a higher generation. Nobody can ask this node yet what is committed.
            let isMember = state.membership.members.contains { memberID($0) == memberID(recovered.identity) }
            generations.follow(latest: state, committed: state, isMember: isMember)
            do {
                try await peers.checkIn(with: state.membership.members.filter { memberID($0) != memberID(recovered.identity) })
            } catch let error as PeerError {
                throw NodeError(error.message, exitCode: 65)
            }
            return NodeStart(
                configuration: configuration, log: log, sealer: sealer, peers: peers, core: core, state: state,
                termRuns: recovered.termRuns, hardState: recovered.hardState, isNew: false, recoveryFailure: recoveryFailure)
        }
        if configuration.seeds, !recovered.isReturning, !configuration.upstreamURLs.isEmpty, configuration.upstreamPassword == nil {
            configuration.upstreamPassword = PasswordInput.ask("Password of the upstream \(configuration.upstreamURLs[0]): ")
        }
        let formation = Formation(log: log, configuration: configuration, sealer: sealer, peers: peers, logger: logger)
        var handlers = Peers.Handlers()
        handlers.encrypts = { [log] in log.encryption.isOn = true }
        handlers.found = { try await formation.accept($0) }
        peers.setHandlers(handlers)
        if !isAlone { try await peers.open() }
        guard let state = try await untilStopSignal({ try await formation.run(phase) }) else {
            await formation.stop()
            await peers.close()
            log.stop()
            return nil
        }
        phase.set(.opening)
        guard let firstSegment = log.catalog.segments().first else { preconditionFailure("a node that was founded has a log") }
        logger.info("this node is now a cluster member", metadata: ["cluster_id": "\(state.clusterID)", "directory": "\(log.directory)"])
        return NodeStart(
            configuration: configuration, log: log, sealer: sealer, peers: peers, core: core, state: state,
            termRuns: firstSegment.startState.termRunsBefore + state.segment.termRuns, hardState: StoredHardState(term: state.term),
            isNew: true)
    }
}
