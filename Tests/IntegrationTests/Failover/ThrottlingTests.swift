import Glibc
import TestSupport
import Testing

extension IntegrationTests {
    @Suite("Flow control", .serialized) struct Throttling {
        @Test("writers are not slowed for a replica that makes no progress, or is not a candidate")
        func uselessDelay() async throws {
            let site = try await Site.withSlowReplicas()
            let (replica, clients) = (site["db2"], site.busyClients())
            func expectNone(with cause: String, _ begin: () async throws -> Void, end: () async throws -> Void) async throws {
                try await site.waitForThrottling()
                try await begin()
                try await site.expectNoThrottling(cause, clients)
                try await end()
            }
            func setDelay(_ seconds: Int) async throws {
                try await replica.execute("STOP REPLICA; CHANGE REPLICATION SOURCE TO SOURCE_DELAY = \(seconds); START REPLICA")
            }
            func setPriority(_ number: Int) async throws {
                try await site.insist("servers", "add", "db2", site.url(of: "db2", user: site.account.name), "--priority", "\(number)")
            }
            try await clients.write {
                try await expectNone(with: "a stopped applier") {
                    try await replica.execute("STOP REPLICA SQL_THREAD")
                } end: {
                    try await replica.execute("START REPLICA")
                }
                try await expectNone(with: "an old answer", { replica.signal(SIGSTOP) }, end: { replica.signal(SIGCONT) })
                try await expectNone(with: "the priority 0", { try await setPriority(0) }, end: { try await setPriority(100) })
                try await expectNone(with: "SOURCE_DELAY", { try await setDelay(1) }, end: { try await setDelay(0) })
                try await expectNone(with: "maintenance") {
                    try await site.insist("maintenance", "on", "db2", "--for", "1h", "--reason", "disk")
                } end: {
                    try await site.insist("maintenance", "off", "db2")
                }
                try await site.waitForThrottling()
                try await replica.withSession("LOCK TABLES safe.t READ") {
                    try await site.expectNoThrottling("a lock", clients)
                    try await site.waitForLagAlert("server_behind", "is waiting for a lock held by session")
                }
                let alert = try await site.waitForLagAlert("flow_control", "only one applier worker")
                #expect(Hint(alert.message, alert.hint).alternatives.contains(.control("failover settings --target-lag never")))
                try await site.insist("failover", "settings", "--target-lag", "never")
                try await site.expectNoThrottling("no target", clients)
            }
            try await replica.delayCommits(by: 0)
            try await site.expectAll(clients)
        }

