import Foundation
import TestSupport
import Testing

extension IntegrationTests {
    /// Hooks, scheduled events, errant transactions, adoption, and a primary that cannot commit, with real MySQL servers.
    @Suite("Operator actions", .serialized) struct OperatorActions {
        private static let events = """
            SELECT EVENT_NAME, DEFINER, STATUS = 'ENABLED', SQL_MODE, TIME_ZONE, CHARACTER_SET_CLIENT, COLLATION_CONNECTION
            FROM information_schema.EVENTS ORDER BY 1
            """

        @Test("a hook follows each change, events move with the primary, errant GTIDs are covered, and a promoted server is adopted")
        func ordinary() async throws {
            let hook = try RecordingHook()
            let servers = try await Site.forFailover(nodeFlags: hook.flags)
            let (db1, db2) = (servers["db1"], servers["db2"])
            try await db1.execute(
                """
                CREATE USER 'a@b'; CREATE EVENT safe.off ON SCHEDULE EVERY 1 DAY DISABLE DO DO 1;
                SET NAMES latin1, sql_mode = 'ANSI_QUOTES', time_zone = '+02:00';
                CREATE DEFINER = 'a@b' EVENT safe.`da``ily` ON SCHEDULE EVERY 1 DAY STARTS NOW() + INTERVAL 1 DAY DO DO 1
                """)
            let events = try await db1.query(Self.events)
            try await db2.execute("SET GLOBAL event_scheduler = OFF")

            try hook.next("before-change", runs: "echo not today; exit 4")
            try hook.next("failed", runs: "exit 5")
            try await servers.expectRefusal("failover", "--to", "db2", because: "exited with code 4: not today")
            #expect(try await hook.wait(for: "failed").to == "db2")
            try await servers.waitForAlert("hook_failed", "exited with code 5")
            #expect(try await servers.cluster.control("history").contains("exited with code 4: not today"))

            // The leader dies during a hook, and the next one runs it again.
            try hook.next("promoted", runs: RecordingHook.hanging)
            try await servers.change(to: "db2")
            let closed = try await hook.wait(for: "closed")
            #expect(closed.from == "db1" && closed.planned)
            try await hook.wait(for: "promoted")
            try await servers.replaceLeader()
            let promoted = try await hook.wait(for: "promoted", count: 2)
            #expect(promoted.to == "db2" && promoted.toAddress == "127.0.0.1:\(servers.link(to: "db2").port)" && promoted.epoch == 2)
            #expect(try await hook.wait(for: "rejoined").server == "db1")

            let alert = try await servers.waitForAlert("events_disabled", "safe.da`ily")
            #expect(!alert.message.contains("safe.off"))
            for step in Hint(alert.message, alert.hint).steps {
                if case .sql(let sql, on: .primary) = step { try await db2.execute(sql) }
            }
            try await eventually("the event to be enabled") { try await db2.query(Self.events)[0][2] == "1" }
            #expect(try await db2.query(Self.events) == events)
            try await eventually("the scheduler to run") { try await db2.value("SELECT @@event_scheduler") == "ON" }

            try await Self.writeErrantRow(at: "db1", servers)
            #expect(try await hook.wait(for: "held").server == "db1")
            let errant = try await servers.cluster.control("servers", "errant", "db1")
            #expect(errant.contains(/no +FLUSH PRIVILEGES/) && errant.contains(/yes +rows of safe.t/), "\(errant)")
            try await servers.expectRefusal("servers", "errant", "db1", "--cover", because: "changed rows or tables")
            try await servers.expectRefusal("servers", "adopt", "db1", because: "not promoted manually")
            try await servers.cluster.control("servers", "errant", "db1", "--cover", "--force")
            try await servers.settleServers()
            #expect(try await db2.value("SELECT COUNT(*) FROM safe.t") == "0")

            try await db1.waitToApply(try await db2.executedGTIDSet())
            try await db1.execute("STOP REPLICA; SET GLOBAL read_only = OFF; INSERT INTO safe.t VALUES (1, 0)")
            #expect(try await servers.cluster.control("servers", "adopt", "db1") == "db1 is the primary\n")
            #expect(try await servers.settleServers() == "db1")
            try await db2.waitToApply(try await db1.executedGTIDSet())
            #expect(try await db2.query("SELECT id FROM safe.t") == [["1"]])
            #expect(try hook.calls("closed").last?.cause == "adoption")
        }

