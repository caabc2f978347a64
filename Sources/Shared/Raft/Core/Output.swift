/// The work that the caller must do after one or more inputs. The parts are independent: the caller may send `messages` before `write` is durable.
package struct Output: Hashable, Sendable {
    /// The caller makes this durable, and then calls `Raft.persisted(through:)`.
    package var write: Write?
    /// Messages to send now. A message that must wait for a disk write appears here only after that write is durable.
    package var messages: [Message] = []
    /// Entries up to here are committed by the cluster and durable on this member; nil if that did not change.
    package var committedIndex: LogIndex?
    /// The results of reads.
    package var reads: [ReadState] = []
    /// The leader, and this member's role and term; nil if none of them changed.
    package var status: Status?
    /// The configuration in use; nil if that did not change.
    package var configuration: Configuration?
    /// The second step of a membership change. This leader must propose it now.
    package var nextConfiguration: Configuration?

    package var isEmpty: Bool {
        guard case .none = write, case .none = status, case .none = configuration, case .none = nextConfiguration else { return false }
        return messages.isEmpty && committedIndex == nil && reads.isEmpty
    }
}

/// The result of one `Raft.requestRead()`.
package struct ReadState: Hashable, Sendable {
    package var id: ReadID
    /// A member that has applied the log up to this index sees everything that was committed when the read was requested. Nil if this member has lost
    /// leadership: ask again.
    package var index: LogIndex?
}

/// The leader, and this member's role and term.
package struct Status: Hashable, Sendable {
    package var role: Role
    package var term: Term
    package var leader: MemberID?
}

package enum Role: Hashable, Sendable {
    case follower
    /// Asks the other voters whether it could win an election. This does not change their terms.
    case preCandidate
    case candidate
    case leader
}

/// The term and the first index of proposed entries. Another leader may still replace them. A proposal has succeeded only when its index is committed
/// and the entry there has this term.
package struct Proposal: Hashable, Sendable {
    package var term: Term
    package var firstIndex: LogIndex
}

/// Why an entry was not accepted.
package enum ProposalError: Error, Hashable, Sendable {
    case notLeader(leader: MemberID?)
    /// A leadership transfer is in progress.
    case isTransferring
    /// The previous configuration change, or the first entry of this leader's term, is not committed yet.
    case changeInProgress
    /// The new configuration is not allowed after the current one: see ``Configuration/mayBeFollowed(by:)``.
    case illegalConfiguration
    /// The target of a leadership transfer is not another voter.
    case notAVoter
}
