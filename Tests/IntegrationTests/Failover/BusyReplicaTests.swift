import TestSupport
import Testing

extension IntegrationTests {
    /// People and their jobs use the replicas when the primary fails.
    @Suite("Busy replicas", .serialized) struct BusyReplicas {
        @Test(
            "a FLUSH and a lock at the only candidate, and a writable replica for reports, do not prevent a failover",
            arguments: ["LOCK TABLES safe.t READ", "BEGIN; SELECT * FROM safe.t FOR SHARE"])
        func failover(lock: String) async throws {
            let site = try await Site.forFailover(count: 3)
            let (primary, candidate, reports) = (site["db1"], site["db2"], site["db3"])
            try await site.insist("servers", "add", "db3", site.url(of: "db3", user: site.account.name), "--priority", "0")
            try await reports.execute("SET GLOBAL read_only = OFF; CREATE DATABASE reports")
            try await site.insist("maintenance", "on", "--for", "1h", "--reason", "network")
            try await candidate.execute("FLUSH PRIVILEGES; SET GLOBAL innodb_lock_wait_timeout = 3600; STOP REPLICA; START REPLICA")
            try await candidate.withSession("BEGIN; SELECT * FROM safe.t LIMIT 0") {
                try await candidate.withSession(lock) {
                    try await primary.execute("INSERT INTO safe.t VALUES (1, 0)")
                    await primary.kill()
                    try await site.insist("maintenance", "off")
                    #expect(try await site.waitForPrimary(otherThan: "db1") == "db2")
                    try await eventually("db2 to be open") { try await candidate.value("SELECT @@read_only") == "0" }
                    try await candidate.execute("INSERT INTO safe.t VALUES (2, 0)")
                }
                #expect(try await !candidate.sessions(running: "SLEEP(600)").isEmpty, "a reader that blocks nothing is ended")
            }
            #expect(try await candidate.query("SELECT id FROM safe.t") == [["1"], ["2"]])
            #expect(try await reports.value("SELECT @@read_only") == "0")
        }

        enum Visibility: CaseIterable {
            case plain, oldThreadNames, applierAccount, noInstrument, noPerformanceSchema

            var options: [String] {
                switch self {
                case .plain, .applierAccount: []
                case .oldThreadNames: ["--terminology-use-previous=BEFORE_8_0_26"]
                case .noInstrument: ["--performance-schema-instrument=wait/lock/metadata/sql/mdl=OFF"]
                case .noPerformanceSchema: ["--performance-schema=OFF"]
                }
            }
        }

        @Test("a report that delays the flush of a backup is killed in a failover, and not before")
        func flush() async throws { try await failOverBesideFlush(.plain) }

        @Test("the same, whatever performance_schema shows", arguments: Visibility.allCases.dropFirst())
        func hiddenFlush(visibility: Visibility) async throws { try await failOverBesideFlush(visibility) }

        private func failOverBesideFlush(_ visibility: Visibility) async throws {
            let site = try await Site.forFailover(options: visibility.options)
            let (primary, candidate) = (site["db1"], site["db2"])
            try await primary.execute("INSERT INTO safe.t VALUES (1, 0); CREATE USER applier; GRANT ALL ON *.* TO applier")
            try await site.settleReplicas()
            if visibility == .applierAccount {
                try await candidate.execute("STOP REPLICA; CHANGE REPLICATION SOURCE TO PRIVILEGE_CHECKS_USER = applier; START REPLICA")
            }
            let bystander = try IdleSession(at: candidate, as: "app")
            async let report = try? candidate.query("SELECT SLEEP(600) FROM safe.t", as: "app", within: .seconds(600))
            try await candidate.waitForState("User sleep")
            async let backup = try? candidate.query("FLUSH LOCAL TABLES; DO SLEEP(500)", within: .seconds(600))
            try await candidate.waitForState("Waiting for table flush")
            try await primary.execute("INSERT INTO safe.t VALUES (2, 0)")
            let isHidden = [.noInstrument, .noPerformanceSchema].contains(visibility)
            let reports = try await candidate.sessions(running: "SLEEP(600)")
            try await Judge(of: site).alert(
                "server_behind", naming: isHidden ? "'Waiting for table flush'" : "a table flush that is blocked by session \(reports[0])")
            await primary.kill()
            try await site.expectWrites(at: "db2", after: [["1"], ["2"]])
            #expect(await report == nil)
            #expect(await backup == nil, "the backup would lock the new primary next")
            #expect(bystander.isOpen)
        }

