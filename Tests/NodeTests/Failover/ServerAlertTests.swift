import ClusterAPI
import Common
import LogFormat
import MySQLClient
import MySQLWire
import NIOCore
import Testing

@testable import NodeFailover
@testable import NodeStatus

/// The cluster is healthy only if each condition of the promise was seen to hold.
@Suite struct ServerAlertTests {
    struct Case: Sendable, CustomTestStringConvertible {
        var title: String
        var change: @Sendable (inout ClusterSettings) -> Void = { _ in }
        var seen: @Sendable (inout FailoverDecision.View) -> Void = { _ in }
        var silent: [String] = []
        /// The codes, and a part of the first alert's message and hint.
        var alerts: [String]
        var text = ""

        var testDescription: String { title }
    }

    private static let lost: @Sendable (inout FailoverDecision.View) -> Void = { ($0["db1"].facts, $0.isPrimaryUnreachable) = (nil, true) }
    private static let automatic: @Sendable (inout ClusterSettings) -> Void = { $0.failover.isAutomatic = true }
    private static let chosen: @Sendable (inout ClusterSettings) -> Void = {
        _ = $0.closePrimary(of: 1, because: .request, at: 1)
        _ = $0.choosePrimary("db2", of: 2, at: 1)
    }

    /// Lets a server give the same answer for some seconds.
    private static func last(
        _ name: String, _ seconds: Int64, _ view: inout FailoverDecision.View, _ change: (inout ObservedServer) -> Void
    ) {
        change(&view[name].facts!)
        for second in [0, seconds] {
            view[name].progress.record(
                view[name].facts!, log: LogMoment(required: view.required), at: .uptimeNanoseconds(0) + .seconds(second))
        }
    }

    private static let primaries: [Case] = [
        Case(title: "all is well", alerts: []),
        Case(
            title: "a replica is offline", seen: { $0["db2"].facts!.isOffline = true }, alerts: ["server_login"], text: "offline_mode = OFF"
        ),
        Case(
            title: "nobody has allowed a failover", seen: lost, silent: ["db1"], alerts: ["primary_gone"],
            text: "automatic failover is disabled"),
        Case(
            title: "the primary is gone, and may have reported commits that the cluster lacks", change: automatic,
            seen: { view in
                lost(&view)
                view.lossRisk = "another replica is connected"
            }, silent: ["db1"], alerts: ["primary_gone"], text: "could be lost (another replica is connected)"),
        Case(
            title: "the primary is about to be replaced", change: automatic, seen: lost, silent: ["db1"], alerts: ["primary_gone"],
            text: "failover is in progress"),
        Case(
            title: "all are gone", change: automatic,
            seen: { ($0["db1"].facts, $0["db2"].facts, $0["db3"].facts, $0.isPrimaryUnreachable) = (nil, nil, nil, true) },
            silent: ServerSamples.names,
            alerts: ["primary_gone", "server_unsuitable", "server_unsuitable"], text: "no other server can be promoted"),
        Case(
            title: "there is no primary", change: { _ = $0.closePrimary(of: 1, because: .request, at: 1) },
            alerts: ["no_primary", "server_returning"], text: "there is no primary"),
        Case(
            title: "the chosen server does not advance", change: chosen,
            seen: { last("db2", 10, &$0) { $0.executed = ServerSamples.set("db1:1-9") } },
            alerts: ["no_primary", "server_returning", "server_behind"], text: "there is no primary"),
        Case(
            title: "the chosen server cannot apply a transaction", change: chosen,
            seen: { ($0["db2"].facts!.channels[0].isApplying, $0["db2"].facts!.channels[0].applierError) = (false, "error 1032") },
            alerts: ["no_primary", "server_returning", "server_replication"], text: "there is no primary"),
        Case(
            title: "the chosen server has ended its replication", change: chosen, seen: { $0["db2"].facts!.channels[0].isApplying = false },
            alerts: ["no_primary", "server_returning"], text: "there is no primary"),
        Case(title: "semi-sync is off", seen: { $0["db1"].facts!.waitsForACK = false }, alerts: ["primary_semi_sync"], text: "can be lost"),
        Case(
            title: "another replica acknowledges", seen: { $0["db1"].facts!.semiSyncReplicas = 2 }, alerts: ["primary_semi_sync"],
            text: "another"),
        Case(
            title: "semi-sync has timed out", seen: { $0["db1"].facts!.hasStoppedWaiting = true }, alerts: ["primary_semi_sync"],
            text: "fallen back to asynchronous"),
        Case(
            title: "the old plugin has a short timeout",
            seen: { $0["db1"].facts!.variables = ["rpl_semi_sync_master_enabled": "ON", "rpl_semi_sync_master_timeout": "1000"] },
            alerts: ["primary_semi_sync"], text: "rpl_semi_sync_master_timeout is 1000"),
        Case(
            title: "the primary is offline", seen: { $0["db1"].facts!.isOffline = true }, alerts: ["primary_closed"],
            text: "offline_mode = OFF"),
        Case(
            title: "a commit takes a moment",
            seen: { last("db1", 4, &$0) { ($0.owned, $0.isAwaitingACK) = (ServerSamples.set("db1:11"), true) } }, alerts: []),
        Case(
            title: "a commit does not end",
            seen: { last("db1", 5, &$0) { ($0.owned, $0.isAwaitingACK) = (ServerSamples.set("db1:11"), true) } },
            alerts: ["primary_stuck"],
            text: "has been blocked for 5 s"),
        Case(
            title: "a backup locks the primary", seen: { last("db1", 5, &$0) { $0.isLocked = true } }, alerts: ["primary_stuck"],
            text: "read lock"),
        Case(
            title: "the primary is full", seen: { $0["db1"].facts!.hasFreeConnection = false }, alerts: ["server_login"],
            text: "has reached max_connections"),
        Case(
            title: "the primary logs only some databases", seen: { $0["db1"].facts!.binlogFilters = ["binlog_ignore_db": "a"] },
            alerts: ["server_settings"],
            text: "Remove binlog_ignore_db from the my.cnf of db1, and restart the server. Its replicas are missing"),
        Case(
            title: "three primaries were replaced",
            change: { settings in
                automatic(&settings)
                for epoch: UInt64 in 1...3 {
                    _ = settings.closePrimary(of: epoch, because: .silence, at: 9000)
                    _ = settings.choosePrimary("db1", of: epoch + 1, at: 9000)
                    _ = settings.openPrimary("db1", of: epoch + 1, at: 9000)
                }
            }, alerts: ["failover_paused"], text: "44 min"),
    ]

