import Common
import LogFormat
import MySQLClient
import Testing

@testable import NodeFailover
@testable import NodeRows
@testable import NodeStatus

@Suite final class PassScheduleTests {
    private static let day: UInt64 = 86_400
    private var (record, schedule) = (RowRecord(), PassSchedule())

    /// Decides with the primary `a`, and does to the record what the leader does.
    private func decide(at now: UInt64, primary: String = "a", _ replicas: String...) -> PassSchedule.Action {
        let action = schedule.decide(record, primary: primary, replicas: replicas, at: now)
        action.apply(to: &record)
        return action
    }

    private func endPass(at now: UInt64, _ tallies: [String: RowRecord.Tally] = [:]) {
        record.endPass(with: tallies, primary: "a", at: now)
    }

    private func difference(_ table: String) -> RowRecord.Difference {
        RowRecord.Difference(table: TableName(database: "shop", table: table), summary: "1 missing row")
    }

    @Test func `a pass begins after the registration, after a clone, on request, and after a week`() {
        #expect(decide(at: 1) == .idle)
        #expect(decide(at: 1, "b") == .begin(["a", "b"], startedAt: 1))
        #expect(decide(at: 5, "b", "c") == .begin(["a", "b", "c"], startedAt: 1))
        #expect(decide(at: 700, "b", "c", "d") == .run(["b", "c"]))
        endPass(at: 1000)
        #expect(decide(at: 1001, "b", "c") == .idle)
        record.forget("c")
        #expect(decide(at: 1002, "b", "c") == .begin(["a", "c"], startedAt: 1002))
        endPass(at: 2000)
        record.requestPass()
        #expect(decide(at: 2001, "b", "c") == .begin(["a", "b", "c"], startedAt: 2001))
        endPass(at: Self.day)
        #expect(decide(at: 8 * Self.day - 1, "b", "c") == .idle)
        #expect(decide(at: 8 * Self.day, "b", "c") == .begin(["a", "b", "c"], startedAt: 8 * Self.day))
    }

    @Test func `a pass waits for an absent replica as long as it has run, and then goes on without it`() {
        _ = decide(at: 0, "b", "c")
        #expect(decide(at: 100, "b") == .idle)
        #expect(decide(at: 199, "b", "c") == .run(["b", "c"]))
        #expect(decide(at: 300, "b") == .idle && decide(at: 599, "b") == .idle)
        #expect(decide(at: 600, "b") == .drop(["c"]) && decide(at: 600, "b") == .run(["b"]))
        endPass(at: 610)
        #expect(record["c"].comparedAt == nil && decide(at: 620, "b", "c") == .idle)
        #expect(decide(at: 1200, "b", "c") == .begin(["a", "c"], startedAt: 1200))
    }

    @Test func `a long pass waits for its only replica until another one needs a pass`() {
        _ = decide(at: 0, "b")
        #expect(decide(at: Self.day) == .idle && decide(at: 3 * Self.day) == .idle && decide(at: 3 * Self.day + 1, "b") == .run(["b"]))
        #expect(decide(at: 4 * Self.day, "c") == .idle && decide(at: 5 * Self.day, "c") == .drop(["b"]))
    }

    @Test func `what was unproven before a promotion, or may hide an unlisted table, proves nothing`() {
        var unproven = RowRecord.Tally()
        unproven.unproven.append("shop.log: reads on b time out")
        (record["b"].hasUnlisted, record["c"].hadFilter) = (true, true)
        record.beginPass(with: ["a", "b", "c"], at: 0)
        endPass(at: 1, ["a": unproven])
        #expect(record["b"].hasUnlisted && record["c"].hadFilter && record["c"].tally == unproven)
    }

    @Test func `the mark of an unlisted table stays for as long as any table is unproven`() {
        var unproven = RowRecord.Tally()
        unproven.unproven.append("shop.log: reads on b time out")
        record["b"].hasUnlisted = true
        for (tally, staysMarked) in [(unproven, true), (unproven, true), (RowRecord.Tally(), false)] {
            record.beginPass(with: ["a", "b"], at: 0)
            endPass(at: 1, ["b": tally])
            #expect(record["b"].differs == staysMarked && record["b"].mayHideUnlisted == staysMarked)
        }
    }

