import Common
import LogFormat
import LogStore
import Logging
import NIOCore
import NodeBase
import Raft
import Synchronization

/// Runs `Raft` on this node: passes ticks, messages and completed writes to it, encodes the entries, and applies the committed ones.
///
/// Everything happens on one event loop. It does not wait for writes: a thread of the log writes to the disk, and reports what is durable.
/// The completion of a proposal is called when the entry is durable on a quorum, and applied on this node.
package final class Consensus: @unchecked Sendable {  // Only `loop` touches mutable state; entry points assert it or hop.
    /// The outcome of a proposal.
    package enum Outcome: Sendable {
        case committed
        /// The proposal is not in the log and never will be. For example, this node does not lead in the term of the proposal.
        case rejected
        /// It is not known whether the entry will be committed: this node is stopping, the time is over, or another leader's entries have
        /// replaced the entry in this node's log. A replaced entry may still be committed, because a member that still has it may become
        /// the leader. So may this node, if it crashes before the replacement is durable.
        case unknown
    }

    package let loop: any EventLoop
    package let committed: CommittedLog
    package let log: Log
    package let generations: GenerationWatch
    let logger: Logger
    /// Milliseconds since 1970, for the times that are stored in the log. No decision is based on it here.
    let clock: @Sendable () -> UInt64
    var raft: Raft
    var factory: EntryFactory
    var tail: UnappliedTail
    var appliedIndex: UInt64
    /// Ids of the writes that `Raft` does not know to be durable, oldest first.
    private(set) var writesInFlight: CircularBuffer<UInt64> = []
    private let completedWrites = CompletedWrites()
    var pacer = MessagePacer()
    /// For the end of the pacer's pause, and for its check of the entries that it keeps back.
    let pacerTimers: (pause: LoopTimer, check: LoopTimer)
    /// The index of the last entry without events that this process has written, and the tick from which the pacer may delay messages
    /// again. Such an entry must reach all members at once, because a client that has changed a setting may read it from any member next.
    private var lastRecordIndex: UInt64 = 0
    private var pacedFrom: UInt64 = 0
    var membersWithReaders: [MemberID] = []
    /// On the leader: the members of the standby region at the last heartbeat.
    var standbyMembers: [MemberID] = []
    private let role: Mutex<Role>
    let tickTimer: LoopTimer
    var sleep = Sleep()
    /// Ticks since the start. The deadlines of reads and transfers count in them.
    var ticks: UInt64 = 0
    var waitingReads: [WaitingRead] = []
    var waitingTransfers: [WaitingTransfer] = []
    /// The term in which the upstream connection may propose events. It is nil until this leader has applied its own no-op entry, and has
    /// aborted a transaction that an earlier leader left incomplete.
    var ingestTerm: UInt64?
    /// Whether all further batches of the current dump are rejected. Otherwise the log could get a gap, or events of a former upstream.
    package internal(set) var isIngestBroken = false
    /// Whether the secret of a running node lies in its data directory. Encryption would protect nothing then, so `auto` stays off.
    package var isSecretExposed: Bool = false
    private(set) var isPumping = false
    /// Whether this node has stopped. It then writes nothing more to the log.
    private(set) var isStopped = false

    /// Sends messages to other members. Called on the loop.
    package var onMessages: (([OutgoingMessage]) -> Void)?
    /// Called on the loop when ingest may start in a term, or must stop (nil).
    package var onIngestTermChange: ((UInt64?) -> Void)?
    /// Called on the loop when the settings in the log change.
    package var onSettingsChange: ((ClusterSettings) -> Void)?
    /// Called on the loop with all members that this node must be connected to, when they may have changed.
    package var onMembershipChange: ((Membership) -> Void)?
    /// Called on the loop at each heartbeat while this leader is to give its vote to the other region. It does that only if the argument
    /// is called, on the loop.
    package var onLosingVote: ((@escaping @Sendable () -> Void) -> Void)?
    /// Called on the loop after the log has claimed a generation, or a higher one has replaced it.
    package var onGenerationChange: (() -> Void)?
    /// Called when the node must not continue: its disk has returned wrong data, or its log contradicts itself or the leader's log.
    package var onFatal: (@Sendable (String) -> Void)?

    package init(
        loop: any EventLoop, log: Log, state: LogState, committedState: LogState, raft: Raft, committed: CommittedLog,
        generations: GenerationWatch = GenerationWatch(), logger: Logger,
        clock: @escaping @Sendable () -> UInt64 = { UnixTime.milliseconds }
    ) {
        self.generations = generations
        self.clock = clock
        self.loop = loop
        self.log = log
        self.raft = raft
        self.committed = committed
        self.logger = logger
        tickTimer = LoopTimer(on: loop)
        pacerTimers = (pause: LoopTimer(on: loop), check: LoopTimer(on: loop))
        factory = EntryFactory(state: state)
        tail = UnappliedTail(firstIndex: state.index + 1)
        appliedIndex = committedState.index
        role = Mutex(Role(term: raft.term, lastIndex: state.index, durableIndex: state.index, commitIndex: raft.commitIndex))
        connectPacer()
        publishGeneration()
    }

    /// This node's role in the cluster. Any thread may read it.
    package var currentRole: Role { role.withLock { $0 } }
    /// Whether this node leads or knows a leader. Any thread may read it.
    package var hasLeader: Bool { currentRole.leader != nil }

    // Read the following properties only on the loop.
    package var id: MemberID { raft.id }
    package var term: UInt64 { raft.term }
    /// The leader of the current term; nil if none is known.
    package var leader: MemberID? { isStopped ? nil : raft.leader }
    /// Whether this leader is transferring leadership.
    package var isTransferring: Bool { raft.isTransferring }
    /// The state after the last entry of the log, committed or not.
    package var latestState: LogState { factory.state }
    /// The number of writes that the log has not completed.
    var openWriteCount: Int { writesInFlight.count - completedWrites.count }
    /// Whether messages may be kept back.
    var isPacing: Bool { appliedIndex >= lastRecordIndex && ticks >= pacedFrom && raft.transferee == nil }

    /// Reads from `raft` in place. Any other call of its getters from this module copies all of it, which the path of a commit must avoid.
    @inline(__always) func inRaft<Value>(_ read: (inout Raft) -> Value) -> Value { read(&raft) }

    /// - Parameter interval: the length of a tick. The options of `Raft` count in ticks.
    package func start(tick interval: TimeAmount) {
        loop.preconditionInEventLoop()
        generations.observe { [weak self, loop] in loop.execute { [weak self] in self?.handleGenerationChange() } }
        handleGenerationChange()
        publishMembership()
        guard !isStopped else { return }
        startTicks(of: interval)
        // A crash may have prevented the removal of purged files.
        purgeSegments()
        // The only voter needs no votes of others, so it does not wait for an election timeout.
        guard raft.configuration.voters.members == [raft.id], raft.configuration.outgoing.isEmpty else { return }
        for _ in 0..<2 * raft.options.electionTimeoutTicks where raft.role == .follower { tick() }
    }

    package func stop() {
        loop.preconditionInEventLoop()
        tickTimer.cancel()
        isStopped = true
        for read in exchange(&waitingReads, with: []) { read.completion(false) }
        for transfer in exchange(&waitingTransfers, with: []) { transfer.completion(.unknown) }
        for completion in tail.removeCompletions() { completion(.unknown) }
    }

    /// Reports that this stopped node neither leads nor follows.
    func resign() {
        role.withLock { ($0.isLeader, $0.isCandidate, $0.leader, $0.leaderName) = (false, false, nil, nil) }
        ingestTerm = nil
        onIngestTermChange?(nil)
    }

    /// Sets whether this node may vote and start elections. A node that has lost a part of its log must not lead: it could not send it.
    package func setMayVote(_ mayVote: Bool) {
        loop.preconditionInEventLoop()
        guard raft.mayVote != mayVote else { return }
        raft.mayVote = mayVote
        logger.notice(mayVote ? "this node votes in Raft elections again" : "this node does not vote until its log is repaired")
    }

    /// Carries out the output of `Raft`, until there is none.
    func pump() {
        guard !isPumping, !isStopped else { return }
        isPumping = true
        defer { isPumping = false }
        reportCompletedWrites()
        while true {
            let output = raft.takeOutput()
            if output.isEmpty {
                guard completedWrites.setAwaited(inRaft { $0.awaitsWrites }) else { break }
                reportCompletedWrites()
                continue
            }
            if let write = output.write { submit(write) }
            // Do this before the steps below. They could change the conditions that `Raft` has just checked.
            if case .some = output.nextConfiguration { leaveJoint() }
            // A new leader raises an old log right after its no-op, so that nothing else is written at a lower level. It does not wait for
            // the members' reports: after a restart of the whole cluster, one member may stay down. `Peers` refuses older members.
            if output.write?.noOpIndex != nil { appendRaise(to: .oldestWritten) }
            if !output.messages.isEmpty { send(output.messages) }
            if let status = output.status { report(status) }
            if case .some = output.configuration { publishMembership() }
            for read in output.reads { recordResponse(read) }
            if let index = output.committedIndex {
                if appliedIndex < lastRecordIndex { pacedFrom = ticks + 2 }
                apply(through: index)
            }
        }
        let indexes = inRaft { ($0.log.lastIndex, $0.durableIndex, $0.commitIndex) }
        role.withLock { ($0.lastIndex, $0.durableIndex, $0.commitIndex) = indexes }
        finishTransfers()
        wakeIfNeeded()
    }

    private func submit(_ write: Write) {
        var stored = LogWrite()
        if let hardState = write.hardState {
            stored.hardState = StoredHardState(term: hardState.term, vote: hardState.vote?.rawValue ?? 0, durable: 0, commit: 0)
        }
        // If the log is replaced, readers of the old log may continue only up to the visible index. The entries after it may be the
        // beginning of a transaction that was aborted later.
        stored.truncateAfter = write.installsSnapshot ? committed.visibleIndex : write.truncateFrom.map { $0 - 1 }
        stored.installsSnapshot = write.installsSnapshot
        if let noop = write.noOpIndex {
            perform { () throws(CodecError) in
                precondition(noop == factory.state.index + 1, "a no-op is the first entry of its leader")
                tail.append(try factory.noop(term: raft.term, commitIndex: raft.commitIndex), completion: nil)
            }
        }
        if let last = write.lastIndex {
            stored.entries.reserveCapacity(Int(last - write.firstIndex + 1))
            for index in write.firstIndex...last {
                guard let entry = tail[index] else { preconditionFailure("entry \(index) is to be written and not in memory") }
                if entry.header.kind != .events { lastRecordIndex = index }
                stored.entries.append(entry)
            }
        }
        writesInFlight.append(write.id)
        log.submit(stored)
    }

    /// Called on the log's thread when the oldest `count` writes are durable.
    package func persisted(count: Int) { if completedWrites.add(count) { loop.execute { [self] in pump() } } }

    private func reportCompletedWrites() {
        let count = completedWrites.drain()
        guard count > 0 else { return }
        let last = writesInFlight[offset: count - 1]
        writesInFlight.removeFirst(count)
        raft.persisted(through: last)
    }

    private func report(_ status: Status) {
        let leaderName = status.leader.flatMap(name(of:))
        role.withLock {
            if status.leader != nil, status.leader != $0.leader || status.term != $0.term { $0.leaderChanges += 1 }
            $0.isLeader = status.role == .leader
            $0.isCandidate = status.role == .candidate || status.role == .preCandidate
            $0.term = status.term
            $0.leader = status.leader
            $0.leaderName = leaderName
        }
        logger.info("this node is now \(status.role)", metadata: ["term": "\(status.term)", "leader": "\(leaderName ?? "none")"])
        if status.role != .leader || (ingestTerm != nil && ingestTerm != status.term) {
            ingestTerm = nil
            onIngestTermChange?(nil)
        }
    }

    /// Updates what this leader knows about the other members' logs, for its status.
    func reportMatches() {
        let peers = raft.peers
        role.withLock { role in
            if role.matches.count != peers.count || peers.contains(where: { role.matches[$0.id] != $0.matchIndex }) {
                role.matches = Dictionary(uniqueKeysWithValues: peers.map { ($0.id, $0.matchIndex) })
            }
            // The entry with the leader's name may arrive after the leader's first message.
            if role.leaderName == nil { role.leaderName = raft.leader.flatMap(name(of:)) }
        }
    }

    /// Reports the members that this node must be connected to. These are the members in the last membership of the log, committed or not,
    /// and the members that a change removes, until the change is committed. If a leader removes itself, the others must still be able to
    /// confirm to it that they have stored the change.
    func publishMembership() {
        var membership = factory.state.membership
        let inForce = Set(membership.members.map(memberID))
        membership.members += committed.snapshot.state.membership.members.filter { !inForce.contains(memberID($0)) }
        onMembershipChange?(membership)
    }

    /// The name of a member of the latest configuration.
    package func name(of id: MemberID) -> String? { factory.state.membership.members.first { memberID($0) == id }?.name }

    /// Runs a step that must not fail. An entry of this node that does not fit the state is a bug: the node stops, and does not store it.
    func perform(_ body: () throws(CodecError) -> Void) {
        do throws(CodecError) { try body() } catch { fatal("the next entry is inconsistent with the state of the cluster log: \(error)") }
    }

    func fatal(_ reason: String) {
        isStopped = true
        logger.critical("\(reason)")
        onFatal?(reason)
    }
}

/// The origin of a dump's events.
package struct UpstreamContact: Sendable {
    /// The current epoch of the log, or ``LogState/nextEpoch`` after a change of the upstream. The dump's FORMAT_DESCRIPTION begins it.
    package var epoch: UInt64
    /// The transactions after which the first dump from the first upstream began.
    var start: GTIDSet

    package init(epoch: UInt64 = 1, start: GTIDSet = GTIDSet()) {
        self.epoch = epoch
        self.start = start
    }
}
