import ClusterAPI
import Common
import LogFormat
import NIOCore
import NodeConsensus
import NodeFailover
import NodePeers
import Raft

/// The cluster as one node sees it, from its own state and the other members' reports.
package struct ClusterView: PrimaryWitnesses, Sendable {
    /// The report that this node would send now.
    var own: ClusterReport
    package var membership: Membership
    /// The level of the cluster's log.
    var featureLevel: FeatureLevel
    /// Nil if no leader is known.
    var leader: String?
    var heard: [MemberID: ClusterReports.Heard]
    /// Members that refuse this node's connections, and why.
    var refusals: [(name: String, code: String, message: String)]
    var now: NIODeadline

    // MARK: - Members

    var members: [MemberStatus] {
        let matches = leaderReport?.matches ?? [:]
        return membership.members.map { member in
            let report = report(of: member)
            return MemberStatus(
                name: member.name, role: role(of: member), reachable: isReachable(member), matchIndex: matches[member.name],
                appliedIndex: report?.appliedIndex, peer: report?.peer ?? member.peerAddress, mysql: report?.mysql ?? member.mysqlAddress,
                admin: report?.admin ?? member.adminAddress, diskFreeBytes: report?.diskFreeBytes, version: report?.version,
                featureLevel: report.map { $0.featureLevel ?? FeatureLevel.one.rawValue }, silentSeconds: silentSeconds(member),
                diskStalledSeconds: report?.diskStalledSeconds)
        }
    }

    private func silentSeconds(_ member: Member) -> Double? {
        isSelf(member) ? 0 : heard[memberID(member)].map { Double((now - $0.at).nanoseconds / 1_000_000) / 1000 }
    }

    package var membersAnswer: MembersAnswer { MembersAnswer(members: members, featureLevel: featureLevel.rawValue) }

    /// Why not all members support a level, as phrases: "n3 runs 0.1.0".
    package func obstacles(to level: FeatureLevel) -> [String] {
        membership.members.compactMap { member in
            if let report = report(of: member), report.supportedLevel < level { return "\(member.name) runs \(report.version)" }
            return isReachable(member) ? nil : "\(member.name) is not reachable"
        }
    }

    package func isReachable(_ member: Member) -> Bool { isSelf(member) || heard[memberID(member)]?.isFresh(now) ?? false }

    /// Whether a member is reachable and has not reported any damage to its log.
    package func isSound(_ member: Member) -> Bool {
        isReachable(member) && report(of: member)?.alerts.contains { $0.has(.segmentDamaged) } == false
    }

    private func isSelf(_ member: Member) -> Bool { member.name == own.name && member.incarnation == own.incarnation }

    /// The last report, even if it is old: the member's addresses and its last entry are still useful.
    private func report(of member: Member) -> ClusterReport? { isSelf(member) ? own : heard[memberID(member)]?.report }

    private func role(of member: Member) -> MemberStatus.Role {
        if member.name == leader { return .leader }
        if member.role == .learner { return .learner }
        let isCandidate = isReachable(member) && report(of: member)?.role == .candidate
        return isCandidate ? .candidate : .follower
    }

    // MARK: - The leader's report

    /// Nil if there is no leader, or it has not reported yet that it leads.
    private var leaderReport: ClusterReport? {
        guard let leader, let member = membership.members.first(where: { $0.name == leader }), isReachable(member),
            let report = report(of: member), report.role == .leader
        else { return nil }
        return report
    }

    /// The upstream, as the leader reports it.
    package var upstream: UpstreamStatusAnswer {
        if let leaderReport { return leaderReport.upstream }
        return UpstreamStatusAnswer(
            state: leader == nil ? .stopped : .connecting, host: nil, port: nil,
            reason: leader.map { "the leader \($0) has not sent a report yet" } ?? "there is no leader", semiSync: false,
            missingGTIDSet: "", errantGTIDSet: "", lagBytes: nil, lagSeconds: nil)
    }

    /// The replicas of all nodes, in the order of the members.
    package var replicas: [ReplicaStatus] {
        membership.members.filter(isReachable).flatMap { report(of: $0)?.replicas ?? [] }
    }

    /// Readers that a node has refused and no node serves now, the newest first.
    var refused: [RefusedReader] {
        let served = replicas
        return membership.members.filter(isReachable).flatMap { report(of: $0)?.refused ?? [] }
            .filter { reader in !served.contains(where: reader.isSame) }
            .sorted { $0.last > $1.last }
    }

    /// Whether so many other voters lack disk space that nothing could be committed, even if this node has space.
    package var isFullElsewhere: Bool {
        let voters = membership.members.filter { $0.role != .learner && isReachable($0) }
        let full = voters.filter { !isSelf($0) && report(of: $0)?.needs.isDiskLow == true }
        return !full.isEmpty && 2 * (voters.count - full.count) <= membership.members.count { $0.role != .learner }
    }

    // MARK: - The registered MySQL servers

    /// Whether a majority of the voters gets no sign of life from a server, and no voter that can be reached gets one.
    ///
    /// A member that cannot decrypt the server's password does not count. If this node is such a member, the answer is no: as the leader, it would
    /// not know whether commits can be lost.
    package func isSilent(_ server: String) -> Bool {
        let voters = membership.members.filter { $0.role != .learner }
        let reports = voters.filter(isReachable).map(report).filter { $0?.cannotAsk(server) != true }
        return !own.cannotAsk(server) && 2 * reports.count > voters.count
            && reports.allSatisfy { $0?.failover?.silent.contains(server) == true }
    }

    /// The time since a server's last sign of life to any voter, in seconds. The old report of a voter that cannot be reached counts, too.
    package func quietSeconds(of server: String) -> Double {
        membership.members.filter { $0.role != .learner }.compactMap { member in
            report(of: member)?.failover?.quietSeconds?[server].map { $0 + (silentSeconds(member) ?? 0) }
        }.min() ?? 0
    }

    /// What the members have last seen at the primary, the newest answer first.
    private func sightings(of primary: String) -> [FailoverReport.Primary] {
        membership.members.compactMap { member in
            guard var seen = report(of: member)?.failover?.primary, seen.name == primary else { return nil }
            seen.ageSeconds += silentSeconds(member) ?? 0
            seen.isWritable = seen.isWritable && isReachable(member)
            return seen
        }.sorted { $0.ageSeconds < $1.ageSeconds }
    }

    /// Why the cluster may lack commits that the primary has reported; nil if its last answer to any member shows no reason.
    ///
    /// - Parameter log: every committed transaction.
    package func lossRisk(about primary: String, log: GTIDSet) -> String? {
        guard let seen = sightings(of: primary).first else { return "it has not answered any node since the nodes started" }
        // While commits wait for the cluster, the server executes no transaction before the log has it.
        let isStored = (try? GTIDSet(parsing: seen.unstored))?.isSubset(of: log) == true
        return seen.lossRisk ?? (isStored ? nil : "it has committed transactions that the cluster does not have")
    }

    /// Whether a member has just seen that clients can commit at the primary.
    package func isWritable(_ primary: String) -> Bool { sightings(of: primary).contains(where: \.isWritable) }

    /// The members that get a sign of life from a server.
    func members(reaching server: String) -> [String] {
        membership.members.filter { member in
            guard isReachable(member), let report = report(of: member), let failover = report.failover else { return false }
            return !failover.silent.contains(server) && !report.cannotAsk(server)
        }.map(\.name)
    }

    /// The largest difference, in seconds, between the last signs of life that two nodes get from a server that dies. Each node asks once a second.
    private static let maxSignDifference = 1.5

    /// Other voters that have got a sign of life from a server after this node's last one. Those that could pull from it at once come first.
    package func voters(reaching server: String) -> [Member] {
        guard let own = own.failover?.quietSeconds?[server] else { return [] }
        let voters = membership.members.filter { member in
            guard member.role == .voter, !isSelf(member), isSound(member), let heard = heard[memberID(member)],
                !heard.report.needs.isDiskLow, let failover = heard.report.failover, !failover.silent.contains(server),
                let quiet = failover.quietSeconds?[server]
            else { return false }
            return quiet + Double((now - heard.at).nanoseconds) / 1e9 < own - Self.maxSignDifference
        }
        return voters.filter { report(of: $0)?.canPull == true } + voters.filter { report(of: $0)?.canPull != true }
    }

    /// What the leader reports about the change of the primary.
    var failover: FailoverReport { leaderReport?.failover ?? FailoverReport() }

    // MARK: - The preferred leader

    /// Other voters that could pull from a semi-synchronous primary at once.
    package var pullers: [Member] {
        membership.members.filter { $0.role == .voter && !isSelf($0) && isSound($0) && report(of: $0)?.canPull == true }
    }

    /// The voter with the highest priority, if that is higher than this node's own. It should lead instead of this node.
    ///
    /// While clients of a semi-synchronous primary wait for the cluster, a member that cannot pull is left out. So is one that does not reach a
    /// registered server which this node reaches. Otherwise they would get leadership back again and again.
    package var preferredLeader: Member? {
        let better = membership.members.filter { member in
            guard member.role == .voter, !isSelf(member), isReachable(member) else { return false }
            guard !own.upstream.semiSync || report(of: member)?.canPull == true else { return false }
            guard Set(report(of: member)?.failover?.silent ?? []).isSubset(of: own.failover?.silent ?? []) else { return false }
            return (report(of: member)?.priority ?? 0) > own.priority
        }
        return better.max { (report(of: $0)?.priority ?? 0) < (report(of: $1)?.priority ?? 0) }
    }

    // MARK: - Alerts

    package var alerts: [AlertAnswer] { leaderAlerts + membership.members.flatMap(alerts(of:)) + refusalAlerts + secretAlerts }

    private var leaderAlerts: [AlertAnswer] {
        guard leader == nil else { return [] }
        let voters = membership.members.filter { $0.role != .learner }
        let missing = voters.filter { !isReachable($0) }
        let needed = voters.count / 2 + 1 - (voters.count - missing.count)
        let names = missing.map(\.name).joined(separator: ", ")
        let hint =
            needed <= 0
            ? "A leader will be elected within seconds."
            : "A majority of the \(voters.count) voters must run: start \(needed < missing.count ? "\(needed) of " : "")\(names). If their data is "
                + "lost, kingbus-ctl recover --help shows how to continue without them."
        // A node keeps such a connection only to a primary whose commits wait for the cluster.
        // Without it, the node may only not know yet that they do.
        let primary = own.canPull == true ? "the primary" : needed > 0 ? "a semi-synchronous primary" : nil
        let effect = primary.map { ", so commits at \($0) wait until a majority of the nodes runs" } ?? ""
        return [AlertAnswer(code: .noLeader, message: "there is no leader" + effect, hint: hint)]
    }

    private func alerts(of member: Member) -> [AlertAnswer] {
        if isSelf(member) { return own.alerts }
        if let report = report(of: member), report.supportedLevel < featureLevel {
            let runs = isReachable(member) ? "runs" : "last ran"
            return [
                AlertAnswer(
                    code: .memberOutdated,
                    message: "member \(member.name) \(runs) \(report.version), which cannot read the cluster's log",
                    hint: "Install release \(featureLevel.release) or newer there, and start it again.")
            ]
        }
        guard isReachable(member) else {
            let silence = heard[memberID(member)].map { " for \((now - $0.at).nanoseconds / 1_000_000_000) s" } ?? " yet"
            return [
                AlertAnswer(
                    code: .memberUnreachable, message: "member \(member.name) is not reachable: it has not sent a report\(silence)",
                    hint: "Check that kingbus-node runs there, and that \(own.name) can connect to \(member.peerAddress).")
            ]
        }
        let alerts = report(of: member)?.alerts ?? []
        return alerts.map { AlertAnswer(code: $0.code, message: "\(member.name): \($0.message)", hint: $0.hint) }
    }

    private var refusalAlerts: [AlertAnswer] {
        refusals.map {
            // In all other cases the message itself says what to do.
            AlertAnswer(
                code: .memberRefused, message: "member \($0.name) refuses this node: \($0.message)",
                hint: $0.code == PeerError.Code.notFounded.rawValue ? featureLevel.beginningHint : "")
        }
    }
}

extension FeatureLevel {
    /// What to do with an empty node that refuses the first entry of a log with this level.
    package var beginningHint: String {
        "It must run release \(release) or newer, with the cluster's --secret-file. It then joins by itself."
    }
}

extension RefusedReader {
    /// Whether this is the same reader. Two replicas with the same server_uuid on different machines are not.
    func isSame(as replica: ReplicaStatus) -> Bool {
        // Several tools may have no server_uuid and the server_id 0.
        guard serverUUID != nil || serverID != 0 else { return false }
        return replica.serverID == serverID && replica.serverUUID == serverUUID && replica.user == user
            && HostPort(parsing: replica.address)?.host == address
    }
}
