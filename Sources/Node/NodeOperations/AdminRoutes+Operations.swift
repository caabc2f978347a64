import LogStore
import Logging
import NodeAdmin
import NodeArchive
import NodeBase
import NodeConsensus
import NodeFailover
import NodePeers
import NodeRows
import NodeServing
import NodeStatus
import NodeUpstream

extension AdminRoutes {
    /// The routes of a node. Each group of operations gets only the parts that it uses.
    package static func make(
        status: StatusAPI, metrics: MetricsAPI, probes: ProbesAPI, members: MembersAPI, log: Log, sealer: Sealer, consensus: Consensus,
        peers: Peers,
        upstream: Upstream, failover: Failover, mysql: MySQLService, archiveOpener: ArchiveOpener, archiver: Archiver,
        observer: ClusterObserver, proposer: SettingsProposer, purger: Purger, comparison: RowComparison,
        process: any RecoveringProcess, logger: Logger
    ) -> AdminRoutes {
        let (identity, committed) = (log.recovered.identity, consensus.committed)
        let logAPI = LogAPI(log: log, consensus: consensus, mysql: mysql, archiveOpener: archiveOpener)
        let servers = ServersAPI(
            sealer: sealer, committed: committed, upstream: upstream, failover: failover, observer: observer, proposer: proposer,
            log: logAPI, logger: logger)
        let primaryChanges = FailoverAPI(consensus: consensus, failover: failover, observer: observer, proposer: proposer)
        return AdminRoutes(
            leader: ChangeForwarder(identity: identity, consensus: consensus, peers: peers, observer: observer),
            status: status,
            log: logAPI,
            members: members,
            upstream: UpstreamAPI(
                sealer: sealer, consensus: consensus, upstream: upstream, observer: observer, proposer: proposer, logger: logger),
            servers: servers,
            errant: ErrantAPI(committed: committed, failover: failover, observer: observer, proposer: proposer, logger: logger),
            balancers: BalancersAPI(consensus: consensus, failover: failover, observer: observer),
            failover: primaryChanges,
            retention: RetentionAPI(committed: committed, observer: observer, proposer: proposer, purger: purger),
            consumers: ConsumersAPI(committed: committed, observer: observer, proposer: proposer),
            users: UsersAPI(
                sealer: sealer, committed: committed, definitions: mysql.definitions, logins: mysql.logins, observer: observer,
                proposer: proposer),
            archive: ArchiveAPI(
                log: log, consensus: consensus, archiver: archiver, observer: observer, proposer: proposer, purger: purger, logger: logger),
            drill: DrillAPI(log: log, committed: committed, observer: observer, proposer: proposer),
            controls: ControlsAPI(
                committed: committed, failover: failover, proposer: proposer, node: identity.name, replacement: { observer.replacement }),
            metrics: metrics,
            probes: probes, cluster: NameAPI(committed: committed, proposer: proposer), handover: servers,
            routing: RoutingAPI(consensus: consensus, failover: failover, observer: observer, sealer: sealer),
            access: AccessAPI(
                sealer: sealer, committed: committed, upstream: upstream, failover: failover, observer: observer, proposer: proposer),
            rows: RowsAPI(committed: committed, comparison: comparison, observer: observer, proposer: proposer),
            regions: RegionsAPI(
                consensus: consensus, proposer: proposer,
                recovery: RegionRecovery(
                    consensus: consensus, failover: failover, mysql: mysql, observer: observer, claims: primaryChanges, process: process)))
    }
}
