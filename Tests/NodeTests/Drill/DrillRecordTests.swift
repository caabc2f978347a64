import ClusterAPI
import Common
import HTTPTypes
import LogFormat
import Testing

@testable import NodeAdmin
@testable import NodeBase
@testable import NodeOperations

/// Made-up drills of one server's transactions.
enum SampleDrill {
    static let source = "3e11fa47-71ca-11e1-9e33-c80aa9429562"
    /// Sunday, 15 November 2026, 02:00 UTC.
    static let backupTime: UInt64 = 1_794_708_000

    /// - Parameter ranges: as in `1-5:7`; empty for the empty set.
    static func set(_ ranges: String) throws -> GTIDSet { try GTIDSet(parsing: ranges.isEmpty ? "" : "\(source):\(ranges)") }

    static func record(backup ranges: String = "1-25") throws -> DrillRecord {
        var record = DrillRecord()
        record.note(
            .init(
                time: backupTime + 7200, backup: "sunday.sql", backupGTIDs: try set(ranges), backupTime: backupTime, seconds: 2460,
                isCompared: true))
        return record
    }
}

extension AdminFixture: DrillBackend {
    func drillAnswer() -> DrillAnswer {
        var answer = DrillAnswer(state: .failed, summary: "s")
        answer.passed = PassedDrill(time: "t", backup: "b", backupGTIDSet: "u:1", backupTime: nil, seconds: 1, compared: true)
        answer.failed = FailedDrill(time: "t", backup: "b", reason: "r")
        var selection = SelectionDrills()
        (selection.selection, selection.state, selection.summary) = ("*", .failed, "s")
        answer.selections = [selection]
        return answer
    }

    func recordDrill(_ report: DrillReport) -> DrillAnswer {
        note("drill of \(report.backup) \(report.passed ? "passed" : "failed"), every \(report.everySeconds?.seconds ?? 0) s")
        return drillAnswer()
    }

    func forgetSelection(_ name: String) -> DrillAnswer {
        note("forget drills of \(name)")
        return drillAnswer()
    }

    func holdLog(_ request: HoldRequest) -> HoldAnswer {
        note("hold for \(request.name)")
        return HoldAnswer()
    }

    func endHold(_ name: String) -> HoldAnswer {
        note("end the hold for \(name)")
        return HoldAnswer()
    }

    func forgetDrills() -> DrillAnswer {
        note("forget drills")
        return drillAnswer()
    }
}

@Suite struct DrillRecordTests {
    private static let other = "4e11fa47-71ca-11e1-9e33-c80aa9429562"

    private static func passed(backup: String = "1-25", restored: String = "1-40", every: UInt64? = nil) -> DrillReport {
        DrillReport(
            passed: "sunday.sql", backupGTIDSet: "\(SampleDrill.source):\(backup)", backupTime: 100,
            restoredGTIDSet: "\(SampleDrill.source):\(restored)", seconds: 60, compared: true, everySeconds: every)
    }

    private func record(_ reports: DrillReport...) throws -> DrillRecord {
        var record = DrillRecord()
        for report in reports { try record.note(report, executed: try SampleDrill.set("1-50"), at: 1000) }
        return record
    }

    @Test func `a failed drill keeps the proved backup, and a passed one ends the failure`() throws {
        let failure = DrillReport(failed: "monday.sql", reason: "a row differs")
        let failed = try record(Self.passed(), failure)[""]
        #expect(failed.passed?.backup == "sunday.sql" && failed.failed == .init(time: 1000, backup: "monday.sql", reason: "a row differs"))
        #expect(try record(failure, Self.passed()) == record(Self.passed()))
    }

    @Test func `each selection has a record of its own, and the first one takes over that of an older release`() throws {
        var (shop, crm) = (Self.passed(), DrillReport(failed: "crm.sql", reason: "it is cut off"))
        (shop.selection, shop.excluded, shop.windowSeconds, crm.selection) = ("shop.*", "shop.sessions", AgeAmount(seconds: 70), "crm.*")
        var settings = ClusterSettings(segmentSize: 1 << 20)
        settings.drill = try record(Self.passed(backup: "1-9", every: 9), shop, crm, shop)
        #expect(settings.drill.selections.map(\.name) == ["crm.*", "shop.*"])
        #expect(settings.drill["crm.*"].failed != nil && settings.drill["shop.*"].everySeconds == 9)
        settings.recoveryHolds = [RecoveryHold(name: "restore", neededIndex: 7, until: 8)]
        let bytes = settings.encoded()
        #expect(try ClusterSettings(decoding: bytes.span.bytes) == settings)
    }

