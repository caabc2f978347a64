import LogFormat
import Logging
import NIOCore

/// Stops a node whose cluster was replaced by a higher generation.
extension Consensus {
    /// Passes the log's state to ``generations``. Call this after the settings or the members have changed.
    func publishGeneration() {
        generations.follow(latest: factory.state, committed: committed.snapshot.state, isMember: name(of: id) != nil)
    }

    /// A replaced node takes no further part in Raft. Every ACK and every change of a server needs a leader, so they end with it.
    func handleGenerationChange() {
        loop.preconditionInEventLoop()
        if generations.replacement != nil, !isStopped {
            stop()
            resign()
        }
        onGenerationChange?()
    }
}
