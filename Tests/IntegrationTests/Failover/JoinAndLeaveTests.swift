import Foundation
import TestSupport
import Testing

extension IntegrationTests {
    /// The way in, the replacement of a server, and the way out, with servers that have no plugins and replicate from each other.
    @Suite("Joining and leaving", .serialized) struct JoiningAndLeaving {
        /// Runs kingbus-ctl with a configuration folder of its own.
        private func run(_ site: Site, _ arguments: String...) async throws -> CommandResult {
            try await site.cluster.tryControl(arguments, environment: ["XDG_CONFIG_HOME": site.folder.path("config"), "MYSQL_PWD": ""])
        }

        /// Kills a command a little later each time, until it succeeds.
        private func killAndRepeat(_ site: Site, _ arguments: String...) async throws {
            let (program, words) = try site.cluster.controlCommand(arguments)
            let environment: [String: String?] = ["XDG_CONFIG_HOME": site.folder.path("config")]
            var (seconds, errors) = (0.02, "")
            while seconds < 240 {
                let result = try await Command.run(
                    "/usr/bin/timeout", ["--foreground", "--signal=KILL", "\(seconds)", program] + words, environment: environment,
                    within: .seconds(300))
                if result.status == .code(0) { return }
                (seconds, errors) = (seconds * 1.2, result.errors)
            }
            throw CommandFailed(description: "\(arguments[0]) does not succeed: \(errors)")
        }

        private func writeFile(_ site: Site) throws -> String {
            _ = try site.folder.writePrivate(site.account.password, to: "password")
            return try site.folder.write(
                """
                cluster: shop
                nodes: [\(site.cluster.nodes.map(\.adminURL).joined(separator: ", "))]
                password-file: password
                servers:
                  db2: \(site.url(of: "db2", user: "kingbus"))
                  db1: \(site.url(of: "db1", user: "kingbus"))
                """, to: "shop.yaml")
        }

        /// Writes the cluster's file, and applies it.
        private func apply(_ site: Site) async throws -> String {
            let file = try writeFile(site)
            let plan = try await site.waitFor("a plan", { try await run(site, "apply", file, "--dry-run") }) { $0.status == .code(2) }
            #expect(plan.text.contains("db1: enable semi-sync without a timeout") && !plan.text.contains("retention limit"))
            for (limit, isTooLarge) in [("1GiB", false), ("900000GiB", true)] {
                let text = try String(contentsOfFile: file, encoding: .utf8) + "\nretain-bytes: \(limit)\n"
                let limited = try await run(site, "apply", try site.folder.write(text, to: "limited.yaml"), "--dry-run")
                #expect(
                    limited.status == .code(2) && limited.text.contains("exceeds the available disk space") == isTooLarge,
                    "\(limited.text)")
            }
            #expect(try await run(site, "apply", file).status == .code(64))
            try await site.waitFor("the file to be applied", { try await run(site, "apply", file, "--yes") }) { $0.status == .code(0) }
            try await site.settleServers()
            return file
        }

        @Test("a replica's own FLUSH does not keep it out, but its own rows do, before anything is changed")
        func errantTransactions() async throws {
            let site = try await Site.plain(nodes: 1)
            try await site.cluster.startAll()
            let file = try writeFile(site)
            try await site["db2"].execute("FLUSH PRIVILEGES; ANALYZE TABLE safe.t")
            let plan = try await site.waitFor("a plan", { try await run(site, "apply", file, "--dry-run") }) { $0.status == .code(2) }
            #expect(plan.text.contains(/db2: inject empty transactions on the primary .*:1-2/), "\(plan)")

            let own = "\(try await site["db2"].value("SELECT @@server_uuid")):3"
            try await site["db2"].execute("INSERT INTO safe.t VALUES (1, 0)")
            let refusal = try await run(site, "apply", file, "--yes")
            #expect(refusal.status == .code(1) && refusal.errors.contains("db2 has transactions that db1 does not have"), "\(refusal)")
            #expect(try await site.report().servers.isEmpty)

            try await site.primary.execute("SET gtid_next = '\(own)'; INSERT INTO safe.t VALUES (1, 0)")
            try await site.waitFor("the file to be applied", { try await run(site, "apply", file, "--yes") }) { $0.status == .code(0) }
            try await eventually("equal GTIDs") { try await site.primary.executedGTIDSet() == site["db2"].executedGTIDSet() }
            try await site.expectEqualServers()
        }

