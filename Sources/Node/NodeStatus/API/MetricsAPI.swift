import ClusterAPI
import Common
import LogFormat
import LogStore
import MySQLClient
import NIOCore
import NodeAdmin
import NodeArchive
import NodeBase
import NodeConsensus
import NodeFailover
import NodeResources
import NodeServing
import NodeUpstream
import ObjectStore

/// `GET /metrics`: this node's metrics in the Prometheus text format. They are computed again for each request.
package struct MetricsAPI: MetricsBackend {
    private let log: Log
    private let consensus: Consensus
    private let upstream: Upstream
    private let failover: Failover
    private let mysql: MySQLService
    private let archiveOpener: ArchiveOpener
    private let diskGuard: DiskGuard
    private let budgets: Budgets
    private let observer: ClusterObserver
    private let retainedBytes: @Sendable (LogState) -> [String: UInt64]
    private let startTime = UnixTime.now.seconds

    /// - Parameter heldBytes: returns the size of the log that exceeds the retention and is kept for each consumer, by its name.
    package init(
        log: Log, consensus: Consensus, upstream: Upstream, failover: Failover, mysql: MySQLService, archiveOpener: ArchiveOpener,
        diskGuard: DiskGuard, budgets: Budgets, observer: ClusterObserver, heldBytes: @escaping @Sendable (LogState) -> [String: UInt64]
    ) {
        self.log = log
        self.consensus = consensus
        self.upstream = upstream
        self.failover = failover
        self.mysql = mysql
        self.archiveOpener = archiveOpener
        self.diskGuard = diskGuard
        self.budgets = budgets
        self.observer = observer
        retainedBytes = heldBytes
    }

    package func writeMetrics(_ metrics: inout MetricsWriter) {
        let state = consensus.committed.snapshot.state
        let view = observer.clusterView()
        metrics.cluster = state.settings.name
        writeCluster(view, &metrics)
        writeLog(state, &metrics)
        writeArchive(state, view, &metrics)
        writeDrill(state.settings.drill, view, &metrics)
        writeUpstream(state, &metrics)
        writeServers(state, &metrics)
        if state.settings.failover.primary != nil { writeFlowControl(observer.serverOverview(view), &metrics) }
        writeReaders(state, &metrics)
        writeBudgets(&metrics)
        writeProcess(&metrics)
        for (code, alerts) in Dictionary(grouping: observer.allAlerts(view), by: \.code).sorted(by: { $0.key < $1.key }) {
            metrics.gauge("kingbus_alerts", "Alerts of the whole cluster, as this node sees it.", labels: ["code": code], alerts.count)
        }
    }

    private func writeCluster(_ view: ClusterView, _ metrics: inout MetricsWriter) {
        let role = consensus.currentRole
        metrics.gauge("kingbus_leader", "1 if this node is the leader.", role.isLeader ? 1 : 0)
        metrics.counter(
            "kingbus_leader_changes_total", "Leader changes seen by this node, including new terms of the same leader.", role.leaderChanges)
        metrics.gauge("kingbus_members_reachable", "Members that this node can reach, itself included.", view.reachableMembers.count)
        for member in view.members {
            guard let index = member.matchIndex else { continue }
            metrics.gauge(
                "kingbus_member_match_index", "Index up to which a member's log is known to be durable and equal to the leader's.",
                labels: ["member": member.name], index)
        }
        if let seconds = view.regionsAnswer?.lossSeconds {
            metrics.gauge("kingbus_region_loss_seconds", "Age of the oldest commit that the standby region lacks.", seconds)
        }
        metrics.gauge("kingbus_term", "The Raft term.", role.term)
        metrics.gauge("kingbus_last_index", "Index of the last entry in the log.", role.lastIndex)
        metrics.gauge("kingbus_durable_index", "Index of the last entry that is durable on this node.", role.durableIndex)
    }

    private func writeLog(_ state: LogState, _ metrics: inout MetricsWriter) {
        let segments = log.catalog.segments()
        metrics.gauge("kingbus_commit_index", "Index of the last committed entry.", state.index)
        metrics.gauge("kingbus_log_bytes", "Size of all segment files.", segments.reduce(0) { $0 + $1.byteCount })
        metrics.gauge("kingbus_segments", "Number of segment files.", segments.count)
        let repair = observer.repairStatus()
        metrics.gauge("kingbus_damaged_segments", "Segment files that are damaged and not replaced yet.", repair.damaged.count)
        metrics.counter(
            "kingbus_replaced_segments_total", "Damaged segment files that were replaced by a copy from another member or the archive.",
            repair.replaced)
        metrics.gauge(
            "kingbus_scrub_last_round_timestamp_seconds",
            "Time when the last check of all closed segments finished; 0 before the first check.", repair.lastRound ?? 0)
        metrics.gauge("kingbus_queued_bytes", "Bytes that are written but not durable yet.", log.queuedBytes)
        metrics.histogram("kingbus_fsync_seconds", "Duration of an fsync of the cluster log.", log.syncTimes)
        metrics.gauge(
            "kingbus_disk_stalled_seconds", "How long a disk write has been stalled.", Double(log.stalledNanoseconds / 1_000_000) / 1000)
        let space = diskGuard.space
        metrics.gauge("kingbus_disk_free_bytes", "Free bytes on the data directory's disk.", space.freeBytes)
        metrics.gauge("kingbus_disk_minimum_free_bytes", "Free bytes below which reading from the upstream pauses.", space.minimumBytes)
    }

    private func writeArchive(_ state: LogState, _ view: ClusterView, _ metrics: inout MetricsWriter) {
        guard let archive = state.settings.archive else { return }
        if let writer = view.own.archive?.writer {
            metrics.gauge("kingbus_archive_lag_seconds", "How long the oldest unarchived transaction has waited.", writer.lagSeconds)
            metrics.gauge("kingbus_archive_pending_bytes", "Size of the part of the log that is not archived.", writer.pendingBytes)
            if let age = writer.checkAgeSeconds {
                metrics.gauge("kingbus_archive_check_age_seconds", "Time since the leader last checked all archived segments.", age)
            }
        }
        metrics.gauge(
            "kingbus_archive_holes", "Unreadable gaps in the archive that no operator has accepted.",
            archive.holes.count { !$0.isAccepted })
        metrics.gauge("kingbus_archive_bytes", "Size of the archived segments in the store.", archive.byteCount)
        metrics.gauge("kingbus_archive_dumps", "Binlog dumps that this node is serving from the archive.", mysql.archiveDumpCount)
        for kind in StoreRequests.Kind.allCases {
            for outcome in StoreRequests.Outcome.allCases {
                metrics.counter(
                    "kingbus_archive_requests_total", "Requests of this node to the archive's store.",
                    labels: ["kind": kind.rawValue, "result": outcome.rawValue], archiveOpener.requests.count(kind, outcome))
            }
        }
    }

    private func writeDrill(_ drill: DrillRecord, _ view: ClusterView, _ metrics: inout MetricsWriter) {
        let state = observer.drillOverview(view).state
        guard state != .untried else { return }
        metrics.gauge(
            "kingbus_drill_recoverable", "1 if the last restore drill passed, and all binlogs since its backup are available.",
            state == .recoverable ? 1 : 0)
        // If drills cover several selections of tables, the metrics show the selection that was verified longest ago.
        guard let passed = drill.selections.compactMap(\.passed).min(by: { $0.time < $1.time }) else { return }
        metrics.gauge("kingbus_drill_passed_timestamp_seconds", "Time of the last successful restore drill.", passed.time)
        metrics.gauge("kingbus_drill_restore_seconds", "How long the restore of that drill took.", passed.seconds)
        if let time = passed.backupTime {
            metrics.gauge("kingbus_drill_backup_timestamp_seconds", "Time when the verified backup was taken.", time)
        }
    }

    private func writeUpstream(_ state: LogState, _ metrics: inout MetricsWriter) {
        let status = upstream.status
        let summary = UpstreamStatusAnswer(status, state.settings.upstream, at: .now(), time: UnixTime.now.seconds)
        metrics.gauge("kingbus_upstream_running", "1 while events are read from the upstream.", status.state == .running ? 1 : 0)
        metrics.gauge(
            "kingbus_upstream_semi_sync", "1 if each commit is stored on a quorum of nodes before the primary confirms it to the client.",
            status.isSemiSync ? 1 : 0)
        if let seconds = summary.lagSeconds {
            metrics.gauge("kingbus_upstream_lag_seconds", "Age of the newest received event while more are pending, otherwise 0.", seconds)
            metrics.gauge(
                "kingbus_upstream_lag_transactions", "Transactions that the upstream had at the last poll and that are not stored yet.",
                status.serverExecuted.subtracting(state.executed).count)
        }
        metrics.histogram("kingbus_commit_seconds", "How long the leader took to store events on a quorum of nodes.", upstream.commitTimes)
        metrics.counter("kingbus_upstream_connections_total", "Binlog dumps started on upstreams.", status.connections)
        metrics.counter("kingbus_upstream_transactions_total", "Transactions received from upstreams.", status.transactions)
        metrics.counter("kingbus_upstream_events_total", "Events received from upstreams and stored.", status.events)
        metrics.counter("kingbus_upstream_bytes_total", "Bytes of the events received from upstreams and stored.", status.bytes)
    }

    private func writeServers(_ state: LogState, _ metrics: inout MetricsWriter) {
        let registered = state.settings.failover
        let responses = failover.monitor.responses
        let now = UnixTime.now.seconds
        if let primary = registered.primary {
            metrics.gauge("kingbus_primary_epoch", "Increases with each failover or switchover.", primary.epoch)
            metrics.gauge("kingbus_failover_automatic", "1 if automatic failover is enabled.", registered.isAutomatic ? 1 : 0)
            metrics.gauge(
                "kingbus_maintenance", "1 while the whole cluster is in maintenance.",
                registered.maintenance(of: "", at: now) == nil ? 0 : 1)
        }
        for server in registered.servers {
            let labels: KeyValuePairs = ["server": server.name]
            let isPrimary = registered.openPrimary?.name == server.name
            metrics.gauge(
                "kingbus_server_info", "Always 1; the labels contain the name and server_uuid of a registered MySQL server.",
                labels: ["server": server.name, "server_uuid": server.serverUUID], 1)
            metrics.gauge(
                "kingbus_server_maintenance", "1 while a registered MySQL server is in maintenance.", labels: labels,
                registered.maintenance(of: server.name, at: now) == nil ? 0 : 1)
            let response = responses[server.name]
            metrics.gauge(
                "kingbus_server_up", "1 if a registered MySQL server responds to this node.", labels: labels, response == nil ? 0 : 1)
            metrics.gauge("kingbus_server_primary", "1 if a registered MySQL server is the primary.", labels: labels, isPrimary ? 1 : 0)
            metrics.writeRows(registered.rows[server.serverUUID], labels: labels)
            guard !isPrimary, let response else { continue }
            let channel = response.facts.channel
            metrics.gauge(
                "kingbus_server_replicating", "1 if a registered replica receives and applies transactions.", labels: labels,
                channel?.isConnected == true && channel?.isApplying == true ? 1 : 0)
            let lag = response.minimumLagSeconds(behind: state.executed)
            metrics.gauge("kingbus_server_lag_seconds", "Replication lag of a registered replica (a lower bound).", labels: labels, lag)
            let delay = channel?.delaySeconds ?? 0
            metrics.gauge("kingbus_server_delay_seconds", "The SOURCE_DELAY of a registered replica.", labels: labels, delay)
        }
    }

    private func writeFlowControl(_ overview: ServerOverview, _ metrics: inout MetricsWriter) {
        metrics.gauge("kingbus_flow_control_delay_seconds", "Delay that flow control adds to a commit.", overview.commitDelaySeconds)
        guard let seconds = overview.failoverSeconds else { return }
        metrics.gauge("kingbus_failover_expected_seconds", "Estimated write downtime if the primary crashed now.", seconds)
    }

    private func writeReaders(_ state: LogState, _ metrics: inout MetricsWriter) {
        metrics.gauge("kingbus_connections", "Connections to the MySQL port.", mysql.registry.count)
        metrics.writeReaders(mysql.registry.readers, observer.replicaStatuses(state))
        let retained = retainedBytes(state)
        for consumer in observer.consumersAnswer().consumers {
            let labels: KeyValuePairs = ["consumer": consumer.name]
            metrics.gauge(
                "kingbus_consumer_connected", "1 if the consumer is reading from any node.", labels: labels, consumer.connected ? 1 : 0)
            metrics.gauge(
                "kingbus_consumer_behind_bytes", "Size of the log, starting at the oldest segment that the consumer needs.", labels: labels,
                consumer.behindBytes)
            metrics.gauge(
                "kingbus_consumer_held_bytes",
                "Size of the log that is kept beyond the retention because the consumer (a binlog client) still needs it.",
                labels: labels, retained[consumer.name] ?? 0)
            metrics.gauge(
                "kingbus_consumer_hold_bytes", "Maximum size of the log that is kept for the consumer.", labels: labels, consumer.holdBytes)
        }
    }

    private func writeBudgets(_ metrics: inout MetricsWriter) {
        metrics.gauge("kingbus_max_connections", "Maximum number of connections to the MySQL port.", budgets.serving.connections.limit)
        for limit in ReachedLimits.Limit.allCases {
            metrics.counter(
                "kingbus_limit_reached_total", "How often this node has reached a limit of connections, files or memory.",
                labels: ["limit": limit.rawValue], budgets.reached.count(of: limit))
        }
        if let open = ProcessUsage.openFiles { metrics.gauge("process_open_fds", "Files and sockets that the process has open.", open) }
        metrics.gauge("process_max_fds", "Maximum number of open file descriptors.", budgets.files.limit)
    }

    private func writeProcess(_ metrics: inout MetricsWriter) {
        metrics.gauge("kingbus_build_info", "Always 1; the label contains the version.", labels: ["version": kingbusVersion], 1)
        for certificate in observer.certificates.value {
            metrics.gauge(
                "kingbus_certificate_expiry_timestamp_seconds", "Expiry time of the certificates specified by this option.",
                labels: ["option": certificate.option], certificate.end)
        }
        let usage = ProcessUsage.now
        metrics.counter("process_cpu_seconds_total", "CPU time that the process has used.", usage.processorSeconds)
        metrics.gauge("process_resident_memory_bytes", "Resident memory of the process.", usage.residentBytes)
        metrics.gauge("process_start_time_seconds", "When the node started.", startTime)
    }
}

