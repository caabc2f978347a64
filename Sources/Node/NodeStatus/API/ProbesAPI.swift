import ClusterAPI
import LogFormat
import NodeAdmin
import NodeConsensus
import NodeServing
import Raft

/// `GET /readyz`: whether this node is ready to serve replicas. Load balancers and Kubernetes poll it.
package struct ProbesAPI: ProbesBackend {
    private let consensus: Consensus
    private let mysql: MySQLService
    private let port: MySQLPort
    private let observer: ClusterObserver
    private let rejoins: Bool

    /// - Parameter rejoins: `--rejoin`.
    package init(consensus: Consensus, mysql: MySQLService, port: MySQLPort, observer: ClusterObserver, rejoins: Bool) {
        self.consensus = consensus
        self.mysql = mysql
        self.port = port
        self.observer = observer
        self.rejoins = rejoins
    }

    package func reasonNotReady() -> String? {
        let state = consensus.committed.snapshot.state
        let ownID = memberID(observer.identity)
        if let replacement = observer.replacement { return replacement.message }
        if observer.isRemoved() { return "this node is not a member of the cluster: it was removed" }
        let view = state.isStandby(observer.name) ? observer.clusterView() : nil
        guard consensus.hasLeader || view?.keepsReadersWithoutLeader == true else {
            if let old = observer.clusterView().oldReleases.first { return old.message }
            return state.membership.members.contains { memberID($0) == ownID }
                ? "there is no leader yet" : "this node is not a member of the cluster: it was removed, or has not been added yet"
        }
        // An orchestrator counts a ready node as part of the quorum, and may stop the next node. So a rejoining node must be a voter.
        if let view {
            if rejoins, consensus.hasLeader, view.membership.members.contains(where: { view.isSelf($0) && view.isBehind($0) }) {
                return "this node is still copying the cluster log"
            }
        } else if rejoins, !state.membership.voters.contains(where: { memberID($0) == ownID }) {
            return "this node is still copying the cluster log and is not a voter yet"
        }
        guard state.epoch > 0 || state.settings.upstream.urls.isEmpty else {
            return "no events have been received from the upstream yet: \(observer.clusterView().upstream.reason ?? "connecting")"
        }
        guard !mysql.logins.refusesAll else { return "the users' passwords cannot be decrypted: see the alerts" }
        return port.isServing ? nil : "the MySQL port does not accept clients yet"
    }
}
