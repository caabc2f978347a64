import Foundation
import TestSupport
import Testing

extension IntegrationTests {
    @Suite("A site that changes during a restore") struct RestoreMeanwhile {
        @Test("a primary gets no tables if the cluster has lost its leader meanwhile")
        func leaderless() async throws {
            let site = try await Site.forFailover()
            let spare = site["db2"]
            try await site.insist("maintenance", "on", "db2", "--for", "10m", "--reason", "spare")
            try await spare.execute("STOP REPLICA; SET GLOBAL super_read_only = OFF; SET sql_log_bin = 0; CREATE TABLE safe.j (j JSON)")
            // JSON columns are read between the two checks.
            let gate = Task { try await spare.execute("LOCK TABLES safe.j WRITE; SELECT SLEEP(600)") }
            defer { gate.cancel() }
            let sessions = "SELECT id FROM information_schema.processlist WHERE state ="
            try await eventually("the lock") { try await spare.query("\(sessions) 'User sleep'") != [] }
            let (ctl, words) = try site.cluster.controlCommand([
                "restore", "safe.j", "--spare", site.url(of: "db2", user: "root"), "--into", site.url(of: "db1", user: "root"), "--yes",
            ])
            async let running = Command.run(ctl, words, environment: ["MYSQL_PWD": nil], within: .seconds(300))
            try await eventually("the restore to wait") { try await spare.query("\(sessions) 'Waiting for table metadata lock'") != [] }

            let last = try await site.cluster.waitForLeader()
            await site.cluster.kill(site.cluster.others(than: last.name).map(\.name))
            try await last.waitToReport("that there is no leader") { $0.leader == nil }
            let holder = try await spare.value("\(sessions) 'User sleep'")
            try await spare.execute("KILL \(holder)")
            let result = try await running
            #expect(result.status != .code(0) && result.errors.contains("primary: no reachable node has a leader"), "\(result)")
            #expect(try await site["db1"].query("SHOW DATABASES LIKE '%restored%'") == [])
        }

        @Test("a drill passes if other sources commit meanwhile, and a server that has become a replica gets no tables")
        func meanwhile() async throws {
            let shop = try await BackedUpShop(others: ["former"])
            let (site, primary) = (shop.site, shop.primary)
            let dump = try await shop.dump()
            try await primary.execute("INSERT INTO shop.visits VALUES (3)")
            try await shop.waitUntilStored()

            // MySQL writes no separator between the UUIDs of gtid_owned.
            let gtids = (1...3).map { "\($0)0000000-1111-1111-1111-111111111111:1" }
            let owners = gtids.dropFirst().map { gtid in
                Task { try await primary.execute("SET gtid_next = '\(gtid)'; BEGIN; SELECT SLEEP(600)") }
            }
            defer { for owner in owners { owner.cancel() } }
            try await eventually { try await gtids.dropFirst().allSatisfy(primary.value("SELECT @@GLOBAL.gtid_owned").contains) }
            for compare in [[], ["--compare", site.url(of: primary.name, user: "root")]] {
                let drill = try await restore(["--drill", "--backup", dump] + compare, at: shop) {
                    try await primary.execute("SET gtid_next = '\(gtids[0])'; BEGIN; COMMIT")
                    try await shop.waitUntilStored()
                }
                #expect(drill.status == .code(0), "\(drill.errors)")
            }

            _ = try await shop.lose([.coupons], by: "DROP TABLE shop.coupons")
            let into = ["--into", site.url(of: "former", user: "root"), "--yes"]
            let refused = try await restore(["shop.coupons", "--backup", dump] + into, at: shop) {
                try await site["former"].replicate(fromPort: site.node.mysqlPort)
                try await site["former"].waitToApply(try await primary.executedGTIDSet())
            }
            #expect(refused.status == .code(1) && refused.errors.contains("is the replica"), "\(refused.errors)")
            #expect(try await site["former"].query("SHOW DATABASES LIKE '%restored%'") == [])
        }

