import ClusterAPI
import Common
import LogFormat
import MySQLClient
import Testing

@testable import NodeAdmin
@testable import NodeFailover
@testable import NodeStatus

/// What the status, the list of servers and `verify --rows` show about rows.
@Suite struct RowStatusTests {
    private static let (db1, db2, db3) = (ServerSamples.uuid("db1"), ServerSamples.uuid("db2"), ServerSamples.uuid("db3"))

    private static func difference(_ table: String = "orders", fingerprint: UInt64 = 7) -> RowRecord.Difference {
        RowRecord.Difference(
            table: TableName(database: "shop", table: table), summary: "3 rows are missing", rowCount: 3, fingerprint: fingerprint,
            sealedKeys: [1])
    }

    /// All servers were compared 1000 seconds ago.
    private func overview(
        _ change: (inout RowRecord) -> Void = { _ in }, seen: (inout FailoverDecision.View) -> Void = { _ in }
    ) -> ServerOverview {
        var overview = ServerSamples.overview(
            { settings in
                for uuid in [Self.db1, Self.db2, Self.db3] { settings.failover.rows[uuid].comparedAt = 9000 }
                change(&settings.failover.rows)
            },
            seen: { view in
                for name in ServerSamples.names { view[name].facts?.grants = Grants(["GRANT ALL PRIVILEGES ON *.* TO `k`@`%`"]) }
                seen(&view)
            })
        overview.cluster.featureLevel = .nine
        return overview
    }

    private func alerts(_ overview: ServerOverview) -> [AlertAnswer] { overview.alerts.filter { $0.has(.serverRows) } }

    private func answer(_ overview: ServerOverview) -> RowsAnswer { overview.rowsAnswer { _ in ["missing (id=3)"] } }

    @Test func `a replica that differs gets an alert with its tables and each remedy, and only verify has the keys`() throws {
        let overview = overview { $0[Self.db2].differences = ["a", "b", "c", "d"].map { Self.difference($0) } }
        let alert = try #require(alerts(overview).first)
        #expect(alerts(overview).count == 1 && alert.subject == "db2" && alert.variant == nil)
        #expect(alert.message.hasPrefix("db2 differs from the primary in 4 tables: shop.a (3 rows are missing), shop.b"))
        #expect(alert.message.hasSuffix("shop.c (3 rows are missing), and others"))
        for remedy in ["verify --rows", "sql_log_bin = 0", "skip", "servers rejoin db2", "servers add db2 mysql://k@db2:3306 --clone"] {
            #expect(alert.hint.contains(remedy))
        }
        #expect(answer(overview).result == .differs && answer(overview).servers[1].differences[0].keys == ["missing (id=3)"])
        #expect(overview.answer.servers.map(\.rows?.state) == [.reference, .differs, .equal])
    }

    @Test(arguments: [7, 8] as [UInt64])
    func `if all replicas have the same other rows, no hint overwrites them`(fingerprint: UInt64) {
        let found = alerts(
            overview {
                $0[Self.db2].differences = [Self.difference()]
                $0[Self.db3].differences = [Self.difference(fingerprint: fingerprint)]
            })
        #expect(found.map(\.subject) == ["db2", "db3"])
        for alert in found {
            #expect(alert.has(.serverRows, .oddPrimary) == (fingerprint == 7))
            #expect(alert.hint.contains("--clone") == (fingerprint != 7))
        }
    }

    @Test func `one compared replica does not outvote the primary`() {
        let found = alerts(overview { ($0[Self.db2].differences, $0[Self.db3].comparedAt) = ([Self.difference()], nil) })
        #expect(found.map(\.variant) == [nil])
    }

    @Test(arguments: [false, true])
    func `a former primary that differs is not overwritten, unless another replica is equal`(hasWitness: Bool) throws {
        var overview = ServerSamples.overview(
            { settings in
                ServerSamples.replace(&settings)
                _ = settings.setStanding(.member, of: "db1")
                settings.failover.rows[Self.db1].differences = [Self.difference()]
                settings.failover.rows[Self.db3].comparedAt = hasWitness ? 9000 : nil
            }, seen: ServerSamples.replaced)
        overview.cluster.featureLevel = .nine
        let alert = try #require(alerts(overview).first)
        #expect(alert.message.contains("it was the primary before") != hasWitness && alert.has(.serverRows, .oddPrimary) != hasWitness)
        #expect(alert.hint.contains("--clone") == hasWitness)
    }

