import ArgumentParser
import ClusterAPI
import Common
import LogFormat
import Testing

@testable import ClusterSetup
@testable import kingbus_ctl

/// `verify --rows`, the column of `servers list`, and the key `compare-rows`.
@Suite struct VerifyRowsTests {
    private static func rows(_ state: ServerRows.State, _ change: (inout ServerRows) -> Void = { _ in }) -> ServerRows {
        var rows = ServerRows(state: state)
        (rows.comparedAt, rows.ageSeconds) = (1000, 200_000)
        change(&rows)
        return rows
    }

    /// The first server is the primary.
    private func answer(_ replicas: ServerRows..., change: (inout RowsAnswer) -> Void = { _ in }) -> RowsAnswer {
        var answer = RowsAnswer()
        answer.servers = ([Self.rows(.reference)] + replicas).enumerated().map { RowFindings(name: "db\($0.offset + 1)", rows: $0.element) }
        change(&answer)
        answer.judge()
        return answer
    }

    @Test func `the report has each finding, and nothing that controls the terminal`() {
        let differing = Self.rows(.differs) { ($0.differingTables, $0.unprovenTables) = (3, 2) }
        let answer = answer(differing, Self.rows(.equal) { $0.reason = "it does not respond" }) {
            $0.servers[1].differences = [
                TableDifference(table: "shop.orders", summary: "3 rows are missing", rows: 3, keys: ["missing (id='\u{1b}[2J')"])
            ]
            ($0.servers[1].accepted, $0.servers[1].unproven) = (["shop.cache"], ["shop.log: it has no key"])
            ($0.servers[1].missingObjects, $0.servers[1].missingObjectCount) = (["trigger shop.audit"], 1)
            ($0.pass, $0.paused) = (RowPassStatus(started: "t", percent: 41), "the primary is changing")
        }
        #expect(
            answer.text == """
                db1: the primary
                db2: differs, last pass 2d ago
                  shop.orders: 3 rows are missing
                    missing (id='?[2J')
                    …
                  and 2 other tables
                  accepted: shop.cache
                  unproven: shop.log: it has no key
                  unproven: 1 more
                  note: trigger shop.audit is missing
                db3: equal 2d ago
                  not compared now: it does not respond

                the pass is paused at 41%: the primary is changing
                rows differ on db2; kingbus-ctl status shows what to do

                """)
    }

    @Test func `the exit code is 0 only if every replica is proved equal`() {
        let equal = Self.rows(.equal)
        for state in ServerRows.State.allCases where state != .reference {
            let wanted: CtlOutcome = state == .equal ? .success : state == .differs ? .different : .degraded
            #expect(answer(equal, Self.rows(state)).outcome == wanted, "\(state)")
        }
        #expect(answer().outcome == .degraded)
        #expect(answer(equal, Self.rows(.equal) { $0.reason = "it does not respond" }).outcome == .degraded)
        #expect(answer(equal) { $0.servers[0].rows.comparedAt = nil }.outcome == .degraded)
        #expect(answer(equal) { $0.servers[0].rows.acceptedTables = 1 }.outcome == .degraded)
        var old = answer(equal)
        old.judge(since: 1001)
        #expect(old.outcome == .degraded)
    }

    @Test func `the wait outlasts a stale follower and a long pass, and ends with the pass`() {
        let start = ContinuousClock.now
        var wait = PassWait(forPass: 4, at: start)
        var answer = answer(Self.rows(.equal)) { $0.lastPass = 3 }
        #expect(wait.step(after: answer, at: start + .seconds(1)) == .wait)
        (answer.lastPass, answer.pass) = (4, RowPassStatus(started: "t", percent: 1))
        #expect(wait.step(after: answer, at: start + .seconds(90_000)) == .wait)
        answer.paused = "the cluster has no leader"
        #expect(wait.step(after: answer, at: start + .seconds(90_300)) == .wait)
        #expect(wait.step(after: answer, at: start + .seconds(90_600)) == .giveUp)
        (answer.paused, answer.pass) = (nil, nil)
        #expect(wait.step(after: answer, at: start + .seconds(90_601)) == .done)
    }

    @Test func `the wait ends if no pass can begin`() {
        let start = ContinuousClock.now
        var wait = PassWait(forPass: 1, at: start)
        let denied = answer(Self.rows(.notCompared) { $0.reason = "the account may not read all tables" }) { $0.requested = true }
        #expect(wait.step(after: denied, at: start + .seconds(5)) == .wait)
        #expect(wait.step(after: denied, at: start + .seconds(15)) == .giveUp)
        #expect(wait.step(after: answer(Self.rows(.equal)) { $0.enabled = false }, at: start) == .giveUp)
        #expect(throws: (any Error).self) { try VerifyCommand.parse(["--now"]) }
    }

    @Test func `a cell has the result, and the progress of a running pass`() {
        let cells = [
            Self.rows(.reference), Self.rows(.equal), Self.rows(.equal) { ($0.ageSeconds, $0.percent) = (150, 9) },
            Self.rows(.comparing) { $0.percent = 41 }, Self.rows(.differs) { $0.hadFilter = true }, Self.rows(.filtered),
            Self.rows(.unproven) { $0.unprovenTables = 3 }, Self.rows(.notCompared),
        ]
        #expect(
            cells.map(\.text) == [
                "-", "equal 2d ago", "equal 2m ago (9%)", "41%", "differs, filtered", "filtered", "3 tables unproven", "not compared",
            ])
    }

    private func policy(_ text: String) throws(ToolError) -> RowRecord.Policy? {
        try ClusterFile(parsing: "cluster: shop\nnodes: [kb1]\n\(text)", path: "f").rowPolicy
    }

    @Test(
        arguments: [
            ("off", 0, []), ("Off", 0, []), ("on", 5, []), ("100%", 100, []), ("{skip: a.b}", 5, ["a.b"]),
            ("{share: 20%, skip: [shop.cache, scratch.*, '*.tmp, old']}", 20, ["shop.cache", "scratch.*", "*.tmp, old"]),
            ("{share: off, skip: [a.b]}", 0, ["a.b"]),
        ] as [(String, UInt64, [String])])
    func `the key is read, and its export is read the same`(text: String, percent: UInt64, skip: [String]) throws {
        let read = try #require(try policy("compare-rows: \(text)"))
        #expect(read.percent == percent && read.skip == skip)
        #expect(try policy(ExportCommand.lines(read).joined()) ?? RowRecord.Policy() == read)
    }

    @Test(arguments: [
        (" 5", "line 3: compare-rows must be on, off, or a share from 1% to 100%"), (" 0%", "line 3: compare-rows must be"),
        ("\n  share: 101%", "line 4: share must be"), ("\n  skips: [a.b]", "line 4: skips is not a valid setting"),
        ("\n  skip:\n  - a.b\n  - scratch", "line 6: a pattern of skip must have a database and a table"),
        (" {skip: [{a: b}]}", "line 3: skip must be a list such as [shop.cache, scratch.*]"),
        (" {skip: [a.\(String(repeating: "b", count: 399))]}", "line 3: a pattern of skip can have at most 400 bytes"),
        (" {skip: [\((0...100).map { "a.t\($0)" }.joined(separator: ", "))]}", "line 3: skip can have at most 100 patterns"),
    ])
    func `a mistake in the key is reported with its line`(text: String, problem: String) {
        let error = #expect(throws: ToolError.self) { try policy("compare-rows:\(text)") }
        #expect(error?.message.hasPrefix("f, \(problem)") == true)
    }
}
