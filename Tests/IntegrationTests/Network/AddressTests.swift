import Foundation
import Glibc
import TestSupport
import Testing

extension IntegrationTests {
    @Suite("Host names and IPv6", .serialized) struct Addresses {
        private let account = MySQLServer.Account()

        @Test("a name whose lookup hangs delays no commit, and a node returns although all lookups are slow")
        func slowLookups() async throws {
            // Nothing listens on the first address of n1 and of the primary.
            var entries: [String: ScriptedNames.Entry] = [
                "here.test": .init(addresses: ["127.0.0.1"]), "n1.test": .init(addresses: ["127.0.0.9", "127.0.0.1"]),
                "n2.test": .init(addresses: ["127.0.0.1"]), "n3.test": .init(addresses: ["127.0.0.1"]),
                "db.test": .init(addresses: ["::1", "127.0.0.1"]),
            ]
            if ScriptedNames.hasIPv6 { entries["n2.test"] = .init(addresses: ["::1"]) }
            let names = try await ScriptedNames(entries)
            let release = MySQLRelease.default
            let primary = try await MySQLServer.start(
                "primary", options: ["--plugin-load-add=\(release.spelling(of: "semisync_source.so"))", "--sync-binlog=1"])
            try await primary.create(account)
            try await primary.execute("CREATE DATABASE shop; CREATE TABLE shop.t (id INT AUTO_INCREMENT PRIMARY KEY)")
            try await primary.execute(
                release.spelling(of: "SET GLOBAL rpl_semi_sync_source_timeout = 4294967295, GLOBAL rpl_semi_sync_source_enabled = ON"))

            let folder = try TemporaryFolder("addresses")
            let ports = NodeCluster.names.map { (name: $0, peer: FreePort.next()) }
            let (adminPort, unusedPort) = (FreePort.next(), FreePort.next())
            let common = [
                "--insecure", "--secret-file", try folder.writePrivate(String(repeating: "5a", count: 32), to: "private"),
                "--initial-cluster", ports.map { "\($0.name)=\($0.name).test:\($0.peer)" }.joined(separator: ","),
                "--upstream", "mysql://\(account.name)@db.test:\(primary.port)",
                "--upstream-password-file", try folder.write(account.password, to: "password"),
            ]
            let nodes = try ports.map { name, port in
                let own = name == "n1" ? ["here.test:\(port)", "--admin-listen", "here.test:\(adminPort)"] : ["\(name).test:\(port)"]
                return try NodeProcess(
                    name, upstreamPort: nil, as: account, peerPort: port, flags: common + ["--peer-listen"] + own,
                    environment: names.environment)
            }
            for node in nodes { try node.launch() }

            /// Lets a node lead, and returns how long the next commit takes.
            func commit(under leader: String) async throws -> Duration {
                // kingbus-ctl must get past the name of n3, whether its lookup hangs or nothing listens there.
                let admin = "http://n3.test:\(unusedPort),http://n1.test:\(adminPort)"
                // The nodes may still be starting.
                try await Repetition.run("leader transfer", after: ["unreachable", "member_unreachable", "not_caught_up"]) {
                    try await Control.succeed(["leader", "transfer", leader, "--admin", admin]) {
                        try await Command.run(try Repository.program("kingbus-ctl"), $0, environment: names.environment)
                    }
                }
                return try await ContinuousClock().measure { try await primary.execute("INSERT INTO shop.t VALUES ()") }
            }
            try await nodes[1].waitToReport("semi-sync") { $0.upstream.semiSync }
            let usual = [try await commit(under: "n1"), try await commit(under: "n2"), try await commit(under: "n1")]

            entries["n3.test"]?.milliseconds = nil
            try names.set(entries)
            await nodes[2].kill()
            for node in nodes[...1] {
                try await eventually("\(node.name) to look up n3") { try names.hangingLookups(of: "n3.test", by: node.pid) > 0 }
            }
            let withoutN3 = [try await commit(under: "n2"), try await commit(under: "n1")]
            // The nodes know the primary's addresses.
            entries["db.test"]?.milliseconds = nil
            try names.set(entries)
            let withoutPrimary = [try await commit(under: "n2"), try await commit(under: "n1")]
            print("commits after changes of the leader: \(usual); n3's lookup hangs: \(withoutN3); the primary's, too: \(withoutPrimary)")
            // This must be less than the ten seconds after which the upstream gives a lookup up.
            let delay = Duration.seconds(isLongRun ? 1 : 7)
            for time in withoutN3 + withoutPrimary { #expect(time < (usual.max() ?? .zero) + delay) }
            for node in nodes[...1] { #expect(try names.hangingLookups(of: "n3.test", by: node.pid) == 1) }
            #expect(!nodes[1].errorLines(with: "the host name lookup timed out").isEmpty, "\(nodes[1].errors)")

            // That is longer than the time for connecting to a member.
            try names.set(entries.mapValues { .init(addresses: $0.addresses, milliseconds: 1200) })
            try await nodes[2].start()
            _ = try await commit(under: "n3")
        }

        @Test(
            "with IPv6 addresses and --mysql-require-tls, an attached replica and a former primary replicate",
            .enabled(if: MySQLRelease.default >= .v80 && ScriptedNames.hasIPv6, "needs IPv6"))
        func failoverWithIPv6() async throws { try await failoverWithTLS(at: "::1") }

        @Test(
            "on a machine without IPv6, an attached replica and a former primary replicate with --mysql-require-tls",
            .enabled(if: MySQLRelease.default >= .v80 && !ScriptedNames.hasIPv6, "the test with IPv6 takes its place"))
        func failoverWithIPv4() async throws { try await failoverWithTLS(at: "127.0.0.1") }

        private func failoverWithTLS(at host: String) async throws {
            func address(_ port: Int) -> String { host == "::1" ? "[::1]:\(port)" : "\(host):\(port)" }
            let options = [
                "--plugin-load-add=semisync_source.so", "--sync-binlog=1", "--innodb-flush-log-at-trx-commit=1",
                "--bind-address=\(Set(["127.0.0.1", host]).joined(separator: ","))",
            ]
            async let starting = MySQLServer.start("db2", options: options)
            let servers = [try await MySQLServer.start("db1", options: options), try await starting]
            for server in servers {
                try await server.execute(
                    "SET sql_log_bin = 0; CREATE USER admin IDENTIFIED BY '\(account.password)'; GRANT ALL ON *.* TO admin")
            }
            // The option is a part of the replica's own settings, and must stay.
            try await servers[1].replicate(
                fromPort: servers[0].port, settings: ["SOURCE_SSL = 1", "SOURCE_TLS_VERSION = 'TLSv1.3'"], starts: false)
            let folder = try TemporaryFolder("addresses")
            let password = try folder.writePrivate(account.password, to: "private")
            let (adminPort, mysqlPort) = (FreePort.next(), FreePort.next())
            func url(_ server: MySQLServer) -> String { "mysql://admin@\(address(server.port))" }
            let node = try NodeProcess(
                "n1", upstreamPort: nil, as: account,
                flags: [
                    "--mysql-require-tls", "--admin-listen", address(adminPort), "--mysql-listen", address(mysqlPort),
                    "--peer-listen", address(FreePort.next()), "--upstream", url(servers[0]), "--upstream-password-file", password,
                ])
            try node.launch()

            @discardableResult
            func control(_ arguments: String...) async throws -> String {
                try await Control.succeed(arguments + ["--admin", "http://\(address(adminPort))"]) {
                    try await Command.run(
                        try Repository.program("kingbus-ctl"), $0, environment: ["MYSQL_PWD": account.password, "HOME": folder.path])
                }.text
            }
            try await servers[0].execute("CREATE DATABASE shop")
            try await eventually("the node to read") { try await control("status").contains("running, \(address(servers[0].port))") }
            try await control("servers", "add", "db1", url(servers[0]), "--password-file", password)
            #expect(try await servers[0].value("SELECT @@rpl_semi_sync_source_enabled") == "1")
            for server in servers { try await control("attach", url(server), "--run", "--replica-password-file", password) }
            try await control("servers", "add", "db2", url(servers[1]), "--password-file", password)
            let settings = "SELECT ssl_allowed, tls_version FROM performance_schema.replication_connection_configuration"
            #expect(try await servers[1].query(settings) == [["YES", "TLSv1.3"]])

            try await control("failover", "--to", "db2")
            try await servers[1].execute("CREATE TABLE shop.t (id INT PRIMARY KEY)")
            // Kingbus ends all sessions of a former primary, so one statement cannot wait for this.
            try await eventually("db1 to replicate") { try await servers[0].value("SELECT COUNT(*) FROM shop.t") == "0" }

            // A replica that was attached without TLS is told to attach again, which helps.
            try await eventually("db1 to be a replica") { try await servers[0].value("SELECT @@offline_mode") == "0" }
            try await servers[0].execute("STOP REPLICA; CHANGE REPLICATION SOURCE TO SOURCE_SSL = 0; START REPLICA")
            try await eventually("the hint") {
                try await Command.run(try Repository.program("kingbus-ctl"), ["status", "--admin", "http://\(address(adminPort))"])
                    .text.split(whereSeparator: \.isWhitespace).joined(separator: " ").contains(
                        "Run kingbus-ctl attach \(host == "::1" ? "'" : "")mysql://root@")
            }
            try await control("attach", url(servers[0]), "--run", "--replica-password-file", password)
            try await servers[1].execute("INSERT INTO shop.t VALUES (1)")
            try await servers[0].waitToApply(try await servers[1].executedGTIDSet())
        }
    }
}
