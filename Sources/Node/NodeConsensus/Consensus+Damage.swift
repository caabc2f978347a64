import Logging
import NIOCore
import Raft

extension Consensus {
    /// Sets whether this node may vote and start elections. A node that has lost a part of its log must not lead, because it could not send this part
    /// to other members.
    package func setMayVote(_ mayVote: Bool) {
        loop.preconditionInEventLoop()
        guard raft.mayVote != mayVote else { return }
        raft.mayVote = mayVote
        logger.notice(mayVote ? "this node votes in Raft elections again" : "this node does not vote until its log is repaired")
    }
}
