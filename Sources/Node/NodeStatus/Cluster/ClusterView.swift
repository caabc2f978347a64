import ClusterAPI
import Common
import LogFormat
import NIOCore
import NodeConsensus
import NodePeers
import NodeServing
import Raft

/// A snapshot of the Kingbus cluster as one node sees it, from its own state and the other members' last reports. ``ClusterObserver``
/// builds one for each use. This file derives the members, replicas and alerts that `kingbus-ctl status` shows. Extensions derive what the
/// failover, the purge of the log and the rotation of the secret need to know about the members.
package struct ClusterView: Sendable {
    /// The report that this node would send now.
    package var own: ClusterReport
    package var membership: Membership
    /// The feature level of the cluster log.
    var featureLevel: FeatureLevel
    /// Nil if no leader is known.
    var leader: String?
    /// The last report of each other member.
    var received: [MemberID: ClusterReports.Received]
    /// Members that refuse this node's connections, and why.
    var refusals: [(name: String, code: String, message: String)]
    var now: NIODeadline
    /// Members to which this node has had no connection for some seconds. Their reports may still arrive.
    var unreached: Set<MemberID> = []
    package var regions: Regions = Regions()
    /// See ``FailoverSettings/primaryRegion``.
    var primaryRegion: String?

    // MARK: - Members

    var members: [MemberStatus] {
        let matches = leaderReport?.matches ?? [:]
        return membership.members.map { member in
            let report = report(of: member)
            var status = MemberStatus(
                name: member.name, role: role(of: member), reachable: isReachable(member), matchIndex: matches[member.name],
                appliedIndex: report?.appliedIndex, peer: report?.peer ?? member.peerAddress, mysql: report?.mysql ?? member.mysqlAddress,
                admin: report?.admin ?? member.adminAddress, diskFreeBytes: report?.diskFreeBytes, version: report?.version,
                featureLevel: report?.featureLevel, silentSeconds: reportAgeSeconds(member), diskStalledSeconds: report?.diskStalledSeconds)
            status.zone = report?.zone
            return status
        }
    }

    /// The age of a member's last report; nil if it has sent none.
    func reportAgeSeconds(_ member: Member) -> Double? {
        isSelf(member) ? 0 : received[memberID(member)].map { Double((now - $0.at).nanoseconds / 1_000_000) / 1000 }
    }

    package var membersAnswer: MembersAnswer { MembersAnswer(members: members, featureLevel: featureLevel.rawValue) }

    /// Why not all members support a level, as phrases: "n3 runs 0.8.0".
    package func obstacles(to level: FeatureLevel) -> [String] {
        membership.members.compactMap { member in
            if let report = report(of: member), report.supportedLevel < level { return "\(member.name) runs \(report.version)" }
            return isReachable(member) ? nil : "\(member.name) is not reachable"
        }
    }

    package func isReachable(_ member: Member) -> Bool { isSelf(member) || received[memberID(member)]?.isFresh(now) ?? false }

    /// The members that this node refuses because they run a release before 0.8.0.
    var oldReleases: [(name: String, code: String, message: String)] { refusals.filter { $0.code == PeerError.Code.oldRelease.rawValue } }

    var reachableMembers: [Member] { membership.members.filter(isReachable) }

    func isQuorum(_ voterCount: Int) -> Bool { 2 * voterCount > membership.voters.count }

    /// Whether a member is reachable and has not reported any damage to its log.
    package func isSound(_ member: Member) -> Bool {
        isReachable(member) && report(of: member)?.alerts.contains { $0.has(.segmentDamaged) } == false
    }

    func isSelf(_ member: Member) -> Bool { member.name == own.name && member.incarnation == own.incarnation }

    /// The last report, even if it is old: the member's addresses and its last entry are still useful.
    func report(of member: Member) -> ClusterReport? { isSelf(member) ? own : received[memberID(member)]?.report }

    /// The report of this node, and the recent reports of other members.
    var freshReports: [ClusterReport] {
        [own] + membership.members.compactMap { member in received[memberID(member)].flatMap { $0.isFresh(now) ? $0.report : nil } }
    }

    private func role(of member: Member) -> MemberStatus.Role {
        if member.name == leader { return .leader }
        if member.role == .learner { return .learner }
        return isReachable(member) && report(of: member)?.role == .candidate ? .candidate : .follower
    }

    // MARK: - The leader's report

    /// Nil if there is no leader, or it has not reported yet that it leads.
    var leaderReport: ClusterReport? {
        guard let member = membership.members.first(where: { $0.name == leader }), isReachable(member) else { return nil }
        return report(of: member).flatMap { $0.role == .leader ? $0 : nil }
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
    package var replicas: [ReplicaStatus] { reachableMembers.flatMap { report(of: $0)?.replicas ?? [] } }

    /// The rows of SHOW REPLICAS from all nodes, in the order of the members.
    package var registeredReplicas: [ReplicaFacts] { reachableMembers.flatMap { report(of: $0)?.registered ?? [] } }

    /// Binlog clients that a node has refused and no node serves now, the newest first.
    var refused: [RefusedReader] {
        let served = replicas
        let all = reachableMembers.flatMap { report(of: $0)?.refused ?? [] }
        return all.filter { !served.contains(where: $0.isSame) }.sorted { $0.last > $1.last }
    }

    /// Whether so many other voters lack disk space that nothing could be committed, even if this node has space.
    package var isFullElsewhere: Bool {
        let voters = membership.voters.filter(isReachable)
        let fullCount = voters.count { !isSelf($0) && report(of: $0)?.needs.isDiskLow == true }
        return fullCount > 0 && !isQuorum(voters.count - fullCount)
    }

    // MARK: - Alerts

    /// What this node's polls show about the registered primary. Without a leader, it decides which advice the alert `no_leader` gives.
    enum PrimaryState {
        case unregistered
        /// The primary does not respond, or another server may have replaced it.
        case unknown
        /// The primary has restarted, or was replaced. A bypass makes a restarted primary writable.
        case readOnly
        /// The primary accepts writes, and no blocked commit was seen.
        case writable
        /// Commits are blocked, because they wait for an ACK.
        case blocked
        case bypassed

        /// The last sentences of the hint, with a leading space.
        fileprivate var advice: String {
            let caution =
                " This node cannot tell whether the application can commit: it may be partitioned from the other nodes, and may have "
                + "missed a failover. Check the status on another node."
            return switch self {
            case .unregistered, .bypassed: ""
            case .unknown: caution
            case .readOnly: "\(caution) If no server is writable and commits must resume now, run \(AlertAnswer.bypassCommand)."
            case .writable: "\(caution) If commits are blocked and must resume now, run \(AlertAnswer.bypassCommand)."
            case .blocked: " \(AlertAnswer.bypassHint)"
            }
        }
    }

    package var alerts: [AlertAnswer] { alerts(at: .unregistered) }

    func alerts(at primary: PrimaryState) -> [AlertAnswer] {
        let noLeader = leader == nil ? [noLeaderAlert(at: primary)] : []
        return noLeader + membership.members.flatMap(alerts(of:)) + linkAlerts + standbyAlerts + refusalAlerts + secretAlerts
    }

    private func noLeaderAlert(at state: PrimaryState) -> AlertAnswer {
        let voters = membership.voters
        let missing = voters.filter { !isReachable($0) }
        let needed = voters.count / 2 + 1 - (voters.count - missing.count)
        let names = missing.map(\.name).joined(separator: ", ")
        let hint =
            needed <= 0
            ? "A leader should be elected within seconds. If not, \(missing.isEmpty ? "" : "start \(names), and ")check the logs of "
                + "\(voters.filter(isReachable).map(\.name).joined(separator: ", "))."
            : "A quorum of the \(voters.count) voters must be running: start \(needed < missing.count ? "\(needed) of " : "")\(names). "
                + "If their data is lost, kingbus-ctl recover --help shows how to continue without them."
        // Without registered servers, this node does not poll the primary. A standby connection proves that the primary uses semi-sync,
        // because a node keeps one only then. A node without that connection may not know yet, so its message is conditional.
        let likely = own.canPull ? "the primary" : needed > 0 ? "a semi-synchronous primary" : nil
        let primary = state == .blocked ? "the primary" : state == .unregistered ? likely : nil
        let effect = primary.map { ", so commits on \($0) block until a quorum of nodes is running" } ?? ""
        return AlertAnswer(
            code: .noLeader, subject: AlertSubject.cluster, message: "there is no leader" + effect,
            hint: (oldReleases.first.map { $0.message + "." } ?? regionHint ?? hint) + state.advice)
    }

    /// The alert about an outdated or unreachable member; otherwise the alerts that the member has reported.
    private func alerts(of member: Member) -> [AlertAnswer] {
        if isSelf(member) { return own.alerts }
        // Such a member runs, but its reports are dropped. ``refusalAlerts`` has the cause.
        if oldReleases.contains(where: { $0.name == member.name }) { return [] }
        if let report = report(of: member), report.supportedLevel < featureLevel {
            let runs = isReachable(member) ? "runs" : "last ran"
            return [
                AlertAnswer(
                    code: .memberOutdated, subject: member.name,
                    message: "member \(member.name) \(runs) \(report.version), which cannot read the cluster log",
                    hint: "Install release \(featureLevel.release) or newer on that node, and restart it.")
            ]
        }
        guard isReachable(member) else {
            let silence = received[memberID(member)].map { " for \((now - $0.at).nanoseconds / 1_000_000_000) s" } ?? " yet"
            return [
                AlertAnswer(
                    code: .memberUnreachable, subject: member.name,
                    message: "member \(member.name) is not reachable: it has not sent a report\(silence)",
                    hint: "Check that kingbus-node is running on that host, and that \(own.name) can connect to \(member.peerAddress).")
            ]
        }
        return (report(of: member)?.alerts ?? []).map { alert in
            var named = alert
            named.message = "\(member.name): \(alert.message)"
            return named
        }
    }

    /// Alerts if one running member gets no reports from another one. If the leader fails, these two cannot elect the next leader.
    private var linkAlerts: [AlertAnswer] {
        // Members need a moment to notice a start or a stop. So only those count that have reported on time for a while.
        let steady = membership.members.filter { member in
            guard !isSelf(member), let last = received[memberID(member)] else { return false }
            return now - last.at < .milliseconds(1500) && last.since.map { now - $0 > ClusterReports.reportTimeout * 2 } != false
        }
        return steady.flatMap { member in
            steady.filter { report(of: member)?.unheard.contains($0.name) == true }.map { other in
                AlertAnswer(
                    code: .memberLink, subject: member.name,
                    message: "member \(member.name) receives no reports from \(other.name), although both are running",
                    hint: "Check that \(other.name) can connect to \(member.peerAddress), and check the logs of both nodes.")
            }
        }
    }

    /// Alerts for voters without a standby connection. As the leader, such a node would first have to log in to the primary, and a CREATE
    /// USER or GRANT that waits for its ACK blocks all logins.
    private var standbyAlerts: [AlertAnswer] {
        guard upstream.state == .running, upstream.semiSync else { return [] }
        return membership.members.filter { $0.role == .voter && isReachable($0) }.compactMap { member in
            report(of: member)?.standbyProblem.map {
                AlertAnswer(
                    code: .noStandby, subject: member.name,
                    message: "\(member.name) has no standby connection to the primary: \($0); "
                        + "if this node becomes the leader and cannot log in, all commits block",
                    hint: "Do not restart another node until this alert clears. "
                        + "If it persists, check the Kingbus account and its connection limits on the primary.")
            }
        }
    }

    /// A sentence if the cluster needs both of its voters; otherwise nil.
    var pairWarning: String? {
        guard membership.voters.count == 2 else { return nil }
        return "the cluster has only two voters, so losing either one loses quorum and blocks all semi-sync commits; add a third node"
    }

    private var refusalAlerts: [AlertAnswer] {
        refusals.map {
            // The message contains the remedy, except if an empty node refuses its first entry.
            if $0.code == PeerError.Code.oldRelease.rawValue {
                return AlertAnswer(code: .memberOutdated, subject: $0.name, message: $0.message, hint: "")
            }
            return AlertAnswer(
                code: .memberRefused, subject: $0.name, message: "member \($0.name) refuses connections from this node: \($0.message)",
                hint: $0.code == PeerError.Code.notFounded.rawValue ? featureLevel.beginningHint : "")
        }
    }
}

extension Membership {
    /// The members that count for a quorum: all but the learners.
    var voters: [Member] { members.filter { $0.role != .learner } }
}

extension Collection {
    /// Nil if the collection is empty. The API leaves out empty texts and lists.
    var nonEmpty: Self? { isEmpty ? nil : self }
}

extension FeatureLevel {
    /// What to do with an empty node that refuses the first entry of a log with this level.
    package var beginningHint: String {
        "That node must run release \(release) or newer, with the cluster's --secret-file. It then joins automatically."
    }
}

extension RefusedReader {
    /// Whether this is the same reader. Two replicas with the same server_uuid on different hosts are not.
    func isSame(as replica: ReplicaStatus) -> Bool {
        // Several tools may have no server_uuid and the server_id 0.
        guard serverUUID != nil || serverID != 0 else { return false }
        return replica.serverID == serverID && replica.serverUUID == serverUUID && replica.user == user
            && HostPort(parsing: replica.address)?.host == address
    }
}
