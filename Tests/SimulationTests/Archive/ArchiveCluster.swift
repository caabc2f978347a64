import Common
import LogFormat
import LogStore
import Logging
import NIOCore
import NIOEmbedded
import Raft
import TestSupport

@testable import NodeConsensus
@testable import NodePeers

/// Nodes with the product's log and consensus. Messages and disks take no time, so only a node that is cut off has entries that are not committed.
final class ArchiveCluster {
    final class Node {
        let name: String
        let disk: SimulatedFileSystem
        var level = FeatureLevel.supported
        var process: Process?
        /// The round in which it is started again.
        var downUntil = 0
        /// The round until which its messages are lost.
        var cutUntil = 0

        init(_ name: String, _ disk: SimulatedFileSystem) { (self.name, self.disk) = (name, disk) }
    }

    /// A node from its start to its death.
    final class Process {
        let loop = EmbeddedEventLoop()
        let log: Log
        let consensus: Consensus
        var storedEntries: StoredEntries
        var archiver: SimulatedArchiver?

        init(_ node: Node, seed: UInt64, clock: @escaping @Sendable () -> UInt64) throws {
            log = try ArchiveCluster.openLog(node.name, node.disk)
            let recovered = log.recovered
            guard let state = recovered.state else { throw Violation("\(node.name) has an empty log") }
            let known = recovered.committedState ?? log.catalog.segments()[0].startState
            var options = Options()
            (options.heartbeatTicks, options.electionTimeoutTicks) = (2, 5)
            consensus = Consensus(
                loop: loop, log: log, state: state, committedState: known,
                raft: try Raft(
                    log: log, committedState: known, lastIndex: state.index, termRuns: recovered.termRuns, hardState: recovered.hardState,
                    seed: seed, options: options),
                committed: CommittedLog(.init(state: known, visibleIndex: known.visibleIndex, purged: log.catalog.purgedSet(known))),
                logger: ArchiveCluster.logger, clock: clock)
            storedEntries = StoredEntries(catalog: log.catalog)
        }

        var state: LogState { consensus.committed.snapshot.state }
        var isLeader: Bool { consensus.raft.role == .leader }
    }

    static let logger = Logger(label: "simulation", factory: { _ in SwiftLogNoOpLogHandler() })

    let name: String
    let nodes: [Node]
    var record: ArchiveRecord
    /// All its nodes are gone for good.
    var isLost = false
    private unowned let world: ArchiveSimulation
    private var messages: [IncomingMessage] = []

    init(_ name: String, _ nodes: [Node], _ record: ArchiveRecord, in world: ArchiveSimulation) {
        (self.name, self.nodes, self.record, self.world) = (name, nodes, record, world)
    }

    static func openLog(_ name: String, _ disk: SimulatedFileSystem, incarnation: UInt64 = 1) throws -> Log {
        var options = LogOptions(name: name, newIncarnation: incarnation)
        options.sliceBytes = 128 << 10
        return try Log.open(directory: "/data", fileSystem: disk, options: options)
    }

    /// The nodes of a new cluster, with its first entry.
    static func found(_ count: Int, settings: ClusterSettings, seed: UInt64) throws -> [Node] {
        let nodes = (1...count).map { Node("n\($0)", SimulatedFileSystem(seed: seed)) }
        let members = nodes.map { Member(name: $0.name, incarnation: 1, role: .voter, peerAddress: "", mysqlAddress: "", adminAddress: "") }
        let id = SourceID(high: 7, low: seed)
        let empty = LogState(clusterID: id, serverID: 77, serverUUID: id, membership: Membership(members: members), settings: settings)
        var factory = EntryFactory(state: empty)
        let entry = try factory.segment(empty, term: 1, commitIndex: 0)
        for node in nodes {
            let log = try openLog(node.name, node.disk)
            try log.storeFirst(entry)
            log.stop()
            node.disk.kill()
        }
        return nodes
    }

    var processes: [Process] { nodes.compactMap(\.process) }

    /// The leader with the highest term.
    var leader: Process? { processes.filter(\.isLeader).max { $0.consensus.term < $1.consensus.term } }

    // MARK: - Processes

    func kill(_ node: Node, for rounds: Int) {
        guard let process = node.process else { return }
        process.archiver?.end()
        process.consensus.stop()
        try? process.loop.syncShutdownGracefully()
        (node.process, node.downUntil) = (nil, world.round + rounds)
        node.disk.kill()
    }

