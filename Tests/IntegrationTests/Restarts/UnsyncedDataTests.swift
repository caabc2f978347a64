import Foundation
import TestSupport
import Testing

extension IntegrationTests {
    /// Power cuts that drop what was not synced, and other crashes of servers that do not sync.
    @Suite("Data that was not synced") struct UnsyncedData {
        private static let syncs = "SELECT CONCAT(@@sync_binlog, ' ', @@innodb_flush_log_at_trx_commit)"

        @Test(
            "servers sync from their registration on, so power cuts of the primary, a replica and everything lose nothing",
            .needsNamespaces, .needsLoopDevices)
        func powerCuts() async throws {
            let site = try await Site.onHosts(options: ["--sync-binlog=0", "--innodb-flush-log-at-trx-commit=2"], hasDisks: true)
            let clients = site.failoverClients()
            let rounds = isLongRun ? 4 : 1
            for place in Array(repeating: ["all", "primary", "replica"], count: rounds).joined() {
                let primary = try await site.settleServers()
                try await clients.write {
                    try await clients.waitForCommits(50)
                    // The kernel may write the binlog back at any time. Without syncs, it then has GTIDs whose rows InnoDB lacks.
                    for server in site.servers { try await Command.succeed("/usr/bin/env", ["sync"] + server.binlogFiles) }
                    if place == "all" {
                        try await site.cutPower(of: site.servers, and: site.cluster.nodes)
                        for node in site.cluster.nodes { try node.launch() }
                        for server in site.servers { try await server.start() }
                    } else {
                        let host = place == "primary" ? primary : try #require(site.names.first { $0 != primary })
                        try await site.withoutPower(at: host) { try await clients.nextCommit(after: .now, notAt: host) }
                    }
                    try await clients.nextCommit(after: .now)
                }
                try await site.waitForHealth()
                try await site.expectAll(clients)
            }
            print("\(rounds) power cuts of each kind with MySQL \(site.primary.release): \(clients.reported.count) commits")
            let primary = try await site.settleServers()
            let replica = site[try #require(site.names.first { $0 != primary })]
            #expect(try await replica.value(Self.syncs) == "1 1")
            try await site.cluster.control("servers", "remove", replica.name)
            #expect(try await replica.value(Self.syncs) == "0 2")
            #expect(
                try await replica.query("SELECT 1 FROM performance_schema.persisted_variables WHERE variable_name = 'sync_binlog'").isEmpty)
        }

