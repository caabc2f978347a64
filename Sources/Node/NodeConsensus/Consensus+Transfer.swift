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

    /// Transfers leadership to the voter `target`; nil for the one with the most complete log. Proposals are refused until the transfer
    /// has ended. `completion` is called once, on this loop. Throws if this node does not lead, or if the target is not another voter.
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
        let isLeader = raft.role == .leader
        let outcome: TransferOutcome = isLeader ? .reverted : raft.leader.map { .done(leader: $0, term: raft.term) } ?? .unknown
        // If another transfer begins at once, `isTransferring` stays true. The deadline then ends this one.
        let isDecided = isLeader ? !raft.isTransferring : raft.leader != nil
        let finished = waitingTransfers.filter { isDecided || ticks >= $0.deadline }
        waitingTransfers.removeAll { isDecided || ticks >= $0.deadline }
        for transfer in finished { transfer.completion(outcome) }
    }
}
