import ClusterAPI
import Common
import Hummingbird
import LogFormat
import Testing

@testable import NodeAdmin
@testable import NodeBase
@testable import NodeOperations

extension AdminFixture: RowsBackend {
    func rowsAnswer() -> RowsAnswer { AdminSamples.rows }

    func requestRowPass() -> RequestedPass {
        note("compare rows")
        return RequestedPass(number: 2, requestedAt: 9)
    }

    func setRowSettings(_ settings: RowSettings) -> RowSettings {
        note("compare-rows \(settings.policy.shareText) without \(settings.policy.skip)")
        return RowSettings(settings.policy)
    }
}

/// The routes of the row comparison, and what a change of its setting does to the record.
@Suite struct AdminRowsTests {
    private static let (cache, orders) = (TableName(database: "shop", table: "cache"), TableName(database: "shop", table: "orders"))

    private func policy(_ percent: UInt64 = 5, skip: [String] = []) -> RowRecord.Policy {
        var policy = RowRecord.Policy()
        (policy.percent, policy.skip) = (percent, skip)
        return policy
    }

    /// Server a differs in two tables, b has an accepted one, and a pass is running.
    private var record: RowRecord {
        var record = RowRecord()
        record["a"].differences = [Self.cache, Self.orders].map { RowRecord.Difference(table: $0, summary: "1 row is missing") }
        (record["b"].accepted, record["b"].hadFilter) = ([record["a"].differences[0]], true)
        record.pass = RowRecord.Pass(number: 1, startedAt: 1)
        return record
    }

    @Test func `only the admin token gets the keys`() async throws {
        let tokens = AdminTokens(full: AdminFixture.fullToken, read: AdminFixture.readToken)
        let refused = try await AdminFixture().ask(.get, "/v1/rows", headers: [.authorization: "Bearer read-secret"], tokens: tokens)
        #expect(refused.failure?.hasPrefix("403 read_only_token: the read token may not list the rows") == true)
        let allowed = try await AdminFixture().ask(.get, "/v1/rows", headers: [.authorization: "Bearer full-secret"], tokens: tokens)
        #expect(allowed.text.contains("id=3") && !refused.text.contains("id=3"))
    }

    @Test func `an omitted key of the setting gets its default`() async throws {
        let fixture = AdminFixture()
        #expect(try await fixture.change(.put, "/v1/rows", #"{"skip":["a.*"]}"#).status == 200)
        #expect(try await fixture.change(.put, "/v1/rows", #"{"share":0}"#).status == 200)
        #expect(try await fixture.change(.put, "/v1/rows", #"{"shares":1}"#).status == 400)
        #expect(try await fixture.change(.post, "/v1/rows/pass").status == 200)
        #expect(fixture.changed == [#"compare-rows 5% without ["a.*"]"#, "compare-rows off without []", "compare rows"])
    }

    @Test func `a new pattern clears its tables at once, and keeps the running pass`() {
        var record = record
        record["b"].tally.unproven.append("shop.cache: it has no key")
        record.changePolicy(to: policy(skip: ["*.cache"]))
        #expect(record["a"].differences.map(\.table) == [Self.orders] && record["b"].accepted.isEmpty && record["b"].hadFilter)
        #expect(record.pass != nil && !record.isPassRequested)
        record.changePolicy(to: policy(50, skip: ["*.cache", "shop.*"]))
        #expect(!record["a"].isMarked && record.pass != nil)
    }

    @Test(arguments: ["unlisted", "unproven", "removed", "turned on"])
    func `a pass is requested if only a pass can show the effect`(cause: String) {
        var record = record
        switch cause {
        case "unlisted": record["a"].hasUnlisted = true
        case "unproven":
            record["a"].tally.unproven.append("x.y: it has no key")
            record.pass = nil
        case "removed": record.policy.skip = ["x.*", "y.*"]
        default: record.policy.percent = 0
        }
        record.changePolicy(to: policy(skip: ["x.*"]))
        #expect(record.isPassRequested && record.pass == nil)
    }

    @Test func `a narrower skip discards the results, and keeps the marks`() {
        var record = record
        (record.policy.skip, record["a"].comparedAt, record["c"].comparedAt) = (["x.*", "y.*"], 1, 1)
        var wider = record
        wider.changePolicy(to: policy(skip: ["x.*", "y.*", "z.*"]))
        #expect(wider.results == record.results)
        record.changePolicy(to: policy(skip: ["x.*"]))
        #expect(record.results == self.record.results && record.isPassRequested)
    }

    @Test func `off ends the pass, and keeps the marks`() {
        var record = record
        record.isPassRequested = true
        record.changePolicy(to: policy(0))
        #expect(record.pass == nil && !record.isPassRequested && record.results == self.record.results)
    }

    @Test func `the default setting can be applied below feature level 9`() {
        var record = RowRecord()
        record.changePolicy(to: policy())
        #expect(record == RowRecord())
    }

    @Test func `the audit trail has the setting, and no findings`() {
        let old = ClusterSettings(segmentSize: 1 << 20)
        var new = old
        new.failover.rows = record
        new.failover.rows.policy = policy(0, skip: ["x.*"])
        #expect(ChangedFields(old.auditedFields, new.auditedFields).after == ["compare_rows=off", "compare_rows skip x.*=true"])
    }
}
