import ClusterAPI
import LogFormat
import NIOCore
import Testing

@testable import NodeAdmin
@testable import NodeFailover
@testable import NodeOperations
@testable import NodeResources
@testable import NodeStatus
@testable import kingbus_node

@Suite struct ClusterViewTests {
    private let leaderReport = ClusterFixture.report("n2", role: .leader, matches: ["n1": 39, "n2": 42], replicas: 1)

    @Test func `a follower shows what all members have reported, and the leader's match indexes`() {
        let view = ClusterFixture.view(
            own: ClusterFixture.report("n1", replicas: 1), leader: "n2",
            heard: [(leaderReport, .seconds(1)), (ClusterFixture.report("n3"), .seconds(3))])
        #expect(view.members.map(\.name) == ["n1", "n2", "n3"])
        #expect(view.members.map(\.role) == [.follower, .leader, .follower])
        #expect(view.members.map(\.reachable) == [true, true, true])
        #expect(view.members.map(\.silentSeconds) == [0, 1, 3])
        #expect(view.members.map(\.matchIndex) == [39, 42, nil])
        #expect(view.members.map(\.appliedIndex) == [40, 40, 40])
        #expect(view.members.map(\.admin) == ["n1:3", "n2:3", "n3:3"])
        #expect(view.upstream == leaderReport.upstream)
        #expect(view.replicas.map(\.node) == ["n1", "n2"])
        #expect(view.alerts.isEmpty)
    }

