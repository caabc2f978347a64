import ClusterAPI
import Common
import LogFormat
import MySQLClient
import MySQLWire
import Testing

@testable import NodeFailover
@testable import NodeStatus

/// Hints must work while the servers run different releases.
@Suite struct ReleaseAdviceTests {
    private static let caveat = "MySQL cannot clone from 8.0.33 to 8.4.2, so first reinstall the server with MySQL 8.0.33"

    /// db1 runs 8.0, and db2 runs 8.4.
    private func overview(
        third: String = "8.0.33", _ change: (inout ClusterSettings) -> Void = { _ in },
        seen: (inout FailoverDecision.View) -> Void = { _ in }
    ) -> ServerOverview {
        ServerSamples.overview(change) { view in
            for (name, version) in zip(ServerSamples.names, ["8.0.33", "8.4.2", third]) { view[name].facts?.version = version }
            seen(&view)
        }
    }

    @Test(arguments: [("8.0.33", true), ("8.4.5", false), ("9.7.4", true)])
    func `a clone is advised as it is only if a donor has the server's release series`(third: String, needsCaveat: Bool) throws {
        let stopped = overview(
            third: third,
            seen: { ($0["db2"].facts!.channels[0].isApplying, $0["db2"].facts!.channels[0].applierError) = (false, "error 1032") })
        let held = overview(third: third) { _ = $0.setStanding(.held, of: "db2", reason: "it has lost rows") }
        let suspect = overview(third: third) { _ = $0.changeDurability(of: "db2", from: .synced, to: .suspect) }
        for (overview, code) in [(stopped, AlertCode.serverReplication), (held, .serverHeld), (suspect, .serverSuspect)] {
            let hint = try #require(overview.alerts.first { $0.has(code) }).hint
            #expect(hint.contains("--clone") && hint.contains(Self.caveat) == needsCaveat, "\(hint)")
        }
    }

    @Test func `nothing is said about a release that is not known`() {
        #expect(
            CloneDonors([ServerVersion(8, 0, 33)]).caveat(for: nil).isEmpty && CloneDonors().caveat(for: ServerVersion(8, 4, 2)).isEmpty)
    }

    /// db3 does not respond, and `last` is the release of its last response.
    @Test(arguments: [("8.0.33", false), (nil, false), ("8.4.2", true)] as [(String?, Bool)])
    func `a privilege is advised only if every server is known to have it`(last: String?, isAdvised: Bool) {
        let overview = ServerSamples.overview(seen: { view in
            view["db2"].facts?.grants = Grants(["GRANT PROCESS ON *.* TO `k`@`%`"])
            view["db3"].facts = nil
            view["db3"].lastRelease = last.map { ServerVersion(parsing: $0) }
        })
        let problems = overview.answer.servers[1].problems.joined()
        #expect(problems.contains("GRANT RELOAD") && problems.contains("TRANSACTION_GTID_TAG") == isAdvised)
    }

    /// MySQL 8.4.2 and 9.7.4 have reported the first three.
    @Test(
        arguments: [
            (
                1524,
                "Error 'Plugin 'mysql_native_password' is not loaded' on query. Default database: ''. "
                    + "Query: 'CREATE USER 'n'@'%' IDENTIFIED WITH 'mysql_native_password' AS '*B69027D44F6E5EDC07F1AEAD1477967B16F28227''",
                "Plugin 'mysql_native_password' is not loaded"
            ),
            (
                1149,
                "Error 'You have an error in your SQL syntax; check the manual that corresponds to your MySQL server version for the right "
                    + "syntax to use' on query. Default database: ''. Query: 'GRANT SET_USER_ID ON *.* TO 'k'@'%''",
                "You have an error in your SQL syntax; check the manual that corresponds to your MySQL server version for the right "
                    + "syntax to use"
            ),
            (
                1062, "Could not execute Write_rows event on table d.t; Duplicate entry '5' for key 't.PRIMARY', Error_code: 1062",
                "Could not execute Write_rows event on table d.t; Duplicate entry …"
            ),
            (
                1062, "Error 'Duplicate entry 'bob' for key 't.a'' on query. Default database: 'd'. Query: 'ALTER TABLE t'",
                "Duplicate entry …"
            ),
            (1062, "Duplicate entry 'Error 'bob' on query. Default database: ' for key 't.a'", "Duplicate entry …"),
            (1526, "Table has no partition for value 4711, Error_code: 1526", "Table has no partition for …"),
        ] as [(UInt16, String, String)])
    func `the error of a worker names its cause, and neither the statement nor a value`(code: UInt16, message: String, shown: String) {
        let gtid = "26959714-0bf9-11f2-ac7b-be2eacd52743:21"
        var channel = ReplicationChannel()
        channel.applierError = "Worker 1 failed executing transaction '\(gtid)' at source log binlog.000002, end_log_pos 1688; \(message)"
        channel.applierErrorCode = ErrorCode(rawValue: code)
        let place = "Worker 1 failed executing transaction \(gtid) at source log binlog.000002, end_log_pos 1688"
        #expect(channel.error == "\(place); \(shown) (error \(code))")
    }
}
