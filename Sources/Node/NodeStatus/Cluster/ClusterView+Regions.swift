import ClusterAPI
import LogFormat
import NIOCore
import NodeConsensus

/// What the members' reports show about the two regions: what the standby region lacks, and whether it could take over.
extension ClusterView {
    /// `region_behind` fires at this age of the oldest missing commit, in seconds.
    static let maxLossSeconds: Double = 60
    /// A node of the standby region is current if it had the whole log this recently, in seconds. The members report once a second.
    private static let currentSeconds: Double = 3

    package var votingRegion: String? { regions.voting(in: membership) }

    var regionsAnswer: RegionsAnswer? {
        regions.isEmpty ? nil : RegionsAnswer(regions, voting: votingRegion, lossSeconds: leaderReport?.regionLossSeconds)
    }

    /// Whether a member of the standby region still copies older parts of the log.
    func isBehind(_ member: Member) -> Bool {
        regions.standby(in: membership).contains(member) && report(of: member)?.standby?.logAgeSeconds ?? .infinity > Self.currentSeconds
    }

    /// The time since the last report from any node of a region, in seconds; nil if none has reported.
    package func silentSeconds(of region: String) -> Double? {
        regions.members(in: region, of: membership).compactMap(reportAgeSeconds).min()
    }

    /// Whether a node of the standby region should keep its readers while it has no leader. It should if the link is down, because they have
    /// no better node then. It should not if only this node is cut off.
    package var keepsReadersWithoutLeader: Bool {
        let standby = regions.standby(in: membership)
        let neighbours = standby.filter { !isSelf($0) }
        guard neighbours.count < standby.count else { return false }
        return neighbours.isEmpty || neighbours.contains(where: isReachable) && neighbours.allSatisfy { !isReachable($0) || isBehind($0) }
    }

    /// Whether the nodes of a region have all votes, and enough of them run to elect a leader. This node may have missed a move of the votes,
    /// so each one's own report counts.
    package func hasQuorum(in region: String) -> Bool {
        votingRegion == region && isQuorum(membership.voters.count { isReachable($0) && report(of: $0)?.role != .learner })
    }

    /// Why the votes must not move to a region, as a clause; nil if a quorum of its nodes could lead.
    ///
    /// - Parameter server: the primary, or the next one; nil if none is registered.
    package func reasonNotToMoveVotes(to region: String, for server: String?) -> String? {
        let nodes = regions.members(in: region, of: membership)
        let reasons = nodes.compactMap { node in reasonNotToLead(node, beside: server).map { "\(node.name) \($0)" } }
        return nodes.isEmpty ? "it has no node" : 2 * reasons.count < nodes.count ? nil : reasons.joined(separator: "; ")
    }

    private func reasonNotToLead(_ member: Member, beside server: String?) -> String? {
        guard isReachable(member), !unreached.contains(memberID(member)), let report = report(of: member) else { return "is not reachable" }
        if received[memberID(member)]?.isFlapping(now) == true { return "has an unreliable link" }
        if !isSound(member) { return "has a damaged log" }
        if isBehind(member) { return "has not caught up with the cluster log" }
        if report.needs.isDiskLow { return "is low on disk space" }
        if let server, !members(reaching: server).contains(member.name) { return "cannot reach \(server)" }
        return upstream.semiSync && !report.canPull && member.name != leader ? "has not logged in to the primary" : nil
    }

    /// The hint of `no_leader` if it depends on the regions; nil if the usual one applies.
    var regionHint: String? {
        guard let primaryRegion, let region = regions.region(of: own.name) else { return nil }
        let command = "kingbus-ctl failover --region-lost --to SERVER"
        guard votingRegion == primaryRegion, regions.move == nil else {
            return "The votes were moving between the regions, so a leader may need both. Restore the link, and start all nodes. "
                + "If the other region is lost, run \(command), with a server in \(region). "
                + "Check that first: if it is only cut off, it may have finished the move, and confirm commits."
        }
        guard region != primaryRegion else { return nil }
        return "Only the nodes in region \(primaryRegion) vote; check them, and the link. "
            + "If that region is lost, run \(command), with a server in \(region)."
    }

    // MARK: - Alerts

    /// - Parameters:
    ///   - primary: nil during a change of the primary.
    ///   - proxies: the proxies that have followed the cluster for some time.
    func regionAlerts(primary: String?, proxies: [String]) -> [AlertAnswer] {
        guard leader != nil else { return [] }
        if let alert = primary.flatMap(votesAlert) { return [alert] }
        guard let voting = votingRegion, let standby = regions.other(than: voting) else { return [] }
        return [behindAlert(standby, of: voting), aloneAlert(voting, beside: standby)].compactMap(\.self)
            + proxyAlerts(proxies, in: standby)
    }

    private func votesAlert(for primary: String) -> AlertAnswer? {
        guard regions.move == nil, let region = primaryRegion, region != votingRegion,
            let reason = reasonNotToMoveVotes(to: region, for: primary)
        else { return nil }
        return AlertAnswer(
            code: .regionBehind, subject: AlertSubject.cluster,
            message: "commits on \(primary) wait for the other region, because region \(region) cannot take over the votes: \(reason)",
            hint: "Repair or add the nodes in \(region); the votes then move there. Or switch over to a server in the other region.")
    }

    private func behindAlert(_ standby: String, of voting: String) -> AlertAnswer? {
        guard !regions.standby(in: membership).isEmpty else {
            return AlertAnswer(
                code: .regionBehind, subject: AlertSubject.cluster,
                message: "region \(standby) has no node, so it could not continue if region \(voting) were lost",
                hint: "Its former nodes join by themselves when they return. Add a new node with kingbus-ctl apply.")
        }
        guard let seconds = leaderReport?.regionLossSeconds, seconds >= Self.maxLossSeconds else { return nil }
        return AlertAnswer(
            code: .regionBehind, subject: AlertSubject.cluster,
            message: "region \(standby) lacks the commits of the last \(Int(seconds)) s, which a loss of region \(voting) would cost",
            hint: "Check the nodes in \(standby), and the link between the regions. Commits do not wait for it.")
    }

    private func aloneAlert(_ voting: String, beside standby: String) -> AlertAnswer? {
        let voters = membership.voters.map(\.name)
        guard voters.count < 3, regions.standby(in: membership).count > voters.count else { return nil }
        return AlertAnswer(
            code: .regionAlone, subject: AlertSubject.cluster,
            message: "only \(voters.joined(separator: " and ")) in region \(voting) can vote, so all commits block if one node fails there",
            hint: "Move back with kingbus-ctl switchover --to a server in \(standby), or add nodes in \(voting) until it has three.")
    }

    private func proxyAlerts(_ proxies: [String], in standby: String) -> [AlertAnswer] {
        let nodes = regions.standby(in: membership)
        // A proxy needs a moment to find a node that has just started or returned.
        let steady = nodes.filter { received[memberID($0)]?.since.map { now - $0 > KnownProxies.pollTimeout } != false }
        let polled = steady.filter(isReachable).compactMap { report(of: $0)?.standby?.proxies }
        guard !nodes.isEmpty, polled.count == nodes.count else { return [] }
        return Set(proxies).subtracting(polled.joined()).sorted().map { name in
            AlertAnswer(
                code: .regionBehind, subject: name,
                message: "the proxy \(name) polls no node in region \(standby), so it could not follow a move to that region",
                hint: "Install the latest client.bundle on its host, and check that it can reach the admin ports in \(standby).")
        }
    }
}
