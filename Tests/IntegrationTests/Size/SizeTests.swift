import Foundation
import TestSupport
import Testing

extension IntegrationTests {
    /// The work of a job follows its question, and not the size or the age of the site.
    @Suite("Large sites", .serialized) struct LargeSites {
        private typealias Costs = [(job: String, cost: MeteredSite.Cost)]

        /// The jobs whose question is the whole binlog, log, backup or database. A repair without a cluster has no index, and lets the
        /// primary scan its current binlog file.
        private static let readingAll: Set = ["first apply", "repair", "backup", "drill", "restore", "clone"]

        @Test("each job, with a ten times larger binlog, log, schema and database")
        func tenTimes() async throws {
            let (tables, megabytes) = isLongRun ? (200, 20) : (20, 6)
            let usual = try await costs(tables: tables, megabytes: megabytes)
            expect(try await costs(tables: tables * 10, megabytes: megabytes * 10), toFollow: usual, times: 10)
        }

        @Test("the jobs that need no backup, with a hundred times as many tables")
        func manyTables() async throws {
            let tables = isLongRun ? 200 : 12
            let usual = try await costs(tables: tables, megabytes: 2, hasBackup: false)
            expect(try await costs(tables: tables * 100, megabytes: 2, hasBackup: false), toFollow: usual, times: 100)
        }

        /// The bytes of ``readingAll`` may grow with the size, but not faster. All other allowances are far below what a pass over the binlog, a
        /// statement for each table, or a file for each segment would cost.
        private func expect(_ large: Costs, toFollow usual: Costs, times: Int) {
            for ((job, large), (_, usual)) in zip(large, usual) {
                #expect(large.bytes < usual.bytes * (Self.readingAll.contains(job) ? times : 1) + 40_000_000, "\(job)")
                #expect(large.statements < usual.statements + 900, "\(job)")
                #expect(large.files < usual.files + 90, "\(job)")
            }
        }

        private func costs(tables: Int, megabytes: Int, hasBackup: Bool = true) async throws -> Costs {
            print("\(tables) tables, \(megabytes) MB of binlog")
            var meter = try await MeteredSite(tables: tables, megabytes: megabytes)
            let (site, primary) = (meter.site, meter.site.servers[0])
            try await meter.run("first apply", "kingbus-ctl apply shop/shop.yaml --yes")
            try await meter.measureWatching()
            try await meter.run("apply", "kingbus-ctl apply shop/shop.yaml --yes")
            try await meter.run("doctor", "kingbus-ctl doctor \(meter.url(0, user: "kingbus")) --password-file shop/kingbus.password")
            for (number, job, source) in [(1, "repair", "env -u KINGBUS_CLUSTER flashback"), (2, "repair with -c", "flashback -c shop")] {
                let gtid = "acc1de47-0000-0000-0000-000000000000:\(number)"
                try await primary.execute("SET gtid_next = '\(gtid)'; UPDATE safe.items SET price = 0")
                try await meter.run(job, "\(source) --repair \(meter.url(0)) --gtid \(gtid) --yes")
                #expect(try await primary.value("SELECT SUM(price) FROM safe.items") == "30")
            }
            if hasBackup { try await recover(&meter) }
            try await meter.run("backup", "kingbus-ctl backup \(site.hosts[0])/var/lib/kingbus-shop node-backup")
            try await meter.run("leader transfer", "kingbus-ctl leader transfer")
            try await meter.run("rotate", "kingbus-ctl rotate --yes")
            try await meter.run("bypass", "kingbus-ctl bypass --yes", settles: false)
            try await meter.run("bypass --end", "kingbus-ctl bypass --end")
            try await meter.run("failover", "kingbus-ctl failover")
            try await meter.run("clone", "kingbus-ctl servers add db1 \(meter.url(0, user: "kingbus")) --clone --yes")
            _ = try site.folder.writePrivate(Site.plainReplicaUser.password, to: "plain")
            try await meter.run("leave", "kingbus-ctl leave --yes --replica-user plain --replica-password-file plain", settles: false)
            return meter.costs
        }

