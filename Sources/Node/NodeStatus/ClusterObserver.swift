import ClusterAPI
import Common
import LogFormat
import LogStore
import MySQLClient
import MySQLWire
import NIOCore
import NodeArchive
import NodeBase
import NodeConsensus
import NodeFailover
import NodePeers
import NodeResources
import NodeRows
import NodeServing
import NodeUpstream

/// The source of this node's status. Any thread may use it. It builds the ``ClusterReport`` that this node sends to the other members once
/// a second. It also combines that report with the other members' reports into a ``ClusterView``, which the admin API, the metrics, the
/// failover and the purge of the log read.
package struct ClusterObserver: Sendable {
    /// Where others reach this node's ports, as `host:port`.
    package typealias Addresses = (peer: String, mysql: String, admin: String)

    private let priority: Int
    private let zone: String?
    private let addresses: Addresses
    private let log: Log
    private let sealer: Sealer
    private let consensus: Consensus
    private let peers: Peers
    private let upstream: Upstream
    private let failover: Failover
    private let comparison: RowComparison
    private let mysql: MySQLService
    private let diskGuard: DiskGuard
    private let limits: ReachedLimits
    let identity: MemberIdentity
    let repairStatus: @Sendable () -> RepairStatus
    /// Whether another node has confirmed that this one was removed from the cluster.
    package let isRemoved: @Sendable () -> Bool
    /// The certificates that the node's TLS options name.
    package let certificates = Reloadable<[CertificateDates]>([])
    /// The other certificates on which the node's connections depend, in the order of their expiry.
    package let linkCertificates: Reloadable<[LinkCertificate]> = Reloadable([])
    /// A SHA-256 digest of each ``SharedFile`` that the node has.
    package let sharedFiles: Reloadable<[SharedFile: [UInt8]]> = Reloadable([:])
    package let encryptionSurvey: Reloadable<EncryptionSurvey> = Reloadable(EncryptionSurvey())
    /// Set while the node refuses a changed certificate, token or secret file.
    package let reloadAlert = Reloadable<AlertAnswer?>(nil)
    /// On the leader of a recovered cluster: the alerts about the members from before the recovery.
    package let formerMemberAlerts: Reloadable<[AlertAnswer]> = Reloadable([])
    /// See ``RegionLoss``.
    let regionLossSeconds: Reloadable<Double?> = Reloadable(nil)
    /// The archiver is created after the observer, because its retention depends on the members' reports.
    package let archiver = Reloadable<Archiver?>(nil)
    /// The last reports of the other members.
    package let reports: ClusterReports
    /// The proxies that follow the cluster.
    package let proxies: KnownProxies = KnownProxies()
    /// Announces each change of the settings, and each response of a registered server that differs from its previous one.
    package let serverChanges: ChangeSignal = ChangeSignal()

    /// `priority` is `--leader-priority`, and `zone` is `--zone`.
    package init(
        identity: MemberIdentity, priority: Int, zone: String?, addresses: Addresses, reports: ClusterReports, log: Log, sealer: Sealer,
        consensus: Consensus, peers: Peers, upstream: Upstream, failover: Failover, comparison: RowComparison, mysql: MySQLService,
        diskGuard: DiskGuard,
        limits: ReachedLimits, repairStatus: @escaping @Sendable () -> RepairStatus, isRemoved: @escaping @Sendable () -> Bool
    ) {
        self.identity = identity
        self.priority = priority
        self.zone = zone
        self.reports = reports
        self.addresses = addresses
        self.log = log
        self.sealer = sealer
        self.consensus = consensus
        self.peers = peers
        self.upstream = upstream
        self.failover = failover
        self.comparison = comparison
        self.mysql = mysql
        self.diskGuard = diskGuard
        self.limits = limits
        self.repairStatus = repairStatus
        self.isRemoved = isRemoved
    }

    private var committed: CommittedLog { consensus.committed }

    /// This node's name.
    package var name: String { identity.name }

    /// The alert `cluster_replaced`; nil unless a higher generation has replaced this node's cluster.
    package var replacement: AlertAnswer? { consensus.generations.replacement?.alert(at: identity.name) }

    /// The cluster as this node knows it, from its own state and the other members' reports.
    package func clusterView() -> ClusterView {
        let role = consensus.currentRole
        let state = committed.snapshot.state
        return ClusterView(
            own: report(), membership: state.membership, featureLevel: state.settings.featureLevel,
            leader: role.isLeader ? identity.name : role.leaderName, received: reports.all, refusals: peers.refusals, now: .now(),
            unreached: Set(peers.unreached.filter { .now() - $0.since > ClusterReports.reportTimeout }.map(\.id)),
            regions: state.settings.failover.regions, primaryRegion: state.settings.failover.primaryRegion)
    }

    /// The registered servers as this node sees them.
    package func serverOverview(_ cluster: ClusterView? = nil) -> ServerOverview {
        let state = committed.snapshot.state
        let view = failover.view()
        return ServerOverview(
            view: view, cluster: cluster ?? clusterView(), clusterUUID: "\(state.serverUUID)",
            loginFailures: failover.monitor.loginFailures, withPrivilegedRoles: failover.monitor.withPrivilegedRoles,
            history: state.settings.history, hasServerLogin: !state.settings.sealedServerLogin.isEmpty,
            readers: view.allFacts.mapValues { $0.readers.besides(state) }, openRun: state.openRun,
            isUpstreamStarted: state.settings.upstream.isStarted, tls: state.settings.tls)
    }

    /// The response to `GET /v1/servers`. A replaced node gives no advice: it would take the real primary for a faulty replica.
    package func serversAnswer() -> ServersAnswer {
        var answer = serverOverview().answer
        guard let replacement else { return answer }
        (answer.paused, answer.waitsFor, answer.next) = (replacement.message, nil, nil)
        for index in answer.servers.indices {
            var server = answer.servers[index]
            (server.problems, server.problemCodes, server.choice, server.isCandidate) = ([], [], nil, false)
            (server.missingGTIDSet, server.surplusGTIDSet, server.rows) = (nil, nil, nil)
            answer.servers[index] = server
        }
        return answer
    }

    /// This node's request to a member of the cluster from before the recovery.
    package func formerMemberCall(admits: Bool) -> FormerMemberCall {
        let state = committed.snapshot.state
        let recovery = state.settings.failover.recovery
        let shared = recovery.flatMap { $0.shared(with: state.executed)?.subtracting($0.abandonedGTIDs) } ?? state.executed
        return FormerMemberCall(state, from: log.catalog.purgeFloor(state), shared: shared.subtracting(state.lost), admits: admits)
    }

    /// The cluster's TLS settings, the users that need TLS, and whether this node's MySQL and admin ports use the same certificate.
    package var tlsAnswer: TLSAnswer {
        let files = certificates.value.filter { ["mysql-tls-cert", "admin-tls-cert"].contains($0.option) }.map(\.file)
        let settings = committed.snapshot.state.settings
        var tls = TLSAnswer(settings.tls, sharedCertificate: files.count == 2 && files[0] == files[1])
        if !mysql.admission.isTLSOptional(settings) { tls.users = mysql.logins.usersNeedingTLS.nonEmpty }
        return tls
    }

    /// Nil if the cluster has no archive.
    func archiveOverview(_ view: ClusterView) -> ArchiveOverview? {
        ArchiveOverview(committed.snapshot.state.settings, view, at: UnixTime.now.seconds)
    }

    package func archiveAnswer() -> ArchiveAnswer { archiveOverview(clusterView())?.answer ?? ArchiveAnswer(state: .off) }

    func drillOverview(_ view: ClusterView) -> DrillOverview {
        let state = committed.snapshot.state
        let first = log.catalog.segments().first.map(LogPart.init) ?? LogPart(after: state, byteCount: 0)
        return DrillOverview(state.settings, first: first, lost: state.lost, view, at: UnixTime.now.seconds)
    }

    package func drillAnswer() -> DrillAnswer { drillOverview(clusterView()).answer }

    package func consumersAnswer() -> ConsumersAnswer {
        ConsumersAnswer(clusterView(), log.catalog.segments().map(LogPart.init), committed.snapshot.state.settings)
    }

    /// The alerts of the whole cluster, and of the registered MySQL servers.
    func allAlerts(_ view: ClusterView) -> [AlertAnswer] {
        // Everything else that a removed or replaced node knows is out of date.
        if let replacement { return [replacement] }
        if isRemoved() { return [AlertAnswer(removed: identity.name)] }
        let servers = serverOverview(view)
        let alerts = view.alerts(at: servers.primaryState) + (archiveOverview(view)?.alerts ?? []) + servers.alerts
        return alerts + drillOverview(view).alerts + proxies.alerts() + view.retentionAlerts(committed.snapshot.state.settings)
            + (view.regions.isEmpty || servers.settings.awaitsClaim
                ? [] : view.regionAlerts(primary: servers.settings.openPrimary?.name, proxies: proxies.established()))
    }

    // MARK: - This node's report

    /// What this node reports to the other members.
    package func report() -> ClusterReport {
        let state = committed.snapshot.state
        let role = consensus.currentRole
        let secret = sealer.report
        let status = upstream.status
        let space = diskGuard.space
        let received = reports.all
        let others = state.membership.members.filter { $0.name != identity.name }
        let needs = LogNeeds(
            of: mysql.registry.connections, consumers: Set(state.settings.consumers.map(\.name)), isDiskLow: space.isLow, at: .now())
        var alerts = alerts(state)
        for index in alerts.indices where alerts[index].subject == nil { alerts[index].subject = identity.name }
        return ClusterReport(
            name: identity.name, incarnation: identity.incarnation, version: kingbusVersion,
            featureLevel: FeatureLevel.supported.rawValue, term: role.term, role: ownRole(role, state.membership),
            // A node with a damaged log or a wrong secret must not be preferred as the leader.
            priority: repairStatus().damaged.isEmpty && !secret.isWrong ? priority : 0,
            appliedIndex: state.index, commitIndex: max(role.commitIndex, state.index), diskFreeBytes: space.freeBytes,
            ballot: log.durableBallot, keptIndex: min(role.durableIndex, state.index),
            peer: addresses.peer, mysql: addresses.mysql, admin: addresses.admin, matches: matches(role, state.membership),
            upstream: UpstreamStatusAnswer(status, state.settings.upstream, at: .now(), time: UnixTime.now.seconds),
            alerts: alerts, replicas: replicaStatuses(state), needs: needs, clock: UnixTime.now.seconds,
            refused: mysql.refusals.all().map { RefusedReader($0, by: identity.name) },
            canPull: status.hasStandby && !status.fullDisks.contains(.own), standbyProblem: status.standbyProblem,
            failover: failover.report, diskStalledSeconds: Double(log.stalledNanoseconds / 1_000_000) / 1000, secret: secret,
            fingerprints: sharedFiles.value.reduce(into: [:]) { $0[$1.key.rawValue] = sealer.fingerprint(of: $1.value) },
            diskMinimumBytes: space.minimumBytes, logRoomBytes: logRoom(space).byteCount, archive: reportedArchive(state), zone: zone,
            unheard: others.filter { received[memberID($0)]?.isFresh(.now()) != true }.map(\.name),
            registered: mysql.registeredReplicas, proxies: proxies.contacts(),
            replacedBy: consensus.generations.replacement.map { "\($0.generation)" },
            encryption: ReportedEncryption(log, encryptionSurvey.value, first: secret.first),
            rowPass: comparison.progress.map(ReportedPass.init), rowStalls: comparison.stalls,
            regionLossSeconds: role.isLeader ? regionLossSeconds.value : nil,
            standby: reportedStandby(state))
    }

    private func reportedStandby(_ state: LogState) -> ClusterReport.Standby? {
        guard state.isStandby(identity.name) else { return nil }
        let age = reports.ageSeconds(at: memberID(identity), in: state.membership, applied: state.index, hasLeader: false)
        return ClusterReport.Standby(logAgeSeconds: age.isFinite ? age : nil, proxies: proxies.polling())
    }

    /// Whether the upstream or a registered server encrypts its binlog.
    package var serversEncrypt: Bool {
        let settings = committed.snapshot.state.settings
        return settings.upstream.facts.encryptsBinlog
            || failover.monitor.lastResponses.contains { settings.failover[$0.key] != nil && $0.value.facts.encryptsBinlog }
    }

    private func reportedArchive(_ state: LogState) -> ReportedArchive? {
        guard let settings = state.settings.archive, let archive = archiver.value?.report else { return nil }
        let unarchived = archive.writing == nil ? [] : log.catalog.segments().filter { $0.firstIndex >= settings.archivedBelow }
        return ReportedArchive(archive, settings, unarchived: unarchived.map(LogPart.init), at: UnixTime.now.seconds)
    }

    private func ownRole(_ role: Consensus.Role, _ membership: Membership) -> MemberStatus.Role {
        if role.isLeader { return .leader }
        if role.isCandidate { return .candidate }
        return membership.members.contains { $0.name == identity.name && $0.role == .learner } ? .learner : .follower
    }

    /// Raft's match index of each member, including this node, by name. Empty if this node is not the leader.
    private func matches(_ role: Consensus.Role, _ membership: Membership) -> [String: UInt64] {
        guard role.isLeader else { return [:] }
        var matches = [identity.name: role.durableIndex]
        for member in membership.members where member.name != identity.name { matches[member.name] = role.matches[memberID(member)] }
        return matches
    }

    /// The binlog clients that this node is serving, with their lag.
    func replicaStatuses(_ state: LogState) -> [ReplicaStatus] {
        mysql.registry.connections.filter(\.isDumping).map { connection in
            // A waiting connection may still lag: an entry may have been committed just now, or the replica may owe an ACK.
            let hasCaughtUp = connection.activity == .waiting && connection.sentIndex >= state.visibleIndex && !connection.owesACK
            let missingCount = connection.heldTransactions.map { atStart -> UInt64 in
                let (received, overflow) = atStart.addingReportingOverflow(connection.receivedTransactions)
                return overflow ? 0 : state.executed.count - min(state.executed.count, received)
            }
            let sentAge = connection.sentTimestamp > 0 ? max(0, Double(UnixTime.now.seconds) - Double(connection.sentTimestamp)) : nil
            var status = ReplicaStatus(
                id: UInt64(connection.id), node: identity.name, user: connection.boundedName ?? connection.user,
                address: connection.address, serverID: connection.serverID, serverUUID: connection.serverUUID.nonEmpty,
                state: hasCaughtUp ? .waiting : .streaming, sentGTID: connection.sentGTID.map { "\($0)" },
                acknowledgedGTID: connection.acknowledgedGTID.map { "\($0)" }, lagTransactions: hasCaughtUp ? 0 : missingCount,
                lagSeconds: hasCaughtUp ? 0 : sentAge, since: UnixTime.text(connection.beganAt))
            let registered = state.settings.failover.servers.first { $0.serverUUID == connection.serverUUID }
            status.name = registered?.name ?? connection.reportedHost.nonEmpty
            if connection.boundedName != nil {
                // A bounded login reads the log only up to a given point, as for a restore, so it has no lag.
                status.bounded = true
                status.lagTransactions = nil
                status.lagSeconds = nil
                if connection.activity == .waiting { status.state = .waiting }
            }
            return status
        }
    }

    // MARK: - This node's alerts

    /// The alerts for this node's report. The leader adds those about the upstream, the consumers and its connections to the members.
    private func alerts(_ state: LogState) -> [AlertAnswer] {
        var alerts: [AlertAnswer] = []
        let isLeader = consensus.currentRole.isLeader
        let space = diskGuard.space
        if space.isLow {
            let paused = isLeader ? ": reading from the upstream is paused" : ""
            let hint =
                isLeader
                ? "Free up space on that disk; reading then resumes automatically. \(Self.spaceHint(state))"
                : "Free up space on that disk. Once it is full, this node stops storing events, and its replicas stop receiving."
            alerts.append(AlertAnswer(code: .diskSpace, message: "\(log.directory) has \(space.shortage)\(paused)", hint: hint))
        }
        if let alert = smallDiskAlert(state.settings, space) { alerts.append(alert) }
        if log.stalledNanoseconds > DiskGuard.alertNanoseconds {
            alerts.append(
                AlertAnswer(
                    code: .diskStalled,
                    message: "the disk of \(log.directory) has not completed a write for \(log.stalledNanoseconds / 1_000_000_000) s",
                    hint: "Check the disk. The node exits if the stall lasts \(DiskGuard.maxStallNanoseconds / 1_000_000_000) s."))
        }
        alerts += limits.alerts()
        alerts += ExposedReaders(readers: mysql.exposedReaders, settings: state.settings).alerts
        alerts += certificates.value.compactMap { $0.alert(at: Int64(UnixTime.now.seconds)) }
        alerts += linkCertificates.value.compactMap { $0.alert(at: Int64(UnixTime.now.seconds)) }.prefix(LinkCertificate.maxAlerts)
        alerts += encryptionSurvey.value.alerts(state.settings.encryption, serversEncrypt: { serversEncrypt })
        if let alert = reloadAlert.value { alerts.append(alert) }
        if let reason = mysql.definitions.recentFailure {
            alerts.append(
                AlertAnswer(
                    code: .definitionsUnavailable, message: "cannot query the upstream for table definitions: \(reason)",
                    hint: "Check that this node can reach the upstream and log in. "
                        + "Until then, clients that query this node for table definitions wait or fail."))
        }
        let isOnlyVoter =
            (state.membership.voters + state.settings.failover.regions.standby(in: state.membership))
            .allSatisfy { memberID($0) == memberID(identity) }
        let hasArchive = state.settings.archive != nil
        alerts += repairStatus().damaged.map { AlertAnswer($0, directory: log.directory, isAlone: isOnlyVoter, hasArchive: hasArchive) }
        guard isLeader else { return alerts }
        if upstream.status.fullDisks.contains(.others) {
            alerts.append(
                AlertAnswer(
                    code: .diskSpace, subject: AlertSubject.cluster,
                    message:
                        "reading from the upstream is paused: too many members are low on disk space for a quorum to store more events",
                    hint: "Free up space on their disks; reading then resumes automatically. \(Self.spaceHint(state))"))
        }
        alerts += oneWayAlerts(state) + consumerAlerts(state) + formerMemberAlerts.value
        let status = upstream.status
        let primary = state.settings.failover.primary?.server
        // While the upstream is stopped, any failures are left over from an earlier time as the leader.
        let failures = state.settings.upstream.isStarted ? status.failures : []
        return alerts + (failures + status.warnings).map { AlertAnswer($0, primary: primary) }
    }

    /// The hint on how to end a pause for lack of disk space, apart from deleting other files.
    private static func spaceHint(_ state: LogState) -> String {
        "If the cluster log uses the space, shrink it with kingbus-ctl purge or retention set; consumers list shows who still needs it."
            + (state.settings.failover.primary == nil ? "" : " \(AlertAnswer.bypassHint)")
    }

    private func logRoom(_ space: DiskGuard.Space) -> LogRoom {
        LogRoom(space, storedBytes: log.catalog.segments().reduce(0) { $0 + $1.byteCount })
    }

    /// The alert if the disk would be full before the log reaches its retention limit. A disk that is already low has `disk_space` instead.
    private func smallDiskAlert(_ settings: ClusterSettings, _ space: DiskGuard.Space) -> AlertAnswer? {
        guard let limit = settings.sizeLimit, space.freeBytes > 0, !space.isLow, case let room = logRoom(space), limit > room.byteCount
        else { return nil }
        let effect = settings.archive == nil ? "" : ", unless the oldest segments are already archived"
        let roomText = ByteAmount.text(room.byteCount)
        return AlertAnswer(
            code: .diskTooSmall,
            message: "the cluster log may grow to \(ByteAmount.text(limit)), but \(log.directory) has room for only "
                + "\(roomText); when the disk is full, no more events are stored, and semi-sync commits block\(effect)",
            hint: "\(room.advice) Or give the node a larger disk.")
    }

    /// Alerts for members whose reports arrive, but to which this leader cannot connect. They look healthy, but get no events.
    private func oneWayAlerts(_ state: LogState) -> [AlertAnswer] {
        let now = NIODeadline.now()
        let received = reports.all
        return peers.unreached.compactMap { unreached in
            guard now - unreached.since > ClusterReports.reportTimeout, received[unreached.id]?.isFresh(now) == true,
                let member = state.membership.members.first(where: { memberID($0) == unreached.id })
            else { return nil }
            return AlertAnswer(
                code: .memberOneWay, subject: member.name,
                message: "member \(member.name) sends reports, but is unreachable at \(unreached.address) "
                    + "and receives no events: \(unreached.reason)",
                hint: "If it has moved, set its new address: kingbus-ctl members add \(member.name) HOST:PORT.")
        }
    }

    /// Alerts for consumers that need a purged part of the log.
    private func consumerAlerts(_ state: LogState) -> [AlertAnswer] {
        guard let local = log.catalog.segments().first?.firstIndex else { return [] }
        let first = state.settings.firstReadable(withLogFrom: local)
        return state.settings.consumers.filter { $0.neededIndex < first }.map { consumer in
            AlertAnswer(
                code: .consumerPurged, subject: consumer.name,
                message: "the binlogs that consumer '\(consumer.name)' needs next were purged: "
                    + "it lagged by more than the \(ByteAmount.text(consumer.holdBytes)) retained for it, or a purge was forced",
                hint: "Reinitialize the consumer and reconnect it, or remove it with "
                    + "kingbus-ctl consumers remove \(ShellText.word(consumer.name)). "
                    + "To retain more in the future, raise --hold-bytes with kingbus-ctl consumers add.")
        }
    }
}