        @Test("each node tests its own hook, and a required one that fails stops a failover until a person forces it")
        func requiredHook() async throws {
            let hook = try RecordingHook()
            let servers = try await Site.forFailover(nodeFlags: hook.flags + ["--failover-hook-required", "--failover-hook-timeout", "4s"])
            try hook.always("test", runs: #"echo "$KINGBUS_HOOK_SERVER from $PPID""#)
            let lines = try await servers.insist("failover", "test-hook").split(separator: "\n")
            #expect(Set(lines.filter { $0.hasPrefix("  db1 from ") }).count == servers.cluster.nodes.count, "\(lines)")
            try hook.next("test", runs: RecordingHook.hanging)
            let late = try await servers.cluster.tryControl(["failover", "test-hook"])
            #expect(late.status == .code(1) && late.text.contains("the hook timed out after 4 seconds"), "\(late.text)\(late.errors)")

            try hook.always("closed", runs: "echo the power is on; exit 3")
            await servers["db1"].kill()
            try await hook.wait(for: "closed", count: 2)
            try await servers.waitForAlert("no_primary", "exited with code 3: the power is on")
            #expect(try await servers["db2"].value("SELECT @@read_only") == "1")
            try await servers.insist("failover", "--to", "db2", "--force")
            #expect(try await hook.wait(for: "promoted").to == "db2")
        }

        private static func writeErrantRow(at name: String, _ servers: Site) async throws {
            try await servers[name].execute(
                """
                SET GLOBAL super_read_only = OFF; INSERT INTO safe.t VALUES (-1, 0); SET GLOBAL super_read_only = ON; FLUSH PRIVILEGES
                """)
            try await servers.waitToHold(name, because: "servers errant \(name)")
        }

        @Test(
            "a primary with a full disk for its binlog is replaced and nothing is lost; one that waits for the cluster or a lock stays",
            .enabled("needs to mount a file system, as root may outside most containers") { await SmallDisk.isPermitted() })
        func fullDisk() async throws {
            let folder = try TemporaryFolder("binlog")
            let disk = try await SmallDisk(on: folder.path, bytes: 8 << 20)
            let servers = try await Site.forFailover(firstOptions: ["--log-bin=\(disk.path)/binlog"])
            let db1 = servers["db1"]
            try await servers.cluster.control("failover", "settings", "--stuck-after", "5s")

            // The second commit waits behind the first, which has lost its client.
            try await servers.cluster.control("upstream", "stop", "--yes")
            try await servers.cluster.waitForLeader().waitToReport("no upstream") { $0.upstream.state == "stopped" }
            async let first = try? db1.query("INSERT INTO safe.t VALUES (-1, 0)", within: .seconds(600))
            try await db1.waitForWaitingCommit()
            let waiting = try await db1.value("SELECT ID FROM information_schema.PROCESSLIST WHERE STATE LIKE '%semi-sync ACK%'")
            async let second: Void = db1.execute("INSERT INTO safe.t VALUES (-2, 0)", within: .seconds(600))
            try await eventually("the second commit") { try await db1.sessions(running: "INSERT INTO safe.t").count == 2 }
            try await db1.execute("KILL \(waiting)")
            try await servers.waitForAlert("primary_stuck", "a commit has been blocked", forSeconds: 9)
            try await servers.cluster.control("upstream", "start")
            _ = try await (first, second)
            async let lock: Void = db1.execute("FLUSH TABLES WITH READ LOCK; DO SLEEP(14)")
            try await servers.waitForAlert("primary_stuck", "a global read lock")
            async let write: Void = db1.execute("INSERT INTO safe.t VALUES (-3, 0)")
            _ = try await (lock, write)
            #expect(try await servers.report().primary.epoch == 1)

            let clients = servers.failoverClients()
            try await clients.write {
                try await clients.nextCommit(after: .now)
                _ = try await Command.run("/bin/dd", ["if=/dev/zero", "of=\(disk.path)/filler", "bs=4096"])
                try await servers.insist("failover", "auto", "off")
                try await servers.waitForAlert("primary_stuck", "none is waiting for an ACK")
                try await servers.replaceLeader()
                try await servers.insist("failover", "auto", "on")
                try await servers.waitForPrimary(otherThan: "db1")
                try await clients.nextCommit(after: .now, notAt: "db1")
            }
            #expect(try await servers.cluster.control("history").contains("no longer acknowledges commits from db1: it cannot commit"))
            try await eventually("MySQL to abort, because the fence has ended the commit") { (try? await db1.query("SELECT 1")) == nil }
            await db1.kill()
            try disk.free("filler")
            try await db1.start()
            try await servers.expectAll(clients)
        }

        @Test(
            "a hook delays an automatic failover by at most its time limit",
            arguments: [("sleep 600", true), ("yes", true), ("exit 1", false), ("sleep 20 &", false)])
        func badHook(_ commands: String, usesItsTime: Bool) async throws {
            let hook = try RecordingHook()
            let servers = try await Site.forFailover(nodeFlags: hook.flags)
            for event in ["closed", "promoted"] { try hook.next(event, runs: commands) }
            let clients = servers.failoverClients()
            try await clients.write {
                let wait = try await PrimaryFault.killed.strike(servers, clients)
                print("\(commands): \(wait)")
                #expect(wait < Duration.seconds(usesItsTime ? 16 : 6).ifQuiet)
                #expect(!usesItsTime || wait > .seconds(10))
            }
            try await hook.wait(for: "rejoined")
            try await servers.expectAll(clients)
        }

        @Test("the next leader repeats a hook that has not ended, and gives up a change that had only begun")
        func leaderDiesInEachHook() async throws {
            let hook = try RecordingHook()
            let servers = try await Site.forFailover(nodeFlags: hook.flags)
            for event in ["before-change", "failed", "closed", "promoted", "rejoined", "held"] {
                try hook.next(event, runs: RecordingHook.hanging)
            }
            func interrupt(_ event: String) async throws {
                try await hook.wait(for: event)
                try await servers.replaceLeader()
                if event != "before-change" { try await hook.wait(for: event, count: 2) }
            }
            _ = try await servers.cluster.waitForLeader().change("POST", "/v1/failover", #"{"to":"db2"}"#)
            for event in ["before-change", "failed"] { try await interrupt(event) }
            await servers["db1"].kill()
            for event in ["closed", "promoted"] { try await interrupt(event) }
            try await servers["db1"].start()
            try await interrupt("rejoined")
            try await Self.writeErrantRow(at: "db1", servers)
            try await interrupt("held")
            #expect(try hook.calls("before-change").count == 1)
        }

        @Test(
            "an adoption needs the whole log, and goes on if the leader dies",
            arguments: ["closed", "chosen", "open"])
        func adoption(lastStep: String) async throws {
            let servers = try await Site.forFailover(lastStep: lastStep)
            let (db1, db2) = (servers["db1"], servers["db2"])
            try await db2.waitToApply(try await db1.executedGTIDSet())
            try await db2.execute("STOP REPLICA SQL_THREAD")
            try await db1.execute("INSERT INTO safe.t VALUES (1, 0)")
            // Kingbus makes a writable replica read-only again unless it has a write of its own, so that comes first.
            try await db2.execute("SET GLOBAL super_read_only = OFF; INSERT INTO safe.t VALUES (2, 0); SET GLOBAL read_only = OFF")
            try await servers.expectRefusal("servers", "adopt", "db2", because: "is missing transactions that were confirmed")
            try await db2.execute("START REPLICA SQL_THREAD")
            try await db2.waitToApply(try await db1.executedGTIDSet())
            _ = try? await servers.cluster.waitForLeader().change("POST", "/v1/servers/db2/adopt", "{}")
            try await eventually("a node to end after the step \(lastStep)") { servers.cluster.nodes.contains { !$0.isRunning } }
            #expect(try await servers.waitForPrimary(otherThan: "db1") == "db2")
            try await servers.restartNodes()
            try await servers.settleServers()
            try await db1.waitToApply(try await db2.executedGTIDSet())
            #expect(try await db1.query("SELECT id FROM safe.t ORDER BY id") == [["1"], ["2"]])
        }

        @Test("GTIDs are covered although each commit waits long for the cluster")
        func slowCover() async throws {
            let servers = try await Site.forFailover()
            try await servers.insist("maintenance", "on", "db2", "--for", "1h", "--reason", "test")
            try await servers["db2"].execute(String(repeating: "FLUSH PRIVILEGES;", count: 50))
            servers.link(to: "db1").setDelay(.milliseconds(70))
            try await servers.insist("servers", "errant", "db2", "--cover")
            #expect(try await servers["db1"].executedGTIDSet() == servers["db2"].executedGTIDSet())
        }

        @Test("many GTIDs are covered although the leader dies, and purged ones need --force")
        func manyErrant() async throws {
            let servers = try await Site.forFailover()
            let (db1, db2) = (servers["db1"], servers["db2"])
            // Otherwise Kingbus would cover them by itself.
            try await servers.cluster.control("maintenance", "on", "db2", "--for", "1h", "--reason", "test")
            try await db2.execute(String(repeating: "FLUSH PRIVILEGES;", count: isLongRun ? 3000 : 1500))
            let before = try await db1.executedGTIDSet()
            async let first = try? servers.cluster.control("servers", "errant", "db2", "--cover")
            try await eventually("the first GTIDs to be covered") { try await db1.executedGTIDSet() != before }
            try await servers.replaceLeader()
            _ = await first
            try await servers.insist("servers", "errant", "db2", "--cover")
            #expect(try await db1.executedGTIDSet() == db2.executedGTIDSet())

            try await db2.execute("FLUSH PRIVILEGES; FLUSH BINARY LOGS")
            try await db2.execute("PURGE BINARY LOGS TO '\(try await db2.binlogEnd().file)'")
            try await servers.cluster.control("maintenance", "off", "db2")
            try await servers.waitToHold("db2", because: "--cover --force")
            try await servers.expectRefusal("servers", "errant", "db2", "--cover", because: "cannot be read from its binlog")
            try await servers.cluster.control("servers", "errant", "db2", "--cover", "--force")
            try await servers.settleServers()
            try await servers.change(to: "db2")
            // The fence ends all connections of db1.
            try await servers.settleServers()
            try await db2.execute("INSERT INTO safe.t VALUES (1, 0)")
            try await db1.waitToApply(try await db2.executedGTIDSet())
        }
    }
}

extension Site {
    /// Waits until the leader has an alert with this text in its message.
    ///
    /// - Parameter seconds: the least time that the message must name.
    @discardableResult
    fileprivate func waitForAlert(_ code: String, _ text: String, forSeconds seconds: Int = 0) async throws -> NodeReport.Alert {
        func isWanted(_ alert: NodeReport.Alert) -> Bool {
            alert.code == code && alert.message.contains(text)
                && alert.message.firstMatch(of: /for (\d+) s/).flatMap { Int($0.1) } ?? 0 >= seconds
        }
        let alerts = try await waitFor("the alert \(code) with '\(text)'") {
            try await cluster.waitForLeader().report().alerts
        } until: {
            $0.contains(where: isWanted)
        }
        return try #require(alerts.first(where: isWanted))
    }

    /// Expects that kingbus-ctl fails with this text.
    ///
    /// - Parameter codes: those of refusals that can come first, while the nodes still have a server's former answer.
    fileprivate func expectRefusal(_ arguments: String..., because text: String, after codes: Set<String> = []) async throws {
        try await Repetition.run(Control.name(arguments), after: codes) {
            do { try await cluster.control(arguments) } catch  where "\(error)".contains(text) { return }
            Issue.record("\(arguments) has succeeded")
        }
    }
}