        private func recover(_ meter: inout MeteredSite) async throws {
            let (folder, primary) = (meter.site.folder, meter.site.servers[0])
            let stock = try #require(try await RealServers.home(of: primary.release)) + "/stock"
            let options = ["--single-transaction", "--source-data", "--set-gtid-purged=ON", "--routines", "--events", "--skip-triggers"]
            try await Command.succeed(
                "\(stock)/mysqldump", primary.clientOptions + options + ["--databases", "safe"], output: folder.path("backup.sql"),
                within: .seconds(900))
            let backup = "--backup backup.sql --mysqld \(stock)/mysqld --temp-dir \(folder.path)"
            try await primary.execute("INSERT INTO safe.items VALUES (3, 30)")
            try await meter.run("drill", "kingbus-ctl restore --drill \(backup)")
            try await primary.execute("DROP TABLE safe.items")
            try await meter.run("restore", "kingbus-ctl restore safe.items \(backup) --into \(meter.url(0)) --yes")
            #expect(try await primary.value("SELECT SUM(price) FROM safe_restored.items") == "60")

            let spare = try await MySQLServer.start("spare", options: MySQLServer.quickOptions + ["--innodb-file-per-table=OFF"])
            try await spare.query(contentsOf: folder.path("backup.sql"), within: .seconds(900))
            try await meter.run("pitr", "kingbus-ctl pitr mysql://root@127.0.0.1:\(spare.port) --to-end --run", at: spare)
            try await meter.run("attach", "kingbus-ctl attach mysql://root@127.0.0.1:\(spare.port) --run", at: spare)
        }

        @Test(
            "many servers follow a switchover and a crash",
            .enabled(if: !isLongRun || ProcessInfo.processInfo.physicalMemory > 16 << 30, "needs 16 GiB"))
        func manyServers() async throws {
            let small = ["--innodb-buffer-pool-size=16M", "--loose-innodb-redo-log-capacity=8M", "--innodb-use-native-aio=OFF"]
            let count = isLongRun ? 32 : 5
            let site = try await ShortWay(in: try TemporaryFolder("servers"), servers: count, options: small)
            try await site.start()
            try await site.write {
                try await site.change(to: "db\(count)")
                try await site.crash("db\(count)")
            }
            print(
                "\(count) servers: \(site.nodes.map { ($0.residentBytes, $0.threads, $0.openFiles) }) bytes, threads and files of the nodes"
            )
            #expect(site.nodes.allSatisfy { $0.residentBytes < 300 << 20 })
        }

        @Test("a node needs no more after many failovers than after a tenth of them")
        func manyFailovers() async throws {
            let site = try await ShortWay(in: try TemporaryFolder("failovers"))
            try await site.start()
            try await site.succeed("-c", "shop", "failover", "settings", "--max-per-hour", "60")
            let rounds = isLongRun ? 100 : 10
            var needs: [(bytes: Int, threads: Int, files: Int)] = []
            try await site.write {
                for round in 1...rounds {
                    let primary = try #require(try await site.currentPrimary())
                    if round % 10 == 5 {
                        try await site.crash(primary)
                    } else {
                        try await site.change(to: primary == "db1" ? "db2" : "db1")
                    }
                    func most(_ count: (ProcessCounts) -> Int) -> Int { site.nodes.map(count).max() ?? 0 }
                    needs.append((most(\.residentBytes), most(\.threads), most(\.openFiles)))
                }
            }
            let (early, late) = (needs[rounds / 10 - 1], needs[rounds - 1])
            print("after \(rounds / 10) failovers: \(early); after \(rounds): \(late)")
            // Each failover begins a segment, and up to 32 of these stay open.
            #expect(late.bytes < early.bytes + 30_000_000 && late.threads < early.threads + 20 && late.files < early.files + 60)
        }
    }
}

extension ShortWay {
    fileprivate subscript(name: String) -> MySQLServer { get throws { try #require(servers.first { $0.name == name }) } }

    /// Kills the primary, and starts it again when it is replaced.
    fileprivate func crash(_ name: String) async throws {
        try await self[name].kill()
        try await waitFor("the failover", "primary") { $0.status == .code(0) && !$0.text.hasPrefix("\(name) ") }
        try await self[name].start()
        try await waitUntilHealthy()
    }
}
