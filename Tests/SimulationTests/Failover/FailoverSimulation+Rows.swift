import Common
import LogFormat
import MySQLClient

@testable import NodeFailover

/// The results of the comparison of rows, and what they may change.
extension FailoverSimulation {
    /// The comparison finds a replica different or equal.
    func compareRows() {
        guard !isHealed else { return }
        later(draw(500_000...10_000_000)) { $0.compareRows() }
        let server = servers[Int.random(in: servers.indices, using: &random)]
        guard hasLeader, settings.featureLevel >= .nine, settings.failover.primary?.step == .open, isReplica(server.name), !server.hasFilter
        else { return }
        let difference = RowRecord.Difference(table: TableName(database: "shop", table: "orders"), summary: "1 row is missing")
        let differences = chance(60) ? [difference] : []
        note("\(server.name) \(differences.isEmpty ? "is equal" : "differs")")
        commit { settings in
            settings.failover.rows["\(server.uuid)"].differences = differences
            settings.failover.rows["\(server.uuid)"].comparedAt = wallClock
            return true
        }
    }

    /// An operator removes a replication filter that Kingbus has seen. The rows stay missing.
    func removeFilter(at server: SimulatedServer) {
        guard settings.failover.rows["\(server.uuid)"].hadFilter || settings.failover[server.name]?.standing == .held else { return }
        note("the filter of \(server.name) is removed")
        server.hasFilter = false
        if sabotage == .forgetsFilter { settings.failover.rows.forget("\(server.uuid)") }
    }

    /// Whether the log says that a server's rows differ. The leader's view may be falsified.
    func differs(_ name: String) -> Bool { settings.failover[name].map { settings.failover.rows[$0.serverUUID].differs } ?? false }

    /// Compares a decision with the candidates that there would be without any differences.
    func checkRows(_ action: FailoverDecision.Action, _ view: FailoverDecision.View) {
        if case .change(.promote(let name)) = action, server(name)?.hasFilteredRows == true {
            fail("\(name) is promoted, and a filter has left out rows there")
        }
        guard servers.contains(where: { differs($0.name) }), let primary = settings.failover.primary else { return }
        var plain = view
        plain.settings = settings.failover
        for server in servers { plain.settings.rows["\(server.uuid)"].differences = [] }
        let (decision, possible) = (FailoverDecision(view), FailoverDecision(plain).candidates(besides: []))
        // A switchover waits for its former primary instead, for some seconds.
        let isReverting = settings.failover.openPrimary == nil && view.switchoverAge ?? .infinity < FailoverDecision.revertTimeout
        let excluded = Set([settings.failover.openPrimary?.name].compactMap(\.self))
        if !isReverting, !Set(possible).isSubset(of: excluded), decision.candidates(besides: excluded).isEmpty {
            fail("a result of the comparison removes the last candidate")
        }
        guard case .change(.choose(let name)) = action, differs(name), name != primary.target, name != decision.fallbackPrimary,
            view.stepAge < FailoverDecision.differingTimeout, view.bypasses.isEmpty,
            let complete = possible.first(where: { !differs($0) && !view[$0].hasFailed && view[$0].facts?.executed == view.log })
        else { return }
        fail("\(name) is chosen although its rows differ, and those of \(complete) do not")
    }
}
