import LogFormat
import Logging
import NodeBase
import NodeConsensus

extension Failover {
    /// Adds two checks to the logins that the monitor regularly makes to each server, which saves another connection. Only the leader runs
    /// them: it kills the sessions of ``MisplacedWriters``, and looks for the ``LagCause`` of a replica that lags.
    func examineAtLogins(logger: Logger) {
        let writers = MisplacedWriters(logger: logger)
        monitor.onLogin { [weak self] name, connection, facts in
            guard let self else { return }
            let role = consensus.currentRole
            let settings = consensus.committed.snapshot.state.settings.failover
            guard role.isLeader else { return }
            if MisplacedWriters.shouldBeKilled(at: name, facts, settings: settings, now: UnixTime.now.seconds) {
                writers.killSessions(
                    at: name, over: connection, isCurrent: consensus.validityCheck(term: role.term, epoch: settings.primary?.epoch))
            }
            if let response = monitor.responses[name] { lagCauses.examine(name, response, over: connection, logger: logger) }
        }
    }
}
