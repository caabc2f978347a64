import ClusterAPI
import Common
import LogFormat
import MySQLClient
import NodeFailover
import NodeRows

/// The alert `server_rows`. Everyone with the read token sees it, so it names tables, but never keys.
extension ServerOverview {
    /// The most tables that the message names.
    private static let namedTables = 3
    private static let repairSession =
        "in a session with sql_log_bin = 0; on a replica, set super_read_only = OFF, and ON again afterwards. "
        + "Triggers fire in that session and can stop replication, so re-clone instead if the table has any"
    private static let listKeys = "List the rows with kingbus-ctl verify --rows."

    /// The alert about a server that differs, that had a replication filter and is not proved equal since, or whose comparison is stalled.
    func rowsAlert(_ server: RegisteredServer) -> ServerAlert? {
        let result = settings.rows[server.serverUUID]
        guard result.isMarked else { return stallAlert(server) }
        guard !isPrimary(server) else { return markedPrimaryAlert(server, result) }
        // A filter is either intended, at priority 0, or has an alert of its own.
        guard view[server.name].facts?.filters.isEmpty != false else { return nil }
        let accept = "To accept the server as it is, run kingbus-ctl servers rejoin \(server.name)."
        guard result.differs else {
            // Without a response, it is unknown whether the filter is gone.
            guard view[server.name].facts != nil else { return nil }
            return ServerAlert(
                code: .serverRows,
                predicate: "had a replication filter and may be missing rows, so it serves no reads and is not promoted",
                hint: "\(proofAdvice(for: server, result)) \(accept)", needsCopy: true, variant: .filter)
        }
        let filter = result.hadFilter ? "; it had a replication filter, so it serves no reads and is not promoted" : ""
        let hidden = result.mayHideUnlisted ? "; \(RowRecord.hiddenClause)" : ""
        let predicate = "differs from the primary in \(differingTables(of: server))\(hidden)\(filter)"
        if let doubt = doubtAboutPrimary(against: server, result) {
            // The hint has no clone, because that would overwrite what may be the only right rows.
            return ServerAlert(
                code: .serverRows, predicate: "\(predicate); \(doubt), so the primary may be the one that is wrong",
                hint: "Do not re-clone a replica until you know which side is right. \(Self.listKeys) "
                    + "Correct them on the wrong side, \(Self.repairSession). \(repairEnd) \(Self.skipAdvice)",
                variant: result.hadFilter ? .filter : .oddPrimary)
        }
        return ServerAlert(
            code: .serverRows, predicate: predicate,
            hint: "\(Self.listKeys) Correct them on \(server.name), \(Self.repairSession). "
                + "\(repairEnd) \(Self.skipAdvice) \(accept)",
            needsCopy: true, variant: result.hadFilter ? .filter : nil)
    }

    /// Sentences for the refusal of a switchover that say how a server whose rows differ can be promoted; empty if none of them differs.
    func switchoverAdvice(for servers: [RegisteredServer]) -> String {
        guard let name = servers.first(where: { settings.rows[$0.serverUUID].differs })?.name else { return "" }
        return " To switch over to \(name), first repair or re-clone it as kingbus-ctl status shows, "
            + "or accept its rows with kingbus-ctl servers rejoin \(name)."
    }

    /// The alert about a replica whose pass does not end. There is none while `verify --rows` shows a reason for a pause.
    private func stallAlert(_ server: RegisteredServer) -> ServerAlert? {
        guard let stall = cluster.leaderReport?.rowStalls?[server.serverUUID], !isPrimary(server), scope.pause == nil,
            scope.reasonNotToCompare(server) == nil
        else { return nil }
        return ServerAlert(
            code: .serverRows, predicate: "cannot be compared with the primary: \(stall.onOneLine)",
            hint: "Search the leader's log for \"the comparison of rows is interrupted\", and correct the cause, such as a job that kills "
                + "the sessions of the Kingbus account. If one table is the cause, list it under compare-rows: {skip: […]} in the "
                + "cluster configuration file, and apply the file.", variant: .stalled)
    }

