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

        @Test(
            "users are added and passwords changed while a member runs release 0.1.0, and an old password is kept only after its upgrade",
            .enabled(if: OlderRelease.exists, "needs the programs of release 0.1.0 in ../shared/compat"))
        func olderMember() async throws {
            let primary = try await MySQLServer.start("primary")
            try await primary.create()
            try await primary.execute("CREATE DATABASE shop")
            let cluster = try NodeCluster(upstreamPort: primary.port)
            let old = cluster["n3"]
            let program = try await OlderRelease.unpackNode(into: old.folder)
            let processes = try cluster.nodes.map { try $0.launch($0.name == old.name ? program : nil) }
            for (node, process) in zip(cluster.nodes, processes) { try await node.waitUntilReady(process) }
            if try await cluster.waitForLeader().name == old.name { try await cluster.control("leader", "transfer", "n1") }

            // The first node that is asked does not know the request.
            let addresses = ([old] + cluster.others(than: old.name)).map(\.adminURL).joined(separator: ",")
            func users(_ arguments: String...) async throws -> CommandResult {
                try await Command.run(try Repository.program("kingbus-ctl"), ["users"] + arguments + ["--admin", addresses])
            }
            let first = try old.folder.write("the first password", to: "first")
            let second = try old.folder.write("the second password", to: "second")
            let added = try await users("add", "cdc", "--password-file", first)
            #expect(added.status == .code(0), "\(added)")
            let refused = try await users("passwd", "cdc", "--password-file", second, "--keep-old", "1h")
            #expect(refused.status == .code(1), "\(refused)")
            #expect(refused.errors.contains("requires all members to run 0.3.0 or newer; n3 runs 0.1.0"), "\(refused)")
            let server = #"{"name":"db1","url":"mysql://root@127.0.0.1:\#(primary.port)"}"#
            let tooOld = try await cluster.waitForLeader().refusal("POST", "/v1/servers", server)
            #expect(tooOld.code == "members_too_old" && tooOld.message.contains("n3 runs 0.1.0"), "\(tooOld)")
            let changed = try await users("passwd", "cdc", "--password-file", second)
            #expect(changed.status == .code(0), "\(changed)")

            // The old member has read all of it, also after a restart.
            await old.kill()
            try await old.waitUntilReady(try old.launch(program))
            let login = [
                "--host=127.0.0.1", "--port=\(old.mysqlPort)", "--user=cdc", "--password=the second password", "--execute=SELECT 1",
            ]
            try await eventually("a login at the old member") {
                try await Command.run(RealServers.program("mysql"), login).status == .code(0)
            }

            try await old.stop()
            try await old.start()
            // The feature level rises a moment after the upgrade.
            try await Repetition.run("users passwd", after: ["members_too_old"]) {
                try await Control.succeed(["users", "passwd", "cdc", "--password-file", first, "--keep-old", "1h", "--admin", addresses]) {
                    try await Command.run(try Repository.program("kingbus-ctl"), $0)
                }
            }
        }
    }
}

/// The programs of release 0.1.0. They are not part of this repository. They are used if they lie beside the folder in which the tests are
/// started, the checkout.
private enum OlderRelease {
    private static let archive = "../shared/compat/programs-caf4c20.tar.zst"

    static var exists: Bool { FileManager.default.fileExists(atPath: archive) }

    /// - Returns: the path of its kingbus-node.
    static func unpackNode(into folder: TemporaryFolder) async throws -> String {
        try await Command.succeed("/usr/bin/env", ["tar", "-C", folder.path, "--zstd", "-xf", archive, "kingbus-node"])
        return folder.path("kingbus-node")
    }
}
