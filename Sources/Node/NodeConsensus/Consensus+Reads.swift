import NIOCore
import Raft

/// Linearizable reads (Raft's ReadIndex): a node asks the leader for the commit index, and waits until it has applied that entry.
extension Consensus {
    /// A caller that waits until this node has everything that the cluster had committed.
    struct WaitingRead {
        /// The request that waits for a response; nil if there is none, for example because there is no leader.
        var id: ReadID?
        var askedAt: UInt64
        /// The tick at which the read fails. It moves to `finalDeadline` once the leader has responded with a commit index.
        var deadline: UInt64
        var finalDeadline: UInt64
        /// The commit index in the leader's response. The read is complete when this node has applied the entry at this index.
        var index: UInt64?
        var completion: @Sendable (Bool) -> Void
    }

    /// Waits until this node has applied everything that the cluster had committed at the time of the call; a quorum confirms what that is.
    /// `completion` is called once, on this loop. It gets false if no leader with a quorum has responded within `responseTimeout`, or if
    /// this node still lags after `timeout`. Both count in election timeouts. A lost request or response is repeated meanwhile.
    package func catchUp(timeout: Int = 10, responseTimeout: Int? = nil, completion: @escaping @Sendable (Bool) -> Void) {
        loop.preconditionInEventLoop()
        guard !isStopped else { return completion(false) }
        countSleptTicks()
        func deadline(_ timeout: Int) -> UInt64 { ticks + UInt64(max(1, timeout) * raft.options.electionTimeoutTicks) }
        waitingReads.append(
            WaitingRead(
                id: raft.requestRead(), askedAt: ticks, deadline: deadline(min(responseTimeout ?? timeout, timeout)),
                finalDeadline: deadline(timeout), completion: completion))
        pump()
    }

    /// Checks whether a quorum still follows this node in `term`. `completion` is called once, on this loop. A leader that was suspended
    /// does not know that another member leads now. If it connected to the upstream, the upstream would end the dump of the new leader.
    package func confirmLeadership(term: UInt64, completion: @escaping @Sendable (Bool) -> Void) {
        catchUp(timeout: 2) { [self] isConfirmed in completion(isConfirmed && raft.role == .leader && raft.term == term) }
    }

    /// Records the leader's response. If it has no index, the request is repeated at the next tick.
    func recordResponse(_ state: ReadState) {
        guard let position = waitingReads.firstIndex(where: { $0.id == state.id }) else { return }
        waitingReads[position].id = nil
        waitingReads[position].index = state.index
        if state.index != nil { waitingReads[position].deadline = waitingReads[position].finalDeadline }
        finishReads()
    }

    /// Completes the reads whose index is applied.
    func finishReads() {
        guard waitingReads.contains(where: { $0.index.map { $0 <= appliedIndex } ?? false }) else { return }
        removeReads { $0.index.map { $0 <= appliedIndex } ?? false }.forEach { $0.completion(true) }
    }

    private func removeReads(where isDone: (WaitingRead) -> Bool) -> [WaitingRead] {
        defer { waitingReads.removeAll(where: isDone) }
        return waitingReads.filter(isDone)
    }

    /// At each tick: repeats the requests that have no response, and fails the reads that have timed out.
    func repeatReads() {
        guard !waitingReads.isEmpty else { return }
        let retryTicks = UInt64(max(1, raft.options.electionTimeoutTicks / 2))
        for read in removeReads(where: { ticks >= $0.deadline }) { read.completion(false) }
        for position in waitingReads.indices {
            let read = waitingReads[position]
            guard read.index == nil, read.id == nil || ticks >= read.askedAt + retryTicks else { continue }
            waitingReads[position].id = raft.requestRead()
            waitingReads[position].askedAt = ticks
        }
    }
}
