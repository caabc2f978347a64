import NIOCore
import Raft

/// Linearizable reads (Raft's ReadIndex): a node asks the leader for the commit index, and waits until it has applied that entry.
extension Consensus {
    /// A caller that waits until this node has everything that the cluster had committed.
    struct WaitingRead {
        /// The request that waits for a response; nil if there is none, for example because there is no leader.
        var id: ReadID?
        var askedAt: UInt64
        /// The tick at which the read fails. It moves to `lastDeadline` once the leader has responded.
        var deadline: UInt64
        var lastDeadline: UInt64
        /// The commit index in the leader's response. The read is complete when this node has applied the entry at this index.
        var index: UInt64?
        var completion: @Sendable (Bool) -> Void
    }

    /// Waits until this node has applied everything that the cluster had committed at the time of the call. A quorum confirms what that is.
    ///
    /// - Parameters:
    ///   - timeout: in election timeouts. If a request or a response is lost, the request is repeated within this time.
    ///   - responseTimeout: the part of `timeout` within which a leader must respond, in election timeouts; nil for all of it.
    ///   - completion: called once, on this loop. It gets false if no leader with a quorum has responded in time, or if this node lags too much.
    package func catchUp(timeout: Int = 10, responseTimeout: Int? = nil, completion: @escaping @Sendable (Bool) -> Void) {
        loop.preconditionInEventLoop()
        guard !isStopped else { return completion(false) }
        countSleptTicks()
        func deadline(_ timeout: Int) -> UInt64 { ticks + UInt64(max(1, timeout) * raft.options.electionTimeoutTicks) }
        waitingReads.append(
            WaitingRead(
                id: raft.requestRead(), askedAt: ticks, deadline: deadline(min(responseTimeout ?? timeout, timeout)),
                lastDeadline: deadline(timeout), completion: completion))
        pump()
    }

    /// Checks whether a quorum still follows this node in `term`. `completion` is called once, on this loop.
    ///
    /// If a leader was suspended for a while, it does not know that another member leads now. So it must check this before it does anything that
    /// would disturb the new leader. For example, if it connected to the upstream, the upstream would end the dump of the new leader.
    package func confirmLeadership(term: UInt64, completion: @escaping @Sendable (Bool) -> Void) {
        catchUp(timeout: 2) { [self] isConfirmed in completion(isConfirmed && raft.role == .leader && raft.term == term) }
    }

    func finish(_ state: ReadState) {
        guard let position = waitingReads.firstIndex(where: { $0.id == state.id }) else { return }
        waitingReads[position].id = nil
        waitingReads[position].index = state.index
        if state.index != nil { waitingReads[position].deadline = waitingReads[position].lastDeadline }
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

    /// Repeats the requests that have no response, and fails the reads that have timed out.
    func repeatReads() {
        guard !waitingReads.isEmpty else { return }
        let retryTicks = UInt64(max(1, raft.options.electionTimeoutTicks / 2))
        for read in removeReads(where: { ticks >= $0.deadline }) { read.completion(false) }
        for position in waitingReads.indices {
            let read = waitingReads[position]
            guard read.index == nil else { continue }
            guard read.id == nil || ticks >= read.askedAt + retryTicks else { continue }
            waitingReads[position].id = raft.requestRead()
            waitingReads[position].askedAt = ticks
        }
    }
}
