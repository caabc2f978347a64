extension Raft {
    /// Handles one message from another member.
    ///
    /// - Throws: `MessageError` if no correct member sends such a message. The message has then changed nothing.
    package mutating func step(_ message: Message) throws(MessageError) {
        guard message.to == id, message.from != id else { throw .notForThisMember(message.to) }
        try message.checkForm()
        if message.term < term {
            answerOlderTerm(message)
            return
        }
        try checkAgainstLog(message)
        if message.term > term, !enterTerm(of: message) { return }

        switch message.body {
        case .voteRequest(let request):
            answer(request, of: message)
        case .voteResponse(let isPreVote, let isGranted):
            if isPreVote == (role == .preCandidate) { count(isGranted, from: message.from) }
        case .append(let append):
            follow(message.from)
            receive(append, from: message.from)
        case .heartbeat(let index, let readRound):
            follow(message.from)
            commit(through: min(index, log.lastIndex))
            send(.heartbeatResponse(readRound: readRound), to: message.from)
        case .commit(let index):
            follow(message.from)
            commit(through: min(index, log.lastIndex))
        case .offer(let index):
            follow(message.from)
            offeredIndex = max(offeredIndex, index)
            commitOffered()
        case .appendAccepted, .appendRejected, .heartbeatResponse:
            receiveFromFollower(message)
        case .staleTerm:
            break
        case .timeoutNow:
            if role != .leader { campaign(isTransfer: true) }
        case .readIndex(let read):
            if role == .leader { reads.add(read, from: message.from) }
        case .readIndexResponse(let read, let index):
            readStates.append(ReadState(id: read, index: index))
        }
    }

    /// Throws if the message contradicts what this member knows.
    private func checkAgainstLog(_ message: Message) throws(MessageError) {
        switch message.body {
        case .append, .heartbeat, .commit, .offer:
            guard message.term > term || (role != .leader && (leader == nil || leader == message.from)) else {
                throw .secondLeader(message.from, term: term)
            }
        case .appendAccepted(let index):
            guard message.term > term || role != .leader || index <= log.lastIndex else { throw .impossibleIndex(index) }
        default: break
        }
        guard case .append(let append) = message.body else { return }
        // Up to the commit index, every leader's log must be equal to this one. If it is not, this member must stop: it would store a history that
        // differs from the one that it has sent to replicas.
        guard append.previous.index < commitIndex + 1 else { return }
        if let known = log.term(at: append.previous.index), known != append.previous.term { throw .contradictsCommitted(append.previous) }
        var index = append.previous.index
        for entry in append.entries {
            index += 1
            guard index <= commitIndex else { break }
            if let known = log.term(at: index), known != entry.term {
                throw .contradictsCommitted(LogPosition(index: index, term: entry.term))
            }
        }
    }

    /// - Returns: false if the message is to be ignored.
    private mutating func enterTerm(of message: Message) -> Bool {
        switch message.body {
        case .voteRequest(let request):
            // A member that hears a leader ignores vote requests from other members. Otherwise a member that was cut off, or was removed and does not
            // know it, would make a working leader step down after each of its timeouts. A request from the leader itself is not ignored: the leader
            // has then stepped down, although its earlier messages may still arrive for a long time.
            if hearsLeader, message.from != leader, !request.isTransfer { return false }
            if !request.isPreVote { becomeFollower(term: message.term, leader: nil) }
        case .voteResponse(isPreVote: true, isGranted: true):
            break
        case .append, .heartbeat, .commit, .offer:
            becomeFollower(term: message.term, leader: message.from)
        default:
            becomeFollower(term: message.term, leader: nil)
        }
        return true
    }

    private mutating func answerOlderTerm(_ message: Message) {
        switch message.body {
        case .append, .heartbeat, .commit, .offer:
            // A member that lost an election in a higher term ignores this leader's messages. The other members hear the leader, so they ignore the
            // vote requests of that member. Without an answer, it would stay in this state forever. The answer makes the leader step down, and one
            // election brings all members into the same term.
            send(.staleTerm, to: message.from)
        case .voteRequest(let request) where request.isPreVote:
            // A candidate in an older term may have the most complete log. It must learn the current term to win.
            send(.voteResponse(isPreVote: true, isGranted: false), to: message.from)
        default: break
        }
    }

    private mutating func follow(_ member: MemberID) {
        if role != .follower || leader != member { becomeFollower(term: term, leader: member) }
        electionElapsed = 0
    }

    // MARK: Time and connections

    /// One tick of the caller's clock.
    package mutating func tick() {
        electionElapsed += 1
        writes.tick()
        if role == .leader {
            tickLeader()
        } else if electionElapsed >= electionTimeout {
            // A learner also does this. It does not start an election, but it may be asked for its vote, and must then know that it hears no leader.
            leader = nil
            electionElapsed = 0
            campaignWithPreVote()
        }
    }

    /// Call this when a part of a message has arrived from `member`.
    ///
    /// A large event can take longer to arrive than an election timeout. Its sender is alive, and must not count as silent.
    package mutating func receivedBytes(from member: MemberID) {
        if role == .leader {
            if let peer = peers.firstIndex(where: { $0.id == member }) { peers[peer].isRecentlyActive = true }
        } else if member == leader {
            electionElapsed = 0
        }
    }

    /// Call this when the connection with `member` has closed. Messages that were in flight on it are lost.
    ///
    /// If the connection to the leader closes, its process has probably ended. The followers then start an election within a few ticks, and do not
    /// wait for the whole timeout.
    package mutating func connectionClosed(with member: MemberID) {
        if role == .leader {
            if let peer = peers.firstIndex(where: { $0.id == member }), peers[peer].state == .replicate { peers[peer].becomeProbe() }
        } else if member == leader {
            leader = nil
            // The voters start elections one after the other, in the order of their ids. They all notice the closed connection at the same moment. If
            // two of them voted for themselves, both would wait for a whole timeout. If an earlier voter cannot win or has also failed, the next one
            // still starts early.
            let others = configuration.members.filter { configuration.isVoter($0) && $0 != member }
            let place = others.firstIndex(of: id) ?? others.count
            electionTimeout = electionElapsed + 1 + place * max(1, options.electionTimeoutTicks / 4)
        }
    }

    /// Whether this member has recently heard its leader, or is the leader.
    var hearsLeader: Bool { leader != nil && electionElapsed < options.electionTimeoutTicks }

    mutating func resetElectionTimer() {
        electionElapsed = 0
        electionTimeout = options.electionTimeoutTicks + Int(random.next() % UInt64(options.electionTimeoutTicks))
    }
}
