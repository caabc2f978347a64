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

/// How a process ends.
enum Death {
    /// The process is killed, and the machine continues to run.
    case kill
    /// The machine loses power. `Survival` decides about data that was not synced.
    case powerCut(SimulatedFileSystem.Survival)
}

extension Simulation {
    // MARK: - Birth

    /// Starts a node with the data on its disk. If the disk fails, tries again later.
    func start(_ node: SimulatedNode) {
        guard node.life == nil, node.damage == nil, node.isAdmitted, !node.isRefused else { return }
        guard let beginning = node.isFounded ? firstEntry : beginning(for: node) else { return later(100_000) { $0.start(node) } }
        do {
            try open(node, beginning)
        } catch let error as LogError {
            note(node, "does not start: \(error)")
            guard error.code == .io || error.code == .noSpace, !isHealed || error.reason == Self.deadReason else { return fail(error) }
            end(node.disk)
            later(draw(50_000...500_000)) { $0.start(node) }
        } catch { fail(error) }
    }

    static let deadReason = "the process is dead"

    /// The first entry for an empty node: the one with which another node's log begins; nil if no node can send it.
    private func beginning(for node: SimulatedNode) -> LogEntry? {
        let givers = nodes.compactMap(\.life).filter { life in
            life.consensus.factory.state.membership.members.contains { $0.name == node.name && $0.incarnation == node.incarnation }
        }
        guard let giver = givers.randomElement(using: &random) else { return node.record.isFirst ? firstEntry : nil }
        var reader = SegmentReader(segment: giver.log.catalog.segments()[0])
        // The receiver checks this, too.
        guard let header = try? reader.nextEntry(through: .max), let payload = try? reader.restOfPayload(),
            CRC32C.checksum(of: payload.span.bytes) == header.payloadChecksum
        else { return nil }
        return LogEntry(header: header, payload: .bytes(payload))
    }

    private func open(_ node: SimulatedNode, _ beginning: LogEntry) throws {
        var logOptions = LogOptions(name: node.name, newIncarnation: node.incarnation)
        logOptions.sliceBytes = 128 << 10
        guard var log = try openLog(node, logOptions) else { return }
        if log.recovered.state == nil {
            guard !node.isFounded else { throw Violation("\(node.name) has an empty log after a restart") }
            try OlderBuild.read(beginning, at: node.level)
            try log.storeFirst(beginning)
            log.stop()
            log = try Log.open(directory: "/data", fileSystem: node.disk, options: logOptions)
        }
        node.isFounded = true
        let run = PeerRun(id: random.next(), ballot: log.recovered.hardState.ballot, lastIndex: log.recovered.lastIndex)
        guard isLetIn(node, run) else {
            log.stop()
            node.disk.kill()
            return
        }
        let recovered = log.recovered
        if recovered.truncation != nil { oracle.totals.tornTails += 1 }
        let purged = log.catalog.segments()[0].startState
        var marks = oracle.committed(before: recovered.firstIndex)
        guard marks.last.map({ $0.chain == purged.chain }) ?? true else {
            throw Violation("\(node.name)'s log begins after an entry \(purged.index) that differs from the committed one")
        }
        for segment in log.catalog.segments() { try appendMarks(of: segment, in: log, node, to: &marks) }
        try oracle.observeRecovery(
            node, marks, term: recovered.hardState.term, vote: recovered.hardState.vote, commitIndex: recovered.commitIndex)
        guard let state = recovered.state else { throw Violation("\(node.name) has no state after its first entry") }
        let life = Life(node, EmbeddedEventLoop(), log, run, state, view: marks, try makeParts(log, state))
        node.life = life
        note(node, "starts with \(marks.count) entries, \(recovered.commitIndex) of them committed, in term \(recovered.hardState.term)")
        wire(life)
        life.consensus.start(tick: .microseconds(Int64(plan.tick)))
        settle(life)
        scheduleTick(life)
        for segment in log.catalog.segments() where node.disk.isAltered(segment.path) { watch(segment.firstIndex, of: life) }
    }

