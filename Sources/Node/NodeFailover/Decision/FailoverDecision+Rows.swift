import LogFormat
import MySQLClient

/// What the ``RowRecord`` means for a failover. A server can have two marks:
/// - It was seen with a replication filter, so any of its tables may be incomplete. It keeps replicating, but it gets no read connections
///   and is not promoted.
/// - A comparison has proved that its rows *differ*. It only ranks lower, because one row must not disable failover.
extension FailoverDecision {
    /// For how long a failover waits for the chosen server before it turns to one whose rows differ, in seconds.
    static let differingTimeout = 60.0

    /// Whether a comparison has proved that a server's rows differ from those of the primary at that time.
    func differs(_ name: String) -> Bool { view.settings[name].map { view.settings.rows[$0.serverUUID].differs } ?? false }

    /// The candidates whose rows do not differ, or all candidates if there is no such one.
    func preferred(among candidates: [String]) -> [String] {
        candidates.allSatisfy(differs) ? candidates : candidates.filter { !differs($0) }
    }

    /// The candidates that may replace a chosen server which is only slow or blocked. Waiting for it loses no rows.
    func substitutes(for chosen: String, among candidates: [String]) -> [String] {
        differs(chosen) || view.stepAge >= Self.differingTimeout ? candidates : candidates.filter { !differs($0) }
    }

    /// Why a switchover must not promote a server because of its rows, as a clause; nil if they do not differ.
    package func reasonInRows(of server: RegisteredServer) -> String? {
        let result = view.settings.rows[server.serverUUID]
        return result.differs ? "its rows differ from the primary's (\(result.findings[0]))" : nil
    }

    /// Whether a server's rows may change in ways that no log shows, so that comparing them proves nothing for later. The comparison must
    /// leave such a server out.
    package func mayDiverge(_ server: RegisteredServer) -> Bool {
        guard view[server.name].state != .primary else { return false }
        guard server.standing != .held, server.durability != .suspect else { return true }
        return observed(server.name).map { !$0.filters.isEmpty || $0.ignoresApplierErrors } ?? false
    }

    /// Whether a server has a replication filter now, or does not respond.
    package func mayHaveFilter(_ name: String) -> Bool { observed(name)?.filters.isEmpty != true }

    /// The next step that records what may have cost a server rows; nil if there is none. It changes nothing at a server. It also applies
    /// during maintenance, in which an operator may set a filter and remove it again.
    var trackRows: Action? {
        guard view.storesRows else { return nil }
        for server in view.settings.servers {
            let rows = view.settings.rows
            if server.isHeldForFilter || !rows[server.serverUUID].hadFilter && appliesFilter(server) {
                return .change(.filtered(server.name))
            }
            // Writers must not wait for this entry.
            if view.settings.primary?.step == .open, rows.hasComparison(of: server.serverUUID), mayDiverge(server) {
                return .change(.discardComparison(of: server.name))
            }
        }
        return nil
    }

    /// Whether a server has a replication filter that may have had an effect. A primary applies nothing, so a filter in its my.cnf has
    /// none until it replicates again.
    private func appliesFilter(_ server: RegisteredServer) -> Bool {
        guard let facts = observed(server.name), !facts.filters.isEmpty else { return false }
        return facts.isReplicating || [.replica, .held].contains(view[server.name].state)
    }
}

extension FailoverSettings {
    /// Why a server may be missing rows because of a replication filter, as a clause; nil if it has had none. Its `facts` show a filter
    /// before the leader has recorded it.
    func reasonInFilter(of server: RegisteredServer, _ facts: ObservedServer?) -> String? {
        rows[server.serverUUID].hadFilter || facts?.filters.isEmpty == false ? RowRecord.filterClause : nil
    }
}

extension RegisteredServer {
    /// How the ``reason`` of a hold for a filter begins. Below feature level 9, the log has only this text, so it must not change.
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
