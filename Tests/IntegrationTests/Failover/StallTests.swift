import TestSupport
import Testing

extension IntegrationTests {
    /// With a majority of the nodes and a sound primary, the application commits, or an alert says why not.
    @Suite("Stalls", .serialized) struct Stalls {
        @Test(
            "beside a job that creates accounts, a stopped upstream, a new password and a rolling restart lock nobody out")
        func accountJob() async throws {
            let site = try await Site.forFailover()
            try await site.live(with: [.accountJob, .privilegedApplication]) { judge in
                try await judge.waitUntilHealthy()
                try await site.insist("upstream", "stop", "--yes")
                try await judge.endPause(
                    by: "primary_stuck", naming: "the upstream is stopped; a waiting CREATE USER statement also blocks all logins")

                try await changePassword(of: site, to: "second")
                try await judge.expectCommit()
                for node in site.cluster.nodes {
                    try await judge.whenHealthy {
                        try await node.stop()
                        try await node.start()
                    }
                }
                #expect(try await site.report().primary.epoch == 1)
            }
        }

        @Test(
            "a CREATE USER that waits right after a GRANT keeps out neither a dump nor a bypass",
            arguments: isLongRun ? [false, true] : [false])
        func afterGrant(isBypassed: Bool) async throws {
            let site = try await Site.forFailover()
            let judge = Judge(of: site)
            try await judge.waitUntilHealthy()
            if isBypassed {
                try await site.waitForConnections(to: "db1")
                let sessions = "FROM information_schema.processlist WHERE user = 'kingbus'"
                let newest = try await site.primary.value("SELECT MAX(id) \(sessions)")
                try await eventually("the next logins") {
                    try await site.primary.value("SELECT COUNT(*) > 3 \(sessions) AND id > \(newest)") == "1"
                }
            }
            try await site.insist("upstream", "stop", "--yes")
            async let job: Void = site.primary.execute(
                "SET sql_log_bin = 0; GRANT PROCESS ON *.* TO app; SET sql_log_bin = 1; CREATE USER late", within: .seconds(600))
            let alert = try await judge.alert("primary_stuck", naming: "a waiting CREATE USER statement also blocks all logins")
            if isBypassed { try await site.insist("bypass", "--yes") } else { try await judge.follow(alert) }
            try await job
            #expect(try await site.report().primary.epoch == 1)
        }

        @Test("in each stall, the status ends with the cause, and with a command that works as it is printed")
        func lastLines() async throws {
            let site = try await Site.forFailover()
            try await site.live(with: []) { judge in
                /// Waits until the last cause has these words, and returns the last line.
                func hint(of cause: String, repeating fault: () async throws -> Void) async throws -> String {
                    func status() async throws -> [Substring] {
                        try await fault()
                        return try await site.cluster.tryControl(["status"]).text.split(separator: "\n")
                    }
                    let lines = try await site.waitFor(cause, status) {
                        let last = Array($0.suffix(3))
                        return last.count == 3 && last[0].hasPrefix("the application cannot commit") && last[1].contains(cause)
                    }
                    return String(lines[lines.count - 1])
                }
                func follow(_ cause: String, repeating fault: () async throws -> Void = {}) async throws {
                    let line = try await hint(of: cause, repeating: fault)
                    if let sql = line.firstMatch(of: /Run on db1: (.+?)\.(?: |$)/)?.1 {
                        try await site.primary.execute(String(sql))
                    } else if let query = line.firstMatch(of: /prints the KILL statement: (.+)\.$/)?.1 {
                        try await site.primary.execute(try await site.primary.value(String(query)))
                    } else {
                        let command = try #require(line.firstMatch(of: /kingbus-ctl ([a-z ]+)\.?$/), "\(line)").1
                        try await site.cluster.insist(
                            command.split(separator: " ").map(String.init) + (command == "bypass" ? ["--yes"] : []))
                    }
                    try await judge.expectCommit()
                }
                try await judge.waitUntilHealthy()
                try await site.insist("upstream", "stop", "--yes")
                try await follow("is stopped")

                try await site.primary.execute("SET GLOBAL read_only = ON")
                try await follow("[primary_closed]")

                async let backup = try? site.primary.query("FLUSH TABLES WITH READ LOCK; DO SLEEP(600)", within: .seconds(600))
                try await follow("a global read lock")
                _ = await backup

                // Commits stop only after the nodes have used up their open connections. A dump may end before its KILL.
                try await site.primary.execute("SET sql_log_bin = 0; ALTER USER kingbus ACCOUNT LOCK")
                try await follow("Account is locked. (error 3118) [server_login]") {
                    let dumps = try await site.primary.query("SELECT id FROM information_schema.processlist WHERE command LIKE 'Binlog%'")
                    for dump in dumps { try? await site.primary.execute("KILL \(dump[0])") }
                }

                try await judge.waitUntilHealthy()
                let lost = site.cluster.nodes.suffix(2)
                await site.cluster.kill(lost.map(\.name))
                try await judge.alert("primary_stuck")
                #expect(try await site.cluster.tryControl(["status"]).text.contains(/\nfailover +not possible without a leader\n/))
                try await follow("[no_leader]")
                try await site.waitFor("the bypass", { try await site.cluster.tryControl(["status"]).text }) {
                    $0.contains("\nthe application can commit\ndegraded: there is no leader [no_leader]\n")
                }
                for node in lost { try await node.start() }
                try await site.insist("bypass", "--end", "--yes")
            }
        }

