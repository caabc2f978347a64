import Foundation
import TestSupport
import Testing

extension IntegrationTests {
    /// Users of the MySQL port.
    @Suite("Users", .serialized) struct Users {
        @Test("a replica's password is changed while rows are written: both work until the old one is ended, and no row is missing")
        func newPassword() async throws {
            async let starting = MySQLServer.start("primary", options: MySQLServer.quickOptions)
            let replica = try await MySQLServer.start("replica", options: MySQLServer.quickOptions)
            let primary = try await starting
            try await primary.create()
            try await primary.execute("CREATE DATABASE shop; CREATE TABLE shop.t (id INT PRIMARY KEY AUTO_INCREMENT)")
            let node = try await NodeProcess.start(upstreamPort: primary.port)
            try await replica.replicate(fromPort: node.mysqlPort)

            let (old, new) = (MySQLServer.Account(), MySQLServer.Account(password: "another password"))
            let folder = try TemporaryFolder("users")
            let change = ["users", "passwd", new.name, "--password-file", try folder.write(new.password, to: "new")]
            func control(_ arguments: [String]) async throws -> String {
                try await Command.succeed(try Repository.program("kingbus-ctl"), arguments + ["--admin", node.adminURL]).text
            }
            let writer = Task { while !Task.isCancelled { try await primary.execute("INSERT INTO shop.t VALUES ()") } }
            defer { writer.cancel() }

            #expect(try await control(change + ["--keep-old", "1h"]).contains("the old one works until"))
            for account in [old, new] {
                try await replica.execute("STOP REPLICA")
                try await replica.replicate(fromPort: node.mysqlPort, as: account)
                try await eventually("the replica to be connected") {
                    try await replica.value("SELECT service_state FROM performance_schema.replication_connection_status") == "ON"
                }
            }
            #expect(try await control(change).contains("no older password works"))
            try await eventually("the replica to be listed") { try await control(["users", "list"]).contains("repl  1         -") }
            for (account, status) in [(old, ExitStatus.code(1)), (new, .code(0))] {
                let login = ["--host=127.0.0.1", "--port=\(node.mysqlPort)", "--user=\(account.name)", "--password=\(account.password)"]
                #expect(try await Command.run(RealServers.program("mysql"), login + ["--execute=SELECT 1"]).status == status)
            }

            writer.cancel()
            try await writer.value
            try await replica.waitToApply(try await primary.executedGTIDSet())
            #expect(try await replica.tableChecksums("shop") == primary.tableChecksums("shop"))
            #expect(!node.errors.contains(new.password) && !node.errors.contains(old.password))
            #expect(try await node.stop() == .code(0))
        }
    }
}
