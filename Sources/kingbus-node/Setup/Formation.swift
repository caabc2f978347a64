import LogFormat
import LogStore
import Logging
import NodeBase
import NodeConsensus
import NodePeers
import NodeResources

/// Creates or finds the cluster of a node that has an empty data directory.
///
/// - A node alone creates a cluster.
/// - With `--initial-cluster`, the first node in the list creates it, once all others have answered that they are empty and have the same list.
///   The others receive the log's first entry.
/// - With `--join`, the node asks a member to add it, and then receives the first entry too.
/// - With both, the node joins if it finds a cluster, or is not in the list. It creates none while a node of either option may have one.
/// - A replaced node that the new cluster has admitted never creates one, whatever its options are.
///
/// A node that has lost its data directory receives nothing until the old member is removed and the new one added: by an operator, or by
/// the leader if the node has `--rejoin`.
actor Formation {
    private static let pause = Duration.milliseconds(200)
    /// The number of pauses between two requests to join a cluster.
    private static let joinPauses = 10
    /// A problem that persists is logged again after this time.
    private static let reminderInterval = Duration.seconds(600)

    private let log: Log
    private let configuration: NodeConfiguration
    private let sealer: Sealer
    private let peers: Peers
    private let logger: Logger
    /// The cluster's first entry, once it is durable here.
    private var first: LogEntry?
    /// Whether the node is stopping. It then accepts no entry any more.
    private var isStopped = false
    private var hasAskedToJoin = false
    /// The last message that was logged about each subject, and its time. The same problem is found several times a second.
    private var said: [String: (text: String, at: ContinuousClock.Instant)] = [:]

    init(log: Log, configuration: NodeConfiguration, sealer: Sealer, peers: Peers, logger: Logger) {
        self.log = log
        self.configuration = configuration
        self.sealer = sealer
        self.peers = peers
        self.logger = logger
    }

    /// - Parameter phase: set to what this node waits for.
    /// - Returns: the state after the cluster's first entry, which is durable on this node.
    func run(_ phase: Reloadable<StartPhase>) async throws -> LogState {
        let isReturning = log.recovered.isReturning
        if isReturning { logger.info("the log of the replaced cluster is set aside; waiting for the log of the new cluster") }
        let isListed = !isReturning && configuration.initialCluster?[configuration.name] != nil
        let others = configuration.initialCluster?.entries.filter { isListed && $0.name != configuration.name } ?? []
        let (seeds, joining) = (configuration.seeds && !isReturning, Joining(configuration))
        if !others.isEmpty {
            logger.info(
                seeds
                    ? "the data directory is empty; waiting for the other nodes before creating the cluster"
                    : "the data directory is empty; waiting for another node to create the cluster",
                metadata: ["initial_cluster": "\(configuration.initialCluster.map(String.init(describing:)) ?? "")"])
        }
        while first == nil {
            var found: [PeerHello] = []
            var clusterExists = !isListed
            for other in others where first == nil {
                switch await ask(other) {
                case .empty(let hello): found.append(hello)
                case .hasCluster: clusterExists = true
                case .unknown: break
                }
            }
            var mayCreate = seeds && found.count == others.count
            // The cluster may have grown beyond the list, and all nodes of the list may have lost their data.
            if mayCreate, let joining {
                switch await joining.without(found.map(\.admin)).findCluster() {
                case .cluster: clusterExists = true
                case .noCluster: break
                case .unknown(let reason):
                    mayCreate = false
                    logLine("--join", "not creating a cluster, because a node in --join may already belong to one: \(reason)")
                }
            }
            if clusterExists, let joining {
                try await join(joining, phase)
                continue
            }
            // A search that was cancelled has proved nothing.
            try Task.checkCancellation()
            if first == nil, mayCreate {
                let level = found.map(\.supportedLevel).min() ?? .supported
                let rooms: [LogRoom?] = [try configuration.room(for: log)] + found.map { $0.logRoomBytes.map(LogRoom.init(byteCount:)) }
                first = try Bootstrap.seed(log, members(found), level, rooms: rooms, configuration, sealer)
                break
            }
            try await pause(phase)
        }
        guard let first, case .bytes(let payload) = first.payload else { preconditionFailure("a segment entry has a payload") }
        let state = try LogState(beginningWith: first.header, payload: payload.span.bytes)
        begin(state)
        return state
    }

    /// Asks the cluster once to add this node, and waits a moment for the first entry. An operator may have to remove a member of the same
    /// name first.
    private func join(_ joining: Joining, _ phase: Reloadable<StartPhase>) async throws {
        guard first == nil else { return }
        if !hasAskedToJoin {
            logger.info("the data directory is empty; requesting to join the cluster", metadata: ["join": "\(configuration.join ?? "")"])
        }
        hasAskedToJoin = true
        do throws(NodeError) {
            try await joining.ask()
            said["--join"] = nil
        } catch {
            guard error.exitCode != 77 else { throw error }
            logLine("--join", error.description)
        }
        for _ in 0..<Self.joinPauses where first == nil { try await pause(phase) }
    }

    /// Nodes that are started together find each other within this time. After it, the node may have to wait for any length of time.
    private static let usualTime = Duration.seconds(5)
    private let begun = ContinuousClock.now

    private func pause(_ phase: Reloadable<StartPhase>) async throws {
        let problems = said.sorted { $0.key < $1.key }.map(\.value.text)
        phase.set(.founding(problems, isShort: .now - begun < Self.usualTime))
        try await Task.sleep(for: Self.pause)
    }

    func stop() { isStopped = true }

    /// Stores the cluster's first entry, which a member has sent. It is durable when this returns.
    func accept(_ entry: LogEntry) throws {
        guard !isStopped else { throw NodeError("this node is stopping") }
        if let first {
            guard first.header.chain == entry.header.chain else { throw NodeError("this node has the first log entry of another cluster") }
            return
        }
        guard entry.header.kind == .segment, case .bytes(let payload) = entry.payload else {
            throw NodeError("not a valid first entry of a cluster log")
        }
        let state: LogState
        do { state = try LogState(beginningWith: entry.header, payload: payload.span.bytes) } catch {
            logLine("the first entry", "the first entry of the cluster log is invalid: \(error)")
            throw error
        }
        // The entry may be older than the cluster's present secret. If the secret file is wrong, an alert reports it once the log is copied.
        configuration.logIgnoredRetention(state.settings, logger)
        do { try log.storeFirst(entry) } catch let error as LogError {
            // After a disk error, the log accepts no more writes.
            NodeFailure().end("failed to store the first entry of the cluster log: \(error)")
        }
        first = entry
        begin(state)
    }

    /// From now on, this node reports the cluster that it belongs to. Other nodes must not take it for an empty one.
    private func begin(_ state: LogState) {
        let local = Peers.Local(configuration, log.recovered.identity, state.clusterID, PeerRun(log))
        peers.setLocal(local, members: state.membership.members)
    }

    private enum Finding {
        /// The other node waits for the same cluster.
        case empty(PeerHello)
        /// It belongs to a cluster in which this data directory is not a member.
        case hasCluster
        case unknown
    }

    /// Asks another node for its identity.
    private func ask(_ other: InitialCluster.Entry) async -> Finding {
        do {
            let hello = try await peers.probe(other.address, expecting: nil)
            guard hello.name == other.name else {
                logLine(other.name, "the node at \(other.address) is '\(hello.name)', but --initial-cluster lists '\(other.name)'")
                return .unknown
            }
            guard hello.clusterID == nil else {
                logLine(other.name, "'\(other.name)' already belongs to a cluster")
                return .hasCluster
            }
            guard hello.initialCluster == configuration.initialCluster.map(String.init(describing:)) else {
                logLine(other.name, "'\(other.name)' has a different --initial-cluster: \(hello.initialCluster)")
                return .unknown
            }
            said[other.name] = nil
            return .empty(hello)
        } catch {
            let code = (error as? PeerError)?.code
            // The message would ask an operator to do what this node does next.
            if code == .clusterExists, configuration.join != nil {
                said[other.name] = nil
                return .hasCluster
            }
            logLine(other.name, "'\(other.name)' at \(other.address): \(error)", code == .wait ? .info : .warning)
            return .unknown
        }
    }

    private func logLine(_ subject: String, _ text: String, _ level: Logger.Level = .warning) {
        let now = ContinuousClock.now
        if let last = said[subject], last.text == text, now - last.at < Self.reminderInterval { return }
        said[subject] = (text, now)
        logger.log(level: level, "\(text)")
    }

    private func members(_ others: [PeerHello]) -> [Member] {
        let identity = log.recovered.identity
        let own = Member(
            name: identity.name, incarnation: identity.incarnation, role: .voter, peerAddress: "\(configuration.peerAdvertise)",
            mysqlAddress: "\(configuration.mysqlAdvertise)", adminAddress: "\(configuration.adminAdvertise)")
        let rest = others.map { hello in
            Member(
                name: hello.name, incarnation: hello.incarnation, role: .voter,
                peerAddress: configuration.initialCluster?[hello.name].map(String.init(describing:)) ?? hello.peer,
                mysqlAddress: hello.mysql,
                adminAddress: hello.admin)
        }
        return [own] + rest
    }
}