        @Test("without a majority, the live page shows the cause and the bypass without a click, and promises no failover")
        func causeOnPage() async throws {
            let site = try await Site.forFailover().named()
            try await site.insist("failover", "auto", "on")
            try await Judge(of: site).waitUntilHealthy()
            await site.cluster.kill(site.cluster.nodes.suffix(2).map(\.name))
            #expect(
                try await site.waitToPrint("servers", "list") { $0.contains("but paused") }.contains("paused: the cluster has no leader"))
            try await Browser.show(site.node.adminURL + "/") { page in
                try await site.waitFor("the doubt", page.text) { $0.contains("it is unknown whether the application can commit") }
                async let commit: Void = site.primary.execute("INSERT INTO safe.t VALUES (0, 0)", within: .seconds(600))
                let text = try await site.waitFor("the way out", page.text) {
                    $0.contains("go on now, run") && $0.contains("primary_stuck")
                }
                #expect(text.contains("If commits must go on now, run kingbus-ctl -c shop bypass."), "\(text)")
                #expect(text.contains("There is no leader · the application cannot commit") && text.contains("Not possible"), "\(text)")
                #expect(text.contains(/Consequences:.*member_unreachable/) && !text.contains("Automatic failover"), "\(text)")
                try await site.insist("bypass", "--yes")
                try await commit
            }
        }

        @Test("a privilege that only a role gives gets advice, until the user has it, too")
        func privilegedRole() async throws {
            let site = try await Site.forFailover(count: 1)
            try await site.primary.execute("SET GLOBAL partial_revokes = ON; GRANT ALTER ON `app%`.* TO kingbus")
            try await site.primary.execute("GRANT PROCESS ON *.* TO kingbus_role; REVOKE PROCESS ON *.* FROM kingbus")
            try await site.waitToPrint("servers", "list") { $0.contains("only through a role") }
            try await site.primary.execute("GRANT PROCESS ON *.* TO kingbus")
            try await site.waitToPrint("servers", "list") { !$0.contains("only through a role") }
        }

        @Test("a replica that tries no other node by itself gets one from the leader")
        func singleSource() async throws {
            let site = try await Site.forFailover()
            let replica = site["db2"]
            try await replica.execute(
                "STOP REPLICA; CHANGE REPLICATION SOURCE TO SOURCE_CONNECTION_AUTO_FAILOVER = 0, SOURCE_RETRY_COUNT = 1; START REPLICA")
            try await site.settleServers()
            let port = try await replica.value("SELECT PORT FROM performance_schema.replication_connection_configuration")
            await site.cluster.kill(site.cluster.nodes.filter { "\($0.mysqlPort)" == port }.map(\.name))
            try #require(site.cluster.running.count == 2)
            try await site.primary.execute("INSERT INTO safe.t VALUES (1, 0)")
            try await eventually("the row at db2") { try await replica.value("SELECT COUNT(*) FROM safe.t") == "1" }
        }

        @Test("a primary that has stopped in the middle of its RESET REPLICA comes back by itself")
        func lostRelayLog() async throws {
            let site = try await Site.forFailover()
            try await site.change(to: "db2")
            try await site.settleServers()
            // Until now, the missing privilege has prevented the real statement.
            try await site["db2"].execute(
                "SET sql_log_bin = 0; DELETE FROM mysql.slave_master_info; "
                    + "UPDATE mysql.slave_relay_log_info SET Relay_log_name = './gone.000005'; GRANT RELOAD ON *.* TO kingbus")
            await site["db2"].kill()
            try await site.waitForPrimary(otherThan: "db2")
            try await site.revive("db2")
            try await site.expectEqualServers()
        }

        @Test("a primary that dies just after a change of the password is replaced, and its waiting commit is undone")
        func crashAfterNewPassword() async throws {
            let site = try await Site.forFailover()
            try await site.live(with: []) { judge in
                try await judge.waitUntilHealthy()
                try await changePassword(of: site, to: "second")
                site.link(to: "db1").cut()
                try await eventually("a commit to wait") { try await !site.primary.sessions(running: "INSERT INTO safe.t").isEmpty }
                await site.primary.kill()
                try await site.waitForPrimary(otherThan: "db1")
                try await site.revive("db1")
                try await judge.expectCommit()
            }
        }

