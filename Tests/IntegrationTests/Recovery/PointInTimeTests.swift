import Foundation
import TestSupport
import Testing

extension IntegrationTests {
    @Suite("Point-in-time recovery", .serialized) struct PointInTime {
        /// The log of the tests: work, a wrong UPDATE, work, and a DROP TABLE.
        struct Accident {
            var update: String
            var beforeUpdate: Site.Moment
            var dropTime: String
            var drop: String
            var beforeDrop: Site.Moment
            var end: Site.Moment

            init(at site: Site) async throws {
                try await site.work()
                _ = try await site.commit("INSERT INTO shop.gate VALUES (1)")
                try await site.work()
                beforeUpdate = try await Site.moment(of: site.primary)
                update = try await site.commit("UPDATE shop.stock SET count = -1")
                try await site.work()
                beforeDrop = try await Site.moment(of: site.primary)
                dropTime = try await site.now()
                drop = try await site.commit("DROP TABLE shop.orders")
                _ = try await site.commit("INSERT INTO shop.gate VALUES (2)")
                end = try await Site.moment(of: site.primary)
                try await site.store()
            }

            /// The end of the log without the DROP TABLE.
            var endWithOrders: Site.Moment {
                Site.Moment(gtids: end.gtids, tables: end.tables.merging(beforeDrop.tables) { newer, _ in newer })
            }
        }

        @Test("a dump and a copy are brought to a time, a GTID and the end, also after kill -9; a refused server is not changed")
        func recovery() async throws {
            let site = try await Site.forRecovery()
            let accident = try await Accident(at: site)
            try await site.restoreDump()
            try await plan(site, accident)
            try await refusals(site, accident)
            try await cuts(site, accident)
            try await applierError(site, accident)
            try await leftoverFile(site, accident)
            try await killedCommandAndServer(site, accident)
            try await preparedTransaction(site)
            try await purged(site)
        }

        private func plan(_ site: Site, _ accident: Accident) async throws {
            let before = try await site.state(of: site.spare)
            let plan = try await site.pitr(["--until", accident.dropTime])
            try #require(plan.status == .code(0), "\(plan.errors)")
            let next = plan.text.split(separator: "\n").first { $0.hasPrefix("first after recovery point") } ?? ""
            #expect(next.contains(accident.drop) && next.contains("DROP TABLE"), "\(plan.text)")
            #expect(plan.text.contains("needs 62 transactions") && plan.text.contains("SOURCE_USER='repl+before=\(accident.drop)'"))
            #expect(!plan.text.contains(MySQLServer.Account().password))
            #expect(try await site.state(of: site.spare) == before)
        }

        private func refusals(_ site: Site, _ accident: Accident) async throws {
            let cut = ["--before", accident.update]
            try await site.expectPitrRefusal("same server_uuid as the upstream", cut, on: site.primary)
            try await site.expectPitrRefusal("from after the recovery point", ["--before", site.gtid(afterBackup: 0)])
            try await site.expectPitrRefusal("from after the recovery point", ["--until", "2020-01-01"])
            let state = try await site.state(of: site.spare)
            let idle = try await site.pitr(["--before", site.gtid(afterBackup: 1), "--run"])
            #expect(idle.status == .code(0) && idle.text.contains("is already at the recovery point"), "\(idle.errors)")
            #expect(try await site.state(of: site.spare) == state)
            try await site.expectPitrRefusal("no transaction at or after that time", ["--until", "2099-01-01"])
            try await site.expectPitrRefusal("already executed GTIDs listed in --skip", cut + ["--skip", site.gtid(afterBackup: -1)])
            try await site.expectPitrRefusal("not before the recovery point", cut + ["--skip", accident.drop])
            try await site.expectPitrRefusal("a relative --until cannot be used with --run", ["--until", "-1s"], code: 64)
            try await site.expectPitrRefusal("rejected the login", cut + ["--replica-user", "nobody"], code: 77)

            try await site.onSpare("CREATE USER weak@'127.0.0.1'; GRANT SELECT, REPLICATION CLIENT ON *.* TO weak@'127.0.0.1'")
            try await site.expectPitrRefusal("is missing privileges: RELOAD", cut, as: "weak", code: 77)
            for (reason, change, undo) in [
                (
                    "replicate_ignore_db is", "CHANGE REPLICATION FILTER REPLICATE_IGNORE_DB = (shop)",
                    "CHANGE REPLICATION FILTER REPLICATE_IGNORE_DB = ()"
                ),
                ("replica_exec_mode is", "SET GLOBAL replica_exec_mode = IDEMPOTENT", "SET GLOBAL replica_exec_mode = STRICT"),
                ("gtid_mode is", "SET GLOBAL gtid_mode = ON_PERMISSIVE", "SET GLOBAL gtid_mode = ON"),
                (
                    "commits would block waiting for an ACK",
                    "INSTALL PLUGIN rpl_semi_sync_source SONAME 'semisync_source.so'; SET GLOBAL rpl_semi_sync_source_enabled = ON",
                    "UNINSTALL PLUGIN rpl_semi_sync_source"
                ),
            ] {
                try await site.onSpare(change)
                try await site.expectPitrRefusal(reason, cut)
                try await site.onSpare(undo)
            }

            try await site.spare.replicate(fromPort: site.primary.port, as: .init(name: "nobody"), channel: "old", starts: false)
            try await site.expectPitrRefusal("a stopped replication", cut)
            try await site.onSpare("START REPLICA IO_THREAD")
            try await site.expectPitrRefusal("it replicates from", cut)
            try await site.onSpare("STOP REPLICA; RESET REPLICA ALL")

            try await site.spare.execute("INSERT INTO shop.gate VALUES (9)")
            try await site.expectPitrRefusal("the cluster does not have", cut)
            try await site.onSpare("RESET BINARY LOGS AND GTIDS")
            try await site.expectPitrRefusal("none of the cluster's GTIDs", cut)
        }

