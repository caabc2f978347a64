import TestSupport
import Testing

extension IntegrationTests {
    /// A company's authority signs the servers and all clients. Each server and each node refuses Kingbus and replicas without a certificate.
    @Suite("Client certificates on every link", .serialized) struct ClientCertificates {
        private static let certificates = """
            certificate() { name=$1; shift; openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout "$name.key" -out "$name.pem" "$@"; }
            certificate ca -subj /CN=company
            certificate db -CA ca.pem -CAkey ca.key -addext basicConstraints=CA:FALSE -subj /CN=127.0.0.1 -addext subjectAltName=IP:127.0.0.1
            certificate client -CA ca.pem -CAkey ca.key -addext basicConstraints=CA:FALSE -subj /CN=client
            """

        @Test("a switchover, a crash, a copy, a restore and leave work, and no link is weaker afterwards")
        func everyLink() async throws {
            let folder = try TemporaryFolder("company")
            try await Command.succeed("/usr/bin/env", ["-C", folder.path("."), "sh", "-ec", Self.certificates])
            let options = [("ca", "ca.pem"), ("cert", "db.pem"), ("key", "db.key")].map { "--ssl-\($0)=\(folder.path($1))" }
            let site = try await ShortWay(in: folder, options: options)
            let (db1, db2) = (site.servers[0], site.servers[1])
            try await db1.execute(
                "ALTER USER kingbus REQUIRE X509; CREATE TABLE safe.lost (id INT PRIMARY KEY); INSERT INTO safe.lost VALUES (7)")
            try await db2.waitToApply(try await db1.executedGTIDSet())
            let both = try folder.write(folder.text("ca.pem") + folder.text("shop/ca.pem"), to: "both.pem")
            let files = "ssl-ca: \(both), ssl-cert: \(folder.path("client.pem")), ssl-key: \(folder.path("client.key"))"
            let tls = "tls: {ssl-mode: verify-identity, \(files), readers: required}\n"
            let printed = try await site.start(more: tls, flags: ["--mysql-tls-ca", folder.path("ca.pem")])
            #expect(!printed.contains("does not verify"), "\(printed)")
            try await db1.execute("ALTER USER plain REQUIRE X509")
            func expectVerified(_ server: MySQLServer, sourceLocation: SourceLocation = #_sourceLocation) async throws {
                let found = try await server.channel("CONCAT_WS(' ', Enabled_ssl, Ssl_verify_server_cert, Ssl_ca, Ssl_cert)")
                #expect(found == "1 1 \(both) \(folder.path("client.pem"))", sourceLocation: sourceLocation)
            }

            try await site.write {
                try await weakening(site)
                try await expiry(site)
                try await site.change(to: "db2")
                try await expectVerified(db1)
                await db2.kill()
                try await site.waitFor("the failover", "primary") { $0.text.hasPrefix("db1 ") }
                try await db2.start()
                try await site.waitUntilHealthy()

                // Nothing supervises the server, so it ends after the copy.
                async let copy = site.succeed(
                    "-c", "shop", "servers", "add", "db2", "mysql://kingbus@127.0.0.1:\(db2.port)", "--clone", "--yes")
                try await eventually("the server to end", within: .seconds(300)) { !db2.isRunning }
                try await db2.start()
                #expect(try await copy.contains("during the clone, MySQL verifies the certificate of db1 against the CA"))
                try await site.waitUntilHealthy()
                try await expectVerified(db2)
                try await restore(site)
                try await attach(site, options: options, expectVerified: { try await expectVerified($0) })
            }
            _ = try folder.writePrivate(Site.plainReplicaUser.password, to: "plain")
            try await site.succeed("-c", "shop", "leave", "--yes", "--replica-password-file", "plain")
            try await expectVerified(db2)
            try await db1.execute("INSERT INTO safe.t VALUES (0)")
            try await db2.waitToApply(try await db1.executedGTIDSet())
        }

