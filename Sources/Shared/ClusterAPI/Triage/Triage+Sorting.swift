import LogFormat

extension Triage {
    /// Sorts the ``StatusAnswer/complaints`` of a node of any release.
    ///
    /// - Parameter servers: the registered servers, as the same node sees them; empty if there are none, or if they are not known.
    package init(_ status: StatusAnswer, servers: [ServerStatus]) {
        self.init()
        let table = CauseTable(status: status, servers: servers)
        let (rows, alerts) = (table.rows, status.complaints)
        let present = rows.filter { alerts.contains(where: $0.matches) }
        func isConsequence(_ alert: AlertAnswer) -> Bool {
            !CauseTable.hasOwnCause(alert) && present.contains { alert.has(anyOf: $0.explains) || $0.stopsUpstream && alert.code.isEmpty }
        }
        func rank(_ alert: AlertAnswer) -> Int { rows.firstIndex { $0.matches(alert) } ?? rows.count }
        let (following, leading) = (alerts.filter(isConsequence), alerts.filter { !isConsequence($0) }.sorted { rank($0) < rank($1) })
        commits = Self.commits(table)
        symptom = following.first { $0.has(anyOf: CauseTable.stops) }
        consequences = following.map(\.code).reduce(into: []) { codes, code in
            if !code.isEmpty, code != symptom?.code, !codes.contains(code) { codes.append(code) }
        }
        causes = Self.merged(leading)
        // The hint of the symptom is not shown, and it has the way out.
        if let first = leading.first, rows.first(where: { $0.matches(first) })?.needsBypass == true,
            symptom?.hint.hasSuffix(AlertAnswer.bypassHint) == true, !causes[0].hint.contains(AlertAnswer.bypassCommand)
        {
            causes[0].hint += (causes[0].hint.isEmpty ? "" : causes[0].hint.hasSuffix(".") ? " " : ". ") + AlertAnswer.bypassHint
        }
    }

    /// Commits count as possible only if the primary was just seen to be writable, and the cluster stores them or is bypassed.
    private static func commits(_ table: CauseTable) -> Commits? {
        let (status, has) = (table.status, table.has)
        guard !table.servers.isEmpty, status.removal == nil else { return nil }
        // The old cluster may still confirm commits.
        if has([.recoveryWaits]) { return .unknown }
        if !status.hasLeader {
            // This node may be the only one that is cut off, and another server may be the primary by now.
            if has(CauseTable.stalls), !has([.serverWritable]) { return .stopped }
            if has(CauseTable.stops) || !has([.bypass]) { return .unknown }
        }
        if has(CauseTable.stops) { return .stopped }
        // In a bypass, the primary does not need the nodes.
        if has([.primaryGone]) { return has([.bypass]) ? .unknown : .stopped }
        guard let primary = table.servers.first(where: { $0.role == .primary }), primary.readOnly == false else { return .unknown }
        // Kingbus does not look for stalls at such a server.
        if status.alerts.contains(where: { $0.has(anyOf: [.serverOther, .serverLeaving]) && $0.subject == primary.name }) {
            return .unknown
        }
        let isStoring = status.upstream.state == .running && !status.alerts.contains(where: table.stopsStoring)
        if !isStoring, !has([.bypass]) { return has([.primarySemiSync]) ? .unknown : .stopped }
        // The primary commits, but its clients may not get there.
        let mayBeFull = status.alerts.contains { $0.has(.serverLogin) && $0.subject == primary.name } && !has([.primaryLogin])
        let locksOut = status.alerts.contains { $0.has(.serverAccounts) && $0.subject == primary.name }
        return mayBeFull || locksOut || has([.primaryIsolated, .proxySilent, .proxyRefused]) ? .unknown : .possible
    }

    /// One cause for the alerts that have the same code and advice.
    private static func merged(_ alerts: [AlertAnswer]) -> [TriageCause] {
        SharedText.groups(of: alerts) { ($0.subject, "\($0.code) \($0.hint)") }.map { group in
            let first = group[0]
            let messages = SharedText.groups(of: group) { ($0.subject, $0.message) }.map { equal in
                equal[0].message + (SharedText.others(in: equal.map(\.subject)).map { " (also \($0))" } ?? "")
            }
            let others = group.contains { $0.hint != first.hint } ? SharedText.others(in: group.map(\.subject)) : nil
            return TriageCause(code: first.code, messages: messages, hint: first.hint + (others.map { " Do the same for \($0)." } ?? ""))
        }
    }
}
