import ClusterAPI
import LogFormat
import MySQLClient
import NIOCore
import NodeBase
import Testing

@testable import NodeFailover
@testable import NodeStatus
@testable import NodeUpstream

/// Without flow control, the model's clients commit about 1000 transactions a second, and its replicas apply 488.
struct FlowControlTests {
    private func throttled() -> BusySiteModel {
        var site = BusySiteModel(target: 2)
        site.run(seconds: 5)
        #expect(site.lastHeldAt ?? 0 > 4900)
        return site
    }

    @Test(arguments: [(1, 32, 30), (2, 32, 30), (10, 32, 30), (2, 1, 1), (2, 16, 4)])
    func `the writers get the rate of the replicas, and the lag stays near half of the target`(target: Int, clients: Int, time: Int) {
        var site = BusySiteModel(target: UInt64(target), clients: clients)
        site.clientTime = time
        site.run(seconds: 28)
        for _ in 1...5 {
            site.run(seconds: 1)
            #expect((0.4...0.6).contains(site.seconds(of: "db2") / Double(target)))
        }
        #expect(site.commitsPerSecond.suffix(5).allSatisfy { (440...540).contains($0) }, "\(site.commitsPerSecond)")
        #expect(site.longestDelay <= 100)
    }

    @Test func `nothing is delayed without a target, below a quarter of it, or while one candidate keeps up`() {
        var sites = [BusySiteModel(target: nil), BusySiteModel(target: 60), BusySiteModel(target: 1)]
        sites[2].replicas["db3"]?.commitTime = 0.5
        for var site in sites {
            site.run(seconds: 8)
            #expect(site.lastHeldAt == nil && site.seconds(of: "db2") > 8)
        }
    }

    @Test func `a difference in the rows of the fast replica does not throttle the writers`() {
        var site = BusySiteModel(target: 1)
        site.replicas["db3"]?.commitTime = 0.5
        site.view.settings.rows[ServerSamples.uuid("db3")].hasUnlisted = true
        site.run(seconds: 8)
        #expect(site.lastHeldAt == nil && site.seconds(of: "db2") > 2)
    }

    @Test func `larger transactions count by their bytes`() throws {
        var site = BusySiteModel(target: nil, clients: 4)
        site.clientTime = 2
        site.run(seconds: 3)
        (site.transactionBytes, site.clientTime) = (200_000, 40)
        site.run(seconds: 6)
        let estimate = try #require(site.view["db2"].progress.catchUp.seconds)
        #expect((0.7...2).contains(estimate / site.seconds(of: "db2")))
    }

    enum Obstacle: CaseIterable { case stall, silence, priority, maintenance, bypass, closedPrimary, closedPort, switchedOff }

    @Test(arguments: Obstacle.allCases) func `the delay ends within two seconds if it cannot help`(obstacle: Obstacle) {
        var site = throttled()
        switch obstacle {
        case .stall: site.change { $0.isStalled = true }
        case .silence: site.change { $0.answers = false }
        case .priority:
            site.view.settings =
                ServerSamples.settings { settings in
                    settings.failover.policy.targetLagSeconds = 2
                    for var server in settings.failover.servers.dropFirst() {
                        server.priority = 0
                        settings.register(server, at: 1)
                    }
                }.failover
        case .maintenance:
            for name in ["db2", "db3"] { site.view.settings.begin(Maintenance(server: name, since: 0, until: .max, reason: "disk")) }
        case .bypass: site.view.bypasses = [BypassRecord(id: 1, primaryUUID: ServerSamples.uuid("db1"))]
        case .closedPrimary: site.view.isReadingBinlog = false
        case .closedPort: site.view.drainSeconds = 0
        case .switchedOff: site.view.settings.policy.targetLagSeconds = nil
        }
        site.run(seconds: 5)
        #expect(site.lastHeldAt ?? 0 < 7000)
    }

