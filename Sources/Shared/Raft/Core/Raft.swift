/// One member's side of the Raft protocol for one log. It uses no clock, file or socket. The caller passes in messages, ticks and completed writes,
/// and gets back the messages to send and the writes to carry out.
///
///     var raft = Raft(id: id, recovered: recovered, seed: seed)
///     raft.tick()                                   // or try raft.step(message), raft.propose(…), raft.persisted(through:)
///     let output = raft.takeOutput()
///     if let write = output.write { disk.enqueue(write) }   // completion: raft.persisted(through: write.id), then takeOutput() again
///     for message in output.messages { peers.send(message) }
///
/// Votes, vote requests and acknowledgements must not be sent before the data that they depend on is durable. A leader's own vote and log also count
/// only when they are durable. `Raft` keeps these messages until the caller reports the write as done, so the caller cannot send them too early.
/// Several writes may be in flight; they complete in order.
///
/// After a purge, the first entry of the log contains the state after all purged entries, and serves as a snapshot. A member that lacks purged
/// entries replaces its log with one that begins with this entry.
package struct Raft: Sendable {
    package let id: MemberID
    package let options: Options
    package internal(set) var hardState: HardState
    package internal(set) var role = Role.follower
    /// The leader of this term; nil until this member has heard it.
    package internal(set) var leader: MemberID?
    /// The cluster has committed the log up to here.
    package internal(set) var commitIndex: LogIndex
    package internal(set) var log: TermRuns
    /// All other members while this one is the leader. Ascending by id, so that equal inputs give equal outputs: the order of a dictionary differs
    /// from run to run.
    package internal(set) var peers: [Progress] = []
    /// Whether this member may vote and lead. It must be false if the member has lost entries that it once acknowledged: with its vote, members
    /// without those entries could form a majority. The member still receives the log. After a repair, the caller may set this to true again.
    package var mayVote: Bool
    /// The members to which this one, as the leader, offers entries: see ``Message/Body/offer(index:)``. They learn of a commit one round trip
    /// sooner.
    package var earlyCommitters: [MemberID] = []

    var sizes: EntrySizes
    var configurations: ConfigurationHistory
    var writes: WritePipeline
    var random: RandomSource
    var reads = ReadQueue()
    var ballots: [(member: MemberID, isGranted: Bool)] = []
    /// Ticks since this member last heard the leader. At the leader: ticks since it last checked that it hears a quorum.
    package internal(set) var electionElapsed: Int = 0
    var electionTimeout = 0
    var heartbeatElapsed = 0
    /// The target of a leadership transfer. While it is set, proposals are refused.
    package internal(set) var transferee: MemberID?
    var isTransferSent = false
    var noOpIndex: LogIndex?
    /// The highest index that this term's leader has offered: to any peer if it is this member, otherwise to this member.
    var offeredIndex: LogIndex = 0
    /// At the leader: the highest index that enough peers for a quorum have acknowledged.
    var acknowledgedIndex: LogIndex = 0

    // What takeOutput() returns next, and what it has reported before.
    var outbox: [Message] = []
    var readStates: [ReadState] = []
    private var reportedStatus: Status
    private var reportedCommitIndex: LogIndex
    private var reportedConfiguration: Configuration
    private var proposedConfigurationIndex: LogIndex?

    /// The state of a member when it starts.
    package struct Recovered: Hashable, Sendable {
        package var hardState: HardState
        /// All entries in it are durable.
        package var log: TermRuns
        /// The highest index known to be committed; the log's `previous.index` if nothing more is known.
        package var commitIndex: LogIndex
        /// The last configuration at or below `commitIndex`, and all above it. Ascending. Empty for a member that does not know its cluster yet.
        package var configurations: [ConfigurationEntry]

        package init(
            hardState: HardState = HardState(), log: TermRuns = TermRuns(), commitIndex: LogIndex = 0,
            configurations: [ConfigurationEntry] = []
        ) {
            self.hardState = hardState
            self.log = log
            self.commitIndex = commitIndex
            self.configurations = configurations
        }
    }

    /// - Parameters:
    ///   - seed: a different number on every member and at every start. Otherwise members choose the same timeouts, and their elections split the
    ///     votes.
    ///   - mayVote: false for a member that lost a part of its log.
    package init(id: MemberID, recovered: Recovered, seed: UInt64, options: Options = Options(), mayVote: Bool = true) {
        precondition(options.heartbeatTicks > 0 && options.heartbeatTicks < options.electionTimeoutTicks)
        precondition(recovered.commitIndex >= recovered.log.previous.index && recovered.commitIndex <= recovered.log.lastIndex)
        self.id = id
        self.options = options
        self.mayVote = mayVote
        hardState = recovered.hardState
        // After a crash, an entry can be durable although the hard state still has an older term. This member has then not sent a vote in the entry's
        // term.
        if recovered.log.last.term > hardState.term { hardState = HardState(term: recovered.log.last.term) }
        log = recovered.log
        commitIndex = recovered.commitIndex
        sizes = EntrySizes(after: log.lastIndex, window: options.sizeWindowEntries, assumed: options.assumedEntryBytes)
        configurations = ConfigurationHistory(recovered.configurations)
        writes = WritePipeline(durableIndex: log.lastIndex, hardState: recovered.hardState)
        random = RandomSource(seed: seed)
        reportedStatus = Status(role: .follower, term: hardState.term, leader: nil)
        reportedCommitIndex = commitIndex
        reportedConfiguration = configurations.current.configuration
        reads.nextID = random.next()
        resetElectionTimer()
    }

    package var term: Term { hardState.term }
    /// This member's log is durable up to this index.
    package var durableIndex: LogIndex { writes.durableIndex }
    /// The configuration in use: the latest in the log.
    package var configuration: Configuration { configurations.current.configuration }
    /// Whether a leadership transfer is in progress. Proposals are refused until it ends.
    package var isTransferring: Bool { transferee != nil }
    package var status: Status { Status(role: role, term: term, leader: leader) }

    /// Whether an entry of this leader's own term is committed. The leader then knows all entries that earlier leaders committed.
    var hasCommittedInTerm: Bool { log.term(at: commitIndex) == term }

    // MARK: Output

    /// Returns all work that has become necessary since the last call. Call it after each batch of inputs. Larger batches need fewer messages and
    /// writes.
    package mutating func takeOutput() -> Output {
        if role == .leader {
            startReadRound()
            replicate()
        }
        var output = Output()
        output.write = writes.issue(hardState: hardState, log: log, sizes: sizes, noOpIndex: noOpIndex)
        noOpIndex = nil
        if case .none = output.write { deliver(writes.releaseUnattached()) }
        if role == .leader { output.nextConfiguration = takeNextConfiguration() }
        swap(&output.messages, &outbox)
        swap(&output.reads, &readStates)
        if min(commitIndex, durableIndex) > reportedCommitIndex {
            reportedCommitIndex = min(commitIndex, durableIndex)
            output.committedIndex = reportedCommitIndex
        }
        if status != reportedStatus {
            reportedStatus = status
            output.status = status
        }
        if configuration != reportedConfiguration {
            reportedConfiguration = configuration
            output.configuration = configuration
        }
        return output
    }

    /// The leader ends a joint configuration as soon as it is committed. If this leader fails before that, the next one does it.
    private mutating func takeNextConfiguration() -> Configuration? {
        guard configuration.isJoint else { return nil }
        let current = configurations.current
        guard transferee == nil, current.index <= commitIndex, hasCommittedInTerm,
            proposedConfigurationIndex != current.index
        else { return nil }
        proposedConfigurationIndex = current.index
        return current.configuration.leavingJoint()
    }

    // MARK: Completions

    /// Call this when all writes up to and including `id` are durable.
    package mutating func persisted(through id: UInt64) {
        let released = writes.complete(through: id)
        deliver(released)
        if role == .leader { advanceCommit() } else { commitOffered() }
    }

    /// Whether anything waits for the writes in flight. If not, the caller may report them as durable with its next input: a leader has no use for
    /// its own copy of an entry before a peer has acknowledged it.
    package var awaitsWrites: Bool {
        role != .leader || !earlyCommitters.isEmpty || commitIndex > durableIndex || indexOnPeers > commitIndex
    }

    /// Sends the messages that waited for a write, except those that are no longer valid.
    private mutating func deliver(_ messages: [Message]) {
        for message in messages where isStillMeant(message) {
            if message.to == id { receiveOwn(message) } else { outbox.append(message) }
        }
    }

    private func isStillMeant(_ message: Message) -> Bool {
        // A message of an older term must not count.
        guard message.term == term else { return false }
        // A member that is no longer a candidate needs no votes. Its log may also have lost the entry that the request names.
        guard case .voteRequest = message.body else { return true }
        return role == .candidate
    }

    /// Call this when entries up to and including `index` were purged.
    package mutating func purged(through index: LogIndex) {
        precondition(index <= min(commitIndex, durableIndex), "only what is committed and durable is purged")
        log.trim(through: index)
    }

    // MARK: Sending

    mutating func send(_ body: Message.Body, to member: MemberID, term: Term? = nil) {
        outbox.append(Message(from: id, to: member, term: term ?? self.term, body: body))
    }

    /// Sends the message when everything that was decided before is durable.
    mutating func sendWhenDurable(_ body: Message.Body, to member: MemberID) {
        writes.hold(Message(from: id, to: member, term: term, body: body))
    }

    // MARK: Log

    mutating func append(_ entry: Entry) {
        log.append(term: entry.term, count: 1)
        sizes.append(entry.byteCount)
    }

    mutating func truncate(from index: LogIndex) {
        precondition(index > commitIndex, "a committed entry is never cut off")
        log.truncate(from: index)
        sizes.truncate(from: index)
        configurations.truncate(from: index)
        writes.truncate(from: index)
        if let own = noOpIndex, own >= index { noOpIndex = nil }
    }

    mutating func commit(through index: LogIndex) {
        guard index > commitIndex else { return }
        precondition(index <= log.lastIndex)
        commitIndex = index
        configurations.committed(through: index)
    }

    mutating func beginTerm(_ newTerm: Term, vote: MemberID?) {
        precondition(newTerm > term, "terms only rise")
        hardState = HardState(term: newTerm, vote: vote)
        proposedConfigurationIndex = nil
        offeredIndex = 0
        acknowledgedIndex = 0
    }
}
