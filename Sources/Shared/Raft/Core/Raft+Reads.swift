extension Raft {
    /// Requests a read index. A member that has applied the log up to this index sees everything that is committed now. The index comes in
    /// `Output.reads`.
    ///
    /// Every member can request one: a follower asks its leader. The result is nil if the follower does not know a leader. A request or an answer can
    /// also be lost on the way. In both cases, the caller asks again after a while.
    package mutating func requestRead() -> ReadID? {
        let read = reads.makeID()
        if role == .leader {
            reads.add(read, from: id)
        } else {
            guard let leader else { return nil }
            send(.readIndex(read), to: leader)
        }
        return read
    }

    /// A new leader does not know all entries that earlier leaders committed until an entry of its own term is committed. Reads wait until then.
    mutating func startReadRound() {
        guard reads.hasWaiting, hasCommittedInTerm else { return }
        // A peer may have committed and served what it was offered, although its acknowledgement has not arrived yet.
        reads.beginRound(at: max(commitIndex, offeredIndex))
        broadcastHeartbeat()
        answerReads()
    }

    mutating func answerReads() {
        guard reads.hasConfirming else { return }
        let confirmed = configuration.committedIndex { member in
            member == id ? reads.round : peers.first { $0.id == member }?.readRound
        }
        for (request, index) in reads.takeConfirmed(round: confirmed, commitIndex: commitIndex) {
            if request.from == id {
                readStates.append(ReadState(id: request.id, index: index))
            } else {
                send(.readIndexResponse(request.id, index: index), to: request.from)
            }
        }
    }
}
