import ClusterAPI
import Common
import LogFormat
import NodeConsensus
import Testing

@testable import NodeStatus

@Suite struct DrillOverviewTests {
    private static let day: UInt64 = 86_400

    private var settings = ClusterSettings(segmentSize: 1 << 20)
    private var report = ClusterFixture.report("n1", role: .leader)
    /// The transactions before the node's first segment, whose index is 500.
    private var before = "1-20"
    private var lost = ""
    private var now = SampleDrill.backupTime + 5 * 3600

    init() throws { settings.drill = try SampleDrill.record() }

    private func overview() throws -> DrillOverview {
        let view = ClusterFixture.view(own: report, leader: "n1", heard: [], featureLevel: .supported)
        let first = LogPart(firstIndex: 500, byteCount: 1, executedBefore: try SampleDrill.set(before))
        return DrillOverview(settings, first: first, lost: try SampleDrill.set(lost), view, at: now)
    }

    /// The state, the codes of the alerts and the summary, after a change.
    private func seen(_ change: (inout Self) throws -> Void = { _ in }) throws -> String {
        var test = self
        try change(&test)
        let overview = try test.overview()
        let head = ([overview.state.rawValue] + overview.alerts.map(\.code)).joined(separator: " ")
        return "\(head): \(overview.answer.summary)".replacing(SampleDrill.source, with: "u")
    }

    /// The nodes have purged up to transaction 40, and the archive has everything after 10.
    private mutating func archive(hole: (indexes: Range<UInt64>, gtids: String?)? = nil) throws {
        var archive = ArchiveSettings(url: "file:///a", timeline: .init(id: "t", firstIndex: 100), purged: try SampleDrill.set("1-10"))
        archive.archivedBelow = 700
        if let hole { archive.findings.add(.init(indexes: hole.indexes, gtids: try hole.gtids.map(SampleDrill.set), reason: "r")) }
        (settings.archive, before) = (archive, "1-40")
        report.archive = ReportedArchive(timeline: "t", reachesStore: true)
    }

    private static let proof = "verified 3 hours ago, in 41 minutes"
    private static let good = "recoverable: recoverable from Sunday 02:00 UTC to now; \(proof)"

    @Test func `a cluster without drills has one line and no alert`() throws {
        #expect(try seen { $0.settings.drill = DrillRecord() } == "untried: not verified; verify a backup with kingbus-ctl restore --drill")
    }

    @Test func `a proved backup is recoverable to now, and the line says what was not proved`() throws {
        #expect(try seen() == Self.good)
        #expect(try seen { $0.settings.drill[""].passed?.isCompared = false } == Self.good + ", without comparing rows")
        #expect(try seen { $0.settings.drill[""].passed?.backupTime = nil }.contains("from the backup sunday.sql to now"))
        #expect(try seen { $0.now += 7 * Self.day }.hasSuffix("from 2026-11-15 02:00 UTC to now; verified 7 days ago, in 41 minutes"))
    }