        @Test("a waiting flush that does not block the applier refuses a switchover, and does not survive a failover")
        func waitingFlush() async throws {
            let site = try await Site.forFailover()
            let candidate = site["db2"]
            let bystander = try IdleSession(at: candidate, as: "app")
            try await site.primary.execute("INSERT INTO safe.t VALUES (1, 0)")
            try await site.settleReplicas()
            async let report = try? candidate.query("SELECT SLEEP(600) FROM safe.t", as: "app", within: .seconds(600))
            try await candidate.waitForState("User sleep")
            async let backup = try? candidate.query("FLUSH /*!40101 LOCAL */ TABLES; DO SLEEP(500)", within: .seconds(600))
            try await eventually("the refusal of a switchover") {
                let result = try await site.cluster.tryControl(["switchover", "--dry-run"])
                return (result.text + result.errors).contains("it has a backup lock")
            }
            await site.primary.kill()
            try await site.expectWrites(at: "db2", after: [["1"]])
            #expect(await report == nil)
            #expect(await backup == nil)
            #expect(bystander.isOpen)
        }

        @Test(
            "an idle session whose lock performance_schema hides does not prevent a failover",
            arguments: ["LOCK TABLES safe.t READ", "FLUSH TABLES WITH READ LOCK", "LOCK INSTANCE FOR BACKUP"])
        func hiddenLock(lock: String) async throws {
            let site = try await Site.forFailover(options: Visibility.noPerformanceSchema.options)
            let holder = try IdleSession(at: site["db2"], after: lock)
            // A global read lock must go, even if the applier has nothing to do.
            let rows = lock.hasPrefix("FLUSH") ? [] : [["1"]]
            if !rows.isEmpty { try await site.primary.execute("INSERT INTO safe.t VALUES (1, 0)") }
            await site.primary.kill()
            try await site.expectWrites(at: "db2", after: rows)
            #expect(!holder.isOpen)
        }

        @Test("a failover kills nobody for an applier that is only slow")
        func slowApplier() async throws {
            let site = try await Site.forFailover()
            let reader = try IdleSession(at: site["db2"], as: "app", after: "BEGIN; SELECT * FROM safe.t")
            try await site.primary.execute("SET binlog_format = STATEMENT; INSERT INTO safe.t VALUES (1, SLEEP(IF(@@read_only, 12, 0)))")
            await site.primary.kill()
            try await site.expectWrites(at: "db2", after: [["1"]])
            #expect(reader.isOpen)
        }
    }
}

extension MySQLServer {
    fileprivate func waitForState(_ state: String) async throws {
        try await eventually("a session in the state \(state)") { try await query("SHOW PROCESSLIST").contains { $0.contains(state) } }
    }
}

extension Site {
    /// Waits until a server has replaced db1, and expects that it has these ids and commits another row.
    func expectWrites(at name: String, after ids: [[String]]) async throws {
        #expect(try await waitForPrimary(otherThan: "db1") == name)
        try await waitFor("\(name) to be writable") {
            try await self[name].value("SELECT @@read_only")
        } until: {
            $0 == "0"
        }
        #expect(try await self[name].query("SELECT id FROM safe.t") == ids)
        _ = try await self[name].query("INSERT INTO safe.t VALUES (1000, 0)", as: "app")
    }
}