    private func appendMarks(of segment: Segment, in log: Log, _ node: SimulatedNode, to marks: inout [Mark]) throws {
        var reader = SegmentReader(segment: segment)
        do {
            while let header = try reader.nextEntry(through: log.recovered.lastIndex) {
                marks.append(Mark(term: header.term, chain: header.chain))
            }
        } catch {
            guard node.disk.isAltered(segment.path) else { throw error }
            // Only files with committed entries are damaged.
            let last = log.catalog.closedSegment(at: segment.firstIndex)?.contents.lastIndex ?? 0
            marks += oracle.committed(before: last + 1).dropFirst(marks.count)
        }
    }

    private func makeParts(_ log: Log, _ state: LogState) throws -> Life.Parts {
        let recovered = log.recovered
        let first = log.catalog.segments()[0]
        let known = recovered.committedState ?? first.startState
        let committed = CommittedLog(
            CommittedLog.Snapshot(state: known, visibleIndex: known.visibleIndex, purged: log.catalog.purgedSet(known)))
        var options = Options()
        options.heartbeatTicks = plan.heartbeatTicks
        options.electionTimeoutTicks = plan.electionTimeoutTicks
        options.maxAppendEntries = plan.maxAppendEntries
        options.maxInflightMessages = plan.maxInflightMessages
        let raft = try Raft(
            log: log, committedState: known, lastIndex: state.index, termRuns: recovered.termRuns, hardState: recovered.hardState,
            seed: random.next(), options: options)
        return Life.Parts(committed: committed, known: known, raft: raft)
    }

    private func wire(_ life: Life) {
        let consensus = life.consensus
        consensus.onMessages = { [unowned self, weak life] messages in if let life { send(messages, from: life) } }
        consensus.onIngestTermChange = { [unowned self, weak life] term in
            guard let life else { return }
            later(200, on: life) { $0.ingestTermChanged($1, term) }
        }
        consensus.onLosingVote = { [unowned self, weak life] proceed in if let life { prepareLossOfVote(of: life, proceed) } }
        let name = life.node.name
        consensus.onFatal = { [unowned self, weak life] reason in
            if let life, endIfDead(life, reason) { return }
            fail(Violation("\(name) ends itself: \(reason)"))
        }
    }

    // MARK: - Clock

    private func scheduleTick(_ life: Life) {
        let interval = plan.tick * life.node.clockRate / 1000
        later(draw(interval * 95 / 100...interval * 105 / 100), on: life) { simulation, life in
            let (role, term) = (life.consensus.raft.role, life.term)
            let wasTransferring = life.consensus.raft.isTransferring
            life.loop.advanceTime(by: .microseconds(Int64(simulation.plan.tick)))
            if life.consensus.raft.role != role || life.consensus.raft.term != term {
                simulation.note(life.node, "by its clock is \(life.consensus.raft.role) in term \(life.consensus.raft.term)")
            }
            if !wasTransferring, life.consensus.raft.isTransferring { simulation.oracle.totals.stallTransfers += 1 }
            if simulation.chance(5) { simulation.logLine(life) }
            if simulation.chance(5) { simulation.raiseLevel(life) }
            if simulation.chance(10) { simulation.reportReaders(to: life) }
            if simulation.chance(4) { simulation.read(life) }
            if simulation.chance(3) { simulation.askForRead(life) }
            simulation.writeIdle(life)
            simulation.scheduleTick(life)
        }
    }

    // MARK: - Death

    func end(_ node: SimulatedNode, _ death: Death) {
        guard let life = node.life else { return }
        note(node, "dies: \(death)")
        oracle.totals.crashes += 1
        life.end()
        node.life = nil
        node.pausedUntil = 0
        switch death {
        case .kill: node.disk.kill()
        case .powerCut(let survival): node.disk.crash(survival)
        }
        let id = node.id
        for other in nodes {
            guard let peer = other.life, chance(70) else { continue }
            later(draw(500...30_000), on: peer) { $1.consensus.connectionClosed(with: id) }
        }
        later(draw(20_000...(isHealed ? 100_000 : 1_200_000))) { $0.start(node) }
    }

    /// A process died while it opened its log.
    private func end(_ disk: SimulatedFileSystem) {
        if chance(40) { disk.kill() } else { disk.crash(randomSurvival()) }
        disk.setFreeBytes(.max)
    }

    func randomSurvival() -> SimulatedFileSystem.Survival { SimulatedFileSystem.Survival.allCases.randomElement(using: &random)! }

    func randomDeath() -> Death { chance(35) ? .kill : .powerCut(randomSurvival()) }
}
