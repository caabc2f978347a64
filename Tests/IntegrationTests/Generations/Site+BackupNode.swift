import Foundation
import TestSupport

/// The steps of tests in which the node n3 is recovered.
extension Site {
    /// Stops n3 when it has all that the cluster has, and does not lead.
    func stopBackupNode() async throws {
        try await cluster.transferLeadership(to: "n1")
        try await settle()
        try await cluster["n3"].stop()
    }

    func recoverBackupNode(with source: [String] = ["--force-new-cluster"]) async throws {
        let node = cluster["n3"]
        try await Command.succeed(try Repository.program("kingbus-ctl"), ["recover"] + source + [node.dataDirectory, "--yes"])
        try node.launch()
        try await node.waitToReport("that it leads") { $0.leader == "n3" }
    }

    /// Waits until the status advises the forced failover to a server, and runs it.
    func followAdvice(to name: String) async throws {
        try await cluster["n3"].waitToReport("the command that goes on") { report in
            report.alerts.contains { $0.code == "recovery_waits" && $0.hint.contains("failover --force --to \(name)") }
        }
        try await cluster.control("failover", "--force", "--to", name, "--yes")
    }

    /// Waits until a server is writable, and inserts rows there.
    func commit(_ ids: ClosedRange<Int>, at name: String) async throws {
        try await waitFor("\(name) to be writable", { try await self[name].value("SELECT @@read_only OR @@offline_mode") }) { $0 == "0" }
        _ = try await self[name].query(ids.map { "INSERT INTO safe.t VALUES (\($0), 0);" }.joined(), as: "app")
    }

    /// What `mysqlbinlog` prints if it reads from a node as a CDC tool with these GTIDs does.
    func read(after gtids: String, from node: String = "n3") async -> String {
        await read(["--read-from-remote-source=BINLOG-DUMP-GTIDS", "--exclude-gtids=\(gtids.filter { !$0.isWhitespace })", ""], from: node)
    }

    func read(from place: (file: String, position: UInt64)) async -> String {
        await read(["--read-from-remote-server", "--start-position=\(place.position)", "node:\(place.file)"])
    }

    private func read(_ options: [String], from node: String = "n3") async -> String {
        let login = ["--host=127.0.0.1", "--port=\(cluster[node].mysqlPort)", "--user=\(account.name)", "--get-server-public-key"]
        do {
            let result = try await Command.run(
                try await RealServers.program("mysqlbinlog"),
                login + ["--verbose", "--to-last-log", "--connection-server-id=77"] + options,
                environment: ["MYSQL_PWD": account.password])
            return result.text + result.errors
        } catch { return "ERROR: \(error)" }
    }
}