    @Test func `a stalled pass is an alert, unless a pause has a reason`() throws {
        func stalled(_ change: (inout RowRecord) -> Void = { _ in }, seen: (inout FailoverDecision.View) -> Void = { _ in })
            -> [AlertAnswer]
        {
            var overview = overview(change, seen: seen)
            overview.cluster.own.rowStalls = [Self.db1: "it is stuck", Self.db2: "it is stuck"]
            return alerts(overview)
        }
        #expect(stalled().map(\.message) == ["db2 cannot be compared with the primary: it is stuck"])
        let alert = try #require(stalled().first)
        #expect(alert.has(.serverRows, .stalled) && alert.hint.contains("skip") && !alert.hint.contains("--clone"))
        #expect(stalled { $0.policy.percent = 0 }.isEmpty)
        let withoutGrant = stalled(seen: { $0["db2"].facts?.grants = Grants(["GRANT SELECT ON `shop`.* TO `k`@`%`"]) })
        #expect(withoutGrant.isEmpty)
    }

    @Test(arguments: [(0, RowsAnswer.Verdict.equal), (1, .incomplete)] as [(UInt64, RowsAnswer.Verdict)])
    func `a result proves the rows equal for 30 days`(extraSeconds: UInt64, expected: RowsAnswer.Verdict) {
        #expect(answer(overview(seen: { $0.now = 9000 + 30 * 86_400 + extraSeconds })).result == expected)
    }

    @Test func `a primary with the mark names a complete server to go back to`() throws {
        let found = alerts(overview { ($0[Self.db1].differences, $0[Self.db2].hadFilter) = ([Self.difference()], true) })
        let alert = try #require(found.first)
        #expect(alert.has(.serverRows, .promoted) && alert.message.hasPrefix("db1 is the primary, but may be missing rows"))
        #expect(alert.hint.contains("switchover --to db3, and then kingbus-ctl servers add db1") && alert.hint.contains("rejoin db1"))
    }

    @Test func `a filter raises the alert only after it has gone`() {
        let gone = overview { $0[Self.db3].hadFilter = true }
        #expect(alerts(gone).map(\.variant) == ["filter"] && answer(gone).result == .incomplete)
        let present = ServerSamples.overview { settings in
            var server = settings.failover.servers[2]
            server.priority = 0
            settings.register(server, at: 1)
            settings.failover.rows[Self.db3].hadFilter = true
        } seen: { view in
            view["db3"].facts?.channels[0].filters = ["replicate_ignore_db": "shop"]
        }
        #expect(present.alerts.isEmpty && present.answer.servers[2].rows?.state == .filtered)
    }

    @Test func `what is not proved is no alert, and is not equal either`() {
        let changes: [(ServerRows.State, (inout RowRecord) -> Void)] = [
            (.unproven, { $0[Self.db2].tally.unproven.append("shop.log: it has no key") }),
            (.accepted, { $0[Self.db2].accepted = [Self.difference()] }),
            (.notCompared, { $0[Self.db2].comparedAt = nil }), (.notCompared, { $0.policy.percent = 0 }),
        ]
        for (state, change) in changes {
            let overview = overview(change)
            #expect(overview.alerts.isEmpty && answer(overview).servers[1].rows.state == state && answer(overview).result == .incomplete)
        }
        let noted = overview { $0[Self.db2].tally.missingObjects.append("trigger shop.audit") }
        #expect(noted.alerts.isEmpty && answer(noted).result == .equal && answer(noted).servers[1].rows.ageSeconds == 1000)
    }

    @Test func `the leader's report replaces the stored progress`() {
        var overview = overview {
            $0[Self.db2].comparedAt = nil
            $0.pass = RowRecord.Pass(number: 1, startedAt: 1)
            $0.pass?.servers = [Self.db2: RowRecord.Tally()]
            $0.pass?.percent = 30
        }
        #expect(overview.answer.servers.map(\.rows?.percent) == [nil, 30, nil] && overview.answer.servers[1].rows?.state == .comparing)
        overview.cluster.own.rowPass = ReportedPass(percent: 41, table: "shop.orders", rows: 9)
        #expect(overview.answer.servers[1].rows?.percent == 41 && answer(overview).pass?.table == "shop.orders")
    }

    @Test func `nothing can be compared at feature level 8`() {
        var overview = overview()
        #expect(answer(overview).enabled)
        overview.cluster.featureLevel = .eight
        #expect(!answer(overview).enabled && answer(overview).paused != nil)
    }

    @Test func `the metrics show a server's result`() {
        var (metrics, result) = (MetricsWriter(), RowRecord.Result())
        (result.hasUnlisted, result.comparedAt) = (true, 9000)
        metrics.writeRows(result, labels: ["server": "db2"])
        #expect(
            metrics.text.split(separator: "\n").filter { !$0.hasPrefix("#") }.sorted() == [
                #"kingbus_server_rows_compared_timestamp_seconds{server="db2"} 9000"#, #"kingbus_server_rows_differ{server="db2"} 1"#,
                #"kingbus_server_rows_unproven_tables{server="db2"} 0"#,
            ])
    }
}
