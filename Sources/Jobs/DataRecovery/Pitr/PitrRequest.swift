import BinlogInput
import ClusterAPI
import Common

/// What the user wants from `pitr`. Without a time and a GTID, the recovery point is at the end of the log.
package struct PitrRequest {
    /// The time of the recovery point.
    let time: TypedTime?
    /// That time as it was typed.
    let until: String?
    /// Its zone as it was typed.
    let timeZone: String?
    /// The first transaction after the recovery point.
    let before: GTID?
    let skip: [GTIDSet]
    /// The only ones that are changed; empty for all.
    let databases: [String]
    let acceptedErrant: [GTIDSet]
    /// The last transaction of a cluster without a leader, if the user gives up those after it.
    let acceptedLossAfter: GTID?
    /// From 1 to 1024.
    let workers: Int
    let isWithoutSync: Bool

    package init(
        time: TypedTime?, until: String?, timeZone: String?, before: GTID?, skip: [GTIDSet], databases: [String], acceptedErrant: [GTIDSet],
        acceptedLossAfter: GTID? = nil, workers: Int, isWithoutSync: Bool
    ) {
        self.time = time
        self.until = until
        self.timeZone = timeZone
        self.before = before
        self.skip = skip
        self.databases = databases
        self.acceptedErrant = acceptedErrant
        self.acceptedLossAfter = acceptedLossAfter
        self.workers = workers
        self.isWithoutSync = isWithoutSync
    }

    private var toEnd: Bool { time == nil && before == nil }

    /// Finds the recovery point for a server with these transactions.
    ///
    /// - Returns: also whether other nodes may have later transactions, which the user gives up.
    func recoveryPoint(
        after executed: GTIDSet, _ client: AdminClient
    ) async throws(ToolError) -> (point: LocateAnswer, mayLackLatest: Bool) {
        let target: LocateTarget = time.map { .time($0.microseconds) } ?? before.map { .gtid($0) } ?? .end
        let answer = try await client.locate(target, after: executed)
        let point: LocateAnswer = try answer.decoded()
        if let last = acceptedLossAfter {
            guard try point.transactionsBefore().contains(last) else {
                throw .refusal(
                    "the node that responds does not have \(last), so more would be lost than --accept-loss-after accepts",
                    "start the node that has it, or omit that option to see the last transaction of this node")
            }
            return (point, !answer.hasLeader)
        }
        try point.checkEndIsKnown(hasLeader: answer.hasLeader) {
            "--to-end --accept-loss-after \($0) applies everything up to it, and gives up all later transactions"
        }
        guard point.transaction != nil || toEnd else {
            throw .refusal(
                "the cluster log has no transaction at or after that time"
                    + (point.previous.map { "; its last transaction was at \($0.time)" } ?? ""),
                "check --time-zone (\(timeZone ?? "UTC")), or use --to-end")
        }
        if time != nil { try point.checkTimeIsRetained(gtidOption: "--before") }
        return (point, false)
    }

    /// - Throws: if the log does not lead from the server's data to the recovery point.
    func plan(
        for restored: RestoredServer, to point: LocateAnswer, beforePoint: GTIDSet, _ log: PitrNodes.Log
    ) throws(ToolError) -> PitrPlan {
        let names = Set(databases.map { restored.folded($0) }).sorted()
        var plan = PitrPlan(
            server: restored, before: try point.transaction.map(Self.gtid(of:)),
            goal: toEnd ? beforePoint.union(log.executed) : beforePoint,
            skip: skip.reduce(restored.skipped) { $0.union($1) }, workers: workers, isWithoutSync: isWithoutSync,
            filter: names.isEmpty ? nil : ReplayFilter(databases: names), acceptedErrant: acceptedErrant.reduce(GTIDSet()) { $0.union($1) })
        // A transaction that is committed after the plan was made could bring a skipped change back.
        if plan.before == nil, !plan.skip.isEmpty, let last = try point.previous.map(Self.gtid(of:)) {
            let numbers = plan.goal.entries.first { $0.tsid == last.tsid }?.ranges.last
            plan.expectedNext = GTID(tsid: last.tsid, number: (numbers?.last ?? last.number) + 1)
        }
        if let note = restored.note, note.before != plan.before, let until, TimeText.isTimeOfDay(until) {
            throw .refusal(
                "an unfinished recovery has a different recovery point, and \(until) may now refer to a different day",
                "continue with \(note.recoveryPointOption), or include the date")
        }
        do { try plan.check(log: log.executed.union(beforePoint), purged: log.purged) } catch {
            // A forgotten --time-zone moves the recovery point by hours, or to the day before.
            var error = error
            if let time, let next = point.transaction {
                error.hint = [error.hint, "the recovery point \(time.understood) is just before \(next.gtid) at \(next.time)"]
                    .compactMap(\.self).joined(separator: "; ")
            }
            throw error
        }
        return plan
    }

    private static func gtid(of transaction: LocatedTransaction) throws(ToolError) -> GTID {
        do { return try GTID(parsing: transaction.gtid) } catch {
            throw ToolError(.failure, "cannot parse the GTID of the recovery point: \(error)")
        }
    }
}