        @Test("a drill of an idle log stops at its end, although another source commits while the last transaction is applied")
        func idleLog() async throws {
            let shop = try await BackedUpShop()
            let (primary, home) = (shop.primary, try #require(try await RealServers.home(of: .default)))
            // Only the private server has no port, so only there the function waits.
            try await shop.run(printed: [
                "DELIMITER ;;", "CREATE FUNCTION shop.gate() RETURNS INT DETERMINISTIC BEGIN",
                "WHILE @@skip_networking AND @@GLOBAL.max_connections <> 77 DO DO SLEEP(0.05); END WHILE; RETURN 5; END;;",
            ])
            let dump = try await shop.dump()
            try await primary.execute(
                "INSERT INTO shop.visits VALUES (4); SET binlog_format = STATEMENT; INSERT INTO shop.visits VALUES (shop.gate())")
            try await shop.waitUntilStored()
            func askPrivateServer(_ sql: String) async throws -> String {
                let socket = shop.scratch.path("\(try shop.scratch.names.first ?? "")/sock")
                return try await Command.run(
                    "\(home)/bin/mysql", ["--socket=\(socket)", "--user=kingbus_restore", "-Ne", sql], environment: ["MYSQL_PWD": nil]
                ).text
            }
            async let drill = shop.tryRestore(["--drill", "--backup", dump, "--output", "json"])
            try await eventually("the last transaction", within: .seconds(300)) {
                try await askPrivateServer("SHOW PROCESSLIST").contains("User sleep")
            }
            let other = "10000000-1111-1111-1111-111111111111"
            try await primary.execute("SET gtid_next = '\(other):1'; BEGIN; COMMIT")
            try await eventually("the other source's transaction") { try await askPrivateServer("SHOW REPLICA STATUS").contains(other) }
            _ = try await askPrivateServer("SET GLOBAL max_connections = 77")
            let result = try await drill
            #expect(result.status == .code(0) && !result.text.contains(other), "\(result.text)\(result.errors)")
        }

        @Test("a writable former primary that reads from no node gets no tables, from a backup or from a spare server")
        func formerPrimary() async throws {
            let site = try await Site.forFailover()
            try await site.change(to: "db2")
            try await site.waitForHealth()
            try await site.insist("maintenance", "on", "db1", "--for", "10m", "--reason", "playbook")
            try await site["db1"].execute("STOP REPLICA; SET GLOBAL read_only = OFF")
            try await site.node.waitToReport("no replica") { $0.replicas.isEmpty }
            for origin in [
                ["--backup", site.folder.path("absent.sql"), "--replica-user", site.account.name],
                ["--spare", site.url(of: "db2", user: "root")],
            ] {
                let (ctl, words) = try site.cluster.controlCommand(
                    ["restore", "shop.t", "--into", site.url(of: "db1", user: "root"), "--yes"] + origin)
                let refused = try await Command.run(
                    ctl, words, environment: ["KINGBUS_REPLICA_PASSWORD": site.account.password, "MYSQL_PWD": nil])
                #expect(refused.status == .code(1) && refused.errors.contains("db1, not the current primary"), "\(refused)")
            }

            // A node without a leader may have missed a failover.
            let last = try await site.cluster.waitForLeader()
            await site.cluster.kill(site.cluster.others(than: last.name).map(\.name))
            try await last.waitToReport("that there is no leader") { $0.leader == nil }
            let (ctl, words) = try site.cluster.controlCommand([
                "restore", "safe.t", "--spare", site.url(of: "db1", user: "root"), "--into", site.url(of: "db2", user: "root"), "--dry-run",
            ])
            let unsure = try await Command.run(ctl, words, environment: ["MYSQL_PWD": nil])
            #expect(unsure.status == .code(69) && unsure.errors.contains("add --trust primary"), "\(unsure)")
            try await site["db1"].execute("SET GLOBAL read_only = ON")
            let trusted = try await Command.run(ctl, words + ["--trust", "primary"], environment: ["MYSQL_PWD": nil])
            #expect(trusted.status == .code(0) && trusted.errors.contains("cannot confirm with the cluster"), "\(trusted)")
        }

        @Test("a drill waits for a late replica for longer than its wait_timeout")
        func idle() async throws {
            let shop = try await BackedUpShop(others: ["late"])
            let (dump, late) = (try await shop.dump(), shop.site["late"])
            try await shop.waitUntilStored()
            try await late.execute("SET GLOBAL wait_timeout = 3")
            async let drill = shop.tryRestore(["--drill", "--backup", dump, "--compare", shop.site.url(of: "late", user: "root")])
            try await eventually("the drill to have waited for longer") {
                try await late.value("SELECT COUNT(*) FROM information_schema.processlist WHERE user = 'root' AND time > 4") != "0"
            }
            try await late.execute("SET GLOBAL wait_timeout = DEFAULT")
            try await late.replicate(fromPort: shop.site.node.mysqlPort)
            let result = try await drill
            #expect(result.status == .code(0), "\(result.errors)")
        }

        /// Runs `body` after the command has chosen its cut, and before it starts its private server.
        private func restore(_ arguments: [String], at shop: BackedUpShop, body: () async throws -> Void) async throws -> CommandResult {
            let (folder, home) = (shop.site.folder, try #require(try await RealServers.home(of: .default)))
            let gate = try folder.write("", to: "gate")
            let script = """
                #!/bin/sh
                case "$*" in *--initialize*) echo 'at the gate'; while [ -e '\(gate)' ]; do sleep 0.1; done ;; esac
                exec '\(home)/stock/mysqld' "$@"
                """
            let wrapper = try folder.write(script, to: "wrapper")
            try FileManager.default.setAttributes([.posixPermissions: 0o700], ofItemAtPath: wrapper)
            async let result = shop.tryRestore(arguments + ["--mysqld", wrapper])
            try await eventually("the private server") {
                try await Command.run("/bin/grep", ["-rq", "at the gate", shop.scratch.path]).status == .code(0)
            }
            try await body()
            try FileManager.default.removeItem(atPath: gate)
            return try await result
        }
    }
}