    @Test func `the interval stays until a report names another one`() throws {
        #expect(try record(Self.passed(every: 9), Self.passed())[""].everySeconds == 9)
        #expect(try record(Self.passed(every: 9), DrillReport(failed: "b", reason: "r", everySeconds: 5))[""].everySeconds == 5)
        #expect(try record(Self.passed(every: 9), Self.passed(every: 0))[""].everySeconds == nil)
    }

    @Test func `a report about other transactions is refused, and so is one that proves nothing`() throws {
        func code(_ change: (inout DrillReport) -> Void) -> String? {
            var report = Self.passed()
            change(&report)
            return #expect(throws: AdminError.self) { try record(report) }?.code
        }
        #expect(code { $0.backupGTIDSet = "\(Self.other):1-5" } == "other_cluster")
        #expect(code { $0.restoredGTIDSet = "\(SampleDrill.source):1-51" } == "other_cluster")
        #expect(code { ($0.backupGTIDSet, $0.restoredGTIDSet) = ("", "") } == "other_cluster")
        #expect(code { ($0.passed, $0.reason, $0.backupGTIDSet) = (false, "r", "\(Self.other):1") } == "other_cluster")
        #expect(code { $0.restoredGTIDSet = "\(SampleDrill.source):1-24" } == "bad_request")
        #expect(code { $0.backupGTIDSet = "nonsense" } == "bad_request")
        #expect(code { $0.backupGTIDSet = nil } == "bad_request")
        #expect(code { $0.seconds = nil } == "bad_request")
        #expect(code { $0.backup = "" } == "bad_request")
        #expect(code { $0.passed = false } == "bad_request")
    }

    @Test func `the record is bounded, and has no control characters and no backup of the future`() throws {
        let long = String(repeating: "€\n", count: 5000)
        let failed = try #require(try record(DrillReport(failed: long, reason: long))[""].failed)
        #expect(failed.backup == String(repeating: "€?", count: DrillRecord.maxNameBytes / 4))
        #expect(failed.reason.utf8.count == DrillRecord.maxReasonBytes)

        var report = Self.passed()
        report.backupTime = WholeNumber(.max)
        #expect(try record(report)[""].passed?.backupTime == nil)

        let gaps = (0..<DrillRecord.maxBytes / 16).map { "\(2 * $0 + 1)" }.joined(separator: ":")
        var record = DrillRecord()
        let error = #expect(throws: AdminError.self) {
            try record.note(Self.passed(backup: gaps, restored: "1-999999"), executed: try SampleDrill.set("1-999999"), at: 1000)
        }
        #expect(error?.message.contains("\(DrillRecord.maxBytes) bytes") == true)
    }

    @Test func `the record is written only if there is one, and is audited`() throws {
        var settings = ClusterSettings(segmentSize: 1 << 20)
        let before = settings
        settings.drill = try record(Self.passed(every: 9), DrillReport(failed: "b", reason: "r"))
        settings.drill.heldSince = 7
        let bytes = settings.encoded()
        #expect(try ClusterSettings(decoding: bytes.span.bytes) == settings)
        #expect(bytes.count - before.encoded().count > 100)
        #expect(
            ChangedFields(before.auditedFields, settings.auditedFields).after == [
                "drill_every=9", "drill_failed=1970-01-01T00:16:40Z b", "drill_passed=1970-01-01T00:16:40Z sunday.sql",
            ])
    }

    @Test func `only the admin token records or forgets drills`() async throws {
        let (fixture, tokens) = (AdminFixture(), AdminTokens(full: AdminFixture.fullToken, read: AdminFixture.readToken))
        let body = #"{"passed":false,"backup":"b","reason":"r","every_seconds":"7d"}"#
        for (token, status) in [("read-secret", 403), ("full-secret", 200)] {
            let headers: HTTPFields = [.authorization: "Bearer \(token)", .contentType: "application/json"]
            #expect(try await fixture.ask(.get, "/v1/drill", headers: headers, tokens: tokens).status == 200)
            #expect(try await fixture.ask(.put, "/v1/drill", headers: headers, body: body, tokens: tokens).status == status)
            #expect(try await fixture.ask(.delete, "/v1/drill", headers: headers, tokens: tokens).status == status)
        }
        #expect(fixture.changed == ["drill of b failed, every 604800 s", "forget drills"])
    }
}
