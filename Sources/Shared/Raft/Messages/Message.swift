/// A message from one member to another. The payloads of entries are sent along with it, but the core does not see them.
package struct Message: Hashable, Sendable {
    package var from: MemberID
    package var to: MemberID
    /// The sender's term. In a pre-vote request, and in an answer that grants it, this is the term that the candidate would begin.
    package var term: Term
    package var body: Body

    package init(from: MemberID, to: MemberID, term: Term, body: Body) {
        self.from = from
        self.to = to
        self.term = term
        self.body = body
    }

    package enum Body: Hashable, Sendable {
        case voteRequest(VoteRequest)
        case voteResponse(isPreVote: Bool, isGranted: Bool)
        case append(Append)
        /// The sender's log is durable and equal to the leader's up to `matchIndex`.
        case appendAccepted(matchIndex: LogIndex)
        case appendRejected(AppendRejection)
        /// Entries up to `commitIndex` are committed, and the receiver is known to have them. The receiver sends `readRound` back.
        case heartbeat(commitIndex: LogIndex, readRound: UInt64)
        case heartbeatResponse(readRound: UInt64)
        /// Entries up to `commitIndex` are committed, and the receiver is known to have them. The receiver does not answer.
        case commit(commitIndex: LogIndex)
        /// The leader's log is durable up to `index`, which is an entry of its term, and the leader and the receiver together are a quorum. So each
        /// of these entries is committed as soon as it is durable at the receiver, too. The receiver does not answer.
        case offer(index: LogIndex)
        /// An answer to a leader of an older term, which then steps down.
        case staleTerm
        /// Asks the receiver to start an election now, without a pre-vote, because the sender transfers leadership to it.
        case timeoutNow
        case readIndex(ReadID)
        case readIndexResponse(ReadID, index: LogIndex)
    }
}

package struct VoteRequest: Hashable, Sendable {
    /// Where the candidate's log ends.
    package var last: LogPosition
    /// Whether this is a pre-vote. It only asks whether the receiver would grant its vote, and changes nothing there.
    package var isPreVote: Bool
    /// Whether the leader itself asked for this election. The receiver may then grant its vote even if it has heard the leader recently.
    package var isTransfer: Bool

    package init(last: LogPosition, isPreVote: Bool, isTransfer: Bool = false) {
        self.last = last
        self.isPreVote = isPreVote
        self.isTransfer = isTransfer
    }
}

package struct Append: Hashable, Sendable {
    /// The entry before the first of `entries`. A message may be split at any entry. Each part then has its own `previous`.
    package var previous: LogPosition
    package var entries: [Entry]
    package var commitIndex: LogIndex
    /// Whether the message is a snapshot, as InstallSnapshot is in the Raft paper. The leader has purged all entries up to `previous`, and the
    /// message has one entry, which contains the state after them. A receiver whose log does not have `previous` replaces its log with one that
    /// begins with this entry.
    package var isSnapshot: Bool
    /// The configurations in the payloads of `entries`, or the one in the state of a snapshot. Ascending. The caller decodes them when it receives a
    /// message. The core leaves this empty when it sends one.
    package var configurations: [ConfigurationEntry]

    package init(
        previous: LogPosition, entries: [Entry], commitIndex: LogIndex, isSnapshot: Bool = false,
        configurations: [ConfigurationEntry] = []
    ) {
        self.previous = previous
        self.entries = entries
        self.commitIndex = commitIndex
        self.isSnapshot = isSnapshot
        self.configurations = configurations
    }
}

package struct AppendRejection: Hashable, Sendable {
    /// The `previous.index` of the rejected message. The sender's log does not have this entry with the same term.
    package var index: LogIndex
    /// The last entry of the sender that may also be in the leader's log.
    package var hint: LogPosition

    package init(index: LogIndex, hint: LogPosition) {
        self.index = index
        self.hint = hint
    }
}

/// Identifies a read request and its answer. An id is not used again after a restart: otherwise an old answer could be taken for a new one.
package struct ReadID: RawRepresentable, Hashable, Sendable {
    package var rawValue: UInt64

    package init(rawValue: UInt64) {
        self.rawValue = rawValue
    }
}
