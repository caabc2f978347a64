import ClusterAPI
import Common
import LogFormat
import NIOCore
import NodeConsensus
import NodeFailover

/// Which members reach the registered MySQL servers, and which one should lead because of that.
extension ClusterView: PrimaryWitnesses {
    /// Whether a majority of the voters gets no sign of life from a server, and no voter that could lead gets one. The word of another voter would keep a
    /// primary from which nobody can pull.
    ///
    /// A member that cannot decrypt the server's password does not count. If this node is such a member, the answer is no: as the leader, it would
    /// not know whether commits can be lost.
    package func isSilent(_ server: String) -> Bool {
        let voters = membership.members.filter { $0.role != .learner }
        let reaching = voters.filter { isReachable($0) && report(of: $0)?.cannotAsk(server) != true && !isSilent(server, for: $0) }
        return !own.cannotAsk(server) && isSilentForMost(server) && !reaching.contains(where: couldLead)
    }

    package func isRefusing(_ server: String) -> Bool {
        let voters = membership.members.filter { $0.role != .learner }
        let asking = voters.filter { isReachable($0) && report(of: $0)?.cannotAsk(server) != true }
        let others = asking.filter { report(of: $0)?.failover.refusing?.contains(server) != true }
        return !own.cannotAsk(server) && 2 * (asking.count - others.count) > voters.count && others.allSatisfy { isSilent(server, for: $0) }
    }

    /// Whether a majority of the voters gets no sign of life from a server.
    func isSilentForMost(_ server: String) -> Bool {
        let voters = membership.members.filter { $0.role != .learner }
        return 2 * voters.count { isReachable($0) && isSilent(server, for: $0) } > voters.count
    }

    private func isSilent(_ server: String, for member: Member) -> Bool { report(of: member)?.failover.silent.contains(server) == true }

    /// Only such a member gets leadership.
    private func isSteady(_ member: Member) -> Bool { heard[memberID(member)]?.isSteady(now) ?? false }

    /// Whether this node could transfer leadership to a member that it hears, at the latest when that ``isSteady(_:)`` again, and that member
    /// could store events. A node beside the primary still reaches it while their machine's link flaps. It must not keep that primary.
    private func couldLead(_ member: Member) -> Bool {
        isSelf(member)
            || isSound(member) && heard[memberID(member)]?.isFlapping(now) == false && !unreached.contains(memberID(member))
                && report(of: member)?.needs.isDiskLow == false
    }

    /// A member that has sent no report for this long, in seconds, has missed two. Its replicas are moved before their own time limit is over,
    /// because MySQL cannot stop a replica at once while that tries to connect.
    private static let lostSeconds = 2.2

    package var sources: ReplicaSources {
        var (serving, lost): ([HostPort], Set<HostPort>) = ([], [])
        for member in membership.members.filter(isSelf) + membership.members.filter({ !isSelf($0) }) {
            guard let address = HostPort(parsing: report(of: member)?.mysql ?? member.mysqlAddress) else { continue }
            if unreached.contains(memberID(member)) || silentSeconds(member) ?? 0 > Self.lostSeconds {
                lost.insert(address)
            } else if isReachable(member) {
                serving.append(address)
            }
        }
        let known = membership.members.compactMap { HostPort(parsing: report(of: $0)?.mysql ?? $0.mysqlAddress) }
        // Several nodes may have one address, for example that of a load balancer.
        let all = (serving + known).reduce(into: [HostPort]()) { if !$0.contains($1) { $0.append($1) } }
        return ReplicaSources(serving: serving, lost: lost.subtracting(serving), all: known.count == membership.members.count ? all : [])
    }

    /// The time since a server's last sign of life to any voter, in seconds. The old report of a voter that cannot be reached counts, too.
    package func quietSeconds(of server: String) -> Double {
        membership.members.filter { $0.role != .learner && (!isReachable($0) || couldLead($0)) }.compactMap { member in
            report(of: member)?.failover.quietSeconds?[server].map { $0 + (silentSeconds(member) ?? 0) }
        }.min() ?? 0
    }

    /// What the members have last seen at the primary, the newest answer first.
    private func sightings(of primary: String) -> [FailoverReport.Primary] {
        membership.members.compactMap { member in
            guard var seen = report(of: member)?.failover.primary, seen.name == primary else { return nil }
            seen.ageSeconds += silentSeconds(member) ?? 0
            seen.shutdown?.ageSeconds += silentSeconds(member) ?? 0
            seen.isWritable = seen.isWritable && isReachable(member)
            return seen
        }.sorted { $0.ageSeconds < $1.ageSeconds }
    }

    /// Why the cluster may lack commits that the primary has reported; nil if its last answer to any member shows no reason.
    ///
    /// - Parameter log: every committed transaction.
    package func lossRisk(about primary: String, log: GTIDSet) -> String? {
        guard let seen = sightings(of: primary).first else { return "it has not responded to any node since the nodes started" }
        // While commits wait for the cluster, the server executes no transaction before the log has it.
        let isStored = (try? GTIDSet(parsing: seen.unstored))?.isSubset(of: log) == true
        return seen.lossRisk ?? shutdownRisk(about: primary, answeredAgo: seen.ageSeconds)
            ?? (isStored ? nil : "it has committed transactions that the cluster does not have")
    }