    @Test func `a table that is found to differ after the list is full can be listed by a pass`() {
        record["b"].tally.unproven.append("shop.log: its engine is MyISAM")
        for number in 0...RowRecord.maxListed { record.add(difference("t\(number)"), at: "b") }
        #expect(record["b"].hasUnlisted && !record["b"].mayHideUnlisted)
    }

    @Test(
        arguments: [
            (3, "3 missing rows", 3, "3 changed rows", false), (3, "3 missing rows", 2, "2 missing rows", false),
            (3, "3 missing rows", 4, "4 missing rows", true), (3, "3 missing rows", 0, "the table is missing", true),
            (0, "column a is missing", 0, "column a is missing", false), (0, "column a is missing", 0, "columns a, b are missing", true),
            (0, "column a is missing", 1, "1 changed row", true),
        ] as [(UInt64, String, UInt64, String, Bool)])
    func `an accepted table differs again if it has more damage`(
        rows: UInt64, summary: String, laterRows: UInt64, laterSummary: String, differs: Bool
    ) {
        let table = difference("orders").table
        record["b"].accepted = [RowRecord.Difference(table: table, summary: summary, rowCount: rows, fingerprint: 1)]
        record.add(RowRecord.Difference(table: table, summary: laterSummary, rowCount: laterRows, fingerprint: 2), at: "b")
        #expect(record["b"].differs == differs && record["b"].accepts(table) != differs)
    }

    @Test(arguments: [false, true]) func `a retry completes the result of a pass in which a table was locked`(differs: Bool) {
        let (log, orders) = (difference("log").table, difference("orders").table)
        var tally = RowRecord.Tally()
        for table in [log, orders] { tally.addUnproven(table, because: "reads on b time out", isTemporary: true) }
        record["b"].hadFilter = true
        record.beginPass(with: ["a", "b"], at: 0)
        endPass(at: 1, ["b": tally])
        for _ in 1...2 { record.endRetry(of: log, at: "b", primary: "a", with: nil) }
        #expect(record["b"].tally.unproven.lines == ["shop.orders: reads on b time out"] && record["b"].tally.unproven.count == 1)
        #expect(record["b"].tally.retries == [orders] && record["b"].hadFilter)
        record.endRetry(of: orders, at: "b", primary: "a", with: differs ? difference("orders") : nil)
        #expect(record["b"].tally == RowRecord.Tally() && record["b"].differs == differs && record["b"].hadFilter == differs)
    }

    @Test func `no retry completes a pass against a marked primary`() {
        var tally = RowRecord.Tally()
        tally.addUnproven(difference("log").table, because: "reads on b time out", isTemporary: true)
        (record["a"].hasUnlisted, record["b"].hasUnlisted) = (true, true)
        record.beginPass(with: ["a", "b"], at: 0)
        endPass(at: 1, ["b": tally])
        record.endRetry(of: difference("log").table, at: "b", primary: "c", with: nil)
        #expect(record["b"].hasUnlisted)
    }

    @Test func `only a bounded number of tables with a temporary cause are retried`() {
        var tally = RowRecord.Tally()
        tally.addUnproven(difference("old").table, because: "its engine is MyISAM", isTemporary: false)
        for number in 0..<30 { tally.addUnproven(difference("t\(number)").table, because: "reads on b time out", isTemporary: true) }
        #expect(tally.retries.map(\.table) == (0..<RowRecord.maxListed).map { "t\($0)" } && tally.unproven.count == 31)
    }

