import Common
import LogFormat
import MySQLClient

/// Ranks the candidates for promotion (docs/reference/failover-rules.md), and explains the choice in the status and the history.
extension FailoverDecision {
    private struct Criterion {
        /// The candidate with the lower value comes first.
        var value: UInt64
        /// Clauses about the candidate that wins by this criterion, and about the candidate that loses.
        var better: String
        var worse: String

        static func rule(isWorse: Bool, _ better: String, _ worse: String) -> Self {
            Criterion(value: isWorse ? 1 : 0, better: better, worse: worse)
        }
    }

    /// A server's values for all criteria, the most important criterion first.
    private func criteria(of server: RegisteredServer) -> [Criterion] {
        let oldest = view.servers.keys.compactMap { changeable($0)?.releaseSeries }.min() ?? ServerVersion(0, 0, 0)
        let facts = changeable(server.name) ?? ObservedServer()
        let zone = primaryZone
        let refusal = reasonForNoClients(at: server.name)
        let lockedOut = accountAccess.lockedOut(at: server.name)
        let block = blockOfApplier(at: server.name)
        let risks = facts.findings(for: .primary, .warning)
        let rows = view.settings.rows[server.serverUUID]
        let isUncompared = view.settings.rows.policy.isOn && rows.comparedAt == nil
        let missing = view.required.subtracting(facts.executed)
        return [
            .rule(isWorse: server.name != view.settings.primary?.target, "it is the requested target", "it was not requested"),
            .rule(isWorse: !facts.executed.isSubset(of: view.log), "it has no errant transactions", "it has errant transactions"),
            .rule(isWorse: differs(server.name), "its rows are not known to differ", "its rows differ"),
            // Writers would wait for a lagging server, perhaps for hours.
            .rule(isWorse: !isNear(server.name), "it can catch up within seconds", "it lags by more than \(Self.nearSeconds) s"),
            // Promoting a server that refuses clients would not end the outage.
            .rule(isWorse: refusal != nil, "it accepts connections", refusal ?? ""),
            // No login of these accounts may have been seen yet, but a monthly job could need one.
            .rule(isWorse: !lockedOut.isEmpty, "it locks out no account", "it locks out \(lockedOut.brief)"),
            .rule(isWorse: block != nil, "its applier is not blocked", block ?? ""),
            // A failover would kill the backup.
            .rule(isWorse: facts.hasBackupLock, "it is not running a backup", "it is running a backup"),
            // A server of an older release series may not be able to replicate from a newer primary.
            .rule(isWorse: facts.releaseSeries > oldest, "it runs the oldest release series", "it runs a newer release series"),
            // A replica with the same server_id would skip the new primary's transactions.
            .rule(isWorse: twin(of: server.name) != nil, "its server_id is unique", "another server has the same server_id"),
            .rule(isWorse: wouldMissTargetLag(server.name), "it catches up much sooner", "it needs much longer to catch up"),
            // The votes have moved for a switchover, and commits at another server would cross the distance until they have returned.
            .rule(isWorse: isFarFromVotes(server.name), "its region has the votes", "its region does not have the votes"),
            .rule(isWorse: !zone.isEmpty && server.zone != zone, "it is in zone \(zone)", "it is not in zone \(zone)"),
            .rule(isWorse: isRejoining(server), "it is replicating", "it is a former primary and has not rejoined as a replica yet"),
            Criterion(value: .max - server.priority, better: "it has the highest priority", worse: "it has a lower priority"),
            .rule(isWorse: !risks.isEmpty, "its settings put no commits at risk", "its settings put commits at risk (\(risks.problems))"),
            // An operator keeps clients away from this replica, and a promotion would switch offline_mode off.
            .rule(isWorse: facts.isOffline && server.standing == .member, "it has offline_mode=OFF", "it has offline_mode=ON"),
            .rule(isWorse: !rows.accepted.isEmpty, "no difference in its rows was accepted", "differences in its rows were accepted"),
            .rule(isWorse: rows.tally.missingObjects.count > 0, "it is missing no objects", "it is missing objects, such as routines"),
            .rule(isWorse: isUncompared, "its rows were compared", "its rows have not been compared yet"),
            Criterion(value: missing.count, better: "it has the most transactions", worse: "it has fewer transactions"),
        ]
    }

    /// Why the application could not use a server as its primary, as a clause; nil if nothing shows that.
    func reasonForNoClients(at name: String) -> String? {
        guard let facts = changeable(name) else { return nil }
        if !facts.hasFreeConnection { return "it has reached max_connections" }
        if view[name].refusesLogin { return "a new login of the Kingbus account fails there" }
        return facts.isStartedByPackage ? "a package upgrade is waiting for it to shut down" : accountAccess.reasonToAvoid(name)
    }

    /// What keeps a server from applying the transactions that it has received, as a clause; nil if nothing does.
    private func blockOfApplier(at name: String) -> String? {
        if changeable(name)?.isLocked == true { return "it has a global read lock" }
        // A server that has received nothing, because its node has failed, catches up as soon as it is connected to another one.
        let progress = view[name].progress
        return isStalled(name) && progress.starvedSeconds == 0 ? "it has applied nothing for \(progress.stalledSeconds) s" : nil
    }

