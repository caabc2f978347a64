import Foundation
import TestSupport
import Testing

extension IntegrationTests {
    /// The servers have the certificates that MySQL generates, and no URL verifies them.
    ///
    /// A server with another issuer keeps its accounts here. So it would accept the password, and count that login.
    @Suite("Known issuers", .serialized) struct KnownIssuers {
        @Test("an upstream with a new issuer gets no password until the command of the alert")
        func upstream() async throws {
            let account = MySQLServer.Account()
            let server = try await MySQLServer.start("primary")
            try await server.create(account)
            let node = try await NodeProcess.start(upstreamPort: server.port)
            func control(_ arguments: [String]) async throws -> CommandResult {
                try await Command.run(
                    Repository.program("kingbus-ctl"), arguments + ["--admin", node.adminURL],
                    environment: ["MYSQL_PWD": nil, "KINGBUS_UPSTREAM_PASSWORD": nil, "HOME": node.folder.path])
            }
            func waitUntilRead(_ statement: String) async throws {
                try await server.execute(statement)
                let executed = try await server.executedGTIDSet()
                try await eventually("the node to read \(executed)") {
                    try await control(["status", "-o", "json"]).text.contains(executed)
                }
            }
            try await waitUntilRead("CREATE DATABASE first")
            try await server.renewCertificate()
            try await server.stop()
            try await server.start()
            try await waitUntilRead("CREATE DATABASE renewed")

            // The second round shows that the accepted issuer was stored.
            for name in ["second", "third"] {
                try await server.restartWithNewIssuer()
                var status = ""
                try await eventually("the alert") {
                    status = try await control(["status", "-o", "json"]).text
                    return status.contains("no password was sent")
                }
                try await server.expectNoLogin(of: account.name)
                let accepted = try await control(Self.command(in: status, after: "or rebuilt it"))
                #expect(accepted.status == .code(0), "\(accepted)")
                try await waitUntilRead("CREATE DATABASE \(name)")
            }
        }

        @Test("an upstream's address may move to another server of the list")
        func movedAddress() async throws {
            let account = MySQLServer.Account()
            let (first, second) = (try await MySQLServer.start("first"), try await MySQLServer.start("second"))
            try await second.restartWithNewIssuer()
            for server in [first, second] { try await server.create(account) }
            let node = try await NodeProcess.start(upstreamPort: second.port)
            func waitForDump(at server: MySQLServer) async throws {
                try await eventually("a dump from \(server.name)") {
                    try await !server.query("SELECT 1 FROM information_schema.processlist WHERE command LIKE 'Binlog Dump%'").isEmpty
                }
            }
            try await waitForDump(at: second)
            try await second.stop()
            let urls = [first, second].map { "mysql://\(account.name)@127.0.0.1:\($0.port)" }
            let set = try await Command.run(
                Repository.program("kingbus-ctl"), ["upstream", "set", "--yes", "--force", "--admin", node.adminURL] + urls,
                environment: ["MYSQL_PWD": account.password])
            try #require(set.status == .code(0), "\(set)")
            try await waitForDump(at: first)
            // For the node, this is the second server at the first one's address.
            try await first.stop()
            try await Command.succeed("/bin/sh", ["-ec", "cp \"$0\"/*.pem \"$1\"", second.folder.path("data"), first.folder.path("data")])
            try await first.start()
            try await waitForDump(at: first)
        }

        @Test("a renewal needs no step, a primary with a new issuer is replaced, and one command brings back a server or clones it")
        func registered() async throws {
            let site = try await ShortWay(in: try TemporaryFolder("issuers"))
            try await site.start()
            let (db1, db2) = (site.servers[0], site.servers[1])
            try await site.write {
                for server in site.servers { try await server.renewCertificate() }
                try await site.change(to: "db2")

                try await db2.restartWithNewIssuer()
                try await site.waitFor("the failover", "primary") { $0.status == .code(0) && $0.text.hasPrefix("db1") }
                let accept = try await command(of: site, after: "replaced its certificate")
                let applied = try await site.control(["apply", "shop/shop.yaml", "--yes"])
                #expect(applied.status == .code(2) && applied.errors.contains(accept.dropFirst(2).joined(separator: " ")), "\(applied)")
                for more in [[], ["--clone"]] {
                    let unconfirmed = accept.filter { $0 != "--yes" } + more
                    #expect(try await site.control(unconfirmed + ["--dry-run"]).text.contains("db2: TRUST"))
                    #expect(try await site.control(unconfirmed).status == .code(64))
                }
                try await db2.expectNoLogin(of: "kingbus")
                #expect(try await site.control(accept).status == .code(0))
                try await site.waitUntilHealthy()

                try await withoutTLS(db2, site)
                try await rebuild(db2, site)
                try await newIssuerWhileRunning(db1, site)
            }
            try await bypassWithoutNodes(db1, site)
        }

        private func withoutTLS(_ replica: MySQLServer, _ site: ShortWay) async throws {
            let options = replica.options
            try await replica.restart(options: options + ["--tls-version="])
            try await site.waitFor("the alert", "status", "-o", "json") { $0.text.contains("it no longer offers TLS") }
            try await replica.expectNoLogin(of: "kingbus")
            replica.options = options
        }

