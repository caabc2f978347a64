import ClusterAPI
import Common
import HTTPTypes
import LogFormat
import NodeAdmin
import NodeConsensus
import NodeFailover

/// Lets an operator accept a server that is marked because its rows differ, or because it has had a replication filter.
extension ServersAPI {
    /// - Parameter shown: the findings that the operator has confirmed.
    func acceptRows(of server: RegisteredServer, shown: [String]) async throws(AdminError) {
        await failover.awaitNewResponse(of: server.name)
        let hasFilter = FailoverDecision(failover.view()).mayHaveFilter(server.name)
        try await proposer.change { settings in
            do throws(ClusterSettings.AcceptanceError) { try settings.acceptRows(of: server, shown: shown, hasFilter: hasFilter) } catch {
                throw AdminError(error, at: server)
            }
            // The replicas were equal to its predecessor.
            if settings.failover.openPrimary?.name == server.name, !shown.isEmpty { settings.failover.rows.compareAllAgain() }
        }
    }

    /// Refuses a request that would leave a server marked for its filter, although the caller expects it to be released.
    func requireNoFilterMark(at server: RegisteredServer) throws(AdminError) {
        guard committed.snapshot.state.settings.failover.rows[server.serverUUID].hadFilter else { return }
        throw AdminError(
            .conflict, code: .changesData, message: "\(server.name) was not accepted: \(RowRecord.filterClause)",
            hint: "Run servers rejoin with kingbus-ctl \(kingbusVersion), or send the server's row_findings with the request.")
    }
}

extension AdminError {
    fileprivate init(_ error: ClusterSettings.AcceptanceError, at server: RegisteredServer) {
        switch error {
        case .unseen(let finding):
            self.init(
                .conflict, code: .versionMismatch, message: "\(server.name) was not accepted, because there is a new finding: \(finding)",
                hint: "Run kingbus-ctl servers rejoin \(server.name) again to see all findings.")
        case .tooManyTables:
            self.init(
                .conflict, code: .changesData,
                message: "\(server.name) was not accepted, because more than \(RowRecord.maxAccepted) of its tables differ",
                hint: "Re-clone it with kingbus-ctl servers add \(server.name) \(ShellText.word(server.url)) --clone. "
                    + "If the tables differ on purpose, list them under skip of compare-rows in the cluster configuration file.")
        }
    }
}
