import Common
import LogFormat
import MySQLClient
import NodeFailover

/// Whether rows can be compared now, and on which servers. Any node can find that out from its own polls.
package struct ComparisonScope {
    /// With a lower `max_user_connections`, the comparison could take a connection that a failover needs.
    private static let minUserConnections: UInt64 = 20

    let view: FailoverDecision.View
    private let level: FeatureLevel

    package init(_ view: FailoverDecision.View, level: FeatureLevel) { (self.view, self.level) = (view, level) }

    /// Why nothing is compared now, as a clause; nil if the comparison may run.
    package var pause: String? {
        let settings = view.settings
        guard level >= .nine else { return "some members run a release before \(FeatureLevel.nine.release)" }
        guard settings.rows.policy.isOn else { return "compare-rows is off" }
        guard !settings.servers.isEmpty else { return "no server is registered" }
        guard view.hasAuthority, !settings.isInheriting else { return "the cluster is being recovered" }
        guard let primary = settings.openPrimary, settings.primary?.step == .open else { return "the primary is changing" }
        guard view.bypasses.isEmpty else { return "a bypass is active" }
        guard settings.maintenanceOfPrimary(at: view.now) == nil else { return "the cluster or its primary is in maintenance" }
        let cloned = settings.servers.first { view.maintenance(of: $0.name) != nil && view[$0.name].facts?.hasUnfinishedCopy == true }
        if let cloned { return "\(cloned.name) is being cloned" }
        return reasonNotToCompare(primary).map { "the primary \(primary.name) cannot be read: \($0)" }
    }

    /// Why a server is not compared now, as a clause; nil if it can be.
    package func reasonNotToCompare(_ server: RegisteredServer) -> String? {
        guard view.maintenance(of: server.name) == nil else { return "it is in maintenance" }
        guard !server.isLeaving else { return "it is being detached from Kingbus" }
        guard server.standing == .member else { return server.standing == .held ? "it is held" : "it has not rejoined as a replica yet" }
        guard let facts = view[server.name].facts else { return "it does not respond" }
        if let reason = server.reasonToLeaveAlone(facts) { return reason }
        // A table that the account cannot see would look equal on the primary, and missing on a replica.
        guard let grants = facts.grants else { return "the privileges of the Kingbus account are not known" }
        if let statement = grants.statementToSeeAllTables { return "the Kingbus account may not read all tables, and needs \(statement)" }
        guard facts.hasFreeConnection else { return "it has reached max_connections" }
        if (1..<Self.minUserConnections).contains(facts["max_user_connections"].flatMap { UInt64($0) } ?? 0) {
            return "its max_user_connections is below \(Self.minUserConnections)"
        }
        return server.name == view.settings.openPrimary?.name ? nil : reasonInReplication(of: server, facts)
    }

    private func reasonInReplication(of server: RegisteredServer, _ facts: ObservedServer) -> String? {
        guard facts.filters.isEmpty else { return "it has a replication filter" }
        guard let channel = facts.channel, channel.isApplying else { return "its applier is not running" }
        guard max(view[server.name].progress.behindSeconds, channel.delaySeconds) < Round.maxLagSeconds else {
            return "it lags by more than \(Round.maxLagSeconds / 60) minutes"
        }
        // Their rows are not in the log, and may yet be rolled back. A replica that reads from the primary can be ahead of the log.
        let unlogged = facts.executed.subtracting(view.log)
        let ahead = unlogged.committed(at: view.settings.openPrimary?.serverUUID ?? "")
        return unlogged == ahead ? nil : "it has errant transactions"
    }

    /// The replicas that can be compared now.
    var replicas: [RegisteredServer] {
        view.settings.servers.filter { $0.name != view.settings.openPrimary?.name && reasonNotToCompare($0) == nil }
    }

    /// Whether a replica stops at a row event that it cannot apply.
    func isStrict(_ server: RegisteredServer) -> Bool {
        guard let facts = view[server.name].facts else { return false }
        return facts["replica_exec_mode"] == "STRICT" && ["OFF", ""].contains(facts["replica_skip_errors"])
    }
}
