import ClusterAPI
import LogFormat
import NIOCore
import NodeAdmin
import Testing

@testable import NodeFailover
@testable import NodeStatus
@testable import NodeUpstream

/// A clean shutdown confirms the waiting commits, so a primary is replaced after one only if the leader has read through it.
@Suite struct ShutdownTests {
    private static let risk = FailoverReport.Shutdown.risk

    private static func seen(answeredAgo: Double = 5, shutDownAgo: Double? = nil, isAcknowledged: Bool = false) -> FailoverReport {
        var primary = FailoverReport.Primary(name: "db1", ageSeconds: answeredAgo, lossRisk: nil, unstored: "", isWritable: false)
        primary.shutdown = shutDownAgo.map { .init(ageSeconds: $0, isAcknowledged: isAcknowledged) }
        return FailoverReport(primary: primary)
    }

    private static func lossRisk(leader: FailoverReport, follower: FailoverReport) -> String? {
        var (own, other) = (ClusterFixture.report("n1", role: .leader), ClusterFixture.report("n2"))
        (own.failover, other.failover) = (leader, follower)
        return ClusterFixture.view(own: own, leader: "n1", heard: [(other, .zero)]).lossRisk(about: "db1", log: ServerSamples.set("db1:1"))
    }

    @Test func `a shutdown that any member has seen is a risk, unless the leader has acknowledged it`() {
        let (crash, shutdown, acknowledged) = (Self.seen(), Self.seen(shutDownAgo: 4), Self.seen(shutDownAgo: 4, isAcknowledged: true))
        #expect(Self.lossRisk(leader: crash, follower: crash) == nil)
        #expect(Self.lossRisk(leader: shutdown, follower: crash) == Self.risk)
        #expect(Self.lossRisk(leader: crash, follower: shutdown) == Self.risk)
        #expect(Self.lossRisk(leader: acknowledged, follower: shutdown) == nil)
        // What a former leader has read may not be committed.
        #expect(Self.lossRisk(leader: shutdown, follower: acknowledged) == Self.risk)
    }

    @Test func `the leader has acknowledged a shutdown if its dump has kept up, and has ended or is idle`() {
        func isAcknowledged(lastEventAt seconds: Int64 = 0, isCut: Bool, isDrained: Bool, hasSlowCommits: Bool = false) -> Bool? {
            var dump = Upstream.Status()
            let start = NIODeadline.now()
            (dump.lastArrival, dump.isDumpBroken, dump.isDrained) = (start + .seconds(seconds), isCut, isDrained)
            return FailoverReport.Shutdown(reportedAt: start, dump: dump, isPortClosed: true, hasSlowCommits: hasSlowCommits, now: start)?
                .isAcknowledged
        }
        #expect(isAcknowledged(isCut: true, isDrained: true) == true && isAcknowledged(isCut: false, isDrained: true) == true)
        #expect(isAcknowledged(isCut: true, isDrained: false) == false)
        #expect(isAcknowledged(isCut: false, isDrained: true, hasSlowCommits: true) == false)
        #expect(isAcknowledged(lastEventAt: 7, isCut: true, isDrained: true) == false)
    }

    @Test func `only a clearly later answer ends the risk`() {
        let shutdown = Self.seen(answeredAgo: 31, shutDownAgo: 30)
        #expect(Self.lossRisk(leader: Self.seen(answeredAgo: 29), follower: shutdown) == Self.risk)
        #expect(Self.lossRisk(leader: Self.seen(answeredAgo: 5), follower: shutdown) == nil)
    }

    @Test(arguments: [false, true]) func `the alert names the risk, and only force replaces the primary`(isAutomatic: Bool) throws {
        let overview = ServerSamples.overview(
            { $0.failover.isAutomatic = isAutomatic },
            seen: { ($0["db1"].facts, $0.isPrimaryUnreachable, $0.lossRisk) = (nil, true, Self.risk) }
        )
        #expect(overview.decision.next == .idle)
        let alert = try #require(overview.alerts.first { $0.has(.primaryGone) })
        #expect(alert.message.contains(Self.risk) && alert.hint.hasPrefix("Start db1 again.") && alert.hint.hasSuffix("failover --force."))
        #expect(throws: AdminError.self) { try overview.check(FailoverRequest(to: "db2", force: nil)) }
        try overview.check(FailoverRequest(to: "db2", force: true))
    }
}
