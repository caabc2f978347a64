import LogFormat
import Logging
import NodeBase
import NodeConsensus

extension Failover {
    /// Lets the leader look for ``MisplacedWriters`` and a ``LagCause`` at each of its regular logins, which saves another connection.
    func examineAtLogins(logger: Logger) {
        let writers = MisplacedWriters(logger: logger)
        watch.onLogin { [weak self] name, connection, facts in
            guard let self else { return }
            let (role, settings) = (consensus.currentRole, consensus.committed.snapshot.state.settings.failover)
            guard role.isLeader else { return }
            if MisplacedWriters.areEnded(at: name, facts, settings: settings, now: UnixTime.now.seconds) {
                writers.end(at: name, over: connection, isCurrent: confirmation(term: role.term, epoch: settings.primary?.epoch))
            }
            if let answer = watch.answers[name] { lagCauses.examine(name, answer, over: connection, logger: logger) }
        }
    }
}