extension UpstreamStatusAnswer {
    /// The upstream, as this node sees it while it leads. `time` is in seconds since 1970.
    init(_ status: Upstream.Status, _ settings: UpstreamSettings, at now: NIODeadline, time: UInt64) {
        let isRunning = status.state == .running
        // While the leader does not replicate, show the address of the first candidate. The reason names all of them.
        let server =
            status.server ?? settings.urls.first.flatMap { try? MySQLURL(parsing: $0) }.map { HostPort(host: $0.host, port: $0.port) }
        let isTakingOver = status.state == .stopped && settings.isStarted && !settings.urls.isEmpty
        let isConnecting = status.state == .connecting && status.failures.isEmpty
        let progress = isTakingOver ? "a new leader is taking over" : isConnecting ? "the leader is connecting to the upstream" : nil
        let state: UpstreamState =
            switch status.state {
            case .running: .running
            case .connecting: .connecting
            case .stopped: isTakingOver ? .connecting : .stopped
            case .blocked: .blocked
            }
        self.init(
            state: state, host: server?.host, port: server?.port, reason: progress ?? status.failure?.message, semiSync: status.isSemiSync,
            missingGTIDSet: "\(status.failure?.missing ?? GTIDSet())", errantGTIDSet: "\(status.failure?.errant ?? GTIDSet())",
            lagBytes: isRunning ? UInt64(status.pendingBytes) : nil, lagSeconds: isRunning ? status.lagSeconds(at: now, time: time) : nil)
        serverID = settings.facts["server_id"].flatMap { UInt32($0) }
        serverUUID = settings.facts["server_uuid"]
        listens = settings.acknowledging == .off ? true : nil
    }
}

