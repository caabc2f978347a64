import ClusterAPI
import Common
import LogFormat
import MySQLClient
import NIOCore
import Testing

@testable import NodeAdmin
@testable import NodeBase
@testable import NodeFailover
@testable import NodeStatus

/// The marks of servers that may lack rows. Scenarios/rows.txt has the leader's decisions.
struct RowMarkTests {
    private static let db2 = ServerSamples.uuid("db2")

    @Test func `accepted differences and missing objects lose ties`() {
        func first(_ change: (inout RowRecord.Result) -> Void) -> String? {
            FailoverDecision(ServerSamples.overview { change(&$0.failover.rows[Self.db2]) }.view).candidates(besides: ["db1"]).first
        }
        #expect(first { _ in } == "db2")
        #expect(first { $0.accepted = Self.differences(1) } == "db3")
        #expect(first { $0.tally.missingObjects.append("routine shop.tidy") } == "db3")
    }

    private static func differences(_ count: Int, in database: String = "shop") -> [RowRecord.Difference] {
        (0..<count).map { RowRecord.Difference(table: TableName(database: database, table: "t\($0)"), summary: "1 row is missing") }
    }

    private static func accept(_ name: String, in settings: inout ClusterSettings, hasFilter: Bool = false) throws {
        let server = try #require(settings.failover[name])
        try settings.acceptRows(of: server, shown: settings.failover.rows[server.serverUUID].findings, hasFilter: hasFilter)
    }

    private func reasonNotToRead(_ overview: ServerOverview) -> String? {
        let response = overview.view["db2"].facts.map { ServerMonitor.Response(facts: $0, queriedAt: .now()) }
        return HealthCheck(settings: overview.settings, log: overview.view.log, response: response)
            .reasonNotToRead(from: "db2", maxLag: nil)
    }

    @Test func `a filter ends the reads before and after it is recorded, and a difference does not`() {
        let filtering = ServerSamples.overview(seen: { $0["db2"].facts!.channels[0].filters = ["replicate_do_db": "a"] })
        #expect(reasonNotToRead(filtering) == RowRecord.filterClause)
        #expect(reasonNotToRead(ServerSamples.overview({ $0.failover.rows.recordFilter(at: Self.db2) })) == RowRecord.filterClause)
        #expect(reasonNotToRead(ServerSamples.overview({ $0.failover.rows[Self.db2].differences = Self.differences(1) })) == nil)
    }

    @Test func `a replica with priority 0 and a filter raises no alert`() {
        let overview = ServerSamples.overview { settings in
            guard var server = settings.failover["db2"] else { return }
            server.priority = 0
            settings.register(server, at: 1)
            settings.failover.rows.recordFilter(at: Self.db2)
        } seen: {
            $0["db2"].facts!.channels[0].filters = ["replicate_do_db": "a"]
        }
        #expect(overview.alerts == [] && overview.answer.servers[1].rowFindings == [RowRecord.filterClause])
    }

    @Test func `a filter takes the server out of the pass, and its mark outlives the server's removal`() throws {
        var settings = ServerSamples.settings()
        let server = try #require(settings.failover["db2"])
        settings.failover.rows.pass = RowRecord.Pass(number: 1, startedAt: 1)
        settings.failover.rows.pass?.servers[Self.db2] = RowRecord.Tally()
        settings.failover.rows[Self.db2].comparedAt = 1
        settings.failover.rows.recordFilter(at: Self.db2)
        #expect(!settings.failover.rows.hasComparison(of: Self.db2) && settings.failover.rows.pass != nil)
        for name in ["db2", "db3", "db1"] { _ = settings.unregister(name) }
        #expect(settings.failover.servers.isEmpty)
        settings.register(server, at: 2)
        #expect(settings.failover.rows[Self.db2].hadFilter)
    }

