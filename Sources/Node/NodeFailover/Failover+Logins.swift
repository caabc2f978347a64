import LogFormat
import Logging
import NodeBase
import NodeConsensus

extension Failover {
    /// Adds two checks to the logins that the monitor regularly makes to each server, which saves another connection. Only the leader runs
    /// them: it kills the sessions of ``MisplacedWriters``, and looks for the ``LagCause`` of a replica that lags.
    func examineAtLogins(logger: Logger) {
        let writers = MisplacedWriters(logger: logger)
        watch.onLogin { [weak self] name, connection, facts in
            guard let self else { return }
            let role = consensus.currentRole
            let settings = consensus.committed.snapshot.state.settings.failover
            guard role.isLeader else { return }
            if MisplacedWriters.areEnded(at: name, facts, settings: settings, now: UnixTime.now.seconds) {
                writers.end(at: name, over: connection, isCurrent: consensus.validityCheck(term: role.term, epoch: settings.primary?.epoch))
            }
            if let response = watch.answers[name] { lagCauses.examine(name, response, over: connection, logger: logger) }
        }
    }
}