        private func weakening(_ site: ShortWay) async throws {
            let url = "mysql://kingbus@127.0.0.1:\(site.servers[1].port)"
            try await site.succeed("-c", "shop", "servers", "add", "db2", url, "--priority", "50")
            #expect(try await site.succeed("-c", "shop", "servers", "list").contains(/db2 .* verify-identity\+cert +verify-identity\+cert/))
            let weaker = try await site.control(["-c", "shop", "servers", "add", "db2", "\(url)?ssl-mode=required"])
            #expect(weaker.status == .code(64) && weaker.errors.contains("WEAKEN"), "\(weaker.errors)")

            try await site.servers[1].execute("STOP REPLICA; CHANGE REPLICATION SOURCE TO SOURCE_SSL_VERIFY_SERVER_CERT = 0; START REPLICA")
            try await site.waitFor("the alert", "status") { $0.text.contains("weak_link") }
            try await site.succeed("apply", "shop/shop.yaml", "--yes")
            try await site.waitUntilHealthy()
            _ = try site.folder.write(site.folder.text("shop/shop.yaml").replacing("both.pem", with: "typo.pem"), to: "shop/typo.yaml")
            let typo = try await site.control(["apply", "shop/typo.yaml", "--yes"])
            #expect(typo.status == .code(1) && typo.errors.contains("no server is reachable"), "\(typo.errors)")
            let exported = try await site.succeed("-c", "shop", "export")
            _ = try site.folder.write(exported, to: "ann/exported.yaml")
            #expect(exported.ranges(of: "ssl-ca").count == 1)
            try await site.succeed("apply", "ann/exported.yaml", "--dry-run")
        }

        /// The nodes read the client certificate from their file, and see the replica's when it connects.
        private func expiry(_ site: ShortWay) async throws {
            let (replica, reconnect) = (site.servers[1], "STOP REPLICA; START REPLICA")
            try await site.folder.certify("client", days: 1)
            try await replica.execute(reconnect)
            try await site.waitFor("the warnings", "status", "-o", "json") {
                $0.text.contains("client.pem (ssl-cert) expires on") && $0.text.contains("CN=client of the binlog client db2 expires on")
            }
            // The command logs in itself if it gets URLs. The account of Kingbus requires a certificate.
            try await site.folder.certify("expired", days: -1)
            let (authority, expired) = (site.folder.path("both.pem"), site.folder.path("expired"))
            let urls = site.servers.map {
                "mysql://kingbus@127.0.0.1:\($0.port)?ssl-ca=\(authority)&ssl-cert=\(expired).pem&ssl-key=\(expired).key"
            }
            let refused = try await site.control(["-c", "shop", "bypass", "--dry-run"] + urls)
            #expect(refused.errors.contains("Renew the client certificate") && !refused.errors.contains("ssl-mode=required"))
            #expect(try await site.follow(refused.errors).contains("disable semi-sync so that it commits without the cluster"))
            try await site.folder.certify("client", days: 300)
            try await replica.execute(reconnect)
            try await site.waitUntilHealthy()
        }

        /// A replica that is not registered gets the options of the file, too.
        private func attach(_ site: ShortWay, options: [String], expectVerified: (MySQLServer) async throws -> Void) async throws {
            let reports = try await MySQLServer.start("reports", options: options)
            try await site.succeed("-c", "shop", "attach", "mysql://root@127.0.0.1:\(reports.port)", "--run")
            try await expectVerified(reports)
            await reports.kill()
        }

        private func restore(_ site: ShortWay) async throws {
            let primary = site.servers[0]
            let stock = try #require(try await RealServers.home(of: primary.release)) + "/stock"
            let options = [
                "--single-transaction", "--source-data", "--set-gtid-purged=ON", "--routines", "--events", "--databases", "safe",
            ]
            try await Command.succeed("\(stock)/mysqldump", primary.clientOptions + options, output: site.folder.path("backup.sql"))
            try await primary.execute("INSERT INTO safe.lost VALUES (8); DROP TABLE safe.lost")
            try await site.succeed("-c", "shop", "wait", "--gtid", try await primary.executedGTIDSet())
            try await site.succeed(
                "-c", "shop", "restore", "safe.lost", "--backup", "backup.sql", "--into", "mysql://root@127.0.0.1:\(primary.port)",
                "--mysqld",
                "\(stock)/mysqld", "--temp-dir", site.folder.path("."), "--yes")
            #expect(try await primary.value("SELECT SUM(id) FROM safe_restored.lost") == "15")
        }
    }
}
