import ClusterAPI
import Common
import LogFormat
import NIOCore
import NodeConsensus
import NodeFailover

/// Combines what all members have observed at the registered MySQL servers. Each node polls the servers itself, and reports the results.
/// The leader uses the combination to distinguish a failed primary from a problem of its own network, to judge whether a failover could
/// lose commits, and to find a member that would be a better leader.
extension ClusterView: PrimaryWitnesses {
    /// Whether a quorum of the voters cannot reach a server, and no voter that could lead reaches it. Contact with any other voter does not
    /// count: it would prevent the failover of a primary from which no leader can replicate. A member that cannot decrypt the server's
    /// password does not count. If this node is such a member, the result is false: as the leader, it would not know whether commits can be
    /// lost.
    package func isUnreachable(_ server: String) -> Bool {
        let reaching = pollingVoters(of: server).filter { !isUnreachable(server, from: $0) && !isGone($0, withHostOf: server) }
        return !own.cannotPoll(server) && isUnreachableForQuorum(server) && !reaching.contains(where: couldLead)
    }

    /// Whether the server's host refuses the connections of a quorum of the voters, and the remaining voters that poll it cannot reach it
    /// either. That is how a crash of MySQL looks, so the failover can start sooner.
    package func isRefusing(_ server: String) -> Bool {
        let polling = pollingVoters(of: server)
        let others = polling.filter { report(of: $0)?.failover.refusing.contains(server) != true }
        return !own.cannotPoll(server) && isQuorum(polling.count - others.count) && others.allSatisfy { isUnreachable(server, from: $0) }
    }

    package func isHostSilent(_ server: String) -> Bool { own.failover.silentHosts?[server] != nil }

    /// Whether a member has sent no report since a server's host became silent, as a node on that host does. Its last report still counts
    /// as fresh, but its contact with the server is from before the failure.
    private func isGone(_ member: Member, withHostOf server: String) -> Bool {
        own.failover.silentHosts?[server].map { reportAgeSeconds(member) ?? 0 > $0 } ?? false
    }

    private func pollingVoters(of server: String) -> [Member] {
        membership.voters.filter { isReachable($0) && report(of: $0)?.cannotPoll(server) != true }
    }

    /// Whether a quorum of the voters reports that it cannot reach a server.
    func isUnreachableForQuorum(_ server: String) -> Bool {
        isQuorum(membership.voters.count { isReachable($0) && isUnreachable(server, from: $0) })
    }

    private func isUnreachable(_ server: String, from member: Member) -> Bool {
        report(of: member)?.failover.silent.contains(server) == true
    }

    /// Whether a member's reports have been on time for some seconds. Leadership is transferred only to such a member.
    private func isSteady(_ member: Member) -> Bool { received[memberID(member)]?.isSteady(now) ?? false }

    /// Whether a member could store events, and this node could transfer leadership to it, at the latest once it ``isSteady(_:)`` again. A
    /// member with a flapping link could not. A node on the primary's host still reaches the primary while that host's link flaps, and must
    /// not prevent the failover.
    private func couldLead(_ member: Member) -> Bool {
        isSelf(member)
            || isSound(member) && received[memberID(member)]?.isFlapping(now) == false && !unreached.contains(memberID(member))
                && report(of: member)?.needs.isDiskLow == false
    }

    /// A member that has sent no report for this long has missed two, and the leader moves its replicas to other nodes. That must happen
    /// before the replicas time out themselves, because MySQL cannot stop a replica immediately while it tries to connect.
    private static let lostSeconds = 2.2

