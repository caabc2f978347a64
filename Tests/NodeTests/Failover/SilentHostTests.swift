import ClusterAPI
import Common
import LogFormat
import MySQLClient
import MySQLWire
import NIOCore
import NodeConsensus
import Testing

@testable import NodeFailover
@testable import NodeStatus

/// What the nodes conclude if a machine or a link is silent.
struct SilentHostTests {
    private static func time(_ milliseconds: Int) -> NIODeadline { .uptimeNanoseconds(0) + .milliseconds(Int64(milliseconds)) }
    private static func node(_ name: String) -> HostPort { HostPort(host: name, port: 2) }

    /// What n1 knows. `silent` has the servers that each node does not reach.
    private static func cluster(silent: [String: [String]] = [:], _ change: (inout ClusterReport) -> Void = { _ in }) -> ClusterView {
        let reports = ["n1", "n2", "n3"].map { name in
            var report = ClusterFixture.report(name, role: name == "n1" ? .leader : .follower)
            let quiet = ServerSamples.names.map { ($0, silent[name]?.contains($0) == true ? 10.0 : 0) }
            report.failover = FailoverReport(silent: silent[name] ?? [], quietSeconds: Dictionary(uniqueKeysWithValues: quiet))
            change(&report)
            return report
        }
        return ClusterFixture.view(own: reports[0], leader: "n1", heard: reports.dropFirst().map { ($0, .milliseconds(100)) })
    }

    @Test func `a link flaps after three outages in a row, and works again after five steady seconds`() {
        var outages = LinkOutages()
        for start in [0, 2500, 5000] {
            #expect(outages.flappingSince == nil)
            outages.recordContact(at: Self.time(start))
            for later in [500, 1500] { outages.recordOutage(at: Self.time(start + later)) }
        }
        outages.recordContact(at: Self.time(7500))
        #expect(outages.flappingSince == Self.time(500))
        outages.recordContact(at: Self.time(12_500))
        #expect(outages.flappingSince == nil)
    }

    @Test(arguments: [
        ([0, 1, 3], false), ([0, 2, 4], true), ([0, 3, 4, 5, 6, 9], true), ([0, 2, 3, 4, 5, 6, 7, 9], false),
        ([0, 2, 4, 5, 6, 7, 8], true), ([0, 2, 4, 5, 6, 7, 8, 9], false),
    ])
    func `a member flaps if its reports pause again before they are steady`(seconds: [Int], isFlapping: Bool) {
        let (reports, id) = (ClusterReports(), memberID(ClusterFixture.member("n2")))
        for second in seconds { reports.record(ClusterFixture.report("n2").encoded(), from: id, at: Self.time(second * 1000)) }
        #expect(reports.all[id]?.isFlapping(Self.time(seconds[seconds.count - 1] * 1000)) == isFlapping)
    }

    @Test func `only a node that could lead keeps the primary, and an alert says so`() {
        var cluster = Self.cluster(silent: ["n1": ["db1"], "n2": ["db1"]])
        var overview = ServerSamples.overview()
        overview.cluster = cluster
        #expect(!cluster.isUnreachable("db1") && overview.alerts.map(\.code) == ["primary_isolated"])
        var flapping = cluster
        flapping.received[memberID(ClusterFixture.member("n3"))]?.lateAt = cluster.now - .seconds(2)
        #expect(!flapping.isUnreachable("db1") && flapping.quietSeconds(of: "db1") < 1 && flapping.voters(reaching: "db1").isEmpty)
        flapping.received[memberID(ClusterFixture.member("n3"))]?.wasLateBefore = true
        #expect(flapping.isUnreachable("db1") && flapping.voters(reaching: "db1").isEmpty)
        cluster.unreached = [memberID(ClusterFixture.member("n3"))]
        #expect(cluster.isUnreachable("db1") && cluster.quietSeconds(of: "db1") >= 10)
    }

    @Test(arguments: [(1.0, false), (1.3, true)])
    func `a node that has not reported since the primary's host became silent neither keeps the primary nor serves replicas`(
        age: Double, isGone: Bool
    ) {
        var cluster = Self.cluster(silent: ["n1": ["db1"], "n2": ["db1"]]) { $0.mysql = "\(Self.node($0.name))" }
        cluster.received[memberID(ClusterFixture.member("n3"))]?.at = cluster.now - .milliseconds(Int64(age * 1000))
        #expect(!cluster.isUnreachable("db1") && cluster.sources.lost.isEmpty)
        cluster.own.failover.silentHosts = ["db1": 1.2]
        #expect(cluster.isUnreachable("db1") == isGone && cluster.sources.lost == (isGone ? [Self.node("n3")] : []))
    }

