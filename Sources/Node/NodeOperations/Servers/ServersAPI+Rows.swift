import ClusterAPI
import Common
import HTTPTypes
import LogFormat
import MySQLClient
import NodeAdmin
import NodeConsensus
import NodeFailover
import NodeStatus

/// Lets an operator accept a server that is marked because its rows differ, or because it has had a replication filter.
extension ServersAPI {
    /// - Parameter shown: the findings that the operator has confirmed.
    func acceptRows(of server: RegisteredServer, shown: [String]) async throws(AdminError) {
        await failover.awaitNewResponse(of: server.name)
        let hasFilter = FailoverDecision(failover.view()).mayHaveFilter(server.name)
        let caveat = observer.serverOverview().cloneCaveat(for: server)
        try await proposer.change { try $0.applyAcceptance(of: server, shown: shown, hasFilter: hasFilter, cloneCaveat: caveat) }
    }
}

extension ClusterSettings {
    /// Accepts a server's rows. If it is the primary, all replicas are compared again, because they were equal to its predecessor.
    mutating func applyAcceptance(of server: RegisteredServer, shown: [String], hasFilter: Bool, cloneCaveat: String = "")
        throws(AdminError)
    {
        do throws(AcceptanceError) { try acceptRows(of: server, shown: shown, hasFilter: hasFilter) } catch {
            throw AdminError(error, at: server, cloneCaveat: cloneCaveat)
        }
        if failover.openPrimary?.name == server.name, !shown.isEmpty { failover.rows.compareAllAgain() }
    }
}

/// The requests that a mark forbids, and the marks of a clone.
extension FailoverSettings {
    /// The reason of the maintenance with which kingbus-ctl 0.8.0 begins a clone. It sends nothing else that announces the clone.
    private static let uncheckedCloneReason = "it gets a copy of the data"

    /// Refuses a clone by kingbus-ctl 0.8.0 to a server that may have the only copy of rows that the primary lacks. Later releases check
    /// that themselves, because `--force` overrides it and an empty server is exempt.
    func checkClone(announcedBy request: MaintenanceRequest) throws(AdminError) {
        guard request.reason == Self.uncheckedCloneReason, let server = request.server.flatMap({ self[$0] }), let primary = openPrimary,
            rows[primary.serverUUID].isMarked, !rows[server.serverUUID].isMarked
        else { return }
        let findings = rows[primary.serverUUID].findings.joined(separator: "; ")
        throw AdminError(
            .conflict, code: .changesData,
            message: "cannot clone to \(server.name): it may have rows that the primary \(primary.name) lacks (\(findings))",
            hint: "kingbus-ctl status shows how to repair \(primary.name). To give up these rows, run the command with "
                + "kingbus-ctl \(kingbusVersion) and --force.")
    }

    /// Refuses a marked replica as a clone donor. kingbus-ctl 0.8.0 does not know the marks, and prefers a replica that is not the next
    /// primary.
    func checkDonor(_ name: String, serverUUID: String) throws(AdminError) {
        guard rows[serverUUID].isMarked else { return }
        throw .notAdded(.noDonor, "\(name) may lack rows, so it cannot be a clone donor", hint: "Clone with --from-primary.")
    }

    /// Replaces what is known about the rows of a server that was cloned. If its `facts` do not name the donor, the primary is assumed.
    mutating func recordClone(_ server: RegisteredServer, _ facts: ObservedServer) {
        guard let donor = servers.first(where: { facts.isCloned(from: $0.address) }) ?? openPrimary else {
            return rows.forget(server.serverUUID)
        }
        rows.recordClone(server.serverUUID, of: donor)
    }

    /// Refuses a request that would leave a server marked for its filter, although the caller expects it to be released.
    func requireNoFilterMark(at server: RegisteredServer) throws(AdminError) {
        guard rows[server.serverUUID].hadFilter else { return }
        throw AdminError(
            .conflict, code: .changesData, message: "\(server.name) was not accepted: \(RowRecord.filterClause)",
            hint: "Run servers rejoin with kingbus-ctl \(kingbusVersion), or send the server's row_findings with the request.")
    }
}

extension AdminError {
    fileprivate init(_ error: ClusterSettings.AcceptanceError, at server: RegisteredServer, cloneCaveat: String) {
        switch error {
        case .unseen(let finding):
            self.init(
                .conflict, code: .versionMismatch, message: "\(server.name) was not accepted, because there is a new finding: \(finding)",
                hint: "Run kingbus-ctl servers rejoin \(server.name) again to see all findings.")
        case .tooManyTables:
            self.init(
                .conflict, code: .changesData,
                message: "\(server.name) was not accepted, because more than \(RowRecord.maxAccepted) of its tables differ",
                hint: "Re-clone it with kingbus-ctl servers add \(server.name) \(ShellText.word(server.url)) --clone.\(cloneCaveat) "
                    + "If the tables differ on purpose, list them under skip of compare-rows in the cluster configuration file.")
        }
    }
}
