import ClusterAPI
import Common
import LogFormat
import LogStore
import NodeBase
import NodeConsensus
import NodeServing

/// The state of the cluster and of this node, for the API.
extension Node {
    /// A change of leaders takes some milliseconds. A status with no leader would then only cause alarm.
    private static let electionTimeout = Duration.milliseconds(200)

    func statusAnswer() async -> StatusAnswer {
        let end = ContinuousClock.now + Self.electionTimeout
        while consensus.currentRole.leader == nil, .now < end, !Task.isCancelled { try? await Task.sleep(for: .milliseconds(10)) }
        let snapshot = committed.snapshot
        let state = snapshot.state
        let role = consensus.currentRole
        let view = clusterView()
        var answer = StatusAnswer(
            version: kingbusVersion, featureLevel: state.settings.featureLevel.rawValue, clusterID: "\(state.clusterID)",
            node: identity.name, leader: view.leader, term: role.term,
            commitIndex: max(role.commitIndex, state.index), appliedIndex: state.index, serverID: state.serverID,
            serverUUID: "\(state.serverUUID)", executedGTIDSet: "\(state.executed)", purgedGTIDSet: "\(snapshot.purged)",
            alerts: alerts(view), members: view.members,
            upstream: view.upstream, replicas: view.replicas, refused: view.refused)
        answer.maintenance = maintenanceAnswer().maintenance
        answer.goneReplicas = goneReplicas(view, state)
        answer.archive = archiveOverview(view)?.answer
        return answer
    }

    func replicasAnswer() -> ReplicasAnswer { ReplicasAnswer(replicas: clusterView().replicas) }

    func segmentsAnswer() -> [SegmentAnswer] {
        log.catalog.segments().map { segment in
            let beganAt = LogPart(segment).beganAt
            return SegmentAnswer(
                firstIndex: segment.firstIndex, path: segment.path, bytes: segment.byteCount,
                gtidSetBefore: "\(segment.startState.executed)", beganAt: beganAt > 0 ? UnixTime.text(beganAt) : nil)
        }
    }

    /// The cluster as this node knows it.
    func clusterView() -> ClusterView { observer.clusterView() }

    var hasLeader: Bool { consensus.hasLeader }

    func reasonNotReady() -> String? {
        let state = committed.snapshot.state
        if membership.isRemoved { return "this node is not a member of the cluster: it was removed" }
        guard hasLeader else {
            let isMember = state.membership.members.contains { memberID($0) == memberID(identity) }
            return isMember
                ? "there is no leader yet" : "this node is not a member of the cluster: it was removed, or has not been added yet"
        }
        // Whatever starts such nodes takes a ready one for a part of the majority, and may stop another one.
        if configuration.rejoins, !state.membership.members.contains(where: { memberID($0) == memberID(identity) && $0.role != .learner }) {
            return "this node copies the log, and does not vote yet"
        }
        guard state.epoch > 0 || state.settings.upstream.urls.isEmpty else {
            return "no events have been received from the upstream yet: \(clusterView().upstream.reason ?? "connecting")"
        }
        guard !mysql.logins.refusesAll else { return "the passwords of the users cannot be decrypted: see the alerts" }
        return isServing ? nil : "the MySQL port does not accept clients yet"
    }

    /// The alerts of the whole cluster, and of the registered MySQL servers.
    func alerts(_ view: ClusterView) -> [AlertAnswer] {
        // Everything else that a removed node knows is out of date.
        if membership.isRemoved { return [AlertAnswer(removed: identity.name)] }
        return view.alerts + (archiveOverview(view)?.alerts ?? []) + serverOverview(view).alerts
    }
}