        @Test("a trial only listens beside a semi-synchronous replica, and after a failover and back, leave restores everything")
        func inAndOut() async throws {
            let site = try await Site.plain(nodes: 3)
            try await site["db2"].execute(
                "INSTALL PLUGIN rpl_semi_sync_replica SONAME 'semisync_replica.so'; SET GLOBAL rpl_semi_sync_replica_enabled = ON; STOP REPLICA; START REPLICA"
            )
            try await site.primary.execute("INSTALL PLUGIN rpl_semi_sync_source SONAME 'semisync_source.so'")
            try await site["db2"].execute("STOP REPLICA; START REPLICA")
            let clients = "SELECT variable_value FROM performance_schema.global_status WHERE variable_name = 'Rpl_semi_sync_source_clients'"
            try await eventually("a semi-synchronous replica") { try await site.primary.value(clients) == "1" }
            try await site.primary.execute("SET PERSIST rpl_semi_sync_source_timeout = 600000, rpl_semi_sync_source_enabled = ON")
            let before = [try await site["db1"].settings(), try await site["db2"].settings()]
            try await site.cluster.startAll()
            try await site.waitUntilCommitted()
            try await site.waitToPrint("status") { $0.contains("listen-only") }
            #expect(try await site.primary.value(clients) == "1")

            let file = try await apply(site)
            #expect(try await site.primary.query("SHOW REPLICA STATUS").isEmpty)
            #expect(try await run(site, "servers", "rejoin", "db2", "--dry-run").status == .code(0))
            #expect(try await run(site, "servers", "rejoin", "db9", "--dry-run", "-o", "json").errors.contains("unknown_server"))
            let writers = site.failoverClients()
            try await writers.write {
                try await site.change(to: "db2")
                try await site.settleServers()
                try await site.waitFor("nothing to apply", { try await run(site, "apply", file, "--dry-run") }) { $0.status == .code(0) }
                try await eventually("the primary to forget its source") {
                    try await site["db2"].value("SELECT Master_log_name FROM mysql.slave_master_info") == ""
                }
                try await site.change(to: "db1")
                _ = try await writers.nextCommit(after: .now)
            }
            try await site.expectAll(writers)
            #expect(try await run(site, "-c", "blog", "upstream", "stop", "--yes").errors.contains("belongs to the cluster shop"))

            let wrong = try site.folder.writePrivate("wrong", to: "wrong")
            #expect(try await run(site, "leave", "--yes", "--replica-password-file", wrong).status == .code(1))
            try await site.settleServers()
            try await site["db2"].execute("STOP REPLICA")
            #expect(try await run(site, "leave", "--dry-run", "-o", "json").errors.contains("not_replicating"))
            try await site["db2"].execute("START REPLICA")
            let password = try site.folder.writePrivate(Site.plainReplicaUser.password, to: "replica")
            try await site.insist("leave", "--yes", "--replica-password-file", password)
            await site.cluster.kill(site.cluster.nodes.map(\.name))
            try await site.primary.execute("INSERT INTO safe.t VALUES (-1, 0)")
            try await site.settleReplicas()
            for (server, former) in zip(site.servers, before) {
                let now = try await server.settings()
                #expect(now.symmetricDifference(former) == [], "\(server.name)")
            }
        }

