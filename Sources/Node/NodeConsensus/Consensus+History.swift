import LogFormat
import NIOCore
import NodeBase
import Raft

extension Consensus {
    /// Adds the changes of the members to the history, if this node leads and the history lacks some. Call this after each such change, and from
    /// time to time: an earlier leader may have died between the two entries.
    package func recordMembers() {
        loop.preconditionInEventLoop()
        guard !isStopped, raft.role == .leader, !raft.isTransferring else { return }
        var settings = factory.state.settings
        settings.recordMembers(factory.state.membership, at: clock(), by: ChangeOrigin.current?.author ?? "")
        guard settings.history != factory.state.settings.history else { return }
        append(settings, completion: nil)
        pump()
    }
}
