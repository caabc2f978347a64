import LogFormat
import NIOCore
import Testing

@testable import NodeFailover

/// Sites on which flow control must do no harm. Their visitors keep coming, and the backlog is mostly a job's.
struct OrdinarySiteTests {
    private typealias Job = BusySiteModel.Job
    private typealias Visitors = BusySiteModel.Visitors

    /// It commits within a moment, and takes 24 seconds on the replicas.
    private static let batch = Job(count: 60, primaryTime: 5, replicaTime: 400)
    /// The replicas scan a table without a key, and need twice as long as the primary.
    private static let keylessJob = Job(count: 60, primaryTime: 400, replicaTime: 800, bytes: 200_000)

    private func site(_ visitors: Visitors, after seconds: Int = 10) -> BusySiteModel {
        var site = BusySiteModel(visitors)
        site.run(seconds: seconds)
        return site
    }

    @Test(arguments: [(22, false, nil), (22, true, nil), (3, true, nil), (200, true, nil), (25, false, 3)] as [(Double, Bool, Int?)])
    func `a batch during the traffic delays no order`(rate: Double, isRandom: Bool, pool: Int?) {
        var site = site(Visitors(perSecond: rate, isRandom: isRandom, pool: pool), after: 6)
        site.job = Self.batch
        site.run(seconds: 15)
        #expect(site.rule.excess.report?.reason == .noGain && site.rule.excess.report?.seconds ?? 0 >= 10)
        site.run(seconds: 35)
        #expect(site.lastHeldAt == nil && site.seconds(of: "db2") < 1 && site.rule.excess.report == nil)
    }

    @Test(arguments: [0, 1, 5]) func `a batch before the traffic delays no order, although no rate is usual yet`(secondsBefore: Int) {
        var site = site(Visitors())
        site.job = Self.batch
        site.run(seconds: secondsBefore)
        site.visitors = Visitors(perSecond: 22, pool: 3)
        site.run(seconds: 30)
        #expect(site.lastHeldAt == nil)
    }

    @Test(arguments: [false, true]) func `a long job on a table without a key does not slow the orders beside it`(isRandom: Bool) {
        var site = site(Visitors(perSecond: 30, isRandom: isRandom), after: 30)
        site.job = Self.keylessJob
        site.run(seconds: 24)
        #expect(site.seconds(of: "db2") > 10 && site.rule.excess.report != nil && site.rule.excess.report?.reason != .overload)
        site.run(seconds: 36)
        #expect(site.lastHeldAt == nil)
    }

    @Test func `the usual rate is still known after a backlog of many minutes`() {
        var site = site(Visitors(perSecond: 30))
        site.job = Job(primaryTime: 400, replicaTime: 500)
        site.run(seconds: 400)
        #expect(site.lastHeldAt == nil && site.rule.excess.report?.reason == .usualTraffic)
    }

    @Test func `a peak is usual for five minutes`() {
        var (usual, count) = (UsualRate(), UInt64(0))
        let rates = (0..<400).map { second in
            count += second < 10 ? 100 : 20
            usual.record(missing: 1, of: count, at: .uptimeNanoseconds(0) + .seconds(Int64(second)))
            return usual.commitsPerSecond
        }
        #expect(rates[10] == 100 && rates[310] == 100 && rates[399] == 20)
    }

    @Test(arguments: [(800, 1330), (2000, 4000), (6000, 9000)])
    func `stalls that recur do not slow the usual traffic`(length: Int, period: Int) {
        var site = site(Visitors(perSecond: 200, isRandom: true), after: 20)
        site.view.settings.policy.targetLagSeconds = 1
        site.change { $0.pause = (length, period) }
        site.run(seconds: 54)
        #expect(site.lastHeldAt == nil && site.seconds(of: "db2") > 0.2)
    }

    @Test(arguments: [(150, true, nil), (150, true, 20), (400, false, nil), (2000, false, nil)] as [(Double, Bool, Int?)])
    func `at a peak that doubles the usual rate, flow control lets go before sessions pile up`(rate: Double, sharesRow: Bool, pool: Int?) {
        var site = BusySiteModel(Visitors(perSecond: rate, sharesRow: sharesRow, pool: pool))
        site.change { ($0.commitTime, $0.byteTime) = (1000 / (1.2 * rate), 0) }
        site.run(seconds: 10)
        site.visitors.perSecond *= 2
        site.run(seconds: 40)
        #expect(site.lastHeldAt != nil && site.rule.excess.report?.reason == .pileUp)
        #expect(site.orders.failed == 0 && site.orders.slow == 0 && Double(site.orders.committed) > 0.99 * 90 * rate)
    }