    @Test func `a pause of a second neither ends the delay nor lowers the rate below half`() {
        var site = BusySiteModel(target: 2, clients: 8)
        site.clientTime = 8
        site.run(seconds: 6)
        site.change { $0.isStalled = true }
        site.run(seconds: 1)
        site.change { $0.isStalled = false }
        site.run(seconds: 4)
        #expect(site.commitsPerSecond.suffix(5).allSatisfy { (235...540).contains($0) }, "\(site.commitsPerSecond)")
    }

    @Test(arguments: [(800, 1330), (900, 1000), (1200, 3000)])
    func `pauses that recur count for the rate, so the backlog does not grow`(length: Int, period: Int) throws {
        var site = BusySiteModel(target: 4, clients: 4)
        site.clientTime = 4
        site.change { $0.pause = (length, period) }
        site.run(seconds: 30)
        let share = Double(period - length) / Double(period)
        let estimate = try #require(site.view["db2"].progress.catchUp.seconds)
        #expect((0.75...1.35).contains(estimate * share / site.seconds(of: "db2")))
        #expect(Double(site.commitsPerSecond.suffix(12).reduce(0, +)) / 12 < 1.15 * 488 * share, "\(site.commitsPerSecond)")
    }

    @Test(arguments: [(2000, 4000), (3000, 9000)])
    func `stalls that recur count for the estimate, but the writers keep half of the rate between them`(length: Int, period: Int) throws {
        var site = BusySiteModel(target: 4, clients: 4)
        site.clientTime = 6
        site.change { $0.pause = (length, period) }
        site.run(seconds: 36)
        let share = Double(period - length) / Double(period)
        let estimate = try #require(site.view["db2"].progress.catchUp.seconds)
        #expect((0.8...1.25).contains(estimate * share / site.seconds(of: "db2")))
        #expect(site.commitsPerSecond.suffix(12).allSatisfy { $0 >= 220 }, "\(site.commitsPerSecond)")
    }

    @Test(arguments: [false, true])
    func `a switchover waits for a candidate that applies, not for a stopped or stalled one with a higher priority`(isStopped: Bool) {
        var site = throttled()
        site.prefer("db2")
        #expect(FailoverDecision(site.view).switchoverTarget(named: nil) == "db2")
        if isStopped {
            site.view["db2"].facts?.channels[0].isApplying = false
        } else {
            site.replicas["db2"]?.isStalled = true
            site.run(seconds: 7)
        }
        let decision = FailoverDecision(site.view)
        #expect(decision.switchoverTarget(named: nil) == "db3" && decision.mustCatchUp("db3"))
    }

    @Test func `a switchover waits through a short stall and a new dump, but not for a stalled replica`() {
        var site = throttled()
        site.change { $0.isStalled = true }
        site.view.isReadingBinlog = false
        site.run(seconds: 3)
        #expect(FailoverDecision(site.view).mustCatchUp("db2"))
        site.run(seconds: 5)
        #expect(!FailoverDecision(site.view).canCatchUp("db2"))
    }

    @Test func `a switchover waits for a replica that applies one large transaction`() {
        var site = throttled()
        site.change { $0.isStalled = true }
        site.view["db2"].facts?.owned = ServerSamples.set("db1:5000")
        site.run(seconds: 20)
        #expect(FailoverDecision(site.view).mustCatchUp("db2") && site.rule.limit == nil)
    }

    @Test(arguments: [(3600, 0, 0), (3600, 90, 90), (0, 90, 90), (-3600, 0, 0)] as [(Int64, Int64, UInt64)])
    func `a wrong clock of the primary is not taken for lag`(offset: Int64, lag: Int64, expected: UInt64) throws {
        let (clock, age) = (PrimaryClock(), UInt64(max(0, offset + lag)))
        clock.record(primaryTime: UInt64(Int64(UnixTime.now.seconds) - offset), queriedAt: .now())
        var (facts, progress) = (ServerSamples.facts("db2"), ServerProgress())
        var log = LogMoment(required: ServerSamples.set("db1:1-11"), ageOfFirst: { _ in age })
        facts.channels[0].lagSeconds = age
        clock.correct(&facts, &log)
        progress.record(facts, log: log, at: .now())
        // A second may begin between the two readings of the clock.
        #expect((expected - min(expected, 1)...expected + 1).contains(try #require(progress.lagSeconds(of: facts, behind: log.required))))
    }