    @Test func `the log does not reach to now while it is behind the primary`() throws {
        #expect(
            try seen { $0.report.upstream.state = .blocked }.contains(
                "to the end of the cluster log, which is not receiving from the primary now;"))
        #expect(try seen { $0.report.upstream.lagSeconds = 300 }.contains("to 5 minutes ago;"))
    }

    @Test func `a purge or a skip after the backup ends the proof`() throws {
        let broken = "broken drill_log_lost: no longer recoverable from Sunday 02:00 UTC to now: "
        #expect(try seen { $0.before = "1-25" } == Self.good)
        #expect(try seen { $0.before = "1-30" } == broken + "u:26-30 was purged from the cluster log")
        #expect(try seen { $0.lost = "1-5:22" } == Self.good)
        #expect(try seen { $0.lost = "1-5:33" } == broken + "the cluster log has skipped u:33")
        var test = self
        test.before = "1-30"
        #expect(try test.overview().alerts.map(\.code) == ["drill_log_lost"])
    }

    @Test func `the archive stands in for the nodes only as far as it is known to be whole`() throws {
        #expect(try seen { try $0.archive() } == Self.good)
        // One hole is before the backup, and the nodes have the other.
        #expect(try seen { try $0.archive(hole: (100..<200, "11-20")) } == Self.good)
        #expect(try seen { try $0.archive(hole: (500..<600, nil)) } == Self.good)
        #expect(try seen { try $0.archive(hole: (400..<600, "31-50")) }.hasSuffix("to now: the archive is missing u:31-40"))
        #expect(try seen { try $0.archive(hole: (200..<300, nil)) }.hasPrefix("unknown: not known to be recoverable from Sunday"))
        var test = self
        try test.archive()
        #expect(
            try test.seen { $0.settings.archive?.purged = try SampleDrill.set("1-30") }.hasSuffix("u:26-30 was purged from the archive"))
        #expect(try test.seen { $0.settings.archive?.archivedBelow = 400 }.hasPrefix("broken drill_log_lost"))
        #expect(try test.seen { $0.report.archive?.reachesStore = false }.hasSuffix("no node can reach the archive; \(Self.proof)"))
        #expect(try test.seen { $0.report.archive?.damagedIndex = 300 }.hasPrefix("unknown:"))
    }

    @Test func `a damaged log proves nothing`() throws {
        #expect(try seen { $0.report.alerts = [AlertAnswer(code: .segmentDamaged, message: "m", hint: "")] }.hasPrefix("unknown:"))
    }

    @Test func `a failed drill is an alert, and takes the promise back`() throws {
        var test = self
        test.settings.drill[""].failed = .init(time: now - 300, backup: "monday.sql", reason: "a row differs")
        let failure = "failed drill_failed: the last drill failed 5 minutes ago"
        #expect(try test.seen() == failure + "; the last successful drill was 3 hours ago, from Sunday 02:00 UTC")
        #expect(try test.seen { $0.settings.drill[""].passed = nil } == failure + ", and none has passed")
        let alert = try #require(try test.overview().alerts.first)
        #expect(alert.code == "drill_failed" && alert.message.hasSuffix("monday.sql failed at 2026-11-15T06:55:00Z: a row differs"))
    }

    @Test func `a drill is overdue after its interval, a tenth of it and the time of the last restore`() throws {
        var test = self
        test.settings.drill[""].everySeconds = 10 * Self.day
        test.now = try #require(settings.drill[""].passed).time + 11 * Self.day + 2460
        #expect(try test.overview().alerts == [])
        test.now += 1
        #expect(try test.overview().alerts.map(\.code) == ["drill_overdue"])
        #expect(try test.seen().hasSuffix("; the next drill is overdue"))
        #expect(try test.seen { $0.settings.drill[""].everySeconds = .max }.hasPrefix("recoverable: "))
        #expect(try test.seen { $0.now = 0 }.hasPrefix("recoverable: "))
    }

    @Test func `the worst selection speaks for the cluster, and its hint forgets only that one`() throws {
        var test = self
        test.settings.drill["crm.*, hr.*"].failed = .init(time: now - 300, backup: "crm.sql", reason: "it is cut off")
        #expect(try test.seen() == "failed drill_failed: crm.*, hr.*: the last drill failed 5 minutes ago, and none has passed")
        #expect(try test.overview().answer.selections?.map(\.state) == [.failed, .recoverable])
        #expect(try test.overview().alerts.first?.hint.hasSuffix("--forget 'crm.*' 'hr.*'") == true)
    }

    @Test func `a backup that is no longer made is an alert, and a window shows its oldest backup`() throws {
        var (test, passed) = (self, try #require(settings.drill[""].passed))
        test.settings.drill = DrillRecord()
        (test.settings.drill["*"].everySeconds, test.settings.drill["*"].windowSeconds) = (Self.day, 30 * Self.day)
        test.settings.drill.note(passed, of: "*")
        (passed.time, passed.backupTime) = (passed.time + 10 * Self.day, SampleDrill.backupTime + Self.day)
        passed.backupGTIDs = try SampleDrill.set("1-30")
        test.settings.drill.note(passed, of: "*")
        test.now = passed.time
        #expect(try test.seen().hasPrefix("recoverable drill_backup_old: recoverable from 2026-11-15 02:00 UTC to now;"))
        #expect(try test.overview().alerts.map(\.code) == ["drill_backup_old"])
        test.settings.drill["*"].maxAgeSeconds = 10 * Self.day
        #expect(try test.seen { $0.before = "1-28" }.hasPrefix("recoverable: recoverable from 2026-11-16 02:00 UTC to now;"))
    }

    @Test func `a hold is an alert with its end, and names the limits that it exceeds`() throws {
        var test = self
        test.settings.drill.heldSince = now
        let alert = try #require(try test.overview().alerts.first)
        #expect(
            alert.code == "drill_holds_log" && alert.message.contains("after 2026-11-18T07:00:00Z") && alert.hint.contains("retention set"))
        try test.archive()
        #expect(try test.overview().alerts.first?.hint.contains("archive set") == true)
    }
}