    /// Whether a server lacks transactions, and has applied none of them for ``blockedSeconds``.
    func isStalled(_ name: String) -> Bool { !hasCaughtUp(name) && view[name].progress.stalledSeconds >= Self.blockedSeconds }

    /// Whether a server has yet to rejoin as a replica, while another server is the primary.
    package func isRejoining(_ server: RegisteredServer) -> Bool { view.settings.openPrimary != nil && server.standing != .member }

    /// The best server first.
    func ordered(_ servers: [RegisteredServer]) -> [String] {
        servers.map { (values: criteria(of: $0).map(\.value), name: $0.name) }
            .sorted { $0.values == $1.values ? $0.name < $1.name : $0.values.lexicographicallyPrecedes($1.values) }
            .map(\.name)
    }

    /// Why one candidate comes before another, as a clause about each of them; nil if it does not.
    package func reasons(for first: String, before second: String) -> (better: String, worse: String)? {
        guard let one = view.settings[first], let other = view.settings[second] else { return nil }
        guard let (own, others) = zip(criteria(of: one), criteria(of: other)).first(where: { $0.0.value != $0.1.value }) else {
            return first < second
                ? ("it ties with \(second), and its name sorts first", "it ranks equally, but its name sorts later") : nil
        }
        return own.value < others.value ? (own.better, others.worse) : nil
    }

    /// Why a server comes before all other candidates, as a clause.
    package func reasonToPrefer(_ name: String, besides excluded: Set<String>) -> String {
        let lock = changeable(name)?.lock.map { "; a failover kills the session that holds \($0) on it" } ?? ""
        if name == view.settings.primary?.target { return "it is the requested target" + lock }
        if changeable(name).map(isBypassed) == true { return "it has been committing in bypass mode" }
        if name == fallbackPrimary { return "the switchover timed out" }
        guard let rival = candidates(besides: excluded.union([name])).first else {
            let slow = candidates(besides: [name]).first { $0 != view.settings.openPrimary?.name }
            return (slow.map { "\($0) failed or is too slow" } ?? "no other server can be promoted") + lock
        }
        return (reasons(for: name, before: rival)?.better ?? "promoting \(rival) would block writes for longer") + lock
    }

    /// The history event for a change whose reasons only the leader knows; nil if the settings show everything about the change.
    func event(for change: Change) -> HistoryEvent? {
        switch change {
        case .choose(let name): return event(forChoiceOf: name)
        case .bypasses(let bypasses): return event(forBypasses: bypasses)
        case .abandon(let transactions, _, let hold): return HistoryEvent(.abandoned, transactions.summary, subject: hold?.name ?? "")
        case .abortSwitchover:
            let name = view.settings.primary?.server ?? ""
            return HistoryEvent(.cancelled, "the switchover was aborted because \(reasonToAbort(name))", subject: name)
        case .endMove(let reason):
            let name = view.settings.regions.move?.server ?? ""
            return HistoryEvent(.cancelled, "the switchover to \(name) was given up because \(reason)", subject: name)
        case .standing(.fenced, let name, _, _, _) where view.settings[name]?.standing == .member:
            return HistoryEvent(.server, "\(name) has an older copy of its data, and gets no clients until it has caught up", subject: name)
        case .standing(.undoing, let name, _, let gtids, _):
            // At this stage, the reason holds the GTIDs that are rolled back. Unregistered replicas may have received them directly.
            let readers = view[name].formerReaders
            guard !readers.isEmpty else { return nil }
            let names = readers.map(\.name).joined(separator: ", ")
            let text = "\(names) replicated from \(name) and may retain the transactions being rolled back on it: \(gtids)"
            return HistoryEvent(.server, text, subject: name)
        default: return nil
        }
    }

    /// Why a switchover away from this primary is aborted, as a clause.
    private func reasonToAbort(_ name: String) -> String {
        guard view.bypasses.isEmpty else { return "a bypass started" }
        guard view.isOwnStep else { return "the leader changed" }
        guard !view[name].isBackingOff else { return "a statement that Kingbus ran on \(name) failed" }
        return view.switchoverWait.isEmpty ? "it timed out" : "it timed out waiting for \(view.switchoverWait)"
    }

    private func event(forChoiceOf name: String) -> HistoryEvent? {
        guard let primary = view.settings.primary else { return nil }
        let givenUp = primary.step == .chosen && primary.server != name ? [primary.server] : []
        let reason = reasonToPrefer(name, besides: failedCandidates.union(givenUp))
        let fault = givenUp.compactMap { other in view.settings[other].flatMap { reasonNotToPromote($0) }.map { "; \(other): \($0)" } }
        let text = "\(name) was chosen for promotion\(givenUp.map { " instead of \($0)" }.joined()): \(reason)\(fault.joined())"
        return HistoryEvent(.chosen, text, subject: name, from: primary.former, to: name, cause: primary.cause)
    }
}

extension ObservedServer {
    /// The version without its last number. Within a series, servers can replicate from each other.
    fileprivate var releaseSeries: ServerVersion { ServerVersion(release.major, release.minor, 0) }
}