    @Test func `a node that is cut off stops sending clients to the primary when the others may have replaced a silent host`() {
        func accepts(age: Double, late: Set<String>, probesHost: Bool = true, down: String = "") -> Bool {
            let view = ServerSamples.overview { $0.failover.policy.probesHost = probesHost }.view
            var check = HealthCheck(settings: view.settings, log: view.log, response: .init(facts: view["db1"].facts!, queriedAt: .now()))
            (check.logAgeSeconds, check.allFacts, check.late) = (age, view.allFacts, late)
            check.allFacts[down] = nil
            return check.reasonNotToWrite(to: "db1") == nil
        }
        #expect([1.4, 1.5, 3.9, 4].map { accepts(age: $0, late: ["db2"]) } == [true, false, false, true])
        // This node's own link was out for a moment, or a candidate is down while a report is late.
        #expect(accepts(age: 2, late: ["db1", "db2"]) && accepts(age: 2, late: ["db2"], down: "db2"))
        #expect(accepts(age: 2, late: []) && accepts(age: 2, late: ["db2"], probesHost: false))
    }

    @Test func `the leader is a node that reaches most servers, then the one with the highest priority, then one in the primary's zone`() {
        func zones(_ report: inout ClusterReport) { report.zone = report.name == "n3" ? "east" : "west" }
        #expect(Self.cluster(zones).preferredLeader(primaryZone: "west") == nil)
        #expect(Self.cluster(zones).preferredLeader(primaryZone: "east")?.name == "n3")
        #expect(Self.cluster(silent: ["n1": ["db2"], "n3": ["db2"]], zones).preferredLeader(primaryZone: "east")?.name == "n2")
        let preferred = Self.cluster {
            zones(&$0)
            if $0.name == "n1" { $0.priority = 60 }
        }
        #expect(preferred.preferredLeader(primaryZone: "east") == nil)
        #expect(preferred.zoneWarning(serverZones: [])?.hasPrefix("zone west has 2 of the 3 voters (n1, n2)") == true)
        #expect(Self.cluster { $0.zone = "west" }.zoneWarning(serverZones: ["west"]) == nil)
        #expect(Self.cluster { $0.zone = $0.name }.zoneWarning(serverZones: ["west"]) == nil)
    }

    @Test func `a broken link between two other members is an alert`() {
        #expect(Self.cluster { $0.unheard = $0.name == "n2" ? ["n3"] : [] }.alerts.map(\.code) == ["member_link"])
    }

    @Test func `a replica is moved away from a node that is gone or sends nothing, unless a person has stopped it`() {
        func next(source: String, starved: Int = 0, _ change: (inout ReplicationChannel) -> Void = { _ in }) -> FailoverDecision.Action {
            ServerSamples.overview(seen: { view in
                let nodes = ["n1", "n2", "n3"].map(Self.node)
                view.sources = ReplicaSources(serving: nodes.dropLast(), lost: [nodes[2]], all: nodes)
                view["db2"].facts!.executed = ServerSamples.set("db1:1-9")
                view["db2"].facts!.channels[0].source = Self.node(source)
                change(&view["db2"].facts!.channels[0])
                for second in 0...starved {
                    view["db2"].progress.record(
                        view["db2"].facts!, log: .init(required: view.log), at: Self.time(second * 1000))
                }
            }).decision.next
        }
        let (stays, toLeader) = (
            FailoverDecision.Action.idle, FailoverDecision.Action.perform(.receive(from: Self.node("n1")), on: "db2")
        )
        #expect(next(source: "n3") == toLeader && next(source: "n3") { $0.isReceiving = false } == stays)
        #expect(next(source: "n2", starved: 4) == stays && next(source: "n2", starved: 5) == toLeader)
        #expect(next(source: "n1", starved: 5) == stays && next(source: "balancer", starved: 5) == stays)
        #expect(next(source: "n1", starved: 5) { $0.isConnected = false } == .perform(.receive(from: Self.node("n2")), on: "db2"))
        func giveUp(_ channel: inout ReplicationChannel) {
            (channel.isReceiving, channel.receiverErrorCode) = (false, .init(rawValue: 2003))
        }
        #expect(next(source: "n3", giveUp) == toLeader && next(source: "balancer", giveUp) == stays)
        #expect(next(source: "n1", giveUp) == .perform(.receive(from: Self.node("n2")), on: "db2"))
    }