        private func cuts(_ site: Site, _ accident: Accident) async throws {
            try await site.restoreDump()
            try await site.onSpare("SET GLOBAL sync_binlog = 7; SET PERSIST init_replica = 'SET @a = ''*/'''")
            let settings = try await site.settings()
            try await site.recover(["--before", accident.update, "--no-sync", "--workers", "3"], to: accident.beforeUpdate)
            // A finished recovery can be taken further.
            try await site.recover(["--until", accident.dropTime], to: accident.beforeDrop)
            #expect(try await site.settings().symmetricDifference(settings) == [])
            let json = try await site.recover(["--to-end", "--skip", accident.drop, "-o", "json"], to: accident.endWithOrders)
            let result = try #require(try JSONSerialization.jsonObject(with: Data(json.utf8)) as? [String: Any])
            #expect(result["executed_gtid_set"] as? String == accident.end.gtids && result["transactions"] as? Int == 1)
            #expect(try await site.settingsBesideNote(since: settings) == [])
        }

        /// The first UPDATE of `shop.stock` does not find its row.
        private func applierError(_ site: Site, _ accident: Accident) async throws {
            try await site.restoreDump()
            try await site.onSpare("DELETE FROM shop.stock WHERE id = 2")
            let result = try await site.pitr(["--to-end", "--no-sync", "--run"])
            #expect(result.status == .code(1) && result.errors.contains("cannot apply \(site.gtid(afterBackup: 1)): "), "\(result.errors)")
            #expect(try await site.spare.value("SELECT @@sync_binlog") == "7")
            try await site.onSpare("SET GLOBAL super_read_only = OFF; INSERT INTO shop.stock VALUES (2, 0)")
            try await site.recover(["--to-end"], to: accident.end)
        }

        /// A server that dies while an applier starts leaves a file, and never starts the applier of that channel again.
        private func leftoverFile(_ site: Site, _ accident: Accident) async throws {
            try await site.restoreDump()
            let paths = [try await site.applierProbePath(), try await site.applierProbePath(channel: "kingbus_pitr_2")]
            defer { for path in paths { try? FileManager.default.removeItem(atPath: path) } }
            for path in paths { try Data().write(to: URL(filePath: path)) }
            try await site.closeGate()
            let first = try site.beginPitr(["--before", accident.drop])
            try await site.waitAtGate()
            await first.kill()
            #expect(try await site.spare.value("SELECT channel_name FROM mysql.slave_master_info") == "kingbus_pitr_3")
            try await site.openGate()
            #expect(try await site.recover(["--before", accident.drop], to: accident.beforeDrop).contains("resumes with"))
        }

