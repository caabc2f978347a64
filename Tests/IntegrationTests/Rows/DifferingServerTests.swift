import TestSupport
import Testing

extension IntegrationTests {
    /// Each test has a site of its own.
    @Suite("Servers whose rows differ", .serialized) struct DifferingServers {
        private static let orders = "INSERT INTO safe.t VALUES (1, 0), (2, 0), (3, 0), (4, 0), (5, 0)"
        private static let loss = "DELETE FROM safe.t WHERE id > 2"

        @Test("with default settings, a replica that lacks rows is found, and is not promoted ahead of a complete one")
        func incomplete() async throws {
            let site = try await Site.forFailover(count: 3, layout: .loopback, isRegistered: false)
            try await site.replicate(Self.orders)
            try await site["db2"].execute(Site.unlogged(Self.loss))
            try await site.register()
            try await site.cluster.insist(site.addition(of: "db3") + ["--priority", "50"])
            try await site.waitFor("the results", site.listedRows) { $0 == ["db1": "reference", "db2": "differs", "db3": "equal"] }
            let alerts = try await site.waitFor("the alert", site.rowAlerts) { !$0.isEmpty }
            #expect(alerts.count == 1 && alerts[0].message.contains("db2") && alerts[0].message.contains("safe.t"), "\(alerts)")
            #expect(try await site.rowHistory().alarms.map(\.subject) == ["db2"])
            #expect(try await site.rowReport()["db2"]?.differences.flatMap(\.keys) == (3...5).map { "missing (id=\($0))" })

            let refusal = try await site.cluster.tryControl(["switchover", "--to", "db2"])
            #expect(refusal.status != .code(0) && refusal.errors.contains("rows"), "\(refusal.text)\(refusal.errors)")
            await site.primary.kill()
            #expect(try await site.waitForPrimary(otherThan: "db1") == "db3")
        }

        @Test("the last candidate is promoted and keeps its mark, and a clone of it does not overwrite the complete server")
        func lastCandidate() async throws {
            let site = try await Self.incompletePair(nodes: 3)
            try await site.insist("failover", "auto", "on")
            await site.primary.kill()
            #expect(try await site.waitForPrimary(otherThan: "db1") == "db2")
            try await site["db2"].execute("INSERT INTO safe.t VALUES (6, 0)")
            let events = try await site.rowHistory().events
            #expect(
                events.contains { $0.kind == "promoted" && $0.subject == "db2" && $0.message.contains("its rows differ") }, "\(events)")

            try await site.revive("db1")
            try await site.settleServers()
            let report = try await site.compareRows()
            #expect(report.differences == ["db2 safe.t": 3], "\(report)")
            let refusal = try await site.cluster.tryControl(site.addition(of: "db1") + ["--clone"])
            #expect(refusal.status != .code(0) && refusal.errors.contains("--force"), "\(refusal.text)\(refusal.errors)")
            #expect(try await site["db1"].value("SELECT COUNT(*) FROM safe.t") == "6")

            try await site.insist("servers", "rejoin", "db2", "--yes")
            try await site.cluster.insist(site.addition(of: "db1") + ["--clone", "--dry-run"])
        }

        @Test("a clone clears the mark, and a new pass proves the copy equal")
        func cloned() async throws {
            let site = try await Self.incompletePair(nodes: 1)
            async let copy = site.cluster.tryControl(site.addition(of: "db2") + ["--clone"], within: .seconds(400))
            try await eventually("the server to end", within: .seconds(240)) { !site["db2"].isRunning }
            try await site["db2"].start()
            let result = try await copy
            #expect(result.status == .code(0), "\(result.errors)")
            #expect(try await site.listedRows()["db2"] != "differs")
            try await site.waitFor("db2 to be equal", site.listedRows) { $0["db2"] == "equal" }
            try await site.waitToPrint("status") { $0.hasSuffix("healthy\n") }
        }

        @Test("if all replicas agree against the primary, the alert says so, and a failover still works")
        func oddPrimary() async throws {
            let site = try await Site.forRows()
            try await site.replicate(Self.orders)
            try await site.primary.execute("SET sql_log_bin = OFF; \(Self.loss)")
            #expect(try await site.compareRows().differences == ["db2 safe.t": 3, "db3 safe.t": 3])
            try await site.waitFor("the alert", site.rowAlerts) { !$0.isEmpty && $0.allSatisfy { $0.variant == "odd_primary" } }
            await site.primary.kill()
            let next = try await site.waitForPrimary(otherThan: "db1")
            try await site[next].execute("INSERT INTO safe.t VALUES (6, 0)")
        }

