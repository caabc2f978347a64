import TestSupport
import Testing

extension IntegrationTests {
    /// Accounts with `mysql_native_password`, and a server on which that plugin is inactive.
    @Suite("Locked-out accounts", .serialized) struct LockedOutAccounts {
        private static func creation(of user: String) -> String { "CREATE USER \(user) IDENTIFIED WITH mysql_native_password BY ''" }

        /// Waits until each node has an alert with this code and text, and returns the last one.
        @discardableResult
        private static func waitForAlert(_ code: String, with text: String, in site: Site) async throws -> NodeReport.Alert {
            var found: NodeReport.Alert?
            for node in site.cluster.nodes {
                try await node.waitToReport("\(code) with '\(text)'") { report in
                    found = report.alerts.first { $0.code == code && $0.message.contains(text) }
                    return found != nil
                }
            }
            return try #require(found)
        }

        private static func waitForReaders(_ areSent: Bool, to name: String, in site: Site) async throws {
            for node in site.cluster.nodes {
                try await eventually("\(node.name) to send \(areSent ? "" : "no ")readers to \(name)") {
                    try await node.get("/v1/servers/\(name)/replica").status == (areSent ? 200 : 503)
                }
            }
        }

        @Test("a login at the replica alone is remembered over its restart, and the alert lasts until the account is converted")
        func lockedOut() async throws {
            try await MySQLRelease.v84.require()
            let plugin = "--mysql-native-password=ON"
            let site = try await Site.forFailover(release: .v84, options: [plugin])
            let replica = site["db2"]
            let accounts = [Self.creation(of: "report"), Self.creation(of: "unused"), Self.creation(of: "closed") + " ACCOUNT LOCK"]
            try await site.primary.execute(accounts.joined(separator: "; "))
            try await replica.waitToApply(try await site.primary.executedGTIDSet())
            _ = try await replica.query("SELECT 1", as: "report")
            try await eventually("the log to have the login") { site.cluster.nodes.contains { $0.errors.contains("recorded 1 users") } }
            try await replica.restart(options: replica.options.filter { $0 != plugin })

            let alert = try await Self.waitForAlert("server_accounts", with: "db2 locks out accounts", in: site)
            #expect(alert.message.contains("'report'@'%', 'unused'@'%'; 'report'@'%' has been seen to log in"), "\(alert.message)")
            try await Self.waitForReaders(false, to: "db2", in: site)
            try await eventually("the switchover to be refused for the account") {
                try await site.cluster.tryControl(["switchover", "--dry-run"]).text.contains("it locks out the account 'report'@'%'")
            }

            // It is the last candidate.
            await site.primary.kill()
            #expect(try await site.waitForPrimary(otherThan: "db1") == "db2")
            try await site.primary.start()
            try await site.settleServers()
            try await Self.waitForAlert("server_accounts", with: "db2 is the primary, and locks out accounts", in: site)
            try await site.change(to: "db1")
            try await site.settleServers()

            // An account without a login costs no readers, and a switchover only warns.
            try await site["db1"].execute("ALTER USER report IDENTIFIED WITH caching_sha2_password BY ''")
            try await Self.waitForAlert("server_accounts", with: "'unused'@'%'; none of them has been seen to log in", in: site)
            try await Self.waitForReaders(true, to: "db2", in: site)
            _ = try await replica.query("SELECT 1", as: "report")
            try await eventually("a warning") {
                let plan = try await site.cluster.tryControl(["switchover", "--dry-run"])
                return plan.status == .code(0) && plan.errors.contains("db2 locks out accounts")
            }
            try await site["db1"].execute("DROP USER unused")
            for node in site.cluster.nodes { try await node.waitToReport("no alert") { $0.alerts.isEmpty } }
        }

        @Test("between MySQL 8.0 and 8.4, the advice names the worker's error, and only what both releases can do")
        func mixedReleases() async throws {
            for release in [MySQLRelease.v80, .v84] { try await release.require() }
            let site = try await Site.forFailover(release: .v80, ownReleases: ["db2": .v84])
            try await site.primary.execute("CREATE USER old IDENTIFIED WITH mysql_native_password BY 'secret'")
            let alert = try await Self.waitForAlert("server_replication", with: "Plugin 'mysql_native_password' is not loaded", in: site)
            #expect(!alert.message.contains("CREATE USER") && !alert.message.contains("Coordinator"), "\(alert.message)")
            #expect(alert.hint.contains("mysql_native_password=ON") && alert.hint.contains("MySQL cannot clone from 8.0."), "\(alert.hint)")

            let list = try await site.waitToPrint("servers", "list") { $0.contains("these accounts use mysql_native_password: 'old'@'%'") }
            #expect(!list.contains("TRANSACTION_GTID_TAG"), "\(list)")
            let login = ["--password-file", try site.folder.writePrivate(site.account.password, to: "password")]
            let diagnosis = try await site.cluster.tryControl(["doctor", site.url(of: "db1", user: site.account.name)] + login)
            #expect(diagnosis.text.contains("These accounts use mysql_native_password: 'old'@'%'."), "\(diagnosis)")

            try await site["db2"].restart(options: site["db2"].options + ["--mysql-native-password=ON"])
            for node in site.cluster.nodes { try await node.waitToReport("no alert") { $0.alerts.isEmpty } }
        }
    }
}
