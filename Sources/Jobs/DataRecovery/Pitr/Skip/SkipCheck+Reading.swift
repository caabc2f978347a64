import ClusterAPI
import Common
import MySQLClient

extension SkipCheck {
    /// Reads the log from the backup or from the first skipped transaction, whichever is older, up to the plan's bound.
    ///
    /// - Parameter purged: the transactions that the node cannot send.
    static func conflict(
        in plan: PitrPlan, on mysql: MySQLSession, _ scan: LogScan, purged: GTIDSet, _ client: AdminClient
    ) async throws(ToolError) -> Conflict? {
        let readable = plan.skip.subtracting(purged)
        guard !readable.isEmpty else { return nil }
        var excluded = plan.server.facts.executed
        // An earlier run has skipped these, and may have applied DDL after them.
        for entry in readable.intersection(excluded).entries {
            guard let first = entry.ranges.first.flatMap({ GTID(tsid: entry.tsid, number: $0.lowerBound) }) else { continue }
            excluded = excluded.intersection(try await client.locate(.gtid(first)).decoded().transactionsBefore())
        }
        let keys = Dictionary(grouping: try ServerForeignKey.all(in: mysql)) { plan.server.folded($0.parent) }
        var check = SkipCheck(plan) { table throws(ToolError) in try TableKeys(of: table, referencedBy: keys[table] ?? [], on: mysql) }
        try scan.read(after: excluded.subtracting(readable).union(purged), before: plan.bound, into: &check)
        return try check.result()
    }
}

extension SkipCheck.Conflict {
    /// The error before the server is changed.
    func refusal(of plan: PitrPlan) -> ToolError {
        var wider = plan.skip
        wider.insert(gtid)
        return .refusal(
            "\(gtid) \(reason), so applying it could bring the skipped change back",
            "stop before it with --before \(gtid) --skip \(plan.skip.subtracting(laterSkips).compactText), or lose it too with --skip"
                + " \(wider.compactText); to keep all later changes, undo the bad transaction on the primary with flashback --repair")
    }

    /// The error if the server has applied the transaction.
    var damage: ToolError {
        ToolError(
            .failure, "\(gtid) was committed and applied during the recovery, and \(reason)",
            hint: "do not use the server's data; restore the backup again, and recover with --before \(gtid)")
    }
}

extension LocateAnswer {
    /// ``gtidSetBefore`` as a set.
    func transactionsBefore() throws(ToolError) -> GTIDSet {
        do { return try GTIDSet(parsing: gtidSetBefore) } catch {
            throw ToolError(.failure, "cannot parse the GTIDs before the recovery point: \(error)")
        }
    }
}