    @Test func `a switchover waits for an old backlog, although the replica was fast a moment ago`() {
        var view = BusySiteModel(target: 10).view
        for (tenths, applied) in [(0, 10), (10, 3000), (12, 6000), (14, 9900), (16, 9901)] {
            view["db2"].facts?.executed = ServerSamples.set("db1:1-\(applied)")
            let (facts, log) = (view["db2"].facts!, LogMoment(required: ServerSamples.set("db1:1-10000")))
            view["db2"].progress.record(facts, log: log, at: .uptimeNanoseconds(UInt64(tenths) * 100_000_000))
        }
        #expect(view["db2"].progress.catchUp.seconds ?? 1 < 0.5 && FailoverDecision(view).mustCatchUp("db2"))
    }

    @Test func `a burst that one poll sees at a quiet replica counts as at most a second`() {
        var catchUp = CatchUp()
        catchUp.record(missing: 0, of: 10, bytes: 0, at: .uptimeNanoseconds(0))
        catchUp.record(missing: 600, of: 610, bytes: 50 << 20, at: .uptimeNanoseconds(1_000_000_000))
        #expect(catchUp.seconds == 1 && !catchUp.isAtLimit)
    }

    @Test func `the longest delay grows to 100 ms step by step, and a held ACK is due at once when the limit ends`() {
        var (pacer, dump, now) = (ACKPacer(), DumpAssembler.Progress(), NIODeadline.uptimeNanoseconds(1 << 40))
        pacer.limit = ACKPacer.Limit(workPerSecond: 0.001, expiry: .distantFuture)
        var delays: [TimeAmount?] = []
        for gap: Int64 in [0, 0, 250, 250, 1000, 4000, 5000] {
            (dump.transactions, now) = (dump.transactions + 1, now + .milliseconds(gap))
            _ = pacer.removeDue(at: now)
            _ = pacer.hold(UpstreamPosition(file: [], offset: dump.transactions), after: dump, at: now)
            delays.append(pacer.nextDue.map { $0 - now })
        }
        #expect(delays == [nil] + [2, 4, 8, 100, 100, 2].map(TimeAmount.milliseconds))
        pacer.limit = nil
        let released = pacer.removeDue(at: now)
        #expect(released?.offset == 7 && pacer.nextDue == nil)
    }

    @Test func `a candidate that begins far behind leaves the writers half of its rate`() {
        var site = BusySiteModel(target: 2, clients: 8)
        site.clientTime = 8
        site.change { $0.isStalled = true }
        site.run(seconds: 20)
        site.change { $0.isStalled = false }
        site.run(seconds: 10)
        #expect(site.commitsPerSecond.allSatisfy { $0 >= 235 } && site.commitsPerSecond[29] <= 255, "\(site.commitsPerSecond)")
    }

    @Test func `a switchover does not wait forever behind writes that are just below the apply rate`() {
        var site = BusySiteModel(target: 60, clients: 16)
        site.clientTime = 34
        site.change { $0.isStalled = true }
        site.run(seconds: 4)
        site.change { $0.isStalled = false }
        site.run(seconds: 8)
        #expect(site.lastHeldAt == nil && site.seconds(of: "db2") > 2)
        site.switchover = "db2"
        site.run(seconds: 15)
        #expect(site.seconds(of: "db2") < 0.6)
    }

    @Test func `the target of a switchover sets the rate until it has caught up`() {
        var site = BusySiteModel(target: 60, clients: 8)
        (site.clientTime, site.replicas["db3"]!.commitTime) = (8, 0.5)
        site.run(seconds: 4)
        #expect(FailoverDecision(site.view).mustCatchUp("db2"))
        site.switchover = "db2"
        site.run(seconds: 11)
        #expect(!FailoverDecision(site.view).mustCatchUp("db2") && site.seconds(of: "db2") < 0.5)
    }

