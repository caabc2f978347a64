import LogFormat
import MySQLClient
import NodeFailover

/// Alerts about a registered server whose MySQL settings put commits at risk or prevent its promotion, or whose upgrade is unfinished.
extension ServerOverview {
    /// The alert if two registered servers have the same `server_id`.
    func serverIDAlert(_ server: RegisteredServer, _ facts: ObservedServer) -> ServerAlert? {
        guard let twin = decision.twin(of: server.name), !isPrimary(server) else { return nil }
        // Only one of the two servers has to change, so only one gets the alert: not the primary, and not a server that does not respond.
        // Of two replicas that respond, it is the one whose name sorts last.
        guard twin == settings.openPrimary?.name || twin < server.name || view[twin].facts == nil else { return nil }
        return ServerAlert(
            code: .serverID, predicate: "has the same server_id as \(twin), so neither can replicate the other's transactions",
            hint: facts.newServerID.hint(at: server.name))
    }

    /// The alert about the settings that violate a ``Requirement`` of the server's role. Findings that are only advice raise no alert.
    func settingsAlert(_ server: RegisteredServer, _ facts: ObservedServer) -> ServerAlert? {
        let role = role(of: server)
        // Kingbus changes some variables itself while it rolls back errant transactions, and saves their values in `init_connect`.
        guard server.standing != .undoing, facts["init_connect"].flatMap(ExclusiveWrites.SavedValues.find) == nil else { return nil }
        // Obstacles that only a re-clone (`needsCopy`) removes are left out for a held server, whose own alert offers the re-clone.
        var findings = facts.findings(for: role, .obstacle).filter { server.standing != .held || !$0.remedy.needsCopy }
        let hasObstacles = !findings.isEmpty
        findings += facts.findings(for: role, .warning)
        // Kingbus sets the `.restored` settings itself, which the last poll of a server that was just registered does not show yet.
        // Those for semi-sync have their own alert, `primary_semi_sync`.
        if server.name != justRegistered {
            findings += facts.findings(for: role, .restored).filter { !facts.wrongSemiSyncSettings.contains($0) }
        }
        // A replica that has semi-sync enabled as a source waits for ACKs, and the cluster sends them only to the primary.
        if !isPrimary(server), server.standing == .member, server.name != justRegistered, facts.waitsForACK, facts.isReplicating {
            let name = facts.name(of: Requirement.semiSyncSwitch)
            findings.append(
                Finding(name, "its applier waits for a semi-sync ACK on each transaction", Remedy(["SET PERSIST \(name) = OFF"])))
        }
        let lowerCase = "lower_case_table_names"
        if let own = facts[lowerCase], let wanted = settings.openPrimary.flatMap({ view[$0.name].facts?[lowerCase] }), own != wanted {
            findings.append(
                Finding(lowerCase, is: own, Remedy(remark: "Reinitialize the server with \(lowerCase)=\(wanted) to match the primary.")))
        }
        guard !findings.isEmpty else { return nil }
        let hint = findings.hint(at: server.name)
        let needsCopy = findings.contains(where: \.remedy.needsCopy)
        guard hasObstacles, !isPrimary(server) else {
            let syncs = findings.contains { ObservedServer.syncVariables.contains($0.name) }
            let risk = syncs ? "; it can lose rows in a power failure, so it must be re-cloned after any crash" : ""
            return ServerAlert(
                code: .serverSettings, predicate: "has settings that put commits at risk: \(findings.problems)\(risk)", hint: hint,
                needsCopy: needsCopy)
        }
        return ServerAlert(
            code: .serverUnsuitable, predicate: "cannot be promoted: \(findings.problems)",
            hint: hint + " If it should never be promoted, set its priority to 0 with kingbus-ctl servers add.", needsCopy: needsCopy)
    }

    /// The alert if a package's install script has started MySQL temporarily, and waits for it to shut down.
    func packageUpdateAlert(_ server: RegisteredServer, _ facts: ObservedServer) -> ServerAlert? {
        guard facts.isStartedByPackage else { return nil }
        return ServerAlert(
            code: .packageUpdate, predicate: "was started by a MySQL package upgrade, which is waiting for the server to shut down",
            hint: (isPrimary(server) ? "Run kingbus-ctl switchover. " : "") + Remedy(["SHUTDOWN"]).hint(at: server.name)
                + " The upgrade then continues. Before the next upgrade, run kingbus-ctl maintenance on \(server.name).")
    }
}
