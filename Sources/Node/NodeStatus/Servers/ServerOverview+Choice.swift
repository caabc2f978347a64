import ClusterAPI
import LogFormat
import NodeAdmin
import NodeBase
import NodeFailover

/// Explains which server a failover would promote, and why not the others, for `servers list` and for the dry run of `switchover` and
/// `failover`. ``FailoverDecision`` ranks the candidates; nothing here changes the leader's choice.
extension ServerOverview {
    /// The candidates in all zones, the best one first. A server that a running failover has already chosen stays first. While there is no
    /// current primary, the former primary is a candidate, too.
    var successors: [String] {
        guard let primary = settings.primary else { return [] }
        let candidates = decision.candidates(besides: settings.openPrimary == nil ? [] : [primary.server])
        guard primary.step == .chosen else { return candidates }
        return candidates.filter { $0 == primary.server } + candidates.filter { $0 != primary.server }
    }

    /// The server that would become the primary if no operator names one: ``firstChoice``, or a faster server that would replace it.
    var nextPrimary: String? { settings.awaitsClaim ? decision.bestHeir : expectedFailover?.server ?? firstChoice }

    /// The best of the ``successors`` that an automatic failover may choose; nil if that is a former primary that has not rejoined.
    var firstChoice: String? {
        let best = settings.isAutomatic && settings.openPrimary != nil ? decision.automaticCandidates.first : successors.first
        return best.flatMap { settings[$0] }.flatMap { decision.isRejoining($0) ? nil : $0.name }
    }

    /// Why `servers list` shows a server as the next primary, or why not, as a clause.
    func listedReason(for server: RegisteredServer) -> String {
        guard !settings.awaitsClaim else {
            return decision.reasonNotToClaim(for: server) ?? decision.bestHeir.map { "the recovered cluster would continue with \($0)" }
                ?? ""
        }
        let first = firstChoice
        let successors = successors
        // The first choice lags so much that a faster server would replace it.
        if let first, let next = nextPrimary, next != first {
            if server.name == first { return "it would take too long to catch up, so \(next) would take over" }
            if server.name == next { return "it would catch up long before \(first)" }
        }
        // The best candidate is passed over, usually because `--no-cross-zones` keeps an automatic failover out of its zone.
        if first != successors.first, !decision.isRejoining(server), successors.contains(server.name) {
            if let zoneReason = decision.reasonInPlace(of: server) { return zoneReason }
            if let first { return first == server.name ? "it is the best candidate in zone \(server.zone)" : "\(first) is preferred" }
        }
        return reasonForRank(of: server, best: successors.first)
    }

    /// Why a server is the `best` of the ``successors``, or why not, as a clause.
    private func reasonForRank(of server: RegisteredServer, best: String?) -> String {
        if server.name == best {
            return decision.reasonToPrefer(server.name, besides: Set([settings.openPrimary?.name].compactMap(\.self)))
        }
        if let reason = decision.reasonNotToChoose(server) ?? decision.reasonInRegion(of: server) { return reason }
        let first = best ?? "another server"
        return decision.reasons(for: first, before: server.name).map { "\($0.worse), so \(first) is preferred" } ?? "\(first) is chosen"
    }

    /// The dry run of a switchover or failover: which server it would promote now, or why it would be refused.
    /// - Throws: 404 for an unknown server, 409 if no server is registered.
    package func plan(for request: FailoverRequest) throws(AdminError) -> FailoverPlan {
        guard settings.primary != nil else { throw .noServers }
        if let name = request.to, settings[name] == nil { throw .unknownServer(name) }
        guard !settings.awaitsClaim else { return planOfClaim(for: request) }
        var refusal: String?
        if let name = request.to, name == settings.openPrimary?.name {
            refusal = "\(name) is already the primary"
        } else {
            do throws(AdminError) { try check(request) } catch { refusal = error.message }
        }
        let best = successors.first
        let next = refusal == nil ? request.to ?? best : nil
        let isForced = request.force == true || settings.openPrimary == nil
        let servers = settings.servers.filter { !isPrimary($0) }.map { server in
            let objection = reason(notToPromote: server, isForced: isForced, isNamed: request.to == server.name)
            let text =
                if request.to != nil {
                    objection ?? (server.name == request.to ? "it was requested" : "it was not requested")
                } else if server.name == next {
                    reasonForRank(of: server, best: best) + (objection.map { "; \($0), so writes may have to wait for it" } ?? "")
                } else {
                    objection ?? reasonForRank(of: server, best: best)
                }
            return ServerChoice(name: server.name, reason: text)
        }
        // A switchover loses nothing: it waits until the cluster has all of the primary's transactions. That needs a reachable primary.
        let lossRisk = settings.openPrimary != nil && (isForced || view.isPrimaryUnreachable) ? view.lossRisk : nil
        var warnings = lossRisk.map { ["commits that the primary confirmed to clients can be lost: \($0)"] } ?? []
        if let next, settings[next].map(decision.needsReset) == true { warnings.append("the binlog files of \(next) would be deleted") }
        if let server = next.flatMap({ settings[$0] }), let reason = decision.reasonInRows(of: server) {
            warnings.append("\(server.name) would be promoted although \(reason)")
        }
        if let next, let reason = decision.accountAccess.reasonToAvoid(next) {
            warnings.append("\(next) would be promoted although \(reason)")
        }
        if let next, decision.isFarFromVotes(next), let region = settings.regions.region(of: next) {
            let voters = settings.regions.members(in: region, of: cluster.membership).map(\.name)
            if (1...2).contains(voters.count) {
                warnings.append("only \(voters.joined(separator: " and ")) would vote, so all commits block if one node fails in \(region)")
            }
        }
        if let next, !isForced, decision.mustCatchUp(next) {
            warnings.append("\(next) would first have to catch up, and flow control may throttle writes until then")
        }
        return FailoverPlan(next: next, refusal: refusal, servers: servers, warning: warnings.joined(separator: "; ").nonEmpty)
    }

    /// Whether maintenance prevents a failover: that of the cluster, of the primary, or of all servers that could be promoted.
    var isFailoverInMaintenance: Bool {
        guard let primary = settings.openPrimary else { return false }
        if settings.maintenanceOfPrimary(at: view.now) != nil { return true }
        let others = settings.servers.filter { $0.name != primary.name && $0.priority > 0 }
        return !others.isEmpty && others.allSatisfy { view.maintenance(of: $0.name) != nil }
    }
}

extension FailoverSettings {
    /// The maintenance periods that have not expired at `now`, in seconds since 1970.
    package func maintenanceStatuses(at now: UInt64) -> [MaintenanceStatus] {
        maintenance.filter { now < $0.until }.map {
            MaintenanceStatus(
                server: $0.server.nonEmpty, since: UnixTime.text($0.since), until: UnixTime.text($0.until),
                secondsLeft: $0.until - now, reason: $0.reason, by: $0.author.nonEmpty)
        }
    }
}
