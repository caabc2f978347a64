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

/// Samples the cluster's load, lags and connected replicas once a second, and keeps the last hour in memory for the admin API.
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

    /// Records a sample, and which replicas are connected. Call it once a second.
    package func recordSample() {
        let state = committed.snapshot.state
        let view = observer.clusterView()
        let time = UnixTime.now.seconds
        let replicas = view.replicas
        recentReplicas.withLock { $0.record(replicas, at: time) }

        var sample = LoadSample(time: time)
        sample.upstreamLagSeconds = view.upstream.lagSeconds
        let lags = appliedLags(state) + replicas.compactMap { replica in replica.lagSeconds.map { (replica.shownName, $0) } }
        if let slowest = lags.max(by: { $0.seconds < $1.seconds }) {
            sample.replicaLagSeconds = slowest.seconds
            sample.slowestReplica = slowest.seconds > 0 ? slowest.name : nil
        }
        let totals = RecentSamples.Totals(
            transactions: state.storedTransactions, commits: .init(upstream.commitTimes), syncs: .init(log.syncTimes))
        recentSamples.withLock { $0.add(sample, totals: totals, at: .now) }
    }

    /// The lag of each registered replica. A delayed replica is left out, because it would always be the slowest and hide the others.
    private func appliedLags(_ state: LogState) -> [(name: String, seconds: Double)] {
        let settings = state.settings.failover
        let responses = failover.monitor.responses
        return settings.servers.compactMap { server in
            guard server.standing == .member, server.name != settings.primary?.server, let response = responses[server.name],
                response.facts.channel?.delaySeconds == 0
            else { return nil }
            return (name: server.name, seconds: Double(response.minimumLagSeconds(behind: state.executed)))
        }
    }

    func samplesAnswer(after time: UInt64) -> SamplesAnswer {
        SamplesAnswer(now: UnixTime.now.seconds, samples: recentSamples.withLock { $0.all(after: time) })
    }

    /// The replicas that have disconnected in the last hour, except the upstream and the registered servers, which have their own list.
    func goneReplicas(_ view: ClusterView, _ state: LogState) -> [GoneReplica] {
        let servers = state.settings.failover.servers.map(\.serverUUID) + [view.upstream.serverUUID].compactMap(\.self)
        let connected = view.replicas
        return recentReplicas.withLock { $0.gone(from: connected, except: Set(servers)) }
    }
}

extension ServerMonitor.Response {
    /// The replica's lag. If that is unknown, as while its replication is stopped, the age of its oldest missing transaction so far.
    func minimumLagSeconds(behind log: GTIDSet) -> UInt64 { progress.lagSeconds(of: facts, behind: log) ?? progress.behindSeconds }
}