    /// The MySQL ports of the nodes that can serve replicas, this node's first, and those of the nodes that are lost.
    package var sources: ReplicaSources {
        var serving: [HostPort] = []
        var lost: Set<HostPort> = []
        var (places, behind): ([HostPort: String], Set<HostPort>) = ([:], [])
        // A candidate cannot catch up from a node that has failed together with the primary, and writers wait for it.
        let failed = (own.failover.silentHosts ?? [:]).keys.filter { isUnreachable($0) }
        for member in membership.members.filter(isSelf) + membership.members.filter({ !isSelf($0) }) {
            guard let address = HostPort(parsing: report(of: member)?.mysql ?? member.mysqlAddress) else { continue }
            places[address] = regions.region(of: member.name)
            if isBehind(member) { behind.insert(address) }
            let hasFailed = failed.contains { isGone(member, withHostOf: $0) }
            if hasFailed || unreached.contains(memberID(member)) || reportAgeSeconds(member) ?? 0 > Self.lostSeconds {
                lost.insert(address)
            } else if isReachable(member) {
                serving.append(address)
            }
        }
        let known = membership.members.compactMap { HostPort(parsing: report(of: $0)?.mysql ?? $0.mysqlAddress) }
        // Several nodes may have one address, for example that of a load balancer.
        let all = (serving + known).reduce(into: [HostPort]()) { if !$0.contains($1) { $0.append($1) } }
        var sources = ReplicaSources(
            serving: serving, lost: lost.subtracting(serving), all: known.count == membership.members.count ? all : [])
        (sources.regions, sources.behind) = (places, behind)
        return sources
    }

    /// The seconds since any voter had contact with a server. An unreachable voter counts; a reachable one only if it could lead.
    package func quietSeconds(of server: String) -> Double {
        membership.voters.filter { !isReachable($0) || couldLead($0) }.compactMap { member in
            report(of: member)?.failover.quietSeconds[server].map { $0 + (reportAgeSeconds(member) ?? 0) }
        }.min() ?? 0
    }

    /// The primary's last response to each member, the newest first. The ages include the age of the member's report.
    private func lastResponses(of primary: String) -> [FailoverReport.Primary] {
        membership.members.compactMap { member in
            guard var seen = report(of: member)?.failover.primary, seen.name == primary else { return nil }
            seen.ageSeconds += reportAgeSeconds(member) ?? 0
            seen.shutdown?.ageSeconds += reportAgeSeconds(member) ?? 0
            seen.isWritable = seen.isWritable && isReachable(member)
            return seen
        }.sorted { $0.ageSeconds < $1.ageSeconds }
    }

    /// Why the cluster may lack commits that the primary has confirmed; nil if its newest response to any member shows no reason.
    /// - Parameter log: every committed transaction.
    package func lossRisk(about primary: String, log: GTIDSet) -> String? {
        guard let seen = lastResponses(of: primary).first else { return "it has not responded to any node since the nodes started" }
        // While commits wait for the cluster, the server executes no transaction before the log has it.
        let isStored = (try? GTIDSet(parsing: seen.unstored))?.isSubset(of: log) == true
        return seen.lossRisk ?? shutdownRisk(about: primary, newestResponseAge: seen.ageSeconds)
            ?? (isStored ? nil : "it has committed transactions that the cluster does not have")
    }

    /// A response proves that the primary has restarted only if it is this much newer than the shutdown. The margin is needed because a
    /// report that was delayed in transit makes a response look newer than it is.
    private static let restartSeconds = 2.0

    /// The loss risk of a clean shutdown; nil if there is none. If MySQL shuts down with no binlog dump connected, it confirms all commits
    /// that wait for an ACK. So commits may be lost if a member has seen a shutdown, the primary has not responded since, and the leader's
    /// dump did not stay connected throughout.
    private func shutdownRisk(about primary: String, newestResponseAge age: Double) -> String? {
        let isShutDown = lastResponses(of: primary).contains { $0.shutdown?.ageSeconds ?? .infinity < age + Self.restartSeconds }
        let isAcknowledged = failover.primary.map { $0.name == primary && $0.shutdown?.isAcknowledged == true } ?? false
        return isShutDown && !isAcknowledged ? FailoverReport.Shutdown.risk : nil
    }

    package func timeOfLastResponse(of primary: String) -> UInt64? { lastResponses(of: primary).compactMap(\.answeredAt).first }

    /// Whether a member has just seen that clients can commit on the primary.
    package func isWritable(_ primary: String) -> Bool { lastResponses(of: primary).contains(where: \.isWritable) }

    /// The names of the reachable members that have contact with a server.
    func members(reaching server: String) -> [String] {
        reachableMembers.filter { report(of: $0)?.cannotPoll(server) == false && !isUnreachable(server, from: $0) }.map(\.name)
    }

    /// If a server dies, the last contacts of two nodes differ by at most this many seconds, because each node polls once a second.
    private static let maxContactDifference = 1.5