        @Test("a reader that leaves while attach asks is no change of its plan")
        func readerLeaves() async throws {
            let site = try await Site.plain(nodes: 2)
            try await site.cluster.startAll()
            try await site.waitUntilCommitted()
            let password = try site.folder.writePrivate(site.account.password, to: "password")
            let attach = ["attach", site.url(of: "db2", user: "root"), "--replica-user", "kingbus", "--replica-password-file", password]
            func control(_ option: String) async throws -> CommandResult {
                try await site.cluster.tryControl(attach + ["--run", option], environment: ["MYSQL_PWD": ""])
            }
            func waitForPlan(first node: Int) async throws {
                let port = "SOURCE_PORT=\(site.cluster.nodes[node].mysqlPort)"
                try await site.waitFor("a plan with \(port)", { try await control("--dry-run") }) { $0.text.contains(port) }
            }
            try await waitForPlan(first: 0)
            try await Repetition.run("attach") {
                try await Control.succeed(attach + ["--run", "--yes"]) {
                    try await site.cluster.tryControl($0, environment: ["MYSQL_PWD": ""])
                }
            }
            try await waitForPlan(first: 1)
            let result = try await Dialogue.agree(to: try site.cluster.controlCommand(attach + ["--run"])) {
                try await site["db2"].execute("STOP REPLICA")
                try await waitForPlan(first: 0)
            }
            #expect(result.status == .code(0), "\(result)")
        }

        @Test("the successor of a dead primary is refused with old data, and takes its place with a copy")
        func successor() async throws {
            let site = try await Site.plain(nodes: 1)
            try await site.cluster.startAll()
            _ = try await apply(site)
            let (backup, dead) = (try await site.primary.executedGTIDSet(), site.primary)
            try await dead.execute(
                "INSERT INTO safe.t VALUES (1, 0); CREATE TABLE safe.m (id INT) ENGINE=MyISAM; INSERT INTO safe.m VALUES (1)")
            try await site.settleReplicas()
            await dead.kill()
            try await site.insist("failover", "--force", "--to", "db2")

            let new = try await MySQLServer.start(
                "new", options: Site.plainOptions + ["--server-id=\(dead.serverID)", "--sql-mode=PAD_CHAR_TO_FULL_LENGTH"])
            try await new.execute("SET sql_log_bin = 0; CREATE DATABASE old; SET GLOBAL gtid_purged = '\(backup)'")
            let (root, url) = ("mysql://root@127.0.0.1:\(new.port)", "mysql://kingbus@127.0.0.1:\(new.port)")
            let before = try await new.settings()
            for (options, code): ([String], Int32) in [(["--run"], 1), (["--run", "--dry-run"], 1), ([], 0)] {
                let result = try await site.cluster.tryControl(["attach", root] + options, environment: ["MYSQL_PWD": ""])
                #expect(result.status == .code(code) && result.errors.contains("carry its server_id"), "\(options): \(result.errors)")
            }
            try await site.insist("servers", "remove", "db1", "--yes")
            #expect(try await run(site, "servers", "add", "db1", root, "--yes").errors.contains("carry its own server_id"))

            let password = site.folder.path("password")
            func clone(_ name: String = "db1", _ last: String = "--yes") async throws -> CommandResult {
                try await run(site, "servers", "add", name, url, "--password-file", password, "--clone", "--login", "root", last)
            }
            #expect(try await clone().errors.contains("safe.m (MyISAM)"))
            try await site["db2"].execute("ALTER TABLE safe.m ENGINE=InnoDB; REVOKE BACKUP_ADMIN ON *.* FROM kingbus")
            #expect(try await clone().errors.contains("GRANT BACKUP_ADMIN"))
            try await site["db2"].execute("GRANT BACKUP_ADMIN ON *.* TO kingbus")
            #expect(try await clone("db2").errors.contains("db2 is the primary"))
            #expect(try await clone("db1", "--dry-run").text.contains("DELETE its databases old"))
            #expect(try await clone("db1", "--log-level=error").status == .code(64))
            #expect(try await new.settings() == before)

            // Nothing supervises the server, so it ends after the copy.
            async let result = clone()
            try await eventually("the server to end", within: .seconds(300)) { new.errorLog.contains("Shutdown complete") }
            await new.kill()
            try await new.start()
            let cloned = try await result
            #expect(cloned.status == .code(0), "\(cloned.errors)")
            try await site["db2"].execute("INSERT INTO safe.t VALUES (2, 0)")
            try await new.waitToApply(try await site["db2"].executedGTIDSet())
            #expect(try await new.tableChecksums("safe") == site["db2"].tableChecksums("safe"))
            // With its sql_mode, it could not go to another node.
            let remedy = "STOP REPLICA; SET PERSIST sql_mode = ''; START REPLICA"
            try await eventually("the alert") { try await site.cluster.tryControl(["status"]).text.contains("Run on db1: \(remedy)") }
            try await new.execute(remedy)
            try await site.waitToPrint("status") { $0.hasSuffix("healthy\n") }
        }