extension AlertAnswer {
    /// The alert of a node that was removed from its cluster.
    package init(removed name: String) {
        self.init(
            code: .memberRemoved, subject: name, message: "\(name) was removed from the cluster and receives no new transactions",
            hint: "Stop kingbus-node on that host. To add the node again, start it with an empty data directory and --join. "
                + "If it runs with --rejoin, restart it twice instead: the first start renames its data directory, and the second joins.")
    }

    /// - Parameter primary: the name of the registered server that is the upstream; nil if none is registered.
    fileprivate init(_ failure: UpstreamFailure, primary: String?) {
        self.init(
            code: UpstreamFailure.alertPrefix + failure.code, subject: AlertSubject.upstream, message: failure.message,
            hint: primary.map(failure.hint) ?? failure.hint)
        if failure.isLoginStalled, primary != nil { variant = Variant.stalledLogin.rawValue }
    }
}

extension RefusedReader {
    fileprivate init(_ refusal: Refusals.Refusal, by node: String) {
        let reader = refusal.reader
        self.init(
            node: node, user: reader.user, address: reader.address, host: refusal.host.nonEmpty, serverID: reader.serverID,
            serverUUID: reader.serverUUID.nonEmpty, first: UnixTime.text(refusal.first), last: UnixTime.text(refusal.last),
            count: refusal.count, code: refusal.code, reason: refusal.reason)
    }
}