    @Test(arguments: [nil, 2] as [UInt64?]) func `with a target, a priority does not choose a much slower candidate`(target: UInt64?) {
        var site = BusySiteModel(target: target)
        site.prefer("db2")
        site.replicas["db3"]?.commitTime = 0.5
        site.run(seconds: 5)
        #expect(FailoverDecision(site.view).automaticCandidates.first == (target == nil ? "db2" : "db3"))
    }

    @Test func `the expected time of a failover follows the backlog, and is not known during a stall`() throws {
        var site = BusySiteModel(target: nil)
        site.view.settings.policy.refusalTime = .usual
        func expected() -> Double? { FailoverDecision(site.view).expectedFailover(choosing: "db2")?.seconds }
        site.run(seconds: 20)
        #expect(abs(try #require(expected()) - site.seconds(of: "db2")) < 2)
        site.change { $0.isStalled = true }
        site.run(seconds: 3)
        #expect(expected() == nil)
        site.change { ($0.isStalled, $0.commitTime) = (false, 0.01) }
        site.run(seconds: 5)
        #expect(expected() == 0.6)
    }

    @Test(arguments: [(59, false, nil), (60, false, "so that db2 can keep up"), (9, true, nil), (10, true, "more than the target of 2 s")])
    func `the alert comes after a minute, or sooner if the target is missed`(seconds: Int64, isAbove: Bool, text: String?) {
        var period = ThrottlingPeriod()
        let start = NIODeadline.uptimeNanoseconds(1 << 40)
        // The first one is an earlier period.
        for time in [-100] + Array(0...seconds) {
            period.record("db2", needing: isAbove ? 3 : 1, of: 2, delay: .milliseconds(40), at: start + .seconds(time))
        }
        let overview = ServerSamples.overview(
            { $0.failover.policy.targetLagSeconds = 2 },
            reported: { $0.throttling = period.report(delay: .milliseconds(40), at: start + .seconds(seconds)) })
        #expect(overview.answer.commitDelaySeconds == 0.04)
        #expect(overview.alerts.map(\.code) == (text == nil ? [] : ["flow_control"]))
        #expect(overview.alerts.allSatisfy { $0.message.contains(text ?? "") && $0.hint.contains("--target-lag never") })
    }

    @Test(arguments: [(3, "intermittently, but db2 still needs more than the target"), (6, nil)] as [(Int64, String?)])
    func `the alert lasts through a short stall, and never says that a server above the target keeps up`(gap: Int64, text: String?) {
        var period = ThrottlingPeriod()
        let start = NIODeadline.uptimeNanoseconds(1 << 40)
        for time: Int64 in 0...60 {
            period.record("db2", needing: time < 60 ? 1 : 49, of: 2, delay: .milliseconds(40), at: start + .seconds(time))
        }
        let overview = ServerSamples.overview(
            { $0.failover.policy.targetLagSeconds = 2 },
            reported: { $0.throttling = period.report(delay: .zero, at: start + .seconds(60 + gap)) })
        #expect(overview.alerts.map { $0.message.contains(text ?? "") } == (text == nil ? [] : [true]))
        #expect(overview.answer.commitDelaySeconds == 0)
    }

    @Test(
        arguments: [(.usualTraffic, "their usual rate"), (.noGain, "earlier transactions"), (.pileUp, "paused")]
            as [(MissedTarget.Reason, String)])
    func `the alert reports why the target is not held, and does not blame the usual writers`(reason: MissedTarget.Reason, text: String) {
        func alerts(after seconds: UInt64) -> [AlertAnswer] {
            ServerSamples.overview(
                { $0.failover.policy.targetLagSeconds = 2 },
                reported: {
                    $0.missedTarget = MissedTarget(server: "db2", reason: reason, seconds: seconds)
                    $0.lagCauses = ["db2": LagCause(text: "its transactions depend on each other", hint: "Look for a row.")]
                }
            ).alerts
        }
        #expect(alerts(after: 9).isEmpty && alerts(after: 10).map(\.code) == ["flow_control"])
        for alert in alerts(after: 10) {
            #expect(alert.message.hasPrefix("db2 has exceeded the target lag of 2 s for 10 s") && alert.message.contains(text))
            #expect(alert.message.hasSuffix("depend on each other") && alert.hint.hasPrefix("Look for a batch job"))
        }
    }