        @Test("apply, a copy to a registered replica, and leave can be killed and repeated")
        func killed() async throws {
            let site = try await Site.plain(nodes: 1)
            let (before, replica) = ([try await site["db1"].settings(), try await site["db2"].settings()], site["db2"])
            try await site.cluster.startAll()
            try await killAndRepeat(site, "apply", try writeFile(site), "--yes")
            try await site.settleServers()

            try await replica.execute("SET GLOBAL super_read_only = OFF; INSERT INTO safe.t VALUES (7, 7); SET GLOBAL super_read_only = ON")
            let arguments = [
                "servers", "add", "db2", site.url(of: "db2", user: "kingbus"), "--password-file", site.folder.path("password"), "--clone",
                "--yes",
            ]
            let (program, words) = try site.cluster.controlCommand(arguments)
            let first = try ChildProcess(
                program, words, standardOutput: site.folder.path("output"), standardError: site.folder.path("errors"))
            try await eventually("the server to end", within: .seconds(300)) { replica.errorLog.contains("Shutdown complete") }
            await first.kill()
            #expect(site.folder.text("errors").contains("LOSE its errant transactions"))
            await replica.kill()
            try await replica.start()
            try await site.waitFor("the alert", { try await run(site, "status") }) {
                $0.text.contains("a clone to this server has not finished")
            }
            let second = try await site.cluster.tryControl(arguments)
            #expect(second.status == .code(0) && second.errors.contains("continue with the clone"), "\(second.errors)")
            try await site.expectEqualServers()

            try await killAndRepeat(
                site, "leave", "--yes", "--replica-password-file",
                try site.folder.writePrivate(Site.plainReplicaUser.password, to: "replica"))
            for (server, former) in zip(site.servers, before) {
                let now = try await server.settings()
                #expect(now.symmetricDifference(former) == [], "\(server.name)")
            }

            // The cluster misses a transaction, so it could not open this primary after a restart.
            await site.cluster.kill(site.cluster.nodes.map(\.name))
            try await site.primary.execute("INSERT INTO safe.t VALUES (8, 8); FLUSH BINARY LOGS")
            let executed = try await site.primary.executedGTIDSet()
            try await eventually("the purge") {
                try await site.primary.execute("PURGE BINARY LOGS BEFORE NOW()")
                return try await site.primary.value("SELECT GTID_SUBSET('\(executed)', @@gtid_purged)") == "1"
            }
            try await site.cluster.startAll()
            let file = site.folder.path("shop.yaml")
            try await site.waitFor("the refusal", { try await run(site, "apply", file, "--dry-run") }) {
                $0.errors.contains("it has purged")
            }
        }

        @Test("a replica that cannot reach the nodes is set back")
        func unreachable() async throws {
            let site = try await Site.plain(nodes: 1, flags: ["--mysql-advertise", "127.0.0.1:\(FreePort.next())"])
            let (before, file) = (try await site["db2"].settings(), try writeFile(site))
            try await site.cluster.startAll()
            try await site.waitFor("the refusal", { try await run(site, "apply", file, "--yes") }) {
                $0.errors.contains("its source was reverted")
            }
            let now = try await site["db2"].settings()
            #expect(now.symmetricDifference(before) == [])
            try await site.primary.execute("INSERT INTO safe.t VALUES (1, 0)")
            try await site.settleReplicas()
        }