    /// The other voters that could lead, and have had contact with a server clearly after this node's last contact. That shows that the
    /// server is running, and only this node has lost it. Voters with a standby connection come first.
    package func voters(reaching server: String) -> [Member] {
        guard let own = own.failover.quietSeconds[server] else { return [] }
        let voters = membership.members.filter { member in
            guard member.role == .voter, !isSelf(member), couldLead(member), isSteady(member), let last = received[memberID(member)],
                !last.report.failover.silent.contains(server), let quiet = last.report.failover.quietSeconds[server]
            else { return false }
            return quiet + Double((now - last.at).nanoseconds) / 1e9 < own - Self.maxContactDifference
        }
        return voters.filter { report(of: $0)?.canPull == true } + voters.filter { report(of: $0)?.canPull != true }
    }

    /// What the leader reports about the servers and a running failover; empty if there is no report from a leader.
    var failover: FailoverReport { leaderReport?.failover ?? FailoverReport() }

    /// Whether this node may have missed a failover, so that the cluster has another primary than the one in this node's log.
    func mayHaveMissedChange(from primary: String?) -> Bool {
        guard let leaderReport else { return true }
        guard leader == own.name else { return leaderReport.failover.primary?.name != primary }
        // A leader that was paused still believes that it leads. It can be sure only if a quorum has recently reported no newer term.
        return !isQuorum(membership.voters.count { isReachable($0) && report(of: $0)?.term ?? 0 <= own.term })
    }

    /// The other voters that could replicate from a semi-sync primary immediately if they became the leader.
    package var votersWithStandby: [Member] {
        membership.members.filter { $0.role == .voter && !isSelf($0) && isSound($0) && isSteady($0) && report(of: $0)?.canPull == true }
    }

    /// The voter that should lead instead of this node; nil if none is better. The criteria, in order:
    ///
    /// 1. It reaches a registered server that this node does not reach, and its priority is not 0.
    /// 2. It has a higher `--leader-priority`.
    /// 3. It is in the primary's zone, which shortens each commit's round trip to the leader.
    ///
    /// Two kinds of members are left out: a member without a standby connection while the primary uses semi-sync, and a member that cannot
    /// reach a server which this node reaches. Such a member would give leadership up, and get it back again and again.
    package func preferredLeader(primaryZone: String = "") -> Member? {
        // The nodes find the other region's servers at different moments after a failure of the link.
        func silent(in report: ClusterReport) -> [String] { report.failover.silent.filter { regions.region(of: $0) == votingRegion } }
        let unreachable = silent(in: own)
        let reachingMore = unreachable.flatMap(voters).map(\.name)
        func rank(_ report: ClusterReport) -> (Int, Int, Int) {
            (reachingMore.contains(report.name) && report.priority > 0 ? 1 : 0, report.priority, report.zone == primaryZone ? 1 : 0)
        }
        let better = membership.members.compactMap { member -> (member: Member, rank: (Int, Int, Int))? in
            guard member.role == .voter, !isSelf(member), isReachable(member), isSteady(member), let report = report(of: member),
                !own.upstream.semiSync || report.canPull, Set(silent(in: report)).isSubset(of: unreachable), rank(report) > rank(own)
            else { return nil }
            return (member, rank(report))
        }
        return better.max { $0.rank < $1.rank }?.member
    }

    /// The warning about a zone whose failure would leave no quorum; nil if there is no such zone, if everything is in one zone, or
    /// if the operator has chosen that with regions.
    func zoneWarning(serverZones: [String]) -> String? {
        let voters = membership.voters
        let byZone = Dictionary(grouping: voters) { report(of: $0)?.zone ?? "" }.filter { !$0.key.isEmpty }
        guard regions.isEmpty, voters.count > 1, Set(byZone.keys).union(serverZones.filter { !$0.isEmpty }).count > 1,
            let (zone, members) = byZone.filter({ 2 * $0.value.count >= voters.count }).min(by: { $0.key < $1.key })
        else { return nil }
        return "zone \(zone) has \(members.count) of the \(voters.count) voters (\(members.map(\.name).joined(separator: ", "))); "
            + "if that zone fails, the cluster loses quorum: commits block and failover is not possible"
    }
}