    @Test func `a switchover to a server whose rows differ is refused, and a forced failover warns`() throws {
        let overview = ServerSamples.overview({ $0.failover.rows[Self.db2].differences = Self.differences(1) })
        let refusal = try overview.plan(for: FailoverRequest(to: "db2", force: nil, epoch: nil)).refusal
        #expect(refusal?.contains("shop.t0: 1 row is missing") == true)
        let error = #expect(throws: AdminError.self) { try overview.check(FailoverRequest(to: "db2", force: nil, epoch: nil)) }
        #expect(error?.hint.hasPrefix("db1 remains the primary. To switch over to db2, first repair or re-clone it") == true)
        #expect(error?.hint.hasSuffix("kingbus-ctl servers rejoin db2.") == true)
        let forced = try overview.plan(for: FailoverRequest(to: "db2", force: true, epoch: nil))
        #expect(forced.next == "db2" && forced.warning?.contains("shop.t0") == true)
    }

    /// db2 is chosen, and has applied 10 transactions a second for four seconds. db3 has the whole log, but its rows differ.
    @Test(arguments: [(540, false), (1140, false), (1240, true)])
    func `a failover does not wait for a complete replica that is known to need far more than a minute`(log: Int, turns: Bool) {
        let view = ServerSamples.overview { settings in
            settings.failover.rows[ServerSamples.uuid("db3")].differences = Self.differences(1)
            _ = settings.closePrimary(of: 1, because: .silence, at: 1)
            _ = settings.choosePrimary("db2", of: 2, at: 1)
        } seen: { view in
            let all = ServerSamples.set("db1:1-\(log)")
            (view.log, view.required, view.stepAge) = (all, all, 4)
            (view["db1"].facts, view["db3"].facts!.executed) = (nil, all)
            for second in Int64(0)...4 {
                view["db2"].facts!.executed = ServerSamples.set("db1:1-\(10 + 10 * second)")
                view["db2"].progress.record(view["db2"].facts!, log: LogMoment(required: all), at: .uptimeNanoseconds(0) + .seconds(second))
            }
        }.view
        #expect(FailoverDecision(view).next == (turns ? .change(.choose("db3")) : .wait(for: "db2 to catch up")))
        // Nothing is known about db1, so it may be in time.
        #expect(FailoverDecision(view).substitutes(for: "db2", among: ["db1", "db3"]) == ["db1"])
    }

    @Test func `an operator can accept unlisted tables only if no pass can list them`() throws {
        var settings = ServerSamples.settings { $0.failover.rows[Self.db2].hasUnlisted = true }
        settings.failover.rows[Self.db2].tally.unproven.append("shop.log: its engine is MyISAM")
        settings.failover.rows[Self.db2].tally.unlisted = 1
        try Self.accept("db2", in: &settings)
        #expect(settings.failover.rows[Self.db2].differs)
        settings.failover.rows[Self.db2].tally.unlisted = 0
        #expect(settings.failover.rows[Self.db2].findings == [RowRecord.hiddenClause])
        try Self.accept("db2", in: &settings)
        #expect(!settings.failover.rows[Self.db2].isMarked)
    }

    @Test func `only what was shown is accepted`() throws {
        var settings = ServerSamples.settings { $0.failover.rows[Self.db2].differences = Self.differences(1) }
        let (server, shown) = (try #require(settings.failover["db2"]), settings.failover.rows[Self.db2].findings)
        settings.failover.rows[Self.db2].differences = Self.differences(2)
        let before = settings
        #expect(throws: ClusterSettings.AcceptanceError.unseen("shop.t1: 1 row is missing")) {
            try settings.acceptRows(of: server, shown: shown, hasFilter: false)
        }
        #expect(settings == before)
        try Self.accept("db2", in: &settings)
        #expect(!settings.failover.rows[Self.db2].isMarked && settings.failover.rows[Self.db2].accepted == Self.differences(2))
    }

    @Test func `a present filter and unlisted tables keep their marks, and the accepted tables have a limit`() throws {
        var settings = ServerSamples.settings { $0.failover.rows.recordFilter(at: Self.db2) }
        settings.failover.rows[Self.db2].hasUnlisted = true
        for round in 0..<RowRecord.maxAccepted / RowRecord.maxListed {
            settings.failover.rows[Self.db2].differences = Self.differences(RowRecord.maxListed, in: "d\(round)")
            try Self.accept("db2", in: &settings, hasFilter: true)
        }
        let result = settings.failover.rows[Self.db2]
        #expect(result.hadFilter && result.hasUnlisted && result.differences.isEmpty && settings.failover.rows.isPassRequested)
        settings.failover.rows[Self.db2].differences = Self.differences(1)
        #expect(throws: ClusterSettings.AcceptanceError.tooManyTables) { try Self.accept("db2", in: &settings) }
    }

