import LogFormat
import MySQLClient

/// How the ``RowRecord`` affects a failover. A server can have two marks:
/// - It was seen with a replication filter, so any of its tables may be incomplete. It keeps replicating, but it gets no read connections
///   and is not promoted.
/// - A comparison has proved that its rows *differ*. It only ranks lower, because one row must not disable failover.
extension FailoverDecision {
    /// How long a failover waits for the chosen server before it chooses a server whose rows differ, in seconds.
    static let differingTimeout = 60.0
    /// A catch-up time is only an estimate. The wait is skipped only if the server would be too late even at this multiple of its speed.
    private static let catchUpMargin = 2.0

    /// Whether a comparison has proved that a server's rows differ from the primary's. The mark stays after a promotion.
    func differs(_ name: String) -> Bool { view.settings[name].map { view.settings.rows[$0.serverUUID].differs } ?? false }

    /// The candidates whose rows do not differ, or all candidates if the rows of all differ.
    func preferred(among candidates: [String]) -> [String] {
        candidates.allSatisfy(differs) ? candidates : candidates.filter { !differs($0) }
    }

    /// The candidates that may replace a chosen server that is only slow or blocked. Waiting for that server loses no rows, so candidates
    /// whose rows differ are left out until ``differingTimeout``, unless the wait is known to be in vain.
    func substitutes(for chosen: String, among candidates: [String]) -> [String] {
        let secondsLeft = Self.differingTimeout - view.stepAge
        let isWorthWaiting = !differs(chosen) && secondsLeft > 0 && mayCatchUp(anyCompleteOf: [chosen] + candidates, within: secondsLeft)
        return isWorthWaiting ? candidates.filter { !differs($0) } : candidates
    }

    /// Whether a server whose rows do not differ may catch up within some seconds. It may unless a reliable estimate rules that out.
    func mayCatchUp(anyCompleteOf names: [String], within seconds: Double) -> Bool {
        names.contains { name in
            let estimate = view[name].progress.reliableCatchUpSeconds(isThrottled: false) ?? 0
            return !differs(name) && (hasCaughtUp(name) || estimate <= Self.catchUpMargin * seconds)
        }
    }

    /// Why a switchover must not promote a server because of its rows, as a clause; nil if they do not differ.
    package func reasonInRows(of server: RegisteredServer) -> String? {
        let result = view.settings.rows[server.serverUUID]
        return result.differs ? "its rows differ from the primary's (\(result.findings[0]))" : nil
    }

    /// Whether a server has a replication filter now, or does not respond.
    package func mayHaveFilter(_ name: String) -> Bool { observed(name)?.filters.isEmpty != true }

    /// The next log entry that marks a server for its filter, or discards its comparison; nil if none is needed. No server is changed.
    /// So this also applies during maintenance, when an operator may set a filter and remove it again.
    var trackRows: Action? {
        guard view.hasLevelNine else { return nil }
        for server in view.settings.servers {
            let rows = view.settings.rows
            if server.isHeldForFilter || !rows[server.serverUUID].hadFilter && appliesFilter(server) {
                return .change(.filtered(server.name))
            }
            // A held server may have diverged since it was compared. The entry waits for an open primary, so that it delays no failover.
            let mayHaveDiverged = server.standing == .held || appliesFilter(server)
            if mayHaveDiverged, view.settings.primary?.step == .open, rows.hasComparison(of: server.serverUUID) {
                return .change(.discardComparison(of: server.name))
            }
        }
        return nil
    }

    /// Whether a server has a replication filter that may have had an effect. A primary applies no events, so a filter in its my.cnf
    /// has no effect until the server replicates again.
    private func appliesFilter(_ server: RegisteredServer) -> Bool {
        guard let facts = observed(server.name), !facts.filters.isEmpty else { return false }
        return facts.isReplicating || [.replica, .held].contains(view[server.name].state)
    }
}

extension FailoverSettings {
    /// Why a server may be missing rows because of a replication filter, as a clause; nil if it has never had a filter. The `facts` are
    /// checked, too, because they show a new filter before the leader has recorded it.
    func reasonInFilter(of server: RegisteredServer, _ facts: ObservedServer?) -> String? {
        rows[server.serverUUID].hadFilter || facts?.filters.isEmpty == false ? RowRecord.filterClause : nil
    }
}

extension RegisteredServer {
    /// The start of the ``reason`` if a server is held because of a filter. Below feature level 9, the log has only this text, so it must not change.
    static let filterHoldPrefix = "it may have filtered out changes because "

    var isHeldForFilter: Bool { standing == .held && reason.hasPrefix(Self.filterHoldPrefix) }
}

extension ClusterSettings {
    /// Marks a server that was seen with a filter. The mark replaces a hold for that filter, because a held server is never compared.
    mutating func recordFilter(at name: String) -> Bool {
        guard let server = failover[name] else { return false }
        failover.rows.recordFilter(at: server.serverUUID)
        return !server.isHeldForFilter || setStanding(.member, of: name)
    }
}
