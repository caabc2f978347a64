import ClusterAPI
import Common
import LogFormat
import MySQLClient
import MySQLWire
import Testing

@testable import NodeFailover
@testable import NodeStatus

/// The choice of a primary agrees with the alerts, and their hints can be followed.
@Suite struct CandidateAlertTests {
    @Test(arguments: [
        ("replica_type_conversions", "ALL_LOSSY"), ("sync_binlog", "0"), ("rocksdb_flush_log_at_trx_commit", "2"),
        ("init_file", "/var/lib/mysql-files/tmp.AbCdEf0123"),
    ])
    func `a registered server with an alert about its settings stays a candidate, but comes last`(name: String, value: String) {
        let overview = ServerSamples.overview(seen: { $0["db2"].facts!.variables[name] = value })
        #expect(overview.alerts.map(\.subject) == ["db2"])
        #expect(overview.decision.candidates(besides: ["db1"]) == ["db3", "db2"])
    }

    @Test(arguments: ObservedServer.syncVariables) func `relaxed syncs are reported at priority 0, too`(name: String) {
        let overview = ServerSamples.overview(
            { settings in
                var server = settings.failover["db3"]!
                server.priority = 0
                settings.register(server, at: 1)
            }, seen: { $0["db3"].facts!.variables[name] = "0" })
        #expect(overview.alerts.map(\.code) == ["server_settings"])
    }

    @Test(
        arguments: [
            ("log_error_suppression_list", "MY-010000, 11145", "'MY-010000'"),
            ("log_error_suppression_list", "ER_SEMISYNC_FORCED_SHUTDOWN", "''"),
            ("log_error_suppression_list", "MY-013360", nil), ("log_error_services", "log_filter_internal; log_sink_json", nil),
            ("log_error_services", "log_filter_internal; log_sink_syseventlog", "'log_filter_internal; log_sink_internal'"),
        ] as [(String, String, String?)])
    func `a setting that hides the proof of a shutdown gets advice`(name: String, value: String, better: String?) {
        var facts = ServerSamples.facts("db2")
        facts.variables[name] = value
        facts.checkRequirements()
        #expect(
            facts.findings(for: .primary, .advice).first { $0.name == name }?.remedy.statements
                == better.map { ["SET PERSIST \(name) = \($0)"] })
    }

    @Test func `a query that fails for a full disk is not blamed on the account`() {
        var overview = ServerSamples.overview()
        overview.loginFailures["db2"] = ClientError(
            .server(ErrorCode(rawValue: 1114)), at: "db2:3306", "The table '/tmp/#sql4c_22_0' is full")
        #expect(overview.alerts.count == 1 && overview.alerts[0].message.contains("its disk is full"))
        #expect(!overview.alerts[0].hint.contains("account"))
    }

    @Test(arguments: [true, false]) func `the hint for a held server names only commands that can work`(hasPrimary: Bool) {
        let overview = ServerSamples.overview { settings in
            settings.featureLevel = .supported
            _ = settings.hold("db3", because: .ownTransactions, errant: GTIDSet(), reason: "a client wrote")
            if !hasPrimary { _ = settings.closePrimary(of: 1, because: .silence, at: 1) }
        }
        let hint = overview.alerts.first { $0.code == "server_held" }?.hint ?? ""
        #expect(hint.contains("servers rejoin db3") && hint.contains("--clone") == hasPrimary && hint.contains("--cover") == hasPrimary)
    }
}
