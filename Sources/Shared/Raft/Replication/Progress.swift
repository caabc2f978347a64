/// What a leader knows about one peer's log, and how it sends entries to that peer.
package struct Progress: Hashable, Sendable {
    package enum State: Hashable, Sendable {
        /// The leader does not know up to which entry the logs are equal. It sends one message at a time.
        case probe
        /// The logs are equal up to `matchIndex`. The leader sends messages without waiting for the answers.
        case replicate
    }

    package let id: MemberID
    package internal(set) var state = State.probe
    /// The peer's log is durable and equal to the leader's up to here.
    package internal(set) var matchIndex: LogIndex = 0
    /// The next entry to send; always above `matchIndex`.
    package internal(set) var nextIndex: LogIndex
    /// Whether the leader has heard the peer in the current election timeout.
    package internal(set) var isRecentlyActive = false
    /// Whether the peer was among those whose acknowledgements completed the last quorum. If they stay as quick, the next commit needs no other.
    package internal(set) var answersFirst = true

    var inflights: Inflights
    var isProbeSent = false
    var sentCommitIndex: LogIndex = 0
    /// The last round of heartbeats for reads that the peer answered.
    var readRound: UInt64 = 0
    /// Whether to send an append message without entries. The answer shows whether messages in flight were lost.
    var wantsLossCheck = false
    var hasAcknowledgedSinceHeartbeat = false
    var rounds = CatchUpRounds()
    /// The ticks between the proposal of an entry and its acknowledgement by the peer. It is measured for entries that the peer acknowledges before
    /// the leader's own disk has them.
    var ticksToAcknowledge: Int?

    init(id: MemberID, nextIndex: LogIndex, options: Options) {
        self.id = id
        self.nextIndex = nextIndex
        inflights = Inflights(maxMessages: options.maxInflightMessages, maxBytes: options.maxInflightBytes)
    }

    mutating func becomeProbe() {
        state = .probe
        nextIndex = matchIndex + 1
        restart()
    }

    mutating func becomeReplicate() {
        state = .replicate
        nextIndex = matchIndex + 1
        restart()
    }

    private mutating func restart() {
        inflights.removeAll()
        isProbeSent = false
        wantsLossCheck = false
    }

    /// The peer has acknowledged the log up to `index`.
    mutating func accepted(_ index: LogIndex) {
        hasAcknowledgedSinceHeartbeat = true
        let isNews = index > matchIndex
        if isNews {
            matchIndex = index
            nextIndex = max(nextIndex, index + 1)
        }
        switch state {
        case .probe: if index == matchIndex { becomeReplicate() }
        case .replicate: inflights.free(through: index)
        }
    }

    /// The peer has no matching entry at `index`. The logs may be equal up to `hint`.
    ///
    /// A rejection can arrive after acknowledgements that were sent later. It must not move `nextIndex` to or below `matchIndex`. Otherwise the
    /// leader would send acknowledged entries again, or, if they are purged, a snapshot that the peer does not need.
    mutating func rejected(_ index: LogIndex, hint: LogIndex) {
        switch state {
        case .replicate:
            if index > matchIndex { becomeProbe() }
        case .probe:
            guard index == nextIndex - 1, index > matchIndex else { return }
            nextIndex = max(min(index, hint + 1), matchIndex + 1)
            isProbeSent = false
        }
    }

    /// The peer has answered a heartbeat. If it has acknowledged nothing since its previous answer, the messages in flight may be lost. If a
    /// connection breaks, its messages are lost, and the peer sends no rejection. Without a check, the leader would wait forever with a full window.
    mutating func answeredHeartbeat(lastIndex: LogIndex) {
        isProbeSent = false
        wantsLossCheck = state == .replicate && matchIndex < lastIndex && !hasAcknowledgedSinceHeartbeat
        hasAcknowledgedSinceHeartbeat = false
    }
}