    @Test func `a replica whose connection keeps failing leaves the pass, unless the pass moves on`() {
        _ = decide(at: 0, "b")
        schedule.recordTrouble(at: "b", in: record, at: 1)
        schedule.recordProgress()
        #expect(decide(at: 20, "b") == .run(["b"]))
        schedule.recordTrouble(at: "b", in: record, at: 20)
        #expect(decide(at: 39, "b") == .run(["b"]) && decide(at: 40, "b") == .drop(["b"]))
        #expect(decide(at: 40, "b") == .abandon && decide(at: 41, "b") == .idle)
    }

    @Test func `a pass goes on with a new primary only if that has been in it`() {
        _ = decide(at: 0, "b", "c")
        #expect(decide(at: 1000, primary: "b", "a", "c") == .run(["a", "c"]))
        #expect(decide(at: 1001, primary: "d", "a", "c") == .begin(["d", "a", "c"], startedAt: 1001))
    }

    @Test func `the record lists a bounded number of tables, and only a whole pass clears the others`() {
        _ = decide(at: 0, "b")
        record["b"].accepted = [difference("accepted")]
        for table in ["accepted"] + (0...RowRecord.maxListed).map({ "t\($0)" }) { record.add(difference(table), at: "b") }
        #expect(record["b"].differences.map(\.table.table) == (0..<RowRecord.maxListed).map { "t\($0)" } && record["b"].hasUnlisted)
        for listed in record["b"].differences { record.clear(listed.table, at: "b") }
        #expect(record["b"].differs)
        endPass(at: 1)
        #expect(!record["b"].differs)
    }

    @Test func `only a pass that proves everything against a sound primary clears the mark of a filter`() {
        var unproven = RowRecord.Tally()
        unproven.unproven.append("shop.log: its engine is MyISAM")
        record["b"].hadFilter = true
        for (tally, primaryDiffers, staysMarked) in [
            (unproven, false, true), (RowRecord.Tally(), true, true), (RowRecord.Tally(), false, false),
        ] {
            record["a"].differences = primaryDiffers ? [difference("orders")] : []
            record.beginPass(with: ["a", "b"], at: 0)
            endPass(at: 1, ["b": tally])
            #expect(record["b"].hadFilter == staysMarked)
        }
    }

    private func scope(_ change: (inout FailoverDecision.View) -> Void = { _ in }, level: FeatureLevel = .nine) -> ComparisonScope {
        let view = ServerSamples.overview(seen: { view in
            for name in ServerSamples.names { view[name].facts?.grants = Grants(["GRANT SELECT ON *.* TO `k`@`%`"]) }
            change(&view)
        }).view
        return ComparisonScope(view, level: level)
    }

    @Test func `a replica is compared only while its rows follow from the log and can all be read`() {
        func reason(_ change: (inout ObservedServer) -> Void) -> String? {
            let scope = scope { change(&$0["db2"].facts!) }
            return scope.reasonNotToCompare(scope.view.settings["db2"]!)
        }
        #expect(scope().pause == nil && scope().replicas.map(\.name) == ["db2", "db3"])
        #expect(reason { $0.executed = ServerSamples.set("db1:1-11") } == nil)
        #expect(reason { $0.executed = ServerSamples.set("db1:1-10,db2:1") } == "it has errant transactions")
        #expect(reason { $0.channels[0].isApplying = false } == "its applier is not running")
        #expect(reason { $0.channels[0].delaySeconds = 3600 } == "it lags by more than 10 minutes")
        #expect(reason { $0.hasFreeConnection = false } == "it has reached max_connections")
        #expect(reason { $0.grants = Grants(["GRANT SELECT ON `shop`.* TO `k`@`%`"]) }?.contains("may not read all tables") == true)
    }

    @Test func `nothing is compared while the primary changes, or beside older members`() {
        #expect(scope(level: .eight).pause == "some members run a release before 0.9.0")
        #expect(scope { $0["db1"].facts = nil }.pause == "the primary db1 cannot be read: it does not respond")
        let leaving = ServerSamples.settings { _ = $0.leavePrimary(to: "db2", at: 1) }.failover
        #expect(scope { $0.settings = leaving }.pause == "the primary is changing")
    }
}
