extension Raft {
    /// Whether this member may start an election. It must be a voter in the latest configuration, or in an older one that a truncation could restore.
    ///
    /// A leader can append its own removal, and lose leadership before it sends that entry. Its log is then the longest, so it votes for no other
    /// member. If it also did not start an election, the other member of a cluster of two would wait forever for a majority.
    ///
    /// A member with a stalled disk does not start an election. It could not win, because its own vote counts only when it is durable, and it would
    /// disturb members that can win.
    var mayCampaign: Bool { mayVote && configurations.hasVoter(id) && !isDiskStalled }

    // MARK: Roles

    mutating func becomeFollower(term newTerm: Term, leader newLeader: MemberID?) {
        if newTerm > term { beginTerm(newTerm, vote: nil) }
        if role == .leader { loseLeadership() }
        role = .follower
        leader = newLeader
        ballots.removeAll()
        resetElectionTimer()
    }

    private mutating func loseLeadership() {
        peers.removeAll()
        transferee = nil
        for read in reads.removeAll() where read.from == id { readStates.append(ReadState(id: read.id, index: nil)) }
    }

    /// Starts a pre-vote: asks whether this member could win an election. Without the pre-vote, a member that cannot win would raise the term of all
    /// members, and a working leader would have to step down.
    mutating func campaignWithPreVote() {
        guard mayCampaign, role != .leader else { return }
        role = .preCandidate
        leader = nil
        ballots.removeAll()
        // A pre-vote costs little, so this member soon repeats it. The other voters may have heard the failed leader a moment later than this member.
        // They do not answer until they also consider the leader dead.
        electionElapsed = 0
        let quarter = max(1, options.electionTimeoutTicks / 4)
        electionTimeout = quarter + Int(random.next() % UInt64(quarter))
        let request = VoteRequest(last: log.last, isPreVote: true)
        for member in configuration.members where member != id && configuration.isVoter(member) {
            send(.voteRequest(request), to: member, term: term + 1)
        }
        count(true, from: id)
    }

    /// Starts an election in a new term. Vote requests are sent, and the own vote counts, only when term, vote and log are durable. Otherwise a
    /// candidate could lose the end of its log in a crash, and win with votes that were given for the longer log.
    mutating func campaign(isTransfer: Bool) {
        guard mayCampaign, role != .leader else { return }
        role = .candidate
        leader = nil
        ballots.removeAll()
        beginTerm(term + 1, vote: id)
        resetElectionTimer()
        let request = VoteRequest(last: log.last, isPreVote: false, isTransfer: isTransfer)
        for member in configuration.members where member != id && configuration.isVoter(member) {
            sendWhenDurable(.voteRequest(request), to: member)
        }
        sendWhenDurable(.voteResponse(isPreVote: false, isGranted: true), to: id)
    }

    /// Handles a message from this member to itself after it has become durable: its own vote.
    mutating func receiveOwn(_ message: Message) {
        guard case .voteResponse(isPreVote: false, isGranted: true) = message.body, role == .candidate else { return }
        count(true, from: id)
    }

    private mutating func becomeLeader() {
        precondition(role == .candidate && hardState.vote == id)
        role = .leader
        leader = id
        ballots.removeAll()
        electionElapsed = 0
        heartbeatElapsed = 0
        reads.restart()
        rebuildPeers()
        // Entries of older terms are committed only together with an entry of this term. Without a no-op, they would wait for the next proposal.
        append(Entry(term: term, byteCount: options.noOpBytes))
        noOpIndex = log.lastIndex
    }

    // MARK: Votes

    mutating func answer(_ request: VoteRequest, of message: Message) {
        // A learner answers too. An entry that it has not received yet may have made it a voter, and without its vote there may be no majority.
        let isFree =
            hardState.vote == message.from || (hardState.vote == nil && leader == nil) || (request.isPreVote && message.term > term)
        let isGranted = mayVote && isFree && request.last.isAtLeastAsUpToDate(as: log.last)
        if request.isPreVote {
            let answerTerm = isGranted ? message.term : term
            send(.voteResponse(isPreVote: true, isGranted: isGranted), to: message.from, term: answerTerm)
            if !request.last.isAtLeastAsUpToDate(as: log.last) { campaignSoon() }
        } else if isGranted {
            hardState.vote = message.from
            electionElapsed = 0
            sendWhenDurable(.voteResponse(isPreVote: false, isGranted: true), to: message.from)
        } else {
            send(.voteResponse(isPreVote: false, isGranted: false), to: message.from)
        }
    }

    /// Starts this member's election at the next tick, because this term's leader is gone, and the member whose turn it was has a shorter log. With
    /// more than three voters several could refuse that member, and would split the votes, so they wait for their turns.
    private mutating func campaignSoon() {
        guard role == .follower, leader == nil, log.last.term == term, configuration.voters.members.count <= 3, !configuration.isJoint
        else { return }
        electionTimeout = min(electionTimeout, electionElapsed + 1)
    }