    @Test func `a member without a report for more than three seconds is not reachable`() {
        let view = ClusterFixture.view(
            own: ClusterFixture.report("n1"), leader: "n2", heard: [(leaderReport, .milliseconds(3001))])
        #expect(view.members.map(\.reachable) == [true, false, false])
        #expect(view.members.map(\.matchIndex) == [nil, nil, nil])
        #expect(view.members.map(\.appliedIndex) == [40, 40, nil])
        #expect(view.members.map(\.admin) == ["n1:3", "n2:3", "n3:8707"])
        #expect(view.upstream.state == .connecting)
        #expect(view.upstream.reason == "the leader n2 has not sent a report yet")
        #expect(view.replicas.isEmpty)
        #expect(
            view.alerts.map(\.message) == [
                "member n2 is not reachable: it has not sent a report for 3 s",
                "member n3 is not reachable: it has not sent a report yet",
            ])
        #expect(view.alerts.allSatisfy { $0.code == "member_unreachable" })
    }

    @Test func `a report from another data directory with the same name is ignored`() {
        var stranger = ClusterFixture.report("n2", role: .leader, matches: ["n1": 7])
        stranger.incarnation = 99
        let view = ClusterFixture.view(own: ClusterFixture.report("n1"), leader: "n2", heard: [(stranger, .zero)])
        #expect(view.members.map(\.reachable) == [true, false, false])
        #expect(view.members.map(\.matchIndex) == [nil, nil, nil])
    }

    @Test(arguments: [([], false), (["n2"], false), (["n2", "n3"], true)])
    func `ingest pauses if no majority has disk space, but not if one member has none`(_ full: [String], _ isFull: Bool) {
        let view = ClusterFixture.view(
            own: ClusterFixture.report("n1", role: .leader), leader: "n1",
            heard: ["n2", "n3"].map { (ClusterFixture.report($0, needs: LogNeeds(isDiskLow: full.contains($0))), .zero) })
        #expect(view.isFullElsewhere == isFull)
        // If only two of three members are reachable, both are needed.
        let two = ClusterFixture.view(
            own: ClusterFixture.report("n1", role: .leader), leader: "n1",
            heard: [(ClusterFixture.report("n2", needs: LogNeeds(isDiskLow: full.contains("n2"))), .zero)])
        #expect(two.isFullElsewhere == full.contains("n2"))
    }

    @Test func `a follower accepts entries that fit on its disk, and always those without events`() {
        let space = DiskGuard.Space(freeBytes: 1000 << 20, minimumBytes: 400 << 20)
        #expect(space.fits(900 << 20) && !space.fits(901 << 20))
        let full = DiskGuard.Space(freeBytes: 1 << 20, minimumBytes: 400 << 20)
        #expect(full.fits(0) && !full.fits(100))
    }

    @Test func `a leader uses its own state`() {
        let view = ClusterFixture.view(
            own: ClusterFixture.report("n1", role: .leader, matches: ["n1": 42, "n3": 41]), leader: "n1",
            heard: [(ClusterFixture.report("n2"), .zero), (ClusterFixture.report("n3", role: .candidate), .zero)])
        #expect(view.members.map(\.role) == [.leader, .follower, .candidate])
        #expect(view.members.map(\.matchIndex) == [42, nil, 41])
        #expect(view.upstream.state == .running)
    }

    @Test func `a member that still reports to be the leader is not shown as one after another was elected`() {
        let old = ClusterFixture.report("n3", role: .leader, matches: ["n1": 1])
        let view = ClusterFixture.view(
            own: ClusterFixture.report("n1"), leader: "n2", heard: [(ClusterFixture.report("n2"), .zero), (old, .zero)])
        #expect(view.members.map(\.role) == [.follower, .leader, .follower])
        #expect(view.members.map(\.matchIndex) == [nil, nil, nil])
        #expect(view.upstream.state == .connecting)
    }

    @Test func `without a leader, the status says so and names the missing members`() {
        let alone = ClusterFixture.view(own: ClusterFixture.report("n1", role: .candidate), leader: nil, heard: [])
        #expect(alone.upstream.state == .stopped)
        #expect(alone.upstream.reason == "there is no leader")
        #expect(alone.members.map(\.role) == [.candidate, .follower, .follower])
        #expect(
            alone.alerts.first
                == AlertAnswer(
                    code: "no_leader", subject: "cluster",
                    message: "there is no leader, so commits on a semi-synchronous primary block until a quorum of nodes is running",
                    hint:
                        "A quorum of the 3 voters must be running: start 1 of n2, n3. If their data is lost, "
                        + "kingbus-ctl recover --help shows how to continue without them."))
        let two = ClusterFixture.view(own: ClusterFixture.report("n1"), leader: nil, heard: [(ClusterFixture.report("n2"), .zero)])
        #expect(two.alerts.first?.hint == "A leader should be elected within seconds. If not, start n3, and check the logs of n1, n2.")
    }

    @Test func `alerts of other nodes and refusals name the node`() {
        let alert = AlertAnswer(code: "disk_space", message: "4 bytes free", hint: "Free space.")
        let view = ClusterFixture.view(
            own: ClusterFixture.report("n1", alerts: [alert]), leader: "n2",
            heard: [
                (ClusterFixture.report("n2", role: .leader, alerts: [alert]), .zero), (ClusterFixture.report("n3"), .zero),
            ], refusals: [("n3", "other_member", "this one is empty"), ("n4", "not_founded", "field 11 is unknown")],
            featureLevel: .nine)
        #expect(
            view.alerts.map(\.message) == [
                "4 bytes free", "n2: 4 bytes free", "member n3 refuses connections from this node: this one is empty",
                "member n4 refuses connections from this node: field 11 is unknown",
            ])
        #expect(view.alerts.map(\.code) == ["disk_space", "disk_space", "member_refused", "member_refused"])
        #expect(view.alerts.last?.hint.contains("release 0.9.0 or newer") == true)
    }

    @Test func `the reachable voter with the highest priority should lead, if that is higher than the leader's`() {
        func preferred(_ own: Int, _ second: Int, _ third: Int, ago: TimeAmount = .zero, role: LogFormat.Member.Role = .voter) -> String? {
            let members = [ClusterFixture.member("n1"), ClusterFixture.member("n2"), ClusterFixture.member("n3", role: role)]
            return ClusterFixture.view(
                own: ClusterFixture.report("n1", role: .leader, priority: own), leader: "n1",
                heard: [(ClusterFixture.report("n2", priority: second), .zero), (ClusterFixture.report("n3", priority: third), ago)],
                membership: Membership(members: members)
            ).preferredLeader()?.name
        }
        #expect(preferred(50, 50, 50) == nil)
        #expect(preferred(50, 40, 60) == "n3")
        #expect(preferred(50, 70, 60) == "n2")
        #expect(preferred(80, 70, 60) == nil)
        #expect(preferred(50, 50, 60, ago: .seconds(60)) == nil)
        #expect(preferred(50, 50, 60, role: .learner) == nil)
    }

    @Test func `a new leader waits before it looks for a preferred one, and before it looks again`() {
        var preference = LeaderPreference()
        let looks: [(term: UInt64, seconds: Int64)] = [(3, 0), (3, 9), (3, 10), (3, 19), (3, 20), (5, 40)]
        let answers = looks.map { preference.isDue(inTerm: $0.term, at: ClusterFixture.now + .seconds($0.seconds)) }
        #expect(answers == [false, false, true, false, true, false])
    }

    @Test func `a member that cannot pull does not take over because of its priority while a semi-synchronous primary waits`() {
        func preferred(isAwaited: Bool, canPull: Bool) -> String? {
            var own = ClusterFixture.report("n1", role: .leader, priority: 10)
            own.upstream.semiSync = isAwaited
            var other = ClusterFixture.report("n2", priority: 90)
            other.canPull = canPull
            return ClusterFixture.view(own: own, leader: "n1", heard: [(other, .zero)]).preferredLeader()?.name
        }
        #expect(preferred(isAwaited: false, canPull: false) == "n2")
        #expect(preferred(isAwaited: true, canPull: true) == "n2")
        #expect(preferred(isAwaited: true, canPull: false) == nil)
    }

    @Test func `a member that does not reach a registered server takes over because of its priority only if the leader does not, either`() {
        func preferred(silentHere: [String], silentThere: [String]) -> String? {
            var own = ClusterFixture.report("n1", role: .leader, priority: 10)
            own.failover = FailoverReport(silent: silentHere)
            var other = ClusterFixture.report("n2", priority: 90)
            other.failover = FailoverReport(silent: silentThere)
            return ClusterFixture.view(own: own, leader: "n1", heard: [(other, .zero)]).preferredLeader()?.name
        }
        #expect(preferred(silentHere: [], silentThere: []) == "n2")
        #expect(preferred(silentHere: [], silentThere: ["db1"]) == nil)
        #expect(preferred(silentHere: ["db1"], silentThere: ["db1"]) == "n2")
    }

    @Test func `a voter that is ready to pull, reachable and undamaged can replace a leader that cannot pull`() {
        func pullers(
            canPull: Bool = true, ago: TimeAmount = .zero, role: LogFormat.Member.Role = .voter, alerts: [AlertAnswer] = []
        ) -> [String] {
            var other = ClusterFixture.report("n2", alerts: alerts)
            other.canPull = canPull
            return ClusterFixture.view(
                own: ClusterFixture.report("n1", role: .leader), leader: "n1", heard: [(other, ago)],
                membership: Membership(members: [ClusterFixture.member("n1"), ClusterFixture.member("n2", role: role)])
            ).votersWithStandby.map(\.name)
        }
        #expect(pullers() == ["n2"])
        #expect(pullers(canPull: false).isEmpty)
        #expect(pullers(ago: .seconds(4)).isEmpty)
        #expect(pullers(role: .learner).isEmpty)
        #expect(pullers(alerts: [AlertAnswer(code: .segmentDamaged, message: "", hint: "")]).isEmpty)
    }

    @Test func `each member's version is shown, and which members hold back the feature level`() throws {
        let view = ClusterFixture.view(
            own: ClusterFixture.report("n1"), leader: "n1",
            heard: [(ClusterFixture.report("n2", version: "0.8.0", featureLevel: 8), .zero), (ClusterFixture.report("n3"), .seconds(9))])
        #expect(view.members.map(\.version) == ["0.9.0", "0.8.0", "0.9.0"])
        #expect(view.members.map(\.featureLevel) == [9, 8, 9])
        #expect(view.membersAnswer.featureLevel == 8)
        let age = ClusterSettings.Addition("an age of the log", .nine) { $0.retainAge != nil }
        let error = try #require(
            throws: ClusterSettings.LevelError.self
        ) { try ClusterSettings(segmentSize: 1, retainAge: 5).checkLevel([age]) }
        #expect(
            AdminError(error, view.obstacles(to: .nine)).message
                == "an age of the log requires all members to run 0.9.0 or newer; n2 runs 0.8.0; n3 is not reachable")
        let unknown = ClusterFixture.view(own: ClusterFixture.report("n1"), leader: "n1", heard: [])
        #expect(unknown.members.map(\.version) == ["0.9.0", nil, nil])
        #expect(unknown.members.map(\.featureLevel) == [9, nil, nil])
    }

    @Test func `a member whose release cannot read the log is reported, even if it has stopped`() {
        let old = ClusterFixture.report("n2", version: "0.8.0", featureLevel: 8)
        for (level, silence, codes): (FeatureLevel, TimeAmount, [String]) in [
            (.eight, .zero, []), (.nine, .zero, ["member_outdated"]), (.nine, .seconds(60), ["member_outdated"]),
        ] {
            let view = ClusterFixture.view(
                own: ClusterFixture.report("n1"), leader: "n1", heard: [(old, silence), (ClusterFixture.report("n3"), .zero)],
                featureLevel: level)
            #expect(view.alerts.map(\.code) == codes)
        }
    }

    @Test func `a learner is shown as one`() {
        var membership = ClusterFixture.membership
        membership.members.append(ClusterFixture.member("n4", role: .learner))
        let view = ClusterFixture.view(
            own: ClusterFixture.report("n1"), leader: "n2", heard: [(ClusterFixture.report("n4", role: .learner), .zero)],
            membership: membership)
        #expect(view.members.last?.role == .learner)
        #expect(view.members.last?.reachable == true)
    }
}
