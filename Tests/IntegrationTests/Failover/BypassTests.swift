import TestSupport
import Testing

extension IntegrationTests {
    /// The emergency exit.
    @Suite("Bypass", .serialized) struct Bypasses {
        /// Runs the command with the cluster's file, and with the addresses of all nodes.
        private func bypass(_ site: Site, _ arguments: String...) async throws -> CommandResult {
            return try await Command.run(
                try Repository.program("kingbus-ctl"), ["bypass", "--file", try site.clusterFile(), "--yes"] + arguments)
        }

        private func expectEnd(at site: Site, _ judge: Judge, former: [String: String] = [:]) async throws {
            try await site.cluster.startAll()
            try await judge.alert("bypass", naming: "commits on db1 can be lost")
            #expect(try await site.primary.value("SELECT @@rpl_semi_sync_source_enabled") == "0")
            try await site.insist("bypass", "--end")
            #expect(try await site.primary.value("SELECT @@rpl_semi_sync_source_enabled") == "1")
            for server in site.servers {
                try await eventually("the mark of \(server.name) to go") {
                    try await server.query("SELECT CONCAT('>', @@init_replica)") == [[">" + (former[server.name] ?? "")]]
                }
                let saved = "SELECT COUNT(*) FROM performance_schema.persisted_variables WHERE VARIABLE_NAME LIKE 'init%'"
                #expect(try await (server.value(saved) != "0") == (former[server.name] != nil))
            }
            try await judge.waitUntilHealthy()
        }

        @Test("with all nodes dead, commits go on, also after a restart of the primary, and the history has them afterwards")
        func withoutNodes() async throws {
            let site = try await Site.forFailover().named()
            try await site["db2"].execute("SET PERSIST init_replica = \"SET @a = 'one'\"")
            try await site.live(with: []) { judge in
                try await judge.expectCommit()
                await site.cluster.kill(site.cluster.nodes.map(\.name))
                #expect(try await bypass(site, "--dry-run").text.contains("db1: set the bypass mark"))
                #expect(try await site.primary.value("SELECT @@rpl_semi_sync_source_enabled") == "1")
                let result = try await bypass(site, "--reason", "it's */ dark")
                #expect(result.status == .code(0), "\(result.errors)")
                try await judge.expectCommit()

                #expect(try await bypass(site, site.url(of: "db1", user: site.account.name), "--force", "--dry-run").status == .code(0))

                await site.primary.kill()
                #expect(try await bypass(site, "--force").errors.contains("cannot query the primary"))
                try await site.primary.start()
                let reopened = try await bypass(site, "--reason", "it's */ dark")
                #expect(reopened.errors.contains("db1: make it writable"), "\(reopened.errors)")
                try await judge.expectCommit()

                try await expectEnd(at: site, judge, former: ["db2": "SET @a = 'one'"])
                let history = try await site.waitToPrint("history")
                #expect(history.contains("it's */ dark") && history.contains("may have committed without an ACK: "), "\(history)")
            }
        }

        @Test("a writable primary whose GTIDs were reset gets no bypass")
        func afterReset() async throws {
            let site = try await Site.forFailover().named()
            await site.cluster.kill(site.cluster.nodes.map(\.name))
            try await site.primary.execute(MySQLRelease.default.spelling(of: "RESET BINARY LOGS AND GTIDS"))
            let result = try await bypass(site, "--force")
            #expect(result.status == .code(1) && result.errors.contains("db1 has lost transactions"), "\(result.errors)")
            #expect(try await site.primary.value("SELECT @@rpl_semi_sync_source_enabled") == "1")
        }

        @Test("the registration itself keeps the first primary from starting as a replica, because the nodes may die right after it")
        func savedStart() async throws {
            let site = try await Site.forFailover(count: 1, isRegistered: false)
            try await site.primary.execute("SET GLOBAL log_output = 'TABLE', GLOBAL general_log = ON")
            try await site.register()
            func firstSession(saving name: String) async throws -> String {
                try await site.primary.value(
                    "SELECT MIN(thread_id) FROM mysql.general_log WHERE argument = 'SET PERSIST_ONLY \(name) = ON'")
            }
            let registration = try #require(Int(try await firstSession(saving: "super_read_only")))
            #expect(try await firstSession(saving: "skip_replica_start") == "\(registration)")
        }