        private func killedCommandAndServer(_ site: Site, _ accident: Accident) async throws {
            try await site.restoreCopy(options: ["--sync-binlog=5"])
            let settings = try await site.settings()
            let options = ["--until", accident.dropTime, "--no-sync"]
            try await site.closeGate()
            let first = try site.beginPitr(options)
            try await site.waitAtGate()
            await first.kill()
            let other = try await site.pitr(["--before", accident.update, "--run"])
            #expect(other.errors.contains("a recovery with --before \(accident.drop) is already running"), "\(other.errors)")

            // The channel starts by itself, and goes on up to the cut.
            await site.spare.kill()
            try await site.spare.start()
            #expect(try await site.recover(options, to: accident.beforeDrop).contains("resumes with"))
            #expect(try await site.settings().symmetricDifference(settings) == [])
        }

        private func preparedTransaction(_ site: Site) async throws {
            try await site.primary.execute("XA START 'a', 'b'; INSERT INTO shop.gate VALUES (3); XA END 'a', 'b'; XA PREPARE 'a', 'b'")
            let prepared = try await Site.moment(of: site.primary)
            var commit = ""
            // The session that has prepared it may not have ended yet.
            try await eventually("XA COMMIT") {
                commit = try await site.commit("XA COMMIT 'a', 'b'")
                return true
            }
            try await site.store()
            #expect(try await site.recover(["--before", commit], to: prepared).contains("\n  X'61',X'62',1\n"))
            try await site.recover(["--to-end"], to: try await Site.moment(of: site.primary))
        }

        private func purged(_ site: Site) async throws {
            try await site.primary.execute("CREATE TABLE shop.large (id INT PRIMARY KEY, item LONGTEXT)")
            for id in 1...3 {
                try await site.primary.execute("INSERT INTO shop.large VALUES (\(id), REPEAT('x', 1100000))")
                try await site.store()
            }
            try await site.cluster.control("purge", "--keep-bytes", "1", "--yes")
            try await site.expectPitrRefusal("the cluster has purged", ["--to-end"])
            let early = try await site.cluster.tryControl(["locate", "--time", "2020-01-01T00:00:00Z"])
            #expect(early.status == .code(1) && early.errors.contains("before the retained log"), "\(early.errors)")
        }

        // MARK: - Interruptions and options