extension MetricsWriter {
    /// What the row comparison has found at one server.
    mutating func writeRows(_ result: RowRecord.Result, labels: KeyValuePairs<String, String>) {
        gauge(
            "kingbus_server_rows_differ", "1 if a table of a registered server is proved to differ.", labels: labels, result.differs ? 1 : 0
        )
        gauge(
            "kingbus_server_rows_compared_timestamp_seconds", "Time when the last comparison of a server's rows ended; 0 before the first.",
            labels: labels, result.comparedAt ?? 0)
        gauge(
            "kingbus_server_rows_unproven_tables", "Tables that the last comparison could not compare in full.", labels: labels,
            result.tally.unproven.count)
    }

    /// The readers of this node's MySQL port, by names that stay the same when they connect again. Several tools may log in as the same
    /// user. Two samples with the same labels would make the whole response invalid, so their connections are combined, with the highest
    /// lag.
    mutating func writeReaders(_ readers: [ReplicaRegistry.Reader: ReplicaRegistry.Sent], _ replicas: [ReplicaStatus]) {
        let statuses = Dictionary(grouping: replicas) { ReplicaRegistry.Reader(user: $0.user, serverUUID: $0.serverUUID ?? "") }
        for (reader, sent) in readers.sorted(by: { ($0.key.user, $0.key.serverUUID) < ($1.key.user, $1.key.serverUUID) }) {
            let labels: KeyValuePairs = ["user": reader.user, "server_uuid": reader.serverUUID]
            let own = statuses[reader] ?? []
            gauge("kingbus_replica_connections", "Active binlog dumps of a replica or CDC tool.", labels: labels, sent.dumps)
            counter("kingbus_replica_bytes_total", "Bytes sent to a replica, over all of its connections.", labels: labels, sent.bytes)
            counter(
                "kingbus_replica_transactions_total", "Transactions sent to a replica, over all of its connections.", labels: labels,
                sent.transactions)
            if let seconds = own.compactMap(\.lagSeconds).max() {
                gauge("kingbus_replica_lag_seconds", "Lag of a replica in seconds.", labels: labels, seconds)
            }
            if let transactions = own.compactMap(\.lagTransactions).max() {
                gauge("kingbus_replica_lag_transactions", "Lag of a replica in transactions.", labels: labels, transactions)
            }
        }
    }
}