    @Test func `the mark stays after a promotion until the primary is accepted, and the history has each change once`() throws {
        var settings = ServerSamples.settings()
        func messages(_ change: (inout ClusterSettings) throws -> Void) rethrows -> [String] {
            let old = settings
            try change(&settings)
            settings.recordChanges(since: old, at: 1, by: "")
            return settings.history.events.filter { $0.number > old.history.lastNumber }.map(\.message)
        }
        #expect(
            messages { $0.failover.rows[Self.db2].differences = Self.differences(1) }
                == ["db2 has rows that differ: shop.t0: 1 row is missing"])
        #expect(messages { $0.failover.rows[Self.db2].hasUnlisted = true } == [])
        _ = settings.closePrimary(of: 1, because: .silence, at: 1)
        _ = settings.choosePrimary("db2", of: 2, at: 1)
        let promotion = messages { _ = $0.openPrimary("db2", of: 2, at: 1) }
        #expect(promotion.contains { $0.hasPrefix("db2 was promoted to replace db1, although its rows differ: shop.t0") })
        #expect(settings.failover.rows[Self.db2].differs)
        let acceptance = try messages { try Self.accept("db2", in: &$0) }
        #expect(acceptance.count == 2 && acceptance.first == "db2 is no longer marked for rows that differ")
        #expect(settings.failover.rows[Self.db2] == RowRecord.Result() && settings.failover.rows.isPassRequested)
    }

    @Test func `the record is stored whole, needs feature level 9, and follows a new secret`() throws {
        let keys = [7, 8].map { SecretKey([UInt8](repeating: $0, count: Sealer.keyBytes)) }
        let (old, new) = (Sealer(keys: [keys[0]]), Sealer(keys: [keys[1]]))
        var tally = RowRecord.Tally()
        (tally.unlisted, tally.retries) = (2, [TableName(database: "shop", table: "log")])
        tally.unproven.append("shop.log: no key")
        tally.missingObjects.append("trigger shop.audit")
        var (rows, result, pass) = (RowRecord(), RowRecord.Result(), RowRecord.Pass(number: 3, startedAt: 4))
        (result.comparedAt, result.tally, result.hasUnlisted, result.hadFilter) = (5, tally, true, true)
        result.accepted = [RowRecord.Difference(table: TableName(database: "a.b", table: "ü"), summary: "a", rowCount: 2)]
        result.differences = [
            RowRecord.Difference(
                table: TableName(database: "shop", table: "t"), summary: "s", rowCount: 6, fingerprint: .max,
                sealedKeys: try old.seal([1], label: Sealer.rowKeysLabel))
        ]
        (pass.servers, pass.percent) = ([Self.db2: tally, ServerSamples.uuid("db1"): RowRecord.Tally()], 41)
        pass.sealedCursor = try old.seal([2], label: Sealer.rowKeysLabel)
        (rows.policy.percent, rows.policy.skip, rows.pass, rows.lastPassNumber, rows.isPassRequested) = (0, ["a.*", "b.c"], pass, 3, true)
        rows[Self.db2] = result
        var settings = ServerSamples.settings { ($0.failover.rows, $0.featureLevel) = (rows, .eight) }
        #expect(throws: ClusterSettings.LevelError(name: "the comparison of rows", level: .nine)) { try settings.checkLevel() }
        settings.featureLevel = .nine
        try settings.checkLevel()
        let bytes = settings.encoded()
        #expect(try ClusterSettings(decoding: bytes.span.bytes).failover.rows == rows)
        _ = try Sealer(keys: keys.reversed()).sealAgain(&settings)
        #expect(try settings.failover.rows.sealedValues.map { try new.open($0, label: Sealer.rowKeysLabel) } == [[1], [2]])
    }
}