        @Test("the next leader ends the pass of a killed one, and finds the row at its end")
        func killedLeader() async throws {
            let site = try await Site.forRows(count: 2, cursorMilliseconds: 1).withLargeTable()
            try await site.expectEqualRows()
            try await site.setComparison("1%")
            try await site.plant("DELETE FROM safe.large WHERE id = \(Site.largeRows - 2)", at: "db2")
            try await site.startReadingLargeTable()
            let before = try await site.waitFor("a part of the table", site.rowReport) { $0.pass?.rows ?? 0 > Site.largeRows / 4 }
            try #require(before.differences.isEmpty, "\(before)")
            let small = try await site.primary.rowsRead(of: "numbers")
            let read = try await site["db2"].rowsRead(of: "large")
            try await site.replaceLeader()
            try await site.setComparison("100%")
            let report = try await site.waitFor("the end of the pass", site.rowReport, until: \.isIdle)
            #expect(report.differences == ["db2 safe.large": 1])
            // The tables after it are still read, and the first rows are not read again. The last chunk is also listed.
            #expect(try await site.primary.rowsRead(of: "numbers") > small)
            #expect(try await site["db2"].rowsRead(of: "large") - read < Site.largeRows)
        }

        @Test("a table keeps its mark if it is renamed, and loses it after a pass if it is dropped")
        func renamed() async throws {
            let site = try await Site.forRows(count: 2)
            try await site.replicate("CREATE TABLE safe.old (id INT PRIMARY KEY); INSERT INTO safe.old VALUES (1), (2)")
            try await site.plant("DELETE FROM safe.old WHERE id = 1", at: "db2")
            #expect(try await site.compareRows().differences == ["db2 safe.old": 1])
            try await site.replicate("RENAME TABLE safe.old TO safe.new")
            #expect(try await site.compareRows().differences == ["db2 safe.new": 1])
            #expect(try await !site.rowHistory().events.contains { $0.message.contains("no longer marked") })
            try await site.replicate("DROP TABLE safe.new")
            try await site.expectEqualRows()
        }

        @Test("a failover raises no alarm in a round that waits for a replica")
        func failoverInRound() async throws {
            let site = try await Site.forRows()
            try await site.replicate(Self.orders)
            try await site.expectEqualRows()
            try await site.expectNoAlarm {
                try await site.delay("db3", bySeconds: 300)
                try await site.primary.execute("UPDATE safe.t SET n = 1")
                let read = try await site["db3"].rowsRead(of: "t")
                try await site.requestPass()
                // The first read is the sum, and the second one lists the keys.
                try await eventually("doubts about db3") { try await site["db3"].rowsRead(of: "t") >= read + 10 }
                try #require(try await site.rowReport().pass != nil)
                await site.primary.kill()
                #expect(try await site.waitForPrimary(otherThan: "db1") == "db2")
                try await eventually("a writable db2") { try await site["db2"].value("SELECT @@read_only") == "0" }
                // The former primary never sees this change.
                try await site["db2"].execute("UPDATE safe.t SET n = 2; DELETE FROM safe.t WHERE id = 1")
                try await site.delay("db3", bySeconds: 0)
                try await site.revive("db1")
                try await site.settleServers()
                try await site.waitFor("the end of the pass", site.rowReport, until: \.isIdle)
                try await site.expectEqualRows()
            }
        }

        @Test("the children that MySQL 9.7 deletes only at a replica, after a REPLACE of their parent, are reported")
        func replacedParent() async throws {
            let site = try await Site.forRows(count: 2, release: .newest)
            try await site.replicate(
                """
                USE safe; CREATE TABLE authors (id INT PRIMARY KEY, name CHAR(9)); INSERT INTO authors VALUES (7, 'Ann'), (8, 'Bob');
                CREATE TABLE books (id INT PRIMARY KEY, author INT, FOREIGN KEY (author) REFERENCES authors (id) ON DELETE CASCADE);
                INSERT INTO books VALUES (1, 7), (2, 7), (3, 7), (4, 8); REPLACE INTO authors VALUES (7, 'Anne')
                """)
            let count = "SELECT COUNT(*) FROM safe.books"
            if try await site.primary.value(count) == site["db2"].value(count) { try skip("this MySQL replicates the REPLACE correctly") }
            #expect(try await site.compareRows().differences == ["db2 safe.books": 3])
            try await site.waitFor("the alert", site.rowAlerts) { $0.contains { $0.message.contains("safe.books") } }
        }

        /// db2 lacks rows, and has its mark. The account of the nodes may clone.
        private static func incompletePair(nodes: Int) async throws -> Site {
            let site = try await Site.plain(nodes: nodes)
            try await site.replicate(orders)
            try await site["db2"].execute(Site.unlogged(loss))
            try await site.cluster.startAll()
            for name in site.names { try await site.cluster.insist(site.addition(of: name)) }
            try await site.settleServers()
            try await site.waitFor("the mark", site.listedRows) { $0["db2"] == "differs" }
            return site
        }
    }
}

extension Site {
    /// The command that registers a server.
    fileprivate func addition(of name: String) throws -> [String] {
        let password = try folder.writePrivate(account.password, to: "password")
        return ["servers", "add", name, url(of: name, user: account.name), "--password-file", password, "--yes"]
    }
}
