import NIOCore
import Raft

/// Transfers the Raft leadership to another node, as `kingbus-ctl leader transfer` does.
extension Consensus {
    /// The outcome of a transfer of leadership.
    package enum TransferOutcome: Hashable, Sendable {
        /// Another member leads.
        case done(leader: MemberID, term: UInt64)
        /// This node still leads, because the other one has not taken over within an election timeout.
        case reverted
        /// This node no longer leads, and has not heard from a new leader in time.
        case unknown
    }

    /// A caller that waits for another leader.
    struct WaitingTransfer {
        /// In ticks since the start.
        var deadline: UInt64
        var completion: @Sendable (TransferOutcome) -> Void
    }

    /// In election timeouts: two for an election, and two more for a second election after a split vote.
    private static let transferTimeouts = 4

    /// Transfers leadership to a voter. Proposals are refused until the transfer has ended.
    ///
    /// - Parameters:
    ///   - target: nil for the voter with the most complete log.
    ///   - completion: called once, on this loop.
    /// - Throws: ``ProposalError`` if this node does not lead, or if the target is not another voter.
    package func transferLeadership(
        to target: MemberID?, completion: @escaping @Sendable (TransferOutcome) -> Void
    ) throws(ProposalError) {
        loop.preconditionInEventLoop()
        guard !isStopped else { throw .notLeader(leader: nil) }
        try raft.transferLeadership(to: target)
        let deadline = ticks + UInt64(Self.transferTimeouts * raft.options.electionTimeoutTicks)
        waitingTransfers.append(WaitingTransfer(deadline: deadline, completion: completion))
        pump()
    }

    /// Calls the completions of the transfers that have ended, or whose time is over.
    func finishTransfers() {
        guard !waitingTransfers.isEmpty else { return }
        let outcome: TransferOutcome
        let isDecided: Bool
        switch (raft.role, raft.leader) {
        case (.leader, _):
            outcome = .reverted
            // If another transfer begins at once, `isTransferring` stays true. The deadline then ends this one.
            isDecided = !raft.isTransferring
        case (_, let leader?):
            outcome = .done(leader: leader, term: raft.term)
            isDecided = true
        case (_, nil):
            outcome = .unknown
            isDecided = false
        }
        let finished = waitingTransfers.filter { isDecided || ticks >= $0.deadline }
        waitingTransfers.removeAll { isDecided || ticks >= $0.deadline }
        for transfer in finished { transfer.completion(outcome) }
    }
}
