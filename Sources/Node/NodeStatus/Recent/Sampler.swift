import ClusterAPI
import Common
import LogFormat
import LogStore
import MySQLClient
import NodeBase
import NodeConsensus
import NodeFailover
import NodeUpstream
import Synchronization

/// What this node remembers of the last hour.
package final class Sampler: Sendable {
    private let log: Log
    private let committed: CommittedLog
    private let upstream: Upstream
    private let failover: Failover
    private let observer: ClusterObserver
    private let recentSamples = Mutex(RecentSamples())
    private let recentReplicas = Mutex(RecentReplicas())

    package init(log: Log, committed: CommittedLog, upstream: Upstream, failover: Failover, observer: ClusterObserver) {
        self.log = log
        self.committed = committed
        self.upstream = upstream
        self.failover = failover
        self.observer = observer
    }

    /// Takes a sample, and notes which replicas are connected. Call it once a second.
    package func rememberSecond() {
        let (state, view, time) = (committed.snapshot.state, observer.clusterView(), UnixTime.now.seconds)
        let replicas = view.replicas
        recentReplicas.withLock { $0.note(replicas, at: time) }

        var sample = LoadSample(time: time)
        sample.upstreamLagSeconds = view.upstream.lagSeconds
        var lags = appliedLags(state)
        for replica in replicas {
            if let seconds = replica.lagSeconds { lags.append((replica.shownName, seconds)) }
        }
        if let slowest = lags.max(by: { $0.seconds < $1.seconds }) {
            sample.replicaLagSeconds = slowest.seconds
            sample.slowestReplica = slowest.seconds > 0 ? slowest.name : nil
        }
        let totals = RecentSamples.Totals(
            transactions: state.storedTransactions, commits: .init(upstream.commitTimes), syncs: .init(log.syncTimes))
        recentSamples.withLock { $0.add(sample, totals: totals, at: .now) }
    }

    /// How old the data of the registered replicas is. One that is delayed on purpose would hide all others, and is left out.
    private func appliedLags(_ state: LogState) -> [(name: String, seconds: Double)] {
        let (settings, answers) = (state.settings.failover, failover.watch.answers)
        return settings.servers.compactMap { server in
            guard server.standing == .member, server.name != settings.primary?.server, let answer = answers[server.name],
                answer.facts.channel?.delaySeconds == 0
            else { return nil }
            let seconds = answer.progress.lagSeconds(of: answer.facts, behind: state.executed) ?? answer.progress.behindSeconds
            return (name: server.name, seconds: Double(seconds))
        }
    }

    func samplesAnswer(after time: UInt64) -> SamplesAnswer {
        SamplesAnswer(now: UnixTime.now.seconds, samples: recentSamples.withLock { $0.all(after: time) })
    }

    /// Registered servers are left out, because they stay in their own list. So is a replica that has become the upstream.
    func goneReplicas(_ view: ClusterView, _ state: LogState) -> [GoneReplica] {
        let servers = state.settings.failover.servers.map(\.serverUUID) + [view.upstream.serverUUID].compactMap(\.self)
        let connected = view.replicas
        return recentReplicas.withLock { $0.gone(from: connected, except: Set(servers)) }
    }
}