        @Test("a primary that restarts after a REVOKE from Kingbus's user is opened, or its alert has statements that work")
        func revoked() async throws {
            let site = try await Site.forFailover(count: 1)
            try await site.live(with: []) { judge in
                func restart(without privilege: String) async throws {
                    try await site.primary.execute("REVOKE \(privilege) ON *.* FROM kingbus")
                    await site.primary.kill()
                    try await site.revive("db1")
                }
                try await restart(without: "CONNECTION_ADMIN")
                try await judge.expectCommit()

                try await restart(without: "SYSTEM_VARIABLES_ADMIN")
                let hint = try await judge.alert("primary_closed", naming: "Access denied").hint
                try await site.primary.execute(String(try #require(hint.prefixMatch(of: /Run on db1: (.+ = ON)\./), "\(hint)").1))
                try await judge.expectCommit()
            }
        }

        private func changePassword(of site: Site, to password: String) async throws {
            try await site.primary.execute("ALTER USER kingbus IDENTIFIED BY '\(password)' RETAIN CURRENT PASSWORD")
            let file = try site.folder.writePrivate(password, to: password)
            for name in ["db2", "db1"] {
                try await site.insist("servers", "add", name, site.url(of: name, user: site.account.name), "--password-file", file)
            }
        }

        @Test("an imported dump is reported at once, and commits go on after a change of the leader")
        func importedDump() async throws {
            let site = try await Site.forFailover()
            let stranger = "SET GLOBAL gtid_purged = '+11111111-1111-1111-1111-111111111111:1-50'"
            try await site.live(with: [.flushJob]) { judge in
                try await judge.expectCommit()
                try await site.primary.execute(stranger)
                let alert = try await judge.alert("primary_purged", naming: "11111111-1111-1111-1111-111111111111:1-50")
                #expect(alert.hint.contains("--clone --from-primary"))
                try await judge.alert("failover_paused", naming: "db1")
                try await site.insist("leader", "transfer")
                try await judge.expectCommit()
                try await judge.follow(alert)
                let hint = try await judge.alert("server_replication", naming: "db2 is missing transactions that the cluster has skipped")
                    .hint
                #expect(hint.contains("\(stranger); START REPLICA"))
                try await site["db2"].execute("\(stranger); START REPLICA")
                try await judge.expectCommit()
            }
        }

        @Test("a replica that is not registered is named, and a playbook cannot keep a replica writable")
        func neighbours() async throws {
            let site = try await Site.forFailover()
            let reports = try await MySQLServer.start("reports")
            try await reports.replicate(fromPort: site.primary.port, as: site.account)
            let judge = Judge(of: site)
            let alert = try await judge.alert("direct_replica", naming: "server_id \(reports.serverID) reads directly from db1")
            #expect(alert.hint.contains("kingbus-ctl attach mysql://root@HOST:\(reports.port) --run"))
            let plan = try await site.cluster.tryControl(["apply", try site.clusterFile(), "--dry-run"])
            #expect(plan.text.contains("warning: the replica with server_id \(reports.serverID) reads directly from db1"), "\(plan.errors)")
            await reports.kill()
            try await site.live(with: [.playbook]) { judge in
                try await site.change(to: "db2")
                try await site.settleServers()
                for value in ["0", "1"] {
                    try await eventually("read_only = \(value) at db1") { try await site.primary.value("SELECT @@read_only") == value }
                }
                try await judge.expectCommit()
            }
        }

        @Test("SHOW REPLICAS at the primary names the leader while a follower restarts and dies")
        func listedNode() async throws {
            let site = try await Site.forFailover(count: 1)
            let leader = try await site.cluster.waitForLeader()
            let follower = site.cluster.others(than: leader.name)[0]
            func ports() async throws -> [String] { try await site.primary.query("SHOW REPLICAS").map { $0[2] } }
            try await eventually("the leader in SHOW REPLICAS") { try await ports() == ["\(leader.mysqlPort)"] }
            await follower.kill()
            try await follower.start()
            try await follower.waitToReport("its standby") { $0.upstream.semiSync && !$0.alerts.contains { $0.code == "no_standby" } }
            #expect(try await ports() == ["\(leader.mysqlPort)"])
            await follower.kill()
            #expect(try await ports() == ["\(leader.mysqlPort)"])

            try await follower.start()
            try await site.cluster.transferLeadership(to: follower.name)
            try await eventually("the new leader in SHOW REPLICAS") { try await ports() == ["\(follower.mysqlPort)"] }
        }
    }
}
