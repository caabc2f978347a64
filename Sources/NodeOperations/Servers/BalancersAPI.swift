import LogFormat
import NodeAdmin
import NodeBase
import NodeConsensus
import NodeFailover
import NodeStatus

/// Answers load balancers from this node's log, and from what it last heard from a server.
struct BalancersAPI: BalancersBackend {
    let committed: CommittedLog
    let failover: Failover
    let observer: ClusterObserver

    func reasonNotToWrite(to name: String) -> String? {
        probe(name).reasonNotToWrite(to: name, isWritableForOthers: observer.clusterView().isWritable(name))
    }

    func reasonNotToRead(from name: String, maxLag: UInt64?) -> String? { probe(name).reasonNotToRead(from: name, maxLag: maxLag) }

    private func probe(_ name: String) -> HealthCheck {
        // Take the answer first, so that it does not look older than it is.
        let answer = failover.watch.answers[name]
        let state = committed.snapshot.state
        return HealthCheck(settings: state.settings.failover, log: state.executed, answer: answer, now: UnixTime.now.seconds)
    }
}