        /// The empty server has the certificates of the tests' template again.
        private func rebuild(_ replica: MySQLServer, _ site: ShortWay) async throws {
            await replica.kill()
            try FileManager.default.removeItem(atPath: replica.folder.path("data"))
            try await replica.start()
            let clone = try await command(of: site, after: "rebuilt it with the primary's release").map { $0 == "ADMIN" ? "root" : $0 }
            async let cloned = site.control(clone + ["--yes"])
            try await eventually("the end of the clone") { !replica.isRunning }
            try await replica.start()
            let result = try await cloned
            #expect(result.status == .code(0), "\(result)")
            try await site.waitUntilHealthy()
        }

        private func newIssuerWhileRunning(_ primary: MySQLServer, _ site: ShortWay) async throws {
            let dumps = "SELECT GROUP_CONCAT(id) FROM information_schema.processlist WHERE command LIKE 'Binlog Dump%'"
            let before = try await primary.value(dumps)
            try await primary.renewCertificate(byNewCA: true)
            try await site.waitFor("the alert", "status", "-o", "json") { $0.text.contains("primary_login") }
            #expect(try await site.control(command(of: site, after: "replaced its certificate")).status == .code(0))
            try await site.waitUntilHealthy()
            #expect(try await primary.value(dumps) == before)
        }

        private func bypassWithoutNodes(_ primary: MySQLServer, _ site: ShortWay) async throws {
            for host in site.hosts.prefix(3) { await site.kill(host) }
            let known = try await site.control(["-c", "shop", "bypass", "--dry-run"])
            #expect(known.status == .code(0), "\(known)")
            try await primary.renewCertificate(byNewCA: true)
            let unknown = try await site.control(["-c", "shop", "bypass", "--dry-run"])
            #expect(unknown.status == .code(1) && unknown.errors.contains("another issuer"), "\(unknown)")
            try await site.follow(unknown.errors)
            try await primary.execute("SET sql_log_bin = 0; ALTER USER kingbus REQUIRE NONE; SET GLOBAL tls_version = ''")
            try await primary.execute("ALTER INSTANCE RELOAD TLS NO ROLLBACK ON ERROR")
            let refused = try await site.control(["-c", "shop", "bypass", "--yes"])
            #expect(refused.status == .code(1) && refused.errors.contains("no longer offers TLS"), "\(refused)")
            #expect(try await site.follow(refused.errors).contains("commits without the cluster"))
        }

        /// Waits for the alert about a new issuer, and returns one of its commands.
        private func command(of site: ShortWay, after condition: String) async throws -> [String] {
            var status = ""
            try await site.waitFor("the alert", "status", "-o", "json") { result in
                status = result.text
                return status.contains("its certificate has another issuer")
            }
            return try ["-c", "shop"] + Self.command(in: status, after: condition)
        }

        /// The arguments of the command that follows a condition in a hint.
        private static func command(in status: String, after condition: String) throws -> [String] {
            let rest = try #require(status.firstRange(of: "\(condition), run kingbus-ctl "), "\(status)").upperBound
            let words = try #require(status[rest...].prefixMatch(of: /(.+?)\.\s/)).1
            return words.split(separator: " ").map(String.init)
        }
    }
}

extension MySQLServer {
    /// Gives the running server a new key and certificate.
    ///
    /// - Parameter byNewCA: whether they are signed by a new CA.
    fileprivate func renewCertificate(byNewCA: Bool = false) async throws {
        let key = "-newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes"
        let script = """
            \(byNewCA ? "openssl req -x509 \(key) -subj /CN=other -keyout ca-key.pem -out ca.pem" : "")
            openssl req -new \(key) -subj /CN=renewed -keyout server-key.pem |
                openssl x509 -req -CA ca.pem -CAkey ca-key.pem -days 20 -out server-cert.pem
            """
        try await Command.succeed("/usr/bin/env", ["-C", folder.path("data"), "sh", "-ec", script])
        try await execute("ALTER INSTANCE RELOAD TLS")
    }

    /// Kills the server, and starts it without its certificates, so that it generates a new CA.
    fileprivate func restartWithNewIssuer() async throws {
        await kill()
        try await Command.succeed("/usr/bin/env", ["-C", folder.path("data"), "sh", "-ec", "rm ca*.pem server-*.pem client-*.pem"])
        try await start()
    }

    /// Expects that a user has not logged in since the server's start, although Kingbus has connected.
    fileprivate func expectNoLogin(of user: String, sourceLocation: SourceLocation = #_sourceLocation) async throws {
        let refused = "SELECT VARIABLE_VALUE FROM performance_schema.global_status WHERE VARIABLE_NAME = 'Aborted_connects'"
        try await eventually("a login without a password") { try await value(refused) != "0" }
        let logins = try await query("SELECT 1 FROM performance_schema.users WHERE USER = '\(user)'")
        #expect(logins.isEmpty, sourceLocation: sourceLocation)
    }
}