    func lose() {
        isLost = true
        for node in nodes { kill(node, for: 0) }
    }

    /// Lets one tick pass, and starts nodes whose time has come.
    func tick() throws {
        for node in nodes where !isLost {
            if let process = node.process {
                process.loop.advanceTime(by: .milliseconds(250))
            } else if world.round >= node.downUntil {
                try start(node)
            }
        }
        try settle()
    }

    private func start(_ node: Node) throws {
        let process = try Process(node, seed: world.random.next() | 1) { [unowned world] in world.time * 1000 }
        node.process = process
        process.consensus.onFatal = { [unowned world, name] in world.fail(Violation("a node of \(name) ends itself: \($0)")) }
        process.consensus.onMessages = { [unowned self, unowned process] outgoing in
            if node.cutUntil <= world.round { messages += outgoing.compactMap { Self.expand($0, from: process) } }
        }
        process.archiver = SimulatedArchiver(process.consensus, of: self, in: world)
        process.consensus.start(tick: .milliseconds(250))
    }

    /// Writes and delivers until nothing is left, and shows the result to the oracle.
    func settle() throws {
        world.isInConsensus = true
        defer { world.isInConsensus = false }
        while true {
            for process in processes {
                while process.consensus.openWriteCount > 0 {
                    process.consensus.persisted(count: try process.log.step().count)
                    process.loop.run()
                }
            }
            guard !messages.isEmpty else { break }
            let incoming = messages.removeFirst()
            guard let node = nodes.first(where: { $0.process?.consensus.id == incoming.message.to }), node.cutUntil <= world.round else {
                continue
            }
            for entry in incoming.entries { try OlderBuild.read(entry, at: node.level) }
            node.process?.consensus.receive(incoming)
        }
        for process in processes { try world.observe(process, of: self) }
    }

    /// Adds the entries that are not in memory; nil if the log does not have them.
    private static func expand(_ outgoing: OutgoingMessage, from process: Process) -> IncomingMessage? {
        guard case .append(var append) = outgoing.message.body else { return IncomingMessage(message: outgoing.message) }
        var entries: [LogEntry] = []
        for (offset, entry) in outgoing.entries.enumerated() {
            let index = append.previous.index + 1 + UInt64(offset)
            guard let entry = entry ?? (try? storedEntry(index, term: append.entries[offset].term, process)) else { return nil }
            append.entries[offset].byteCount = EntryHeader.fixedByteCount + Int(entry.header.payloadLength)
            entries.append(entry)
        }
        var message = outgoing.message
        message.body = .append(append)
        return IncomingMessage(message: message, entries: entries)
    }

    private static func storedEntry(_ index: UInt64, term: UInt64, _ process: Process) throws -> LogEntry {
        let stored = try process.storedEntries.entry(at: index, term: term)
        var bytes = [UInt8](repeating: 0, count: Int(stored.payload.byteCount))
        if !bytes.isEmpty { try bytes.withUnsafeMutableBytes { try stored.payload.read(at: 0, into: $0) } }
        return LogEntry(header: stored.header, payload: bytes.isEmpty ? .none : .bytes(bytes))
    }

    // MARK: - Events

    /// Lets each node that takes itself for the leader store a transaction, or a part of one. Two clusters get different rows under the same GTID.
    func write() throws {
        for consensus in processes.map(\.consensus) {
            guard let term = consensus.ingestTerm else { continue }
            let state = consensus.latestState
            let envelope = EventEnvelope(timestamp: UInt32(world.time), serverID: 1, position: .startingAt(4), checksum: .crc32)
            let number = (state.executed.lastNumber(source: .sample) ?? 0) + 1
            let head = envelope.gtid(number) + envelope.query("BEGIN", database: "shop")
            let rest = envelope.event(.writeRows, world.random.bytes(8) + [UInt8](repeating: 7, count: world.rowBytes)) + envelope.commit
            let format = state.epoch == 0 ? envelope.format("8.4.3", checksum: .crc32) : nil
            let (chunk, events): (Chunk, [UInt8]) =
                if let format { (.whole, format) } else if state.openRun != nil { (.end, rest) } else if world.random.oneIn(8) {
                    (.begin, head)
                } else { (.whole, head + rest) }
            let batch = Batch(
                chunk: chunk, file: Array("binlog.000001".utf8), position: max(state.position, 4), payload: .bytes(events),
                newFormat: format)
            consensus.propose(batch, term: term, contact: UpstreamContact()) { _ in }
        }
        try settle()
    }
}
