import Common
import LogFormat
import NIOCore
import NodeConsensus

/// Consensus runs on an event loop, while failover works on threads that may block. These functions let such a thread wait for consensus.
extension Consensus {
    /// Runs `start` on the event loop, and blocks until the completion that `start` gets is called. Returns nil after ten seconds.
    func waitForResult<Value: Sendable>(of start: @escaping @Sendable (@escaping @Sendable (Value) -> Void) -> Void) -> Value? {
        loop.preconditionNotInEventLoop()
        let waiter = Waiter<Value>()
        loop.execute { start { waiter.deliver($0) } }
        return waiter.wait(until: .inMilliseconds(10_000))
    }

    /// Whether a quorum still follows this node. A node that was suspended for a while may not know yet that another node leads. Without
    /// this check, it could change a server against the new leader's decisions.
    func isConfirmedLeader(in term: UInt64) -> Bool {
        waitForResult { [self] completion in confirmLeadership(term: term, completion: completion) } ?? false
    }

    /// The check that a task makes after its login to a server, before its first change. It fails once another node leads, or another
    /// primary change has started, and always without ``hasAuthority``. `term` and `epoch` are those of the task's decision; `epoch` is nil if there was no primary yet.
    func validityCheck(term: UInt64, epoch: UInt64?) -> @Sendable () -> Bool {
        { [self] in isConfirmedLeader(in: term) && hasAuthority && committed.snapshot.state.settings.failover.primary?.epoch == epoch }
    }
}
