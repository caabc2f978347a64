import ClusterAPI
import LogFormat
import NIOCore
import Raft

@testable import NodeBase
@testable import NodeStatus

/// A cluster of three members, as n1 sees it.
enum ClusterFixture {
    static let now = NIODeadline.uptimeNanoseconds(1_000_000_000_000)

    static func member(_ name: String, incarnation: UInt64 = 0, role: LogFormat.Member.Role = .voter) -> LogFormat.Member {
        LogFormat.Member(
            name: name, incarnation: incarnation == 0 ? UInt64(name.utf8.last ?? 0) : incarnation, role: role, peerAddress: "\(name):7707",
            mysqlAddress: "\(name):3307", adminAddress: "\(name):8707")
    }

    static let membership = Membership(members: [member("n1"), member("n2"), member("n3")])

    static func report(
        _ name: String, role: MemberStatus.Role = .follower, matches: [String: UInt64] = [:], replicas: Int = 0, alerts: [AlertAnswer] = [],
        priority: Int = 50, needs: LogNeeds = LogNeeds(), version: String = "0.9.0", featureLevel: UInt64 = 9
    ) -> ClusterReport {
        ClusterReport(
            name: name, incarnation: member(name).incarnation, version: version, featureLevel: featureLevel, term: 4, role: role,
            priority: priority, appliedIndex: 40, commitIndex: 41,
            diskFreeBytes: 5, ballot: 6, keptIndex: 39, peer: "\(name):1", mysql: "\(name):2", admin: "\(name):3", matches: matches,
            upstream: UpstreamStatusAnswer(
                state: role == .leader ? .running : .stopped, host: role == .leader ? "db1" : nil, port: 3306, reason: nil, semiSync: false,
                missingGTIDSet: "", errantGTIDSet: "", lagBytes: nil, lagSeconds: nil), alerts: alerts,
            replicas: (0..<replicas).map {
                ReplicaStatus(
                    id: UInt64($0), node: name, user: "repl", address: "127.0.0.1:5000", serverID: 2, serverUUID: nil, state: .waiting,
                    sentGTID: nil, lagTransactions: 0, lagSeconds: 0)
            }, needs: needs, secret: SecretReport(first: "A", check: "A"))
    }

    static func view(
        own: ClusterReport, leader: String?, heard: [(report: ClusterReport, ago: TimeAmount)],
        refusals: [(name: String, code: String, message: String)] = [], membership: Membership = membership,
        featureLevel: FeatureLevel = .eight
    ) -> ClusterView {
        var reports: [MemberID: ClusterReports.Received] = [:]
        for (report, ago) in heard {
            reports[MemberID(name: report.name, incarnation: report.incarnation)] = ClusterReports.Received(report: report, at: now - ago)
        }
        return ClusterView(
            own: own, membership: membership, featureLevel: featureLevel, leader: leader, received: reports, refusals: refusals, now: now)
    }
}