        @Test("a recovery goes on after any of its statements, also if the server was killed there")
        func interruptions() async throws {
            let site = try await Site.forRecovery()
            let accident = try await Accident(at: site)
            // Without the DROP TABLE, and before the last transaction.
            let last = try await site.commit("DELETE FROM shop.stock")
            try await site.store()
            let options = ["--before", last, "--skip", accident.drop, "--no-sync"]
            try await site.restoreCopy(options: ["--sync-binlog=5"])
            let settings = try await site.settings()
            let json = try await site.pitr(options + ["-o", "json"]).output
            let plan = try #require(try JSONSerialization.jsonObject(with: json) as? [String: Any])
            let beginning = try #require(plan["statements"] as? [String])
            let statements = (beginning + (try #require(plan["final_statements"] as? [String]))).map {
                $0.replacing("…", with: MySQLServer.Account().password)
            }
            for count in 1..<statements.count {
                for isKilled in [false, true] {
                    try await site.restoreDump()
                    for (index, statement) in statements.prefix(count).enumerated() {
                        if index == beginning.count { try await site.spare.waitToApply(accident.end.gtids) }
                        try await site.spare.execute(statement)
                    }
                    if isKilled {
                        await site.spare.kill()
                        try await site.spare.start()
                    }
                    try await site.recover(options, to: accident.endWithOrders)
                    #expect(try await site.settingsBesideNote(since: settings) == [], "after \(statements[count - 1])")
                }
            }
        }

        @Test("a recovery crosses a change of the primary, and goes on when its node or its server is killed")
        func failures() async throws {
            let site = try await Site.forRecovery(nodes: 3)
            let replica = try await MySQLServer.start("replica")
            try await replica.create()
            try await replica.replicate(fromAnyOf: site.cluster.nodes)
            try await site.work()
            _ = try await site.commit("INSERT INTO shop.gate VALUES (1)")
            // More than the relay log and the sockets can hold.
            try await site.primary.execute(String(repeating: "INSERT INTO shop.orders (item) VALUES (REPEAT('x', 100000));", count: 300))
            try await replica.waitToApply(try await site.primary.executedGTIDSet())
            try await site.expectPitrRefusal("same server_uuid as the replica", ["--to-end"], on: replica)

            await site.primary.kill()
            try await replica.execute("STOP REPLICA; RESET REPLICA ALL")
            try await site.cluster.control(
                "upstream", "set", "mysql://repl@127.0.0.1:\(replica.port)", "--yes", "--password-file",
                site.cluster.nodes[0].folder.path("password"))
            try await site.work(on: replica)
            let moment = try await Site.moment(of: replica)
            let options = ["--until", try await site.now(on: replica)]
            let drop = try await site.commit("DROP TABLE shop.orders", on: replica)
            let end = try await Site.moment(of: replica)
            try await site.store(from: replica)

            try await site.restoreCopy(keepsUUID: true)
            try await site.expectPitrRefusal("a primary whose transactions are in the cluster log", options)

            let slow = ["--relay-log-space-limit=2M", "--max-relay-log-size=256K", "--replica-pending-jobs-size-max=1M"]
            try await site.restoreCopy(options: slow)
            try await site.closeGate()
            let first = try site.beginPitr(options)
            try await site.waitAtGate()
            async let second = site.pitr(options + ["--run"])
            async let dryRun = site.pitr(options + ["--run", "--dry-run"])
            for result in try await [second, dryRun] {
                #expect(result.errors.contains("another kingbus-ctl pitr is already running against it"), "\(result.errors)")
            }
            let port = try await site.spare.sourcePort()
            await site.cluster.nodes.first { $0.mysqlPort == port }?.kill()
            try await site.openGate()
            #expect(try await first.exit(within: .seconds(300)) == .code(0), "\(site.pitrErrors)")
            #expect(site.pitrErrors.contains("the server now replicates from"))
            try await site.expectSpare(at: moment)

            try await site.restoreCopy(options: slow)
            try await site.closeGate()
            let third = try site.beginPitr(options)
            try await site.waitAtGate()
            await site.spare.kill()
            #expect(try await third.exit(within: .seconds(300)) == .code(69), "\(site.pitrErrors)")
            try await site.spare.start()
            try await site.recover(options, to: moment)

            // One of three nodes is enough.
            await site.cluster.running.first?.kill()
            try await eventually("the last node to have no leader") { await site.cluster.leader() == nil }
            try await site.restoreCopy()
            try await site.recover(options, to: moment)
            try await site.expectPitrRefusal("--to-end --accept-loss-after \(drop) applies", ["--to-end"], code: 69)
            try await site.expectPitrRefusal("more would be lost", ["--to-end", "--accept-loss-after", drop + "0"])
            let text = try await site.recover(["--to-end", "--accept-loss-after", drop], to: end)
            #expect(text.contains("Any transactions after \(drop)") && !text.contains("end of the cluster log"), "\(text)")
        }

        @Test(
            "options of the server that could lose transactions are refused, and one without a binlog is recovered"
        )
        func options() async throws {
            let site = try await Site.forRecovery()
            let accident = try await Accident(at: site)
            let cut = ["--before", accident.drop]
            try await site.restoreCopy(options: ["--persisted-globals-load=OFF", "--replica-skip-errors=1032", "--replicate-do-db=other"])
            for reason in ["persisted_globals_load is OFF", "replica_skip_errors is 1032", "replicate_do_db is other"] {
                try await site.expectPitrRefusal(reason, cut)
            }
            try await site.restoreCopy(options: ["--disable-log-bin", "--super-read-only", "--performance-schema=OFF"])
            try await site.recover(cut + ["--no-sync"], to: accident.beforeDrop)

            // The user with the exact name wins, so the node would not end the dump.
            try await site.restoreCopy()
            try await site.cluster.control(
                "users", "add", "repl+before=\(accident.drop)", "--password-file", site.cluster.nodes[0].folder.path("password"))
            try await site.expectPitrRefusal("does not stop the binlog dump at the recovery point", cut)

            let reader = try await MySQLServer.start("reader")
            try await reader.execute("SET GLOBAL gtid_purged = '\(site.backup)'")
            try await reader.replicate(fromPort: site.spare.port)
            try await eventually("a replica of the spare server") { try await !site.spare.query("SHOW REPLICAS").isEmpty }
            try await site.expectPitrRefusal("replicas are connected to it", ["--to-end"])
        }
    }
}
