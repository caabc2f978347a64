import ClusterAPI
import LogFormat
import NodeAdmin
import NodeConsensus

/// The cluster's name.
struct NameAPI: ClusterBackend {
    let committed: CommittedLog
    let proposer: SettingsProposer

    func clusterAnswer() -> ClusterAnswer {
        let state = committed.snapshot.state
        return ClusterAnswer(id: "\(state.clusterID)", name: state.settings.name.isEmpty ? nil : state.settings.name)
    }

    func nameCluster(_ naming: ClusterNaming) async throws(AdminError) -> ClusterAnswer {
        guard ClusterSettings.isName(naming.name) else { throw .badRequest("a cluster's name must have \(ClusterSettings.nameRule)") }
        try await proposer.change { $0.name = naming.name }
        return clusterAnswer()
    }
}