    /// A report that was under way for a while looks newer than it is. So only an answer that is this many seconds newer than a shutdown is
    /// from the next run.
    private static let restartSeconds = 2.0

    /// Nil unless a member has seen a shutdown through which the leader's dump has not lasted.
    ///
    /// - Parameter answeredAgo: the age of the newest answer to any member, in seconds.
    private func shutdownRisk(about primary: String, answeredAgo: Double) -> String? {
        let isShutDown = sightings(of: primary).contains { $0.shutdown?.ageSeconds ?? .infinity < answeredAgo + Self.restartSeconds }
        let isAcknowledged = failover.primary.map { $0.name == primary && $0.shutdown?.isAcknowledged == true } ?? false
        return isShutDown && !isAcknowledged ? FailoverReport.Shutdown.risk : nil
    }

    package func timeOfLastAnswer(of primary: String) -> UInt64? { sightings(of: primary).compactMap(\.answeredAt).first }

    /// Whether a member has just seen that clients can commit at the primary.
    package func isWritable(_ primary: String) -> Bool { sightings(of: primary).contains(where: \.isWritable) }

    /// The members that get a sign of life from a server.
    func members(reaching server: String) -> [String] {
        membership.members.filter { member in
            guard isReachable(member), let report = report(of: member) else { return false }
            return !report.failover.silent.contains(server) && !report.cannotAsk(server)
        }.map(\.name)
    }

    /// The largest difference, in seconds, between the last signs of life that two nodes get from a server that dies. Each node asks once a second.
    private static let maxSignDifference = 1.5

    /// Other voters that have got a sign of life from a server after this node's last one. Those that could pull from it at once come first.
    package func voters(reaching server: String) -> [Member] {
        guard let own = own.failover.quietSeconds?[server] else { return [] }
        let voters = membership.members.filter { member in
            guard member.role == .voter, !isSelf(member), couldLead(member), isSteady(member), let heard = heard[memberID(member)],
                !heard.report.failover.silent.contains(server), let quiet = heard.report.failover.quietSeconds?[server]
            else { return false }
            return quiet + Double((now - heard.at).nanoseconds) / 1e9 < own - Self.maxSignDifference
        }
        return voters.filter { report(of: $0)?.canPull == true } + voters.filter { report(of: $0)?.canPull != true }
    }

    /// What the leader reports about the change of the primary.
    var failover: FailoverReport { leaderReport?.failover ?? FailoverReport() }

    /// Whether the cluster may have another primary than the open one in this node's log.
    func mayHaveMissedChange(from primary: String?) -> Bool {
        guard let leaderReport else { return true }
        guard leader == own.name else { return leaderReport.failover.primary?.name != primary }
        // A leader that was paused believes that it still leads.
        let voters = membership.members.filter { $0.role != .learner }
        return 2 * voters.count { isReachable($0) && report(of: $0)?.term ?? 0 <= own.term } <= voters.count
    }

    // MARK: - The preferred leader

    /// Other voters that could pull from a semi-synchronous primary at once.
    package var pullers: [Member] {
        membership.members.filter { $0.role == .voter && !isSelf($0) && isSound($0) && isSteady($0) && report(of: $0)?.canPull == true }
    }

    /// The voter that should lead instead of this node; nil if none is better. One that reaches more of the registered servers is better, then one
    /// with a higher priority, and then one in the primary's zone: each commit goes to the leader and back.
    ///
    /// While clients of a semi-synchronous primary wait for the cluster, a member that cannot pull is left out. So is one that does not reach a
    /// registered server which this node reaches. Otherwise they would get leadership back again and again.
    ///
    /// - Parameter primaryZone: empty if it is not known.
    package func preferredLeader(primaryZone: String = "") -> Member? {
        let silent = own.failover.silent
        let reachingMore = silent.flatMap(voters).map(\.name)
        func rank(_ report: ClusterReport) -> (Int, Int, Int) {
            (reachingMore.contains(report.name) && report.priority > 0 ? 1 : 0, report.priority, report.zone == primaryZone ? 1 : 0)
        }
        let better = membership.members.compactMap { member -> (member: Member, rank: (Int, Int, Int))? in
            guard member.role == .voter, !isSelf(member), isReachable(member), isSteady(member), let report = report(of: member),
                !own.upstream.semiSync || report.canPull, Set(report.failover.silent).isSubset(of: silent),
                rank(report) > rank(own)
            else { return nil }
            return (member, rank(report))
        }
        return better.max { $0.rank < $1.rank }?.member
    }

    /// A sentence about the zone without which no majority is left; nil if there is none, or if everything is in one zone.
    ///
    /// - Parameter serverZones: those of the registered servers.
    func zoneWarning(serverZones: [String]) -> String? {
        let voters = membership.members.filter { $0.role != .learner }
        let byZone = Dictionary(grouping: voters) { report(of: $0)?.zone ?? "" }.filter { !$0.key.isEmpty }
        guard voters.count > 1, Set(byZone.keys).union(serverZones.filter { !$0.isEmpty }).count > 1,
            let (zone, members) = byZone.filter({ 2 * $0.value.count >= voters.count }).min(by: { $0.key < $1.key })
        else { return nil }
        return "zone \(zone) has \(members.count) of the \(voters.count) voters (\(members.map(\.name).joined(separator: ", "))); "
            + "if that zone fails, the cluster loses quorum: commits block and failover is not possible"
    }
}
