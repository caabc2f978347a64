import ClusterAPI
import Common
import LogFormat
import LogStore
import NodeAdmin
import NodeBase
import NodeConsensus
import NodeFailover

/// `GET /v1/status`, which `kingbus-ctl status` shows, and the lists of replicas and load samples. Any node responds from its own view.
package struct StatusAPI: StatusBackend {
    /// How long a request waits for a leader. A leader change takes some milliseconds, and must not cause needless alarm.
    private static let electionTimeout = Duration.milliseconds(200)

    private let consensus: Consensus
    private let observer: ClusterObserver
    private let sampler: Sampler

    package init(consensus: Consensus, observer: ClusterObserver, sampler: Sampler) {
        self.consensus = consensus
        self.observer = observer
        self.sampler = sampler
    }

    package func statusAnswer() async -> StatusAnswer {
        let end = ContinuousClock.now + Self.electionTimeout
        while consensus.currentRole.leader == nil, .now < end, !Task.isCancelled { try? await Task.sleep(for: .milliseconds(10)) }
        let snapshot = consensus.committed.snapshot
        let state = snapshot.state
        let role = consensus.currentRole
        let view = observer.clusterView()
        var answer = StatusAnswer(
            version: kingbusVersion, featureLevel: state.settings.featureLevel.rawValue, clusterID: "\(state.clusterID)",
            node: observer.identity.name, leader: view.leader, term: role.term, commitIndex: max(role.commitIndex, state.index),
            appliedIndex: state.index, serverID: state.serverID, serverUUID: "\(state.serverUUID)", executedGTIDSet: "\(state.executed)",
            purgedGTIDSet: "\(snapshot.purged)", alerts: observer.allAlerts(view), members: view.members, upstream: view.upstream,
            replicas: view.replicas, refused: view.refused)
        let failover = state.settings.failover
        answer.maintenance = failover.maintenanceStatuses(at: UnixTime.now.seconds)
        var warnings = [view.pairWarning, view.zoneWarning(serverZones: failover.servers.map(\.zone))].compactMap(\.self)
        if failover.isAutomatic, let maintenance = failover.maintenanceOfPrimary(at: UnixTime.now.seconds) {
            warnings.append("automatic failover is paused, because \(maintenance.subject) is in maintenance")
        }
        if state.settings.upstream.acknowledging == .off {
            warnings.append(
                "the cluster only listens: it reads the binlog, but sends no semi-sync ACKs; "
                    + "to enable them, run kingbus-ctl servers add, or kingbus-ctl upstream acknowledge on")
        }
        let servers = observer.serverOverview(view)
        answer.warnings = observer.replacement == nil ? (warnings + servers.readerWarnings).nonEmpty : nil
        answer.generation = failover.generation == .first ? nil : "\(failover.generation)"
        answer.clusterName = state.settings.name.nonEmpty
        answer.goneReplicas = sampler.goneReplicas(view, state)
        answer.archive = observer.archiveOverview(view)?.answer
        let encryption = view.encryptionAnswer(state.settings.encryption)
        if state.settings.encryption != EncryptionSettings() || encryption.remainingBytes ?? 0 > 0 { answer.encryption = encryption }
        answer.drill = observer.drillOverview(view).answer
        answer.regions = view.regionsAnswer
        answer.proxies = observer.proxies.statuses().nonEmpty
        if case let tls = observer.tlsAnswer, tls != TLSAnswer(TLSSettings(), sharedCertificate: false) { answer.tls = tls }
        if !answer.complaints.isEmpty, !answer.isTakingOver { answer.triage = Triage(answer, servers: servers.answer.servers) }
        return answer
    }

    package func replicasAnswer() -> ReplicasAnswer { ReplicasAnswer(replicas: observer.clusterView().replicas) }

    package func samplesAnswer(after time: UInt64) -> SamplesAnswer { sampler.samplesAnswer(after: time) }
}

extension ClusterSettings {
    /// The warning that full disks would block a semi-sync primary; nil if an operator has decided on a retention limit.
    package var retentionWarning: String? {
        guard retainBytes == nil, retainAge == nil else { return nil }
        return "the cluster log has no retention limit, and all commits block when the nodes' disks are full; "
            + "set a limit with kingbus-ctl retention set"
    }
}