    @Test func `the first polls after a stall do not take it for the replica's speed`() {
        var catchUp = CatchUp()
        var estimates: [Double?] = []
        for (second, applied) in [0, 20, 40, 60, 60, 60, 61, 81].enumerated() {
            catchUp.record(missing: UInt64(200 - applied), of: 200, bytes: 0, at: .uptimeNanoseconds(UInt64(second) * 1_000_000_000))
            estimates.append(catchUp.seconds)
        }
        #expect(estimates[5] == nil && estimates[6] == 6.95 && estimates[7] == 5.95)
    }

    @Test func `a series of ALTERs that has ended says nothing about the rate`() {
        var catchUp = CatchUp()
        let counts = (1...3).flatMap { [Int](repeating: $0, count: 15) } + [4, 104, 204, 304]
        for (second, applied) in counts.enumerated() {
            catchUp.record(missing: UInt64(404 - applied), of: 404, bytes: 0, at: .uptimeNanoseconds(UInt64(second) * 1_000_000_000))
        }
        #expect(catchUp.seconds == 1)
    }

    @Test func `a preferred replica comes later also in the first moment after a long stall`() {
        var site = BusySiteModel(target: 2, clients: 4)
        site.prefer("db2")
        site.run(seconds: 2)
        site.replicas["db2"]?.isStalled = true
        site.run(seconds: 7)
        (site.replicas["db2"]!.isStalled, site.replicas["db2"]!.commitTime) = (false, 6)
        for _ in 1...3 {
            site.run(seconds: 1)
            #expect(FailoverDecision(site.view).automaticCandidates.first == "db3")
        }
    }

    @Test func `the status names the server that would replace a slow first choice`() {
        var site = BusySiteModel(target: nil)
        site.prefer("db2")
        site.view.settings.policy.refusalTime = .usual
        site.replicas["db3"]?.commitTime = 0.01
        site.run(seconds: 6)
        var overview = ServerSamples.overview { _ in }
        overview.view = site.view
        #expect(overview.firstChoice == "db2" && overview.answer.next == "db3" && overview.answer.failoverSeconds == 3.6)
        #expect(overview.answer.servers.map(\.choice).contains("it would take too long to catch up, so db3 would take over"))

        site = BusySiteModel(target: nil)
        site.prefer("db2")
        site.replicas["db3"]?.commitTime = 1.9
        site.run(seconds: 8)
        overview.view = site.view
        #expect(overview.answer.next == "db2")
    }

    @Test func `a follower gives the leader's catch-up time of a throttled replica`() {
        var overview = ServerSamples.overview(
            { $0.failover.policy.refusalTime = .usual },
            reported: {
                $0.throttling = .init(server: "db2", delayMilliseconds: 9, catchUpSeconds: 0.9, seconds: 5, secondsAboveTarget: 0)
            })
        let (facts, log) = (overview.view["db2"].facts!, LogMoment(required: overview.view.required))
        overview.view["db2"].progress.record(facts, log: log, at: .uptimeNanoseconds(0))
        #expect(overview.answer.failoverSeconds == 1.2)
    }

    @Test(arguments: [nil, 60] as [UInt64?]) func `a replica within the target is no reason for the alert no_candidate`(target: UInt64?) {
        var site = BusySiteModel(target: target)
        site.run(seconds: 30)
        var overview = ServerSamples.overview { _ in }
        overview.view = site.view
        #expect(overview.alerts.contains { $0.code == "no_candidate" } == (target == nil))
    }
}