        @Test("leave waits for a server that responds to each query, but needs seconds for all of them")
        func slowServer() async throws {
            let site = try await Site.forFailover()
            try await site.insist("failover", "auto", "off")
            let primary = try await site.settleServers()
            site.link(to: try #require(site.names.first { $0 != primary })).setDelay(.milliseconds(150))
            let start = ContinuousClock.now
            let plan = try await run(site, "leave", "--dry-run")
            #expect(plan.status == .code(0) && plan.text.contains("unregister it"), "\(plan)")
            #expect(start + .seconds(5) < .now, "the server is not slow enough")
        }

        @Test("a node accepts the files of init and install, and addresses of two clusters are noticed")
        func bundles() async throws {
            let folder = try TemporaryFolder("init")
            func control(_ arguments: String...) async throws -> CommandResult {
                try await Command.run(
                    "/usr/bin/env",
                    ["-C", folder.path("."), "XDG_CONFIG_HOME=\(folder.path("config"))", Repository.program("kingbus-ctl")] + arguments)
            }
            let (first, second) = (
                try NodeProcess("a", upstreamPort: nil, as: .init(), flags: []),
                try NodeProcess("b", upstreamPort: nil, as: .init(), flags: [])
            )
            for node in [first, second] { try await node.start() }
            // A node that is too busy to answer at once is not compared.
            try await eventually("two clusters to be noticed") {
                try await control("--admin", "\(first.adminURL),\(second.adminURL)", "status").errors.contains("two clusters")
            }

            #expect(try await control("init", "shop", "--nodes", "127.0.0.1").status == .code(0))
            let install = ["install", folder.path("shop/127.0.0.1.bundle"), "--prefix", folder.path("machine")]
            try await Command.succeed(Repository.program("kingbus-node"), install)
            let options = folder.path("machine/etc/kingbus/shop/kingbus.yaml")
            let check = try await Command.succeed(Repository.program("kingbus-node"), ["--config", options, "--check-config"])
            #expect(check.text == "the configuration is valid\n", "\(check.errors)")

            // A node of release 0.6.0 gets the read token. A proxy needs no more than that, and takes nothing from a node on its machine.
            let tokenLine = try #require(folder.text("machine/etc/kingbus/shop/kingbus.yaml").firstMatch(of: /admin-read-token-file: .*\n/))
                .0
            let older = folder.text("machine/etc/kingbus/shop/kingbus.yaml").replacing(tokenLine, with: "")
            _ = try folder.write(older, to: "machine/etc/kingbus/shop/kingbus.yaml")
            try await Command.succeed(Repository.program("kingbus-node"), install)
            #expect(folder.text("machine/etc/kingbus/shop/kingbus.yaml") == older + tokenLine)
            for (machine, token) in [("app", "read-token"), ("machine", "token")] {
                let client = ["install", folder.path("shop/client.bundle"), "--prefix", folder.path(machine)]
                try await Command.succeed(Repository.program("kingbus-node"), client)
                #expect(folder.text("\(machine)/etc/kingbus/shop/ctl.yaml").contains("token-file: \(token)\n"))
            }
            let installed = try FileManager.default.contentsOfDirectory(atPath: folder.path("app/etc/kingbus/shop"))
            #expect(installed.sorted() == ["ca.pem", "ctl.yaml", "read-token"])

            // A second run keeps what a person has changed.
            _ = try folder.write("another\n", to: "machine/etc/kingbus/shop/token")
            #expect(try await control("init", "shop", "--renew").status == .code(0))
            try await Command.succeed(Repository.program("kingbus-node"), install)
            #expect(folder.text("machine/etc/kingbus/shop/token") == "another\n")
            try FileManager.default.removeItem(atPath: folder.path("shop"))
            #expect(try await control("init", "shop", "--nodes", "127.0.0.1").status == .code(0))
            #expect(try await Command.run(Repository.program("kingbus-node"), install).errors.contains("another cluster"))
        }
    }
}