    @Test func `a fast job is throttled beside the usual traffic, unless orders wait for their row`() {
        for sharesRow in [false, true] {
            var site = site(Visitors(perSecond: 22, sharesRow: sharesRow))
            site.job = Job(primaryTime: 5, replicaTime: 200)
            site.run(seconds: 50)
            #expect(site.rule.excess.report?.reason == (sharesRow ? .pileUp : .usualTraffic))
            #expect(site.orders.failed == 0 && site.orders.committed > 22 * 59 && site.orders.slow < 22)
        }
    }

    @Test(arguments: [false, true]) func `a new leader without a history does not harm the orders`(isJobRunning: Bool) {
        var site = site(Visitors(perSecond: 30))
        site.job = isJobRunning ? Job(primaryTime: 400, replicaTime: 800) : Self.batch
        site.run(seconds: 3)
        site.forgetHistory()
        site.run(seconds: 57)
        #expect((site.lastHeldAt != nil) == isJobRunning)
        #expect(site.orders.failed == 0 && site.orders.committed > 30 * 69 && site.orders.slow < 30)
    }

    @Test func `a new leader without a history bounds an overload again`() {
        var site = BusySiteModel(target: 2)
        site.run(seconds: 10)
        site.forgetHistory()
        site.run(seconds: 25)
        #expect(site.seconds(of: "db2") < 2)
    }

    @Test func `a heavy writer is throttled to the usual rate, and no further`() {
        var site = site(Visitors(perSecond: 22))
        (site.visitors, site.job) = (Visitors(), Job(primaryTime: 25, replicaTime: 80))
        site.run(seconds: 30)
        #expect(site.throttling?.delayMilliseconds ?? 0 > 0 && site.rule.excess.report?.reason == .usualTraffic)
        #expect(site.commitsPerSecond.suffix(10).allSatisfy { (26...32).contains($0) }, "\(site.commitsPerSecond)")
    }

    @Test func `a switchover behind a batch does not slow the orders`() {
        var site = site(Visitors(perSecond: 22, pool: 3))
        (site.job, site.switchover) = (Self.batch, "db2")
        site.run(seconds: 30)
        #expect(site.lastHeldAt == nil)
    }

    @Test(arguments: [(true, 10, 22), (false, 10, 30), (true, 0, 22), (true, 10, 0)])
    func `the expected time of a failover is within a factor of three, or unknown`(isBatch: Bool, history: Int, rate: Double) {
        var site = site(Visitors(perSecond: rate), after: history)
        site.view.settings.policy.refusalTime = .usual
        site.job = isBatch ? Self.batch : Self.keylessJob
        // The first poll comes before the job.
        site.run(seconds: 1)
        var known = 0
        for second in 2...60 {
            site.run(seconds: 1)
            guard let expected = FailoverDecision(site.view).expectedFailover(choosing: "db2")?.seconds else { continue }
            let truth = max(0.3, site.seconds(of: "db2")) + 0.3
            #expect((truth / 3...truth * 3).contains(expected), "second \(second)")
            known += 1
        }
        #expect(known >= (rate == 0 ? 55 : 5))
    }

    /// The steps of `scripts/bench --only busy-failover`. A replica there applies about 1270 transactions a second, and a fifth more or less
    /// from second to second. The clients could commit between a tenth and a half more.
    @Test(arguments: [16, 18, 20, 23], [false, true]) func `the benchmark's overload is bounded`(clientTime: Int, hasHistory: Bool) {
        var site = BusySiteModel(target: 2, clients: 0)
        func run(clients: Int, seconds: Int) {
            if clients != site.clients { site.clients = clients }
            for _ in 0..<seconds {
                let rate = 1270 * (0.8 + 0.4 * site.draw())
                site.change { ($0.commitTime, $0.byteTime, $0.group) = (1000 / rate, 0, 16) }
                site.run(seconds: 1)
            }
        }
        site.clientTime = clientTime
        run(clients: 0, seconds: 3)
        if hasHistory {
            site.view.settings.policy.targetLagSeconds = nil
            run(clients: 32, seconds: 10)
            run(clients: 0, seconds: 7)
            (site.view.settings.policy.targetLagSeconds, site.clientTime) = (2, 4)
            run(clients: 1, seconds: 20)
            site.clientTime = clientTime
            run(clients: 32, seconds: 10)
            site.switchover = "db2"
            for _ in 1...10 where FailoverDecision(site.view).mustCatchUp("db2") { run(clients: 32, seconds: 1) }
            #expect(!FailoverDecision(site.view).mustCatchUp("db2") && site.seconds(of: "db2") < 1)
            site.switchover = nil
            run(clients: 0, seconds: 3)
        }
        for _ in 1...40 {
            run(clients: 32, seconds: 1)
            #expect(site.seconds(of: "db2") < 2)
        }
        let (mean, lowest) = (site.commitsPerSecond.suffix(40).reduce(0, +) / 40, site.commitsPerSecond.suffix(40).min() ?? 0)
        #expect(mean > 1200 && lowest > mean / 3 && site.throttling != nil)
    }
}
