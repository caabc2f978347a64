import ClusterAPI
import Common
import LogFormat
import NodeAdmin
import NodeBase
import NodeConsensus
import NodeRows
import NodeStatus

/// The results of the row comparison, requests for a pass, and the setting `compare-rows`.
struct RowsAPI: RowsBackend {
    let committed: CommittedLog
    let comparison: RowComparison
    let observer: ClusterObserver
    let proposer: SettingsProposer

    func rowsAnswer() -> RowsAnswer { observer.serverOverview().rowsAnswer(keys: comparison.keys) }

    func requestRowPass() async throws(AdminError) -> RequestedPass {
        // A pass that begins before the request is committed has this number, too. The request then stays until a later pass begins.
        let pass = RequestedPass(
            number: committed.snapshot.state.settings.failover.rows.lastPassNumber + 1, requestedAt: UnixTime.now.seconds)
        try await proposer.change { settings in
            guard settings.failover.rows.policy.isOn else {
                throw AdminError.badRequest(
                    "compare-rows is off", hint: "Turn it on in the cluster configuration file, and apply the file.")
            }
            settings.failover.rows.requestPass()
        }
        return pass
    }

    func setRowSettings(_ settings: RowSettings) async throws(AdminError) -> RowSettings {
        let policy = settings.policy
        if let problem = policy.problem { throw .badRequest(problem) }
        try await proposer.change { $0.failover.rows.changePolicy(to: policy) }
        return RowSettings(policy)
    }
}
