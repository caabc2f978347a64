import ClusterAPI
import LogFormat
import NIOCore
import Raft
import TestSupport
import Testing

@testable import NodeConsensus
@testable import NodeStatus

@Suite struct ClusterReportTests {
    private func id(_ name: String) -> MemberID { memberID(ClusterFixture.member(name)) }

    @Test func `a report can be encoded and decoded`() {
        let report = ClusterFixture.report("n2", role: .leader, matches: ["n1": .max, "n2": 0], replicas: 3)
        #expect(ClusterReport(decoding: report.encoded()) == report)
    }

    @Test(.enabled(if: runsAllTests))
    func `a report that is too long is sent with fewer replicas`() throws {
        let report = ClusterFixture.report("n2", replicas: 5000)
        let bytes = report.encoded()
        #expect(bytes.count <= ClusterReport.maxBytes)
        let decoded = try #require(ClusterReport(decoding: bytes))
        #expect((1..<5000).contains(decoded.replicas.count))
        #expect(decoded.appliedIndex == report.appliedIndex)
        var wide = ClusterFixture.report("n2", replicas: 10)
        wide.upstream.missingGTIDSet = String(repeating: "1-2:", count: ClusterReport.maxBytes / 4)
        let rest = try #require(ClusterReport(decoding: wide.encoded()))
        #expect(rest.upstream.missingGTIDSet.isEmpty && rest.replicas.isEmpty)
    }

    @Test func `other bytes and reports of other members are ignored`() {
        let reports = ClusterReports()
        let report = ClusterFixture.report("n2")
        reports.record(report.encoded(), from: id("n2"), at: ClusterFixture.now)
        let bytes = report.encoded()
        for wrong in [[], [0x7b], Array("{}".utf8), Array(bytes.dropLast()), [UInt8](repeating: 0x5b, count: 200_000)] {
            reports.record(wrong, from: id("n2"), at: ClusterFixture.now)
        }
        reports.record(bytes, from: id("n3"), at: ClusterFixture.now)
        reports.record(
            bytes + [UInt8](repeating: 0x20, count: ClusterReport.maxBytes), from: id("n2"), at: ClusterFixture.now + .seconds(1))
        #expect(reports.all.mapValues(\.report) == [id("n2"): report])
        #expect(reports.all[id("n2")]?.at == ClusterFixture.now)
    }

    @Test func `a reported feature level is limited to those that this build knows`() {
        var report = ClusterFixture.report("n2")
        #expect(report.supportedLevel == .nine)
        for (number, level) in [(UInt64(0), FeatureLevel.one), (.max, .supported)] {
            report.featureLevel = number
            #expect(report.supportedLevel == level)
        }
    }

    @Test func `the feature level is the highest that all members have recently reported to this leader`() {
        let reports = ClusterReports()
        let now = ClusterFixture.now
        func highest(term: UInt64 = 4, after seconds: Int64 = 0) -> FeatureLevel {
            reports.levelSupport(term: term, leader: id("n1"), at: now + .seconds(seconds)).highest(for: ClusterFixture.membership)
        }
        reports.record(ClusterFixture.report("n2").encoded(), from: id("n2"), at: now)
        #expect(highest() == .eight)
        reports.record(ClusterFixture.report("n3", version: "0.8.0", featureLevel: 8).encoded(), from: id("n3"), at: now)
        #expect(highest() == .eight)
        reports.record(ClusterFixture.report("n3").encoded(), from: id("n3"), at: now)
        #expect(highest() == .nine)
        // Reports from another term, or old ones, do not count.
        #expect(highest(term: 5) == .eight)
        #expect(highest(after: 4) == .eight)
        // A member that reconnects may run another release.
        reports.connectionClosed(with: id("n3"))
        #expect(highest() == .eight)
        reports.record(ClusterFixture.report("n3").encoded(), from: id("n3"), at: now)
        #expect(highest() == .nine)
        // A member with a new data directory has not reported yet.
        let anew = Membership(members: [ClusterFixture.member("n1"), ClusterFixture.member("n2", incarnation: 99, role: .learner)])
        #expect(reports.levelSupport(term: 4, leader: id("n1"), at: now).highest(for: anew) == .eight)
    }

    @Test func `a newer report replaces an older one, and old reports are deleted`() {
        let reports = ClusterReports()
        var report = ClusterFixture.report("n2")
        reports.record(report.encoded(), from: id("n2"), at: ClusterFixture.now)
        report.appliedIndex = 99
        reports.record(report.encoded(), from: id("n2"), at: ClusterFixture.now + .seconds(1))
        #expect(reports.all[id("n2")]?.report.appliedIndex == 99)
        reports.record(ClusterFixture.report("n3").encoded(), from: id("n3"), at: ClusterFixture.now + .hours(2))
        #expect(Array(reports.all.keys) == [id("n3")])
    }
}