        @Test("no delayed commit hangs or is lost when the leader changes or stops, in a bypass, and when the primary stops or is fenced")
        func heldACKs() async throws {
            let site = try await Site.withSlowReplicas()
            let clients = site.busyClients(count: 1)
            try await clients.write {
                try await site.waitForThrottling()
                let leader = try await site.cluster.waitForLeader()
                try await site.cluster.transferLeadership(to: site.cluster.others(than: leader.name)[0].name)
                #expect(try await clients.nextCommit(after: .now) < Duration.milliseconds(500).ifQuiet)
                try await site.waitForThrottling()
                _ = try await site.cluster.waitForLeader().stop()
                #expect(try await clients.nextCommit(after: .now) < Duration.milliseconds(500).ifQuiet)
                try await site.restartNodes()

                try await site.waitForThrottling()
                try await site.insist("bypass", "--yes")
                try await site.expectNoThrottling("a bypass", clients)
                try await site.insist("bypass", "--end", "--yes")

                try await site.waitForThrottling()
                try await site.insist("maintenance", "on", "db1", "--for", "1h", "--reason", "restart")
                try await site["db1"].stop()
                try await site.waitFor("no delay after the shutdown", within: Duration.seconds(3).ifQuiet, site.commitDelay) { $0 == 0 }
                try await site["db1"].start()
                try await site.waitFor("db1 to answer", site.report) { $0["db1"]?.reachedBy.count == 3 }
                try await site.insist("maintenance", "off", "db1")

                try await site.waitForThrottling()
                try await Repetition.run("failover") { try await site.node.change("POST", "/v1/failover", #"{"to":"db2","force":true}"#) }
                try await site.waitFor("no delay at the fence", within: Duration.seconds(3).ifQuiet, site.commitDelay) { $0 == 0 }
                try await site["db2"].delayCommits(by: 0)
                try await clients.nextCommit(after: .now, notAt: "db1")
            }
            try await site.expectAll(clients)
        }

        @Test("a slow replica beside a fast one delays commits only for a switchover to it")
        func switchover() async throws {
            let site = try await Site.withSlowReplicas(count: 3, targetLag: "1m")
            let clients = site.busyClients(count: 1)
            try await site["db3"].delayCommits(by: 0)
            // New nodes open twelve reserved connections. During throttling, that looks like a pile-up, and pauses it for a minute.
            try await site.waitForConnections(to: "db1")
            try await clients.write {
                try await clients.waitForCommits(200)
                try await site.expectNoThrottling("a candidate that keeps up", clients)
                try await site.waitToPrint("status") {
                    $0.contains(/failover +to db3, would take about/) && $0.contains("is not delaying commits")
                }

                async let attempt = site.cluster.tryControl(["failover", "--to", "db2", "--timeout", "10s"])
                try await site.waitForThrottling()
                let result = try await attempt
                #expect(result.status == .code(75) && result.errors.contains("to apply its backlog"), "\(result.errors)")
                try await site.expectNoThrottling("a switchover that has timed out", clients)
            }
            // It catches up without writers, so that their rate does not become usual. Then it gets a backlog whose size does not depend on
            // the machine.
            try await site["db2"].delayCommits(by: 0)
            try await site["db2"].waitToKeepUp(with: site.primary)
            try await site["db2"].execute("STOP REPLICA SQL_THREAD")
            let begin = ContinuousClock.now
            try await clients.write {
                try await clients.waitForCommits(150)
                let refusal = try await site.cluster.tryControl(["failover", "--to", "db2"])
                #expect(refusal.errors.contains("db2: its applier is stopped"), "\(refusal.errors)")
                try await site["db2"].delayCommits(by: 20)
                try await site["db2"].execute("START REPLICA")
                try await site.waitToPrint("failover", "--to", "db2", "--dry-run")
                try await site.insist("failover", "--to", "db2", "--timeout", "100s")
                try await clients.nextCommit(after: .now, notAt: "db1")
            }
            let times = clients.commits(after: begin).map(\.reported)
            #expect(zip(times, times.dropFirst()).allSatisfy { $1 - $0 < Duration.milliseconds(1500).ifQuiet })
            try await site.expectAll(clients)
        }

        @Test(
            "while the candidate applies one long statement, no commit is delayed, and a switchover waits for it",
            arguments: [
                ("INSERT INTO safe.big VALUES (SLEEP(600 * @@GLOBAL.read_only))", "one large transaction"),
                ("ALTER TABLE safe.big ADD hash CHAR(128) AS (SHA2(REPEAT(n, 9000000), 512)) STORED", "an ALTER TABLE"),
            ])
        func longStatement(statement: String, cause: String) async throws {
            let site = try await Site.withSlowReplicas()
            let (replica, clients) = (site["db2"], site.busyClients(count: 1))
            // Only the replica gets rows, and only there does the statement take its time.
            try await site.primary.execute(
                """
                SET SESSION binlog_format = STATEMENT; CREATE TABLE safe.big (n INT PRIMARY KEY);
                INSERT INTO safe.big WITH RECURSIVE s (n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM s WHERE n < 999)
                SELECT n FROM s WHERE @@GLOBAL.read_only
                """)
            try await clients.write {
                try await site.waitForThrottling()
                try await site.primary.execute("SET SESSION binlog_format = STATEMENT; \(statement)")
                try await replica.delayCommits(by: 0)
                try await site.waitForLagAlert("server_behind", cause)
                try await site.expectNoThrottling(cause, clients)
                let result = try await site.cluster.tryControl(["switchover", "--timeout", "3s"])
                #expect(result.status == .code(75) && result.errors.contains(cause), "\(result.errors)")
            }
        }

        @Test("orders on a shared row are not delayed for a batch job that has committed")
        func batchJob() async throws {
            let site = try await Site.forFailover()
            try await site.primary.execute("CREATE TABLE safe.job (n INT); INSERT INTO safe.job VALUES (0)")
            let clients = try await site.orderingClients()
            try await clients.write {
                try await clients.waitForCommits(200)
                // Only the replica needs time for it, as for a large table without a key.
                let step = "UPDATE safe.job SET n = n + 1 + SLEEP(0.4 * @@GLOBAL.read_only);"
                try await site.primary.execute("SET SESSION binlog_format = STATEMENT; " + String(repeating: step, count: 100))
                try await clients.waitForCommits(60)
                try await site.insist("failover", "settings", "--target-lag", "1s")
                let leader = try await site.cluster.waitForLeader()
                try await eventually("the alert that the target is not held") {
                    try #require(try await site.commitDelay() == 0)
                    return try await leader.report().alerts.contains { $0.code == "flow_control" && $0.hint.contains("a batch job") }
                }
                #expect(try await site.cluster.tryControl(["status"]).text.contains("would wait for its apply backlog"))
            }
        }

        @Test("flow control lets go if orders wait for each other's row lock")
        func pileUp() async throws {
            let site = try await Site.withSlowReplicas()
            let clients = try await site.orderingClients()
            try await clients.write {
                try await site.waitForLagAlert("flow_control", "is paused, because connections or row lock waits rose")
                try await site.expectNoThrottling("sessions that have piled up", clients)
            }
            try await site["db2"].delayCommits(by: 0)
            try await site.expectAll(clients)
        }

        @Test("the alert about lag tells busy workers from transactions that depend on each other, and the page shows the delay")
        func workers() async throws {
            let options = ["--replica-parallel-workers=2", "--loose-binlog-transaction-dependency-tracking=WRITESET"]
            let site = try await Site.forFailover(options: options)
            let (replica, clients) = (site["db2"], site.busyClients())
            try await replica.delayCommits(by: 250)
            try await site.primary.execute(
                String(repeating: "INSERT INTO safe.t VALUES (0, 0) ON DUPLICATE KEY UPDATE n = n + 1;", count: 300))
            try await site.insist("failover", "settings", "--target-lag", "1s")
            try await clients.write {
                try await site.waitForLagAlert("flow_control", "its transactions depend on each other")
                let alert = try await site.waitForLagAlert("no_candidate", "depend on each other")
                #expect(alert.hint.contains("WRITESET") == (try await replica.value("SELECT VERSION()").hasPrefix("8.0")))
            }
            // It catches up without writers, so that their rate does not become usual.
            try await replica.delayCommits(by: 0)
            try await replica.waitToKeepUp(with: site.primary)
            try await replica.delayCommits(by: 500)
            try await clients.write {
                try await site.waitForThrottling()
                try await site.waitForLagAlert("flow_control", "all of its 2 applier workers are busy")
                #expect(try await site.metric("kingbus_failover_expected_seconds") > 1)
                try await Browser.show(try await site.cluster.waitForLeader().adminURL + "/") { page in
                    try await site.waitFor("the page to show the delay", page.text) { $0.contains("flow control delays commits by ") }
                }
                try await replica.delayCommits(by: 0)
            }
        }

        @Test("the alert about lag names a table without a key")
        func keylessTable() async throws {
            let site = try await Site.forFailover(firstOptions: ["--binlog-row-event-max-size=256"])
            try await site.primary.execute(
                """
                CREATE TABLE safe.`bäg` (n INT, text CHAR(200)); SET cte_max_recursion_depth = 100000;
                INSERT INTO safe.`bäg` WITH RECURSIVE s (n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM s WHERE n < 50000)
                SELECT n, REPEAT('x', 200) FROM s; DELETE FROM safe.`bäg` ORDER BY n DESC
                """)
            try await site.waitForLagAlert("server_behind", "the table safe.bäg has no primary key")
        }
    }
}