    private static let replicas: [Case] = [
        Case(
            title: "a server has not answered yet", seen: { $0["db3"].facts = nil }, alerts: ["server_unknown"],
            text: "db3 has not responded to n1"),
        Case(
            title: "a replica is delayed", seen: { $0["db2"].facts!.channels[0].delaySeconds = 60 }, alerts: ["server_unsuitable"],
            text: "SOURCE_DELAY = 0"),
        Case(
            title: "a delayed replica is never to be the primary",
            change: { settings in
                var server = settings.failover["db3"]!
                server.priority = 0
                settings.register(server, at: 1)
            }, seen: { $0["db3"].facts!.channels[0].delaySeconds = 60 }, alerts: []),
        Case(
            title: "an applier is stopped", seen: { $0["db2"].facts!.channels[0].isApplying = false }, alerts: ["server_replication"],
            text: "Run on db2: START REPLICA."),
        Case(
            title: "a replica is writable", seen: { $0["db2"].facts!.isReadOnly = false }, alerts: ["server_writable"],
            text: "super_read_only = ON"),
        Case(
            title: "two have one server_id", seen: { ($0["db1"].serverID, $0["db2"].serverID, $0["db3"].serverID) = (1, 2, 2) },
            alerts: ["server_id"],
            text: "Run on db3"),
        Case(
            title: "a server was restored from another one's backup", seen: { $0["db3"].facts!.serverUUID = "other" },
            alerts: ["server_other"],
            text: "servers remove db3"),
        Case(
            title: "a replica gets nothing, and reports no lag",
            seen: { last("db2", 10, &$0) { $0.executed = ServerSamples.set("db1:1-9") } },
            alerts: ["server_behind"], text: "db2 is 10 s behind"),
        Case(
            title: "all replicas are far behind",
            seen: { view in
                for name in ["db2", "db3"] { last(name, 0, &view) { ($0.executed, $0.channels[0].lagSeconds) = (GTIDSet(), 20) } }
            }, alerts: ["no_candidate"], text: "db2: it is more than 10 s behind"),
        Case(
            title: "a former primary is not back", change: ServerSamples.replace, seen: ServerSamples.replaced,
            alerts: ["server_returning"], text: "db1"),
        Case(
            title: "a replica has saved its binlog_format",
            seen: { $0["db2"].facts!.persisted = ["binlog_format": "ROW", "super_read_only": "ON"] },
            alerts: ["server_settings"], text: "RESET PERSIST IF EXISTS binlog_format"),
        Case(
            title: "a former primary lets nobody in", change: { ServerSamples.replace(&$0) },
            seen: { view in
                ServerSamples.replaced(&view)
                view["db1"].facts = nil
            }, silent: ["db1"], alerts: ["server_unsuitable"], text: "kill db1 with SIGKILL"),
        Case(
            title: "a former primary waits for a person",
            change: { settings in
                ServerSamples.replace(&settings)
                _ = settings.setStanding(.held, of: "db1", reason: "it has lost rows")
            }, seen: ServerSamples.replaced, alerts: ["server_held"], text: "it has lost rows"),
    ]

