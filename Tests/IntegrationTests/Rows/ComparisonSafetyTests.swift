import TestSupport
import Testing

extension IntegrationTests {
    @Suite("Safety of the comparison", .serialized, .site { try await Site.forRows(count: 2).withLargeTable() }) struct ComparisonSafety {
        @Test("a pass writes nothing, and takes no lock")
        func readsOnly() async throws {
            let site = try Site.current
            let traces = """
                SELECT @@gtid_executed; SHOW DATABASES;
                SELECT event_name, count_star FROM performance_schema.events_statements_summary_by_user_by_event_name
                WHERE user = 'kingbus' AND count_star > 0
                AND event_name RLIKE 'sql/(insert|update|delete|replace|create|drop|alter|lock|flush|begin|analyze|.*_(stop|start))'
                """
            for server in site.servers {
                let (before, read) = (try await server.query(traces), try await server.rowsRead(of: "large"))
                try await site.expectEqualRows()
                #expect(try await server.query(traces) == before)
                #expect(try await server.rowsRead(of: "large") >= read + Site.largeRows)
            }
            let holder = try IdleSession(at: site.primary, after: "BEGIN; SELECT COUNT(*) FROM safe.large FOR UPDATE")
            try await site.expectEqualRows()
            #expect(holder.isOpen)
        }

        @Test("an ALTER TABLE and a switchover do not wait long for a pass")
        func waits() async throws {
            let site = try Site.current
            try await site.expectNoAlarm {
                for round in 1...3 {
                    try await site.startReadingLargeTable()
                    let time = try await ContinuousClock().measure {
                        try await site.primary.execute("ALTER TABLE safe.large COMMENT '\(round)'")
                    }
                    #expect(time < Duration.seconds(1).ifQuiet)
                }
                let clients = site.failoverClients()
                try await clients.write {
                    for (former, next) in [("db1", "db2"), ("db2", "db1")] {
                        try await site.startReadingLargeTable()
                        let begin = ContinuousClock.now
                        try await site.change(to: next)
                        #expect(try await clients.nextCommit(after: begin, notAt: former) < Duration.seconds(3).ifQuiet)
                        try await site.settleServers()
                    }
                }
                try await site.expectEqualRows()
            }
        }

        @Test("a server whose tables the account cannot all read is not compared")
        func reducedGrants() async throws {
            let site = try Site.current
            try await site.withDatabase("hidden") {
                try await site.replicate("CREATE TABLE hidden.t (id INT PRIMARY KEY); REVOKE SELECT ON *.* FROM kingbus")
                try await site.plant("INSERT INTO hidden.t VALUES (1)", at: "db2")
                let report = try await site.waitFor("db2 not to be compared", site.rowReport) {
                    $0["db2"]?.rows.reason?.contains("GRANT SELECT ON *.*") == true
                }
                #expect(report.result == "incomplete", "\(report)")

                try await site.replicate("GRANT SELECT ON *.* TO kingbus")
                try await site.waitFor("db2 to be comparable", site.rowReport) { $0.obstacle == nil }
                #expect(try await site.compareRows().differences == ["db2 hidden.t": 1])
            }
        }

        @Test("skipped tables and MEMORY tables are left out, other engines are unproven, and off compares nothing")
        func skipping() async throws {
            let site = try Site.current
            let engines = ["cache": "InnoDB", "tmp_1": "InnoDB", "kept": "InnoDB", "heap": "MEMORY", "old": "MyISAM"]
            try await site.withDatabase("mixed") {
                try await site.replicate(
                    engines.map { "CREATE TABLE mixed.\($0) (id INT PRIMARY KEY) ENGINE = \($1)" }.joined(separator: "; "))
                try await site.plant(engines.keys.map { "INSERT INTO mixed.\($0) VALUES (1)" }.joined(separator: "; "), at: "db2")
                var report = try await site.compareRows()
                #expect(Set(report.differences.keys) == ["db2 mixed.cache", "db2 mixed.tmp_1", "db2 mixed.kept"])
                #expect(report.unproven == ["db2 mixed.old"])

                try await site.setComparison("{share: 100%, skip: [mixed.cache, mixed.old, '*.tmp_*']}")
                report = try await site.compareRows()
                #expect(report.differences == ["db2 mixed.kept": 1] && report.unproven.isEmpty, "\(report)")

                try await site.setComparison("off")
                let read = try await site.primary.rowsRead(of: "large")
                #expect(try await site.cluster.tryControl(["verify", "--rows", "--now"]).status != .code(0))
                #expect(try await !site.rowReport().enabled)
                #expect(try await site.primary.rowsRead(of: "large") == read)
                try await site.setComparison("100%")
            }
        }
    }
}

extension Site {
    static let largeRows = 100_000

    /// Creates `safe.large`, whose comparison takes many chunks.
    func withLargeTable() async throws -> Site {
        try await replicate(
            """
            CREATE TABLE safe.large (id INT PRIMARY KEY, body CHAR(64));
            INSERT INTO safe.large SELECT a.i * 2000 + b.i, SHA2(b.i, 256) FROM safe.numbers a, safe.numbers b
            WHERE a.i < \(Self.largeRows / 2000) AND b.i < 2000
            """)
        return self
    }

    /// Requests a pass, and returns as soon as it has read rows of `safe.large` at db1.
    func startReadingLargeTable() async throws {
        try await requestPass()
        let read = try await primary.rowsRead(of: "large")
        try await eventually("a read of safe.large", pausingUpTo: .milliseconds(5)) { try await primary.rowsRead(of: "large") > read + 1 }
    }
}

extension MySQLServer {
    /// The number of rows that all sessions have read from a table of the database `safe`.
    func rowsRead(of table: String) async throws -> Int {
        let sql = """
            SELECT IFNULL(SUM(count_fetch), 0) FROM performance_schema.table_io_waits_summary_by_table
            WHERE object_schema = 'safe' AND object_name = '\(table)'
            """
        return try #require(Int(try await value(sql)))
    }
}