    mutating func count(_ isGranted: Bool, from member: MemberID) {
        guard role == .preCandidate || role == .candidate else { return }
        if !ballots.contains(where: { $0.member == member }) { ballots.append((member, isGranted)) }
        let result = configuration.voteResult { member in ballots.first { $0.member == member }?.isGranted }
        switch (result, role) {
        case (.won, .preCandidate): campaign(isTransfer: false)
        case (.won, _): becomeLeader()
        case (.lost, _): becomeFollower(term: term, leader: nil)
        case (.pending, _): break
        }
    }

    // MARK: Leader's time

    mutating func tickLeader() {
        heartbeatElapsed += 1
        for peer in peers.indices { peers[peer].rounds.tick() }
        if electionElapsed >= options.electionTimeoutTicks {
            electionElapsed = 0
            transferee = nil
            guard hearsQuorum(withItself: true) else {
                // A leader without a quorum can commit nothing. It steps down, so that the caller accepts no more transactions that could be lost.
                becomeFollower(term: term, leader: nil)
                return
            }
            for peer in peers.indices { peers[peer].isRecentlyActive = false }
        }
        if heartbeatElapsed >= options.heartbeatTicks { broadcastHeartbeat() }
        // Transfer leadership only if the other members are a quorum without this one. Otherwise there would be no leader until the disk works again,
        // and no member could answer reads.
        if isDiskStalled, transferee == nil, hearsQuorum(withItself: false), let target = voterWithBetterDisk { beginTransfer(to: target) }
    }

    private func hearsQuorum(withItself: Bool) -> Bool {
        configuration.voteResult { member in
            member == id ? withItself : peers.contains { $0.id == member && $0.isRecentlyActive }
        } == .won
    }

    mutating func broadcastHeartbeat() {
        heartbeatElapsed = 0
        for peer in peers {
            // Not above the peer's match index: the peer's log may have different entries after it.
            send(.heartbeat(commitIndex: min(peer.matchIndex, commitIndex), readRound: reads.round), to: peer.id)
        }
    }

    // MARK: Transfer

    /// Transfers leadership to `target`. If `target` is nil, a transfer that is in progress continues, or the voter with the most complete log is
    /// chosen.
    ///
    /// Proposals are refused until the transfer is done, or an election timeout has passed. A new `target` replaces the old one, but does not extend
    /// the timeout.
    package mutating func transferLeadership(to target: MemberID? = nil) throws(ProposalError) {
        guard role == .leader else { throw .notLeader(leader: leader) }
        guard let target = target ?? transferee ?? furthestVoter, target != id, configuration.voters.contains(target) else {
            throw .notAVoter
        }
        if target != transferee { beginTransfer(to: target) }
    }

    private mutating func beginTransfer(to target: MemberID) {
        // The same timer makes a leader without a quorum step down. So a change of the target must not restart it.
        if transferee == nil { electionElapsed = 0 }
        transferee = target
        isTransferSent = false
    }

    /// Whether one write takes longer than an election timeout, and the amount of data does not explain it.
    var isDiskStalled: Bool { writes.isStalled(after: options.electionTimeoutTicks, bytesPerRound: options.maxInflightBytes) }

    /// The voter with the most complete log among those whose disks are faster than this leader's. Nil if there is none.
    ///
    /// A leader with a stalled disk still sends heartbeats, so no other member starts an election. But it does not report entries as committed until
    /// its own disk has them. So without a transfer, everything would wait for this disk.
    ///
    /// If all disks are equally slow, another leader would not help, and leadership would only move from member to member. It proves little that a
    /// peer's disk has entries that this leader's disk does not have: the peer may have begun earlier. So this compares times. The peer's disk
    /// finished a whole write between the proposal of an entry and its acknowledgement. This leader's disk must have worked on a single write for
    /// much longer than that.
    private var voterWithBetterDisk: MemberID? {
        let candidates = peers.filter { peer in
            guard peer.isRecentlyActive, peer.matchIndex > durableIndex, let ticks = peer.ticksToAcknowledge else { return false }
            return writes.waitingTicks - ticks > options.electionTimeoutTicks / 2 && configuration.voters.contains(peer.id)
        }
        return candidates.max { $0.matchIndex < $1.matchIndex }?.id
    }

    var furthestVoter: MemberID? {
        // A silent voter may be dead, although its log is as complete as the others' if nothing was written since.
        let voters = peers.filter { configuration.voters.contains($0.id) }
        let heard = voters.filter(\.isRecentlyActive)
        return (heard.isEmpty ? voters : heard).max { $0.matchIndex < $1.matchIndex }?.id
    }
}