    @Test(arguments: primaries + replicas)
    func `an alert names the cause and what to do`(given: Case) {
        let alerts = ServerSamples.overview(given.change, seen: given.seen, reported: { $0.silent = given.silent }).alerts
        #expect(alerts.map(\.code) == given.alerts)
        #expect(alerts.first.map { "\($0.message). \($0.hint)".contains(given.text) } ?? true, "\(alerts)")
    }

    @Test func `the binlog filter of a stopped replica is no reason to copy the others`() {
        let overview = ServerSamples.overview(
            { _ in },
            seen: { view in
                view["db2"].facts!.binlogFilters = ["binlog_ignore_db": "a"]
                view["db2"].facts!.channels = [ReplicationChannel(name: "")]
            })
        let hints = overview.alerts.map(\.hint).joined()
        #expect(hints.contains("Remove binlog_ignore_db") && !hints.contains("--from-primary"), "\(hints)")
    }

    @Test func `a password that no longer works is reported while the old connection still answers`() {
        var overview = ServerSamples.overview()
        overview.loginFailures["db2"] = ClientError(.refused(.accessDenied), at: "db2:3306", "Access denied")
        #expect(
            overview.alerts.map(\.hint) == [
                "If the server was restored from a snapshot taken before a password rotation, "
                    + "run kingbus-ctl attach mysql://root@db2:3306 --run. "
                    + "Otherwise run kingbus-ctl servers add db2 mysql://k@db2:3306 --password-file FILE."
            ])
    }

    @Test(arguments: [ErrorCode.accessDenied, .accountLocked])
    func `each alert about a refused login at the primary names a statement that does not wait`(code: ErrorCode) {
        var overview = ServerSamples.overview()
        overview.loginFailures["db1"] = ClientError(.refused(code), at: "db1:3306", "Access denied")
        #expect(overview.alerts.count == 2 && overview.alerts.allSatisfy { $0.hint.contains("SET sql_log_bin = 0") })
    }

    @Test(arguments: [true, false], [true, false])
    func `the writes at a held server end before an operator saves its transactions`(isReadOnly: Bool, hasOwn: Bool) {
        let overview = ServerSamples.overview(
            {
                $0.featureLevel = .supported
                _ =
                    hasOwn
                    ? $0.hold("db2", because: .ownTransactions, errant: GTIDSet(), reason: "somebody has written")
                    : $0.setStanding(.held, of: "db2", reason: "it has a filter. Run kingbus-ctl servers rejoin db2")
            }, seen: { $0["db2"].facts!.isReadOnly = isReadOnly })
        let hint = overview.alerts.first { $0.code == "server_held" }?.hint
        #expect(hint?.hasPrefix("Run on db2: SET GLOBAL super_read_only = ON. ") == !isReadOnly)
        #expect(hint?.contains("When this is resolved, run kingbus-ctl servers rejoin db2.") == true)
    }

    @Test func `the last server starts its applier again after its rollback, because no copy can be made`() {
        let overview = ServerSamples.overview(
            {
                $0.featureLevel = .supported
                _ = $0.setStanding(.undone, of: "db2", surplus: ServerSamples.set("db2:1"))
            },
            seen: { view in
                Self.lost(&view)
                (view["db3"].facts, view["db2"].facts!.executed) = (nil, ServerSamples.set("db1:1-9,db2:1"))
                (view["db2"].facts!.channels[0].isApplying, view["db2"].facts!.channels[0].applierError) = (false, "error 1062")
            })
        func hint(_ code: String) -> String { overview.alerts.first { $0.code == code }?.hint ?? "" }
        #expect(hint("server_returning").hasPrefix("Run on db2: START REPLICA SQL_THREAD."))
        #expect(hint("primary_gone").hasSuffix("first resolve the alerts of the server that you want to promote."))
    }

    @Test func `only a former primary that greets nobody is to be killed`() {
        for standing in [RegisteredServer.Standing.member, .left, .fenced] {
            var overview = ServerSamples.overview({ _ = $0.setStanding(standing, of: "db2") })
            overview.loginFailures["db2"] = ClientError(.silent, at: "db2:3306", "the server sends nothing")
            let hint = overview.alerts.first { $0.code == "server_login" }?.hint
            #expect(hint?.contains("kill db2 with SIGKILL") == (standing != .member))
        }
    }

    @Test func `so is one that cannot be closed, while an old connection still answers`() {
        for (isReadOnly, waits, isAdvised) in [(false, false, true), (true, true, true), (true, false, false)] {
            let overview = ServerSamples.overview(
                { _ = $0.setStanding(.fenced, of: "db2") },
                seen: {
                    $0["db2"].facts!.isReadOnly = isReadOnly
                    $0["db2"].facts!.waitsForACK = waits
                },
                reported: { $0.problems["db2"] = "the server sends nothing" })
            #expect(overview.alerts.contains { $0.hint.contains("kill db2 with SIGKILL") } == isAdvised)
        }
    }

    @Test func `a locked account at the primary says that commits will stop, and how to unlock it without waiting`() {
        var overview = ServerSamples.overview()
        for name in ["db1", "db2"] { overview.loginFailures[name] = ClientError(.refused(.accountLocked), at: name, "Account is locked") }
        #expect(overview.alerts.map(\.code) == ["server_login", "primary_login", "server_login"])
        #expect(overview.alerts.map { $0.hint.contains("SET sql_log_bin = 0") } == [true, true, false])
        #expect(overview.alerts.first?.hint.contains("read-only after a restart") == true)
        #expect(overview.alerts[0].hint.hasPrefix("Run on db1: SET sql_log_bin = 0; ALTER USER 'k' ACCOUNT UNLOCK. "))
        overview.view["db1"].facts!.grants = Grants(["GRANT PROCESS ON *.* TO `k`@`10.%`"])
        #expect(overview.alerts[0].hint.contains("ALTER USER `k`@`10.%` ACCOUNT UNLOCK"))
        overview.loginFailures["db1"] = ClientError(.refused(.passwordExpired), at: "db1", "Your password has expired")
        #expect(overview.alerts[0].hint.contains("ALTER USER `k`@`10.%` IDENTIFIED BY '…' PASSWORD EXPIRE NEVER"))
    }

    @Test(arguments: [(30, nil), (20, "expires on"), (-1, "has expired on")] as [(Int64, String?)])
    func `a verified certificate of a server is reported three weeks before its end`(days: Int64, text: String?) {
        let overview = ServerSamples.overview(seen: {
            $0["db2"].facts!.certificate = PeerCertificate(bytes: [], begin: -365 * 86_400, end: Int64($0.now) + days * 86_400)
        })
        #expect(overview.alerts.map(\.code) == (text == nil ? [] : ["certificate_expires"]))
        #expect(overview.alerts.allSatisfy { $0.message.contains(text ?? "") && $0.hint.hasSuffix("on db2: ALTER INSTANCE RELOAD TLS.") })
        #expect(overview.alerts.contains { $0.has(.certificateExpires, .expired) } == (days < 0))
    }

    @Test func `only a failure of TLS that a certificate causes is critical at the primary`() {
        var overview = ServerSamples.overview()
        overview.loginFailures["db1"] = ClientError(.tls, at: "db1", "TLS cannot be established", hint: "renew it")
        #expect(overview.alerts.map(\.code) == ["server_login"])
        overview.loginFailures["db1"]?.badCertificate = .server
        #expect(overview.alerts.map(\.code) == ["server_login", "primary_login"])
        #expect(overview.alerts.allSatisfy { $0.hint.hasSuffix("Renew it.") })
    }

    @Test func `the alert about a replica whose TLS fails names its files`() throws {
        let overview = ServerSamples.overview(seen: { view in
            var channel = view["db2"].facts!.channels[0]
            (channel.isConnected, channel.receiverErrorCode) = (false, ErrorCode(rawValue: 2026))
            channel.tls = ChannelTLS().raised(to: LinkTLS(mode: .verifyCA, authority: "/ca.pem", certificate: "/own.pem", key: "/own.key"))
            view["db2"].facts!.channels = [channel]
        })
        let hint = try #require(overview.alerts.first { $0.has(.serverReplication) }).hint
        #expect(hint.contains("/ca.pem") && hint.contains("/own.pem"))
    }

    @Test func `advice is listed at its server, and is no alert`() {
        let overview = ServerSamples.overview(seen: { $0["db2"].facts!.variables["performance_schema"] = "OFF" })
        #expect(
            overview.alerts.isEmpty && overview.answer.servers[1].problems.first?.hasPrefix("advice: performance_schema is OFF") == true)
    }

    @Test func `a replica that is not registered must not have the server_id of the primary`() {
        var overview = ServerSamples.overview(seen: { $0["db1"].serverID = 1 })
        func codes(serverUUID: String?) -> [String] {
            overview.cluster.own.replicas = [
                ReplicaStatus(
                    id: 1, node: "n1", user: "repl", address: "db9:1", serverID: 1, serverUUID: serverUUID, state: .waiting, sentGTID: nil,
                    acknowledgedGTID: nil, lagTransactions: 0, lagSeconds: 0, since: "")
            ]
            return overview.alerts.map(\.code)
        }
        #expect(codes(serverUUID: "other") == ["replica_server_id"])
        #expect(codes(serverUUID: nil).isEmpty && codes(serverUUID: ServerSamples.uuid("db1")).isEmpty)
    }

    @Test(arguments: ["db1:1-9", "db1:1-10"])
    func `a chosen server that a person has made writable is reported with its own transactions`(applied: String) throws {
        let overview = ServerSamples.overview {
            _ = $0.closePrimary(of: 1, because: .silence, at: 1) && $0.choosePrimary("db2", of: 2, at: 1)
        } seen: {
            $0["db1"].facts = nil
            $0["db2"].facts!.isReadOnly = false
            $0["db2"].facts!.executed = ServerSamples.set(applied).union(ServerSamples.set("db2:1-3"))
        }
        #expect(overview.decision.next == .wait(for: "db2 to become read-only"))
        let alert = try #require(overview.alerts.first { $0.has(.serverWritable) })
        #expect(alert.message.hasSuffix("has errant transactions: \(ServerSamples.set("db2:1-3"))"))
    }

    @Test func `a leader that has never reached the primary takes the risk of loss from the others`() {
        func lossRisk(_ seen: FailoverReport.Primary?) -> String? {
            var other = ClusterFixture.report("n2")
            other.failover = FailoverReport(primary: seen)
            return ClusterFixture.view(own: ClusterFixture.report("n1", role: .leader), leader: "n1", heard: [(other, .zero)]).lossRisk(
                about: "db1", log: ServerSamples.set("db1:1-10"))
        }
        #expect(lossRisk(nil) != nil)
        // The other node's log was behind when it died.
        for (set, isAtRisk) in [("db1:10", false), ("db1:11", true)] {
            let found = lossRisk(.init(name: "db1", ageSeconds: 4, lossRisk: nil, unstored: "\(ServerSamples.set(set))", isWritable: false))
            #expect((found != nil) == isAtRisk)
        }
        for reason in [nil, "it is off"] {
            #expect(lossRisk(.init(name: "db1", ageSeconds: 4, lossRisk: reason, unstored: "", isWritable: false)) == reason)
        }
    }
}