    @Test func `the lag is the age of the oldest missing transaction, from the first answer on`() {
        let (facts, log) = (ServerSamples.facts("db2"), ServerSamples.set("db1:1-11"))
        func lag(age: UInt64?, isCurrent: Bool = true) -> UInt64? {
            var progress = ServerProgress()
            progress.record(facts, log: LogMoment(required: facts.executed), at: Self.time(0))
            progress.record(facts, log: LogMoment(required: log, isCurrent: isCurrent) { _ in age }, at: Self.time(25_000))
            return progress.lagSeconds(of: facts, behind: log)
        }
        #expect([lag(age: 24), lag(age: nil), lag(age: 0, isCurrent: false)] == [24, nil, nil])
    }

    @Test func `an open transaction with a GTID, or a large one that is being stored, does not make the primary stuck`() {
        func reason(isAwaitingACK: Bool, logGrows: Bool = false) -> String? {
            var (facts, progress) = (ServerSamples.facts("db1"), ServerProgress())
            (facts.owned, facts.isAwaitingACK) = (ServerSamples.set("db3:1"), isAwaitingACK)
            for second in 0...6 {
                progress.record(
                    facts, log: LogMoment(required: facts.executed, index: logGrows ? UInt64(second) : 0), at: Self.time(second * 1000))
            }
            return progress.reasonForWaiting
        }
        #expect(reason(isAwaitingACK: false) == nil && reason(isAwaitingACK: true, logGrows: true) == nil)
        #expect(reason(isAwaitingACK: true) == "a commit has been blocked for 6 s")
    }

    @Test func `a node with an old log sends clients to its primary only while it sees that there is no other one`() {
        func check(of name: String, age: Double, _ seen: (inout FailoverDecision.View) -> Void = { _ in }) -> HealthCheck {
            let view = ServerSamples.overview(seen: seen).view
            var check = HealthCheck(settings: view.settings, log: view.log, response: .init(facts: view[name].facts!, queriedAt: .now()))
            (check.logAgeSeconds, check.allFacts) = (age, view.allFacts)
            return check
        }
        #expect(check(of: "db1", age: 60).reasonNotToWrite(to: "db1") == nil)
        #expect(check(of: "db1", age: 2) { $0["db2"].facts = nil }.reasonNotToWrite(to: "db1") == nil)
        #expect(check(of: "db1", age: 3) { $0["db2"].facts = nil }.reasonNotToWrite(to: "db1") != nil)
        #expect(check(of: "db1", age: 3) { $0["db2"].facts!.isReadOnly = false }.reasonNotToWrite(to: "db1") != nil)
        #expect(check(of: "db2", age: 60).reasonNotToRead(from: "db2", maxLag: 5) == nil)
        let cutOff = check(of: "db2", age: 60) { $0["db1"].facts = nil }
        #expect([5, 100, nil].map { cutOff.reasonNotToRead(from: "db2", maxLag: $0) == nil } == [false, true, true])
    }

    @Test func `a log is as old as the last report of a majority whose entries it has`() {
        var applied: UInt64 = 40
        let (reports, own) = (ClusterReports(), memberID(ClusterFixture.member("n1")))
        func age(at second: Int, hasLeader: Bool = false) -> Double {
            reports.ageSeconds(
                at: own, in: ClusterFixture.membership, applied: applied, hasLeader: hasLeader, now: Self.time(second * 1000))
        }
        #expect(age(at: 0) == .infinity && age(at: 0, hasLeader: true) == 0)
        for (second, index) in [(1, 40), (2, 50), (3, 60)] {
            var report = ClusterFixture.report("n2")
            report.appliedIndex = UInt64(index)
            reports.record(report.encoded(), from: memberID(ClusterFixture.member("n2")), applied: 40, at: Self.time(second * 1000))
        }
        #expect(age(at: 10) == 9)
        applied = 50
        #expect(age(at: 10) == 8)
        applied = 60
        #expect(age(at: 10) == 7)
        // After a pause of this node, the first reports are old ones from its socket.
        for (second, expected) in [(20, 17.0), (21, 0)] {
            reports.record(ClusterFixture.report("n2").encoded(), from: memberID(ClusterFixture.member("n2")), at: Self.time(second * 1000))
            applied = .max
            #expect(age(at: second) == expected)
        }
    }
}
