import ClusterAPI
import Common
import LogFormat
import NodeBase
import NodeFailover
import NodeRows

/// What the row comparison has found, for `servers list` and `verify --rows`.
extension ServerOverview {
    var scope: ComparisonScope { ComparisonScope(view, level: cluster.featureLevel) }

    /// The body of `GET /v1/rows`.
    ///
    /// - Parameter keys: unseals the keys of a difference.
    package func rowsAnswer(keys: (RowRecord.Difference) -> [String]) -> RowsAnswer {
        let record = settings.rows
        let hasReplica = settings.servers.count > 1
        var answer = RowsAnswer()
        answer.enabled = record.policy.isOn && cluster.featureLevel >= .nine && hasReplica
        answer.paused = hasReplica ? pause : "no replica is registered"
        (answer.requested, answer.lastPass, answer.pass) = (record.isPassRequested, record.lastPassNumber, passStatus)
        answer.servers = settings.servers.map { server in
            let result = record[server.serverUUID]
            var findings = RowFindings(name: server.name, rows: rows(of: server))
            findings.differences = result.differences.map {
                TableDifference(table: $0.table.plain, summary: $0.summary, rows: $0.rowCount, keys: keys($0))
            }
            (findings.accepted, findings.unproven) = (result.accepted.map(\.table.plain), result.tally.unproven.lines)
            (findings.missingObjects, findings.missingObjectCount) = (result.tally.missingObjects.lines, result.tally.missingObjects.count)
            return findings
        }
        answer.judge()
        return answer
    }

    /// Why nothing is compared now, as a clause.
    private var pause: String? {
        guard cluster.leader != nil else { return "the cluster has no leader" }
        if let pause = scope.pause { return pause }
        for server in settings.servers where settings.rows.pass?.servers[server.serverUUID] != nil {
            if let reason = scope.reasonNotToCompare(server) { return "the pass waits for \(server.name): \(reason)" }
        }
        return cluster.failover.throttling == nil ? cluster.leaderReport?.rowPass?.problem : "flow control is throttling writes"
    }

    private var passStatus: RowPassStatus? {
        guard let pass = settings.rows.pass else { return nil }
        let live = cluster.leaderReport?.rowPass
        var status = RowPassStatus(started: UnixTime.text(pass.startedAt), percent: live?.percent ?? pass.percent)
        (status.table, status.rows) = (live?.table, live?.rows)
        return status
    }

    /// Whether a server has the primary's rows.
    func rows(of server: RegisteredServer) -> ServerRows {
        let record = settings.rows
        let result = record[server.serverUUID]
        let isInPass = record.pass?.servers[server.serverUUID] != nil
        let state: ServerRows.State =
            if result.differs {
                .differs
            } else if result.hadFilter {
                .filtered
            } else if server.mayLackRows(view[server.name].facts) {
                .notCompared
            } else if isPrimary(server) {
                .reference
            } else if result.comparedAt == nil || !record.policy.isOn {
                isInPass ? .comparing : .notCompared
            } else if result.tally.unproven.count > 0 {
                .unproven
            } else {
                result.accepted.isEmpty ? .equal : .accepted
            }
        var rows = ServerRows(state: state)
        (rows.comparedAt, rows.ageSeconds) = (result.comparedAt, result.comparedAt.map { view.now - min(view.now, $0) })
        rows.percent = isInPass ? passStatus?.percent : nil
        rows.differingTables = record.differingTableCount(at: server.serverUUID)
        (rows.unprovenTables, rows.acceptedTables) = (result.tally.unproven.count, UInt64(result.accepted.count))
        rows.hadFilter = result.hadFilter
        rows.reason = isPrimary(server) ? nil : scope.reasonNotToCompare(server)
        return rows
    }
}

extension RowRecord {
    /// The number of a server's tables that are known to differ, including those that are not listed.
    func differingTableCount(at serverUUID: String) -> UInt64 {
        let result = self[serverUUID]
        let unlisted = result.hasUnlisted ? max(1, result.tally.unlisted, pass?.servers[serverUUID]?.unlisted ?? 0) : 0
        return UInt64(result.differences.count) + unlisted
    }
}