    /// The other servers may be the only ones with the rows that the primary lacks.
    private func markedPrimaryAlert(_ server: RegisteredServer, _ result: RowRecord.Result) -> ServerAlert {
        let cause = result.differs ? "differed from the former primary in \(differingTables(of: server))" : "had a replication filter"
        let unmarked = settings.servers.filter { !settings.rows[$0.serverUUID].isMarked }.map(\.name)
        var steps = ["The other servers may have rows that \(server.name) is missing, so do not re-clone them."]
        if result.differs {
            steps.append(
                "\(Self.listKeys) Copy them to \(server.name), in a session with sql_log_bin = 0; triggers fire there. \(repairEnd)")
        }
        if let best = successors.first(where: unmarked.contains) {
            steps.append(
                "To go back to a complete server, run kingbus-ctl switchover --to \(best), and then \(Self.cloneCommand(server))."
                    + cloneCaveat(for: server))
        }
        steps.append("To accept the primary's rows as the right ones, run kingbus-ctl servers rejoin \(server.name).")
        return ServerAlert(
            code: .serverRows, predicate: "is the primary, but may be missing rows: it \(cause)", hint: steps.joined(separator: " "),
            variant: .promoted)
    }

    /// Why the primary may be the wrong one, as a clause; nil if nothing suggests that. A former primary may have been replaced by a server
    /// whose first pass had not ended.
    private func doubtAboutPrimary(against server: RegisteredServer, _ result: RowRecord.Result) -> String? {
        if isPrimaryOdd(against: result) { return "all compared replicas agree" }
        let others = settings.servers.filter { !isPrimary($0) && $0.name != server.name }.map { settings.rows[$0.serverUUID] }
        let hasWitness = others.contains { $0.comparedAt != nil && !$0.isMarked }
        return settings.primary?.former == server.name && !hasWitness ? "it was the primary before" : nil
    }

    /// Whether there are at least two compared replicas, and all have the same rows in place of the primary's.
    private func isPrimaryOdd(against result: RowRecord.Result) -> Bool {
        func fingerprints(_ result: RowRecord.Result) -> [TableName: UInt64] {
            Dictionary(result.differences.map { ($0.table, $0.fingerprint) }) { first, _ in first }
        }
        // A marked primary has an alert of its own, and the replicas' marks may be from before its promotion.
        guard let primary = settings.openPrimary, !settings.rows[primary.serverUUID].isMarked else { return false }
        let replicas = settings.servers.filter { !isPrimary($0) }.map { settings.rows[$0.serverUUID] }
        let compared = replicas.filter { $0.differs || $0.comparedAt != nil && !$0.hadFilter }
        return compared.count >= 2 && compared.allSatisfy { $0.differs && fingerprints($0) == fingerprints(result) }
    }

    /// `2 tables: shop.orders (3 missing rows), shop.users (the table is missing)`.
    private func differingTables(of server: RegisteredServer) -> String {
        let count = settings.rows.differingTableCount(at: server.serverUUID)
        let named = settings.rows[server.serverUUID].differences.prefix(Self.namedTables).map { "\($0.table.plain) (\($0.summary))" }
        let list = named.isEmpty ? "" : ": \(named.joined(separator: ", "))\(count > named.count ? ", and others" : "")"
        return "\(count) \(count == 1 ? "table" : "tables")\(list.onOneLine)"
    }

    /// What happens after a repair.
    private var repairEnd: String {
        settings.rows.policy.isOn
            ? "Kingbus then clears the alert by itself." : "Kingbus notices that only if you turn compare-rows on again."
    }

    private static let skipAdvice =
        "If a table differs on purpose, list it under compare-rows: {skip: […]} in the cluster configuration file, and apply the file."

    /// How a server that had a filter can be proved equal.
    private func proofAdvice(for server: RegisteredServer, _ result: RowRecord.Result) -> String {
        guard settings.rows.policy.isOn else { return "Turn compare-rows on again, so that Kingbus can prove the server equal." }
        let obstacle = result.tally == RowRecord.Tally() ? "" : " The last one has found unproven tables or missing objects."
        return "The alert ends when a comparison proves all tables equal; kingbus-ctl verify --rows shows its state.\(obstacle)"
    }
}
