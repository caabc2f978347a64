extension Raft {
    // MARK: Proposals

    /// Adds entries to the log if this member is the leader.
    ///
    /// - Parameter byteCounts: the encoded size of each entry; not empty.
    /// - Returns: the term and the first index of the entries. The caller encodes the entries with them.
    package mutating func propose(byteCounts: [Int]) throws(ProposalError) -> Proposal {
        precondition(!byteCounts.isEmpty)
        guard role == .leader else { throw .notLeader(leader: leader) }
        guard transferee == nil else { throw .isTransferring }
        let proposal = Proposal(term: term, firstIndex: log.lastIndex + 1)
        for byteCount in byteCounts { append(Entry(term: term, byteCount: byteCount)) }
        return proposal
    }

    /// Adds an entry that changes the membership. The new configuration applies immediately.
    ///
    /// - Parameter byteCount: the encoded size of the entry.
    package mutating func propose(configuration next: Configuration, byteCount: Int) throws(ProposalError) -> Proposal {
        guard role == .leader else { throw .notLeader(leader: leader) }
        let current = configurations.current
        // The previous change and an entry of this term must be committed. Otherwise another leader's log could have a third configuration, and a
        // majority of it could share no member with a majority of this one.
        guard current.index <= commitIndex, hasCommittedInTerm else { throw .changeInProgress }
        guard current.configuration.mayBeFollowed(by: next) else { throw .illegalConfiguration }
        let proposal = try propose(byteCounts: [byteCount])
        configurations.append(ConfigurationEntry(index: proposal.firstIndex, configuration: next))
        rebuildPeers()
        return proposal
    }

    mutating func rebuildPeers() {
        peers = configuration.members.filter { $0 != id }.map { member in
            peers.first { $0.id == member } ?? Progress(id: member, nextIndex: log.lastIndex + 1, options: options)
        }
    }

    // MARK: Answers

    mutating func receiveFromFollower(_ message: Message) {
        guard role == .leader, let peer = peers.firstIndex(where: { $0.id == message.from }) else { return }
        peers[peer].isRecentlyActive = true
        switch message.body {
        case .appendAccepted(let index):
            let before = peers[peer].matchIndex
            peers[peer].accepted(index)
            peers[peer].rounds.reached(index, lastIndex: log.lastIndex)
            if peers[peer].matchIndex > before {
                if let age = writes.age(of: index) { peers[peer].ticksToAcknowledge = age }
                noteFirstAnswers()
                advanceCommit()
            }
        case .appendRejected(let rejection):
            let hint = log.lastIndex(upTo: rejection.hint.index, withTermAtMost: rejection.hint.term)
            peers[peer].rejected(rejection.index, hint: hint)
        case .heartbeatResponse(let readRound):
            peers[peer].answeredHeartbeat(lastIndex: log.lastIndex)
            peers[peer].readRound = max(peers[peer].readRound, min(readRound, reads.round))
            answerReads()
        default: break
        }
    }

    // MARK: Commit

    /// The index up to which a member's log is known to be durable and equal to this leader's. For the leader itself, it is the index up to which its
    /// own disk has the log.
    func matchIndex(of member: MemberID) -> LogIndex? {
        member == id ? durableIndex : peers.first { $0.id == member }?.matchIndex
    }

    /// Whether a member could become a voter without delaying commits. It must be alive, and must either have all committed entries or receive new
    /// entries within an election timeout.
    package func hasCaughtUp(_ member: MemberID) -> Bool {
        guard role == .leader, let peer = peers.first(where: { $0.id == member }), peer.isRecentlyActive else { return false }
        return peer.matchIndex >= commitIndex || peer.rounds.isQuick(within: options.electionTimeoutTicks)
    }

    /// The index up to which a quorum has the log as soon as this leader's own disk has it.
    var indexOnPeers: LogIndex { configuration.committedIndex { $0 == id ? log.lastIndex : matchIndex(of: $0) } }

    /// Updates ``Progress/answersFirst`` if the last acknowledgement has completed a quorum.
    private mutating func noteFirstAnswers() {
        let index = indexOnPeers
        guard index > acknowledgedIndex else { return }
        acknowledgedIndex = index
        for peer in peers.indices { peers[peer].answersFirst = peers[peer].matchIndex >= index }
    }

    /// Commits the entries that are durable on a quorum.
    mutating func advanceCommit() {
        let index = configuration.committedIndex { matchIndex(of: $0) }
        // A majority commits only entries of this term directly. An entry of an older term can be on a majority, and a leader whose log ends with a
        // later term can still replace it (Raft paper, figure 8). It is committed together with a later entry of this term.
        guard index > commitIndex, index <= log.lastIndex, log.term(at: index) == term else { return }
        commit(through: index)
        answerReads()
        let current = configurations.current
        if current.index <= commitIndex, !current.configuration.isVoter(id) { leaveAfterRemoval() }
    }

    /// Steps down after a configuration change has removed this leader. It first sends the peers the entries and the commit index that they lack, and
    /// asks the voter with the most complete log to start an election.
    private mutating func leaveAfterRemoval() {
        let successor = furthestVoter
        replicate()
        if let successor { send(.timeoutNow, to: successor) }
        becomeFollower(term: term, leader: nil)
    }

    // MARK: Replication

    /// Sends each peer the entries that it lacks, up to the limits for unanswered messages.
    mutating func replicate() {
        for peer in peers.indices { replicate(to: peer) }
    }

    private mutating func replicate(to peer: Int) {
        let lacksPurged = peers[peer].nextIndex <= log.previous.index
        if lacksPurged, peers[peer].state == .replicate { peers[peer].becomeProbe() }
        switch peers[peer].state {
        case .probe:
            guard !peers[peer].isProbeSent else { break }
            peers[peer].isProbeSent = true
            if lacksPurged { sendSnapshot(to: peer) } else { sendAppend(to: peer, isPipelined: false) }
        case .replicate:
            while peers[peer].nextIndex <= log.lastIndex, !peers[peer].inflights.isFull { sendAppend(to: peer, isPipelined: true) }
            guard peers[peer].wantsLossCheck else { break }
            peers[peer].wantsLossCheck = false
            sendAppend(to: peer, limit: 0, isPipelined: false)
        }
        sendOffer(to: peer)
        sendCommitIndex(to: peer)
        if peers[peer].id == transferee, !isTransferSent, peers[peer].matchIndex == log.lastIndex {
            isTransferSent = true
            send(.timeoutNow, to: peers[peer].id)
        }
    }

    /// Sends the first entry of the log as a snapshot. Like every probe, it is repeated until the peer acknowledges it.
    private mutating func sendSnapshot(to peer: Int) {
        let index = log.firstIndex
        guard let term = log.term(at: index) else { preconditionFailure("a purged log keeps the entry that stands for what is gone") }
        let snapshot = Append(
            previous: log.previous, entries: [Entry(term: term, byteCount: sizes[index])], commitIndex: index, isSnapshot: true)
        send(.append(snapshot), to: peers[peer].id)
    }

    private mutating func sendAppend(to peer: Int, limit: Int? = nil, isPipelined: Bool) {
        let nextIndex = peers[peer].nextIndex
        guard let previousTerm = log.term(at: nextIndex - 1) else {
            preconditionFailure("of what is purged a snapshot is sent")
        }
        var entries: [Entry] = []
        var bytes = 0
        var index = nextIndex
        while index <= log.lastIndex, entries.count < limit ?? options.maxAppendEntries, let term = log.term(at: index) {
            let byteCount = sizes[index]
            if !entries.isEmpty, bytes + byteCount > options.maxAppendBytes { break }
            bytes += byteCount
            entries.append(Entry(term: term, byteCount: byteCount))
            index += 1
        }
        if isPipelined {
            peers[peer].inflights.add(lastIndex: index - 1, byteCount: bytes)
            peers[peer].nextIndex = index
        }
        let lastSent = index - 1
        let append = Append(
            previous: LogPosition(index: nextIndex - 1, term: previousTerm), entries: entries, commitIndex: min(commitIndex, lastSent))
        // If the message is lost, the next heartbeat contains the commit index.
        peers[peer].sentCommitIndex = max(peers[peer].sentCommitIndex, append.commitIndex)
        send(.append(append), to: peers[peer].id)
    }

    /// Sends a new commit index at once, without waiting for more entries, because readers at the peer wait for it. The index is not above the peer's
    /// match index.
    private mutating func sendCommitIndex(to peer: Int) {
        let index = min(commitIndex, peers[peer].matchIndex)
        guard index > peers[peer].sentCommitIndex else { return }
        peers[peer].sentCommitIndex = index
        send(.commit(commitIndex: index), to: peers[peer].id)
    }
}
