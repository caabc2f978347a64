import Testing

extension IntegrationTests {
    /// The tests that the authors of a client have written for it. Here they read from a node instead of a MySQL server.
    @Suite("Clients' own tests", .serialized) struct ClientSuites {
        @Test("each of python-mysql-replication's own tests that passes at MySQL passes at a node")
        func pythonMySQLReplication() async throws {
            guard let python = try await InstalledClients.python(with: "pymysqlreplication, pytest") else {
                try skip("needs python-mysql-replication, which scripts/clients cannot install")
            }
            let primary = try await MySQLServer.start("primary", options: MySQLServer.quickOptions + ["--binlog-row-metadata=FULL"])
            try await primary.create()
            let account = MySQLServer.Account()
            try await primary.execute("SET sql_log_bin = 0; GRANT ALL ON *.* TO \(account.name)@'127.0.0.1'")
            // The tests begin some hundred dumps, and each begin reads through a segment. So small segments save time.
            let node = try await NodeProcess.start(upstreamPort: primary.port, flags: ["--segment-size", "1MiB"])

            let expected = try await passed(python, readingFrom: primary.port, writingTo: primary)
            let found = try await passed(python, readingFrom: node.mysqlPort, writingTo: primary)

            print("python-mysql-replication: \(expected.count) of its tests pass at MySQL, \(found.count) at a node")
            #expect(expected.count > 100)
            #expect(expected.subtracting(found) == [])
        }

        /// The names of the tests that pass.
        private func passed(_ python: String, readingFrom port: Int, writingTo primary: MySQLServer) async throws -> Set<Substring> {
            let account = MySQLServer.Account()
            let tests = "import os, pymysqlreplication; print(os.path.dirname(pymysqlreplication.__file__) + '/tests', end='')"
            let folder = try await Command.succeed(python, ["-c", tests]).text
            let result = try await Command.run(
                python, ["-m", "pytest", "-p", "reads_from", "-p", "no:cacheprovider", "--quiet", "-rA", folder],
                environment: [
                    "MYSQL_PWD": account.password, "READS_AS": account.name, "READS_FROM": "\(port)", "PRIMARY": "\(primary.port)",
                    "PYTHONPATH": InstalledClients.scripts, "PYTHONDONTWRITEBYTECODE": "1",
                    "SHOW_STATUS": primary.release.spelling(of: "SHOW BINARY LOG STATUS"),
                ], within: .seconds(1200))
            return Set(result.text.split(separator: "\n").filter { $0.hasPrefix("PASSED ") })
        }
    }
}