        @Test("one living node lets commits go on while a GRANT blocks all logins", arguments: [true, false])
        func behindGrant(hasRole: Bool) async throws {
            let site = try await Site.forFailover().named()
            if !hasRole {
                try await site.primary.execute("SET DEFAULT ROLE NONE TO kingbus; REVOKE kingbus_role FROM kingbus")
                for id in try await site.primary.query("SELECT id FROM information_schema.processlist WHERE user = 'kingbus'") {
                    try? await site.primary.execute("KILL \(id[0])")
                }
            }
            try await site.waitForConnections(to: "db1", reserve: hasRole ? 4 : 3)
            try await site.live(with: []) { judge in
                try await judge.expectCommit()
                await site.cluster.kill(["n2", "n3"])
                // If the GRANT were the first commit to wait, it could catch a question of the node, which would then lose its connection.
                try await judge.alert("primary_stuck")
                async let grant: Void = site.primary.execute("/* deploy */ GRANT PROCESS ON *.* TO app", within: .seconds(600))
                try await judge.endPause(
                    by: "primary_stuck", naming: "the cluster has no leader; a waiting GRANT statement also blocks all logins")
                try await grant
                try await expectEnd(at: site, judge)
            }
        }

        @Test("nodes that start while a GRANT blocks all logins name that cause, and a way out that loses nothing")
        func lockedOut() async throws {
            let site = try await Site.forFailover()
            try await site.live(with: []) { judge in
                try await judge.expectCommit()
                await site.cluster.kill(site.cluster.nodes.map(\.name))
                async let grant: Void? = try? site.primary.execute("GRANT PROCESS ON *.* TO app", within: .seconds(600))
                try await eventually("logins to wait") { (try? await site.primary.query("DO 0", within: .seconds(5))) == nil }
                try await site.cluster.startAll()
                let alert = try await judge.alert("upstream_silent", naming: "has not responded to the login")
                #expect(alert.hint.contains("GRANT") && Hint("", alert.hint).alternatives == [.control("bypass"), .kill(.named("db1"))])
                try await site.waitFor("the way out", { try await site.cluster.tryControl(["status"]).text }) {
                    $0.contains("[primary_gone]") && $0.hasSuffix("kill db1 with SIGKILL and restart it.\n")
                }
                await site.primary.kill()
                await grant
                try await site.primary.start()
                try await judge.expectCommit()
            }
        }

        @Test("a primary that dies in a bypass is replaced only with --force, is held with its commits, and gets no second bypass")
        func lostPrimary() async throws {
            let site = try await Site.forFailover().named()
            let judge = Judge(of: site)
            try await judge.waitUntilHealthy()
            await site.cluster.kill(site.cluster.nodes.map(\.name))
            async let waiting: Void = site.primary.execute("INSERT INTO safe.t VALUES (0, 0)")
            try await eventually("a commit to wait") { try await !site.primary.sessions(running: "INSERT INTO safe.t").isEmpty }
            async let playbook: Void = site.primary.execute("SET GLOBAL super_read_only = ON")
            try await eventually("the playbook to wait") { try await !site.primary.sessions(running: "SET GLOBAL super_read_only").isEmpty }
            let first = try await bypass(site)
            _ = try await (waiting, playbook)
            #expect(
                first.errors.contains("another session has just made it read-only") || first.errors.contains("make it writable"),
                "\(first.errors)")
            #expect(try await bypass(site).status == .code(0))
            try await site.primary.execute("INSERT INTO safe.t VALUES (1, 0)")
            await site.primary.kill()
            try await site.cluster.startAll()
            try await judge.alert("primary_gone", naming: "a bypass allowed it to commit without an ACK")
            #expect(try await site.cluster.tryControl(["failover"]).errors.contains("bypass --end"))
            try await site.insist("failover", "--force", "--to", "db2")
            try await site.primary.start()
            try await site.waitToHold("db1", because: "a bypass allowed it to commit without an ACK")
            #expect(try await site.primary.query("SELECT id FROM safe.t") == [["0"], ["1"]])
            #expect(try await site.waitToPrint("history").contains("the bypass on db1 was overridden"))
            #expect(try await bypass(site, "--dry-run").text.contains("db2: set the bypass mark, and disable semi-sync"))

            let old = "mysql://root@127.0.0.1:\(site.primary.port)"
            #expect(try await bypass(site, old, "--force").errors.contains("is no longer the primary"))
            #expect(try await site.primary.value("SELECT @@read_only") == "1")
        }
    }
}
