import NIOCore
import Raft

extension Consensus {
    /// A caller that waits until this node has everything that the cluster had committed.
    struct WaitingRead {
        /// The request that waits for an answer; nil if there is none, for example because there is no leader.
        var id: ReadID?
        var askedAt: UInt64
        /// The tick at which the read fails. Before the leader has answered, it is the deadline for the answer. After that, it is `lastDeadline`.
        var deadline: UInt64
        var lastDeadline: UInt64
        /// The index in the answer. The read is complete when this node has applied the entry at this index.
        var index: UInt64?
        var completion: @Sendable (Bool) -> Void
    }

    /// Waits until this node has applied everything that the cluster had committed at the time of the call. A quorum confirms what that is.
    ///
    /// - Parameters:
    ///   - timeout: in election timeouts. If a request or an answer is lost, the request is repeated within this time.
    ///   - answerTimeout: the part of `timeout` within which a leader must answer, in election timeouts; nil for all of it.
    ///   - completion: called once, on this loop. It gets false if no leader with a quorum has answered in time, or if this node is too far behind.
    package func catchUp(timeout: Int = 10, answerTimeout: Int? = nil, completion: @escaping @Sendable (Bool) -> Void) {
        loop.preconditionInEventLoop()
        guard !isStopped else { return completion(false) }
        countSleptTicks()
        func deadline(_ timeout: Int) -> UInt64 { ticks + UInt64(max(1, timeout) * raft.options.electionTimeoutTicks) }
        waitingReads.append(
            WaitingRead(
                id: raft.requestRead(), askedAt: ticks, deadline: deadline(min(answerTimeout ?? timeout, timeout)),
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
        takeReads { $0.index.map { $0 <= appliedIndex } ?? false }.forEach { $0.completion(true) }
    }

    private func takeReads(where isTaken: (WaitingRead) -> Bool) -> [WaitingRead] {
        let taken = waitingReads.filter(isTaken)
        waitingReads.removeAll(where: isTaken)
        return taken
    }

    /// Repeats the requests that have no answer. Ends the reads whose time is over.
    func repeatReads() {
        guard !waitingReads.isEmpty else { return }
        let retryTicks = UInt64(max(1, raft.options.electionTimeoutTicks / 2))
        for read in takeReads(where: { ticks >= $0.deadline }) { read.completion(false) }
        for position in waitingReads.indices {
            let read = waitingReads[position]
            guard read.index == nil else { continue }
            guard read.id == nil || ticks >= read.askedAt + retryTicks else { continue }
            waitingReads[position].id = raft.requestRead()
            waitingReads[position].askedAt = ticks
        }
    }
}