        @Test(
            "a DROP TABLE IF EXISTS whose GTID is lost does not run again, also not after a person has accepted the servers",
            .needsLoopDevices)
        func lostDrop() async throws {
            let site = try await Site.forFailover(hasDisks: true)
            try await site.insist("failover", "auto", "off")
            let primary = site[try await site.settleServers()]
            for server in site.servers { try await site.relax("sync_binlog = 0", at: server) }
            // After a rotation, MySQL needs some seconds before it saves all GTIDs by itself.
            for server in site.servers { try await server.execute("FLUSH BINARY LOGS") }
            try await primary.execute(
                "DROP TABLE IF EXISTS safe.c; CREATE TABLE safe.c (id INT PRIMARY KEY); INSERT INTO safe.c VALUES (1)")
            for server in site.servers { try await server.waitToApply(try await primary.executedGTIDSet()) }
            try await site.cutPower(of: site.servers)
            for server in site.servers { try await server.start() }
            for name in site.names {
                try await site.waitToSuspect(name)
                for role in ["primary", "replica"] { #expect(try await site.node.get("/v1/servers/\(name)/\(role)").status == 503) }
            }
            for name in site.names { try await site.insist("servers", "rejoin", name, "--yes") }
            try await eventually("a commit") { try await primary.query("REPLACE INTO safe.t VALUES (1, 0)", as: "app").isEmpty }
            try await site.expectEqualServers()
            for server in site.servers { #expect(try await server.value("SELECT COUNT(*) FROM safe.c") == "1") }
        }

        @Test("the nodes refuse a replica without syncs that has a hole in its GTIDs, and an accepted one skips it")
        func hole() async throws {
            let site = try await Site.forFailover()
            try await site.insist("failover", "auto", "off")
            let primary = site[try await site.settleServers()]
            let replica = try #require(site.servers.first { $0 !== primary })
            try await site.relax("sync_binlog = 0", at: replica)
            try await replica.execute("STOP REPLICA")
            var gtids: [String] = []
            for table in ["c", "d"] {
                let before = try await primary.executedGTIDSet()
                try await primary.execute("DROP TABLE IF EXISTS safe.\(table)")
                gtids.append(try await primary.value("SELECT GTID_SUBTRACT(@@gtid_executed, '\(before)')"))
            }
            // A power cut leaves this state only if MySQL has not saved the first GTID in time.
            try await replica.execute("SET GLOBAL gtid_purged = '+\(gtids[1])'")
            await replica.kill()
            try await replica.start()
            try await eventually("the refusal") { try await replica.replicaStatus().contains("replica lost the GTIDs \(gtids[0])") }
            try await site.waitToSuspect(replica.name)
            #expect(try await site.cluster.tryControl(["servers", "remove", replica.name]).status == .code(64))
            try await site.insist("servers", "rejoin", replica.name, "--yes")
            #expect(try await replica.value("SELECT GTID_SUBSET('\(gtids[0])', @@gtid_purged)") == "1")
            try await primary.execute("INSERT INTO safe.t VALUES (1, 0)")
            try await site.expectEqualServers()
        }

        @Test("a server without syncs is suspect after a crash and not after a shutdown, and a copy ends that without taking commits")
        func suspect() async throws {
            let site = try await Site.forFailover()
            try await site.insist("failover", "auto", "off")
            let primary = site[try await site.settleServers()]
            let replica = try #require(site.servers.first { $0 !== primary })
            try await primary.execute(
                "GRANT BACKUP_ADMIN, CLONE_ADMIN, SHUTDOWN ON *.* TO kingbus; CREATE USER boss; GRANT ALL ON *.* TO boss")
            try await site.relax("innodb_flush_log_at_trx_commit = 2", at: replica)
            try await replica.execute("FLUSH BINARY LOGS")
            try await replica.restart(options: replica.options)
            try await eventually("readers") { try await site.node.get("/v1/servers/\(replica.name)/replica").status == 200 }
            await replica.kill()
            try await replica.start()
            try await site.waitToSuspect(replica.name)
            #expect(try await site.node.get("/v1/servers/\(replica.name)/replica").status == 503)
            #expect(
                try await site.cluster.tryControl(["failover", "--to", replica.name, "--force"]).errors.contains("it may be missing rows"))

            // MySQL ends after a copy, and leaves the start to its supervisor.
            async let restart: Void = {
                try await eventually("the copy", within: .seconds(300)) { !replica.isRunning }
                try await replica.start()
            }()
            let writer = Writer(target: .server(replica.name), user: "boss", pause: .milliseconds(10), expects: { _ in true }) {
                "SET SESSION transaction_read_only = OFF; INSERT INTO safe.t VALUES (\($0), 0)"
            }
            let clients = WritingClients(of: site, [writer])
            let copy = ["servers", "add", replica.name, site.url(of: replica.name, user: "kingbus"), "--clone", "--yes"]
            let output = try await clients.write {
                try await site.cluster.tryControl(copy + ["--password-file", site.folder.path("password")])
            }
            try #require(output.status == .code(0), "\(output)")
            try await restart
            #expect(clients.reported.isEmpty)
            #expect((output.text + output.errors).contains("set innodb_flush_log_at_trx_commit=1"))
            #expect(try await replica.value(Self.syncs) == "1 1")
            try await Judge(of: site).waitUntilHealthy()
        }

        @Test("a server without syncs that is removed while it is down returns as suspect after a crash, and not after a shutdown")
        func removedWhileDown() async throws {
            let site = try await Site.forFailover(count: 3)
            try await site.insist("failover", "auto", "off")
            let primary = site[try await site.settleServers()]
            let replicas = site.servers.filter { $0 !== primary }
            let (stopped, crashed) = (replicas[0], replicas[1])
            for replica in replicas {
                try await site.relax("sync_binlog = 0", at: replica)
                if replica === stopped { try await replica.stop() } else { await replica.kill() }
                try await site.insist("servers", "remove", replica.name)
                try await replica.start()
                let url = site.url(of: replica.name, user: "kingbus")
                try await site.insist("servers", "add", replica.name, url, "--password-file", site.folder.path("password"))
            }
            try await site.waitToSuspect(crashed.name)
            #expect(try await site.node.get("/v1/servers/\(crashed.name)/replica").status == 503)
            try await eventually("readers") { try await site.node.get("/v1/servers/\(stopped.name)/replica").status == 200 }
        }

        @Test("a replica whose relay log is torn fetches it again, and keeps its delay")
        func tornRelayLog() async throws {
            let site = try await Site.forFailover(options: ["--relay-log=relay"])
            try await site.insist("failover", "auto", "off")
            let primary = site[try await site.settleServers()]
            let replica = try #require(site.servers.first { $0 !== primary })
            try await replica.execute("STOP REPLICA; CHANGE REPLICATION SOURCE TO SOURCE_DELAY = 1; START REPLICA IO_THREAD")
            try await primary.execute("INSERT INTO safe.t VALUES (1, 0)")
            try await eventually("the relay log to have the row") {
                try await replica.value("SELECT received_transaction_set FROM performance_schema.replication_connection_status") != ""
            }
            await replica.kill()
            let files = try FileManager.default.contentsOfDirectory(atPath: replica.folder.path("data")).filter { $0.hasPrefix("relay.0") }
            _ = try replica.folder.write("", to: "data/\(try #require(files.max()))")
            try await replica.start()
            try await site.expectEqualServers()
            #expect(try await replica.value("SELECT desired_delay FROM performance_schema.replication_applier_configuration") == "1")
            #expect(site.cluster.nodes.contains { $0.errors.contains("could not read its relay log") })
        }
    }
}

extension Site {
    /// Saves a weaker setting at a registered server, and waits until the log has noted that.
    fileprivate func relax(_ setting: String, at server: MySQLServer) async throws {
        try await server.execute("SET PERSIST \(setting)")
        try await eventually("the leader to notice \(setting)") {
            cluster.nodes.contains { $0.errors.contains("\(server.name) has non-durable settings") }
        }
    }

    fileprivate func waitToSuspect(_ name: String) async throws {
        let alert = try await Judge(of: self).alert("server_suspect", naming: "\(name) is suspect")
        #expect(alert.hint.contains("--clone") && alert.hint.contains("servers rejoin \(name)"))
    }
}
